//! The rollout of each Gateway's revisions, as a state machine: events and the time go in, effects come out. [pure]
//!
//! | state of a Gateway | event | next state |
//! |---|---|---|
//! | settled | committed | preparing: the live shards receive the revision |
//! | preparing | every live, unfenced shard prepared this or a newer revision | activating: the rollout requests to activate the newest such revision |
//! | preparing | a shard refused | preparing: the active revision keeps serving until a newer revision is committed |
//! | preparing | deadline, enough shards answered | activating, without the silent shards: they are fenced |
//! | preparing | deadline, too few shards answered | preparing; reported as waiting |
//! | activating | activated | acknowledging, and preparing if a newer revision is committed |
//! | acknowledging | every live, unfenced shard acknowledged this or a newer revision | settled; reported as propagated |
//! | settled | one more shard acknowledged | settled; reported as propagated again |
//!
//! A newer revision never delays an older one: if commits arrive faster than shards answer, the newest revision that all
//! shards have prepared is activated. A deadline starts at the last progress, not at the last commit. A joining shard
//! and the correction of a refused revision get a whole deadline.
//!
//! Fencing excludes a silent shard from rollouts: at most half of a Gateway's shards, at most a quarter of
//! the pool (but one is always allowed), and never the last shard. A fenced shard returns when it answers for the active
//! revision. The module `endpoints` decides which shards get traffic.
//!
//! During a stage, its revisions are prepared but not activated. The streams tell the canary to serve them.
//!
//! While a Gateway moves, the rollout also waits for its joining and leaving shards, unless they refuse. They do not count
//! as its shards in reports.
//!
//! The members of a sharded front also wait for the shards of that front; see the module `directory`.
//!
//! For [`RECONNECT_WITHIN`] after the start, shards that have not connected yet count as live. Otherwise the first shard that
//! connects would decide without the others.

mod directory;
mod endpoints;
mod fence;
mod out_of_service;
mod progress;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use api::{Coverage, GatewayKey, Revision, ShardId};
use api_compact::SortedMap;

use crate::event::{GatewayShards, Refusal, RolloutReport};
use progress::{Change, Progress};

/// Time for the shards to connect after the start. Their longest reconnect delay is one second.
pub const RECONNECT_WITHIN: Duration = Duration::from_secs(2);
/// How often shards can extend the deadline of one step by reporting that they are busy.
const EXTENSIONS_MAX: u32 = 20;
/// Gateways whose deadlines one tick checks. Otherwise, the checks during a rollout of all Gateways take quadratic time.
const CHECKS_MAX: usize = 500;

/// A result of the rollout for the caller to execute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Propose to activate a revision.
    Activate(GatewayKey, Revision),
    /// Send a report.
    Report(RolloutReport),
}

/// Rollouts of all Gateways.
#[derive(Debug)]
pub struct Rollout {
    deadline: Duration,
    /// Until this time, shards that have never connected count as live. `None` when it has passed.
    grace: Option<Duration>,
    live: BTreeSet<ShardId>,
    /// Shards that were connected since the start.
    seen: BTreeSet<ShardId>,
    gateways: SortedMap<GatewayKey, Progress>,
    /// Gateways that are not settled, and whether each has a committed revision that is not active.
    unsettled: BTreeMap<GatewayKey, bool>,
    /// The Gateways whose deadlines the next ticks check.
    unchecked: VecDeque<GatewayKey>,
    fenced: BTreeSet<ShardId>,
    endpoints: endpoints::Endpoints,
    directories: directory::Directories,
    out_of_service: out_of_service::OutOfService,
}

