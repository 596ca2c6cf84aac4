//! The request to explain, as curl would send it.

use std::net::{IpAddr, Ipv4Addr};

use anyhow::{Context, bail, ensure};
use api::Transport;
use http::header::HOST;
use http::uri::Authority;
use http::{HeaderName, HeaderValue, Method};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use shard_proxy_table::head::Headers;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::host;

/// Clients encode these characters of a path, and all that are not ASCII.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ');

/// A request, or a connection.
#[derive(Debug, Clone)]
pub struct Question {
    /// Host of the URL, to which a client connects. Lower-case, without a final dot.
    pub(crate) connects_to: String,
    /// The port to which the client connects.
    pub port: u16,
    pub(crate) transport: Transport,
    pub(crate) is_tls: bool,
    pub(crate) body: String,
    /// The address of the client, if the user has named it.
    pub from: Option<IpAddr>,
    method: Method,
    /// Path and query.
    target: String,
    headers: Headers,
    /// Set by [`Question::routed_by_host`].
    host_as_server_name: Option<String>,
}

impl Question {
    /// Parses a method, a URL and headers in the form `NAME: VALUE`.
    ///
    /// # Errors
    /// Names the part that is malformed.
    pub fn read(method: &str, url: &str, headers: &[String]) -> anyhow::Result<Self> {
        let method = Method::from_bytes(method.to_uppercase().as_bytes())
            .with_context(|| format!("read the method {method:?}"))?;
        let with_scheme = url
            .split_once("://")
            .filter(|(scheme, _)| !scheme.contains(['/', '?']));
        let (scheme, rest) = with_scheme.unwrap_or(("http", url));
        let (transport, is_tls) = match scheme.to_ascii_lowercase().as_str() {
            "http" | "ws" | "tcp" => (Transport::Tcp, false),
            "https" | "wss" | "tls" => (Transport::Tcp, true),
            "udp" => (Transport::Udp, false),
            other => bail!("unknown scheme {other}; use http, https, tcp, tls or udp"),
        };
        let rest = rest.split('#').next().unwrap_or_default();
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let authority: Authority = authority
            .parse()
            .with_context(|| format!("read the host in {url:?}; write HOST[:PORT]/PATH"))?;
        let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        let path = utf8_percent_encode(if path.is_empty() { "/" } else { path }, ENCODED);
        let own_host = authority.as_str().rsplit('@').next().unwrap_or_default();
        let port = authority.port_u16();
        ensure!(
            port.is_some() || own_host.trim_end_matches(':') == authority.host(),
            "the port in {url:?} is not a number up to 65535"
        );

        let mut map = Headers::new();
        for header in headers {
            let parsed = header.split_once(':').and_then(|(name, value)| {
                Some((
                    HeaderName::try_from(name.trim()).ok()?,
                    HeaderValue::from_str(value.trim()).ok()?,
                ))
            });
            let (name, value) =
                parsed.with_context(|| format!("the header {header:?} is not NAME: VALUE"))?;
            map.append(name, value);
        }
        if !map.contains_key(HOST) {
            map.insert(HOST, HeaderValue::try_from(own_host)?);
        }
        Ok(Self {
            connects_to: authority.host().trim_end_matches('.').to_ascii_lowercase(),
            port: port.unwrap_or(if is_tls { 443 } else { 80 }),
            transport,
            is_tls,
            body: String::new(),
            from: None,
            method,
            target: format!("{path}{query}"),
            headers: map,
            host_as_server_name: None,
        })
    }

    /// Sets the body, and those of its headers that the user has not set.
    pub fn set_body(&mut self, body: String, headers: &[(&'static str, &'static str)]) {
        self.body = body;
        for &(name, value) in headers {
            if !self.headers.contains_key(name) {
                self.headers.insert(name, HeaderValue::from_static(value));
            }
        }
    }

