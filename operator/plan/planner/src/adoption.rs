//! Adoption: a Gateway without an active revision keeps the shards, addresses and ports at which it is already served.
//!
//! That happens after the operator has lost its state, or a part of it. Adoption only writes facts, as if an earlier leader had committed
//! them.
//!
//! A tenant can write EndpointSlices, so they must not take a Gateway to another pool than that of
//! its class. It stays in such a pool only on shards that have it already, and moves from there.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use api::target_port::TargetPort;
use api::{GatewayKey, PoolName, PoolNumber, PortKey, Revision, ShardId, TenantId};
use api_snapshot::facts::{Binding, Placement, PortOwner};
use api_snapshot::tenancy::{PoolFact, TenantFact};
use api_snapshot::{Fact, FactKey, RoutingSnapshot, view};
use operator_placement::AddressRequest;
use operator_translate::{ServedAs, TenantSettings};

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;
use operator_versions::{committed_fact, pool_names};

/// For each tenant and shard. A tenant can write slices, and must not exhaust the range with them.
const ORPHANS_MAX: usize = 1024;

/// Where a Gateway is served, according to its EndpointSlices or its shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Location {
    /// Its shards.
    pub shards: BTreeSet<ShardId>,
    /// Its ports.
    pub bindings: BTreeMap<PortKey, Binding>,
}

/// The shards that have each Gateway, according to their own hellos.
pub type Holders = BTreeMap<GatewayKey, BTreeSet<ShardId>>;

/// What only one Gateway can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Address(IpAddr),
    PublicPort(IpAddr, PortKey),
    TargetPort(ShardId, u16),
}

/// Where Gateways are served outside the pools of their classes.
struct OtherPools {
    /// The pool of each Gateway that has not reached that of its class.
    staying: BTreeMap<GatewayKey, PoolName>,
    /// The shards that each Gateway has outside its pool.
    leaving: BTreeMap<GatewayKey, Vec<ShardId>>,
}

/// A placement with its bindings.
type Allocation = (Placement, BTreeMap<PortKey, Binding>);

impl Planner {
    /// The Gateways that could be adopted, with their uids. Cost: O(Gateways).
    pub fn inactive_gateways(&self, committed: &RoutingSnapshot) -> Vec<(GatewayKey, String)> {
        let inactive = self
            .versions
            .index()
            .gateways()
            .filter(|(key, _)| !is_active(committed, key));
        inactive
            .map(|(key, of)| (key.clone(), of.meta.uid.clone()))
            .collect()
    }

    /// Whether shards serve a Gateway from an earlier history.
    pub fn is_adopted(&self, gateway: &GatewayKey) -> bool {
        self.adopted.contains(gateway)
    }

    /// The shards whose hellos [`Planner::adopt`] needs, because a location is outside the pool of
    /// its Gateway's class. The translation must be complete.
    pub fn shards_to_confirm(
        &self,
        committed: &RoutingSnapshot,
        locations: &BTreeMap<GatewayKey, Location>,
    ) -> BTreeSet<ShardId> {
        let disputed = locations.iter().filter(|(gateway, location)| {
            let pool = self.wanted_pool(committed, gateway);
            self.can_adopt(committed, gateway)
                && location
                    .shards
                    .iter()
                    .any(|shard| Some(shard.pool()) != pool)
        });
        disputed
            .flat_map(|(_, location)| &location.shards)
            .copied()
            .collect()
    }

