//! The levels of the entries of Gateways and listeners.

use super::needs::struct_levels;
use super::{Level, NeedsLevel};
use crate::config::{
    AddedHeaders, AddressRange, AttributeSource, CertificateDetail, ClientField, ClientIp,
    ClientLimits, ClientSetting, ClientTimeouts, ClientValidation, DotSegments, EarlyHints,
    EncodedSlash, Filter, ForwardedCertificates, GatewaySpec, HeaderCase, HostOwners, Http3,
    ListenerProtocol, ListenerSpec, NginxHeaders, PathHandling, ProxyProtocol, Sampling, TlsMode,
    TlsParameters, Tracing,
};
use crate::directory::SharedName;
use crate::former_address::{FormerAddress, Phase};
use crate::tenancy::Sharing;

struct_levels! {
    FormerAddress { front, names, phase }
    GatewaySpec {
        tenant, uid, generation, sharing, tracing;
        host_owners => HOST_OWNERS, former_addresses => FORMER_ADDRESSES,
    }
    HostOwners { gateway_namespaces, tenants, hostnames, reserved, is_common }
    Sampling { root_ppm, parent_ppm }
    SharedName { hostname, port, is_tls }
    Tracing { collector, headers, sampling, service_name, span_name, attributes }

    AddedHeaders { real_ip, request_id }
    AddressRange { address, prefix_bits }
    ClientLimits { head_bytes, headers, streams, connections_per_client }
    ClientSetting { policy, field }
    ClientTimeouts { handshake_ms, header_ms, idle_ms, connection_ms }
    ClientValidation { trust, required }
    Http3 { advertised_port, delay_secs }
    NginxHeaders {
        allows_underscores, trusts_only_address, certificate, keeps_request_id;
        has_full_forwarded_for => FULL_FORWARDED_FOR,
    }
    PathHandling { encoded_slash, merges_slashes; dot_segments => SPELLING }
    ProxyProtocol { is_required, trusted }
    TlsParameters { allows_tls12, allows_tls13, cipher_suites, groups }
}

impl ListenerSpec {
    /// The level that the number of the entry states. It omits the client settings and two filters,
    /// because released entries must keep their bytes.
    pub(super) fn level_to_mark(&self) -> Level {
        let Self {
            port: _,
            protocol,
            hostname: _,
            certificates,
            client_validation,
            filters,
            client_settings: _,
            is_closed: _,
        } = self;
        let filters = filters
            .iter()
            .filter(|filter| !matches!(filter, Filter::WhileAsleep { .. } | Filter::Actions(_)));
        filters
            .map(Filter::level)
            .fold(protocol.level(), Level::max)
            .max(certificates.level())
            .max(client_validation.level())
    }
}

impl NeedsLevel for ListenerSpec {
    fn level(&self) -> Level {
        self.level_to_mark()
            .max(self.filters.level())
            .max(self.client_settings.level())
    }
}

impl NeedsLevel for ClientField {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::ClientIp(source) => source.level(),
            Self::ProxyProtocol(protocol) => protocol.level(),
            Self::Tls(parameters) => parameters.level(),
            Self::ClientCertificate(forwarded) => forwarded.level(),
            Self::Timeouts(timeouts) => timeouts.level(),
            Self::Limits(limits) => limits.level(),
            Self::Paths(paths) => paths.level(),
            Self::HeaderCase(case) => Level::SPELLING.max(case.level()),
            Self::Headers(headers) => Level::ADDED_HEADERS.max(headers.level()),
            Self::Alpn(protocols) => Level::CONNECTION_OPTIONS.max(protocols.level()),
            Self::EarlyHints(hints) => Level::CONNECTION_OPTIONS.max(hints.level()),
            Self::Http3(http3) => Level::CONNECTION_OPTIONS.max(http3.level()),
            Self::IngressNginx(headers) => Level::NGINX_HEADERS.max(headers.level()),
        }
    }
}

impl NeedsLevel for AttributeSource {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Literal(_) | Self::Header(_) | Self::Attribute(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for CertificateDetail {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Names | Self::Leaf => Level::FIRST,
        }
    }
}

impl NeedsLevel for ClientIp {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Connection | Self::TrustedHops(_) => Level::FIRST,
            Self::TrustedProxies(trusted) | Self::Header(_, trusted) => trusted.level(),
        }
    }
}

impl NeedsLevel for DotSegments {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Remove | Self::Keep => Level::FIRST,
        }
    }
}

impl NeedsLevel for EarlyHints {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::All | Self::Http2 => Level::FIRST,
        }
    }
}

impl NeedsLevel for EncodedSlash {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Safe | Self::Reject | Self::Keep | Self::Decode => Level::FIRST,
        }
    }
}

impl NeedsLevel for ForwardedCertificates {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::None | Self::Leaf | Self::Chain => Level::FIRST,
        }
    }
}

impl NeedsLevel for HeaderCase {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Lower | Self::Preserve => Level::FIRST,
        }
    }
}

impl NeedsLevel for ListenerProtocol {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Http
            | Self::Https
            | Self::Tls(TlsMode::Terminate | TlsMode::Passthrough)
            | Self::Tcp
            | Self::Udp => Level::FIRST,
        }
    }
}

impl NeedsLevel for Sharing {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Front => Level::FIRST,
            Self::Member(front) => front.level(),
        }
    }
}

impl NeedsLevel for Phase {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Joining
            | Self::Joined
            | Self::Replaced
            | Self::Expiring { since: _, until: _ } => Level::FORMER_ADDRESSES,
        }
    }
}
