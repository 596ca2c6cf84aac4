//! Plans what follows from the ShardPool and from the reports of shards. `operator-scaling` decides; this turns decisions into plans.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::wake::{Wake, WakeAction, Workload};
use api::{BackendKey, GatewayKey, ShardId, TenantId};
use api_snapshot::RoutingSnapshot;
use api_snapshot::usage::UNDIVIDED_BUDGET;
use operator_index::{Index, ServiceKey};
use operator_placement::Assignments;
use operator_scaling::ShardReports;

use crate::plan::Plan;
use crate::planner::Planner;
use crate::tenancy::Demands;

/// How long the status of a Tenant reports that a budget has limited it.
const LIMITED_FOR: Duration = Duration::from_secs(60);

/// The longest delays of a move: for QUIC connections, which get as long as those over TCP, and for requests that wait for a backend at zero.
const QUIC_DRAIN_SECS_MAX: u32 = 600;
const WAKE_SECS_MAX: u32 = 60;

impl Planner {
    /// Takes the reports of one second. Call [`Planner::plan_pool`] next. Cost: O(tenants + size of the reports).
    pub fn observe(&mut self, now: Duration, reports: &ShardReports) {
        self.read_memory(reports);
        let hosts = self.gateway_tenants_of_guests(reports);
        for (number, pool) in &mut self.pools.open {
            let is_moving = self.moves.is_moving_in(*number, &self.allocator);
            let assignments = self.allocator.pool_or_insert(*number);
            let own = hosts
                .iter()
                .filter(|((shard, _), _)| shard.pool() == *number);
            assignments.gateway_tenant_of_guest = own
                .map(|(guest, host)| (guest.clone(), host.clone()))
                .collect();
            if let Some(sizing) = &pool.sizing {
                pool.scaler
                    .observe(now, sizing, reports, assignments, is_moving);
            }
        }
        let tenancy = &mut self.tenancy;
        let mut busiest: Vec<&(GatewayKey, u32)> = reports
            .values()
            .flat_map(|report| &report.gateways)
            .collect();
        busiest.sort_by_key(|(_, requests)| *requests);
        self.moves.set_busiest(
            busiest
                .into_iter()
                .map(|(gateway, _)| gateway.clone())
                .collect(),
        );
        self.moves
            .postpone_leaving(&self.allocator, now, |gateway, shard| {
                let Some(report) = reports.get(&shard) else {
                    return 0;
                };
                // kube-proxy forgets a UDP flow when its shard leaves the EndpointSlice.
                if report.draining_quic.contains(gateway) {
                    return QUIC_DRAIN_SECS_MAX;
                }
                // Without the Gateway, a shard would not get the endpoints for which its requests wait.
                let is_waking = report.waking.iter().any(|backend| {
                    let tenant = self.versions.index().tenant_of(&backend.namespace);
                    tenant == self.versions.index().tenant_of(&gateway.namespace)
                        || tenancy
                            .guests
                            .gateways_of(&tenant)
                            .any(|host| host == gateway)
                });
                if is_waking { WAKE_SECS_MAX } else { 0 }
            });
        tenancy.limited.retain(|_, (_, at)| now < *at + LIMITED_FOR);
        tenancy.budget_use.clear();
        for usage in reports.values().flat_map(|report| &*report.tenants) {
            for (field, demand) in &usage.demands {
                let total = tenancy
                    .budget_use
                    .entry(usage.tenant.clone())
                    .or_default()
                    .entry(field.clone())
                    .or_default();
                *total = if field == UNDIVIDED_BUDGET {
                    *demand.max(total)
                } else {
                    total.saturating_add(*demand)
                };
            }
            if let Some(field) = &usage.limited_by {
                tenancy
                    .limited
                    .insert(usage.tenant.clone(), (field.clone(), now));
            }
        }
    }

    /// Computes the size of each pool and the shards of tenants. The next plan contains them.
    pub fn resize_pool(&mut self, now: Duration, reports: &ShardReports) {
        for (number, pool) in &mut self.pools.open {
            if let Some(sizing) = &pool.sizing {
                pool.scaler
                    .apply(now, sizing, reports, self.allocator.pool_or_insert(*number));
            }
        }
    }

