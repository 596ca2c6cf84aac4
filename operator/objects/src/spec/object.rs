//! An object of any kind.

use api::{Kind, ObjectKey};

use super::backend::{BackendTrafficPolicy, XBackend};
use super::client_policy::ClientPolicy;
use super::cluster::{Crd, ShardPool};
use super::core::{ConfigMap, EndpointSlice, Namespace, Secret, Service};
use super::filters::RouteFilter;
use super::gateway::{Gateway, GatewayClass, ReferenceGrant};
use super::listener_set::ListenerSet;
use super::meta::Meta;
use super::route::Route;
use super::telemetry::TelemetryPolicy;
use super::tenant::Tenant;
use super::tls::BackendTlsPolicy;

/// An object of any kind that the index stores.
#[derive(Debug, Clone, PartialEq)]
#[allow(clippy::large_enum_variant)] // it only passes an object to the index, which stores the variants separately
pub enum Object {
    /// GatewayClass.
    GatewayClass(GatewayClass),
    /// Gateway.
    Gateway(Gateway),
    /// ListenerSet.
    ListenerSet(ListenerSet),
    /// A route of any kind.
    Route(Route),
    /// BackendTLSPolicy.
    BackendTlsPolicy(BackendTlsPolicy),
    /// XTelemetryPolicy.
    TelemetryPolicy(Box<TelemetryPolicy>),
    /// XBackend.
    XBackend(Box<XBackend>),
    /// XBackendTrafficPolicy.
    BackendTrafficPolicy(BackendTrafficPolicy),
    /// ClientPolicy.
    ClientPolicy(ClientPolicy),
    /// RouteFilter.
    RouteFilter(RouteFilter),
    /// ClusterTrustBundle, as a ConfigMap with `ca.crt`.
    ClusterTrustBundle(ConfigMap),
    /// ReferenceGrant.
    ReferenceGrant(ReferenceGrant),
    /// Namespace.
    Namespace(Namespace),
    /// Service.
    Service(Service),
    /// EndpointSlice.
    EndpointSlice(EndpointSlice),
    /// Secret.
    Secret(Secret),
    /// ConfigMap.
    ConfigMap(ConfigMap),
    /// ShardPool.
    ShardPool(ShardPool),
    /// Tenant.
    Tenant(Box<Tenant>),
    /// CustomResourceDefinition.
    Crd(Crd),
}

impl Object {
    /// The object's metadata.
    pub fn meta(&self) -> &Meta {
        match self {
            Self::GatewayClass(o) => &o.meta,
            Self::Gateway(o) => &o.meta,
            Self::ListenerSet(o) => &o.meta,
            Self::Route(o) => &o.meta,
            Self::BackendTlsPolicy(o) => &o.meta,
            Self::TelemetryPolicy(o) => &o.meta,
            Self::XBackend(o) => &o.meta,
            Self::BackendTrafficPolicy(o) => &o.meta,
            Self::ClientPolicy(o) => &o.meta,
            Self::RouteFilter(o) => &o.meta,
            Self::ClusterTrustBundle(o) => &o.meta,
            Self::ReferenceGrant(o) => &o.meta,
            Self::Namespace(o) => &o.meta,
            Self::Service(o) => &o.meta,
            Self::EndpointSlice(o) => &o.meta,
            Self::Secret(o) => &o.meta,
            Self::ConfigMap(o) => &o.meta,
            Self::ShardPool(o) => &o.meta,
            Self::Tenant(o) => &o.meta,
            Self::Crd(o) => &o.meta,
        }
    }

    /// The object's kind.
    pub fn kind(&self) -> Kind {
        match self {
            Self::GatewayClass(_) => Kind::GatewayClass,
            Self::Gateway(_) => Kind::Gateway,
            Self::ListenerSet(_) => Kind::ListenerSet,
            Self::Route(o) => o.kind().kind(),
            Self::BackendTlsPolicy(_) => Kind::BackendTlsPolicy,
            Self::TelemetryPolicy(_) => Kind::TelemetryPolicy,
            Self::XBackend(_) => Kind::XBackend,
            Self::BackendTrafficPolicy(_) => Kind::BackendTrafficPolicy,
            Self::ClientPolicy(_) => Kind::ClientPolicy,
            Self::RouteFilter(_) => Kind::RouteFilter,
            Self::ClusterTrustBundle(_) => Kind::ClusterTrustBundle,
            Self::ReferenceGrant(_) => Kind::ReferenceGrant,
            Self::Namespace(_) => Kind::Namespace,
            Self::Service(_) => Kind::Service,
            Self::EndpointSlice(_) => Kind::EndpointSlice,
            Self::Secret(_) => Kind::Secret,
            Self::ConfigMap(_) => Kind::ConfigMap,
            Self::ShardPool(_) => Kind::ShardPool,
            Self::Tenant(_) => Kind::Tenant,
            Self::Crd(_) => Kind::CustomResourceDefinition,
        }
    }

    /// The object's key.
    pub fn key(&self) -> ObjectKey {
        let meta = self.meta();
        self.kind().object(&meta.namespace, &meta.name)
    }
}
