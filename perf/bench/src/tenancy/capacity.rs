//! `capacity`: how soon a growing tenant has its shards, and whether a constant load moves any.
//!
//! The shards get a small capacity by flags, so that two processors can saturate many of them. The
//! spare shards run from the start, so the times lack the start of a pod. The figures come from the
//! clients and the kernel, not from the load that the shards report.

mod clients;

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Context;

use self::clients::{Held, with_requests};
use super::address;
use crate::http::Client;
use crate::manifests::{
    LARGE_BUDGET, ONE_RULE, additional_pool, catch_all, class, gateway, gateway_in_pool, service,
    shard_pool, tenant,
};
use crate::system::{Settings, Size, System};
use crate::{backend, proc, verdict};

const TIERS: [&str; 3] = ["Shuffle", "Shared", "Dedicated"];
/// The shards that run. The ShardPool decides how many of them serve.
const SHARDS: usize = 12;
/// The load of a tenant's two shards before it triples; just below the autoscaler's target.
const BASE_LOAD: f64 = 0.55;
const CONNECTIONS_MAX: usize = 200;
const BASE_CONNECTIONS: usize = (2.0 * BASE_LOAD * CONNECTIONS_MAX as f64) as usize;
const BASE_REQUESTS_PER_SEC: u32 = 1000;
/// How long a load lasts before it triples.
const WARM_UP: Duration = Duration::from_secs(15);
/// The shortest `scaleInAfterSeconds`, with which a pool has the most chances to flap.
const SCALE_IN_AFTER: Duration = Duration::from_secs(60);
/// Seconds for which a tripled load is observed. It is twice the limit, so a relapse shows.
const OBSERVED_SECONDS: u32 = 60;

/// What `capacity` runs.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct CapacityOptions {
    /// Minutes of constant load
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// Run only this part
    #[arg(long)]
    only: Option<Part>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// The connections or the CPU of a tenant triple, in each tier
    Triple,
    /// Tenants of all tiers have a constant load
    Constant,
}

pub(crate) fn capacity(options: CapacityOptions) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let endpoint = backend::start(1, || {})?;
    first_gateway(&endpoint)?;
    let cpu_millis_max = calibrate(&endpoint)?;
    println!("a shard has {cpu_millis_max} millicores and {CONNECTIONS_MAX} connections");
    if options.only != Some(Part::Constant) {
        for tier in TIERS {
            connections_triple(&endpoint, tier)?;
            cpu_triples(&endpoint, tier, cpu_millis_max)?;
        }
    }
    if options.only != Some(Part::Triple) {
        constant_load(&endpoint, cpu_millis_max, options.minutes)?;
    }
    Ok(())
}

/// Measures the time from the start of an empty pool's shards to the first response.
fn first_gateway(endpoint: &str) -> anyhow::Result<()> {
    let size = Size {
        operators: 1,
        shards: 4,
        cpu: None,
    };
    let settings = Settings {
        additional_pools: 1,
        unstarted_shards: 2,
        ..Settings::default()
    };
    let pool = additional_pool(1, 0);
    let mut system = System::start_with(&[class(), ("pool.yaml".into(), pool)], size, settings)?;
    let wait_for_size = |system: &System, shards: u64| {
        system.wait_for("the size of the pool", || {
            let placement = system.ask(0, "/api/v1/placement")?;
            Ok((placement["pools"][1]["size"]["shards"] == shards).then_some(()))
        })
    };
    wait_for_size(&system, 0)?;
    let objects = gateway_in_pool("first", "first", 1) + &application("first", endpoint);
    system.write("first.yaml", &objects)?;
    wait_for_size(&system, 2)?;
    let started = Instant::now();
    system.start_remaining_shards()?;
    system.wait_for("the first response", || {
        let status = Client::open(address(&system, "first")?)?.status("first.test")?;
        Ok((status == 200).then_some(()))
    })?;
    let seconds = started.elapsed().as_secs_f64();
    verdict("first Gateway of an empty pool, s", seconds, 2.0);
    Ok(())
}

/// Returns the capacity of a shard, in millicores, at which the base rate has the base load.
fn calibrate(endpoint: &str) -> anyhow::Result<u32> {
    let system = start(endpoint, "shards: 2", &[("busy".into(), "Shuffle")], 1000)?;
    let targets = [address(&system, "busy")?];
    let used: f64 = with_requests(&targets, BASE_REQUESTS_PER_SEC, || {
        millicores(&system, WARM_UP).into_iter().take(2).sum()
    })?;
    Ok((used / 2.0 / BASE_LOAD).ceil() as u32)
}

fn connections_triple(endpoint: &str, tier: &str) -> anyhow::Result<()> {
    let system = start_one_tenant(endpoint, tier, 1000)?;
    let mut held = Held::new(address(&system, "busy")?);
    let began = Instant::now();
    while began.elapsed() < WARM_UP {
        held.refill(BASE_CONNECTIONS);
        sleep(Duration::from_secs(1));
    }
    let seconds = seconds_until_lasting(|| {
        let has_all = held.refill(3 * BASE_CONNECTIONS);
        sleep(Duration::from_secs(1));
        has_all
    });
    report(&system, &format!("{tier}, connections"), seconds)
}

fn cpu_triples(endpoint: &str, tier: &str, cpu_millis_max: u32) -> anyhow::Result<()> {
    let system = start_one_tenant(endpoint, tier, cpu_millis_max)?;
    let targets = [address(&system, "busy")?];
    with_requests(&targets, BASE_REQUESTS_PER_SEC, || sleep(WARM_UP))?;
    let mut peak = 0.0_f64;
    let seconds = with_requests(&targets, 3 * BASE_REQUESTS_PER_SEC, || {
        seconds_until_lasting(|| {
            let used = millicores(&system, Duration::from_secs(1));
            let busiest = used.into_iter().fold(0.0, f64::max) / f64::from(cpu_millis_max);
            peak = peak.max(busiest);
            busiest <= 1.0
        })
    })?;
    println!("  the busiest shard had {peak:.2} times its capacity");
    report(&system, &format!("{tier}, CPU"), seconds)
}

