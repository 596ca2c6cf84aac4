//! Which shards get the traffic of each Gateway. [pure]
//!
//! | a shard of the Gateway | is |
//! |---|---|
//! | has acknowledged the propagated revision on its open stream | confirmed |
//! | has not, for example because it has no stream | unconfirmed: the slices keep it if they have it |
//! | lacks the propagated directory of a sharded front | the same |
//! | has been unconfirmed for [`WITHDRAW_AFTER`] | withdrawn, within the limits of fencing |
//! | has sent no load report for that time | the same: the stream of a lost node stays open for 20 s |
//! | has reported a stuck thread | the same, at once |
//!
//! A shard without a stream is withdrawn even if no route changes, because it misses the endpoints of backends. If many shards are
//! silent, the fault is probably in the control plane, and the other shards could not take their load. The exception is a whole zone
//! without streams: Kubernetes needs most of a minute to notice its loss.
//!
//! A shard without a stream or without reports that is not withdrawn is reported as unreachable. So is a stuck one, until it returns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, PoolNumber, ShardId};
use api_compact::SortedMap;

use super::fence::pool_limit;
use super::{Effect, Rollout};
use crate::event::{Confirmations, RolloutReport};

/// Longer than a shard needs to find another replica.
const WITHDRAW_AFTER: Duration = Duration::from_secs(5);
/// Interval at which all Gateways with unconfirmed shards are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Endpoints {
    /// Gateways whose shards or answers may have changed.
    pub(super) changed: BTreeSet<GatewayKey>,
    reported: SortedMap<GatewayKey, Confirmations>,
    unconfirmed_since: BTreeMap<GatewayKey, BTreeMap<ShardId, Duration>>,
    /// Shards that can be withdrawn within the limit of the pool.
    pub(super) withdrawable: BTreeSet<ShardId>,
    checked_at: Duration,
    zones: BTreeMap<ShardId, String>,
    /// The last load report on each open stream.
    pub(super) heard_at: BTreeMap<ShardId, Duration>,
    /// When shards have reported a stuck thread. An entry ends when the usual rule applies.
    pub(super) stuck: BTreeMap<ShardId, Duration>,
    /// Shards whose reports are overdue, with the time of the last one. Empty if they are too many to withdraw.
    silent: BTreeMap<ShardId, Duration>,
    /// All shards whose reports are overdue, however many they are.
    unheard: BTreeSet<ShardId>,
}

impl Endpoints {
    /// Whether a shard has reported its load on its open stream, and its reports are not overdue.
    pub(super) fn is_heard(&self, shard: ShardId) -> bool {
        self.heard_at.contains_key(&shard) && !self.unheard.contains(&shard)
    }

    /// Whether a shard is unconfirmed, or its reports are late and will soon be overdue.
    pub(super) fn has_suspects(&self, now: Duration) -> bool {
        // Two checks early, so that the frequent ticks have begun before the check that finds it.
        let mut late = overdue(&self.heard_at, now + 2 * CHECK_INTERVAL);
        !self.unconfirmed_since.is_empty() || late.any(|shard| !self.unheard.contains(&shard))
    }

    /// Returns whether the silent shards have changed.
    fn update_silent(&mut self, live: &BTreeSet<ShardId>, now: Duration) -> bool {
        let shards = BTreeSet::from_iter(overdue(&self.heard_at, now));
        let few = by_pool(&shards).into_iter().filter(|(pool, shards)| {
            let live = in_pool(live, *pool);
            shards.len() <= pool_limit(live.len()) || self.is_lost_zone(shards, &(&live - shards))
        });
        let silent = few
            .flat_map(|(_, shards)| shards)
            .filter_map(|shard| Some((shard, *self.heard_at.get(&shard)?)));
        let silent = BTreeMap::from_iter(silent);
        let has_changed = self.silent != silent || self.unheard != shards;
        (self.silent, self.unheard) = (silent, shards);
        has_changed
    }

