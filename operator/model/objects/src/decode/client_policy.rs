//! ClientPolicy. A mistake must not remove a restriction, so only the invalid entry or setting is omitted.

use api::{Problem, problem};
use api_pool::client_policy::{self as crd, ClientPolicySpec};
use api_snapshot::config::{
    AddedHeaders, AddressRange, CertificateDetail, ClientField, ClientFieldKind, ClientIp,
    ClientLimits, ClientTimeouts, DotSegments, EarlyHints, EncodedSlash, ForwardedCertificates,
    HeaderCase, Http3, NginxHeaders, PathHandling, ProxyProtocol, TlsParameters,
};
use ipnet::IpNet;
use serde_json::Value;

use super::duration::milliseconds;
use super::fields::spec;
use super::tls::target_refs;
use crate::spec::{ClientPolicy, Meta, Object};

/// What shards support. Source of the names and numbers: IANA, "Transport Layer Security (TLS) Parameters".
const TLS13_SUITES: [(&str, u16); 3] = [
    ("TLS_AES_128_GCM_SHA256", 0x1301),
    ("TLS_AES_256_GCM_SHA384", 0x1302),
    ("TLS_CHACHA20_POLY1305_SHA256", 0x1303),
];
const TLS12_SUITES: [(&str, u16); 6] = [
    ("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", 0xc02b),
    ("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", 0xc02c),
    ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca9),
    ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", 0xc02f),
    ("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", 0xc030),
    ("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca8),
];
const GROUPS: [(&str, u16); 4] = [
    ("X25519MLKEM768", TLS13_ONLY_GROUP),
    ("x25519", 29),
    ("secp256r1", 23),
    ("secp384r1", 24),
];
const TLS13_ONLY_GROUP: u16 = 4588;

type Mistakes = Vec<Problem>;

pub(super) fn policy(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: ClientPolicySpec = spec(object)?;
    let mut mistakes = Mistakes::new();
    let fields = [
        spec.client_ip.map(|spec| client_ip(spec, &mut mistakes)),
        spec.proxy_protocol
            .map(|spec| proxy_protocol(spec, &mut mistakes)),
        spec.tls.map(|spec| tls(spec, &mut mistakes)),
        spec.client_certificate.map(certificate),
        spec.timeouts.map(|spec| timeouts(spec, &mut mistakes)),
        spec.limits.map(|spec| limits(spec, &mut mistakes)),
        spec.paths.map(paths),
        spec.header_case.as_deref().map(header_case),
        spec.headers.map(headers),
        spec.alpn.map(ClientField::Alpn),
        spec.early_hints.as_deref().map(early_hints),
        spec.ingress_nginx.map(ingress_nginx),
        spec.http3.map(http3),
    ];

    Ok(Object::ClientPolicy(ClientPolicy {
        meta,
        targets: target_refs(object),
        overrides: spec.strategy.as_deref() == Some("Overrides"),
        disabled: spec
            .disable
            .iter()
            .filter_map(|name| ClientFieldKind::from_name(name))
            .collect(),
        mistakes,
        fields: fields.into_iter().flatten().collect(),
    }))
}

fn client_ip(spec: crd::ClientIp, mistakes: &mut Mistakes) -> ClientField {
    let trusted = ranges("clientIP", &spec.trusted_cidrs, mistakes);
    ClientField::ClientIp(match (spec.from.as_str(), spec.trusted_hops, spec.name) {
        ("XForwardedFor", Some(hops), _) => ClientIp::TrustedHops(hops as u8),
        ("XForwardedFor", None, _) => ClientIp::TrustedProxies(trusted),
        ("Header", _, Some(name)) => {
            let name = name.to_ascii_lowercase();
            // Shards remove the header from the requests of other peers.
            if ["host", "content-length", "cdn-loop"].contains(&name.replace('_', "-").as_str()) {
                mistakes.push(problem!(
                    "spec.clientIP.name",
                    "{name} contains no address; use another header"
                ));
                return ClientField::ClientIp(ClientIp::Connection);
            }
            ClientIp::Header(name, trusted)
        }
        _ => ClientIp::Connection,
    })
}

fn proxy_protocol(spec: crd::ProxyProtocol, mistakes: &mut Mistakes) -> ClientField {
    let protocol = ProxyProtocol {
        is_required: spec.mode == "Required",
        trusted: ranges("proxyProtocol", &spec.trusted_cidrs, mistakes),
    };
    ClientField::ProxyProtocol((spec.mode != "Disabled").then_some(protocol))
}

fn ranges(field: &str, texts: &[String], mistakes: &mut Mistakes) -> Vec<AddressRange> {
    let range = |text: &String| match text.parse::<IpNet>() {
        Ok(range) => Ok(AddressRange {
            address: range.addr(),
            prefix_bits: range.prefix_len(),
        }),
        Err(_) => Err(problem!(
            "spec.{field}.trustedCIDRs",
            "{text} is not a range, so these peers are not trusted; use for example 10.0.0.0/8"
        )),
    };
    texts
        .iter()
        .filter_map(|text| range(text).map_err(|mistake| mistakes.push(mistake)).ok())
        .collect()
}

