//! What the members of a sharded front wait for: the shards of the front must have its directory. [pure]
//!
//! | a member | waits until the front is served, and its live, unfenced shards have the change |
//! |---|---|
//! | activates a revision with other names | before that revision is reported as propagated |
//! | has leaving shards | before its move is reported, and so before these shards drop it |
//! | is a part that returns to its Gateway | before its removal is activated, and before later revisions of that Gateway are reported |
//! | changes only routes | no wait |
//!
//! A shard that misses the deadline is fenced within the limits of the front, and is unconfirmed
//! for the front until it has caught up. Members report it as missing if it lacks their names.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};

use super::progress::Gate;
use super::{Effect, Rollout};
use crate::event::{DirectoryUpdate, RolloutReport};

/// Changes of one member's names that wait separately. Later ones are merged into the last.
const HOLDS_MAX: usize = 8;

/// The rollouts of all directories. Their revisions are indexes of the log, also of activations.
#[derive(Debug, Default)]
pub(super) struct Directories {
    fronts: BTreeMap<GatewayKey, Front>,
    members: BTreeMap<GatewayKey, Member>,
    /// What each shard has acknowledged on its open stream.
    acknowledged: BTreeMap<ShardId, Revision>,
    /// What each shard has acknowledged on any stream, so that its restart changes no status.
    ever_acknowledged: BTreeMap<ShardId, Revision>,
    /// The revision at which this replica began to lead.
    restored: Revision,
}

#[derive(Debug, Default)]
struct Front {
    /// The newest change.
    changed: Revision,
    /// The newest change that all awaited shards have.
    propagated: Revision,
    /// Set while a change is not propagated.
    deadline: Option<Duration>,
    /// Members by the next change that they wait for. Each has at most one entry.
    waiting: BTreeSet<(Revision, GatewayKey)>,
    /// [`RolloutReport::Waiting`] was sent for the members that wait up to this change.
    waiting_reported: Revision,
    /// The members that report each shard as missing.
    lacking: BTreeMap<ShardId, BTreeSet<GatewayKey>>,
}

#[derive(Debug)]
struct Member {
    front: GatewayKey,
    /// Changes of its names that are not propagated, each with the revision that was active before.
    holds: Vec<(Revision, Revision)>,
    /// The last change of its placement.
    placed: Revision,
    /// For a part, the change that has given its names back to its Gateway.
    returned: Revision,
    /// A shard of the front with an older directory does not serve it correctly.
    required: Revision,
    /// Its entry in [`Front::waiting`].
    waits_for: Option<Revision>,
}

impl Member {
    /// The entry at `index` has changed where clients find its names, while `active` was active.
    fn hold(&mut self, index: Revision, active: Revision) {
        match self.holds.get_mut(HOLDS_MAX - 1) {
            Some((last, _)) => *last = index,
            None => self.holds.push((index, active)),
        }
    }
}

impl Directories {
    /// All sharded fronts.
    pub(super) fn fronts(&self) -> impl Iterator<Item = &GatewayKey> {
        self.fronts.keys()
    }

    /// A shard's stream was opened or closed.
    pub(super) fn reset_shard(&mut self, shard: ShardId) {
        self.acknowledged.remove(&shard);
    }

    /// Gives a shard that has just connected a whole deadline.
    pub(super) fn extend_deadlines(&mut self, until: Duration) {
        for front in self.fronts.values_mut() {
            front.deadline = front.deadline.map(|deadline| deadline.max(until));
        }
    }

    /// Whether a shard of a Gateway lacks its propagated directory. Only a sharded front has one.
    pub(super) fn is_behind(&self, gateway: &GatewayKey, shard: ShardId) -> bool {
        let front = self.fronts.get(gateway);
        front.is_some_and(|front| self.revision_of(shard) < front.propagated)
    }

    /// A revision of a Gateway was activated. A former shard of a member that has missed the move
    /// still serves the previous one.
    pub(super) fn activated(&mut self, gateway: &GatewayKey) {
        if let Some(member) = self.members.get_mut(gateway)
            && let Some(front) = self.fronts.get(&member.front)
            && member.placed <= front.propagated
        {
            member.required = member.required.max(member.placed);
        }
    }

    /// The members that wait for the directory of a Gateway.
    pub(super) fn waiting_for(&self, gateway: &GatewayKey) -> Vec<GatewayKey> {
        let front = self.fronts.get(gateway).into_iter();
        let waiting = front.flat_map(|front| &front.waiting);
        waiting.map(|(_, member)| member.clone()).collect()
    }

    fn revision_of(&self, shard: ShardId) -> Revision {
        self.acknowledged.get(&shard).copied().unwrap_or_default()
    }

    fn member(&mut self, key: &GatewayKey, front: &GatewayKey) -> &mut Member {
        self.members.entry(key.clone()).or_insert_with(|| Member {
            front: front.clone(),
            holds: Vec::new(),
            placed: Revision(0),
            returned: Revision(0),
            required: Revision(0),
            waits_for: None,
        })
    }

