//! `placement`: the shards of tenants and Gateways.

use std::fmt::Write as _;

use anyhow::{Context, bail};
use serde::Deserialize;

use crate::client::Client;
use crate::shards::connected;
use crate::table::{or_none, render};

/// The response of `/api/v1/placement`.
#[derive(Debug, Deserialize)]
pub(crate) struct Placement {
    /// `None` on a replica that does not lead.
    pool: Option<Pool>,
    /// Shards that can get Gateways.
    pub(crate) usable: Vec<u32>,
    tenants: Vec<Tenant>,
    gateways: Vec<Gateway>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Pool {
    pub(crate) shards: u32,
    load_percent: u32,
    reason: String,
    shortage: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Tenant {
    #[serde(rename = "tenant")]
    id: String,
    tier: String,
    gateways: usize,
    shards: Vec<u32>,
    all_shards: usize,
    some_shards: usize,
}

#[derive(Debug, Deserialize)]
struct Gateway {
    #[serde(rename = "gateway")]
    name: String,
    tenant: String,
    shards: Vec<u32>,
    joining: Vec<u32>,
    leaving: Vec<u32>,
}

impl Placement {
    pub(crate) async fn read(client: &Client) -> anyhow::Result<Self> {
        client.json("/api/v1/placement").await
    }

    pub(crate) fn pool(&self) -> anyhow::Result<&Pool> {
        self.pool
            .as_ref()
            .context("this replica of the operator does not lead yet; see `shardway status`")
    }

    /// The number of Gateways on a shard, including those that join or leave it.
    pub(crate) fn gateways_on(&self, shard: u32) -> usize {
        let is_on_shard = |gateway: &&Gateway| {
            [&gateway.shards, &gateway.joining, &gateway.leaving]
                .iter()
                .any(|shards| shards.contains(&shard))
        };
        self.gateways.iter().filter(is_on_shard).count()
    }
}

/// All tenants, or the Gateways that a name selects.
pub(crate) async fn placement(client: &Client, name: Option<&str>) -> anyhow::Result<String> {
    let mut placement = Placement::read(client).await?;
    let pool = placement.pool()?;
    let mut out = format!(
        "pool: {} shards, load {}% ({})\n",
        pool.shards, pool.load_percent, pool.reason
    );
    if let Some(shortage) = &pool.shortage {
        let _ = writeln!(out, "problem: {shortage}");
    }
    let reports: Vec<serde_json::Value> = client.json("/api/v1/shards").await?;
    for report in reports
        .iter()
        .take(pool.shards as usize)
        .filter(|report| connected(report) != "yes")
    {
        let shard = report["shard"].as_u64().unwrap_or_default() as u32;
        let _ = writeln!(
            out,
            "problem: shard-{shard} does not report; it has {} Gateways",
            placement.gateways_on(shard)
        );
    }
    let Some(name) = name else {
        return Ok(format!("{out}\n{}", tenants(&placement.tenants)));
    };
    let tenant_ids = [
        name.to_owned(),
        format!("tenant/{name}"),
        format!("namespace/{name}"),
    ];
    let selected = &mut placement.gateways;
    selected.retain(|gateway| gateway.name == name || tenant_ids.contains(&gateway.tenant));
    if selected.is_empty() {
        bail!(
            "{name} is neither a served Gateway (NAMESPACE/NAME) nor a tenant with one; `shardway placement` lists the tenants"
        );
    }
    placement
        .tenants
        .retain(|tenant| selected.iter().any(|gateway| gateway.tenant == tenant.id));
    Ok(format!(
        "{out}\n{}\n{}",
        tenants(&placement.tenants),
        gateways(selected)
    ))
}

fn tenants(tenants: &[Tenant]) -> String {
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

fn gateways(gateways: &[Gateway]) -> String {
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
