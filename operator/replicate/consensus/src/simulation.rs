//! Deterministic simulation of a Raft group in one thread. Each member is a real
//! [`Driver`](crate::node::driver::Driver) with a real store. The simulation adds faults:
//! - a network that loses, duplicates, reorders and delays messages, and has partitions, also in one direction;
//! - disks that tear or lose data that was not synced, and that are full;
//! - crashes at any step, transfers of leadership, and membership changes.
//!
//! ```text
//!   SimulatedGroup::step --> tick, message, proposal, barrier, change --> Member (Driver on a FakeDisk) --> Network
//!        `--> crash, partition, full disk, lost volume                        `--> Model: invariants
//! ```
//! **Invariants**, checked after each action of a member:
//! - A term has at most one leader.
//! - All members apply the same proposals in the same order, each one once, across restarts and snapshots. (Their state
//!   is a hash over all proposals, and so is the state of the model.)
//! - An acknowledged proposal is at its index, and a member that reports itself as leader has applied all proposals
//!   that earlier leaders acknowledged.
//! - After a successful barrier, the member has applied all proposals that were acknowledged before the call.
//! - A node never rejects its log after a crash.
//! - After all faults end, all members reach the same state, with all acknowledged proposals.
//!
//! A failing seed prints the command that replays it. A [`Mutation`](crate::mutation::Mutation) for each invariant
//! proves that the simulation detects violations.

mod group;
mod member;
mod membership_plan;
mod model;
mod network;
mod tests;

use std::panic::{AssertUnwindSafe, catch_unwind};

use self::group::SimulatedGroup;

/// Counts of events in a run. They show whether the run exercised the code.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Counts {
    acknowledged: u64,
    barriers: u64,
    leaders: u64,
    snapshots_sent: u64,
    crashes: u64,
    changes: u64,
    graceful_stops: u64,
}

impl Counts {
    fn add(&mut self, other: Self) {
        self.acknowledged += other.acknowledged;
        self.barriers += other.barriers;
        self.leaders += other.leaders;
        self.snapshots_sent += other.snapshots_sent;
        self.crashes += other.crashes;
        self.changes += other.changes;
        self.graceful_stops += other.graceful_stops;
    }
}

/// Runs `steps` random steps, ends all faults, and waits until the members agree. With `many_faults`, all kinds of
/// faults are frequent. Otherwise the seed determines their frequency.
///
/// # Errors
/// Returns the violated invariant. A panic in the tested code is a violation, too.
fn run(seed: u64, steps: u64, many_faults: bool) -> Result<Counts, String> {
    let result = catch_unwind(AssertUnwindSafe(|| {
        let mut group = SimulatedGroup::new(seed, many_faults)?;
        for _ in 0..steps {
            group.step()?;
        }
        group.heal()?;
        Ok(group.counts())
    }));
    result.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Err(format!("panic: {}", text.unwrap_or_default()))
    })
}
