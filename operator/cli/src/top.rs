//! `top`: the load of shards and tenants in the last second.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::time::Duration;

use api_admin::installation::TenantPlacement;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{list, text};
use crate::placement::{self, shard_list};
use crate::shards::{connected, pool_and_zone};
use crate::table::render;

/// Shards report at this interval.
const REFRESH_EVERY: Duration = Duration::from_secs(1);

/// Returns the tables. In a terminal, it prints them until the user interrupts it.
pub(crate) async fn top(
    client: &Client,
    once: bool,
    tenants_max: usize,
    only: Option<&str>,
) -> anyhow::Result<String> {
    loop {
        let mut reports: Vec<Value> = client.json("/api/v1/shards").await?;
        let shards = shards(&reports);
        // The last report of another shard is not its current load.
        reports.retain(|report| connected(report) == "yes");
        // Only the leader has the placement, and the load is useful without it.
        let placement = placement::read(client, None).await.ok();
        let placed = placement.map_or(Vec::new(), |placement| placement.tenants);
        let tenants = tenants(&reports, &placed, tenants_max, only);
        let tables = format!("{shards}\n{tenants}");
        if once || !std::io::stdout().is_terminal() {
            return Ok(tables);
        }
        crate::terminal::clear();
        crate::terminal::print(&tables);
        tokio::time::sleep(REFRESH_EVERY).await;
    }
}

fn shards(reports: &[Value]) -> String {
    let rows = reports.iter().map(|report| {
        let mut row = vec![format!("shard-{}", report["shard"])];
        let usage = &report["usage"];
        let total = |field| sum(list(&usage["tenants"]), field).to_string();
        let without_load = |state| [state, "", "", "", ""].map(str::to_owned);
        row.extend(match connected(report) {
            "yes" => [
                format!("{}m/{}m", usage["cpuMillis"], usage["cpuMillisMax"]),
                total("requestsPerSec"),
                total("refusedPerSec"),
                report["connections"].to_string(),
                format!("{}Mi", report["rssBytes"].as_u64().unwrap_or(0) >> 20),
            ],
            "no" => without_load("disconnected"),
            other => without_load(other),
        });
        row.extend(pool_and_zone(report));
        row
    });
    render(
        &[
            "SHARD",
            "CPU",
            "REQUESTS/S",
            "REFUSED/S",
            "CONNECTIONS",
            "MEMORY",
            "POOL",
            "ZONE",
        ],
        &Vec::from_iter(rows),
    )
}

fn tenants(
    reports: &[Value],
    placed: &[TenantPlacement],
    tenants_max: usize,
    only: Option<&str>,
) -> String {
    let mut by_tenant: BTreeMap<String, BTreeMap<u64, &Value>> = BTreeMap::new();
    for report in reports {
        for usage in list(&report["usage"]["tenants"]) {
            by_tenant
                .entry(text(&usage["tenant"]))
                .or_default()
                .insert(report["shard"].as_u64().unwrap_or(0), usage);
        }
    }
    by_tenant.retain(|name, _| only.is_none_or(|only| only == name));
    let mut tenants = Vec::from_iter(by_tenant);
    tenants.sort_by_key(|(_, by_shard)| Reverse(sum(by_shard.values().copied(), "cpuMillis")));
    let rows = tenants
        .into_iter()
        .take(tenants_max)
        .map(|(name, by_shard)| {
            let total = |field| sum(by_shard.values().copied(), field).to_string();
            let budgets = by_shard
                .values()
                .filter_map(|usage| usage["limitedBy"].as_str());
            let resources = placed
                .iter()
                .filter(|tenant| tenant.id == name)
                .filter_map(|tenant| tenant.lacking_resource.as_deref());
            let mut limits: BTreeSet<&str> = budgets.chain(resources).collect();
            // The operator names the resource only if the shortage lasts.
            if limits.is_empty() && sum(by_shard.values().copied(), "refusedPerSec") > 0 {
                limits.insert("full shard");
            }
            vec![
                name,
                total("cpuMillis") + "m",
                total("requestsPerSec"),
                total("refusedPerSec"),
                total("connections"),
                shard_list(by_shard.keys()),
                Vec::from_iter(limits).join(","),
            ]
        });
    render(
        &[
            "TENANT",
            "CPU",
            "REQUESTS/S",
            "REFUSED/S",
            "CONNECTIONS",
            "SHARDS",
            "LIMITED BY",
        ],
        &Vec::from_iter(rows),
    )
}

fn sum<'v>(usages: impl Iterator<Item = &'v Value>, field: &str) -> u64 {
    usages.filter_map(|usage| usage[field].as_u64()).sum()
}
