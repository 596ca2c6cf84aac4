//! Format levels: what a program must understand to read the log, snapshots, the stream and a shard's copy.
//!
//! | level | adds |
//! |---|---|
//! | 1 | entries, facts, and the commands `Commit`, `Activate` and `Begin` |
//! | 2 | stored specs; the commands `SetLevel` and `RestoreHistory`; `headerCase` and `dotSegments` in listeners |
//! | 3 | the entries and facts of SecurityPolicies, TrafficPolicies and BackendPolicies; `headers` in listeners; earlier specs; the facts of pins, Rollbacks and stages |
//! | 4 | the strategy Additive; the entries for `targetSelectors`; live specs in pins; owners of hostnames; the facts of guests, usage and reserved names; `whileAsleep` and `actions` in rules; revoked certificates; the options of `oidc`, `jwt`, `cors`, `authorization` and `extAuth`; brotli and `responseHeaders`; `alpn`, `earlyHints`, `http3` and `ingressNginx` in listeners; `failover`, `proxyProtocol` and `loadBalancing.scope` in backends |
//!
//! See `operator/design/0017-format-levels.md` before you add a variant or a field.

use std::fmt;

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::backend_settings::BackendSettings;
use crate::config::{ClientField, Filter, PolicyField};
use crate::{GatewayEntry, GatewayEntryKey, Op, decode};

/// A format level. Nothing that is committed needs more than the active level of the state.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize, Deserialize,
)]
#[cbor(transparent)]
pub struct Level(#[n(0)] pub u32);

impl Level {
    /// The level of programs that announce none.
    pub const FIRST: Self = Self(1);
    /// The first level with stored specs.
    pub const SPECS: Self = Self(2);
    /// The first level with policies for requests and backends.
    pub const POLICIES: Self = Self(3);
    /// The first level with earlier specs, pins and stages.
    pub const HISTORY: Self = Self(3);
    /// The first level with the strategy Additive.
    pub const ADDITIVE: Self = Self(4);
    /// The first level with `targetSelectors`.
    pub const SELECTORS: Self = Self(4);
    /// The first level at which a pin has the live version of its object.
    pub const LIVE_SPECS: Self = Self(4);
    /// The first level with ALPN, early hints and HTTP/3 for listeners, and with failover and the PROXY protocol for backends.
    pub const CONNECTION_OPTIONS: Self = Self(4);
    /// The first level at which shards know the owners of hostnames.
    pub const HOST_OWNERS: Self = Self(4);
    /// The first level at which traffic counts for the tenant of its route.
    pub const GUESTS: Self = Self(4);
    /// The first level that stores the usage of tenants.
    pub const USAGE: Self = Self(4);
    /// The first level with `otherHostnames: FirstUse`.
    pub const FIRST_USE: Self = Self(4);
    /// The first level with the options of logins, issuers with tenants, wildcards and addresses in `authorization`, a query in `pathPrefix`, brotli and `responseHeaders`.
    pub const POLICY_OPTIONS: Self = Self(4);
    /// The first level with revoked certificates.
    pub const REVOCATION: Self = Self(4);
    /// The first level with the request headers of ingress-nginx.
    pub const NGINX_HEADERS: Self = Self(4);
    /// The first level with `actions`.
    pub const ACTIONS: Self = Self(4);
    /// The highest level that this program reads.
    pub const MAX: Self = Self(4);

    /// The level in a message, whose field is 0 if the sender does not know levels.
    pub fn announced(number: u32) -> Self {
        Self(number).max(Self::FIRST)
    }

    /// The level that an encoded entry needs. One that this program cannot decode counts as [`Level::FIRST`]: each shard refuses it.
    pub fn of_entry(key: &[u8], bytes: &[u8]) -> Self {
        if GatewayEntryKey::is_selected(key) {
            return Self::SELECTORS;
        }
        if let Some(level) = GatewayEntry::marked_level(bytes) {
            return Self(level);
        }
        // Rules are most of the entries, and need not be decoded.
        if !GatewayEntry::is_listener_with_extensions(bytes) {
            return Self::FIRST;
        }
        let Ok(GatewayEntry::Listener(listener)) = decode("entry", bytes) else {
            return Self::FIRST;
        };
        let settings = listener.client_settings.iter();
        let levels = settings.map(|setting| setting.field.level());
        levels.max().unwrap_or_default()
    }

    /// The level that operations on entries need.
    pub fn of_ops(ops: &[Op]) -> Self {
        let levels = ops
            .iter()
            .filter_map(|op| Some(Self::of_entry(&op.key, op.value.as_deref()?)));
        levels.max().unwrap_or_default()
    }
}

impl Default for Level {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl GatewayEntryKey {
    /// Whether an encoded key is that of a policy for an object that a selector has found.
    fn is_selected(key: &[u8]) -> bool {
        let mut decoder = minicbor::Decoder::new(key);
        // Rules are most of the entries, and need not be decoded.
        decoder
            .array()
            .and_then(|_| decoder.u8())
            .is_ok_and(|variant| variant == 3)
            && matches!(decode("entry key", key), Ok(Self::Policy(_, position)) if position > u16::MAX.into())
    }
}

impl ClientField {
    /// The level that this value needs.
    pub fn level(&self) -> Level {
        match self {
            Self::Alpn(_) | Self::EarlyHints(_) | Self::Http3(_) => Level::CONNECTION_OPTIONS,
            Self::IngressNginx(_) => Level::NGINX_HEADERS,
            Self::Headers(_) => Level(3),
            Self::HeaderCase(_) => Level(2),
            Self::Paths(paths) if paths.dot_segments.is_some() => Level(2),
            _ => Level::FIRST,
        }
    }
}

impl Filter {
    /// The level that a rule with this filter needs.
    pub fn level(&self) -> Level {
        if self.needs_level_4() {
            Level(4)
        } else {
            Level::FIRST
        }
    }
}

impl PolicyField {
    /// The level that this value needs.
    pub fn level(&self) -> Level {
        if self.needs_level_4() {
            Level::POLICY_OPTIONS
        } else {
            Level::POLICIES
        }
    }
}

impl BackendSettings {
    /// The level that it needs.
    pub fn level(&self) -> Level {
        match self.hashes_backends.or(self.fails_over).is_some() || self.proxy_protocol.is_some() {
            true => Level::CONNECTION_OPTIONS,
            false => Level::POLICIES,
        }
    }
}