impl Rollout {
    /// A rollout that gives shards the time `deadline` to prepare a revision.
    pub fn new(deadline: Duration, now: Duration) -> Self {
        Self {
            deadline,
            grace: Some(now + RECONNECT_WITHIN),
            live: BTreeSet::new(),
            seen: BTreeSet::new(),
            gateways: SortedMap::new(),
            unsettled: BTreeMap::new(),
            unchecked: VecDeque::new(),
            fenced: BTreeSet::new(),
            endpoints: endpoints::Endpoints::default(),
            directories: directory::Directories::default(),
            out_of_service: out_of_service::OutOfService::default(),
        }
    }

    /// Number of Gateways with a committed revision that is not active. Cost: O(unsettled Gateways).
    pub fn waiting(&self) -> usize {
        self.unsettled
            .values()
            .filter(|is_behind| **is_behind)
            .count()
    }

    /// Number of fenced shards.
    pub fn fenced(&self) -> usize {
        self.fenced.len()
    }

    /// W3C `traceparent` of the change behind a revision that is not propagated yet.
    pub fn traceparent(&self, gateway: &GatewayKey, revision: Revision) -> Option<&str> {
        let change = self.gateways.get(gateway)?.changes.get(&revision)?;
        Some(&change.traceparent)
    }

    /// A Gateway was placed on these shards; the placement was committed or read at revision `at`.
    pub fn placed(
        &mut self,
        gateway: &GatewayKey,
        placed: &GatewayShards,
        at: Revision,
        now: Duration,
    ) -> Vec<Effect> {
        if placed.all.is_empty() && !self.gateways.contains_key(gateway) {
            return Vec::new();
        }
        let progress = self.gateways.entry(gateway.clone()).or_default();
        if placed
            .all
            .iter()
            .any(|shard| !progress.shards.contains_key(shard))
        {
            progress.deadlines.extend(now + self.deadline);
        }
        progress.place(placed, at);
        if progress.is_unused() {
            self.gateways.remove(gateway);
            self.unsettled.remove(gateway);
            return Vec::new();
        }
        self.advance(gateway, now)
    }

    /// The stage of a Gateway has begun, changed or ended.
    pub fn staged(
        &mut self,
        gateway: &GatewayKey,
        stage: Option<api_snapshot::stage::Stage>,
        now: Duration,
    ) -> Vec<Effect> {
        if let Some(progress) = self.gateways.get_mut(gateway) {
            progress.stage = stage;
        }
        self.advance(gateway, now)
    }

    /// A Gateway had this active revision at the start.
    pub fn restored(&mut self, gateway: &GatewayKey, active: Revision, now: Duration) {
        let progress = self.gateways.entry(gateway.clone()).or_default();
        progress.restore(active, now, self.deadline);
        self.note_change(gateway);
    }

    /// A revision was committed. The operator saw its cause at `seen`.
    pub fn committed(
        &mut self,
        gateway: &GatewayKey,
        revision: Revision,
        seen: Duration,
        traceparent: &str,
        now: Duration,
    ) -> Vec<Effect> {
        let progress = self.gateways.entry(gateway.clone()).or_default();
        let change = Change {
            seen_at: seen,
            traceparent: traceparent.to_owned(),
        };
        progress.commit(revision, change, now + self.deadline);
        self.advance(gateway, now)
    }

    /// A revision was activated; `gone` if this removed the Gateway.
    pub fn activated(
        &mut self,
        gateway: &GatewayKey,
        revision: Revision,
        gone: bool,
        now: Duration,
    ) -> Vec<Effect> {
        let Some(progress) = self.gateways.get_mut(gateway) else {
            return Vec::new();
        };
        progress.activate(revision, now + self.deadline);
        self.directories.activated(gateway);
        if !(gone && progress.committed <= revision) {
            return self.advance(gateway, now);
        }
        let took = progress.complete(revision, now);
        progress.remove();
        let report = RolloutReport::Propagated {
            gateway: gateway.clone(),
            revision,
            shards: Coverage::of(progress.endpoint_shards.iter().copied(), |_| false),
            took,
        };
        let moving = progress.report_move(gateway);
        // While the placement exists, its shards are remembered: a new Gateway with this name is placed on them.
        if progress.is_unused() {
            self.gateways.remove(gateway);
        }
        self.note_change(gateway);
        let reports = [report].into_iter().chain(moving);
        let mut effects: Vec<Effect> = reports.map(Effect::Report).collect();
        // The moves of members do not wait for a front that is gone.
        effects.extend(self.advance_all(self.directories.waiting_for(gateway), now));
        effects
    }