    fn remove_member(&mut self, key: &GatewayKey) {
        if let Some(member) = self.members.remove(key)
            && let Some(front) = self.fronts.get_mut(&member.front)
        {
            if let Some(revision) = member.waits_for {
                front.waiting.remove(&(revision, key.clone()));
            }
            for members in front.lacking.values_mut() {
                members.remove(key);
            }
        }
    }
}

impl Rollout {
    /// A front was sharded at the start, which was at revision `at`.
    pub fn restored_front(&mut self, front: &GatewayKey, at: Revision) {
        self.directories.restored = at;
        let front = self.directories.fronts.entry(front.clone()).or_default();
        front.changed = at;
    }

    /// A member of a sharded front was active at the start. Its last changes are not known, so it
    /// waits for the whole directory.
    pub fn restored_member(&mut self, member: &GatewayKey, front: &GatewayKey, at: Revision) {
        self.restored_front(front, at);
        let member = self.directories.member(member, front);
        (member.holds, member.placed) = (vec![(at, Revision(0))], at);
    }

    /// The removal of a part was committed at the start. Call [`Rollout::restored_member`] first.
    pub fn restored_returning_part(&mut self, part: &GatewayKey) {
        if let Some(member) = self.directories.members.get_mut(part) {
            member.returned = self.directories.restored;
        }
    }

    /// The entry at `index` has changed directories. Call it before passing the entry's placements
    /// and activations.
    pub fn directories_changed(
        &mut self,
        update: &DirectoryUpdate,
        index: Revision,
        now: Duration,
    ) -> Vec<Effect> {
        let directories = &mut self.directories;
        for front in update.ops.keys() {
            let front = directories.fronts.entry(front.clone()).or_default();
            front.changed = index;
            front.deadline.get_or_insert(now + self.deadline);
        }
        for member in &update.unlisted {
            directories.remove_member(member);
        }
        let active = |key: &GatewayKey| {
            let progress = self.gateways.get(key);
            progress.map(|progress| progress.active).unwrap_or_default()
        };
        for (key, change) in &update.members {
            let member = directories.member(key, &change.front);
            if change.has_new_shards {
                member.placed = index;
            }
            if change.has_new_names {
                member.hold(index, active(key));
            }
        }
        for part in &update.returned {
            if let Some(member) = directories.members.get_mut(part) {
                member.returned = index;
            }
            // An entry shard with an older directory uses the part, which gets no more edits.
            let gateway = part.whole();
            if let Some(member) = directories.members.get_mut(&gateway) {
                member.hold(index, active(&gateway));
            }
        }
        let mut released = BTreeSet::new();
        for key in &update.ended {
            let front = directories.fronts.remove(key).unwrap_or_default();
            directories.members.retain(|_, member| member.front != *key);
            released.extend(front.waiting.into_iter().map(|(_, member)| member));
            released.extend(front.lacking.into_values().flatten());
            released.insert(key.clone());
        }
        self.advance_all(released, now)
    }

    /// A shard has the directories that it needs at a revision.
    pub fn directories_acknowledged(
        &mut self,
        shard: ShardId,
        revision: Revision,
        now: Duration,
    ) -> Vec<Effect> {
        let directories = &mut self.directories;
        let before = directories.revision_of(shard);
        if revision <= before {
            return Vec::new();
        }
        directories.acknowledged.insert(shard, revision);
        directories.ever_acknowledged.insert(shard, revision);
        let mut affected = Vec::new();
        for (key, front) in &mut directories.fronts {
            // A replica also reports a silent shard as current while its directories do not change.
            let progress = self.gateways.get(key);
            let is_own = progress.is_some_and(|progress| progress.shards.contains_key(&shard));
            if !is_own || before >= front.changed {
                continue;
            }
            if before < front.propagated && front.propagated <= revision {
                self.fenced.remove(&shard);
            }
            affected.push(key.clone());
            affected.extend(front.lacking.remove(&shard).into_iter().flatten());
        }
        self.advance_all(affected, now)
    }

    /// What the directory permits a Gateway to report. Also notes what a member waits for.
    pub(super) fn gate(&mut self, key: &GatewayKey) -> Gate {
        let directories = &mut self.directories;
        let Some(member) = directories.members.get_mut(key) else {
            return Gate::default();
        };
        let Some(front) = directories.fronts.get_mut(&member.front) else {
            return Gate::default();
        };
        for (changed, _) in member
            .holds
            .extract_if(.., |(changed, _)| *changed <= front.propagated)
        {
            member.required = member.required.max(changed);
        }
        member.holds.shrink_to_fit();
        let hold = member.holds.first().copied();
        // A front without an active revision has no clients.
        let served = self.gateways.get(&member.front);
        let served = served.filter(|progress| progress.is_served());
        let holds_move = served.is_some()
            && member.placed > front.propagated
            && self
                .gateways
                .get(key)
                .is_some_and(|progress| !progress.leaving.is_empty());
        let holds_removal = served.is_some() && member.returned > front.propagated;
        let awaited = [
            hold.map(|(changed, _)| changed),
            holds_move.then_some(member.placed),
            holds_removal.then_some(member.returned),
        ];
        let awaited = awaited.into_iter().flatten().min();
        if let Some(revision) = std::mem::replace(&mut member.waits_for, awaited) {
            front.waiting.remove(&(revision, key.clone()));
        }
        front
            .waiting
            .extend(awaited.map(|revision| (revision, key.clone())));

        // A new leader does not know what a shard without a stream has. To count it as missing
        // would rewrite the status of every member.
        let is_known = member.required > directories.restored;
        let lacking: Vec<ShardId> = served
            .into_iter()
            .flat_map(|progress| progress.shards_with_clients())
            .filter(|shard| is_known || self.fenced.contains(shard))
            .filter(|shard| {
                let acknowledged = directories.ever_acknowledged.get(shard);
                acknowledged.copied().unwrap_or_default() < member.required
            })
            .collect();
        for shard in &lacking {
            front.lacking.entry(*shard).or_default().insert(key.clone());
        }
        Gate {
            is_member: true,
            revision_max: hold.map(|(_, active)| active),
            holds_move,
            holds_removal,
            lacking,
        }
    }

