//! The request headers of ingress-nginx. Source: its template `nginx.tmpl`, version 1.15.

use api_snapshot::config::{CertificateDetail, ClientIp};
use http::{HeaderValue, Method};

use super::ClientPolicy;
use crate::head::Headers;
use crate::head::request::Parts;
use crate::message::Cause;
use crate::message::headers::is_alias;

/// Backends trust them. `Proxy` would become the variable `HTTP_PROXY` of a CGI program.
const OWN: [&str; 5] = [
    "proxy",
    "x-scheme",
    "x-forwarded-scheme",
    "x-original-forwarded-for",
    "x-original-forwarded-host",
];
const OF_CERTIFICATE: [&str; 4] = [
    "ssl-client-verify",
    "ssl-client-subject-dn",
    "ssl-client-issuer-dn",
    "ssl-client-cert",
];

/// A validated certificate, as the values of headers.
#[derive(Debug)]
pub struct ClientCertificate {
    /// In the form of RFC 4514.
    pub subject: HeaderValue,
    /// In the same form.
    pub issuer: HeaderValue,
    /// PEM with percent escapes.
    pub escaped: HeaderValue,
}

impl ClientPolicy {
    /// With `ingressNginx`: refuses the requests that reach no location in nginx, or another one.
    ///
    /// # Errors
    /// If the method or the path is refused.
    #[inline]
    pub fn check_as_nginx(&self, parts: &Parts) -> Result<(), Cause> {
        if self.nginx.is_none() {
            return Ok(());
        }
        // A backend could read `delete` as the method that a condition refuses.
        let mut method = parts.method.as_str().bytes();
        if method.any(|byte| byte.is_ascii_lowercase()) {
            return Err(Cause::BadRequest);
        }
        // The backend would return the cookies and the credentials of the request.
        if parts.method == Method::TRACE {
            return Err(Cause::TraceRefused);
        }
        // In nginx, `$` also matches before a last line break, so a restricted expression would match this path there.
        if matches!(parts.uri.path().as_bytes(), [.., b'%', b'0', b'a' | b'A']) {
            return Err(Cause::AmbiguousPath);
        }
        Ok(())
    }

    /// Whether a trusted proxy also tells the scheme, the host and the port of a request.
    pub fn trusts_origin(&self) -> bool {
        self.nginx.is_none_or(|nginx| !nginx.trusts_only_address)
    }

    /// With `ingressNginx`: removes the headers that a client must not send, and copies those that the shard is about to replace.
    pub fn keep_original_headers(&self, headers: &mut Headers) {
        let Some(nginx) = self.nginx else { return };
        let of_certificate = nginx.certificate.map_or(&[][..], |_| &OF_CERTIFICATE);
        // A CGI program reads `X.Role` as `X-Role`, which an authorizer may have set.
        let is_valid = |byte: u8| {
            byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_' && nginx.allows_underscores
        };
        headers.retain(|name| {
            let name = name.as_str();
            let mut reserved = OWN.iter().chain(of_certificate);
            name.bytes().all(is_valid)
                && !reserved.any(|own| own.len() == name.len() && is_alias(name, own))
        });
        let addresses = match &self.client_ip {
            ClientIp::Header(name, _) => name,
            _ => "x-forwarded-for",
        };
        for (name, copy) in [
            (addresses, "x-original-forwarded-for"),
            ("x-forwarded-host", "x-original-forwarded-host"),
        ] {
            let lines = Vec::from_iter(
                headers
                    .get_all_ignoring_case(name)
                    .map(|line| line.as_bytes()),
            );
            if let (false, Ok(value)) = (
                lines.is_empty(),
                HeaderValue::from_bytes(&lines.join(&b", "[..])),
            ) {
                headers.insert(copy, value);
            }
        }
    }

    /// With `fullForwardedFor`: the received addresses and the peer. Call it before the request is
    /// sanitized.
    pub fn full_forwarded_for(&self, headers: &Headers, peer: &HeaderValue) -> Option<HeaderValue> {
        self.nginx?.has_full_forwarded_for?;
        let received = headers
            .get_all_ignoring_case("x-forwarded-for")
            .map(|line| line.as_bytes());
        let all: Vec<&[u8]> = received
            .filter(|line| !line.is_empty())
            .chain([peer.as_bytes()])
            .collect();
        HeaderValue::from_bytes(&all.join(&b", "[..])).ok()
    }

    /// With `ingressNginx`: adds the headers about the connection to a sanitized request.
    pub fn add_nginx_headers(
        &self,
        headers: &mut Headers,
        is_https: bool,
        certificate: Option<&ClientCertificate>,
    ) {
        let Some(nginx) = self.nginx else { return };
        let scheme = HeaderValue::from_static(if is_https { "https" } else { "http" });
        headers.insert("x-scheme", &scheme);
        headers.insert("x-forwarded-scheme", &scheme);
        let Some(detail) = nginx.certificate else {
            return;
        };
        let [verify, subject, issuer, leaf] = OF_CERTIFICATE;
        headers.insert(
            verify,
            HeaderValue::from_static(certificate.map_or("NONE", |_| "SUCCESS")),
        );
        if let Some(certificate) = certificate {
            headers.insert(subject, &certificate.subject);
            headers.insert(issuer, &certificate.issuer);
            if detail == CertificateDetail::Leaf {
                headers.insert(leaf, &certificate.escaped);
            }
        }
    }
}
