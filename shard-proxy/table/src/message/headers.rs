//! Which headers the proxy forwards. RFC 9110 sections 6.5.1 and 7.6.1, RFC 9112 section 6.1.

use std::collections::BTreeSet;

use crate::head::request::Parts;
use crate::head::{AsName, Headers, Value};
use http::header::{
    AUTHORIZATION, CONNECTION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE,
    COOKIE, HOST, HeaderName, PROXY_AUTHENTICATE, PROXY_AUTHORIZATION, SET_COOKIE, TE, TRAILER,
    TRANSFER_ENCODING, UPGRADE,
};
use http::{HeaderMap, HeaderValue, Method, StatusCode};

use super::Cause;
use super::host::Authority;
use super::list_header::elements;
use super::list_header::is_repeated;
use super::upgrade;

/// Announces how long a server keeps an idle connection.
pub static KEEP_ALIVE: HeaderName = HeaderName::from_static("keep-alive");
static PROXY_CONNECTION: HeaderName = HeaderName::from_static("proxy-connection");
static HTTP2_SETTINGS: HeaderName = HeaderName::from_static("http2-settings");
static FORWARDED: HeaderName = HeaderName::from_static("forwarded");
/// The address of the client.
pub static X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// The host as the client has written it.
pub static X_FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
/// The port to which the client has connected.
pub static X_FORWARDED_PORT: HeaderName = HeaderName::from_static("x-forwarded-port");
/// The scheme that the client has used.
pub static X_FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// Contains an entry for each shard that has forwarded the request, to detect loops (RFC 8586). Filters cannot change it. `Via` is not used;
/// [`sanitize_request`] explains why.
pub static CDN_LOOP: HeaderName = HeaderName::from_static("cdn-loop");
/// Our entry in it.
const LOOP_ID: &str = "shardway";
static LOOP_ENTRY: HeaderValue = HeaderValue::from_static(LOOP_ID);
/// Marks a request that a shard has sent in addition to another one: a retry, or a copy for a mirror. It gets neither retries nor copies from
/// further shards, so that a loop cannot multiply requests.
const ADDITIONAL_ID: &str = "shardway-additional";
/// Maximum number of shards that a request may pass. Tenants may chain Gateways on purpose.
const HOPS_MAX: usize = 5;

/// Default for the maximum number of header lines in a request.
pub const LINES_MAX: usize = 100;

/// Headers that describe the client's connection to the endpoint. Created once for each connection.
#[derive(Debug, Clone)]
pub struct ForwardedHeaders {
    /// `X-Forwarded-For`.
    pub client: HeaderValue,
    /// `X-Forwarded-Port`.
    pub port: u16,
    /// Whether `X-Forwarded-Proto` is `https` instead of `http`.
    pub is_https: bool,
}

impl ForwardedHeaders {
    /// Takes the scheme and the port from a trusted proxy, which may have terminated TLS.
    pub fn take_scheme(&mut self, headers: &Headers) {
        let last = |name| {
            headers
                .get_all(name)
                .last()?
                .to_str()
                .ok()?
                .rsplit(',')
                .next()
                .map(str::trim)
        };
        let (is_https, default_port) = match last(&X_FORWARDED_PROTO) {
            Some("http") => (false, 80),
            Some("https") => (true, 443),
            _ => return,
        };
        self.is_https = is_https;
        self.port = last(&X_FORWARDED_PORT)
            .and_then(|port| port.parse().ok())
            .unwrap_or(default_port);
    }
}

static HTTP: HeaderValue = HeaderValue::from_static("http");
static HTTPS: HeaderValue = HeaderValue::from_static("https");

/// Which special headers a message has. One pass finds them, because most messages have few.
#[derive(Debug, Clone, Copy, Default)]
pub struct Found {
    transfer_encoding: bool,
    connection: bool,
    upgrade: bool,
    te: bool,
    /// Any other hop-by-hop header.
    other_hop: bool,
    cookie: bool,
    cdn_loop: bool,
    /// Headers about the client that only a proxy may set, or names that a server may confuse with them.
    about_client: bool,
}

/// Headers about the client are only found if `is_request` is set.
#[inline]
fn survey(headers: &Headers, is_request: bool) -> Found {
    let mut found = Found::default();
    for name in headers.names() {
        match name.as_bytes() {
            b"transfer-encoding" => found.transfer_encoding = true,
            b"connection" => found.connection = true,
            b"upgrade" => found.upgrade = true,
            b"te" => found.te = true,
            b"keep-alive"
            | b"proxy-connection"
            | b"http2-settings"
            | b"proxy-authenticate"
            | b"proxy-authorization" => found.other_hop = true,
            b"cookie" => found.cookie = true,
            b"cdn-loop" => found.cdn_loop = true,
            name if is_request => {
                found.about_client |= can_be_alias(name) || is_about_client(name);
            }
            _ => {}
        }
    }
    found
}

