//! The 99th percentile of the latency at a constant rate.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use crate::compare::fleet::{Job, Options};
use crate::compare::requests::Request;
use crate::compare::schedule::{INSTALLED, Limits, PROFILE_GUIDED, Scenario};
use crate::http::Client;
use crate::peers::Peer;
use crate::proc::{pin_this_process, quantile};

const NAME: &str = "p99 at half of the slower peer's highest rate";
const PEERS: [&str; 2] = ["HAProxy", "nginx"];
const CONNECTIONS: u32 = 64;
/// Time for all threads to start before the first request.
const START_AFTER: Duration = Duration::from_millis(50);

pub(super) fn compare(options: &Options) -> anyhow::Result<()> {
    if !options.selects(NAME) {
        return Ok(());
    }
    // Its threads are the client.
    pin_this_process("1")?;
    let mut fleet = options.start(Job::Plain)?;
    // Slower proxies could not follow the rate.
    let names = [&[INSTALLED, PROFILE_GUIDED][..], &PEERS].concat();
    fleet.proxies.retain(|proxy| names.contains(&proxy.name));
    let seconds = options.schedule.seconds;
    let mut per_sec = u64::MAX;
    for peer in fleet.proxies.iter().filter(|of| PEERS.contains(&of.name)) {
        let highest = Request::get().send("http", &peer.address, seconds)? / seconds;
        per_sec = per_sec.min(highest / 2);
    }
    let per_sec = u32::try_from(per_sec.max(1))?;
    let scenario = Scenario {
        name: NAME,
        limits: Limits::new(1.1, 1.0),
        measure: Box::new(move |proxy, seconds| p99_us(proxy, per_sec, seconds)),
    };
    let title = format!("latency at {per_sec} requests per second, us");
    options
        .schedule
        .compare(&title, &fleet.proxies, &[scenario])
}

/// The connections take turns. A latency counts from the time at which its request was due, so a stall counts for each request that it
/// delays.
fn p99_us(proxy: &Peer, per_sec: u32, seconds: u64) -> anyhow::Result<f64> {
    let connect = |_| {
        let mut client = Client::open(proxy.address.parse()?)?;
        client.status("a.test")?;
        anyhow::Ok(client)
    };
    let clients: Vec<Client> = (0..CONNECTIONS).map(connect).collect::<Result<_, _>>()?;
    let (start, gap) = (
        Instant::now() + START_AFTER,
        Duration::from_secs(1) / per_sec,
    );
    let requests = per_sec * u32::try_from(seconds)?;
    let send = |first: u32, mut client: Client| {
        let turns = (first..requests).step_by(CONNECTIONS as usize);
        let timed = turns.map(|turn| {
            let due = start + gap * turn;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            let status = client.status("a.test")?;
            ensure!(status == 200, "{} answered {status}", proxy.name);
            Ok(due.elapsed().as_secs_f64() * 1e6)
        });
        timed.collect::<anyhow::Result<Vec<f64>>>()
    };
    let mut latencies = Vec::new();
    thread::scope(|scope| {
        let spawn = |(first, client)| scope.spawn(move || send(first, client));
        for thread in Vec::from_iter((0..).zip(clients).map(spawn)) {
            latencies.extend(thread.join().ok().context("a client has panicked")??);
        }
        anyhow::Ok(())
    })?;
    latencies.sort_by(f64::total_cmp);
    Ok(quantile(&latencies, 0.99))
}
