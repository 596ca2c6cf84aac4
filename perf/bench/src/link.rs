//! `link`: whole bodies and the rate of one stream, over a link with 80 ms and 200 Mbit/s, beside HAProxy and nginx.
//!
//! It runs in a network namespace of its own, which has no route out.

mod backend;
mod proxy;
mod rates;
mod whole;

use std::time::Duration;

use anyhow::{Context, anyhow};
use perf_testing::{Link, Shape};

use self::backend::Backend;

const CLEAN: Shape = Shape {
    round_trip: Duration::from_millis(80),
    rate: 200,
    loss: 0,
};
const LOSSY: Shape = Shape { loss: 10, ..CLEAN };

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Responses from Shardway whose bodies are verified; each other proxy sends a tenth. 0 skips this part
    #[arg(long, default_value_t = 10_000)]
    responses: u32,
    /// Seconds of each transfer whose rate is measured. 0 skips this part
    #[arg(long, default_value_t = 5)]
    seconds: u64,
}

pub(crate) fn link(options: &Options) -> anyhow::Result<()> {
    perf_testing::enter_own_network().map_err(|error| anyhow!(error))?;
    // The processes of each proxy share a port. Otherwise, the kernel resets the handshakes in progress of one that stops.
    if let Err(error) = std::fs::write("/proc/sys/net/ipv4/tcp_migrate_req", "1") {
        println!("link: without tcp_migrate_req, a restart loses new connections: {error}");
    }
    let runtime = tokio::runtime::Runtime::new()?;
    let backend = runtime.block_on(Backend::start())?;
    let link = |shape| Link::new(shape).context("create a link; it needs /dev/net/tun");
    if options.seconds > 0 {
        let time = Duration::from_secs(options.seconds);
        rates::measure(&runtime, &link(CLEAN)?, &backend, time)?;
    }
    if options.responses > 0 {
        whole::measure(&runtime, &link(LOSSY)?, &backend, options.responses)?;
    }
    Ok(())
}
