//! What steps can read and change of a message. They do not know how a head is stored.

use std::borrow::Cow;
use std::net::IpAddr;

use crate::head::request::Parts;
use crate::head::{AsValue, Headers, Name, Value};
use api::RouteKey;
use http::header::{ACCEPT, COOKIE, HOST};
use http::{HeaderName, HeaderValue, Method, StatusCode};

use crate::ClientCertificate;
use crate::filter::{CompiledFilter, HeaderOps};
use crate::message::Cause;
use crate::message::headers::{
    X_FORWARDED_HOST, X_FORWARDED_PROTO, is_alias, is_framing, remove_with_aliases,
};
use crate::message::list_header::elements;
use crate::message::target::{FilterAnswer, FilteredPath};

static SEC_FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// A sanitized request.
#[derive(Debug)]
pub struct RequestHead<'a> {
    parts: &'a mut Parts,
    path: &'a mut FilteredPath,
    /// After the ClientPolicy. An IPv4 address is not in IPv6-mapped form.
    pub client: IpAddr,
    /// `None` before the request is matched, and if no rule matches.
    pub route: Option<&'a RouteKey>,
    /// The default is [`Peer::Anonymous`].
    pub peer: Peer<'a>,
}

/// What the connection of a request proves about its client.
#[derive(Debug, Clone, Copy)]
pub enum Peer<'a> {
    /// It does not use TLS.
    ClearText,
    /// It has no valid certificate, or the ClientPolicy does not read the certificate.
    Anonymous,
    /// It has this valid certificate.
    Certified(&'a ClientCertificate),
    /// The request is imagined, and the actions that read its certificate are skipped.
    Unknown,
}

impl<'a> RequestHead<'a> {
    /// A view of a request.
    #[inline]
    pub fn new(
        parts: &'a mut Parts,
        path: &'a mut FilteredPath,
        client: IpAddr,
        route: Option<&'a RouteKey>,
    ) -> Self {
        Self {
            parts,
            path,
            client,
            route,
            peer: Peer::Anonymous,
        }
    }

    /// The method.
    pub fn method(&self) -> &Method {
        &self.parts.method
    }

    /// The normal form of the path, which the rule has matched.
    pub fn path(&self) -> &str {
        self.path.matched(self.parts)
    }

    /// The query, without `?`.
    pub fn query(&self) -> Option<&str> {
        self.parts.uri.query()
    }

    /// The host as the client has written it, with its port.
    pub fn authority(&self) -> &str {
        self.text(&X_FORWARDED_HOST)
            .or_else(|| self.text(&HOST))
            .unwrap_or_default()
    }

    /// Whether the client uses TLS, to this shard or to a trusted proxy.
    pub fn is_https(&self) -> bool {
        self.text(&X_FORWARDED_PROTO) == Some("https")
    }

    /// The scheme and the authority of the client's URL.
    pub fn origin(&self) -> String {
        let scheme = if self.is_https() { "https" } else { "http" };
        format!("{scheme}://{}", self.authority())
    }

