//! Instructions that a shard executes for each request, counted by callgrind.
//!
//! Counts do not depend on the load of the machine, so a change of one percent is visible. Three things make them repeatable:
//! the shard has one worker and no operator; its client and its backend send only while all of its threads sleep, so that
//! each request wakes it equally often; only the worker's thread is counted, because other threads act by the clock. Two runs
//! differ by up to 0.2% (with glibc's allocator 0.8%). Where it matters, the lowest of several runs is used.

mod accepted;
pub(crate) mod callgrind;
mod http2;

use std::iter::zip;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, bail};

use crate::http;
use crate::manifests::{LARGE_BUDGET, ONE_RULE, gateway, route, service, tenant};
use crate::system::{Expected, System};
use crate::{backend, proc, verdict};
use accepted::{Accepted, Row};
use callgrind::{Shard, wait_until_idle};
use http2::Http2;

/// Requests of each kind that are counted.
const REQUESTS: u64 = 500;
/// Requests of each kind before the count starts: they open connections and fill caches.
const WARM_UP: u64 = 20;
/// Runs from which the lowest counts are accepted, or compared when the first run is above the accepted figures.
const RUNS: usize = 3;
/// A count fails when it is this much above the accepted one.
const TOLERANCE: f64 = 0.01;

/// What is counted, in the order of the columns in the file of accepted figures. The further ones are compared with these.
const KINDS: [&str; 7] = [
    "GET",
    "POST 4 KiB",
    "HTTP/2 GET",
    "new connection",
    "GET by expression",
    "POST by a body with long strings",
    "POST by a body with small fields",
];
/// Columns of the file of accepted figures.
const COLUMNS: usize = 4;
/// Position of the requests that a regular expression selects.
const BY_EXPRESSION: usize = 4;
/// Goal for the instructions of a request that a regular expression selects, divided by those of one that a prefix selects.
const EXPRESSION_GOAL: f64 = 1.05;

/// Goal for a request that a JSON field selects, compared with a plain POST of the same size.
const BODY_GOAL: f64 = 2.0;
const BODY_RULE: &str = "[{filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: f}}], backendRefs: [{name: b, port: 80}]}]";
const BODY_FILTER: &str = "---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: bench, name: f}
spec: {bodyMatch: {contentTypes: [application/json], conditions: [{from: JSON, name: /model, value: large}]}}
---
";
const HOST: &str = "r.test";
/// Its only rule has a regular expression.
const EXPRESSION_HOST: &str = "e.test";
const EXPRESSION_RULE: &str = "[{matches: [{path: {type: RegularExpression, value: \"/(v[0-9]+/)?items/[a-z0-9-]+\"}}], backendRefs: [{name: b, port: 80}]}]";

/// What `instructions` measures and where it stores the result.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Add the new figures to the file of accepted figures
    #[arg(long)]
    accept: bool,
    /// Reason for the new figures [default: subject of the last commit]
    #[arg(long, value_name = "TEXT", requires = "accept")]
    note: Option<String>,
    /// Optimised shard-proxy; `cargo xtask bench instructions` builds it
    #[arg(long, value_name = "FILE")]
    shard: PathBuf,
    /// File of accepted figures
    #[arg(long, value_name = "FILE")]
    accepted: PathBuf,
    /// Folder for the profiles, which callgrind_annotate reads
    #[arg(long, value_name = "DIR")]
    profiles: PathBuf,
}

