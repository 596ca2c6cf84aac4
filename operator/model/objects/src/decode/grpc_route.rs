//! GRPCRoute. Its filters, header matches and backendRefs have the same fields as those of an HTTPRoute, so they use the same
//! generated types.

use api::Problem;
use api_gateway_types::httproutes::{
    HttpRouteRulesBackendRefs, HttpRouteRulesFilters, HttpRouteRulesMatchesHeaders,
};
use serde::Deserialize;
use serde_json::Value;

use super::fields::{list, spec, try_list};
use super::http_route::{filter, header_match, http_backend_ref};
use super::route::{hostnames, parent_refs, rules, unsupported};
use super::session::{session, unsupported_fields};
use crate::spec::{
    GrpcMatch, GrpcMethodMatch, GrpcRouteRule, Meta, Object, Route, RouteRules, ValueMatchType,
};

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
    matches: Option<Vec<Match>>,
    filters: Option<Vec<HttpRouteRulesFilters>>,
    backend_refs: Option<Vec<HttpRouteRulesBackendRefs>>,
}

#[derive(Deserialize)]
struct Match {
    method: Option<Method>,
    headers: Option<Vec<HttpRouteRulesMatchesHeaders>>,
}

#[derive(Deserialize)]
struct Method {
    r#type: Option<String>,
    service: Option<String>,
    method: Option<String>,
}

pub(super) fn grpc_route(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: Spec = spec(object)?;
    Ok(Object::Route(Route {
        meta,
        parent_refs: parent_refs(object),
        hostnames: hostnames(spec.hostnames),
        rules: RouteRules::Grpc(rules(object, spec.rules, rule)?),
        unsupported: unsupported(spec.use_default_gateways),
    }))
}

fn rule(rule: Rule, json: &Value) -> Result<GrpcRouteRule, Problem> {
    Ok(GrpcRouteRule {
        name: rule.name,
        matches: list(rule.matches, |of| GrpcMatch {
            method: of.method.map(method),
            headers: list(of.headers, header_match),
        }),
        filters: try_list(rule.filters, filter)?,
        backend_refs: try_list(rule.backend_refs, http_backend_ref)?,
        session: session(json),
        unsupported: unsupported_fields(json),
    })
}

fn method(of: Method) -> GrpcMethodMatch {
    GrpcMethodMatch {
        kind: match of.r#type.as_deref() {
            Some("RegularExpression") => ValueMatchType::RegularExpression,
            _ => ValueMatchType::Exact,
        },
        service: of.service,
        method: of.method,
    }
}
