//! The shards with their load, for the console. It needs no inspection, so it also works while the pipeline waits.

use std::collections::{BTreeMap, BTreeSet};

use api::ShardId;
use api_admin::{Pool, ShardRow, ShardState};
use operator_distribute::ShardView;
use operator_pipeline::PoolOverview;

use super::AdminApi;
use super::placement::{pool_name, pool_row};
use super::probes::is_silent;

impl AdminApi {
    pub(super) fn pool(&self) -> Pool {
        let views = BTreeMap::from_iter(
            self.distributor
                .shards()
                .into_iter()
                .map(|view| (view.shard.0, view)),
        );
        let (counts, revision) = (
            self.gateways_by_shard(),
            self.state.snapshot.read().revision().0,
        );
        let pools = self.pools();
        // Shards above the size of their pool are being removed.
        let connected = views
            .values()
            .filter(|view| view.connected)
            .map(|view| view.shard);
        let shards: BTreeSet<ShardId> = pools
            .iter()
            .flat_map(PoolOverview::shards)
            .chain(connected)
            .collect();
        let shards = shards.into_iter().map(|shard| ShardRow {
            pool: pool_name(&pools, shard),
            drained: pools.iter().any(|pool| pool.drained.contains(&shard)),
            gateways: counts.get(&shard).copied().unwrap_or_default(),
            ..row(shard.0, views.get(&shard.0))
        });
        let rows: Vec<_> = pools.iter().map(pool_row).collect();
        Pool {
            object: rows.first().and_then(|main| main.object.clone()),
            size: rows.first().and_then(|main| main.size.clone()),
            pools: rows,
            revision,
            shards: shards.collect(),
            replicas: Vec::new(),
        }
    }
}

fn row(shard: u32, view: Option<&ShardView>) -> ShardRow {
    let load = view.map(|view| view.load.clone()).unwrap_or_default();
    let usage = &load.usage;
    ShardRow {
        shard,
        pool: String::new(),
        state: match view.filter(|view| view.connected) {
            Some(view) if is_silent(view) => ShardState::Silent,
            Some(_) => ShardState::Connected,
            None => ShardState::Disconnected,
        },
        drained: false,
        gateways: 0,
        revision: usage.revision.map(|revision| revision.0),
        version: load.version.clone(),
        zone: usage.zone.clone(),
        cpu_percent: (1000.0 * usage.part_of_capacity(usage.cpu_millis)).round() / 10.0,
        memory_bytes: load.rss_bytes,
        memory_percent: usage.memory_percent,
        connections: load.connections,
        requests_per_sec: usage
            .tenants
            .iter()
            .map(|tenant| u64::from(tenant.requests_per_sec))
            .sum(),
    }
}
