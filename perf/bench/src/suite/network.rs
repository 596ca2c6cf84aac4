//! What lies between a shard and the clients and servers of a suite.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, anyhow};
use perf_testing::{Link, Shape};

use crate::system::Settings;

/// A request passes it twice, so it has 80 ms in all.
const EACH_SIDE: Shape = Shape {
    round_trip: Duration::from_millis(40),
    rate: 200,
    loss: 0,
};

#[derive(Debug, clap::Args)]
#[group(id = "network")]
pub(crate) struct Options {
    /// Put a link with 40 ms and 200 Mbit/s on each side of the shard; needs a network namespace and /dev/net/tun
    #[arg(long)]
    link: bool,
}

/// Loopback, or a link. The shard and the servers both listen at the far end of the link.
pub(super) struct Network(Option<Link>);

impl Options {
    /// With a link, this program starts again in its own network namespace.
    pub(super) fn enter(&self) -> anyhow::Result<Network> {
        if !self.link {
            return Ok(Network(None));
        }
        perf_testing::enter_own_network().map_err(|error| anyhow!(error))?;
        let link = Link::new(EACH_SIDE).context("create a link; it needs /dev/net/tun")?;
        Ok(Network(Some(link)))
    }
}

impl Network {
    /// Where a server listens instead of an address on loopback.
    pub(super) fn place(&self, on_loopback: SocketAddr) -> SocketAddr {
        let at_link = |link: &Link| (link.server(), on_loopback.port()).into();
        self.0.as_ref().map_or(on_loopback, at_link)
    }

    /// The address at which the other side reaches a server or a Gateway.
    pub(super) fn reach(&self, address: SocketAddr) -> SocketAddr {
        self.0
            .as_ref()
            .map_or(address, |link| link.to(address.port()))
    }

    /// For a shard in this network.
    pub(super) fn settings(&self) -> Settings {
        Settings {
            gateway_address: self.0.as_ref().map(Link::server),
            ..Settings::default()
        }
    }
}
