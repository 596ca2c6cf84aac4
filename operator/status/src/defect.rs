//! Finds the reason in a status why an object is not served as its manifest says.

use api::condition::{reasons, types};
use serde_json::Value;

/// The message of the first condition that reports a mistake, with the listener that has it. Ignores the entries of other controllers, and
/// conditions that only say that a change is being rolled out.
pub fn defect(status: &Value) -> Option<String> {
    let listeners = list(status, "listeners").filter_map(|listener| {
        let name = listener["name"].as_str().unwrap_or_default();
        Some(format!("listener {name}: {}", of_conditions(listener)?))
    });
    let entries = list(status, "parents").chain(list(status, "ancestors"));
    let entries = entries.filter(|entry| entry["controllerName"] == api::controller_name());
    let others = entries.chain([status]).filter_map(of_conditions);
    listeners.chain(others).next()
}

fn of_conditions(value: &Value) -> Option<String> {
    let found = list(value, "conditions").find(|condition| {
        let is = |field: &str, text: &str| condition[field] == text;
        let must_be_true = [
            types::ACCEPTED,
            types::RESOLVED_REFS,
            types::PROGRAMMED,
            types::PLACED,
        ];
        let is_harmless = is("reason", reasons::PENDING)
            || is("reason", reasons::WAITING)
            || is("reason", reasons::RECONCILING)
            || is("reason", reasons::OVERRIDDEN);
        match is("status", "True") {
            true => is("type", types::PARTIALLY_INVALID) || is("type", types::SETTINGS_OMITTED),
            false => must_be_true.iter().any(|of| is("type", of)) && !is_harmless,
        }
    })?;
    Some(found["message"].as_str().unwrap_or_default().to_owned())
}

fn list<'v>(value: &'v Value, field: &str) -> impl Iterator<Item = &'v Value> {
    value[field].as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_most_specific_mistake_is_found() {
        let condition = |type_: &str, status: &str, message: &str| json!({"type": type_, "status": status, "reason": "R", "message": message});
        let parent = |controller: &str, conditions: &[Value]| json!({"parents": [{"controllerName": controller, "conditions": conditions}]});
        let good = condition("Accepted", "True", "a");
        let missing = condition("ResolvedRefs", "False", "Service a/b does not exist");
        let ours = parent(api::CONTROLLER_NAME, &[good.clone(), missing.clone()]);
        assert_eq!(defect(&ours).as_deref(), Some("Service a/b does not exist"));
        assert_eq!(
            defect(&parent("example.net/other", std::slice::from_ref(&missing))),
            None
        );
        assert_eq!(defect(&parent(api::CONTROLLER_NAME, &[good])), None);
        let partly = condition("PartiallyInvalid", "True", "Fall Back");
        let partly = parent(api::CONTROLLER_NAME, &[partly]);
        assert_eq!(defect(&partly).as_deref(), Some("Fall Back"));
        let gateway = json!({
            "conditions": [condition("Accepted", "False", "see the listeners")],
            "listeners": [{"name": "https", "conditions": [missing]}],
        });
        let expected = "listener https: Service a/b does not exist";
        assert_eq!(defect(&gateway).as_deref(), Some(expected));
        let pending = json!({"type": "Programmed", "status": "False", "reason": "Pending"});
        assert_eq!(defect(&json!({"conditions": [pending]})), None);
    }
}
