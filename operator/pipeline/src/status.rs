//! Renders the statuses of changed objects from the planner's conditions and the progress of the rollout.

mod backends;
mod former_addresses;
mod held;
mod ingress;
mod listener_sets;
mod pace;
mod pool_moves;
mod withdrawn;
mod written;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::{Reason, types};
use api::{
    GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, Revision, RouteKey,
    TenantId,
};
use api_snapshot::GatewayDelta;
use api_snapshot::tenancy::Sharing;
use operator_objects::Unread;
use operator_placement::{BlastRadius, PlanError};
use operator_planner::{Planner, TenantStatus, routes_of};
use operator_status::{
    GatewayFacts, ListenerFacts, ParentFacts, StatusAddress, Statuses, class_status, defect,
    gateway_status, listener_set_status, route_status, written_problem,
};
use operator_translate::status::{
    AncestorStatus, Condition, ListenerStatus, ObjectStatus, ParentStatus, gateway_object, is_true,
    listener_set_object,
};
use operator_translate::{Translation, policies_of_gateway};
use parking_lot::{Mutex, RwLock};
use serde_json::Value;

pub(crate) use self::backends::routes_without_endpoints;
use self::listener_sets::{SetRollout, listener_sets_of};
pub(crate) use self::pace::Pace;
use self::pool_moves::PoolMoves;
use crate::progress::{Progress, Served, waiting_reason};
use crate::services::GatewayServices;

/// Statuses that the next change can wait for: about 25 ms. All statuses of 100,000 routes take seconds.
const AT_ONCE_MAX: usize = 500;
/// Outdated statuses that are rendered between two looks for changes: about 5 ms.
const STEP_MAX: usize = 100;

/// Projects the state of the pipeline onto the objects' statuses. The only writer of [`Statuses`] on a leader.
pub(crate) struct StatusProjector {
    pub(crate) statuses: Arc<RwLock<Statuses>>,
    pub(crate) progress: Progress,
    /// Objects whose statuses are rendered when no change waits. Bound: the number of objects.
    outdated: BTreeSet<ObjectKey>,
    /// Objects of a large change, by namespace. Their statuses would report a generation that is not
    /// committed as served. Bound: the number of objects.
    postponed: BTreeMap<api::Name, BTreeSet<ObjectKey>>,
    /// Whether further plans wait, so that all statuses are left to [`StatusProjector::catch_up`].
    pub(crate) is_deferring: bool,
    /// The Rollback whose step is being committed. Its status must wait until the revision is known.
    pub(crate) resolving: Option<ObjectKey>,
    /// The revision of each Rollback in each of its Gateways.
    rollbacks: BTreeMap<ObjectKey, Vec<(GatewayKey, Revision)>>,
    /// A proposal that waits.
    waiting: Option<Waiting>,
    /// Policies whose `Programmed` waits for a Gateway. It can have thousands on its routes, so a rollout renders only these again.
    reconciling: Mutex<BTreeMap<GatewayKey, BTreeSet<ObjectKey>>>,
    /// Only for Gateways with ListenerSets.
    set_rollouts: Mutex<BTreeMap<GatewayKey, SetRollout>>,
    pub(crate) pool_moves: PoolMoves,
    /// The last rendered status of each Tenant.
    tenants: BTreeMap<String, TenantStatus>,
    /// The Tenants that [`StatusProjector::changed_tenants`] has yet to compare.
    unchecked_tenants: Vec<(TenantId, BlastRadius)>,
}

struct Waiting {
    reason: String,
    objects: BTreeSet<ObjectKey>,
}

/// What statuses are rendered from.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) planner: &'a Planner,
    /// In a cluster.
    pub(crate) services: Option<&'a GatewayServices>,
    /// Objects that may exist, but have not been read.
    pub(crate) unread: &'a Unread,
}

