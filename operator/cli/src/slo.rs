//! `slo`: the error budgets of the last 30 days.

use anyhow::{Context, ensure};
use api_admin::installation::{ErrorBudget, ErrorBudgets, Objective};
use serde_json::json;

use crate::client::Client;
use crate::output::Output;
use crate::placement::{is_named, rows_of};
use crate::table::render;

/// Returns the budgets of all tenants, or those of the Gateways which `name` selects.
pub(crate) async fn slo(
    client: &Client,
    name: Option<&str>,
    output: Output,
) -> anyhow::Result<String> {
    let report: Option<ErrorBudgets> = client.json(&rows_of("/api/v1/slo", name)).await?;
    let report = report.context("only the leader has the error budgets; see `shardway status`")?;
    let Some(name) = name else {
        return output.render(&json!({"tenants": report.tenants}), || {
            table("TENANT", report.tenants.iter())
        });
    };
    let gateways = report.gateways.iter();
    let gateways = gateways.filter(|row| is_named(name, &row.name, &row.tenant));
    let gateways = Vec::from_iter(gateways);
    // A tenant can also have routes on the Gateways of others.
    let tenants = Vec::from_iter(
        report
            .tenants
            .iter()
            .filter(|row| is_named(name, "", &row.tenant)),
    );
    if tenants.iter().map(|row| row.requests).sum::<u64>()
        > gateways.iter().map(|row| row.requests).sum()
        || gateways.is_empty() && !tenants.is_empty()
    {
        return output.render(&json!({"gateways": gateways, "tenants": tenants}), || {
            let own =
                (!gateways.is_empty()).then(|| table("GATEWAY", gateways.iter().copied()) + "\n");
            own.unwrap_or_default() + &table("TENANT", tenants.iter().copied())
        });
    }
    ensure!(
        !gateways.is_empty(),
        "{name} is neither a tenant with Gateways nor a Gateway (NAMESPACE/NAME); `shardway slo` lists the tenants"
    );
    output.render(&json!({"gateways": gateways}), || {
        table("GATEWAY", gateways.iter().copied())
    })
}

fn table<'v>(heading: &str, rows: impl Iterator<Item = &'v ErrorBudget>) -> String {
    let rows = rows.map(|row| {
        let [available, objective, left] = cells(row.requests, &row.availability);
        let [fast, latency_objective, latency_left] = cells(row.requests, &row.latency);
        let latency_objective = format!("{latency_objective} in {}ms", row.latency_milliseconds);
        vec![
            row.name.clone(),
            row.requests.to_string(),
            available,
            objective,
            left,
            fast,
            latency_objective,
            latency_left,
            row.exhausted_gateways.to_string(),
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
fn cells(requests: u64, objective: &Objective) -> [String; 3] {
    let good = |total| 100.0 - 100.0 * objective.bad as f64 / total as f64;
    [
        match requests {
            0 => "-".to_owned(),
            total => format!("{:.3}%", good(total)),
        },
        format!("{}%", objective.objective_percent),
        // The JSON has the overdraft, which can be thousands of percent. One word keeps the
        // later columns in their place for scripts.
        if objective.remaining < 0.0 {
            "used-up".to_owned()
        } else {
            format!("{:.0}%", 100.0 * objective.remaining)
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overdrawn_budget_is_used_up() {
        let left = [1.0, 0.25, -0.001, -20.2].map(|remaining| {
            let objective = Objective {
                objective_percent: 99.9,
                bad: 1,
                remaining,
            };
            let [.., left] = cells(10, &objective);
            left
        });
        assert_eq!(left, ["100%", "25%", "used-up", "used-up"]);
    }
}
