//! Valid matches that no request reaches.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use api::ObjectKey;
use api::{Problem, problem};
use operator_index::Index;
use operator_objects::spec::{
    GrpcMatch, HttpFilter, HttpMatch, HttpValueMatch, PathMatchType, Route, RouteRules,
    ValueMatchType,
};
use serde_json::json;

/// A match of any kind of route.
struct Match<'r> {
    rule: usize,
    position: usize,
    /// Equal for two matches that select the same requests with the same precedence.
    identity: String,
    /// Why no request can meet it, beginning with the field.
    obstacle: Option<Problem>,
    filters: &'r [HttpFilter],
}

/// One message for each such match of the routes that are served.
///
/// Two routes are compared only if their parents and hostnames are equal: otherwise each has requests of its own.
pub(super) fn unreachable(index: &Index, mut routes: Vec<&Route>) -> Vec<(ObjectKey, Problem)> {
    // Precedence: gateway-api v1 `HTTPRouteRule.matches`.
    routes.sort_by_cached_key(|route| {
        (
            route.meta.created_at,
            format!("{}/{}", route.meta.namespace, route.meta.name),
        )
    });
    let has_owned_names = index
        .tenants()
        .any(|tenant| !tenant.spec.hostnames.is_empty());
    let mut taken = BTreeMap::<_, BTreeMap<String, (&Route, usize)>>::new();
    let mut messages = Vec::new();
    for route in routes {
        // A wildcard does not get the names of other tenants.
        let is_wide =
            route.hostnames.is_empty() || route.hostnames.iter().any(|name| name.starts_with('*'));
        let tenant = (has_owned_names && is_wide).then(|| index.tenant_of(&route.meta.namespace));
        let taken = taken.entry((scope(route), tenant)).or_default();
        for of in matches(route) {
            let at = format!("spec.rules[{}].matches[{}]", of.rule, of.position);
            // With the `bodyMatch` of a RouteFilter, a rule takes only some of its requests.
            let is_narrowed = of
                .filters
                .iter()
                .any(|filter| matches!(filter, HttpFilter::ExtensionRef { .. }));
            let message = match (of.obstacle, taken.entry(of.identity)) {
                (Some(obstacle), _) => obstacle.below(&at),
                _ if is_narrowed => continue,
                (None, Entry::Vacant(entry)) => {
                    entry.insert((route, of.rule));
                    continue;
                }
                (None, Entry::Occupied(entry)) => match *entry.get() {
                    (first, rule) if first.key() != route.key() => problem!(
                        "{at}",
                        "rule {rule} of {} has the same match, hostnames and parents, and only the older route gets the requests; change or remove one of them",
                        first.key().object()
                    ),
                    (_, rule) if rule != of.rule => problem!(
                        "{at}",
                        "no request reaches this match, because rule {rule} has the same one; change or remove one of them"
                    ),
                    _ => continue,
                },
            };
            messages.push((route.key().object(), message));
        }
    }
    messages
}

fn scope(route: &Route) -> String {
    let mut parents = route.parent_refs.clone();
    for parent in &mut parents {
        parent
            .namespace
            .get_or_insert_with(|| route.meta.namespace.clone());
    }
    let mut hostnames = route.hostnames.clone();
    parents.sort();
    hostnames.sort();
    json!([parents, hostnames]).to_string()
}

fn matches(route: &Route) -> Vec<Match<'_>> {
    let mut all = Vec::new();
    let mut add = |rule, filters, described: Vec<(String, Option<Problem>)>| {
        let described = described.into_iter().enumerate();
        all.extend(described.map(|(position, (identity, obstacle))| Match {
            rule,
            position,
            identity,
            obstacle,
            filters,
        }));
    };
    match &route.rules {
        RouteRules::Http(rules) => {
            for (position, rule) in rules.iter().enumerate() {
                add(
                    position,
                    &rule.filters[..],
                    rule.matches.iter().map(http).collect(),
                );
            }
        }
        RouteRules::Grpc(rules) => {
            for (position, rule) in rules.iter().enumerate() {
                add(
                    position,
                    &rule.filters[..],
                    rule.matches.iter().map(grpc).collect(),
                );
            }
        }
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => {}
    }
    all
}

/// The identity and the obstacle.
fn http(of: &HttpMatch) -> (String, Option<Problem>) {
    let path = match of.path.kind {
        PathMatchType::PathPrefix => of.path.value.trim_end_matches('/'),
        _ => &of.path.value,
    };
    let (headers, query) = (
        sorted(&of.headers, str::to_ascii_lowercase),
        sorted(&of.query, str::to_owned),
    );
    let identity = json!([of.path.kind, path, of.method, headers, query]).to_string();
    (identity, header_obstacle(&of.headers))
}

fn grpc(of: &GrpcMatch) -> (String, Option<Problem>) {
    let identity = json!([of.method, sorted(&of.headers, str::to_ascii_lowercase)]);
    (identity.to_string(), header_obstacle(&of.headers))
}

fn sorted(values: &[HttpValueMatch], name: fn(&str) -> String) -> Vec<(String, bool, &str)> {
    let values = values.iter();
    let mut values = Vec::from_iter(
        values.map(|of| (name(&of.name), of.kind == ValueMatchType::Exact, &*of.value)),
    );
    values.sort();
    values
}

fn header_obstacle(headers: &[HttpValueMatch]) -> Option<Problem> {
    let is_impossible = |value: &str| {
        value.trim_matches([' ', '\t']) != value
            || value
                .bytes()
                .any(|byte| byte.is_ascii_control() && byte != b'\t')
    };
    let mut headers = headers.iter();
    let position =
        headers.position(|of| of.kind == ValueMatchType::Exact && is_impossible(&of.value))?;
    Some(problem!(
        "headers[{position}].value",
        "no header has a line break, or a space at its start or end; remove it"
    ))
}
