//! In a cluster: publishes the desired Service of each Gateway, and runs the pools.

mod last_settings;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::condition::Reason;
use api::wake::{WakeAction, Workload};
use api::{GatewayKey, Name, PoolNumber, PortKey, Revision, ShardId, TenantDirectory};
use api_snapshot::RoutingSnapshot;
use api_telemetry::Chain;
use api_telemetry::metrics::Source;
use operator_distribute::Confirmations;
use operator_infrastructure::{
    BackendService, BackendServices, ClassFinalizers, DesiredService, ObservedService, OwnWrites,
    PoolController, PoolSpec, RequestedAddress, ServiceController, ServiceSettings, ShardPods,
    WorkloadScaler, service_type,
};
use operator_kubernetes::Client;
use operator_objects::spec::XBackend;
use operator_planner::{Planner, Pool};
use operator_status::{GatewayFacts, StatusAddress};
use operator_translate::TenantSettings;
use tokio::sync::{mpsc, watch};

use self::last_settings::LastSettings;

/// The Services of all Gateways, and the pools that serve them.
pub struct GatewayServices {
    pub(crate) service_controller: ServiceController,
    /// The last reports of the rollout, for Gateways with a confirmed shard.
    pub(crate) confirmations: BTreeMap<GatewayKey, Confirmations>,
    observed_services: mpsc::Receiver<ObservedService>,
    main_pool_controller: PoolController,
    /// They run only while this replica leads.
    additional_pools: BTreeMap<PoolNumber, PoolController>,
    /// Set while this replica leads.
    client: Option<Client>,
    workloads: WorkloadScaler,
    backend_services: BackendServices,
    class_finalizers: Option<ClassFinalizers>,
    own_writes: Option<OwnWrites>,
    /// Whether this leader has published every Gateway.
    is_complete: bool,
    pool: watch::Receiver<Option<PoolSpec>>,
    /// Settings of the Services in the main pool, which a Gateway can override.
    settings: ServiceSettings,
    /// `staleEndpointsWaitSeconds` of the pool.
    stale_endpoints_wait: Option<Duration>,
    /// The Services and endpoints that exist.
    observed: BTreeMap<GatewayKey, ObservedService>,
    /// Gateways whose desired Service may differ from the published one.
    outdated: BTreeSet<GatewayKey>,
    /// Desired Services that were published since this replica leads.
    published: BTreeMap<GatewayKey, DesiredService>,
    last_settings: LastSettings,
    /// Gateways whose parameters have not been read yet. Their Services stay as they are.
    unread: BTreeSet<GatewayKey>,
    /// Every Gateway was published. Services without a Gateway are deleted as soon as no Gateway is `unread`.
    must_delete_unowned: bool,
}

/// A change in the cluster.
pub(crate) enum ClusterEvent {
    /// A Service or its endpoints changed.
    Service(ObservedService),
    /// The ShardPool changed.
    Pool(PoolSpec),
}

impl GatewayServices {
    /// Follows the cluster. Writes nothing before this replica leads.
    pub fn new(
        service_controller: ServiceController,
        observed_services: mpsc::Receiver<ObservedService>,
        main_pool_controller: PoolController,
        workloads: WorkloadScaler,
        class_finalizers: Option<ClassFinalizers>,
    ) -> Self {
        Self {
            backend_services: BackendServices::start(service_controller.tenants()),
            service_controller,
            observed_services,
            pool: main_pool_controller.specs(),
            main_pool_controller,
            additional_pools: BTreeMap::new(),
            client: None,
            workloads,
            class_finalizers,
            own_writes: None,
            is_complete: false,
            settings: ServiceSettings::default(),
            stale_endpoints_wait: None,
            observed: BTreeMap::new(),
            confirmations: BTreeMap::new(),
            outdated: BTreeSet::new(),
            published: BTreeMap::new(),
            last_settings: LastSettings::default(),
            unread: BTreeSet::new(),
            must_delete_unowned: false,
        }
    }

