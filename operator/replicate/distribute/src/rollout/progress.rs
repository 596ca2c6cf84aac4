//! The rollout of one Gateway: its revisions, and the answers of its shards. [pure]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{Coverage, GatewayKey, Revision, ShardId};
use api_compact::SortedMap;

use crate::event::{GatewayShards, RolloutReport};

/// Changes whose cause is kept for statuses and traces. Above this number, the oldest is dropped.
const CHANGES_MAX: usize = 128;

/// The cause of a revision.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) seen_at: Duration,
    pub(super) traceparent: String,
}

/// The newest revisions of one shard on its open stream; 0 for none.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Answers {
    pub(super) prepared: Revision,
    pub(super) refused: Revision,
    pub(super) acknowledged: Revision,
    /// After a refusal, the shard's own deadline for a newer revision. The Gateway's deadline may have passed long ago.
    pub(super) next_answer_by: Option<Duration>,
}

/// Time limits of the current rollout.
#[derive(Debug, Default)]
pub(super) struct Deadlines {
    /// Set while shards prepare a revision.
    pub(super) prepare: Option<Duration>,
    /// Set while shards have not acknowledged the active revision.
    pub(super) acknowledge: Option<Duration>,
    /// How often a shard extended them since the last progress.
    extensions: u32,
    /// Whether [`RolloutReport::Waiting`] was sent since the last progress.
    pub(super) waiting_reported: bool,
}

impl Deadlines {
    /// Moves the deadlines that are set to `until` at least.
    pub(super) fn extend(&mut self, until: Duration) {
        for deadline in [&mut self.prepare, &mut self.acknowledge] {
            *deadline = deadline.map(|deadline| deadline.max(until));
        }
    }

    /// Same as [`Deadlines::extend`] on request of a shard, at most `max` times between two steps of the rollout.
    pub(super) fn extend_for_shard(&mut self, until: Duration, max: u32) {
        if self.extensions < max {
            self.extensions += 1;
            self.extend(until);
        }
    }

    fn restart_prepare(&mut self, until: Option<Duration>) {
        self.prepare = until;
        self.extensions = 0;
        self.waiting_reported = false;
    }
}

/// What the directory of a sharded front permits a member to report. Other Gateways have the default.
#[derive(Debug, Default)]
pub(super) struct Gate {
    pub(super) is_member: bool,
    /// The newest revision whose names the front has, if a newer one has other names.
    pub(super) revision_max: Option<Revision>,
    /// Whether the front can still send new connections to the leaving shards.
    pub(super) holds_move: bool,
    /// Whether the front can still send new connections to a part that returns to its Gateway.
    pub(super) holds_removal: bool,
    /// Shards of the front that do not serve the propagated revision, because their directory is old.
    pub(super) lacking: Vec<ShardId>,
}

/// The content of the last [`RolloutReport::Propagated`].
#[derive(Debug)]
struct Propagated {
    took: Duration,
    shards: Coverage,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// All shards that have the Gateway's configuration, with their answers.
    pub(super) shards: SortedMap<ShardId, Answers>,
    /// Shards in the Gateway's EndpointSlices: they receive its traffic.
    pub(super) endpoint_shards: BTreeSet<ShardId>,
    /// Shards that can still receive its traffic after a move.
    pub(super) leaving: Vec<ShardId>,
    /// The active revision when the first of the joining shards was added. They never get an older one.
    joined_at: Revision,
    /// Revision at which the placement was committed or read.
    placed: Revision,
    /// Shards in the last [`RolloutReport::Moving`] for this placement.
    reported_serving: Option<Vec<ShardId>>,
    /// Newest committed revision.
    pub(super) committed: Revision,
    /// Newest revision whose activation was requested.
    requested: Revision,
    pub(super) active: Revision,
    /// Newest revision that all awaited shards serve.
    pub(super) propagated: Revision,
    /// `None` before the first report and after the Gateway was removed.
    reported: Option<Propagated>,
    /// Causes of revisions that are not propagated yet.
    pub(super) changes: BTreeMap<Revision, Change>,
    pub(super) deadlines: Deadlines,
    pub(super) stage: Option<api_snapshot::stage::Stage>,
    is_removed: bool,
}

