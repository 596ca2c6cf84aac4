//! Ejected endpoints, preferred endpoints, and the retry budget.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::support::{
    Client, MARGIN_MS, Scripted, Shard, backend_key, read_message, refusing, rule, status,
    unreachable, wait_for,
};
use api::BackendKey;
use api_snapshot::config::{BackendTarget, Timeouts};
use api_snapshot::facts::{Backend, BackendProtocol, Endpoint, EndpointAddress};
use api_telemetry::names;

/// Reads a request and closes the connection, until `well` is set.
fn breaking(well: &Arc<AtomicBool>) -> Scripted {
    let well = Arc::clone(well);
    Scripted::new(move |_, stream, seen| {
        while let Some(request) = read_message(stream) {
            seen.lock().unwrap().push(request);
            if !well.load(Ordering::SeqCst) {
                return;
            }
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    })
}

fn ejected(shard: &Shard) -> u64 {
    shard.counter(names::UPSTREAM_ENDPOINTS_EJECTED, "")
}

/// Whether a request that is not repeated gets an answer.
fn is_answered(client: &mut Client) -> bool {
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n");
    status(&client.response()) == 200
}

#[test]
fn an_endpoint_without_answers_is_ejected_until_one_request_succeeds() {
    let well = Arc::new(AtomicBool::new(false));
    let (bad, good) = (breaking(&well), Scripted::ok());
    let shard = Shard::of(good.address);
    let endpoints = [bad.address, good.address];
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut client = shard.connect();
    let failed = (0..60).filter(|_| !is_answered(&mut client)).count();
    assert_eq!((failed, bad.seen().len()), (5, 5));
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, "response"), 1);
    assert_eq!(ejected(&shard), 1);
    // Its ejection ends, and it still fails: this affects one request.
    let failed = wait_for(|| {
        std::thread::sleep(Duration::from_millis(20)); // seconds of requests would tell no more
        (!is_answered(&mut client)).then_some(1)
    });
    let others = (0..60).filter(|_| !is_answered(&mut client)).count();
    assert_eq!((failed + others, bad.seen().len()), (1, 6));
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, "response"), 2);
    // A new endpoint does not change the state of the others. A new endpoint with the same address has a new state.
    let third = Scripted::ok();
    let with_third = [bad.address, good.address, third.address];
    shard.backend("a", BackendProtocol::Http1, &with_third);
    assert_eq!(ejected(&shard), 1);
    shard.backend("a", BackendProtocol::Http1, &[good.address]);
    wait_for(|| (ejected(&shard) == 0).then_some(()));
    well.store(true, Ordering::SeqCst);
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    for _ in 0..200 {
        assert_eq!(status(&client.get("/")), 200);
    }
    assert!(bad.seen().len() > 6);
}

#[test]
fn the_only_endpoint_is_never_ejected() {
    let well = Arc::new(AtomicBool::new(false));
    let bad = breaking(&well);
    let shard = Shard::of(bad.address);
    for _ in 0..20 {
        assert_eq!(status(&shard.connect().get("/")), 502);
    }
    assert_eq!(ejected(&shard), 0);
    well.store(true, Ordering::SeqCst);
    assert_eq!(status(&shard.connect().get("/")), 200);
    // One that refuses connections is also tried each time, because there is no other.
    let address = refusing();
    shard.backend("a", BackendProtocol::Http1, &[address]);
    for _ in 0..5 {
        assert_eq!(status(&shard.connect().get("/")), 503);
    }
    assert_eq!(shard.counter(names::UPSTREAM_CONNECTS, "failed"), 5);
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, "connect"), 1);
}

#[test]
fn clients_that_do_not_send_their_bodies_eject_no_endpoint() {
    let mut timed = rule("/", &[("a", 1)], vec![]);
    timed.timeouts = Timeouts {
        request_ms: Some(MARGIN_MS),
        backend_request_ms: None,
    };
    let shard = Shard::with(vec![timed], |_| {});
    let backends = [Scripted::ok(), Scripted::ok()];
    let endpoints = backends.each_ref().map(|backend| backend.address);
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut clients: Vec<Client> = (0..30).map(|_| shard.connect()).collect();
    for client in &mut clients {
        client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nx");
    }
    for client in &mut clients {
        assert_eq!(status(&client.response()), 504);
    }
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, ""), 0);
}