    /// Also reports the failed writes of this replica's own objects.
    pub fn with_own_writes(self, own_writes: Option<OwnWrites>) -> Self {
        Self { own_writes, ..self }
    }

    /// Metrics of the writes.
    pub fn metrics(&self) -> Vec<Arc<dyn Source>> {
        let mut sources = vec![self.service_controller.metrics()];
        sources.extend(self.main_pool_controller.metrics());
        sources
    }

    /// The tenant of each namespace, for writers that let tenants take turns.
    pub fn tenants(&self) -> TenantDirectory {
        self.service_controller.tenants()
    }

    /// Runs a controller for each pool, and gives it the committed size.
    pub(crate) fn publish_pools(&mut self, planner: &Planner) {
        self.additional_pools
            .retain(|number, _| planner.pool(*number).is_some());
        let mut has_new_pool = false;
        for (number, pool) in planner.pools() {
            if let Some(name) = pool.name() {
                self.additional_pools.entry(number).or_insert_with(|| {
                    has_new_pool = true;
                    let controller = self.main_pool_controller.start_additional(name, number);
                    controller.lead(self.client.clone());
                    controller
                });
            }
        }
        for (number, controller) in self.pool_controllers() {
            let size = planner.pool(number).and_then(Pool::size).cloned();
            controller.set_size(size.map(|size| api_pool::PoolSize {
                unapplied: planner.unapplied_sharding(number),
                ..size
            }));
        }
        if has_new_pool {
            self.publish_ports(planner);
            self.publish_usage(planner);
        }
    }

    fn pool_controllers(&self) -> impl Iterator<Item = (PoolNumber, &PoolController)> {
        let additional = self
            .additional_pools
            .iter()
            .map(|(number, controller)| (*number, controller));
        [(PoolNumber::MAIN, &self.main_pool_controller)]
            .into_iter()
            .chain(additional)
    }

    /// The highest shard of each additional pool that has pods; `None` until the pods are listed.
    pub(crate) fn additional_pools_with_pods(&self) -> Option<BTreeMap<Name, ShardId>> {
        let pods = self.service_controller.pods();
        pods.borrow().as_ref().map(ShardPods::additional_pools)
    }

    pub(crate) fn scale_workloads(&self, actions: Vec<(Workload, WakeAction)>) {
        self.workloads.submit(actions);
    }

    /// Asks for the Services that XBackends lack.
    pub(crate) fn publish_backend_services(&self, planner: &Planner) {
        let missing = planner
            .translation()
            .xbackends_without_service()
            .iter()
            .filter_map(|key| {
                let backend = planner.index().xbackend(key)?;
                Some(BackendService {
                    owner: key.clone(),
                    uid: backend.meta.uid.clone(),
                    name: backend.service.meta.name.clone(),
                    generation_label: (
                        XBackend::GENERATION_LABEL,
                        backend.meta.generation.to_string(),
                    ),
                    selector: backend.selector.clone(),
                    port: backend.port,
                })
            });
        self.backend_services.set_missing(missing.collect());
    }

    /// Passes the failed writes that have no status of their own to the ShardPool.
    pub(crate) fn publish_failures(&self) {
        let of_classes = self.class_finalizers.iter();
        let of_classes = of_classes.flat_map(ClassFinalizers::failures);
        let own = self.own_writes.iter().flat_map(OwnWrites::failures);
        let failures = own
            .chain(of_classes)
            .chain(self.workloads.failures())
            .chain(self.backend_services.failures());
        self.main_pool_controller.set_failures(failures.collect());
        for controller in self.additional_pools.values() {
            controller.set_failures(Vec::new());
        }
    }

    /// The failed writes that no Gateway reports.
    pub(crate) fn failing_writes(&self) -> Vec<String> {
        let controllers = self.pool_controllers();
        controllers
            .flat_map(|(_, controller)| controller.failing_writes())
            .collect()
    }

