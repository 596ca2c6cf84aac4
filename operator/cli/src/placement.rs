//! `placement`: the shards of tenants and Gateways.

use anyhow::{Context, ensure};
use api_admin::installation::{GatewayPlacement, Placement, PoolSize, TenantPlacement};
use serde_json::json;

use crate::client::{Client, with_query};
use crate::output::Output;
use crate::shards::connected;
use crate::table::{or_none, render};
use crate::terminal::line;

/// The placement with the Gateways that a name selects, and perhaps others; and the size of the pool, which only the leader has.
pub(crate) async fn read(
    client: &Client,
    name: Option<&str>,
) -> anyhow::Result<(Placement, PoolSize)> {
    let placement: Placement = client.json(&rows_of("/api/v1/placement", name)).await?;
    let pool = placement.pool.clone();
    let pool =
        pool.context("this replica of the operator does not lead yet; see `shardway status`")?;
    Ok((placement, pool))
}

/// All tenants, or the Gateways that a name selects.
pub(crate) async fn placement(
    client: &Client,
    name: Option<&str>,
    output: Output,
) -> anyhow::Result<String> {
    let (placement, pool) = read(client, name).await?;
    let reports: Vec<serde_json::Value> = client.json("/api/v1/shards").await?;
    let silent = reports
        .iter()
        .take(pool.shards as usize)
        .filter(|report| connected(report) != "yes");
    let silent = silent.map(|report| {
        let shard = report["shard"].as_u64().unwrap_or_default() as u32;
        format!(
            "shard-{shard} does not report; it has {} Gateways",
            placement.gateways_on(shard)
        )
    });
    let problems = Vec::from_iter(pool.shortage.clone().into_iter().chain(silent));

    let selected = placement
        .gateways
        .iter()
        .filter(|of| name.is_some_and(|name| is_named(name, &of.name, &of.tenant)));
    let selected = Vec::from_iter(selected);
    ensure!(
        name.is_none() || !selected.is_empty(),
        "{} is neither a served Gateway (NAMESPACE/NAME) nor a tenant with one; `shardway placement` lists the tenants",
        name.unwrap_or_default()
    );
    let is_shown = |tenant: &&TenantPlacement| {
        name.is_none() || selected.iter().any(|gateway| gateway.tenant == tenant.id)
    };
    let owners = Vec::from_iter(placement.tenants.iter().filter(is_shown));
    let mut value =
        json!({"pool": pool, "usable": placement.usable, "problems": problems, "tenants": owners});
    if name.is_some() {
        value["gateways"] = json!(selected);
    }
    output.render(&value, || {
        let mut head = format!(
            "pool: {} shards, load {}% ({})\n",
            pool.shards, pool.load_percent, pool.reason
        );
        head.extend(problems.iter().map(|problem| line("problem:", problem)));
        let tables = [head, tenants(&owners)]
            .into_iter()
            .chain(name.map(|_| gateways(&selected)));
        Vec::from_iter(tables).join("\n")
    })
}

/// A path with the query for the Gateways that a name selects, or for no Gateways.
pub(crate) fn rows_of(path: &str, name: Option<&str>) -> String {
    with_query(
        path,
        [name.map_or(("gateways", "false"), |name| ("of", name))],
    )
}

/// Whether a name is that of a Gateway, or that of its tenant with or without the prefix.
pub(crate) fn is_named(name: &str, gateway: &str, tenant: &str) -> bool {
    [gateway, tenant].contains(&name) || tenant.split_once('/').is_some_and(|(_, own)| own == name)
}

fn tenants(tenants: &[&TenantPlacement]) -> String {
    let rows = tenants.iter().map(|tenant| {
        vec![
            tenant.id.clone(),
            tenant.tier.clone(),
            tenant.gateways.to_string(),
            shard_list(&tenant.shards),
            format!("{} fully, {} partly", tenant.all_shards, tenant.some_shards),
        ]
    });
    render(
        &[
            "TENANT",
            "TIER",
            "GATEWAYS",
            "SHARDS",
            "TENANTS IN ITS BLAST RADIUS",
        ],
        &Vec::from_iter(rows),
    )
}

fn gateways(gateways: &[&GatewayPlacement]) -> String {
    let rows = gateways.iter().map(|gateway| {
        vec![
            gateway.name.clone(),
            shard_list(&gateway.shards),
            shard_list(&gateway.joining),
            shard_list(&gateway.leaving),
        ]
    });
    render(
        &["GATEWAY", "SHARDS", "JOINING", "LEAVING"],
        &Vec::from_iter(rows),
    )
}

/// Numbers of shards as a cell of a table.
pub(crate) fn shard_list<T: ToString>(shards: impl IntoIterator<Item = T>) -> String {
    let numbers: Vec<String> = shards.into_iter().map(|shard| shard.to_string()).collect();
    or_none(numbers.join(","))
}