    /// Continues the rollout of a Gateway's directory, and of the members that wait for it.
    pub(super) fn advance_directory(&mut self, key: &GatewayKey, now: Duration) -> Vec<Effect> {
        if !self.directories.fronts.contains_key(key) {
            return Vec::new();
        }
        let progress = self.gateways.get(key);
        let progress = progress.filter(|progress| progress.is_propagated());
        let awaited = progress.map_or_else(Vec::new, |progress| self.awaited_shards(progress));
        let reached = awaited.iter();
        let reached = reached.map(|shard| self.directories.revision_of(*shard));
        let reached = reached.min().unwrap_or_default();
        let Some(front) = self.directories.fronts.get_mut(key) else {
            return Vec::new();
        };
        let reached = reached.min(front.changed);
        if reached > front.propagated || awaited.is_empty() {
            front.deadline = None;
        }
        front.propagated = front.propagated.max(reached);
        if front.propagated < front.changed {
            front.deadline.get_or_insert(now + self.deadline);
        }
        let mut affected = Vec::new();
        while let Some((revision, member)) = front.waiting.first()
            && *revision <= front.propagated
        {
            affected.push(member.clone());
            front.waiting.pop_first();
        }
        let has_clients = |shard: &ShardId| {
            progress.is_some_and(|progress| progress.shards_with_clients().any(|s| s == *shard))
        };
        let gone = front.lacking.extract_if(.., |shard, _| !has_clients(shard));
        affected.extend(gone.flat_map(|(_, members)| members));
        self.advance_all(affected, now)
    }

    /// Continues all directories that are not propagated, and checks their deadlines.
    pub(super) fn check_directories(&mut self, now: Duration) -> Vec<Effect> {
        let fronts: Vec<GatewayKey> = self.lagging_fronts().cloned().collect();
        let mut effects = Vec::new();
        for front in &fronts {
            effects.extend(self.advance(front, now));
            let fenced = self.fence_for_directory(front, now);
            if !fenced.is_empty() {
                effects.extend(fenced);
                effects.extend(self.advance(front, now));
            }
        }
        effects
    }

    /// The fronts whose newest directory is not propagated.
    pub(super) fn lagging_fronts(&self) -> impl Iterator<Item = &GatewayKey> {
        let fronts = self.directories.fronts.iter();
        let fronts = fronts.filter(|(_, front)| front.propagated < front.changed);
        fronts.map(|(key, _)| key)
    }

    /// Fences the shards that have missed the deadline, or reports that too few have answered.
    fn fence_for_directory(&mut self, key: &GatewayKey, now: Duration) -> Vec<Effect> {
        let (Some(front), Some(progress)) =
            (self.directories.fronts.get(key), self.gateways.get(key))
        else {
            return Vec::new();
        };
        if front.deadline.is_none_or(|deadline| now < deadline) {
            return Vec::new();
        }
        let has_answered =
            |shard: &ShardId| self.directories.revision_of(*shard) > front.propagated;
        let mut silent = self.awaited_shards(progress);
        silent.retain(|shard| self.live.contains(shard) && !has_answered(shard));
        if silent.is_empty() {
            return Vec::new();
        }
        let endpoints = &progress.endpoint_shards;
        let answered = endpoints.iter().filter(|shard| has_answered(shard)).count();
        if self.may_fence(endpoints, &silent, answered) {
            return self.fence_shards(key, silent);
        }
        let waiting = front.waiting.iter().rev();
        let effects = waiting
            .take_while(|(revision, _)| *revision > front.waiting_reported)
            .filter_map(|(_, member)| {
                let member_progress = self.gateways.get(member)?;
                let report = RolloutReport::Waiting {
                    gateway: member.clone(),
                    revision: member_progress.committed,
                    prepared: answered,
                    total: endpoints.len(),
                };
                (!member_progress.is_settled()).then_some(Effect::Report(report))
            })
            .collect();
        if let Some(front) = self.directories.fronts.get_mut(key) {
            front.waiting_reported = front.changed;
        }
        effects
    }
}

#[cfg(test)]
mod tests;
