//! The metrics that only the leader has.

use std::sync::Arc;

use api::{CertificateKey, TenantId};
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
    pub(crate) certificates: Vec<ExpiringCertificate>,
    pub(crate) gateways_not_placed: usize,
    pub(crate) retired_ports: usize,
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
        sink.gauge(names::PORTS_RETIRED, &[], self.retired_ports as f64);
        sink.gauge(names::POOL_REPORTING, &[], self.reporting_shards as f64);
        sink.gauge(names::POOL_CPU_MAX, &[], self.busiest_shard_cpu);
    }
}
