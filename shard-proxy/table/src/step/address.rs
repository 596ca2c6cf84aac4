//! Sets of client addresses.

use std::net::IpAddr;

use api_snapshot::config::{AddressRange, ClientAddresses};

use crate::invalid::{InvalidValue, invalid};

/// Allowed and denied client addresses.
#[derive(Debug, PartialEq, Eq)]
pub struct AddressRules {
    /// `None` allows all addresses.
    allow: Option<AddressSet>,
    deny: AddressSet,
}

/// Disjoint ranges in ascending order, each with its first and its last address.
#[derive(Debug, Default, PartialEq, Eq)]
struct AddressSet {
    v4: Box<[(u32, u32)]>,
    v6: Box<[(u128, u128)]>,
}

impl AddressRules {
    pub(crate) fn compile(spec: &ClientAddresses) -> Result<Self, InvalidValue> {
        let allow = (!spec.allow.is_empty()).then(|| AddressSet::compile(&spec.allow));
        Ok(Self {
            allow: allow.transpose()?,
            deny: AddressSet::compile(&spec.deny)?,
        })
    }

    /// Whether clients with this address may pass. IPv4 addresses must not be in IPv6-mapped form.
    ///
    /// Cost: two binary searches.
    pub fn admits(&self, address: IpAddr) -> bool {
        !self.deny.contains(address)
            && self
                .allow
                .as_ref()
                .is_none_or(|allow| allow.contains(address))
    }

    pub(super) fn denies(&self, address: IpAddr) -> bool {
        self.deny.contains(address)
    }

    pub(crate) fn has_allow_list(&self) -> bool {
        self.allow.is_some()
    }
}

impl AddressSet {
    fn compile(ranges: &[AddressRange]) -> Result<Self, InvalidValue> {
        let (mut v4, mut v6) = (Vec::new(), Vec::new());
        for range in ranges {
            let bits = u32::from(range.prefix_bits);
            let out_of_range = || {
                let text = format!("{}/{bits}", range.address);
                invalid("address range", text)
            };
            // A range of IPv6-mapped addresses means the IPv4 clients.
            match (range.address.to_canonical(), range.address) {
                (IpAddr::V4(address), IpAddr::V6(_)) if bits >= 96 => {
                    v4.push(v4_range(address.to_bits(), bits - 96).ok_or_else(out_of_range)?);
                }
                (_, IpAddr::V4(address)) => {
                    v4.push(v4_range(address.to_bits(), bits).ok_or_else(out_of_range)?);
                }
                (_, IpAddr::V6(address)) => {
                    let host_bits = 128_u32.checked_sub(bits).ok_or_else(out_of_range)?;
                    let mask = u128::MAX.checked_shl(host_bits).unwrap_or(0);
                    let first = address.to_bits() & mask;
                    v6.push((first, first | !mask));
                }
            }
        }
        Ok(Self {
            v4: disjoint(v4),
            v6: disjoint(v6),
        })
    }

    fn contains(&self, address: IpAddr) -> bool {
        match address {
            IpAddr::V4(address) => is_in(&self.v4, address.to_bits()),
            IpAddr::V6(address) => is_in(&self.v6, address.to_bits()),
        }
    }
}

fn v4_range(address: u32, bits: u32) -> Option<(u32, u32)> {
    let host_bits = 32_u32.checked_sub(bits)?;
    let mask = u32::MAX.checked_shl(host_bits).unwrap_or(0);
    let first = address & mask;
    Some((first, first | !mask))
}

/// Sorts ranges and drops those inside others. Two CIDR ranges never overlap in part.
fn disjoint<T: Ord + Copy>(mut ranges: Vec<(T, T)>) -> Box<[(T, T)]> {
    ranges.sort_by(|a, b| a.0.cmp(&b.0).then(b.1.cmp(&a.1)));
    ranges.dedup_by(|next, previous| next.0 <= previous.1);
    ranges.into()
}

fn is_in<T: Ord>(ranges: &[(T, T)], address: T) -> bool {
    let after = ranges.partition_point(|(first, _)| *first <= address);
    after > 0 && address <= ranges[after - 1].1
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use proptest::prelude::*;

    use super::*;

    fn range(text: &str) -> AddressRange {
        let (address, bits) = text.split_once('/').unwrap();
        AddressRange {
            address: address.parse().unwrap(),
            prefix_bits: bits.parse().unwrap(),
        }
    }

    fn rules(allow: &[&str], deny: &[&str]) -> AddressRules {
        let ranges = |texts: &[&str]| texts.iter().map(|text| range(text)).collect();
        AddressRules::compile(&ClientAddresses {
            allow: ranges(allow),
            deny: ranges(deny),
        })
        .unwrap()
    }

    #[test]
    fn deny_takes_precedence_and_an_empty_allow_list_allows_all() {
        for (allow, deny, address, expected) in [
            (&[][..], &[][..], "10.0.0.1", true),
            (&[], &["10.0.0.0/8"], "10.0.0.1", false),
            (&[], &["10.0.0.0/8"], "11.0.0.1", true),
            (&["10.0.0.0/8"], &[], "11.0.0.1", false),
            (&["10.0.0.0/8"], &["10.1.0.0/16"], "10.0.0.1", true),
            (&["10.0.0.0/8"], &["10.1.0.0/16"], "10.1.2.3", false),
            (&["0.0.0.0/0"], &[], "fd00::1", false),
            (&["::/0"], &["fd00::/8"], "fd00::1", false),
            (&["::/0"], &["fd00::/8"], "fe00::1", true),
            (&[], &["::ffff:10.0.0.0/104"], "10.0.0.1", false),
        ] {
            let admitted = rules(allow, deny).admits(address.parse().unwrap());
            assert_eq!(admitted, expected, "{allow:?} {deny:?} {address}");
        }
    }

    #[test]
    fn a_prefix_that_is_too_long_is_an_error() {
        for text in ["10.0.0.0/33", "fd00::/129"] {
            let error = AddressSet::compile(&[range(text)]).unwrap_err();
            assert!(error.to_string().contains(text), "{error}");
        }
    }

    proptest! {
        #[test]
        fn a_set_contains_what_one_of_its_ranges_contains(
            // Few bits differ, so that ranges contain each other and addresses are often inside.
            ranges in prop::collection::vec((0..16_u32, 24..=32_u8), 0..12),
            addresses in prop::collection::vec(0..20_u32, 16),
        ) {
            let spread = |bits: u32| IpAddr::V4((0x0a00_0000 | bits << 2 | bits >> 3).into());
            let all: Vec<AddressRange> = ranges
                .iter()
                .map(|(bits, prefix_bits)| AddressRange { address: spread(*bits), prefix_bits: *prefix_bits })
                .collect();
            let set = AddressSet::compile(&all).unwrap();
            for address in addresses.into_iter().map(spread) {
                let IpAddr::V4(wanted) = address else { unreachable!() };
                let contains = |range: &AddressRange| {
                    let IpAddr::V4(base) = range.address else { unreachable!() };
                    let same = (base.to_bits() ^ wanted.to_bits()).leading_zeros();
                    same >= u32::from(range.prefix_bits)
                };
                prop_assert_eq!(set.contains(address), all.iter().any(contains), "{} in {:?}", address, all);
            }
        }
    }
}