impl Progress {
    pub(super) fn is_settled(&self) -> bool {
        self.committed <= self.active && self.active <= self.propagated
    }

    /// Whether the rollout can forget the Gateway.
    pub(super) fn is_unused(&self) -> bool {
        self.shards.is_empty() && self.is_settled() && !self.is_served()
    }

    /// Takes a new placement, which was committed or read at revision `at`.
    pub(super) fn place(&mut self, placed: &GatewayShards, at: Revision) {
        if self.shards.len() == self.shards_with_clients().count() {
            self.joined_at = self.active;
        }
        let answers = |shard: &ShardId| self.shards.get(shard).copied().unwrap_or_default();
        self.shards = placed
            .all
            .iter()
            .map(|shard| (*shard, answers(shard)))
            .collect();
        self.endpoint_shards = placed.endpoints.iter().copied().collect();
        self.leaving.clone_from(&placed.leaving);
        self.placed = at;
        self.reported_serving = None;
    }

    /// All shards except the joining ones.
    pub(super) fn shards_with_clients(&self) -> impl Iterator<Item = ShardId> {
        self.endpoint_shards.iter().chain(&self.leaving).copied()
    }

    /// Reports the shards that serve the active revision, if the Gateway moves and they have changed.
    pub(super) fn report_move(&mut self, gateway: &GatewayKey) -> Option<RolloutReport> {
        if self.endpoint_shards.len() == self.shards.len() {
            return None;
        }
        let at_least = if self.propagated > Revision(0) {
            self.propagated
        } else {
            self.active
        };
        let serves = |answers: &Answers| self.is_removed || answers.acknowledged >= at_least;
        let serving: Vec<ShardId> = self
            .shards
            .iter()
            .filter(|(_, answers)| serves(answers))
            .map(|(shard, _)| *shard)
            .collect();
        if self.reported_serving.as_ref() == Some(&serving) {
            return None;
        }
        self.reported_serving = Some(serving.clone());
        Some(RolloutReport::Moving {
            gateway: gateway.clone(),
            placed: self.placed,
            serving,
            is_active: at_least > Revision(0),
        })
    }

    /// Takes the active revision that was found at the start.
    pub(super) fn restore(&mut self, active: Revision, now: Duration, deadline: Duration) {
        self.active = active;
        self.committed = self.committed.max(active);
        if active > self.propagated {
            self.deadlines.acknowledge = Some(now + deadline);
        }
        let change = Change {
            seen_at: now,
            traceparent: String::new(),
        };
        self.changes.insert(active, change);
    }

    pub(super) fn commit(&mut self, revision: Revision, change: Change, deadline: Duration) {
        self.is_removed = false;
        self.committed = self.committed.max(revision);
        self.changes.insert(revision, change);
        if self.changes.len() > CHANGES_MAX {
            self.changes.pop_first();
        }
        // The status of the new revision must say that it waits too.
        self.deadlines.waiting_reported = false;
        // A running deadline stays: frequent commits must not postpone it forever.
        if self.deadlines.prepare.is_none() {
            self.deadlines.restart_prepare(Some(deadline));
        }
    }

    pub(super) fn activate(&mut self, revision: Revision, deadline: Duration) {
        // A shard that refused the active revision has let the deadline pass, and needs a new one.
        if self.is_served()
            && self
                .shards
                .values()
                .any(|answers| answers.refused == self.active)
        {
            self.deadlines.acknowledge = None;
        }
        self.active = self.active.max(revision);
        let is_newer_committed = self.committed > self.active;
        let prepare = is_newer_committed.then_some(deadline);
        self.deadlines.restart_prepare(prepare);
        if self.active > self.propagated {
            self.deadlines.acknowledge.get_or_insert(deadline);
        }
    }

