//! The controllers of Kubernetes that give the additional pools their pods.

use std::io;

use api::ShardId;
use serde_json::json;

use crate::api_server::{ApiServer, key};
use crate::operator::NAMESPACE;
use crate::world::{POOLS, SHARDS_PER_POOL, World, pool_at};

/// Deletes the objects of deleted pools, and runs the pods that each StatefulSet asks for.
pub(crate) fn reconcile(world: &mut World) -> io::Result<()> {
    let mut api = world.api.lock();
    for (place, shard) in world.shards.iter_mut().enumerate().skip(SHARDS_PER_POOL) {
        let (pool, position) = (pool_at(place), (place % SHARDS_PER_POOL) as u64);
        if position == 0 {
            collect_garbage(&mut api, pool);
        }
        let set = api.get(&key(
            "statefulsets",
            NAMESPACE,
            &api_pool::shards_name(pool),
        ));
        let wanted = set.and_then(|set| {
            let first = set["spec"]["ordinals"]["start"].as_u64()?;
            (position < set["spec"]["replicas"].as_u64()?)
                .then_some(ShardId((first + position) as u32))
        });
        if wanted == shard.id() {
            continue;
        }
        tracing::warn!(place, before = ?shard.id(), ?wanted, "POD");
        if let Some(id) = shard.id() {
            api.delete(&key("pods", NAMESPACE, &api_pool::shard_name(pool, id.0)));
        }
        shard.replace_pod(wanted);
        if let Some(id) = wanted {
            put_pod(&mut api, place, id);
            shard.start()?;
        }
    }
    Ok(())
}

/// Writes the ready pod of the shard at a place of [`World::shards`].
pub(crate) fn put_pod(api: &mut ApiServer, place: usize, id: ShardId) {
    let pool = pool_at(place);
    let name = api_pool::shard_name(pool, id.0);
    let container = json!({
        "name": "shard", "image": "shard", "imageID": "", "ready": true, "restartCount": 0,
        "state": {"running": {}},
    });
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"namespace": NAMESPACE, "name": name, "labels": {"shardway.dev/pool": pool}},
        "status": {
            "podIPs": [{"ip": format!("10.0.1.{place}")}],
            "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [container],
        },
    });
    if pool != POOLS[0] {
        pod["metadata"]["labels"]["shardway.dev/main-pool"] = json!(POOLS[0]);
    }
    api.put(key("pods", NAMESPACE, &name), pod);
}

fn collect_garbage(api: &mut ApiServer, pool: &str) {
    for plural in ["statefulsets", "services"] {
        let owned = key(plural, NAMESPACE, &api_pool::shards_name(pool));
        let owner = api
            .get(&owned)
            .and_then(|object| object["metadata"]["ownerReferences"][0].get("uid"));
        let existing = api
            .get(&key("shardpools", NAMESPACE, pool))
            .map(|pool| &pool["metadata"]["uid"]);
        if owner.is_some() && owner != existing {
            api.delete(&owned);
        }
    }
}
