//! `cargo xtask bench NAME`: measures Shardway and prints figures.
//!
//! **Invariants**
//! - Other proxies and bare system calls are measured in the same run, in turns. Their ratio to ours is comparable between machines.
//! - Everything uses loopback addresses or a network namespace of its own, is bounded in count and time, and ends with this program.
//! - Only `instructions`, `console` and `soak` fail because of a figure. CI runs only the first, because times depend on the machine's load.

#![allow(clippy::print_stdout)] // figures are what this prints

mod authority;
mod backend;
mod bare;
mod calls;
mod cardinality;
mod certificate;
mod change;
mod check;
mod compare;
mod console;
mod http;
mod http2;
mod ingress;
mod instructions;
mod link;
mod load;
mod manifests;
mod one_shard;
mod peers;
mod policy;
mod proc;
mod processors;
mod propagation;
mod replay;
mod rollback;
mod scale;
mod series;
mod sites;
mod soak;
mod stores;
mod suite;
mod system;
mod tenancy;
mod train;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

use self::compare::Schedule;

/// Measures Shardway.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask bench")]
struct Flags {
    #[command(subcommand)]
    bench: Bench,
}

#[derive(Debug, Subcommand)]
enum Bench {
    /// Time of a backup from three replicas with 100,000 routes, and whether it causes an election
    Backup(manifests::Workload),
    /// Time until a tenant with triple load has its shards, moves under a constant load, and the start of an empty pool
    Capacity(tenancy::CapacityOptions),
    /// Memory of 8 shards with many certificates, and the time of the first handshake with each
    Certs {
        /// ECDSA certificates, in thousands
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
        thousands: u16,
    },
    /// Rewrite rules and backends under traffic, and count failed requests
    Change {
        /// Number of rewrites
        #[arg(long, default_value_t = 1000)]
        changes: usize,
        /// Seconds of traffic
        #[arg(long, default_value_t = 30)]
        seconds: u64,
    },
    /// CPU of `shardway check` for few and for many routes, also with a problem in each
    Check {
        /// Routes of the small input; the large one has ten times as many
        #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u16).range(1..))]
        routes: u16,
    },
    /// Response times, memory and first load of the console with 10,000 Gateways and 100,000 routes; fails above their limits
    Console(console::Options),
    /// Record the load curves that the tests of the autoscaler replay; takes 4 minutes
    Curves,
    /// 20,000 ListenerSets with their own certificates on one Gateway: handshakes, memory, the cost of one more, and `check`
    Domains(tenancy::DomainOptions),
    /// 30,000 tenants with 100,000 hostnames on one sharded address, and the cost of a hop, compared with nginx
    Front(tenancy::FrontOptions),
    /// CPU for each gRPC call and message, compared with HAProxy, nginx and Envoy
    Grpc(compare::Options),
    /// Memory with many host names, and a shard's CPU for one more
    Hosts {
        /// Host names, with one route each
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
        /// New routes that are measured
        #[arg(long, default_value_t = 200)]
        samples: usize,
    },
    /// CPU for requests over HTTP/3 and the memory of an idle connection, compared with HAProxy and nginx
    Http3(compare::Http3Options),
    /// Cold start with many Ingresses, and the cost of a change and of a request, compared with the equivalent routes
    Ingress(ingress::Options),
    /// Instructions of a shard for each request; fails at 1% more than the accepted figures
    Instructions(instructions::Options),
    /// CPU for TCP, passed-through TLS and UDP, compared with HAProxy and nginx
    L4(Schedule),
    /// Truncated responses and the rate of one stream over a link with delay and loss, compared with HAProxy and nginx
    Link(link::Options),
    /// Scale from 4 to 8 shards and back under traffic; count moved Gateways and failed requests
    Moves,
    /// Time until a policy of the GatewayClass applies to 10,000 Gateways, and the entries that it writes
    PolicyClass(manifests::Workload),
    /// CPU that address lists, rate limits, JWT and OIDC add to a request, compared with Envoy
    PolicyCpu(policy::CpuOptions),
    /// A tenant beside 1,000 wrong passwords a second, and beside 10,000 stalled responses with compression
    PolicyFloods,
    /// Instructions that address lists, rate limits, JWT and OIDC add to a request
    PolicyInstructions {
        /// Folder for the profiles, which callgrind_annotate reads
        #[arg(long, value_name = "DIR")]
        profiles: Option<PathBuf>,
    },
    /// Memory of two shards while a client sends 10 million keys to rate limits
    PolicyKeys,
    /// Requests that a rate limit admits over 1, 2, 4 and 16 shards
    PolicyRates {
        /// Seconds of traffic
        #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..))]
        seconds: u64,
    },
    /// CPU for the requests of 100 to 2,500 quiet tenants, and at rest, compared with HAProxy and nginx
    Pool(compare::PoolOptions),
    /// CPU for a request with an external processor, compared with Envoy
    Processors(processors::CpuOptions),
    /// Time from a new route to the swap of the table on its last shard
    Propagation {
        /// Existing routes, for one run each
        #[arg(long, num_args = 1.., default_values_t = [1_000, 100_000])]
        routes: Vec<usize>,
        /// New routes that are measured
        #[arg(long, default_value_t = 200)]
        samples: usize,
    },
    /// CPU for each kind of request, also those of `tls` and `grpc`, with latency and memory, compared with HAProxy, nginx, Envoy and Pingora
    Proxy(compare::Options),
    /// Time and memory of `shardway migrate --replay` for a long access log
    Replay {
        /// Lines of the log
        #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(10..))]
        lines: u32,
    },
    /// Roll 10,000 routes back under traffic, and measure the time until a bad staged change is reverted
    Rollback(rollback::Options),
    /// Start, restart, memory, commands and changes with 10,000 Gateways, 100,000 routes and 1,000 tenants
    Scale(scale::Options),
    /// Number of series with 10,000 active Gateways and 100,000 active routes, and the cost of a scrape
    Series(manifests::Workload),
    /// Memory, descriptors, series and disk during two hours of traffic, changes and moves; fails if one keeps growing
    Soak(soak::Options),
    /// Time from a new route to the swap of the table, with Raft and with etcd as the store
    Stores {
        /// etcd's program; `cargo xtask bench stores` installs it
        #[arg(long, value_name = "FILE")]
        etcd: PathBuf,
        /// Existing routes
        #[arg(long, default_value_t = 1_000)]
        routes: usize,
        /// New routes that are measured in each round
        #[arg(long, default_value_t = 200)]
        samples: usize,
    },
    /// Latency of a tenant beside one that saturates the Gateway which they share
    SharedGateway {
        /// Pairs of runs, with and without each flood
        #[arg(long, default_value_t = 5)]
        rounds: usize,
    },
    /// Latency of a tenant beside one at 20 times its budget, and the CPU shares of weights
    Tenants {
        /// Pairs of runs, with and without each kind of noise
        #[arg(long, default_value_t = 3)]
        rounds: usize,
    },
    /// CPU for each HTTPS request, compared with HAProxy, nginx and Envoy
    Tls(compare::Options),
    /// Send the load from which a release records the profile of its shard
    #[command(hide = true)]
    Train(train::Options),
    /// Time that Shardway adds to the start of a backend at zero
    Wake,
    /// Time until a new route is served in a real Kubernetes with three replicas, by stage; needs root
    Cluster,
    /// Memory and times with up to 200 Gateways in a real Kubernetes, compared with Envoy Gateway and Traefik; needs root
    Gateways,
    /// Run a suite that tests a shard through its sockets
    #[command(subcommand, name = "suites", hide = true)]
    Suite(suite::Suite),
}