/// Rejects a request with unsupported framing or purpose, or with more than `lines_max` header lines.
#[inline]
pub fn check_request(parts: &Parts, lines_max: usize) -> Result<Found, Cause> {
    let headers = &parts.headers;
    // For HTTP/1.1 the parser has already checked this.
    if headers.len() > lines_max {
        return Err(Cause::HeadTooLarge);
    }
    let found = survey(headers, true);
    if found.cdn_loop && count_entries(headers, LOOP_ID) >= HOPS_MAX {
        return Err(Cause::Loop);
    }
    if parts.method == Method::CONNECT {
        return Err(Cause::NotServed);
    }
    Ok(found)
}

/// Gives the headers of an HTTP/2 message the form that the parser of HTTP/1.1 returns, so that limits and rules treat both alike: one
/// line of cookies, and no spaces around a value. Returns their size in HTTP/1.1.
#[inline]
pub fn from_http2(headers: &mut Headers) -> usize {
    let (mut bytes, mut cookies, mut has_spaces) = (0, 0, false);
    for (name, value) in headers.iter() {
        let length = value.trimmed().len();
        has_spaces |= length < value.len();
        let is_cookie = name == COOKIE;
        cookies += usize::from(is_cookie);
        bytes += length
            + match is_cookie && cookies > 1 {
                true => "; ".len(),
                false => name.as_bytes().len() + ": \r\n".len(),
            };
    }
    if has_spaces {
        *headers = headers
            .iter()
            .map(|(name, value)| (name, value.trimmed()))
            .collect();
    }
    if cookies > 1 {
        join_cookies(headers);
    }
    bytes
}

/// The number of entries with this identifier in `CDN-Loop`.
#[inline]
fn count_entries(headers: &Headers, id: &str) -> usize {
    let is_equal = |info: &&[u8]| {
        let of_entry = info.split(|byte| *byte == b';').next().unwrap_or_default();
        of_entry.trim_ascii().eq_ignore_ascii_case(id.as_bytes())
    };
    let lines = headers.get_all(&CDN_LOOP);
    lines
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
        .filter(is_equal)
        .count()
}

/// The size of the target and the headers of a request.
#[inline]
pub fn head_bytes(parts: &Parts) -> usize {
    let target = parts
        .uri
        .path_and_query()
        .map_or(0, |target| target.as_str().len());
    let headers = parts.headers.iter();
    let headers = headers.map(|(name, value)| name.as_bytes().len() + value.len());
    target + headers.sum::<usize>()
}

/// Marks a retry or a copy; see [`is_additional`].
#[inline]
pub fn mark_additional(headers: &mut Headers) {
    if !is_additional(headers) {
        headers.append(&CDN_LOOP, HeaderValue::from_static(ADDITIONAL_ID));
    }
}

/// Whether a shard has sent the request in addition to another one. Clients can claim it too: then they get no retries.
#[inline]
pub fn is_additional(headers: &Headers) -> bool {
    count_entries(headers, ADDITIONAL_ID) > 0
}

/// Removes hop-by-hop headers from a request and sets the headers about the client. All that the client sent of the latter is
/// removed, because servers would trust it. An upgrade that is served stays; see [`upgrade::requested`].
///
/// No `Via` is added (RFC 9110 section 7.6.3): nginx answers a request that has one without compression by default, and
/// Envoy, HAProxy and nginx send none either.
#[inline]
pub fn sanitize_request(
    parts: &mut Parts,
    found: Found,
    forwarded: &ForwardedHeaders,
    authority: &Authority,
) {
    let protocol = match found.upgrade {
        true => upgrade::requested(parts),
        false => None,
    };
    let headers = &mut parts.headers;
    // gRPC needs `te: trailers`; all other values are hop-by-hop.
    let trailers = found.te
        && headers
            .get(TE)
            .is_some_and(|te| te.as_bytes().eq_ignore_ascii_case(b"trailers"));
    strip_hop_by_hop(headers, found);
    if trailers {
        headers.insert(TE, HeaderValue::from_static("trailers"));
    }
    if let Some(protocol) = protocol {
        set_upgrade(headers, &protocol);
    }
    if found.cookie {
        join_cookies(headers);
    }
    if found.about_client {
        remove_about_client(headers);
    }
    headers.append(&CDN_LOOP, &LOOP_ENTRY);
    headers.insert(&X_FORWARDED_FOR, &forwarded.client);
    headers.insert(
        &X_FORWARDED_PROTO,
        if forwarded.is_https { &HTTPS } else { &HTTP },
    );
    headers.insert(
        &X_FORWARDED_PORT,
        Value::of_number(forwarded.port, &mut itoa::Buffer::new()),
    );
    headers.insert(&X_FORWARDED_HOST, authority);
    // The authority in the request target takes precedence over the Host header (RFC 9112 section 3.2.2).
    if parts.uri.authority().is_some() {
        headers.insert(HOST, authority);
    }
}

