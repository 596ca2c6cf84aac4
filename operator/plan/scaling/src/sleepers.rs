//! Decides when workloads scale from and to zero.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::BackendKey;
use api::wake::{Wake, WakeAction, Workload};
use api_snapshot::usage::{AWAKE_PER_NAMESPACE_MAX, LIST_MAX};

use crate::{ShardReports, has_gap};

/// Time after which a wake is repeated while requests wait: the first attempt may have failed.
const REPEAT_AFTER: Duration = Duration::from_secs(2);

/// Time after a wake in which a workload without endpoints does not count as idle.
const START_MAX: Duration = Duration::from_secs(600);

/// The state of each workload that a served route can wake.
#[derive(Debug, Default)]
pub struct Sleepers {
    workloads: BTreeMap<Workload, State>,
    last_call: Duration,
}

#[derive(Debug, Default)]
struct State {
    /// `None` until the next check.
    idle_since: Option<Duration>,
    woken_at: Option<Duration>,
    /// When the first request that still waits gets its timeout.
    deadline: Option<Duration>,
    /// Whether the last action was a scale to zero.
    is_asleep: bool,
}

impl Sleepers {
    /// Requests wait for a workload. Returns whether it must be scaled up now.
    pub fn must_wake(&mut self, now: Duration, wake: &Wake) -> bool {
        let state = self.workloads.entry(wake.workload.clone()).or_default();
        (state.idle_since, state.is_asleep) = (None, false);
        state.deadline.get_or_insert(now + wake.timeout);
        let is_due = state.woken_at.is_none_or(|at| now >= at + REPEAT_AFTER);
        if is_due {
            state.woken_at = Some(now);
        }
        is_due
    }

    /// Finds idle workloads, and those that did not start in time. Call it each second. `backends` are all that can scale to zero, each with
    /// whether it has an endpoint. `is_reported`: all shards that can serve a backend have reported.
    pub fn check<'a>(
        &mut self,
        now: Duration,
        backends: impl Iterator<Item = (&'a BackendKey, &'a Wake, bool)>,
        reports: &ShardReports,
        is_reported: impl Fn(&BackendKey) -> bool,
    ) -> Vec<(Workload, WakeAction)> {
        let has_gap = has_gap(&mut self.last_call, now);
        let is_certain = !has_gap && reports.values().all(|report| report.awake.len() < LIST_MAX);
        let used: BTreeSet<&BackendKey> = reports
            .values()
            .flat_map(|report| report.awake.iter().chain(&report.waking))
            .collect();
        let truncated = truncated_namespaces(reports);
        // Several Services and ports can name one workload. It sleeps only if all of them permit it.
        let mut workloads: BTreeMap<&Workload, (Option<Duration>, bool)> = BTreeMap::new();
        for (backend, wake, has_endpoint) in backends {
            let idle_max = wake.idle.filter(|_| {
                is_certain
                    && !used.contains(backend)
                    && !truncated.contains(&backend.namespace)
                    && is_reported(backend)
            });
            let (longest_idle, is_running) =
                workloads.entry(&wake.workload).or_insert((idle_max, false));
            *longest_idle = longest_idle.zip(idle_max).map(|(a, b)| a.max(b));
            *is_running |= has_endpoint;
        }
        self.workloads
            .retain(|workload, _| workloads.contains_key(workload));
        let mut actions = Vec::new();
        for (workload, (idle_max, is_running)) in workloads {
            let state = self.workloads.entry(workload.clone()).or_default();
            if state
                .deadline
                .take_if(|deadline| is_running || now >= *deadline)
                .is_some()
                && !is_running
            {
                actions.push((workload.clone(), WakeAction::ReportTimeout));
            }
            let is_starting = state.woken_at.is_some_and(|at| now < at + START_MAX);
            let idle_max = idle_max.filter(|_| is_running || !(state.is_asleep || is_starting));
            state.idle_since = idle_max.map(|_| state.idle_since.unwrap_or(now));
            if state
                .idle_since
                .zip(idle_max)
                .is_some_and(|(since, max)| now >= since + max)
            {
                *state = State {
                    is_asleep: true,
                    ..State::default()
                };
                actions.push((workload.clone(), WakeAction::Sleep));
            }
        }
        actions
    }
}

/// Namespaces of which a report may lack backends with traffic.
fn truncated_namespaces(reports: &ShardReports) -> BTreeSet<&api::Name> {
    let mut counts = BTreeMap::<_, usize>::new();
    for (shard, report) in reports {
        for backend in &report.awake {
            *counts.entry((shard, &backend.namespace)).or_default() += 1;
        }
    }
    counts.retain(|_, count| *count >= AWAKE_PER_NAMESPACE_MAX);
    counts.into_keys().map(|(_, namespace)| namespace).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use api::ShardId;
    use api_snapshot::usage::ShardUsage;

    use super::*;

    #[test]
    fn a_workload_sleeps_only_if_all_shards_and_services_are_idle() {
        let at = Duration::from_secs;
        let workload = Workload {
            namespace: "a".into(),
            kind: "Deployment",
            name: "app".into(),
        };
        let wake = Wake {
            workload,
            timeout: at(30),
            idle: Some(at(60)),
        };
        let keys = ["one", "two"].map(|name| BackendKey::new("a", name, 80));
        let mut sleepers = Sleepers::default();
        let wakes = [0, 1, 2].map(|second| sleepers.must_wake(at(second), &wake));
        assert_eq!(wakes, [true, false, true]);
        let mut actions = Vec::new();
        for second in 3..1000 {
            let awake = keys[1..].iter().filter(|_| second < 100).cloned().collect();
            let reports = [(
                ShardId(0),
                Arc::new(ShardUsage {
                    awake,
                    ..ShardUsage::default()
                }),
            )];
            let backends = keys
                .iter()
                .map(|key| (key, &wake, (40..265).contains(&second)));
            let due = sleepers.check(at(second), backends, &reports.into(), |_| {
                !(150..200).contains(&second)
            });
            actions.extend(due.into_iter().map(|(_, action)| (second, action)));
        }
        assert_eq!(
            actions,
            [(30, WakeAction::ReportTimeout), (260, WakeAction::Sleep)]
        );

        // A pod that starts slowly gets more time than `idle`.
        sleepers.must_wake(at(1000), &wake);
        let slept_at = (1000..2000).find(|second| {
            let due = sleepers.check(
                at(*second),
                [(&keys[0], &wake, false)].into_iter(),
                &ShardReports::new(),
                |_| true,
            );
            due.iter().any(|(_, action)| *action == WakeAction::Sleep)
        });
        assert_eq!(slept_at, Some(1660));
    }
}
