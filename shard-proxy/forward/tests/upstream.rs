//! Endpoints: reused and stale connections, retries, time limits, weights.

use std::io::{Read, Write};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::support;
use crate::support::{MARGIN, Scripted, Shard, read_message, refusing, rule, status, wait_for};
use api_snapshot::config::{BackendTarget, Filter, Timeouts};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

#[test]
fn connections_to_endpoints_are_reused() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..50 {
        assert!(client.get("/").ends_with("\r\n\r\nok"));
    }
    drop(client);
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert_eq!((backend.seen().len(), backend.connections()), (51, 1));
}

#[test]
fn a_stale_connection_costs_no_request() {
    // Each connection answers once, and closes without a response on the second request.
    let backend = Scripted::new(|_, stream, seen| {
        let request = read_message(stream).unwrap();
        seen.lock().unwrap().push(request);
        stream
            .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            .unwrap();
        let _ = stream.read(&mut [0; 1]);
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..20 {
        assert_eq!(status(&client.get("/")), 200);
    }
    assert_eq!(backend.seen().len(), 20);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 19);
    // A POST is not repeated: the endpoint may have processed it.
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx");
    assert_eq!(status(&client.response()), 502);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "UC"), 1);
}

#[test]
fn the_sample_of_an_error_says_how_the_endpoint_has_failed() {
    let closes = Scripted::new(|_, stream, _| drop(read_message(stream)));
    let refuses = Scripted::new(|_, stream, _| {
        read_message(stream).unwrap();
        let response = b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n";
        stream.write_all(response).unwrap();
    });
    let upgrade = "Connection: upgrade\r\nUpgrade: websocket\r\n";
    for (endpoint, headers, expected) in [
        (refusing(), "", Some("connection refused")),
        (
            closes.address,
            "",
            Some("closes new connections without a byte"),
        ),
        (refuses.address, upgrade, Some("WebSocket")),
        (refuses.address, "", None),
    ] {
        let shard = Shard::of(endpoint);
        let mut client = shard.connect();
        client.write(format!("GET / HTTP/1.1\r\nHost: a\r\n{headers}\r\n").as_bytes());
        assert!(status(&client.response()) >= 400);
        let batch = wait_for(|| shard.plane.usage().requests);
        let error = batch.responses[0].counts[0].samples[0].error.as_deref();
        let found = error.map(|error| {
            expected
                .filter(|text| error.contains(text))
                .unwrap_or(error)
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn an_endpoint_that_refuses_connections_is_ejected() {
    let good = Scripted::ok();
    let refusing = refusing();
    let shard = Shard::of(good.address);
    shard.backend("a", BackendProtocol::Http1, &[refusing, good.address]);
    let mut client = shard.connect();
    for _ in 0..40 {
        client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx");
        assert_eq!(status(&client.response()), 200);
    }
    shard.backend("a", BackendProtocol::Http1, &[refusing]);
    assert_eq!(status(&client.get("/")), 503);
    shard.backend("a", BackendProtocol::Http1, &[]);
    assert_eq!(status(&client.get("/")), 503);
    for (flag, count) in [("UF", 1), ("UH", 1)] {
        assert_eq!(
            shard.counter(names::REQUEST_FAILURES, flag),
            count,
            "{flag}"
        );
    }
}

#[test]
fn weights_divide_requests_and_invalid_ones_answer_500() {
    let (a, b) = (Scripted::ok(), Scripted::ok());
    let mut invalid = rule("/invalid", &[("a", 1)], vec![]);
    invalid.backends[0].target = BackendTarget::Invalid;
    let rules = vec![
        rule("/", &[("a", 80), ("b", 20)], vec![]),
        rule("/zero", &[("a", 0)], vec![]),
        invalid,
        rule("/fail", &[("a", 1)], vec![Filter::Fail(500)]),
    ];
    let shard = Shard::with(rules, |_| {});
    shard.backend("a", BackendProtocol::Http1, &[a.address]);
    shard.backend("b", BackendProtocol::Http1, &[b.address]);
    let mut client = shard.connect();
    for _ in 0..1000 {
        assert_eq!(status(&client.get("/")), 200);
    }
    let share = b.seen().len();
    // 200 expected, standard deviation 12.6.
    assert!((120..280).contains(&share), "{share} of 1000");
    for path in ["/zero", "/invalid", "/fail"] {
        assert_eq!(status(&client.get(path)), 500, "{path}");
    }
    shard.serve(
        vec![("web", support::listener(Some("b.test"), None))],
        vec![],
    );
    let answer = client.get("/");
    assert_eq!(status(&answer), 404, "{answer}");
}

fn silent() -> SocketAddr {
    Scripted::new(|_, stream, _| {
        let _ = read_message(stream);
        let _ = stream.read(&mut [0; 1]);
    })
    .address
}

#[test]
fn requests_to_silent_endpoints_time_out() {
    let timed = |request_ms, backend_request_ms| {
        let mut rule = rule("/", &[("a", 1)], vec![]);
        rule.timeouts = Timeouts {
            request_ms,
            backend_request_ms,
        };
        rule
    };
    for rule in [
        timed(Some(100), None),
        timed(None, Some(100)),
        timed(Some(0), Some(100)),
    ] {
        let shard = Shard::with(vec![rule], |_| {});
        shard.backend("a", BackendProtocol::Http1, &[silent()]);
        let begun = Instant::now();
        assert_eq!(status(&shard.connect().get("/")), 504);
        assert!(begun.elapsed() >= Duration::from_millis(95));
        assert_eq!(shard.counter(names::REQUEST_FAILURES, "UT"), 1);
    }
    let shard = Shard::with(vec![timed(None, None)], |config| {
        config.upstream_idle_timeout = Duration::from_millis(100);
    });
    shard.backend("a", BackendProtocol::Http1, &[silent()]);
    assert_eq!(status(&shard.connect().get("/")), 504);
}

#[test]
fn a_stalled_upload_times_out_and_a_slow_one_does_not() {
    let client_limit = MARGIN + Duration::from_millis(500);
    let backend = Scripted::ok();
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.upstream_idle_timeout = MARGIN;
        config.client_idle_timeout = client_limit;
        config.body_bytes_per_sec_min = 0;
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let (mut slow, mut stalled) = (shard.connect(), shard.connect());
    stalled.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nx");
    slow.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 60\r\n\r\n");
    let begun = Instant::now();
    for _ in 0..60 {
        std::thread::sleep(Duration::from_millis(100));
        slow.write(b"x");
    }
    assert!(begun.elapsed() > client_limit);
    assert_eq!(status(&slow.response()), 200);
    assert_eq!(status(&stalled.response()), 408);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "SI"), 1);
}

#[test]
fn the_cause_shows_which_side_closed_the_connection() {
    // A complete chunked body is not a failure. An incomplete one is a failure of the endpoint.
    let whole = Scripted::answering(
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
    );
    let shard = Shard::of(whole.address);
    assert!(shard.connect().get("/").ends_with("2\r\nok\r\n0\r\n\r\n"));
    let cut = Scripted::new(|_, stream, _| {
        let _ = read_message(stream);
        let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nok");
    });
    shard.backend("a", BackendProtocol::Http1, &[cut.address]);
    assert!(shard.connect().get("/").ends_with("\r\n\r\nok"));
    wait_for(|| (shard.plane.load().requests_in_flight == 0).then_some(()));
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "UR"), 1);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "DC"), 0);
    // The client leaves before the response.
    shard.backend("a", BackendProtocol::Http1, &[silent()]);
    let mut client = shard.connect();
    client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    wait_for(|| (shard.plane.load().requests_in_flight == 1).then_some(()));
    drop(client);
    wait_for(|| (shard.plane.load().requests_in_flight == 0).then_some(()));
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "DC"), 1);
    assert_eq!(shard.counter(names::TENANT_CLIENT_ERRORS, ""), 1);
    assert_eq!(shard.counter(names::REQUESTS_BAD, "availability"), 1);
}