fn main() -> ExitCode {
    let done = match Flags::parse().bench {
        Bench::Backup(workload) => stores::backup(workload),
        Bench::Stores {
            etcd,
            routes,
            samples,
        } => stores::stores(&etcd, routes, samples),
        Bench::Change { changes, seconds } => change::change(changes, seconds),
        Bench::Check { routes } => check::check(usize::from(routes)),
        Bench::Console(options) => console::console(options),
        Bench::Grpc(options) => options.run(compare::grpc),
        Bench::Hosts { hosts, samples } => propagation::hosts(hosts, samples),
        Bench::Http3(options) => compare::http3(&options),
        Bench::Ingress(options) => ingress::ingress(options),
        Bench::Instructions(options) => instructions::instructions(&options),
        Bench::L4(schedule) => compare::l4(schedule),
        Bench::Link(options) => link::link(&options),
        Bench::PolicyClass(workload) => policy::class(workload),
        Bench::PolicyCpu(options) => policy::cpu(&options),
        Bench::PolicyFloods => policy::floods(),
        Bench::PolicyInstructions { profiles } => policy::instructions(profiles.as_deref()),
        Bench::PolicyKeys => policy::keys(),
        Bench::PolicyRates { seconds } => policy::rates(seconds),
        Bench::Pool(options) => compare::pool(&options),
        Bench::Processors(options) => processors::cpu(&options),
        Bench::Soak(options) => soak::soak(options),
        Bench::Propagation { routes, samples } => propagation::propagation(&routes, samples),
        Bench::Proxy(options) => options.run(compare::proxy),
        Bench::Replay { lines } => replay::replay(lines as usize),
        Bench::Rollback(options) => rollback::rollback(options),
        Bench::Scale(options) => scale::scale(options),
        Bench::Series(workload) => cardinality::series(workload),
        Bench::Tls(options) => options.run(compare::tls),
        Bench::Train(options) => train::train(options),
        Bench::Capacity(options) => tenancy::capacity(options),
        Bench::Certs { thousands } => tenancy::certs(usize::from(thousands) * 1000),
        Bench::Curves => tenancy::curves(),
        Bench::Domains(options) => tenancy::domains(&options),
        Bench::Front(options) => tenancy::front(options),
        Bench::Moves => tenancy::moves(),
        Bench::Tenants { rounds } => tenancy::neighbours(rounds).and_then(|()| tenancy::weights()),
        Bench::Cluster | Bench::Gateways => Err(anyhow::anyhow!(
            "run this benchmark with `cargo xtask bench`, which starts another program"
        )),
        Bench::SharedGateway { rounds } => tenancy::shared_gateway(rounds),
        Bench::Wake => tenancy::wake(),
        Bench::Suite(suite) => suite.run(),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Prints whether a figure is within its limit.
fn verdict(name: &str, figure: f64, limit: f64) {
    let word = if figure <= limit { "PASS" } else { "MISS" };
    println!("{word}  {name}: {figure:.3} (must be <= {limit})");
}