    /// All lines of a header.
    pub fn values(&self, name: &HeaderName) -> impl Iterator<Item = Value<'_>> {
        self.parts.headers.get_all(name)
    }

    /// The value of a header that has exactly one line. Servers disagree about which of two counts.
    pub fn single(&self, name: &HeaderName) -> Option<Value<'_>> {
        let mut values = self.values(name);
        values.next().filter(|_| values.next().is_none())
    }

    /// As [`RequestHead::single`], if the value is ASCII.
    pub fn text(&self, name: &HeaderName) -> Option<&str> {
        self.single(name)?.to_str().ok()
    }

    /// Whether it has a header.
    pub fn has(&self, name: &HeaderName) -> bool {
        self.parts.headers.contains_key(name)
    }

    /// The elements of a header whose value is a list.
    pub fn elements(&self, name: &HeaderName) -> impl Iterator<Item = &[u8]> {
        elements(&self.parts.headers, name)
    }

    /// The first cookie with this name.
    pub fn cookie(&self, name: &str) -> Option<&[u8]> {
        cookie(&self.parts.headers, name)
    }

    /// As [`RequestHead::cookie`], but case and spaces do not count, as in nginx.
    pub(super) fn similar_cookie(&self, name: &str) -> Option<&[u8]> {
        let mut pairs = cookies(&self.parts.headers).map(split_cookie);
        let found = pairs.find(|(own, _)| own.trim_ascii().eq_ignore_ascii_case(name.as_bytes()));
        Some(found?.1.trim_ascii())
    }

    /// All cookies with this name.
    pub(super) fn cookies<'h>(&'h self, name: &str) -> impl Iterator<Item = &'h [u8]> {
        let pairs = cookies(&self.parts.headers).map(split_cookie);
        pairs.filter_map(move |(own, value)| (own == name.as_bytes()).then_some(value))
    }

    /// The names of all cookies.
    pub fn cookie_names(&self) -> impl Iterator<Item = &[u8]> {
        cookies(&self.parts.headers).map(|pair| split_cookie(pair).0)
    }

    /// The first query parameter with this name, decoded.
    pub fn parameter(&self, name: &str) -> Option<Cow<'_, str>> {
        query_parameter(self.query(), name)
    }

    /// Whether a browser loads a page, and so can follow a redirect to a login. Browsers send `Sec-Fetch-Mode` only to secure origins.
    pub fn is_navigation(&self) -> bool {
        let accepts_html = || {
            self.elements(&ACCEPT)
                .any(|of| of.starts_with(b"text/html"))
        };
        let is_page = match self.single(&SEC_FETCH_MODE) {
            // A service worker that repeats the request of a page has the second mode.
            Some(mode) => mode == "navigate" || mode == "same-origin" && accepts_html(),
            None => accepts_html(),
        };
        is_page && matches!(*self.method(), Method::GET | Method::HEAD)
    }

    /// Replaces all lines of a header, unless it is the host or frames the message.
    pub fn set(&mut self, name: &HeaderName, value: impl AsValue) {
        if can_change(name) {
            self.parts.headers.insert(name, value);
        }
    }

    /// Removes a header in each spelling that a backend reads as the same, unless it is the host or frames the message.
    pub fn remove(&mut self, name: &HeaderName) {
        if can_change(name) {
            remove_with_aliases(&mut self.parts.headers, name.as_str());
        }
    }

    /// Removes the cookies with certain names.
    pub fn remove_cookies(&mut self, is_removed: impl Fn(&[u8]) -> bool) {
        if !self.cookie_names().any(&is_removed) {
            return;
        }
        let headers = &mut self.parts.headers;
        let others = cookies(headers).filter(|pair| !is_removed(split_cookie(pair).0));
        let others = Vec::from_iter(others).join(&b"; "[..]);
        match HeaderValue::from_bytes(&others) {
            Ok(value) if !others.is_empty() => headers.insert(COOKIE, value),
            _ => drop(headers.remove(COOKIE)),
        }
    }

    /// Removes the query parameters with this name. The others keep their spelling.
    pub fn remove_parameter(&mut self, name: &str) {
        let pairs = self.query().unwrap_or_default().split('&');
        let others = pairs.filter(|pair| query_parameter(Some(pair), name).is_none());
        let query = Vec::from_iter(others).join("&");
        // Both parts come from a valid target.
        let _ = self.set_query(&query);
    }

    /// The path and the query as the client has written them.
    pub(super) fn sent_target(&self) -> &str {
        self.parts
            .uri
            .path_and_query()
            .map_or("/", |target| target.as_str())
    }

    /// Appends the lines of a header in each spelling that a backend reads as the same. Returns the number of all lines.
    pub(super) fn write_lines(&self, name: &str, text: &mut Vec<u8>) -> usize {
        let (start, mut count) = (text.len(), 0);
        for (own, line) in self.parts.headers.iter() {
            count += 1;
            if own.as_str().len() == name.len() && is_alias(own.as_str(), name) {
                if text.len() > start {
                    text.extend(if name == "cookie" { b"; " } else { b", " });
                }
                text.extend(line.as_bytes());
            }
        }
        count
    }

    /// A header that is set or removed loses its other spellings too.
    pub(super) fn change(&mut self, changes: &HeaderOps) {
        for (name, value) in &changes.set {
            self.remove(name);
            self.set(name, value);
        }
        let add = changes.add.iter().filter(|(name, _)| can_change(name));
        let add = HeaderOps {
            add: add.cloned().collect(),
            ..HeaderOps::default()
        };
        crate::message::filters::change_request(&mut self.parts.headers, &add);
        changes.remove.iter().for_each(|name| self.remove(name));
    }

    pub(super) fn set_host(&mut self, host: HeaderValue) {
        self.parts.headers.insert(HOST, host);
    }

    pub(super) fn set_path(&mut self, path: String) {
        self.path.rewritten = Some(path);
    }

    pub(super) fn set_query(&mut self, query: &str) -> Result<(), Cause> {
        let separator = if query.is_empty() { "" } else { "?" };
        let target = format!("{}{separator}{query}", self.parts.uri.path());
        self.parts.uri = target.parse().map_err(|_| Cause::BadRequest)?;
        Ok(())
    }

    #[inline]
    pub(super) fn apply_filter<'f>(
        &mut self,
        filter: &'f CompiledFilter,
    ) -> Result<Option<FilterAnswer<'f>>, Cause> {
        self.path.apply(std::slice::from_ref(filter), self.parts)
    }
}