/// Prints the counts beside the accepted ones, and fails when one is above.
pub(crate) fn instructions(options: &Options) -> anyhow::Result<()> {
    crate::train::hot_functions::ensure_ordered(&options.shard)?;
    let platform = platform()?;
    let file = Accepted::read(&options.accepted)?;
    let accepted = file.newest(&platform).map(|row| row.counts);
    let is_above = |count: u64, accepted: u64| count as f64 > accepted as f64 * (1.0 + TOLERANCE);
    let subject = Subject::prepare(options)?;
    let mut counts = subject.measure()?;
    for _ in 1..RUNS {
        let is_high =
            accepted.is_some_and(|accepted| zip(counts, accepted).any(|(a, b)| is_above(a, b)));
        if is_high || options.accept {
            let again = subject.measure()?;
            counts = std::array::from_fn(|kind| counts[kind].min(again[kind]));
        }
    }
    println!("instructions of a shard for each request ({platform})");
    let mut above = Vec::new();
    for (column, (kind, count)) in zip(KINDS, counts).take(COLUMNS).enumerate() {
        let Some(accepted) = accepted.map(|counts| counts[column]) else {
            println!("  {kind}: {count}");
            continue;
        };
        let change = (count as f64 / accepted as f64 - 1.0) * 100.0;
        println!("  {kind}: {count}, accepted {accepted} ({change:+.2}%)");
        above.extend(is_above(count, accepted).then_some(kind));
        if change < -100.0 * TOLERANCE && !options.accept {
            println!("    accept this lower figure, so that it becomes the limit");
        }
    }
    let ratio = counts[BY_EXPRESSION] as f64 / counts[0] as f64;
    verdict(
        "GET by a regular expression / by a prefix",
        ratio,
        EXPRESSION_GOAL,
    );
    for (kind, count) in zip(KINDS, counts).skip(BY_EXPRESSION + 1) {
        verdict(
            &format!("{kind} / plain POST"),
            count as f64 / counts[1] as f64,
            BODY_GOAL,
        );
    }
    let path = options.accepted.display();
    if options.accept {
        let note = options.note.clone();
        file.append(&Row {
            date: proc::output("date", &["-u", "+%F"])?,
            platform,
            counts: std::array::from_fn(|column| counts[column]),
            note: note.map_or_else(|| proc::output("git", &["log", "-1", "--format=%s"]), Ok)?,
        })?;
        println!("added to {path}");
    } else if accepted.is_none() {
        perf_testing::skip_part(&format!(
            "the limit of instructions: {path} has no row for {platform}; `cargo xtask bench instructions --accept` adds one"
        ));
    } else if !above.is_empty() {
        bail!(
            "{} executes over {}% more instructions than accepted. To find out where: callgrind_annotate {}/NAME.callgrind\n\
             To accept the new figures: cargo xtask bench instructions --accept --note REASON",
            above.join(", "),
            TOLERANCE * 100.0,
            options.profiles.display()
        );
    }
    Ok(())
}

/// A shard's program with a stored table, and a backend for the table's only route.
struct Subject<'a> {
    options: &'a Options,
    /// Holds the table.
    system: System,
    address: SocketAddr,
    /// The backend responds when this process sleeps.
    pid: Arc<AtomicU32>,
}

impl<'a> Subject<'a> {
    fn prepare(options: &'a Options) -> anyhow::Result<Self> {
        let pid = Arc::new(AtomicU32::new(0));
        let shard = Arc::clone(&pid);
        let endpoint =
            backend::start(1024, move || wait_until_idle(shard.load(Ordering::Relaxed)))?;
        let manifests = tenant("bench", LARGE_BUDGET)
            + &gateway("bench", "web")
            + &service("bench", "b", &endpoint)
            + &route("bench", "web", "r", ONE_RULE)
            + &route("bench", "web", "e", EXPRESSION_RULE)
            + &route("bench", "web", "j", BODY_RULE)
            + BODY_FILTER;
        let expected = Expected {
            gateways: 1,
            routes: 3,
        };
        let mut system = System::with_one_shard(manifests, expected, None)?;
        let binding = system.bindings()?.into_iter().next();
        let address = binding.context("find the Gateway's address")?.shards[0];
        // The shard has stored its table when it has stopped.
        system.stop_all()?;
        Ok(Self {
            options,
            system,
            address,
            pid,
        })
    }

