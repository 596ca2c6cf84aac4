//! `retry` of a rule: which requests are sent again, to which endpoints, and how often.

use std::io::{Read, Write};
use std::sync::{Arc, RwLock};
use std::time::{Duration, Instant};

use crate::support::retry::{OK, UNAVAILABLE, failing, post, retried, retry, shard};
use crate::support::{MARGIN_MS, Scripted, Shard, read_message, refusing, rule, status, wait_for};
use api_snapshot::config::{Retry, RuleSpec, Timeouts};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

#[test]
fn attempts_are_retries_of_listed_statuses_and_the_last_response_reaches_the_client() {
    for (failures, retry, expected, requests) in [
        (2, Some(retry(3, &[503])), 200, 3),
        (3, Some(retry(3, &[503])), 200, 4),
        (4, Some(retry(3, &[503])), 503, 4),
        (1, Some(retry(0, &[503])), 503, 1),
        (1, Some(retry(3, &[500, 502])), 503, 1),
        (1, None, 503, 1),
    ] {
        let backend = failing(failures);
        let rule = RuleSpec {
            retry: retry.clone(),
            ..rule("/", &[("a", 1)], vec![])
        };
        let shard = shard(rule, &[backend.address]);
        let answer = shard.connect().get("/");
        assert_eq!(status(&answer), expected, "{failures} {retry:?}");
        assert!(answer.ends_with(if expected == 200 { "ok" } else { "busy" }));
        assert_eq!(backend.seen().len(), requests, "{failures} {retry:?}");
        // The bodies of the failed responses were read, so their connection was used again.
        assert_eq!(backend.connections(), 1, "{failures} {retry:?}");
        let retries = shard.counter(names::UPSTREAM_RETRIES, "");
        assert_eq!(retries, requests as u64 - 1);
    }
}

#[test]
fn another_endpoint_gets_the_request_first() {
    let (bad, good) = (failing(usize::MAX), failing(0));
    let shard = shard(retried(retry(1, &[503])), &[bad.address, good.address]);
    let mut client = shard.connect();
    for _ in 0..30 {
        assert_eq!(status(&client.get("/")), 200);
    }
    assert!(!bad.seen().is_empty(), "it is not ejected");
    assert_eq!(good.seen().len(), 30);
}

#[test]
fn a_connection_that_cannot_be_established_needs_no_code() {
    let good = failing(0);
    let all = [refusing(), refusing(), refusing(), refusing(), good.address];
    for method in ["GET", "POST"] {
        let shard = shard(retried(retry(10, &[])), &all);
        let answer = shard.ask(format!("{method} / HTTP/1.1\r\nHost: a\r\n\r\n").as_bytes());
        assert_eq!(status(&answer), 200, "{method}");
    }
    let shard = shard(retried(retry(0, &[])), &[refusing()]);
    assert_eq!(status(&shard.connect().get("/")), 503);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 0);
}

#[test]
fn a_post_is_not_repeated_if_an_endpoint_may_have_processed_it() {
    let closing = || {
        Scripted::new(|_, stream, seen| {
            let request = read_message(stream).unwrap();
            seen.lock().unwrap().push(request);
        })
    };
    // With code 502, the user also asks for retries of requests that the proxy would answer with 502.
    for (request, codes, requests) in [
        (post("x"), &[502][..], 1),
        ("GET / HTTP/1.1\r\nHost: a\r\n\r\n".into(), &[502], 4),
        ("GET / HTTP/1.1\r\nHost: a\r\n\r\n".into(), &[503], 1),
    ] {
        let backend = closing();
        let shard = shard(retried(retry(3, codes)), &[backend.address]);
        assert_eq!(status(&shard.ask(request.as_bytes())), 502);
        assert_eq!(backend.seen().len(), requests, "{request} {codes:?}");
    }
}

/// A backend that is silent for its first requests.
fn silent(requests: u8) -> Scripted {
    Scripted::new(move |number, stream, seen| {
        while let Some(request) = read_message(stream) {
            seen.lock().unwrap().push(request);
            if number < requests {
                let _ = stream.read(&mut [0; 1]);
                return;
            }
            stream.write_all(OK.as_bytes()).unwrap();
        }
    })
}

fn timed(request_ms: u64, backend_request_ms: u64) -> RuleSpec {
    RuleSpec {
        timeouts: Timeouts {
            request_ms: Some(request_ms),
            backend_request_ms: Some(backend_request_ms),
        },
        ..retried(retry(3, &[503]))
    }
}

#[test]
fn an_attempt_without_a_response_in_time_is_repeated_within_the_limit_of_the_request() {
    let backend = silent(2);
    let shard = shard(timed(3_600_000, MARGIN_MS), &[backend.address]);
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert_eq!(backend.seen().len(), 3);
}

