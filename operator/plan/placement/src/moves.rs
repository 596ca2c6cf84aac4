//! Moves Gateways to other shards without downtime, a limited number at a time.
//!
//! | state | committed placement | until |
//! |---|---|---|
//! | queued | unchanged | fewer than [`at_once_max`](Settings::at_once_max) Gateways are joining |
//! | joining | `joining` contains the new shards | all of them serve the active revision; in another pool, the Service must then get its settings |
//! | overlapping, only with [`Settings::overlap`] | as for leaving, but the endpoints keep the old shards ready | the endpoints are written, and that time has passed |
//! | leaving | the new shards are in `shards`, the old ones in `leaving` | the endpoints are written, [`Settings::leave_after`] has passed, and one of `shards` serves the active revision |
//! | done | `leaving` is empty; the old shards drop the Gateway | |
//!
//! The members of a shared address follow their front: it gets clients on a new shard only after all of them are served there.
//! In a sharded pool, they move like other Gateways instead, and neither waits for the other.
//! If the pool changes again during a move, the move continues from the current shards to the new destination.
//! After a change of leader, moves continue from the committed placements.

mod pool_change;
mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, PoolNumber, PortKey, Revision, ShardId};
use api_compact::SortedMap;
use api_snapshot::facts::{Binding, Placement};

use self::queue::Queue;
use crate::Allocator;

/// A Gateway that is joining for longer than this no longer delays other moves: one of its new shards may not exist yet.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Limits and pauses of moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// Maximum number of Gateways that join new shards of one pool at the same time, and of steps in one commit.
    pub at_once_max: usize,
    /// How long the old shards continue to serve after the traffic was redirected.
    pub leave_after: Duration,
    /// How long old and new shards get traffic together, so that a load balancer finds the new ones before it drops the old ones.
    pub overlap: Option<Duration>,
    /// Whether traffic is redirected by EndpointSlices. If so, `leave_after` starts at [`Moves::endpoints_written`], and
    /// otherwise at the step itself.
    pub waits_for_endpoints: bool,
}

/// A step to commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MoveStep {
    /// The Gateway that moves.
    pub gateway: GatewayKey,
    /// Its new placement.
    pub placement: Placement,
    /// Its changed bindings.
    pub bindings: SortedMap<PortKey, Binding>,
}

/// Queued and current moves. Bounded by the number of Gateways. All times must come from the same clock.
#[derive(Debug)]
pub struct Moves {
    settings: Settings,
    queue: Queue,
    /// Gateways that leave the queue first, the busiest one last.
    busiest: Vec<GatewayKey>,
    in_progress: BTreeMap<GatewayKey, Move>,
    /// The last report about each queued Gateway. A new leader can get it before it continues the
    /// move, and it is not repeated.
    early_reports: BTreeMap<GatewayKey, BTreeSet<ShardId>>,
    /// Reports about placements before this revision are ignored.
    restarted_at: Revision,
    /// See [`Moves::set_peers`].
    peers: BTreeSet<ShardId>,
}

#[derive(Debug, Clone)]
struct Move {
    phase: Phase,
    postponed_seconds: u32,
    /// Shards that serve the active revision, according to the last report.
    serving: BTreeSet<ShardId>,
    /// Revision of the current placement. `None` until it is committed.
    committed_at: Option<Revision>,
    /// The pool whose settings the Service has got since the placement last changed.
    service_pool: Option<PoolNumber>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The Gateway was removed. If it is created again, its move continues.
    Paused,
    Joining {
        since: Duration,
    },
    /// `until` is `None` until the endpoints are written.
    Overlapping {
        until: Option<Duration>,
    },
    /// `until` is `None` until the endpoints are written.
    Leaving {
        until: Option<Duration>,
    },
}

