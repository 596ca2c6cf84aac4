//! Adoption: a Gateway without an active revision keeps the shards, addresses and ports at which it is already served.
//!
//! That happens after the operator has lost its state, or a part of it. Adoption only writes facts, as if an earlier leader had committed
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use api::target_port::TargetPort;
use api::{GatewayKey, PoolName, PoolNumber, PortKey, Revision, ShardId, TenantId};
use api_snapshot::facts::{Binding, Placement, PortOwner};
use api_snapshot::tenancy::{PoolFact, TenantFact};
use api_snapshot::{Fact, FactKey, RoutingSnapshot, view};
use operator_placement::AddressRequest;
use operator_translate::TenantSettings;

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;
use operator_versions::committed_fact;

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

/// What only one Gateway can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Address(IpAddr),
    PublicPort(IpAddr, PortKey),
    TargetPort(ShardId, u16),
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

    /// Plans the facts for Gateways that are served at these locations. An active Gateway that still exists keeps what it has; others lose what
    /// an adopted one needs. The translation must be complete. Call [`Planner::restore`] after the commit. Cost: O(facts).
    pub fn adopt(
        &mut self,
        committed: &RoutingSnapshot,
        locations: BTreeMap<GatewayKey, Location>,
    ) -> Plan {
        let mut allocations = allocations(committed);
        let holds = |key: &GatewayKey| {
            is_active(committed, key) && self.versions.translation().gateway_status(key).is_some()
        };
        let active = allocations.iter().filter(|(key, _)| holds(key));
        let mut taken = BTreeSet::from_iter(active.flat_map(|(_, of)| claims(of)));
        let (mut plan, mut adopted) = (Plan::default(), BTreeSet::new());
        let mut tenants: BTreeMap<TenantId, BTreeMap<PoolNumber, Vec<ShardId>>> = BTreeMap::new();
        let mut used_shards = BTreeSet::new();
        for (gateway, mut location) in locations {
            // A tenant can write slices, and must not reach another pool with them.
            let pool = self
                .translation()
                .pool(&gateway)
                .and_then(|name| match name {
                    PoolName::Main => Some(PoolNumber::MAIN),
                    PoolName::Additional(name) => Some(committed.additional_pool(name)?.number),
                });
            location.shards.retain(|shard| Some(shard.pool()) == pool);
            if is_active(committed, &gateway)
                || location.shards.is_empty()
                || self
                    .versions
                    .translation()
                    .gateway_status(&gateway)
                    .is_none()
            {
                continue;
            }
            let allocation = self.allocation_at(&gateway, location, allocations.get(&gateway));
            if claims(&allocation).any(|claim| taken.contains(&claim)) {
                continue;
            }
            taken.extend(claims(&allocation));
            used_shards.extend(allocation.0.shards.iter().copied());
            let tenant = self.versions.translation().tenant(&gateway);
            if self.translation().sharing(&gateway).is_none() || self.is_sharded_member(&gateway) {
                let pools = tenants.entry(tenant).or_default();
                pools
                    .entry(pool.unwrap_or_default())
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
        plan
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
        let (Some(highest), Some(sizing)) = (used.last(), self.sizing()) else {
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
