//! How far the newest revision of each Gateway has come, for everything on the leader that waits for it: statuses, the change
//! log, the removal of unused facts. [pure]
//!
//! ```text
//!   commit --committed--> RolloutProgress <--report-- RolloutReport
//!                              |
//!                              `--> GatewayProgress (for statuses), items whose revisions are propagated
//! ```
//!
//! The rollout itself decides by the answers of each shard (see [`crate::rollout`]). This module only stores its reports.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{Coverage, GatewayKey, Revision};
use api_compact::SortedMap;
use api_snapshot::GatewayEntryKey;

use crate::event::{Refusal, RolloutReport};

/// How far a Gateway's newest revision has come.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GatewayProgress {
    /// Newest committed revision.
    pub committed: Revision,
    /// Newest revision that every live shard of the Gateway serves.
    pub propagated: Revision,
    /// The shards that have acknowledged `propagated`. A new leader does not know them at first.
    pub shards: Coverage,
    /// Time from the cause of `propagated` to its last acknowledgement.
    pub took: Duration,
    /// Refusals of `committed`, by the faulty entry (`None`: the whole Gateway).
    pub refused: BTreeMap<Option<GatewayEntryKey>, Refusal>,
    /// If too few shards have prepared `committed`: their number, and the number of all shards of the Gateway.
    pub waiting: Option<(usize, usize)>,
}

impl GatewayProgress {
    /// Whether every live shard serves `revision` or a newer one.
    pub fn serves(&self, revision: Revision) -> bool {
        self.propagated >= revision && self.propagated != Revision(0)
    }

    /// Whether a refusal prevents the activation of the newest revision. A refusal of a revision that other shards serve does
    /// not.
    pub fn is_refused(&self) -> bool {
        !self.refused.is_empty() && !self.serves(self.committed)
    }
}

/// The result of a report.
#[derive(Debug, PartialEq, Eq)]
pub struct Update<K> {
    /// Items that no longer wait for any Gateway.
    pub due: Vec<K>,
    /// Whether the shards were unknown, or one that lacked a propagated revision has caught up or was replaced.
    pub has_better_coverage: bool,
}

/// The progress of all Gateways, and the items that wait for revisions. An item is identified by its key: `K` is, for example,
/// an enum of a route, a line of the change log and a set of unused facts.
///
/// Bounded by the number of Gateways and of different keys.
#[derive(Debug)]
pub struct RolloutProgress<K> {
    gateways: SortedMap<GatewayKey, GatewayProgress>,
    /// The revisions that an item waits for, sorted. Most items have one, for which a tree needs ten times the memory.
    items: BTreeMap<K, Vec<(GatewayKey, Revision)>>,
    /// The items that wait for a Gateway, by revision.
    waiting: BTreeMap<GatewayKey, BTreeMap<Revision, BTreeSet<K>>>,
}

impl<K> Default for RolloutProgress<K> {
    fn default() -> Self {
        Self {
            gateways: SortedMap::new(),
            items: BTreeMap::new(),
            waiting: BTreeMap::new(),
        }
    }
}

impl<K: Ord + Clone> RolloutProgress<K> {
    /// Takes the state of a Gateway when this replica begins to lead. If its newest revision is active, it counts as
    /// propagated: every live shard had prepared it.
    pub fn restore(&mut self, gateway: &GatewayKey, committed: Revision, active: Revision) {
        let progress = self.gateways.entry(gateway.clone()).or_default();
        progress.committed = committed;
        if active == committed {
            progress.propagated = active;
        }
    }

    /// Discards the progress of all Gateways, because another replica led. Items keep waiting.
    pub fn reset(&mut self) {
        self.gateways.clear();
    }

    /// A revision of a Gateway was committed.
    pub fn committed(&mut self, gateway: &GatewayKey, revision: Revision) {
        let progress = self.gateways.entry(gateway.clone()).or_default();
        progress.committed = revision;
        progress.refused.clear();
        progress.waiting = None;
    }

