//! Reads the allocations from the committed facts.

use std::collections::BTreeMap;

use api::{GatewayKey, TenantId};
use api_snapshot::config::GatewaySpec;
use api_snapshot::tenancy::{TenantFact, Tier};
use api_snapshot::{EntrySet, Fact, FactKey, decode};

use super::Allocator;
use super::allocation::Allocation;
use crate::assignments::Assignments;

impl Allocator {
    /// Replaces all allocations by the committed ones. `spec_of` returns the committed entry of a Gateway. The caller must release the
    /// Gateways that it does not plan again.
    pub fn restore(
        &mut self,
        facts: &EntrySet,
        spec_of: impl Fn(&GatewayKey) -> Option<GatewaySpec>,
    ) {
        let mut assignments = Assignments::new(
            self.assignments.usable().clone(),
            self.assignments.shards_per_gateway(),
        );
        let mut all: BTreeMap<GatewayKey, Allocation> = BTreeMap::new();
        let mut retired_ports = super::RetiredPorts::default();
        let mut tenants: Vec<(TenantId, Box<TenantFact>)> = Vec::new();
        for (key, value) in facts.iter() {
            // After a rollback to this version, there can be facts of kinds that it does not know.
            let Ok(
                key @ (FactKey::Placement(_)
                | FactKey::Binding(..)
                | FactKey::Tenant(_)
                | FactKey::RetiredPort(..)
                | FactKey::Pool),
            ) = decode("fact key", key)
            else {
                continue;
            };
            // The next plan replaces a damaged one.
            let Ok(fact) = decode("fact", value) else {
                continue;
            };
            match (key, fact) {
                (FactKey::Placement(gateway), Fact::Placement(placement)) => {
                    let allocation = all.entry(gateway).or_default();
                    allocation.shards = placement.shards;
                    allocation.joining = placement.joining;
                    allocation.leaving = placement.leaving;
                    allocation.address = placement.address;
                }
                (FactKey::Binding(gateway, port), Fact::Binding(binding)) => {
                    all.entry(gateway)
                        .or_default()
                        .bindings
                        .insert(port, binding);
                }
                (FactKey::Tenant(tenant), Fact::Tenant(fact)) => tenants.push((tenant, fact)),
                (FactKey::RetiredPort(port, shard), Fact::RetiredPort(owner)) => {
                    retired_ports.insert((port, shard), owner);
                }
                (_, Fact::Pool(pool)) => {
                    assignments = Assignments::new(
                        pool.usable.into_iter().collect(),
                        pool.shards_per_gateway as usize,
                    );
                }
                _ => {}
            }
        }
        *self = Self {
            retired_ports,
            assignments,
            // The two sizes have no effect, because `assignments` replaces them.
            ..Self::new(1, 1, self.address_mode)
        };
        for (tenant, fact) in tenants {
            self.assignments.restore(&tenant, fact.tier, &fact.shards);
        }
        for (gateway, mut allocation) in all {
            let (tenant, sharing) = match spec_of(&gateway) {
                Some(spec) => (spec.tenant, spec.sharing),
                None => (TenantId::Namespace(gateway.namespace.to_string()), None),
            };
            self.assignments.add_gateway(&tenant, sharing.is_some());
            // Earlier versions committed no facts for tenants.
            let shards = allocation.joining.iter().chain(&allocation.shards);
            let shards: Vec<_> = shards
                .copied()
                .take(self.assignments.shards_per_gateway())
                .collect();
            self.assignments.restore(&tenant, Tier::Shuffle, &shards);
            (allocation.tenant, allocation.sharing) = (Some(tenant), sharing);
            if let Some(address) = allocation.address {
                self.occupancy.reserve_address(address, &gateway);
            }
            self.occupancy.reserve(&gateway, &allocation);
            self.allocations.insert(gateway, allocation);
        }
        self.assignments
            .assign_all(&self.assignments.common().collect());
    }
}
