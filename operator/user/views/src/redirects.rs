//! Redirect loops and dead ends. Each such response is a success for the shard, although no client
//! gets a page.

use api::{BackendKey, GatewayKey, ListenerKey, RouteKey};
use api_admin::{Finding, ProblemCause, Runbook};
use api_snapshot::GatewayEntry;
use api_snapshot::config::{
    AttachedHost, Filter, ListenerProtocol, PathChange, PathMatch, Redirect, RouteMatch, RuleSpec,
};
use operator_slo::{Subject, Window, is_redirect};
use operator_translate::hostname;

use crate::attachments;
use crate::inspector::Objects;

/// One client of a loop causes at least this many: Go gives up after 10, and browsers after 20.
const REDIRECTS_MIN: u64 = 10;
/// Most applications redirect some requests, but hardly all.
const BACKEND_RATIO_MIN: f64 = 0.95;

/// `newest` is the end of `minute`.
pub(crate) fn finding(
    objects: &Objects<'_>,
    route: &RouteKey,
    minute: &Window,
    newest: &Window,
) -> Option<Finding> {
    let of_filters = redirects(minute, None);
    if of_filters >= REDIRECTS_MIN
        && let Some(listener) = looping_listener(objects, route)
    {
        return Some(Finding {
            cause: format!(
                "{of_filters} requests in the last minute were redirected, and on the listener {} the redirect leads back to the same rule: a redirect loop",
                listener.name
            ),
            fix: "attach a redirect to HTTPS only to the HTTP listener, with sectionName in parentRefs. For another redirect, keep its target out of the hostnames and matches of the rule".into(),
            group: group(route, "A redirect leads back to itself"),
            ..Finding::default()
        });
    }
    if of_filters >= REDIRECTS_MIN
        && let Some(port) = port_without_listener(objects, route)
    {
        return Some(Finding {
            cause: format!(
                "{of_filters} requests in the last minute were redirected, and a rule redirects to port {port} of the same host, on which its Gateway has no listener"
            ),
            fix: "add a listener for this port, or correct the port of the redirect. If another Gateway or a load balancer serves the port, nothing is wrong".into(),
            is_warning: true,
            group: group(route, "A redirect leads to a port without a listener"),
            ..Finding::default()
        });
    }
    let backends = minute.outcomes.iter();
    let mut backends = backends.filter_map(|(outcome, _)| outcome.backend.as_ref());
    let backend = backends.find(|backend| {
        [minute, newest].into_iter().any(|window| {
            let count = redirects(window, Some(backend));
            // Twice as many, so that uptime checks of a page that redirects to a login stay below it.
            count >= 2 * REDIRECTS_MIN && count as f64 >= BACKEND_RATIO_MIN * window.requests as f64
        })
    })?;
    Some(Finding {
        cause: format!(
            "the backend {backend} has redirected {} of {} requests in the last minute, which can be a redirect loop",
            redirects(minute, Some(backend)),
            minute.requests
        ),
        fix: "if it redirects to HTTPS, let it trust X-Forwarded-Proto. Otherwise, explain a request to see the host and the path that it gets".into(),
        is_warning: true,
        group: group(route, "A backend redirects almost all requests"),
        ..Finding::default()
    })
}

fn group(route: &RouteKey, title: &str) -> ProblemCause {
    let id = format!("{title} {}", route.namespace);
    ProblemCause::of_tenant(id, title, Runbook::UndoChange)
}

/// The redirects of a backend; with `None`, those of the route's filters.
fn redirects(window: &Window, backend: Option<&BackendKey>) -> u64 {
    let outcomes = window.outcomes.iter();
    let own =
        outcomes.filter(|(outcome, _)| is_redirect(outcome) && outcome.backend.as_ref() == backend);
    own.map(|(_, latencies)| latencies.count()).sum()
}

/// A listener on which a rule of the route matches the target of its own redirect.
fn looping_listener(objects: &Objects<'_>, route: &RouteKey) -> Option<ListenerKey> {
    for table in &attachments::tables(objects, route) {
        for entry in attachments::served_rules(objects, table, route) {
            let GatewayEntry::Rule(rule) = &entry else {
                continue;
            };
            let Some(redirect) = redirect_of(rule) else {
                continue;
            };
            if !rule.matches.iter().any(|own| matches_target(own, redirect)) {
                continue;
            }
            for attachment in &rule.attachments {
                let hosts = target_hosts(&attachment.hosts, redirect);
                let is_target = |key: &&ListenerKey| {
                    attachments::listener(objects, table, key)
                        .is_some_and(|spec| leads_to(redirect, spec.protocol, spec.port))
                        && !is_served_by_backend(objects, table, key, &hosts, route)
                };
                let mut listeners = attachment.listeners.iter().filter(|_| !hosts.is_empty());
                if let Some(listener) = listeners.find(is_target) {
                    return Some(listener.clone());
                }
            }
        }
    }
    None
}