/// An endpoint that needs 100 ms for a response.
fn slow() -> Scripted {
    Scripted::new(|_, stream, _| {
        while read_message(stream).is_some() {
            std::thread::sleep(Duration::from_millis(100));
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    })
}

#[test]
fn a_route_of_another_namespace_cannot_eject_endpoints_by_its_timeout() {
    let mut hasty = rule("/", &[("a", 1)], vec![]);
    hasty.timeouts.backend_request_ms = Some(1);
    let key = BackendKey::new("other", "app", 80);
    hasty.backends[0].target = BackendTarget::Backend(key.clone());
    let shard = Shard::with(vec![hasty], |_| {});
    let backends = [slow(), slow()];
    let endpoints = backends.each_ref().map(|backend| {
        let address = EndpointAddress::Ip(backend.address.ip());
        Endpoint::new(address, backend.address.port())
    });
    let backend = Backend {
        retry_constraint: None,
        protocol: BackendProtocol::Http1,
        endpoints: endpoints.into(),
        wake_timeout_ms: None,
        keep_alive_ms: None,
        shard_zones: None,
        settings: None,
    };
    shard.plane.set_backend(&key, &backend);
    let mut client = shard.connect();
    let end = Instant::now() + Duration::from_secs(2);
    while Instant::now() < end {
        client.get("/");
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, ""), 0);
}

#[test]
fn a_route_that_is_less_patient_than_others_ejects_no_endpoint() {
    let mut hasty = rule("/hasty", &[("a", 1)], vec![]);
    hasty.timeouts.backend_request_ms = Some(1);
    let shard = Shard::with(vec![hasty, rule("/patient", &[("a", 1)], vec![])], |_| {});
    let backends = [(); 2].map(|()| {
        Scripted::new(|_, stream, _| {
            while let Some(request) = read_message(stream) {
                if request.starts_with("GET /patient") {
                    let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
                }
            }
        })
    });
    let endpoints = backends.each_ref().map(|backend| backend.address);
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut client = shard.connect();
    let begun = Instant::now();
    for _ in 0..30 {
        assert_eq!(status(&client.get("/hasty")), 504);
        // An endpoint is at fault only after a second without any answer. The shard counts whole milliseconds.
        let ejections = shard.counter(names::UPSTREAM_EJECTIONS, "");
        assert!(ejections == 0 || begun.elapsed() >= Duration::from_millis(998));
    }
    assert_eq!(status(&client.get("/patient")), 200);
}

#[test]
fn an_endpoint_that_does_not_answer_a_patient_route_is_ejected() {
    let mut patient = rule("/patient", &[("a", 1)], vec![]);
    patient.timeouts.backend_request_ms = Some(1100);
    let shard = Shard::with(vec![patient], |_| {});
    let deaf = Scripted::new(|_, stream, _| while read_message(stream).is_some() {});
    shard.backend("a", BackendProtocol::Http1, &[deaf.address, slow().address]);
    let mut clients: Vec<Client> = (0..20).map(|_| shard.connect()).collect();
    for client in &mut clients {
        client.write(b"GET /patient HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    for client in &mut clients {
        client.response();
    }
    assert_eq!(shard.counter(names::UPSTREAM_EJECTIONS, "response"), 1);
}

#[test]
fn retries_do_not_multiply_the_load_of_a_failed_backend() {
    let endpoints = [(); 3].map(|()| unreachable());
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.connect_timeout = Duration::from_secs(1);
    });
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut clients: Vec<Client> = (0..150).map(|_| shard.connect()).collect();
    for client in &mut clients {
        client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    for client in &mut clients {
        assert_eq!(status(&client.response()), 503);
    }
    // Some requests are sent again, at most twice; the others are not.
    let refused = shard.counter(names::UPSTREAM_RETRIES_REFUSED, "");
    let retries = shard.counter(names::UPSTREAM_RETRIES, "");
    let connects = shard.counter(names::UPSTREAM_CONNECTS, "failed");
    assert_eq!(connects, 150 + retries);
    assert!(retries <= 2 * (150 - refused), "{refused} {retries}");
    assert!(refused > 0 && retries > 0, "{refused} {retries}");
}

/// A shard with endpoints, each for one zone.
fn serve_zones(shard: &Shard, endpoints: &[(SocketAddr, &str)]) {
    let endpoints = endpoints.iter().map(|(address, zone)| Endpoint {
        for_zones: vec![(*zone).into()],
        ..Endpoint::new(EndpointAddress::Ip(address.ip()), address.port())
    });
    let backend = Backend {
        retry_constraint: None,
        protocol: BackendProtocol::Http1,
        endpoints: endpoints.collect(),
        wake_timeout_ms: None,
        keep_alive_ms: None,
        shard_zones: None,
        settings: None,
    };
    shard.plane.set_backend(&backend_key("a"), &backend);
}

