//! Finds the reason in a status why an object is not served as its manifest says.

use std::collections::BTreeSet;

use api::condition::messages::is_waiting_for_address;
use api::condition::{AnyReason, Reason, types};
use api::{Problem, Timestamp};
use operator_objects::decode::timestamp;
use operator_translate::status::ObjectStatus;
use serde_json::Value;

/// Conditions that report a mistake if they are True.
const MUST_NOT_BE_TRUE: [&str; 4] = [
    types::PARTIALLY_INVALID,
    types::SETTINGS_OMITTED,
    types::HTTP3_OMITTED,
    types::DEGRADED,
];

/// Reasons of `Programmed` that never follow from another condition.
const WRITE_FAILURES: [Reason; 2] = [Reason::EndpointsStale, Reason::WriteFailed];

/// The time in which a new Gateway should get its address. Cloud load balancers need minutes.
const ADDRESS_SECS_MAX: i64 = 180;
/// The time in which the operator should have read the Secret of a listener.
const SECRET_SECS_MAX: i64 = 15;

/// A condition that reports a mistake.
#[derive(Debug, Clone, Eq)]
pub struct Defect {
    /// Type of the condition.
    pub condition: String,
    /// Its reason.
    pub reason: AnyReason,
    /// Its message, with the listener that has it.
    pub message: String,
    /// The name of that listener.
    pub listener: Option<String>,
    /// What it reports. Only [`translated_defects`] knows their parts; a written status has one text.
    pub problems: Vec<Problem>,
    /// Set if a correct object passes through this state, and should have left it by that time.
    pub expected_until: Option<Timestamp>,
}

/// Equal if a status shows them equally.
impl PartialEq for Defect {
    fn eq(&self, other: &Self) -> bool {
        (&self.condition, &self.reason, &self.message)
            == (&other.condition, &other.reason, &other.message)
    }
}

impl Defect {
    /// Creates the defect of a whole object, without the parts of its problems.
    pub fn new(condition: &str, reason: Reason, message: String) -> Self {
        Self {
            condition: condition.into(),
            reason: reason.into(),
            message,
            listener: None,
            problems: Vec::new(),
            expected_until: None,
        }
    }

    /// Whether it is a normal step on the way to being served, and so no problem yet.
    pub fn is_expected_at(&self, now: Timestamp) -> bool {
        self.expected_until.is_some_and(|until| now < until)
    }

    /// Whether a listener only lacks its certificates. That is normal until cert-manager has issued them.
    pub fn waits_for_certificate(&self) -> bool {
        self.problems.iter().any(|problem| {
            problem.reason == Reason::InvalidCertificateRef && problem.referent.is_some()
        })
    }

    /// Its message as one problem, with the field and the referent of its first problem.
    pub fn into_problem(self) -> Problem {
        let first = self.problems.into_iter().next().unwrap_or_default();
        // The message of a listener or of a dropped rule begins with other words than the field.
        let field = Problem::default().at(first.field.outer());
        match self.message.strip_prefix(&field.to_string()) {
            Some(text) => Problem {
                text: text.into(),
                field: field.field,
                ..first
            },
            None => Problem {
                text: self.message,
                field: api::FieldPath::default(),
                ..first
            },
        }
    }

    /// The condition from which [`defects`] would read it.
    pub fn to_condition(&self, generation: i64) -> Value {
        let status = if MUST_NOT_BE_TRUE.contains(&self.condition.as_str()) {
            "True"
        } else {
            "False"
        };
        serde_json::json!({"type": self.condition, "status": status, "reason": self.reason.as_str(), "message": self.message, "observedGeneration": generation})
    }
}

/// The message while no shard of an object reports. It names no shard, so that it stays the same.
pub(crate) const CUT_OFF: &str = "none of its shards has contact with the operator, so all its \
    requests can fail; see `shardway placement`";

/// Creates the defect of an object whose shards all do not report.
pub fn cut_off_defect() -> Defect {
    Defect::new(types::DEGRADED, Reason::Partial, CUT_OFF.to_owned())
}

/// The message of the first of the [`defects`].
pub fn defect(status: &Value) -> Option<String> {
    defects(status).into_iter().next().map(|of| of.message)
}

/// The conditions that report a mistake, the most specific first, each message once. Ignores the entries of other controllers, and
/// conditions that only say that a change is being rolled out or that follow from others.
pub fn defects(status: &Value) -> Vec<Defect> {
    let listeners = list(status, "listeners").map(|listener| {
        (
            Some(listener["name"].as_str().unwrap_or_default()),
            listener,
        )
    });
    let entries = list(status, "parents").chain(list(status, "ancestors"));
    let entries = entries.filter(|entry| entry["controllerName"] == api::controller_name());
    let others = entries.chain([status]).map(|scope| (None, scope));
    let mut found: Vec<Defect> = Vec::new();
    for (listener, scope) in listeners.chain(others) {
        let prefix = listener
            .map(|name| format!("listener {name}: "))
            .unwrap_or_default();
        for (position, condition) in mistakes(scope).enumerate() {
            let text = |field: &str| condition[field].as_str().unwrap_or_default().to_owned();
            let (reason, message) = (
                AnyReason::of(condition),
                format!("{prefix}{}", text("message")),
            );
            let is_summary =
                reason.is_in(&[Reason::ListenersNotValid, Reason::ListenersNotResolved]);
            let follows = is_summary && !found.is_empty()
                || condition["type"] == types::PROGRAMMED
                    && !reason.is_in(&WRITE_FAILURES)
                    && (position > 0 || prefix.is_empty() && !found.is_empty());
            if !follows && found.iter().all(|other| other.message != message) {
                found.push(Defect {
                    condition: text("type"),
                    reason,
                    message,
                    listener: listener.map(str::to_owned),
                    // `Invalid` is a placeholder, because a written status can have a reason that
                    // this version does not know. Readers use the `reason` of the defect.
                    problems: vec![Problem::invalid(text("message"))],
                    expected_until: expected_until(status, condition),
                });
            }
        }
    }
    found
}