impl Moves {
    /// Without moves.
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            queue: Queue::default(),
            busiest: Vec::new(),
            in_progress: BTreeMap::new(),
            early_reports: BTreeMap::new(),
            restarted_at: Revision(0),
            peers: BTreeSet::new(),
        }
    }

    /// Sets [`Settings::leave_after`] and [`Settings::overlap`] for the waits that begin later.
    pub fn set_delays(&mut self, leave_after: Duration, overlap: Option<Duration>) {
        (self.settings.leave_after, self.settings.overlap) = (leave_after, overlap);
    }

    /// See [`Settings::leave_after`].
    pub fn leave_after(&self) -> Duration {
        self.settings.leave_after
    }

    /// Whether the leaving shards of a Gateway must still get new connections.
    pub fn is_overlapping(&self, gateway: &GatewayKey) -> bool {
        match self.in_progress.get(gateway).map(|current| current.phase) {
            Some(Phase::Overlapping { .. }) => true,
            // A new leader does not know how far the move has come.
            None => self.settings.overlap.is_some() && self.queue.contains(gateway),
            Some(_) => false,
        }
    }

    /// Returns the Gateways whose leaving shards must get no new connections from now on.
    pub fn end_overlaps(&mut self, now: Duration) -> Vec<GatewayKey> {
        let mut ended = Vec::new();
        for (gateway, current) in &mut self.in_progress {
            if matches!(current.phase, Phase::Overlapping { until: Some(until) } if until <= now) {
                current.phase = Phase::Leaving { until: None };
                ended.push(gateway.clone());
            }
        }
        ended
    }

    /// Number of queued Gateways, and of moving ones.
    pub fn counts(&self) -> (usize, usize) {
        (self.queue.len(), self.in_progress.len())
    }

    /// Whether a Gateway moves to a pool, within it, or out of it.
    pub fn is_moving_in(&self, pool: PoolNumber, allocator: &Allocator) -> bool {
        let placements = self
            .in_progress
            .keys()
            // A refused Service must not stop the autoscalers of two pools.
            .filter(|gateway| !self.waits_for_service(gateway, allocator))
            // Nor must a destination whose shards do not start stop the pool that still serves.
            .filter(|gateway| allocator.serving_pool(gateway) != Some(pool))
            .filter_map(|gateway| allocator.placement(gateway));
        let mut shards = placements.flat_map(|placement| placement.all_shards());
        self.queue.has_pool(pool) || shards.any(|shard| shard.pool() == pool)
    }

    /// Queues the Gateways that must move after a change of the pool. Cost: O(Gateways, pool).
    pub fn plan(&mut self, allocator: &Allocator) {
        self.queue = Queue::default();
        self.queue.extend(allocator, allocator.misplaced());
        self.in_progress
            .retain(|gateway, _| self.queue.contains(gateway));
        self.early_reports
            .retain(|gateway, _| self.queue.contains(gateway));
    }

    /// Continues the moves of the committed state, which the allocator restored at this revision. Discards earlier reports.
    pub fn restart(&mut self, allocator: &Allocator, at: Revision) {
        self.clear();
        self.restarted_at = at;
        self.plan(allocator);
    }

    /// Sets the Gateways that move before all others, the busiest one last.
    pub fn set_busiest(&mut self, busiest: Vec<GatewayKey>) {
        self.busiest = busiest;
    }

    /// Sets the shards whose addresses are committed. A member of a sharded front switches only to
    /// these, and stays on its leaving shards until they can pass its connections on to one.
    pub fn set_peers(&mut self, peers: BTreeSet<ShardId>) {
        self.peers = peers;
    }

    /// Forgets all moves.
    pub fn clear(&mut self) {
        self.queue = Queue::default();
        self.in_progress.clear();
        self.early_reports.clear();
    }

    /// Steps were committed at this revision.
    pub fn committed<'a>(&mut self, steps: impl IntoIterator<Item = &'a MoveStep>, at: Revision) {
        for step in steps {
            if let Some(current) = self.in_progress.get_mut(&step.gateway) {
                current.committed_at = Some(at);
            }
        }
    }

    /// Reports which shards serve the active revision of a moving Gateway. `placed` is the revision of the placement that the
    /// report is based on.
    pub fn serving(
        &mut self,
        gateway: &GatewayKey,
        placed: Revision,
        serving: impl IntoIterator<Item = ShardId>,
    ) {
        match self.in_progress.get_mut(gateway) {
            // A report about an earlier placement is out of date: a shard may have left and joined since.
            Some(current) if current.committed_at.is_some_and(|at| at <= placed) => {
                current.serving = serving.into_iter().collect();
            }
            None if self.restarted_at <= placed && self.queue.contains(gateway) => {
                let serving = serving.into_iter().collect();
                self.early_reports.insert(gateway.clone(), serving);
            }
            Some(_) | None => {}
        }
    }

    /// Gateways whose moves wait for [`Moves::endpoints_written`].
    pub fn waiting_for_endpoints(&self) -> impl Iterator<Item = &GatewayKey> {
        let is_waiting = |current: &Move| {
            matches!(
                current.phase,
                Phase::Overlapping { until: None } | Phase::Leaving { until: None }
            )
        };
        let waiting = self.in_progress.iter().filter(move |(_, m)| is_waiting(m));
        waiting.map(|(gateway, _)| gateway)
    }

    /// The endpoints of a Gateway are exactly these shards. Ignored unless its phase needs these.
    pub fn endpoints_written(
        &mut self,
        gateway: &GatewayKey,
        shards: &[ShardId],
        allocator: &Allocator,
        now: Duration,
    ) {
        let (Some(current), Some(placement)) = (
            self.in_progress.get_mut(gateway),
            allocator.placement(gateway),
        ) else {
            return;
        };
        match &mut current.phase {
            Phase::Overlapping {
                until: until @ None,
            } if shards == [&placement.shards[..], &placement.leaving].concat() => {
                *until = Some(now + self.settings.overlap.unwrap_or_default());
            }
            Phase::Leaving {
                until: until @ None,
            } if shards == placement.shards => {
                *until = Some(now + self.settings.leave_after);
            }
            _ => {}
        }
    }

    /// Takes the steps to commit now, at most [`Settings::at_once_max`]. Call it until it returns none. The allocator already
    /// contains their effects.
    pub fn due(&mut self, allocator: &mut Allocator, now: Duration) -> Vec<MoveStep> {
        let mut steps = self.advance(allocator, now);
        let mut joining: BTreeMap<PoolNumber, usize> = BTreeMap::new();
        for (gateway, current) in &self.in_progress {
            if matches!(current.phase, Phase::Joining { since } if now < since + JOIN_TIMEOUT) {
                *joining
                    .entry(allocator.pool_of(gateway).unwrap_or_default())
                    .or_default() += 1;
            }
        }
        while steps.len() < self.settings.at_once_max
            && let Some(gateway) = self.next_queued(&joining)
        {
            let before = allocator.placement(&gateway);
            let early_report = self.early_reports.remove(&gateway);
            let current = self.in_progress.entry(gateway.clone());
            let current = current.or_insert_with(|| Move {
                postponed_seconds: 0,
                phase: Phase::Paused,
                serving: BTreeSet::new(),
                committed_at: Some(self.restarted_at),
                service_pool: None,
            });
            let Some(planned) = allocator.start_move(&gateway) else {
                current.phase = Phase::Paused;
                continue;
            };
            let placement = if planned.placement.joining.is_empty() {
                // No shard must join first.
                allocator
                    .switch_shards(&gateway)
                    .unwrap_or(planned.placement)
            } else {
                planned.placement
            };
            let has_changed = before.as_ref() != Some(&placement) || !planned.bindings.is_empty();
            if !has_changed && let Some(serving) = early_report {
                current.serving = serving;
            }
            if !placement.joining.is_empty() {
                *joining
                    .entry(allocator.pool_of(&gateway).unwrap_or_default())
                    .or_default() += 1;
                current.phase = Phase::Joining { since: now };
            } else if placement.leaving.is_empty() {
                self.in_progress.remove(&gateway);
            } else if has_changed
                || !matches!(
                    current.phase,
                    Phase::Overlapping { .. } | Phase::Leaving { .. }
                )
            {
                current.phase = self.settings.leaving(now, allocator.is_member(&gateway));
            }
            if has_changed {
                if let Some(current) = self.in_progress.get_mut(&gateway) {
                    (current.committed_at, current.service_pool) = (None, None);
                }
                steps.push(MoveStep {
                    gateway,
                    placement,
                    bindings: planned.bindings,
                });
            }
        }
        for step in &steps {
            // A member has no endpoints to write. Instead, the report about its new placement
            // comes only when the shards of a sharded front no longer use its leaving shards.
            if allocator.is_member(&step.gateway)
                && let Some(current) = self.in_progress.get_mut(&step.gateway)
            {
                current.serving.clear();
            }
            self.queue.extend(
                allocator,
                allocator.misplaced_members(&step.gateway).cloned(),
            );
        }
        steps
    }

    /// Keeps Gateways on leaving shards that still need them. `seconds_max` is the longest delay of the move that a shard needs now. Call it each second.
    pub fn postpone_leaving(
        &mut self,
        allocator: &Allocator,
        now: Duration,
        seconds_max: impl Fn(&GatewayKey, ShardId) -> u32,
    ) {
        for (gateway, current) in &mut self.in_progress {
            if let Phase::Leaving { until: Some(until) } = &mut current.phase
                && let Some(placement) = allocator.placement(gateway)
                && placement
                    .leaving
                    .iter()
                    .any(|shard| current.postponed_seconds < seconds_max(gateway, *shard))
            {
                current.postponed_seconds += 1;
                *until = (*until).max(now + Duration::from_secs(2));
            }
        }
    }

    /// `joining` has the number of Gateways that join each pool now.
    fn next_queued(&mut self, joining: &BTreeMap<PoolNumber, usize>) -> Option<GatewayKey> {
        let has_room = |pool| joining.get(&pool).copied().unwrap_or(0) < self.settings.at_once_max;
        let first = self.queue.first(has_room)?.clone();
        let mut busiest = std::iter::from_fn(|| self.busiest.pop());
        let gateway = busiest.find(|gateway| self.queue.pool_of(gateway).is_some_and(has_room));
        let gateway = gateway.unwrap_or(first);
        self.queue.remove(&gateway);
        Some(gateway)
    }

    /// Takes the next steps of moves in progress.
    fn advance(&mut self, allocator: &mut Allocator, now: Duration) -> Vec<MoveStep> {
        let mut steps = Vec::new();
        let (mut finished, mut resumed) = (Vec::new(), Vec::new());
        for (gateway, current) in &mut self.in_progress {
            if steps.len() == self.settings.at_once_max {
                break;
            }
            // `due` starts a queued Gateway's move to its new destination.
            if self.queue.contains(gateway) {
                continue;
            }
            let Some(placement) = allocator.placement(gateway) else {
                current.phase = Phase::Paused;
                if !allocator.contains(gateway) {
                    finished.push(gateway.clone());
                }
                continue;
            };
            if current.phase == Phase::Paused {
                resumed.push(gateway.clone());
                continue;
            }
            let is_serving = |shard: &ShardId| current.serving.contains(shard);
            let is_reachable = |shard: &ShardId| {
                self.peers.contains(shard)
                    || !(allocator.is_member(gateway) && allocator.is_sharded(gateway))
            };
            let next = match current.phase {
                Phase::Leaving { .. } if !placement.shards.iter().any(is_reachable) => None,
                Phase::Joining { .. } if !placement.joining.iter().all(is_reachable) => None,
                Phase::Joining { .. }
                    if current.has_joined(gateway, allocator)
                        && !(self.settings.needs_service(gateway, allocator)
                            && current.service_pool != allocator.pool_of(gateway)) =>
                {
                    current.phase = self.settings.leaving(now, allocator.is_member(gateway));
                    allocator.switch_shards(gateway)
                }
                Phase::Leaving { until: Some(until) }
                    if until <= now && placement.shards.iter().any(is_serving) =>
                {
                    allocator.finish_move(gateway)
                }
                _ => None,
            };
            let Some(placement) = next else { continue };
            (current.committed_at, current.service_pool) = (None, None);
            if placement.leaving.is_empty() {
                finished.push(gateway.clone());
            }
            steps.push(MoveStep {
                gateway: gateway.clone(),
                placement,
                bindings: SortedMap::new(),
            });
        }
        for gateway in finished {
            self.in_progress.remove(&gateway);
        }
        self.queue.extend(allocator, resumed);
        steps
    }
}

impl Settings {
    /// A member of a shared address has no endpoints.
    fn leaving(&self, now: Duration, is_member: bool) -> Phase {
        let until = (is_member || !self.waits_for_endpoints).then_some(now + self.leave_after);
        match (until, self.overlap) {
            (None, Some(_)) => Phase::Overlapping { until },
            _ => Phase::Leaving { until },
        }
    }
}

#[cfg(test)]
mod tests;
