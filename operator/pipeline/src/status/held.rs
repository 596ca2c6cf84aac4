//! The statuses of Rollbacks, and of objects whose live version is not served.

use api::condition::{Reason, types};
use api::{GatewayKey, Kind, ObjectKey};
use operator_objects::spec::Ingress;
use operator_objects::version::{Version, referent};
use operator_planner::{HoldRecord, Planner};
use operator_translate::status::{Condition, ConditionStatus, ObjectStatus};
use serde_json::{Value, json};

use super::{StatusProjector, View};

/// `status` describes the served version. Its conditions keep their generation, so that no tool takes the live one for served.
pub(super) fn with_notice(
    planner: &Planner,
    key: &ObjectKey,
    mut status: Option<Value>,
) -> Option<Value> {
    let records = planner.records();
    let Some(HoldRecord {
        newest: live,
        reason,
        cause,
    }) = records
        .hold(key)
        .filter(|_| planner.index().rejected(key).is_none())
    else {
        if let (Some(result), Some(status)) = (records.end_of_hold(key), &mut status) {
            for condition in condition_lists(status)
                .into_iter()
                .flatten()
                .filter(|one| one["type"] == types::PROPAGATED)
            {
                // A new leader keeps the written message, which has the result already.
                let message = condition["message"].as_str().unwrap_or_default();
                if !message.contains(result) {
                    condition["message"] = json!(format!("{message}; {result}"));
                }
            }
        }
        return status;
    };
    let mut status = status
        .or_else(|| empty_status(planner, key, &live))
        .filter(|_| live.exists())?;
    let is_ingress = Kind::of(key) == Some(Kind::Ingress);
    if is_ingress {
        status["version"] = json!(operator_ingress::version(&Ingress::content_of(
            live.object()
        )));
    }
    let mut own = vec![json!(Condition::no(
        types::PROPAGATED,
        reason,
        cause.message.clone(),
        live.generation()
    ))];
    own.extend(cause.is_problem.then(|| {
        json!(Condition::yes(
            types::DEGRADED,
            reason,
            cause.message,
            live.generation()
        ))
    }));
    for conditions in condition_lists(&mut status) {
        conditions.retain(|old| own.iter().all(|new| old["type"] != new["type"]));
        let at = if is_ingress { 0 } else { conditions.len() };
        conditions.splice(at..at, own.iter().cloned());
    }
    Some(status)
}

fn condition_lists(status: &mut Value) -> Vec<&mut Vec<Value>> {
    let scopes = match ["parents", "ancestors"]
        .into_iter()
        .find(|field| status.get(field).is_some())
    {
        Some(field) => status[field].as_array_mut().into_iter().flatten().collect(),
        None => vec![status],
    };
    scopes
        .into_iter()
        .filter_map(|scope| scope["conditions"].as_array_mut())
        .collect()
}

/// For an object of which no version is served. `None` if it belongs to another controller.
fn empty_status(planner: &Planner, key: &ObjectKey, live: &Version) -> Option<Value> {
    let (field, list, name) = match Kind::of(key)? {
        Kind::Ingress => return Some(json!({"conditions": []})),
        Kind::TrafficPolicy | Kind::BackendPolicy => ("targetRefs", "ancestors", "ancestorRef"),
        _ => ("parentRefs", "parents", "parentRef"),
    };
    let is_ours = |reference: &&Value| {
        list == "ancestors"
            || referent(reference, Kind::Gateway, &key.namespace)
                .is_some_and(|parent| planner.translation().status(&parent).is_some())
    };
    let selectors = live.selectors().into_iter();
    let selectors =
        Vec::from_iter(selectors.map(
            |of| json!({"group": of.kind.group(), "kind": of.kind.kind(), "name": of.label()}),
        ));
    let entries = live.spec()[field]
        .as_array()
        .into_iter()
        .flatten()
        .chain(&selectors)
        .filter(is_ours);
    let entries = Vec::from_iter(entries.map(|reference| json!({name: reference, "controllerName": api::controller_name(), "conditions": []})));
    (!entries.is_empty()).then(|| json!({list: entries}))
}

