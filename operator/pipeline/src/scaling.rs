//! What the leader does with the reports of shards: it scales the pools and workloads, and divides budgets.

use std::sync::Arc;
use std::time::Duration;

use api::GatewayKey;
use api_pool::{ShardPoolSpec, Sizing};
use operator_scaling::ShardReports;

use crate::pipeline::{Pipeline, unix_time};
use crate::pool_overview::PoolOverview;
use crate::proposer::Cause;
use crate::services::GatewayServices;

/// An older report counts as missing.
const REPORT_AGE_MAX: Duration = Duration::from_secs(5);

impl Pipeline {
    /// Takes the reports of one second, and commits what follows from them.
    pub(crate) async fn scale(&mut self) {
        let (now, reports) = (self.started.elapsed(), self.shard_reports());
        self.read_pool_of_folder();
        if let Some(services) = &self.services {
            // A shard that has not started, or is lost, does not report its zone.
            let zones = services.zones();
            self.planner.set_zones(&zones);
            self.distributor.set_zones(zones);
        }
        self.planner.observe(now, &reports);
        self.planner.count_requests(unix_time(), &reports);
        self.planner.read_meters(unix_time(), &reports);
        // A later leader cannot read the meters of a shard that has stopped.
        if reports.values().any(|report| report.is_stopping) {
            while self.save_usage().await {}
            if self.proposer.needs_resync() {
                return;
            }
        }
        let plan = self
            .planner
            .plan_pool(&self.state.snapshot_copy(), now, &reports);
        self.commit(plan, Cause::internal("shards or budget shares changed"))
            .await;
        if self.proposer.needs_resync() {
            return;
        }
        if let Some(services) = &mut self.services {
            services.publish_pools(&self.planner);
            services.publish_backend_services(&self.planner);
            services.publish_failures();
            services.scale_workloads(self.planner.check_workloads(now, &reports));
        }
        let before = Arc::clone(&self.metrics.overview.read().pools);
        let pools = PoolOverview::all(&self.planner, &reports, &before, now);
        let mut overview = self.metrics.overview.write();
        overview.pools = Arc::new(pools);
        overview.omitted_rates =
            self.planner.recent_requests().omitted() + self.planner.recent_responses().omitted();
        overview.moving = self.planner.moving();
        let services = self.services.iter();
        overview.failing_writes = services.flat_map(GatewayServices::failing_writes).collect();
        let health = overview.health.get_or_insert_default();
        health.reporting_shards = reports.len();
        health.busiest_shard_cpu = reports
            .values()
            .map(|report| {
                report.part_of_capacity(report.cpu_millis.saturating_add(report.refused_cpu_millis))
            })
            .fold(0.0, f64::max);
    }

    /// Commits the missing addresses of a member's shards. At a start, its status would otherwise
    /// announce it up to a second before the other shards can pass its connections on.
    pub(crate) async fn commit_peers_of(&mut self, gateway: &GatewayKey) {
        if self
            .planner
            .lacks_peers(&self.state.snapshot.read(), gateway)
        {
            let reports = self.shard_reports();
            let plan = self
                .planner
                .plan_peers(&self.state.snapshot_copy(), &reports);
            self.commit(plan, Cause::internal("addresses of shards changed"))
                .await;
        }
    }

    /// Scales the workloads up for which shards hold requests.
    pub(crate) fn wake_workloads(&mut self) {
        let reports = self.shard_reports();
        if let Some(services) = &self.services {
            services.scale_workloads(
                self.planner
                    .workloads_to_wake(self.started.elapsed(), &reports),
            );
        }
    }

    pub(crate) fn shard_reports(&self) -> ShardReports {
        let shards = self.distributor.shards().into_iter();
        let current = shards.filter(|view| {
            view.connected
                && view
                    .reported_at
                    .is_some_and(|at| at.elapsed() < REPORT_AGE_MAX)
        });
        current.map(|view| (view.shard, view.load.usage)).collect()
    }

    /// Without a cluster, the operator starts no shards. A ShardPool among the manifests decides which of the running ones have Gateways.
    pub(crate) fn read_pool_of_folder(&mut self) {
        let Some(flags) = &self.sizing_of_flags else {
            return;
        };
        let pool = self.planner.main_pool_of_folder();
        let spec =
            pool.and_then(|pool| serde_json::from_value::<ShardPoolSpec>(pool.spec.clone()).ok());
        self.wanted_level = spec
            .as_ref()
            .and_then(ShardPoolSpec::format_level)
            .map(api_snapshot::Level);
        let mut sizing = spec.as_ref().map_or_else(|| flags.clone(), Sizing::of);
        sizing.shards = sizing.shards.min(flags.shards);
        sizing.shards_max = sizing.shards_max.map(|max| max.min(flags.shards));
        sizing.is_limited_by_flag =
            sizing.shards.max(sizing.shards_max.unwrap_or(0)) == flags.shards;
        self.planner.set_main_sizing(sizing);
    }
}
