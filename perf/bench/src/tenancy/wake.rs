//! `wake`: the time that Shardway adds before and after the start of a pod. It excludes the requests to the API server.

use std::time::{Duration, Instant};

use anyhow::{anyhow, ensure};

use super::{address, start_shard};
use crate::http::Client;
use crate::manifests::{annotated, gateway, route};
use crate::series::Quantiles;
use crate::system::System;
use crate::{backend, verdict};

const SAMPLES: usize = 30;
/// Requests that wait for each backend.
const CLIENTS: usize = 10;
/// Stands for the start of the pod.
const POD_START: Duration = Duration::from_millis(200);

/// Wakes one backend after the other.
pub(crate) fn wake() -> anyhow::Result<()> {
    let endpoint = backend::start(2, || {})?;
    let system = start_shard(
        gateway("bench", "web") + &route("bench", "web", "other", "[{}]"),
        1,
    )?;
    let address = address(&system, "web")?;
    let (mut before_start, mut after_start, mut wrong) = (Vec::new(), Vec::new(), 0);
    for name in (0..SAMPLES).map(|sample| format!("app{sample}")) {
        let file = format!("{name}.yaml");
        system.change(&file, &application(&name, ""))?;
        std::thread::sleep(POD_START);
        let sent = Instant::now();
        let clients = [(); CLIENTS].map(|()| {
            let host = format!("{name}.test");
            std::thread::spawn(move || Client::open(address)?.status(&host))
        });
        while !is_waking(&system, &name)? {
            ensure!(
                sent.elapsed() < Duration::from_secs(10),
                "the shard does not report {name}"
            );
            std::thread::sleep(Duration::from_millis(1));
        }
        before_start.push(sent.elapsed());
        std::thread::sleep(POD_START);
        let ready = Instant::now();
        system.write(
            &file,
            &application(&name, &format!("shardway.dev/endpoints: \"{endpoint}\"")),
        )?;
        for client in clients {
            let status = client.join().map_err(|_| anyhow!("a client panicked"))?;
            wrong += u32::from(status.ok() != Some(200));
        }
        after_start.push(ready.elapsed());
    }
    let (before, after) = (Quantiles::of(before_start), Quantiles::of(after_start));
    println!("wake: {SAMPLES} backends at zero, {CLIENTS} requests for each");
    println!(
        "  first request to the leader: p50 {:.1} ms, p99 {:.1} ms",
        before.p50, before.p99
    );
    println!(
        "  new endpoint to the last response: p50 {:.1} ms, p99 {:.1} ms",
        after.p50, after.p99
    );
    verdict("added milliseconds, p50", before.p50 + after.p50, 50.0);
    verdict("wrong responses", f64::from(wrong), 0.0);
    Ok(())
}

/// A route and its Service.
fn application(name: &str, annotation: &str) -> String {
    let annotations =
        format!("annotations: {{shardway.dev/wake: deployment/{name}, {annotation}}}");
    annotated(
        "v1",
        "Service",
        "bench",
        name,
        &annotations,
        "{ports: [{port: 80}]}",
    ) + &route(
        "bench",
        "web",
        name,
        &format!("[{{backendRefs: [{{name: {name}, port: 80}}]}}]"),
    )
}

fn is_waking(system: &System, name: &str) -> anyhow::Result<bool> {
    let shards = system.ask(0, "/api/v1/shards")?;
    let mut waking = shards[0]["usage"]["waking"]
        .as_array()
        .into_iter()
        .flatten();
    Ok(waking.any(|backend| backend["name"] == name))
}
