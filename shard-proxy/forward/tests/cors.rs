//! Requests of web pages from other origins: the filter CORS.

use crate::support::{Scripted, Shard, rule, status};
use api_snapshot::config::{Cors, Filter, HeaderChanges, NameValue, RuleSpec};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

const ANSWER: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nAccess-Control-Allow-Origin: *\r\nAccess-Control-Allow-Methods: TRACE\r\nX-Own: 1\r\nVary: Accept\r\n\r\nok";

fn list(values: &[&str]) -> Vec<String> {
    values.iter().map(|value| (*value).to_owned()).collect()
}

/// The values of the conformance test HTTPRouteCORS.
fn cors() -> Cors {
    Cors {
        allow_origins: list(&["https://www.foo.com", "https://*.bar.com"]),
        allow_credentials: true,
        allow_methods: list(&["GET", "OPTIONS"]),
        allow_headers: list(&["x-header-1", "x-header-2"]),
        expose_headers: list(&["x-header-3", "x-header-4"]),
        max_age_secs: 3600,
        matches_one_label: None,
    }
}

fn all() -> Cors {
    let any = list(&["*"]);
    Cors {
        allow_origins: any.clone(),
        allow_credentials: false,
        allow_methods: any.clone(),
        allow_headers: any.clone(),
        expose_headers: any,
        max_age_secs: 5,
        matches_one_label: None,
    }
}

fn with_filter(path: &str, cors: Cors) -> RuleSpec {
    rule(path, &[("a", 1)], vec![Filter::Cors(cors)])
}

fn serve(rules: Vec<RuleSpec>) -> (Shard, Scripted) {
    let backend = Scripted::answering(ANSWER);
    let shard = Shard::with(rules, |_| {});
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    (shard, backend)
}

/// The status and the headers that concern CORS, sorted.
fn ask(shard: &Shard, request: &str, headers: &[&str]) -> (u16, Vec<String>) {
    let lines: String = headers.iter().map(|line| format!("{line}\r\n")).collect();
    let answer = shard.ask(format!("{request} HTTP/1.1\r\nHost: a.test\r\n{lines}\r\n").as_bytes());
    let (head, _) = answer.split_once("\r\n\r\n").unwrap();
    let lines = head.lines().skip(1).map(str::to_owned);
    let lines =
        lines.filter(|line| line.starts_with("access-control-") || line.starts_with("vary"));
    let mut lines: Vec<String> = lines.collect();
    lines.sort();
    (status(&answer), lines)
}

#[test]
fn preflight_requests_are_answered_and_not_forwarded() {
    let (shard, backend) = serve(vec![with_filter("/", cors())]);
    for origin in ["https://www.foo.com", "https://a.www.bar.com"] {
        let headers = [
            &format!("Origin: {origin}"),
            "Access-Control-Request-Method: GET",
            "Access-Control-Request-Headers: x-header-1, x-header-2",
        ];
        let (status, lines) = ask(&shard, "OPTIONS /", &headers);
        assert_eq!(status, 200);
        assert_eq!(
            lines,
            [
                "access-control-allow-credentials: true",
                "access-control-allow-headers: x-header-1, x-header-2",
                "access-control-allow-methods: GET, OPTIONS",
                &format!("access-control-allow-origin: {origin}"),
                "access-control-expose-headers: x-header-3, x-header-4",
                "access-control-max-age: 3600",
                "vary: Origin",
            ]
        );
    }
    let headers = [
        "Origin: https://foobar.com",
        "Access-Control-Request-Method: GET",
    ];
    let (status, lines) = ask(&shard, "OPTIONS /", &headers);
    assert_eq!((status, lines), (403, list(&["vary: Origin"])));
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "OD"), 1);
    assert!(backend.seen().is_empty());
    // Other requests with this method are ordinary ones.
    assert_eq!(ask(&shard, "OPTIONS /", &headers[..1]).0, 200);
    assert_eq!(backend.seen().len(), 1);
}

#[test]
fn responses_have_the_headers_of_the_filter_instead_of_those_of_the_backend() {
    let (shard, backend) = serve(vec![with_filter("/", cors())]);
    let (status, lines) = ask(&shard, "GET /", &["Origin: https://www.foo.com"]);
    assert_eq!(status, 200);
    assert_eq!(
        lines,
        [
            "access-control-allow-credentials: true",
            "access-control-allow-origin: https://www.foo.com",
            "access-control-expose-headers: x-header-3, x-header-4",
            "vary: Accept",
            "vary: Origin",
        ]
    );
    // Requests from other origins are forwarded: only the browser can refuse to show the response.
    for headers in [&["Origin: https://foobar.com"][..], &[]] {
        let (status, lines) = ask(&shard, "GET /", headers);
        assert_eq!(
            (status, lines),
            (200, list(&["vary: Accept", "vary: Origin"]))
        );
    }
    assert_eq!(backend.seen().len(), 3);
}