    /// Lets an item wait until each Gateway has propagated its revision. Replaces what the item waited for before. Returns false
    /// if all revisions are propagated already: the item is due now, and [`RolloutProgress::report`] will not return it.
    pub fn wait(
        &mut self,
        item: K,
        revisions: impl IntoIterator<Item = (GatewayKey, Revision)>,
    ) -> bool {
        self.cancel(&item);
        let serves = |gateway: &GatewayKey, revision| {
            let progress = self.gateways.get(gateway);
            progress.is_some_and(|progress| progress.serves(revision))
        };
        let revisions: BTreeMap<GatewayKey, Revision> = revisions
            .into_iter()
            .filter(|(gateway, revision)| !serves(gateway, *revision))
            .collect();
        if revisions.is_empty() {
            return false;
        }
        for (gateway, revision) in &revisions {
            let waiting = self.waiting.entry(gateway.clone()).or_default();
            waiting.entry(*revision).or_default().insert(item.clone());
        }
        self.items.insert(item, Vec::from_iter(revisions));
        true
    }

    /// Removes an item.
    pub fn cancel(&mut self, item: &K) {
        for (gateway, revision) in self.items.remove(item).unwrap_or_default() {
            let Some(waiting) = self.waiting.get_mut(&gateway) else {
                continue;
            };
            if let Some(items) = waiting.get_mut(&revision) {
                items.remove(item);
                if items.is_empty() {
                    waiting.remove(&revision);
                }
            }
            if waiting.is_empty() {
                self.waiting.remove(&gateway);
            }
        }
    }

    /// Number of items that wait.
    pub fn waiting_items(&self) -> usize {
        self.items.len()
    }

    /// The items that wait for a Gateway.
    pub fn waiting(&self, gateway: &GatewayKey) -> impl Iterator<Item = &K> {
        let waiting = self.waiting.get(gateway).into_iter();
        waiting.flat_map(BTreeMap::values).flatten()
    }

    /// Takes a report of the rollout.
    pub fn report(&mut self, report: &RolloutReport) -> Update<K> {
        let mut update = Update {
            due: Vec::new(),
            has_better_coverage: false,
        };
        match report {
            RolloutReport::Propagated {
                gateway,
                revision,
                shards,
                took,
            } => {
                let progress = self.gateways.entry(gateway.clone()).or_default();
                let is_restored =
                    progress.propagated != Revision(0) && progress.shards.total() == 0;
                update.has_better_coverage = is_restored
                    || progress
                        .shards
                        .missing
                        .iter()
                        .any(|shard| !shards.missing.contains(shard));
                if *revision >= progress.propagated {
                    progress.propagated = *revision;
                    progress.shards = shards.clone();
                    progress.took = *took;
                }
                if *revision >= progress.committed {
                    progress.waiting = None;
                    if shards.missing.is_empty() {
                        progress.refused.clear();
                    }
                }
                update.due = self.reached(gateway, *revision);
            }
            RolloutReport::Refused(refusal) => {
                if let Some(progress) = self.gateways.get_mut(&refusal.gateway)
                    && progress.committed == refusal.revision
                {
                    let entry = refusal.entry.clone();
                    progress.refused.insert(entry, refusal.clone());
                }
            }
            RolloutReport::Waiting {
                gateway,
                revision,
                prepared,
                total,
            } => {
                if let Some(progress) = self.gateways.get_mut(gateway)
                    && progress.committed == *revision
                {
                    progress.waiting = Some((*prepared, *total));
                }
            }
            RolloutReport::Moving { .. }
            | RolloutReport::Endpoints(..)
            | RolloutReport::OutOfService(_)
            | RolloutReport::Fenced { .. } => {}
        }
        update
    }

    /// Returns the items that waited only for this revision.
    fn reached(&mut self, gateway: &GatewayKey, revision: Revision) -> Vec<K> {
        let Some(waiting) = self.waiting.get_mut(gateway) else {
            return Vec::new();
        };
        let later = waiting.split_off(&Revision(revision.0 + 1));
        let reached = std::mem::replace(waiting, later);
        if waiting.is_empty() {
            self.waiting.remove(gateway);
        }
        let mut due = Vec::new();
        for item in reached.into_values().flatten() {
            if let Some(revisions) = self.items.get_mut(&item) {
                if let Ok(at) = revisions.binary_search_by(|(of, _)| of.cmp(gateway)) {
                    revisions.remove(at);
                }
                if revisions.is_empty() {
                    self.items.remove(&item);
                    due.push(item);
                }
            }
        }
        due
    }

