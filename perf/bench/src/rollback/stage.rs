//! Breaks one route of a hundred with a staged change.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::ensure;

use super::{ROUTES_PER_TENANT, SIZE};
use crate::http::Client;
use crate::manifests::{LARGE_BUDGET, ONE_RULE, class, gateway, route, service, tenant};
use crate::system::{Expected, System};
use crate::{backend, verdict};

/// Each route gets 20 requests a second, in turns on the two shards.
const INTERVAL: Duration = Duration::from_millis(50);
/// Traffic before the change, and after its last failure.
const MARGIN: Duration = Duration::from_secs(3);
const RUN_MAX: Duration = Duration::from_secs(60);
const MISTAKES: [(u16, &str); 2] = [
    (500, "[{backendRefs: []}]"),
    (
        404,
        "[{matches: [{path: {value: /typo}}], backendRefs: [{name: b, port: 80}]}]",
    ),
];

pub(super) fn revert() -> anyhow::Result<()> {
    let mut base = tenant("shop", &format!("{LARGE_BUDGET}, rollout: Staged"))
        + &gateway("shop", "web")
        + &service("shop", "b", &backend::start(2, || {})?);
    base.extend(
        (1..ROUTES_PER_TENANT).map(|number| route("shop", "web", &format!("r{number}"), ONE_RULE)),
    );
    let files = [
        class(),
        ("base.yaml".into(), base),
        ("route.yaml".into(), route("shop", "web", "r0", ONE_RULE)),
    ];
    for (status, rules) in MISTAKES {
        let system = System::start(&files, SIZE)?;
        system.wait_until_served(Expected {
            gateways: 1,
            routes: ROUTES_PER_TENANT,
        })?;
        measure(&system, status, rules)?;
    }
    Ok(())
}

fn measure(system: &System, status: u16, rules: &str) -> anyhow::Result<()> {
    let mut clients = system
        .shards_of("web")?
        .into_iter()
        .map(Client::open)
        .collect::<anyhow::Result<Vec<_>>>()?;
    let (began, mut changed_at, mut failures) =
        (Instant::now(), None, Vec::<(Instant, usize)>::new());
    for turn in 0_u32.. {
        std::thread::sleep((INTERVAL * turn).saturating_sub(began.elapsed()));
        ensure!(
            began.elapsed() < RUN_MAX,
            "the change to {status} is not reverted: {}",
            system.ask(0, "/api/v1/rollouts")?
        );
        if changed_at.is_none() && began.elapsed() >= MARGIN {
            changed_at = Some(Instant::now());
            system.write("route.yaml", &route("shop", "web", "r0", rules))?;
        }
        let shard = turn as usize % clients.len();
        for number in 0..ROUTES_PER_TENANT {
            match clients[shard].status(&format!("r{number}.test"))? {
                200 => {}
                found if (number, found) == (0, status) => failures.push((Instant::now(), shard)),
                found => anyhow::bail!("r{number}.test answers {found}"),
            }
        }
        if let Some((changed_at, (last, _))) = changed_at.zip(failures.last())
            && last.elapsed() >= MARGIN
        {
            let rollouts = system.ask(0, "/api/v1/rollouts")?;
            ensure!(
                rollouts["stages"][0]["state"] == "reverted",
                "the stage is not reverted: {rollouts}"
            );
            let rate = f64::from(turn) / began.elapsed().as_secs_f64();
            println!(
                "stage: {} requests got {status}, at {rate:.0} requests a second for each of {ROUTES_PER_TENANT} routes",
                failures.len()
            );
            verdict(
                &format!("seconds from the change to the last {status}"),
                (*last - changed_at).as_secs_f64(),
                15.0,
            );
            break;
        }
    }
    let shards = BTreeSet::from_iter(failures.iter().map(|(_, shard)| shard));
    verdict("shards that served the change", shards.len() as f64, 1.0);
    Ok(())
}
