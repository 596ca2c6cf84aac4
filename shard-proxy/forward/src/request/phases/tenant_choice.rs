//! Decides whether the connection or the head of a request selects its tenant, whose budget admits
//! it and in whose queue it runs. `tenant.rs` applies a choice by the head.
//!
//! | Gateway | tenant | known |
//! |---|---|---|
//! | without guests | that of the connection | before the request is checked |
//! | with guests | that of the login, the rule or the listener | after the head is sanitized |
//!
//! On a shared address, the connection has already selected the member's Gateway; see
//! [`Connection::for_request`].

use std::rc::Rc;

use http::header::UPGRADE;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::step::RequestHead;

use super::Failed;
use super::filter::FilteredPath;
use super::route::{Routed, route};
use super::tenant::{admit_for_rule, set_tenant_of_listener};
use crate::GatewayTable;
use crate::base::cause::Cause;
use crate::protocol::request_body::RequestBody;
use crate::request::record::{Admission, RequestRecord};
use crate::state::context::Connection;

/// How a request got the tenant that has admitted it.
pub(super) enum TenantChoice {
    /// All requests of the connection have the same tenant.
    ByConnection,
    /// The head of the request selected the tenant.
    ByHead {
        /// The connection with the queue and the limits of that tenant.
        view: Rc<Connection>,
        /// The result of matching the head, so that the request is not matched twice.
        routed: Result<Routed, Cause>,
    },
}

/// Admits a request at once if its connection determines the tenant, so that a request above the
/// budget is refused before any work. Otherwise, the admission stays open for [`choose_tenant`].
#[inline]
pub(super) fn admit_if_tenant_is_known(
    connection: &Connection,
    record: &mut RequestRecord,
) -> Result<(), Cause> {
    if connection.has_tenant_by_route() {
        Ok(())
    } else {
        record.admit()
    }
}

/// Chooses the tenant of a sanitized request and admits the request for it, before the request can
/// wait for an authorizer or for its body. Call it after [`admit_if_tenant_is_known`].
///
/// # Errors
/// If the tenant has no room for the request or for its connection.
#[inline]
pub(super) fn choose_tenant(
    gateway_view: &Rc<Connection>,
    table: &GatewayTable,
    parts: &mut Parts,
    host: &str,
    body: &RequestBody,
    record: &mut RequestRecord,
) -> Result<TenantChoice, Failed> {
    // Read the record, not `has_tenant_by_route()`: another thread can add the first guest between
    // the two calls.
    match record.admission {
        Admission::Decided | Admission::ForRule => Ok(TenantChoice::ByConnection),
        Admission::Open => choose_by_head(gateway_view, table, parts, host, body, record),
    }
}

/// Gives a request to the tenant of the login whose callback it is, or of the rule that its head
/// matches, or else of its listener.
#[inline(never)] // most Gateways have no guests
fn choose_by_head(
    gateway_view: &Rc<Connection>,
    table: &GatewayTable,
    parts: &mut Parts,
    host: &str,
    body: &RequestBody,
    record: &mut RequestRecord,
) -> Result<TenantChoice, Failed> {
    let routed = route(gateway_view, table, parts, host, None);
    if parts.headers.contains_key(UPGRADE) {
        gateway_view.state.upgrade_host.set(Some(host.into()));
    }
    let login = table
        .logins()
        .filter(|logins| logins.has_path(parts.uri.path()))
        .and_then(|logins| {
            let mut path = FilteredPath::default();
            logins.answering(&RequestHead::new(
                parts,
                &mut path,
                gateway_view.peer.ip(),
                None,
            ))
        });
    // Without a rule, the connection keeps its tenant. Otherwise, each missing favicon would give
    // it a second one.
    match (login, &routed) {
        (Some(login), _) => {
            record.connection = gateway_view.view_for_namespace(&login.namespace);
            record.admit().map_err(|cause| (cause, None))?;
        }
        (None, Ok(routed)) => {
            admit_for_rule(gateway_view, routed, body.progress().as_deref(), record)?;
        }
        (None, Err(_)) => {
            set_tenant_of_listener(gateway_view, table, host, record);
            record.admit().map_err(|cause| (cause, None))?;
        }
    }
    Ok(TenantChoice::ByHead {
        view: Rc::clone(&record.connection),
        routed,
    })
}
