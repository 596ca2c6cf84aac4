//! The health of one object, from its status, its shards and its traffic. Each view takes it from [`of`].

use api::condition::messages::Propagation;
use api::condition::{Reason, types};
use api::kind::StatusShape;
use api::{GatewayKey, Kind, ObjectKey, RouteKey, Timestamp};
use api_admin::version::VersionRecord;
use api_admin::{Finding, Health, Hold, Rollout, Scope, State};
use operator_index::Index;
use operator_status::defects;
use operator_status::verdict::{Condition, Verdict, own_conditions, verdict};
use operator_translate::status::{ObjectStatus, ParentStatus, is_true};
use serde_json::Value;

use crate::causes::is_cut_off;
use crate::inspector::{Busy, Inspector, Objects};
use crate::outages;

/// The problem of a route that has no status.
pub(crate) fn no_parent() -> api::Problem {
    api::Problem::invalid("none of them is a Gateway that Shardway serves; correct the name and the namespace, or create the Gateway").at("spec.parentRefs")
}
/// The problem of a route that is accepted, and has no entry.
const NO_RULE: &str = "spec.rules: the Gateway serves none; add a rule, or correct the problems of the Gateway's listener";

impl Inspector {
    /// The state of an object; `None` outside the scope, and if it does not exist. With `generation`, it says only whether that one is served.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn health(
        &self,
        scope: &Scope,
        key: ObjectKey,
        generation: Option<i64>,
    ) -> Result<Option<Health>, Busy> {
        if !scope.contains(&key.namespace) {
            return Ok(None);
        }
        self.inspect(move |objects| {
            let held = objects.planner.records().hold(&key);
            let held = held.map(|hold| hold.newest.generation());
            let known = newest_generation(objects.index(), &key).max(held);
            if generation.is_none() {
                return of(objects, &key);
            }
            if known < generation {
                return Some(Health::unread());
            }
            let mut health = of_configuration(objects, &key)?;
            let is_served = matches!(health.state, State::Live | State::Degraded);
            if is_served && health.rollout.is_none() && health.hold.is_none() {
                health.rollout = rollout_of_gateways(objects, &key);
            }
            Some(health)
        })
    }
}

/// `None` if the object does not exist. Its texts name only what each reader of the object may see.
pub(crate) fn of(objects: &Objects<'_>, key: &ObjectKey) -> Option<Health> {
    let mut configured = of_configuration(objects, key)?;
    configured.is_failing = objects.statuses.defects_of(key).iter().any(is_cut_off);
    let findings = outages::findings(objects, &Scope::All.only(&key.namespace), key);
    Some(judge(configured, findings))
}

/// Adds findings to a health. No object with a finding is live.
pub(crate) fn judge(mut health: Health, findings: impl IntoIterator<Item = Finding>) -> Health {
    health.findings.extend(findings);
    health.is_failing |= health.findings.iter().any(|finding| !finding.is_warning);
    if health.state == State::Live && (health.is_failing || !health.findings.is_empty()) {
        health.state = State::Degraded;
    }
    health
}

/// Whether the newest version of an object is served, whatever its clients get.
pub(crate) fn of_configuration(objects: &Objects<'_>, key: &ObjectKey) -> Option<Health> {
    let record = objects.planner.records().of(objects.snapshot, key);
    let health = match objects.index().rejected(key) {
        Some(rejected) => Health::new(State::Failed, rejected.message()),
        None => record
            .as_ref()
            .and_then(of_held)
            .or_else(|| of_served(objects, key))?,
    };
    Some(Health {
        version: record.map(Box::new),
        ..health
    })
}

fn of_served(objects: &Objects<'_>, key: &ObjectKey) -> Option<Health> {
    let (index, kind) = (objects.index(), Kind::of(key)?);
    let generation = newest_generation(index, key)?;
    let route = RouteKey::of(key).and_then(|route| objects.translation().route_status(&route));
    if route.is_some_and(|status| status.parents.is_empty()) {
        return Some(Health::new(State::Failed, no_parent().to_string()));
    }
    // Its status has no failed condition, but no rollout will ever serve it.
    let is_idle =
        |parent: &ParentStatus| !parent.served && is_true(&parent.conditions, types::ACCEPTED);
    if route.is_some_and(|status| status.parents.iter().all(is_idle)) {
        return Some(Health::new(State::Failed, NO_RULE));
    }
    let condition = match kind.info().status {
        StatusShape::Parents | StatusShape::LoadBalancer => types::PROPAGATED,
        StatusShape::Listeners => types::PROGRAMMED,
        StatusShape::Conditions | StatusShape::Ancestors => types::ACCEPTED,
        StatusShape::None => return Some(live()),
    };
    let status = objects.statuses.get(key).unwrap_or_default();
    let now = objects.planner.recent_responses().now();
    Some(of_status(&status, generation, condition, now))
}