    /// Whether all these shards are in one zone, and all `live` ones are in others.
    fn is_lost_zone(&self, shards: &BTreeSet<ShardId>, live: &BTreeSet<ShardId>) -> bool {
        let Some(zone) = shards.first().and_then(|first| self.zones.get(first)) else {
            return false;
        };
        let is_inside = |shard: &ShardId| self.zones.get(shard) == Some(zone);
        shards.iter().all(is_inside) && !live.is_empty() && !live.iter().any(is_inside)
    }
}

impl Rollout {
    /// Sets the zones of the shards.
    pub fn set_zones(&mut self, zones: BTreeMap<ShardId, String>) {
        self.endpoints.zones = zones;
    }

    /// A shard has reported its load, as it does each second.
    pub fn heard(&mut self, shard: ShardId, now: Duration) {
        if self.live.contains(&shard) {
            self.endpoints.heard_at.insert(shard, now);
        }
    }

    /// This leader has not read the reports of shards for `gap`. That time is no silence of theirs.
    pub fn stalled(&mut self, gap: Duration, now: Duration) {
        for heard_at in self.endpoints.heard_at.values_mut() {
            *heard_at = now.min(*heard_at + gap);
        }
    }

    /// A shard has ended its stream because a thread is stuck. It will not find another replica, so
    /// nothing is gained by waiting for [`WITHDRAW_AFTER`].
    pub fn stuck(&mut self, shard: ShardId, now: Duration) -> Vec<Effect> {
        let effects = self.disconnected(shard, now);
        self.endpoints.stuck.insert(shard, now);
        self.endpoints.checked_at = now.saturating_sub(CHECK_INTERVAL);
        effects
    }

    /// Reports the changes since the last call. Cost: O(changed Gateways); once a second, O(Gateways with unconfirmed shards).
    pub fn endpoint_reports(&mut self, now: Duration) -> Vec<RolloutReport> {
        let endpoints = &mut self.endpoints;
        if now >= endpoints.checked_at + CHECK_INTERVAL {
            endpoints.checked_at = now;
            endpoints
                .stuck
                .retain(|_, at| now < *at + 2 * WITHDRAW_AFTER);
            endpoints
                .changed
                .extend(endpoints.unconfirmed_since.keys().cloned());
            if endpoints.update_silent(&self.live, now) {
                endpoints.changed.extend(self.gateways.keys().cloned());
            }
            let silent = BTreeSet::from_iter(endpoints.silent.keys().copied());
            let live = &self.live - &silent;
            let overdue: BTreeSet<ShardId> = endpoints
                .unconfirmed_since
                .values()
                .flat_map(|since| overdue(since, now))
                .chain(silent)
                .chain(endpoints.stuck.keys().copied())
                .collect();
            let withdrawable = by_pool(&overdue).into_iter().flat_map(|(pool, overdue)| {
                let limit = pool_limit(in_pool(&self.live, pool).union(&overdue).count());
                let live = in_pool(&live, pool);
                // Above the limit, shards without a stream come first: a connected one may lack only a single Gateway.
                let without_stream = &overdue - &live;
                let as_before = &overdue & &endpoints.withdrawable;
                let fitting = [overdue, without_stream].into_iter().find(|shards| {
                    (1..=limit).contains(&shards.len()) || endpoints.is_lost_zone(shards, &live)
                });
                fitting.unwrap_or(as_before)
            });
            endpoints.withdrawable = withdrawable.collect();
        }
        let changed = std::mem::take(&mut endpoints.changed).into_iter();
        changed
            .filter_map(|gateway| {
                let shards = self.update_endpoints(&gateway, now);
                let before = match shards == Confirmations::default() {
                    true => self.endpoints.reported.remove(&gateway),
                    false => self
                        .endpoints
                        .reported
                        .insert(gateway.clone(), shards.clone()),
                };
                (before.unwrap_or_default() != shards)
                    .then_some(RolloutReport::Endpoints(gateway, shards))
            })
            .collect()
    }

    /// Number of shards that are withdrawn from at least one Gateway.
    pub fn withdrawn(&self) -> usize {
        let is_withdrawn = |shard: &&ShardId| {
            self.endpoints
                .reported
                .values()
                .any(|of| of.withdrawn.contains(shard))
        };
        self.endpoints
            .withdrawable
            .iter()
            .filter(is_withdrawn)
            .count()
    }