/// The end of the time in which a Gateway can wait for its address or for a Secret.
fn expected_until(status: &Value, condition: &Value) -> Option<Timestamp> {
    let since = |condition: &Value| timestamp(condition["lastTransitionTime"].as_str()?);
    let reason = Reason::of(condition)?;
    if is_waiting_for_address(reason, condition["message"].as_str()?) {
        // A Gateway that has lost its address has older conditions.
        let created = list(status, "conditions").filter_map(since).min()?;
        return Some(Timestamp(created.0 + ADDRESS_SECS_MAX));
    }
    let mut of_listeners = list(status, "listeners").flat_map(|own| list(own, "conditions"));
    let has_unread_secret = reason == Reason::ListenersNotResolved
        && of_listeners
            .any(|own| own["type"] == types::RESOLVED_REFS && own["reason"] == Reason::Pending);
    let began = since(condition).filter(|_| has_unread_secret)?;
    Some(Timestamp(began.0 + SECRET_SECS_MAX))
}

/// As [`defects`], with the parts of their problems. `written` is the `translated` status, possibly with further conditions.
pub fn translated_defects(written: &Value, translated: Option<ObjectStatus<'_>>) -> Vec<Defect> {
    let (mut found, conditions) = (
        defects(written),
        translated.map(ObjectStatus::conditions).unwrap_or_default(),
    );
    for defect in &mut found {
        let source = conditions.iter().find(|one| {
            one.type_ == defect.condition
                && one.message == defect.problems[0].text
                && !one.problems().is_empty()
        });
        if let Some(source) = source {
            defect.problems = source.problems().to_vec();
        }
    }
    found
}

/// The messages about restrictions that one policy takes from another. That can be intended, so they are not defects.
pub fn replaced_restrictions(status: &Value) -> Vec<String> {
    let owners = list(status, "ancestors").chain([status]);
    let conditions = owners.flat_map(|owner| list(owner, "conditions"));
    let replaced = conditions.filter(|condition| condition["type"] == types::RESTRICTION_REPLACED);
    let messages =
        BTreeSet::from_iter(replaced.filter_map(|condition| condition["message"].as_str()));
    messages.into_iter().map(str::to_owned).collect()
}

fn mistakes(value: &Value) -> impl Iterator<Item = &Value> {
    list(value, "conditions").filter(|condition| {
        let is = |field: &str, text: &str| condition[field] == text;
        let must_be_true = [
            types::ACCEPTED,
            types::RESOLVED_REFS,
            types::PROGRAMMED,
            types::PLACED,
        ];
        let reason = Reason::of(condition);
        let is_harmless = matches!(
            reason,
            Some(Reason::Pending | Reason::Waiting | Reason::Reconciling | Reason::Overridden)
        );
        match is("status", "True") {
            // A CDN in front of the Gateway can expect another name.
            true if reason == Some(Reason::CertificateNameMismatch) => false,
            true => MUST_NOT_BE_TRUE.iter().any(|of| is("type", of)),
            false => must_be_true.iter().any(|of| is("type", of)) && !is_harmless,
        }
    })
}

pub(crate) fn list<'v>(value: &'v Value, field: &str) -> impl Iterator<Item = &'v Value> {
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

    #[test]
    fn only_a_new_gateway_may_wait_for_its_address_or_its_secret() {
        let condition = |type_: &str, reason: &str, message: &str, minute: u32| {
            let status = if type_ == reason { "True" } else { "False" };
            let time = format!("1970-01-01T00:{minute:02}:00Z");
            json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": time})
        };
        let until = |conditions: &[Value], of_listener: &[Value]| {
            let listener = json!({"name": "https", "conditions": of_listener});
            let found = defects(&json!({"conditions": conditions, "listeners": [listener]}));
            assert_eq!(found.len(), 1, "{found:?}");
            found[0].expected_until.map(|until| until.0)
        };
        let accepted = |minute| condition("Accepted", "Accepted", "", minute);
        let no_address = |message| condition("Programmed", "AddressNotAssigned", message, 10);
        let waiting = no_address("no address yet");
        assert_eq!(until(&[accepted(10), waiting.clone()], &[]), Some(780));
        assert_eq!(until(&[accepted(0), waiting], &[]), Some(180));
        assert_eq!(until(&[no_address("the name is taken")], &[]), None);

        let summary = [condition("ResolvedRefs", "ListenersNotResolved", "", 10)];
        let refs = |reason| condition("ResolvedRefs", reason, reason, 10);
        assert_eq!(until(&summary, &[refs("Pending")]), Some(615));
        assert_eq!(until(&summary, &[refs("InvalidCertificateRef")]), None);
    }
}
