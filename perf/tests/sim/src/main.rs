//! Runs the real pipeline, Raft, distributor, members and subscribers of three operators and the shards of up to three pools on one thread.
//!
//! ```text
//!   scenario: users, faults --> api_server <--> operator (x3) <--network--> shard (x3 to 9)
//!                                    \______________ checks, after each step ______________/
//! ```
//!
//! **Invariants**
//! - The seed determines everything. Each seed has a process of its own, in which `determinism` replaces the clocks and the random numbers.
//! - Each check has a [`Mutation`] or a [`Plant`] that it detects.
//!
//! It deliberately does not simulate: gRPC and TLS, requests, torn writes (see `operator/replicate/consensus`), etcd as the store.

mod api_server;
mod checks;
mod controllers;
mod determinism;
mod disk;
mod faults;
mod fork;
mod network;
mod operator;
mod plant;
mod process;
mod relay;
mod scenario;
mod shard;
mod users;
mod world;

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use api::mutation::Mutation;
use clap::Parser;

use crate::plant::Plant;
use crate::scenario::{Scenario, Start};

/// Groups of seeds that may fail before a run stops.
const FAILURES_MAX: usize = 10;

#[derive(Parser)]
struct Flags {
    /// Run this many seeds
    #[arg(long, default_value_t = 300)]
    seeds: u64,
    /// The first of them
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Run only this seed
    #[arg(long)]
    seed: Option<u64>,
    /// Seeds with the same start
    #[arg(long, hide = true, num_args = 1..)]
    group: Vec<u64>,
    /// With --seed: print the faults, the changes and the logs of all processes
    #[arg(long, conflicts_with_all = ["seeds", "first"])]
    log: bool,
    /// Inject a fault of api/src/mutation.rs into the code
    #[arg(long, value_parser = mutation)]
    mutation: Option<Mutation>,
    /// Plant a fault around the code, in seeds with several pools or a sharded front
    #[arg(long)]
    plant: Option<Plant>,
}

fn mutation(name: &str) -> Result<Mutation, String> {
    let known = Mutation::ALL
        .into_iter()
        .find(|one| cfg!(debug_assertions) && format!("{one:?}") == name);
    known.ok_or_else(|| {
        format!(
            "use a build without --release, and one of {:?}",
            Mutation::ALL
        )
    })
}

fn main() -> ExitCode {
    let flags = Flags::parse();
    let has_passed = match flags.seed {
        Some(seed) => run_group(&[seed], &flags),
        None if flags.group.is_empty() => run_all_groups(&flags),
        None => run_group(&flags.group, &flags),
    };
    ExitCode::from(u8::from(!has_passed))
}

fn run_all_groups(flags: &Flags) -> bool {
    let mut groups = BTreeMap::<Start, Vec<String>>::new();
    for seed in flags.first..flags.first.saturating_add(flags.seeds) {
        groups
            .entry(Start::of(seed))
            .or_default()
            .push(seed.to_string());
    }
    // The small groups come last, so that no core is idle for long at the end.
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|group| std::cmp::Reverse(group.len()));
    let (groups, failures) = (
        parking_lot::Mutex::new(groups.into_iter()),
        AtomicUsize::new(0),
    );
    let run = |group: Vec<String>| {
        Command::new(std::env::current_exe()?)
            .args(fault_flags(flags).split_whitespace())
            .arg("--group")
            .args(group)
            .stdout(Stdio::null())
            .status()
    };
    let work = || {
        for group in std::iter::from_fn(|| {
            groups
                .lock()
                .next()
                .filter(|_| failures.load(Relaxed) < FAILURES_MAX)
        }) {
            let status = run(group).inspect_err(|error| eprintln!("start a process: {error}"));
            failures.fetch_add(
                usize::from(!status.is_ok_and(|status| status.success())),
                Relaxed,
            );
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| (0..cores).for_each(|_| drop(scope.spawn(work))));
    let has_passed = failures.into_inner() == 0;
    if has_passed {
        eprintln!("{} seeds passed", flags.seeds);
    }
    has_passed
}

/// Stops at the first seed that fails.
fn run_group(seeds: &[u64], flags: &Flags) -> bool {
    flags.mutation.into_iter().for_each(Mutation::activate);
    if flags.log {
        tracing_subscriber::fmt()
            .with_ansi(false)
            .with_target(false)
            .init();
    }
    let folder = std::env::temp_dir().join(format!("shardway-sim-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    determinism::seed(Start::of(seeds[0]).seed);
    // This thread may have drawn the keys of its hash maps already.
    let thread = std::thread::Builder::new().stack_size(64 << 20);
    let work = || {
        first_failure(seeds, flags.plant, &folder)
            .inspect_err(|error| report(&**error))
            .ok()
    };
    let failed = std::thread::scope(|scope| thread.spawn_scoped(scope, work).ok()?.join().ok()?);
    let _ = std::fs::remove_dir_all(folder);
    let Some(seed) = failed.unwrap_or(Some(seeds[0])) else {
        return true;
    };
    let profile = if cfg!(debug_assertions) {
        ""
    } else {
        " --release"
    };
    eprintln!(
        "replay it: cargo xtask sim{profile} --seed {seed}{} --log",
        fault_flags(flags)
    );
    false
}

fn first_failure(
    seeds: &[u64],
    plant: Option<Plant>,
    folder: &Path,
) -> Result<Option<u64>, Box<dyn Error>> {
    let mut scenario = Scenario::start(Start::of(seeds[0]), folder)?;
    let mut files = Vec::new();
    for file in std::fs::read_dir(folder)? {
        let path = file?.path();
        files.push((std::fs::read(&path)?, path));
    }
    for &seed in seeds {
        if !fork::in_copy(|| {
            scenario
                .play(seed, plant)
                .inspect_err(|error| report(&**error))
                .is_ok()
        })? {
            return Ok(Some(seed));
        }
        // All copies share the real files.
        std::fs::remove_dir_all(folder)?;
        std::fs::create_dir(folder)?;
        files
            .iter()
            .try_for_each(|(bytes, path)| std::fs::write(path, bytes))?;
    }
    Ok(None)
}

fn report(failure: &dyn Error) {
    eprintln!("after {:.1?}, {failure}", determinism::now());
}

fn fault_flags(flags: &Flags) -> String {
    let mutation = flags.mutation.map(|name| format!(" --mutation {name:?}"));
    let plant = flags.plant.map(|name| format!(" --plant {name:?}"));
    mutation.into_iter().chain(plant).collect()
}