    /// Changes the request as a proxy does that passes it on to a host.
    ///
    /// # Errors
    /// If `host` cannot be the value of a header.
    pub fn send_to(&mut self, host: &str, port: u16, is_tls: bool) -> anyhow::Result<()> {
        (self.connects_to, self.port, self.is_tls) = (host.into(), port, is_tls);
        self.headers.insert(HOST, HeaderValue::try_from(host)?);
        Ok(())
    }

    /// The names by which listeners and rules can be selected: that of the URL, and that of the Host header.
    pub fn hosts(&self) -> Vec<String> {
        let header = self
            .headers
            .get(HOST)
            .and_then(host::matched)
            .map(String::from);
        let mut hosts = Vec::from_iter(header.into_iter().chain([self.connects_to.clone()]));
        hosts.dedup();
        hosts
    }

    /// Whether it is sent over TCP without TLS.
    pub fn is_plain_tcp(&self) -> bool {
        self.transport.is_tcp() && !self.is_tls
    }

    /// The head of the request. `None` if its target cannot be parsed.
    pub(crate) fn head(&self) -> Option<Parts> {
        let mut parts = Parts::default();
        (parts.method, parts.headers) = (self.method.clone(), self.headers.clone());
        let encoded = api::path::encode_unsafe(self.target.as_bytes());
        let target = encoded.as_deref().unwrap_or(self.target.as_bytes());
        parts.uri = target.try_into().ok()?;
        Some(parts)
    }

    /// The peer of the connection, as a shard sees it.
    pub(crate) fn peer(&self) -> IpAddr {
        self.from
            .unwrap_or(Ipv4Addr::LOCALHOST.into())
            .to_canonical()
    }

    /// The assumption for a step that decides by the address of the client, unless the user has named that address.
    pub(crate) fn assumed_peer(&self) -> Option<String> {
        let text = || {
            format!(
                "the client connects from {}; name another address with --from",
                self.peer()
            )
        };
        self.from.is_none().then(text)
    }

    /// The host of the URL, if it is an address.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.connects_to.trim_matches(['[', ']']).parse().ok()
    }

    /// The server name of a TLS handshake. Clients send none for an address.
    pub(crate) fn server_name(&self) -> &str {
        match &self.host_as_server_name {
            Some(host) => host,
            None if self.is_tls && self.address().is_none() => &self.connects_to,
            None => "",
        }
    }

    /// The request as listeners treat it that route by host. `None` if that changes nothing.
    pub(crate) fn routed_by_host(&self) -> Option<Self> {
        let host = self.headers.get(HOST).and_then(host::matched)?;
        let is_address = host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        (self.is_tls && !is_address && host != self.server_name()).then(|| Self {
            host_as_server_name: Some(host.into()),
            ..self.clone()
        })
    }

    /// The request without its Host header, which the handshake does not show.
    pub(crate) fn only_handshake(&self) -> Self {
        let mut question = self.clone();
        question.headers.remove(HOST);
        question
    }

    /// The name that selects a Gateway: the server name, or the Host header if it is valid.
    pub fn name(&self) -> String {
        let host = self
            .headers
            .get(HOST)
            .and_then(host::matched)
            .filter(|_| self.host_as_server_name.is_some() || self.server_name().is_empty());
        host.map_or_else(|| self.connects_to.clone(), String::from)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn urls_are_read_as_by_curl() {
        for (url, host, port, target) in [
            ("shop.test", "shop.test", 80, "/"),
            (
                "Shop.Test.:8080?a=http://b#c",
                "shop.test",
                8080,
                "/?a=http://b",
            ),
            ("HTTPS://me@[::1]/ü x", "[::1]", 443, "/%C3%BC%20x"),
        ] {
            let read = Question::read("get", url, &[]).unwrap();
            assert_eq!(
                (&*read.name(), read.port, &*read.target),
                (host, port, target)
            );
        }
        for url in ["/path", "ftp://a.test", "a.test:99999"] {
            assert!(Question::read("get", url, &[]).is_err(), "{url}");
        }
    }
}
