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