fn tls(spec: crd::Tls, mistakes: &mut Mistakes) -> ClientField {
    let mut cipher_suites = numbers(
        "cipherSuites",
        &spec.cipher_suites,
        &[&TLS13_SUITES[..], &TLS12_SUITES].concat(),
        mistakes,
    );
    let groups = numbers("groups", &spec.groups, &GROUPS, mistakes);
    let has_any = |suites: &[(&str, u16)]| {
        suites
            .iter()
            .any(|(_, number)| cipher_suites.contains(number))
    };
    let allows_tls12 = spec.min_version.as_deref() != Some("1.3")
        && has_any(&TLS12_SUITES)
        && groups.iter().any(|group| *group != TLS13_ONLY_GROUP);
    let mut allows_tls13 = spec.max_version.as_deref() != Some("1.2");
    if !allows_tls12 && !allows_tls13 {
        mistakes.push(problem!(
            "spec.tls",
            "the other fields require TLS 1.3; remove maxVersion"
        ));
        allows_tls13 = true;
    }
    // A list copied from another proxy has only TLS 1.2 suites. It must not disable TLS 1.3.
    if !has_any(&TLS13_SUITES) {
        cipher_suites.extend(TLS13_SUITES.map(|(_, number)| number));
    }
    ClientField::Tls(TlsParameters {
        allows_tls12,
        allows_tls13,
        cipher_suites,
        groups,
    })
}

/// The numbers of the valid `names`; all known ones if there are none.
fn numbers(
    field: &str,
    names: &[String],
    known: &[(&str, u16)],
    mistakes: &mut Mistakes,
) -> Vec<u16> {
    let (known_names, all): (Vec<&str>, Vec<u16>) = known.iter().copied().unzip();
    let number = |name: &String| match known_names
        .iter()
        .position(|known| known.eq_ignore_ascii_case(name))
    {
        Some(position) => Ok(all[position]),
        None => Err(problem!(
            "spec.tls.{field}",
            "{name} is not supported; use {}",
            known_names.join(", ")
        )),
    };
    let valid: Vec<u16> = names
        .iter()
        .filter_map(|name| number(name).map_err(|mistake| mistakes.push(mistake)).ok())
        .collect();
    if valid.is_empty() { all } else { valid }
}

fn certificate(spec: crd::ClientCertificate) -> ClientField {
    ClientField::ClientCertificate(match spec.forward.as_str() {
        "Leaf" => ForwardedCertificates::Leaf,
        "Chain" => ForwardedCertificates::Chain,
        _ => ForwardedCertificates::None,
    })
}

fn timeouts(spec: crd::Timeouts, mistakes: &mut Mistakes) -> ClientField {
    let mut time =
        |field: &str, text: Option<String>, max: &str| match text.as_deref().and_then(milliseconds)
        {
            time @ Some(ms) if ms < 100 || time > milliseconds(max) => {
                mistakes.push(problem!(
                    "spec.timeouts.{field}",
                    "is out of range; use 100ms to {max}"
                ));
                None
            }
            time => time,
        };
    ClientField::Timeouts(ClientTimeouts {
        handshake_ms: time("handshake", spec.handshake, "1m"),
        header_ms: time("header", spec.header, "5m"),
        idle_ms: time("idle", spec.idle, "1h"),
        connection_ms: time("connection", spec.connection, "1h"),
    })
}

fn limits(spec: crd::Limits, mistakes: &mut Mistakes) -> ClientField {
    let mut head_bytes = spec.header_size.as_ref().map(api_pool::Size::bytes);
    if head_bytes.is_some_and(|size| !(1 << 10..=128 << 10).contains(&size)) {
        mistakes.push(problem!(
            "spec.limits.headerSize",
            "is out of range; use 1Ki to 128Ki"
        ));
        head_bytes = None;
    }
    let count = |value: Option<i32>| value.filter(|value| *value > 0).map(i32::unsigned_abs);
    ClientField::Limits(ClientLimits {
        head_bytes: head_bytes.map(|size| size as u32),
        headers: count(spec.headers),
        streams: count(spec.streams),
        connections_per_client: count(spec.connections_per_client),
    })
}

fn paths(spec: crd::Paths) -> ClientField {
    ClientField::Paths(PathHandling {
        encoded_slash: match spec.encoded_slash.as_deref() {
            Some("Reject") => EncodedSlash::Reject,
            Some("Keep") => EncodedSlash::Keep,
            Some("Decode") => EncodedSlash::Decode,
            _ => EncodedSlash::Safe,
        },
        merges_slashes: spec.merge_slashes.unwrap_or_default(),
        dot_segments: spec.dot_segments.map(|mode| match mode.as_str() {
            "Keep" => DotSegments::Keep,
            _ => DotSegments::Remove,
        }),
    })
}

fn header_case(mode: &str) -> ClientField {
    ClientField::HeaderCase(match mode {
        "Preserve" => HeaderCase::Preserve,
        _ => HeaderCase::Lower,
    })
}

fn early_hints(mode: &str) -> ClientField {
    ClientField::EarlyHints(match mode {
        "HTTP2" => EarlyHints::Http2,
        _ => EarlyHints::All,
    })
}

fn headers(spec: crd::Headers) -> ClientField {
    ClientField::Headers(AddedHeaders {
        real_ip: spec.real_ip.unwrap_or_default(),
        request_id: spec.request_id.unwrap_or_default(),
    })
}

fn ingress_nginx(spec: crd::IngressNginx) -> ClientField {
    ClientField::IngressNginx(NginxHeaders {
        keeps_request_id: spec.keep_request_id.unwrap_or_default(),
        has_full_forwarded_for: spec.full_forwarded_for.filter(|is_set| *is_set),
        allows_underscores: spec.allow_underscores.unwrap_or_default(),
        trusts_only_address: spec.trust_only_ip.unwrap_or_default(),
        certificate: spec.client_certificate.map(|detail| match detail.as_str() {
            "Leaf" => CertificateDetail::Leaf,
            _ => CertificateDetail::Names,
        }),
    })
}

fn http3(spec: crd::Http3) -> ClientField {
    ClientField::Http3(Http3 {
        advertised_port: spec.advertised_port.and_then(|port| port.try_into().ok()),
        ..Http3::default()
    })
}
