//! The inputs that the decisions of a leader read, but never change.

use std::time::Duration;

use api::{Kind, ObjectKey, RouteKey, TenantId, Timestamp};
use api_snapshot::{Epoch, Level, RoutingSnapshot, encode};
use operator_index::{Index, ServiceKey};
use operator_objects::version::Version;
use operator_translate::Translation;
use operator_translate::status::ParentStatus;

use crate::store::Store;

/// The times for stages, batches and Rollbacks.
#[derive(Debug, Default, Clone, Copy)]
pub struct Clock {
    /// The time since any fixed point.
    pub now: Duration,
    /// The time at which Rollbacks expire.
    pub wall_time: Timestamp,
}

/// The committed state, the served objects and the time.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) committed: &'a RoutingSnapshot,
    pub(crate) store: &'a Store,
    pub(crate) index: &'a Index,
    pub(crate) translation: &'a Translation,
    pub(crate) clock: Clock,
}

impl<'a> Context<'a> {
    pub(crate) fn new(committed: &'a RoutingSnapshot, store: &'a Store, clock: Clock) -> Self {
        Self {
            committed,
            store,
            index: &store.model().index,
            translation: &store.model().translation,
            clock,
        }
    }

    /// Whether the committed state keeps earlier specs. Otherwise, nothing can be held.
    pub(crate) fn has_history(&self) -> bool {
        self.committed.level() >= Level::HISTORY && self.committed.epoch() != Epoch::NONE
    }

    pub(crate) fn committed_version(&self, key: &ObjectKey) -> Version {
        Version::of(self.committed.specs().value(&encode(key)).as_deref())
    }

    pub(crate) fn tenant_of(&self, key: &ObjectKey) -> TenantId {
        self.index.tenant_of(&key.namespace)
    }

    /// The status of the served version of a route on each of its Gateways.
    pub(crate) fn parents_of(&self, route: &RouteKey) -> &'a [ParentStatus] {
        self.translation
            .route_status(route)
            .map_or(&[], |status| &status.parents)
    }

    /// The Gateways and the ListenerSets whose listeners name a RouteFilter.
    pub(crate) fn listener_owners_using(
        self,
        filter: &'a ObjectKey,
    ) -> impl Iterator<Item = ObjectKey> + use<'a> {
        let users = self.index.dependents(filter, None);
        users.filter(|user| matches!(Kind::of(user), Some(Kind::Gateway | Kind::ListenerSet)))
    }

    /// Whether two versions of an object treat requests equally. Labels matter only where a policy
    /// can select the object.
    pub(crate) fn has_same_effect(&self, key: &ObjectKey, old: &Version, new: &Version) -> bool {
        old.is_like(new) && (old.labels() == new.labels() || !self.index.has_selectors_for(key))
    }

    /// The Services of its own namespace that a version needs, and that do not exist. Without a
    /// grant, a tenant must not learn which Services another namespace has.
    pub(crate) fn missing_services(
        &self,
        key: &ObjectKey,
        version: &Version,
    ) -> impl Iterator<Item = ObjectKey> {
        let needed = version.dependencies(&key.namespace).into_iter();
        needed.filter(|service| {
            let own = ServiceKey::new(&key.namespace, &service.name);
            Kind::of(service) == Some(Kind::Service)
                && service.namespace == key.namespace
                && self.index.service(&own).is_none()
        })
    }

    /// Whether the change from `served` to `live` must be tried on a canary first.
    pub(crate) fn needs_stage(&self, key: &ObjectKey, live: &Version, served: &Version) -> bool {
        let can_be_tried = match Kind::of(key) {
            // Its settings are facts, which all shards get at once.
            Some(Kind::BackendPolicy) => false,
            // A new one has no effect before a route names it.
            Some(Kind::RouteFilter) => served.exists(),
            _ => true,
        };
        // Tools such as Argo Rollouts shift weights, and judge each step themselves.
        can_be_tried
            && self.store.is_staged(&key.namespace)
            && !live.is_owned_by_flagger()
            && !live.differs_only_in_weights(served)
            && !live.is_direct()
    }
}
