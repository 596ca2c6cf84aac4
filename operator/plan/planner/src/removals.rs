//! Removals of Gateways that no shard will confirm.
//!
//! A rollout waits for the first shard that connects. In a pool whose pods do not start, a deleted
//! Gateway would keep its shards forever, and with them the pool.

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Fact, FactKey, RoutingSnapshot};
use operator_versions::committed_fact;

/// Returns the committed removals that can be activated at once. `may_serve` must be true for a
/// shard that is only silent. Cost: O(Gateways).
pub fn removals_without_shards(
    committed: &RoutingSnapshot,
    may_serve: impl Fn(ShardId) -> bool,
) -> Vec<(GatewayKey, Revision)> {
    let has_no_shard = |gateway: &GatewayKey| {
        matches!(
            committed_fact(committed, &FactKey::Placement(gateway.clone())),
            Some(Fact::Placement(placement)) if !placement.all_shards().into_iter().any(&may_serve)
        )
    };
    committed
        .gateways()
        .filter(|(_, chain)| chain.removed_at_tip() && chain.tip() != chain.active())
        .filter(|(gateway, _)| has_no_shard(gateway))
        .map(|(gateway, chain)| (gateway.clone(), chain.tip()))
        .collect()
}
