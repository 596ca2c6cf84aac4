//! When an update can replace the next shard. [pure]
//!
//! Kubernetes replaces the pods of a parallel StatefulSet from the highest number down. It waits for those with higher numbers, but it
//! deletes a working pod although one with a lower number is down.

use std::time::Duration;

use api::{PoolNumber, ShardId};

use super::timers::Timers;
use crate::shards::{PoolPods, ShardPod};

/// Time after which a pod that does not start is replaced out of order, because the update may be its fix.
const BROKEN_AFTER: Duration = Duration::from_secs(60);

/// What Kubernetes may do with outdated pods.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Update {
    /// Replace all, one after the other.
    #[default]
    Proceed,
    /// Keep those below `partition`, because the shard `down` is not available.
    Hold { partition: i32, down: ShardId },
    /// Keep those below `partition`, because stale EndpointSlices still reach them, or because
    /// Kubernetes would follow `kubectl rollout restart` before the operator could hold it.
    KeepBelow { partition: i32 },
    /// Delete none. The operator deletes the pod of this shard, which then comes back with the new template.
    Repair(ShardId),
}

impl Update {
    /// Returns the decision that also keeps the pods below `minimum`.
    pub(super) fn with_partition_at_least(self, minimum: i32) -> Self {
        match self {
            Self::Proceed if minimum > 0 => Self::KeepBelow { partition: minimum },
            Self::Hold { partition, down } => Self::Hold {
                partition: partition.max(minimum),
                down,
            },
            Self::KeepBelow { partition } => Self::KeepBelow {
                partition: partition.max(minimum),
            },
            Self::Proceed | Self::Repair(_) => self,
        }
    }
}

/// What a current pod has.
#[derive(Clone, Copy)]
pub(super) struct Newest<'a> {
    /// The hash of the operator's template.
    pub(super) template: &'a str,
    /// The revision of the StatefulSet, which also covers the changes of others. `None` unless Kubernetes is updating to it.
    pub(super) revision: Option<&'a str>,
}

#[derive(Debug, Default)]
pub(super) struct UpdateOrder {
    pool: PoolNumber,
    broken: Timers,
    repairing: Option<ShardId>,
}

impl UpdateOrder {
    pub(super) fn new(pool: PoolNumber) -> Self {
        Self {
            pool,
            ..Self::default()
        }
    }

    /// Decides about the pods that are not the `newest`.
    pub(super) fn next(
        &mut self,
        pods: &PoolPods,
        replicas: u32,
        newest: Newest<'_>,
        now: Duration,
    ) -> Update {
        let pod = |shard: &ShardId| pods.pods.get(shard).map(|(pod, _)| pod);
        let is_outdated = |pod: &ShardPod| {
            pod.marks.template.as_deref() != Some(newest.template)
                || newest
                    .revision
                    .is_some_and(|revision| pod.marks.revision != revision)
        };
        let serves = |pod: &ShardPod| pod.ready && !pod.terminating;
        let is_up = |pod: &ShardPod| pod.marks.is_available && !pod.terminating;
        let pool = self.pool;
        let shards = || pool.shards(replicas);
        let next =
            shards().rfind(|shard| pod(shard).is_some_and(|pod| serves(pod) && is_outdated(pod)));

        // Below the partition, a missing pod would get the old template, which admission may refuse. Kubernetes 1.35.0 to 1.35.3 replaces no
        // broken pod at all.
        let is_broken = |shard: &ShardId| match pod(shard) {
            Some(pod) => {
                is_outdated(pod)
                    && !pod.ready
                    && !pod.marks.are_containers_ready
                    && !pod.terminating
            }
            None => Some(*shard) < next,
        };
        self.broken.run(
            shards().filter(is_broken).map(|shard| shard.to_string()),
            now,
        );
        let is_unrepaired =
            |shard: &ShardId| shard.position() < replicas && pod(shard).is_none_or(is_outdated);
        let has_timed_out = |shard: &ShardId| {
            self.broken
                .has_reached(&shard.to_string(), BROKEN_AFTER, now)
        };
        let unfinished = self.repairing.filter(is_unrepaired);
        self.repairing = shards().find(has_timed_out).or(unfinished);

        let first_down = shards().find(|shard| !pod(shard).is_some_and(is_up));
        let is_at_rest = newest.revision.is_none()
            && !shards().any(|shard| pod(&shard).is_some_and(is_outdated));
        let last_serving = shards().rfind(|shard| pod(shard).is_some_and(serves));
        // Kubernetes counts the partition from the first ordinal of the StatefulSet.
        let above = |shard: ShardId| shard.position().cast_signed() + 1;
        let reached = pods.stale.iter().flat_map(|stale| &stale.serving_shards);
        let needed = reached.filter(|shard| is_at_rest || pod(shard).is_some_and(is_outdated));
        let needed = needed.max().copied();
        let update = match (self.repairing, first_down, next, last_serving) {
            (Some(shard), ..) => Update::Repair(shard),
            (_, Some(down), Some(next), _) if down < next => Update::Hold {
                partition: above(next),
                down,
            },
            (_, Some(down), _, Some(last)) if down < last && is_at_rest => Update::KeepBelow {
                partition: above(last),
            },
            _ => Update::Proceed,
        };
        update.with_partition_at_least(needed.map_or(0, above))
    }

