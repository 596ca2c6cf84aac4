//! Rules that match or limit the body of a request.

use crate::support::{Scripted, Shard, rule, status, wait_for};
use api_snapshot::config::{BodyMatch, BodyPart, DirectResponse, Filter, ValuePattern};
use api_snapshot::facts::BackendProtocol::Http1;

const JSON: &str = "application/json";

fn body_match(content_type: &str, bytes_max: u32, part: BodyPart, pattern: &str) -> Filter {
    Filter::BodyMatch(BodyMatch {
        content_types: vec![content_type.into()],
        bytes_max,
        conditions: vec![(part, ValuePattern::Regex(pattern.into()))],
    })
}

fn post(content_type: &str, body: &str) -> Vec<u8> {
    format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).into()
}

#[test]
fn the_body_selects_the_rule_and_an_undecidable_one_is_refused() {
    let answering = |status, filter| {
        rule(
            "/",
            &[],
            vec![
                filter,
                Filter::DirectResponse(DirectResponse {
                    status,
                    headers: vec![],
                    body: String::new(),
                }),
            ],
        )
    };
    let task = || BodyPart::Json(vec!["task".into()]);
    let shard = Shard::with(
        vec![
            rule("/", &[("a", 1)], vec![]),
            answering(201, body_match(JSON, 64, task(), "one")),
            answering(202, body_match(JSON, 64, task(), "2")),
            answering(
                203,
                body_match("a/form", 64, BodyPart::Form("a".into()), "b c"),
            ),
            answering(206, body_match("a/text", 64, BodyPart::Text, ".*x")),
        ],
        |_| {},
    );
    let backend = Scripted::ok();
    shard.backend("a", Http1, &[backend.address]);
    for (content_type, body, expected) in [
        (JSON, r#"{"x": {"task": 2}, "t\u0061sk": "\u006fne"}"#, 201),
        ("Application/JSON; charset=\"UTF-8\"", r#"{"task": 2}"#, 202),
        (JSON, r#"{"task": "three"}"#, 200),
        (JSON, "", 200),
        (JSON, &format!("{:64}", "{}"), 200),
        (JSON, &format!("{:65}", "{}"), 413),
        ("a/other", &format!("{:65}", r#"{"task": 2}"#), 200),
        (JSON, r#"{"task": 3, "task": 2}"#, 400),
        (JSON, r#"{"TASK": 2}"#, 400),
        (JSON, r#"{"ta\u017fk": 2}"#, 400),
        (JSON, r#"{} {"task": 2}"#, 400),
        ("a/other\r\nContent-Type: application/json", "{}", 400),
        ("application/json; charset=utf-7", "{}", 415),
        ("application/json\r\nContent-Encoding: gzip", "{}", 415),
        ("a/other\r\nAccess-Control-Request-Method: POST", "{}", 200),
        ("a/form", "x=1&%61=b+c", 203),
        ("a/form", "a=1&a=b+c", 400),
        ("a/form", "a=b+c&+A%00=1", 400),
        ("a/form", "a=b+c&x=;a=1", 400),
        ("a/form", "a=b+c&ab=1", 203),
        ("a/text", "box", 206),
    ] {
        assert_eq!(
            status(&shard.ask(&post(content_type, body))),
            expected,
            "{content_type} {body}"
        );
        let forwarded = backend.seen.lock().unwrap().pop();
        assert_eq!(
            forwarded.map(|request| request.ends_with(body)),
            (expected == 200).then_some(true)
        );
    }
}

#[test]
fn a_backend_never_gets_a_complete_request_beyond_the_limit() {
    let (shard, backend) = (
        Shard::with(
            vec![rule("/", &[("a", 1)], vec![Filter::BodyLimit(4)])],
            |_| {},
        ),
        Scripted::ok(),
    );
    shard.backend("a", Http1, &[backend.address]);
    let chunked = |more| {
        status(&shard.ask(format!("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n{more}0\r\n\r\n").as_bytes()))
    };
    assert_eq!(status(&shard.ask(&post(JSON, "large"))), 413);
    assert_eq!(backend.connections(), 0);
    assert_eq!([chunked("1\r\n!\r\n"), chunked("")], [413, 200]);
    assert_eq!(
        backend
            .seen()
            .iter()
            .filter(|request| request.ends_with("\r\n0\r\n\r\n"))
            .count(),
        1
    );
}

#[test]
fn buffers_are_limited_and_are_freed_when_clients_leave() {
    let shard = Shard::with(
        vec![rule(
            "/",
            &[],
            vec![body_match(JSON, 1 << 20, BodyPart::Text, "x")],
        )],
        |_| {},
    );
    let large = post(JSON, &" ".repeat(1 << 20));
    let stalled: Vec<_> = (0..33)
        .map(|_| {
            let mut client = shard.connect();
            client.write(&large[..large.len() - 1]);
            client
        })
        .collect();
    let failures = || shard.counter(api_telemetry::names::REQUEST_FAILURES, "BF");
    wait_for(|| (failures() > 0).then_some(()));
    drop(stalled);
    wait_for(|| (status(&shard.ask(&large)) == 404).then_some(()));
}

#[test]
fn a_client_that_stops_within_a_buffered_body_gets_408() {
    let shard = Shard::with(
        vec![rule(
            "/",
            &[],
            vec![body_match(JSON, 64, BodyPart::Text, "x")],
        )],
        |config| config.client_idle_timeout = std::time::Duration::from_millis(200),
    );
    assert_eq!(
        status(&shard.ask(post(JSON, "ab").split_last().unwrap().1)),
        408
    );
}

#[test]
fn a_rule_whose_body_match_is_missing_keeps_its_precedence() {
    let shard = Shard::with(
        vec![
            rule("/", &[("a", 1)], vec![]),
            rule("/", &[], vec![Filter::Fail(500)]),
        ],
        |_| {},
    );
    shard.backend("a", Http1, &[Scripted::ok().address]);
    assert_eq!(status(&shard.ask(&post(JSON, "{}"))), 500);
}
