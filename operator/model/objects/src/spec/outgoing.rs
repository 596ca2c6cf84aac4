//! The references from an object to others. The links of the index, and the order in which a source releases objects, follow from them.

use api::{GatewayKey, ObjectKey};

use super::gateway::{Gateway, Listener};
use super::listener_set::ListenerSet;
use super::object::Object;
use super::object_ref::ObjectRef;
use super::references::{BackendRef, ParentRef};
use super::route::Route;
use super::tls::PolicyTargetRef;

/// A reference, by its purpose. One without a namespace stays in that of its object.
#[derive(Debug, Clone, PartialEq)]
pub enum Reference<'a> {
    /// The name of a Gateway's class.
    Class(&'a str),
    /// A `parametersRef`.
    Parameters(&'a ObjectRef),
    /// The Gateway of a ListenerSet.
    Gateway(&'a GatewayKey),
    /// A parent of a route.
    Parent(&'a ParentRef),
    /// A target of a policy.
    Target(&'a PolicyTargetRef),
    /// A Service or an XBackend that gets requests, copies, checks or spans.
    Backend(&'a BackendRef),
    /// A RouteFilter.
    Filter(ObjectKey),
    /// A Secret with a certificate and its key.
    Certificate(&'a ObjectRef),
    /// An object with trusted certificates.
    Authorities(&'a ObjectRef),
    /// A Secret or a ConfigMap that a field of a policy uses.
    Data(&'a ObjectKey),
    /// The name of the Service that has the endpoints of an XBackend or an EndpointSlice.
    Service(&'a str),
}

impl Object {
    /// All its references. They can repeat. Those of an Ingress are in the objects that are derived from it.
    pub fn references(&self) -> Vec<Reference<'_>> {
        let mut all = Vec::from_iter(self.targets().iter().map(Reference::Target));
        match self {
            Self::GatewayClass(class) => {
                all.extend(class.parameters_ref.iter().map(Reference::Parameters));
            }
            Self::Gateway(gateway) => all.extend(gateway.references()),
            Self::ListenerSet(set) => all.extend(set.references()),
            Self::Route(route) => all.extend(route.references()),
            Self::BackendTlsPolicy(policy) => {
                all.extend(policy.validation.ca_refs.iter().map(Reference::Authorities));
            }
            Self::TelemetryPolicy(policy) => {
                all.extend(policy.collector.iter().map(Reference::Backend));
            }
            Self::RequestPolicy(policy) => {
                let backends = policy.backends.iter();
                all.extend(backends.map(|backend| Reference::Backend(&backend.reference)));
                all.extend(policy.data_objects().map(Reference::Data));
            }
            Self::XBackend(backend) => {
                let authorities = backend.tls.iter().flat_map(|tls| &tls.ca_refs);
                all.extend(authorities.map(Reference::Authorities));
                all.extend(
                    backend
                        .client_certificate
                        .iter()
                        .map(Reference::Certificate),
                );
                all.push(Reference::Service(&backend.service.meta.name));
            }
            Self::EndpointSlice(slice) => {
                all.extend(slice.service.as_deref().map(Reference::Service));
            }
            Self::BackendTrafficPolicy(_)
            | Self::ClientPolicy(_)
            | Self::BackendPolicy(_)
            | Self::RouteFilter(_)
            | Self::ClusterTrustBundle(_)
            | Self::ReferenceGrant(_)
            | Self::Namespace(_)
            | Self::Service(_)
            | Self::Secret(_)
            | Self::ConfigMap(_)
            | Self::ShardPool(_)
            | Self::Rollback(_)
            | Self::Tenant(_)
            | Self::Ingress(_)
            | Self::IngressClass(_)
            | Self::Crd(_) => {}
        }
        all
    }

    /// The targets of a policy; empty for other kinds.
    pub fn targets(&self) -> &[PolicyTargetRef] {
        match self {
            Self::BackendTlsPolicy(policy) => &policy.targets,
            Self::TelemetryPolicy(policy) => &policy.targets,
            Self::BackendTrafficPolicy(policy) => &policy.targets,
            Self::ClientPolicy(policy) => &policy.targets,
            Self::RequestPolicy(policy) => &policy.targets,
            Self::BackendPolicy(policy) => &policy.targets,
            Self::GatewayClass(_)
            | Self::Gateway(_)
            | Self::ListenerSet(_)
            | Self::Route(_)
            | Self::XBackend(_)
            | Self::EndpointSlice(_)
            | Self::RouteFilter(_)
            | Self::ClusterTrustBundle(_)
            | Self::ReferenceGrant(_)
            | Self::Namespace(_)
            | Self::Service(_)
            | Self::Secret(_)
            | Self::ConfigMap(_)
            | Self::ShardPool(_)
            | Self::Rollback(_)
            | Self::Tenant(_)
            | Self::Ingress(_)
            | Self::IngressClass(_)
            | Self::Crd(_) => &[],
        }
    }
}

impl Gateway {
    /// See [`Object::references`].
    pub fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let authorities = self.tls.validations().flat_map(|tls| &tls.ca_refs);
        of_listeners(&self.listeners, &self.meta.namespace)
            .chain([Reference::Class(&self.class_name)])
            .chain(self.parameters_ref.iter().map(Reference::Parameters))
            .chain(
                self.tls
                    .client_certificate
                    .iter()
                    .map(Reference::Certificate),
            )
            .chain(authorities.map(Reference::Authorities))
    }
}

impl ListenerSet {
    /// See [`Object::references`].
    pub fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        of_listeners(&self.listeners, &self.meta.namespace)
            .chain(self.gateway.iter().map(Reference::Gateway))
    }
}

impl Route {
    /// See [`Object::references`].
    pub fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let filters = self
            .filters()
            .filter_map(|filter| filter.route_filter(&self.meta.namespace));
        let parents = self.parent_refs.iter().map(Reference::Parent);
        parents
            .chain(self.backend_refs().map(Reference::Backend))
            .chain(filters.map(Reference::Filter))
    }
}

fn of_listeners<'a>(
    listeners: &'a [Listener],
    namespace: &'a str,
) -> impl Iterator<Item = Reference<'a>> {
    let filters = listeners.iter().flat_map(|listener| &listener.filters);
    let filters = filters.filter_map(|filter| {
        let authorizer = filter.backend_ref().map(Reference::Backend);
        authorizer.or_else(|| filter.route_filter(namespace).map(Reference::Filter))
    });
    let tls = listeners.iter().flat_map(|listener| &listener.tls);
    let certificates = tls.flat_map(|tls| &tls.certificate_refs);
    filters.chain(certificates.map(Reference::Certificate))
}
