//! `policy-class`: the time until a policy of the GatewayClass applies to all Gateways, and the entries that it writes.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, ensure};

use crate::http::Client;
use crate::manifests::{Workload, policy_for};
use crate::system::{Binding, Expected, Size, System};
use crate::{backend, proc, verdict};

const SHARDS: usize = 8;
const GOAL_SECS: f64 = 10.0;
/// Kind, fields, and the status that the second request of a client then gets.
const POLICIES: [(&str, &str, u16); 2] = [
    (
        "TrafficPolicy",
        "rateLimits: [{name: l, rate: {count: 1, interval: 1h}, by: [{type: ClientIP}]}]",
        429,
    ),
    ("SecurityPolicy", "clientIPs: {deny: [127.0.0.0/8]}", 403),
];

pub(crate) fn class(workload: Workload) -> anyhow::Result<()> {
    let Workload {
        gateways,
        routes,
        tenants,
    } = workload;
    ensure!(
        routes >= gateways,
        "each Gateway needs a route; raise --routes"
    );
    proc::allow_many_files()?;
    println!(
        "{gateways} Gateways, {routes} HTTPRoutes with 3 rules each, {tenants} tenants, {SHARDS} shards"
    );
    let size = Size {
        operators: 1,
        shards: SHARDS,
        cpu: None,
    };
    let system = System::start(&workload.files(&backend::start(2, || {})?), size)?;
    system.wait_until_served(Expected::of(workload))?;
    wait_until_calm(&system)?;
    let bindings = system.bindings()?;
    ensure!(
        bindings.len() == gateways,
        "only {} Gateways have an address",
        bindings.len()
    );
    for (kind, fields, status) in POLICIES {
        let newest = revisions(&system)?.last().context("find a revision")?.0;
        let cpu =
            || [system.operator_cpu(), proc::cpu(&system.shards())].map(|time| time.as_secs_f64());
        let (before, began) = (cpu(), UNIX_EPOCH.elapsed()?.as_secs_f64());
        let policy = policy_for(
            kind,
            "shardway-system",
            ("GatewayClass", "shardway"),
            fields,
        );
        system.write(&format!("{kind}.yaml"), &policy)?;
        // The shards record the time themselves, so nothing needs to disturb them until the end.
        system.wait_for("the entries of the policy", || {
            wait_until_calm(&system)?;
            Ok(
                (written_since(&system, newest)?.iter().sum::<u64>() >= gateways as u64)
                    .then_some(()),
            )
        })?;
        system.wait_until_served(Expected::of(workload))?;
        let (after, mut swapped) = (cpu(), 0.0_f64);
        bindings
            .iter()
            .try_for_each(|binding| expect(binding, status))?;
        for shard in 0..SHARDS {
            swapped = swapped.max(
                system.shard_metric(shard, "shardway_proxy_table_activated_timestamp_seconds")?,
            );
        }
        let written = written_since(&system, newest)?;
        let entries: u64 = written.iter().sum();
        println!(
            "{kind}: each shard of each Gateway answers {status}; {entries} entries in {} revisions; CPU of the operator {:.1} s, of all shards {:.1} s",
            written.len(),
            after[0] - before[0],
            after[1] - before[1]
        );
        verdict(
            &format!("{kind}: seconds until live"),
            swapped - began,
            GOAL_SECS,
        );
        // Each Gateway needs one entry for the policy. So without a further one, no rule was written.
        verdict(
            &format!("{kind}: entries beside one for each Gateway"),
            entries.abs_diff(gateways as u64) as f64,
            0.0,
        );
    }
    Ok(())
}

/// Waits for a second in which the operator uses less than a tenth of a processor. At rest, it still reads the reports of the shards.
fn wait_until_calm(system: &System) -> anyhow::Result<()> {
    system.wait_for("the operator to finish its work", || {
        let before = system.operator_cpu();
        std::thread::sleep(Duration::from_secs(1));
        Ok(
            (system.operator_cpu().saturating_sub(before) < Duration::from_millis(100))
                .then_some(()),
        )
    })
}

/// The number of entries of each revision after `since`.
fn written_since(system: &System, since: u64) -> anyhow::Result<Vec<u64>> {
    let all = revisions(system)?;
    let at = all.iter().position(|(revision, _)| *revision == since);
    let at = at.context("the operator's history lacks some of the revisions")?;
    Ok(all[at + 1..].iter().map(|(_, entries)| *entries).collect())
}

/// The newest revisions, each with the number of entries that it has written or removed.
fn revisions(system: &System) -> anyhow::Result<Vec<(u64, u64)>> {
    let page = system.ask(0, "/api/v1/revisions")?;
    let records = page.as_array().into_iter().flatten();
    records
        .map(|record| {
            record["revision"]
                .as_u64()
                .zip(record["entries"].as_u64())
                .with_context(|| format!("read the revision {record}"))
        })
        .collect()
}

fn expect(binding: &Binding, status: u16) -> anyhow::Result<()> {
    let host = binding.name.replacen('g', "r", 1) + ".test";
    for shard in &binding.shards {
        let mut client = Client::open(*shard)?;
        client.status(&host)?;
        let second = client.status(&host)?;
        ensure!(
            second == status,
            "{} at {shard} answers {second} instead of {status}",
            binding.name
        );
    }
    Ok(())
}
