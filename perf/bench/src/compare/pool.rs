//! `pool`: what one shard costs with many quiet tenants. The load is far below saturation, as in a real pool: most requests wake the
//! proxy, and find little of their state in the CPU's caches.

mod proxies;
mod table;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::ensure;

use self::proxies::{Fleet, Running};
use self::table::{Measured, Table};
use crate::manifests::at_least_one;
use crate::sites::{Clients, Load, Protocol, Success};
use crate::tenancy::joined;
use crate::{proc, verdict};

/// The size that also has the rows without changes. The limits apply from its number of tenants.
const MAIN: Size = Size {
    tenants: 1000,
    workers: 1,
};
const CPU_RATIO_MAX: f64 = 0.95;
const P99_RATIO_MAX: f64 = 1.2;
/// The part of the requests that opens a connection, in the rows with changes.
const NEW_CONNECTIONS: f64 = 0.05;
const ENDPOINT_CHANGE_EVERY: Duration = Duration::from_secs(1);
/// A shard reports the routes of the last 5 s. So it gets load for this time before a round, or the round would lack the cost of a full report.
const LEAD_IN: Duration = Duration::from_secs(5);
/// The size from which a shard at rest has a limit, and that limit.
const IDLE_TENANTS: usize = 2500;
const IDLE_MILLICORES_MAX: f64 = 2.0;
/// The wait after the start, before the CPU at rest is read.
const SETTLE: Duration = Duration::from_secs(5);
/// The wait after traffic. By then, the proxies have closed their connections to the backend.
const SETTLE_AFTER_TRAFFIC: Duration = Duration::from_secs(65);
/// A multiple of each period of the shard's own work.
const IDLE_PERIOD: Duration = Duration::from_secs(10);

/// What `pool` measures.
#[derive(Debug, clap::Args)]
pub(crate) struct PoolOptions {
    /// TENANTS or TENANTSxWORKERS, for one table each; only 1000 also has the steady rows
    #[arg(long, num_args = 1.., value_parser = Size::parse, default_values = ["100", "1000", "1000x2", "2500"])]
    sizes: Vec<Size>,
    /// Requests per second to all tenants together
    #[arg(long, default_value_t = 1500, value_parser = clap::value_parser!(u32).range(1..=20_000))]
    rate: u32,
    /// Seconds of each round; a multiple of 5 has the right share of the shard's reports
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Rounds of each proxy and row, in turns
    #[arg(long, default_value_t = 3, value_parser = at_least_one)]
    rounds: usize,
    /// Measure only the rows whose names contain TEXT
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Folder with the programs haproxy and nginx; `cargo xtask bench` unpacks those of Debian 13 [default: the PATH]
    #[arg(long, value_name = "DIR")]
    peers: Option<PathBuf>,
    /// A second shard, as `cargo xtask release` builds it; `cargo xtask bench pool --profile-guided` passes it
    #[arg(long, value_name = "FILE")]
    release_shard: Option<PathBuf>,
}

