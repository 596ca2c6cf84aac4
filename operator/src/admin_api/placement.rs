//! The shards of tenants and Gateways, for `shardway placement`, `drain` and `rebalance`.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ShardId, TenantId};
use api_admin::installation::{
    self, GatewayPlacement, Move, PoolSize, ShardCount, TenantPlacement,
};
use api_snapshot::facts::Placement;
use api_snapshot::{Fact, FactKey};
use operator_planner::{committed_fact, committed_gateway};

use super::AdminApi;
use super::parameters::Rows;

impl AdminApi {
    /// The pool, and the requested tenants and Gateways. Cost: O(Gateways).
    pub(super) fn placement(&self, rows: &Rows) -> installation::Placement {
        let (pool, assignments) = {
            let overview = self.overview.read();
            (overview.pool.clone(), overview.assignments.clone())
        };
        let mut gateways = self.placed_gateways();
        let counts = count_by_shard(&gateways).into_iter();
        let counts = Vec::from_iter(counts.map(|(shard, gateways)| ShardCount {
            shard: shard.0,
            gateways,
        }));
        gateways.retain(|(gateway, tenant, _)| rows.includes(gateway, tenant));
        let owners = BTreeSet::from_iter(gateways.iter().map(|(_, tenant, _)| tenant));
        let gateways = gateways.iter().filter(|_| rows.has_gateways);
        let gateways = gateways.map(|(gateway, tenant, placement)| GatewayPlacement {
            name: gateway.to_string(),
            tenant: tenant.to_string(),
            shards: numbers(&placement.shards),
            joining: numbers(&placement.joining),
            leaving: numbers(&placement.leaving),
        });
        let radii = assignments.blast_radii();
        let tenants = assignments.tenants().iter();
        let tenants = tenants.filter(|(tenant, _)| !rows.is_limited() || owners.contains(tenant));
        let tenants = tenants.map(|(tenant, assignment)| {
            let radius = radii.get(tenant).copied().unwrap_or_default();
            TenantPlacement {
                id: tenant.to_string(),
                tier: format!("{:?}", assignment.tier),
                gateways: assignment.gateways as usize,
                shards: numbers(&assignments.serving(assignment)),
                all_shards: radius.all_shards,
                some_shards: radius.some_shards,
            }
        });
        installation::Placement {
            pool: pool.map(pool_size),
            usable: numbers(assignments.usable()),
            tenants: tenants.collect(),
            gateways: gateways.collect(),
            gateways_by_shard: Some(counts),
        }
    }

    /// Includes the Gateways that join or leave a shard. Cost: O(Gateways).
    pub(super) fn gateways_by_shard(&self) -> BTreeMap<ShardId, usize> {
        count_by_shard(&self.placed_gateways())
    }

    fn placed_gateways(&self) -> Vec<(GatewayKey, TenantId, Placement)> {
        let snapshot = self.state.snapshot_copy();
        let gateways = snapshot.gateways().filter_map(|(gateway, _)| {
            let spec = committed_gateway(&snapshot, gateway)?;
            let Fact::Placement(placement) =
                committed_fact(&snapshot, &FactKey::Placement(gateway.clone()))?
            else {
                return None;
            };
            Some((gateway.clone(), spec.tenant, placement))
        });
        gateways.collect()
    }

    /// The moves that a rebalance would cause now. Changes nothing.
    pub(super) fn rebalance(&self) -> Vec<Move> {
        let mut assignments = (*self.overview.read().assignments).clone();
        let moves = assignments.rebalance().into_iter().map(|step| {
            let assignment = assignments.tenants().get(&step.tenant);
            Move {
                tenant: step.tenant.to_string(),
                gateways: assignment.map(|of| (of.gateways - of.sharing_gateways) as usize),
                from: step.from.0,
                to: step.to.0,
            }
        });
        moves.collect()
    }
}

pub(super) fn pool_size(size: api_pool::PoolSize) -> PoolSize {
    PoolSize {
        shards: size.shards,
        load_percent: size.load_percent,
        reason: size.reason,
        shortage: size.shortage,
    }
}

fn count_by_shard(gateways: &[(GatewayKey, TenantId, Placement)]) -> BTreeMap<ShardId, usize> {
    let mut counts = BTreeMap::new();
    for (_, _, of) in gateways {
        let shards = of.shards.iter().chain(&of.joining).chain(&of.leaving);
        for shard in BTreeSet::from_iter(shards) {
            *counts.entry(*shard).or_default() += 1;
        }
    }
    counts
}

fn numbers<'s>(shards: impl IntoIterator<Item = &'s ShardId>) -> Vec<u32> {
    shards.into_iter().map(|shard| shard.0).collect()
}
