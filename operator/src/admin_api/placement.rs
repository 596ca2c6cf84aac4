//! The shards of tenants and Gateways, for `shardway placement`, `drain` and `rebalance`.

use api_snapshot::{Fact, FactKey};
use operator_planner::{committed_fact, committed_spec};
use serde_json::{Value, json};

use super::AdminApi;

impl AdminApi {
    /// The pool, each tenant, and each Gateway. Cost: O(Gateways).
    pub(super) fn placement(&self) -> Value {
        let (pool, assignments) = {
            let overview = self.overview.read();
            (overview.pool.clone(), overview.assignments.clone())
        };
        let radii = assignments.blast_radii();
        let tenants = assignments.tenants().iter().map(|(tenant, assignment)| {
            let radius = radii.get(tenant).copied().unwrap_or_default();
            json!({
                "tenant": tenant.to_string(),
                "tier": assignment.tier,
                "gateways": assignment.gateways,
                "shards": assignments.serving(assignment),
                "allShards": radius.all_shards,
                "someShards": radius.some_shards,
            })
        });
        json!({
            "pool": pool.map(|pool| json!({"shards": pool.shards, "loadPercent": pool.load_percent, "reason": pool.reason, "shortage": pool.shortage})),
            "usable": assignments.usable(),
            "tenants": Vec::from_iter(tenants),
            "gateways": self.placed_gateways(),
        })
    }

    fn placed_gateways(&self) -> Vec<Value> {
        let snapshot = self.state.snapshot.read();
        let gateways = snapshot.gateways().filter_map(|(gateway, _)| {
            let spec = committed_spec(&snapshot, gateway)?;
            let Fact::Placement(placement) =
                committed_fact(&snapshot, &FactKey::Placement(gateway.clone()))?
            else {
                return None;
            };
            Some(json!({
                "gateway": gateway.to_string(),
                "tenant": spec.tenant.to_string(),
                "shards": placement.shards,
                "joining": placement.joining,
                "leaving": placement.leaving,
            }))
        });
        gateways.collect()
    }

    /// The moves that a rebalance would cause now. Changes nothing.
    pub(super) fn rebalance(&self) -> Vec<Value> {
        let mut assignments = (*self.overview.read().assignments).clone();
        let moves = assignments.rebalance().into_iter().map(|step| {
            let gateways = assignments.tenants().get(&step.tenant).map(|of| of.gateways - of.sharing_gateways);
            json!({"tenant": step.tenant.to_string(), "gateways": gateways, "from": step.from, "to": step.to})
        });
        moves.collect()
    }
}
