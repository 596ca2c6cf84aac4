//! Counts the objects of each tenant, and decides whether it can have another one.
//!
//! First come, first served, as with a ResourceQuota: an admitted object stays when the quota is lowered. So this part of the
//! translation depends on the past. A new leader reads the admitted objects from the committed state. A route without
//! committed rules loses its room then.

mod hosts;
mod listeners;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::Reason;
use api::{
    GatewayKey, Kind, ListenerKey, ListenerSetKey, ObjectKey, RouteKey, TenantId, Timestamp,
};
use api_compact::{RecentValues, SortedMap};
use api_pool::Counts;
use operator_index::host_names::host_id;
use operator_index::{Index, Multimap, Parent};

pub(crate) use self::listeners::ListenerQuota;
use crate::problem::Problem;
use crate::tenant::TenantSettings;

/// An object that counts for a quota.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum QuotaObject {
    /// A Gateway with its listeners and certificates.
    Gateway(GatewayKey),
    /// The listeners and certificates of a ListenerSet. They count for its own tenant.
    ListenerSet(ListenerSetKey),
    /// A route.
    Route(RouteKey),
}

/// The admitted listeners of an object, each with its number of certificates. Empty for a route.
pub type AdmittedListeners = SortedMap<ListenerKey, i32>;

/// What an admitted object takes from a quota.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Room {
    tenant: TenantId,
    kind: QuotaKind,
    listeners: AdmittedListeners,
}

impl Room {
    /// True for a route, and for the Gateway of a host.
    fn is_one_route(&self) -> bool {
        self.kind == QuotaKind::Route
    }
}

/// The admitted objects, and those that wait for room. Bound: one entry for each Gateway, ListenerSet and route.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    admitted: SortedMap<QuotaObject, Arc<Room>>,
    /// All routes of a tenant have an equal [`Room`].
    recent_rooms: RecentValues<Room>,
    /// The admitted hosts of Ingresses, by their [`host_id`].
    hosts: Multimap<String, GatewayKey>,
    /// Admitted objects that cannot be translated, but whose committed entries stay. They keep their room.
    kept: BTreeSet<QuotaObject>,
    /// Whether [`Quotas::recount_if_due`] has work.
    is_recount_due: bool,
    used: BTreeMap<TenantId, Counts>,
    waiting: BTreeMap<QuotaObject, (TenantId, BTreeSet<QuotaKind>, Timestamp)>,
    /// The same objects, the oldest first.
    queues: BTreeMap<(TenantId, QuotaKind), BTreeSet<(Timestamp, QuotaObject)>>,
    /// Tenants that may have more room than before.
    pub(crate) freed: BTreeSet<TenantId>,
}

/// What an object waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum QuotaKind {
    Gateway,
    Listener,
    Certificate,
    Route,
}

impl QuotaKind {
    pub(crate) const ALL: [Self; 4] = [
        Self::Gateway,
        Self::Listener,
        Self::Certificate,
        Self::Route,
    ];

    fn of(self, counts: Counts) -> (&'static str, i32) {
        match self {
            Self::Gateway => ("gateways", counts.gateways),
            Self::Listener => ("listeners", counts.listeners),
            Self::Certificate => ("certificates", counts.certificates),
            Self::Route => ("routes", counts.routes),
        }
    }

    fn refusal(self, view: &Index, tenant: &TenantId, used: Counts) -> Problem {
        let settings = TenantSettings::of(view, tenant);
        let ((field, used), (_, max)) = (self.of(used), self.of(settings.quota()));
        let contact = settings.contact();
        let message = format!(
            "{tenant} already uses {used} of {max} {field}; delete one, or ask {contact} to raise spec.quota.{field} of the Tenant"
        );
        Problem::new(Reason::QuotaExceeded, message)
    }
}

impl From<Parent> for QuotaObject {
    fn from(parent: Parent) -> Self {
        match parent {
            Parent::Gateway(key) => Self::Gateway(key),
            Parent::ListenerSet(key) => Self::ListenerSet(key),
        }
    }
}

impl QuotaObject {
    pub(crate) fn of(key: &ObjectKey) -> Option<Self> {
        let (namespace, name) = (&key.namespace, &key.name);
        match Kind::of(key)? {
            Kind::Gateway => Some(Self::Gateway(GatewayKey::new(namespace, name))),
            Kind::ListenerSet => Some(Self::ListenerSet(ListenerSetKey::new(namespace, name))),
            _ => RouteKey::of(key).map(Self::Route),
        }
    }

    pub(crate) fn namespace(&self) -> &str {
        match self {
            Self::Gateway(key) => &key.namespace,
            Self::ListenerSet(key) => &key.namespace,
            Self::Route(key) => &key.namespace,
        }
    }

