//! Releases retired target ports: when no slice has listed one for a while, and its shard has closed it or has no pod.

use std::time::Duration;

use api::Revision;
use api::target_port::{PortExposure, TargetPort};
use api_snapshot::{FactKey, RoutingSnapshot};
use operator_scaling::ShardReports;

use crate::delta;
use crate::fact_gc::Release;
use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// Adds the retirements and releases to a plan. Call it before each commit, so that no binding ends without its retirement.
    pub fn add_retired_ports(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        for (key, fact) in self.allocator.take_retired_facts() {
            if let FactKey::RetiredPort(port, shard) = key {
                self.port_releases.remove(&(port, shard));
            }
            match fact {
                Some(fact) => plan.put(committed, &key, &fact),
                None => delta::remove_fact(committed, &mut plan.delta.facts, &key),
            }
        }
    }

    /// Releases the retired ports that have been unused for 10 s, or for the delay of load balancers. In that time, nodes apply the slices, and shards update the copy on
    /// their disk. Call it each second. Cost: O(ports).
    pub fn release_ports(
        &mut self,
        ports: impl IntoIterator<Item = (TargetPort, PortExposure)>,
        reports: &ShardReports,
        committed: Revision,
        now: Duration,
    ) {
        for (target, exposure) in ports {
            let release = self
                .port_releases
                .entry((target.port, target.shard))
                .or_insert(Release {
                    revision: committed,
                    used_at: now,
                });
            let is_unused = match (exposure, reports.get(&target.shard)) {
                (PortExposure::InSlice, _) | (PortExposure::PodExists, None) => false,
                (_, Some(report)) => {
                    report.revision >= Some(release.revision)
                        && !report.target_ports.contains(target.port)
                }
                (PortExposure::PodGone, None) => true,
            };
            if !is_unused {
                release.used_at = now;
            } else if now
                >= release.used_at + self.moves.leave_after().max(api_pool::LOAD_BALANCER_DELAY)
            {
                self.allocator.release_port(&target);
            }
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use api::{GatewayKey, PortKey, ShardId, TenantId};
    use api_snapshot::Command;
    use api_snapshot::tenancy::Tier;
    use api_snapshot::usage::ShardUsage;
    use operator_placement::{AddressMode, AddressRequest, Request};

    use super::*;

    fn planner() -> Planner {
        Planner::new(crate::Settings {
            shards: 1,
            shards_per_gateway: 1,
            address_mode: AddressMode::Services,
            translate: operator_translate::Settings::default(),
        })
    }

    /// Returns the target port that the Gateway had.
    fn create_and_delete(
        planner: &mut Planner,
        namespace: &str,
        number: usize,
        port: u16,
    ) -> Option<u16> {
        let (gateway, port) = (
            GatewayKey::new(namespace, &format!("web-{number}")),
            PortKey::tcp(port),
        );
        let request = Request {
            pool: None,
            tenant: TenantId::Namespace(namespace.into()),
            tier: Tier::Shuffle,
            sharing: None,
            address: AddressRequest::Any,
            ports: [port].into(),
        };
        let plan = planner.allocator.plan(&gateway, &request);
        planner.allocator.release(&gateway);
        planner.allocator.free_binding(&gateway, port);
        Some(plan.bindings.get(&port)?.target_port)
    }

    #[test]
    fn the_listeners_of_one_gateway_cannot_exhaust_the_limit() {
        let mut planner = planner();
        assert!((1..2000).all(|port| create_and_delete(&mut planner, "a", 0, port).is_some()));
        assert_eq!(planner.allocator.retired_ports().len(), 64);
    }

    #[test]
    fn a_new_leader_does_not_reuse_retired_ports_and_each_tenant_has_a_limit() {
        let mut committed = RoutingSnapshot::default();
        let mut ports = std::collections::BTreeSet::new();
        for (revision, namespace) in [(1, "a"), (2, "b")] {
            let (mut leader, mut plan) = (planner(), Plan::default());
            leader.restore(&committed);
            ports.extend(
                (0..2000)
                    .filter_map(|number| create_and_delete(&mut leader, namespace, number, 80)),
            );
            leader.add_retired_ports(&committed, &mut plan);
            committed.apply(Revision(revision), Command::Commit(plan.delta));
        }
        assert_eq!(ports.len(), 2 * 1024);
    }

    #[test]
    fn a_port_is_released_when_neither_clients_nor_the_shard_use_it() {
        // A report has a revision, and whether the port is open.
        for (exposure, report, is_released) in [
            (PortExposure::PodExists, Some((7, false)), true),
            (PortExposure::PodExists, Some((7, true)), false),
            (PortExposure::PodExists, Some((6, false)), false),
            (PortExposure::PodExists, None, false),
            (PortExposure::InSlice, Some((7, false)), false),
            (PortExposure::PodGone, None, true),
        ] {
            let mut planner = planner();
            let port = create_and_delete(&mut planner, "a", 0, 80);
            let reports = ShardReports::from_iter(report.map(|(revision, is_open)| {
                let usage = ShardUsage {
                    revision: Some(Revision(revision)),
                    target_ports: port.filter(|_| is_open).into_iter().collect(),
                    ..ShardUsage::default()
                };
                (ShardId(0), usage.into())
            }));
            for seconds in [0, 9, 10] {
                let target = planner.allocator.retired_ports().next().unwrap();
                planner.release_ports(
                    [(target, exposure)],
                    &reports,
                    Revision(7),
                    Duration::from_secs(seconds),
                );
            }
            assert_eq!(
                planner.allocator.retired_ports().len() == 0,
                is_released,
                "{exposure:?} {report:?}"
            );
        }
    }
}