/// The port to which a rule of the route redirects, if no Gateway of the route listens on it.
fn port_without_listener(objects: &Objects<'_>, route: &RouteKey) -> Option<u16> {
    let tables = attachments::tables(objects, route);
    let has_listener = |port: u16| {
        tables.iter().any(|table| {
            let mut listeners = objects.translation().listeners(&table.whole());
            listeners.any(|(_, spec)| spec.port == port)
        })
    };
    let mut rules =
        (tables.iter()).flat_map(|table| attachments::served_rules(objects, table, route));
    rules.find_map(|entry| {
        let GatewayEntry::Rule(rule) = &entry else {
            return None;
        };
        let redirect = redirect_of(rule).filter(|redirect| redirect.hostname.is_none())?;
        // A CDN or a load balancer in front of the Gateway often serves the usual ports.
        let port = redirect.port.filter(|port| ![80, 443].contains(port))?;
        (!has_listener(port)).then_some(port)
    })
}

fn redirect_of(rule: &RuleSpec) -> Option<&Redirect> {
    rule.filters.iter().find_map(|filter| match filter {
        Filter::Redirect(redirect) => Some(redirect),
        _ => None,
    })
}

/// A match on a header such as `X-Forwarded-Proto` can tell the second request from the first.
fn matches_target(own: &RouteMatch, redirect: &Redirect) -> bool {
    let has_path = match (&redirect.path, &own.path) {
        (None, _) => true,
        (Some(PathChange::Full(path)), PathMatch::Exact(exact)) => path == exact,
        (Some(PathChange::Full(path) | PathChange::Prefix(path)), PathMatch::Prefix(prefix)) => {
            let rest = path.strip_prefix(prefix.trim_end_matches('/'));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        }
        (Some(_), _) => false,
    };
    has_path && own.headers.is_empty() && own.query.is_empty()
}

/// The hosts of a rule to which its redirect leads. `*` stands for all.
fn target_hosts<'a>(hosts: &'a [AttachedHost], redirect: &'a Redirect) -> Vec<&'a str> {
    let targets = hosts
        .iter()
        .filter_map(|attached| match (&attached.host, &redirect.hostname) {
            (Some(own), Some(target)) => hostname::covers(own, target).then_some(&**target),
            (Some(own), None) => Some(own),
            // DNS can lead the target to another Gateway.
            (None, Some(_)) => None,
            (None, None) => Some("*"),
        });
    targets.collect()
}

fn leads_to(redirect: &Redirect, protocol: ListenerProtocol, port: u16) -> bool {
    let is_https = protocol == ListenerProtocol::Https;
    let scheme = redirect.scheme.as_deref();
    scheme.is_none_or(|scheme| (scheme == "https") == is_https)
        && redirect.port.is_none_or(|target| target == port)
}

/// Whether requests for these hosts reach a backend. Then another rule can win for the target.
/// Cost: O(routes of the Gateway).
fn is_served_by_backend(
    objects: &Objects<'_>,
    table: &GatewayKey,
    listener: &ListenerKey,
    hosts: &[&str],
    redirecting: &RouteKey,
) -> bool {
    let recent = objects.planner.recent_responses();
    let redirecting = Subject::route(redirecting);
    let has_host = |route: &&RouteKey| {
        let mut names = attachments::likely_hostnames(objects, route).peekable();
        let intersects = |name: &str, host: &str| hostname::intersect(name, host).is_some();
        names.peek().is_none() || names.any(|name| hosts.iter().any(|host| intersects(name, host)))
    };
    let gateway = table.whole();
    let routes = objects.index().routes_of_gateway(&gateway);
    routes.filter(has_host).any(|route| {
        let subject = Subject::route(route);
        let mut outcomes = recent.last_period(&subject).outcomes.into_iter();
        // Requests from before the loop do not count.
        !recent.is_idle_beside(&subject, &redirecting)
            && outcomes.any(|(outcome, _)| outcome.backend.is_some())
            && attachments::serving_listeners(objects, table, route).contains(listener)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_covers_a_target_below_its_prefix() {
        let full = |path: &str| Some(PathChange::Full(path.into()));
        for (own, path, expected) in [
            (PathMatch::Regex("/a.*".into()), None, true),
            (PathMatch::Prefix("/".into()), full("/login"), true),
            (PathMatch::Prefix("/old".into()), full("/old/new"), true),
            (PathMatch::Prefix("/old".into()), full("/older"), false),
            (PathMatch::Exact("/".into()), full("/login"), false),
            (PathMatch::Exact("/a".into()), full("/a"), true),
        ] {
            let redirect = Redirect {
                scheme: None,
                hostname: None,
                path,
                port: None,
                status: 301,
            };
            let own = RouteMatch {
                path: own,
                method: None,
                headers: Vec::new(),
                query: Vec::new(),
            };
            assert_eq!(matches_target(&own, &redirect), expected, "{own:?}");
        }
    }
}
