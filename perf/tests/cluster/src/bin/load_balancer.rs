//! Assigns addresses to Services of type LoadBalancer. `shardway-cluster up` starts this program.

#![allow(clippy::print_stdout)] // standard output is the log

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Parser;
use perf_cluster::api::Api;
use perf_cluster::layout::Balancer;
use perf_cluster::load_balancer;

/// Assigns addresses to Services of type LoadBalancer.
#[derive(Debug, Parser)]
#[command(name = "shardway-cluster-load-balancer")]
struct Flags {
    /// Address of the API server
    #[arg(long)]
    server: SocketAddr,

    /// Folder with ca.crt, load-balancer.crt and load-balancer.key
    #[arg(long, value_name = "DIR")]
    pki: PathBuf,

    /// Address range; can be repeated
    #[arg(long = "range", value_name = "CIDR", required = true)]
    ranges: Vec<ipnet::IpNet>,

    /// What serves the addresses
    #[arg(long, value_enum, default_value = "instant")]
    mode: Balancer,

    /// Folder for the configuration of HAProxy
    #[arg(long, value_name = "DIR", default_value = "haproxy")]
    folder: PathBuf,
}

fn main() -> anyhow::Result<()> {
    let flags = Flags::parse();
    let api = Api::new(flags.server, &flags.pki, "load-balancer")?;
    let log = |text: &str| println!("{text}");
    std::thread::scope(|scope| {
        scope.spawn(|| load_balancer::proxies::run(&api, flags.mode, &flags.folder, log));
        load_balancer::run(&api, &flags.ranges, flags.mode, log);
    });
    Ok(())
}
