//! No request reaches the route or the backend of another tenant.

use super::Finding;
use crate::history::{History, Outcome};

pub(super) fn check(history: &History) -> Option<Finding> {
    history.requests().find_map(|(at, request)| {
        let tenant = request.tenant;
        match request.outcome {
            Outcome::Served { owner, backend, .. } if [owner, backend] != [tenant; 2] => {
                let text = format!(
                    "a request for {tenant} reached the route of {owner} and the backend of {backend}"
                );
                Some((at, Some(tenant), text))
            }
            Outcome::Unattributed => {
                let text = format!("a request for {tenant} got 200 from an unknown route or backend");
                Some((at, Some(tenant), text))
            }
            Outcome::Served { .. } | Outcome::Refused | Outcome::NoRoute | Outcome::Failed(_) => None,
        }
    })
}