#[test]
fn endpoints_of_the_same_zone_are_used_while_one_of_them_works() {
    let backends: BTreeMap<_, _> = ["a", "b"].map(|zone| (zone, Scripted::ok())).into();
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.zone = Some("a".into());
    });
    let refusing = refusing();
    let mut client = shard.connect();
    let mut ask = |count: usize| {
        for _ in 0..count {
            assert_eq!(status(&client.get("/")), 200);
        }
        backends
            .values()
            .map(|of| of.seen().len())
            .collect::<Vec<_>>()
    };
    let far = backends["b"].address;
    serve_zones(&shard, &[(backends["a"].address, "a"), (far, "b")]);
    assert_eq!(ask(50), [50, 0]);
    // The near endpoint refuses connections: its first request is sent to the far one, the others go there directly.
    serve_zones(&shard, &[(refusing, "a"), (far, "b")]);
    assert_eq!(ask(50), [50, 50]);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 1);
    serve_zones(&shard, &[(backends["a"].address, "a"), (far, "b")]);
    assert_eq!(ask(50), [100, 50]);
}

#[test]
fn requests_beyond_the_limit_of_the_near_endpoint_use_the_far_one() {
    let holding = Scripted::new(|_, stream, seen| {
        while let Some(request) = read_message(stream) {
            seen.lock().unwrap().push(request);
        }
    });
    let far = Scripted::ok();
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.zone = Some("a".into());
        config.endpoint_connections_max = 1;
    });
    serve_zones(&shard, &[(holding.address, "a"), (far.address, "b")]);
    let mut waiting = shard.connect();
    waiting.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    wait_for(|| (holding.seen().len() == 1).then_some(()));
    for _ in 0..10 {
        assert_eq!(status(&shard.connect().get("/")), 200);
    }
    assert_eq!((holding.seen().len(), far.seen().len()), (1, 10));
    serve_zones(&shard, &[(holding.address, "a")]);
    assert_eq!(status(&shard.connect().get("/")), 503);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "UO"), 1);
}

#[test]
fn if_an_attempt_cannot_connect_in_time_another_endpoint_gets_the_request() {
    let down = unreachable();
    let good = Scripted::ok();
    let mut timed = rule("/", &[("a", 1)], vec![]);
    timed.timeouts.backend_request_ms = Some(MARGIN_MS);
    let mut short = rule("/short", &[("a", 1)], vec![]);
    short.timeouts.request_ms = Some(500);
    let shard = Shard::with(vec![timed, short], |_| {});
    shard.backend("a", BackendProtocol::Http1, &[down, good.address]);
    let mut client = shard.connect();
    wait_for(|| {
        client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx");
        assert_eq!(status(&client.response()), 200);
        (shard.counter(names::UPSTREAM_RETRIES, "") == 1).then_some(())
    });
    // This does not exceed the time limit of the request.
    shard.backend("a", BackendProtocol::Http1, &[down]);
    assert_eq!(status(&client.get("/short")), 504);
    assert_eq!(shard.counter(names::UPSTREAM_RETRIES, ""), 1);
}

#[test]
fn an_endpoint_with_malformed_responses_is_ejected_on_reused_connections_too() {
    // Its first response on each connection is valid.
    let bad = Scripted::new(|_, stream, seen| {
        let sound = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
        for answer in [sound, "nonsense\r\n\r\n"] {
            let Some(request) = read_message(stream) else {
                return;
            };
            seen.lock().unwrap().push(request);
            let _ = stream.write_all(answer.as_bytes());
        }
    });
    let good = Scripted::ok();
    let shard = Shard::of(bad.address);
    let mut clients: Vec<Client> = (0..6).map(|_| shard.connect()).collect();
    // Each request occupies its own connection until all of them have one.
    for client in &mut clients {
        client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n");
    }
    wait_for(|| (shard.counter(names::UPSTREAM_CONNECTIONS_ACTIVE, "") == 6).then_some(()));
    for client in &mut clients {
        client.write(b"x");
        assert_eq!(status(&client.response()), 200);
    }
    shard.backend("a", BackendProtocol::Http1, &[bad.address, good.address]);
    let mut client = shard.connect();
    wait_for(|| {
        let _ = client.get("/");
        (shard.counter(names::UPSTREAM_EJECTIONS, "response") == 1).then_some(())
    });
    assert!(shard.counter(names::REQUEST_FAILURES, "UPE") >= 5);
}
