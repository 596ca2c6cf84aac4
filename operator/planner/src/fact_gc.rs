//! Facts without references are removed after the entries that used them are no longer active (make before break).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{FactKey, RoutingSnapshot};

use crate::kept::KeptFacts;

/// Facts that wait for their removal. Bounded by the committed facts.
#[derive(Debug, Default)]
pub(crate) struct FactGc {
    /// The facts that a Gateway may still use, each with the revision that stops using it.
    by_gateway: BTreeMap<GatewayKey, BTreeMap<FactKey, Revision>>,
    /// Number of Gateways for which each fact waits.
    users: BTreeMap<FactKey, usize>,
    due: BTreeSet<FactKey>,
}

impl FactGc {
    /// Removes facts once every Gateway that may still use them serves its newest committed revision. Only its own Gateway
    /// uses a placement, a binding or a secret. A Gateway whose rollout is stuck holds back only the facts that its older revisions use.
    /// Cost: O(entries that are being rolled out).
    pub(crate) fn schedule(&mut self, committed: &RoutingSnapshot, facts: BTreeSet<FactKey>) {
        let pending = |gateway: &GatewayKey| {
            let chain = committed.gateway(gateway)?;
            (chain.tip() != chain.active()).then(|| (gateway.clone(), chain.tip()))
        };
        let mut shared: BTreeMap<FactKey, BTreeMap<GatewayKey, Revision>> = BTreeMap::new();
        for fact in facts {
            match &fact {
                FactKey::Placement(gateway)
                | FactKey::Binding(gateway, _)
                | FactKey::GatewaySecret(gateway) => {
                    let until = pending(gateway).into_iter().collect();
                    self.wait(fact, until);
                }
                _ => {
                    shared.insert(fact, BTreeMap::new());
                }
            }
        }
        if !shared.is_empty() {
            for (gateway, chain) in committed.gateways() {
                let Some((_, tip)) = pending(gateway) else {
                    continue;
                };
                let mut used = KeptFacts::default();
                used.add_pending(chain);
                for fact in used.0 {
                    if let Some(until) = shared.get_mut(&fact) {
                        until.insert(gateway.clone(), tip);
                    }
                }
            }
        }
        for (fact, until) in shared {
            self.wait(fact, until);
        }
    }

    fn wait(&mut self, fact: FactKey, until: BTreeMap<GatewayKey, Revision>) {
        for (gateway, revision) in until {
            let facts = self.by_gateway.entry(gateway).or_default();
            if facts.insert(fact.clone(), revision).is_none() {
                *self.users.entry(fact.clone()).or_default() += 1;
            }
        }
        match self.users.contains_key(&fact) {
            true => self.due.remove(&fact),
            false => self.due.insert(fact),
        };
    }

    /// Every live shard of a Gateway serves a revision. Cost: O(facts that wait for it).
    pub(crate) fn served(&mut self, gateway: &GatewayKey, revision: Revision) {
        let Some(facts) = self.by_gateway.get_mut(gateway) else {
            return;
        };
        for (fact, _) in facts.extract_if(.., |_, until| *until <= revision) {
            match self.users.remove(&fact) {
                Some(users @ 2..) => _ = self.users.insert(fact, users - 1),
                _ => _ = self.due.insert(fact),
            }
        }
        if facts.is_empty() {
            self.by_gateway.remove(gateway);
        }
    }

    /// Takes the facts that no active entry uses any more.
    pub(crate) fn take_due(&mut self) -> BTreeSet<FactKey> {
        std::mem::take(&mut self.due)
    }
}

/// The progress of each retired port. A new leader starts again.
pub(crate) type PortReleases = BTreeMap<(u16, ShardId), Release>;

#[derive(Debug)]
pub(crate) struct Release {
    /// A revision that contains the retirement. A shard that is behind it may still open the port.
    pub(crate) revision: Revision,
    /// When the port was last known to be in use.
    pub(crate) used_at: Duration,
}
