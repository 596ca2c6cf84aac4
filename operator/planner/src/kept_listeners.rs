//! Committed listeners that stay as they are, until all their Secrets are read.

use api::{CertificateKey, GatewayKey, ListenerKey};
use api_snapshot::config::ListenerSpec;
use api_snapshot::{GatewayEntry, RoutingSnapshot};
use operator_translate::permits_certificate;

use crate::kept::{KeptFacts, committed_listener};
use crate::planner::Planner;

impl Planner {
    /// Committed listeners that stay as they are, because a Secret of theirs has not been read yet, or because their ListenerSet cannot be
    /// read. Only certificates to which their owner may still refer stay in use.
    pub(crate) fn kept_listeners(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
    ) -> Vec<(ListenerKey, ListenerSpec)> {
        let unreadable = self
            .last_good
            .listeners()
            .get(gateway)
            .into_iter()
            .flatten();
        let waiting = self.translation.waiting_listeners(gateway).filter(|key| {
            let hostname =
                committed_listener(committed, gateway, key).and_then(|listener| listener.hostname);
            hostname.is_none_or(|hostname| self.translation.can_keep_hostname(gateway, &hostname))
        });
        let kept = waiting.chain(unreadable).filter_map(|key| {
            let mut listener = committed_listener(committed, gateway, key)?;
            let permitted = |secret: &CertificateKey| {
                permits_certificate(&self.index, gateway, &key.owner, secret)
            };
            let had_certificates = !listener.certificates.is_empty();
            listener.certificates.retain(permitted);
            let is_served = !had_certificates || !listener.certificates.is_empty();
            is_served.then(|| (key.clone(), listener))
        });
        kept.collect()
    }

    /// Facts that entries of [`Planner::kept_listeners`] and of unreadable objects use. Cost: O(Gateways, kept entries).
    pub(crate) fn kept_facts(&self, committed: &RoutingSnapshot) -> KeptFacts {
        let mut facts = KeptFacts::default();
        self.last_good.add_facts(committed, &mut facts);
        let unreadable = self.last_good.listeners().keys();
        for gateway in self.translation.waiting_gateways().chain(unreadable) {
            for (_, listener) in self.kept_listeners(committed, gateway) {
                facts.add(&GatewayEntry::Listener(listener));
            }
        }
        facts
    }
}