/// The index has the served version of a held object, so its status does not describe that version.
fn of_held(record: &VersionRecord) -> Option<Health> {
    let (reason, hold) = record.hold()?;
    let state = match (&hold.rollback, hold.is_problem) {
        (Some(_), _) => State::Degraded,
        (None, true) => State::Failed,
        (None, false) => State::Pending,
    };
    Some(Health {
        hold: Some(Hold {
            reason: reason.to_string(),
            rollback: hold.rollback.clone(),
        }),
        ..Health::new(state, &hold.message)
    })
}

/// The status of a Gateway or a policy has no figures. Just after a save, those of the newest revision of its Gateways are its own.
fn rollout_of_gateways(objects: &Objects<'_>, key: &ObjectKey) -> Option<Rollout> {
    let gateways = match objects.translation().status(key)? {
        ObjectStatus::Gateway(_) => vec![GatewayKey::new(&key.namespace, &key.name)],
        ObjectStatus::Policy(status) => {
            Vec::from_iter(status.ancestors.iter().filter_map(|of| of.gateway.clone()))
        }
        _ => Vec::new(),
    };
    let propagated = gateways.iter().filter_map(objects.propagated);
    let known = propagated.filter(|(_, shards, _)| shards.total() > 0);
    furthest_behind(known.map(|(revision, shards, took)| Rollout {
        serving: shards.serving.len(),
        total: shards.total(),
        revision: revision.0,
        took_ms: took.as_millis().try_into().ok(),
    }))
}

/// Of several that are equally far, the slowest.
fn furthest_behind(rollouts: impl Iterator<Item = Rollout>) -> Option<Rollout> {
    rollouts.max_by_key(|of| (of.total.saturating_sub(of.serving), of.took_ms))
}

fn newest_generation(index: &Index, key: &ObjectKey) -> Option<i64> {
    if let Some(rejected) = index.rejected(key) {
        return Some(rejected.generation);
    }
    // Lists need the first two for each row, without a copy.
    match (RouteKey::of(key), Kind::of(key)?) {
        (Some(route), _) => Some(index.route(&route)?.meta.generation),
        (_, Kind::Gateway) => {
            let gateway = index.gateway(&GatewayKey::new(&key.namespace, &key.name))?;
            Some(gateway.meta.generation)
        }
        (_, Kind::Ingress) => Some(index.ingress(key)?.meta.generation),
        _ => Some(index.copy_of(key)?.meta().generation),
    }
}

fn live() -> Health {
    Health {
        messages: Vec::new(),
        ..Health::new(State::Live, "")
    }
}

fn of_status(status: &Value, generation: i64, condition: &str, now: Timestamp) -> Health {
    let goal = Condition {
        condition,
        is_strict: false,
    };
    let current = own_conditions(status).filter(|of| of["observedGeneration"] == generation);
    let current = Vec::from_iter(current);
    let message = |of: &Value| of["message"].as_str().unwrap_or_default().to_owned();
    let with_reason = |reason: Reason| {
        current
            .iter()
            .find(|of| of["reason"] == reason)
            .map(|of| message(of))
    };
    let defects = defects(status);
    if let [only] = &defects[..]
        && only.is_expected_at(now)
    {
        return Health::new(State::Pending, &only.message);
    }
    let mut problems: Vec<_> = defects.into_iter().map(|defect| defect.message).collect();
    let is_waiting = [Reason::Waiting, Reason::Pending, Reason::Partial]
        .into_iter()
        .any(|reason| with_reason(reason).is_some());
    let state = match (
        verdict(status, &generation.into(), goal),
        with_reason(Reason::Reconciling),
    ) {
        // The condition Programmed of a policy.
        (Verdict::Met(..), Some(reason)) => return Health::new(State::Pending, reason),
        (Verdict::Met(..), None) => {
            problems.extend(with_reason(Reason::Overridden));
            if problems.is_empty() {
                State::Live
            } else {
                State::Degraded
            }
        }
        // A mistake that does not prevent the rollout can be shown once the rollout has ended.
        (Verdict::Pending(reason), _)
            if is_waiting || problems.is_empty() || current.is_empty() =>
        {
            problems = vec![reason];
            State::Pending
        }
        (Verdict::Pending(_) | Verdict::Blocked(_) | Verdict::Refused(_), _) => State::Failed,
    };
    let propagated = current.iter().filter(|of| of["type"] == types::PROPAGATED);
    Health {
        state,
        messages: problems,
        rollout: furthest_behind(propagated.filter_map(|of| rollout(&message(of)))),
        ..live()
    }
}