    pub(crate) fn set_confirmations(&mut self, gateway: GatewayKey, shards: Confirmations) {
        self.outdated.insert(gateway.clone());
        match shards == Confirmations::default() {
            true => self.confirmations.remove(&gateway),
            false => self.confirmations.insert(gateway, shards),
        };
    }

    pub(crate) fn pool(&self) -> Option<PoolSpec> {
        self.pool.borrow().clone()
    }

    /// Waits until the ShardPool has been read.
    pub(crate) async fn read_pool(&mut self) -> Option<PoolSpec> {
        let spec = self.pool.wait_for(Option::is_some).await;
        spec.ok()?.clone()
    }

    /// Waits for a change. Cancel safety: safe.
    pub(crate) async fn next(&mut self) -> ClusterEvent {
        loop {
            tokio::select! {
                Some(observed) = self.observed_services.recv() => {
                    let published = self.published.get(&observed.gateway);
                    if !observed.exists && published.is_some_and(|service| service.keeps_settings) {
                        self.outdated.insert(observed.gateway.clone());
                    }
                    self.observed.insert(observed.gateway.clone(), observed.clone());
                    return ClusterEvent::Service(observed);
                }
                Ok(()) = self.pool.changed() => {
                    let spec = self.pool.borrow_and_update().clone();
                    // A deleted ShardPool keeps its last settings, so that Gateways are still served.
                    if let Some(spec) = spec {
                        return ClusterEvent::Pool(spec);
                    }
                }
                else => return std::future::pending().await,
            }
        }
    }

    /// The settings of Services changed: every Service is outdated. Returns whether they did.
    pub(crate) fn set_settings(&mut self, pool: &PoolSpec) -> bool {
        let is_changed =
            self.settings != pool.service || self.stale_endpoints_wait != pool.stale_endpoints_wait;
        self.settings.clone_from(&pool.service);
        self.stale_endpoints_wait = pool.stale_endpoints_wait;
        is_changed
    }

    /// The desired Services of these Gateways may have changed.
    pub(crate) fn mark_outdated(&mut self, gateways: impl IntoIterator<Item = GatewayKey>) {
        self.outdated.extend(gateways);
    }

    /// Starts or stops to write. A new leader publishes the Services of all Gateways again.
    pub(crate) fn lead(&mut self, client: Option<Client>) {
        self.outdated.clear();
        self.published.clear();
        self.last_settings = LastSettings::default();
        self.unread.clear();
        self.must_delete_unowned = false;
        // Another replica may change them now.
        self.observed.clear();
        while self.observed_services.try_recv().is_ok() {}
        self.service_controller.lead(client.clone());
        self.main_pool_controller.lead(client.clone());
        self.additional_pools.clear();
        self.client.clone_from(&client);
        self.backend_services.lead(client.clone());
        if let Some(finalizers) = &self.class_finalizers {
            finalizers.lead(client.clone());
        }
        self.is_complete = false;
        if let Some(own_writes) = &self.own_writes {
            own_writes.lead(client.is_some());
        }
        self.workloads.lead(client);
    }

    /// Every Gateway was published: Services without a Gateway can be deleted.
    pub(crate) fn complete(&mut self) {
        self.must_delete_unowned = true;
        self.is_complete = true;
        self.delete_unowned();
    }

    fn delete_unowned(&mut self) {
        if self.must_delete_unowned && self.unread.is_empty() {
            self.must_delete_unowned = false;
            self.service_controller.complete();
        }
    }

