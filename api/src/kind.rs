//! The kinds of Kubernetes objects, in one table.
//!
//! Everything that depends on a kind reads this table or matches on [`Kind`] exhaustively. To add a kind, add its row, a
//! decoder (`operator/model/objects`) and a translator (`operator/model/translate`); the compiler lists the other places.

use std::fmt;

use crate::id::{ObjectKey, RouteKind};
use crate::{EXPERIMENTAL_GROUP, GATEWAY_GROUP, POOL_GROUP};

/// Properties of a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KindInfo {
    /// API group without version; empty for the core group.
    pub group: &'static str,
    /// Name of the kind, `HTTPRoute`.
    pub kind: &'static str,
    /// Name in API paths and RBAC rules, `httproutes`.
    pub plural: &'static str,
    /// Other names that kubectl accepts.
    pub short_names: &'static [&'static str],
    /// Versions that Shardway can read, preferred first.
    pub versions: &'static [&'static str],
    /// Whether objects belong to a namespace.
    pub scope: Scope,
    /// Whether an API server can lack the kind.
    pub presence: Presence,
    /// How controllers share the status.
    pub status: StatusShape,
    /// Which objects Shardway reads.
    pub watch: Watch,
}

/// Scope of a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Objects have no namespace.
    Cluster,
    /// Each object belongs to a namespace.
    Namespaced,
}

/// Whether an API server can lack a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    /// Each API server has it.
    BuiltIn,
    /// Defined by a CRD that Shardway needs. While the kind is missing, Shardway reports an error and keeps the committed
    /// objects: they may still exist.
    Required,
    /// Defined by a CRD that may be missing. Then there are no objects.
    Optional,
    /// Built in, but a feature gate can disable it. Then there are no objects.
    Gated,
}

/// How controllers share the status of an object. Each controller must keep the entries of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StatusShape {
    /// No status, or one that has a single writer.
    None,
    /// `conditions`: a controller owns its condition types.
    Conditions,
    /// `conditions`, and the same for each of `listeners`.
    Listeners,
    /// `parents`: each entry names its controller. Source: gateway-api v1 `RouteStatus`.
    Parents,
    /// `ancestors`: each entry names its controller. Source: gateway-api v1 `PolicyStatus`, GEP-713.
    Ancestors,
    /// `loadBalancer`, which has one writer. The API has no conditions, so only the operator has them.
    LoadBalancer,
}

/// Which objects of a kind Shardway reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Watch {
    /// None: the kind is not supported yet.
    None,
    /// All objects in the watched namespaces.
    All,
    /// All objects, if the installation serves Ingresses.
    WithIngress,
    /// Only objects with known names.
    ByName,
    /// Only objects that others refer to.
    Referenced,
}

/// Makes the enum and its functions from one row per kind.
macro_rules! kinds {
    ($($variant:ident: $group:expr, $kind:literal, $plural:literal, $short_names:expr, $versions:expr, $scope:ident, $presence:ident, $status:ident, $watch:ident;)*) => {
        /// A kind of Kubernetes objects that Shardway supports or will support.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Kind {
            $(#[doc = concat!("`", $kind, "`")] $variant,)*
        }

        impl Kind {
            /// All kinds, in the order of the table.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// The row of the table.
            pub const fn info(self) -> &'static KindInfo {
                match self {
                    $(Self::$variant => &KindInfo {
                        group: $group,
                        kind: $kind,
                        plural: $plural,
                        short_names: &$short_names,
                        versions: &$versions,
                        scope: Scope::$scope,
                        presence: Presence::$presence,
                        status: StatusShape::$status,
                        watch: Watch::$watch,
                    },)*
                }
            }
        }
    };
}

const CERTIFICATES: &str = "certificates.k8s.io";
const DISCOVERY: &str = "discovery.k8s.io";
const NETWORKING: &str = crate::ingress::GROUP;
const EXTENSIONS: &str = "apiextensions.k8s.io";

