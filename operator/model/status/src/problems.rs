//! The problems that the statuses of a translation would report, before any of them is written.

use std::collections::BTreeMap;

use api::Problem;
use api::{ObjectKey, RouteKey};
use operator_index::Index;
use operator_ingress::Served;
use operator_translate::Translation;
use operator_translate::status::ObjectStatus;
use serde_json::json;

use crate::{Defect, ingress_defects, translated_defects};

/// By each object of a user that has any. Cost: O(objects).
pub fn status_problems(
    index: &Index,
    ingresses: &Served,
    translation: &Translation,
) -> BTreeMap<ObjectKey, Vec<Problem>> {
    let mut problems = BTreeMap::new();
    for (key, status) in translation
        .statuses()
        .filter(|(key, _)| !index.is_derived(key))
    {
        let mut found = Vec::from_iter(
            translated_defects(&json!(status), Some(status))
                .into_iter()
                .map(Defect::into_problem),
        );
        if let (ObjectStatus::Route(status), Some(route)) = (status, RouteKey::of(&key)) {
            let mut served = status.parents.iter().filter(|parent| parent.served);
            found.extend(served.find_map(|parent| translation.degraded(&route, &parent.gateway)));
        }
        problems.insert(key, found);
    }
    for key in index.ingresses(None) {
        let report = ingresses.report(index, key).unwrap_or_default();
        let found = ingress_defects(index, translation, &report, |object| {
            Some(json!(translation.status(object)?))
        });
        problems.insert(
            key.clone(),
            found.into_iter().map(Defect::into_problem).collect(),
        );
    }
    problems.retain(|_, found| !found.is_empty());
    problems
}