#[test]
fn wildcards_allow_what_the_request_asks_for() {
    let credentials = Cors {
        allow_credentials: true,
        ..all()
    };
    let (shard, _backend) = serve(vec![
        with_filter("/", all()),
        with_filter("/credentials", credentials),
    ]);
    let headers = [
        "Origin: http://localhost:3000",
        "Access-Control-Request-Method: PUT",
        "Access-Control-Request-Headers: x-one",
    ];
    let (status, lines) = ask(&shard, "OPTIONS /", &headers);
    assert_eq!(status, 200);
    assert_eq!(
        lines,
        [
            "access-control-allow-headers: x-one",
            "access-control-allow-methods: PUT",
            "access-control-allow-origin: *",
            "access-control-expose-headers: *",
            "access-control-max-age: 5",
        ]
    );
    // Caches can use the response to a request without an origin for all others.
    let (_, lines) = ask(&shard, "GET /", &[]);
    assert_eq!(
        lines,
        [
            "access-control-allow-origin: *",
            "access-control-expose-headers: *",
            "vary: Accept",
        ]
    );
    let (_, lines) = ask(&shard, "OPTIONS /", &headers[..2]);
    assert!(!lines.iter().any(|line| line.contains("allow-headers")));
    // With credentials, browsers do not support `*`.
    let (_, lines) = ask(&shard, "GET /credentials", &headers[..1]);
    let origin = "access-control-allow-origin: http://localhost:3000".to_owned();
    assert!(lines.contains(&origin), "{lines:?}");
    let exposed = lines.iter().find(|line| line.contains("expose-headers"));
    assert!(exposed.unwrap().contains("x-own"), "{lines:?}");
}

#[test]
fn the_rule_for_the_requested_method_answers_its_preflight_request() {
    let mut posts = with_filter("/api", cors());
    posts.matches[0].method = Some("POST".into());
    let (shard, backend) = serve(vec![posts, rule("/", &[("a", 1)], vec![])]);
    let preflight = |method: &str| {
        let method = format!("Access-Control-Request-Method: {method}");
        ask(
            &shard,
            "OPTIONS /api",
            &["Origin: https://www.foo.com", &method],
        )
    };
    let (status, lines) = preflight("POST");
    assert_eq!((status, lines.len()), (200, 7));
    assert!(backend.seen().is_empty());
    // The rule for other methods has no filter, so its backend answers.
    let (_, lines) = preflight("PUT");
    assert!(lines.contains(&"access-control-allow-methods: TRACE".to_owned()));
    assert_eq!(backend.seen().len(), 1);
}

#[test]
fn a_rule_does_not_permit_requests_that_another_rule_serves() {
    let mut deletes = rule("/api", &[("a", 1)], vec![]);
    deletes.matches[0].method = Some("DELETE".into());
    let credentials = Cors {
        allow_credentials: true,
        ..all()
    };
    let (shard, backend) = serve(vec![deletes, with_filter("/api", credentials)]);
    // The backend of the rule without the filter answers.
    for (method, allowed, forwarded) in [("DELETE", "TRACE", 1), ("PUT", "PUT", 1)] {
        let method = format!("Access-Control-Request-Method: {method}");
        let headers = ["Origin: https://www.foo.com", &method];
        let (status, lines) = ask(&shard, "OPTIONS /api", &headers);
        assert_eq!(status, 200);
        let allowed = format!("access-control-allow-methods: {allowed}");
        assert!(lines.contains(&allowed), "{lines:?}");
        assert_eq!(backend.seen().len(), forwarded);
    }
}

#[test]
fn failures_and_filters_do_not_remove_the_headers() {
    let remove = Filter::RequestHeaders(HeaderChanges {
        remove: vec!["origin".into()],
        ..HeaderChanges::default()
    });
    let set = Filter::ResponseHeaders(HeaderChanges {
        set: vec![NameValue {
            name: "access-control-allow-origin".into(),
            value: "https://other.com".into(),
        }],
        ..HeaderChanges::default()
    });
    let filters = vec![remove, Filter::Cors(cors()), set];
    let (shard, backend) = serve(vec![
        rule("/", &[("a", 1)], filters.clone()),
        rule("/none", &[("none", 1)], filters),
    ]);
    for (path, expected) in [("/", 200), ("/none", 503)] {
        let (status, lines) = ask(
            &shard,
            &format!("GET {path}"),
            &["Origin: https://www.foo.com"],
        );
        assert_eq!(status, expected);
        let allowed = "access-control-allow-origin: https://www.foo.com".to_owned();
        assert!(lines.contains(&allowed), "{lines:?}");
    }
    assert!(!backend.seen()[0].contains("www.foo.com"));
}
