#![allow(clippy::unwrap_used, clippy::print_stdout)] // a failed unwrap is a failed test; prints the results

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use parking_lot::Mutex;

use super::{Counts, run};
use crate::mutation::{self, Mutation};
use crate::testing::seeds;

const STEPS: u64 = 2000;
/// Number of seeds in which each mutation must be detected.
const MUTATED_SEEDS: u64 = 1000;

/// Runs seeds on all cores until one fails. Returns the sum of the counts.
///
/// # Errors
/// Returns the lowest seed that failed, and the violated invariant.
fn run_all(
    seeds: std::ops::Range<u64>,
    mutation: Option<Mutation>,
) -> Result<Counts, (u64, String)> {
    let next = AtomicU64::new(seeds.start);
    let sum = Mutex::new(Counts::default());
    let failed = Mutex::new(None);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end || failed.lock().is_some() {
                return;
            }
            // This mutation needs a crash directly after a vote, in a contested term.
            let many_faults = seed % 4 == 3 || mutation == Some(Mutation::SkipVoteSync);
            match mutation::with(mutation, || run(seed, STEPS, many_faults)) {
                Ok(counts) => sum.lock().add(counts),
                Err(error) => {
                    let mut failed = failed.lock();
                    if failed.as_ref().is_none_or(|(other, _)| seed < *other) {
                        *failed = Some((seed, error));
                    }
                }
            }
        }
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
    let sum = *sum.lock();
    failed.into_inner().map_or(Ok(sum), Err)
}

#[test]
fn no_seed_violates_an_invariant() {
    // `cargo xtask test --full` runs other seeds.
    let seeds = seeds(200);
    let runs = seeds.end - seeds.start;
    let counts = run_all(seeds, None).unwrap_or_else(|(seed, error)| {
        panic!(
            "seed {seed}: {error}\n\
             replay: CONSENSUS_SEED={seed} cargo test -p operator-consensus no_seed_violates"
        )
    });
    // A run has on average 50 acknowledged proposals, 2 barriers, 3 leaders, 2 snapshots, 6 crashes and 3 changes.
    if runs >= 100 {
        let Counts {
            acknowledged,
            barriers,
            leaders,
            snapshots_sent,
            crashes,
            changes,
            graceful_stops,
        } = counts;
        assert!(acknowledged > 20 * runs && barriers > runs, "{counts:?}");
        assert!(
            leaders > 2 * runs && graceful_stops > runs / 4,
            "{counts:?}"
        );
        assert!(snapshots_sent > runs && crashes > 2 * runs, "{counts:?}");
        assert!(changes > runs, "{counts:?}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in 0..5 {
        assert_eq!(run(seed, STEPS, true), run(seed, STEPS, true));
    }
}

#[test]
fn each_mutation_violates_an_invariant() {
    for mutation in [
        Mutation::SkipVoteSync,
        Mutation::AckBeforeSync,
        Mutation::ForgetMembers,
        Mutation::CommitWithoutQuorum,
        Mutation::ApplyTwice,
        Mutation::SnapshotInside,
        Mutation::LeadEarly,
        Mutation::SkipBarrier,
        Mutation::InstallUnannounced,
    ] {
        let result = run_all(0..MUTATED_SEEDS, Some(mutation));
        let (seed, error) = result.expect_err(&format!("{mutation:?} was not detected"));
        println!("{mutation:?} was detected with seed {seed}: {error}");
    }
}
