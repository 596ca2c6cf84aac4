//! No request that begins after `Propagated` gets an older version of the route.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Finding;
use crate::edit::Edit;
use crate::history::{Event, History, Outcome, Request, Status};

pub(super) fn check(history: &History) -> Option<Finding> {
    judged(history)
        .into_iter()
        .find_map(|(at, request, promised)| {
            let got = match request.outcome {
                Outcome::Served { version, .. } if version < promised => {
                    format!("version {version}")
                }
                Outcome::NoRoute => "404".to_owned(),
                Outcome::Served { .. }
                | Outcome::Unattributed
                | Outcome::Refused
                | Outcome::Failed(_) => return None,
            };
            let (tenant, route) = (request.tenant, request.route.name());
            let text =
                format!("{tenant}/{route} gave {got} after version {promised} was Propagated");
            Some((at, Some(tenant), text))
        })
}

/// The requests to which the rule applies, each with the newest version that was propagated before.
pub(super) fn judged(history: &History) -> Vec<(Duration, &Request, u64)> {
    let left: BTreeMap<_, _> = history
        .edits()
        .filter_map(|(at, edit)| match edit {
            Edit::Leave(tenant) => Some((tenant, at)),
            _ => None,
        })
        .collect();
    let (mut promised, mut judged) = (BTreeMap::new(), Vec::new());
    for (at, event) in history.events() {
        match event {
            // A later status does not take the promise back.
            Event::Status(
                tenant,
                Status::Route {
                    route,
                    propagated: Some(version),
                    ..
                },
            ) => {
                let newest = promised.entry((*tenant, *route)).or_insert(0);
                *newest = (*version).max(*newest);
            }
            Event::Request(request) => {
                let exists = left
                    .get(&request.tenant)
                    .is_none_or(|left| request.ended < *left);
                if exists && let Some(version) = promised.get(&(request.tenant, request.route)) {
                    judged.push((at, request, *version));
                }
            }
            _ => {}
        }
    }
    judged
}
