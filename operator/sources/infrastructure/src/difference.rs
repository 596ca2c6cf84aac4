//! Whether an object in the API server differs from the desired one. [pure]

use kube::Resource;
use serde::Serialize;
use serde_json::Value;

use crate::name::hash;

/// Shows the operator that the object must be written again, also when a field must be removed, without `managedFields`.
///
/// - Annotation on: Service and EndpointSlices of a Gateway; the objects that the operator creates for a pool
/// - Set by: Shardway
/// - Value: a hash of the object that was applied last
const APPLIED: &str = "shardway.dev/applied";

/// Adds the annotation with the hash of `object`.
pub(crate) fn set_applied_hash<K: Resource + Serialize>(object: &mut K) {
    if let Some(annotations) = &mut object.meta_mut().annotations {
        annotations.remove(APPLIED);
    }
    // Our objects consist of plain data, which can always be serialized.
    let json = serde_json::to_vec(object).unwrap_or_default();
    let annotations = object.meta_mut().annotations.get_or_insert_default();
    annotations.insert(APPLIED.to_owned(), hash(&json));
}

pub(crate) fn applied_hash<K: Resource>(object: &K) -> Option<&String> {
    object.meta().annotations.as_ref()?.get(APPLIED)
}

/// Whether `desired` must be written over `current`.
///
/// This is the case if the object that was applied last is not `desired`, or if another writer changed one of its fields. Fields
/// that other writers or the API server have added are ignored.
pub(crate) fn differs<K: Resource + Serialize>(current: &K, desired: &K) -> bool {
    if applied_hash(current) != applied_hash(desired) {
        return true;
    }
    // Both consist of plain data, which can always be serialized.
    let (Ok(current), Ok(desired)) = (serde_json::to_value(current), serde_json::to_value(desired))
    else {
        return true;
    };
    !contains(&current, &desired)
}

/// Identifies what `current` has in the fields of `desired`, together with `desired` itself.
///
/// While it equals the fingerprint of the answer to a write, the same write would change nothing.
pub(crate) fn fingerprint<K: Serialize>(current: &K, desired: &K) -> String {
    // Both consist of plain data, which can always be serialized.
    let [current, desired] =
        [current, desired].map(|object| serde_json::to_value(object).unwrap_or_default());
    hash(format!("{desired}{}", select(&current, &desired)).as_bytes())
}

/// The parts of `current` that `desired` has too. All of a list whose length differs.
fn select(current: &Value, desired: &Value) -> Value {
    match (current, desired) {
        (Value::Object(current), Value::Object(desired)) => {
            let fields = desired.iter().filter_map(|(name, desired)| {
                Some((name.clone(), select(current.get(name)?, desired)))
            });
            fields.collect()
        }
        (Value::Array(current), Value::Array(desired)) if current.len() == desired.len() => {
            let items = current.iter().zip(desired);
            items
                .map(|(current, desired)| select(current, desired))
                .collect()
        }
        (current, _) => current.clone(),
    }
}

fn contains(current: &Value, desired: &Value) -> bool {
    match (current, desired) {
        (Value::Object(current), Value::Object(desired)) => desired.iter().all(|(name, value)| {
            current.get(name).is_some_and(|current| {
                match name.as_str() {
                    "ownerReferences" => contains_each(current, value),
                    // The API server changes the notation of quantities. The hash detects our own changes.
                    "resources" => true,
                    // The API server can add a second IP family and a second cluster IP.
                    "ipFamilies" | "clusterIPs" => (current.as_array().zip(value.as_array()))
                        .is_some_and(|(current, desired)| current.starts_with(desired)),
                    _ => contains(current, value),
                }
            })
        }),
        (Value::Array(current), Value::Array(desired)) => {
            current.len() == desired.len()
                && current
                    .iter()
                    .zip(desired)
                    .all(|(current, desired)| contains(current, desired))
        }
        (current, desired) => current == desired,
    }
}

/// Compares without order, because an object can have further owners.
fn contains_each(current: &Value, desired: &Value) -> bool {
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let current = list(current);
    list(desired)
        .iter()
        .all(|desired| current.iter().any(|current| contains(current, desired)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_of_other_writers_are_not_a_difference() {
        let desired = json!({
            "metadata": {"labels": {"a": "1"}, "ownerReferences": [{"uid": "u"}]},
            "spec": {"ports": [{"port": 80}], "ipFamilies": ["IPv4"]},
        });
        let current = json!({
            "metadata": {"labels": {"a": "1", "b": "2"}, "ownerReferences": [{"uid": "t"}, {"uid": "u"}]},
            "spec": {"ports": [{"port": 80, "nodePort": 30001}], "ipFamilies": ["IPv4", "IPv6"], "clusterIP": "10.96.0.1"},
            "status": {},
        });
        assert!(contains(&current, &desired));
        for (path, value) in [
            ("/metadata/labels/a", json!("2")),
            ("/metadata/ownerReferences", json!([{"uid": "t"}])),
            ("/spec/ports/0/port", json!(81)),
            ("/spec/ports", json!([{"port": 80}, {"port": 81}])),
            ("/spec/ports", json!([])),
            ("/spec/ipFamilies", json!(["IPv6", "IPv4"])),
        ] {
            let mut changed = current.clone();
            if let Some(field) = changed.pointer_mut(path) {
                *field = value;
            }
            assert!(!contains(&changed, &desired), "{path}");
        }
    }
}