impl StatusProjector {
    pub(crate) fn new(statuses: Arc<RwLock<Statuses>>) -> Self {
        Self {
            statuses,
            progress: Progress::default(),
            outdated: BTreeSet::new(),
            postponed: BTreeMap::new(),
            is_deferring: false,
            resolving: None,
            rollbacks: BTreeMap::new(),
            waiting: None,
            reconciling: Mutex::default(),
            set_rollouts: Mutex::default(),
            pool_moves: PoolMoves::default(),
            tenants: BTreeMap::new(),
            unchecked_tenants: Vec::new(),
        }
    }

    /// Takes the policies that wait for the rollout of a Gateway. Render them next.
    pub(crate) fn take_reconciling(&mut self, gateway: &GatewayKey) -> BTreeSet<ObjectKey> {
        self.reconciling
            .get_mut()
            .remove(gateway)
            .unwrap_or_default()
    }

    /// Those of [`objects_of_gateway`] whose statuses may have changed with the rollout or the Service of a Gateway. Render them next.
    pub(crate) fn affected_by(&self, view: View<'_>, gateway: &GatewayKey) -> Vec<ObjectKey> {
        let (index, translation) = (view.planner.index(), view.planner.translation());
        let mut objects = self.outdated_sets(view, gateway);
        if gateway.is_part() {
            return objects;
        }
        let own = gateway_object(gateway);
        objects.extend(index.inherited_policies_of(&own));
        let parts = view.planner.parts_of(gateway);
        objects.extend(parts.flat_map(|part| self.outdated_sets(view, part)));
        objects.extend(
            translation
                .members_of(gateway)
                .flat_map(|member| self.affected_by(view, member)),
        );
        objects.push(own);
        objects
    }

    /// The ListenerSets whose statuses may have changed with the rollout of a table.
    fn outdated_sets(&self, view: View<'_>, table: &GatewayKey) -> Vec<ObjectKey> {
        let rollouts = &mut self.set_rollouts.lock();
        let Some(rollout) = rollouts.get_mut(table) else {
            return Vec::new();
        };
        let (planner, gateway) = (view.planner, table.whole());
        let exists = |set: &_| {
            let status = planner.translation().listener_set_status(set);
            status.is_some_and(|status| status.gateway == gateway)
                && planner.tables_of_set(&gateway, set).contains(table)
        };
        let facts = self.gateway_facts(view, table, &gateway_object(&gateway));
        match rollout.outdated(&facts, exists) {
            Some(sets) => sets.iter().map(listener_set_object).collect(),
            None if table.is_part() => {
                let sets = planner.index().listener_sets_in(&table.namespace);
                sets.map(listener_set_object).collect()
            }
            None => {
                let sets = planner.index().listener_sets_of(table);
                sets.map(listener_set_object).collect()
            }
        }
    }

    /// The facts of the first table of a ListenerSet that does not serve it yet, or else of its first.
    fn set_facts(
        &self,
        view: View<'_>,
        gateway: &GatewayKey,
        set: &ListenerSetKey,
    ) -> GatewayFacts {
        let tables = view.planner.tables_of_set(gateway, set).into_iter();
        let facts = tables.map(|table| {
            let mut facts = self.gateway_facts(view, &table, &listener_set_object(set));
            let rollouts = &mut self.set_rollouts.lock();
            rollouts.entry(table).or_default().adapt(set, &mut facts);
            facts
        });
        let first = facts.min_by_key(|facts| facts.committed <= facts.propagated);
        first.unwrap_or_default()
    }

    /// Renders the statuses of these objects. Leaves more than [`AT_ONCE_MAX`] to [`StatusProjector::catch_up`].
    pub(crate) fn update(&mut self, view: View<'_>, objects: BTreeSet<ObjectKey>) {
        let mut objects = self.with_ingresses(view, objects);
        objects.extend(
            Vec::from_iter(
                objects
                    .iter()
                    .filter_map(|object| view.planner.records().rollback_of(object)),
            )
            .into_iter()
            .filter(|rollback| self.resolving.as_ref() != Some(rollback)),
        );
        if self.is_deferring || objects.len() > AT_ONCE_MAX {
            return self.outdated.extend(objects);
        }
        self.update_at_once(view, objects);
    }

