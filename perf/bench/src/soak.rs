//! `soak`: three operators and three shards under traffic and constant changes. What they hold must level off.

mod changes;
mod levels;

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::ensure;

use self::changes::{Changes, STABLE_SITES};
use self::levels::Samples;
use crate::authority::Authority;
use crate::sites::{Backend, Block, Clients, Load, Protocol, Results};
use crate::system::{Size, System};
use crate::tenancy::joined;
use crate::{proc, verdict};

const GATEWAYS: Block = Block(120);
const ENDPOINT_BLOCK: Block = Block(121);
const SIZE: Size = Size {
    operators: 3,
    shards: 3,
    cpu: None,
};
/// The pool grows and shrinks once in each of these parts of a run.
const PERIODS: u32 = 12;
const SAMPLES_PER_PERIOD: u32 = 20;
/// The protocol, the requests per second, and the part of them that opens a connection. The other connections last until a move ends them.
const TRAFFIC: [(Protocol, u32, f64); 3] = [
    (Protocol::Http1, 40, 0.1),
    (Protocol::Http2, 40, 0.01),
    (Protocol::Tunnel, 20, 0.0),
];
/// How often the clients check whether the run has ended.
const TRAFFIC_STEP: Duration = Duration::from_secs(5);

/// How long `soak` runs.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Options {
    /// Minutes; caches and logs need most of the first hour to fill
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(2..=1440))]
    minutes: u64,
}

/// Prints a row for each period, and then the growth in the second half. Fails if a figure has not levelled off, or if a request has failed.
pub(crate) fn soak(options: Options) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let (folder, authority) = (tempfile::tempdir()?, Authority::new()?);
    let backend = Backend::start(folder.path(), ENDPOINT_BLOCK, changes::SLOTS)?;
    let mut system = System::start(&changes::first_files(&authority, &backend)?, SIZE)?;
    system.set_folder_kept(true);
    println!(
        "the logs stay after a failure: {}\n",
        system.folder().display()
    );
    system.wait_until_served(changes::FIRST_OBJECTS)?;
    changes::fill_history(&system)?;
    let period = Duration::from_secs(60 * options.minutes) / PERIODS;
    let is_over = AtomicBool::new(false);
    let (samples, made, results) = std::thread::scope(|scope| {
        let (authority, is_over) = (&authority, &is_over);
        let clients = TRAFFIC.map(|of| scope.spawn(move || send(of, authority, is_over)));
        let changing =
            scope.spawn(|| Changes::new(&system, authority, &backend)?.run(period, is_over));
        let samples = watch(&system, period, || changing.is_finished());
        is_over.store(true, Relaxed);
        let results = clients.into_iter().map(|client| joined(client.join()));
        let results = results.collect::<anyhow::Result<Vec<_>>>()?;
        anyhow::Ok((samples?, joined(changing.join())?, results))
    })?;
    println!("\n{made}");
    let mut failed = 0;
    for ((protocol, ..), (sent, results)) in TRAFFIC.iter().zip(results) {
        println!(
            "{protocol:?}: {} of {sent} requests have failed",
            results.failed
        );
        results
            .errors
            .iter()
            .for_each(|error| println!("  {error}"));
        failed += results.failed;
    }
    println!("moves have ended {} tunnels", drained_tunnels(&system)?);
    let has_levelled_off = samples.print_growth();
    verdict("failed requests", failed as f64, 0.0);
    ensure!(has_levelled_off && failed == 0, "the soak test has failed");
    system.set_folder_kept(false);
    Ok(())
}

fn drained_tunnels(system: &System) -> anyhow::Result<f64> {
    let name = "shardway_proxy_connection_failures_total";
    let of = |shard| system.labelled_metric(shard, name, "tunnel_drained");
    (0..SIZE.shards).map(of).sum()
}

/// Returns the number of requests, and their failures.
fn send(
    (protocol, per_sec, new_connections): (Protocol, u32, f64),
    authority: &Authority,
    is_over: &AtomicBool,
) -> anyhow::Result<(usize, Results)> {
    let clients = Clients::new(GATEWAYS, protocol, STABLE_SITES, authority)?;
    let (began, mut sent, mut all) = (Instant::now(), 0, Results::default());
    for seed in (0..).take_while(|_| !is_over.load(Relaxed)) {
        let step = clients.run(Load {
            per_sec,
            duration: TRAFFIC_STEP,
            new_connections,
            seed,
        });
        sent += step.successes.len() + step.failed;
        all.failed += step.failed;
        if all.errors.len() < 10 {
            let second = began.elapsed().as_secs();
            let dated = |error| format!("before second {second}: {error}");
            all.errors.extend(step.errors.into_iter().map(dated));
        }
    }
    Ok((sent, all))
}

/// Takes the samples of all periods. It ends early if the changes have failed.
fn watch(
    system: &System,
    period: Duration,
    has_failed: impl Fn() -> bool,
) -> anyhow::Result<Samples> {
    let (began, mut samples) = (Instant::now(), Samples::default());
    Samples::print_head();
    for number in (1..=PERIODS * SAMPLES_PER_PERIOD).take_while(|_| !has_failed()) {
        let due = period * number / SAMPLES_PER_PERIOD;
        std::thread::sleep(due.saturating_sub(began.elapsed()));
        samples.take(system)?;
        if number % SAMPLES_PER_PERIOD == 0 {
            samples.print_means(due, SAMPLES_PER_PERIOD as usize);
        }
    }
    Ok(samples)
}