/// A response before it is sent.
#[derive(Debug)]
pub struct ResponseHead<'a> {
    headers: &'a mut Headers,
    /// The status.
    pub status: StatusCode,
    /// Whether it is an error of the proxy itself.
    pub is_own_error: bool,
}

impl<'a> ResponseHead<'a> {
    /// A view of a response.
    pub fn new(status: StatusCode, headers: &'a mut Headers, is_own_error: bool) -> Self {
        Self {
            headers,
            status,
            is_own_error,
        }
    }

    /// The first line of a header.
    pub fn get(&self, name: &HeaderName) -> Option<Value<'_>> {
        self.headers.get(name)
    }

    pub(super) fn values(&self, name: &HeaderName) -> impl Iterator<Item = Value<'_>> {
        self.headers.get_all(name)
    }

    /// Whether a list contains an element, in any case.
    pub fn lists(&self, name: &HeaderName, element: &str) -> bool {
        elements(self.headers, name).any(|of| of.eq_ignore_ascii_case(element.as_bytes()))
    }

    /// The name of each line.
    pub fn names(&self) -> impl Iterator<Item = Name<'_>> {
        self.headers.names()
    }

    /// Replaces all lines of a header.
    pub fn set(&mut self, name: HeaderName, value: HeaderValue) {
        self.headers.insert(name, value);
    }

    pub(super) fn change(&mut self, changes: &HeaderOps) {
        crate::message::filters::change_response(self.headers, changes);
    }

    /// Adds a line.
    pub fn append(&mut self, name: HeaderName, value: HeaderValue) {
        self.headers.append(name, value);
    }

    /// Removes a header.
    pub fn remove(&mut self, name: &HeaderName) {
        self.headers.remove(name);
    }

    /// Tells caches that the response depends on a header of the request.
    pub fn add_vary(&mut self, name: &'static str) {
        let vary = http::header::VARY;
        if !self.lists(&vary, "*") && !self.lists(&vary, name) {
            self.append(vary, HeaderValue::from_static(name));
        }
    }
}

/// The first cookie with this name.
pub fn cookie<'h>(headers: &'h Headers, name: &str) -> Option<&'h [u8]> {
    let mut pairs = cookies(headers).map(split_cookie);
    pairs.find_map(|(own, value)| (own == name.as_bytes()).then_some(value))
}

/// The first query parameter with this name, decoded.
pub fn query_parameter<'q>(query: Option<&'q str>, name: &str) -> Option<Cow<'q, str>> {
    let mut pairs = form_urlencoded::parse(query?.as_bytes());
    pairs.find_map(|(own, value)| (own == name).then_some(value))
}

/// `content_length` counts too, because its removal would remove `content-length`.
fn can_change(name: &HeaderName) -> bool {
    let is_free = |name: &HeaderName| name != HOST && !is_framing(name);
    match name.as_str().contains('_') {
        true => HeaderName::try_from(name.as_str().replace('_', "-")).is_ok_and(|of| is_free(&of)),
        false => is_free(name),
    }
}

fn cookies(headers: &Headers) -> impl Iterator<Item = &[u8]> {
    let lines = headers.get_all(COOKIE);
    let pairs = lines.flat_map(|line| {
        let (line, mut start) = (line.as_bytes(), 0);
        let ends = memchr::memchr_iter(b';', line).chain([line.len()]);
        ends.map(move |end| &line[std::mem::replace(&mut start, end + 1)..end])
    });
    pairs
        .map(<[u8]>::trim_ascii)
        .filter(|pair| !pair.is_empty())
}

fn split_cookie(pair: &[u8]) -> (&[u8], &[u8]) {
    match memchr::memchr(b'=', pair) {
        Some(at) => (&pair[..at], &pair[at + 1..]),
        None => (&[], pair),
    }
}
