//! Addresses that routes must not reach.
//!
//! Tenants choose the addresses of backends, with EndpointSlices, ExternalName Services and annotations. A shard reaches more
//! than its tenants do: its own admin endpoint, those of other shards and of the operators, its node, and the metadata service of
//! the cloud. Each address is checked after name resolution, immediately before the connection is opened.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

use arc_swap::ArcSwap;
use ipnet::IpNet;

/// Metadata services of clouds that are not link-local: AWS (IMDS and EKS Pod Identity), Google Cloud, Azure, Alibaba Cloud
/// and Oracle Cloud.
const METADATA_SERVICES: [&str; 6] = [
    "fd00:ec2::254",
    "fd00:ec2::23",
    "fd20:ce::254",
    "168.63.129.16",
    "100.100.100.200",
    "192.0.0.192",
];

/// Addresses that routes must not reach. Shared by all workers; read for each new connection to an endpoint.
#[derive(Debug)]
pub struct Destinations {
    /// Whether loopback addresses are allowed.
    loopback: bool,
    metadata: Vec<IpAddr>,
    protected: ArcSwap<Vec<ProtectedAddress>>,
}

/// An address or a range that belongs to the installation: a shard, an operator, or another service that no tenant may reach.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProtectedAddress {
    range: IpNet,
    /// `None` for all ports.
    port: Option<u16>,
}

/// Why an address is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refusal {
    Unspecified,
    Loopback,
    LinkLocal,
    Multicast,
    Metadata,
    Protected,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unspecified => "it is an unspecified or reserved address",
            Self::Loopback => "it is a loopback address",
            Self::LinkLocal => "it is a link-local address",
            Self::Multicast => "it is a multicast or broadcast address",
            Self::Metadata => "it is the metadata service of a cloud",
            Self::Protected => "it belongs to the installation",
        })
    }
}

impl Destinations {
    /// `loopback` allows loopback addresses, for an installation on one machine.
    pub fn new(loopback: bool) -> Self {
        let metadata = METADATA_SERVICES.iter();
        Self {
            loopback,
            metadata: metadata.filter_map(|text| text.parse().ok()).collect(),
            protected: ArcSwap::default(),
        }
    }

    /// Replaces the protected addresses. Open connections stay open.
    pub fn protect(&self, addresses: Vec<ProtectedAddress>) {
        self.protected.store(addresses.into());
    }

    /// Why no connection may be opened to an address; `None` if it is allowed. Cost: O(protected addresses).
    pub(crate) fn refusal(&self, address: SocketAddr) -> Option<Refusal> {
        let ip = reached(address.ip());
        let (unspecified, link_local, multicast) = match ip {
            // Linux connects 0.0.0.0 to this machine.
            IpAddr::V4(v4) => (
                v4.octets()[0] == 0,
                v4.is_link_local(),
                v4.is_multicast() || v4.is_broadcast(),
            ),
            IpAddr::V6(v6) => (
                v6.is_unspecified(),
                v6.is_unicast_link_local(),
                v6.is_multicast(),
            ),
        };
        if unspecified {
            Some(Refusal::Unspecified)
        } else if ip.is_loopback() && !self.loopback {
            Some(Refusal::Loopback)
        } else if link_local {
            Some(Refusal::LinkLocal)
        } else if multicast {
            Some(Refusal::Multicast)
        } else if self.metadata.contains(&ip) {
            Some(Refusal::Metadata)
        } else {
            let protected = self.protected.load();
            let is_protected = protected.iter().any(|of| of.contains(ip, address.port()));
            is_protected.then_some(Refusal::Protected)
        }
    }
}

/// The IPv4 address that an IPv6 address leads to: IPv4-mapped (RFC 4291), NAT64 (RFC 6052) and 6to4 (RFC 3056).
fn reached(ip: IpAddr) -> IpAddr {
    let IpAddr::V6(v6) = ip else {
        return ip;
    };
    match v6.segments() {
        [0, 0, 0, 0, 0, 0xffff, high, low]
        | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
        | [0x2002, high, low, ..] => Ipv4Addr::from(u32::from(high) << 16 | u32::from(low)).into(),
        _ => ip,
    }
}

