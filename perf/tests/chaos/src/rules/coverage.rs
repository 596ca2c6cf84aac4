//! A run has checked enough: without traffic, faults or statuses, no other rule could fail.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use super::{Finding, freshness, restrictions};
use crate::history::{Event, History, Outcome, Request};

/// What the rules have judged from the first fault on.
#[derive(Debug)]
pub(crate) struct Coverage {
    faults: usize,
    /// Responses during the faults whose version was compared.
    compared: usize,
    /// Refusals during the faults that a restriction had promised.
    refused: usize,
    /// Different versions of routes among the compared responses, also after the faults.
    versions: usize,
}

pub(super) fn check(history: &History, length: Duration) -> Option<Finding> {
    // About a twentieth of the usual numbers, so that a slow machine or a long outage passes.
    let responses_min = (length.as_secs() as usize / 6).max(1);
    let coverage = Coverage::of(history);
    let is_enough = coverage.faults >= 1
        && coverage.compared >= responses_min
        && coverage.refused >= responses_min / 2
        && coverage.versions >= 5;
    (!is_enough).then(|| {
        (
            history.end(),
            None,
            format!("too little was checked: {coverage}"),
        )
    })
}

impl Coverage {
    pub(crate) fn of(history: &History) -> Self {
        let time_of = |event| history.time_of(&event).unwrap_or(history.end());
        let fault_phase = time_of(Event::FaultPhaseBegan)..time_of(Event::FaultPhaseEnded);
        let is_served = |request: &Request| matches!(request.outcome, Outcome::Served { .. });
        let mut compared = freshness::judged(history);
        compared.retain(|(at, request, _)| *at >= fault_phase.start && is_served(request));
        let versions = compared
            .iter()
            .map(|(_, request, version)| (request.tenant, request.route, version));
        let refused = restrictions::judged(history)
            .into_iter()
            .filter(|(at, request)| {
                fault_phase.contains(at) && request.outcome == Outcome::Refused
            });
        let faults = history
            .events()
            .filter(|(_, event)| matches!(event, Event::FaultBegan(..)));
        Self {
            faults: faults.count(),
            compared: compared
                .iter()
                .filter(|(at, ..)| fault_phase.contains(at))
                .count(),
            refused: refused.count(),
            versions: versions.collect::<BTreeSet<_>>().len(),
        }
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            faults,
            compared,
            refused,
            versions,
        } = self;
        write!(
            f,
            "{faults} faults; during them {compared} compared responses and {refused} refusals; {versions} versions"
        )
    }
}
