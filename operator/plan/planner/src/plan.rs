//! A plan: what to commit, and what to remove later.

use std::collections::BTreeSet;

use api::{GatewayKey, ObjectKey};
use api_snapshot::{Delta, Fact, FactKey, RoutingSnapshot};
use operator_versions::Outcome;

use crate::delta;

/// What to commit, as the difference to the committed snapshot.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Plan {
    /// The next revision; [`Delta::is_empty`] when nothing differs.
    pub delta: Delta,
    /// Facts without references after this plan. Once it is committed, give them to
    /// [`Planner::schedule_removal`](crate::Planner::schedule_removal).
    pub unreferenced: BTreeSet<FactKey>,
}

/// The effects of changed objects.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Change {
    /// What to commit.
    pub plan: Plan,
    /// Objects whose status may have changed.
    pub statuses: BTreeSet<ObjectKey>,
    /// Gateways whose Service, address or references to Secrets and ConfigMaps may have changed.
    pub gateways: BTreeSet<GatewayKey>,
    /// What the history and the source must learn.
    pub outcome: Outcome,
}

impl Plan {
    /// Writes a fact unless it is committed already.
    pub(crate) fn put(&mut self, committed: &RoutingSnapshot, key: &FactKey, fact: &Fact) {
        delta::put_fact(committed, &mut self.delta.facts, key, fact);
    }

    /// Writes a fact, or marks it as unreferenced.
    pub(crate) fn put_or_release(
        &mut self,
        committed: &RoutingSnapshot,
        key: FactKey,
        fact: Option<Fact>,
    ) {
        match fact {
            Some(fact) => self.put(committed, &key, &fact),
            None => {
                self.unreferenced.insert(key);
            }
        }
    }
}
