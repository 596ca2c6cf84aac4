//! The leader's evaluation of error budgets, certificates and ranges.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::health::ExpiringCertificate;
use crate::pipeline::{Pipeline, unix_time};

/// Only certificates that expire within this time have a series, seconds.
const EXPIRY_HORIZON_SECONDS: i64 = 30 * 86_400;

impl Pipeline {
    /// Commits the counts that are due, then updates conditions and metrics. Cost: O(Gateways + certificates).
    pub(crate) async fn evaluate_health(&mut self) {
        let mut change = self
            .planner
            .plan_error_budgets(&self.state.snapshot_copy(), unix_time());
        let unreferenced = std::mem::take(&mut change.plan.unreferenced);
        if !self.commit_quietly(change.plan).await {
            return;
        }
        self.planner
            .schedule_removal(&self.state.snapshot_copy(), unreferenced);
        self.update_statuses(change.statuses);
        self.save_usage().await;
        let certificates = self.expiring_certificates();
        let mut overview = self.metrics.overview.write();
        let health = overview.health.get_or_insert_default();
        health.error_budgets = self.planner.error_budgets();
        health.usage = Some(Arc::new(self.planner.usage().clone()));
        health.retired_ports = self.planner.allocator().retired_ports().len();
        health.certificates = certificates;
        health.gateways_not_placed = self.planner.excluded_ports().gateways_without_room();
    }

    /// Commits a part of the unsaved usage. Returns whether it has.
    pub(crate) async fn save_usage(&mut self) -> bool {
        let plan = self
            .planner
            .plan_usage(&self.state.snapshot_copy(), unix_time());
        match plan {
            Some(plan) => self.commit_quietly(plan).await,
            None => false,
        }
    }

    /// Commits the times of earlier versions and the ends of holds. Call it each second.
    pub(crate) async fn save_version_notes(&mut self) {
        if !self.proposer.needs_resync() {
            let plan = self
                .planner
                .plan_version_notes(&self.state.snapshot_copy(), unix_time());
            if !plan.delta.is_empty() {
                self.commit_quietly(plan).await;
            }
        }
    }

    /// For each namespace, the first expired one and the next to expire, so that a tenant cannot multiply the series.
    fn expiring_certificates(&self) -> Vec<ExpiringCertificate> {
        let now = unix_time().0;
        let horizon = now + EXPIRY_HORIZON_SECONDS;
        let mut first = BTreeMap::new();
        for (key, certificate) in self
            .planner
            .translation()
            .certificates()
            .filter(|(_, certificate)| certificate.not_after < horizon)
        {
            let this = (certificate.not_after, key);
            first
                .entry((&key.namespace, certificate.not_after < now))
                .and_modify(|first| *first = this.min(*first))
                .or_insert(this);
        }
        let first = first
            .into_values()
            .map(|(not_after, key)| ExpiringCertificate {
                tenant: self.planner.index().tenant_of(&key.namespace),
                secret: key.clone(),
                not_after,
            });
        first.collect()
    }
}
