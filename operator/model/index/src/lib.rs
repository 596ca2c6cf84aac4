//! All objects that the operator reads, in their last valid version, with reverse references.
//!
//! ```text
//!   source --Event--> Index::apply --Dirty--> translate (reads the Index)
//!                        |
//!        objects by key, rejections, reverse references
//! ```
//!
//! Before each translation, `operator-ingress` adds the objects that it derives from Ingresses.
//!
//! | a change of         | requires a new translation of                                                  |
//! |---------------------|--------------------------------------------------------------------------------|
//! | GatewayClass        | itself; its Gateways if the controller or the parameters change                |
//! | Gateway             | itself (translate adds its ListenerSets, and its routes if its listeners change) |
//! | ListenerSet         | itself; its routes if it changes to another Gateway                            |
//! | a route             | itself                                                                         |
//! | ReferenceGrant      | the routes, Gateways and ListenerSets that it permits to refer to its namespace |
//! | labels of Namespace | routes in it whose Gateway selects namespaces by label; its ListenerSets     |
//! | ports of a Service  | routes that refer to it, and its backends                                      |
//! | EndpointSlice       | the backends of its Service                                                    |
//! | Secret              | Gateways and ListenerSets whose listeners refer to it                          |
//! | ConfigMap           | Gateways that use it as parameters or trust its certificates; BackendTLSPolicies that trust them, and their routes |
//! | BackendTLSPolicy    | itself, other policies for the same Services, and the routes to these Services |
//! | RouteFilter, XBackend, XBackendTrafficPolicy | the routes and Gateways that use it or its targets       |
//! | ClientPolicy        | its targets, and their other policies                                          |
//! | SecurityPolicy, TrafficPolicy | the same; a change of its Secrets, ConfigMaps or backends marks only the policy |
//! | BackendPolicy       | the backends of its Services, and the routes to them                           |
//! | ShardPool           | GatewayClasses that refer to it; their Gateways if it is created or deleted; objects with an HTTP authorizer if their rule changes |
//! | Tenant              | its Gateways; objects whose namespace or hostname gets another owner           |
//! | CRD                 | all GatewayClasses                                                             |
//! | a rejection         | the object, if it has a status; objects that refer to a Service or Secret      |
//!
//! **Invariants**
//! - There is one writer. [`Index::apply`] is synchronous. Its cost is O(log objects + marked objects).
//! - The index keeps the last valid version of a rejected object, so that it continues to be served. The rejection is
//!   stored beside it ([`Index::rejected`]) until the object is applied or deleted. After a restart there is no last valid
//!   version: a rejected object then has a status, but nothing of it is served.
//! - It also keeps an earlier version of a route while translate serves it ([`Index::fallback`]).
//! - A SecurityPolicy keeps the targets that an edit has removed until all its own targets exist.
//! - A Secret or a ConfigMap that has not been read yet differs from one that does not exist ([`Index::is_unread`]).
//! - Reverse references depend only on the stored objects. An event that changes nothing marks nothing.
//!
//! It deliberately does not know: conditions, snapshots, files, sockets, clocks.

mod apply;
mod attached;
mod authorizers;
mod by_domain;
mod by_name;
mod dependents;
mod dirty;
mod domains;
mod extensions;
mod fallbacks;
pub mod host_names;
mod ingresses;
mod links;
mod lookup;
mod parent;
mod policies;
mod protected_targets;
mod references;
mod routes;
mod selector;
mod target_selectors;
mod tenants;
#[cfg(test)]
mod tests;
mod unread;

pub use dirty::{Dirty, ServiceKey};
pub use ingresses::{HOST_CERTIFICATES_MAX, HostRights};
pub use links::Multimap;
pub use parent::Parent;
pub use policies::POLICIES_MAX;
pub use routes::IndexedRoute;
pub use target_selectors::SELECTING_POLICIES_MAX;
pub use tenants::suffixes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{
    CertificateKey, GatewayKey, Kind, ListenerSetKey, ObjectKey, PoolKey, RouteKey, RouteKind,
};
use api_compact::SortedMap;
use api_snapshot::Level;
use operator_objects::spec::{
    ConfigMap, Crd, EndpointSlice, Gateway, GatewayClass, ListenerSet, Namespace, ReferenceGrant,
    Rejected, Secret, Service, ShardPool,
};

use by_name::ByName;
use fallbacks::Fallbacks;
use links::Links;

/// Calls a job with each number below a count, on several threads. The pure readers of an index get
/// their threads this way. It can skip a job, which the caller must then do itself.
pub type Parallel = fn(usize, &(dyn Fn(usize) + Sync));

