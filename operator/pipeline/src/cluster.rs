//! In a cluster: the Services of the Gateways, and the size of the pool.

use api::GatewayKey;
use operator_infrastructure::PoolSpec;

use crate::pipeline::Pipeline;
use crate::services::ClusterEvent;

impl Pipeline {
    pub(crate) fn cluster_event(&mut self, event: ClusterEvent) {
        match event {
            ClusterEvent::Service(observed) if self.leads() => {
                let now = self.started.elapsed();
                if let Some(shards) = &observed.endpoint_shards {
                    self.planner
                        .endpoints_written(&observed.gateway, shards, now);
                }
                let objects = self.statuses_affected_by(&observed.gateway);
                self.update_statuses(objects.into_iter().collect());
            }
            ClusterEvent::Service(_) => {}
            ClusterEvent::Pool(spec) => self.pool_changed(&spec),
        }
    }

    pub(crate) fn pool_changed(&mut self, spec: &PoolSpec) {
        let settings_changed = self
            .services
            .as_mut()
            .is_some_and(|services| services.set_settings(spec));
        if settings_changed {
            self.mark_all_services_stale();
        }
        self.planner
            .set_load_balancer_delay(spec.load_balancer_delay);
        self.planner.set_main_sizing(spec.sizing.clone());
        self.wanted_level = spec.format_level.map(api_snapshot::Level);
    }

    pub(crate) fn mark_services_outdated(
        &mut self,
        gateways: impl IntoIterator<Item = GatewayKey>,
    ) {
        if let Some(services) = &mut self.services {
            services.mark_outdated(gateways.into_iter().filter(|gateway| !gateway.is_part()));
        }
    }

    pub(crate) fn mark_all_services_stale(&mut self) {
        // Also those of other classes: they may have had ours while no replica led.
        let all = self.planner.index().gateways().map(|(key, _)| key);
        let gateways: Vec<GatewayKey> = all
            .chain(self.planner.translation().gateways())
            .cloned()
            .collect();
        self.mark_services_outdated(gateways);
    }

    /// Publishes the Services of all Gateways, so that the infrastructure can delete the others.
    pub(crate) fn publish_all_services(&mut self) {
        self.mark_all_services_stale();
        if self.proposer.needs_resync() {
            return;
        }
        self.publish_services();
        // Gateways that cannot be read are not among the published ones, and must keep their Services.
        let (unreadable, _) = self.planner.versions().kept().unreadable_objects();
        if unreadable == 0
            && let Some(services) = &mut self.services
        {
            services.complete();
        }
    }

    pub(crate) fn publish_services(&mut self) {
        if self.planner.take_pools_changed() {
            self.mark_all_services_stale();
        }
        // After a failed commit, the planner has ports that another leader may assign differently.
        if let Some(services) = &mut self.services
            && !self.proposer.needs_resync()
        {
            services.publish(&self.planner, &self.state.snapshot_copy());
        }
    }
}
