//! The pools: their numbers, their settings and their facts (`operator/design/0040-pools.md`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::{GatewayKey, Kind, Name, ObjectKey, PoolKey, PoolName, PoolNumber, Revision, ShardId};
use api_pool::rollback::RolloutMode;
use api_pool::{DEFAULT_POOL, ShardPoolSpec, Sizing};
use api_snapshot::tenancy::{AdditionalPool, PoolFact};
use api_snapshot::{Fact, FactKey, Level, RoutingSnapshot};
use operator_objects::spec::ShardPool;
use operator_scaling::{PoolScaler, ShardReports};
use operator_translate::additional_pools;
use operator_versions::committed_fact;

use crate::plan::Plan;
use crate::planner::Planner;
use crate::pool::{Pool, Pools};

impl Planner {
    /// All pools, the main one first.
    pub fn pools(&self) -> impl Iterator<Item = (PoolNumber, &Pool)> {
        self.pools.open.iter().map(|(number, pool)| (*number, pool))
    }

    /// One pool.
    pub fn pool(&self, number: PoolNumber) -> Option<&Pool> {
        self.pools.open.get(&number)
    }

    /// The settings of the main pool, once they are known.
    pub fn main_sizing(&self) -> Option<&Sizing> {
        self.pool(PoolNumber::MAIN)?.sizing()
    }

    /// The shards that all pools must have.
    pub fn expected_shards(&self) -> impl Iterator<Item = ShardId> {
        let pools = self.pools();
        pools.flat_map(|(number, pool)| number.shards(pool.size().map_or(0, |size| size.shards)))
    }

    /// Sets the settings of the main pool. They take effect with the next [`Planner::plan_pool`].
    pub fn set_main_sizing(&mut self, sizing: Sizing) {
        self.versions.environment().set_rollout(sizing.rollout);
        self.set_sizing_of(PoolNumber::MAIN, sizing);
    }

    /// Sets the time that the load balancers of the main pool need to add or remove a target, if it states one.
    pub fn set_load_balancer_delay(&mut self, delay: Option<Duration>) {
        self.set_delay_of(PoolNumber::MAIN, delay);
    }

    /// Whether the spec of an additional pool has changed since the last call.
    pub fn take_pools_changed(&mut self) -> bool {
        std::mem::take(&mut self.pools.has_changed)
    }

    /// The ShardPool of a pool. A folder may have none for its main pool.
    pub fn pool_key(&self, number: PoolNumber) -> Option<PoolKey> {
        let settings = self.translation().settings();
        if let Some(name) = self.pool(number)?.name() {
            return Some(PoolKey::new(settings.platform_namespace(), name));
        }
        let of_folder = || self.main_pool_of_folder().map(key_of);
        settings.pool.clone().or_else(of_folder)
    }

    /// The name of a pool for users.
    pub fn pool_name(&self, number: PoolNumber) -> String {
        let key = self.pool_key(number);
        key.map_or_else(|| DEFAULT_POOL.to_owned(), |key| key.name.to_string())
    }

    /// Without a cluster: the ShardPool `default`, or else the oldest one that is no additional pool.
    /// So a further ShardPool does not take the place of the first one.
    pub fn main_pool_of_folder(&self) -> Option<&ShardPool> {
        let additional = additional_pools(self.index(), self.translation().settings());
        let additional: Vec<PoolKey> = additional.map(key_of).collect();
        let candidates = self
            .index()
            .pools()
            .map(AsRef::as_ref)
            .filter(|pool: &&ShardPool| {
                !additional.contains(&key_of(pool))
                    && !self.pools.numbers.contains_key(pool.meta.name.as_str())
            });
        candidates.min_by_key(|pool| (pool.meta.name != DEFAULT_POOL, pool.meta.created_at))
    }

    /// Whether a class names an additional pool that has no committed number.
    pub fn has_unnumbered_pool(&self, committed: &RoutingSnapshot) -> bool {
        let mut named = additional_pools(self.index(), self.translation().settings());
        named.any(|pool| committed.additional_pool(&pool.meta.name).is_none())
    }

    /// Plans the numbers of the pools that have pods, but no fact, because the operator has lost its
    /// state. `highest` is the highest shard of each. Call [`Planner::restore`] after the commit.
    pub fn adopt_pool_numbers(
        &self,
        committed: &RoutingSnapshot,
        highest: BTreeMap<Name, ShardId>,
    ) -> Plan {
        let mut plan = Plan::default();
        let known = committed.additional_pools();
        let mut taken: BTreeSet<PoolNumber> = known.iter().map(|(_, pool)| pool.number).collect();
        for (name, shard) in highest {
            let is_new =
                committed.level() >= Level::POOLS && committed.additional_pool(&name).is_none();
            if !is_new || !taken.insert(shard.pool()) {
                continue;
            }
            let spec = self.additional_object(&name).and_then(|pool| spec_of(pool));
            let size = shard.position() + 1;
            let state = PoolFact {
                size,
                usable: shard.pool().shards(size).collect(),
                rebalance: spec.as_ref().and_then(|spec| spec.rebalance),
                shards_per_gateway: spec.map_or(size, |spec| Sizing::of(&spec).shards_per_gateway),
            };
            put_additional(committed, name, shard.pool(), state, Vec::new(), &mut plan);
        }
        plan
    }

