//! BackendPolicies. ingress-nginx has these settings for each path, and Shardway has them for each port of a Service.

use std::collections::BTreeMap;

use api::Kind;
use serde_json::json;

use super::output::{Output, prune};
use super::rules::has_grpc_route;
use crate::finding::{Findings, Verdict};
use crate::host::Host;
use crate::services::Backend;
use crate::settings::Annotated;

/// The fields of a policy, with their annotations.
const FIELDS: [(&str, &str); 3] = [
    ("tls", "backend-protocol"),
    ("connectTimeout", "proxy-connect-timeout"),
    ("loadBalancing", "upstream-hash-by"),
];
const HTTP2_PROTOCOLS: [&str; 6] = ["kubernetes.io/h2c", "h2c", "http2", "grpc", "h2", "grpcs"];

/// A path that leads to a backend.
struct Use<'a> {
    /// The Ingress that names the backend.
    owner: &'a Annotated<'a>,
    /// The Ingress whose settings apply. For a canary, this is the main one.
    main: &'a Annotated<'a>,
    backend: &'a Backend,
}

pub(super) fn add_policies(hosts: &[Host<'_>], output: &mut Output<'_>, findings: &mut Findings) {
    let mut ports = BTreeMap::<_, Vec<Use<'_>>>::new();
    for host in hosts.iter().filter(|host| !host.is_passthrough) {
        for location in &host.locations {
            let (main, Some(forward)) = (location.source, location.forward()) else {
                continue;
            };
            for (owner, backend) in [(main, forward.backend)].into_iter().chain(forward.canary) {
                let protocol = backend
                    .app_protocol
                    .as_deref()
                    .unwrap_or_default()
                    .to_ascii_lowercase();
                if main.paths.is_grpc
                    && !has_grpc_route(host, location)
                    && !location.is_challenge()
                    && !HTTP2_PROTOCOLS.contains(&protocol.as_str())
                {
                    let message = format!(
                        "gRPC with paths needs `appProtocol: kubernetes.io/h2c` on port {} of the Service {}",
                        backend.port, backend.service
                    );
                    findings.insert(main.ingress.finding(
                        "backend-protocol",
                        Verdict::Omitted,
                        &message,
                    ));
                }
                let port = (owner.namespace(), &backend.service, &backend.port_name);
                ports.entry(port).or_default().push(Use {
                    owner,
                    main,
                    backend,
                });
            }
        }
    }
    for mut uses in ports.into_values() {
        uses.sort_by_key(|one| one.main.ingress.seniority());
        add_policy(&uses, output, findings);
    }
}

/// Each field comes from the oldest Ingress that sets it. So a port that one Ingress encrypts never gets clear text.
fn add_policy(uses: &[Use<'_>], output: &mut Output<'_>, findings: &mut Findings) {
    let Use { owner, backend, .. } = &uses[0];
    let mut spec = json!({});
    for (field, annotation) in FIELDS {
        let values = uses
            .iter()
            .map(|one| (&one.main.ingress, &one.main.paths.backend_policy[field]));
        let Some((winner, value)) = values.clone().find(|(_, value)| !value.is_null()) else {
            continue;
        };
        spec[field] = value.clone();
        if !backend.is_known && field == "tls" {
            let message = format!(
                "it applies to all ports of the Service {}; add the Service to the input",
                backend.service
            );
            findings.insert(winner.finding(annotation, Verdict::Changed, &message));
        }
        for (loser, _) in values.filter(|(_, other)| *other != value) {
            let verdict = if field == "tls" {
                Verdict::Omitted
            } else {
                Verdict::Changed
            };
            let message = format!(
                "the value of {} applies to the Service {}",
                winner.key, backend.service
            );
            findings.insert(loser.finding(annotation, verdict, &message));
        }
    }
    if prune(&mut spec) {
        spec["targetRefs"] = json!([{"group": "", "kind": "Service", "name": backend.service, "sectionName": backend.port_name}]);
        output.add(
            &owner.ingress.key,
            Kind::BackendPolicy,
            &format!("{}-{}", backend.service, backend.port),
            spec,
        );
    }
}
