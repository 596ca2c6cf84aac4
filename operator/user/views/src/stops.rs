//! Routes whose requests have stopped with an edit. No shard sees an error of their clients.

use std::collections::BTreeSet;

use api::{GatewayKey, RouteKey};
use api_admin::{Finding, ProblemCause, Runbook};
use api_snapshot::config::ListenerProtocol;
use operator_slo::Edited;

use crate::attachments;
use crate::inspector::Objects;

/// A warning, because the owner can have moved the clients on purpose.
pub(crate) fn finding(objects: &Objects<'_>, route: &RouteKey) -> Option<Finding> {
    let stop = objects.planner.recent_requests().stop_of(route)?;
    // The status reports a route that is not served.
    let is_served = !attachments::tables(objects, route).is_empty();
    if !is_served && route.object().source_ingress().is_none() {
        return None;
    }
    let (edit, object) = match &stop.edited {
        Edited::Listener => (listener_edit(objects, &stop.gateway, route), None),
        Edited::Route(other) if other == route => ("its rules changed".to_owned(), None),
        Edited::Route(other) => {
            let object = other.object().source();
            let text = format!("{object} changed, which can now get these requests");
            (text, Some((&object).into()))
        }
    };
    let title = "The requests of a route have stopped after a change";
    Some(Finding {
        cause: format!(
            "it had {:.1} requests a second, and has had none since {edit}",
            stop.rate
        ),
        fix: "undo the change if clients still need this route. If they have moved on purpose, this warning ends within 5 minutes".into(),
        object,
        is_warning: true,
        group: ProblemCause::of_tenant(
            format!("stopped {}", route.namespace),
            title,
            Runbook::UndoChange,
        ),
        ..Finding::default()
    })
}

/// It names only the ports of the route itself, because the Gateway can belong to another tenant.
fn listener_edit(objects: &Objects<'_>, table: &GatewayKey, route: &RouteKey) -> String {
    let listeners = attachments::serving_listeners(objects, table, route);
    let specs = (listeners.iter()).filter_map(|key| attachments::listener(objects, table, key));
    let ways: BTreeSet<_> = specs
        .map(|spec| {
            let is_https = spec.protocol == ListenerProtocol::Https;
            format!(
                "{} on port {}",
                if is_https { "HTTPS" } else { "HTTP" },
                spec.port
            )
        })
        .collect();
    let ways: Vec<_> = ways.into_iter().collect();
    if ways.is_empty() {
        return "a listener of its Gateway changed".to_owned();
    }
    format!(
        "a listener of its Gateway changed; clients must now use {}",
        ways.join(" or ")
    )
}