// Source of the rows of the Gateway API: its CRDs, v1.7.0.
kinds! {
    // variant: group, kind, plural, short names, versions, scope, presence, status, watch;
    GatewayClass:     GATEWAY_GROUP, "GatewayClass",     "gatewayclasses",     ["gc"],         ["v1"],            Cluster,    Required, Conditions, All;
    Gateway:          GATEWAY_GROUP, "Gateway",          "gateways",           ["gtw"],        ["v1"],            Namespaced, Required, Listeners,  All;
    ListenerSet:      GATEWAY_GROUP, "ListenerSet",      "listenersets",       ["lset"],       ["v1"],            Namespaced, Optional, Listeners,  All;
    HttpRoute:        GATEWAY_GROUP, "HTTPRoute",        "httproutes",         [],             ["v1"],            Namespaced, Required, Parents,    All;
    GrpcRoute:        GATEWAY_GROUP, "GRPCRoute",        "grpcroutes",         [],             ["v1"],            Namespaced, Optional, Parents,    All;
    TlsRoute:         GATEWAY_GROUP, "TLSRoute",         "tlsroutes",          [],             ["v1"],            Namespaced, Optional, Parents,    All;
    TcpRoute:         GATEWAY_GROUP, "TCPRoute",         "tcproutes",          [],             ["v1"],            Namespaced, Optional, Parents,    All;
    UdpRoute:         GATEWAY_GROUP, "UDPRoute",         "udproutes",          [],             ["v1"],            Namespaced, Optional, Parents,    All;
    ReferenceGrant:   GATEWAY_GROUP, "ReferenceGrant",   "referencegrants",    ["refgrant"],   ["v1", "v1beta1"], Namespaced, Required, None,       All;
    BackendTlsPolicy: GATEWAY_GROUP, "BackendTLSPolicy", "backendtlspolicies", ["btlspolicy"], ["v1"],            Namespaced, Optional, Ancestors,  All;
    TelemetryPolicy: EXPERIMENTAL_GROUP, "XTelemetryPolicy", "xtelemetrypolicies", [],         ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    XBackend:        EXPERIMENTAL_GROUP, "XBackend",     "xbackends",          [],             ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    BackendTrafficPolicy: EXPERIMENTAL_GROUP, "XBackendTrafficPolicy", "xbackendtrafficpolicies", ["xbtrafficpolicy"], ["v1alpha1"], Namespaced, Optional, Ancestors, All;
    ClientPolicy:     POOL_GROUP,    "ClientPolicy",     "clientpolicies",     ["cp"],         ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    SecurityPolicy:   POOL_GROUP,    "SecurityPolicy",   "securitypolicies",   ["secp"],       ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    TrafficPolicy:    POOL_GROUP,    "TrafficPolicy",    "trafficpolicies",    ["tp"],         ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    BackendPolicy:    POOL_GROUP,    "BackendPolicy",    "backendpolicies",    ["bp"],         ["v1alpha1"],      Namespaced, Optional, Ancestors,  All;
    Rollback:         POOL_GROUP,    "Rollback",         "rollbacks",          [],             ["v1alpha1"],      Namespaced, Optional, Conditions, All;
    RouteFilter:      POOL_GROUP,    "RouteFilter",      "routefilters",       ["rf"],         ["v1alpha1"],      Namespaced, Optional, None,       All;
    IngressClass:     NETWORKING,    "IngressClass",     "ingressclasses",     [],             ["v1"],            Cluster,    BuiltIn,  None,       WithIngress;
    Ingress:          NETWORKING,    "Ingress",          "ingresses",          ["ing"],        ["v1"],            Namespaced, BuiltIn,  LoadBalancer, WithIngress;
    ClusterTrustBundle: CERTIFICATES, "ClusterTrustBundle", "clustertrustbundles", [],         ["v1", "v1beta1"], Cluster,    Gated,    None,       All;
    Namespace:        "",            "Namespace",        "namespaces",         ["ns"],         ["v1"],            Cluster,    BuiltIn,  None,       All;
    Service:          "",            "Service",          "services",           ["svc"],        ["v1"],            Namespaced, BuiltIn,  None,       All;
    EndpointSlice:    DISCOVERY,     "EndpointSlice",    "endpointslices",     [],             ["v1"],            Namespaced, BuiltIn,  None,       All;
    Secret:           "",            "Secret",           "secrets",            [],             ["v1"],            Namespaced, BuiltIn,  None,       Referenced;
    ConfigMap:        "",            "ConfigMap",        "configmaps",         ["cm"],         ["v1"],            Namespaced, BuiltIn,  None,       Referenced;
    ShardPool:        POOL_GROUP,    "ShardPool",        "shardpools",         ["sp"],         ["v1alpha1"],      Namespaced, Optional, None,       ByName;
    Tenant:           POOL_GROUP,    "Tenant",           "tenants",            ["swt"],        ["v1alpha1"],      Cluster,    Optional, Conditions, All;
    CustomResourceDefinition: EXTENSIONS, "CustomResourceDefinition", "customresourcedefinitions", ["crd", "crds"], ["v1"], Cluster, BuiltIn, None, ByName;
}