fn rollout(message: &str) -> Option<Rollout> {
    let Propagation {
        serving,
        total,
        revision,
        took_ms,
    } = Propagation::read(message)?;
    Some(Rollout {
        serving,
        total,
        revision,
        took_ms,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each condition is `TYPE|STATUS|REASON|MESSAGE`, of generation 2.
    fn route(generation: i64, conditions: &[&str]) -> Health {
        let conditions = conditions.iter().map(|line| {
            let parts = Vec::from_iter(line.split('|'));
            let type_ = if parts[0] == "P" { types::PROPAGATED } else { parts[0] };
            json!({"type": type_, "status": parts[1], "reason": parts[2], "message": parts[3], "observedGeneration": 2})
        });
        let parent = json!({"controllerName": api::CONTROLLER_NAME, "conditions": Vec::from_iter(conditions)});
        let status = json!({"parents": [parent]});
        of_status(&status, generation, types::PROPAGATED, Timestamp(0))
    }

    #[test]
    fn a_new_gateway_without_an_address_is_pending_at_first() {
        let status = json!({"conditions": [{
            "type": "Programmed", "status": "False", "reason": "AddressNotAssigned",
            "message": "no address yet", "observedGeneration": 1,
            "lastTransitionTime": "1970-01-01T00:00:00Z",
        }]});
        let state = |second| of_status(&status, 1, types::PROGRAMMED, Timestamp(second)).state;
        assert_eq!([state(179), state(180)], [State::Pending, State::Failed]);
    }

    #[test]
    fn no_object_with_a_finding_is_live() {
        let finding = |is_warning| Finding {
            is_warning,
            ..Finding::default()
        };
        for (state, findings, expected) in [
            (State::Live, vec![], (State::Live, false)),
            (State::Live, vec![finding(true)], (State::Degraded, false)),
            (
                State::Live,
                vec![finding(true), finding(false)],
                (State::Degraded, true),
            ),
            (State::Pending, vec![finding(false)], (State::Pending, true)),
            (State::Failed, vec![finding(true)], (State::Failed, false)),
        ] {
            let health = judge(Health::new(state, ""), findings);
            assert_eq!((health.state, health.is_failing), expected);
        }
    }

    #[test]
    fn only_a_version_on_all_shards_is_live() {
        const SERVED: &str = "P|True|Propagated|3/3 shards, revision 8, 14 ms";
        const MISSING: &str = "ResolvedRefs|False|BackendNotFound|no Service";
        const PARTIAL: &str =
            "P|False|Partial|2/3 shards, revision 8; shard-1 has not acknowledged it";
        let refused = [
            "Accepted|False|NotAllowedByListeners|no listener",
            "P|False|Invalid|not accepted",
        ];
        for (generation, conditions, state, message, shards) in [
            (2, &[SERVED][..], State::Live, "", Some((3, 3, Some(14)))),
            (3, &[SERVED], State::Pending, "generation 2", None),
            (3, &refused, State::Pending, "generation 2", None),
            (
                2,
                &[SERVED, MISSING],
                State::Degraded,
                "no Service",
                Some((3, 3, Some(14))),
            ),
            (2, &[PARTIAL], State::Pending, "shard-1", Some((2, 3, None))),
            (
                2,
                &["P|False|Waiting|rolled out", MISSING],
                State::Pending,
                "rolled out",
                None,
            ),
            (2, &refused, State::Failed, "no listener", None),
        ] {
            let health = route(generation, conditions);
            let rollout = health
                .rollout
                .as_ref()
                .map(|of| (of.serving, of.total, of.took_ms));
            assert_eq!((health.state, rollout), (state, shards), "{conditions:?}");
            assert!(health.messages.concat().contains(message), "{health:?}");
        }
    }
}
