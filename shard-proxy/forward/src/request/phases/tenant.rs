//! Assigns a request to the tenant of a given rule or listener and admits it, on a Gateway with
//! guests. `tenant_choice.rs` makes the first choice, and a later match can change it.
//!
//! Afterwards, `record.connection` is the view of that tenant.

use std::rc::Rc;

use super::route::Routed;
use super::{Failed, enter_rule};
use crate::GatewayTable;
use crate::base::cause::Cause;
use crate::protocol::request_body::Progress;
use crate::request::record::{Admission, RequestRecord};
use crate::state::context::Connection;

/// Admits a request for the tenant of a rule. Call it again if a filter of the listener or the body can have changed the rule.
pub(super) fn admit_for_rule(
    gateway_view: &Rc<Connection>,
    routed: &Routed,
    upload: Option<&Progress>,
    record: &mut RequestRecord,
) -> Result<(), Failed> {
    record.set_view(gateway_view.view_for_namespace(&routed.rule.route.namespace));
    if record.admission == Admission::ForRule {
        return Ok(());
    }
    assign_and_admit(upload, record).map_err(|cause| {
        enter_rule(routed, record);
        (cause, None)
    })
}

/// Takes a request that has ended before its match from a budget, so that invalid requests are not free.
#[cold]
pub(super) fn admit_without_rule(
    gateway_view: &Rc<Connection>,
    record: &mut RequestRecord,
) -> Result<(), Cause> {
    if let Some(name) = &gateway_view.server_name {
        set_tenant_of_listener(
            gateway_view,
            &gateway_view.gateway.table.load(),
            name,
            record,
        );
    }
    record.admit()
}

/// Passes a request to the tenant that owns the listener for `host`, if there is such a listener.
pub(super) fn set_tenant_of_listener(
    gateway_view: &Rc<Connection>,
    table: &GatewayTable,
    host: &str,
    record: &mut RequestRecord,
) {
    if let Some(listener) = table.listener_for(gateway_view.listener_port, host) {
        record.connection = gateway_view.view_for_namespace(table.namespace_of(&listener.key));
    }
}

fn assign_and_admit(upload: Option<&Progress>, record: &mut RequestRecord) -> Result<(), Cause> {
    record
        .connection
        .assign_to_tenant()
        .map_err(|limit| record.refused(limit))?;
    if let Some(upload) = upload {
        upload.set_limits(&record.connection.config, record.connection.streams());
    }
    if record.admission == Admission::Open {
        record.admit()?;
    }
    record.admission = Admission::ForRule;
    Ok(())
}
