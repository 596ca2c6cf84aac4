//! TLSRoute, TCPRoute and UDPRoute. Their rules have the same fields; only a TLSRoute has hostnames.

use api::Problem;
use serde::Deserialize;
use serde_json::Value;

use super::fields::{list, spec};
use super::route::{backend_ref, hostnames, parent_refs, unsupported};
use crate::spec::{Meta, Object, Route, RouteRules, StreamRouteRule};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    hostnames: Option<Vec<String>>,
    rules: Option<Vec<Rule>>,
    use_default_gateways: Option<Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Rule {
    name: Option<String>,
    backend_refs: Option<Vec<BackendRef>>,
}

#[derive(Deserialize)]
struct BackendRef {
    group: Option<String>,
    kind: Option<String>,
    namespace: Option<String>,
    name: String,
    port: Option<i32>,
    weight: Option<i32>,
}

pub(super) fn tls_route(object: &Value, meta: Meta) -> Result<Object, Problem> {
    route(object, meta, RouteRules::Tls)
}

pub(super) fn tcp_route(object: &Value, meta: Meta) -> Result<Object, Problem> {
    route(object, meta, RouteRules::Tcp)
}

pub(super) fn udp_route(object: &Value, meta: Meta) -> Result<Object, Problem> {
    route(object, meta, RouteRules::Udp)
}

fn route(
    object: &Value,
    meta: Meta,
    rules: fn(Vec<StreamRouteRule>) -> RouteRules,
) -> Result<Object, Problem> {
    let spec: Spec = spec(object)?;
    Ok(Object::Route(Route {
        meta,
        parent_refs: parent_refs(object),
        hostnames: hostnames(spec.hostnames),
        rules: rules(list(spec.rules, |rule| StreamRouteRule {
            name: rule.name,
            backend_refs: list(rule.backend_refs, |of| backend_ref!(of)),
        })),
        unsupported: unsupported(spec.use_default_gateways),
    }))
}