/// Returns the seconds after which each check passes.
fn seconds_until_lasting(mut has_capacity: impl FnMut() -> bool) -> f64 {
    let (began, mut last_lack) = (Instant::now(), Duration::ZERO);
    for _ in 0..OBSERVED_SECONDS {
        if !has_capacity() {
            last_lack = began.elapsed();
        }
    }
    last_lack.as_secs_f64()
}

fn report(system: &System, name: &str, seconds: f64) -> anyhow::Result<()> {
    let shards = system.shards_of("busy")?.len();
    let name = format!("{name}: capacity for triple load, with {shards} shards, s");
    verdict(&name, seconds, 30.0);
    Ok(())
}

/// Counts the changes of the placement while 24 tenants of all tiers have uneven, constant loads.
fn constant_load(endpoint: &str, cpu_millis_max: u32, minutes: u64) -> anyhow::Result<()> {
    let tier = |number| match number {
        0 => "Dedicated",
        1 | 2 => "Shared",
        _ => "Shuffle",
    };
    let tenants: Vec<_> = (0..24).map(|n| (format!("t{n}"), tier(n))).collect();
    let window = SCALE_IN_AFTER.as_secs();
    let pool =
        format!("shards: 6, autoscaling: {{maxShards: {SHARDS}, scaleInAfterSeconds: {window}}}");
    let system = start(endpoint, &pool, &tenants, cpu_millis_max)?;
    let (mut targets, mut held) = (Vec::new(), Vec::new());
    for (number, (name, _)) in tenants.iter().enumerate() {
        let (address, weight) = (address(&system, name)?, 1 + 24 / (1 + number));
        targets.extend(std::iter::repeat_n(address, weight));
        held.push((Held::new(address), weight));
    }
    let (mut last, mut changes) = (system.ask(0, "/api/v1/placement")?, 0_u32);
    with_requests(&targets, BASE_REQUESTS_PER_SEC, || {
        // The start of the load is a change, which the pool may follow up and down.
        let counts_from = Instant::now() + 3 * SCALE_IN_AFTER;
        while counts_from.elapsed() < Duration::from_secs(60 * minutes) {
            sleep(Duration::from_secs(1));
            for (connections, wanted) in &mut held {
                connections.refill(*wanted);
            }
            let current = system.ask(0, "/api/v1/placement")?;
            if Instant::now() > counts_from && current["gateways"] != last["gateways"] {
                println!("  from {} to {}", last["pool"], current["pool"]);
                changes += 1;
            }
            last = current;
        }
        anyhow::Ok(())
    })??;
    let (shards, load) = (&last["pool"]["shards"], &last["pool"]["loadPercent"]);
    let name = format!("changes of the placement in {minutes} minutes, {shards} shards at {load}%");
    verdict(&name, f64::from(changes), 0.0);
    Ok(())
}

/// Starts an autoscaled pool in which the tenant `busy` has two shards.
fn start_one_tenant(endpoint: &str, tier: &str, cpu_millis_max: u32) -> anyhow::Result<System> {
    let shards = if tier == "Dedicated" { 4 } else { 2 };
    let pool = format!("shards: {shards}, autoscaling: {{maxShards: {SHARDS}}}");
    start(endpoint, &pool, &[("busy".into(), tier)], cpu_millis_max)
}

/// Starts a pool with one Gateway for each tenant, and waits until all of them answer.
fn start(
    endpoint: &str,
    pool: &str,
    tenants: &[(String, &str)],
    cpu_millis_max: u32,
) -> anyhow::Result<System> {
    let objects = tenants.iter().map(|(name, tier)| {
        tenant(name, &format!("tier: {tier}, {LARGE_BUDGET}"))
            + &gateway(name, name)
            + &application(name, endpoint)
    });
    let objects = shard_pool(pool) + &objects.collect::<String>();
    let size = Size {
        operators: 1,
        shards: SHARDS,
        cpu: None,
    };
    let settings = Settings {
        shard_flags: vec![
            format!("--cpu-millis-max={cpu_millis_max}"),
            format!("--connections-max={CONNECTIONS_MAX}"),
            format!("--client-connections-max={CONNECTIONS_MAX}"),
        ],
        ..Settings::default()
    };
    let system = System::start_with(&[class(), ("all.yaml".into(), objects)], size, settings)?;
    for (name, _) in tenants {
        let answers = || {
            let status = Client::open(address(&system, name)?)?.status("any.test")?;
            Ok((status == 200).then_some(()))
        };
        system
            .wait_for("a response", answers)
            .with_context(|| format!("start tenant {name}"))?;
    }
    Ok(system)
}

/// A backend and a route for the Gateway that has the name of its namespace.
fn application(name: &str, endpoint: &str) -> String {
    service(name, "b", endpoint) + &catch_all(name, name, "all", ONE_RULE)
}

/// The CPU that each shard uses during this time.
fn millicores(system: &System, time: Duration) -> Vec<f64> {
    let pids = system.shards();
    let before: Vec<Duration> = pids.iter().map(|pid| proc::cpu(&[*pid])).collect();
    let began = Instant::now();
    sleep(time);
    let used = pids.iter().zip(before);
    used.map(|(pid, before)| proc::cpu(&[*pid]).saturating_sub(before))
        .map(|used| 1000.0 * used.as_secs_f64() / began.elapsed().as_secs_f64())
        .collect()
}
