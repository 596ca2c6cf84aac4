//! The fields of a request that only the log and the span need. Each has a maximum length, or one client could fill the queue of the log.

use std::net::SocketAddr;
use std::sync::Arc;

use api::RouteKey;
use http::header::{HOST, USER_AGENT};
use http::{HeaderName, Method};
use shard_proxy_table::head::request::Parts;

use crate::base::reuse::ReusedRc;
use crate::protocol::request_body::Progress;
use crate::state::context::Connection;
use crate::tenancy::budget::Limit;

pub(crate) static X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

const METHOD_BYTES_MAX: usize = 32;
const PATH_BYTES_MAX: usize = 1024;
/// For the host, the user and each header.
const VALUE_BYTES_MAX: usize = 255;

/// Parts of the names of headers that carry credentials, also where only the backend checks them.
const CREDENTIAL_WORDS: [&str; 15] = [
    "auth",
    "assertion",
    "cookie",
    "credential",
    "csrf",
    "dpop",
    "jwt",
    "key",
    "oidc",
    "passw",
    "secret",
    "session",
    "signature",
    "token",
    "websocket-protocol",
];
const REDACTED: &str = "[redacted]";

#[derive(Clone)]
pub(crate) struct Line {
    /// False if only the span needs the fields.
    pub(crate) is_logged: bool,
    pub(crate) peer: SocketAddr,
    pub(crate) method: Method,
    pub(crate) host: String,
    pub(crate) path: String,
    pub(crate) protocol: &'static str,
    pub(crate) route: Option<(Arc<RouteKey>, u16)>,
    pub(crate) upstream: Option<Arc<str>>,
    pub(crate) retries: u8,
    pub(crate) limit: Option<Limit>,
    pub(crate) upload: Option<ReusedRc<Progress>>,
    /// Only from verified credentials: users type passwords into the field for the name.
    pub(crate) user: Option<String>,
    pub(crate) request_id: Option<String>,
    pub(crate) user_agent: Option<String>,
    /// Only set for the line of a tunnel, which outlives the span.
    pub(crate) trace: Option<api_telemetry::trace::TraceParent>,
    /// A JSON object.
    pub(crate) headers: Option<String>,
}

impl Line {
    /// The fields of a head as the client has sent it.
    pub(crate) fn of(connection: &Connection, parts: &Parts, is_logged: bool) -> Self {
        let (uri, host) = (&parts.uri, parts.headers.get(HOST));
        let host = uri
            .authority()
            .map(|authority| authority.as_str())
            .or_else(|| host?.to_str().ok());
        Self {
            is_logged,
            peer: connection.peer,
            method: match parts.method.as_str().as_bytes().get(..METHOD_BYTES_MAX) {
                Some(start) => Method::from_bytes(start).unwrap_or_default(),
                None => parts.method.clone(),
            },
            host: cut(without_user(host.unwrap_or_default()), VALUE_BYTES_MAX),
            path: cut(without_session(uri.path()), PATH_BYTES_MAX),
            protocol: connection.protocol_name(parts),
            route: None,
            upstream: None,
            retries: 0,
            limit: None,
            upload: None,
            user: connection
                .state
                .principal
                .get()
                .map(|name| cut(name, VALUE_BYTES_MAX)),
            trace: None,
            request_id: parts
                .headers
                .get(&X_REQUEST_ID)
                .map(|id| text(id.as_bytes())),
            user_agent: parts
                .headers
                .get(USER_AGENT)
                .map(|agent| text(agent.as_bytes())),
            headers: chosen_headers(connection, parts),
        }
    }

    pub(crate) fn set_user(&mut self, user: &str) {
        self.user = Some(cut(user, VALUE_BYTES_MAX));
    }

    pub(crate) fn set_request_id(&mut self, id: &[u8]) {
        self.request_id = Some(text(id));
    }
}

/// An absolute target can have a password before its host.
fn without_user(authority: &str) -> &str {
    let at = authority.bytes().rposition(|byte| byte == b'@');
    &authority[at.map_or(0, |at| at + 1)..]
}

fn chosen_headers(connection: &Connection, parts: &Parts) -> Option<String> {
    let names = &connection.worker.config.access_log_headers;
    let table = (!names.is_empty()).then(|| connection.gateway.table.load())?;
    let fields = names
        .iter()
        .filter(|name| parts.headers.contains_key(*name))
        .map(|name| {
            if CREDENTIAL_WORDS
                .iter()
                .any(|word| name.as_str().contains(word))
                || table.is_credential_header(name)
            {
                return (name.to_string(), REDACTED.into());
            }
            let values = Vec::from_iter(parts.headers.get_all(name).map(|value| {
                without_url_secrets(String::from_utf8_lossy(value.as_bytes()).into_owned())
            }));
            (
                name.to_string(),
                cut(&values.join(", "), VALUE_BYTES_MAX).into(),
            )
        });
    let fields = serde_json::Map::from_iter(fields);
    (!fields.is_empty()).then(|| serde_json::Value::Object(fields).to_string())
}

/// A URL can have a token in its query and a password before its host, for example in `Referer`.
fn without_url_secrets(mut value: String) -> String {
    if let Some(end) = value
        .find(['?', '#'])
        .filter(|end| value[..*end].contains('/'))
    {
        value.truncate(end);
    }
    value.truncate(without_session(&value).len());
    if let Some((scheme, rest)) = value.split_once("://")
        && let Some(at) = rest
            .split('/')
            .next()
            .and_then(|authority| authority.rfind('@'))
    {
        return format!("{scheme}://{}", &rest[at + 1..]);
    }
    value
}

/// Java servers put the session into the last segment of a path if a client has no cookies.
#[inline]
fn without_session(path: &str) -> &str {
    match path.as_bytes().contains(&b';') {
        true => before_session(path),
        false => path,
    }
}

#[cold]
fn before_session(path: &str) -> &str {
    const PARAMETER: &str = ";jsessionid=";
    let is_session = |at: &usize| {
        path.get(*at..at + PARAMETER.len())
            .is_some_and(|name| name.eq_ignore_ascii_case(PARAMETER))
    };
    let end = path.match_indices(';').map(|(at, _)| at).find(is_session);
    &path[..end.unwrap_or(path.len())]
}

fn text(value: &[u8]) -> String {
    String::from_utf8_lossy(&value[..value.len().min(VALUE_BYTES_MAX)]).into_owned()
}

fn cut(text: &str, bytes_max: usize) -> String {
    text[..text.floor_char_boundary(bytes_max)].to_owned()
}
