//! XBackend and XBackendTrafficPolicy, of v1.6 and v1.7.

use api::ENDPOINTS_ANNOTATION;
use api::{Problem, problem};
use api_snapshot::facts::RetryConstraint;
use serde_json::Value;

use super::core::endpoints;
use super::duration::milliseconds;
use super::fields::convert;
use super::session::session;
use super::tls::{target_refs, tls_validation};
use crate::spec::{
    BackendTrafficPolicy, GroupKind, Meta, Object, ObjectRef, Service, ServicePort, XBackend,
};

pub(super) fn xbackend(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let (spec, tls) = (&object["spec"], &object["spec"]["tls"]);
    // v1.6 calls it `port`.
    let port = ["number", "port"]
        .iter()
        .find_map(|field| u16::try_from(spec["port"][field].as_u64()?).ok());
    let port = port
        .filter(|port| *port > 0)
        .ok_or_else(|| problem!("spec.port.number", "use 1 to 65535"))?;
    let app_protocol = match spec["protocol"].as_str() {
        Some("HTTP2" | "H2C" | "GRPC") => "kubernetes.io/h2c",
        Some("HTTP11" | "WSS") => "http/1.1",
        _ => "http",
    };
    let service = Service {
        meta: Meta {
            namespace: meta.namespace.clone(),
            name: format!("xbackend-{}", meta.uid),
            ..Meta::default()
        },
        external_name: spec["externalHostname"]["hostname"]
            .as_str()
            .map(str::to_owned),
        ports: vec![ServicePort {
            name: String::new(),
            port,
            protocol: "TCP".into(),
            app_protocol: Some(app_protocol.into()),
            target_port: None,
        }],
        static_endpoints: object["metadata"]["annotations"][ENDPOINTS_ANNOTATION]
            .as_str()
            .map(endpoints)
            .transpose()?,
        ip_families: Vec::new(),
        traffic_distribution: None,
        wake: None,
        keep_alive: None,
    };
    let has_tls = tls["mode"].as_str().is_some_and(|mode| mode != "None");
    let secret = &tls["clientCertificateRef"];
    Ok(Object::XBackend(Box::new(XBackend {
        meta,
        port,
        service,
        selector: convert(&spec["endpointSelector"]["matchLabels"]).unwrap_or_default(),
        tls: has_tls
            .then(|| convert(&tls["validation"]))
            .transpose()
            .map_err(|problem: Problem| problem.at("spec.tls.validation"))?
            .map(tls_validation),
        client_certificate: secret["name"].as_str().map(|name| ObjectRef {
            kind: GroupKind::new(
                secret["group"].as_str().unwrap_or_default(),
                secret["kind"].as_str().unwrap_or("Secret"),
            ),
            namespace: secret["namespace"].as_str().map(str::to_owned),
            name: name.into(),
        }),
        session: session(spec),
    })))
}

pub(super) fn traffic_policy(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let interval = |owner: &Value| owner["interval"].as_str().and_then(milliseconds);
    let retry_constraint = object["spec"].get("retryConstraint").map(|constraint| {
        let (budget, rate) = (&constraint["budget"], &constraint["minRetryRate"]);
        RetryConstraint {
            percent: budget["percent"].as_u64().unwrap_or(20) as u8,
            interval_ms: interval(budget).unwrap_or(10_000),
            min_retries: rate["count"].as_u64().unwrap_or(10) as u32,
            min_interval_ms: interval(rate).unwrap_or(1000),
        }
    });
    Ok(Object::BackendTrafficPolicy(BackendTrafficPolicy {
        meta,
        targets: target_refs(object),
        retry_constraint,
        session: session(&object["spec"]),
    }))
}