    /// A shard's stream is open. Its state follows as separate events.
    pub fn connected(&mut self, shard: ShardId, now: Duration) {
        self.live.insert(shard);
        self.endpoints.heard_at.remove(&shard);
        self.endpoints.stuck.remove(&shard);
        self.seen.insert(shard);
        self.fenced.remove(&shard);
        let deadline = now + self.deadline;
        self.directories.reset_shard(shard);
        self.directories.extend_deadlines(deadline);
        for (gateway, progress) in self.gateways.iter_mut() {
            if progress.reset_shard(shard) {
                progress.deadlines.extend(deadline);
                self.endpoints.changed.insert(gateway.clone());
            }
        }
    }

    /// A shard's stream is closed: rollouts no longer wait for the shard.
    pub fn disconnected(&mut self, shard: ShardId, now: Duration) -> Vec<Effect> {
        self.live.remove(&shard);
        self.endpoints.heard_at.remove(&shard);
        self.fenced.remove(&shard);
        self.directories.reset_shard(shard);
        let mut affected = Vec::new();
        for (gateway, progress) in self.gateways.iter_mut() {
            if progress.reset_shard(shard) {
                affected.push(gateway.clone());
            }
        }
        self.advance_all(affected, now)
    }

    /// A shard has built the table of a revision and bound its sockets.
    pub fn prepared(
        &mut self,
        shard: ShardId,
        gateway: &GatewayKey,
        revision: Revision,
        now: Duration,
    ) -> Vec<Effect> {
        self.answered(shard, gateway, revision, now, Progress::prepared)
    }

    /// A shard serves a revision.
    pub fn acknowledged(
        &mut self,
        shard: ShardId,
        gateway: &GatewayKey,
        revision: Revision,
        now: Duration,
    ) -> Vec<Effect> {
        self.answered(shard, gateway, revision, now, Progress::acknowledged)
    }

    fn answered(
        &mut self,
        shard: ShardId,
        gateway: &GatewayKey,
        revision: Revision,
        now: Duration,
        answer: fn(&mut Progress, ShardId, Revision) -> bool,
    ) -> Vec<Effect> {
        let Some(progress) = self.gateways.get_mut(gateway) else {
            return Vec::new();
        };
        if !answer(progress, shard, revision) {
            return Vec::new();
        }
        if revision >= progress.active {
            self.fenced.remove(&shard);
        }
        self.advance(gateway, now)
    }

    /// A shard cannot serve a revision.
    pub fn refused(&mut self, refusal: Refusal, now: Duration) -> Vec<Effect> {
        let gateway = refusal.gateway.clone();
        let progress = self.gateways.get_mut(&gateway);
        let is_known = progress
            .map(|progress| progress.refused(refusal.shard, refusal.revision))
            .is_some();
        let mut effects = vec![Effect::Report(RolloutReport::Refused(refusal))];
        if is_known {
            effects.extend(self.advance(&gateway, now));
        }
        effects
    }

    /// A shard needs more time to prepare a revision.
    pub fn busy(&mut self, gateway: &GatewayKey, revision: Revision, by: Duration, now: Duration) {
        let longest = self.deadline * 4;
        if let Some(progress) = self.gateways.get_mut(gateway)
            && revision > progress.active
        {
            let until = now + by.min(longest);
            progress.deadlines.extend_for_shard(until, EXTENSIONS_MAX);
        }
    }