impl StatusProjector {
    pub(super) fn render_rollback(&self, view: View<'_>, key: &ObjectKey) -> Option<Value> {
        let index = view.planner.index();
        let refusal = |reason, message: &str, generation| {
            Some(
                json!({"conditions": [Condition::no(types::ACCEPTED, reason, message.to_owned(), generation)]}),
            )
        };
        if let Some(rejected) = index.rejected(key) {
            return refusal(Reason::Invalid, &rejected.message(), rejected.generation);
        }
        let rollback = index.rollbacks().get(key)?;
        let generation = rollback.meta.generation;
        let record = match view.planner.records().rollback(key) {
            None => {
                return refusal(
                    Reason::Pending,
                    "it is not resolved yet; if this lasts, see `shardway status`",
                    generation,
                );
            }
            Some(record) if record.is_refused => {
                return refusal(record.reason, &record.message, generation);
            }
            Some(record) => record,
        };
        let mut conditions = vec![Condition::yes(
            types::ACCEPTED,
            record.reason,
            record.message,
            generation,
        )];
        conditions.push(match self.unfinished_gateway(key) {
            Some(gateway) => {
                let message = format!("the shards of Gateway {gateway} do not serve it yet");
                self.reconciling
                    .lock()
                    .entry(gateway)
                    .or_default()
                    .insert(key.clone());
                Condition::no(types::PROPAGATED, Reason::Waiting, message, generation)
            }
            None => Condition::yes(
                types::PROPAGATED,
                Reason::Propagated,
                "all live shards serve it",
                generation,
            ),
        });
        if let Some(ended) = record.ended_pin {
            conditions.push(Condition::yes(
                types::DEGRADED,
                Reason::PinEnded,
                ended.to_owned(),
                generation,
            ));
        } else if let Some(problem) = record
            .pinned
            .iter()
            .find_map(|object| self.problem_of_pinned(view, object))
        {
            conditions.push(Condition::yes(
                types::DEGRADED,
                Reason::PinnedVersionInvalid,
                problem,
                generation,
            ));
        } else if let Some(until) = rollback.spec.until.as_ref().filter(|_| record.is_expiring) {
            let message = format!(
                "the newest versions return at {}; correct them before, or change spec.until",
                until.0
            );
            conditions.push(Condition::yes(
                types::DEGRADED,
                Reason::Expiring,
                message,
                generation,
            ));
        }
        Some(json!({"conditions": conditions}))
    }

    /// A deleted object has no status of its own, and its earlier version can need a Service or a grant that is gone.
    fn problem_of_pinned(&self, view: View<'_>, key: &ObjectKey) -> Option<String> {
        let is_fine = |condition: &Condition| {
            (condition.status == ConditionStatus::True)
                != (condition.type_ == types::PARTIALLY_INVALID)
        };
        let status = match view.planner.translation().status(key) {
            // Thousands of routes can be pinned, so JSON is made only for those with a problem.
            Some(ObjectStatus::Route(route))
                if route
                    .parents
                    .iter()
                    .flat_map(|parent| &parent.conditions)
                    .all(is_fine) =>
            {
                return None;
            }
            Some(status) => json!(status),
            None if view.planner.index().ingress(key).is_some() => {
                self.render_ingress(view, key)?
            }
            None => return None,
        };
        let defect = operator_status::defects(&status)
            .into_iter()
            .find(|defect| defect.condition != types::DEGRADED)?;
        Some(format!(
            "the pinned version of {key} has a problem: {}",
            defect.message
        ))
    }

    /// A Gateway that has not served the revision of a Rollback yet.
    fn unfinished_gateway(&self, rollback: &ObjectKey) -> Option<GatewayKey> {
        let waiting = self
            .rollbacks
            .get(rollback)?
            .iter()
            .find(|(gateway, revision)| {
                self.progress
                    .gateway(gateway)
                    .is_some_and(|progress| !progress.serves(*revision))
            });
        waiting.map(|(gateway, _)| gateway.clone())
    }

    /// Notes the Gateways that a committed plan has changed for a Rollback.
    pub(crate) fn rolled_back(
        &mut self,
        planner: &Planner,
        rollback: ObjectKey,
        gateways: Vec<GatewayKey>,
    ) {
        let revisions = gateways.into_iter().filter_map(|gateway| {
            Some((gateway.clone(), self.progress.gateway(&gateway)?.committed))
        });
        self.rollbacks.insert(rollback, revisions.collect());
        self.rollbacks
            .retain(|key, _| planner.index().rollbacks().contains_key(key));
    }
}
