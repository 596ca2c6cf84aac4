//! `scale`: start, restart, memory, commands and changes with many Gateways, routes and tenants. It prints figures and judges none.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use perf_load::commands::{ABOUT_ALL, ABOUT_SOME, time};

use crate::http::Client;
use crate::manifests::{CLASS_FILE, ONE_RULE, Workload, gateway, namespace, route, service};
use crate::series::Series;
use crate::system::{Expected, Settings, Size, System};
use crate::{backend, http, proc};

/// Time after the deletion of everything until the memory of shards is read.
const SETTLE_AFTER_DELETION: Duration = Duration::from_secs(60);

/// What `scale` runs.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    workload: Workload,
    /// Shards; two of them serve each Gateway
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=50))]
    shards: u8,
    /// Pools; each gets the same part of the shards and of the tenants
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=25))]
    pools: u8,
    /// Changes of each kind that are measured
    #[arg(long, default_value_t = 100)]
    samples: usize,
    /// Seconds between the deletion of everything and the last reading of the shards' memory
    #[arg(long, default_value_t = SETTLE_AFTER_DELETION.as_secs())]
    settle: u64,
    /// Run only this part
    #[arg(long)]
    only: Option<Part>,
    /// Also measure the commands of `shardway` that parse the whole folder; they take minutes with the default size
    #[arg(long)]
    all_commands: bool,
    /// Instead, measure only the commands, in a real Kubernetes with 1,000 Gateways and 10,000 routes; needs root
    #[arg(long)]
    cluster: bool,
}

/// A part of the benchmark. Each starts from nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// The cold start of one replica, and its memory
    Start,
    /// The same, followed by commands, changes, a restart and the deletion of everything
    Life,
    /// The death of the leader of three replicas
    Leader,
}

/// Runs all parts, and prints each figure as a row of a table, as in `docs/reference/measurements.md`.
pub(crate) fn scale(options: Options) -> anyhow::Result<()> {
    ensure!(
        !options.cluster,
        "run `cargo xtask bench scale --cluster`, which starts another program"
    );
    let (shards, pools) = (usize::from(options.shards), usize::from(options.pools));
    ensure!(
        pools == 1 || shards.is_multiple_of(pools) && shards >= 2 * pools,
        "--shards must be a multiple of --pools, and at least {}",
        2 * pools
    );
    let Workload {
        gateways,
        routes,
        tenants,
    } = options.workload;
    let began = Instant::now();
    println!(
        "`cargo xtask bench scale`: {gateways} Gateways, {routes} HTTPRoutes with 3 rules each, {tenants} tenants, {shards} shards in {pools} pool(s), 2 for each Gateway, {} processors\n",
        std::thread::available_parallelism()?
    );
    println!("| step | figure | limit; goal |\n|---|---|---|");
    let endpoint = backend::start(2, || {})?;
    let files = options
        .workload
        .files_for_pools(&endpoint, pools, shards / pools);
    let start = |operators| {
        let size = Size {
            operators,
            shards,
            cpu: None,
        };
        let settings = Settings {
            additional_pools: pools - 1,
            ..Settings::default()
        };
        System::start_with(&files, size, settings)
    };
    if options.only != Some(Part::Leader) {
        let began = Instant::now();
        one_replica(&mut start(1)?, options, began)?;
    }
    if options.only.is_none_or(|part| part == Part::Leader) {
        new_leader(&mut start(3)?, options.workload)?;
    }
    println!("\nscale took {:.0} s", began.elapsed().as_secs_f64());
    Ok(())
}

fn one_replica(system: &mut System, options: Options, start: Instant) -> anyhow::Result<()> {
    let cold_start = serve(system, options.workload, start)?;
    row(
        "cold start until all is served",
        &seconds(cold_start),
        "20 s; 10 s",
    );
    system.wait_until_idle()?;
    row(
        "cold start until all statuses are written",
        &seconds(start.elapsed()),
        "",
    );
    row(
        "CPU of the operator until then",
        &format!("{:.2} s", system.operator_cpu().as_secs_f64()),
        "",
    );
    memory(system);
    if options.only == Some(Part::Start) {
        peaks(system, 0, "since the cold start")?;
        return Ok(());
    }
    commands(system, options.all_commands)?;
    changes(system, options.samples)?;
    peaks(system, 0, "since the cold start")?;
    restart(system, options.workload)?;
    deletion(system, Duration::from_secs(options.settle))?;
    peaks(system, 0, "since the restart")
}

