//! Conflicts between the listeners of a Gateway and its ListenerSets, and how many of them there can be.

use std::collections::{BTreeMap, BTreeSet};

use api::PortKey;
use api::condition::reasons;
use api_snapshot::config::PortProtocol;

use crate::listener::ValidatedListener;
use crate::problem::Problem;
use crate::shares::Shares;

/// Largest number of listeners that a Gateway and its ListenerSets have together. Each change of one of them translates all.
pub(crate) const LISTENERS_MAX: usize = 1024;
/// Largest number of different ports of these listeners: as many as a Gateway can have without ListenerSets.
pub(crate) const PORTS_MAX: usize = 64;

/// Why a listener conflicts with another one.
#[derive(Debug)]
pub(crate) struct Conflict {
    pub(crate) problem: Problem,
    /// Whether the other one belongs to an earlier object, which keeps the hostname or the port. A hostname that no other listener has is
    /// not lost with the port: the protocol can be the mistake, and a wildcard would then get the requests.
    pub(crate) is_lost: bool,
}

/// Returns for each listener why it conflicts with another one. `listeners` begins with those of the Gateway, followed by those of each
/// ListenerSet in the order of their precedence.
///
/// All listeners of a conflict within one object are rejected. Between objects, the first one wins, also with a listener that cannot be served: a
/// mistake must not give its hostname to another object. A listener without a right to its hostname causes no conflict. One with an unsupported
/// protocol causes none in its object and none about the protocol, because its port is not bound.
///
/// Source: gateway-api v1 `GatewaySpec.listeners`, "Handling indistinct Listeners"; `ListenerSetSpec.listeners`.
pub(crate) fn conflicts(listeners: &[ValidatedListener<'_>]) -> Vec<Option<Conflict>> {
    let mut taken = Taken::default();
    let mut conflicts = Vec::with_capacity(listeners.len());
    for own in listeners.chunk_by(|a, b| a.source.owner == b.source.owner) {
        let earlier: Vec<_> = own.iter().map(|of| taken.conflict(of)).collect();
        // A listener that loses against an earlier object causes no conflict within its own object.
        let candidates = own.iter().zip(&earlier);
        let candidates = candidates.filter(|(of, lost)| lost.is_none() && !of.is_unentitled);
        let candidates: Vec<_> = candidates.map(|(listener, _)| listener).collect();
        for (listener, earlier) in own.iter().zip(earlier) {
            let has_earlier = earlier.is_some();
            let is_lost = earlier.as_ref().is_some_and(|conflict| conflict.is_lost);
            let problem = earlier.map(|conflict| conflict.problem);
            let problem = problem.or_else(|| within_object(listener, &candidates));
            match (is_lost || listener.is_unentitled, has_earlier) {
                (true, _) => {}
                (false, true) => taken.add_hostname(listener),
                (false, false) => taken.add(listener, problem.is_some()),
            }
            conflicts.push(problem.map(|problem| Conflict { problem, is_lost }));
        }
    }
    conflicts
}

/// The ports and hostnames of the listeners that have not lost against an earlier object.
#[derive(Default)]
struct Taken<'a>(BTreeMap<PortKey, TakenPort<'a>>);

#[derive(Default)]
struct TakenPort<'a> {
    /// Several if all listeners of the port conflict about the protocol. A later object can then choose one of them.
    protocols: BTreeSet<PortProtocol>,
    hosts: BTreeSet<Option<&'a str>>,
}

impl<'a> Taken<'a> {
    fn add(&mut self, listener: &ValidatedListener<'a>, has_conflict: bool) {
        let Some(protocol) = listener.protocol else {
            return self.add_hostname(listener);
        };
        let port = self.0.entry(listener.spec.port_key()).or_default();
        if !has_conflict {
            port.protocols.clear();
        }
        port.protocols.insert(protocol.port_protocol());
        port.hosts.insert(listener.spec.hostname.as_deref());
    }

