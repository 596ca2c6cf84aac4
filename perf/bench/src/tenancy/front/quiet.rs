//! What a hop adds to the traffic of the benchmark `pool`. Most requests wake each process on
//! their way. All proxies share CPU 0; the clients and the backend have CPU 1.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, ensure};

use super::pool_sites::{NGINX_IP, PoolSites};
use super::sites::Layout;
use crate::proc;
use crate::series::Quantiles;
use crate::sites::{Clients, Load, Protocol, Site};
use crate::system::System;

const TENANTS: usize = 1000;
/// Each tenant is on two of them.
const SHARDS: usize = 3;
const ROUNDS: u64 = 3;
const LOAD: Load = Load {
    per_sec: 1500,
    duration: Duration::from_secs(5),
    new_connections: 0.05,
    seed: 0,
};

/// A way from the clients to the backend, and what it has cost.
struct Path {
    name: &'static str,
    clients: Clients,
    pids: Vec<u32>,
    /// For each round, the CPU of a request.
    micros: Vec<f64>,
    latencies: Vec<Duration>,
}

pub(super) fn measure() -> anyhow::Result<()> {
    let sites = PoolSites::new(TENANTS)?;
    let unsharded = sites.start(Layout::Unsharded, SHARDS)?;
    let sharded = sites.start(Layout::Sharded, SHARDS)?;
    let nginx = sites.start_nginx()?;
    for pid in unsharded.shards().into_iter().chain(sharded.shards()) {
        proc::pin(pid, "0")?;
    }
    let (own, other) = own_and_other_shards(&sharded)?;
    proc::pin_this_process("1")?;
    for (title, protocol) in [
        ("HTTP/1.1 in clear text", Protocol::Http1),
        ("HTTP/2 and TLS", Protocol::Http2),
    ] {
        let path = |name, pids, entries: Vec<SocketAddr>| {
            let address_of = move |site: Site| entries[site.number];
            anyhow::Ok(Path {
                name,
                clients: Clients::with_addresses(address_of, protocol, TENANTS, &sites.authority)?,
                pids,
                micros: Vec::new(),
                latencies: Vec::new(),
            })
        };
        let through = |name, system: &System, shards| {
            path(name, system.shards(), entries(system, protocol, shards)?)
        };
        let of_nginx = vec![(NGINX_IP, protocol.port()).into(); TENANTS];
        let mut paths = [
            through("unsharded", &unsharded, &own)?,
            through("direct", &sharded, &own)?,
            through("over a hop", &sharded, &other)?,
            path("nginx", vec![nginx.id()], of_nginx)?,
        ];
        for seed in 0..ROUNDS {
            for path in &mut paths {
                path.run(Load { seed, ..LOAD })?;
            }
        }
        println!("1,000 quiet tenants, {title}; 5% of the requests open a connection");
        paths.into_iter().for_each(Path::print);
    }
    proc::pin_this_process("0,1")
}

/// For each site, one shard that has it, and the shard that lacks it.
fn own_and_other_shards(system: &System) -> anyhow::Result<(Vec<usize>, Vec<usize>)> {
    let placement = system.ask(0, "/api/v1/placement")?;
    let gateways = placement["gateways"].as_array().into_iter().flatten();
    let shards_by_gateway: HashMap<_, _> = gateways
        .map(|gateway| (gateway["gateway"].as_str(), &gateway["shards"]))
        .collect();
    let pairs = Site::first(TENANTS).map(|site| {
        let name = format!("{0}/{0}", site.name());
        let shards = shards_by_gateway.get(&Some(name.as_str())).copied();
        let shards = shards.with_context(|| format!("find the shards of {name}"))?;
        let own: [usize; 2] = serde_json::from_value(shards.clone())?;
        let other = (0..SHARDS).find(|shard| !own.contains(shard));
        let other = other.with_context(|| format!("{name} is on all shards"))?;
        Ok((own[site.number % 2], other))
    });
    pairs.collect()
}

/// The address of the front on each of these shards.
fn entries(
    system: &System,
    protocol: Protocol,
    shards: &[usize],
) -> anyhow::Result<Vec<SocketAddr>> {
    let mut bindings = system.bindings()?.into_iter();
    let front = bindings
        .find(|binding| binding.name == "front" && binding.public.port() == protocol.port())
        .context("find the port of the front")?;
    Ok(shards.iter().map(|shard| front.shards[*shard]).collect())
}

impl Path {
    fn run(&mut self, load: Load) -> anyhow::Result<()> {
        self.clients.warm_up()?;
        let before = proc::cpu(&self.pids);
        let results = self.clients.run(load);
        let used = proc::cpu(&self.pids).saturating_sub(before);
        let (name, errors) = (self.name, &results.errors);
        ensure!(results.failed == 0, "{name}: requests failed: {errors:#?}");
        let requests = results.successes.len() as f64;
        self.micros.push(1e6 * used.as_secs_f64() / requests);
        let latencies = results.successes.iter().map(|success| success.latency);
        self.latencies.extend(latencies);
        Ok(())
    }

    fn print(mut self) {
        self.micros.sort_by(f64::total_cmp);
        let (name, cpu) = (self.name, proc::quantile(&self.micros, 0.5));
        let Quantiles { p50, p99 } = Quantiles::of(self.latencies);
        println!("  {name}: {cpu:.0} us of CPU; latency p50 {p50:.2} ms, p99 {p99:.2} ms");
    }
}
