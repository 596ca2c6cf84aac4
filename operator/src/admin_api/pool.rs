//! The shards with their load, for the console. It needs no inspection, so it also works while the pipeline waits.

use std::collections::BTreeMap;

use api::Kind;
use api_admin::{Pool, ShardRow, ShardState};
use operator_distribute::ShardView;

use super::AdminApi;
use super::placement::pool_size;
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
        let overview = self.overview.read();
        // Shards above the size are being removed.
        let size = overview.pool.as_ref().map_or(0, |pool| pool.shards);
        let leaving = views.range(size..).filter(|(_, view)| view.connected);
        let shards = (0..size)
            .chain(leaving.map(|(shard, _)| *shard))
            .map(|shard| ShardRow {
                drained: overview.drained.contains(&shard),
                gateways: counts
                    .get(&api::ShardId(shard))
                    .copied()
                    .unwrap_or_default(),
                ..row(shard, views.get(&shard))
            });
        let key = overview.pool_key.as_ref();
        Pool {
            object: key.map(|key| (&Kind::ShardPool.object(&key.namespace, &key.name)).into()),
            size: overview.pool.clone().map(pool_size),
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