    /// Publishes the desired Services that changed.
    pub(crate) fn publish(&mut self, planner: &Planner, committed: &RoutingSnapshot) {
        let (mut is_changed, mut has_new_ports) = (false, false);
        for gateway in std::mem::take(&mut self.outdated) {
            // Its translation is ahead of its placement.
            if planner.translation().is_withheld(&gateway) {
                self.outdated.insert(gateway);
                continue;
            }
            self.unread.remove(&gateway);
            // Its object cannot be read, but its committed entries are served: its Service stays as it is.
            if planner.versions().kept().keeps_gateway(&gateway) {
                continue;
            }
            let is_member = planner.translation().generated_name(&gateway).is_some();
            if is_member || planner.translation().gateway_status(&gateway).is_none() {
                self.observed.remove(&gateway);
                self.last_settings.remove(&gateway);
                self.published.remove(&gateway);
                let class = planner
                    .index()
                    .gateway(&gateway)
                    .map(|object| object.class_name.clone());
                match class {
                    // Tools replace a GatewayClass by deleting and creating it.
                    Some(name) if planner.index().class(&name).is_none() => {
                        self.service_controller.keep_address(gateway);
                    }
                    class => self.service_controller.delete(gateway, class),
                }
                is_changed = true;
                continue;
            }
            let parameters = planner.translation().config_map(&gateway);
            let is_unread = parameters.is_some_and(|key| planner.index().is_unread(key))
                || self.pool_settings(planner, &gateway).is_none();
            if is_unread && !self.published.contains_key(&gateway) {
                self.unread.insert(gateway);
                continue;
            }
            let Some(kept) = self.kept_service(planner, &gateway) else {
                self.published.remove(&gateway);
                self.last_settings.remove(&gateway);
                self.service_controller.keep_address(gateway);
                continue;
            };
            // The parameters of a joining Gateway are meant for its next pool, but they are better
            // than no Service.
            let is_missing = self
                .observed
                .get(&gateway)
                .is_some_and(|service| !service.exists);
            let is_due = !planner.is_joining_pool(&gateway)
                || (is_missing && !self.last_settings.has(&kept));
            let requested = self.with_settings(planner, &kept).filter(|_| is_due);
            let serving_pool = planner.allocator().serving_pool(&gateway);
            let settings = self.last_settings.choose(requested, kept, serving_pool);
            let desired = with_endpoints(
                settings,
                planner,
                committed,
                self.confirmations.get(&gateway),
            );
            let published = self.published.get(&gateway);
            if published == Some(&desired) {
                continue;
            }
            is_changed |= published.is_none_or(|published| published.shards != desired.shards);
            has_new_ports |= published.is_none_or(|published| published.ports != desired.ports);
            self.published.insert(gateway, desired.clone());
            self.service_controller.set(desired);
        }
        if is_changed {
            self.publish_usage(planner);
        }
        if has_new_ports {
            self.publish_ports(planner);
        }
        self.delete_unowned();
    }

    /// Reports the shards that are in use, which the pool must keep. Cost: O(shards).
    pub(crate) fn publish_usage(&self, planner: &Planner) {
        let highest = planner.allocator().highest_shards();
        let count_in = |number| {
            planner
                .allocator()
                .pool(number)
                .map_or(0, |pool| pool.gateways())
        };
        for (number, controller) in self.pool_controllers() {
            controller.set_highest_in_use(highest.get(&number).copied());
            controller.set_gateways(u32::try_from(count_in(number)).unwrap_or(u32::MAX));
        }
    }

    /// Reports the target ports of all Gateways. Cost: O(Gateways).
    pub(crate) fn publish_ports(&self, planner: &Planner) {
        if !self.main_pool_controller.lists_ports() {
            return;
        }
        let allocator = planner.allocator();
        let gateways = allocator.gateways();
        let bindings = gateways.filter_map(|gateway| allocator.bindings(gateway));
        let ports = bindings.flatten().map(|(port, binding)| PortKey {
            port: binding.target_port,
            transport: port.transport,
        });
        // Each pool lists all of them, so that a port is open before its Gateway moves there.
        let ports = ports.collect();
        for (_, controller) in self.pool_controllers() {
            controller.set_ports(&ports, self.is_complete);
        }
    }

