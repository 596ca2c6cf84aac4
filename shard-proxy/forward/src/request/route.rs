//! Selects the rule for a request.

use std::borrow::Cow;
use std::sync::Arc;

use api::path::{RequestPath, normalise_request};
use http::request::Parts;
use shard_proxy_table::{Outcome, Policies, RequestView, Rule};

use crate::cause::Cause;
use crate::context::Connection;
use crate::upstream::BackendHandle;

/// The rule for a request. It borrows nothing from the request.
pub(super) struct Routed {
    pub(super) rule: Arc<Rule<BackendHandle>>,
    /// The normalised path, if it differs from the one in the request.
    pub(super) path: Option<String>,
    /// Length of the prefix that matched; none for exact paths.
    pub(super) prefix: Option<usize>,
    /// Policies that apply to the request. Nearly always none.
    pub(super) policies: Option<Arc<Policies>>,
}

/// Finds the rule by host (lower-case, without port), path, method, headers and query in the current table.
pub(super) fn route(connection: &Connection, parts: &Parts, host: &str) -> Result<Routed, Cause> {
    let RequestPath {
        text: normalised,
        is_ambiguous,
    } = match parts.uri.path() {
        // `OPTIONS *` concerns the whole server, so no route matches it.
        "*" => return Err(Cause::NoRoute),
        raw => {
            let path = if raw.is_empty() { "/" } else { raw };
            normalise_request(path).ok_or(Cause::BadRequest)?
        }
    };
    // As in the path: servers read other characters in different ways.
    if parts.uri.query().is_some_and(|query| !query.is_ascii()) {
        return Err(Cause::BadRequest);
    }
    let mut view = RequestView {
        host,
        path: &normalised,
        query: parts.uri.query(),
        method: &parts.method,
        headers: &parts.headers,
    };
    let table = connection.gateway.table.load();
    let asked = table.preflight(connection.listener_port, &view);
    if let Some(method) = &asked {
        view.method = method;
    }
    let (listener, found) = match table.route(connection.listener_port, &view) {
        // The host can belong to another member of the shared address, and clients reuse a connection for all names of its certificate.
        Outcome::NoListener if connection.socket.is_member && connection.tls => {
            connection.retire();
            return Err(Cause::Misdirected);
        }
        Outcome::NoListener => return Err(Cause::NoListener),
        Outcome::NoRoute { listener } => (listener, None),
        Outcome::Matched(found) => (found.listener, Some(found)),
    };
    if is_ambiguous {
        let rule = found.as_ref().map(|found| found.rule);
        let misread = table.misread(connection.listener_port, &view, rule);
        if misread.is_some() {
            return Err(Cause::AmbiguousPath);
        }
    }
    // gateway-api v1 `GatewaySpec.listeners`: host and server name must select the same listener. Without a server name, the
    // handshake selected the listener for all hosts.
    if connection.tls {
        let server_name = connection.server_name.as_deref().unwrap_or_default();
        if server_name != host
            && table
                .listener_for(connection.listener_port, server_name)
                .is_none_or(|of| of.key != listener.key)
        {
            return Err(Cause::Misdirected);
        }
        // The validation can have changed since the handshake.
        let validation = listener.spec.client_validation.as_ref();
        let socket = &connection.socket;
        if !socket.accepts(&connection.terminated_tls, validation) {
            connection.retire();
            return Err(Cause::Misdirected);
        }
    }
    let found = found.ok_or(Cause::NoRoute)?;
    Ok(Routed {
        rule: Arc::clone(found.rule),
        prefix: found.prefix().map(str::len),
        policies: found.rule.policies(&listener.key).cloned(),
        path: match normalised {
            Cow::Owned(path) => Some(path),
            Cow::Borrowed(_) => None,
        },
    })
}
