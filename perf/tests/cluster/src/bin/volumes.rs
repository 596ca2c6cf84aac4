//! Creates a folder for each claim of the StorageClass `local`. `shardway-cluster up` starts this program.

#![allow(clippy::print_stdout)] // standard output is the log

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Parser;
use perf_cluster::api::Api;
use perf_cluster::volumes;

/// Creates a folder for each claim of the StorageClass `local`.
#[derive(Debug, Parser)]
#[command(name = "shardway-cluster-volumes")]
struct Flags {
    /// Address of the API server
    #[arg(long)]
    server: SocketAddr,

    /// Folder with ca.crt, volumes.crt and volumes.key
    #[arg(long, value_name = "DIR")]
    pki: PathBuf,

    /// Folder for the volumes
    #[arg(long, value_name = "DIR")]
    root: PathBuf,
}

fn main() -> anyhow::Result<()> {
    let flags = Flags::parse();
    let api = Api::new(flags.server, &flags.pki, "volumes")?;
    volumes::run(&api, &flags.root, |text| println!("{text}"));
    Ok(())
}
