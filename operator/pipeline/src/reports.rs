//! The distributor's reports: which revisions shards serve or refuse.

use std::io;

use api::{GatewayKey, ListenerKey, RouteKey};
use api_snapshot::GatewayEntryKey;
use operator_distribute::RolloutReport;
use operator_versions::Input;

use crate::pipeline::Pipeline;
use crate::ports::probe;

impl Pipeline {
    pub(crate) async fn report(&mut self, report: RolloutReport) {
        if let RolloutReport::Refused(refusal) = &report {
            let placement = self.planner.allocator().placement(&refusal.gateway);
            let shards = placement.map(|placed| [placed.shards, placed.former].concat());
            if !shards.is_some_and(|shards| shards.contains(&refusal.shard)) {
                // It joins or leaves and gets no traffic. The other shards serve the Gateway.
                return;
            }
        }
        let update = self.status.progress.report(&report);
        let routes: Vec<RouteKey> = update.routes.into_iter().collect();
        match report {
            RolloutReport::Propagated {
                gateway,
                revision,
                shards,
                ..
            } => {
                self.commit_peers_of(&gateway).await;
                // Its first activation adds the Gateway's shards to its Service.
                self.mark_services_outdated([gateway.clone()]);
                let progress = &mut self.status.progress;
                let committed = progress.gateway(&gateway).map(|of| of.committed);
                let is_newest = committed.is_some_and(|committed| committed <= revision);
                self.planner.served(&gateway, revision, is_newest);
                let translation = self.planner.translation();
                let exists = if gateway.is_part() {
                    self.planner.allocator().shards(&gateway).is_some()
                } else {
                    translation.gateway_status(&gateway).is_some()
                };
                if !exists {
                    progress.removed(&gateway);
                }
                self.update_statuses_of(&gateway, &routes);
                // Last, because `shardway up` reads the statuses when it sees the line.
                for revision in update.propagated {
                    self.change_log.propagated(revision, &shards);
                    // The other replicas learn it with the next commit.
                    self.state
                        .history
                        .write()
                        .set_live(self.change_log.live.last().copied().as_slice());
                }
            }
            RolloutReport::Refused(refusal) => {
                let progress = self.status.progress.gateway(&refusal.gateway);
                let blocks = progress.is_some_and(|progress| {
                    progress.committed == refusal.revision && progress.is_refused()
                });
                let gateway = refusal.gateway;
                if let Some(entry) = refusal.entry.as_ref().filter(|_| blocks) {
                    let cause = format!(
                        "{} has refused it in revision {}: {}",
                        refusal.shard, refusal.revision, refusal.message
                    );
                    let input = Input::Refused {
                        gateway: &gateway,
                        entry,
                        cause: &cause,
                    };
                    if let Some(step) = self.plan(input) {
                        self.commit_step(step).await;
                    }
                }
                if let (true, true, Some(GatewayEntryKey::Listener(listener))) =
                    (blocks, refusal.port_unavailable, refusal.entry)
                {
                    let message = format!("{}: {}", refusal.shard, refusal.message);
                    self.port_unavailable(&gateway, &listener, refusal.is_for_http3, message)
                        .await;
                }
                self.update_statuses_of(&gateway, &[]);
            }
            RolloutReport::Waiting { gateway, .. } => self.update_statuses_of(&gateway, &routes),
            RolloutReport::Moving {
                gateway,
                placed,
                serving,
                is_active,
            } => {
                self.mark_services_outdated([gateway.clone()]);
                // An adopted Gateway has clients before its first activation.
                if is_active || !self.planner.is_adopted(&gateway) {
                    self.planner.serving(&gateway, placed, serving);
                }
            }
            RolloutReport::Endpoints(gateway, shards) => {
                let changes_status = self.status.progress.set_contact(&gateway, &shards);
                if let Some(services) = &mut self.services {
                    services.set_confirmations(gateway.clone(), shards);
                }
                if changes_status {
                    self.update_statuses_of(&gateway, &[]);
                }
            }
            // The next plan of the pool commits them.
            RolloutReport::OutOfService(shards) => self.planner.set_out_of_service(shards),
            // `Propagated` names the missing shards.
            RolloutReport::Fenced { .. } => {}
        }
    }

    fn update_statuses_of(&mut self, gateway: &GatewayKey, routes: &[RouteKey]) {
        let objects = routes.iter().map(RouteKey::object);
        let of_gateway = self.statuses_affected_by(gateway);
        let objects = objects.chain(of_gateway);
        let objects = objects.chain(self.status.take_reconciling(gateway));
        // A new leader gets a report for each Gateway, and a change waits for them.
        let objects = objects.filter(|object| !self.status.outdated().contains(object));
        self.update_statuses(objects.collect());
    }

    /// A shard cannot bind the port of a listener. If the Gateway's own address is free, the target port is in use, and the
    /// next plan chooses another one. Otherwise the Gateway is served without the port, and the port is tried again later.
    async fn port_unavailable(
        &mut self,
        gateway: &GatewayKey,
        listener: &ListenerKey,
        is_for_http3: bool,
        message: String,
    ) {
        let Some((port, binding)) = self.planner.binding_of(gateway, listener, is_for_http3) else {
            return;
        };
        match probe(binding, port.transport) {
            Ok(()) => {
                tracing::warn!(%gateway, %port, target_port = binding.target_port, error = message, "target port cannot be bound; choosing another one");
                self.planner.avoid_target_port(gateway, port);
            }
            Err(error) => {
                let is_address_unusable = error.kind() == io::ErrorKind::AddrNotAvailable;
                let now = self.started.elapsed();
                self.planner
                    .exclude_port(gateway, port, message, is_address_unusable, now);
            }
        }
        self.replan(vec![gateway.clone()]).await;
    }
}