    /// Plans the facts for Gateways that are served at these locations. An active Gateway that still exists keeps what it has; others lose what
    /// an adopted one needs. The translation must be complete. Call [`Planner::restore`] after the commit. Cost: O(facts).
    pub fn adopt(
        &mut self,
        committed: &RoutingSnapshot,
        mut locations: BTreeMap<GatewayKey, Location>,
        holders: &Holders,
    ) -> Plan {
        let mut allocations = allocations(committed);
        locations.retain(|gateway, _| self.can_adopt(committed, gateway));
        let OtherPools {
            mut staying,
            mut leaving,
        } = self.choose_pools(committed, &allocations, holders, &mut locations);
        self.add_members(committed, holders, &mut locations, &mut staying);
        let assumed = self.assume_staying(committed, &locations, staying);
        let holds = |key: &GatewayKey| is_active(committed, key) && self.is_planned(key);
        let active = allocations.iter().filter(|(key, _)| holds(key));
        let mut taken = BTreeSet::from_iter(active.flat_map(|(_, of)| claims(of)));
        let (mut plan, mut adopted) = (Plan::default(), BTreeSet::new());
        let mut tenants: BTreeMap<TenantId, BTreeMap<PoolNumber, Vec<ShardId>>> = BTreeMap::new();
        let mut used_shards = BTreeSet::new();
        for (gateway, location) in locations {
            let Some(pool) = location.shards.first().map(|shard| shard.pool()) else {
                continue;
            };
            // With a refused class, it may not be able to stay.
            if assumed.contains(&gateway) && self.translation().served_as(&gateway).is_none() {
                continue;
            }
            // Its move may have begun since the last call. Ending it would restart it for ever.
            let is_placed = |(placement, bindings): &Allocation| {
                let has_shard = |shard: &ShardId| {
                    placement.shards.contains(shard) || placement.leaving.contains(shard)
                };
                location.shards.iter().all(has_shard)
                    && (assumed.contains(&gateway) || location.bindings == *bindings)
            };
            if self.adopted.contains(&gateway) && allocations.get(&gateway).is_some_and(is_placed) {
                taken.extend(allocations.remove(&gateway).iter().flat_map(claims));
                continue;
            }
            let mut allocation = self.allocation_at(&gateway, location, allocations.get(&gateway));
            allocation.0.leaving = leaving.remove(&gateway).unwrap_or_default();
            if claims(&allocation).any(|claim| taken.contains(&claim)) {
                continue;
            }
            taken.extend(claims(&allocation));
            used_shards.extend(allocation.0.all_shards());
            let tenant = if gateway.is_part() {
                self.index().tenant_of(&gateway.namespace)
            } else {
                self.translation().tenant(&gateway)
            };
            if self.translation().sharing(&gateway).is_none() || self.is_sharded_member(&gateway) {
                let pools = tenants.entry(tenant).or_default();
                pools
                    .entry(pool)
                    .or_insert_with(|| allocation.0.shards.clone());
            }
            replace(
                committed,
                &gateway,
                allocations.remove(&gateway),
                Some(allocation),
                &mut plan,
            );
            adopted.insert(gateway);
        }
        for (gateway, allocation) in allocations {
            if !holds(&gateway) && claims(&allocation).any(|claim| taken.contains(&claim)) {
                // The shards of an active one must still take part in its removal.
                let shards = is_active(committed, &gateway).then(|| allocation.0.all_shards());
                let rest = shards.map(|shards| (Placement::new(shards, None), BTreeMap::new()));
                replace(committed, &gateway, Some(allocation), rest, &mut plan);
            }
        }
        for (tenant, pools) in tenants {
            self.adopt_tenant(committed, tenant, pools, &mut plan);
        }
        // The pods have told the shards of the other pools.
        used_shards.retain(|shard| shard.pool() == PoolNumber::MAIN);
        self.adopt_pool(committed, &used_shards, &mut plan);
        self.adopted.extend(adopted);
        if !assumed.is_subset(&self.adopted) {
            self.versions
                .assume_served(committed, &self.adopted, BTreeMap::new());
        }
        plan
    }

    fn can_adopt(&self, committed: &RoutingSnapshot, gateway: &GatewayKey) -> bool {
        !is_active(committed, gateway) && self.is_planned(gateway)
    }

    /// Whether a Gateway is translated, or a part is placed.
    fn is_planned(&self, gateway: &GatewayKey) -> bool {
        self.translation().gateway_status(gateway).is_some()
            || gateway.is_part() && self.allocator.shards(gateway).is_some()
    }

    /// `None` if the class of a Gateway is refused, or its pool has no number yet.
    fn wanted_pool(&self, committed: &RoutingSnapshot, gateway: &GatewayKey) -> Option<PoolNumber> {
        match self.translation().pool(&gateway.whole())? {
            PoolName::Main => Some(PoolNumber::MAIN),
            PoolName::Additional(name) => Some(committed.additional_pool(name)?.number),
        }
    }

    /// Reduces each location to the shards of one pool.
    fn choose_pools(
        &self,
        committed: &RoutingSnapshot,
        allocations: &BTreeMap<GatewayKey, Allocation>,
        holders: &Holders,
        locations: &mut BTreeMap<GatewayKey, Location>,
    ) -> OtherPools {
        let pools = pool_names(committed);
        let is_holder = |gateway: &GatewayKey, shard: &ShardId| {
            let placed = allocations.get(gateway);
            pools.contains_key(&shard.pool())
                && (holders
                    .get(gateway)
                    .is_some_and(|shards| shards.contains(shard))
                    || placed.is_some_and(|(placement, _)| placement.all_shards().contains(shard)))
        };
        let mut leaving = BTreeMap::new();
        let mut staying = BTreeMap::new();
        for (gateway, location) in locations {
            let wanted = self.wanted_pool(committed, gateway);
            let held = location
                .shards
                .iter()
                .copied()
                .filter(|shard| is_holder(gateway, shard));
            let held: Vec<ShardId> = held.collect();
            // A move that has reached the wanted pool continues there.
            let has_arrived = held.iter().any(|shard| Some(shard.pool()) == wanted);
            let pool = held
                .first()
                .filter(|_| !has_arrived)
                .map(|shard| shard.pool())
                .or(wanted);
            location.shards.retain(|shard| {
                Some(shard.pool()) == pool && (pool == wanted || held.contains(shard))
            });
            let others = held.into_iter().filter(|shard| Some(shard.pool()) != pool);
            leaving.insert(gateway.clone(), others.collect::<Vec<_>>());
            if let Some(pool) = pool.filter(|_| pool != wanted) {
                staying.insert(gateway.clone(), pools[&pool].clone());
            }
        }
        OtherPools { staying, leaving }
    }

