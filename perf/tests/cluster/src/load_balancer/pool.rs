//! Allocates load-balancer addresses. Pure: no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

/// The addresses that a Service requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddressRequest {
    /// One element for each address, in the order of the Service's IP families: true for IPv6.
    pub is_ipv6: Vec<bool>,
    /// `spec.loadBalancerIP`: one of the addresses must be this one.
    pub address: Option<String>,
}

/// Address ranges and the owners of their addresses.
///
/// Released addresses are allocated last. A client that still uses an old address then gets a connection error, and not another
/// Service.
#[derive(Debug)]
pub struct Pool {
    ranges: Vec<IpNet>,
    owners: BTreeMap<IpAddr, String>,
    /// Released addresses, in the order of their release.
    released: Vec<IpAddr>,
}

impl Pool {
    /// A pool without allocated addresses.
    #[must_use]
    pub fn new(ranges: &[IpNet]) -> Self {
        Self {
            ranges: ranges.to_vec(),
            owners: BTreeMap::new(),
            released: Vec::new(),
        }
    }

    /// Removes all owners.
    pub fn clear(&mut self) {
        self.owners.clear();
    }

    /// Whether an address belongs to the ranges of this pool.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.ranges
            .iter()
            .any(|range| hosts(*range).any(|host| host == address))
    }

    /// Addresses of a Service.
    #[must_use]
    pub fn addresses(&self, key: &str) -> BTreeSet<IpAddr> {
        self.owners
            .iter()
            .filter(|(_, owner)| *owner == key)
            .map(|(address, _)| *address)
            .collect()
    }

    /// Reserves addresses that a Service already has. If two Services have the same address, the first one keeps it.
    pub fn reserve(&mut self, key: &str, addresses: &[IpAddr]) {
        for address in addresses {
            if self.contains(*address) {
                self.owners
                    .entry(*address)
                    .or_insert_with(|| key.to_owned());
            }
        }
    }

    /// Releases all addresses of a Service. Returns whether it had any.
    pub fn release(&mut self, key: &str) -> bool {
        let addresses = self.addresses(key);
        for address in &addresses {
            self.owners.remove(address);
            self.released.retain(|released| released != address);
            self.released.push(*address);
        }
        !addresses.is_empty()
    }

    /// Allocates the requested addresses. A Service keeps the addresses that it has, if they fit the request. After an error it has no
    /// addresses.
    ///
    /// # Errors
    /// Returns the reason if the requested address is not available, or if a range has no free address.
    pub fn allocate(&mut self, key: &str, request: &AddressRequest) -> Result<Vec<IpAddr>, String> {
        let chosen = self.choose(key, request, &self.addresses(key));
        self.release(key);
        let chosen = chosen?;
        for address in &chosen {
            self.owners.insert(*address, key.to_owned());
        }
        Ok(chosen)
    }

    fn choose(
        &self,
        key: &str,
        request: &AddressRequest,
        current: &BTreeSet<IpAddr>,
    ) -> Result<Vec<IpAddr>, String> {
        let requested = match &request.address {
            Some(text) => Some(self.available(key, text)?),
            None => None,
        };
        if let Some(requested) = requested
            && !request.is_ipv6.contains(&requested.is_ipv6())
        {
            return Err(format!("{requested} is not of an IP family of the Service"));
        }
        request
            .is_ipv6
            .iter()
            .map(|is_ipv6| {
                requested
                    .filter(|address| address.is_ipv6() == *is_ipv6)
                    .or_else(|| {
                        current
                            .iter()
                            .find(|address| address.is_ipv6() == *is_ipv6)
                            .copied()
                    })
                    .or_else(|| self.free(*is_ipv6))
                    .ok_or_else(|| format!("no free IPv{} address", if *is_ipv6 { 6 } else { 4 }))
            })
            .collect()
    }

    /// Parses a requested address and checks that the Service can have it.
    fn available(&self, key: &str, text: &str) -> Result<IpAddr, String> {
        let address = text
            .parse()
            .map_err(|_| format!("loadBalancerIP {text:?} is not an IP address"))?;
        if !self.contains(address) {
            return Err(format!("{address} is outside the load balancer's ranges"));
        }
        match self.owners.get(&address) {
            Some(owner) if owner != key => Err(format!("{address} is used by {owner}")),
            _ => Ok(address),
        }
    }

    fn free(&self, is_ipv6: bool) -> Option<IpAddr> {
        let never_used = self
            .ranges
            .iter()
            .flat_map(|range| hosts(*range))
            .filter(|address| address.is_ipv6() == is_ipv6)
            .find(|address| !self.owners.contains_key(address) && !self.released.contains(address));
        never_used.or_else(|| {
            self.released
                .iter()
                .find(|address| address.is_ipv6() == is_ipv6 && !self.owners.contains_key(address))
                .copied()
        })
    }
}