    /// The Gateway was removed: the answers of its shards have no meaning for a new Gateway with this name.
    pub(super) fn remove(&mut self) {
        self.is_removed = true;
        self.reported = None;
        for answers in self.shards.values_mut() {
            *answers = Answers::default();
        }
        (self.deadlines.prepare, self.deadlines.acknowledge) = (None, None);
    }

    /// Whether a joining or leaving shard refused its newest revision. It gets no traffic, so the rollout does not wait for
    /// it.
    pub(super) fn is_excused(&self, shard: ShardId) -> bool {
        let answers = self.shards.get(&shard).copied().unwrap_or_default();
        !self.endpoint_shards.contains(&shard) && answers.refused > answers.prepared
    }

    /// Discards the answers that a shard gave on a closed stream. Returns false if it does not have the Gateway.
    pub(super) fn reset_shard(&mut self, shard: ShardId) -> bool {
        let answers = self.shards.get_mut(&shard);
        answers
            .map(|answers| *answers = Answers::default())
            .is_some()
    }

    /// The answers of a shard, to add one for `revision`. `None` if the shard or the revision does not belong to the
    /// Gateway.
    fn answers_mut(&mut self, shard: ShardId, revision: Revision) -> Option<&mut Answers> {
        if self.is_removed || revision > self.committed {
            return None;
        }
        self.shards.get_mut(&shard)
    }

    /// Returns whether the answer was accepted.
    pub(super) fn prepared(&mut self, shard: ShardId, revision: Revision) -> bool {
        let Some(answers) = self.answers_mut(shard, revision) else {
            return false;
        };
        answers.prepared = answers.prepared.max(revision);
        answers.next_answer_by = None;
        if answers.refused == revision {
            answers.refused = Revision(0);
        }
        true
    }

    pub(super) fn refused(&mut self, shard: ShardId, revision: Revision) {
        if let Some(answers) = self.answers_mut(shard, revision) {
            answers.refused = answers.refused.max(revision);
            answers.next_answer_by = None;
        }
    }

    /// A refused revision cannot be activated, so each shard must answer for a newer one, also if it has prepared the refused one.
    pub(super) fn await_correction(&mut self, deadline: Duration) {
        let refused = self
            .shards
            .values()
            .map(|answers| answers.refused)
            .max()
            .unwrap_or_default();
        for answers in self.shards.values_mut() {
            let owes_answer = refused > self.active
                && answers.prepared <= refused
                && answers.prepared.max(answers.refused) < self.committed;
            answers.next_answer_by =
                owes_answer.then(|| answers.next_answer_by.unwrap_or(deadline));
        }
    }

    /// Returns whether the answer was accepted.
    pub(super) fn acknowledged(&mut self, shard: ShardId, revision: Revision) -> bool {
        if revision > self.active {
            // A canary is ahead. After a reconnection, this is its only answer.
            let is_canary = self.stage.is_some_and(|stage| stage.canary == shard);
            return is_canary
                && self.prepared(shard, revision)
                && self.acknowledged(shard, self.active);
        }
        let Some(answers) = self.answers_mut(shard, revision) else {
            return false;
        };
        answers.prepared = answers.prepared.max(revision);
        answers.acknowledged = answers.acknowledged.max(revision);
        true
    }

    /// The newest revision that all of these shards have reached.
    fn reached_by(&self, shards: &[ShardId], answer: fn(&Answers) -> Revision) -> Revision {
        let reached = |shard| self.shards.get(shard).map(answer).unwrap_or_default();
        shards.iter().map(reached).min().unwrap_or_default()
    }

