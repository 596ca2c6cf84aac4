//! When the readiness gate of a shard opens and closes. [pure]

use std::time::Duration;

use api::ShardId;

use super::timers::Timers;
use crate::shards::{Gate, PoolPods, ShardPod, SliceMembership};

/// Longest wait for EndpointSlices that are not stale. A Gateway that one shard never acknowledges
/// must not block each update and each drain of a node.
const SLICES_TIME_MAX: Duration = Duration::from_secs(120);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GateChange {
    Open,
    /// Open, although some EndpointSlices lack the pod.
    OpenOverdue,
    /// The load balancers drop a pod that is not ready, and must find it again. Or the pod is the
    /// [`shard_to_keep_unavailable`].
    Close,
}

/// The timers have the uids of the pods.
#[derive(Debug, Default)]
pub(super) struct Gates {
    ready: Timers,
    in_slices: Timers,
}

impl Gates {
    /// The changes that are due, for load balancers with this `delay`.
    pub(super) fn due<'p>(
        &mut self,
        pods: &'p PoolPods,
        delay: Duration,
        now: Duration,
    ) -> Vec<(&'p ShardPod, GateChange)> {
        let all = pods.pods.values().filter(|(pod, _)| !pod.terminating);
        let kept_unavailable = shard_to_keep_unavailable(pods);
        // A gate stays closed while a stale slice lacks its shard. But the last endpoint of a slice
        // must become available, because that protects it from evictions.
        let is_held = |shard: ShardId| {
            let stale = pods.stale.as_ref();
            kept_unavailable == Some(shard)
                || stale.is_some_and(|stale| {
                    stale.missing_shards.contains(&shard) && !stale.sole_shards.contains(&shard)
                })
        };
        let is_up = |(pod, _): &(ShardPod, _)| pod.marks.is_available && !pod.terminating;
        let are_all_up = pods.pods.values().all(is_up);
        let waiting = all
            .clone()
            .filter(|(pod, _)| pod.marks.gate == Gate::Closed && pod.ready && !is_held(pod.shard));
        self.ready
            .run(waiting.clone().map(|(pod, _)| pod.uid.clone()), now);
        let in_slices = waiting.filter(|(_, of)| *of == SliceMembership::Complete);
        self.in_slices
            .run(in_slices.map(|(pod, _)| pod.uid.clone()), now);
        let changes = all.filter_map(|(pod, membership)| {
            let is_found = *membership == SliceMembership::Unneeded
                || self.in_slices.has_reached(&pod.uid, delay, now);
            let is_overdue = self
                .ready
                .has_reached(&pod.uid, SLICES_TIME_MAX + delay, now);
            match (pod.marks.gate, pod.ready) {
                (Gate::Open, false) => Some((pod, GateChange::Close)),
                (Gate::Open, true) if kept_unavailable == Some(pod.shard) && are_all_up => {
                    Some((pod, GateChange::Close))
                }
                (Gate::Closed, true) if is_held(pod.shard) => None,
                (Gate::Closed, true) if is_found => Some((pod, GateChange::Open)),
                (Gate::Closed, true) if is_overdue => Some((pod, GateChange::OpenOverdue)),
                _ => None,
            }
        });
        changes.collect()
    }

    /// Whether a later call can have another result for the same pods.
    pub(super) fn is_waiting(&self) -> bool {
        self.ready.is_running()
    }
}

/// The pod whose gate must be closed while a stale slice reaches only one shard.
///
/// One unavailable pod uses up the PodDisruptionBudget, so that shard cannot be evicted. Kubernetes
/// evicts the unavailable pod itself at any time, so it is the one that stale slices need least.
fn shard_to_keep_unavailable(pods: &PoolPods) -> Option<ShardId> {
    let stale = pods
        .stale
        .as_ref()
        .filter(|stale| !stale.sole_shards.is_empty())?;
    let candidates = pods.pods.values().map(|(pod, _)| pod).filter(|pod| {
        pod.marks.gate != Gate::Absent
            && !pod.terminating
            && !stale.sole_shards.contains(&pod.shard)
    });
    let best = candidates.max_by_key(|pod| {
        let is_unused = !stale.serving_shards.contains(&pod.shard);
        let is_lacking = stale.missing_shards.contains(&pod.shard);
        (pod.marks.gate == Gate::Closed, is_unused, is_lacking)
    });
    best.map(|pod| pod.shard)
}

#[cfg(test)]
mod tests {
    use super::GateChange::{Close, Open, OpenOverdue};
    use super::SliceMembership::{Complete, Incomplete, Unneeded};
    use super::*;

    fn due(
        gates: &mut Gates,
        pod: &ShardPod,
        membership: SliceMembership,
        seconds: u64,
    ) -> Option<GateChange> {
        let pods = PoolPods {
            pods: [(pod.shard, (pod.clone(), membership))].into(),
            ..PoolPods::default()
        };
        let [delay, now] = [30, seconds].map(Duration::from_secs);
        gates.due(&pods, delay, now).pop().map(|(_, change)| change)
    }

    #[test]
    fn the_delay_of_load_balancers_begins_when_the_slices_list_the_pod() {
        for steps in [
            &[(0, Unneeded, Some(Open))][..],
            &[
                (0, Incomplete, None),
                (5, Complete, None),
                (34, Complete, None),
                (35, Complete, Some(Open)),
            ],
            &[
                (0, Incomplete, None),
                (149, Incomplete, None),
                (150, Incomplete, Some(OpenOverdue)),
            ],
        ] {
            let (mut gates, mut pod) = (Gates::default(), crate::tests::pod(0));
            pod.marks.gate = Gate::Closed;
            for (seconds, membership, expected) in steps {
                assert_eq!(
                    due(&mut gates, &pod, *membership, *seconds),
                    *expected,
                    "{steps:?}"
                );
            }
        }
    }

    #[test]
    fn a_pod_that_recovers_waits_for_the_load_balancers_again() {
        let (mut gates, mut pod) = (Gates::default(), crate::tests::pod(0));
        for (seconds, gate, is_ready, expected) in [
            (0, Gate::Absent, false, None),
            (1, Gate::Open, true, None),
            (2, Gate::Open, false, Some(Close)),
            (50, Gate::Closed, false, None),
            (60, Gate::Closed, true, None),
            (90, Gate::Closed, true, Some(Open)),
        ] {
            (pod.marks.gate, pod.ready) = (gate, is_ready);
            assert_eq!(
                due(&mut gates, &pod, Complete, seconds),
                expected,
                "after {seconds} s"
            );
        }
    }
}
