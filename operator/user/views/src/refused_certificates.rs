//! Certificates that the clients of a route refuse. Many clients check the name only after the
//! handshake, so the shard counts no error for them.

use api::{CertificateKey, Kind, RouteKey, Timestamp};
use api_admin::{Finding, ObjectRef, Scope};
use api_snapshot::GatewayEntry;
use api_snapshot::responses::{SlotLimits, Slots, UnknownHost};
use operator_objects::certificate::{ChainGap, chain_gap, chain_outside_validity, name_mismatch};
use operator_slo::{Subject, Window};

use crate::advice::ERRORS_MIN;
use crate::attachments;
use crate::causes::Mistake;
use crate::inspector::Objects;

/// Names of a certificate in one text.
const NAMES_MAX: usize = 3;
/// Characters of an issuer's name in a text.
const ISSUER_CHARS_MAX: usize = 100;

/// Why clients refuse the certificates of a listener.
pub(crate) struct Fault {
    pub(crate) cause: String,
    pub(crate) fix: &'static str,
    pub(crate) secret: ObjectRef,
    is_for_other_hosts: bool,
}

/// The [`fault`] for one host of a route.
pub(crate) fn finding(
    objects: &Objects<'_>,
    scope: &Scope,
    route: &RouteKey,
    host: Option<&str>,
    keys: &[CertificateKey],
    now: Timestamp,
) -> Option<Finding> {
    let fault = fault(objects, scope, host, keys, now)?;
    // Each host of an Ingress has HTTPS, also one without a certificate of its own.
    if fault.is_for_other_hosts && route.object().source_ingress().is_some() {
        return None;
    }
    Some(Finding {
        cause: fault.cause,
        fix: fault.fix.to_owned(),
        object: Some(fault.secret),
        group: Mistake::Certificate.cause(&route.namespace),
        ..Finding::default()
    })
}

/// What is wrong with the certificates of a listener for one host. `None` stands for all hosts.
pub(crate) fn fault(
    objects: &Objects<'_>,
    scope: &Scope,
    host: Option<&str>,
    keys: &[CertificateKey],
    now: Timestamp,
) -> Option<Fault> {
    let all = keys
        .iter()
        .filter_map(|key| Some((key, objects.translation().certificate(key)?)));
    let host = host.filter(|host| !host.starts_with('*'));
    let covering = all
        .clone()
        .filter(|(_, certificate)| host.is_none_or(|host| covers(&certificate.dns_names, host)));
    let best = covering.max_by_key(|(_, certificate)| certificate.not_after);
    let (cause, fix, key) = match best {
        Some((key, newest)) if newest.not_after > now.0 => (
            format!(
                "{}, so clients can refuse the connection",
                chain_outside_validity(&newest.chain, now.0)?
            ),
            "put a chain that is valid now into tls.crt of its Secret",
            key,
        ),
        Some((key, _)) => (
            "its certificate has expired, so clients refuse the connection".to_owned(),
            "renew the certificate in its Secret",
            key,
        ),
        None => {
            let visible = all
                .clone()
                .filter(|(key, _)| scope.contains(&key.namespace));
            let names = visible.flat_map(|(_, certificate)| &certificate.dns_names);
            let names: Vec<_> = names.take(NAMES_MAX).map(String::as_str).collect();
            let others = (!names.is_empty()).then(|| format!(" (but for {})", names.join(", ")));
            (
                format!(
                    "no certificate of its listener is for {}{}, so clients refuse the connection",
                    host?,
                    others.unwrap_or_default()
                ),
                "add a certificate for this host to tls.certificateRefs of the listener",
                all.clone().next()?.0,
            )
        }
    };
    Some(Fault {
        cause,
        fix,
        secret: ObjectRef::within(scope, &Kind::Secret.object(&key.namespace, &key.name)),
        is_for_other_hosts: best.is_none(),
    })
}

/// Why clients may not trust the certificate for a host. A chain from a private CA can have the
/// same gap, so only failed handshakes make it a problem.
pub(crate) fn distrust(
    objects: &Objects<'_>,
    scope: &Scope,
    host: Option<&str>,
    keys: &[CertificateKey],
) -> Option<Fault> {
    let (key, certificate) = keys
        .iter()
        .filter_map(|key| Some((key, objects.translation().certificate(key)?)))
        .filter(|(_, certificate)| host.is_none_or(|host| covers(&certificate.dns_names, host)))
        .max_by_key(|(_, certificate)| certificate.not_after)?;
    let add_issuer = "append the intermediate certificates of that issuer to tls.crt of the Secret. If the issuer is a root CA, let the clients trust it";
    let (cause, fix) = match chain_gap(&certificate.chain)? {
        ChainGap::SelfSigned => (
            "its certificate is self-signed, so clients may not trust it".to_owned(),
            "put a certificate from a CA that the clients trust into the Secret",
        ),
        ChainGap::NoIssuer(issuer) => (
            format!(
                "its chain may be incomplete: tls.crt has no intermediate certificate, only the leaf from {}",
                operator_objects::abridge(&issuer, ISSUER_CHARS_MAX)
            ),
            add_issuer,
        ),
        ChainGap::OtherIssuer(issuer) => (
            format!(
                "its chain is broken: tls.crt lacks {}, the issuer of the leaf",
                operator_objects::abridge(&issuer, ISSUER_CHARS_MAX)
            ),
            add_issuer,
        ),
    };
    Some(Fault {
        cause,
        fix,
        secret: ObjectRef::within(scope, &Kind::Secret.object(&key.namespace, &key.name)),
        is_for_other_hosts: false,
    })
}

