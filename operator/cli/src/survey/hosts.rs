//! Converts the Ingresses of a class, to learn which values they need and what they lose. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::Kind;
use operator_ingress::{Conversion, Finding, Options, Verdict, convert, is_ingress};
use operator_objects::Document;
use serde_json::Value;

use super::Decisions;
use super::classes::Class;
use crate::objects::{list, plain};

/// The values that the Ingresses of all classes need. Each text is NAMESPACE/NAME.
#[derive(Default)]
pub(super) struct Needs {
    pub(super) authorizers: BTreeSet<String>,
    pub(super) has_external_names: bool,
}

impl Needs {
    /// Returns `proxyProtocol` for the address of the class.
    pub(super) fn add(
        &mut self,
        class: &Class<'_>,
        config_map: Option<&Document>,
        all: &[Document],
        decisions: &mut Decisions,
    ) -> Value {
        let controller = class.controller;

        let options = Options {
            shared_hosts: true,
            is_exact: true,
            ignores_passthrough: !controller.is_on("enable-ssl-passthrough"),
            // With `ingress.exact`, there always is one. No finding depends on its name.
            default_certificate: Some(("default".into(), "default".into())),
            ..Options::default()
        };
        let others = all
            .iter()
            .filter(|other| other.group.is_empty() && !is_ingress(other));
        let documents: Vec<Document> = others
            .chain(class.ingresses.iter().copied())
            .cloned()
            .collect();
        let conversion = convert(&documents, config_map, &options);
        report_losses(&conversion, decisions);
        self.add_authorizers(&conversion);
        self.has_external_names |= has_external_names(&conversion, &documents);
        report_claimed_addresses(class, &conversion, decisions);
        config_map.map_or(Value::Null, operator_ingress::proxy_protocol)
    }

    fn add_authorizers(&mut self, conversion: &Conversion) {
        for grant in conversion.grants.iter().map(|grant| &grant.document) {
            let (from, to) = (
                &grant.object["spec"]["from"][0],
                &grant.object["spec"]["to"][0],
            );
            if from["kind"] == Kind::SecurityPolicy.name() && to["kind"] == Kind::Service.name() {
                self.authorizers
                    .insert(format!("{}/{}", grant.namespace, plain(&to["name"])));
            }
        }
    }
}

/// One decision for each setting, because many Ingresses tend to have the same one.
fn report_losses(conversion: &Conversion, decisions: &mut Decisions) {
    let mut groups = BTreeMap::<_, Vec<&Finding>>::new();
    for finding in conversion
        .findings
        .iter()
        .filter(|own| own.verdict >= Verdict::Omitted)
    {
        // The cluster has its value, which is probably valid.
        let has_variable = finding.message.contains("${");
        groups
            .entry((finding.verdict, has_variable, &finding.field))
            .or_default()
            .push(finding);
    }
    for ((verdict, has_variable, field), findings) in groups {
        let objects: BTreeSet<_> = findings.iter().map(|finding| &finding.object).collect();
        let (first, count) = (findings[0], objects.len());
        let more = if count > 1 {
            format!(" and {} more", count - 1)
        } else {
            String::new()
        };
        let text = if has_variable {
            "it has a variable, so it is not examined; survey the cluster"
        } else {
            &first.message
        };
        let message = format!("{}{more}: {field}: {text}", first.object);
        // A backend that gets another protocol fails too.
        let fails = verdict == Verdict::Refused || field == "backend-protocol";
        decisions.add(fails && !has_variable, message);
    }
}

/// With the PROXY protocol, ingress-nginx before 1.13 takes no client IP from a header. The
/// conversion follows later versions.
fn report_claimed_addresses(class: &Class<'_>, conversion: &Conversion, decisions: &mut Decisions) {
    let specs = || {
        let objects = conversion.objects.iter();
        objects.map(|object| &object.document.object["spec"])
    };
    let trusts_all = specs().any(|spec| {
        !spec["proxyProtocol"].is_null()
            && list(&spec["clientIP"]["trustedCIDRs"]).any(|range| plain(range).ends_with("/0"))
    });
    if trusts_all && class.controller.is_at_least(13) != Some(true) {
        decisions.add(
            specs().any(|spec| !spec["clientIPs"].is_null()),
            format!(
                "{} has use-proxy-protocol and use-forwarded-headers, so shards let each client choose its IP with a header, which ingress-nginx before 1.13 does not; list only your proxies in proxy-real-ip-cidr, or remove use-forwarded-headers",
                class.controller.workload.key()
            ),
        );
    }
}

/// Whether a backend or an authorizer is a DNS name.
fn has_external_names(conversion: &Conversion, documents: &[Document]) -> bool {
    let generated = conversion.objects.iter().map(|own| &own.document);
    let is_external = |service: &&Document| service.object["spec"]["type"] == "ExternalName";
    let external: BTreeSet<_> = documents
        .iter()
        .chain(generated.clone())
        .filter(is_external)
        .map(|service| (service.namespace.as_str(), service.name.as_str()))
        .collect();
    generated.into_iter().any(|object| {
        let spec = &object.object["spec"];
        let backends = list(&spec["rules"]).flat_map(|rule| list(&rule["backendRefs"]));
        backends
            .chain(spec["extAuth"].get("backendRef"))
            .any(|backend| {
                let namespace = backend["namespace"].as_str().unwrap_or(&object.namespace);
                external.contains(&(namespace, backend["name"].as_str().unwrap_or_default()))
            })
    })
}
