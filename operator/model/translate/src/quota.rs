//! Counts the objects of each tenant, and decides whether it can have another one.
//!
//! First come, first served, as with a ResourceQuota: an admitted object stays when the quota is lowered. So this part of the
//! translation depends on the past. A new leader reads the admitted objects from the committed state. A route without
//! committed rules loses its room then.

mod listeners;

use std::collections::{BTreeMap, BTreeSet};

use api::condition::reasons;
use api::{GatewayKey, ListenerKey, ListenerSetKey, RouteKey, TenantId, Timestamp};
use api_pool::Counts;
use operator_index::{Index, Parent};

pub(crate) use self::listeners::ListenerQuota;
use crate::problem::Problem;
use crate::tenant::TenantSettings;
use crate::unowned_names::MovedHost;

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
pub type AdmittedListeners = BTreeMap<ListenerKey, i32>;

/// The admitted objects, and those that wait for room. Bound: one entry for each Gateway, ListenerSet and route.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    admitted: BTreeMap<QuotaObject, (TenantId, QuotaKind, AdmittedListeners)>,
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
        Problem::new(reasons::QUOTA_EXCEEDED, message)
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
    /// which are derived later.
    pub(crate) fn restore(
        &mut self,
        view: &Index,
        mut committed: BTreeMap<QuotaObject, AdmittedListeners>,
        hosts: &BTreeSet<GatewayKey>,
    ) -> Vec<QuotaObject> {
        let mut affected = Vec::from_iter(std::mem::take(&mut self.waiting).into_keys());
        self.queues.clear();
        let admitted = self.admitted.iter();
        let changed = admitted.filter_map(|(object, (.., own))| {
            let listeners = committed.remove(object);
            (listeners.as_ref() != Some(own)).then(|| (object.clone(), listeners))
        });
        let changed = Vec::from_iter(changed);
        let added = committed.into_iter().map(|(object, of)| (object, Some(of)));
        for (object, listeners) in changed.into_iter().chain(added) {
            let kind = match &object {
                QuotaObject::Gateway(key) if hosts.contains(key) => QuotaKind::Route,
                _ => object.kind(view),
            };
            self.set_admitted_as(view, &object, kind, listeners);
            affected.extend(object.created_at(view).map(|_| object));
        }
        affected
    }

    /// Releases the room of each committed object that the index lacks, unless the object may still exist. Returns whether it released any.
    pub(crate) fn release_deleted(
        &mut self,
        view: &Index,
        may_exist: impl Fn(&QuotaObject) -> bool,
    ) -> bool {
        let is_deleted =
            |object: &&QuotaObject| object.created_at(view).is_none() && !may_exist(object);
        let deleted = Vec::from_iter(self.admitted.keys().filter(is_deleted).cloned());
        for object in &deleted {
            self.set_admitted(view, object, None);
        }
        !deleted.is_empty()
    }

    pub(crate) fn used(&self, tenant: &TenantId) -> Counts {
        self.used.get(tenant).copied().unwrap_or_default()
    }

    /// Counts an admitted object for the tenant that owns its namespace now. Returns whether it is admitted.
    pub(crate) fn refresh(&mut self, view: &Index, object: &QuotaObject) -> bool {
        // Otherwise, a host could become a Gateway above the quota.
        if matches!(self.admitted.get(object), Some((_, QuotaKind::Route, _)))
            && object.kind(view) == QuotaKind::Gateway
        {
            self.set_admitted(view, object, None);
        }
        let admitted = self
            .admitted
            .get(object)
            .map(|(.., listeners)| listeners.clone());
        let Some(listeners) = admitted else {
            return false;
        };
        self.set_admitted(view, object, Some(listeners));
        true
    }

    /// Lets a host keep its room. Otherwise, an older object that waits could get the room, and another tenant the hostname.
    pub(crate) fn hand_over(&mut self, view: &Index, host: MovedHost) {
        let [from, to] = [host.from, host.to].map(QuotaObject::Gateway);
        if self.admitted.contains_key(&to) {
            return;
        }
        // The room of an ordinary Gateway is in another count.
        if let Some((_, QuotaKind::Route, listeners)) = self.admitted.get(&from).cloned() {
            self.set_admitted(view, &from, None);
            self.set_admitted(view, &to, Some(listeners));
        }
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

    /// Admits an object, or releases it with `None`.
    pub(crate) fn set_admitted(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        listeners: Option<AdmittedListeners>,
    ) {
        self.set_admitted_as(view, object, object.kind(view), listeners);
    }

    fn set_admitted_as(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        kind: QuotaKind,
        listeners: Option<AdmittedListeners>,
    ) {
        let new = listeners.map(|listeners| (view.tenant_of(object.namespace()), kind, listeners));
        if self.admitted.get(object) == new.as_ref() {
            return;
        }
        if let Some((tenant, kind, listeners)) = self.admitted.remove(object) {
            self.count(&tenant, kind, &listeners, -1);
            self.freed.insert(tenant);
        }
        if let Some((tenant, kind, listeners)) = new {
            self.count(&tenant, kind, &listeners, 1);
            self.admitted
                .insert(object.clone(), (tenant, kind, listeners));
        }
    }

    fn count(
        &mut self,
        tenant: &TenantId,
        kind: QuotaKind,
        listeners: &AdmittedListeners,
        sign: i32,
    ) {
        let used = self.used.entry(tenant.clone()).or_default();
        if kind == QuotaKind::Route {
            used.routes += sign;
        } else {
            used.gateways += sign * i32::from(kind == QuotaKind::Gateway);
            for certificates in listeners.values() {
                used.listeners += sign;
                used.certificates += sign * certificates;
            }
        }
        if *used == Counts::default() {
            self.used.remove(tenant);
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
