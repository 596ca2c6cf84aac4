//! What the answers to the dry runs mean for the user. [pure]

use std::collections::{BTreeMap, BTreeSet};

use http::StatusCode;
use serde_json::Value;

use super::CHECK;
use super::writes::{Purpose, Write};
use crate::doctor::Finding;
use crate::objects::text;

/// Who has sent a dry run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Actor {
    Operator,
    User,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Accepted(Actor),
    /// With the message of the API server.
    Refused(Actor, String),
    /// The user may neither send the write nor act as an operator that may.
    NotPermitted,
    /// The answer says nothing about the object.
    NotTried(String),
}

pub(super) struct Attempt<'w> {
    pub(super) write: &'w Write,
    pub(super) outcome: Outcome,
}

impl Outcome {
    pub(super) fn of(actor: Actor, code: StatusCode, answer: &Value) -> Self {
        // A proxy in front of the API server does not answer with a Status.
        let is_status = answer["kind"] == "Status";
        let message = text(&answer["message"]);
        match code.as_u16() {
            200 | 201 => Self::Accepted(actor),
            // A webhook that fails gives 500.
            400 | 403 | 413 | 422 | 500 if is_status => Self::Refused(actor, message),
            _ => Self::NotTried(format!("the API server answers {code}. {message}")),
        }
    }
}

/// Returns a finding for each refusal, and groups the other outcomes. `gaps` were not tried.
pub(super) fn findings(attempts: &[Attempt], gaps: &[String], is_installed: bool) -> Vec<Finding> {
    let mut refusals = Vec::new();
    let mut accepted: BTreeMap<Actor, Vec<&Write>> = BTreeMap::new();
    let mut not_tried: BTreeMap<&str, Vec<&Write>> = BTreeMap::new();
    for Attempt { write, outcome } in attempts {
        let group = match outcome {
            Outcome::Refused(actor, message) => {
                let stops_gateways = *actor == Actor::Operator
                    && match write.purpose {
                        Purpose::Shards | Purpose::Update => true,
                        Purpose::NewGateway => {
                            gaps.is_empty() && is_refused_everywhere(write, attempts)
                        }
                    };
                let who = who(*actor, is_installed);
                let message = format!("{} is refused {who}: {message}", subject(write));
                let fix = fix(write.purpose, is_installed);
                refusals.push(if stops_gateways {
                    CHECK.error(message, fix)
                } else {
                    CHECK.warning(message, fix)
                });
                continue;
            }
            Outcome::Accepted(actor) => accepted.entry(*actor).or_default(),
            Outcome::NotPermitted => not_tried
                .entry("you need to create and patch them, or to impersonate the operator")
                .or_default(),
            Outcome::NotTried(reason) => not_tried.entry(reason).or_default(),
        };
        group.push(write);
    }
    let accepted = accepted.iter().map(|(actor, writes)| {
        let who = who(*actor, is_installed);
        CHECK.ok(format!("accepted {who}: {}", summary(writes)))
    });
    let not_tried = not_tried
        .iter()
        .map(|(reason, writes)| format!("{}: {reason}", summary(writes)))
        .chain(gaps.iter().cloned().collect::<BTreeSet<_>>())
        .map(|what| CHECK.not_tried(&what));
    accepted.chain(refusals).chain(not_tried).collect()
}

/// Whether no Gateway has an object of this kind, and no namespace accepts one. Otherwise, a
/// refusal can be a quota that works as intended.
fn is_refused_everywhere(write: &Write, attempts: &[Attempt]) -> bool {
    let mut of_gateways = attempts
        .iter()
        .filter(|other| other.write.kind == write.kind && other.write.purpose != Purpose::Shards);
    of_gateways.all(|other| {
        other.write.purpose == Purpose::NewGateway && matches!(other.outcome, Outcome::Refused(..))
    })
}

fn who(actor: Actor, is_installed: bool) -> &'static str {
    match actor {
        Actor::Operator => "as the operator",
        Actor::User if is_installed => "as you (admission can treat the operator differently)",
        Actor::User => "as you, with the defaults of the chart",
    }
}

