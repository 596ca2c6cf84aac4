//! `cargo xtask`: the one entry point. It installs missing packages, builds, and starts the programs that do the work.

#![allow(clippy::print_stdout)] // a command-line program

mod audit;
mod bench;
mod build;
mod cache;
mod chaos;
mod cluster;
mod docs;
mod fuzz;
mod go;
mod machine;
mod neighbours;
#[path = "../../../../operator/user/console/build/node.rs"]
mod node;
mod npm;
mod observe;
mod page;
mod release;
mod setup;
mod sim;
mod suites;
mod test;
mod tidy;
mod workspace;

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use clap::{Parser, Subcommand};

use crate::workspace::{root, run};

/// Runs, tests and measures Shardway.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask")]
struct Flags {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Run operator, shards and example backends on a folder of manifests
    Up {
        /// Folder of manifests [default: a copy of the quickstart], then flags of `shardway up` (`cargo xtask up -- --help` lists them)
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Run `up` with Prometheus, an OpenTelemetry Collector and the dashboards
    Observe {
        /// Test rules, alerts, runbooks, dashboards and exports instead; needs Go and Node
        #[arg(long)]
        test: bool,
        /// As for `up`; with --test, a filter for the names of tests
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Run format, lints, the unit and socket tests, and the main tests with real processes; --ci and --full run more
    Test(test::Options),
    /// Run the inner loop: format, lints, and the unit and socket tests that the changes since its last success can affect
    Check {
        /// Lint all packages, and run all their unit and socket tests
        #[arg(long)]
        all: bool,
    },
    /// Build the manual as a searchable site in target/docs/site; needs mdbook on the PATH, or micromamba
    Docs {
        /// Also serve it at http://localhost:3000
        #[arg(long)]
        serve: bool,
    },
    /// Check the licences of the dependencies, and look for advisories about them (needs the internet)
    Audit,
    /// Build the optimised shard of the tests; `test --ci` runs this in the background
    #[command(hide = true)]
    BuildShard,
    /// Generate the Gateway API's types from its CRDs
    Codegen,
    /// Manage a real Kubernetes on this machine: up, down, status, load-image (needs root)
    Cluster {
        /// Command of shardway-cluster, then its flags (see --help)
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Install Shardway in that cluster; starts the cluster if necessary
    Install {
        /// Flags of shardway-cluster install, such as --set KEY=VALUE; --release builds with optimisation
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Build images of operator and shard-proxy, shardway/NAME:dev, and import them into that cluster
    Images {
        /// --release builds with optimisation; --name selects the cluster
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Install Shardway in that cluster and run the Gateway API's conformance suite
    Conformance {
        /// --run TEST runs only this test
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Inject a fault into Shardway in that cluster under traffic, and count failed requests
    Fault {
        /// Name of the fault, then its flags; --list prints all names
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Build tarballs, images, the chart, SBOMs and checksums in target/dist-release, and test them
    #[command(disable_help_flag = true)]
    Release {
        /// Flags of shardway-release (--help lists them)
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Simulate three operators and their shards under faults: `sim --seeds 10000`, or `sim --seed 7 --log`
    Sim(sim::Options),
    /// Run real operators and shards under random faults and edits for at most 5 minutes, and check their history (needs root)
    #[command(disable_help_flag = true)]
    Chaos {
        /// Flags of shardway-chaos, such as --seconds 7200 or --seed 7 (--help lists them)
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Build cert-manager, Flagger and other tools, test Shardway with them, and write perf/results/neighbours.md
    Neighbours(neighbours::Options),
    /// Search for inputs that make a decoder panic
    Fuzz(fuzz::Options),
    /// Measure: capacity, certs, change, console, curves, front, gateways, grpc, hosts, hot-functions, instructions, l4, moves, policy-{class,cpu,floods,instructions,keys,rates}, pool, propagation, proxy, scale, series, soak, tenants, tls, wake
    Bench {
        /// Name of the benchmark, then its flags; --profile-guided selects the shard of a release, which grpc, pool, proxy and tls measure as a further column
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Test a shard through its sockets. Without a name, run all suites and print a table
    Suites {
        /// One suite, then its flags: autobahn, bodies, curl, grpc, h2spec, requests, slow, tls [default: all]
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
}

/// The packages of the three programs, as the images have them.
const PROGRAMS: &[&str] = &["operator", "shard-proxy", "operator-cli"];
/// The package that builds all programs at once, with the feature [`ALL_PROGRAMS`].
const ONE_PACKAGE: &str = "operator-cli";
const ALL_PROGRAMS: &str = "all-programs";

fn main() -> ExitCode {
    let flags = Flags::parse();
    let done = match flags.task {
        Task::Up { arguments } => up(arguments),
        Task::Observe {
            test: true,
            arguments,
        } => observe::test(&arguments),
        Task::Observe { arguments, .. } => up([arguments, vec!["--observe".into()]].concat()),
        Task::Test(options) => test::test(&options),
        Task::Check { all } => test::check(all),
        Task::Docs { serve } => docs::build(serve),
        Task::Audit => audit::licences().and_then(|()| audit::advisories()),
        Task::BuildShard => build::shard().map(drop),
        Task::Codegen => run(Command::new(root().join("api/gateway-types/codegen.sh"))),
        Task::Cluster { arguments } => cluster::subcommand(arguments),
        Task::Install { arguments } => cluster::with_images("install", arguments),
        Task::Images { arguments } => cluster::with_images("images", arguments),
        Task::Conformance { arguments } => cluster::with_images("conformance", arguments),
        Task::Fault { arguments } => cluster::fault(arguments),
        Task::Release { arguments } => release::start(&arguments),
        Task::Sim(options) => sim::start(&options),
        Task::Chaos { arguments } => chaos::start(&arguments),
        Task::Neighbours(options) => neighbours::start(&options),
        Task::Fuzz(options) => fuzz::start(&options),
        Task::Bench { arguments } => bench::start(arguments),
        Task::Suites { arguments } => suites::start(arguments),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("xtask: {message}");
            ExitCode::from(2)
        }
    }
}

/// The command that builds all programs as `cargo install` does.
fn one_build(profile: &str) -> Command {
    let mut build = workspace::build_command(&[ONE_PACKAGE], profile);
    build.args(["--features", ALL_PROGRAMS]);
    build
}

fn up(arguments: Vec<OsString>) -> Result<(), String> {
    let began = std::time::Instant::now();
    setup::build_tools()?;
    let set_up = began.elapsed();
    eprintln!("xtask: building Shardway; the first build takes minutes");
    run(one_build("up"))?;
    eprintln!(
        "xtask: set-up took {:.0} s, the build {:.0} s",
        set_up.as_secs_f64(),
        (began.elapsed() - set_up).as_secs_f64()
    );
    let mut command = Command::new(workspace::target().join("up/shardway"));
    command.arg("up");
    if arguments.iter().any(|argument| argument == "--observe") {
        command.env(observe::TOOLS, observe::install()?);
    }
    command.args(arguments);
    // Replaces this process, so that signals reach `shardway up` directly.
    Err(format!("start shardway up: {}", command.exec()))
}
