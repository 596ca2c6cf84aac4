//! Which changes of a status users should see as Events. [pure]

use api::condition::messages::is_waiting_for_address;
use api::condition::{AnyReason, Reason, types};
use api::kind::StatusShape;
use api::{Kind, ObjectKey, controller_name};
use serde_json::Value;

/// A change of a condition that users should see.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StatusTransition {
    /// Whether the user must act.
    pub(crate) is_warning: bool,
    /// Reason of the condition.
    pub(crate) reason: AnyReason,
    /// Message of the condition, after the listener or parent that has it.
    pub(crate) message: String,
}

/// The transitions between two statuses of an object. Pending conditions are not transitions.
pub(crate) fn transitions(
    object: &ObjectKey,
    before: &Value,
    after: &Value,
) -> Vec<StatusTransition> {
    let Some(kind) = Kind::of(object) else {
        return Vec::new();
    };
    match kind.info().status {
        StatusShape::None | StatusShape::LoadBalancer => Vec::new(),
        StatusShape::Conditions => of_conditions(before, after, ""),
        StatusShape::Listeners => of_listeners(before, after),
        StatusShape::Parents => of_entries(before, after, "parents", "parentRef"),
        StatusShape::Ancestors => of_entries(before, after, "ancestors", "ancestorRef"),
    }
}

/// The Events for the status of an Ingress. The API server does not have the previous conditions, so the recorder drops the repetitions.
pub(crate) fn of_ingress(status: &Value) -> Vec<StatusTransition> {
    let conditions = list(status, "conditions").iter();
    // The edits of a held Ingress have no effect.
    let is_held =
        |one: &Value| one["reason"] == Reason::Pinned || one["reason"] == Reason::Reverted;
    let is_warning = |one: &Value| one["type"] != types::PROPAGATED || is_held(one);
    let reported = conditions.filter(|one| is_warning(one) || one["status"] == "True");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    reported
        .map(|one| StatusTransition {
            is_warning: is_warning(one),
            reason: AnyReason::of(one),
            message: text(&one["message"]),
        })
        .collect()
}

fn of_listeners(before: &Value, after: &Value) -> Vec<StatusTransition> {
    let mut transitions = of_conditions(before, after, "");
    for listener in list(after, "listeners") {
        let mut old = list(before, "listeners").iter();
        let old = old.find(|old| old["name"] == listener["name"]);
        let name = listener["name"].as_str().unwrap_or_default();
        let of_listener = of_conditions(
            old.unwrap_or(&Value::Null),
            listener,
            &format!("listener {name}: "),
        );
        // Success is reported on the Gateway, not on each listener.
        transitions.extend(
            of_listener
                .into_iter()
                .filter(|one| one.is_warning || one.reason == Reason::Recovered),
        );
    }
    let programmed = transitions
        .iter_mut()
        .find(|one| one.reason == Reason::Programmed);
    if let Some(programmed) = programmed {
        programmed.message.push_str(&addresses(after));
    }
    transitions
}

/// Transitions in our entries of `parents` or `ancestors`.
fn of_entries(
    before: &Value,
    after: &Value,
    field: &str,
    reference: &str,
) -> Vec<StatusTransition> {
    let is_ours = |entry: &&Value| entry["controllerName"] == controller_name();
    let entries = list(after, field).iter().filter(is_ours);
    let transitions = entries.flat_map(|entry| {
        let mut old = list(before, field).iter().filter(is_ours);
        let old = old.find(|old| old[reference] == entry[reference]);
        let prefix = format!("{}: ", target(&entry[reference]));
        of_conditions(old.unwrap_or(&Value::Null), entry, &prefix)
    });
    transitions.collect()
}