impl Kind {
    /// The policies whose fields are inherited, from a GatewayClass down.
    pub const INHERITED_POLICIES: [Self; 3] = [
        Self::ClientPolicy,
        Self::SecurityPolicy,
        Self::TrafficPolicy,
    ];
    /// Those of them that apply to requests, and so can target routes.
    pub const REQUEST_POLICIES: [Self; 2] = [Self::SecurityPolicy, Self::TrafficPolicy];

    /// The kind with this group and name. Cost: O(kinds).
    pub fn named(group: &str, kind: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|of| of.is(group, kind))
    }

    /// The kind of an object; `None` for a kind that is not in the table.
    pub fn of(object: &ObjectKey) -> Option<Self> {
        Self::named(&object.group, &object.kind)
    }

    /// Whether a reference with this group and kind refers to this kind.
    pub fn is(self, group: &str, kind: &str) -> bool {
        self.info().kind == kind && self.info().group == group
    }

    /// The kind that kubectl finds by this name: kind, plural or short name, in any case.
    pub fn by_any_name(name: &str) -> Option<Self> {
        let name = name.to_ascii_lowercase();
        Self::ALL.iter().copied().find(|kind| {
            let info = kind.info();
            info.kind.to_ascii_lowercase() == name
                || info.plural == name
                || info.short_names.contains(&name.as_str())
        })
    }

    /// The name of the kind, `HTTPRoute`.
    pub const fn name(self) -> &'static str {
        self.info().kind
    }

    /// The key of an object of this kind; `namespace` is empty for cluster-scoped kinds.
    pub fn object(self, namespace: &str, name: &str) -> ObjectKey {
        ObjectKey::new(self.info().group, self.name(), namespace, name)
    }

    /// The kind of route, if objects of this kind are routes. [`RouteKind::kind`] is the inverse.
    pub const fn route(self) -> Option<RouteKind> {
        match self {
            Self::HttpRoute => Some(RouteKind::HttpRoute),
            Self::GrpcRoute => Some(RouteKind::GrpcRoute),
            Self::TlsRoute => Some(RouteKind::TlsRoute),
            Self::TcpRoute => Some(RouteKind::TcpRoute),
            Self::UdpRoute => Some(RouteKind::UdpRoute),
            Self::GatewayClass
            | Self::Gateway
            | Self::ListenerSet
            | Self::ReferenceGrant
            | Self::BackendTlsPolicy
            | Self::TelemetryPolicy
            | Self::XBackend
            | Self::BackendTrafficPolicy
            | Self::ClientPolicy
            | Self::SecurityPolicy
            | Self::TrafficPolicy
            | Self::BackendPolicy
            | Self::RouteFilter
            | Self::Rollback
            | Self::IngressClass
            | Self::Ingress
            | Self::ClusterTrustBundle
            | Self::Namespace
            | Self::Service
            | Self::EndpointSlice
            | Self::Secret
            | Self::ConfigMap
            | Self::Tenant
            | Self::ShardPool
            | Self::CustomResourceDefinition => None,
        }
    }

    /// Whether objects belong to a namespace.
    pub const fn is_namespaced(self) -> bool {
        matches!(self.info().scope, Scope::Namespaced)
    }

    /// Whether Shardway reads objects of this kind.
    pub const fn is_read(self) -> bool {
        !matches!(self.info().watch, Watch::None)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_name_finds_one_kind() {
        let mut names = BTreeSet::new();
        for kind in Kind::ALL {
            let info = kind.info();
            assert_eq!(Kind::named(info.group, info.kind), Some(*kind));
            assert_eq!(Kind::of(&kind.object("a", "b")), Some(*kind));
            let singular = info.kind.to_ascii_lowercase();
            let others = info.short_names.iter().chain([&info.plural]);
            for name in others.copied().chain([singular.as_str()]) {
                assert_eq!(Kind::by_any_name(name), Some(*kind), "{name}");
                assert!(names.insert(name.to_owned()), "{name} is in two rows");
            }
            assert!(!info.versions.is_empty(), "{kind}");
        }
        assert_eq!(Kind::by_any_name("HTTPRoute"), Some(Kind::HttpRoute));
        assert_eq!(Kind::named("apps", "Gateway"), None);
    }

    #[test]
    fn routes_are_the_kinds_with_parents() {
        for kind in Kind::ALL {
            let has_parents = kind.info().status == StatusShape::Parents;
            assert_eq!(kind.route().is_some(), has_parents, "{kind}");
            assert_eq!(kind.route().map_or(*kind, RouteKind::kind), *kind);
        }
    }
}
