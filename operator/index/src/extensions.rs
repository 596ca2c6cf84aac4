//! Our policies, RouteFilters, XBackends and XBackendTrafficPolicies. They are translated as parts of the routes and Gateways that use them.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, Timestamp};
use operator_objects::spec::{
    BackendPolicy, BackendTrafficPolicy, ClientPolicy, Object, RequestPolicy, RouteFilter, XBackend,
};

use crate::links::Multimap;
use crate::{Dirty, Index, ServiceKey};

/// Policies of one kind that can apply to one object and its sections. Newer ones are refused.
pub const POLICIES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Extensions {
    objects: BTreeMap<ObjectKey, Object>,
    /// By their kind and each of their [`references`], oldest first.
    by_reference: Multimap<(Kind, ObjectKey), (Timestamp, ObjectKey)>,
}

impl Index {
    /// An object of one of these kinds.
    pub fn extension(&self, key: &ObjectKey) -> Option<&Object> {
        self.extensions.objects.get(key)
    }

    /// The objects with a status in `ancestors`, except BackendTLSPolicies.
    pub fn policies(&self) -> impl Iterator<Item = &ObjectKey> {
        self.extensions
            .objects
            .keys()
            .filter(|key| Kind::of(key) != Some(Kind::RouteFilter))
            .chain(self.telemetry_policies().keys())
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

    /// The ClientPolicies that can apply to a target, oldest first. For its key, see `PolicyTargetRef::key_in`.
    pub fn client_policies_of(
        &self,
        target: ObjectKey,
    ) -> impl Iterator<Item = (&ObjectKey, &ClientPolicy)> {
        self.referring(Kind::ClientPolicy, target)
            .take(POLICIES_MAX)
            .filter_map(|key| match self.extension(key)? {
                Object::ClientPolicy(policy) => Some((key, policy)),
                _ => None,
            })
    }

    /// A SecurityPolicy or a TrafficPolicy.
    pub fn request_policy(&self, key: &ObjectKey) -> Option<&RequestPolicy> {
        match self.extension(key)? {
            Object::RequestPolicy(policy) => Some(policy),
            _ => None,
        }
    }

    /// The oldest BackendPolicy for a whole Service, or for the port with this name.
    pub fn first_backend_policy(
        &self,
        service: &ServiceKey,
        port: Option<&str>,
    ) -> Option<&BackendPolicy> {
        let target = Kind::Service.object(&service.namespace, &service.name);
        let mut keys = self
            .referring(Kind::BackendPolicy, target)
            .take(POLICIES_MAX);
        keys.find_map(|key| match self.extension(key)? {
            Object::BackendPolicy(policy) => {
                let mut targets = policy.targets.iter();
                let is_target =
                    targets.any(|of| of.name == service.name && of.section_name.as_deref() == port);
                is_target.then_some(&**policy)
            }
            _ => None,
        })
    }

    /// As [`Index::policies_of`], for all of [`Kind::INHERITED_POLICIES`].
    pub fn inherited_policies_of(&self, target: &ObjectKey) -> Vec<ObjectKey> {
        let kinds = Kind::INHERITED_POLICIES.into_iter();
        kinds
            .flat_map(|kind| self.policies_of(kind, target.clone()))
            .collect()
    }

    /// Whether any object of these kinds has a target or a reference. Most routes need no search for their policies then.
    pub fn has_extensions(&self) -> bool {
        self.extensions.by_reference.values().next().is_some()
    }

    /// The XBackendTrafficPolicy that applies to a Service or an XBackend: the oldest one.
    pub fn traffic_policy_of(&self, target: ObjectKey) -> Option<&BackendTrafficPolicy> {
        match self.extension(self.referring(Kind::BackendTrafficPolicy, target).next()?)? {
            Object::BackendTrafficPolicy(policy) => Some(policy),
            _ => None,
        }
    }

    /// The policies whose status can depend on a target: those within [`POLICIES_MAX`], and the first one beyond it.
    pub fn policies_of(&self, kind: Kind, target: ObjectKey) -> impl Iterator<Item = ObjectKey> {
        self.referring(kind, target).take(POLICIES_MAX + 1).cloned()
    }

    fn referring(&self, kind: Kind, target: ObjectKey) -> impl Iterator<Item = &ObjectKey> {
        self.extensions
            .by_reference
            .of(&(kind, target))
            .map(|(_, key)| key)
    }

    pub(crate) fn set_extension(
        &mut self,
        key: &ObjectKey,
        new: Option<Object>,
        dirty: &mut Dirty,
    ) {
        let new = self.with_rejected_targets(key, new);
        if self.extension(key) == new.as_ref() {
            return;
        }
        let old = self.extensions.objects.remove(key);
        let mut links = BTreeSet::new();
        for (object, is_new) in old
            .iter()
            .map(|old| (old, false))
            .chain(new.iter().map(|new| (new, true)))
        {
            let (by_reference, value) = (
                &mut self.extensions.by_reference,
                (object.meta().created_at, key.clone()),
            );
            for link in references(object)
                .into_iter()
                .map(|target| (object.kind(), target))
            {
                if is_new {
                    by_reference.insert(&link, &value);
                } else {
                    by_reference.remove(&link, &value);
                }
                links.insert(link);
            }
        }
        self.extensions
            .objects
            .extend(new.map(|new| (key.clone(), new)));
        self.mark_extension(key, dirty);
        for (kind, target) in links {
            match kind {
                _ if Kind::INHERITED_POLICIES.contains(&kind) => {
                    dirty.policy_targets.insert(target.clone());
                }
                Kind::BackendTrafficPolicy | Kind::BackendPolicy => {
                    self.mark_backend(&target, dirty);
                }
                _ => continue,
            }
            dirty.policies.extend(self.policies_of(kind, target));
        }
    }

    /// Marks an object of these kinds, and the routes and Gateways that refer to it.
    pub(crate) fn mark_extension(&self, key: &ObjectKey, dirty: &mut Dirty) {
        dirty.mark(key);
        dirty
            .routes
            .extend(self.links.routes_by_filter.of(key).cloned());
        dirty
            .gateways
            .extend(self.links.gateways_by_filter.of(key).cloned());
        if Kind::of(key) == Some(Kind::XBackend) {
            self.mark_backend(key, dirty);
        }
    }

    /// Marks the XBackends that refer to an object.
    pub(crate) fn mark_xbackends(&self, target: ObjectKey, dirty: &mut Dirty) {
        for backend in self.referring(Kind::XBackend, target) {
            self.mark_extension(backend, dirty);
        }
    }

    /// Marks the policies that use a Service, a Secret or a ConfigMap, or the ReferenceGrants of a namespace.
    pub(crate) fn mark_policies_using(&self, object: &ObjectKey, dirty: &mut Dirty) {
        for kind in [
            Kind::SecurityPolicy,
            Kind::TrafficPolicy,
            Kind::BackendPolicy,
        ] {
            dirty
                .policies
                .extend(self.referring(kind, object.clone()).cloned());
        }
    }

    /// Marks the endpoints of a Service, and those of the XBackend for which it was created.
    pub(crate) fn mark_endpoints(&self, service: ServiceKey, dirty: &mut Dirty) {
        for backend in self.referring(
            Kind::XBackend,
            Kind::Service.object(&service.namespace, &service.name),
        ) {
            dirty.mark(backend);
            dirty
                .backends
                .insert(ServiceKey::new(&backend.namespace, &backend.name));
        }
        dirty.backends.insert(service);
    }

    fn mark_backend(&self, backend: &ObjectKey, dirty: &mut Dirty) {
        let name = ServiceKey::new(&backend.namespace, &backend.name);
        self.mark_users_of(&name, dirty);
        dirty.backends.insert(name);
    }
}

/// The targets of a policy, and the objects that a policy or an XBackend needs. A ReferenceGrant without a name stands for all of its namespace.
fn references(object: &Object) -> Vec<ObjectKey> {
    let own = &object.meta().namespace;
    match object {
        Object::ClientPolicy(ClientPolicy { targets, .. })
        | Object::BackendTrafficPolicy(BackendTrafficPolicy { targets, .. }) => {
            targets.iter().map(|target| target.key_in(own)).collect()
        }
        Object::BackendPolicy(policy) => policy
            .targets
            .iter()
            .map(|target| target.key_in(own))
            .collect(),
        Object::RequestPolicy(policy) => {
            let backends = policy.backends.iter().flat_map(|backend| {
                let namespace = backend.reference.namespace.as_ref().unwrap_or(own);
                // The key of a Service also stands for the XBackend of its name.
                [
                    Kind::Service.object(namespace, &backend.reference.name),
                    Kind::ReferenceGrant.object(namespace, ""),
                ]
            });
            let targets = policy.targets.iter().map(|target| target.key_in(own));
            targets
                .chain(backends)
                .chain(policy.data_objects().cloned())
                .collect()
        }
        Object::XBackend(backend) => {
            let bundles = backend
                .tls
                .iter()
                .flat_map(|tls| &tls.ca_refs)
                .filter_map(|bundle| Some(bundle.trust_bundle(own)?.object()));
            let secret = backend.client_certificate.iter().flat_map(|secret| {
                let namespace = secret.namespace.as_ref().unwrap_or(own);
                [
                    Kind::Secret.object(namespace, &secret.name),
                    Kind::ReferenceGrant.object(namespace, ""),
                ]
            });
            bundles
                .chain(secret)
                .chain([Kind::Service.object(own, &backend.service.meta.name)])
                .collect()
        }
        // These have no references, or typed ones: see `Links`.
        Object::RouteFilter(_)
        | Object::GatewayClass(_)
        | Object::Gateway(_)
        | Object::ListenerSet(_)
        | Object::Route(_)
        | Object::BackendTlsPolicy(_)
        | Object::TelemetryPolicy(_)
        | Object::ClusterTrustBundle(_)
        | Object::ReferenceGrant(_)
        | Object::Namespace(_)
        | Object::Service(_)
        | Object::EndpointSlice(_)
        | Object::Secret(_)
        | Object::ConfigMap(_)
        | Object::ShardPool(_)
        | Object::Tenant(_)
        | Object::Crd(_) => Vec::new(),
    }
}
