//! An object of any kind.

use api::{Kind, ObjectKey};
use api_snapshot::{Level, NeedsLevel};

use super::backend::{BackendTrafficPolicy, XBackend};
use super::backend_policy::BackendPolicy;
use super::client_policy::ClientPolicy;
use super::cluster::{Crd, Rollback, ShardPool};
use super::core::{ConfigMap, EndpointSlice, Namespace, Secret, Service};
use super::filters::RouteFilter;
use super::gateway::{Gateway, GatewayClass, ReferenceGrant};
use super::ingress::{Ingress, IngressClass};
use super::listener_set::ListenerSet;
use super::meta::Meta;
use super::request_policy::RequestPolicy;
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
    /// SecurityPolicy or TrafficPolicy.
    RequestPolicy(Box<RequestPolicy>),
    /// BackendPolicy.
    BackendPolicy(Box<BackendPolicy>),
    /// RouteFilter.
    RouteFilter(RouteFilter),
    /// ClusterTrustBundle, as a ConfigMap with `ca.crt`.
    ClusterTrustBundle(ConfigMap),
    /// Rollback.
    Rollback(Rollback),
    /// Ingress.
    Ingress(Ingress),
    /// IngressClass.
    IngressClass(IngressClass),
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
    /// Whether it is a Tenant with a hostname that other namespaces can use after a change to `new`, which is `None` for a deletion.
    pub fn releases_names(&self, new: Option<&Self>) -> bool {
        let Self::Tenant(old) = self else {
            return false;
        };
        old.spec.hostnames.iter().any(|name| match new {
            Some(Self::Tenant(new)) => {
                !new.spec.hostnames.contains(name) || new.spec.namespaces != old.spec.namespaces
            }
            _ => true,
        })
    }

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
            Self::RequestPolicy(o) => &o.meta,
            Self::BackendPolicy(o) => &o.meta,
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
            Self::Rollback(o) => &o.meta,
            Self::Crd(o) => &o.meta,
            Self::Ingress(o) => &o.meta,
            Self::IngressClass(o) => &o.meta,
        }
    }

    /// As [`Object::meta`].
    pub fn meta_mut(&mut self) -> &mut Meta {
        match self {
            Self::GatewayClass(o) => &mut o.meta,
            Self::Gateway(o) => &mut o.meta,
            Self::ListenerSet(o) => &mut o.meta,
            Self::Route(o) => &mut o.meta,
            Self::BackendTlsPolicy(o) => &mut o.meta,
            Self::TelemetryPolicy(o) => &mut o.meta,
            Self::XBackend(o) => &mut o.meta,
            Self::BackendTrafficPolicy(o) => &mut o.meta,
            Self::ClientPolicy(o) => &mut o.meta,
            Self::RequestPolicy(o) => &mut o.meta,
            Self::BackendPolicy(o) => &mut o.meta,
            Self::RouteFilter(o) => &mut o.meta,
            Self::ClusterTrustBundle(o) => &mut o.meta,
            Self::ReferenceGrant(o) => &mut o.meta,
            Self::Namespace(o) => &mut o.meta,
            Self::Service(o) => &mut o.meta,
            Self::EndpointSlice(o) => &mut o.meta,
            Self::Secret(o) => &mut o.meta,
            Self::ConfigMap(o) => &mut o.meta,
            Self::ShardPool(o) => &mut o.meta,
            Self::Tenant(o) => &mut o.meta,
            Self::Rollback(o) => &mut o.meta,
            Self::Crd(o) => &mut o.meta,
            Self::Ingress(o) => &mut o.meta,
            Self::IngressClass(o) => &mut o.meta,
        }
    }

    /// The format level that the entries from this object need.
    #[deny(
        clippy::wildcard_enum_match_arm,
        clippy::match_wildcard_for_single_variants
    )]
    pub fn level(&self) -> Level {
        match self {
            Self::ClientPolicy(policy) => policy.level(),
            Self::RequestPolicy(policy) => policy.level(),
            Self::BackendPolicy(policy) => policy.settings.level(),
            Self::RouteFilter(filter) => filter.level(),
            Self::Rollback(_) => Level::HISTORY,
            Self::Secret(secret) if secret.revocation_lists().is_some() => Level::REVOCATION,
            Self::ConfigMap(map) if map.revocation_lists().is_some() => Level::REVOCATION,
            Self::Tenant(tenant) if tenant.spec.gateway_classes.is_some() => Level::POOLS,
            Self::Tenant(tenant)
                if tenant.spec.other_hostnames == Some(api_pool::OtherHostnames::FirstUse) =>
            {
                Level::FIRST_USE
            }
            Self::GatewayClass(_)
            | Self::Gateway(_)
            | Self::ListenerSet(_)
            | Self::Route(_)
            | Self::BackendTlsPolicy(_)
            | Self::TelemetryPolicy(_)
            | Self::XBackend(_)
            | Self::BackendTrafficPolicy(_)
            | Self::ClusterTrustBundle(_)
            | Self::Ingress(_)
            | Self::IngressClass(_)
            | Self::ReferenceGrant(_)
            | Self::Namespace(_)
            | Self::Service(_)
            | Self::EndpointSlice(_)
            | Self::Secret(_)
            | Self::ConfigMap(_)
            | Self::ShardPool(_)
            | Self::Tenant(_)
            | Self::Crd(_) => Level::FIRST,
        }
    }

    /// Removes what needs a higher format level, and notes this for the status. Translate does that for the kinds that must fail closed.
    pub fn limit_to(&mut self, level: Level) {
        if let Self::ClientPolicy(policy) = self {
            policy.limit_to(level);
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
            Self::RequestPolicy(o) => o.kind,
            Self::BackendPolicy(_) => Kind::BackendPolicy,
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
            Self::Ingress(_) => Kind::Ingress,
            Self::IngressClass(_) => Kind::IngressClass,
            Self::Rollback(_) => Kind::Rollback,
            Self::Crd(_) => Kind::CustomResourceDefinition,
        }
    }

    /// The object's key.
    pub fn key(&self) -> ObjectKey {
        let meta = self.meta();
        self.kind().object(&meta.namespace, &meta.name)
    }
}