    fn update_at_once(&mut self, view: View<'_>, objects: BTreeSet<ObjectKey>) {
        for object in &objects {
            self.outdated.remove(object);
        }
        self.render_all(view, objects);
    }

    /// Renders some of the outdated statuses.
    pub(crate) fn catch_up(&mut self, view: View<'_>) {
        let objects = std::iter::from_fn(|| self.outdated.pop_first());
        let objects = Vec::from_iter(objects.take(STEP_MAX));
        self.render_all(view, objects);
    }

    /// Takes the objects whose large change has ended. Render them next.
    pub(crate) fn take_resumed(&mut self, translation: &Translation) -> BTreeSet<ObjectKey> {
        let resumed = self
            .postponed
            .extract_if(.., |namespace, _| !translation.is_busy(namespace));
        resumed.flat_map(|(_, objects)| objects).collect()
    }

    /// The objects that [`StatusProjector::catch_up`] has yet to render.
    pub(crate) fn outdated(&self) -> &BTreeSet<ObjectKey> {
        &self.outdated
    }

    /// Also removes the statuses of objects that have none any more.
    fn render_all(&mut self, view: View<'_>, objects: impl IntoIterator<Item = ObjectKey>) {
        let now = format!("{:.0}", jiff::Timestamp::now());
        for object in objects {
            if view.planner.translation().is_busy(&object.namespace) {
                let postponed = self.postponed.entry(object.namespace.clone());
                postponed.or_default().insert(object);
                continue;
            }
            let status = match Kind::of(&object) {
                Some(Kind::Tenant) => {
                    let tenant = TenantId::Tenant(object.name.to_string());
                    let radii = [(&tenant, view.planner.allocator().blast_radius(&tenant))];
                    let status = view.planner.tenant_status(&object.name, &radii.into());
                    self.render_tenant(&object.name, status)
                }
                Some(Kind::Ingress) => self.render_ingress(view, &object),
                Some(Kind::Rollback) => self.render_rollback(view, &object),
                _ => self.render(view, &object),
            };
            let status = held::with_notice(view.planner, &object, status);
            if let Some(status) = status {
                if view.planner.index().is_derived(&object) {
                    self.statuses.write().set_derived(&object, status, &now);
                    continue;
                }
                // In a cluster, Events report it. The source of the objects has already logged why one is rejected.
                let is_rejected = view.planner.index().rejected(&object).is_some();
                if view.services.is_none() && !is_rejected {
                    self.report_defect(&object, &status);
                }
                self.statuses.write().set(&object, status, &now);
                continue;
            }
            if view.services.is_some() {
                let statuses = &mut self.statuses.write();
                withdrawn::withdraw(view.planner, view.unread, statuses, &object, &now);
            }
            self.statuses.write().remove(&object);
            if let Some(route) = RouteKey::of(&object) {
                self.progress.route_removed(&route);
            }
        }
    }

    /// Begins to compare the statuses of all Tenants, unless the last comparison still runs. Cost:
    /// O(Tenants), but a small part of that of the comparison.
    pub(crate) fn check_tenants(&mut self, planner: &Planner) {
        if self.unchecked_tenants.is_empty() {
            let radii = planner.allocator().blast_radii();
            let tenants = planner.index().tenants().map(|tenant| {
                let id = TenantId::Tenant(tenant.meta.name.clone());
                let radius = radii.get(&id).copied().unwrap_or_default();
                (id, radius)
            });
            self.unchecked_tenants = tenants.collect();
        }
    }

    pub(crate) fn has_unchecked_tenants(&self) -> bool {
        !self.unchecked_tenants.is_empty()
    }

