//! Translates the objects that a change of a Tenant affects, and those that wait for room in a quota.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerOwner, ObjectKey, RouteKey, TenantId};
use api_pool::{Counts, DEFAULT_TENANT};
use api_snapshot::tenancy::{Reservation, Sharing};
use operator_index::{Dirty, Index, Parent};

use super::{Translation, Update};
use crate::platform_certificate;
use crate::problem::Problem;
use crate::quota::{AdmittedListeners, QuotaKind, QuotaObject};
use crate::route::RouteOutput;
use crate::unowned_names::ReservedNames;

/// What the planner has learned about a Gateway that cannot get to its pool.
#[derive(Debug, Clone)]
pub(super) enum ServedOverride {
    /// Its move was undone, and this pool serves it.
    ReturnTo(api::PoolName),
    /// Its pool was deleted before any shard served it.
    NeverServed,
}

impl Translation {
    /// Sets the objects that count for quotas to the committed ones. Translate all Gateways next; that update also translates the routes
    /// for which this matters.
    pub fn restore_quotas(
        &mut self,
        view: &Index,
        committed: BTreeMap<QuotaObject, AdmittedListeners>,
        hosts_of_ingresses: BTreeMap<GatewayKey, TenantId>,
    ) {
        let affected = self.quotas.restore(view, committed, hosts_of_ingresses);
        self.mark_outdated_routes(affected);
    }

    /// The objects that count for a quota.
    pub fn admitted(&self) -> impl Iterator<Item = &QuotaObject> {
        self.quotas.admitted()
    }

    /// Lets these objects keep their room, because their committed entries stay while they cannot be read. Translate all Gateways next;
    /// that update releases the room of all other objects that the index lacks.
    pub fn keep_room(&mut self, kept: BTreeSet<QuotaObject>) {
        let former = self.quotas.keep(kept);
        self.mark_outdated_routes(former);
    }

    /// Ends the effect of [`Translation::keep_room`] for a deleted object.
    pub fn stop_keeping_room(&mut self, deleted: &ObjectKey) {
        if let Some(object) = QuotaObject::of(deleted) {
            self.quotas.stop_keeping(&object);
        }
    }

    fn mark_outdated_routes(&mut self, objects: Vec<QuotaObject>) {
        let routes = objects.into_iter().filter_map(|object| match object {
            QuotaObject::Route(route) => Some(route),
            QuotaObject::Gateway(_) | QuotaObject::ListenerSet(_) => None,
        });
        self.outdated_routes.extend(routes);
    }

    /// Sets how the committed Gateways are served. Translate all Gateways next.
    pub fn restore_served(&mut self, committed: BTreeMap<GatewayKey, crate::ServedAs>) {
        self.committed_gateways = Some(committed);
        self.served_overrides.clear();
    }

    /// Sets the pool in which a Gateway stays after its move was undone. The next update translates
    /// it for that pool.
    pub fn return_to_pool(&mut self, key: &GatewayKey, pool: api::PoolName) {
        if self.pool(key).is_some_and(|current| *current != pool) {
            self.served_overrides
                .insert(key.clone(), ServedOverride::ReturnTo(pool));
        }
    }

    /// Lets the next update translate a Gateway as a new one, because no shard has served it.
    pub fn forget_served(&mut self, key: &GatewayKey) {
        self.served_overrides
            .insert(key.clone(), ServedOverride::NeverServed);
    }

    /// Whether [`Translation::return_to_pool`] or [`Translation::forget_served`] needs an update.
    pub fn has_served_overrides(&self) -> bool {
        !self.served_overrides.is_empty()
    }

    /// How a Gateway is served; `None` if it is not.
    pub fn served_as(&self, key: &GatewayKey) -> Option<crate::ServedAs> {
        let output = &self.gateways.get(key)?.output;
        Some(crate::ServedAs::of(
            output.spec.as_ref()?,
            output.class.clone(),
            output.pool.clone(),
        ))
    }

    /// The pool of a Gateway; `None` if it must stay in the pool of its committed placement.
    pub fn pool(&self, key: &GatewayKey) -> Option<&api::PoolName> {
        self.gateways.get(key)?.output.pool.as_ref()
    }

