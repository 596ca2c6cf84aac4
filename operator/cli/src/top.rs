//! `top`: the load of shards and tenants in the last second.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::time::Duration;

use api_admin::installation::TenantPlacement;
use serde::Serialize;
use serde_json::{Value, json};

use crate::client::Client;
use crate::objects::{list, text};
use crate::output::Output;
use crate::placement::{self, shard_list};
use crate::shards::{connected, pool_and_zone};
use crate::table::render;

/// Shards report at this interval.
const REFRESH_EVERY: Duration = Duration::from_secs(1);

/// The load of a tenant on all its shards.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TenantLoad {
    tenant: String,
    cpu_millis: u64,
    requests_per_sec: u64,
    refused_per_sec: u64,
    connections: u64,
    shards: Vec<u64>,
    limited_by: Vec<String>,
}

/// Returns the tables. In a terminal and without `-o`, it prints them until the user interrupts it.
pub(crate) async fn top(
    client: &Client,
    once: bool,
    tenants_max: usize,
    only: Option<&str>,
    output: Output,
) -> anyhow::Result<String> {
    loop {
        let mut reports: Vec<Value> = client.json("/api/v1/shards").await?;
        let shards = shards(&reports);
        let loads: Vec<Value> = reports.iter().map(shard_load).collect();
        // The last report of another shard is not its current load.
        reports.retain(|report| connected(report) == "yes");
        // Only the leader has the placement, and the load is useful without it.
        let placement = placement::read(client, None).await.ok();
        let placed = placement.map_or(Vec::new(), |placement| placement.tenants);
        let tenants = tenants(&reports, &placed, tenants_max, only);
        let tables = format!("{shards}\n{}", tenant_table(&tenants));
        if once || !output.is_text() || !std::io::stdout().is_terminal() {
            return output.render(&json!({"shards": loads, "tenants": tenants}), || tables);
        }
        crate::terminal::clear();
        crate::terminal::print(&tables);
        tokio::time::sleep(REFRESH_EVERY).await;
    }
}

/// A shard that does not report has no figures.
fn shard_load(report: &Value) -> Value {
    let usage = &report["usage"];
    let total = |field| sum(list(&usage["tenants"]), field);
    let is_reporting = connected(report) == "yes";
    let mut load = if is_reporting {
        json!({
            "cpuMillis": usage["cpuMillis"],
            "cpuMillisMax": usage["cpuMillisMax"],
            "requestsPerSec": total("requestsPerSec"),
            "refusedPerSec": total("refusedPerSec"),
            "connections": report["connections"],
            "rssBytes": report["rssBytes"],
        })
    } else {
        json!({})
    };
    load["shard"] = report["shard"].clone();
    load["reporting"] = json!(is_reporting);
    load["pool"] = report["pool"].clone();
    load["zone"] = json!(report["zone"].as_str().or(usage["zone"].as_str()));
    load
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
) -> Vec<TenantLoad> {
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
            let total = |field| sum(by_shard.values().copied(), field);
            let budgets = by_shard
                .values()
                .filter_map(|usage| usage["limitedBy"].as_str());
            let resources = placed
                .iter()
                .filter(|tenant| tenant.id == name)
                .filter_map(|tenant| tenant.lacking_resource.as_deref());
            let mut limits: BTreeSet<&str> = budgets.chain(resources).collect();
            // The operator names the resource only if the shortage lasts.
            if limits.is_empty() && total("refusedPerSec") > 0 {
                limits.insert("full shard");
            }
            TenantLoad {
                tenant: name,
                cpu_millis: total("cpuMillis"),
                requests_per_sec: total("requestsPerSec"),
                refused_per_sec: total("refusedPerSec"),
                connections: total("connections"),
                shards: by_shard.keys().copied().collect(),
                limited_by: limits.into_iter().map(str::to_owned).collect(),
            }
        });
    rows.collect()
}

fn tenant_table(tenants: &[TenantLoad]) -> String {
    let rows = tenants.iter().map(|load| {
        vec![
            load.tenant.clone(),
            format!("{}m", load.cpu_millis),
            load.requests_per_sec.to_string(),
            load.refused_per_sec.to_string(),
            load.connections.to_string(),
            shard_list(&load.shards),
            load.limited_by.join(","),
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
