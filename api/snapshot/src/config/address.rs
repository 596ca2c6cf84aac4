//! Ranges of client addresses.

use std::net::IpAddr;

use minicbor::{Decode, Encode};
use serde::Serialize;

/// Allowed and denied client addresses. Other clients get 403, or their connection is closed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClientAddresses {
    /// Allowed ranges; empty allows all addresses.
    #[n(0)]
    pub allow: Vec<AddressRange>,
    /// Denied ranges, which take precedence over `allow`.
    #[n(1)]
    pub deny: Vec<AddressRange>,
}

impl ClientAddresses {
    /// A list that denies all clients.
    pub fn deny_all() -> Self {
        let all = |address| AddressRange {
            address,
            prefix_bits: 0,
        };
        Self {
            allow: Vec::new(),
            deny: vec![all(IpAddr::from([0_u8; 4])), all(IpAddr::from([0_u8; 16]))],
        }
    }
}

/// A range of addresses in CIDR form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct AddressRange {
    /// Any address of the range.
    #[n(0)]
    pub address: IpAddr,
    /// Leading bits that all addresses of the range share: 0..=32 for IPv4, 0..=128 for IPv6.
    #[n(1)]
    pub prefix_bits: u8,
}

impl AddressRange {
    /// Whether it contains an address. IPv4 addresses must not be in IPv6-mapped form.
    pub fn contains(&self, address: IpAddr) -> bool {
        let equal_bits = match (self.address, address) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros()
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros()
            }
            _ => return false,
        };
        equal_bits >= self.prefix_bits.into()
    }
}

impl std::fmt::Display for AddressRange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.address, self.prefix_bits)
    }
}