/// HTTP/2 clients may split cookies, but HTTP/1.1 servers expect one line (RFC 9113 section 8.2.3).
#[inline]
pub fn join_cookies(headers: &mut Headers) {
    if !is_repeated(headers, &COOKIE) {
        return;
    }
    let mut joined = Vec::new();
    for line in headers.get_all(COOKIE).filter(|line| !line.is_empty()) {
        if !joined.is_empty() {
            joined.extend_from_slice(b"; ");
        }
        joined.extend_from_slice(line.as_bytes());
    }
    if let Ok(value) = HeaderValue::from_bytes(&joined) {
        headers.insert(COOKIE, value);
    }
}

/// The `X-Forwarded-*` headers that only a proxy in front of the Gateway knows: all but address, scheme and port, which the shard
/// derives itself.
pub fn of_trusted_proxy(headers: &Headers) -> Headers {
    let derived = [&X_FORWARDED_FOR, &X_FORWARDED_PROTO, &X_FORWARDED_PORT];
    let mut kept = Headers::new();
    for (name, value) in headers.iter() {
        // Authorizers and logins build URLs from it, so it must not supply a path.
        let is_in_hosts = |byte: &u8| byte.is_ascii_alphanumeric() || b"-._:[], ".contains(byte);
        let is_valid = name != X_FORWARDED_HOST || value.as_bytes().iter().all(is_in_hosts);
        if is_valid
            && name.as_str().starts_with("x-forwarded-")
            && derived.iter().all(|of| name != **of)
        {
            kept.append(name, value);
        }
    }
    kept
}

/// Whether a header describes the client or its connection. Only a proxy may set it.
#[inline]
fn is_about_client(name: &[u8]) -> bool {
    name.starts_with(b"x-forwarded-")
        || matches!(
            name,
            b"forwarded" | b"x-real-ip" | b"client-cert" | b"client-cert-chain"
        )
}

/// RFC 9110 allows underscores in names, so they are forwarded. But CGI and similar interfaces treat `_`, `.` and `-` as equal:
/// names such as `X_Forwarded_For`, which they would read as a protected header, are removed.
#[inline]
fn remove_about_client(headers: &mut Headers) {
    headers.retain(|name| {
        let name = name.as_bytes();
        let is_alias = can_be_alias(name) && {
            let plain = with_dashes(name);
            is_protected(&plain) || plain == b"transfer-encoding"
        };
        !is_about_client(name) && !is_alias
    });
}

/// The bytes of a name that CGI can read as `-`. PHP does so with `.`, and some servers with each
/// byte that is not a letter or a digit. A table costs a request fewer instructions than comparisons.
const IS_LIKE_DASH: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < table.len() {
        table[byte] = !(byte as u8).is_ascii_alphanumeric() && byte as u8 != b'-';
        byte += 1;
    }
    table
};

#[inline]
fn can_be_alias(name: &[u8]) -> bool {
    name.iter().any(|byte| IS_LIKE_DASH[usize::from(*byte)])
}

#[inline]
fn as_cgi_reads(byte: u8) -> u8 {
    if IS_LIKE_DASH[usize::from(byte)] {
        b'-'
    } else {
        byte
    }
}

fn with_dashes(name: &[u8]) -> Vec<u8> {
    name.iter().copied().map(as_cgi_reads).collect()
}

/// Removes a header, and those that CGI reads as the same one.
#[inline]
pub fn remove_with_aliases(headers: &mut Headers, name: &str) {
    headers.retain(|other| other.as_bytes().len() != name.len() || !is_alias(other.as_str(), name));
}

/// Whether two lower-case header names are equal if `_`, `.` and other signs count as `-`.
#[inline]
pub fn is_alias(name: &str, other: &str) -> bool {
    name.bytes()
        .map(as_cgi_reads)
        .eq(other.bytes().map(as_cgi_reads))
}