#[test]
fn responses_without_a_body_have_all_headers() {
    let backend = Scripted::answering("HTTP/1.1 304 Not Modified\r\nETag: x\r\n\r\n");
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..2 {
        let answer = client.get("/");
        assert_eq!(status(&answer), 304);
        assert!(
            answer.contains("etag: x") && !answer.contains("content-length"),
            "{answer}"
        );
    }
    let backend = Scripted::answering("HTTP/1.1 200 OK\r\nContent-Length: 1234\r\n\r\n");
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    for _ in 0..2 {
        client.write(b"HEAD / HTTP/1.1\r\nHost: a\r\n\r\n");
        let mut head = [0; 1024];
        let count = client.0.read(&mut head).unwrap();
        let head = String::from_utf8_lossy(&head[..count]);
        assert!(
            head.contains("content-length: 1234\r\n") && head.ends_with("\r\n\r\n"),
            "{head}"
        );
    }
    assert_eq!(backend.connections(), 1);
}

#[test]
fn an_upload_keeps_its_body_after_a_response_with_http_1_0() {
    let backend = Scripted::answering(
        "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nok",
    );
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..3 {
        assert_eq!(status(&client.get("/")), 200);
        client.write(
            b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n",
        );
        assert_eq!(status(&client.response()), 200);
        let seen = backend.seen();
        assert!(seen.last().unwrap().contains("hello"), "{seen:?}");
    }
}
