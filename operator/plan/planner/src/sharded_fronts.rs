//! Switches the shared addresses of a pool between their two layouts, and plans the fact of each
//! sharded front.
//!
//! The fact makes the shards pass connections on. So it is committed before the first member leaves
//! a shard of the front, and removed after the last one has returned to all of them.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey, PoolNumber, ShardId};
use api_snapshot::directory::ShardedFront;
use api_snapshot::policy_facts::{GatewaySecret, Peers};
use api_snapshot::tenancy::Sharing;
use api_snapshot::{Fact, FactKey, Level, RoutingSnapshot};
use operator_scaling::ShardReports;
use operator_versions::committed_fact;

use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// Why `sharedAddress.sharded` of a pool has no effect, if so.
    pub fn unapplied_sharding(&self, number: PoolNumber) -> Option<String> {
        let is_unapplied =
            self.wants_sharding(number)? && self.index().level() < Level::SHARDED_FRONTS;
        is_unapplied.then(|| {
            format!(
                "spec.sharedAddress.sharded needs format level {}, so the Gateways on a shared \
                 address run on all common shards; `shardway status` says why the level is not raised",
                Level::SHARDED_FRONTS
            )
        })
    }

    /// A pool with sharded fronts, if these need more than this format level. After the field is
    /// removed, that lasts until all members have moved.
    pub fn sharded_pool_above(&self, level: Level) -> Option<ObjectKey> {
        if level >= Level::SHARDED_FRONTS {
            return None;
        }
        let mut pools = self.pools().map(|(number, _)| number);
        let wanting = pools.find(|number| self.wants_sharding(*number) == Some(true));
        let number = wanting.or_else(|| {
            let front = self.sharded_fronts.first()?;
            Some(self.allocator.pool_of(front).unwrap_or_default())
        })?;
        let namespace = self.translation().settings().platform_namespace();
        let key = self.pool_key(number);
        let namespace = key.as_ref().map_or(namespace, |key| &key.namespace);
        Some(Kind::ShardPool.object(namespace, &self.pool_name(number)))
    }

    /// Whether a Gateway is a member that runs on the shards of its tenant. It has no ports, so only
    /// these shards can tell where it is served.
    pub fn is_sharded_member(&self, gateway: &GatewayKey) -> bool {
        let sharing = self.translation().sharing(gateway);
        (gateway.is_part() || sharing.and_then(Sharing::front).is_some())
            && self.allocator.is_sharded(gateway)
    }

    /// Whether a member of a sharded front has a shard whose address is not committed.
    pub fn lacks_peers(&self, committed: &RoutingSnapshot, gateway: &GatewayKey) -> bool {
        if !self.is_sharded_member(gateway) {
            return false;
        }
        let peers = committed_peers(committed);
        let shards = self.allocator.shards(gateway).unwrap_or_default();
        shards.iter().any(|shard| !peers.contains(shard))
    }

    /// Plans the addresses of the shards before the next [`Planner::plan_pool`] does.
    pub fn plan_peers(&self, committed: &RoutingSnapshot, reports: &ShardReports) -> Plan {
        let mut plan = Plan::default();
        self.put_peers(committed, reports, &mut plan);
        plan
    }

    /// Gives each pool the layout that its ShardPool asks for. Cost: O(pools × classes), and
    /// O(tenants) for a change.
    pub(crate) fn sync_sharding(&mut self, committed: &RoutingSnapshot) {
        let is_possible = committed.level() >= Level::SHARDED_FRONTS && self.secret_seed.is_some();
        for (number, pool) in &self.pools.open {
            let Some(is_wanted) = self.wants_sharding(*number) else {
                continue;
            };
            let assignments = self.allocator.pool_or_insert(*number);
            let is_sharded = is_wanted && is_possible;
            if let Some(sizing) = pool.sizing()
                && is_sharded
                && !assignments.is_sharded()
            {
                assignments.widen_members(sizing.target(), sizing.shards_per_gateway_max as usize);
            }
            assignments.set_sharded(is_sharded);
        }
    }

    /// Plans the missing facts of sharded fronts. A committed secret never changes. Cost: O(fronts).
    pub(crate) fn put_sharded_fronts(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        let fronts = self.allocator.fronts();
        let sharded = fronts.filter(|front| self.allocator.is_sharded(front));
        self.sharded_fronts.extend(sharded.cloned());
        let Some(seed) = &self.secret_seed else {
            return;
        };
        for front in &self.sharded_fronts {
            let key = FactKey::ShardedFront(front.clone());
            if committed_fact(committed, &key).is_none() && self.passes_on(front) {
                // Derived twice, because shards without the front get this secret, and must not
                // learn the one of the front's own logins.
                let secret = GatewaySecret::derive(&GatewaySecret::derive(&seed.0, front).0, front);
                plan.put(
                    committed,
                    &key,
                    &Fact::ShardedFront(ShardedFront {
                        secret,
                        out_of_service: Vec::new(),
                    }),
                );
            }
        }
    }

    /// Sets the shards to which sharded fronts must not pass connections on.
    pub fn set_out_of_service(&mut self, shards: BTreeSet<ShardId>) {
        self.out_of_service = Some(shards);
    }

    /// Plans the shards that the directory of each front omits. Cost: O(fronts).
    pub(crate) fn put_out_of_service(&self, committed: &RoutingSnapshot, plan: &mut Plan) {
        let Some(shards) = &self.out_of_service else {
            return;
        };
        for front in &self.sharded_fronts {
            let key = FactKey::ShardedFront(front.clone());
            if let Some(Fact::ShardedFront(mut fact)) = committed_fact(committed, &key) {
                let pool = self.allocator.pool_of(front).unwrap_or_default();
                fact.out_of_service = shards.range(pool.range()).copied().collect();
                plan.put(committed, &key, &Fact::ShardedFront(fact));
            }
        }
    }

    /// Releases the facts of the fronts that no longer pass connections on. Call it each second.
    /// Cost: O(fronts), and O(members) of a front whose members are returning to all its shards.
    pub(crate) fn release_sharded_fronts(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        let fronts = self.sharded_fronts.iter();
        let unneeded: Vec<GatewayKey> = fronts
            .filter(|front| !self.passes_on(front))
            .cloned()
            .collect();
        for front in unneeded {
            let key = FactKey::ShardedFront(front.clone());
            if committed_fact(committed, &key).is_some() {
                plan.unreferenced.insert(key);
            } else {
                self.sharded_fronts.remove(&front);
            }
        }
    }

    /// Whether a front that has or had a fact still needs it.
    pub(crate) fn passes_on(&self, front: &GatewayKey) -> bool {
        let is_sharded =
            self.allocator.is_sharded(front) && self.allocator.fronts().any(|other| other == front);
        is_sharded
            || !self.allocator.has_gathered_members(front)
            || self.allocator.shards(front).is_some() && self.has_parts_at(front)
    }

    /// Whether the shards of a front have what they need to pass clients on.
    pub(crate) fn can_pass_on(&self, committed: &RoutingSnapshot, front: &GatewayKey) -> bool {
        committed_fact(committed, &FactKey::ShardedFront(front.clone())).is_some()
            && !committed_peers(committed).is_empty()
    }

    /// Tells the moves which shards can be reached by the others.
    pub(crate) fn read_peers(&mut self, committed: &RoutingSnapshot) {
        if self.sharded_fronts.is_empty() || self.moves.counts() == (0, 0) {
            return;
        }
        self.moves.set_peers(committed_peers(committed));
    }

    /// Takes over the sharded fronts. Call it after the allocator and the pools are restored.
    pub(crate) fn restore_sharded_fronts(&mut self, committed: &RoutingSnapshot) {
        self.sharded_fronts = committed.sharded_fronts().collect();
        self.out_of_service = None;
        // This layout stays while the ShardPool is unknown.
        for front in &self.sharded_fronts {
            if let Some(number) = self.allocator.pool_of(front) {
                self.allocator.pool_or_insert(number).set_sharded(true);
            }
        }
        if committed.level() >= Level::SHARDED_FRONTS {
            // An exported backup has the placements of members, but no secrets.
            let fronts = self.allocator.fronts();
            let incomplete = fronts.filter(|front| self.allocator.lacks_members(front));
            self.sharded_fronts.extend(incomplete.cloned());
        }
        self.sync_sharding(committed);
    }

    /// `sharedAddress.sharded` of a pool; `None` while its ShardPool is unknown.
    pub(crate) fn wants_sharding(&self, number: PoolNumber) -> Option<bool> {
        let pool = self.pool(number)?;
        if pool.name.is_some() {
            return Some(pool.object.as_ref()?.has_sharded_fronts());
        }
        match self.pool_key(number) {
            Some(key) => Some(self.index().pool(&key)?.has_sharded_fronts()),
            // A folder needs no ShardPool, but it can be in a file that cannot be read.
            None => (!self.versions.kept().keeps_entries()).then_some(false),
        }
    }
}

/// The shards whose addresses are committed.
fn committed_peers(committed: &RoutingSnapshot) -> BTreeSet<ShardId> {
    match committed_fact(committed, &FactKey::Peers) {
        Some(Fact::Peers(Peers(peers))) => peers.into_iter().map(|(shard, _)| shard).collect(),
        _ => BTreeSet::new(),
    }
}
