//! The ClientPolicy in effect for a listener: the address of the client, and the path.

mod nginx;

use std::net::{IpAddr, SocketAddr};

use crate::head::Headers;
use crate::head::request::Parts;
use api::path::{merge_slashes, normalise_request};
use api_snapshot::config::{
    AddedHeaders, AddressRange, ClientField, ClientIp, ClientLimits, ClientSetting, ClientTimeouts,
    EarlyHints, EncodedSlash, ForwardedCertificates, HeaderCase, Http3, NginxHeaders, PathHandling,
    ProxyProtocol, TlsParameters,
};

pub use self::nginx::ClientCertificate;
use crate::message::Cause;
use crate::message::target::with_path;

/// Entries of `X-Forwarded-For` that are read, from the right.
const HOPS_MAX: usize = 16;

/// The fields in effect, with defaults.
#[derive(Debug, Default)]
#[allow(missing_docs)] // their types describe the fields
pub struct ClientPolicy {
    pub client_ip: ClientIp,
    pub proxy_protocol: Option<ProxyProtocol>,
    pub tls: Option<TlsParameters>,
    pub certificates: ForwardedCertificates,
    pub timeouts: ClientTimeouts,
    pub limits: ClientLimits,
    pub paths: PathHandling,
    pub header_case: HeaderCase,
    pub headers: AddedHeaders,
    pub alpn: Vec<String>,
    pub early_hints: EarlyHints,
    pub nginx: Option<NginxHeaders>,
    pub http3: Option<Http3>,
}

impl ClientPolicy {
    pub(crate) fn new(settings: &[ClientSetting]) -> Self {
        let mut policy = Self::default();
        for setting in settings {
            match setting.field.clone() {
                ClientField::ClientIp(value) => policy.client_ip = value,
                ClientField::ProxyProtocol(value) => policy.proxy_protocol = value,
                ClientField::Tls(value) => policy.tls = Some(value),
                ClientField::ClientCertificate(value) => policy.certificates = value,
                ClientField::Timeouts(value) => policy.timeouts = value,
                ClientField::Limits(value) => policy.limits = value,
                ClientField::Paths(value) => policy.paths = value,
                ClientField::HeaderCase(value) => policy.header_case = value,
                ClientField::Headers(value) => policy.headers = value,
                ClientField::Alpn(value) => policy.alpn = value,
                ClientField::EarlyHints(value) => policy.early_hints = value,
                ClientField::IngressNginx(value) => policy.nginx = Some(value),
                ClientField::Http3(value) => policy.http3 = Some(value),
            }
        }
        policy
    }

    /// The client that trusted proxies name. `None` if `peer` is not one of them, or if the entry is missing or not an address.
    pub fn forwarded_client(&self, peer: IpAddr, headers: &Headers) -> Option<IpAddr> {
        // A client can write anything at the left, so only the right end is reliable.
        let from_right = |name| {
            headers
                .get_all_ignoring_case(name)
                .rev()
                .flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','))
                .take(HOPS_MAX)
                .map(parse_address)
        };
        let first_untrusted = |name, trusted: &[AddressRange]| {
            let mut client = None;
            for address in from_right(name) {
                client = address;
                if !is_in(trusted, address?) {
                    break;
                }
            }
            client
        };
        match &self.client_ip {
            ClientIp::TrustedHops(hops) => {
                from_right("x-forwarded-for").nth(usize::from(*hops).checked_sub(1)?)?
            }
            ClientIp::TrustedProxies(trusted) if is_in(trusted, peer) => {
                first_untrusted("x-forwarded-for", trusted)
            }
            // As `real_ip_recursive` of nginx.
            ClientIp::Header(name, trusted) if is_in(trusted, peer) && self.nginx.is_some() => {
                first_untrusted(name, trusted)
            }
            ClientIp::Header(name, trusted) if is_in(trusted, peer) => from_right(name).next()?,
            _ => None,
        }
    }

    /// Whether the addresses of the trusted proxies include `peer`.
    pub fn lists_as_trusted(&self, peer: IpAddr) -> bool {
        match &self.client_ip {
            ClientIp::TrustedProxies(trusted) | ClientIp::Header(_, trusted) => {
                is_in(trusted, peer)
            }
            ClientIp::Connection | ClientIp::TrustedHops(_) => false,
        }
    }

    /// Decodes or merges the slashes in the path of a request, if the policy says so. Other paths keep their spelling.
    ///
    /// # Errors
    /// If the path is refused.
    #[inline]
    pub fn change_path(&self, parts: &mut Parts) -> Result<(), Cause> {
        if self.paths != PathHandling::default()
            && parts.uri.path().starts_with('/')
            && let Some(path) = self.changed_path(parts.uri.path())?
        {
            parts.uri = with_path(&parts.uri, &path)?;
        }
        Ok(())
    }

    fn changed_path(&self, raw: &str) -> Result<Option<String>, Cause> {
        let normal = normalise_request(raw).ok_or(Cause::InvalidPath)?.text;
        let mut changed = None;
        if normal.contains("%2F") || normal.contains("%5C") {
            match self.paths.encoded_slash {
                EncodedSlash::Safe | EncodedSlash::Keep => {}
                EncodedSlash::Reject => return Err(Cause::EncodedSlash),
                EncodedSlash::Decode => {
                    let decoded = normal.replace("%2F", "/").replace("%5C", "/");
                    let decoded = normalise_request(&decoded).ok_or(Cause::InvalidPath)?;
                    changed = Some(decoded.text.into_owned());
                }
            }
        }
        let path = changed.as_deref().unwrap_or(&normal);
        if self.paths.merges_slashes && path.contains("//") {
            changed = Some(merge_slashes(path));
        }
        Ok(changed)
    }
}

fn is_in(ranges: &[AddressRange], address: IpAddr) -> bool {
    ranges.iter().any(|range| range.contains(address))
}

/// Some load balancers add the port.
fn parse_address(entry: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(entry.trim_ascii()).ok()?;
    let address = text
        .parse()
        .or_else(|_| text.parse().map(|address: SocketAddr| address.ip()));
    Some(address.ok()?.to_canonical())
}
