//! Keeps the shards of a tenant in different zones, and on different nodes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use api::{ShardId, TenantId};
use api_snapshot::tenancy::Tier;

use super::{Assignment, Assignments, LOAD_BOUND, TenantMove};
use crate::rendezvous::weight;

/// How many other shards of a tenant would fail together with one. Zones count before nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Crowding {
    in_zone: usize,
    on_node: usize,
}

impl Assignments {
    /// Sets the zone of a shard.
    pub fn set_zone(&mut self, shard: ShardId, zone: &str) {
        self.may_be_crowded |= set(&mut self.zones, shard, zone);
    }

    /// Sets the node of a shard.
    pub fn set_node(&mut self, shard: ShardId, node: &str) {
        self.may_be_crowded |= set(&mut self.nodes, shard, node);
    }

    /// Returns the zone of a shard, if it is known.
    pub fn zone(&self, shard: ShardId) -> Option<&str> {
        self.zones.get(&shard).map(String::as_str)
    }

    /// Returns the known zones of these shards.
    pub fn zones_of<'s>(&self, shards: impl IntoIterator<Item = &'s ShardId>) -> BTreeSet<&str> {
        let shards = shards.into_iter();
        shards.filter_map(|shard| self.zone(*shard)).collect()
    }

    /// Number of tenants with several shards that the loss of one zone would take down, although the
    /// pool has other zones. Cost: O(tenants).
    pub fn tenants_in_one_zone(&self) -> usize {
        if self.zones_of(&self.usable).len() < 2 {
            return 0;
        }
        let is_in_one_zone = |assignment: &&Assignment| match &assignment.shards[..] {
            [first, others @ ..] if !others.is_empty() && assignment.uses_own_shards() => {
                self.crowding(*first, others).in_zone == others.len()
            }
            _ => false,
        };
        self.tenants.values().filter(is_in_one_zone).count()
    }

    /// Moves at most `moves_max` tenants so that fewer of their shards share a zone or a node. Each
    /// move improves its tenant and no other one gets worse, so the moves end.
    ///
    /// Cost: O(1) until a zone, a node or the pool changes; then O(tenants × shards).
    pub fn spread(&mut self, moves_max: usize) -> Vec<TenantMove> {
        if !self.may_be_crowded {
            return Vec::new();
        }
        let mut moves = Vec::new();
        let tenants: Vec<TenantId> = self.tenants.keys().cloned().collect();
        for tenant in tenants {
            if moves.len() == moves_max {
                return moves;
            }
            let Some(step) = self.better_place(&tenant) else {
                continue;
            };
            let is_dedicated = self.dedicated.contains(&step.from);
            self.replace_shard(&step);
            moves.push(step);
            // The new dedicated shard evicts all its tenants, so make no further move in this round.
            if is_dedicated {
                return moves;
            }
        }
        self.may_be_crowded = !moves.is_empty();
        moves
    }

    /// Whether a tenant can replace one of its shards without sharing more zones or nodes.
    pub fn keeps_spread(&self, shards: &[ShardId], from: ShardId, to: ShardId) -> bool {
        let others = without(shards, from);
        self.crowding(to, &others) <= self.crowding(from, &others)
    }

    pub(super) fn crowding(&self, shard: ShardId, others: &[ShardId]) -> Crowding {
        let count = |places: &BTreeMap<ShardId, String>| {
            let place = places.get(&shard);
            let sharing = others
                .iter()
                .filter(|other| place.is_some() && places.get(other) == place);
            sharing.count()
        };
        Crowding {
            in_zone: count(&self.zones),
            on_node: count(&self.nodes),
        }
    }

    fn better_place(&self, tenant: &TenantId) -> Option<TenantMove> {
        let assignment = self.tenants.get(tenant)?;
        if assignment.tier == Tier::Shared || !assignment.uses_own_shards() {
            return None;
        }
        let shards = &assignment.shards;
        let mut crowded: Vec<ShardId> = shards.clone();
        crowded
            .retain(|shard| self.crowding(*shard, &without(shards, *shard)) > Crowding::default());
        crowded.sort_by_key(|shard| Reverse(self.load(*shard)));
        crowded.into_iter().find_map(|from| {
            let others = without(shards, from);
            let before = self.crowding(from, &others);
            let is_better = |to: &ShardId| {
                !shards.contains(to)
                    && self.has_known_place_like(*to, from)
                    && self.crowding(*to, &others) < before
                    && (assignment.tier != Tier::Dedicated
                        || !self.is_last_common_of_zone(*to, from))
            };
            let candidates: Vec<ShardId> = self.common().filter(is_better).collect();
            if candidates.is_empty() {
                return None;
            }
            let bound = LOAD_BOUND * self.mean_load() + 1.0;
            let to = candidates.into_iter().min_by_key(|to| {
                let is_full = self.load(*to) as f64 > bound;
                (
                    self.crowding(*to, &others),
                    is_full,
                    Reverse(weight(tenant, *to)),
                )
            })?;
            let tenant = tenant.clone();
            Some(TenantMove { tenant, from, to })
        })
    }

    /// Whether the zone and the node of `shard` are known wherever those of `other` are. An unknown
    /// place counts as uncrowded, so a move there would only seem to help.
    fn has_known_place_like(&self, shard: ShardId, other: ShardId) -> bool {
        [&self.zones, &self.nodes]
            .iter()
            .all(|places| places.contains_key(&shard) || !places.contains_key(&other))
    }

    /// Whether the common shards would lose a zone if they gave this shard for the `replacement`.
    fn is_last_common_of_zone(&self, shard: ShardId, replacement: ShardId) -> bool {
        let others = self.common().filter(|other| *other != shard);
        let others: Vec<ShardId> = others.chain([replacement]).collect();
        self.zones.contains_key(&shard) && self.crowding(shard, &others).in_zone == 0
    }
}

/// Returns whether the place is new.
fn set(places: &mut BTreeMap<ShardId, String>, shard: ShardId, place: &str) -> bool {
    let is_new = places.get(&shard).is_none_or(|known| known != place);
    if is_new {
        places.insert(shard, place.to_owned());
    }
    is_new
}

fn without(shards: &[ShardId], shard: ShardId) -> Vec<ShardId> {
    let others = shards.iter().filter(|other| **other != shard);
    others.copied().collect()
}