impl ProtectedAddress {
    /// An address with one port, or with all ports if `port` is `None`.
    pub fn new(ip: IpAddr, port: Option<u16>) -> Self {
        Self {
            range: reached(ip).into(),
            port,
        }
    }

    fn contains(&self, ip: IpAddr, port: u16) -> bool {
        self.port.is_none_or(|of| of == port) && self.range.contains(&ip)
    }
}

/// `IP`, `IP:PORT` or a range in CIDR form.
impl FromStr for ProtectedAddress {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Ok(Self::new(address.ip(), Some(address.port())));
        }
        if let Ok(ip) = text.parse::<IpAddr>() {
            return Ok(Self::new(ip, None));
        }
        let range = text.parse().map_err(|_| ())?;
        Ok(Self { range, port: None })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn refusal(destinations: &Destinations, address: &str) -> Option<Refusal> {
        destinations.refusal(address.parse().unwrap())
    }

    #[test]
    fn addresses_that_only_the_shard_can_reach_are_refused_in_every_form() {
        let cluster = Destinations::new(false);
        for (address, expected) in [
            ("10.1.2.3:80", None),
            ("[fd00::1]:80", None),
            ("8.8.8.8:7002", None),
            ("0.0.0.0:7002", Some(Refusal::Unspecified)),
            ("[::]:7002", Some(Refusal::Unspecified)),
            ("127.0.0.1:7002", Some(Refusal::Loopback)),
            ("127.9.9.9:80", Some(Refusal::Loopback)),
            ("[::1]:80", Some(Refusal::Loopback)),
            ("[::ffff:127.0.0.1]:80", Some(Refusal::Loopback)),
            ("[64:ff9b::7f00:1]:80", Some(Refusal::Loopback)),
            ("[2002:7f00:1::]:80", Some(Refusal::Loopback)),
            ("169.254.169.254:80", Some(Refusal::LinkLocal)),
            ("[::ffff:169.254.169.254]:80", Some(Refusal::LinkLocal)),
            ("[fe80::1]:80", Some(Refusal::LinkLocal)),
            ("224.0.0.1:80", Some(Refusal::Multicast)),
            ("255.255.255.255:80", Some(Refusal::Multicast)),
            ("[ff02::1]:80", Some(Refusal::Multicast)),
            ("[fd00:ec2::254]:80", Some(Refusal::Metadata)),
            ("168.63.129.16:80", Some(Refusal::Metadata)),
        ] {
            assert_eq!(refusal(&cluster, address), expected, "{address}");
        }
        assert_eq!(cluster.metadata.len(), METADATA_SERVICES.len());
    }

    #[test]
    fn on_one_machine_only_loopback_addresses_are_allowed_in_addition() {
        let machine = Destinations::new(true);
        for (address, allowed) in [
            ("127.0.0.1:9001", true),
            ("[::1]:9001", true),
            ("0.0.0.0:9001", false),
            ("169.254.169.254:80", false),
        ] {
            assert_eq!(refusal(&machine, address).is_none(), allowed, "{address}");
        }
    }

    #[test]
    fn protected_addresses_are_refused_with_their_port() {
        let machine = Destinations::new(true);
        let protected = ["127.0.0.1:7002", "127.0.2.0/24", "10.0.0.7", "fd00::7"];
        machine.protect(protected.map(|text| text.parse().unwrap()).into());
        for (address, allowed) in [
            ("127.0.0.1:7002", false),
            ("[::ffff:127.0.0.1]:7002", false),
            ("127.0.0.1:7003", true),
            ("127.0.2.9:1", false),
            ("10.0.0.7:80", false),
            ("10.0.0.8:80", true),
            ("[fd00::7]:443", false),
        ] {
            assert_eq!(refusal(&machine, address).is_none(), allowed, "{address}");
        }
        for text in ["", "name", "name:80", "10.0.0.0/40"] {
            assert_eq!(text.parse::<ProtectedAddress>(), Err(()), "{text}");
        }
    }
}