    /// Compares [`AT_ONCE_MAX`] further Tenants. Returns those whose status must be rendered again.
    pub(crate) fn changed_tenants(&mut self, planner: &Planner) -> BTreeSet<ObjectKey> {
        let rest = self.unchecked_tenants.len().saturating_sub(AT_ONCE_MAX);
        let changed = self
            .unchecked_tenants
            .drain(rest..)
            .filter_map(|(id, radius)| {
                let TenantId::Tenant(name) = &id else {
                    return None;
                };
                let status = planner.tenant_status(name, &[(&id, radius)].into());
                let is_changed = match (status, self.tenants.get(name)) {
                    (Some(status), Some(written)) => status.replaces(written),
                    (status, written) => status.is_some() != written.is_some(),
                };
                is_changed.then(|| Kind::Tenant.object("", name))
            });
        changed.collect()
    }

    fn render_tenant(&mut self, name: &str, status: Option<TenantStatus>) -> Option<Value> {
        let rendered = status.as_ref().map(TenantStatus::to_json);
        match status {
            Some(status) => self.tenants.insert(name.to_owned(), status),
            None => self.tenants.remove(name),
        };
        rendered
    }

    /// Logs why an object is not served as its manifest says, if the stored status has another reason or none.
    fn report_defect(&self, object: &ObjectKey, status: &Value) {
        let Some(new) = defect(status) else { return };
        let old = self.statuses.read().get(object);
        if old.and_then(|old| defect(&old)).as_ref() != Some(&new) {
            let problem = format!("{object}: {}", operator_objects::one_line(&new));
            tracing::warn!(%problem, "object is not served as its manifest says");
        }
    }

    /// Removes the statuses of objects that were deleted while this replica followed. Those of unread objects stay.
    pub(crate) fn remove_deleted(&mut self, planner: &Planner, unread: &Unread) {
        let has_status = |object: &ObjectKey| {
            let is_tenant = Kind::of(object) == Some(Kind::Tenant)
                && planner.index().tenant(&object.name).is_some();
            is_tenant
                || planner.index().ingress(object).is_some()
                || planner.translation().status(object).is_some()
                || unread.contains(object)
                || planner.versions().holds().is_held(object)
                || planner.index().rollbacks().contains_key(object)
        };
        let statuses = &mut self.statuses.write();
        if planner.translation().settings().pool.is_some() {
            let now = format!("{:.0}", jiff::Timestamp::now());
            let gone = statuses.objects().filter(|object| !has_status(object));
            for object in gone.cloned().collect::<Vec<_>>() {
                withdrawn::withdraw(planner, unread, statuses, &object, &now);
            }
        }
        statuses.retain(has_status);
    }

    /// Discards state that only a leader needs. The next leader writes the unwritten statuses.
    pub(crate) fn stop_leading(&mut self) {
        self.waiting = None;
        self.reconciling.get_mut().clear();
        self.set_rollouts.get_mut().clear();
        self.pool_moves = PoolMoves::default();
        self.tenants.clear();
        self.unchecked_tenants.clear();
        self.outdated.clear();
        self.postponed.clear();
        self.statuses.write().discard_unsaved();
    }

    /// A revision was committed.
    pub(crate) fn committed(
        &mut self,
        view: View<'_>,
        revision: Revision,
        gateways: &[GatewayDelta],
    ) {
        // A decoded key has its own copy of the name.
        let shared = |route: RouteKey| {
            let indexed = view.planner.index().indexed_route(&route);
            indexed.map_or(route, |indexed| indexed.key.clone())
        };
        for delta in gateways.iter().filter(|delta| delta.removed) {
            self.reconciling.get_mut().remove(&delta.gateway);
            self.set_rollouts.get_mut().remove(&delta.gateway);
        }
        for delta in gateways.iter().filter(|delta| !delta.removed) {
            let routes = routes_of(delta).into_iter().map(shared);
            self.progress.committed(&delta.gateway, revision, routes);
            for set in listener_sets_of(delta) {
                self.set_rollouts
                    .get_mut()
                    .entry(delta.gateway.clone())
                    .or_default()
                    .wait_for(set, revision);
            }
        }
    }

