//! Selects the rule for a request.

use std::borrow::Cow;
use std::sync::Arc;

use api::{GatewayKey, ListenerOwner};
use api_snapshot::config::GatewaySpec;
use shard_proxy_table::head::request::Parts;
pub(super) use shard_proxy_table::message::target::normal_path;
use shard_proxy_table::{BodyView, Listener, Outcome, Policies, RequestView, Rule};

use super::filter::FilteredPath;
use crate::GatewayTable;
use crate::base::cause::Cause;
use crate::state::context::{Connection, Search};
use crate::upstream::BackendHandle;

/// The rule for a request. It borrows nothing from the request.
pub(super) struct Routed {
    pub(super) rule: Arc<Rule<BackendHandle>>,
    /// Position of the match in the rule.
    pub(super) match_index: u16,
    pub(super) path: FilteredPath,
    /// Policies that apply to the request. Nearly always none.
    pub(super) policies: Option<Arc<Policies<BackendHandle>>>,
}

impl Routed {
    /// Whether the request has no step, and can go straight to its backend.
    #[inline]
    pub(super) fn is_plain(&self, table: &GatewayTable) -> bool {
        self.policies.is_none()
            && self.rule.steps.is_empty()
            && self.rule.extensions().is_none()
            && table.logins().is_none()
    }
}

/// Finds the rule by host (lower-case, without port), path, method, headers, query and body.
#[inline]
pub(super) fn route(
    connection: &Connection,
    table: &GatewayTable,
    parts: &Parts,
    host: &str,
    body: Option<&BodyView<'_>>,
) -> Result<Routed, Cause> {
    let path = normal_path(parts)?;
    let mut view = RequestView {
        host,
        path: &path.text,
        query: parts.uri.query(),
        method: &parts.method,
        headers: &parts.headers,
        body,
    };

    let asked = table.preflight(connection.listener_port, &view);
    if let Some(method) = &asked {
        view.method = method;
    }
    let (listener, found) = match table.route(connection.listener_port, &view) {
        Outcome::NoListener => return Err(without_listener(connection, host)),
        Outcome::NoRoute { listener } => (listener, None),
        Outcome::Matched(found) => (found.listener, Some(found)),
    };
    let form = table
        .path_form(
            connection.listener_port,
            &view,
            &parts.uri,
            &path,
            found.as_ref(),
        )
        .map_err(|_| Cause::AmbiguousPath)?;
    check_listener(connection, table, listener, host)?;
    let found = found.ok_or(Cause::NoRoute)?;
    Ok(Routed {
        rule: Arc::clone(found.rule),
        match_index: found.index,
        policies: table.policies(&listener.key, Some(found.rule)).cloned(),
        path: FilteredPath {
            prefix: found.prefix().map(str::len),
            rewritten: None,
            form,
            normalised: match path.text {
                Cow::Owned(path) => Some(path),
                Cow::Borrowed(_) => None,
            },
        },
    })
}

/// The cause for a host without a listener. On a shared address, it can belong to another table,
/// and clients reuse a connection for all names of its certificate.
#[cold]
#[inline(never)]
fn without_listener(connection: &Connection, host: &str) -> Cause {
    let socket = &connection.socket;
    let is_misdirected = connection.tls
        && if connection.gateway.is_front() {
            connection.worker.members.find(socket, host).is_some()
        } else {
            socket.is_member
        };
    if !is_misdirected {
        return Cause::NoListener;
    }
    connection.retire();
    Cause::Misdirected
}

/// Fails if the TLS handshake of the connection is not valid for a listener.
#[inline]
pub(super) fn check_listener(
    connection: &Connection,
    table: &GatewayTable,
    listener: &Listener,
    host: &str,
) -> Result<(), Cause> {
    if connection.tls {
        let server_name = connection.server_name.as_deref().unwrap_or_default();
        if connection.is_selected_by_host
            || table.is_misdirected(connection.listener_port, server_name, host, listener)
        {
            check_routing_by_host(connection, table, host)?;
        }
        if let Some(spec) = table.spec()
            && (spec.sharing.is_some() || connection.socket.is_member)
            && listener.spec.hostname.as_deref() != Some(host)
        {
            check_member(connection, spec, listener, host)?;
        }
        // The validation can have changed since the handshake.
        let validation = listener.spec.client_validation.as_ref();
        let socket = &connection.socket;
        if !socket.accepts(&connection.terminated_tls, validation) {
            connection.retire();
            return Err(Cause::Misdirected);
        }
    }
    Ok(())
}

/// Checks a request whose listener has not made the handshake. Both listeners must route by host.
#[inline(never)]
fn check_routing_by_host(
    connection: &Connection,
    table: &GatewayTable,
    host: &str,
) -> Result<(), Cause> {
    if let Some(handshake) = connection.state.shareable_handshake.get()
        && let Some(policy) = table.policy_if_routed_by_host(connection.listener_port, host)
        && policy
            .tls
            .as_ref()
            .is_none_or(|allowed| handshake.satisfies(allowed))
    {
        return Ok(());
    }
    if connection.is_selected_by_host {
        // The connection now counts for a tenant that cannot use it.
        connection.retire();
    }
    Err(Cause::Misdirected)
}

/// Fails if another member of the shared address has a more specific hostname. Clients reuse a connection for all names of its certificate.
#[inline(never)]
fn check_member(
    connection: &Connection,
    spec: &GatewaySpec,
    listener: &Listener,
    host: &str,
) -> Result<(), Cause> {
    let own = &connection.gateway.key;
    let front = connection.socket.front_of_member.as_ref().unwrap_or(own);
    let search = Search {
        front,
        chosen: connection.socket.is_passed.then_some(own),
        ..Search::at(&connection.socket, host)
    };
    let owner = connection.worker.members.search(search);
    let is_own =
        |owner: &GatewayKey| owner == own || is_handed_over(connection, listener, owner, search);
    // A former front serves only the names that the Gateway had there.
    let mut former = spec.former_addresses.iter();
    let takes_other_hosts = former.all(|address| address.front != *front);
    if owner.is_ok_and(|owner| owner.map_or(takes_other_hosts, |owner| is_own(owner.key()))) {
        return Ok(());
    }
    // The member is newer than the connection, so no request for its server name can succeed.
    if connection.server_name.as_deref() == Some(host) {
        connection.retire();
    }
    Err(Cause::Misdirected)
}

/// Whether `owner` has taken over this listener, so that the connection only drains. The directory
/// changes before the old table does, so the state of that table must not matter.
#[cold]
#[inline(never)]
fn is_handed_over(
    connection: &Connection,
    listener: &Listener,
    owner: &GatewayKey,
    search: Search<'_>,
) -> bool {
    let ListenerOwner::ListenerSet(set) = &listener.key.owner else {
        return false;
    };
    let (own, members) = (&connection.gateway.key, &connection.worker.members);
    let is_other_table =
        owner.is_part_of(own) && owner.namespace == set.namespace || own.is_part_of(owner);
    let hostname = listener.spec.hostname.as_deref().unwrap_or_default();
    is_other_table && !members.has_more_specific(search, hostname)
}