/// Usable addresses of a range: all except the network address and the broadcast address.
fn hosts(range: IpNet) -> impl Iterator<Item = IpAddr> {
    range
        .hosts()
        .filter(move |address| *address != range.network() && *address != range.broadcast())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    fn pool() -> Pool {
        Pool::new(&[
            "10.98.0.0/30".parse().unwrap(),
            "fd00::/126".parse().unwrap(),
        ])
    }

    fn allocate(
        pool: &mut Pool,
        key: &str,
        is_ipv6: &[bool],
        address: Option<&str>,
    ) -> Result<String, String> {
        let request = AddressRequest {
            is_ipv6: is_ipv6.to_vec(),
            address: address.map(str::to_owned),
        };
        let addresses = pool.allocate(key, &request)?;
        let texts: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        Ok(texts.join(" "))
    }

    #[test]
    fn addresses_have_the_order_of_the_families() {
        let mut pool = pool();
        assert_eq!(
            allocate(&mut pool, "a", &[false, true], None).unwrap(),
            "10.98.0.1 fd00::1"
        );
        assert_eq!(
            allocate(&mut pool, "b", &[true, false], None).unwrap(),
            "fd00::2 10.98.0.2"
        );
    }

    #[test]
    fn a_service_keeps_its_address() {
        let mut pool = pool();
        pool.reserve("a", &["10.98.0.2".parse().unwrap()]);
        assert_eq!(
            allocate(&mut pool, "a", &[false], None).unwrap(),
            "10.98.0.2"
        );
        assert_eq!(
            allocate(&mut pool, "a", &[false], None).unwrap(),
            "10.98.0.2"
        );
    }

    #[test]
    fn a_requested_address_is_allocated_only_once() {
        let mut pool = pool();
        assert_eq!(
            allocate(&mut pool, "a", &[false], None).unwrap(),
            "10.98.0.1"
        );
        let error = allocate(&mut pool, "b", &[false], Some("10.98.0.1")).unwrap_err();
        assert_eq!(error, "10.98.0.1 is used by a");
        assert_eq!(
            allocate(&mut pool, "b", &[false], Some("10.98.0.2")).unwrap(),
            "10.98.0.2"
        );
        // A Service can change its address. The old one becomes free.
        pool.release("a");
        assert_eq!(
            allocate(&mut pool, "b", &[false], Some("10.98.0.1")).unwrap(),
            "10.98.0.1"
        );
        assert_eq!(pool.addresses("b").len(), 1);
    }

    #[test]
    fn an_error_has_the_reason_why_an_address_is_not_available() {
        let mut pool = pool();
        for (address, reason) in [
            ("10.99.0.1", "outside"),
            ("10.98.0.0", "outside"),
            ("10.98.0.3", "outside"),
            ("x", "not an IP address"),
            ("fd00::1", "family"),
        ] {
            let error = allocate(&mut pool, "a", &[false], Some(address)).unwrap_err();
            assert!(error.contains(reason), "{address}: {error}");
        }
        assert!(pool.addresses("a").is_empty());
    }

    #[test]
    fn released_addresses_are_allocated_in_the_order_of_their_release() {
        let mut pool = pool();
        for key in ["a", "b"] {
            allocate(&mut pool, key, &[false], None).unwrap();
        }
        assert_eq!(
            allocate(&mut pool, "c", &[false], None).unwrap_err(),
            "no free IPv4 address"
        );
        assert!(pool.release("b"));
        assert!(pool.release("a"));
        assert!(!pool.release("a"));
        assert_eq!(
            allocate(&mut pool, "c", &[false], None).unwrap(),
            "10.98.0.2"
        );
    }

    #[test]
    fn released_addresses_are_allocated_last() {
        let mut pool = Pool::new(&["10.98.0.0/29".parse().unwrap()]);
        assert_eq!(
            allocate(&mut pool, "a", &[false], None).unwrap(),
            "10.98.0.1"
        );
        pool.release("a");
        assert_eq!(
            allocate(&mut pool, "b", &[false], None).unwrap(),
            "10.98.0.2"
        );
    }
}
