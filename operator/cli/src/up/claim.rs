//! Reserves loopback addresses, so that several `up` can run on one machine. Shards bind with SO_REUSEPORT: two shards on the same
//! address and port would share its connections without an error. Each `up` therefore binds a plain socket in its range first.

use std::net::{Ipv4Addr, TcpListener};

use anyhow::{Context, bail};

/// Port of the socket that reserves a range.
const CLAIM_PORT: u16 = 1999;

/// A reserved range. It becomes free when the process ends.
pub(super) struct Claim {
    /// Number of the range.
    pub(super) block: u8,
    _socket: TcpListener,
}

/// Reserves `127.0.BLOCK.0/24` for the shards' own addresses: 2, or the next free one from 20.
pub(super) fn shard_addresses() -> anyhow::Result<Claim> {
    first_free([2].into_iter().chain(20..60), |block| {
        Ipv4Addr::new(127, 0, block, 254)
    })
    .context("reserve loopback addresses for the shards")
}

/// Reserves `127.BLOCK.0.0/16` for Gateways: 1, or the next free one from 20.
pub(super) fn gateway_addresses() -> anyhow::Result<Claim> {
    first_free([1].into_iter().chain(20..60), |block| {
        Ipv4Addr::new(127, block, 255, 254)
    })
    .context("reserve loopback addresses for Gateways")
}

fn first_free(
    blocks: impl Iterator<Item = u8>,
    address: impl Fn(u8) -> Ipv4Addr,
) -> anyhow::Result<Claim> {
    for block in blocks {
        if let Ok(socket) = TcpListener::bind((address(block), CLAIM_PORT)) {
            return Ok(Claim {
                block,
                _socket: socket,
            });
        }
    }
    bail!("all ranges are in use; stop another `up`")
}
