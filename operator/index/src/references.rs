//! The references of Gateways, ListenerSets and routes, as structural keys.

use std::collections::BTreeSet;

use api::{CertificateKey, GatewayKey, Kind, ObjectKey, TrustBundleKind};
use operator_objects::spec::{
    AllowedNamespaces, BackendTlsPolicy, Gateway, Listener, ListenerSet, ObjectRef, Rejected, Route,
};

use crate::{Parent, ServiceKey};

/// References of a Gateway and its ListenerSets.
#[derive(Debug, Default)]
pub(crate) struct GatewayRefs {
    pub(crate) class: BTreeSet<String>,
    pub(crate) secrets: BTreeSet<CertificateKey>,
    pub(crate) config_maps: BTreeSet<ObjectKey>,
    pub(crate) filters: BTreeSet<ObjectKey>,
    pub(crate) authorizers: BTreeSet<ServiceKey>,
    /// Other namespaces that it refers to.
    pub(crate) namespaces: BTreeSet<String>,
    /// Whether a listener selects namespaces by their labels.
    pub(crate) selects_namespaces: bool,
}

impl GatewayRefs {
    pub(crate) fn of<'a>(
        gateway: Option<&Gateway>,
        listener_sets: impl Iterator<Item = &'a ListenerSet>,
    ) -> Self {
        let mut refs = Self::default();
        let Some(gateway) = gateway else { return refs };
        refs.class.insert(gateway.class_name.clone());
        if let Some(parameters) = &gateway.parameters_ref {
            // The kind is not checked: a reference to another kind finds no ConfigMap and does no harm here.
            let key = Kind::ConfigMap.object(&gateway.meta.namespace, &parameters.name);
            refs.config_maps.insert(key);
        }
        let own = &gateway.meta.namespace;
        refs.add_listeners(&gateway.listeners, own);
        if let Some(secret) = &gateway.tls.client_certificate {
            refs.add_secret(secret, own);
        }
        for of in gateway.tls.validations().flat_map(|of| &of.ca_refs) {
            let Some(bundle) = of.trust_bundle(own) else {
                continue;
            };
            match bundle.kind {
                TrustBundleKind::Secret => refs.add_secret(of, own),
                TrustBundleKind::ConfigMap | TrustBundleKind::ClusterTrustBundle => {
                    refs.config_maps.insert(bundle.object());
                    refs.add_namespace(&bundle.namespace, own);
                }
            }
        }
        for set in listener_sets {
            refs.add_listeners(&set.listeners, &set.meta.namespace);
        }
        refs
    }

    /// Adds the references of listeners that an object in the namespace `own` has.
    fn add_listeners(&mut self, listeners: &[Listener], own: &str) {
        for listener in listeners {
            self.selects_namespaces |=
                matches!(listener.allowed_namespaces, AllowedNamespaces::Selector(_));
            for filter in &listener.filters {
                self.filters.extend(filter.route_filter(own));
                if let Some(authorizer) = filter.backend_ref() {
                    let namespace = authorizer.namespace.as_deref().unwrap_or(own);
                    self.authorizers
                        .insert(ServiceKey::new(namespace, &authorizer.name));
                    self.add_namespace(namespace, own);
                }
            }
            for secret in listener.tls.iter().flat_map(|tls| &tls.certificate_refs) {
                self.add_secret(secret, own);
            }
        }
    }

    fn add_secret(&mut self, secret: &ObjectRef, own: &str) {
        let namespace = secret.namespace.as_deref().unwrap_or(own);
        let key = CertificateKey::new(namespace, &secret.name);
        self.secrets.insert(key);
        self.add_namespace(namespace, own);
    }

    /// Adds a namespace whose ReferenceGrants decide about a reference.
    fn add_namespace(&mut self, namespace: &str, own: &str) {
        if namespace != own {
            self.namespaces.insert(namespace.into());
        }
    }
}

/// References of a route.
#[derive(Debug, Default)]
pub(crate) struct RouteRefs {
    pub(crate) parents: BTreeSet<Parent>,
    pub(crate) filters: BTreeSet<ObjectKey>,
    pub(crate) services: BTreeSet<ServiceKey>,
    /// Other namespaces that it refers to.
    pub(crate) namespaces: BTreeSet<String>,
}

impl RouteRefs {
    /// The references of all versions that can be served, and the parents of a rejected one, because it has a status there.
    pub(crate) fn of<'a>(
        namespace: &str,
        versions: impl Iterator<Item = &'a Route> + Clone,
        rejected: Option<&Rejected>,
    ) -> Self {
        let mut refs = Self::default();
        let parents = versions.clone().map(|route| &route.parent_refs);
        let parents = parents.chain(rejected.map(|rejected| &rejected.parents));
        refs.parents.extend(
            parents
                .flatten()
                .filter_map(|parent| Parent::of(parent, namespace)),
        );
        refs.filters.extend(
            versions
                .clone()
                .flat_map(Route::filters)
                .filter_map(|filter| filter.route_filter(namespace)),
        );
        for backend in versions.flat_map(Route::backend_refs) {
            let target = backend.namespace.as_deref().unwrap_or(namespace);
            // The kind is not checked: a reference to another kind finds no Service and does no harm here.
            refs.services.insert(ServiceKey::new(target, &backend.name));
            if target != namespace {
                refs.namespaces.insert(target.into());
            }
        }
        refs
    }
}

/// References of a BackendTLSPolicy, which are all in its own namespace.
#[derive(Debug, Default)]
pub(crate) struct TlsPolicyRefs {
    pub(crate) services: BTreeSet<ServiceKey>,
    /// Services, with the name of a port if the policy is only for this port.
    pub(crate) targets: BTreeSet<(ServiceKey, Option<String>)>,
    /// ConfigMaps and Secrets with trusted certificates.
    pub(crate) bundles: BTreeSet<ObjectKey>,
}

impl TlsPolicyRefs {
    pub(crate) fn of(policy: Option<&BackendTlsPolicy>) -> Self {
        let Some(policy) = policy else {
            return Self::default();
        };
        let own = &policy.meta.namespace;
        let targets = policy.services();
        let targets: BTreeSet<_> = targets
            .map(|of| (ServiceKey::new(own, &of.name), of.section_name.clone()))
            .collect();
        let bundles = policy.validation.ca_refs.iter();
        let bundles = bundles.filter_map(|of| of.trust_bundle(own));
        Self {
            services: targets.iter().map(|(service, _)| service.clone()).collect(),
            targets,
            bundles: bundles.map(|bundle| bundle.object()).collect(),
        }
    }
}

/// The Gateways of a ListenerSet: that of the last valid version, and that of a rejected one, because both show its status.
pub(crate) fn gateways_of_set(
    set: Option<&ListenerSet>,
    rejected: Option<&Rejected>,
) -> BTreeSet<GatewayKey> {
    let valid = set.and_then(|set| set.gateway.clone());
    let rejected = rejected.into_iter().flat_map(|rejected| {
        let parents = rejected.parents.iter();
        parents.filter_map(|parent| Parent::of(parent, &rejected.key.namespace))
    });
    let rejected = rejected.filter_map(|parent| match parent {
        Parent::Gateway(gateway) => Some(gateway),
        Parent::ListenerSet(_) => None,
    });
    valid.into_iter().chain(rejected).collect()
}
