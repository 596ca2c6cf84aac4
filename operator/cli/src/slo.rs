//! `slo`: the error budgets of the last 30 days.

use anyhow::ensure;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{list, text};
use crate::table::render;

/// Returns the table of all tenants, or that of the Gateways which `name` selects.
pub(crate) async fn slo(client: &Client, name: Option<&str>) -> anyhow::Result<String> {
    let report: Value = client.json("/api/v1/slo").await?;
    ensure!(
        !report.is_null(),
        "only the leader has the error budgets; see `shardway status`"
    );
    let Some(name) = name else {
        return Ok(table("TENANT", list(&report["tenants"])));
    };
    let tenants = [
        name.to_owned(),
        format!("tenant/{name}"),
        format!("namespace/{name}"),
    ];
    let mut gateways = list(&report["gateways"])
        .filter(|row| row["name"] == name || tenants.contains(&text(&row["tenant"])))
        .peekable();
    ensure!(
        gateways.peek().is_some(),
        "{name} is neither a tenant with Gateways nor a Gateway (NAMESPACE/NAME); `shardway slo` lists the tenants"
    );
    Ok(table("GATEWAY", gateways))
}

fn table<'v>(heading: &str, rows: impl Iterator<Item = &'v Value>) -> String {
    let rows = rows.map(|row| {
        let [available, objective, left] = cells(row, "availability");
        let [fast, latency_objective, latency_left] = cells(row, "latency");
        let latency_objective = format!("{latency_objective} in {}ms", row["latencyMilliseconds"]);
        vec![
            text(&row["name"]),
            row["requests"].to_string(),
            available,
            objective,
            left,
            fast,
            latency_objective,
            latency_left,
            row["exhaustedGateways"].to_string(),
        ]
    });
    render(
        &[
            heading,
            "REQUESTS",
            "AVAILABLE",
            "OBJECTIVE",
            "BUDGET LEFT",
            "FAST",
            "FAST OBJECTIVE",
            "FAST BUDGET",
            "EXHAUSTED",
        ],
        &Vec::from_iter(rows),
    )
}

/// The good requests, the objective and the remaining budget.
fn cells(row: &Value, sli: &str) -> [String; 3] {
    let number = |field: &str| row[sli][field].as_f64().unwrap_or_default();
    let total = row["requests"].as_f64().filter(|total| *total > 0.0);
    [
        total.map_or_else(
            || "-".to_owned(),
            |total| format!("{:.3}%", 100.0 - 100.0 * number("bad") / total),
        ),
        format!("{}%", number("objectivePercent")),
        format!("{:.0}%", 100.0 * number("remaining")),
    ]
}
