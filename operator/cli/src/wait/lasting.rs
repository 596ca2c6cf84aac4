//! Decides whether an object in a cluster stays blocked until a person changes a manifest.

use operator_status::defects;
use operator_status::verdict::is_lasting;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{list, parent_key};
use crate::query::{Id, Query};
use crate::store::Store;

/// False if a controller may still create what it lacks.
///
/// # Errors
/// If its parents cannot be read.
pub(super) async fn stays_blocked(
    client: &Client,
    id: &Id,
    object: &Value,
) -> anyhow::Result<bool> {
    let own = defects(&object["status"]);
    if own.iter().any(is_lasting) {
        return Ok(true);
    }
    let references = list(&object["spec"]["parentRefs"]);
    let parents = references.filter_map(|reference| parent_key(reference, &id.namespace));
    let parents = parents.filter_map(|parent| Id::of_object(&parent));
    let queries: Vec<_> = parents.map(|parent| Query::one(&parent)).collect();
    if !own.is_empty() || queries.is_empty() {
        return Ok(false);
    }
    // Only the status of a parent has the reason why a listener is not served.
    let found = Store::new(client).find(queries).await?;
    let parents = found.objects.values();
    let all: Vec<_> = parents
        .flat_map(|parent| defects(&parent["status"]))
        .collect();
    let has_no_rule = list(&object["spec"]["rules"]).next().is_none();
    Ok(has_no_rule || !all.is_empty() && all.iter().all(is_lasting))
}
