//! Facts without references are removed after the entries that used them are no longer active (make before break).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{FactKey, RoutingSnapshot};

use crate::kept::KeptFacts;

/// Facts that wait for their removal. Bounded by the committed facts.
#[derive(Debug, Default)]
pub(crate) struct FactGc {
    waiting: Vec<UnusedFact>,
}

#[derive(Debug)]
struct UnusedFact {
    fact: FactKey,
    /// Gateways that may still use it, each with the revision that stops using it.
    until: BTreeMap<GatewayKey, Revision>,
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
                    self.waiting.push(UnusedFact { fact, until });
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
        let shared = shared.into_iter();
        self.waiting
            .extend(shared.map(|(fact, until)| UnusedFact { fact, until }));
    }

    /// Every live shard of a Gateway serves a revision.
    pub(crate) fn served(&mut self, gateway: &GatewayKey, revision: Revision) {
        for unused in &mut self.waiting {
            if unused.until.get(gateway).is_some_and(|at| *at <= revision) {
                unused.until.remove(gateway);
            }
        }
    }

    /// Takes the facts that no active entry uses any more.
    pub(crate) fn take_due(&mut self) -> BTreeSet<FactKey> {
        let due = self
            .waiting
            .extract_if(.., |unused| unused.until.is_empty());
        due.map(|unused| unused.fact).collect()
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