    /// The proposal that contains these objects waits.
    pub(crate) fn wait(&mut self, view: View<'_>, objects: &[ObjectKey], reason: String) {
        let objects: BTreeSet<ObjectKey> = objects.iter().cloned().collect();
        self.waiting = Some(Waiting {
            reason,
            objects: objects.clone(),
        });
        // `Accepted` does not depend on the commit. Nothing catches up until the commit ends.
        self.update_at_once(view, objects);
    }

    /// The proposal that waited failed. The statuses are rendered again after the committed state was read.
    pub(crate) fn abort_wait(&mut self) {
        self.waiting = None;
    }

    /// The proposal that waited is committed.
    pub(crate) fn end_wait(&mut self, view: View<'_>) {
        if let Some(waiting) = self.waiting.take() {
            tracing::info!("the revision that waited is committed");
            self.update(view, waiting.objects);
        }
    }

    fn render(&self, view: View<'_>, object: &ObjectKey) -> Option<Value> {
        match view.planner.translation().status(object)? {
            ObjectStatus::Class(status) => Some(class_status(status)),
            ObjectStatus::Gateway(status) => {
                let key = GatewayKey::new(&object.namespace, &object.name);
                let facts = self.gateway_facts(view, &key, object);
                let mut status = Cow::Borrowed(status);
                if view
                    .planner
                    .versions()
                    .kept()
                    .unreadable_routes_of(&key)
                    .is_some()
                {
                    let listeners = &mut status.to_mut().listeners;
                    add_unreadable_routes(view, &key, &ListenerOwner::Gateway, listeners);
                }
                let generation = observed_generation(&status.conditions);
                let mut status = gateway_status(&status, &facts, generation);
                if view.planner.allocator().shards(&key).is_some()
                    && let Some(conditions) = status["conditions"].as_array_mut()
                {
                    conditions.push(serde_json::json!(
                        view.planner.within_error_budget(&key, generation)
                    ));
                    conditions.extend(self.former_address_condition(view, &key, generation));
                }
                Some(status)
            }
            ObjectStatus::ListenerSet(status) => {
                let set = ListenerSetKey::new(&object.namespace, &object.name);
                let facts = self.set_facts(view, &status.gateway, &set);
                let mut status = status.clone();
                let owner = ListenerOwner::ListenerSet(set);
                add_unreadable_routes(view, &status.gateway, &owner, &mut status.listeners);
                let generation = observed_generation(&status.conditions);
                Some(listener_set_status(&status, &facts, generation))
            }
            ObjectStatus::Policy(status) => {
                let mut status = status.clone();
                for ancestor in &mut status.ancestors {
                    self.wait_for_rollout(view, object, ancestor);
                }
                serde_json::to_value(status).ok()
            }
            ObjectStatus::Route(status) if status.parents.is_empty() => None,
            ObjectStatus::Route(status) => {
                let route = RouteKey::of(object)?;
                let limited = backends::limited(view.planner, &route);
                let without_endpoints = backends::without_endpoints(view, &self.statuses, &route);
                Some(route_status(status, |parent| ParentFacts {
                    limited_backends: limited.clone(),
                    degraded: backends::degraded(
                        view.planner,
                        &route,
                        &parent.gateway,
                        without_endpoints.clone(),
                    ),
                    ..self.parent_facts(view, object, &route, parent)
                }))
            }
        }
    }

