//! Structural ids. Each derives its order and its canonical encoding from its fields, in the order written here.

use std::fmt;

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::kind::Kind;
use crate::name::Name;

/// An object of any kind, also of one that Shardway does not support. [`Kind::of`] finds the supported kind.
///
/// `group` is empty for the core group, `namespace` for cluster-scoped kinds.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct ObjectKey {
    /// API group without version, `gateway.networking.k8s.io`.
    #[n(0)]
    pub group: Name,
    /// Kind, `HTTPRoute`.
    #[n(1)]
    pub kind: Name,
    /// Namespace, or empty.
    #[n(2)]
    pub namespace: Name,
    /// Name.
    #[n(3)]
    pub name: Name,
}

impl ObjectKey {
    /// Builds a key from its parts.
    pub fn new(group: &str, kind: &str, namespace: &str, name: &str) -> Self {
        Self {
            group: group.into(),
            kind: kind.into(),
            namespace: namespace.into(),
            name: name.into(),
        }
    }

    /// The Ingress from which this route, filter or policy is derived. Users know only that object.
    pub fn source_ingress(&self) -> Option<Self> {
        let name = crate::ingress::source_name(&self.name)?;
        Some(Kind::Ingress.object(&self.namespace, name))
    }

    /// The object that a user has written: this one, or its [`ObjectKey::source_ingress`].
    #[must_use]
    pub fn source(&self) -> Self {
        self.source_ingress().unwrap_or_else(|| self.clone())
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(ingress) = self.source_ingress() {
            ingress.fmt(f)
        } else if self.namespace.is_empty() {
            write!(f, "{} {}", self.kind, self.name)
        } else {
            write!(f, "{} {}/{}", self.kind, self.namespace, self.name)
        }
    }
}

macro_rules! namespaced_key {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
        pub struct $name {
            /// Namespace of the object.
            #[n(0)]
            pub namespace: Name,
            /// Name of the object.
            #[n(1)]
            pub name: Name,
        }

        impl $name {
            /// Builds a key from its parts.
            pub fn new(namespace: &str, name: &str) -> Self {
                Self { namespace: namespace.into(), name: name.into() }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}/{}", self.namespace, self.name)
            }
        }
    };
}

namespaced_key!(
    /// A Gateway: the unit of change, placement and rollout.
    GatewayKey
);
namespaced_key!(
    /// A Secret of type `kubernetes.io/tls` that a listener refers to.
    CertificateKey
);

namespaced_key!(
    /// A ListenerSet, which adds listeners to a Gateway.
    ListenerSetKey
);

namespaced_key!(
    /// A BackendTLSPolicy.
    BackendTlsPolicyKey
);

namespaced_key!(
    /// A ShardPool.
    PoolKey
);

/// An object with the certificates of certificate authorities in its field `ca.crt`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct TrustBundleKey {
    /// Which kind of object.
    #[n(0)]
    pub kind: TrustBundleKind,
    /// Its namespace.
    #[n(1)]
    pub namespace: Name,
    /// Its name.
    #[n(2)]
    pub name: Name,
}

/// The kinds of objects that can contain certificates of certificate authorities. The numbers are part of the encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
#[cbor(index_only)]
pub enum TrustBundleKind {
    /// [`Kind::ConfigMap`]
    #[n(0)]
    ConfigMap,
    /// [`Kind::Secret`]
    #[n(1)]
    Secret,
    /// [`Kind::ClusterTrustBundle`], which has no namespace.
    #[n(2)]
    ClusterTrustBundle,
}

impl TrustBundleKind {
    /// The kind of the object.
    pub const fn kind(self) -> Kind {
        match self {
            Self::ConfigMap => Kind::ConfigMap,
            Self::Secret => Kind::Secret,
            Self::ClusterTrustBundle => Kind::ClusterTrustBundle,
        }
    }
}

impl TrustBundleKey {
    /// The key of an object, if it is of a kind that can contain such certificates.
    pub fn of(object: &ObjectKey) -> Option<Self> {
        let kind = match Kind::of(object)? {
            Kind::ConfigMap => TrustBundleKind::ConfigMap,
            Kind::Secret => TrustBundleKind::Secret,
            Kind::ClusterTrustBundle => TrustBundleKind::ClusterTrustBundle,
            _ => return None,
        };
        Some(Self {
            kind,
            namespace: object.namespace.clone(),
            name: object.name.clone(),
        })
    }

    /// The same object as a general key.
    pub fn object(&self) -> ObjectKey {
        self.kind.kind().object(&self.namespace, &self.name)
    }
}

impl fmt::Display for TrustBundleKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object().fmt(f)
    }
}

