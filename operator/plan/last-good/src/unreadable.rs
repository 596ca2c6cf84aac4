//! Decides which objects may exist although the index lacks them. Their committed entries stay, and keep their room in the quotas.

use std::collections::{BTreeMap, BTreeSet};

use api::ingress::DERIVED_GATEWAY_UID;
use api::{
    GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, RouteKey, TenantId,
};
use api_snapshot::{GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode};
use operator_index::host_names::{gateway_name_in, host_id};
use operator_index::{Index, Parent};
use operator_ingress::WaitingHost;
use operator_objects::Unread;
use operator_objects::spec::Route;
use operator_translate::status::{class_object, gateway_object, listener_set_object};

use crate::committed::committed_gateway;

/// The objects that are rejected or unread, and the Ingresses that wait for such objects.
pub struct Unreadable<'a> {
    /// The state with their entries.
    pub committed: &'a RoutingSnapshot,
    /// The objects that are read.
    pub index: &'a Index,
    pub(crate) unread: &'a Unread,
    /// Each with the GatewayClass of its address.
    waiting_ingresses: BTreeMap<&'a ObjectKey, &'a str>,
    /// The tenants of these Ingresses, by the [`host_id`] of each host. `None` stands for all tenants, which share the host.
    waiting_tenants: BTreeMap<String, BTreeSet<Option<TenantId>>>,
    /// Whether the index lacks an object on purpose: a new one that is held, or a revived one whose pin has ended.
    has_known_state: Box<dyn Fn(&ObjectKey) -> bool + 'a>,
}

impl<'a> Unreadable<'a> {
    /// Collects the objects. `waiting` has each waiting Ingress with each of its hosts.
    pub fn new(
        committed: &'a RoutingSnapshot,
        index: &'a Index,
        unread: &'a Unread,
        waiting: impl Iterator<Item = WaitingHost<'a>>,
        has_known_state: impl Fn(&ObjectKey) -> bool + 'a,
    ) -> Self {
        let mut waiting_tenants = BTreeMap::<_, BTreeSet<_>>::new();
        let mut waiting_ingresses = BTreeMap::new();
        for WaitingHost {
            ingress,
            host,
            separate_class,
            gateway_class,
        } in waiting
        {
            let tenant = (!index.is_shared_host(host)).then(|| index.tenant_of(&ingress.namespace));
            let tenants = waiting_tenants.entry(host_id(&gateway_name_in(separate_class, host)));
            tenants.or_default().insert(tenant);
            waiting_ingresses.insert(ingress, gateway_class);
        }
        Self {
            committed,
            index,
            unread,
            waiting_ingresses,
            waiting_tenants,
            has_known_state: Box::new(has_known_state),
        }
    }

    /// Whether all objects are read and valid.
    pub fn is_empty(&self) -> bool {
        self.unread.is_empty()
            && self.waiting_ingresses.is_empty()
            && self.index.rejections().len() == 0
    }

    /// Whether an object that the index lacks may exist.
    pub(crate) fn may_exist(&self, object: &ObjectKey) -> bool {
        match object.source_ingress() {
            Some(ingress) => {
                self.waiting_ingresses.contains_key(&ingress)
                    || self.has_unread_ingresses(&ingress.namespace)
                        && self.index.ingress(&ingress).is_none()
            }
            None => {
                !(self.has_known_state)(object)
                    && (self.index.rejected(object).is_some() || self.unread.contains(object))
            }
        }
    }

    /// Whether a Gateway, its class or its front cannot be read.
    pub fn includes_gateway(&self, key: &GatewayKey) -> bool {
        let gateway = self.index.gateway(key);
        let class = gateway.and_then(|gateway| self.index.class(&gateway.class_name));
        let front = class.and_then(|class| class.front());
        self.lacks_gateway_or_class(key)
            || front.is_some_and(|front| self.lacks_gateway_or_class(&front))
    }

    /// Whether a ListenerSet cannot be read.
    pub fn includes_listener_set(&self, key: &ListenerSetKey) -> bool {
        self.index.listener_set(key).is_none() && self.may_exist(&listener_set_object(key))
    }