/// All objects and their reverse references.
#[derive(Debug, Default)]
pub struct Index {
    rollbacks: BTreeMap<ObjectKey, operator_objects::spec::Rollback>,
    classes: BTreeMap<String, Arc<GatewayClass>>,
    gateways: BTreeMap<GatewayKey, Arc<Gateway>>,
    listener_sets: BTreeMap<ListenerSetKey, Arc<ListenerSet>>,
    routes: SortedMap<RouteKey, Arc<IndexedRoute>>,
    recent_routes: routes::RecentRoutes,
    fallbacks: Fallbacks,
    /// Number of routes of each kind.
    route_counts: BTreeMap<RouteKind, usize>,
    /// By namespace, then name: a reference needs all grants in the namespace of its target.
    grants: BTreeMap<String, BTreeMap<String, Arc<ReferenceGrant>>>,
    namespaces: BTreeMap<String, Arc<Namespace>>,
    services: BTreeMap<ServiceKey, Arc<Service>>,
    slices: BTreeMap<ObjectKey, Arc<EndpointSlice>>,
    secrets: BTreeMap<CertificateKey, Arc<Secret>>,
    config_maps: BTreeMap<ObjectKey, Arc<ConfigMap>>,
    pools: BTreeMap<PoolKey, Arc<ShardPool>>,
    /// The main pool in a cluster.
    main_pool: Option<PoolKey>,
    crds: BTreeMap<String, Arc<Crd>>,
    rejected: BTreeMap<ObjectKey, Rejected>,
    by_name: ByName,
    unread: BTreeSet<ObjectKey>,
    ingresses: ingresses::Ingresses,
    tenants: tenants::Tenants,
    policy_links: policies::PolicyLinks,
    extensions: extensions::Extensions,
    links: Links,
    /// `None` until it is set.
    level: Option<Level>,
    /// `None` until it is set.
    default_auth_headers: Option<api_pool::ExternalAuthHeaders>,
}

impl Index {
    /// An empty index.
    pub fn new() -> Self {
        Self::default()
    }

    /// Names the main pool of an installation in a cluster.
    #[must_use]
    pub fn with_main_pool(self, main_pool: Option<PoolKey>) -> Self {
        Self { main_pool, ..self }
    }

    /// The Rollbacks. Translate does not read them.
    pub fn rollbacks(&self) -> &BTreeMap<ObjectKey, operator_objects::spec::Rollback> {
        &self.rollbacks
    }

    /// The format level of the installation; by default the highest one.
    pub fn level(&self) -> Level {
        self.level.unwrap_or(Level::MAX)
    }

    /// Sets the format level. Translate all objects next.
    pub fn set_level(&mut self, level: Level) {
        self.level = Some(level);
    }

    /// A GatewayClass of any controller.
    pub fn class(&self, name: &str) -> Option<&Arc<GatewayClass>> {
        self.classes.get(name)
    }

    /// All GatewayClasses, by name.
    pub fn classes(&self) -> impl Iterator<Item = (&String, &Arc<GatewayClass>)> {
        self.classes.iter()
    }

    /// A Gateway of any class.
    pub fn gateway(&self, key: &GatewayKey) -> Option<&Arc<Gateway>> {
        self.gateways.get(key)
    }

    /// All Gateways, by key.
    pub fn gateways(&self) -> impl ExactSizeIterator<Item = (&GatewayKey, &Arc<Gateway>)> {
        self.gateways.iter()
    }

    /// A ListenerSet, whether or not its Gateway allows it.
    pub fn listener_set(&self, key: &ListenerSetKey) -> Option<&Arc<ListenerSet>> {
        self.listener_sets.get(key)
    }

    /// All ListenerSets, by key.
    pub fn listener_sets(
        &self,
    ) -> impl ExactSizeIterator<Item = (&ListenerSetKey, &Arc<ListenerSet>)> {
        self.listener_sets.iter()
    }

    /// ListenerSets that refer to this Gateway, including rejected ones.
    pub fn listener_sets_of(&self, key: &GatewayKey) -> impl Iterator<Item = &ListenerSetKey> {
        self.links.listener_sets_by_gateway.of(key)
    }

    /// The ListenerSets of a namespace.
    pub fn listener_sets_in(&self, namespace: &str) -> impl Iterator<Item = &ListenerSetKey> {
        let later = self
            .listener_sets
            .range(ListenerSetKey::new(namespace, "")..);
        let keys = later.map(|(key, _)| key);
        keys.take_while(move |key| key.namespace == namespace)
    }