/// The kinds that are routes: a subset of [`Kind`] that has an encoding. The numbers are part of the encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
#[cbor(index_only)]
pub enum RouteKind {
    /// [`Kind::HttpRoute`]
    #[n(0)]
    HttpRoute,
    /// [`Kind::GrpcRoute`]
    #[n(1)]
    GrpcRoute,
    /// [`Kind::TlsRoute`]
    #[n(2)]
    TlsRoute,
    /// [`Kind::TcpRoute`]
    #[n(3)]
    TcpRoute,
    /// [`Kind::UdpRoute`]
    #[n(4)]
    UdpRoute,
}

impl RouteKind {
    /// The row of the table of kinds. [`Kind::route`] is the inverse.
    pub const fn kind(self) -> Kind {
        match self {
            Self::HttpRoute => Kind::HttpRoute,
            Self::GrpcRoute => Kind::GrpcRoute,
            Self::TlsRoute => Kind::TlsRoute,
            Self::TcpRoute => Kind::TcpRoute,
            Self::UdpRoute => Kind::UdpRoute,
        }
    }
}

/// A route of any kind.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct RouteKey {
    /// Which kind of route.
    #[n(0)]
    pub kind: RouteKind,
    /// Namespace of the route.
    #[n(1)]
    pub namespace: Name,
    /// Name of the route.
    #[n(2)]
    pub name: Name,
}

impl RouteKey {
    /// Builds a key from its parts.
    pub fn new(kind: RouteKind, namespace: &str, name: &str) -> Self {
        Self {
            kind,
            namespace: namespace.into(),
            name: name.into(),
        }
    }

    /// The key of an HTTPRoute.
    pub fn http(namespace: &str, name: &str) -> Self {
        Self::new(RouteKind::HttpRoute, namespace, name)
    }

    /// The key under which views list and count all routes of an Ingress together. No route has it.
    pub fn of_ingress(ingress: &ObjectKey) -> Self {
        Self::http(
            &ingress.namespace,
            &crate::ingress::name_prefix(&ingress.name),
        )
    }

    /// This key, or for a derived route [`RouteKey::of_ingress`].
    pub fn listed(&self) -> std::borrow::Cow<'_, Self> {
        match crate::ingress::source_name(&self.name) {
            Some(name) => std::borrow::Cow::Owned(Self::of_ingress(
                &Kind::Ingress.object(&self.namespace, name),
            )),
            None => std::borrow::Cow::Borrowed(self),
        }
    }

    /// The key of an object, if it is a route.
    pub fn of(object: &ObjectKey) -> Option<Self> {
        Some(Self {
            kind: Kind::of(object)?.route()?,
            namespace: object.namespace.clone(),
            name: object.name.clone(),
        })
    }

    /// The same object as a general key.
    pub fn object(&self) -> ObjectKey {
        let info = self.kind.kind().info();
        ObjectKey {
            group: info.group.into(),
            kind: info.kind.into(),
            namespace: self.namespace.clone(),
            name: self.name.clone(),
        }
    }
}

impl fmt::Display for RouteKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object().fmt(f)
    }
}

/// One port of a Service or an XBackend: what a backendRef names. Shared by all Gateways that refer to it. TCP 53 and UDP 53 are two ports.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct BackendKey {
    /// Namespace of the Service.
    #[n(0)]
    pub namespace: Name,
    /// Name of the Service.
    #[n(1)]
    pub name: Name,
    /// Port of the Service (not the target port).
    #[n(2)]
    pub port: u16,
    /// Transport protocol of the port.
    #[cbor(n(3), skip_if = "Transport::is_tcp")]
    #[serde(skip_serializing_if = "Transport::is_tcp")]
    pub transport: Transport,
    /// Kind of the object.
    #[cbor(n(4), skip_if = "BackendKind::is_service")]
    #[serde(skip_serializing_if = "BackendKind::is_service")]
    pub kind: BackendKind,
}

/// The kinds that a backendRef can name. The numbers are part of the encoding.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize,
)]
#[cbor(index_only)]
pub enum BackendKind {
    /// [`Kind::Service`]
    #[default]
    #[n(0)]
    Service,
    /// [`Kind::XBackend`]
    #[n(1)]
    XBackend,
}

impl BackendKind {
    /// Whether it is a Service.
    pub const fn is_service(&self) -> bool {
        matches!(self, Self::Service)
    }

    /// The row of the table of kinds.
    pub const fn kind(self) -> Kind {
        match self {
            Self::Service => Kind::Service,
            Self::XBackend => Kind::XBackend,
        }
    }
}

impl BackendKey {
    /// The key of a TCP port.
    pub fn new(namespace: &str, name: &str, port: u16) -> Self {
        Self {
            namespace: namespace.into(),
            name: name.into(),
            port,
            transport: Transport::Tcp,
            kind: BackendKind::Service,
        }
    }

    /// The same port of the XBackend with this name.
    #[must_use]
    pub fn of_xbackend(self) -> Self {
        Self {
            kind: BackendKind::XBackend,
            ..self
        }
    }

