//! Benchmarks of many tenants on few shards.

mod capacity;
mod certs;
mod curves;
mod domains;
mod front;
mod moves;
mod neighbours;
mod noise;
mod shared_gateway;
mod wake;
mod weights;

use std::net::SocketAddr;

use anyhow::{Context, anyhow};

pub(crate) use self::capacity::{CapacityOptions, capacity};
pub(crate) use self::certs::certs;
pub(crate) use self::curves::curves;
pub(crate) use self::domains::{DomainOptions, domains};
pub(crate) use self::front::{FrontOptions, front};
pub(crate) use self::moves::moves;
pub(crate) use self::neighbours::{Victim, neighbours};
pub(crate) use self::shared_gateway::shared_gateway;
pub(crate) use self::wake::wake;
pub(crate) use self::weights::weights;
use crate::system::{Expected, System};

/// Starts an operator and one shard on CPU 0. The manifests have one route for each Gateway.
fn start_shard(manifests: String, gateways: usize) -> anyhow::Result<System> {
    let expected = Expected {
        gateways,
        routes: gateways,
    };
    System::with_one_shard(manifests, expected, Some(0))
}

/// The address of a Gateway with one port.
fn address(system: &System, gateway: &str) -> anyhow::Result<SocketAddr> {
    let binding = system
        .bindings()?
        .into_iter()
        .find(|binding| binding.name == gateway);
    Ok(binding
        .with_context(|| format!("find Gateway {gateway}"))?
        .public)
}

pub(crate) fn joined<T>(result: std::thread::Result<anyhow::Result<T>>) -> anyhow::Result<T> {
    result.map_err(|_| anyhow!("a thread panicked"))?
}
