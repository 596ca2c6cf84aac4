//! Whether more clients can connect to a Gateway.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use api_admin::plan::LossEffect;
use api_pool::ServiceType;
use serde_json::Value;

use super::Exposure;

/// A setting that keeps fewer clients out, or may do so.
#[derive(Debug)]
pub(super) struct Widening {
    pub(super) field: &'static str,
    pub(super) effect: LossEffect,
    /// An address that gains access.
    pub(super) client: Option<IpAddr>,
}

type Effect = (LossEffect, Option<IpAddr>);

pub(super) fn widenings(old: &Exposure, new: &Exposure) -> Vec<Widening> {
    let is_published = old.service_type() == ServiceType::ClusterIp
        && new.service_type() != ServiceType::ClusterIp;
    let effects = [
        (
            "service.type ClusterIP",
            is_published.then_some((LossEffect::Removed, None)),
        ),
        ("service.loadBalancerSourceRanges", of_ranges(old, new)),
        (
            "allowedClients",
            of_peers(&old.allowed_clients, &new.allowed_clients),
        ),
    ];
    let is_certain = new.are_settings_known || old.is_comparable(new);
    let widenings = effects.into_iter().filter_map(|(field, effect)| {
        let (effect, client) = effect?;
        Some(Widening {
            field,
            effect: if is_certain {
                effect
            } else {
                LossEffect::Changed
            },
            client,
        })
    });
    widenings.collect()
}

/// Source ranges apply only to a load balancer.
fn of_ranges(old: &Exposure, new: &Exposure) -> Option<Effect> {
    let [before, after] = [old, new].map(|side| &side.service.load_balancer_source_ranges);
    if old.service_type() != ServiceType::LoadBalancer || before.is_empty() {
        return None;
    }
    match new.service_type() {
        ServiceType::ClusterIp => None,
        ServiceType::NodePort => Some((LossEffect::Removed, None)),
        ServiceType::LoadBalancer => of_lists(before, after, |range| Network::parse(range)),
    }
}

/// Compares two lists of peers of a NetworkPolicy.
fn of_peers(before: &[Value], after: &[Value]) -> Option<Effect> {
    of_lists(before, after, |peer| {
        let block = &peer["ipBlock"];
        let has_exceptions = block["except"].get(0).is_some();
        Network::parse(block["cidr"].as_str().filter(|_| !has_exceptions)?)
    })
}

/// Compares two allowlists. An empty one admits all clients. An item that is no plain network is
/// only known to admit the same clients as an equal one.
fn of_lists<T: PartialEq>(
    before: &[T],
    after: &[T],
    network: impl Fn(&T) -> Option<Network>,
) -> Option<Effect> {
    if before.is_empty() {
        return None;
    }
    if after.is_empty() {
        return Some((LossEffect::Removed, None));
    }
    let mut admitted: Vec<Network> = before.iter().filter_map(&network).collect();
    admitted.sort();
    let are_all_networks = admitted.len() == before.len();
    let mut effect = None;
    for added in after.iter().filter(|item| !before.contains(item)) {
        match network(added).map(|added| added.first_outside(&admitted)) {
            Some(None) => {}
            Some(client) if are_all_networks => return Some((LossEffect::Weakened, client)),
            Some(Some(_)) | None => effect = Some((LossEffect::Changed, None)),
        }
    }
    effect
}

/// The addresses of a network in CIDR notation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Network {
    is_v6: bool,
    first: u128,
    last: u128,
}

impl Network {
    fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = text.trim().split_once('/')?;
        let (bits, length) = match address.parse().ok()? {
            IpAddr::V4(address) => (u128::from(address.to_bits()), Ipv4Addr::BITS),
            IpAddr::V6(address) => (address.to_bits(), Ipv6Addr::BITS),
        };
        let host_bits = length.checked_sub(prefix.parse().ok()?)?;
        let hosts = u128::MAX.checked_shr(u128::BITS - host_bits).unwrap_or(0);
        Some(Self {
            is_v6: length == Ipv6Addr::BITS,
            first: bits & !hosts,
            last: bits | hosts,
        })
    }

    /// Returns its first address that none of the `sorted` networks has.
    fn first_outside(self, sorted: &[Self]) -> Option<IpAddr> {
        let mut next = self.first;
        for other in sorted.iter().filter(|other| other.is_v6 == self.is_v6) {
            if (other.first..=other.last).contains(&next) {
                next = other
                    .last
                    .checked_add(1)
                    .filter(|next| *next <= self.last)?;
            }
        }
        Some(if self.is_v6 {
            Ipv6Addr::from_bits(next).into()
        } else {
            Ipv4Addr::from_bits(u32::try_from(next).ok()?).into()
        })
    }
}
