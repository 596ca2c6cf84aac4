//! No request passes a restriction, from its status `Programmed` until a user deletes it.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Finding;
use crate::edit::{Edit, Route, Tenant};
use crate::history::{Event, History, Outcome, Request, Status};

pub(super) fn check(history: &History) -> Option<Finding> {
    let mut judged = judged(history).into_iter();
    let (at, request) = judged.find(|(_, request)| match request.outcome {
        Outcome::Served { .. } | Outcome::Unattributed => true,
        Outcome::Refused | Outcome::NoRoute | Outcome::Failed(_) => false,
    })?;
    let tenant = request.tenant;
    let text = format!("a request passed the restriction of {tenant} after it was Programmed");
    Some((at, Some(tenant), text))
}

/// The requests that a restriction covers from their beginning to their end.
pub(super) fn judged(history: &History) -> Vec<(Duration, &Request)> {
    let lifts: Vec<(Duration, Tenant)> = history
        .edits()
        .filter_map(|(at, edit)| Some((at, lifted_by(edit)?)))
        .collect();
    let (mut restricted, mut judged) = (BTreeSet::new(), Vec::new());
    for (at, event) in history.events() {
        match event {
            // Each version of the policy refuses the clients, so a change does not end the promise.
            Event::Status(
                tenant,
                Status::Restriction {
                    is_programmed: true,
                },
            ) => {
                restricted.insert(*tenant);
            }
            Event::Edit(edit) => restricted.retain(|tenant| lifted_by(*edit) != Some(*tenant)),
            Event::Request(request) if request.route == Route::Admin => {
                let meets_lift = lifts.iter().any(|(lifted, tenant)| {
                    *tenant == request.tenant && (at..=request.ended).contains(lifted)
                });
                if restricted.contains(&request.tenant) && !meets_lift {
                    judged.push((at, request));
                }
            }
            _ => {}
        }
    }
    judged
}

fn lifted_by(edit: Edit) -> Option<Tenant> {
    match edit {
        Edit::Lift(tenant) | Edit::Leave(tenant) => Some(tenant),
        Edit::Join(_)
        | Edit::JoinFront(_)
        | Edit::Sharded(_)
        | Edit::Version(..)
        | Edit::Restrict(_)
        | Edit::Move(..)
        | Edit::Scale(_)
        | Edit::Drain(_)
        | Edit::Rebalance => None,
    }
}
