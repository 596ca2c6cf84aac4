//! Runs the real pipeline, Raft, distributor, members and subscribers of three operators and three shards on one thread.
//!
//! ```text
//!   scenario: users, faults --> api_server <--> operator (x3) <--network--> shard (x3)
//!                                    \______________ checks, after each step ______________/
//! ```
//!
//! **Invariants**
//! - The seed determines everything. Each seed has a process of its own, in which `determinism` replaces the clocks and the random numbers.
//! - Each check has a [`Mutation`] that it detects.
//!
//! It deliberately does not simulate: gRPC and TLS, requests, torn writes (see `operator/consensus`), etcd as the store.

mod api_server;
mod checks;
mod determinism;
mod disk;
mod faults;
mod network;
mod operator;
mod process;
mod relay;
mod scenario;
mod shard;
mod users;
mod world;

use std::io;
use std::process::{Command, ExitCode, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use api::mutation::Mutation;
use clap::Parser;

#[derive(Parser)]
struct Flags {
    /// Run this many seeds, and stop at the first failure
    #[arg(long, default_value_t = 300)]
    seeds: u64,
    /// The first of them
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Run only this seed
    #[arg(long)]
    seed: Option<u64>,
    /// With --seed: print the faults, the changes and the logs of all processes
    #[arg(long, requires = "seed")]
    log: bool,
    /// Inject a fault of api/src/mutation.rs into the code
    #[arg(long, value_parser = mutation)]
    mutation: Option<Mutation>,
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
    let result = match flags.seed {
        Some(seed) => run_seed(seed, &flags),
        None => run_seeds(&flags),
    };
    result.map_or_else(
        |failure| {
            eprintln!("{failure}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

fn run_seed(seed: u64, flags: &Flags) -> Result<(), String> {
    flags.mutation.into_iter().for_each(Mutation::activate);
    if flags.log {
        tracing_subscriber::fmt()
            .with_ansi(false)
            .with_target(false)
            .init();
    }
    let folder = std::env::temp_dir().join(format!("shardway-sim-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    determinism::seed(seed);
    // This thread may have drawn the keys of its hash maps already.
    let thread = std::thread::Builder::new().stack_size(64 << 20);
    let result = std::thread::scope(|scope| {
        thread
            .spawn_scoped(scope, || scenario::run(seed, &folder))
            .map(|thread| thread.join().ok())
    });
    let _ = std::fs::remove_dir_all(folder);
    result
        .map_err(|error| format!("start a thread: {error}"))?
        .unwrap_or_else(|| Err("the simulation has panicked".into()))
}

fn run_seeds(flags: &Flags) -> Result<(), String> {
    let (next, failure) = (AtomicU64::new(flags.first), OnceLock::new());
    let work = || {
        let seeds = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for seed in
            seeds.take_while(|seed| seed - flags.first < flags.seeds && failure.get().is_none())
        {
            if let Err(error) = run_child(seed, flags) {
                failure.get_or_init(|| format!("seed {seed}: {error}"));
            }
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| (0..cores).for_each(|_| drop(scope.spawn(work))));
    if let Some(failure) = failure.into_inner() {
        return Err(failure);
    }
    eprintln!("{} seeds passed", flags.seeds);
    Ok(())
}

fn run_child(seed: u64, flags: &Flags) -> io::Result<()> {
    let arguments = format!(
        "--seed {seed}{}",
        flags
            .mutation
            .map(|one| format!(" --mutation {one:?}"))
            .unwrap_or_default()
    );
    let output = Command::new(std::env::current_exe()?)
        .args(arguments.split(' '))
        .stdout(Stdio::null())
        .output()?;
    let profile = if cfg!(debug_assertions) {
        ""
    } else {
        " --release"
    };
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!(
            "{}replay it: cargo xtask sim{profile} {arguments} --log",
            String::from_utf8_lossy(&output.stderr)
        ))),
    }
}