    /// Reports which of our classes have Gateways. Cost: O(Gateways).
    pub(crate) fn publish_classes(&self, planner: &Planner) {
        let (unreadable, _) = planner.versions().kept().unreadable_objects();
        let Some(finalizers) = self.class_finalizers.as_ref().filter(|_| unreadable == 0) else {
            return;
        };
        let index = planner.index();
        let used = BTreeSet::from_iter(index.gateways().map(|(_, gateway)| &gateway.class_name));
        let ours = index
            .classes()
            .filter(|(_, class)| class.controller_name == api::controller_name());
        finalizers.set(
            ours.map(|(name, _)| (name.clone(), used.contains(name)))
                .collect(),
        );
    }

    /// The zones of the shards' nodes.
    pub(crate) fn zones(&self) -> BTreeMap<api::ShardId, String> {
        let pods = self.service_controller.pods();
        pods.borrow()
            .as_ref()
            .map(ShardPods::zones)
            .unwrap_or_default()
    }

    /// Shards in the EndpointSlices of a Gateway.
    pub(crate) fn written_shards(&self, gateway: &GatewayKey) -> Option<&[api::ShardId]> {
        self.observed.get(gateway)?.endpoint_shards.as_deref()
    }

    /// The pool whose settings the Service of a Gateway has got.
    pub(crate) fn written_pool(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        self.observed.get(gateway)?.pool
    }

    /// Adds the address of a Gateway's Service to its status. `written` are the addresses in the current status,
    /// and `written_problem` is what it says about the Service and the EndpointSlices.
    pub(crate) fn add_to(
        &self,
        gateway: &GatewayKey,
        facts: &mut GatewayFacts,
        written: impl FnOnce() -> Vec<StatusAddress>,
        written_problem: impl FnOnce() -> Option<(Reason, String)>,
    ) {
        facts.has_service = true;
        let Some(observed) = self.observed.get(gateway) else {
            // A new leader renders the statuses before it has compared the Services.
            facts.addresses = written();
            facts.not_placed = facts.not_placed.take().or_else(written_problem);
            return;
        };
        let addresses = observed.addresses.iter().map(|address| StatusAddress {
            kind: address.kind.as_str(),
            value: address.value.clone(),
            routability: address.routability.into(),
        });
        facts.addresses = addresses.collect();
        if observed.is_untried
            && let Some(problem) = written_problem()
        {
            facts.not_placed = Some(problem);
        } else if let Some(problem) = &observed.problem {
            match problem.reason {
                Reason::PartiallyAssigned => {
                    facts.partially_assigned = Some(problem.message.clone());
                }
                reason => facts.not_placed = Some((reason, problem.message.clone())),
            }
        }
    }

