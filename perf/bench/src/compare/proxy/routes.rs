//! The cost of many routes for a request to one of them.

use anyhow::Context;

use crate::compare::fleet::Options;
use crate::compare::requests::Request;
use crate::compare::schedule::{INSTALLED, Schedule};
use crate::manifests::{ONE_RULE, catch_all, gateway, route, service};
use crate::peers::{BACKEND, Peer};
use crate::system::{Expected, System};
use crate::verdict;

/// Routes of the second Gateway.
const MANY_ROUTES: usize = 10_000;

pub(super) fn compare(options: &Options) -> anyhow::Result<()> {
    let name = format!("CPU with {MANY_ROUTES} routes / with one");
    if !options.selects(&name) {
        return Ok(());
    }
    let system = start_shardway()?;
    let bindings = system.bindings()?;
    let peer = |gateway: &str| {
        let binding = bindings
            .iter()
            .find(|binding| binding.name.ends_with(gateway));
        let address = binding
            .with_context(|| format!("find the Gateway {gateway}"))?
            .public;
        anyhow::Ok(Peer::of(INSTALLED, system.shards()[0], address.to_string()))
    };
    // The difference is small, so this takes more rounds.
    let longer = Schedule {
        rounds: 3 * options.schedule.rounds,
        ..options.schedule
    };
    let medians = longer.medians(&[peer("one")?, peer("many")?], Request::get().over("http"))?;
    verdict(&name, medians[1] / medians[0], 1.02);
    Ok(())
}

fn start_shardway() -> anyhow::Result<System> {
    let mut manifests = gateway("bench", "one")
        + &gateway("bench", "many")
        + &service("bench", "b", BACKEND)
        + &catch_all("bench", "one", "one", ONE_RULE)
        + &catch_all("bench", "many", "many", ONE_RULE);
    for number in 1..MANY_ROUTES {
        manifests += &route("bench", "many", &format!("r{number}"), ONE_RULE);
    }
    let expected = Expected {
        gateways: 2,
        routes: MANY_ROUTES + 1,
    };
    System::with_one_shard(manifests, expected, Some(0))
}