fn row(step: &str, figure: &str, goal: &str) {
    println!("| {step} | {figure} | {goal} |");
}

fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}

/// Waits until everything is served, and returns the time since `start`.
fn serve(system: &System, workload: Workload, start: Instant) -> anyhow::Result<Duration> {
    system.wait_until_served(Expected::of(workload))?;
    let took = start.elapsed();
    // The metrics say so; requests to some of the routes prove it.
    let sample = Sample::of(system, workload)?;
    if let Some(host) = sample.first_failure() {
        bail!("{host} is not served, although the metrics say so");
    }
    Ok(took)
}

/// Some routes, each with an address of its Gateway.
struct Sample(Vec<(std::net::SocketAddr, String)>);

impl Sample {
    fn of(system: &System, workload: Workload) -> anyhow::Result<Self> {
        let bindings = system.bindings()?;
        let address = |gateway: String, host: String| {
            let binding = bindings.iter().find(|binding| binding.name == gateway);
            let binding = binding.with_context(|| format!("{gateway} has no address"))?;
            Ok((binding.public, host))
        };
        let sample = workload.sample().into_iter();
        let sample = sample.map(|(gateway, host)| address(gateway, host));
        Ok(Self(sample.collect::<anyhow::Result<_>>()?))
    }

    /// The first host that does not answer 200.
    fn first_failure(&self) -> Option<&str> {
        let is_served =
            |address, host: &str| Client::open(address).and_then(|mut client| client.status(host));
        let mut hosts = self.0.iter();
        let failed = hosts.find(|(address, host)| !matches!(is_served(*address, host), Ok(200)));
        failed.map(|(_, host)| host.as_str())
    }
}

/// Prints the memory of each process.
fn memory(system: &System) {
    let operator = proc::rss_mib(system.operators()[0]);
    row(
        "RSS of the operator",
        &format!("{operator:.0} MiB"),
        "450; 300",
    );
    row("RSS of each shard", &shards_memory(system), "100; 70");
}

/// Prints the highest memory of all replicas, and the longest step of Raft's thread in one of them.
fn peaks(system: &System, ordinal: usize, period: &str) -> anyhow::Result<()> {
    let peak = system
        .operators()
        .into_iter()
        .map(proc::peak_mib)
        .fold(0.0, f64::max);
    row(
        &format!("peak RSS of the operator {period}"),
        &format!("{peak:.0} MiB"),
        "1,000; 700",
    );
    let metrics = http::get(system.operator_admin(ordinal)?, "/metrics")?;
    let step = http::metric(&metrics, "shardway_raft_longest_step_seconds", "");
    let snapshots = http::metric(
        &metrics,
        "shardway_raft_snapshot_duration_seconds_count",
        "",
    );
    row(
        &format!("longest step of Raft's thread {period}"),
        &format!("{:.0} ms, with {snapshots} snapshots", step * 1000.0),
        "100 ms",
    );
    Ok(())
}

fn shards_memory(system: &System) -> String {
    let shards = system.shards().into_iter();
    let shards: Vec<String> = shards
        .map(|pid| format!("{:.0}", proc::rss_mib(pid)))
        .collect();
    format!("{} MiB", shards.join(", "))
}

fn commands(system: &System, are_all: bool) -> anyhow::Result<()> {
    let program = std::env::current_exe()?.with_file_name("shardway");
    let admin = format!("--operator={}", system.operator_admin(0)?);
    let shardway = || {
        let mut command = Command::new(&program);
        command.arg(&admin);
        command
    };
    let parses_folder = |line: &str| {
        ["status", "get", "describe", "wait"]
            .iter()
            .any(|name| line.starts_with(name))
    };
    for line in ABOUT_SOME
        .iter()
        .chain(ABOUT_ALL)
        .filter(|line| are_all || !parses_folder(line))
    {
        let figure = format!("{:.2} s", time(shardway, line)?.as_secs_f64());
        row(&format!("`shardway {line}`"), &figure, "");
    }
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("route.yaml");
    std::fs::write(&file, route(&namespace(0), "g0", "planned", ONE_RULE))?;
    let took = time(shardway, &format!("plan -f {}", file.display()))?;
    row(
        "`shardway plan` for one route",
        &format!("{:.2} s", took.as_secs_f64()),
        "1 s",
    );
    Ok(())
}

