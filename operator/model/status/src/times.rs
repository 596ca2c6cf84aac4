//! `lastTransitionTime`: it changes only if the status of a condition changes.

use serde_json::{Map, Value};

/// Sets `lastTransitionTime` in every condition of `new`. If the condition had the same status in `old`, it gets the time from there,
/// otherwise `now` (RFC 3339). Cost: O(conditions).
///
/// Source: Kubernetes API conventions, "Typical status properties".
pub fn keep_transition_times(old: Option<&Value>, new: &mut Value, now: &str) {
    match new {
        Value::Object(fields) => {
            for (name, value) in fields {
                let old = old.and_then(|old| old.get(name));
                if name == "conditions" {
                    stamp(old, value, now);
                } else {
                    keep_transition_times(old, value, now);
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                let old = old
                    .and_then(Value::as_array)
                    .and_then(|old| old.iter().find(|old| has_same_identity(old, item)));
                keep_transition_times(old, item, now);
            }
        }
        _ => {}
    }
}

/// Compares what identifies a list item: the name of a listener, or the parentRef and the controller of a parent.
fn has_same_identity(old: &Value, new: &Value) -> bool {
    ["name", "parentRef", "controllerName"]
        .iter()
        .all(|key| old.get(key) == new.get(key))
}

fn stamp(old: Option<&Value>, conditions: &mut Value, now: &str) {
    let Value::Array(conditions) = conditions else {
        return;
    };
    for condition in conditions {
        let Value::Object(condition) = condition else {
            continue;
        };
        let unchanged = old.and_then(|old| transition_time(old, condition));
        let time = unchanged.unwrap_or_else(|| Value::String(now.to_owned()));
        condition.insert("lastTransitionTime".to_owned(), time);
    }
}

fn transition_time(old: &Value, condition: &Map<String, Value>) -> Option<Value> {
    let old = old
        .as_array()?
        .iter()
        .find(|old| old.get("type") == condition.get("type"))?;
    (old.get("status") == condition.get("status"))
        .then(|| old.get("lastTransitionTime").cloned())?
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_time_changes_only_with_the_status() {
        let old = json!({
            "conditions": [{"type": "Accepted", "status": "True", "lastTransitionTime": "old"}],
            "listeners": [
                {"name": "b", "conditions": [{"type": "Programmed", "status": "False", "lastTransitionTime": "old-b"}]},
                {"name": "a", "conditions": [{"type": "Programmed", "status": "True", "lastTransitionTime": "old-a"}]},
            ],
        });
        let mut new = json!({
            "conditions": [{"type": "Accepted", "status": "True"}, {"type": "Programmed", "status": "True"}],
            "listeners": [
                {"name": "a", "conditions": [{"type": "Programmed", "status": "True"}]},
                {"name": "b", "conditions": [{"type": "Programmed", "status": "True"}]},
            ],
        });
        keep_transition_times(Some(&old), &mut new, "now");
        let times: Vec<&str> = [
            "/conditions/0",
            "/conditions/1",
            "/listeners/0/conditions/0",
            "/listeners/1/conditions/0",
        ]
        .iter()
        .filter_map(|at| new.pointer(at)?.get("lastTransitionTime")?.as_str())
        .collect();
        assert_eq!(times, ["old", "now", "old-a", "now"]);
    }
}