fn subject(write: &Write) -> String {
    let (kind, namespace, name) = (write.kind.name, &write.namespace, &write.name);
    match write.purpose {
        Purpose::Shards => format!("{kind} {namespace}/{name} of the shards"),
        Purpose::NewGateway => format!("the {kind} of a new Gateway in namespace {namespace}"),
        Purpose::Update => format!("an update of {kind} {namespace}/{name}"),
    }
}

fn fix(purpose: Purpose, is_installed: bool) -> String {
    let values = match purpose {
        Purpose::Shards if is_installed => "the values pool.* or kubectl label",
        Purpose::Shards => "the values image.* and pool.*",
        Purpose::NewGateway | Purpose::Update => "the value pool.service",
    };
    format!(
        "raise the quota, repair the webhook, or add an exception to the rule that the message names, or meet it with {values}; see docs/reference/installation.md#admission-and-quotas"
    )
}

/// For example, `Service in a, b; StatefulSet in c`.
fn summary(writes: &[&Write]) -> String {
    let mut namespaces: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for write in writes {
        let of_kind = namespaces.entry(write.kind.name).or_default();
        of_kind.insert(&write.namespace);
    }
    let parts = namespaces.into_iter().map(|(kind, namespaces)| {
        let namespaces: Vec<_> = namespaces.into_iter().collect();
        format!("{kind} in {}", namespaces.join(", "))
    });
    parts.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::writes::SERVICE;
    use super::Actor::{Operator, User};
    use super::Outcome::{Accepted, NotPermitted, NotTried, Refused};
    use super::Purpose::{NewGateway, Shards, Update};
    use super::*;
    use crate::doctor::Level::{self, Error, Skipped, Warning};

    fn levels(outcomes: Vec<(Purpose, Outcome)>, gaps: &[String]) -> Vec<Level> {
        let writes = outcomes.iter().map(|(purpose, _)| Write {
            purpose: *purpose,
            kind: SERVICE,
            namespace: "team".into(),
            name: "web".into(),
            object: None,
        });
        let writes: Vec<_> = writes.collect();
        let attempts = writes.iter().zip(outcomes);
        let attempts = attempts.map(|(write, (_, outcome))| Attempt { write, outcome });
        let found = findings(&attempts.collect::<Vec<_>>(), gaps, true);
        found.iter().map(|finding| finding.level).collect()
    }

    #[test]
    fn only_a_refusal_that_stops_the_operator_is_an_error() {
        let refused = |actor| Refused(actor, "exceeded quota".into());
        let new = || (NewGateway, refused(Operator));
        #[rustfmt::skip] // a table
        let cases = [
            (vec![(Shards, refused(Operator))], vec![Error]),
            (vec![(Update, refused(Operator))], vec![Error]),
            (vec![(Shards, refused(User))], vec![Warning]),
            (vec![(Shards, NotPermitted)], vec![Skipped]),
            (vec![new(), (Shards, Accepted(Operator))], vec![Level::Ok, Error]),
            (vec![new(), (Update, Accepted(Operator))], vec![Level::Ok, Warning]),
            (vec![new(), (NewGateway, Accepted(Operator))], vec![Level::Ok, Warning]),
            (vec![new(), (NewGateway, NotPermitted)], vec![Warning, Skipped]),
        ];
        for (number, (outcomes, expected)) in cases.into_iter().enumerate() {
            assert_eq!(levels(outcomes, &[]), expected, "case {number}");
        }
        assert_eq!(levels(vec![new()], &["unread".into()]), [Warning, Skipped]);
    }

    #[test]
    fn an_overloaded_server_and_a_proxy_refuse_nothing() {
        let status = json!({"kind": "Status", "message": "no"});
        let of = |code: u16, answer| Outcome::of(User, code.try_into().expect("a code"), answer);
        assert_eq!(of(403, &status), Refused(User, "no".into()));
        for (code, answer) in [(429, &status), (504, &status), (403, &Value::Null)] {
            assert!(matches!(of(code, answer), NotTried(_)), "{code}");
        }
    }
}