    /// Plans the size of each pool, the shards of tenants, and the shares of their budgets. Gateways follow with [`Planner::next_moves`].
    pub fn plan_pool(
        &mut self,
        committed: &RoutingSnapshot,
        now: Duration,
        reports: &ShardReports,
    ) -> Plan {
        self.sync_additional_pools();
        self.abandon_unserved_gateways(committed, reports);
        self.resize_pool(now, reports);
        let mut demands: BTreeMap<TenantId, Demands> = BTreeMap::new();
        for (shard, report) in reports {
            for usage in report
                .tenants
                .iter()
                .filter(|usage| usage.demand_permille > 0)
            {
                demands
                    .entry(usage.tenant.clone())
                    .or_default()
                    .insert(*shard, usage.demand_permille);
            }
        }
        // Those without demand get equal shares again.
        for tenant in std::mem::replace(&mut self.tenancy.demands, demands.clone()).into_keys() {
            demands.entry(tenant).or_default();
        }
        for guest in self.take_moved_guests() {
            demands.entry(guest).or_default();
        }
        let mut plan = Plan::default();
        self.put_tenants_with(committed, &demands, &mut plan);
        self.put_out_of_service(committed, &mut plan);
        self.release_sharded_fronts(committed, &mut plan);
        self.put_peers(committed, reports, &mut plan);
        let (versions, allocator) = (&self.versions, &self.allocator);
        self.shard_zones
            .put_outdated(committed, versions, allocator, now, reports, &mut plan);
        plan
    }

    /// The workloads that must be scaled up, because requests wait for them.
    pub fn workloads_to_wake(
        &mut self,
        now: Duration,
        reports: &ShardReports,
    ) -> Vec<(Workload, WakeAction)> {
        let tenancy = &mut self.tenancy;
        let waking = reports.values().flat_map(|report| &report.waking);
        let wakes = waking
            .filter(|key| {
                self.versions
                    .translation()
                    .wakeable_backends()
                    .contains(key)
            })
            .filter_map(|key| wake_of(self.versions.index(), key));
        let due = wakes.filter(|wake| tenancy.sleepers.must_wake(now, wake));
        due.map(|wake| (wake.workload.clone(), WakeAction::Wake))
            .collect()
    }

    /// The workloads that are idle, or did not start in time. Call it each second. Cost: O(backends that scale to zero);
    /// while a shard is silent, also O(Gateways + routes of these backends).
    pub fn check_workloads(
        &mut self,
        now: Duration,
        reports: &ShardReports,
    ) -> Vec<(Workload, WakeAction)> {
        let unreported = self.gateways_on_silent_shards(reports);
        let (versions, translation) = (&self.versions, self.versions.translation());
        // The translation does not know the backends of a Gateway that cannot be read.
        let is_unknown = unreported
            .iter()
            .any(|key| versions.kept().keeps_gateway(key));
        let is_reported = |backend: &BackendKey| {
            unreported.is_empty()
                || !is_unknown
                    && !translation.is_kept_backend(backend)
                    && translation
                        .gateways_using(versions.index(), backend)
                        .is_disjoint(&unreported)
        };
        let backends = self
            .versions
            .translation()
            .wakeable_backends()
            .iter()
            .filter_map(|key| {
                let has_endpoint = !self
                    .versions
                    .translation()
                    .backend(key)?
                    .endpoints
                    .is_empty();
                Some((key, wake_of(self.versions.index(), key)?, has_endpoint))
            });
        self.tenancy
            .sleepers
            .check(now, backends, reports, is_reported)
    }

    /// The Gateways with a usable shard that has not reported.
    fn gateways_on_silent_shards(&self, reports: &ShardReports) -> BTreeSet<GatewayKey> {
        let running = self
            .pools()
            .filter(|(_, pool)| pool.size().is_none_or(|size| size.shards > 0));
        let silent: BTreeSet<&ShardId> = running
            .filter_map(|(number, _)| self.allocator.pool(number))
            .flat_map(Assignments::usable)
            .filter(|shard| !reports.contains_key(shard))
            .collect();
        if silent.is_empty() {
            return BTreeSet::new();
        }
        let is_affected = |gateway: &&GatewayKey| {
            let placement = self.allocator.placement(gateway);
            placement.is_some_and(|placement| {
                placement
                    .all_shards()
                    .iter()
                    .any(|shard| silent.contains(shard))
            })
        };
        self.allocator
            .gateways()
            .filter(is_affected)
            .cloned()
            .collect()
    }
}

fn wake_of<'i>(index: &'i Index, backend: &BackendKey) -> Option<&'i Wake> {
    index
        .service(&ServiceKey::new(&backend.namespace, &backend.name))?
        .valid_wake()
        .filter(|_| backend.kind.is_service())
}