/// It may have been processed.
#[test]
fn a_post_without_a_response_in_time_is_not_repeated() {
    let backend = silent(2);
    let shard = shard(timed(3_600_000, MARGIN_MS), &[backend.address]);
    assert_eq!(status(&shard.ask(post("x").as_bytes())), 504);
}

#[test]
fn the_limit_of_the_request_includes_all_attempts() {
    let backend = silent(u8::MAX);
    let shard = shard(timed(2 * MARGIN_MS, MARGIN_MS), &[backend.address]);
    let begun = Instant::now();
    assert_eq!(status(&shard.connect().get("/")), 504);
    assert!(begun.elapsed() >= Duration::from_millis(2 * MARGIN_MS - 5));
    // Without that limit, there would be four.
    assert_eq!(backend.seen().len(), 2);
}

#[test]
fn a_backoff_that_ends_too_late_is_not_begun() {
    let backend = failing(usize::MAX);
    let rule = RuleSpec {
        timeouts: Timeouts {
            // Longer than the client waits, so that it gets a response only if the shard does not wait.
            request_ms: Some(50_000),
            backend_request_ms: None,
        },
        ..retried(Retry {
            backoff_ms: Some(60_000),
            ..retry(3, &[503])
        })
    };
    let shard = shard(rule, &[backend.address]);
    assert!(shard.connect().get("/").ends_with("busy"));
}

#[test]
fn the_backoff_is_the_shortest_wait() {
    let backend = failing(2);
    let rule = retried(Retry {
        backoff_ms: Some(50),
        ..retry(3, &[503])
    });
    let shard = shard(rule, &[backend.address]);
    let begun = Instant::now();
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert!(begun.elapsed() >= Duration::from_millis(150));
}

/// A backend that responds to retries while `gate` is not locked, and to other requests at once with 503.
fn holding_retries(gate: Arc<RwLock<()>>, response: &'static str) -> Scripted {
    Scripted::new(move |_, stream, seen| {
        while let Some(request) = read_message(stream) {
            let is_retry = request.contains("shardway-additional");
            seen.lock().unwrap().push(request);
            if is_retry {
                drop(gate.read());
            }
            let response = if is_retry { response } else { UNAVAILABLE };
            stream.write_all(response.as_bytes()).unwrap();
        }
    })
}

#[test]
fn the_budget_of_the_backend_limits_retries() {
    // 32 requests can be on a retry. The others get the response that they have.
    let gate = Arc::new(RwLock::new(()));
    let held = gate.write().unwrap();
    let backend = holding_retries(Arc::clone(&gate), UNAVAILABLE);
    let rule = retried(Retry {
        backoff_ms: Some(500),
        ..retry(1, &[503])
    });
    let shard = shard(rule, &[backend.address]);
    let mut clients: Vec<_> = (0..40).map(|_| shard.connect()).collect();
    for client in &mut clients {
        client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    let decided = || {
        shard.counter(names::UPSTREAM_RETRIES, "")
            + shard.counter(names::UPSTREAM_RETRIES_REFUSED, "")
    };
    wait_for(|| (decided() == 40).then_some(()));
    drop(held);
    for client in &mut clients {
        assert!(client.response().ends_with("busy"));
    }
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 32);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES_REFUSED, "budget"), 8);
    assert_eq!(backend.seen().len(), 72);
}

/// Otherwise, one tenant could prevent the retries of all others.
#[test]
fn requests_that_wait_for_a_retry_do_not_use_the_budget() {
    let backend = holding_retries(Arc::default(), OK);
    let slow = RuleSpec {
        retry: Some(Retry {
            backoff_ms: Some(60_000),
            ..retry(1, &[503])
        }),
        ..rule("/slow", &[("a", 1)], vec![])
    };
    let shard = Shard::with(vec![slow, retried(retry(1, &[503]))], |_| {});
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let mut waiting: Vec<_> = (0..40).map(|_| shard.connect()).collect();
    for client in &mut waiting {
        client.write(b"GET /slow HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    wait_for(|| (backend.seen().len() == 40).then_some(()));
    for _ in 0..10 {
        assert_eq!(status(&shard.connect().get("/")), 200);
    }
}

#[test]
fn the_connection_of_a_long_failed_response_is_closed() {
    let long = format!(
        "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 1000000\r\n\r\n{}",
        "x".repeat(1_000_000)
    );
    let backend = Scripted::new(move |number, stream, _| {
        while read_message(stream).is_some() {
            let response = if number == 0 { &long } else { OK };
            if stream.write_all(response.as_bytes()).is_err() {
                return;
            }
        }
    });
    let shard = shard(retried(retry(1, &[503])), &[backend.address]);
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert_eq!(backend.connections(), 2);
}
