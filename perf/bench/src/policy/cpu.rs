//! `policy-cpu`: the CPU that policies add to a request.

use std::net::SocketAddr;
use std::path::PathBuf;

use super::case::{self, Case, PLAIN};
use super::envoy;
use super::issuer::Issuer;
use super::paired::{Block, Estimate};
use crate::compare::Schedule;
use crate::load::wrk;
use crate::peers::{self, BACKEND, HAPROXY, Peer};
use crate::{proc, verdict};

/// The goals are for a machine on which HAProxy needs this much for a GET, microseconds.
const HAPROXY_MICROS: f64 = 11.0;
/// Added microseconds on that machine.
const GOALS: [(Case, f64); 4] = [
    (Case::Addresses, 0.2),
    (Case::RateLimit, 0.3),
    (Case::Jwt, 2.0),
    (Case::Oidc, 3.0),
];
/// The CPU of a whole request of [`Case::Three`], divided by that of Envoy.
const ENVOY_GOAL: f64 = 0.35;
/// Pairs of turns in a block of the shard.
const PAIRS: usize = 50;
/// Pairs for other proxies, whose figures need less precision.
const PEER_PAIRS: usize = 5;

/// What `policy-cpu` runs. The schedule is that of the comparison of whole requests.
#[derive(Debug, clap::Args)]
pub(crate) struct CpuOptions {
    /// Envoy's program; `cargo xtask bench` downloads it
    #[arg(long, value_name = "FILE")]
    envoy: Option<PathBuf>,
    /// Samples of the added CPU of each policy
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(6..))]
    blocks: u16,
    #[command(flatten)]
    schedule: Schedule,
}

/// A proxy with all cases. The lists have the order of [`Case::ALL`].
struct Subject {
    /// With the address that has no policy.
    peer: Peer,
    addresses: Vec<SocketAddr>,
    credentials: Vec<Option<String>>,
    pairs: usize,
}

pub(crate) fn cpu(options: &CpuOptions) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let backend = peers::backend(folder.path())?;
    let issuer = Issuer::start()?;
    let (system, credentials) = case::start_shard(BACKEND, &issuer)?;
    let address = |gateway| anyhow::Ok(system.shards_of(gateway)?[0]);
    let mut subjects = vec![Subject {
        peer: Peer::of("Shardway", system.shards()[0], address(PLAIN)?.to_string()),
        addresses: Case::ALL
            .iter()
            .map(|case| address(case.gateway()))
            .collect::<Result<_, _>>()?,
        credentials,
        pairs: PAIRS,
    }];
    let envoy = envoy::start(folder.path(), options.envoy.as_deref(), &issuer)?;
    subjects.extend(envoy.map(|(peer, credentials)| Subject {
        peer,
        addresses: Case::ALL.map(envoy::address).into(),
        credentials,
        pairs: PEER_PAIRS,
    }));
    let config = format!(
        "listen f\n  bind {HAPROXY} backlog 4096\n  server s1 {BACKEND} pool-max-conn 512\n"
    );
    let haproxy = peers::haproxy(folder.path(), &config)?;
    whole_requests(&subjects, &haproxy, options.schedule)?;

    // With a processor of its own, a slower proxy would find more requests each time it wakes, which hides a part of the added cost. Here
    // the client, the proxy and the backend take turns on one processor, with whole batches.
    let proxies = subjects.iter().map(|subject| subject.peer.pid);
    for pid in proxies.chain([haproxy.pid, backend.id(), std::process::id()]) {
        proc::pin(pid, "0")?;
        proc::set_batch(pid)?;
    }
    added(&subjects, &haproxy, options.blocks)
}

/// Compares [`Case::Three`] with the method of the benchmark `proxy`. HAProxy's figure shows whether both methods have the same scale.
fn whole_requests(subjects: &[Subject], haproxy: &Peer, schedule: Schedule) -> anyhow::Result<()> {
    let [ours, envoy] = subjects else {
        return Ok(());
    };
    let three = Case::Three as usize;
    let proxies = [ours, envoy]
        .map(|of| Peer::of(of.peer.name, of.peer.pid, of.addresses[three].to_string()));
    let mut proxies = Vec::from(proxies);
    proxies.push(Peer::of(haproxy.name, haproxy.pid, haproxy.address.clone()));
    let header = ours.credentials[three].as_deref().unwrap_or_default();
    let (name, value) = header.split_once(": ").unwrap_or_default();
    let script = format!("wrk.headers['{name}'] = '{value}'");
    let medians = schedule.medians(&proxies, |proxy, seconds| {
        wrk(
            &format!("http://{}/", proxy.address),
            64,
            (proxy.pid != haproxy.pid).then_some(&script),
            seconds,
        )
    })?;
    let title = Case::Three.title();
    println!(
        "a GET with {title} ({} bytes in {name}): Shardway {:.1} us, Envoy {:.1} us; a plain GET of HAProxy: {:.1} us",
        value.len(),
        medians[0],
        medians[1],
        medians[2]
    );
    verdict(
        &format!("{title}: CPU / that of Envoy"),
        medians[0] / medians[1],
        ENVOY_GOAL,
    );
    Ok(())
}

fn added(subjects: &[Subject], haproxy: &Peer, blocks: u16) -> anyhow::Result<()> {
    let mut samples = Case::ALL.map(|_| vec![Vec::new(); subjects.len()]);
    let mut references = Vec::new();
    for _ in 0..blocks {
        for (index, samples) in samples.iter_mut().enumerate() {
            let reference = Block::measure(
                haproxy.pid,
                [haproxy.address.parse()?; 2],
                &case::request(None),
                PEER_PAIRS,
            )?
            .base;
            references.push(reference);
            for (subject, samples) in subjects.iter().zip(samples) {
                let addresses = [subject.peer.address.parse()?, subject.addresses[index]];
                let request = case::request(subject.credentials[index].as_deref());
                let block = Block::measure(subject.peer.pid, addresses, &request, subject.pairs)?;
                samples.push(block.added * HAPROXY_MICROS / reference);
            }
        }
    }
    println!(
        "\nHAProxy needs {} us for a GET; the table is scaled to {HAPROXY_MICROS} us\n",
        Estimate::of(references)
    );
    let names = Vec::from_iter(subjects.iter().map(|subject| subject.peer.name));
    println!(
        "| added CPU, us (95% interval) | {} |\n|---|{}",
        names.join(" | "),
        "---|".repeat(names.len())
    );
    let estimates = samples.map(|of| Vec::from_iter(of.into_iter().map(Estimate::of)));
    for (case, estimates) in Case::ALL.iter().zip(&estimates) {
        let cells = Vec::from_iter(estimates.iter().map(Estimate::to_string));
        println!("| {} | {} |", case.title(), cells.join(" | "));
    }
    println!();
    for (case, goal) in GOALS {
        let ours = estimates[case as usize][0];
        verdict(&format!("{}: added us", case.title()), ours.median, goal);
        if (ours.low..ours.high).contains(&goal) {
            println!("      not certain: the interval contains the goal; raise --blocks");
        }
    }
    Ok(())
}
