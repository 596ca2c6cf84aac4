//! Requests that come back to a shard.

use crate::support::{Scripted, Shard, rule, status};
use api_snapshot::config::{Filter, HeaderChanges, PathChange, Retry, Rewrite, RuleSpec};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

/// A shard whose route leads to the shard itself.
fn looping(filters: Vec<Filter>) -> Shard {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], filters)], |_| {});
    shard.backend("a", BackendProtocol::Http1, &[shard.address]);
    shard
}

#[test]
fn a_request_in_a_loop_ends_after_a_few_hops() {
    // A filter cannot remove the count.
    let remove = Filter::RequestHeaders(HeaderChanges {
        set: vec![],
        add: vec![],
        remove: vec!["cdn-loop".into()],
    });
    for filters in [vec![], vec![remove]] {
        let shard = looping(filters);
        // Neither can the client.
        for header in ["", "CDN-Loop: other\r\n", "Connection: cdn-loop\r\n"] {
            let before = shard.counter(names::REQUEST_FAILURES, "LD");
            let request = format!("GET / HTTP/1.1\r\nHost: a\r\n{header}\r\n");
            let response = shard.ask(request.as_bytes());
            assert_eq!(status(&response), 508, "{response}");
            assert_eq!(shard.counter(names::REQUEST_FAILURES, "LD"), before + 1);
        }
        assert!(shard.counter(names::UPSTREAM_CONNECTS, "") <= 10);
    }
}

#[test]
fn other_proxies_before_the_shard_do_not_count() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    let others = "other, not-shardway; a=b, ".repeat(10);
    let request = format!("GET / HTTP/1.1\r\nHost: a\r\nCDN-Loop: {others}x\r\n\r\n");
    assert_eq!(status(&shard.ask(request.as_bytes())), 200);
    let seen = backend.seen().concat();
    assert!(seen.contains(&others) && seen.contains("cdn-loop: shardway\r\n"));
}

fn retried(attempts: u8, code: u16, rule: RuleSpec) -> RuleSpec {
    RuleSpec {
        retry: Some(Retry {
            attempts,
            codes: vec![code],
            backoff_ms: Some(0),
        }),
        ..rule
    }
}

#[test]
fn a_loop_is_not_retried() {
    let rule = retried(10, 508, rule("/", &[("a", 1)], vec![]));
    let shard = Shard::with(vec![rule], |_| {});
    shard.backend("a", BackendProtocol::Http1, &[shard.address]);
    assert_eq!(status(&shard.connect().get("/")), 508);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 0);
}

#[test]
fn the_retries_of_several_gateways_do_not_multiply() {
    let backend = Scripted::answering("HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n");
    let to = |path: &str| {
        Filter::Rewrite(Rewrite {
            hostname: None,
            path: Some(PathChange::Prefix(path.into())),
        })
    };
    let rules = [
        rule("/1", &[("a", 1)], vec![to("/2")]),
        rule("/2", &[("a", 1)], vec![to("/3")]),
        rule("/3", &[("b", 1)], vec![]),
    ];
    let shard = Shard::with(rules.map(|rule| retried(2, 503, rule)).into(), |_| {});
    shard.backend("a", BackendProtocol::Http1, &[shard.address]);
    shard.backend("b", BackendProtocol::Http1, &[backend.address]);
    assert_eq!(status(&shard.connect().get("/1")), 503);
    // Each Gateway repeats the first attempt, but no retry of another one.
    assert_eq!(backend.seen().len(), 1 + 3 * 2);
}