    /// The count to which it adds. The host of an Ingress is as cheap as a route, and a tenant can have thousands.
    pub(crate) fn kind(&self, view: &Index) -> QuotaKind {
        match self {
            Self::Gateway(key) if view.gateway_with_host_rights(key).is_none() => {
                QuotaKind::Gateway
            }
            Self::ListenerSet(_) => QuotaKind::Listener,
            _ => QuotaKind::Route,
        }
    }

    fn created_at(&self, view: &Index) -> Option<Timestamp> {
        match self {
            Self::Gateway(key) => Some(view.gateway(key)?.meta.created_at),
            Self::ListenerSet(key) => Some(view.listener_set(key)?.meta.created_at),
            Self::Route(key) => Some(view.indexed_route(key)?.created_at),
        }
    }
}

impl Quotas {
    /// Admits exactly these objects. Returns those whose translation may change: the ones that gain or lose room, and those that waited.
    ///
    /// An object that the index lacks counts too, or an object that waits would take its room. `hosts` are the Gateways of Ingresses,
    /// which are derived later, with their committed tenants.
    pub(crate) fn restore(
        &mut self,
        view: &Index,
        mut committed: BTreeMap<QuotaObject, AdmittedListeners>,
        hosts: BTreeMap<GatewayKey, TenantId>,
    ) -> Vec<QuotaObject> {
        let mut affected = Vec::from_iter(std::mem::take(&mut self.waiting).into_keys());
        self.queues.clear();
        let committed_kind = |object: &QuotaObject| match object {
            QuotaObject::Gateway(key) if hosts.contains_key(key) => QuotaKind::Route,
            QuotaObject::Gateway(_) => QuotaKind::Gateway,
            _ => object.kind(view),
        };
        let admitted = self.admitted.iter();
        let changed = admitted.filter_map(|(object, own)| {
            let listeners = committed.remove(object);
            let is_same =
                listeners.as_ref() == Some(&own.listeners) && own.kind == committed_kind(object);
            (!is_same).then(|| (object.clone(), listeners))
        });
        let changed = Vec::from_iter(changed);
        let added = committed.into_iter().map(|(object, of)| (object, Some(of)));
        for (object, listeners) in changed.into_iter().chain(added) {
            self.count_as(view, &object, committed_kind(&object), listeners);
            affected.extend(object.created_at(view).map(|_| object));
        }
        // A namespace can have left its tenant while no leader ran. The host then stays with the tenant; see `hand_over`.
        for (key, tenant) in hosts {
            let host = QuotaObject::Gateway(key);
            let room = self.admitted.get(&host).map(|room| Room {
                tenant,
                ..Room::clone(room)
            });
            self.set(&host, room);
        }
        affected
    }

    /// The objects that have room.
    pub(crate) fn admitted(&self) -> impl Iterator<Item = &QuotaObject> {
        self.admitted.keys()
    }

    /// Lets exactly these objects keep their room while they cannot be translated. Returns the others that have kept it so far.
    pub(crate) fn keep(&mut self, mut kept: BTreeSet<QuotaObject>) -> Vec<QuotaObject> {
        kept.retain(|object| self.admitted.contains_key(object));
        self.is_recount_due = true;
        let former = std::mem::replace(&mut self.kept, kept);
        Vec::from_iter(former.difference(&self.kept).cloned())
    }

    /// Lets an object lose its room, because its deletion has been seen.
    pub(crate) fn stop_keeping(&mut self, deleted: &QuotaObject) {
        self.kept.remove(deleted);
    }

    /// Once after each [`Quotas::keep`], catches up with changes that no event has reported: releases the room of deleted objects, and
    /// counts the others for their current tenants. Call it before any object is admitted. Cost: O(admitted objects).
    pub(crate) fn recount_if_due(&mut self, view: &Index) {
        if !std::mem::take(&mut self.is_recount_due) {
            return;
        }
        let mut outdated = Vec::new();
        for (object, room) in &self.admitted {
            let is_missing = object.created_at(view).is_none();
            // It stays with its tenant, because it can continue in another namespace.
            let is_waiting_host =
                is_missing && room.is_one_route() && matches!(object, QuotaObject::Gateway(_));
            if is_missing && !self.kept.contains(object) {
                outdated.push((object.clone(), room.kind, None));
            } else if !is_waiting_host && room.tenant != view.tenant_of(object.namespace()) {
                outdated.push((object.clone(), room.kind, Some(room.listeners.clone())));
            }
        }
        for (object, kind, listeners) in outdated {
            self.count_as(view, &object, kind, listeners);
        }
    }

