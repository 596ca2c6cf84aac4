//! Listeners of a Gateway with overlapping TLS configuration.

mod siblings;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use api::CertificateKey;
use api::condition::Reason;
use api_snapshot::config::{ListenerProtocol, PortProtocol};
use api_snapshot::facts::Certificate;

use self::siblings::SiblingOverlap;
use crate::listener::ValidatedListener;
use crate::problem::{Problem, join_by};
use crate::siblings::Siblings;

/// Largest number of DNS names in certificates for which the listeners of a port are compared, if it has at most 64 listeners; fewer for
/// more listeners. With more names, only overlapping hostnames are reported. The limit bounds the time for which one tenant can delay
/// the others, to about 50 ms.
const NAMES_MAX: usize = 50_000;

/// A set of listeners of one port, by their position: one bit for each.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Set(Vec<u64>);

impl Set {
    /// An empty set for the positions below `count`.
    fn new(count: usize) -> Self {
        Self(vec![0; count.div_ceil(64)])
    }

    fn insert(&mut self, place: usize) {
        self.0[place / 64] |= 1 << (place % 64);
    }

    fn remove(&mut self, place: usize) {
        self.0[place / 64] &= !(1 << (place % 64));
    }

    fn add(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own |= other;
        }
    }

    fn iter(&self) -> impl Iterator<Item = usize> {
        self.0.iter().enumerate().flat_map(|(at, word)| {
            let mut rest = *word;
            std::iter::from_fn(move || {
                let bit = usize::try_from(rest.trailing_zeros()).unwrap_or_default();
                (rest != 0).then(|| {
                    rest &= rest - 1;
                    at * 64 + bit
                })
            })
        })
    }

    fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }
}

/// Returns the listeners of one object with overlapping TLS configuration, by position: a client that reuses a connection may send requests
/// for one listener to another.
///
/// If both certificates and hostnames overlap, the reason is the certificates. Cost: O(labels of the names).
///
/// Source: gateway-api v1 `ListenerConditionOverlappingTLSConfig`.
pub(crate) fn overlaps(
    listeners: &[ValidatedListener<'_>],
    certificates: &BTreeMap<CertificateKey, Arc<Certificate>>,
    siblings: &mut Siblings<'_>,
) -> BTreeMap<usize, Problem> {
    let mut ports: BTreeMap<u16, Vec<usize>> = BTreeMap::new();
    for (at, listener) in listeners.iter().enumerate() {
        let protocol = listener.protocol.map(ListenerProtocol::port_protocol);
        if protocol == Some(PortProtocol::Tls) {
            ports.entry(listener.spec.port).or_default().push(at);
        }
    }
    let mut found = BTreeMap::new();
    let count_min = if siblings.are_tracked() { 1 } else { 2 };
    let mut foreign = SiblingOverlap::new(siblings);
    for group in ports.into_values().filter(|group| group.len() >= count_min) {
        let members: Vec<&ValidatedListener<'_>> = group.iter().map(|at| &listeners[*at]).collect();
        let by_certificate = by_certificate(&members, certificates);
        let by_hostname = by_hostname(&members);
        for (place, at) in group.iter().enumerate() {
            let kinds = [
                (
                    Reason::OverlappingCertificates,
                    "certificates",
                    &by_certificate[place],
                    foreign.by_certificate(members[place], certificates),
                ),
                (
                    Reason::OverlappingHostnames,
                    "hostnames",
                    &by_hostname[place],
                    foreign.by_hostname(members[place]),
                ),
            ];
            let first = kinds
                .into_iter()
                .find(|(.., own, has_foreign)| *has_foreign || !own.is_empty());
            let Some((reason, what, own, has_foreign)) = first else {
                continue;
            };
            let with = names(
                own.iter().map(|of| members[of].spec.name.as_str()),
                has_foreign,
            );
            let effect = match members[place].protocol {
                Some(ListenerProtocol::Https) => "gets status 421",
                _ => "reaches the wrong backend",
            };
            let message = format!(
                "{what} overlap with those of {with}; a request that reuses a connection for a host of another listener {effect}"
            );
            found.insert(*at, Problem::new(reason, message));
        }
    }
    found
}

/// Names of other listeners for the owner of a listener. Those of other objects can belong to other tenants, and their number
/// would change the status of each ListenerSet with each new one.
fn names<'a>(own: impl Iterator<Item = &'a str>, has_foreign: bool) -> String {
    let foreign = "a listener of the Gateway or another ListenerSet";
    match (join_by(", ", own).as_str(), has_foreign) {
        ("", _) => foreign.to_owned(),
        (own, true) => format!("listener {own} and of {foreign}"),
        (own, false) => format!("listener {own}"),
    }
}

