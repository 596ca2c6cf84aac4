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
    /// Since when this leader knows that the slices are stale.
    stale_since: BTreeMap<ObjectRef, Instant>,
    /// The Services whose slices have been stale for longer than the pool waits.
    abandoned: BTreeSet<ObjectRef>,
    /// The writes that may have failed for the previous leader, and have no result here yet.
    untried: BTreeSet<(Lane, ObjectRef)>,
    /// Whether this leader has learned for all Gateways whether their slices are stale.
    has_tried_all_slices: bool,
}

impl Attempts {
    /// Notes that a Gateway was set for the first time in this term.
    pub(super) fn mark_untried(&mut self, service: &ObjectRef) {
        if !self.has_tried_all_slices {
            let lanes = Lane::ALL.map(|lane| (lane, service.clone()));
            self.untried.extend(lanes);
        }
    }

    pub(super) fn is_untried(&self, lane: Lane, service: &ObjectRef) -> bool {
        self.untried.contains(&(lane, service.clone()))
    }

    fn untried_slices(&self) -> impl Iterator<Item = &ObjectRef> {
        let untried = self.untried.iter();
        untried.filter_map(|(lane, service)| (*lane == Lane::Slices).then_some(service))
    }

    pub(super) fn has_tried_all_slices(&self) -> bool {
        self.has_tried_all_slices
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

    /// Whether the pool no longer waits for the stale slices of a Service.
    pub(super) fn is_abandoned(&self, service: &ObjectRef) -> bool {
        self.abandoned.contains(service)
    }

    /// Whether one slice of a Service with stale slices is the one that cannot be written.
    pub(super) fn is_unwritten(&self, service: &ObjectRef, slice: &ObjectRef) -> bool {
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
    pub(crate) fn start_overdue_timer(&mut self, service: &ObjectRef, now: Instant) {
        if self.is_listed(service) && !self.attempts.overdue.contains(service) {
            self.attempts.due.entry(service.clone()).or_insert(now);
        }
    }

    /// Notes that the writes of a lane have succeeded, or that it needs none. Returns whether the
    /// observed state can have changed.
    pub(crate) fn clear_failure(&mut self, lane: Lane, service: &ObjectRef) -> bool {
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
        began: Instant,
        now: Instant,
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
    pub(crate) fn mark_overdue(&mut self, now: Instant) -> Vec<ObjectRef> {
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

    /// Ends the pool's wait for the slices that have been stale for too long.
    pub(crate) fn abandon_stale_slices(&mut self, now: Instant) {
        let attempts = &mut self.attempts;
        let stale = attempts.stale().into_iter().map(|service| {
            let since = attempts.stale_since.get(service).copied();
            (service.clone(), since.unwrap_or(now))
        });
        attempts.stale_since = stale.collect();
        let too_long = attempts.stale_since.iter().filter(|(service, since)| {
            let Some(Desired::Service(desired)) = self.desired.get(service) else {
                return false;
            };
            desired.stale_wait.is_some_and(|wait| now >= **since + wait)
        });
        attempts.abandoned = too_long.map(|(service, _)| service.clone()).collect();
    }

    /// Ends the takeover when this leader has tried the slices of all Gateways.
    pub(super) fn update_takeover(&mut self) {
        if self.is_complete && self.attempts.untried_slices().next().is_none() {
            self.attempts.has_tried_all_slices = true;
        }
    }

    /// Whether this leader has tried the slices in the listed namespaces. The operator may lack the
    /// permission for another one.
    pub(super) fn has_tried_listed_slices(&self) -> bool {
        let mut untried = self.attempts.untried_slices();
        self.attempts.has_tried_all_slices
            || self.is_complete && !untried.any(|service| self.is_listed(service))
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