    /// The settings of Services in the pool of a Gateway, and its wait for stale slices. `None` while
    /// the ShardPool is unknown: those of another pool could publish an internal Gateway.
    fn pool_settings<'a>(
        &'a self,
        planner: &'a Planner,
        gateway: &GatewayKey,
    ) -> Option<(&'a ServiceSettings, Option<Duration>)> {
        let number = planner.service_pool(gateway).unwrap_or_default();
        if number == PoolNumber::MAIN {
            return Some((&self.settings, self.stale_endpoints_wait));
        }
        let spec = planner.pool(number)?.spec()?;
        Some((&spec.service, spec.stale_endpoints_wait()))
    }

    /// The Service of a Gateway that keeps the settings that it has. `None` without a valid Gateway.
    fn kept_service(&self, planner: &Planner, gateway: &GatewayKey) -> Option<DesiredService> {
        let object = planner.index().gateway(gateway)?;
        let (of_pool, stale_wait) = self.pool_settings(planner, gateway).unzip();
        let addresses = object.addresses.iter().map(|address| RequestedAddress {
            type_: address.kind.clone(),
            value: address.value.clone().unwrap_or_default(),
            routability: address.routability.clone(),
        });
        Some(DesiredService {
            gateway: gateway.clone(),
            uid: object.meta.uid.clone(),
            class: object.class_name.clone(),
            ports: BTreeMap::new(),
            shards: Vec::new(),
            leaving: Vec::new(),
            unconfirmed: Vec::new(),
            withdrawn: Vec::new(),
            labels: BTreeMap::new(),
            annotations: BTreeMap::new(),
            addresses: addresses.collect(),
            pool: planner.service_pool(gateway).unwrap_or_default(),
            settings: of_pool.cloned().unwrap_or_default(),
            keeps_settings: true,
            stale_wait: stale_wait.flatten(),
        })
    }

    /// Adds the settings that a Gateway asks for. `None` when they are invalid.
    fn with_settings(&self, planner: &Planner, kept: &DesiredService) -> Option<DesiredService> {
        let gateway = &kept.gateway;
        let infrastructure = planner.translation().infrastructure(gateway)?;
        let (of_pool, _) = self.pool_settings(planner, gateway)?;
        let mut parameters = infrastructure.parameters.clone();
        // Translation compares them with the pool of the class. If that is refused, the Gateway is in another one.
        let tenant = TenantSettings::of(
            planner.index(),
            &planner.index().tenant_of(&gateway.namespace),
        );
        if let Some((parameters, allowed)) = parameters.as_mut().zip(tenant.allowed_service()) {
            allowed.restrict_parameters(of_pool, parameters);
        }
        let mut settings = match &parameters {
            None => of_pool.clone(),
            Some(parameters) => match of_pool.overridden(parameters) {
                Ok(settings) => settings,
                Err(error) => {
                    // Translate checks them too, and the Gateway's status contains the error.
                    tracing::warn!(%gateway, error = %Chain(&error), "invalid parameters for the gateway's Service");
                    return None;
                }
            },
        };
        settings.type_ = Some(service_type(settings.service_type(), &kept.addresses));
        Some(DesiredService {
            labels: infrastructure.labels.clone(),
            annotations: infrastructure.annotations.clone(),
            settings,
            keeps_settings: false,
            ..kept.clone()
        })
    }
}

/// Adds the ports and shards that serve a Gateway now.
fn with_endpoints(
    settings: DesiredService,
    planner: &Planner,
    committed: &RoutingSnapshot,
    reported: Option<&Confirmations>,
) -> DesiredService {
    let gateway = &settings.gateway;
    let excluded = planner.excluded_ports().of(gateway);
    let bindings = planner.allocator().bindings(gateway).into_iter().flatten();
    let ports = bindings
        .filter(|(port, _)| !excluded.contains(port))
        .map(|(port, binding)| (*port, binding.target_port));
    // No shard serves a new Gateway before its first activation.
    let is_active = planner.is_adopted(gateway)
        || committed
            .gateway(gateway)
            .is_some_and(|chain| chain.active() != Revision(0));
    let placement = planner.allocator().placement(gateway);
    let placement = placement.filter(|_| is_active);
    let (mut shards, mut leaving) =
        placement.map_or_else(Default::default, |placed| (placed.shards, placed.leaving));
    if planner.is_overlapping(gateway) {
        shards.append(&mut leaving);
    }
    let Confirmations {
        confirmed,
        withdrawn,
        unreachable: _,
        is_cut_off: _,
    } = reported.cloned().unwrap_or_default();
    let unconfirmed = shards
        .iter()
        .chain(&leaving)
        .copied()
        .filter(|shard| !confirmed.contains(shard));
    DesiredService {
        ports: ports.collect(),
        unconfirmed: unconfirmed.collect(),
        withdrawn,
        shards,
        leaving,
        ..settings
    }
}

/// Waits for a change in the cluster. If `services` is `None`, it never completes. Cancel safety: safe.
pub(crate) async fn next_event(services: &mut Option<GatewayServices>) -> ClusterEvent {
    match services {
        Some(services) => services.next().await,
        None => std::future::pending().await,
    }
}
