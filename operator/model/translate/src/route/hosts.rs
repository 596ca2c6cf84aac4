//! The hosts and listeners under which one Gateway serves the rules of a route.

use std::collections::{BTreeMap, BTreeSet};

use api::{CertificateKey, ListenerKey};
use api_snapshot::config::{AttachedHost, Attachment, GatewayEntry};

use crate::backend_ref::present_certificate;
use crate::gateway::AttachableListener;
use crate::rule::{Rules, failing};

/// Hosts, each with its listeners.
type ListenersByHost = BTreeMap<AttachedHost, BTreeSet<ListenerKey>>;

/// The hosts of a route in one Gateway.
#[derive(Debug, Default)]
pub(super) struct Hosts {
    pub(super) accepted: ListenersByHost,
    /// Those that the route may use, but under a parentRef that is not accepted. Only rules that can refuse requests get them, so that no
    /// other route serves their requests.
    pub(super) refused: ListenersByHost,
}

pub(super) fn add_hosts(
    all: &mut ListenersByHost,
    listener: &AttachableListener,
    hosts: Vec<AttachedHost>,
) {
    for host in hosts {
        all.entry(host).or_default().insert(listener.key.clone());
    }
}

/// The rules as one Gateway serves them. `certificate` is the one that it presents to backends.
pub(super) fn attached_rules(
    rules: &Rules,
    hosts: Hosts,
    certificate: Option<&CertificateKey>,
    is_restricted: impl Fn(u16) -> bool,
) -> Vec<(u16, GatewayEntry)> {
    let Hosts {
        accepted,
        mut refused,
    } = hosts;
    let both = (!refused.is_empty()).then(|| {
        for (host, listeners) in &accepted {
            refused
                .entry(host.clone())
                .or_default()
                .extend(listeners.iter().cloned());
        }
        attachments(refused)
    });
    let accepted = attachments(accepted);
    let served = rules
        .served
        .iter()
        .chain(&rules.closed)
        .filter_map(|(position, rule)| {
            let both = both.as_ref().filter(|_| is_restricted(*position));
            let mut rule = match rule {
                _ if !accepted.is_empty() => rule.clone(),
                GatewayEntry::Rule(rule) if both.is_some() => GatewayEntry::Rule(failing(rule)),
                _ => return None,
            };
            rule.attach(both.unwrap_or(&accepted).clone());
            if certificate.is_some() {
                rule.change_targets(|target| present_certificate(target, certificate));
            }
            Some((*position, rule))
        });
    let mut served = Vec::from_iter(served);
    if !rules.closed.is_empty() {
        served.sort_by_key(|(position, _)| *position);
    }
    served
}

/// One attachment for all hosts that have the same listeners.
fn attachments(hosts: ListenersByHost) -> Vec<Attachment> {
    let mut by_listeners: BTreeMap<BTreeSet<ListenerKey>, Vec<AttachedHost>> = BTreeMap::new();
    for (host, listeners) in hosts {
        by_listeners.entry(listeners).or_default().push(host);
    }
    let attachments = by_listeners
        .into_iter()
        .map(|(listeners, hosts)| Attachment {
            listeners: listeners.into_iter().collect(),
            hosts,
        });
    attachments.collect()
}
