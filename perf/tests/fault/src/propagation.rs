//! `cargo xtask bench cluster`: the time from the API server's response to a new route until each shard answers with it.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::anyhow;
use perf_load::marked;

use crate::cluster::{Installation, wait};
use crate::control_plane::replicas;
use crate::tenant::Tenant;

/// New routes in each measurement.
const SAMPLES: usize = 200;
/// Pause between them, in which the status is written.
const PAUSE: Duration = Duration::from_millis(100);
const BURST: usize = 1000;
const CHURN_PER_SEC: u32 = 50;
/// The leader's histograms for the columns, with their labels.
const STAGES: [(&str, &str); 5] = [
    ("shardway_translate_duration_seconds", ""),
    ("shardway_raft_fsync_duration_seconds", ""),
    (STAGE, r#"{stage="commit"}"#),
    (STAGE, r#"{stage="prepare"}"#),
    (STAGE, r#"{stage="activate"}"#),
];
const STAGE: &str = "shardway_propagation_stage_duration_seconds";

/// Must run in the cluster's network.
pub(crate) fn run(installation: &Installation) -> anyhow::Result<()> {
    let tenant = &Tenant::create(installation)?;
    let leader = replicas(installation)?.0.admin;
    println!(
        "Milliseconds. Stages are means: the write precedes the measured time, and commit includes plan and one fsync.\n"
    );
    println!(
        "| changes | p50 | p99 | write | plan | fsync | commit | prepare | activate |\n|---|---|---|---|---|---|---|---|---|"
    );
    measure(tenant, leader, "one by one")?;

    let began = Instant::now();
    let names: Vec<String> = (0..BURST).map(|number| format!("burst-{number}")).collect();
    let parts = names.chunks(BURST / 8);
    std::thread::scope(|scope| {
        let writers: Vec<_> = parts
            .clone()
            .map(|part| scope.spawn(|| part.iter().try_for_each(|name| tenant.put_route(name, 0))))
            .collect();
        writers
            .into_iter()
            .try_for_each(|writer| writer.join().map_err(|_| anyhow!("a writer panicked"))?)
    })?;
    let written = began.elapsed();
    let served: anyhow::Result<Duration> = parts
        .filter_map(<[_]>::last)
        .map(|name| tenant.wait_for_route(name, 0))
        .sum();
    wait("the statuses", || {
        let written =
            || marked::metric(leader, r#"shardway_status_writes_total{result="written"}"#);
        let before = written();
        std::thread::sleep(Duration::from_secs(1));
        Ok(written() == before)
    })?;
    measure(tenant, leader, &format!("after {BURST} at once"))?;

    let is_done = AtomicBool::new(false);
    let rate = std::thread::scope(|scope| {
        let churn = scope.spawn(|| churn(tenant, &names, &is_done));
        let measured = measure(tenant, leader, &format!("under {CHURN_PER_SEC} per second"));
        is_done.store(true, Ordering::Relaxed);
        measured.and(churn.join().map_err(|_| anyhow!("a writer panicked"))?)
    })?;
    println!(
        "\nThe {BURST} routes were written in {written:.1?} and served {:.0?} later. The churn reached {rate:.0} changes per second.",
        served?
    );
    Ok(())
}

/// Changes the routes in turn. Returns the changes per second.
fn churn(tenant: &Tenant, routes: &[String], is_done: &AtomicBool) -> anyhow::Result<f64> {
    let (began, mut changes) = (Instant::now(), 0_u32);
    for route in routes
        .iter()
        .cycle()
        .take_while(|_| !is_done.load(Ordering::Relaxed))
    {
        changes += 1;
        tenant.put_route(route, changes.into())?;
        std::thread::sleep(
            (Duration::from_secs(changes.into()) / CHURN_PER_SEC).saturating_sub(began.elapsed()),
        );
    }
    Ok(f64::from(changes) / began.elapsed().as_secs_f64())
}

/// Creates routes one by one, and prints a row.
fn measure(tenant: &Tenant, leader: SocketAddr, title: &str) -> anyhow::Result<()> {
    let read = || {
        STAGES.map(|(name, labels)| {
            ["sum", "count"].map(|part| {
                marked::metric(leader, &format!("{name}_{part}{labels}")).unwrap_or(f64::NAN)
            })
        })
    };
    let before = read();
    let (mut times, mut writing) = (Vec::new(), Duration::ZERO);
    for number in 0..SAMPLES {
        let (name, began) = (
            format!("{}-{number}", title.replace(' ', "-")),
            Instant::now(),
        );
        tenant.put_route(&name, 0)?;
        writing += began.elapsed();
        times.push(tenant.wait_for_route(&name, 0)?);
        std::thread::sleep(PAUSE);
    }
    times.sort_unstable();
    let own = [
        times[SAMPLES / 2],
        times[SAMPLES * 99 / 100 - 1],
        writing / SAMPLES as u32,
    ]
    .map(|time| time.as_secs_f64());
    let stages = read()
        .into_iter()
        .zip(before)
        .map(|([sum, count], [old_sum, old_count])| (sum - old_sum) / (count - old_count));
    let cells: Vec<String> = own
        .into_iter()
        .chain(stages)
        .map(|seconds| format!("{:.1}", seconds * 1000.0))
        .collect();
    println!("| {title} | {} |", cells.join(" | "));
    Ok(())
}
