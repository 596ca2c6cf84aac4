//! ExternalAuth filters that rely on the rule of Gateway API v1.7.0 for the headers of an authorizer.

use api::{GatewayKey, Kind, ListenerSetKey, ObjectKey, Problem, RouteKey};
use api_pool::ExternalAuthHeaders;
use operator_index::Index;
use operator_objects::spec::{HttpFilter, Listener, RouteRules};

/// One warning for each such filter of an object. There is none if the ShardPool of the input has
/// ended that rule.
pub(super) fn relying_on_old_rule(index: &Index, object: &ObjectKey) -> Vec<Problem> {
    if index.external_auth_headers_of_pool() == Some(ExternalAuthHeaders::Listed) {
        return Vec::new();
    }
    let of_listeners = |listeners: &[Listener]| {
        let lists = listeners.iter().map(|listener| &listener.filters);
        of_lists(index, lists, "spec.listeners", "filters.requests")
    };
    let (namespace, name) = (&object.namespace, &object.name);
    let found = match Kind::of(object) {
        Some(Kind::Gateway) => index
            .gateway(&GatewayKey::new(namespace, name))
            .map(|gateway| of_listeners(&gateway.listeners)),
        Some(Kind::ListenerSet) => index
            .listener_set(&ListenerSetKey::new(namespace, name))
            .map(|set| of_listeners(&set.listeners)),
        _ => RouteKey::of(object).and_then(|key| {
            let route = index.route(&key)?;
            let RouteRules::Http(rules) = &route.rules else {
                return None;
            };
            let lists = rules.iter().map(|rule| &rule.filters);
            Some(of_lists(index, lists, "spec.rules", "filters"))
        }),
    };
    found.unwrap_or_default()
}

/// `owners` is the field with the rules or the listeners, and `field` that of their filters.
fn of_lists<'a>(
    index: &Index,
    lists: impl Iterator<Item = &'a Vec<HttpFilter>>,
    owners: &str,
    field: &str,
) -> Vec<Problem> {
    let mut warnings = Vec::new();
    for (owner, filters) in lists.enumerate() {
        for (position, filter) in filters.iter().enumerate() {
            warnings.extend(warning(index, filter).map(|message| {
                Problem::invalid(message).at(format!(
                    "{owners}[{owner}].{field}[{position}].externalAuth.http"
                ))
            }));
        }
    }
    warnings
}

fn warning(index: &Index, filter: &HttpFilter) -> Option<String> {
    let auth = filter.http_authorizer()?;
    if auth.response_headers.is_empty() {
        return Some(
            "without allowedResponseHeaders, the backend gets no header of the authorizer since Gateway API v1.7.1, \
             and all of them in an installation with the old default; list the headers that the backend trusts"
                .into(),
        );
    }
    // With the new rule, the status of the object has this error.
    let name = auth
        .refused_response_header()
        .filter(|_| index.external_auth_headers() == ExternalAuthHeaders::AllByDefault)?;
    Some(format!(
        "allowedResponseHeaders has {name:.64}, which is never copied, and which externalAuthHeaders: Listed refuses; remove it"
    ))
}