    /// Lets the members of the `staying` fronts stay too. They have no ports, and so no location.
    fn add_members(
        &self,
        committed: &RoutingSnapshot,
        holders: &Holders,
        locations: &mut BTreeMap<GatewayKey, Location>,
        staying: &mut BTreeMap<GatewayKey, PoolName>,
    ) {
        let index = self.index();
        let members = holders.iter().filter_map(|(member, shards)| {
            let front = index.class(&index.gateway(member)?.class_name)?.front()?;
            let pool = staying.get(&front)?.clone();
            let range = locations.get(&front)?.shards.first()?.pool().range();
            let shards: BTreeSet<ShardId> = shards.range(range).copied().collect();
            let is_new = !locations.contains_key(member) && self.can_adopt(committed, member);
            (is_new && !shards.is_empty()).then(|| (member.clone(), shards, pool))
        });
        for (member, shards, pool) in members.collect::<Vec<_>>() {
            let bindings = BTreeMap::new();
            locations.insert(member.clone(), Location { shards, bindings });
            staying.insert(member, pool);
        }
    }

    /// Translates these Gateways as ones that are served in these pools, and returns them.
    fn assume_staying(
        &mut self,
        committed: &RoutingSnapshot,
        locations: &BTreeMap<GatewayKey, Location>,
        staying: BTreeMap<GatewayKey, PoolName>,
    ) -> BTreeSet<GatewayKey> {
        let keys: BTreeSet<GatewayKey> = staying.keys().cloned().collect();
        if keys.is_empty() {
            return keys;
        }
        let new = staying.into_iter().filter_map(|(key, pool)| {
            let has_ports = !locations.get(&key)?.bindings.is_empty();
            let served =
                ServedAs::adopted(self.index(), self.index().gateway(&key)?, pool, has_ports);
            Some((key, served))
        });
        let new = new.collect();
        self.versions.assume_served(committed, &self.adopted, new);
        keys
    }

    /// Retires the ports that the slices of deleted Gateways still list, and that the state has forgotten. Otherwise, their clients could
    /// reach another tenant. Call [`Planner::restore`] after the commit.
    pub fn retire_orphans(&self, committed: &RoutingSnapshot, mut listed: Vec<TargetPort>) -> Plan {
        let mut plan = Plan::default();
        listed.retain(|of| self.versions.index().gateway(&of.gateway).is_none());
        if listed.is_empty() {
            return plan;
        }
        let mut taken = BTreeSet::from_iter(allocations(committed).values().flat_map(claims));
        let mut counts = BTreeMap::<_, usize>::new();
        for TargetPort {
            port,
            shard,
            gateway,
        } in listed
        {
            let (key, tenant) = (
                FactKey::RetiredPort(port, shard),
                self.versions.index().tenant_of(&gateway.namespace),
            );
            let count = counts.entry((tenant.clone(), shard)).or_default();
            *count += 1;
            if *count <= ORPHANS_MAX
                && taken.insert(Claim::TargetPort(shard, port))
                && committed_fact(committed, &key).is_none()
            {
                plan.put(
                    committed,
                    &key,
                    &Fact::RetiredPort(PortOwner { gateway, tenant }),
                );
            }
        }
        plan
    }

    fn allocation_at(
        &self,
        gateway: &GatewayKey,
        location: Location,
        committed: Option<&Allocation>,
    ) -> Allocation {
        // A shard that is starting is missing from the location.
        let shards = committed.map(|(placement, _)| &placement.shards);
        let shards =
            shards.filter(|shards| location.shards.iter().all(|shard| shards.contains(shard)));
        let shards = shards
            .cloned()
            .unwrap_or_else(|| Vec::from_iter(location.shards));
        let request = delta::placement_request(
            self.versions.index(),
            self.versions.translation(),
            gateway,
            None,
            &[],
        );
        let mut addresses = location
            .bindings
            .values()
            .flat_map(|binding| &binding.addresses);
        let is_assigned = request.address == AddressRequest::Any;
        let address = addresses.next().copied().filter(|_| is_assigned);
        (Placement::new(shards, address), location.bindings)
    }