    /// Whether a route, or a ListenerSet to which it refers, cannot be read.
    pub fn includes_route(&self, key: &RouteKey) -> bool {
        match self.index.indexed_route(key) {
            Some(route) => {
                route.has_listener_set
                    && listener_sets(&route.unpack()).any(|set| self.includes_listener_set(&set))
            }
            None => self.may_exist(&key.object()),
        }
    }

    /// For a route of [`Unreadable::includes_route`]: whether an unreadable object can be the reason
    /// why the translation lacks a committed rule. A readable route that has left the listeners of
    /// a Gateway must not stay there because of an unreadable ListenerSet.
    pub(crate) fn explains_rule(&self, route: &RouteKey, rule: &GatewayEntry) -> bool {
        let mut listeners = rule
            .attachments()
            .iter()
            .flat_map(|attachment| &attachment.listeners);
        self.index.indexed_route(route).is_none()
            || listeners.any(|listener| match &listener.owner {
                ListenerOwner::ListenerSet(set) => self.includes_listener_set(set),
                ListenerOwner::Gateway => false,
            })
    }

    /// Whether a route is that of a waiting Ingress, and a Gateway now has another address than the
    /// class of that Ingress. Kept rules would have other clients there.
    pub(crate) fn is_on_other_address(&self, route: &RouteKey, gateway: &GatewayKey) -> bool {
        let ingress = route.object().source_ingress();
        let wanted = ingress.and_then(|ingress| self.waiting_ingresses.get(&ingress));
        let both = wanted.zip(self.index.gateway(&gateway.whole()));
        both.is_some_and(|(wanted, gateway)| gateway.class_name != *wanted)
    }

    /// The namespaces of the committed routes and ListenerSets that cannot be read, each with its Gateway.
    /// Cost, if there is such an object: O(committed entries).
    pub fn guests(&self) -> BTreeSet<(GatewayKey, api::Name)> {
        let mut guests = BTreeSet::new();
        if self.is_empty() {
            return guests;
        }
        for (gateway, chain) in self.committed.gateways() {
            for (key, _) in chain.tip_entries().iter() {
                let namespace = match decode("entry key", key) {
                    Ok(GatewayEntryKey::Rule(route, _)) if self.includes_route(&route) => {
                        route.namespace
                    }
                    Ok(GatewayEntryKey::Listener(ListenerKey {
                        owner: ListenerOwner::ListenerSet(set),
                        ..
                    })) if self.includes_listener_set(&set) => set.namespace,
                    _ => continue,
                };
                guests.insert((gateway.whole(), namespace));
            }
        }
        guests
    }

    fn lacks_gateway_or_class(&self, key: &GatewayKey) -> bool {
        match self.index.gateway(key) {
            None if let Some(spec) = committed_gateway(self.committed, key)
                && spec.uid == DERIVED_GATEWAY_UID =>
            {
                self.waits_for_host(key, &spec.tenant) || self.has_unread_ingresses(&key.namespace)
            }
            None => self.may_exist(&gateway_object(key)),
            Some(gateway) => {
                self.index.class(&gateway.class_name).is_none()
                    && self.may_exist(&class_object(&gateway.class_name))
            }
        }
    }

    /// The host can have moved to another namespace of its tenant, and its namespace to another tenant.
    fn waits_for_host(&self, key: &GatewayKey, committed_tenant: &TenantId) -> bool {
        let waiting = self.waiting_tenants.get(&host_id(&key.name));
        waiting.into_iter().flatten().any(|tenant| {
            tenant.as_ref().is_none_or(|tenant| {
                tenant == committed_tenant || *tenant == self.index.tenant_of(&key.namespace)
            })
        })
    }

    /// Above the limit of its namespace, an Ingress has no stored version.
    fn has_unread_ingresses(&self, namespace: &str) -> bool {
        !self.unread.any && self.unread.has_kind(Kind::Ingress, namespace)
    }
}

/// The ListenerSets to which a route refers.
fn listener_sets(route: &Route) -> impl Iterator<Item = ListenerSetKey> {
    let parents = route.parent_refs.iter();
    let parents = parents.filter_map(|parent| Parent::of(parent, &route.meta.namespace));
    parents.filter_map(|parent| match parent {
        Parent::ListenerSet(set) => Some(set),
        Parent::Gateway(_) => None,
    })
}
