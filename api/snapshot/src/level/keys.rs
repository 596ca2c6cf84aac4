//! The levels of the keys of entries, and of the keys by which entries refer to other things.

use api::{
    BackendKey, BackendKind, CertificateKey, GatewayKey, ListenerKey, ListenerOwner,
    ListenerSetKey, ObjectKey, RouteKey, RouteKind, TenantId, Transport, TrustBundleKey,
    TrustBundleKind,
};

use super::needs::struct_levels;
use super::{Level, NeedsLevel};
use crate::GatewayEntryKey;
use crate::policy_facts::{DataContent, PolicyDataKey};

struct_levels! {
    BackendKey { namespace, name, port, transport, kind }
    CertificateKey { namespace, name }
    GatewayKey { namespace, name }
    ListenerKey { owner, name }
    ListenerSetKey { namespace, name }
    ObjectKey { group, kind, namespace, name }
    PolicyDataKey { object, content }
    RouteKey { kind, namespace, name }
    TrustBundleKey { kind, namespace, name }
}

impl NeedsLevel for GatewayEntryKey {
    #[inline]
    fn level(&self) -> Level {
        match self {
            // `Level::of_entry` does not decode these three. If one of them gets a later level, the
            // entry must have that level too.
            Self::Gateway | Self::Listener(_) | Self::Rule(_, _) => Level::FIRST,
            Self::Policy(_, position) if *position > u16::MAX.into() => Level::SELECTORS,
            Self::Policy(policy, _) => policy.level(),
        }
    }
}

impl NeedsLevel for BackendKind {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Service | Self::XBackend => Level::FIRST,
        }
    }
}

impl NeedsLevel for DataContent {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Passwords
            | Self::ApiKeys
            | Self::OidcClient
            | Self::KeySet(_)
            | Self::Page(_) => Level::POLICIES,
            // It occurs only with `LoginOptions::client_id`, which has the later level.
            Self::OidcSecret => Level::POLICIES,
        }
    }
}

impl NeedsLevel for ListenerOwner {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Gateway => Level::FIRST,
            Self::ListenerSet(set) => set.level(),
        }
    }
}

impl NeedsLevel for RouteKind {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::HttpRoute
            | Self::GrpcRoute
            | Self::TlsRoute
            | Self::TcpRoute
            | Self::UdpRoute => Level::FIRST,
        }
    }
}

impl NeedsLevel for TenantId {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Namespace(_) | Self::Tenant(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for Transport {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Tcp | Self::Udp => Level::FIRST,
        }
    }
}

impl NeedsLevel for TrustBundleKind {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::ConfigMap | Self::Secret | Self::ClusterTrustBundle => Level::FIRST,
        }
    }
}
