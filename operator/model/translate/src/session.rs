//! Session persistence of rules, XBackends and XBackendTrafficPolicies (GEP-1619).

use api::BackendKey;
use api::ingress::SHARED_SESSIONS_LABEL;
use api_snapshot::config::{Filter, SessionCookie, SessionPersistence};
use http::HeaderName;
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{self, BackendRef, HttpBackendRef, Meta};

use crate::backend_policy::xbackend_traffic_policy;
use crate::problem::Problem;

/// Headers that the shard sets or removes itself.
const RESERVED_HEADERS: [&str; 9] = [
    "cdn-loop",
    "connection",
    "content-length",
    "host",
    "keep-alive",
    "proxy-connection",
    "te",
    "transfer-encoding",
    "upgrade",
];

/// Adds the session of a rule to its filters, unless a RouteFilter has done that.
///
/// `rule` is its name, or its field path if it has none. So the sessions of an unnamed rule end when it moves.
pub(crate) fn add_to_rule(
    view: &Index,
    route: &Meta,
    (rule, backends): (&str, &[HttpBackendRef]),
    field: Option<&spec::SessionPersistence>,
    filters: &mut Vec<Filter>,
) -> Result<(), Problem> {
    let of_route_filter = filters.iter_mut().find_map(|filter| match filter {
        Filter::SessionPersistence(session) => Some(session),
        _ => None,
    });
    match (of_route_filter, field) {
        (Some(_), Some(_)) => {
            let message = "it also has a RouteFilter with sessionCookie; keep one of them";
            return Err(Problem::unsupported(message).at("sessionPersistence"));
        }
        (Some(session), None) => {
            session.key = shared_key(view, route, backends).unwrap_or(session.key);
        }
        (None, Some(session)) => {
            check(session)?;
            let own_key = || SessionPersistence::derive_key(&route.uid, &(&route.name, rule));
            let key = shared_key(view, route, backends).unwrap_or_else(own_key);
            filters.push(filter(session, key));
        }
        (None, None) => {}
    }
    Ok(())
}

/// The key of the first Service, if the route has the label for shared sessions.
fn shared_key(view: &Index, route: &Meta, backends: &[HttpBackendRef]) -> Option<[u8; 32]> {
    let is_shared = route
        .labels
        .get(SHARED_SESSIONS_LABEL)
        .is_some_and(|value| value == "true");
    // With the key of another namespace, a tenant could issue its tokens.
    let is_local = |first: &&BackendRef| {
        first
            .namespace
            .as_ref()
            .is_none_or(|other| **other == *route.namespace)
    };
    let first = backends
        .first()
        .map(|first| &first.backend_ref)
        .filter(is_local);
    let service = first
        .filter(|_| is_shared)
        .and_then(|first| view.service(&ServiceKey::new(&route.namespace, &first.name)))?;
    let purpose = (SHARED_SESSIONS_LABEL, &service.meta.name);
    Some(SessionPersistence::derive_key(&service.meta.uid, &purpose))
}

/// The filter of a backend. The field of an XBackend has precedence over a policy. The status of each reports its mistakes.
pub(crate) fn of_backend(view: &Index, backend: &BackendKey) -> Option<Filter> {
    let own = view
        .xbackend(&backend.object())
        .and_then(|object| Some((&object.meta, object.session.as_ref()?)));
    let (meta, session) = own.or_else(|| {
        let policy = xbackend_traffic_policy(view, backend)?;
        Some((&policy.meta, policy.session.as_ref()?))
    })?;
    check(session)
        .is_ok()
        .then(|| filter(session, SessionPersistence::derive_key(&meta.uid, backend)))
}

/// Source: RFC 6265 section 4.1.1.
pub(crate) fn check(session: &spec::SessionPersistence) -> Result<(), Problem> {
    let is_path = |path: &String| {
        path.starts_with('/')
            && path
                .bytes()
                .all(|byte| byte.is_ascii_graphic() && byte != b';')
    };
    if let Some(name) = session
        .name
        .as_ref()
        .filter(|name| HeaderName::try_from(*name).is_err())
    {
        return Err(Problem::unsupported(format!(
            "sessionPersistence: {name:?} is not a valid name; use letters, digits, - and _"
        )));
    }
    if let (None, Some(name)) = (&session.cookie_path, &session.name)
        && RESERVED_HEADERS.contains(&name.to_ascii_lowercase().as_str())
    {
        return Err(Problem::unsupported(format!(
            "sessionPersistence: the header {name} cannot carry a session; use another name"
        )));
    }
    if !session.cookie_path.iter().all(is_path) {
        return Err(Problem::unsupported(
            "must begin with / and must not contain spaces or semicolons",
        )
        .at("sessionPersistence.cookie.path"));
    }
    Ok(())
}

fn filter(session: &spec::SessionPersistence, key: [u8; 32]) -> Filter {
    Filter::SessionPersistence(Box::new(SessionPersistence {
        name: session
            .name
            .clone()
            .unwrap_or_else(|| SessionPersistence::generated_name(&key)),
        cookie: session.cookie_path.clone().map(|path| SessionCookie {
            path,
            is_permanent: session.is_permanent,
        }),
        timeout_secs: session
            .timeout_ms
            .filter(|ms| *ms > 0)
            .map(|ms| u32::try_from(ms.div_ceil(1000)).unwrap_or(u32::MAX)),
        key,
    }))
}
