//! The Gateway of a host.

use std::collections::BTreeSet;

use api::Kind;
use serde_json::json;

use super::output::{Output, target_refs};
use crate::Options;
use crate::config::Config;
use crate::host::{Host, SecretKey};

/// Returns the name of the Gateway.
pub(super) fn add(host: &Host<'_>, options: &Options, output: &mut Output<'_>) -> String {
    let owner = &host.owner().ingress.key;
    let mut secret_ref = |(namespace, name): SecretKey<'_>| {
        let namespace = output.refer_from(
            host.namespace,
            owner,
            Kind::Gateway,
            Kind::Secret.object(namespace, name),
        );
        json!({"group": "", "kind": "Secret", "name": name, "namespace": namespace})
    };
    let namespaces = BTreeSet::from_iter(host.ingresses.iter().map(|one| one.namespace()));
    let allowed_routes = (namespaces.len() > 1).then(|| {
        let by_name =
            json!({"key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces});
        json!({"namespaces": {"from": "Selector", "selector": {"matchExpressions": [by_name]}}})
    });
    let mut listeners = Vec::new();
    for (number, name) in (1..).zip(host.served_names().chain(host.redirected_name.as_deref())) {
        let secure = match host.is_passthrough {
            true => Some(("TLS", 443, json!({"mode": "Passthrough"}))),
            false => {
                let references =
                    Vec::from_iter(host.certificates_for(name).into_iter().map(&mut secret_ref));
                (!references.is_empty())
                    .then(|| ("HTTPS", 443, json!({"certificateRefs": references})))
            }
        };
        let suffix = if number == 1 {
            String::new()
        } else {
            format!("-{number}")
        };
        for (protocol, port, tls) in [("HTTP", 80, json!(null))].into_iter().chain(secure) {
            listeners.push(json!({
                "name": protocol.to_ascii_lowercase() + &suffix,
                "protocol": protocol,
                "port": port,
                "hostname": (!name.is_empty()).then_some(name),
                "tls": tls,
                "allowedRoutes": allowed_routes,
            }));
        }
    }
    let validation = host.client_validation.map(|validation| {
        let secret = &validation.authority;
        json!({"caCertificateRefs": [secret_ref((&secret.namespace, &secret.name))], "mode": (!validation.is_in_handshake).then_some("AllowInsecureFallback")})
    });
    let spec = json!({
        "gatewayClassName": options.gateway_class,
        "listeners": listeners,
        "tls": {"frontend": {"default": {"validation": validation}}},
    });
    output.add_in(
        host.namespace,
        owner,
        Kind::Gateway,
        &options.gateway_name(host.name),
        spec,
    )
}

pub(super) fn add_client_policy(
    host: &Host<'_>,
    gateway: &str,
    config: &Config,
    output: &mut Output<'_>,
) {
    let mut fields = config.client_policy.clone();
    let forwards_leaf = host.client_validation.is_some()
        && host
            .ingresses
            .iter()
            .any(|one| one.host.forwards_certificate);
    if forwards_leaf {
        fields["clientCertificate"] = json!({"forward": "Leaf"});
    }
    if host.has_nginx_headers() {
        fields["ingressNginx"] = config.request_headers.clone();
        fields["ingressNginx"]["keepRequestID"] =
            json!(host.options.mimics_nginx().then_some(true));
        let is_full = config.has_full_forwarded_for
            && host.options.level >= api_snapshot::Level::FULL_FORWARDED_FOR;
        fields["ingressNginx"]["fullForwardedFor"] = json!(is_full.then_some(true));
        let detail = if forwards_leaf { "Leaf" } else { "Names" };
        fields["ingressNginx"]["clientCertificate"] =
            json!(host.has_certificate_headers().then_some(detail));
    }
    fields["targetRefs"] = target_refs(Kind::Gateway, gateway);
    output.add_in(
        host.namespace,
        &host.owner().ingress.key,
        Kind::ClientPolicy,
        gateway,
        fields,
    );
}