    /// Instructions for each request, by kind.
    fn measure(&self) -> anyhow::Result<[u64; KINDS.len()]> {
        let profiles = &self.options.profiles;
        let _ = std::fs::remove_dir_all(profiles);
        std::fs::create_dir_all(profiles)
            .with_context(|| format!("create the folder {}", profiles.display()))?;
        let mut shard = Shard::start(
            &self.options.shard,
            &self.system.data(),
            self.address,
            profiles,
        )?;
        self.pid.store(shard.pid(), Ordering::Relaxed);
        let mut counts = [0; KINDS.len()];
        for (count, kind) in counts.iter_mut().zip(KINDS) {
            let mut client = Client::open(kind, self.address)?;
            for _ in 0..WARM_UP {
                client.send(shard.pid())?;
            }
            shard.zero()?;
            for _ in 0..REQUESTS {
                client.send(shard.pid())?;
            }
            let threads = shard.dump(&kind.to_lowercase().replace([' ', '/'], "-"))?;
            // Other threads execute a few instructions for each second, not for each request.
            *count = threads.into_iter().max().unwrap_or(0) / REQUESTS;
        }
        Ok(counts)
    }
}

enum Client {
    Http1(http::Client, Vec<u8>),
    Http2(Http2),
    NewConnection(SocketAddr, Vec<u8>),
}

impl Client {
    fn open(kind: &str, address: SocketAddr) -> anyhow::Result<Self> {
        let get = format!("GET / HTTP/1.1\r\nhost: {HOST}\r\n\r\n").into_bytes();
        Ok(match kind {
            "GET" => Self::Http1(http::Client::open(address)?, get),
            "HTTP/2 GET" => Self::Http2(Http2::open(address)?),
            "new connection" => Self::NewConnection(address, get),
            "GET by expression" => {
                let get = format!("GET /v2/items/x1 HTTP/1.1\r\nhost: {EXPRESSION_HOST}\r\n\r\n");
                Self::Http1(http::Client::open(address)?, get.into_bytes())
            }
            _ if kind.starts_with("POST by") => {
                let item = match kind.ends_with("strings") {
                    true => format!(r#"{{"role":"user","content":"{}"}}"#, "word ".repeat(95)),
                    false => r#"{"id":12345,"name":"an item","sold":true}"#.to_owned(),
                };
                let items = vec![item.as_str(); 4064 / (item.len() + 1)].join(",");
                let body = format!(r#"{{"items":[{items}],"model":"large"}}"#);
                let post = format!(
                    "POST / HTTP/1.1\r\nhost: j.test\r\ncontent-type: application/json\r\ncontent-length: 4096\r\n\r\n{body:4096}"
                );
                Self::Http1(http::Client::open(address)?, post.into_bytes())
            }
            _ => {
                let body = "x".repeat(4096);
                let post = format!(
                    "POST / HTTP/1.1\r\nhost: {HOST}\r\ncontent-length: {}\r\n\r\n{body}",
                    body.len()
                );
                Self::Http1(http::Client::open(address)?, post.into_bytes())
            }
        })
    }

    /// Sends one request, and returns when the shard has finished all work for it.
    fn send(&mut self, shard: u32) -> anyhow::Result<()> {
        let status = match self {
            Self::Http1(client, request) => client.send(request)?.0,
            Self::Http2(client) => client.get(HOST).map(|()| 200)?,
            Self::NewConnection(address, request) => {
                let mut client = http::Client::open(*address)?;
                wait_until_idle(shard);
                let (status, _) = client.send(request)?;
                wait_until_idle(shard);
                status
            }
        };
        if status != 200 {
            bail!("the shard answered {status} under callgrind");
        }
        wait_until_idle(shard);
        Ok(())
    }
}

/// What counts depend on beside our code: the instruction set, and the C library's functions. valgrind shows the same
/// processor to the program on every machine with AVX2.
fn platform() -> anyhow::Result<String> {
    let avx2 = proc::cpu_has("avx2");
    let cpu = if avx2 { "-avx2" } else { "" };
    let libc = proc::output("getconf", &["GNU_LIBC_VERSION"])?;
    Ok(format!("{}{cpu}, {libc}", std::env::consts::ARCH))
}
