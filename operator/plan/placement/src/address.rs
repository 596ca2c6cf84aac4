//! The range of addresses for Gateways without `spec.addresses`.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;

/// An IPv4 range in CIDR notation. Its first and last address are never assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AddressRange {
    base: u32,
    prefix: u8,
}

/// The text is not a valid range.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an IPv4 range with 2 to 2^24 addresses; use for example 127.1.0.0/16")]
pub struct ParseRangeError(String);

impl AddressRange {
    /// Number of addresses that can be assigned.
    pub fn size(self) -> u32 {
        (1_u32 << (32 - self.prefix)) - 2
    }

    /// The `n`th address that can be assigned; `n` must be less than `self.size()`.
    pub fn nth(self, n: u32) -> IpAddr {
        IpAddr::V4(Ipv4Addr::from(self.base + 1 + n))
    }

    /// The inverse of [`AddressRange::nth`]. `None` if the address cannot be assigned from this range.
    pub fn position(self, address: IpAddr) -> Option<u32> {
        let IpAddr::V4(address) = address else {
            return None;
        };
        u32::from(address)
            .checked_sub(self.base + 1)
            .filter(|n| *n < self.size())
    }
}

impl FromStr for AddressRange {
    type Err = ParseRangeError;

    fn from_str(text: &str) -> Result<Self, ParseRangeError> {
        let invalid = || ParseRangeError(text.to_owned());
        let (base, prefix) = text.split_once('/').ok_or_else(invalid)?;
        let base: Ipv4Addr = base.parse().map_err(|_| invalid())?;
        let prefix: u8 = prefix.parse().map_err(|_| invalid())?;
        if !(8..=30).contains(&prefix) {
            return Err(invalid());
        }
        let mask = u32::MAX << (32 - prefix);
        Ok(Self {
            base: u32::from(base) & mask,
            prefix,
        })
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", Ipv4Addr::from(self.base), self.prefix)
    }
}