    fn update_endpoints(&mut self, gateway: &GatewayKey, now: Duration) -> Confirmations {
        let before = self
            .endpoints
            .unconfirmed_since
            .remove(gateway)
            .unwrap_or_default();
        let Some(progress) = self
            .gateways
            .get(gateway)
            .filter(|progress| progress.is_served())
        else {
            return Confirmations::default();
        };
        let (mut confirmed, silent) = (progress.confirmed(now), &self.endpoints.silent);
        confirmed.retain(|shard| {
            !silent.contains_key(shard) && !self.directories.is_behind(gateway, *shard)
        });
        let unconfirmed = progress
            .endpoint_shards
            .iter()
            .filter(|shard| !confirmed.contains(shard));
        let since: BTreeMap<_, _> = unconfirmed
            .map(|shard| {
                (
                    *shard,
                    before
                        .get(shard)
                        .or(silent.get(shard))
                        .copied()
                        .unwrap_or(now),
                )
            })
            .collect();
        let has_enough = since.len() <= progress.endpoint_shards.len() / 2;
        let stuck = since.keys().copied();
        let stuck = stuck.filter(|shard| self.endpoints.stuck.contains_key(shard));
        let due: BTreeSet<ShardId> = overdue(&since, now).chain(stuck).collect();
        let withdrawn: Vec<ShardId> = due
            .into_iter()
            .filter(|shard| has_enough && self.endpoints.withdrawable.contains(shard))
            .collect();
        let endpoints = &self.endpoints;
        let reported = endpoints.reported.get(gateway);
        let has_no_contact = |shard: &ShardId| {
            // At the last check, so that a shard does not appear here just before it is withdrawn.
            let is_overdue = overdue(&since, endpoints.checked_at).any(|other| other == *shard);
            // The end of a silent stream does not begin a new wait.
            let was_unreachable = reported.is_some_and(|last| last.unreachable.contains(shard));
            endpoints.unheard.contains(shard)
                || endpoints.stuck.contains_key(shard)
                || (!self.live.contains(shard) && (is_overdue || was_unreachable))
        };
        // Other shards are withdrawn in each update, which must not rewrite all statuses.
        let is_stuck = |shard: &ShardId| {
            let was_stuck = |last: &Confirmations| {
                last.withdrawn.contains(shard) && last.unreachable.contains(shard)
            };
            endpoints.stuck.contains_key(shard) || reported.is_some_and(was_stuck)
        };
        let is_cut_off = !progress.endpoint_shards.is_empty()
            && progress.endpoint_shards.iter().all(has_no_contact);
        let unreachable = progress.endpoint_shards.iter().copied();
        let unreachable = unreachable
            .filter(|shard| {
                has_no_contact(shard) && (!withdrawn.contains(shard) || is_stuck(shard))
            })
            .collect();
        if !since.is_empty() {
            self.endpoints
                .unconfirmed_since
                .insert(gateway.clone(), since);
        }
        Confirmations {
            confirmed,
            withdrawn,
            unreachable,
            is_cut_off,
        }
    }
}

/// The limits apply to each pool by itself, so that the loss of one pool changes nothing in another.
fn by_pool(shards: &BTreeSet<ShardId>) -> BTreeMap<PoolNumber, BTreeSet<ShardId>> {
    let mut pools: BTreeMap<PoolNumber, BTreeSet<ShardId>> = BTreeMap::new();
    for shard in shards {
        pools.entry(shard.pool()).or_default().insert(*shard);
    }
    pools
}

fn in_pool(shards: &BTreeSet<ShardId>, pool: PoolNumber) -> BTreeSet<ShardId> {
    shards.range(pool.range()).copied().collect()
}

fn overdue(since: &BTreeMap<ShardId, Duration>, now: Duration) -> impl Iterator<Item = ShardId> {
    since
        .iter()
        .filter(move |(_, since)| now >= **since + WITHDRAW_AFTER)
        .map(|(shard, _)| *shard)
}