/// The finding of a route that gets no requests while clients complete handshakes with its listener.
/// A route with requests has clients that accept the certificate, such as a CDN.
pub(crate) fn of_idle_route(
    objects: &Objects<'_>,
    scope: &Scope,
    route: &RouteKey,
) -> Option<Finding> {
    let recent = objects.planner.recent_responses();
    let tables = attachments::tables(objects, route);
    let mut subjects = tables.iter().flat_map(|table| recent.listeners_of(table));
    subjects.find_map(|subject| {
        let Subject::Listener(table, Some(listener)) = subject else {
            return None;
        };
        let keys = &attachments::listener(objects, table, listener)?.certificates;
        if !may_lack_certificate(objects, route, keys) || !is_avoided(objects, route, subject) {
            return None;
        }
        let rule = attachments::served_rules(objects, table, route).next();
        let own = rule.iter().flat_map(GatewayEntry::attachments);
        let own = own.filter(|attachment| attachment.includes(listener));
        own.flat_map(|attachment| &attachment.hosts)
            .find_map(|attached| {
                let host = attached.host.as_deref();
                let finding = finding(objects, scope, route, host, keys, recent.now())?;
                // The route may just be unused, while the handshakes are for other routes.
                let newest = recent.last_period(subject);
                let is_warning = newest.gateway_requests >= handshakes(&newest);
                Some(Finding {
                    is_warning,
                    ..finding
                })
            })
    })
}

/// The routes for which [`of_idle_route`] can have a finding. Cost: O(routes of the Gateways with
/// TLS clients).
pub(crate) fn suspects(objects: &Objects<'_>, scope: &Scope, limits: SlotLimits) -> Vec<RouteKey> {
    let (mut examined, mut suspects) = (Slots::new(limits), Vec::new());
    for subject in objects.planner.recent_responses().listeners() {
        let Subject::Listener(table, Some(listener)) = subject else {
            continue;
        };
        let spec = attachments::listener(objects, table, listener);
        let Some(spec) = spec.filter(|spec| !spec.certificates.is_empty()) else {
            continue;
        };
        let gateway = table.whole();
        let routes = objects.index().routes_of_gateway(&gateway).filter(|route| {
            scope.contains(&route.namespace)
                && examined.take(&route.namespace)
                && may_lack_certificate(objects, route, &spec.certificates)
        });
        suspects.extend(routes.cloned());
    }
    suspects
}

/// A quick check that needs neither the entries of the route nor the chains.
fn may_lack_certificate(objects: &Objects<'_>, route: &RouteKey, keys: &[CertificateKey]) -> bool {
    let now = objects.planner.recent_responses().now();
    let valid = keys
        .iter()
        .filter_map(|key| objects.translation().certificate(key))
        .filter(|certificate| certificate.not_after > now.0);
    let is_uncovered = |host: &str| {
        let mut names = valid.clone().map(|certificate| &certificate.dns_names);
        !host.starts_with('*') && !names.any(|names| covers(names, host))
    };
    !keys.is_empty()
        && (valid.clone().next().is_none()
            || attachments::likely_hostnames(objects, route).any(is_uncovered))
}

fn is_avoided(objects: &Objects<'_>, route: &RouteKey, listener: &Subject) -> bool {
    let (recent, route) = (objects.planner.recent_responses(), Subject::route(route));
    let has_handshakes = |window: Window| unexplained_handshakes(&window) >= ERRORS_MIN;
    recent.is_idle_beside(&route, listener)
        && (has_handshakes(recent.last_period(listener))
            || recent.last_minute(&route).requests == 0
                && has_handshakes(recent.last_minute(listener)))
}

/// The connections of a listener that had a server name.
fn handshakes(window: &Window) -> u64 {
    let outcomes = window.outcomes.iter();
    let named =
        outcomes.filter(|(outcome, _)| outcome.is_connection() && outcome.unknown_host.is_none());
    named.map(|(_, latencies)| latencies.count()).sum()
}

/// A client that has asked for a host without a route has accepted the certificate.
fn unexplained_handshakes(window: &Window) -> u64 {
    let unrouted = window.outcomes.iter().filter(|(outcome, _)| {
        !outcome.is_connection() && outcome.unknown_host == Some(UnknownHost::Unrouted)
    });
    handshakes(window).saturating_sub(unrouted.map(|(_, latencies)| latencies.count()).sum())
}

fn covers(names: &[String], host: &str) -> bool {
    name_mismatch(host, [names].into_iter()).is_none()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use api_snapshot::responses::{Latencies, Outcome};

    use super::*;

    fn clients(count: u64, status: u16, unknown_host: Option<UnknownHost>) -> (Outcome, Latencies) {
        let outcome = Outcome {
            status,
            grpc_status: None,
            flag: unknown_host.map(|_| "NR".into()),
            is_failure: false,
            backend: None,
            unknown_host,
        };
        let mut latencies = Latencies::default();
        (0..count).for_each(|_| latencies.record(Duration::ZERO));
        (outcome, latencies)
    }

    #[test]
    fn clients_of_a_host_without_a_route_do_not_refuse_the_certificate() {
        let unexplained = |unrouted| {
            let requests = clients(unrouted, 404, Some(UnknownHost::Unrouted));
            unexplained_handshakes(&Window {
                outcomes: vec![clients(20, 0, None), requests],
                ..Window::default()
            })
        };
        assert_eq!([0, 5, 20, 50].map(unexplained), [20, 15, 0, 0]);
    }
}
