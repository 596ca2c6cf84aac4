//! The annotations that decide when a change of an object is served.

use crate::{Kind, ObjectKey};

/// Makes the objects of a tenant with the same value go live in one revision, when all have arrived. Use a new value for each release.
///
/// - Annotation on: routes, Ingress, RouteFilter, TrafficPolicy, BackendPolicy
/// - Set by: user
/// - Value: any text, such as a commit
pub const BATCH_ANNOTATION: &str = "shardway.dev/batch";

/// The number of objects in a batch. Objects of other kinds are not counted, and do not wait.
///
/// - Annotation on: each object with `shardway.dev/batch`
/// - Set by: user
/// - Value: a number from 1
pub const BATCH_SIZE_ANNOTATION: &str = "shardway.dev/batch-size";

/// Exempts the changes of an object from a staged rollout, for example if it must answer 404 or 503.
///
/// - Annotation on: routes, Ingress, RouteFilter, TrafficPolicy
/// - Set by: user
/// - Value: `Direct`
pub const ROLLOUT_ANNOTATION: &str = "shardway.dev/rollout";

/// Whether an earlier version of an object can be served instead of its newest one. The other kinds grant or restrict access, or have
/// endpoints, certificates or ports.
pub fn can_be_held(key: &ObjectKey) -> bool {
    Kind::of(key).is_some_and(|kind| {
        kind.route().is_some()
            || matches!(
                kind,
                Kind::Ingress | Kind::RouteFilter | Kind::TrafficPolicy | Kind::BackendPolicy
            )
    })
}
