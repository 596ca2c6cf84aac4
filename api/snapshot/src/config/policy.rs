//! Policies: settings that apply to everything below their target.

use std::net::IpAddr;

use api::{ListenerKey, RouteKey, Timestamp};
use minicbor::{Decode, Encode};
use serde::Serialize;

/// A policy as one Gateway serves it, for one of its targets.
///
/// Each field is resolved separately for each rule: the most specific target that sets it wins (rule, route, listener,
/// Gateway); on the same target the oldest policy, then the first in the order of their keys.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct PolicySpec {
    /// Where it applies.
    #[n(0)]
    pub target: PolicyTarget,
    /// Age of the policy object.
    #[n(1)]
    pub created_at: Timestamp,
    /// The fields that it sets, each at most once.
    #[n(2)]
    pub fields: Vec<PolicyField>,
}

/// The rules that a policy applies to.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub enum PolicyTarget {
    /// All rules of the Gateway.
    #[n(0)]
    Gateway,
    /// All rules that are attached to a listener, for requests and connections of that listener.
    #[n(1)]
    Listener(#[n(0)] ListenerKey),
    /// All rules of a route.
    #[n(2)]
    Route(#[n(0)] RouteKey),
    /// One rule of a route.
    #[n(3)]
    Rule(#[n(0)] RouteKey, #[n(1)] u16),
}

/// One field of a policy.
///
/// These are variants, not optional members of [`PolicySpec`], so that a shard that does not support a field rejects the
/// entry. It would ignore an unknown member, and with it possibly a restriction.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
#[non_exhaustive]
pub enum PolicyField {
    /// Which client addresses may send requests and open connections.
    #[n(0)]
    ClientAddresses(#[n(0)] ClientAddresses),
}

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