    /// Continues the rollouts of the next [`CHECKS_MAX`] unsettled Gateways, and checks their deadlines. Called every 100 ms, or every 500 ms without deadlines.
    pub fn tick(&mut self, now: Duration) -> Vec<Effect> {
        let mut effects = Vec::new();
        self.grace.take_if(|until| now >= *until);
        if self.unchecked.is_empty() {
            self.unchecked = self.unsettled.keys().cloned().collect();
        }
        let batch = Vec::from_iter(self.unchecked.drain(..self.unchecked.len().min(CHECKS_MAX)));
        // The awaited shards also change without an event of this Gateway: the grace ends, or the rollout of another one fences a shard or
        // hears from it again. Advancing precedes fencing, so that a shard that is only busy has one tick to answer.
        for gateway in &batch {
            effects.extend(self.advance(gateway, now));
        }
        for gateway in &batch {
            let fenced = self.fence(gateway, now);
            if !fenced.is_empty() {
                effects.extend(fenced);
                effects.extend(self.advance(gateway, now));
            }
        }
        effects.extend(self.check_directories(now));
        effects.extend(self.report_out_of_service().map(Effect::Report));
        effects
    }

    /// Whether something waits for a deadline, so that [`Rollout::tick`] must be called often.
    pub(crate) fn has_deadlines(&self, now: Duration) -> bool {
        self.grace.is_some()
            || !self.unsettled.is_empty()
            || self.lagging_fronts().next().is_some()
            || self.endpoints.has_suspects(now)
    }

    /// The shards that a Gateway's rollout waits for.
    fn awaited_shards(&self, progress: &Progress) -> Vec<ShardId> {
        let is_live = |shard: &ShardId| {
            self.live.contains(shard) || (self.grace.is_some() && !self.seen.contains(shard))
        };
        let shards = progress.shards.keys().copied();
        shards
            .filter(|shard| is_live(shard) && !self.fenced.contains(shard))
            .filter(|shard| !progress.is_excused(*shard))
            .collect()
    }

    fn advance_all(
        &mut self,
        gateways: impl IntoIterator<Item = GatewayKey>,
        now: Duration,
    ) -> Vec<Effect> {
        let gateways = gateways.into_iter();
        gateways
            .flat_map(|gateway| self.advance(&gateway, now))
            .collect()
    }

    /// Continues the rollout of a Gateway as far as the answers of its shards allow.
    fn advance(&mut self, gateway: &GatewayKey, now: Duration) -> Vec<Effect> {
        let mut effects = Vec::new();
        let gate = self.gate(gateway);
        let awaited = self.gateways.get(gateway);
        let awaited = awaited.map_or_else(Vec::new, |progress| self.awaited_shards(progress));
        if let Some(progress) = self.gateways.get_mut(gateway) {
            progress.await_correction(now + self.deadline);
            let mut reports = Vec::new();
            // Without any shard, the rollout waits for the first one that connects.
            if !awaited.is_empty() {
                if !gate.holds_removal {
                    let activate = progress.next_activation(&awaited);
                    effects.extend(activate.map(|at| Effect::Activate(gateway.clone(), at)));
                }
                let deadline = now + self.deadline;
                reports
                    .extend(progress.report_propagation(gateway, &awaited, &gate, now, deadline));
            }
            if !gate.holds_move {
                reports.extend(progress.report_move(gateway));
            }
            effects.extend(reports.into_iter().map(Effect::Report));
        }
        self.note_change(gateway);
        effects.extend(self.advance_directory(gateway, now));
        effects
    }

    fn note_change(&mut self, gateway: &GatewayKey) {
        self.endpoints.changed.insert(gateway.clone());
        let progress = self.gateways.get(gateway);
        if let Some(progress) = progress.filter(|progress| !progress.is_settled()) {
            self.unsettled
                .insert(gateway.clone(), progress.committed > progress.active);
        } else {
            self.unsettled.remove(gateway);
        }
    }
}

#[cfg(test)]
mod tests;