    /// An additional pool that needs more than this format level.
    pub(crate) fn pool_above(&self, level: Level) -> Option<ObjectKey> {
        if level >= Level::POOLS {
            return None;
        }
        let named = additional_pools(self.index(), self.translation().settings()).map(key_of);
        let open = self.pools().filter(|(_, pool)| pool.name.is_some());
        let key = named
            .chain(open.filter_map(|(number, _)| self.pool_key(number)))
            .next()?;
        Some(Kind::ShardPool.object(&key.namespace, &key.name))
    }

    /// The pool that a Gateway must be in; `None` if it must stay where it is.
    pub(crate) fn open_wanted_pool(&mut self, gateway: &GatewayKey) -> Option<PoolNumber> {
        match self.translation().pool(gateway)?.clone() {
            PoolName::Main => Some(PoolNumber::MAIN),
            PoolName::Additional(name) => Some(self.open_pool(&name)),
        }
    }

    /// Reads the ShardPools of the additional pools, and closes those that are gone and unused.
    /// Cost: O(pools × classes).
    pub(crate) fn sync_additional_pools(&mut self) {
        if self.index().level() < Level::POOLS {
            return;
        }
        let named = additional_pools(self.index(), self.translation().settings());
        let named = named.map(|pool| Name::from(pool.meta.name.as_str()));
        let open = self.pools().filter_map(|(_, pool)| pool.name.clone());
        let names: BTreeSet<Name> = named.chain(open).collect();
        for name in names {
            let number = self.open_pool(&name);
            let is_gone = self.additional_object(&name).is_none()
                && self
                    .allocator
                    .pool(number)
                    .is_none_or(|pool| pool.gateways() == 0)
                && !self.allocator.highest_shards().contains_key(&number);
            if is_gone {
                self.allocator.pool_or_insert(number).release_unused();
                let changed = self.allocator.pool_or_insert(number).take_changed();
                self.tenancy.left_closed_pools.extend(changed);
                self.allocator.remove_pool(number);
                self.pools.open.remove(&number);
                self.update_delays(number);
                self.pools.closed.push(name);
            }
        }
        self.sync_staged_tenants();
    }

    /// Gives up the Gateways that wait for the first shard of a deleted pool. A ShardPool that was
    /// deleted before it had its finalizer gets no pods. Cost: O(Gateways) while there is such a pool.
    pub(crate) fn abandon_unserved_gateways(
        &mut self,
        committed: &RoutingSnapshot,
        reports: &ShardReports,
    ) {
        // After a loss of the state, shards serve Gateways that have no active revision.
        let is_silent = |number: PoolNumber| reports.keys().all(|shard| shard.pool() != number);
        let is_deleted = |name: &Name| self.additional_object(name).is_none();
        let dead: Vec<PoolNumber> = self
            .pools()
            .filter(|(number, pool)| {
                pool.name.as_ref().is_some_and(is_deleted) && is_silent(*number)
            })
            .map(|(number, _)| number)
            .collect();
        if dead.is_empty() || !self.has_services {
            return;
        }
        for (gateway, chain) in committed.gateways() {
            let pool = self.allocator.pool_of(gateway);
            if chain.active() == Revision(0)
                && pool.is_some_and(|pool| dead.contains(&pool))
                && self.translation().stays_in_pool(gateway)
            {
                self.versions.environment().forget_served(gateway);
            }
        }
    }

    /// Cost: O(tenants in additional pools that stage their changes).
    fn sync_staged_tenants(&mut self) {
        let is_staged = |pool: &Pool| {
            let rollout = pool.sizing().map(|sizing| sizing.rollout);
            pool.name.is_some() && rollout == Some(RolloutMode::Staged)
        };
        let pools = self.pools.open.iter().filter(|(_, pool)| is_staged(pool));
        let pools = pools.filter_map(|(number, _)| self.allocator.pool(*number));
        let staged = self.versions.environment().staged_tenants();
        staged.retain(|tenant| {
            pools
                .clone()
                .any(|pool| pool.tenants().contains_key(tenant))
        });
        for tenant in pools.flat_map(|pool| pool.tenants().keys()) {
            if !staged.contains(tenant) {
                staged.insert(tenant.clone());
            }
        }
    }

    /// Plans the facts of all pools.
    pub(crate) fn put_pools(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        for name in std::mem::take(&mut self.pools.closed) {
            let number = self.pools.numbers[&name];
            if self.pool(number).is_none() {
                // A fact without usable shards marks a closed pool, and keeps its number reserved.
                put_additional(
                    committed,
                    name,
                    number,
                    PoolFact::default(),
                    Vec::new(),
                    plan,
                );
            }
        }
        for (number, pool) in self.pools() {
            let Some(assignments) = self.allocator.pool(number) else {
                continue;
            };
            let state = pool.scaler.fact(assignments);
            if let Some(name) = &pool.name {
                let dedicated = assignments.dedicated().iter().copied().collect();
                put_additional(committed, name.clone(), number, state, dedicated, plan);
            } else if pool.size().is_some() {
                plan.put(committed, &FactKey::Pool, &Fact::Pool(state));
            }
        }
    }

