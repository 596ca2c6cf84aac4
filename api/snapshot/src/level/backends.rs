//! The levels of references to backends, and of the settings of backends.

use super::needs::{if_set, struct_levels};
use super::{Level, NeedsLevel};
use crate::backend_settings::{
    BackendSettings, Ejection, HashKey, HealthCheck, Probe, ProxyVersion, RequestLimit,
};
use crate::config::{BackendTarget, BackendTls, CertificateName, Trust};

struct_levels! {
    BackendTls { server_name, names, trust, client_certificate }

    Ejection { failures, time_ms, time_ms_max, percent_max }
    HealthCheck { probe, interval_ms, timeout_ms, failures }
    RequestLimit { requests_max, queue_max, queue_timeout_ms }
}

impl NeedsLevel for BackendTarget {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Backend(key) => key.level(),
            Self::Invalid => Level::FIRST,
            Self::Tls(key, tls) => key.level().max(tls.level()),
        }
    }
}

impl NeedsLevel for CertificateName {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Dns(_) | Self::Uri(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for Trust {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::System => Level::FIRST,
            Self::Bundles(bundles) => bundles.level(),
            Self::Unverified => Level::POLICIES,
        }
    }
}

impl NeedsLevel for BackendSettings {
    fn level(&self) -> Level {
        let Self {
            policy: _,
            connect_timeout_ms: _,
            idle_timeout_ms: _,
            hash_by,
            connections_max: _,
            requests,
            slow_start_ms: _,
            ejection,
            health_check,
            sets_tls: _,
            hashes_backends,
            fails_over,
            proxy_protocol,
            // It is set only with `fails_over`.
            uses_standby: _,
        } = self;
        Level::POLICIES
            .max(hash_by.level())
            .max(requests.level())
            .max(ejection.level())
            .max(health_check.level())
            .max(if_set(hashes_backends, Level::CONNECTION_OPTIONS))
            .max(if_set(fails_over, Level::CONNECTION_OPTIONS))
            .max(if_set(proxy_protocol, Level::CONNECTION_OPTIONS))
    }
}

impl NeedsLevel for HashKey {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::ClientIp | Self::Header(_) | Self::Cookie(_) | Self::Query(_) | Self::Path => {
                Level::FIRST
            }
        }
    }
}

impl NeedsLevel for Probe {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Tcp | Self::Http { target: _, host: _ } | Self::Grpc(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for ProxyVersion {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::V1 | Self::V2 => Level::FIRST,
        }
    }
}