/// Removes hop-by-hop headers from a response.
#[inline]
pub fn sanitize_response(status: StatusCode, headers: &mut Headers) {
    let found = survey(headers, false);
    // Other responses only advertise protocols, for example h2c, which the proxy does not forward.
    let is_upgrade = found.upgrade
        && matches!(
            status,
            StatusCode::SWITCHING_PROTOCOLS | StatusCode::UPGRADE_REQUIRED
        );
    let protocol = is_upgrade
        .then(|| Some(headers.get(UPGRADE)?.to_owned()))
        .flatten();
    strip_hop_by_hop(headers, found);
    if let Some(protocol) = protocol {
        set_upgrade(headers, &protocol);
    }
    // Frameworks send it, although RFC 9110 section 8.6 forbids it. HTTP/2 clients then wait for a body, or fail.
    if status == StatusCode::NO_CONTENT || status.is_informational() {
        headers.remove(CONTENT_LENGTH);
    }
}

/// Adds the headers of an upgrade (RFC 9110 section 7.8).
#[inline]
fn set_upgrade(headers: &mut Headers, protocol: &HeaderValue) {
    headers.insert(CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(UPGRADE, protocol);
}

#[inline]
fn strip_hop_by_hop(headers: &mut Headers, found: Found) {
    if found.connection {
        remove_nominated(headers);
        headers.remove(CONNECTION);
    }
    if found.transfer_encoding {
        headers.remove(TRANSFER_ENCODING);
    }
    if found.upgrade {
        headers.remove(UPGRADE);
    }
    if found.te {
        headers.remove(TE);
    }
    if found.other_hop {
        for name in [
            &KEEP_ALIVE,
            &PROXY_CONNECTION,
            &HTTP2_SETTINGS,
            &PROXY_AUTHENTICATE,
            &PROXY_AUTHORIZATION,
        ] {
            headers.remove(name);
        }
    }
}

/// Removes the headers that Connection lists.
#[inline]
fn remove_nominated(headers: &mut Headers) {
    let usual = headers.get(CONNECTION).is_some_and(|only| {
        only.as_bytes().eq_ignore_ascii_case(b"keep-alive")
            || only.as_bytes().eq_ignore_ascii_case(b"close")
    });
    if usual && !is_repeated(headers, &CONNECTION) {
        return; // nearly always; `Keep-Alive` is removed in any case
    }
    let nominated = elements(headers, &CONNECTION).map(<[u8]>::to_ascii_lowercase);
    let nominated = BTreeSet::from_iter(nominated.filter(|name| !is_protected(name)));
    headers.retain(|name| !nominated.contains(name.as_bytes()));
}

/// Whether a header concerns one hop, the framing or the detection of loops, so that filters must not change it.
#[inline]
pub fn is_framing(name: impl AsName) -> bool {
    [
        &CDN_LOOP,
        &CONNECTION,
        &CONTENT_LENGTH,
        &KEEP_ALIVE,
        &PROXY_CONNECTION,
        &TE,
        &TRANSFER_ENCODING,
        &UPGRADE,
    ]
    .iter()
    .any(|framing| name.as_name() == **framing)
}

/// Headers that a client cannot remove by listing them in Connection.
#[inline]
fn is_protected(name: &[u8]) -> bool {
    [
        &HOST,
        &AUTHORIZATION,
        &CDN_LOOP,
        &COOKIE,
        &CONTENT_LENGTH,
        &CONTENT_TYPE,
        &FORWARDED,
    ]
    .iter()
    .any(|protected| protected.as_str().as_bytes() == name)
        || is_about_client(name)
}

/// Removes trailers that frame, route, authenticate or describe the body.
#[inline]
pub fn sanitize_trailers(trailers: &mut HeaderMap) {
    let refused = [
        &CONTENT_LENGTH,
        &TRANSFER_ENCODING,
        &HOST,
        &CONNECTION,
        &TE,
        &TRAILER,
        &UPGRADE,
        &AUTHORIZATION,
        &PROXY_AUTHORIZATION,
        &PROXY_AUTHENTICATE,
        &COOKIE,
        &SET_COOKIE,
        &CONTENT_TYPE,
        &CONTENT_ENCODING,
        &CONTENT_RANGE,
        &KEEP_ALIVE,
        &PROXY_CONNECTION,
        &CDN_LOOP,
    ];
    // Servers that merge trailers into the headers would trust the names that only a proxy may set, and some treat `_` and `-` as equal. Other
    // names with `_` are forwarded: gRPC applications use them.
    let is_refused = |name: &str| {
        is_about_client(name.as_bytes()) || refused.iter().any(|refused| refused.as_str() == name)
    };
    let names = trailers.keys().filter(|name| {
        let name = name.as_str();
        is_refused(name) || name.contains('_') && is_refused(&name.replace('_', "-"))
    });
    for name in names.cloned().collect::<Vec<HeaderName>>() {
        trailers.remove(name);
    }
}
