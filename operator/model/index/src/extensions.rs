//! Policies, RouteFilters and XBackends. They are translated as parts of the routes and Gateways that use them.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, TrustBundleKey};
use operator_objects::spec::{Object, Reference, RequestPolicy, RouteFilter, XBackend};

use crate::links::Multimap;
use crate::{Dirty, Index, ServiceKey};

#[derive(Debug, Default)]
pub(crate) struct Extensions {
    pub(crate) objects: BTreeMap<ObjectKey, Object>,
    /// By each object that they need. A Service also stands for the XBackend of its name, and a ReferenceGrant without a name for all of its
    /// namespace.
    by_reference: Multimap<ObjectKey, ObjectKey>,
    xbackends_by_service: Multimap<ServiceKey, ObjectKey>,
}

impl Index {
    /// An object of one of these kinds.
    pub fn extension(&self, key: &ObjectKey) -> Option<&Object> {
        self.extensions.objects.get(key)
    }

    /// The objects with a status in `ancestors`.
    pub fn policies(&self) -> impl Iterator<Item = &ObjectKey> {
        self.extensions
            .objects
            .keys()
            .filter(|key| Kind::of(key) != Some(Kind::RouteFilter))
    }

    /// The keys of all objects that [`Index::extension`] returns.
    pub fn extension_keys(&self) -> impl Iterator<Item = &ObjectKey> {
        self.extensions.objects.keys()
    }

    /// A RouteFilter.
    pub fn route_filter(&self, key: &ObjectKey) -> Option<&RouteFilter> {
        match self.extension(key)? {
            Object::RouteFilter(filter) => Some(filter),
            _ => None,
        }
    }

    /// An XBackend.
    pub fn xbackend(&self, key: &ObjectKey) -> Option<&XBackend> {
        match self.extension(key)? {
            Object::XBackend(backend) => Some(backend),
            _ => None,
        }
    }

    /// A SecurityPolicy or a TrafficPolicy.
    pub fn request_policy(&self, key: &ObjectKey) -> Option<&RequestPolicy> {
        match self.extension(key)? {
            Object::RequestPolicy(policy) => Some(policy),
            _ => None,
        }
    }

