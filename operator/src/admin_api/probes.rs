//! Liveness and readiness of this replica, and the state of the shards.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::ShardId;
use api_telemetry::admin::Reply;
use api_wire::STALE_AFTER;
use http::StatusCode;
use operator_pipeline::{PoolOverview, handover};
use serde_json::{Value, json};

use super::AdminApi;

/// A round of Raft's thread that takes longer counts as a hang. The lease has ended long before.
const HANGS_AFTER: Duration = Duration::from_secs(30);
/// A shard reports each second.
const SILENT_AFTER: Duration = Duration::from_secs(3);

impl AdminApi {
    pub(super) fn alive(&self) -> Reply {
        let waited = self.node.since_last_round();
        if let Some(stuck) = api_progress::verdict() {
            Reply::text(StatusCode::SERVICE_UNAVAILABLE, format!("{stuck}\n"))
        } else if self.node.has_stopped() {
            Reply::text(StatusCode::SERVICE_UNAVAILABLE, "the raft log has failed\n")
        } else if waited > HANGS_AFTER {
            Reply::text(
                StatusCode::SERVICE_UNAVAILABLE,
                format!(
                    "the raft thread has hung for {} s; check the volume\n",
                    waited.as_secs()
                ),
            )
        } else {
            Reply::text(StatusCode::OK, "ok\n")
        }
    }

    pub(super) fn ready(&self) -> Reply {
        if let Some(stuck) = api_progress::verdict() {
            return Reply::text(StatusCode::SERVICE_UNAVAILABLE, format!("{stuck}\n"));
        }
        // A follower serves shards too. Without a leader, this replica may be cut off from the others.
        if self.node.leadership().borrow().leader.is_none() {
            return Reply::text(StatusCode::SERVICE_UNAVAILABLE, "no leader\n");
        }
        if self.node.state_age().is_none_or(|age| age > STALE_AFTER) {
            return Reply::text(
                StatusCode::SERVICE_UNAVAILABLE,
                "the state of this replica is stale; check its volume and its network\n",
            );
        }
        // Otherwise an update or an eviction could take the next replica, and with it the majority.
        if ["learner", "non-member"].contains(&self.node.status().role) {
            return Reply::text(
                StatusCode::SERVICE_UNAVAILABLE,
                "this replica is joining its group\n",
            );
        }
        let overview = self.overview.read();
        match handover::problem(&overview, self.health.as_deref()) {
            None => Reply::text(StatusCode::OK, "ready\n"),
            // It still serves shards, which must find a replica when the API server is down for all.
            Some(problem) if overview.has_read_objects => Reply::text(
                StatusCode::OK,
                format!("ready for shards, but changes are not read: {problem}\n"),
            ),
            // An update of the operator must not replace the next replica.
            Some(problem) => Reply::text(StatusCode::SERVICE_UNAVAILABLE, format!("{problem}\n")),
        }
    }

    /// The Raft role. A thread that hangs cannot report that it has lost the leadership.
    pub(super) fn role(&self) -> &'static str {
        match self.node.since_last_round() > STALE_AFTER {
            true => "stalled",
            false => self.node.status().role,
        }
    }

    /// A line for each shard of a pool that does not report. Only the leader knows them.
    pub(super) fn shard_problems(&self) -> Vec<String> {
        let shards = self.shards().into_iter();
        // After the shards, so that each expected one is in these pools.
        let pools = self.pools();
        let is_starting = |shard: &Value| {
            let shard = serde_json::from_value::<u32>(shard["shard"].clone());
            shard.is_ok_and(|shard| pools.iter().any(|pool| pool.is_starting(ShardId(shard))))
        };
        let shards = shards.filter(|shard| shard["expected"] == true && !is_starting(shard));
        let missing = shards.filter(|shard| shard["connected"] == false || shard["silent"] == true);
        missing
            .map(|shard| {
                let number = &shard["shard"];
                match shard["stuckThread"].as_str() {
                    Some(thread) => format!("shard-{number} does not report: its thread {thread} is stuck, and it has not restarted yet"),
                    None => format!("shard-{number} does not report; if it runs, it serves old routes"),
                }
            })
            .collect()
    }

    /// The shards that have connected and, on the leader, those that should have.
    pub(super) fn shards(&self) -> Vec<Value> {
        let pools = self.pools();
        let expected: BTreeSet<ShardId> = pools.iter().flat_map(PoolOverview::shards).collect();
        let absent = |shard: &ShardId| (*shard, json!({"shard": shard, "connected": false}));
        let mut shards: BTreeMap<ShardId, Value> = expected.iter().map(absent).collect();
        for view in self.distributor.shards() {
            let mut shard = json!(view);
            shard["silent"] = json!(is_silent(&view));
            shards.insert(view.shard, shard);
        }
        for (shard, row) in &mut shards {
            if let Some(pool) = pools.iter().find(|pool| pool.number == shard.pool()) {
                row["pool"] = json!(pool.name);
                row["zone"] = json!(pool.assignments.zone(*shard));
                row["expected"] = json!(expected.contains(shard));
            }
        }
        shards.into_values().collect()
    }
}

pub(super) fn is_silent(shard: &operator_distribute::ShardView) -> bool {
    shard
        .reported_at
        .is_some_and(|at| at.elapsed() > SILENT_AFTER)
}