/// Transitions of conditions, in the order of the status. `prefix` is put before each message.
fn of_conditions(before: &Value, after: &Value, prefix: &str) -> Vec<StatusTransition> {
    let mut transitions = Vec::new();
    for condition in list(after, "conditions") {
        let is_same_type = |other: &&Value| other["type"] == condition["type"];
        let old = list(before, "conditions").iter().find(is_same_type);
        let text = |field: &str| condition[field].as_str().unwrap_or_default();
        let is_same = |field: &str| old.is_some_and(|old| old[field] == condition[field]);
        let is_true = condition["status"] == "True";
        let was_true = old.is_some_and(|old| old["status"] == "True");
        let was_false = old.is_some_and(|old| old["status"] == "False");
        let has_changed = !is_same("status") || !is_same("reason");
        let reason = Reason::of(condition);
        let is_pending = matches!(reason, Some(Reason::Waiting | Reason::Pending))
            || !was_true
                && reason.is_some_and(|reason| is_waiting_for_address(reason, text("message")));
        let (is_transition, is_warning) = match text("type") {
            _ if reason == Some(Reason::Partial) => (has_changed, true),
            // One reason covers many failed writes, and each needs an Event with its message.
            types::PROGRAMMED if prefix.is_empty() && !is_true && !is_same("message") => {
                (!is_pending, true)
            }
            types::ACCEPTED | types::PROGRAMMED => (has_changed && !is_pending, !is_true),
            // Once for each generation.
            types::PROPAGATED => (
                is_true && (!was_true || !is_same("observedGeneration")),
                false,
            ),
            // Success is only reported after a failure.
            types::RESOLVED_REFS
            | types::SUPPORTED_VERSION
            | types::PLACED
            | types::WITHIN_QUOTA
            | types::WITHIN_BUDGET => (has_changed && (!is_true || was_false), !is_true),
            types::PARTIALLY_INVALID | types::POLICY_ANCESTORS_FULL | types::SETTINGS_OMITTED => {
                (has_changed && is_true, true)
            }
            types::DEGRADED => (has_changed, true),
            _ => (false, false),
        };
        if is_transition {
            transitions.push(StatusTransition {
                is_warning,
                reason: AnyReason::of(condition),
                message: format!("{prefix}{}", text("message")),
            });
        }
    }
    // Each Event is a write, and the later success implies this one.
    let is_later = |one: &StatusTransition| !one.is_warning && one.reason != Reason::Accepted;
    if transitions.iter().any(is_later) {
        transitions.retain(|one| one.reason != Reason::Accepted);
    }
    transitions.extend(recovery(before, after, prefix));
    transitions
}

/// The end of a problem whose condition is removed instead of becoming False.
fn recovery(before: &Value, after: &Value, prefix: &str) -> Option<StatusTransition> {
    let is_removed = |type_: &Value| {
        list(after, "conditions")
            .iter()
            .all(|new| new["type"] != *type_)
    };
    // A worse problem can replace the condition.
    if operator_status::defect(after).is_some() {
        return None;
    }
    let ended = list(before, "conditions").iter().find(|old| {
        (old["type"] == types::DEGRADED || old["type"] == types::PARTIALLY_INVALID)
            && is_removed(&old["type"])
    })?;
    Some(StatusTransition {
        is_warning: false,
        reason: Reason::Recovered.into(),
        message: format!(
            "{prefix}the problem {} has ended",
            ended["reason"].as_str()?
        ),
    })
}

fn addresses(status: &Value) -> String {
    let addresses = list(status, "addresses").iter();
    let values: Vec<&str> = addresses.filter_map(|of| of["value"].as_str()).collect();
    match values.as_slice() {
        [] => String::new(),
        values => format!("; address {}", values.join(", ")),
    }
}

/// The target of a parentRef or ancestorRef as text.
fn target(reference: &Value) -> String {
    let text = |field: &str| reference[field].as_str();
    let kind = text("kind").unwrap_or(Kind::Gateway.name());
    let name = text("name").unwrap_or_default();
    let mut target = match text("namespace") {
        Some(namespace) => format!("{kind} {namespace}/{name}"),
        None => format!("{kind} {name}"),
    };
    if let Some(section) = text("sectionName") {
        target.push_str(&format!(" listener {section}"));
    }
    target
}

