//! What has become of the writes for each Gateway, and whether its EndpointSlices are stale.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::condition::Reason;

use super::{ClusterState, Lane};
use crate::desired::Desired;
use crate::failures::Failures;
use crate::observed::Problem;
use crate::requests::Failure;
use crate::store::ObjectRef;

/// Time after which slices are stale although no write has failed. A request can hang for a
/// minute, but a terminating shard accepts connections for only 15 s by default.
const OVERDUE_AFTER: Duration = Duration::from_secs(8);

/// The attempts of one term, by Service.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    services: Failures<ObjectRef>,
    slices: Failures<ObjectRef>,
    /// The slices that the last attempt could not create or update.
    unwritten: BTreeMap<ObjectRef, Vec<ObjectRef>>,
    /// Since when the slices may differ from the desired ones.
    due: BTreeMap<ObjectRef, Instant>,
    overdue: BTreeSet<ObjectRef>,
    /// The writes that may have failed for the previous leader, and have no result here yet.
    untried: BTreeSet<(Lane, ObjectRef)>,
    /// Whether this leader has learned for all Gateways whether their slices are stale.
    is_compared: bool,
}

impl Attempts {
    /// Notes that a Gateway was set for the first time in this term.
    pub(super) fn begin(&mut self, service: &ObjectRef) {
        if !self.is_compared {
            let lanes = Lane::ALL.map(|lane| (lane, service.clone()));
            self.untried.extend(lanes);
        }
    }

    pub(super) fn is_untried(&self, lane: Lane, service: &ObjectRef) -> bool {
        self.untried.contains(&(lane, service.clone()))
    }

    pub(super) fn is_compared(&self) -> bool {
        self.is_compared
    }

    pub(super) fn service_problem(&self, service: &ObjectRef) -> Option<&Problem> {
        self.services.problem(service)
    }

    /// Why the slices of a Service are stale.
    pub(super) fn slices_problem(&self, service: &ObjectRef) -> Option<Problem> {
        let cause = match self.slices.problem(service) {
            Some(problem) => problem.message.clone(),
            None if self.overdue.contains(service) => format!(
                "they are not written after {} s; check the API server and its admission webhooks",
                OVERDUE_AFTER.as_secs()
            ),
            None => return None,
        };
        Some(Problem {
            reason: Reason::EndpointsStale,
            message: format!("the EndpointSlices are stale: {cause}"),
        })
    }

    /// The Services with stale slices.
    pub(super) fn stale(&self) -> BTreeSet<&ObjectRef> {
        let failed = self.slices.problems().map(|(service, _)| service);
        failed.chain(&self.overdue).collect()
    }

    /// Whether one slice of a Service with stale slices is the one that cannot be written.
    pub(super) fn is_frozen(&self, service: &ObjectRef, slice: &ObjectRef) -> bool {
        let unwritten = self.unwritten.get(service);
        unwritten.is_none_or(|unwritten| unwritten.contains(slice))
    }

    fn failures(&mut self, lane: Lane) -> &mut Failures<ObjectRef> {
        match lane {
            Lane::Service => &mut self.services,
            Lane::Slices => &mut self.slices,
        }
    }
}

impl ClusterState {
    /// Notes that the slices of a Service may have to be written from now on.
    pub(crate) fn expect_slices(&mut self, service: &ObjectRef, now: Instant) {
        if self.is_listed(service) && !self.attempts.overdue.contains(service) {
            self.attempts.due.entry(service.clone()).or_insert(now);
        }
    }

    /// Notes that the writes of a lane have succeeded, or that it needs none. Returns whether the
    /// observed state can have changed.
    pub(crate) fn set_succeeded(&mut self, lane: Lane, service: &ObjectRef) -> bool {
        let attempts = &mut self.attempts;
        let mut has_changed = attempts.failures(lane).remove(service);
        attempts.untried.remove(&(lane, service.clone()));
        if lane == Lane::Slices {
            attempts.unwritten.remove(service);
            attempts.due.remove(service);
            has_changed |= attempts.overdue.remove(service);
        }
        has_changed
    }

    /// Notes an attempt that has failed. `unwritten` are the slices that it could not apply.
    pub(crate) fn set_failed(
        &mut self,
        lane: Lane,
        service: &ObjectRef,
        failure: &Failure,
        unwritten: Vec<ObjectRef>,
        (began, now): (Instant, Instant),
    ) {
        let attempts = &mut self.attempts;
        let failures = attempts.failures(lane);
        if failures.record(service.clone(), failure, began, now) {
            attempts.untried.remove(&(lane, service.clone()));
        }
        if lane == Lane::Slices {
            attempts.unwritten.insert(service.clone(), unwritten);
        }
    }

    /// Finds the slices that have become stale by time. Returns their Services.
    pub(crate) fn find_overdue(&mut self, now: Instant) -> Vec<ObjectRef> {
        let due = &mut self.attempts.due;
        let late = due.extract_if(.., |_, since| now >= *since + OVERDUE_AFTER);
        let mut late: Vec<ObjectRef> = late.map(|(service, _)| service).collect();
        late.retain(|service| !self.plan(Lane::Slices, service).is_empty());
        for service in &late {
            self.attempts.overdue.insert(service.clone());
            let untried = &mut self.attempts.untried;
            untried.remove(&(Lane::Slices, service.clone()));
        }
        late
    }

    /// Notes when the slices of all Gateways have been compared once in this term. Returns whether
    /// those in the listed namespaces have: the operator may lack the permission for another one.
    pub(super) fn check_compared(&mut self) -> bool {
        if self.attempts.is_compared || !self.is_complete {
            return self.attempts.is_compared;
        }
        let untried = self.attempts.untried.iter();
        let mut untried = untried.filter(|(lane, _)| *lane == Lane::Slices);
        let is_compared = untried.clone().next().is_none();
        let are_listed_compared = !untried.any(|(_, service)| self.is_listed(service));
        self.attempts.is_compared = is_compared;
        are_listed_compared
    }

    /// Number of Gateways with stale slices.
    pub(crate) fn stale_count(&self) -> usize {
        self.attempts.stale().len()
    }

    /// The messages of the failed writes that the status of no served Gateway has.
    pub(super) fn orphaned_failures(&self) -> Vec<String> {
        let Attempts {
            services, slices, ..
        } = &self.attempts;
        let all = services.problems().chain(slices.problems());
        all.filter(|(service, _)| !matches!(self.desired.get(service), Some(Desired::Service(_))))
            .map(|(_, problem)| problem.message.clone())
            .collect()
    }
}