fn changes(system: &System, samples: usize) -> anyhow::Result<()> {
    let tenant = namespace(0);
    let new_route = |name: &str| route(&tenant, "g0", name, ONE_RULE);
    let one = Series::measure(system, samples, |sample| {
        let name = format!("new{sample}");
        (format!("{name}.yaml"), new_route(&name))
    })?;
    series("one more route", &one);
    let one = Series::measure(system, samples, |sample| {
        let name = format!("more{sample}");
        (format!("gateway-{name}.yaml"), gateway(&tenant, &name))
    })?;
    series("one more Gateway", &one);
    // The file stays, with another object in it: a file that disappears is read again after 100 ms before its objects are deleted.
    let one = Series::measure(system, samples, |sample| {
        let name = format!("new{sample}");
        (
            format!("{name}.yaml"),
            service(&tenant, &name, "127.0.0.1:1"),
        )
    })?;
    series("one route deleted", &one);
    Ok(())
}

fn series(step: &str, series: &Series) {
    let (change, bare) = (series.propagation, series.bare);
    let figure = format!(
        "p50 {:.1} ms, p99 {:.1} ms; operator CPU {:.1} ms; bare RPC + fdatasync {:.2}, {:.2} ms",
        change.p50, change.p99, series.operator_ms, bare.p50, bare.p99
    );
    row(step, &figure, "");
}

/// Stops everything and starts it on its stored state.
fn restart(system: &mut System, workload: Workload) -> anyhow::Result<()> {
    let sample = Sample::of(system, workload)?;
    system.stop_all()?;
    let start = Instant::now();
    system.start_all()?;
    system.wait_for("the shards to serve from disk", || {
        Ok(sample.first_failure().is_none().then_some(()))
    })?;
    row(
        "restart: shards serve from disk",
        &seconds(start.elapsed()),
        "",
    );
    system.wait_for("a leader", || Ok(system.leader()))?;
    system.wait_until_idle()?;
    row(
        "restart: the operator is ready and idle again",
        &seconds(start.elapsed()),
        "",
    );
    Ok(())
}

fn deletion(system: &System, settle: Duration) -> anyhow::Result<()> {
    let start = Instant::now();
    system.delete_all_but(&[CLASS_FILE])?;
    system.wait_until_served(Expected {
        gateways: 0,
        routes: 0,
    })?;
    row("everything deleted", &seconds(start.elapsed()), "");
    std::thread::sleep(settle);
    let step = format!("RSS of each shard {} s later", settle.as_secs());
    row(&step, &shards_memory(system), "30 MiB");
    Ok(())
}

/// Kills the leader of three replicas, and measures how long the next change takes.
fn new_leader(system: &mut System, workload: Workload) -> anyhow::Result<()> {
    system.wait_until_served(Expected::of(workload))?;
    system.wait_until_idle()?;
    let leader = system.leader().context("no operator leads")?;
    let rss = proc::rss_mib(system.operators()[leader]);
    row(
        "RSS of the leader of three replicas",
        &format!("{rss:.0} MiB"),
        "450; 300",
    );
    peaks(system, leader, "since the cold start of three replicas")?;
    let start = Instant::now();
    system.kill_operator(leader);
    let new = route(&namespace(0), "g0", "after-the-leader", ONE_RULE);
    system.change("after-the-leader.yaml", &new)?;
    row(
        "a new leader: killed until a new route is served",
        &seconds(start.elapsed()),
        "goal: 2 s",
    );
    // The first route can be a part of the new leader's first commit, and the rest of the takeover can delay the next one.
    let next = route(&namespace(0), "g0", "the-next", ONE_RULE);
    row(
        "the next route",
        &seconds(system.change("the-next.yaml", &next)?),
        "",
    );
    system.wait_until_idle()?;
    let leader = system.leader().context("no operator leads")?;
    peaks(system, leader, "after the takeover")
}