    pub(crate) fn used(&self, tenant: &TenantId) -> Counts {
        self.used.get(tenant).copied().unwrap_or_default()
    }

    /// Counts an admitted object for the tenant that owns its namespace now. Returns whether it is admitted.
    pub(crate) fn refresh(&mut self, view: &Index, object: &QuotaObject) -> bool {
        let Some(room) = self.room(object).cloned() else {
            return false;
        };
        if object.created_at(view).is_none() {
            return true;
        }
        let kind = object.kind(view);
        // An edit, for example of a label, can turn a Gateway into a host or back. It must then pass the other quota.
        let stays = room.kind == kind;
        self.count_as(view, object, kind, stays.then_some(room.listeners));
        stays
    }

    /// Fails if the tenant has no room for one more.
    pub(crate) fn check(
        &self,
        view: &Index,
        tenant: &TenantId,
        wanted: QuotaKind,
    ) -> Result<(), Problem> {
        let used = self.used(tenant);
        let (_, count) = wanted.of(used);
        let (_, max) = wanted.of(TenantSettings::of(view, tenant).quota());
        match count < max {
            true => Ok(()),
            false => Err(wanted.refusal(view, tenant, used)),
        }
    }

    /// Admits a translated object, or releases it with `None`. A kept object is not released.
    pub(crate) fn set_admitted(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        listeners: Option<AdmittedListeners>,
    ) {
        if listeners.is_none() && self.kept.contains(object) {
            return;
        }
        self.kept.remove(object);
        self.count_as(view, object, object.kind(view), listeners);
    }

    /// Counts an object for the tenant that owns its namespace now.
    fn count_as(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        kind: QuotaKind,
        listeners: Option<AdmittedListeners>,
    ) {
        let new = listeners.map(|listeners| Room {
            tenant: view.tenant_of(object.namespace()),
            kind,
            listeners,
        });
        self.set(object, new);
    }

    fn room(&self, object: &QuotaObject) -> Option<&Room> {
        self.admitted.get(object).map(Arc::as_ref)
    }

    fn set(&mut self, object: &QuotaObject, new: Option<Room>) {
        if self.room(object) == new.as_ref() {
            return;
        }
        if let QuotaObject::Gateway(key) = object {
            let is_host = new.as_ref().is_some_and(Room::is_one_route);
            self.hosts.set(&host_id(&key.name), key, is_host);
        }
        if let Some(old) = self.admitted.remove(object) {
            self.count(&old, -1);
            self.freed.insert(old.tenant.clone());
        }
        match new {
            Some(room) => {
                self.count(&room, 1);
                let summary = |room: &Room| (room.tenant.clone(), room.listeners.len());
                let room = self.recent_rooms.share(room, summary);
                self.admitted.insert(object.clone(), room);
            }
            None => drop(self.kept.remove(object)),
        }
    }

    fn count(&mut self, room: &Room, sign: i32) {
        let used = self.used.entry(room.tenant.clone()).or_default();
        if room.is_one_route() {
            used.routes += sign;
        } else {
            used.gateways += sign * i32::from(room.kind == QuotaKind::Gateway);
            for certificates in room.listeners.values() {
                used.listeners += sign;
                used.certificates += sign * certificates;
            }
        }
        if *used == Counts::default() {
            self.used.remove(&room.tenant);
        }
    }

    /// Sets what an object waits for.
    pub(crate) fn set_waiting(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        wanted: BTreeSet<QuotaKind>,
    ) {
        if let Some((tenant, wanted, created_at)) = self.waiting.remove(object) {
            for kind in wanted {
                let key = (tenant.clone(), kind);
                let queue = self.queues.entry(key.clone()).or_default();
                queue.remove(&(created_at, object.clone()));
                if queue.is_empty() {
                    self.queues.remove(&key);
                }
            }
        }
        if !wanted.is_empty() {
            let tenant = view.tenant_of(object.namespace());
            let created_at = object.created_at(view).unwrap_or_default();
            for kind in &wanted {
                let queue = self.queues.entry((tenant.clone(), *kind)).or_default();
                queue.insert((created_at, object.clone()));
            }
            self.waiting
                .insert(object.clone(), (tenant, wanted, created_at));
        }
    }

    /// The objects of a tenant that wait for something, the oldest first.
    pub(crate) fn waiting(
        &self,
        tenant: &TenantId,
        wanted: QuotaKind,
    ) -> impl Iterator<Item = &QuotaObject> {
        let queue = self.queues.get(&(tenant.clone(), wanted));
        queue.into_iter().flatten().map(|(_, object)| object)
    }
}