    /// Whether a Gateway must not begin a move to [`Translation::pool`], because its class is refused
    /// or the settings of its Service are invalid.
    pub fn stays_in_pool(&self, key: &GatewayKey) -> bool {
        self.gateways
            .get(key)
            .is_some_and(|gateway| gateway.output.stays)
    }

    /// Sets the hostnames of the committed listeners. On a shared address, they stay if Tenants overlap.
    pub fn restore_hostnames(
        &mut self,
        committed: BTreeMap<(GatewayKey, ListenerOwner), BTreeSet<String>>,
    ) {
        self.claims.restore(committed);
    }

    /// Sets the holder of each committed hostname on a shared address. If no Tenant owns the name, that holder keeps it.
    pub fn restore_name_holders(&mut self, committed: BTreeMap<String, crate::NameHolder>) {
        self.unowned_names.restore(committed);
    }

    /// Sets the reservations of hostnames to the committed ones.
    pub fn restore_reservations(&mut self, committed: BTreeMap<String, Reservation>) {
        self.unowned_names.reservations.restore(committed);
    }

    /// The names that tenants have taken by first use.
    pub fn reservations(&self) -> &ReservedNames {
        &self.unowned_names.reservations.by_name
    }

    /// Lets the translation of a draft respect the reservations of the installation.
    pub fn inherit_reservations(&mut self, reservations: ReservedNames) {
        self.unowned_names.reservations.inherited = reservations;
    }

    /// The index links such a Secret only to the front.
    pub(super) fn mark_users_of_platform_certificates(&self, view: &Index, dirty: &mut Dirty) {
        let members = dirty
            .gateways
            .iter()
            .flat_map(|front| self.members_of(front));
        let users = members.filter(|member| {
            view.gateway(member).is_some_and(|gateway| {
                gateway
                    .listeners
                    .iter()
                    .any(platform_certificate::is_wanted_by)
            })
        });
        dirty.gateways.append(&mut users.cloned().collect());
    }

    /// What a tenant uses of its quota.
    pub fn used(&self, tenant: &TenantId) -> Counts {
        self.quotas.used(tenant)
    }

    /// The objects of a tenant that its quota refuses in whole or in part.
    pub fn waiting_for_quota(&self, tenant: &TenantId) -> impl Iterator<Item = &QuotaObject> {
        BTreeSet::from_iter(
            QuotaKind::ALL
                .into_iter()
                .flat_map(|wanted| self.quotas.waiting(tenant, wanted)),
        )
        .into_iter()
    }

    /// The role of a Gateway at a shared address.
    pub fn sharing(&self, key: &GatewayKey) -> Option<&Sharing> {
        self.gateways
            .get(key)?
            .output
            .spec
            .as_ref()?
            .sharing
            .as_ref()
    }

    /// The members of a front. Cost: O(Gateways) for a front, otherwise O(log Gateways).
    pub fn members_of(&self, front: &GatewayKey) -> impl Iterator<Item = &GatewayKey> {
        let candidates =
            (self.sharing(front) == Some(&Sharing::Front)).then(|| self.gateways.keys());
        candidates
            .into_iter()
            .flatten()
            .filter(move |key| self.sharing(key).and_then(Sharing::front) == Some(front))
    }

    /// The members of a front whose listener on a port matches each host of a hostname. `None` stands for all hosts.
    pub fn members_covering(
        &self,
        front: &GatewayKey,
        port: u16,
        hostname: Option<&str>,
    ) -> impl Iterator<Item = &GatewayKey> {
        self.claims
            .covering(front, port, hostname.unwrap_or(crate::ANY_HOST))
    }

    /// Whether a committed listener can stay with its hostname: a member must still have a permitted listener with it.
    pub fn can_keep_hostname(
        &self,
        key: &GatewayKey,
        owner: &ListenerOwner,
        hostname: &str,
    ) -> bool {
        self.sharing(key).and_then(Sharing::front).is_none()
            || self.claims.has(&(key.clone(), owner.clone()), hostname)
    }

    /// The name of a member of a shared address.
    pub fn generated_name(&self, key: &GatewayKey) -> Option<&str> {
        self.gateways.get(key)?.output.generated_name.as_deref()
    }

