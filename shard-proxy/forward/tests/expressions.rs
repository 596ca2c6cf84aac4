//! Regular expressions for paths, headers and query parameters.

use crate::support::{Scripted, Shard, rule, status};
use api_snapshot::config::{PathMatch, ValueMatch, ValuePattern};
use api_snapshot::facts::BackendProtocol;

#[test]
fn requests_are_routed_by_regular_expressions() {
    let regex = |name: &str, expression: &str| ValueMatch {
        name: name.into(),
        value: ValuePattern::Regex(expression.into()),
    };
    let mut users = rule("/", &[("a", 1)], vec![]);
    users.matches[0].path = PathMatch::Regex("/users/[0-9]+".into());
    let mut canary = rule("/canary", &[("a", 1)], vec![]);
    canary.matches[0].headers = vec![regex("x-version", "(?i)v[2-9](,v[0-9])?")];
    canary.matches[0].query = vec![regex("lang", "de|fr")];
    let shard = Shard::with(vec![users, canary], |_| {});
    let backend = Scripted::ok();
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    for (target, headers, expected) in [
        ("/users/17", "", 200),
        ("/users/%31", "", 200),
        ("/x/../users/17?a=b", "", 200),
        ("/users/17/", "", 404),
        ("/users/me", "", 404),
        ("/canary?lang=de", "X-Version: V2\r\n", 200),
        ("/canary?lang=de", "X-Version: v2\r\nX-Version: v1\r\n", 200),
        ("/canary?lang=den", "X-Version: v2\r\n", 404),
        ("/canary?lang=de", "X-Version: v1\r\n", 404),
        ("/canary?lang=de", "", 404),
        ("/canary", "X-Version: v2\r\n", 404),
    ] {
        let request = format!("GET {target} HTTP/1.1\r\nHost: a\r\n{headers}\r\n");
        let answer = shard.ask(request.as_bytes());
        assert_eq!(status(&answer), expected, "{target} {headers}");
    }
}
