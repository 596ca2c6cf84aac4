//! The table of the fields of a ClientPolicy.

use api_snapshot::config::{
    AddressRange, ClientField, ClientIp, ClientLimits, DotSegments, EncodedSlash, HeaderCase,
    PathHandling, ProxyProtocol,
};

use super::case::{Case, case};

pub(super) fn all() -> Vec<Case> {
    [clients(), paths(), heads()]
        .into_iter()
        .flatten()
        .collect()
}

fn network(first_byte: u8) -> Vec<AddressRange> {
    vec![AddressRange {
        address: [first_byte, 0, 0, 0].into(),
        prefix_bits: 8,
    }]
}

#[rustfmt::skip] // a table
fn clients() -> Vec<Case> {
    let from = |name, source| case(name, "/").policy(ClientField::ClientIp(source))
        .headers(["x-forwarded-for: 6.6.6.6", "x-forwarded-for: 1.1.1.1", "x-client: 2.2.2.2", "x-forwarded-proto: https"]);
    let proxied = |name| case(name, "/").policy(ClientField::ProxyProtocol(Some(ProxyProtocol { is_required: true, trusted: network(127) })));
    vec![
        from("a trusted hop", ClientIp::TrustedHops(1)).backend(&["x-forwarded-for: 1.1.1.1\n", "x-forwarded-proto: https\n", "!6.6.6.6"]),
        from("too few hops", ClientIp::TrustedHops(3)).backend(&["x-forwarded-for: 127.", "!6.6.6.6"]),
        from("a trusted proxy", ClientIp::TrustedProxies(network(127))).backend(&["x-forwarded-for: 1.1.1.1\n"]),
        from("another proxy", ClientIp::TrustedProxies(network(10))).backend(&["x-forwarded-for: 127.", "x-forwarded-proto: http\n"]),
        from("a header with the address", ClientIp::Header("x-client".into(), network(127))).backend(&["x-forwarded-for: 2.2.2.2\n"]),
        proxied("a PROXY header").with(&["--haproxy-protocol"]).backend(&["x-forwarded-for: 127."]),
        Case { client: vec!["status=000 broken".into()], backend: vec!["no request".into()], ..proxied("no PROXY header") },
    ]
}

#[rustfmt::skip] // a table
fn paths() -> Vec<Case> {
    use EncodedSlash::{Decode, Keep, Reject};
    let with = |name, target, handling| case(name, target).policy(ClientField::Paths(handling));
    let slash = |name, target, encoded_slash| with(name, target, PathHandling { encoded_slash, ..PathHandling::default() });
    let dots = |name, target| with(name, target, PathHandling { dot_segments: Some(DotSegments::Keep), ..PathHandling::default() });
    vec![
        slash("a rejected slash", "/a%2fb", Reject).answered_by_shard(400),
        slash("a kept slash", "/admin%2fb", Keep).backend(&["GET /admin%2fb\n"]),
        slash("a decoded slash", "/a%2fb", Decode).backend(&["GET /a/b\n"]),
        slash("a decoded slash that selects a rule", "/a%2f..%5cadmin", Decode).answered_by_shard(500),
        with("merged slashes", "/a//b?c//", PathHandling { merges_slashes: true, ..PathHandling::default() }).backend(&["GET /a/b?c//\n"]),
        dots("kept dots", "/a/./b/../c").backend(&["GET /a/./b/../c\n"]),
        dots("kept dots that leave a rule", "/admin/../b").answered_by_shard(400),
    ]
}

#[rustfmt::skip] // a table
fn heads() -> Vec<Case> {
    let limited = |name, head_bytes, headers| case(name, "/").policy(ClientField::Limits(ClientLimits { head_bytes, headers, ..ClientLimits::default() }));
    let lines = |count| (0..count).map(|number| format!("x-{number}: 1"));
    vec![
        limited("more lines than by default", None, Some(150)).headers(lines(140)).backend(&["x-139: 1"]),
        limited("more lines than the policy permits", None, Some(20)).headers(lines(30)).answered_by_shard(431),
        limited("a head within the limit", Some(4096), None).headers([format!("x-a: {}", "b".repeat(3000))]),
        limited("a head above the limit", Some(4096), None).headers([format!("x-a: {}", "b".repeat(5000))]).answered_by_shard(431),
        case("names that keep their spelling", "/").policy(ClientField::HeaderCase(HeaderCase::Preserve)).headers(["x-lower: Value"]).backend(&["ower: Value\n"]),
    ]
}
