//! The faults, and how a seed chooses them. [pure]

use std::time::Duration;

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

/// What happens to one process for some time. A process has at most one fault at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// SIGKILL. The container restarts with its disk when the fault ends.
    Kill,
    /// The pod is deleted, with SIGTERM. The next pod of a shard has an empty disk.
    Evict,
    /// SIGSTOP.
    Pause,
    /// One thread stops, as in a deadlock. The number selects it.
    PauseThread(u32),
    /// Packets in both directions are lost.
    Partition(Peers),
    /// Its packets to the control plane are late.
    Delay(Duration),
    FullDisk,
    /// Its wall clock steps by these seconds, and back when the fault ends.
    ClockStep(i64),
}

/// The other side of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Peers {
    /// Also clients and probes, as for a lost node.
    All,
    Operators,
    Shards,
    ApiServer,
    Etcd,
}

/// The process of a fault. The plan cannot know which replica will lead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Leader,
    Follower,
    /// The number selects one of the shards that exist.
    Shard(u32),
    Etcd,
}

impl Fault {
    /// Draws a fault that applies to the target.
    pub(crate) fn draw(target: Target, has_etcd: bool, random: &mut StdRng) -> Self {
        // Certificates are valid for a day.
        const STEPS: [i64; 6] = [-172_800, -7200, -90, 90, 7200, 172_800];
        let peers: &[Peers] = match target {
            Target::Leader | Target::Follower if has_etcd => {
                &[Peers::All, Peers::Etcd, Peers::Shards, Peers::ApiServer]
            }
            Target::Leader | Target::Follower => &[
                Peers::All,
                Peers::Operators,
                Peers::Shards,
                Peers::ApiServer,
            ],
            Target::Shard(_) => &[Peers::All, Peers::Operators],
            Target::Etcd => &[Peers::All],
        };
        let mut faults = vec![
            Self::Kill,
            Self::Pause,
            Self::Partition(pick(peers, random)),
            Self::Partition(pick(peers, random)),
            Self::Delay(Duration::from_millis(random.random_range(20..1500))),
        ];
        // These would test etcd itself.
        if target != Target::Etcd {
            faults.extend([
                Self::Evict,
                Self::PauseThread(random.random()),
                Self::PauseThread(random.random()),
                Self::FullDisk,
                Self::ClockStep(pick(&STEPS, random)),
            ]);
        }
        pick(&faults, random)
    }
}

fn pick<T: Copy>(choices: &[T], random: &mut StdRng) -> T {
    *choices.choose(random).expect("each list has a choice")
}
