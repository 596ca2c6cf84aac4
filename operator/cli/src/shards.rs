//! `shards`: the shards of all pools.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use futures::future::join_all;
use serde_json::Value;

use crate::client::Client;
use crate::objects::plain;
use crate::output::Output;
use crate::table::{or_none, render};

pub(crate) async fn shards(client: &Client, output: Output) -> anyhow::Result<String> {
    let reports = reports(client).await?;
    output.render(&reports, || table(&reports))
}

/// The newest report of each shard.
pub(crate) async fn reports(client: &Client) -> anyhow::Result<Vec<Value>> {
    let mut reports: Vec<Value> = client.json("/api/v1/shards").await?;
    // Only the leader has the load of all shards. This replica can be a follower, and others can be unavailable.
    let others = client.others().await?.iter();
    let more = join_all(others.map(|other| other.json::<Vec<Value>>("/api/v1/shards"))).await;
    reports.extend(more.into_iter().flatten().flatten());
    Ok(best_of_each(reports))
}

/// `yes`, `no`, or `silent` for a shard with a connection but without recent reports.
pub(crate) fn connected(shard: &Value) -> &'static str {
    match (shard["connected"] == true, shard["silent"] == true) {
        (true, false) => "yes",
        (true, true) => "silent",
        (false, _) => "no",
    }
}

/// The cells with the pool and the zone. An older operator reports no pool.
pub(crate) fn pool_and_zone(shard: &Value) -> [String; 2] {
    let zone = shard["zone"].as_str().or(shard["usage"]["zone"].as_str());
    [shard["pool"].as_str(), zone].map(|cell| or_none(cell.unwrap_or_default().to_owned()))
}

pub(crate) fn table(shards: &[Value]) -> String {
    let rows: Vec<Vec<String>> = shards
        .iter()
        .map(|shard| {
            let [pool, zone] = pool_and_zone(shard);
            vec![
                format!("shard-{}", shard["shard"]),
                connected(shard).into(),
                plain(&shard["gateways"]),
                plain(&shard["connections"]),
                plain(&shard["requestsInFlight"]),
                plain(&shard["requestsTotal"]),
                shard["rssBytes"]
                    .as_f64()
                    .map(|bytes| format!("{:.1} MiB", bytes / 1_048_576.0))
                    .unwrap_or_default(),
                plain(&shard["admin"]),
                pool,
                zone,
            ]
        })
        .collect();
    render(
        &[
            "SHARD",
            "CONNECTED",
            "GATEWAYS",
            "CONNECTIONS",
            "IN-FLIGHT",
            "REQUESTS",
            "MEMORY",
            "ADMIN",
            "POOL",
            "ZONE",
        ],
        &rows,
    )
}

/// For each shard, prefers the report of the replica that it is connected to.
fn best_of_each(reports: Vec<Value>) -> Vec<Value> {
    let mut best: BTreeMap<u64, Value> = BTreeMap::new();
    let is_first_hand = |shard: &Value| {
        let has_admin = shard["admin"]
            .as_str()
            .is_some_and(|admin| !admin.is_empty());
        shard["connected"] == true && has_admin && shard["silent"] != true
    };
    for shard in reports {
        let number = shard["shard"].as_u64().unwrap_or_default();
        match best.entry(number) {
            Entry::Vacant(entry) => {
                entry.insert(shard);
            }
            Entry::Occupied(mut entry) => {
                if is_first_hand(&shard) && !is_first_hand(entry.get()) {
                    let earlier = entry.insert(shard);
                    // Only the leader knows the pools, and its report comes first.
                    for field in ["pool", "zone", "expected"] {
                        if let Some(value) = earlier.get(field) {
                            entry.get_mut()[field] = value.clone();
                        }
                    }
                }
            }
        }
    }
    best.into_values().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_report_of_the_connected_replica_is_preferred() {
        let report = |shard: u64, connected: bool, admin: &str, requests: u64| json!({"shard": shard, "connected": connected, "admin": admin, "requestsTotal": requests});
        let of_leader = [report(0, true, "", 0), report(1, true, "1", 7)];
        let of_other = [
            report(0, true, "0", 5),
            report(1, false, "1", 3),
            report(2, false, "", 0),
        ];
        let best = best_of_each(of_leader.into_iter().chain(of_other).collect());
        let requests: Vec<u64> = best
            .iter()
            .filter_map(|s| s["requestsTotal"].as_u64())
            .collect();
        assert_eq!(requests, [5, 7, 0]);
    }

    #[test]
    fn the_report_of_a_follower_gets_the_pool_from_the_leader() {
        let of_leader = json!({"shard": 1000, "connected": true, "pool": "internal", "zone": "a"});
        let of_follower = json!({"shard": 1000, "connected": true, "admin": "10.0.0.1:7002"});
        let best = best_of_each(vec![of_leader, of_follower]);
        assert_eq!(best[0]["admin"], "10.0.0.1:7002");
        assert_eq!(pool_and_zone(&best[0]), ["internal", "a"]);
    }
}
