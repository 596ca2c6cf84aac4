//! What the status of a route says about the endpoints of its backends.

use api::{BackendKey, ENDPOINTS_ANNOTATION, Kind, RouteKey};
use operator_objects::Unread;
use operator_planner::Planner;

use super::View;

/// Largest number of backends that a condition names.
const NAMES_MAX: usize = 3;

/// The message about backends that exceed a limit, if there are any.
pub(super) fn limited(planner: &Planner, route: &RouteKey) -> Option<String> {
    let names = names(planner.translation().limited_backends(route))?;
    Some(format!(
        "some endpoints get no requests, because the backend or its namespace has too many: {names}"
    ))
}

/// The message about backends without a ready endpoint, if there are any.
pub(super) fn without_endpoints(
    view: View<'_>,
    unread: &Unread,
    route: &RouteKey,
) -> Option<String> {
    let backends = view
        .planner
        .translation()
        .backends_without_endpoints(view.planner.index(), route);
    // Shards keep the last endpoints while the EndpointSlices cannot be read.
    let names =
        names(backends.filter(|key| !unread.has_kind(Kind::EndpointSlice, &key.namespace)))?;
    Some(match view.services {
        Some(_) => format!(
            "no endpoint of {names} is ready; check the selector of the Service and the readiness of its pods"
        ),
        None => format!(
            "no endpoint of {names} is ready; add the annotation {ENDPOINTS_ANNOTATION}: IP:PORT to the Service"
        ),
    })
}

fn names<'a>(backends: impl Iterator<Item = &'a BackendKey>) -> Option<String> {
    let names: Vec<String> = backends.take(NAMES_MAX).map(ToString::to_string).collect();
    (!names.is_empty()).then(|| names.join(", "))
}
