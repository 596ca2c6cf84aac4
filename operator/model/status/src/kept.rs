//! Keeps parts of a Gateway's old status while a revision is pending or a Secret has not been read yet.

use api::condition::{Reason, types};
use serde_json::Value;

/// Keeps `Programmed` of a Gateway and its listeners if it was True for the same generation and is now only pending. The pending
/// revision then contains changes of routes, and the statuses of the routes report its progress. Cost: O(conditions).
///
/// Source: gateway-api v1 `GatewayConditionProgrammed`, which is about the generation of the Gateway.
pub(crate) fn keep_programmed(old: &Value, new: &mut Value) {
    keep_programmed_condition(old, new);
    let Some(listeners) = new.get_mut("listeners").and_then(Value::as_array_mut) else {
        return;
    };
    for listener in listeners {
        let before = list(old, "listeners")
            .iter()
            .find(|before| before["name"] == listener["name"]);
        if let Some(before) = before {
            keep_programmed_condition(before, listener);
        }
    }
}

/// Keeps the conditions of listeners whose Secrets have not been read yet, if they are about the same generation: after a restart, such a
/// listener is served as before. The other listeners of the Gateway keep `OverlappingTLSConfig`, which compares the certificates of all
/// listeners. Cost: O(listeners²).
pub(crate) fn keep_unread_listeners(old: &Value, new: &mut Value) {
    let is_unread = |listener: &Value| {
        condition(listener, types::RESOLVED_REFS)
            .is_some_and(|refs| refs["reason"] == Reason::Pending)
    };
    if !list(new, "listeners").iter().any(is_unread) {
        return;
    }
    let generation = |value: &Value| {
        let refs = condition(value, types::RESOLVED_REFS);
        refs.map(|refs| refs["observedGeneration"].clone())
    };
    let mut is_resolved = true;
    let listeners = new.get_mut("listeners").and_then(Value::as_array_mut);
    for listener in listeners.into_iter().flatten() {
        let before = list(old, "listeners").iter().find(|before| {
            before["name"] == listener["name"] && generation(before) == generation(listener)
        });
        if let Some(before) = before {
            if is_unread(listener) {
                listener["conditions"] = before["conditions"].clone();
            } else {
                keep_overlap(before, listener);
            }
        }
        let refs = condition(listener, types::RESOLVED_REFS);
        is_resolved &= refs.is_some_and(|refs| refs["status"] == "True");
    }
    let before = condition(old, types::RESOLVED_REFS).filter(|refs| refs["status"] == "True");
    if let Some(before) = before.filter(|_| is_resolved)
        && let Some(refs) = condition_mut(new, types::RESOLVED_REFS)
    {
        *refs = before.clone();
    }
}

/// Keeps `OverlappingTLSConfig`, or its absence.
fn keep_overlap(old: &Value, new: &mut Value) {
    let Some(conditions) = new.get_mut("conditions").and_then(Value::as_array_mut) else {
        return;
    };
    let is_overlap = |condition: &Value| condition["type"] == types::OVERLAPPING_TLS_CONFIG;
    conditions.retain(|condition| !is_overlap(condition));
    let old = list(old, "conditions");
    // The order stays too, because another one would be a change of the status.
    if let Some(at) = old.iter().position(is_overlap) {
        conditions.insert(at.min(conditions.len()), old[at].clone());
    }
}

fn keep_programmed_condition(old: &Value, new: &mut Value) {
    let old = condition(old, types::PROGRAMMED).filter(|old| old["status"] == "True");
    if let Some(old) = old
        && let Some(new) = condition_mut(new, types::PROGRAMMED)
        && new["reason"] == Reason::Pending
        && new["observedGeneration"] == old["observedGeneration"]
    {
        *new = old.clone();
    }
}

fn condition<'v>(value: &'v Value, type_: &str) -> Option<&'v Value> {
    let mut conditions = list(value, "conditions").iter();
    conditions.find(|condition| condition["type"] == type_)
}

fn condition_mut<'v>(value: &'v mut Value, type_: &str) -> Option<&'v mut Value> {
    let conditions = value.get_mut("conditions")?.as_array_mut()?;
    conditions
        .iter_mut()
        .find(|condition| condition["type"] == type_)
}

fn list<'v>(value: &'v Value, field: &str) -> &'v [Value] {
    value[field].as_array().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn gateway(status: &str, reason: &str, generation: i64) -> Value {
        let conditions = json!([
            {"type": "Accepted", "status": "True", "reason": "Accepted", "observedGeneration": generation},
            {"type": "Programmed", "status": status, "reason": reason, "observedGeneration": generation},
        ]);
        json!({"conditions": conditions, "listeners": [{"name": "http", "conditions": conditions}]})
    }

    #[test]
    fn a_newer_revision_of_the_same_generation_does_not_reset_programmed() {
        let old = gateway("True", "Programmed", 2);
        for (new, expected) in [
            (gateway("False", "Pending", 2), old.clone()),
            (
                gateway("False", "Pending", 3),
                gateway("False", "Pending", 3),
            ),
            (
                gateway("False", "AddressNotUsable", 2),
                gateway("False", "AddressNotUsable", 2),
            ),
        ] {
            let mut status = new;
            keep_programmed(&old, &mut status);
            assert_eq!(status, expected);
        }
        let mut never = gateway("False", "Pending", 2);
        keep_programmed(&gateway("False", "Pending", 2), &mut never);
        assert_eq!(never, gateway("False", "Pending", 2));
    }

    #[test]
    fn listeners_with_unread_secrets_keep_their_conditions_for_the_same_generation() {
        let gateway = |reason: &str, status: &str, generation: i64| {
            let refs = |reason: &str| json!({"type": "ResolvedRefs", "status": status, "reason": reason, "observedGeneration": generation});
            let programmed = json!({"type": "Programmed", "status": status, "reason": reason, "observedGeneration": generation});
            let listener = json!({"name": "https", "conditions": [refs(reason), programmed]});
            json!({"conditions": [refs("ListenersNotResolved")], "listeners": [listener]})
        };
        let old = gateway("ResolvedRefs", "True", 2);
        for (new, is_kept) in [
            (gateway("Pending", "False", 2), true),
            (gateway("Pending", "False", 3), false),
            (gateway("InvalidCertificateRef", "False", 2), false),
        ] {
            let mut status = new.clone();
            keep_unread_listeners(&old, &mut status);
            assert_eq!(status, if is_kept { old.clone() } else { new });
        }
    }

    #[test]
    fn overlaps_stay_until_all_secrets_are_read() {
        let refs = |reason: &str| json!({"type": "ResolvedRefs", "reason": reason, "observedGeneration": 1});
        let overlap = json!({"type": "OverlappingTLSConfig", "message": "overlaps with b"});
        let gateway = |read: Value, unread: Value| json!({"listeners": [{"name": "a", "conditions": read}, {"name": "b", "conditions": unread}]});
        let old = gateway(
            json!([overlap, refs("ResolvedRefs")]),
            json!([refs("ResolvedRefs")]),
        );
        let mut status = gateway(json!([refs("ResolvedRefs")]), json!([refs("Pending")]));
        keep_unread_listeners(&old, &mut status);
        assert_eq!(status, old);

        let new = gateway(json!([refs("ResolvedRefs")]), json!([refs("ResolvedRefs")]));
        let mut status = new.clone();
        keep_unread_listeners(&old, &mut status);
        assert_eq!(status, new);
    }
}