    /// The Gateways of a namespace, and those to which its ListenerSets refer.
    pub fn gateways_with_listeners_in(&self, namespace: &str) -> impl Iterator<Item = &GatewayKey> {
        let own = self
            .gateways
            .range(GatewayKey::new(namespace, "")..)
            .map(|(key, _)| key);
        let sets = self
            .listener_sets
            .range(ListenerSetKey::new(namespace, "")..);
        let sets = sets.take_while(move |(key, _)| key.namespace == namespace);
        own.take_while(move |key| key.namespace == namespace)
            .chain(sets.filter_map(|(_, set)| set.gateway.as_ref()))
    }

    /// Number of routes of each kind.
    pub fn route_counts(&self) -> &BTreeMap<RouteKind, usize> {
        &self.route_counts
    }

    /// Routes with a parentRef to this Gateway or one of its ListenerSets, including rejected routes. A route with several such
    /// parentRefs can occur several times.
    pub fn routes_of_gateway(&self, key: &GatewayKey) -> impl Iterator<Item = &RouteKey> {
        let sets = self.listener_sets_of(key).cloned().map(Parent::ListenerSet);
        let parents = std::iter::once(Parent::Gateway(key.clone())).chain(sets);
        parents.flat_map(|parent| self.links.routes_by_parent.of(&parent))
    }

    /// Routes with a backendRef to this Service.
    pub fn routes_of_service(&self, key: &ServiceKey) -> impl Iterator<Item = &RouteKey> {
        self.links.routes_by_service.of(key)
    }

    /// The ReferenceGrants in a namespace. They permit references to objects in it.
    pub fn grants_in(&self, namespace: &str) -> impl Iterator<Item = &ReferenceGrant> {
        self.grants
            .get(namespace)
            .into_iter()
            .flat_map(BTreeMap::values)
            .map(AsRef::as_ref)
    }

    /// A Namespace, if there is a manifest for it. Other namespaces exist too; they have only the label with their name.
    pub fn namespace(&self, name: &str) -> Option<&Arc<Namespace>> {
        self.namespaces.get(name)
    }

    /// A Service.
    pub fn service(&self, key: &ServiceKey) -> Option<&Arc<Service>> {
        self.services.get(key)
    }

    /// The Services of a namespace, by name.
    pub fn services_in<'s>(&'s self, namespace: &'s str) -> impl Iterator<Item = &'s Service> {
        let services = self.services.range(ServiceKey::new(namespace, "")..);
        services.map_while(move |(key, of)| (key.namespace == namespace).then_some(&**of))
    }

    /// The Secrets of a namespace that have been read, by name.
    pub fn secrets_in<'s>(&'s self, namespace: &'s str) -> impl Iterator<Item = &'s Secret> {
        let secrets = self.secrets.range(CertificateKey::new(namespace, "")..);
        secrets.map_while(move |(key, of)| (key.namespace == namespace).then_some(&**of))
    }

    /// The EndpointSlices of a Service, by name.
    pub fn slices_of(&self, key: &ServiceKey) -> impl Iterator<Item = &EndpointSlice> {
        self.links
            .slices_by_service
            .of(key)
            .filter_map(|slice| self.slices.get(slice))
            .map(AsRef::as_ref)
    }

    /// A Secret.
    pub fn secret(&self, key: &CertificateKey) -> Option<&Arc<Secret>> {
        self.secrets.get(key)
    }

    /// A ConfigMap.
    pub fn config_map(&self, key: &ObjectKey) -> Option<&Arc<ConfigMap>> {
        self.config_maps.get(key)
    }

    /// A ShardPool.
    pub fn pool(&self, key: &PoolKey) -> Option<&Arc<ShardPool>> {
        self.pools.get(key)
    }

    /// All ShardPools, by key.
    pub fn pools(&self) -> impl Iterator<Item = &Arc<ShardPool>> {
        self.pools.values()
    }

    /// The CRDs of the Gateway API, by name. Empty outside a cluster.
    pub fn crds(&self) -> impl Iterator<Item = &Crd> {
        let crds = self.crds.values().map(AsRef::as_ref);
        crds.filter(|crd| crd.kind.info().group == api::GATEWAY_GROUP)
    }

    /// The CRD of a kind of the Gateway API.
    pub fn crd(&self, kind: Kind) -> Option<&Crd> {
        self.crds().find(|crd| crd.kind == kind)
    }

    /// Whether objects of a kind behind a feature gate can exist. Always true outside a cluster.
    pub fn has_gated_kind(&self, kind: Kind) -> bool {
        self.crds.is_empty() || self.crds.values().any(|crd| crd.kind == kind)
    }

    /// The rejection of an object's newest version, if it is rejected.
    pub fn rejected(&self, key: &ObjectKey) -> Option<&Rejected> {
        self.rejected.get(key)
    }

    /// All rejections, by object.
    pub fn rejections(&self) -> impl ExactSizeIterator<Item = &Rejected> {
        self.rejected.values()
    }
}