    fn add_hostname(&mut self, listener: &ValidatedListener<'a>) {
        let port = self.0.entry(listener.spec.port_key()).or_default();
        port.hosts
            .extend(listener.spec.hostname.as_deref().map(Some));
    }

    /// The message does not name the other object: it can belong to another tenant.
    fn conflict(&self, listener: &ValidatedListener<'_>) -> Option<Conflict> {
        let protocol = listener.protocol?.port_protocol();
        let spec = listener.spec;
        let TakenPort { protocols, hosts } = self.0.get(&spec.port_key())?;
        let hostname = spec.hostname.as_deref();
        let is_taken = hosts.contains(&hostname);
        if !protocols.is_empty() && !protocols.contains(&protocol) {
            let message = format!(
                "port {} is used with another protocol by the Gateway or an older ListenerSet",
                spec.port
            );
            return Some(Conflict {
                problem: Problem::new(reasons::PROTOCOL_CONFLICT, message),
                is_lost: is_taken || hostname.is_none(),
            });
        }
        is_taken.then(|| {
            let message = format!(
                "hostname {} on port {} is used by the Gateway or an older ListenerSet",
                hostname.unwrap_or("(all)"),
                spec.port
            );
            Conflict {
                problem: Problem::new(reasons::HOSTNAME_CONFLICT, message),
                is_lost: true,
            }
        })
    }
}

/// Why a listener conflicts with another one of the same object.
fn within_object(
    listener: &ValidatedListener<'_>,
    all: &[&ValidatedListener<'_>],
) -> Option<Problem> {
    let protocol = listener.protocol?.port_protocol();
    let this = listener.spec;
    let others = || {
        all.iter()
            .filter(|other| other.spec.name != this.name)
            .filter_map(|other| Some((other.spec, other.protocol?.port_protocol())))
            .filter(|(other, _)| other.port_key() == this.port_key())
    };
    if let Some((other, _)) = others().find(|(_, other)| *other != protocol) {
        let message = format!(
            "listener {} uses port {} with protocol {}",
            other.name, other.port, other.protocol
        );
        return Some(Problem::new(reasons::PROTOCOL_CONFLICT, message));
    }
    // TCP listeners have no hostname.
    let (other, _) = others().find(|(other, _)| other.hostname == this.hostname)?;
    let hostname = this.hostname.as_deref().unwrap_or("(all)");
    let message = format!(
        "listener {} also uses port {} with hostname {hostname}",
        other.name, other.port
    );
    Some(Problem::new(reasons::HOSTNAME_CONFLICT, message))
}

/// Counts the accepted listeners of a Gateway and its ListenerSets.
pub(crate) struct ListenerCount<'a> {
    listeners: Shares<'a>,
    ports: BTreeSet<PortKey>,
    port_shares: Shares<'a>,
}

impl<'a> ListenerCount<'a> {
    pub(crate) fn new(gateway_namespace: &'a str) -> Self {
        Self {
            listeners: Shares::new(LISTENERS_MAX, gateway_namespace),
            ports: BTreeSet::new(),
            port_shares: Shares::new(PORTS_MAX, gateway_namespace),
        }
    }

    /// Adds a listener of a namespace, or returns why there are too many.
    pub(crate) fn add(&mut self, port: PortKey, namespace: &str) -> Option<Problem> {
        let is_new_port = !self.ports.contains(&port);
        let limit = if !self.listeners.has_room(namespace) {
            format!("{LISTENERS_MAX} listeners")
        } else if is_new_port && !self.port_shares.has_room(namespace) {
            format!("{PORTS_MAX} different ports")
        } else {
            self.listeners.take(namespace);
            if is_new_port {
                self.port_shares.take(namespace);
                self.ports.insert(port);
            }
            return None;
        };
        let message = format!(
            "a Gateway and its ListenerSets can have at most {limit} together, and the ListenerSets of another namespace at most half of the remaining ones; use several Gateways"
        );
        Some(Problem::new(reasons::TOO_MANY_LISTENERS, message))
    }
}