    /// Otherwise, the Gateways would move to the shards that the tenant's name selects.
    fn adopt_tenant(
        &self,
        committed: &RoutingSnapshot,
        tenant: TenantId,
        pools: BTreeMap<PoolNumber, Vec<ShardId>>,
        plan: &mut Plan,
    ) {
        let tier = TenantSettings::of(self.versions.index(), &tenant).tier();
        let key = FactKey::Tenant(tenant);
        let mut fact = match committed_fact(committed, &key) {
            Some(Fact::Tenant(fact)) => fact,
            _ => Box::new(TenantFact {
                tier,
                ..TenantFact::default()
            }),
        };
        fact.shards
            .retain(|shard| !pools.contains_key(&shard.pool()));
        fact.shards.extend(pools.into_values().flatten());
        fact.shards.sort_unstable();
        plan.put(committed, &key, &Fact::Tenant(fact));
    }

    /// An autoscaled pool can be larger than its spec.
    fn adopt_pool(&self, committed: &RoutingSnapshot, used: &BTreeSet<ShardId>, plan: &mut Plan) {
        let (Some(highest), Some(sizing)) = (used.last(), self.main_sizing()) else {
            return;
        };
        let mut pool = match committed_fact(committed, &FactKey::Pool) {
            Some(Fact::Pool(pool)) => pool,
            _ => PoolFact {
                size: sizing.shards,
                usable: Vec::from_iter(
                    (0..sizing.shards)
                        .filter(|shard| !sizing.drained.contains(shard))
                        .map(ShardId),
                ),
                rebalance: sizing.rebalance,
                shards_per_gateway: sizing.shards_per_gateway,
            },
        };
        pool.size = pool.size.max(highest.0 + 1);
        pool.usable = Vec::from_iter(used | &BTreeSet::from_iter(pool.usable));
        plan.put(committed, &FactKey::Pool, &Fact::Pool(pool));
    }
}

fn is_active(committed: &RoutingSnapshot, gateway: &GatewayKey) -> bool {
    committed
        .gateway(gateway)
        .is_some_and(|chain| chain.active() != Revision(0))
}

fn allocations(committed: &RoutingSnapshot) -> BTreeMap<GatewayKey, Allocation> {
    let mut all: BTreeMap<GatewayKey, Allocation> = BTreeMap::new();
    let empty = || (Placement::new(Vec::new(), None), BTreeMap::new());
    for fact in view::facts(committed.facts()) {
        match fact {
            (FactKey::Placement(gateway), Fact::Placement(placement)) => {
                all.entry(gateway).or_insert_with(empty).0 = placement;
            }
            (FactKey::Binding(gateway, port), Fact::Binding(binding)) => {
                all.entry(gateway)
                    .or_insert_with(empty)
                    .1
                    .insert(port, binding);
            }
            _ => {}
        }
    }
    all
}

fn claims((placement, bindings): &Allocation) -> impl Iterator<Item = Claim> + use<> {
    let mut claims = Vec::from_iter(placement.address.map(Claim::Address));
    for (port, binding) in bindings {
        let public = PortKey {
            port: binding.public_port,
            ..*port
        };
        claims.extend(
            binding
                .addresses
                .iter()
                .map(|address| Claim::PublicPort(*address, public)),
        );
        let shards = placement.all_shards().into_iter();
        claims.extend(shards.map(|shard| Claim::TargetPort(shard, binding.target_port)));
    }
    claims.into_iter()
}

/// Replaces the facts of a Gateway's allocation.
fn replace(
    committed: &RoutingSnapshot,
    gateway: &GatewayKey,
    old: Option<Allocation>,
    new: Option<Allocation>,
    plan: &mut Plan,
) {
    let facts = |allocation: Option<Allocation>| {
        let mut facts = BTreeMap::new();
        if let Some((placement, bindings)) = allocation {
            facts.insert(
                FactKey::Placement(gateway.clone()),
                Fact::Placement(placement),
            );
            for (port, binding) in bindings {
                facts.insert(
                    FactKey::Binding(gateway.clone(), port),
                    Fact::Binding(binding),
                );
            }
        }
        facts
    };
    let new = facts(new);
    for key in facts(old).keys().filter(|key| !new.contains_key(key)) {
        delta::remove_fact(committed, &mut plan.delta.facts, key);
    }
    for (key, fact) in &new {
        plan.put(committed, key, fact);
    }
}
