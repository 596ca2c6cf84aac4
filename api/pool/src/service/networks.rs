//! Networks in CIDR notation.

use ipnet::IpNet;

fn parse(text: &str) -> Option<IpNet> {
    // Kubernetes permits spaces around a source range.
    text.trim().parse().ok()
}

pub(super) fn is_valid(text: &str) -> bool {
    parse(text).is_some()
}

/// Whether both are valid, and each address of `inner` is in `outer`.
pub(super) fn contains(outer: &str, inner: &str) -> bool {
    let both = parse(outer).zip(parse(inner));
    both.is_some_and(|(outer, inner)| outer.contains(&inner))
}

/// Returns the addresses that are in both lists. An empty list would admit all clients, so it returns
/// a range without any client instead.
pub(super) fn intersection(first: &[String], second: &[String]) -> Vec<String> {
    let within = |inner: &[String], outer: &[String]| -> Vec<String> {
        let is_inside = |range: &&String| outer.iter().any(|outer| contains(outer, range));
        inner.iter().filter(is_inside).cloned().collect()
    };
    let mut both = [within(first, second), within(second, first)].concat();
    both.sort_unstable();
    both.dedup();
    if both.is_empty() {
        both.push("0.0.0.0/32".to_owned());
    }
    both
}