fn list<'v>(value: &'v Value, field: &str) -> &'v [Value] {
    value[field].as_array().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use api::CONTROLLER_NAME;
    use serde_json::json;

    use super::*;

    fn condition(type_: &str, status: &str, reason: &str, generation: i64) -> Value {
        json!({"type": type_, "status": status, "reason": reason, "message": format!("of {type_}"),
            "observedGeneration": generation})
    }

    /// Transitions as text; warnings start with `!`.
    fn texts(kind: Kind, before: &Value, after: &Value) -> Vec<String> {
        let transitions = transitions(&kind.object("a", "x"), before, after);
        let texts = transitions.into_iter().map(|one| {
            let mark = if one.is_warning { "!" } else { "" };
            format!("{mark}{}: {}", one.reason, one.message)
        });
        texts.collect()
    }

    #[test]
    fn a_gateway_reports_acceptance_addresses_and_failures() {
        // The default of the CRD.
        let new = json!({"conditions": [condition("Accepted", "Unknown", "Pending", 0)]});
        let accepted = json!({"conditions": [
            condition("Accepted", "True", "Accepted", 1),
            condition("ResolvedRefs", "True", "ResolvedRefs", 1),
            condition("Programmed", "False", "Pending", 1),
        ]});
        assert_eq!(
            texts(Kind::Gateway, &new, &accepted),
            ["Accepted: of Accepted"]
        );
        let mut programmed = accepted.clone();
        programmed["conditions"][2] = condition("Programmed", "True", "Programmed", 1);
        programmed["addresses"] = json!([{"type": "IPAddress", "value": "10.0.0.1"}]);
        assert_eq!(
            texts(Kind::Gateway, &accepted, &programmed),
            ["Programmed: of Programmed; address 10.0.0.1"]
        );
        assert!(texts(Kind::Gateway, &programmed, &programmed).is_empty());
        let mut invalid = programmed.clone();
        invalid["conditions"][0] = condition("Accepted", "False", "InvalidParameters", 2);
        invalid["listeners"] = json!([{"name": "http", "conditions": [
            condition("ResolvedRefs", "False", "InvalidCertificateRef", 2),
            condition("Accepted", "True", "Accepted", 2),
        ]}]);
        assert_eq!(
            texts(Kind::Gateway, &programmed, &invalid),
            [
                "!InvalidParameters: of Accepted",
                "!InvalidCertificateRef: listener http: of ResolvedRefs"
            ]
        );
    }

    #[test]
    fn another_failed_write_with_the_same_reason_is_reported() {
        let before = json!({"conditions": [condition("Programmed", "False", "NoResources", 1)]});
        let mut after = before.clone();
        after["conditions"][0]["message"] = json!("exceeded quota");
        assert_eq!(
            texts(Kind::Gateway, &before, &after),
            ["!NoResources: exceeded quota"]
        );
        assert!(texts(Kind::Gateway, &after, &after).is_empty());
    }

    #[test]
    fn missing_endpoints_and_their_return_are_reported() {
        let route = |conditions: Value| json!({"parents": [{"parentRef": {"name": "web"}, "controllerName": CONTROLLER_NAME, "conditions": conditions}]});
        let good = route(json!([]));
        let degraded = route(json!([condition(
            types::DEGRADED,
            "True",
            "NoEndpoints",
            1
        )]));
        assert_eq!(
            texts(Kind::HttpRoute, &good, &degraded),
            ["!NoEndpoints: Gateway web: of shardway.dev/Degraded"]
        );
        assert!(texts(Kind::HttpRoute, &degraded, &degraded).is_empty());
        assert_eq!(
            texts(Kind::HttpRoute, &degraded, &good),
            ["Recovered: Gateway web: the problem NoEndpoints has ended"]
        );
    }

    #[test]
    fn a_pinned_ingress_gets_a_warning_and_a_waiting_one_nothing() {
        let events = |reason: Reason| {
            let status =
                json!({"conditions": [condition(types::PROPAGATED, "False", reason.as_str(), 2)]});
            Vec::from_iter(of_ingress(&status).iter().map(|one| one.is_warning))
        };
        assert_eq!(events(Reason::Pinned), [true]);
        assert!(events(Reason::Waiting).is_empty());
    }

    #[test]
    fn a_worse_problem_is_no_recovery() {
        let degraded =
            json!({"conditions": [condition(types::DEGRADED, "True", "NoEndpoints", 1)]});
        let unresolved =
            json!({"conditions": [condition("ResolvedRefs", "False", "BackendNotFound", 1)]});
        assert_eq!(recovery(&degraded, &unresolved, ""), None);
    }

    #[test]
    fn a_route_reports_only_our_parents_and_each_generation_once() {
        let parent = |controller: &str, conditions: Value| {
            json!({"parentRef": {"name": "web", "sectionName": "http"}, "controllerName": controller,
                "conditions": conditions})
        };
        let conditions = |generation, propagated: &str| {
            let reason = if propagated == "True" {
                "Propagated"
            } else {
                "Waiting"
            };
            json!([
                condition("Accepted", "True", "Accepted", generation),
                condition(types::PROPAGATED, propagated, reason, generation),
            ])
        };
        let route = |conditions: Value| {
            json!({"parents": [
                parent("other.test/c", json!([condition("Accepted", "False", "No", 1)])),
                parent(CONTROLLER_NAME, conditions),
            ]})
        };
        let first = route(conditions(1, "False"));
        assert_eq!(
            texts(Kind::HttpRoute, &json!({}), &first),
            ["Accepted: Gateway web listener http: of Accepted"]
        );
        let second = route(conditions(1, "True"));
        let propagated = "Propagated: Gateway web listener http: of shardway.dev/Propagated";
        assert_eq!(texts(Kind::HttpRoute, &first, &second), [propagated]);
        let third = route(conditions(2, "True"));
        assert_eq!(texts(Kind::HttpRoute, &second, &third), [propagated]);
        let not_accepted = condition("Accepted", "False", "NoMatchingParent", 3);
        assert_eq!(
            texts(Kind::HttpRoute, &second, &route(json!([not_accepted]))),
            ["!NoMatchingParent: Gateway web listener http: of Accepted"]
        );
    }
}
