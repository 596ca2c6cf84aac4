//! The searches of `--full`. Each has a budget of time, and seeds that no earlier run has tried.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, Instant, SystemTime};

use super::nextest::{self, Nextest};
use super::tiers::{self, Run};
use crate::workspace::{self, in_checkout};
use crate::{fuzz, setup};

/// The variable that replaces the seed, to repeat the searches of another day.
const SEED_VARIABLE: &str = "SHARDWAY_SEARCH_SEED";

const SIMULATION_BUDGET: Duration = Duration::from_mins(15);
const RAFT_BUDGET: Duration = Duration::from_mins(5);
const HISTORIES_BUDGET: Duration = Duration::from_mins(20);
const CHAOS_BUDGET: Duration = Duration::from_mins(45);
/// For each target.
const FUZZ_BUDGET: Duration = Duration::from_mins(5);

/// The seeds of one command of each simulation. With fewer, processors would be idle at its end.
const SEEDS_PER_BATCH: u64 = 200;

/// The job with the simulations, the generated histories, and real processes under random faults.
pub(super) fn systems(run: &mut Run<'_>) -> Result<(), String> {
    let Run {
        stages, nextest, ..
    } = run;
    stages.run("search: simulation", || {
        search(SIMULATION_BUDGET, SEEDS_PER_BATCH, simulate)
    })?;
    stages.run("search: Raft", || {
        search(RAFT_BUDGET, SEEDS_PER_BATCH, |first| {
            simulate_raft(nextest, first)
        })
    })?;
    stages.run("search: histories", || {
        search(HISTORIES_BUDGET, 1, |seed| {
            generate_histories(nextest, seed)
        })
    })?;
    stages.run("search: chaos", || {
        let (first, seconds) = (first_seed()?, CHAOS_BUDGET.as_secs());
        // A shared runner is a busy machine.
        let flags = format!("--first={first} --seconds={seconds} --slack=2");
        tiers::chaos(&flags.split(' ').collect::<Vec<_>>())
    })
}

/// The job with the fuzz targets, which have a build of their own.
pub(super) fn decoders(run: &mut Run<'_>) -> Result<(), String> {
    for target in fuzz::TARGETS {
        let require = || setup::require_unless_root(fuzz::provide_compiler);
        run.stages
            .run_if(&format!("search: fuzz {target}"), require, || {
                fuzz::search(target, FUZZ_BUDGET, Some(first_seed()?))
            })?;
    }
    Ok(())
}

/// The simulation prints the seed that fails, and the command that replays it.
fn simulate(first: u64) -> Result<(), String> {
    let (first, count) = (first.to_string(), SEEDS_PER_BATCH.to_string());
    workspace::run(tiers::simulation(&["--first", &first, "--seeds", &count]))
}

/// These tests print the seed that fails, and the command that replays it.
fn simulate_raft(nextest: &Nextest, first: u64) -> Result<(), String> {
    let tests = "test(no_seed_violates_an_invariant) | test(crashes_at_any_step)";
    let mut command = nextest.command(&format!("package(operator-consensus) & ({tests})"));
    command.env("CONSENSUS_FIRST_SEED", first.to_string());
    command.env("CONSENSUS_SEEDS", SEEDS_PER_BATCH.to_string());
    workspace::run(command)
}

fn generate_histories(nextest: &Nextest, seed: u64) -> Result<(), String> {
    let mut command = nextest.command(nextest::HISTORIES);
    command.env("PROPTEST_RNG_SEED", seed.to_string());
    workspace::run(command).map_err(|error| {
        format!("{error}; repeat it: PROPTEST_RNG_SEED={seed} cargo xtask test --test no_history")
    })
}

fn search(
    budget: Duration,
    step: u64,
    batch: impl FnMut(u64) -> Result<(), String>,
) -> Result<(), String> {
    let (first, began) = (first_seed()?.into(), Instant::now());
    let end = run_batches(first, step, || began.elapsed() < budget, batch)?;
    println!("xtask: the seeds {first} to {} have passed", end - 1);
    Ok(())
}

/// Calls `batch` with the first of each `step` seeds, at least once. Returns the next seed.
fn run_batches(
    mut seed: u64,
    step: u64,
    mut has_time: impl FnMut() -> bool,
    mut batch: impl FnMut(u64) -> Result<(), String>,
) -> Result<u64, String> {
    loop {
        batch(seed).map_err(|error| format!("the batch of seed {seed} has failed: {error}"))?;
        seed += step;
        if !has_time() {
            return Ok(seed);
        }
    }
}

/// Prints and returns the seed with which each search begins.
fn first_seed() -> Result<u32, String> {
    let seed = if let Ok(text) = std::env::var(SEED_VARIABLE) {
        text.parse()
            .map_err(|error| format!("{SEED_VARIABLE}={text}: {error}"))?
    } else {
        // Without a repository, the day alone decides.
        let commit = in_checkout("git").args(["rev-parse", "HEAD"]).output();
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        seed_of(&commit.map(|output| output.stdout).unwrap_or_default(), now)
    };
    println!("xtask: {SEED_VARIABLE}={seed}");
    Ok(seed)
}

/// The day is a part of it, so that the nightly runs of an unchanged commit differ.
fn seed_of(commit: &[u8], since_epoch: Duration) -> u32 {
    let mut hasher = DefaultHasher::new();
    (commit, since_epoch.as_secs() / 86_400).hash(&mut hasher);
    // For libFuzzer, 0 means a random seed.
    (hasher.finish() as u32).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seed_changes_with_the_commit_and_with_the_day() {
        let seed = |commit: &str, hours| seed_of(commit.as_bytes(), Duration::from_hours(hours));
        assert_eq!(seed("a", 1), seed("a", 23));
        assert_ne!(seed("a", 1), seed("a", 25));
        assert_ne!(seed("a", 1), seed("b", 1));
    }

    #[test]
    fn batches_follow_each_other_until_the_time_ends_or_one_fails() {
        let (mut answers, mut seen) = ([true, true, false].into_iter(), Vec::new());
        let has_time = || answers.next() == Some(true);
        let end = run_batches(7, 10, has_time, |seed| {
            seen.push(seed);
            Ok(())
        });
        assert_eq!((end, seen), (Ok(37), vec![7, 17, 27]));
        let fails_late = |seed| {
            if seed < 27 {
                Ok(())
            } else {
                Err("wrong".to_owned())
            }
        };
        let error = "the batch of seed 27 has failed: wrong".to_owned();
        assert_eq!(run_batches(7, 10, || true, fails_late), Err(error));
    }
}