/// For each listener, the others whose hostname overlaps with its own.
fn by_hostname(group: &[&ValidatedListener<'_>]) -> Vec<Set> {
    let mut names = Names::new(group.len());
    for (place, listener) in group.iter().enumerate() {
        let mut user = Set::new(group.len());
        user.insert(place);
        names.add(listener.spec.hostname.as_deref().unwrap_or("*"), &user);
    }
    names.shared()
}

/// For each listener, the others with a certificate that has a host in common with one of its own certificates.
fn by_certificate(
    group: &[&ValidatedListener<'_>],
    certificates: &BTreeMap<CertificateKey, Arc<Certificate>>,
) -> Vec<Set> {
    let none = Set::new(group.len());
    let mut users: BTreeMap<&CertificateKey, Set> = BTreeMap::new();
    for (place, listener) in group.iter().enumerate() {
        for key in &listener.certificates {
            let users = users.entry(key).or_insert_with(|| none.clone());
            users.insert(place);
        }
    }
    let used = users
        .into_iter()
        .filter_map(|(key, users)| Some((&certificates.get(key)?.dns_names, users)));
    let names_max = NAMES_MAX / none.0.len().max(1);
    let mut names = Names::new(group.len());
    for (dns_names, users) in used {
        for name in dns_names {
            names.add(name, &users);
        }
        if names.len() > names_max {
            return vec![none; group.len()];
        }
    }
    names.shared()
}

/// The listeners of each DNS name. `wildcard` contains `.example.com` for `*.example.com`.
struct Names<'a> {
    exact: HashMap<&'a str, Set>,
    wildcard: HashMap<&'a str, Set>,
    /// Number of listeners.
    count: usize,
}

impl<'a> Names<'a> {
    fn new(count: usize) -> Self {
        Self {
            exact: HashMap::new(),
            wildcard: HashMap::new(),
            count,
        }
    }

    fn add(&mut self, name: &'a str, users: &Set) {
        let (map, name) = match name.strip_prefix('*') {
            Some(suffix) => (&mut self.wildcard, suffix),
            None => (&mut self.exact, name),
        };
        let all = map.entry(name).or_insert_with(|| Set::new(self.count));
        all.add(users);
    }

    fn len(&self) -> usize {
        self.exact.len() + self.wildcard.len()
    }

    /// For each listener, the others that have a host in common with it.
    fn shared(&self) -> Vec<Set> {
        let mut found = vec![Set::new(self.count); self.count];
        for common in self.common() {
            for place in common.iter() {
                found[place].add(&common);
            }
        }
        for (place, with) in found.iter_mut().enumerate() {
            with.remove(place);
        }
        found
    }

    /// For each name, the listeners with this name or with a wildcard that covers it. All of them overlap, because of two
    /// wildcards that cover one name, one covers the other.
    fn common(&self) -> impl Iterator<Item = Set> {
        self.exact
            .iter()
            .chain(&self.wildcard)
            .map(|(name, users)| {
                let suffixes = name.match_indices('.').filter(|(at, _)| *at > 0);
                let suffixes = suffixes.map(|(at, _)| &name[at..]).chain([""]);
                let mut set = users.clone();
                for wider in suffixes.filter_map(|suffix| self.wildcard.get(suffix)) {
                    set.add(wider);
                }
                set
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hostname::intersect;

    /// The same result as [`Names::shared`], by comparing all pairs.
    fn naive(lists: &[Vec<&str>]) -> Vec<Set> {
        let overlap = |a: &Vec<&str>, b: &Vec<&str>| {
            a.iter()
                .any(|one| b.iter().any(|other| intersect(one, other).is_some()))
        };
        let of = |place: usize| {
            let others = lists
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != place);
            let mut set = Set::new(lists.len());
            let overlapping = others.filter(|(_, list)| overlap(&lists[place], list));
            overlapping.for_each(|(other, _)| set.insert(other));
            set
        };
        (0..lists.len()).map(of).collect()
    }

    fn fast(lists: &[Vec<&str>]) -> Vec<Set> {
        let mut names = Names::new(lists.len());
        for (place, list) in lists.iter().enumerate() {
            let mut user = Set::new(lists.len());
            user.insert(place);
            for name in list {
                names.add(name, &user);
            }
        }
        names.shared()
    }

    #[test]
    fn names_overlap_if_they_intersect() {
        let pool = [
            "example.com",
            "a.example.com",
            "b.a.example.com",
            "*.example.com",
            "*.a.example.com",
            "*.com",
            "*",
            "xexample.com",
            "other.test",
            "*.test",
        ];
        // Pseudo-random choices of names for three listeners.
        let mut state = 1_usize;
        for _ in 0..2000 {
            let mut pick = || {
                state = state
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1_442_695);
                pool[(state >> 33) % pool.len()]
            };
            let lists = [vec![pick(), pick()], vec![pick(), pick()], vec![pick()]];
            assert_eq!(fast(&lists), naive(&lists), "{lists:?}");
        }
    }
}
