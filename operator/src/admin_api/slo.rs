//! The error budgets, for `shardway slo`.

use std::sync::Arc;

use api::TenantId;
use api_snapshot::slo::Sli;
use operator_slo::ErrorBudget;
use serde_json::{Value, json};

use super::AdminApi;

impl AdminApi {
    /// Tenants and Gateways, the smallest remaining budget first; `None` on a follower. Cost: O(Gateways).
    pub(super) fn error_budgets(&self) -> Option<Value> {
        let report = Arc::clone(&self.overview.read().health.as_ref()?.error_budgets);
        let mut tenants = Vec::from_iter(&report.tenants);
        tenants.sort_by(|(_, a), (_, b)| a.least_remaining().total_cmp(&b.least_remaining()));
        let tenants = tenants
            .into_iter()
            .map(|(tenant, budget)| row(&tenant.to_string(), tenant, budget));
        let gateways = report
            .gateways
            .iter()
            .map(|(gateway, tenant, budget)| row(&gateway.to_string(), tenant, budget));
        Some(json!({"tenants": Vec::from_iter(tenants), "gateways": Vec::from_iter(gateways)}))
    }
}

fn row(name: &str, tenant: &TenantId, budget: &ErrorBudget) -> Value {
    let mut row = json!({
        "name": name,
        "tenant": tenant.to_string(),
        "requests": budget.requests.total,
        "latencyMilliseconds": budget.objectives.latency_ms,
        "exhaustedGateways": budget.exhausted_gateways,
    });
    for sli in Sli::ALL {
        row[sli.label()] = json!({"bad": budget.requests.bad(sli), "objectivePercent": budget.objectives.percent(sli), "remaining": budget.remaining(sli)});
    }
    row
}