    /// Removes the progress of a Gateway that no longer exists. Items that wait for it stay.
    pub fn removed(&mut self, gateway: &GatewayKey) {
        self.gateways.remove(gateway);
    }

    /// The progress of a Gateway; `None` before its first commit.
    pub fn gateway(&self, gateway: &GatewayKey) -> Option<&GatewayProgress> {
        self.gateways.get(gateway)
    }

    /// The progress of all Gateways.
    pub fn gateways(&self) -> impl Iterator<Item = (&GatewayKey, &GatewayProgress)> {
        self.gateways.iter()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api::ShardId;

    use super::*;

    fn web() -> GatewayKey {
        GatewayKey::new("team-a", "web")
    }

    fn propagated(gateway: &GatewayKey, revision: u64, acknowledged: u32) -> RolloutReport {
        RolloutReport::Propagated {
            gateway: gateway.clone(),
            revision: Revision(revision),
            shards: Coverage::of((0..2).map(api::ShardId), |shard| shard.0 < acknowledged),
            took: Duration::from_millis(revision),
        }
    }

    #[test]
    fn an_item_is_due_when_all_its_gateways_have_propagated_their_revisions() {
        let mut progress = RolloutProgress::default();
        let other = GatewayKey::new("team-b", "web");
        for gateway in [&web(), &other] {
            progress.committed(gateway, Revision(4));
        }
        let both = [(web(), Revision(4)), (other.clone(), Revision(4))];
        assert!(progress.wait("both", both));
        assert!(progress.wait("one", [(web(), Revision(4))]));
        assert!(progress.wait("later", [(web(), Revision(6))]));
        assert_eq!(progress.report(&propagated(&web(), 4, 2)).due, ["one"]);
        assert!(!progress.wait("one", [(web(), Revision(3))]), "it is due");
        assert_eq!(progress.report(&propagated(&other, 5, 2)).due, ["both"]);
        // A new wait replaces the old one.
        assert!(progress.wait("later", [(web(), Revision(8))]));
        assert!(progress.report(&propagated(&web(), 6, 2)).due.is_empty());
        assert_eq!(progress.waiting(&web()).collect::<Vec<_>>(), [&"later"]);
        progress.cancel(&"later");
        assert!(progress.items.is_empty() && progress.waiting.is_empty());
    }

    #[test]
    fn an_active_revision_counts_as_propagated_after_a_change_of_the_leader() {
        let mut progress = RolloutProgress::<()>::default();
        progress.restore(&web(), Revision(7), Revision(7));
        assert!(progress.gateway(&web()).unwrap().serves(Revision(7)));
        progress.restore(&GatewayKey::new("b", "web"), Revision(9), Revision(7));
        let other = progress.gateway(&GatewayKey::new("b", "web")).unwrap();
        assert!(!other.serves(Revision(7)));
    }

    #[test]
    fn more_shards_of_a_propagated_revision_are_an_update() {
        let mut progress = RolloutProgress::<()>::default();
        progress.committed(&web(), Revision(4));
        let more = |progress: &mut RolloutProgress<()>, revision, shards| {
            let report = propagated(&web(), revision, shards);
            progress.report(&report).has_better_coverage
        };
        assert!(!more(&mut progress, 4, 1));
        assert!(more(&mut progress, 4, 2));
        assert!(!more(&mut progress, 7, 2));
        assert_eq!(progress.gateway(&web()).unwrap().shards.serving.len(), 2);
    }

    #[test]
    fn a_refusal_matters_until_the_revision_is_propagated() {
        let mut progress = RolloutProgress::<()>::default();
        progress.committed(&web(), Revision(4));
        let refuse = |progress: &mut RolloutProgress<()>, revision| {
            progress.report(&RolloutReport::Refused(Refusal {
                shard: ShardId(0),
                gateway: web(),
                revision: Revision(revision),
                entry: None,
                port_unavailable: true,
                is_for_http3: false,
                message: "address in use".into(),
            }));
            progress.gateway(&web()).unwrap().is_refused()
        };
        assert!(!refuse(&mut progress, 3), "an older revision");
        assert!(refuse(&mut progress, 4));
        progress.report(&propagated(&web(), 4, 1));
        assert!(!refuse(&mut progress, 4), "another shard serves it");
        progress.committed(&web(), Revision(5));
        assert!(progress.gateway(&web()).unwrap().refused.is_empty());
    }
}