    /// Takes over the numbers and the sizes of the pools.
    pub(crate) fn restore_pools(&mut self, committed: &RoutingSnapshot) {
        let mut before = std::mem::take(&mut self.pools.open);
        let mut main = before.remove(&PoolNumber::MAIN).unwrap_or_default();
        main.scaler = match committed_fact(committed, &FactKey::Pool) {
            Some(Fact::Pool(state)) => PoolScaler::restored(PoolNumber::MAIN, &state),
            _ => PoolScaler::default(),
        };
        self.pools = Pools::new(None);
        self.pools.open.insert(PoolNumber::MAIN, main);
        for (name, AdditionalPool { number, state, .. }) in committed.additional_pools() {
            self.pools.numbers.insert(name.clone(), number);
            // The pool is closed; only its number stays.
            if state.usable.is_empty() {
                continue;
            }
            let known = before
                .remove(&number)
                .filter(|pool| pool.name.as_ref() == Some(&name));
            let pool = Pool {
                name: Some(name),
                scaler: PoolScaler::restored(number, &state),
                ..known.unwrap_or_default()
            };
            self.pools.open.insert(number, pool);
        }
    }

    /// Opens an additional pool, gives it a number if it has none, and reads its ShardPool. Returns
    /// the number.
    fn open_pool(&mut self, name: &Name) -> PoolNumber {
        let number = self.pools.numbers.get(name).copied().unwrap_or_else(|| {
            let highest = self.pools.numbers.values().max();
            PoolNumber(highest.map_or(1, |highest| highest.0 + 1))
        });
        self.pools.numbers.entry(name.clone()).or_insert(number);
        self.allocator.pool_or_insert(number);
        let object = self.additional_object(name).cloned();
        let pool = self.pools.open.entry(number).or_insert_with(|| Pool {
            name: Some(name.clone()),
            scaler: PoolScaler::new(number),
            ..Pool::default()
        });
        let is_new = |object: &Arc<ShardPool>| {
            pool.object
                .as_ref()
                .is_none_or(|known| !Arc::ptr_eq(known, object))
        };
        let Some(object) = object.filter(is_new) else {
            return number;
        };
        let spec = spec_of(&object);
        pool.object = Some(object);
        if let Some(spec) = spec {
            let (sizing, delay) = (Sizing::of(&spec), spec.load_balancer_delay());
            pool.spec = Some(spec);
            self.pools.has_changed = true;
            self.set_sizing_of(number, sizing);
            self.set_delay_of(number, delay);
        }
        number
    }

    fn additional_object(&self, name: &str) -> Option<&Arc<ShardPool>> {
        let namespace = self.translation().settings().platform_namespace();
        self.index().pool(&PoolKey::new(namespace, name))
    }

    fn set_sizing_of(&mut self, number: PoolNumber, sizing: Sizing) {
        let Some(pool) = self.pools.open.get_mut(&number) else {
            return;
        };
        // Without a committed size, the first Gateways must not wait for shards to report.
        if pool.size().is_none() {
            self.allocator
                .resize(number, sizing.shards, sizing.shards_per_gateway as usize);
        }
        pool.sizing = Some(sizing);
    }

    fn set_delay_of(&mut self, number: PoolNumber, delay: Option<Duration>) {
        if let Some(pool) = self.pools.open.get_mut(&number) {
            pool.load_balancer_delay = delay;
        }
        self.update_delays(number);
    }

    /// A move can concern two pools, so the longest delay applies to all moves.
    fn update_delays(&mut self, changed: PoolNumber) {
        // Without a cluster there are no load balancers, so additional pools change no delay.
        if self.translation().settings().pool.is_none() && changed != PoolNumber::MAIN {
            return;
        }
        let delays = self
            .pools
            .open
            .values()
            .map(|pool| pool.load_balancer_delay);
        let leave_after = delays
            .clone()
            .map(|delay| delay.unwrap_or(api_pool::LOAD_BALANCER_DELAY));
        self.moves.set_delays(
            leave_after.max().unwrap_or_default(),
            delays.max().flatten(),
        );
    }
}

fn put_additional(
    committed: &RoutingSnapshot,
    name: Name,
    number: PoolNumber,
    state: PoolFact,
    dedicated: Vec<ShardId>,
    plan: &mut Plan,
) {
    let pool = AdditionalPool {
        number,
        state,
        dedicated,
    };
    plan.put(
        committed,
        &FactKey::AdditionalPool(name),
        &Fact::AdditionalPool(pool),
    );
}

fn key_of(pool: &ShardPool) -> PoolKey {
    PoolKey::new(&pool.meta.namespace, &pool.meta.name)
}

fn spec_of(pool: &ShardPool) -> Option<ShardPoolSpec> {
    let spec = Some(&pool.spec).filter(|spec| !spec.is_null());
    serde_json::from_value(spec.cloned().unwrap_or_else(|| serde_json::json!({}))).ok()
}
