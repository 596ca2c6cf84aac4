//! The entries of listeners, including closed ones for those that cannot be served; see [`ListenerSpec::closed`].

use std::collections::{BTreeMap, BTreeSet};

use api::{ListenerKey, ListenerOwner, PortKey};
use api_snapshot::config::{ListenerProtocol, ListenerSpec};

use super::GatewayOutput;
use crate::conflicts::LISTENERS_MAX;
use crate::hostname::wider;
use crate::listener::ValidatedListener;
use crate::shares::Shares;

/// What becomes of a listener.
#[derive(Debug, Clone, Copy)]
pub(super) enum Outcome {
    Served(ListenerProtocol),
    /// A committed version stays as it is. Without one, it is closed.
    Waiting(ListenerProtocol),
    /// It cannot be served, but keeps its hostname.
    Unserved,
    /// Its hostname or port belongs to another object or tenant. If it kept the name, a tenant could block the names of others.
    Displaced,
}

/// The entries of the served listeners, and a closed one for each other listener that shares a port with them, in the given order. On a
/// shared address, each port is in use.
pub(super) fn with_closed(
    listeners: &[(&ValidatedListener<'_>, Outcome)],
    is_member: bool,
) -> Vec<(ListenerKey, ListenerSpec)> {
    // A closed listener gets the protocol of its port, because its own one can be the mistake.
    let mut ports = BTreeMap::new();
    for (listener, outcome) in listeners {
        if let Outcome::Served(protocol) | Outcome::Waiting(protocol) = outcome {
            ports.insert(listener.spec.port_key(), protocol.port_protocol());
        }
    }
    let entries = listeners.iter().filter_map(|(listener, outcome)| {
        let spec = listener.spec;
        let entry = match outcome {
            Outcome::Displaced => return None,
            Outcome::Served(protocol) => ListenerSpec {
                port: spec.port,
                protocol: *protocol,
                hostname: spec.hostname.clone(),
                certificates: listener.certificates.clone(),
                filters: listener.filters.clone(),
                client_settings: Vec::new(),
                client_validation: listener.client_validation.clone(),
                is_closed: false,
            },
            Outcome::Waiting(_) | Outcome::Unserved => {
                if let Some(own) = listener.protocol.filter(|_| is_member) {
                    ports.entry(spec.port_key()).or_insert(own.port_protocol());
                }
                let protocol = *ports.get(&spec.port_key())?;
                ListenerSpec::closed(spec.port, protocol, spec.hostname.clone())?
            }
        };
        Some((listener.key(), entry))
    });
    entries.collect()
}

impl GatewayOutput {
    /// Removes the closed listeners whose clients no other listener would get. Call it after the ClientPolicies are merged: the settings of a
    /// port must not change because one of its listeners is closed.
    ///
    /// At most [`LISTENERS_MAX`] stay, divided among the namespaces as the served ones are.
    pub(super) fn remove_needless_closed(&mut self, namespace: &str) {
        if !self.listeners.iter().any(|(_, spec)| spec.is_closed) {
            return;
        }
        let place = |spec: &ListenerSpec| (spec.port_key(), spec.hostname.clone());
        let may_serve = |key, spec: &ListenerSpec| !spec.is_closed || self.waiting.contains(key);
        let open = self.listeners.iter().filter(|(key, of)| may_serve(key, of));
        let open: BTreeSet<(PortKey, Option<String>)> = open.map(|(_, of)| place(of)).collect();
        let mut taken = open.clone();
        let mut shares = Shares::new(LISTENERS_MAX, namespace);
        self.listeners.retain(|(key, spec)| {
            if !spec.is_closed {
                return true;
            }
            let mut wider = spec.hostname.iter().flat_map(|hostname| wider(hostname));
            let is_needed = self.attachable.is_member
                || wider.any(|hostname| open.contains(&(spec.port_key(), hostname)));
            let namespace = match &key.owner {
                ListenerOwner::Gateway => namespace,
                ListenerOwner::ListenerSet(set) => &set.namespace,
            };
            // A table has one listener for each hostname of a port.
            let stays = is_needed
                && shares.has_room(namespace)
                && (self.waiting.contains(key) || taken.insert(place(spec)));
            if stays {
                shares.take(namespace);
            }
            stays
        });
    }
}
