//! `proxy`: CPU for each proxied request, compared with HAProxy, nginx, Envoy and Pingora.

mod idle;

use std::path::Path;

use anyhow::Context;

use super::{Scenario, Schedule};
use crate::load::wrk;
use crate::manifests::{ONE_RULE, catch_all, gateway, route, service};
use crate::peers::{self, BACKEND, Peer};
use crate::system::{Expected, System};
use crate::verdict;

/// Routes of the second Gateway. Their cost for requests to other routes is measured.
const MANY_ROUTES: usize = 10_000;

/// Measures the proxies in turns. The proxies run on CPU 0, client and backend on CPU 1. `envoy` and `pingora` are programs.
pub(crate) fn proxy(
    schedule: Schedule,
    envoy: Option<&Path>,
    pingora: Option<&Path>,
) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let system = start_shardway()?;
    let mut addresses = system.bindings()?.into_iter().map(|binding| binding.public);
    let one = addresses
        .next()
        .context("find the Gateway with one route")?;
    let many = addresses
        .next()
        .context("find the Gateway with many routes")?;
    let mut proxies = vec![Peer::of("Shardway", system.shards()[0], one.to_string())];
    proxies.extend(peers::start(folder.path(), envoy)?);
    match pingora {
        Some(program) => proxies.push(peers::pingora(program)?),
        None => println!("without Pingora: set --pingora to its program"),
    }
    let versions: Vec<&str> = proxies[1..].iter().map(|peer| &*peer.version).collect();
    println!(
        "proxy: one core for each proxy, routing and metrics on; {}",
        versions.join(", ")
    );

    let scenarios = scenarios();
    schedule.compare("request", &proxies, &scenarios)?;

    let gateways = [one, many].map(|address| {
        let pid = system.shards()[0];
        Peer::of("Shardway", pid, address.to_string())
    });
    // The difference is small, so this takes more rounds.
    let longer = Schedule {
        rounds: 3 * schedule.rounds,
        ..schedule
    };
    let medians = longer.medians(&gateways, &scenarios[0].run)?;
    let name = format!("CPU with {MANY_ROUTES} routes / with one");
    verdict(&name, medians[1] / medians[0], 1.02);

    for proxy in &proxies {
        let kib = idle::memory_kib(proxy)?;
        println!("{}: {kib:.1} KiB for each idle connection", proxy.name);
        if proxy.name == "Shardway" {
            verdict("KiB for each idle connection", kib, 4.0);
        }
    }
    Ok(())
}

/// The first one is also used for other comparisons.
fn scenarios() -> Vec<Scenario<'static>> {
    let get = |name, goal, path: &'static str, connections, script: Option<&'static str>| {
        Scenario::new(name, goal, move |proxy, seconds| {
            let url = format!("http://{}{path}", proxy.address);
            wrk(&url, connections, script, seconds)
        })
    };
    let post = "wrk.method = 'POST'; wrk.body = string.rep('x', 1024)";
    let close = "wrk.headers['Connection'] = 'close'";
    let splicing = |proxy: &Peer, seconds| {
        let address = proxy.splicing.as_ref().unwrap_or(&proxy.address);
        wrk(&format!("http://{address}/1m"), 8, None, seconds)
    };
    vec![
        get("GET, 1 KiB", 0.95, "/", 64, None),
        get("POST of 1 KiB", 1.0, "/", 64, Some(post)),
        get("responses of 64 KiB", 0.95, "/64k", 16, None),
        Scenario::new("responses of 1 MiB, HAProxy with splice", 1.2, splicing),
        get(
            "a new connection for each request",
            1.1,
            "/",
            64,
            Some(close),
        ),
    ]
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