impl PoolOptions {
    fn rows(&self, size: Size) -> impl Iterator<Item = Row> {
        let is_selected = |row: &Row| {
            self.only
                .as_ref()
                .is_none_or(|text| row.name.contains(text))
        };
        size.rows().filter(is_selected)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Size {
    tenants: usize,
    workers: usize,
}

impl Size {
    fn rows(self) -> impl Iterator<Item = Row> {
        let all = ROWS.into_iter();
        all.filter(move |row| row.has_changes || self == MAIN)
    }

    /// Each tenant has a client. One more connection can be closing, and a burst needs a few more.
    fn connections_max(self) -> usize {
        2 * self.tenants + 1000
    }

    fn parse(text: &str) -> Result<Self, String> {
        let (tenants, workers) = text.split_once('x').unwrap_or((text, "1"));
        match (tenants.parse(), workers.parse()) {
            (Ok(tenants @ 1..=2500), Ok(workers @ 1..=2)) => Ok(Self { tenants, workers }),
            _ => Err("must be 1 to 2500 tenants and 1 or 2 workers, such as 1000 or 1000x2".into()),
        }
    }
}

#[derive(Clone, Copy)]
struct Row {
    name: &'static str,
    protocol: Protocol,
    has_changes: bool,
}

#[rustfmt::skip] // a table
const ROWS: [Row; 4] = [
    Row { name: "HTTP/1.1, steady", protocol: Protocol::Http1, has_changes: false },
    Row { name: "HTTP/2 and TLS, steady", protocol: Protocol::Http2, has_changes: false },
    Row { name: "HTTP/1.1, with changes", protocol: Protocol::Http1, has_changes: true },
    Row { name: "HTTP/2 and TLS, with changes", protocol: Protocol::Http2, has_changes: true },
];

/// Prints a table for each size. A failed request is an error.
pub(crate) fn pool(options: &PoolOptions) -> anyhow::Result<()> {
    for size in &options.sizes {
        let names = Vec::from_iter(size.rows().map(|row| row.name));
        ensure!(
            options.rows(*size).next().is_some(),
            "--only selects none of the rows for {} tenants: {names:#?}",
            size.tenants
        );
    }
    proc::allow_many_files()?;
    proc::pin_this_process("1")?;
    println!(
        "pool: {} requests per second; {} rounds of {} s. With changes, {}% of the requests open a connection, and one endpoint changes each second (not in nginx, which would reload).",
        options.rate,
        options.rounds,
        options.seconds,
        NEW_CONNECTIONS * 100.0
    );
    options.sizes.iter().try_for_each(|size| {
        let (peers, release_shard) = (options.peers.as_deref(), options.release_shard.as_deref());
        let fleet = Fleet::start(*size, peers, release_shard)?;
        measure(&fleet, *size, options)
    })
}

fn measure(fleet: &Fleet, size: Size, options: &PoolOptions) -> anyhow::Result<()> {
    let Size { tenants, workers } = size;
    println!("\n## {tenants} tenants, workers: {workers}");
    for running in &fleet.proxies {
        if !running.proxy.is_shard() {
            println!("{}", running.peer.version);
        }
    }
    let table = Table::begin(fleet.proxies.iter().map(|running| running.proxy).collect());
    let (mut verdicts, mut stalls) = (Vec::new(), Vec::new());
    let at_rest = |when: &str, settle| {
        let name = format!("millicores at rest, {when}");
        let millicores = millicores(fleet, settle);
        table.print_row(&name, &millicores, &[]);
        (tenants >= IDLE_TENANTS).then_some((name, millicores[0], IDLE_MILLICORES_MAX))
    };
    verdicts.extend(at_rest("before the traffic", SETTLE));
    for row in options.rows(size) {
        let measured = measure_row(fleet, row, options)?;
        let ratios = table.print_rows(row, &measured);
        stalls.push(table.stalls(row.name, &measured));
        if tenants >= MAIN.tenants && workers == MAIN.workers {
            let name = format!("{}: CPU of Shardway / the best peer", row.name);
            verdicts.push((name, ratios.cpu, CPU_RATIO_MAX));
            let name = format!("{}: p99 of Shardway / nginx", row.name);
            verdicts.extend(row.has_changes.then_some((name, ratios.p99, P99_RATIO_MAX)));
        }
    }
    if tenants >= IDLE_TENANTS {
        verdicts.extend(at_rest("after the traffic", SETTLE_AFTER_TRAFFIC));
    }
    println!("\n{}", stalls.concat());
    for (name, figure, limit) in verdicts {
        verdict(&name, figure, limit);
    }
    Ok(())
}

/// The proxies take turns. Each gets the same requests at the same times.
fn measure_row(fleet: &Fleet, row: Row, options: &PoolOptions) -> anyhow::Result<Vec<Measured>> {
    let (mut clients, mut measured) = (Vec::new(), Vec::new());
    for running in &fleet.proxies {
        clients.push(fleet.clients(running.proxy, row.protocol)?);
        measured.push(Measured::default());
    }
    for round in 0..options.rounds as u64 {
        let load = Load {
            per_sec: options.rate,
            duration: Duration::from_secs(options.seconds),
            new_connections: if row.has_changes {
                NEW_CONNECTIONS
            } else {
                0.0
            },
            seed: round,
        };
        for ((running, clients), measured) in fleet.proxies.iter().zip(&clients).zip(&mut measured)
        {
            clients.warm_up()?;
            if running.proxy.is_shard() {
                let lead_in = Load {
                    duration: LEAD_IN,
                    seed: !round,
                    ..load
                };
                send(fleet, running, clients, lead_in, false)?;
            }
            let processes = running.processes();
            let (connections, cpu) = (fleet.backend.connections()?, proc::cpu(&processes));
            let successes = send(fleet, running, clients, load, row.has_changes)?;
            let cpu = proc::cpu(&processes) - cpu;
            let micros = cpu.as_secs_f64() * 1e6 / successes.len() as f64;
            measured.micros.push(micros);
            measured.rounds.push(successes);
            measured.backend_connections += fleet.backend.connections()? - connections - 1;
            measured.memory_mib = processes.into_iter().map(proc::proportional_mib).sum();
        }
    }
    Ok(measured)
}

fn send(
    fleet: &Fleet,
    running: &Running,
    clients: &Clients,
    load: Load,
    changes_endpoints: bool,
) -> anyhow::Result<Vec<Success>> {
    let results = std::thread::scope(|scope| {
        let changes = scope.spawn(|| {
            let began = Instant::now();
            while changes_endpoints && began.elapsed() < load.duration {
                fleet.change_an_endpoint(running)?;
                std::thread::sleep(ENDPOINT_CHANGE_EVERY);
            }
            Ok(())
        });
        let results = clients.run(load);
        joined(changes.join()).map(|()| results)
    })?;
    ensure!(
        results.failed == 0,
        "{} requests through {} have failed: {:#?}",
        results.failed,
        running.proxy.name(),
        results.errors
    );
    Ok(results.successes)
}

/// The CPU of each proxy without requests.
fn millicores(fleet: &Fleet, settle: Duration) -> Vec<f64> {
    std::thread::sleep(settle);
    let cpu = |running: &Running| proc::cpu(&running.processes());
    let before: Vec<Duration> = fleet.proxies.iter().map(cpu).collect();
    std::thread::sleep(IDLE_PERIOD);
    let proxies = fleet.proxies.iter().zip(before);
    proxies
        .map(|(running, before)| 1000.0 * (cpu(running) - before).div_duration_f64(IDLE_PERIOD))
        .collect()
}