    /// A generation of a policy is programmed once all shards have served it. Later changes of routes do not revoke this.
    fn wait_for_rollout(&self, view: View<'_>, policy: &ObjectKey, ancestor: &mut AncestorStatus) {
        let Some(gateway) = ancestor
            .gateway
            .as_ref()
            .filter(|_| is_true(&ancestor.conditions, types::PROGRAMMED))
        else {
            return;
        };
        let generation = observed_generation(&ancestor.conditions);
        // A shard that has missed the rollout can still get requests, and lacks a new restriction.
        let mut tables = view.planner.tables_of_policy(gateway, policy).into_iter();
        let awaited = tables.find(|table| {
            self.reason_to_wait(policy).is_some()
                || self.progress.gateway(table).is_none_or(|progress| {
                    !progress.serves(progress.committed) || !progress.shards.missing.is_empty()
                })
        });
        if let Some(table) = awaited
            && !written::is_programmed(&self.statuses.read(), policy, ancestor, generation)
        {
            self.reconciling
                .lock()
                .entry(table)
                .or_default()
                .insert(policy.clone());
            ancestor
                .conditions
                .retain(|condition| condition.type_ != types::PROGRAMMED);
            ancestor.conditions.push(Condition::no(
                types::PROGRAMMED,
                Reason::Reconciling,
                "the shards of the Gateway do not serve it yet",
                generation,
            ));
        }
    }

    /// For the status of `object`: the Gateway, or a ListenerSet in this table of the Gateway.
    fn gateway_facts(
        &self,
        view: View<'_>,
        table: &GatewayKey,
        object: &ObjectKey,
    ) -> GatewayFacts {
        let progress = self.progress.gateway(table).cloned().unwrap_or_default();
        let contact = self.progress.contact(table);
        let key = &table.whole();
        let refused = progress.refused.values().next();
        let refused = refused.map(|refusal| format!("{}: {}", refusal.shard, refusal.message));
        let mut facts = GatewayFacts {
            shards: progress.shards.clone(),
            inherited: (progress.shards.total() == 0)
                .then(|| written::programmed(&self.statuses.read(), object))
                .flatten(),
            // With a folder, `shardway wait` for a Gateway also waits for its routes.
            before_rollout: (view.services.is_some() && !progress.serves(progress.committed))
                .then(|| self.statuses.read().get(object))
                .flatten()
                .unwrap_or_default(),
            unreachable: contact.unreachable,
            is_cut_off: contact.is_cut_off,
            pool_move: self.pool_moves.describe(view.planner, key),
            committed: progress.committed,
            propagated: progress.propagated,
            waiting: refused
                .or_else(|| waiting_reason(&progress))
                .or_else(|| self.reason_to_wait(&gateway_object(key))),
            ..GatewayFacts::default()
        };
        let translation = view.planner.translation();
        let front = translation.sharing(key).and_then(Sharing::front);
        self.add_addresses(view, front.unwrap_or(key), &mut facts);
        self.keep_former_address(view, key, &mut facts);
        facts.generated_name = translation.generated_name(key).map(str::to_owned);
        facts
    }

    /// Adds the addresses and ports of a Gateway.
    fn add_addresses(&self, view: View<'_>, key: &GatewayKey, facts: &mut GatewayFacts) {
        let allocator = view.planner.allocator();
        let excluded = view.planner.excluded_ports();
        let excluded_ports = excluded.of(key);
        let bindings = allocator.bindings(key).into_iter().flatten();
        for (port, binding) in bindings.filter(|(port, _)| !excluded_ports.contains(port)) {
            for address in &binding.addresses {
                let address = StatusAddress::ip(*address);
                if !facts.addresses.contains(&address) {
                    facts.addresses.push(address);
                }
            }
            facts.ports.entry(*port).or_default().public_port = Some(binding.public_port);
        }
        for (port, unavailable) in excluded.unavailable(key) {
            let port = facts.ports.entry(*port).or_default();
            port.unavailable = Some(unavailable.message.clone());
            port.is_address_unusable = unavailable.is_address_unusable;
        }
        for (port, error) in excluded.not_placed(key) {
            let port = facts.ports.entry(*port).or_default();
            *port = ListenerFacts {
                unavailable: Some(error.to_string()),
                ..ListenerFacts::default()
            };
        }
        if facts.addresses.is_empty() {
            let error = excluded.not_placed(key).next();
            facts.not_placed = error.map(|(_, error)| (reason(error), error.to_string()));
        }
        if let Some(services) = view.services {
            services.add_to(
                key,
                facts,
                || written::addresses(&self.statuses.read(), &gateway_object(key)),
                || written_problem(&self.statuses.read().get(&gateway_object(key))?),
            );
        }
    }

