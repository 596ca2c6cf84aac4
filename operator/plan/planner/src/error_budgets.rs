//! Connects the ledger of error budgets to reports, facts and statuses.

use std::sync::Arc;

use api::condition::{Reason, types};
use api::{GatewayKey, TenantId, Timestamp};
use api_snapshot::slo::{DEFAULT_LATENCY_MS, RequestCounts, Sli};
use api_snapshot::{Fact, FactKey, GatewayEntryKey, RoutingSnapshot, decode};
use operator_scaling::ShardReports;
use operator_slo::{
    DAY_SECONDS, Edited, ErrorBudget, Ledger, Objectives, RecentRequests, RecentResponses, Report,
    Subject, WINDOW_DAYS,
};
use operator_translate::status::{Condition, gateway_object};
use operator_translate::{GatewayChange, TenantSettings};

use crate::plan::Change;
use crate::planner::Planner;

impl Planner {
    /// Counts the requests in the reports. Call it each second.
    pub fn count_requests(&mut self, now: Timestamp, reports: &ShardReports) {
        self.tenancy.recent_requests.advance(now);
        let index = self.versions.index();
        let exists = |subject: &Subject| match subject {
            Subject::Route(route) => index.has_listed_route(route),
            Subject::Listener(gateway, _) => index.gateway(&gateway.whole()).is_some(),
        };
        self.tenancy.recent_responses.advance(now, exists);
        for (shard, report) in reports {
            if let Some(batch) = &report.requests {
                self.tenancy.ledger.add(now, *shard, batch);
                if self.tenancy.recent_requests.add(*shard, batch) {
                    let tenant_of = |namespace: &str| self.versions.index().tenant_of(namespace);
                    self.tenancy.recent_responses.add(*shard, batch, tenant_of);
                }
            }
        }
    }

    /// Remembers the edits that can take requests from a route.
    pub(crate) fn note_edits(&mut self, gateway: &GatewayKey, change: &GatewayChange) {
        let edits = change.ops.iter().filter_map(|(key, _)| match key {
            GatewayEntryKey::Listener(_) => Some(Edited::Listener),
            GatewayEntryKey::Rule(route, _) => Some(Edited::Route(route.listed().into_owned())),
            _ => None,
        });
        self.tenancy.recent_requests.note_edits(gateway, edits);
    }

    /// The rates of Gateways and routes.
    pub fn recent_requests(&self) -> &RecentRequests {
        &self.tenancy.recent_requests
    }

    /// What the clients of routes and listeners have got.
    pub fn recent_responses(&self) -> &RecentResponses {
        &self.tenancy.recent_responses
    }

    /// Evaluates all error budgets, and plans the histories that must be saved. Cost: O(Gateways).
    pub fn plan_error_budgets(&mut self, committed: &RoutingSnapshot, now: Timestamp) -> Change {
        let index = self.versions.index();
        let objectives = |tenant: &TenantId| {
            let settings = TenantSettings::of(index, tenant);
            Objectives {
                availability_percent: settings.objective_percent(Sli::Availability),
                latency_percent: settings.objective_percent(Sli::Latency),
                latency_ms: settings.latency_ms().unwrap_or(DEFAULT_LATENCY_MS),
            }
        };
        // The Gateways of a namespace follow each other.
        let mut last = None;
        let gateways = committed.gateways().map(|(key, _)| {
            last.take_if(|(namespace, _)| *namespace != &key.namespace);
            let (_, of_namespace) = last.get_or_insert_with(|| {
                let tenant = index.tenant_of(&key.namespace);
                let objectives = objectives(&tenant);
                (&key.namespace, (tenant, objectives))
            });
            (key, of_namespace.clone())
        });
        let (mut report, changed) = self.tenancy.ledger.evaluate(now, gateways.collect());
        let today = now.0 / DAY_SECONDS;
        for (tenant, history) in self.usage() {
            if !self.tenancy.guests.contains(tenant) && !report.tenants.contains_key(tenant) {
                continue;
            }
            let empty = ErrorBudget {
                requests: RequestCounts::default(),
                objectives: objectives(tenant),
                exhausted_gateways: 0,
            };
            report
                .tenants
                .entry(tenant.clone())
                .or_insert(empty)
                .requests += history.sum(today + 1 - WINDOW_DAYS..=today).as_guest;
        }
        self.tenancy.error_budgets = Arc::new(report);
        let mut change = Change {
            statuses: changed.iter().map(gateway_object).collect(),
            ..Change::default()
        };
        for (gateway, history) in self.tenancy.ledger.take_unsaved(now) {
            change.plan.put_or_release(
                committed,
                FactKey::Requests(gateway),
                history.map(Fact::Requests),
            );
        }
        change
    }

    /// The result of the last [`Planner::plan_error_budgets`].
    pub fn error_budgets(&self) -> Arc<Report> {
        Arc::clone(&self.tenancy.error_budgets)
    }

    /// The condition `shardway.dev/WithinErrorBudget` of a Gateway.
    pub fn within_error_budget(&self, gateway: &GatewayKey, generation: i64) -> Condition {
        let type_ = types::WITHIN_ERROR_BUDGET;
        match self.tenancy.ledger.exhaustion(gateway) {
            Some(message) => Condition::no(
                type_,
                Reason::ErrorBudgetExhausted,
                message.to_owned(),
                generation,
            ),
            None => Condition::yes(
                type_,
                Reason::WithinErrorBudget,
                "no error budget of the last 30 days is exhausted",
                generation,
            ),
        }
    }

    pub(crate) fn restore_error_budgets(&mut self, committed: &RoutingSnapshot) {
        let histories = committed.facts().iter().filter_map(|(key, value)| {
            let FactKey::Requests(gateway) = decode("fact key", key).ok()? else {
                return None;
            };
            let Fact::Requests(history) = decode("fact", value).ok()? else {
                return None;
            };
            Some((gateway, history))
        });
        self.tenancy.ledger = Ledger::restored(histories.collect());
    }
}
