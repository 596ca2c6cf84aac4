//! Reverse references: from an object to the objects that refer to it.

use std::collections::BTreeSet;

use api::{CertificateKey, GatewayKey, ListenerSetKey, ObjectKey, RouteKey};
use api_compact::{SortedMap, SortedSet};

use crate::authorizers::AuthorizerUsers;
use crate::by_domain::ByDomain;
use crate::references::{ListenerOwnerRefs, RouteRefs};
use crate::{Parent, ServiceKey};

/// A map with several values for each key.
#[derive(Debug)]
pub struct Multimap<K, V>(SortedMap<K, SortedSet<V>>);

impl<K, V> Default for Multimap<K, V> {
    fn default() -> Self {
        Self(SortedMap::new())
    }
}

impl<K: Ord + Clone, V: Ord + Clone> Multimap<K, V> {
    /// The values of a key, in order.
    pub fn of<'s, Q>(&'s self, key: &Q) -> impl Iterator<Item = &'s V> + use<'s, K, V, Q>
    where
        K: std::borrow::Borrow<Q>,
        Q: Ord + ?Sized,
    {
        self.0.get(key).into_iter().flatten()
    }

    /// The values of a key that are not below `first`, in order.
    pub(crate) fn starting_at<'s>(
        &'s self,
        key: &K,
        first: &V,
    ) -> impl Iterator<Item = &'s V> + use<'s, K, V> {
        let values = self.0.get(key).map(|values| values.range(first..));
        values.into_iter().flatten()
    }

    /// Whether no key has a value.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> {
        self.0.values().flatten()
    }

    pub(crate) fn insert(&mut self, key: &K, value: &V) {
        self.0.entry(key.clone()).or_default().insert(value.clone());
    }

    pub(crate) fn remove(&mut self, key: &K, value: &V) {
        if let Some(values) = self.0.get_mut(key) {
            values.remove(value);
            if values.is_empty() {
                self.0.remove(key);
            }
        }
    }

    /// Inserts or removes a value.
    pub fn set(&mut self, key: &K, value: &V, is_linked: bool) {
        match is_linked {
            true => self.insert(key, value),
            false => self.remove(key, value),
        }
    }

    /// Moves `value` from the keys in `old` to the keys in `new`.
    pub fn relink(&mut self, value: &V, old: &BTreeSet<K>, new: &BTreeSet<K>) {
        for key in old.difference(new) {
            self.remove(key, value);
        }
        for key in new.difference(old) {
            self.insert(key, value);
        }
    }
}

/// All reverse references.
#[derive(Debug, Default)]
pub(crate) struct Links {
    pub(crate) gateways_by_class: Multimap<String, GatewayKey>,
    pub(crate) parents_by_secret: Multimap<CertificateKey, Parent>,
    pub(crate) gateways_by_config_map: Multimap<ObjectKey, GatewayKey>,
    /// Gateways and ListenerSets by the other namespaces to which they refer.
    pub(crate) parents_by_namespace: Multimap<String, Parent>,
    /// Those with a listener that selects namespaces by their labels.
    pub(crate) selecting_parents: BTreeSet<Parent>,
    pub(crate) listener_sets_by_gateway: Multimap<GatewayKey, ListenerSetKey>,
    pub(crate) parents_by_filter: Multimap<ObjectKey, Parent>,
    pub(crate) parents_by_authorizer: Multimap<ServiceKey, Parent>,
    pub(crate) authorizer_users: AuthorizerUsers,
    pub(crate) routes_by_filter: Multimap<ObjectKey, RouteKey>,
    pub(crate) routes_by_parent: Multimap<Parent, RouteKey>,
    pub(crate) routes_by_service: Multimap<ServiceKey, RouteKey>,
    /// Routes by the other namespaces to which they refer.
    pub(crate) routes_by_namespace: Multimap<String, RouteKey>,
    pub(crate) routes_by_domain: ByDomain<RouteKey>,
    pub(crate) parents_by_domain: ByDomain<Parent>,
    pub(crate) slices_by_service: Multimap<ServiceKey, ObjectKey>,
}

impl Links {
    pub(crate) fn relink_parent(
        &mut self,
        key: &Parent,
        old: &ListenerOwnerRefs,
        new: &ListenerOwnerRefs,
    ) {
        if let Parent::Gateway(gateway) = key {
            self.gateways_by_class
                .relink(gateway, &old.class, &new.class);
            self.gateways_by_config_map
                .relink(gateway, &old.config_maps, &new.config_maps);
        }
        self.parents_by_domain
            .replace(key, &old.hostnames, &new.hostnames);
        self.parents_by_secret
            .relink(key, &old.secrets, &new.secrets);
        self.parents_by_namespace
            .relink(key, &old.namespaces, &new.namespaces);
        self.parents_by_filter
            .relink(key, &old.filters, &new.filters);
        self.parents_by_authorizer
            .relink(key, &old.authorizers, &new.authorizers);
        if old.authorizer_use != new.authorizer_use {
            self.authorizer_users.set(key.object(), new.authorizer_use);
        }
        if new.selects_namespaces {
            self.selecting_parents.insert(key.clone());
        } else {
            self.selecting_parents.remove(key);
        }
    }

    pub(crate) fn relink_route(&mut self, key: &RouteKey, old: &RouteRefs, new: &RouteRefs) {
        if old.authorizer_use != new.authorizer_use {
            self.authorizer_users.set(key.object(), new.authorizer_use);
        }
        self.routes_by_parent
            .relink(key, &old.parents, &new.parents);
        self.routes_by_filter
            .relink(key, &old.filters, &new.filters);
        self.routes_by_service
            .relink(key, &old.services, &new.services);
        self.routes_by_namespace
            .relink(key, &old.namespaces, &new.namespaces);
    }
}