    /// Why the newest version of an object is not committed.
    fn reason_to_wait(&self, object: &ObjectKey) -> Option<String> {
        let waiting = self.waiting.as_ref()?;
        let is_waiting = waiting.objects.contains(object);
        is_waiting.then(|| waiting.reason.clone())
    }

    fn parent_facts(
        &self,
        view: View<'_>,
        object: &ObjectKey,
        route: &RouteKey,
        parent: &ParentStatus,
    ) -> ParentFacts {
        let tables = view
            .planner
            .tables_of_route(&parent.gateway, route)
            .into_iter();
        let tables = tables.filter_map(|table| {
            let progress = self.progress.gateway(&table).cloned().unwrap_or_default();
            Some((self.progress.route(route, &table)?, progress))
        });
        // The first table that does not serve it yet, or else the first.
        let first = tables.min_by_key(|(carried, progress)| progress.serves(carried.revision));
        let Some((carried, progress)) = first else {
            return ParentFacts::default();
        };
        let waiting = self.reason_to_wait(object);
        let served = carried
            .served
            .map_or_else(|| Served::from(&progress), Arc::unwrap_or_clone);
        let inherited = carried
            .is_inherited
            .then(|| written::propagated(&self.statuses.read(), object, parent));
        ParentFacts {
            revision: Some(carried.revision),
            propagated: progress.serves(carried.revision) && waiting.is_none(),
            shards: served.shards,
            took_ms: served.took.map(|took| took.as_millis() as u64),
            waiting: waiting.or_else(|| waiting_reason(&progress)),
            inherited: inherited.flatten(),
            ..ParentFacts::default()
        }
    }
}

/// The objects whose statuses depend on the state of a Gateway: itself, its ListenerSets, their policies and, for a front, those of its members.
pub(crate) fn objects_of_gateway(planner: &Planner, gateway: &GatewayKey) -> Vec<ObjectKey> {
    let sets = planner.index().listener_sets_of(gateway);
    let sets = sets.map(listener_set_object);
    let members = planner.translation().members_of(gateway);
    let members = members.flat_map(|member| objects_of_gateway(planner, member));
    sets.chain([gateway_object(gateway)])
        .chain(members)
        .chain(policies_of_gateway(planner.index(), gateway))
        .collect()
}

/// The generation that a status of a Gateway or ListenerSet is about.
fn observed_generation(conditions: &[Condition]) -> i64 {
    let first = conditions.first();
    first.map_or(0, |condition| condition.observed_generation)
}

/// Adds the routes that translate does not know, because they cannot be read, to the number of attached routes.
fn add_unreadable_routes(
    view: View<'_>,
    gateway: &GatewayKey,
    owner: &ListenerOwner,
    listeners: &mut [ListenerStatus],
) {
    let Some(routes) = view.planner.versions().kept().unreadable_routes_of(gateway) else {
        return;
    };
    for listener in listeners {
        let key = ListenerKey {
            owner: owner.clone(),
            name: listener.name.clone(),
        };
        listener.attached_routes += routes.get(&key).copied().unwrap_or_default();
    }
}

/// The reason of `Programmed` for a Gateway that could not be placed.
fn reason(error: &PlanError) -> Reason {
    match error {
        PlanError::RangeExhausted { .. } => Reason::AddressNotAssigned,
        PlanError::PublicPortInUse { .. } | PlanError::PublicPortsExhausted { .. } => {
            Reason::AddressNotUsable
        }
        PlanError::TargetPortsExhausted { .. } | PlanError::TooManyRetired { .. } => {
            Reason::NoResources
        }
    }
}
