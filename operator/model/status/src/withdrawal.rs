//! The last status of a Gateway or ListenerSet that this controller no longer serves. [pure]
//!
//! It has the conditions of a new object. They keep the generation of our last status, so the writer
//! can tell whether another controller has reported a later one.

use api::condition::{Reason, types};
use serde_json::{Value, json};

/// Returns the status that takes back `last`; `None` if that reports no generation.
pub fn withdrawal(last: &Value, message: &str, now: &str) -> Option<Value> {
    let generation = accepted_generation(last)?;
    let conditions = [types::ACCEPTED, types::PROGRAMMED].map(|type_| {
        json!({
            "type": type_, "status": "Unknown", "reason": Reason::Pending, "message": message,
            "observedGeneration": generation, "lastTransitionTime": now,
        })
    });
    let mut status = json!({"conditions": conditions});
    for field in ["addresses", "listeners", "attachedListenerSets"] {
        if last.get(field).is_some() {
            // In a merge patch, this removes the field.
            status[field] = Value::Null;
        }
    }
    Some(status)
}

/// Whether a status is a [`withdrawal`]. No other status of ours leaves `Accepted` unknown.
pub fn is_withdrawal(status: &Value) -> bool {
    accepted(status).is_some_and(|condition| condition["status"] == "Unknown")
}

/// The generation that `Accepted` reports.
pub fn accepted_generation(status: &Value) -> Option<i64> {
    accepted(status)?["observedGeneration"].as_i64()
}

fn accepted(status: &Value) -> Option<&Value> {
    let mut conditions = status["conditions"].as_array()?.iter();
    conditions.find(|condition| condition["type"] == types::ACCEPTED)
}