    /// The objects of these kinds that refer to an object.
    pub(crate) fn extensions_using<'a>(
        &'a self,
        key: &ObjectKey,
    ) -> impl Iterator<Item = &'a ObjectKey> + use<'a> {
        self.extensions.by_reference.of(key)
    }

    /// The Gateways that may use a Service as their collector, or as the authorizer of a listener.
    pub fn gateways_calling(&self, service: &ServiceKey) -> impl Iterator<Item = GatewayKey> {
        let tracing = self
            .extensions
            .by_reference
            .of(&service.object())
            .flat_map(|key| self.traced_by(key));
        let authorized = self.links.parents_by_authorizer.of(service);
        tracing.chain(authorized.filter_map(|parent| self.gateway_of(parent)))
    }

    /// The Gateways of an XTelemetryPolicy; none for another kind.
    fn traced_by<'a>(&'a self, key: &'a ObjectKey) -> impl Iterator<Item = GatewayKey> {
        let policy = self
            .extension(key)
            .filter(|policy| policy.kind() == Kind::TelemetryPolicy);
        let targets = policy.into_iter().flat_map(Object::targets);
        targets.map(|target| GatewayKey::new(&key.namespace, &target.name))
    }

    /// Replaces the last valid version of an object.
    pub(crate) fn set_extension(
        &mut self,
        key: &ObjectKey,
        new: Option<Object>,
        dirty: &mut Dirty,
    ) {
        let new = self.with_protected_targets(key, new);
        if self.extension(key) == new.as_ref() {
            return;
        }
        let old = self.extensions.objects.remove(key);
        let mut targets = BTreeSet::new();
        for (version, is_linked) in [(&old, false), (&new, true)] {
            let Some(object) = version else { continue };
            self.extensions.link(key, object, is_linked);
            self.policy_links.link(key, object, is_linked);
            self.link_selectors(object, is_linked);
            let own = object
                .targets()
                .iter()
                .flat_map(|target| self.concerned_by(object, target));
            targets.extend(own.map(|target| (object.kind(), target)));
        }
        self.extensions
            .objects
            .extend(new.map(|new| (key.clone(), new)));
        self.mark_extension(key, dirty);
        for (kind, target) in targets {
            self.mark_target(kind, target, dirty);
        }
    }

    /// Marks an object of these kinds, and the routes and Gateways that refer to it.
    pub(crate) fn mark_extension(&self, key: &ObjectKey, dirty: &mut Dirty) {
        dirty.mark(key);
        dirty
            .routes
            .extend(self.links.routes_by_filter.of(key).cloned());
        dirty.mark_parents(self.links.parents_by_filter.of(key).cloned());
        if Kind::of(key) == Some(Kind::XBackend) {
            self.mark_backend(key, dirty);
        }
    }

    /// Marks a changed Secret, ConfigMap or ClusterTrustBundle, and the policies and XBackends that use it.
    pub(crate) fn mark_content(&self, object: &ObjectKey, dirty: &mut Dirty) {
        dirty.trust_bundles.extend(TrustBundleKey::of(object));
        self.mark_dependents(self.extensions.by_reference.of(object), dirty);
    }

    /// Marks the policies and XBackends in the namespaces `from` that refer into a namespace.
    pub(crate) fn mark_extensions_permitted(
        &self,
        namespace: &str,
        from: &BTreeSet<&str>,
        dirty: &mut Dirty,
    ) {
        let all = self
            .extensions
            .by_reference
            .of(&Kind::ReferenceGrant.object(namespace, ""));
        self.mark_dependents(
            all.filter(|key| from.contains(key.namespace.as_str())),
            dirty,
        );
    }

    /// Marks the routes to a Service, the Gateways and policies that call it, and the policies on it.
    pub(crate) fn mark_users_of(&self, service: &ServiceKey, dirty: &mut Dirty) {
        let object = service.object();
        self.mark_dependents(self.extensions.by_reference.of(&object), dirty);
        for kind in [Kind::BackendTlsPolicy, Kind::BackendPolicy] {
            dirty
                .policies
                .extend(self.all_policies_of(kind, object.clone()).cloned());
        }
        dirty
            .routes
            .extend(self.routes_of_service(service).cloned());
        dirty.mark_parents(self.links.parents_by_authorizer.of(service).cloned());
    }

    /// Marks objects after a change of something that they need, and the objects as a part of which they are translated.
    fn mark_dependents<'k>(&self, keys: impl Iterator<Item = &'k ObjectKey>, dirty: &mut Dirty) {
        let mut services = BTreeSet::new();
        for key in keys {
            self.mark_extension(key, dirty);
            dirty.gateways.extend(self.traced_by(key));
            if let Some(Object::BackendTlsPolicy(policy)) = self.extension(key) {
                services.extend(
                    policy
                        .services()
                        .map(|target| ServiceKey::new(&key.namespace, &target.name)),
                );
            }
        }
        for service in &services {
            self.mark_users_of(service, dirty);
        }
    }

    /// Marks the endpoints of a Service, and those of the XBackend for which it was created.
    pub(crate) fn mark_endpoints(&self, service: ServiceKey, dirty: &mut Dirty) {
        for backend in self.extensions.xbackends_by_service.of(&service) {
            dirty.mark(backend);
            dirty
                .backends
                .insert(ServiceKey::new(&backend.namespace, &backend.name));
        }
        dirty.backends.insert(service);
    }

    pub(crate) fn mark_backend(&self, backend: &ObjectKey, dirty: &mut Dirty) {
        let name = ServiceKey::new(&backend.namespace, &backend.name);
        self.mark_users_of(&name, dirty);
        dirty.backends.insert(name);
    }
}

impl Extensions {
    /// Adds or removes the links of one version of an object.
    fn link(&mut self, key: &ObjectKey, object: &Object, is_linked: bool) {
        let own = &key.namespace;
        for reference in object.references() {
            let needed = match reference {
                Reference::Backend(to) => {
                    Some(Kind::Service.object(to.namespace.as_deref().unwrap_or(own), &to.name))
                }
                Reference::Certificate(to) => {
                    Some(Kind::Secret.object(to.namespace.as_deref().unwrap_or(own), &to.name))
                }
                Reference::Authorities(to) => to.trust_bundle(own).map(|bundle| bundle.object()),
                Reference::Data(object) => Some(object.clone()),
                Reference::Service(name) => {
                    self.xbackends_by_service
                        .set(&ServiceKey::new(own, name), key, is_linked);
                    None
                }
                Reference::Target(_)
                | Reference::Class(_)
                | Reference::Parameters(_)
                | Reference::Gateway(_)
                | Reference::Parent(_)
                | Reference::Filter(_) => None,
            };
            let Some(needed) = needed else { continue };
            if needed.namespace != *own {
                let grants = Kind::ReferenceGrant.object(&needed.namespace, "");
                self.by_reference.set(&grants, key, is_linked);
            }
            self.by_reference.set(&needed, key, is_linked);
        }
    }
}
