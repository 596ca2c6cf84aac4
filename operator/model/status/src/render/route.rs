//! The status of a route.

use api::condition::messages::Propagation;
use api::condition::{Reason, types};
use operator_translate::status::{Condition, ParentStatus, RouteStatus, condition, is_true};
use serde_json::{Value, json};

use super::ParentFacts;

/// Renders the status of a route. `facts` returns the state for each parent.
pub fn route_status(status: &RouteStatus, facts: impl Fn(&ParentStatus) -> ParentFacts) -> Value {
    let parents = status.parents.iter();
    let parents: Vec<Value> = parents
        .map(|parent| parent_status(parent, facts(parent)))
        .collect();
    json!({"parents": parents})
}

fn parent_status(parent: &ParentStatus, facts: ParentFacts) -> Value {
    let mut status = json!(parent);
    if let Some(limited) = &facts.limited_backends {
        add_note(&mut status, types::RESOLVED_REFS, limited);
    }
    let degraded = degraded(parent, &facts).map(|condition| json!(condition));
    let propagated = json!(propagated(parent, &facts));
    // What an earlier leader has seen stays a fact, although this one has not heard from all shards yet.
    let is_unknown = facts.shards.total() == 0;
    let still_holds = |old: &Value| {
        old["observedGeneration"] == propagated["observedGeneration"]
            && propagated["reason"] != Reason::Invalid
            && (is_complete(old) || old["reason"] == Reason::Partial && is_unknown)
    };
    let inherited = facts.inherited.filter(still_holds);
    if let Some(conditions) = status["conditions"].as_array_mut() {
        conditions.push(inherited.unwrap_or(propagated));
        conditions.extend(degraded);
    }
    status
}

/// `shardway.dev/Degraded`: why clients fail or reach another route, although this one is served.
fn degraded(parent: &ParentStatus, facts: &ParentFacts) -> Option<Condition> {
    let accepted = condition(&parent.conditions, types::ACCEPTED).filter(|_| parent.served)?;
    let (reason, message) = facts.degraded.clone()?;
    Some(Condition::yes(
        types::DEGRADED,
        reason,
        message,
        accepted.observed_generation,
    ))
}

/// Whether a written `Propagated` says that all shards serve the route. Earlier versions also wrote True for "1/2 shards".
fn is_complete(condition: &Value) -> bool {
    let mut numbers = condition["message"]
        .as_str()
        .unwrap_or_default()
        .split(['/', ' ']);
    condition["status"] == "True" && numbers.next() == numbers.next()
}

/// Extends the message of a condition.
fn add_note(status: &mut Value, type_: &str, note: &str) {
    let conditions = status["conditions"].as_array_mut().into_iter().flatten();
    for condition in conditions.filter(|condition| condition["type"] == type_) {
        let message = condition["message"].as_str().unwrap_or_default();
        condition["message"] = json!(format!("{message}; {note}"));
    }
}

/// `shardway.dev/Propagated`: the share of the Gateway's shards that serve the newest generation.
fn propagated(parent: &ParentStatus, facts: &ParentFacts) -> Condition {
    let accepted = condition(&parent.conditions, types::ACCEPTED);
    let generation = accepted.map_or(0, |accepted| accepted.observed_generation);
    // An older generation may be served, but the condition is about the newest one.
    let partially = condition(&parent.conditions, types::PARTIALLY_INVALID);
    if let Some(newest) = partially.filter(|of| of.observed_generation > generation) {
        return Condition::no(
            types::PROPAGATED,
            Reason::Invalid,
            newest.message.clone(),
            newest.observed_generation,
        );
    }
    if !is_true(&parent.conditions, types::ACCEPTED) {
        let message = format!(
            "not accepted: {}",
            accepted.map_or("", |accepted| &accepted.message)
        );
        return Condition::no(types::PROPAGATED, Reason::Invalid, message, generation);
    }
    let Some(revision) = facts.revision.filter(|_| parent.served) else {
        let cause = accepted.map_or("", |accepted| &accepted.message);
        let message = format!("the Gateway serves no rule of this generation: {cause}");
        return Condition::no(types::PROPAGATED, Reason::Invalid, message, generation);
    };
    rollout_condition(revision, facts, generation)
}

/// `shardway.dev/Propagated` of a generation that is committed in `revision`.
pub fn rollout_condition(
    revision: api::Revision,
    facts: &ParentFacts,
    generation: i64,
) -> Condition {
    if !facts.propagated || facts.shards.total() == 0 {
        let message = facts.waiting.clone();
        let message = message.unwrap_or_else(|| format!("revision {revision} is being rolled out"));
        return Condition::no(types::PROPAGATED, Reason::Waiting, message, generation);
    }
    let figures = Propagation {
        serving: facts.shards.serving.len(),
        total: facts.shards.total(),
        revision: revision.0,
        took_ms: None,
    };
    if figures.serving < figures.total {
        let message = format!("{figures}{}", super::missing_note(&facts.shards));
        return Condition::no(types::PROPAGATED, Reason::Partial, message, generation);
    }
    let message = Propagation {
        took_ms: facts.took_ms,
        ..figures
    }
    .to_string();
    Condition::yes(types::PROPAGATED, Reason::Propagated, message, generation)
}