    /// Whether a later call can have another result for the same pods.
    pub(super) fn is_waiting(&self) -> bool {
        self.broken.is_running()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;
    use crate::shards::{PodMarks, SliceMembership};

    /// A letter for each shard: `o` is outdated and `n` new; in upper case, its container is not ready. `-` has no pod. `l` is outdated and on a
    /// lost node, and `g` is outdated and serves behind its gate.
    fn pods(letters: &str) -> PoolPods {
        let pods = (0..).zip(letters.chars()).filter(|(_, of)| *of != '-');
        let pods = pods.map(|(shard, letter)| {
            let marks = PodMarks {
                template: Some(letter.to_lowercase().to_string()),
                is_available: "on".contains(letter),
                are_containers_ready: letter.is_lowercase(),
                ..PodMarks::default()
            };
            let pod = ShardPod {
                marks,
                ready: "ong".contains(letter),
                ..crate::tests::pod(shard)
            };
            (ShardId(shard), (pod, SliceMembership::Incomplete))
        });
        PoolPods {
            pods: pods.collect(),
            ..PoolPods::default()
        }
    }

    const NEWEST: Newest = Newest {
        template: "n",
        revision: None,
    };

    fn hold(partition: i32, down: u32) -> Update {
        let down = ShardId(down);
        Update::Hold { partition, down }
    }

    fn repair(shard: u32) -> Update {
        Update::Repair(ShardId(shard))
    }

    #[test]
    fn no_working_shard_is_replaced_while_one_with_a_lower_number_is_down() {
        for (letters, expected) in [
            ("oooo", Update::Proceed),
            ("oooN", Update::Proceed),
            ("Oooo", hold(4, 0)),
            ("o-on", hold(3, 1)),
            ("looN", hold(3, 0)),
            ("Ognn", hold(2, 0)),
            ("gonn", hold(2, 0)),
            ("NOnn", Update::Proceed),
            ("OOOO", Update::Proceed),
        ] {
            let update = UpdateOrder::default().next(&pods(letters), 4, NEWEST, Duration::ZERO);
            assert_eq!(update, expected, "{letters}");
        }
    }

    #[test]
    fn a_shard_that_does_not_start_gets_the_update_first() {
        let crashing = [
            (0, "Oo", hold(2, 0)),
            (59, "Oo", hold(2, 0)),
            (60, "Oo", repair(0)),
            (61, "-o", repair(0)),
            (62, "No", hold(2, 0)),
            (500, "No", hold(2, 0)),
            (501, "no", Update::Proceed),
            (502, "lo", hold(2, 0)),
            (900, "lo", hold(2, 0)),
        ];
        let refused = [
            (0, "-o", hold(2, 0)),
            (60, "-o", repair(0)),
            (61, "No", hold(2, 0)),
        ];
        let reverted = [
            (0, "nO", Update::Proceed),
            (60, "nO", repair(1)),
            (61, "nN", Update::Proceed),
        ];
        let without_update =
            [0, 900].map(|seconds| (seconds, "-n", Update::KeepBelow { partition: 2 }));
        for steps in [&crashing[..], &refused, &reverted, &without_update] {
            let mut order = UpdateOrder::default();
            for (seconds, letters, expected) in steps {
                let update = order.next(&pods(letters), 2, NEWEST, Duration::from_secs(*seconds));
                assert_eq!(update, *expected, "{letters} after {seconds} s");
            }
        }
    }

    #[test]
    fn a_restart_by_kubectl_is_held_like_an_update() {
        let restarted = Newest {
            revision: Some("restarted"),
            ..NEWEST
        };
        let next =
            |pods: &PoolPods, newest| UpdateOrder::default().next(pods, 2, newest, Duration::ZERO);
        let mut pods = pods("Nn");
        assert_eq!(next(&pods, NEWEST), Update::KeepBelow { partition: 2 });
        assert_eq!(next(&pods, restarted), hold(2, 0));
        // Behind a partition, the last pod would come back with the old revision.
        pods.pods.get_mut(&ShardId(1)).unwrap().0.marks.revision = "restarted".into();
        assert_eq!(next(&pods, restarted), Update::Proceed);
    }
}
