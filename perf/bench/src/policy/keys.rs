//! `policy-keys`: the memory of rate limits while a client sends new keys. The second shard gets only the counts of the first.

use std::ops::Range;

use anyhow::{Context, ensure};

use super::rates::SETTLE;
use crate::http::Client;
use crate::manifests::{REDIRECT, class, gateway, policy_for, route};
use crate::system::{Expected, Size, System};
use crate::{proc, verdict};

const KEYS: usize = 10_000_000;
/// The memory is read after each of these parts of the keys. The first part fills the table.
const PARTS: usize = 5;
/// Limits of the route. Each request is a new key for each of them.
const LIMITS: usize = 16;
/// Requests in one write.
const PIPELINED: usize = 100;
/// The bound in `docs/reference/limits.md`.
const BUCKETS_MAX: f64 = 524_288.0;

pub(crate) fn keys() -> anyhow::Result<()> {
    // No request is refused, because it would not reach the further limits.
    let manifests =
        gateway("bench", "web") + &limited("flood", LIMITS, KEYS) + &limited("once", 1, 1);
    let size = Size {
        operators: 1,
        shards: 2,
        cpu: None,
    };
    let system = System::start(&[class(), ("all.yaml".into(), manifests)], size)?;
    system.wait_until_served(Expected {
        gateways: 1,
        routes: 2,
    })?;
    std::thread::sleep(SETTLE);
    let address = system.shards_of("web")?.into_iter().min();
    let mut client = Client::open(address.context("find shard 0")?)?;
    ensure!(
        [client.status("once.test")?, client.status("once.test")?] == [302, 429],
        "the limit is not in effect"
    );

    let buckets = |shard| system.labelled_metric(shard, "shardway_proxy_rate_limit_keys", "");
    println!("| keys | buckets of each shard | peak RSS of each shard, MiB |\n|---|---|---|");
    let row = |keys: usize| {
        let peaks = [0, 1].map(|shard| proc::peak_mib(system.shards()[shard]));
        println!(
            "| {keys} | {}, {} | {:.1}, {:.1} |",
            buckets(0)?,
            buckets(1)?,
            peaks[0],
            peaks[1]
        );
        anyhow::Ok(peaks[0].max(peaks[1]))
    };
    let mut peaks = vec![row(0)?];
    let requests = KEYS / LIMITS / PARTS;
    for part in 1..=PARTS {
        send(&mut client, (part - 1) * requests..part * requests)?;
        peaks.push(row(part * requests * LIMITS)?);
    }
    let seen = buckets(0)? + system.policy_events(0, "buckets_full")?;
    ensure!(seen >= KEYS as f64, "the limits have seen only {seen} keys");
    ensure!(
        client.status("once.test")? == 429,
        "the new keys have reset an empty bucket"
    );
    ensure!(
        buckets(1)? > (LIMITS * PIPELINED) as f64,
        "the second shard gets no counts"
    );
    println!();
    verdict(
        "buckets of a shard",
        buckets(0)?.max(buckets(1)?),
        BUCKETS_MAX,
    );
    verdict(
        "peak RSS after all keys / after a fifth",
        peaks[PARTS] / peaks[1],
        1.1,
    );
    Ok(())
}

/// A route with limits by a header. No bucket refills during the run.
fn limited(name: &str, limits: usize, burst: usize) -> String {
    let limits = (0..limits).map(|number| format!("{{name: l{number}, rate: {{count: 1, interval: 10m}}, burst: {burst}, by: [{{type: Header, name: x-key}}]}}"));
    let fields = format!("rateLimits: [{}]", Vec::from_iter(limits).join(", "));
    route("bench", "web", name, REDIRECT)
        + &policy_for("TrafficPolicy", "bench", ("HTTPRoute", name), &fields)
}

fn send(client: &mut Client, values: Range<usize>) -> anyhow::Result<()> {
    for first in values.step_by(PIPELINED) {
        let requests = (first..first + PIPELINED)
            .map(|value| format!("GET / HTTP/1.1\r\nhost: flood.test\r\nx-key: {value}\r\n\r\n"));
        client.write(String::from_iter(requests).as_bytes())?;
        for _ in 0..PIPELINED {
            let (status, _) = client.receive()?;
            ensure!(status == 302, "a request with a new key got {status}");
        }
    }
    Ok(())
}
