//! `front`: many tenants on one shared address, with and without sharding, beside nginx.

mod hop;
mod large;
mod sites;

use self::sites::{Layout, Sites};
use crate::peers;
use crate::{proc, verdict};

/// What `front` runs.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct FrontOptions {
    /// Gateways of the part `large`; each has its own tenant
    #[arg(long, default_value_t = 30_000, value_parser = clap::value_parser!(u32).range(100..))]
    gateways: u32,
    /// Hostnames of all these Gateways; each has its own certificate
    #[arg(long, default_value_t = 100_000)]
    hostnames: u32,
    /// Run only this part
    #[arg(long)]
    only: Option<Part>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// The CPU and the time of a request, direct and over a hop
    Hop,
    /// The memory of a shard with 3,000 tenants, in pools of 2 and 8
    Memory,
    /// 16 shards: memory, keys, one more tenant, a new shard, and the loss of two shards
    Large,
}

pub(crate) fn front(options: FrontOptions) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let runs = |part| options.only.is_none_or(|only| only == part);
    if runs(Part::Hop) {
        hop::measure()?;
    }
    if runs(Part::Memory) {
        memory()?;
    }
    if runs(Part::Large) {
        let hostnames = options.hostnames.max(options.gateways);
        large::measure(&Sites::new(options.gateways as usize, hostnames as usize)?)?;
    }
    Ok(())
}

fn memory() -> anyhow::Result<()> {
    let sites = Sites::new(3000, 3000)?;
    println!("3,000 tenants with one hostname and one certificate each");
    let largest_mib = |layout, shards| {
        let system = sites.start(layout, shards)?;
        let mib = system.shards().into_iter().map(proc::rss_mib);
        let mib = mib.fold(0.0, f64::max);
        println!("  {layout:?}, {shards} shards: at most {mib:.0} MiB");
        anyhow::Ok(mib)
    };
    largest_mib(Layout::Unsharded, 8)?;
    let of_two = largest_mib(Layout::Sharded, 2)?;
    let of_eight = largest_mib(Layout::Sharded, 8)?;
    let (nginx, _folder) = sites.start_nginx()?;
    println!("  nginx: {:.0} MiB", proc::rss_mib(nginx.id()));
    verdict("memory in a pool of 8 / of 2", of_eight / of_two, 0.5);
    Ok(())
}
