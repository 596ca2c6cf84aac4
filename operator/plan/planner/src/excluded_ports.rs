//! Listener ports that are excluded from what a Gateway serves, and when to try them again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{Backoff, GatewayKey, PortKey};
use operator_placement::PlanError;

/// Pause before a port is tried again.
const RETRY: Backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(300));

/// A port that a shard could not bind.
#[derive(Debug, Clone)]
pub struct Unavailable {
    /// The shard's error.
    pub message: String,
    /// Whether the address does not belong to this machine.
    pub is_address_unusable: bool,
    retry_at: Duration,
    retries: u32,
    /// The port is served again, until a shard reports another error.
    is_retried: bool,
}

/// Excluded ports of all Gateways. Bounded by their listeners.
#[derive(Debug, Default)]
pub struct ExcludedPorts {
    unavailable: BTreeMap<GatewayKey, BTreeMap<PortKey, Unavailable>>,
    not_placed: BTreeMap<GatewayKey, BTreeMap<PortKey, PlanError>>,
}

impl ExcludedPorts {
    /// Number of Gateways that lack a target port or an address because the range is exhausted.
    pub fn gateways_without_room(&self) -> usize {
        let is_exhausted = |error: &PlanError| {
            matches!(
                error,
                PlanError::TargetPortsExhausted { .. } | PlanError::RangeExhausted { .. }
            )
        };
        self.not_placed
            .values()
            .filter(|errors| errors.values().any(is_exhausted))
            .count()
    }

    /// Ports of a Gateway that must not be served now.
    pub fn of(&self, gateway: &GatewayKey) -> BTreeSet<PortKey> {
        let unavailable = self.unavailable(gateway).map(|(port, _)| *port);
        unavailable
            .chain(self.not_placed(gateway).map(|(port, _)| *port))
            .collect()
    }

    /// Ports that a shard could not bind.
    pub fn unavailable(
        &self,
        gateway: &GatewayKey,
    ) -> impl Iterator<Item = (&PortKey, &Unavailable)> {
        let ports = self.unavailable.get(gateway).into_iter().flatten();
        ports.filter(|(_, unavailable)| !unavailable.is_retried)
    }

    /// Ports without an address or a target port, with the reason.
    pub fn not_placed(&self, gateway: &GatewayKey) -> impl Iterator<Item = (&PortKey, &PlanError)> {
        self.not_placed.get(gateway).into_iter().flatten()
    }

    /// Gateways with ports that could not be placed.
    pub(crate) fn gateways_not_placed(&self) -> Vec<GatewayKey> {
        self.not_placed.keys().cloned().collect()
    }

    /// Replaces the ports of a Gateway that could not be placed.
    pub(crate) fn set_not_placed(
        &mut self,
        gateway: &GatewayKey,
        ports: BTreeMap<PortKey, PlanError>,
    ) {
        if ports.is_empty() {
            self.not_placed.remove(gateway);
        } else {
            self.not_placed.insert(gateway.clone(), ports);
        }
    }

    /// Excludes a port that a shard could not bind. Each further failure doubles the pause before the next attempt.
    pub(crate) fn exclude(
        &mut self,
        gateway: &GatewayKey,
        port: PortKey,
        message: String,
        is_address_unusable: bool,
        now: Duration,
    ) {
        let ports = self.unavailable.entry(gateway.clone()).or_default();
        let retries = ports.get(&port).map_or(0, |before| before.retries + 1);
        let unavailable = Unavailable {
            message,
            is_address_unusable,
            retry_at: now + RETRY.delay(retries),
            retries,
            is_retried: false,
        };
        ports.insert(port, unavailable);
    }

    /// Ports whose pause is over.
    pub(crate) fn due(&self, now: Duration) -> Vec<(GatewayKey, PortKey)> {
        let all = self.unavailable.iter();
        let ports = all.flat_map(|(gateway, ports)| ports.iter().map(move |port| (gateway, port)));
        ports
            .filter(|(_, (_, unavailable))| !unavailable.is_retried && unavailable.retry_at <= now)
            .map(|(gateway, (port, _))| (gateway.clone(), *port))
            .collect()
    }

    /// Serves a port again, to find out whether shards can bind it now.
    pub(crate) fn retry(&mut self, gateway: &GatewayKey, port: PortKey) {
        let ports = self.unavailable.get_mut(gateway);
        if let Some(unavailable) = ports.and_then(|ports| ports.get_mut(&port)) {
            unavailable.is_retried = true;
        }
    }

    /// Forgets the ports of a Gateway that `keep` rejects.
    pub(crate) fn retain(&mut self, gateway: &GatewayKey, keep: impl Fn(PortKey, bool) -> bool) {
        if let Some(ports) = self.unavailable.get_mut(gateway) {
            ports.retain(|port, unavailable| keep(*port, unavailable.is_retried));
            if ports.is_empty() {
                self.unavailable.remove(gateway);
            }
        }
    }

    /// Forgets a Gateway.
    pub(crate) fn remove(&mut self, gateway: &GatewayKey) {
        self.unavailable.remove(gateway);
        self.not_placed.remove(gateway);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_doubles_the_pause_up_to_five_minutes() {
        let (mut ports, gateway, port) = (
            ExcludedPorts::default(),
            GatewayKey::new("team", "web"),
            PortKey::tcp(80),
        );
        let mut now = Duration::ZERO;
        for pause in [5, 10, 20, 40, 80, 160, 300, 300] {
            ports.exclude(&gateway, port, "in use".into(), false, now);
            assert_eq!(ports.of(&gateway), [port].into());
            let pause = Duration::from_secs(pause);
            assert!(ports.due(now + pause - Duration::from_millis(1)).is_empty());
            now += pause;
            assert_eq!(ports.due(now), [(gateway.clone(), port)]);
            ports.retry(&gateway, port);
            assert!(ports.of(&gateway).is_empty());
        }
        ports.retain(&gateway, |_, is_retried| !is_retried);
        ports.exclude(&gateway, port, "in use".into(), false, now);
        let first = now + RETRY.min;
        assert_eq!(ports.due(first).len(), 1, "a success resets the pause");
    }
}