    /// Marks the Gateways and routes that depend on changed Tenants. Cost: O(marked objects); if the
    /// Tenant `default` changes, O(Gateways + routes).
    pub(super) fn mark_objects_of_tenants(&self, view: &Index, dirty: &mut Dirty) {
        let mut parents = Vec::new();
        for namespace in &dirty.namespaces {
            dirty
                .routes
                .extend(view.routes_in(namespace).map(|(key, _)| key.clone()));
            for parent in view.parents_in(namespace) {
                match &parent {
                    Parent::Gateway(gateway) => dirty
                        .routes
                        .extend(view.routes_of_gateway(gateway).cloned()),
                    Parent::ListenerSet(_) => {
                        dirty.routes.extend(view.routes_of_parent(&parent).cloned());
                    }
                }
                parents.push(parent);
            }
        }
        // The message of a refused route contains the quota and the contact.
        let is_refused = |key: &&RouteKey| {
            self.routes.get(key).is_some_and(|route| {
                route
                    .attachment
                    .status
                    .parents
                    .iter()
                    .any(|parent| !parent.served)
            })
        };
        if dirty.tenants.contains(DEFAULT_TENANT) {
            dirty.gateways.extend(self.gateways.keys().cloned());
            dirty
                .routes
                .extend(self.routes.keys().filter(is_refused).cloned());
        }
        for namespace in dirty
            .tenants
            .iter()
            .flat_map(|tenant| view.selected_namespaces(tenant))
        {
            parents.extend(view.parents_in(namespace));
            dirty.routes.extend(
                view.routes_in(namespace)
                    .map(|(key, _)| key)
                    .filter(is_refused)
                    .cloned(),
            );
        }
        dirty.mark_parents(parents);
        let mut parents = Vec::new();
        for domain in &dirty.hostnames {
            dirty.routes.extend(view.routes_in_domain(domain).cloned());
            parents.extend(view.parents_in_domain(domain).into_iter().cloned());
        }
        dirty.mark_parents(parents);
    }

    /// Counts a route for its quota. It keeps its room while it refers to one of our Gateways, also if it is not served for a while.
    pub(super) fn admit_route(
        &mut self,
        view: &Index,
        key: &RouteKey,
        output: Option<&RouteOutput>,
    ) -> Result<(), Problem> {
        // Its host counts instead. If one route of a host were refused, another one would get its requests without its restrictions.
        if api::ingress::is_derived_name(&key.name) {
            return Ok(());
        }
        let object = QuotaObject::Route(key.clone());
        self.quotas.set_waiting(view, &object, BTreeSet::new());
        let was_admitted = self.quotas.refresh(view, &object);
        let Some(output) = output.filter(|output| !output.status.parents.is_empty()) else {
            self.quotas.set_admitted(view, &object, None);
            return Ok(());
        };
        if was_admitted || output.rules.is_empty() {
            return Ok(());
        }
        let room = self
            .quotas
            .check(view, &view.tenant_of(&key.namespace), QuotaKind::Route);
        match room {
            Ok(()) => self
                .quotas
                .set_admitted(view, &object, Some(AdmittedListeners::new())),
            Err(_) => self
                .quotas
                .set_waiting(view, &object, [QuotaKind::Route].into()),
        }
        room
    }

    /// Gives the room that has become free to the oldest objects that wait for it.
    pub(super) fn admit_waiting(&mut self, view: &Index, update: &mut Update) {
        for tenant in std::mem::take(&mut self.quotas.freed) {
            for wanted in QuotaKind::ALL {
                let mut skipped = 0;
                while self.quotas.check(view, &tenant, wanted).is_ok() {
                    let oldest = self.quotas.waiting(&tenant, wanted).nth(skipped).cloned();
                    match oldest.clone() {
                        Some(QuotaObject::Gateway(key)) => self.update_gateway(view, &key, update),
                        Some(QuotaObject::ListenerSet(key)) => {
                            self.update_listener_set(view, &key, update);
                        }
                        Some(QuotaObject::Route(key)) => self.update_route(
                            view,
                            &key,
                            self.exceeds_limit(&key.namespace),
                            update,
                        ),
                        None => break,
                    }
                    // An object that still waits must not block the queue.
                    skipped += usize::from(
                        self.quotas.waiting(&tenant, wanted).nth(skipped) == oldest.as_ref(),
                    );
                }
            }
        }
    }
}