    /// The Service or the XBackend.
    pub fn object(&self) -> ObjectKey {
        self.kind.kind().object(&self.namespace, &self.name)
    }

    /// The same port number of another transport protocol.
    pub fn with(self, transport: Transport) -> Self {
        Self { transport, ..self }
    }

    /// All keys of the Service and the XBackend with a name, for a range of an ordered map.
    pub fn all_of(namespace: &str, name: &str) -> std::ops::RangeInclusive<Self> {
        let last = Self::new(namespace, name, u16::MAX)
            .with(Transport::Udp)
            .of_xbackend();
        Self::new(namespace, name, 0)..=last
    }
}

impl fmt::Display for BackendKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.kind.is_service() {
            f.write_str("XBackend ")?;
        }
        write!(f, "{}/{}:{}", self.namespace, self.name, self.port)?;
        match self.transport {
            Transport::Tcp => Ok(()),
            Transport::Udp => f.write_str("/UDP"),
        }
    }
}

/// The owner of objects, budgets and metrics.
///
/// The two variants never compare equal: a Tenant `a` and a namespace `a` that no Tenant selects have separate budgets.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub enum TenantId {
    /// A namespace that no Tenant selects is its own tenant.
    #[n(0)]
    Namespace(#[n(0)] String),
    /// A Tenant object, which selects one or more namespaces.
    #[n(1)]
    Tenant(#[n(0)] String),
}

impl fmt::Display for TenantId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Namespace(name) => write!(f, "namespace/{name}"),
            Self::Tenant(name) => write!(f, "tenant/{name}"),
        }
    }
}

/// Transport protocol of a port.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize,
)]
#[cbor(index_only)]
pub enum Transport {
    /// TCP: HTTP, HTTPS, TLS and TCP listeners.
    #[default]
    #[n(0)]
    Tcp,
    /// UDP listeners.
    #[n(1)]
    Udp,
}

impl Transport {
    /// Whether it is TCP.
    #[allow(clippy::trivially_copy_pass_by_ref)] // serde and minicbor pass a reference
    pub const fn is_tcp(&self) -> bool {
        matches!(self, Self::Tcp)
    }

    /// The value of a Service port's `protocol`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Tcp => "TCP",
            Self::Udp => "UDP",
        }
    }
}

impl fmt::Display for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A port of a Gateway. TCP 53 and UDP 53 are two ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct PortKey {
    /// Port number.
    #[n(0)]
    pub port: u16,
    /// Transport protocol.
    #[n(1)]
    pub transport: Transport,
}

impl PortKey {
    /// A TCP port.
    pub const fn tcp(port: u16) -> Self {
        Self {
            port,
            transport: Transport::Tcp,
        }
    }

    /// A UDP port.
    pub const fn udp(port: u16) -> Self {
        Self {
            port,
            transport: Transport::Udp,
        }
    }
}

impl fmt::Display for PortKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.port, self.transport)
    }
}

/// The object whose `spec.listeners` contains a listener.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub enum ListenerOwner {
    /// The Gateway itself.
    #[n(0)]
    Gateway,
    /// A ListenerSet that is attached to the Gateway.
    #[n(1)]
    ListenerSet(#[n(0)] ListenerSetKey),
}

impl ListenerOwner {
    /// The kind of object that a ReferenceGrant must name for the Secrets of its listeners.
    pub const fn kind(&self) -> Kind {
        match self {
            Self::Gateway => Kind::Gateway,
            Self::ListenerSet(_) => Kind::ListenerSet,
        }
    }
}

/// A listener within its Gateway. A ListenerSet may use the same listener names as the Gateway.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct ListenerKey {
    /// The object that defines the listener.
    #[n(0)]
    pub owner: ListenerOwner,
    /// Name of the listener, unique within its owner.
    #[n(1)]
    pub name: String,
}

/// A listener that the Gateway itself defines.
impl From<&str> for ListenerKey {
    fn from(name: &str) -> Self {
        Self {
            owner: ListenerOwner::Gateway,
            name: name.into(),
        }
    }
}

impl fmt::Display for ListenerKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.owner {
            ListenerOwner::Gateway => f.write_str(&self.name),
            ListenerOwner::ListenerSet(set) => write!(f, "{} of ListenerSet {set}", self.name),
        }
    }
}

/// One proxy. It has the number of its pod, which also tells [its pool](crate::PoolNumber).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
#[cbor(transparent)]
pub struct ShardId(#[n(0)] pub u32);

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "shard-{}", self.0)
    }
}

/// Index of the Raft entry that carried a change. Revisions increase, with gaps; 0 means that there is none yet.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize,
)]
#[cbor(transparent)]
pub struct Revision(#[n(0)] pub u64);

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// Seconds since the Unix epoch, the precision of `metadata.creationTimestamp`.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    Encode,
    Decode,
    Serialize,
    Deserialize,
)]
#[cbor(transparent)]
pub struct Timestamp(#[n(0)] pub i64);
