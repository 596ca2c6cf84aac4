//! Compares lists of client addresses by the clients that they admit.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::config::{AddressRange, ClientAddresses};

/// The comparison is quadratic in the ranges.
const RANGES_MAX: usize = 2000;

/// The lists have more than [`RANGES_MAX`] ranges.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TooLong;

/// A client that `old` refuses, and that all `new` lists admit.
///
/// A result changes only at the first address of a range, and after its last one. So these addresses stand for all others.
pub(super) fn newly_admitted(
    old: &ClientAddresses,
    new: &[&ClientAddresses],
) -> Result<Option<IpAddr>, TooLong> {
    let lists = new.iter().copied().chain([old]);
    let ranges = lists.flat_map(|list| list.allow.iter().chain(&list.deny));
    if ranges.clone().count() > RANGES_MAX {
        return Err(TooLong);
    }
    // The addresses for documentation come first, because they are the best examples.
    let usual = [
        IpAddr::from([192, 0, 2, 1]),
        Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1).into(),
    ];
    let lowest = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let mut clients = usual
        .into_iter()
        .chain(ranges.flat_map(borders))
        .chain(lowest);
    Ok(
        clients
            .find(|client| !admits(old, *client) && new.iter().all(|list| admits(list, *client))),
    )
}

fn admits(list: &ClientAddresses, client: IpAddr) -> bool {
    let contains = |ranges: &[AddressRange]| ranges.iter().any(|range| range.contains(client));
    !contains(&list.deny) && (list.allow.is_empty() || contains(&list.allow))
}

/// The first address of a range, and the one after its last.
fn borders(range: &AddressRange) -> [IpAddr; 2] {
    let bits = u32::from(range.prefix_bits);
    match range.address {
        IpAddr::V4(address) => {
            let (address, host) = (address.to_bits(), u32::MAX.checked_shr(bits).unwrap_or(0));
            [address & !host, (address | host).wrapping_add(1)]
                .map(|bits| Ipv4Addr::from_bits(bits).into())
        }
        IpAddr::V6(address) => {
            let (address, host) = (address.to_bits(), u128::MAX.checked_shr(bits).unwrap_or(0));
            [address & !host, (address | host).wrapping_add(1)]
                .map(|bits| Ipv6Addr::from_bits(bits).into())
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    /// A range that begins with `-` is denied.
    fn list(ranges: &str) -> ClientAddresses {
        let mut list = ClientAddresses::default();
        for text in ranges.split(' ') {
            let (address, bits) = text.trim_start_matches('-').split_once('/').unwrap();
            let range = AddressRange {
                address: address.parse().unwrap(),
                prefix_bits: bits.parse().unwrap(),
            };
            if text.starts_with('-') {
                &mut list.deny
            } else {
                &mut list.allow
            }
            .push(range);
        }
        list
    }

    #[test]
    fn a_client_that_gains_access_is_found() {
        for (old, new, expected) in [
            ("10.0.0.0/8", &["10.1.0.0/16"][..], None),
            ("10.0.0.0/9 10.128.0.0/9", &["10.0.0.0/8"], None),
            ("10.0.0.0/9", &["10.0.0.0/8"], Some("10.128.0.0")),
            ("10.0.0.0/8", &["-10.0.0.1/32"], Some("192.0.2.1")),
            ("10.0.0.0/8", &["-10.0.0.1/32", "10.0.0.0/8"], None),
            ("-10.0.0.0/24", &["-10.0.0.0/25"], Some("10.0.0.128")),
            ("0.0.0.0/0", &[], Some("2001:db8::1")),
            ("fd00::/16", &["fd00::/15"], Some("fd01::")),
        ] {
            let new = Vec::from_iter(new.iter().map(|ranges| list(ranges)));
            let found = newly_admitted(&list(old), &Vec::from_iter(&new));
            assert_eq!(
                found,
                Ok(expected.map(|text| text.parse().unwrap())),
                "{old}"
            );
        }
    }
}