    /// The newest revision that all awaited shards have prepared, if its activation was not requested yet.
    pub(super) fn next_activation(&mut self, awaited: &[ShardId]) -> Option<Revision> {
        let ready = self.reached_by(awaited, |answers| answers.prepared);
        let stage = self
            .stage
            .filter(|_| !api::mutation::Mutation::IgnoreStage.is_active());
        let ready = stage.map_or(ready, |stage| stage.permitted(ready));
        // Only the newest refusal is known, so it also stands for the revisions that the shard has passed before it.
        let may_refuse = |a: &Answers| a.refused == ready || a.refused.min(a.prepared) > ready;
        let refuses = |shard| self.shards.get(shard).is_some_and(may_refuse);
        if ready <= self.active || ready <= self.requested || awaited.iter().any(refuses) {
            return None;
        }
        self.requested = ready;
        Some(ready)
    }

    /// Reports the newest revision that all awaited shards serve, if it is new or if its shards have changed.
    pub(super) fn report_propagation(
        &mut self,
        gateway: &GatewayKey,
        awaited: &[ShardId],
        gate: &Gate,
        now: Duration,
        deadline: Duration,
    ) -> Option<RolloutReport> {
        if self.is_removed {
            return None;
        }
        let served = self.reached_by(awaited, |answers| answers.acknowledged);
        let served = served.min(gate.revision_max.unwrap_or(served));
        let is_new = served > self.propagated;

        if is_new {
            let took = self.complete(served, now);
            self.deadlines.acknowledge = (self.active > self.propagated).then_some(deadline);
            let shards = Coverage::default();
            self.reported = Some(Propagated { took, shards });
        }
        let reported = self.reported.as_mut()?;
        let serves = |shard: &ShardId| {
            self.shards
                .get(shard)
                .is_some_and(|answers| answers.acknowledged >= self.propagated)
                && !gate.lacking.contains(shard)
        };
        // Other shards count only while they could answer with an older revision. A joining shard
        // of a member answers the clients that reach it through the front.
        let counts_joining = gate.is_member && self.propagated > self.joined_at;
        let others = self.shards.keys();
        let others = others.filter(|shard| counts_joining || self.leaving.contains(shard));
        let behind = others.chain(&gate.lacking).filter(|shard| !serves(shard));
        let counted: BTreeSet<ShardId> =
            self.endpoint_shards.iter().chain(behind).copied().collect();
        // An acknowledgement stays a fact when its stream closes.
        let shards = reported.shards.updated(&Coverage::of(counted, serves));
        if !is_new && shards == reported.shards {
            return None;
        }
        reported.shards = shards.clone();
        Some(RolloutReport::Propagated {
            gateway: gateway.clone(),
            revision: self.propagated,
            shards,
            took: reported.took,
        })
    }

    /// Whether the Gateway has an active revision.
    pub(super) fn is_served(&self) -> bool {
        !self.is_removed && self.active != Revision(0)
    }

    /// Whether its shards have acknowledged any revision.
    pub(super) fn is_propagated(&self) -> bool {
        self.reported.is_some()
    }

    /// Shards that serve the propagated revision, according to their open stream.
    pub(super) fn confirmed(&self, now: Duration) -> Vec<ShardId> {
        let revision = match self.reported {
            Some(_) => self.propagated,
            // The first acknowledgements count together, so that a new Gateway's slices are not written for each one.
            None if self
                .deadlines
                .acknowledge
                .is_some_and(|deadline| now < deadline) =>
            {
                return Vec::new();
            }
            None => self.active,
        };
        self.shards
            .iter()
            .filter(|(_, answers)| answers.acknowledged >= revision)
            .map(|(shard, _)| *shard)
            .collect()
    }

    /// Marks a revision as propagated. Returns the propagation time of its own change.
    pub(super) fn complete(&mut self, revision: Revision, now: Duration) -> Duration {
        self.propagated = revision;
        let later = self.changes.split_off(&Revision(revision.0 + 1));
        // An empty tree keeps its last node.
        let later = if later.is_empty() {
            BTreeMap::new()
        } else {
            later
        };
        let changes = std::mem::replace(&mut self.changes, later);
        let took = |change: &Change| now.saturating_sub(change.seen_at);
        changes.values().next_back().map(took).unwrap_or_default()
    }
}
