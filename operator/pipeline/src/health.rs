//! The metrics that only the leader has.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::condition::Reason;
use api::{CertificateKey, TenantId};
use api_admin::rollout::StageState;
use api_snapshot::slo::Sli;
use api_telemetry::metrics::Sink;
use api_telemetry::names;
use operator_slo::Report;

/// Gateways with series for their remaining budgets.
const WORST_GATEWAYS: usize = 100;

/// The state of the installation, at most 5 s old.
#[derive(Debug, Default)]
pub struct Health {
    /// The error budgets of all tenants and Gateways.
    pub error_budgets: Arc<Report>,
    /// The usage of all tenants; `None` before the first evaluation.
    pub usage: Option<Arc<operator_slo::usage::Histories>>,
    pub(crate) certificates: Vec<ExpiringCertificate>,
    pub(crate) gateways_not_placed: usize,
    pub(crate) retired_ports: usize,
    pub(crate) versions: VersionCounts,
    pub(crate) reporting_shards: usize,
    /// As a part of its capacity.
    pub(crate) busiest_shard_cpu: f64,
}

#[derive(Debug)]
pub(crate) struct ExpiringCertificate {
    pub(crate) tenant: TenantId,
    pub(crate) secret: CertificateKey,
    pub(crate) not_after: i64,
}

impl Health {
    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        let Report { tenants, gateways } = &*self.error_budgets;
        for sli in Sli::ALL {
            for (tenant, budget) in tenants {
                let tenant = tenant.to_string();
                let labels = [("tenant", tenant.as_str()), ("sli", sli.label())];
                sink.gauge(
                    names::SLO_OBJECTIVE,
                    &labels,
                    budget.objectives.percent(sli) / 100.0,
                );
                sink.gauge(names::SLO_TENANT_BUDGET, &labels, budget.remaining(sli));
            }
            for (gateway, tenant, budget) in gateways.iter().take(WORST_GATEWAYS) {
                sink.gauge(
                    names::SLO_GATEWAY_BUDGET,
                    &[
                        ("gateway", &gateway.to_string()),
                        ("tenant", &tenant.to_string()),
                        ("sli", sli.label()),
                    ],
                    budget.remaining(sli),
                );
            }
        }
        let exhausted: usize = tenants
            .values()
            .map(|budget| budget.exhausted_gateways)
            .sum();
        sink.gauge(names::SLO_EXHAUSTED, &[], exhausted as f64);
        for ExpiringCertificate {
            tenant,
            secret,
            not_after,
        } in &self.certificates
        {
            sink.gauge(
                names::LISTENER_CERTIFICATE_EXPIRY,
                &[
                    ("tenant", &tenant.to_string()),
                    ("secret", &secret.to_string()),
                ],
                *not_after as f64,
            );
        }
        sink.gauge(
            names::GATEWAYS_NOT_PLACED,
            &[],
            self.gateways_not_placed as f64,
        );
        self.versions.collect(sink);
        sink.gauge(names::PORTS_RETIRED, &[], self.retired_ports as f64);
        sink.gauge(names::POOL_REPORTING, &[], self.reporting_shards as f64);
        sink.gauge(names::POOL_CPU_MAX, &[], self.busiest_shard_cpu);
    }
}

#[derive(Debug, Default)]
pub(crate) struct VersionCounts {
    pub(crate) held: BTreeMap<Reason, u32>,
    pub(crate) stages: BTreeMap<StageState, u64>,
    pub(crate) history_bytes: usize,
    pub(crate) dropped_notes: usize,
}

impl VersionCounts {
    fn collect(&self, sink: &mut dyn Sink) {
        for reason in [
            Reason::Pinned,
            Reason::Staged,
            Reason::Reverted,
            Reason::BatchIncomplete,
        ] {
            sink.gauge(
                names::OBJECTS_HELD,
                &[("reason", reason.as_str())],
                self.held.get(&reason).copied().unwrap_or_default().into(),
            );
        }
        sink.gauge(names::VERSION_NOTES_DROPPED, &[], self.dropped_notes as f64);
        for (state, result) in [
            (StageState::Passed, "passed"),
            (StageState::NoVerdict, "no_verdict"),
            (StageState::Reverted, "reverted"),
            (StageState::Interrupted, "interrupted"),
        ] {
            sink.counter(
                names::STAGES,
                &[("result", result)],
                self.stages.get(&state).copied().unwrap_or_default(),
            );
        }
        sink.gauge(names::HISTORY_BYTES, &[], self.history_bytes as f64);
    }
}
