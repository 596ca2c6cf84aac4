//! `drain` and `rebalance`. Both change a ShardPool, so RBAC and the audit log apply, and a new leader continues the moves.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use api::{PoolNumber, ShardId};
use api_admin::installation::{Move, Placement, PoolPlacement};
use serde_json::{Value, json};

use crate::client::Client;
use crate::cluster::Pods;
use crate::consent::{Consent, Reach};
use crate::objects::list;
use crate::output::Output;
use crate::placement;
use crate::table::{or_none, render};

const POLL_EVERY: Duration = Duration::from_millis(500);

/// The number at the end of a shard's name.
pub(crate) fn shard_number(name: &str) -> Result<u32, &'static str> {
    let number = name
        .rsplit_once("shard-")
        .map_or(name, |(_, number)| number);
    number
        .parse()
        .map_err(|_| "use a number from `shardway shards`, for example 2 or shard-2")
}

/// Adds a shard to `spec.drainedShards`, and waits until it has no Gateway.
pub(crate) async fn drain(
    client: &Client,
    consent: &Consent,
    shard: u32,
    timeout: Duration,
    output: Output,
) -> anyhow::Result<String> {
    let placement = placement::read(client, None).await?;
    if placement::pool_of(&placement, shard).is_none() {
        let listed: Vec<Value> = client.json("/api/v1/shards").await?;
        ensure!(
            listed.iter().all(|report| report["shard"] != shard),
            "shard {shard} needs no drain, because its pool is deleted and has no Gateways; stop it if it still runs"
        );
    }
    let pool = pool_of(&placement, shard)?;
    let shards = placement::shards_of(pool);
    ensure!(
        shards.contains(&shard),
        "shard {shard} does not exist; the {} has {} shards",
        placement::title(&placement, pool),
        shards.len()
    );
    ensure!(
        placement
            .usable
            .iter()
            .any(|other| *other != shard && ShardId(*other).pool() == ShardId(shard).pool()),
        "no other shard can serve the Gateways of shard {shard}; add a shard first"
    );
    let pool = additional_name(pool);
    let pods = pods(client, pool, &format!("add {shard} to spec.drainedShards")).await?;
    let subject = format!(
        "moving the {} Gateways of shard-{shard} to the other shards",
        placement.gateways_on(shard)
    );
    consent.confirm(Reach::AllTenants(&subject)).await?;
    pods.change_pool(pool, |spec| {
        let mut drained: Vec<u64> = drained_except(spec, shard).into_iter().collect();
        drained.push(shard.into());
        json!({"drainedShards": drained})
    })
    .await?;
    let begun = Instant::now();
    loop {
        let left = placement::read(client, None).await?.gateways_on(shard);
        if left == 0 {
            let moved = placement.gateways_on(shard);
            let fields = json!({"shard": shard, "drained": true, "movedGateways": moved});
            return output.render(&fields, || format!(
                "shard-{shard} is drained: {moved} Gateways have moved. `shardway drain {shard} --undo` uses it again\n"
            ));
        }
        if begun.elapsed() > timeout {
            bail!(
                "shard-{shard} still serves {left} Gateways; the drain continues; see `shardway placement`"
            );
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Removes a shard from `spec.drainedShards`.
pub(crate) async fn undo_drain(
    client: &Client,
    consent: &Consent,
    shard: u32,
    output: Output,
) -> anyhow::Result<String> {
    // The main pool needs no leader for this.
    let name = if ShardId(shard).pool() == PoolNumber::MAIN {
        None
    } else {
        let placement = placement::read(client, None).await?;
        Some(pool_of(&placement, shard)?.name.clone())
    };
    let pool = name.as_deref();
    let pods = pods(
        client,
        pool,
        &format!("remove {shard} from spec.drainedShards"),
    )
    .await?;
    consent.confirm(Reach::Selected).await?;
    pods.change_pool(
        pool,
        |spec| json!({"drainedShards": drained_except(spec, shard)}),
    )
    .await?;
    let fields = json!({"shard": shard, "drained": false, "movedGateways": 0});
    output.render(&fields, || {
        format!("shard-{shard} can serve Gateways again\n")
    })
}

/// Shows the moves of a rebalance, and starts it unless this is a dry run. `only` names a pool.
pub(crate) async fn rebalance(
    client: &Client,
    consent: &Consent,
    only: Option<&str>,
    is_dry_run: bool,
    output: Output,
) -> anyhow::Result<String> {
    let mut pools = placement::read(client, None).await?.pools;
    let mut moves: Vec<Move> = client.json("/api/v1/rebalance").await?;
    if let Some(only) = only {
        ensure!(
            pools.iter().any(|pool| pool.name == only),
            "the operator reports no pool {only}; omit --pool, or use a name from `shardway shards`"
        );
        moves.retain(|step| step.pool == only);
    }
    pools.retain(|pool| moves.iter().any(|step| step.pool == pool.name));
    let fields = json!({"moves": moves, "started": !is_dry_run && !moves.is_empty()});
    if moves.is_empty() {
        return output.render(&fields, || {
            "the shards are balanced; no tenant needs to move\n".to_owned()
        });
    }
    let rows = moves.iter().map(|step| {
        vec![
            step.tenant.clone(),
            step.gateways.unwrap_or_default().to_string(),
            format!("shard-{}", step.from),
            format!("shard-{}", step.to),
            or_none(step.pool.clone()),
        ]
    });
    let table = render(
        &["TENANT", "GATEWAYS", "FROM", "TO", "POOL"],
        &rows.collect::<Vec<_>>(),
    );
    if is_dry_run {
        return output.render(&fields, || format!("{table}\ndry run: nothing has moved\n"));
    }
    let first = pools.first().and_then(additional_name);
    let pods = pods(client, first, "change the number in spec.rebalance").await?;
    let subject = format!(
        "the rebalance (moves: {}; --dry-run lists them)",
        moves.len()
    );
    consent.confirm(Reach::AllTenants(&subject)).await?;
    for pool in &pools {
        pods.change_pool(
            additional_name(pool),
            |spec| json!({"rebalance": spec["rebalance"].as_i64().unwrap_or(0).wrapping_add(1)}),
        )
        .await?;
    }
    output.render(&fields, || {
        format!(
            "{table}\nthe rebalance has started; `shardway placement TENANT` shows its progress\n"
        )
    })
}

fn pool_of(placement: &Placement, shard: u32) -> anyhow::Result<&PoolPlacement> {
    placement::pool_of(placement, shard).with_context(|| {
        format!("shard {shard} does not exist; `shardway shards` lists the shards")
    })
}

/// `None` for the main pool.
fn additional_name(pool: &PoolPlacement) -> Option<&str> {
    (ShardId(pool.first_shard).pool() != PoolNumber::MAIN).then_some(&pool.name)
}

/// The operator reads only the position of a number in its pool, so 1002 and 2 are the same shard.
fn drained_except(spec: &Value, shard: u32) -> BTreeSet<u64> {
    let position = u64::from(ShardId(shard).position());
    list(&spec["drainedShards"])
        .filter_map(Value::as_u64)
        .filter(|other| other % u64::from(PoolNumber::SHARDS_MAX) != position)
        .collect()
}

/// The installation in a cluster. Without one, the error contains the edit that has the same effect.
async fn pods(client: &Client, pool: Option<&str>, edit: &str) -> anyhow::Result<Arc<Pods>> {
    let cluster = client.cluster().with_context(|| {
        let manifest = pool.map_or_else(
            || "a manifest of a ShardPool whose spec.shards is the number of running shards".to_owned(),
            |name| format!("the manifest of ShardPool {name}"),
        );
        format!("this command needs a cluster; with a folder, {edit} in {manifest} (see docs/tenants.md)")
    })?;
    cluster.operator().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_removed_under_its_number_and_under_its_position() {
        let spec = json!({"drainedShards": [1, 2, 1002, 1003]});
        assert_eq!(drained_except(&spec, 1002), [1, 1003].into());
    }
}
