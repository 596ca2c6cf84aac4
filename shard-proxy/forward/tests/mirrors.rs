//! Mirrors get copies of requests, and never delay or fail the originals.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::support::{
    HOUR, Scripted, Shard, WAIT, backend_key, block_on, read_head, read_message, refusing, rule,
    status, wait_for,
};
use api_snapshot::config::{
    BackendTarget, Filter, HeaderChanges, Mirror, NameValue, PathChange, Rewrite, RuleSpec,
};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;
use bytes::Bytes;
use http::Request;

fn part(backend: &str, numerator: u32, denominator: u32) -> Filter {
    Filter::Mirror(Mirror {
        target: BackendTarget::Backend(backend_key(backend)),
        numerator,
        denominator,
    })
}

fn all(backend: &str) -> Filter {
    part(backend, 1, 1)
}

fn set(name: &str, value: &str) -> Filter {
    Filter::RequestHeaders(HeaderChanges {
        set: vec![NameValue {
            name: name.into(),
            value: value.into(),
        }],
        ..HeaderChanges::default()
    })
}

/// A shard with one rule. Requests go to `a`.
fn shard(rule: RuleSpec, backends: &[(&str, SocketAddr)]) -> Shard {
    let shard = Shard::with(vec![rule], |_| {});
    for (name, address) in backends {
        shard.backend(name, BackendProtocol::Http1, &[*address]);
    }
    shard
}

/// Waits for the number of copies with a result.
fn mirrored(shard: &Shard, result: &str, count: u64) {
    wait_for(|| (shard.counter(names::MIRRORED_REQUESTS, result) == count).then_some(()));
}

/// Accepts connections and reads nothing.
fn deaf() -> Scripted {
    Scripted::new(|_, _, _| std::thread::sleep(HOUR))
}

/// The lines of a request without those that only its copy has.
fn lines(request: &str) -> Vec<&str> {
    let lines = request.lines();
    lines
        .filter(|line| !line.starts_with("cdn-loop") && !line.is_empty())
        .collect()
}

#[test]
fn each_mirror_gets_the_request_as_the_endpoint_does() {
    let [origin, first, second] = std::array::from_fn(|_| Scripted::ok());
    let rewrite = Filter::Rewrite(Rewrite {
        hostname: Some("inner.test".into()),
        path: Some(PathChange::Prefix("/new".into())),
    });
    // The position among the filters does not matter, because all of them apply to the request.
    let filters = vec![all("b"), rewrite, set("x-env", "canary"), all("c")];
    let shard = shard(
        rule("/old", &[("a", 1)], filters),
        &[
            ("a", origin.address),
            ("b", first.address),
            ("c", second.address),
        ],
    );
    let post = b"POST /old/x?y=1 HTTP/1.1\r\nHost: a.test\r\nContent-Length: 5\r\n\r\nhello";
    assert_eq!(status(&shard.ask(post)), 200);
    let get = b"GET /old HTTP/1.1\r\nHost: a.test\r\n\r\n";
    assert_eq!(status(&shard.ask(get)), 200);
    mirrored(&shard, "answered", 4);
    let seen = origin.seen();
    assert!(seen[0].starts_with("POST /new/x?y=1 HTTP/1.1\r\n"));
    for text in ["host: inner.test\r\n", "x-env: canary\r\n", "\r\n\r\nhello"] {
        assert!(seen[0].contains(text), "{text:?} is not in {}", seen[0]);
    }
    for mirror in [&first, &second] {
        let mut copies = mirror.seen();
        copies.sort_by_key(|copy| std::cmp::Reverse(copy.len()));
        assert_eq!(copies.len(), 2);
        for (copy, original) in copies.iter().zip(&seen) {
            assert_eq!(lines(copy), lines(original));
        }
    }
    // The originals are counted as usual.
    assert_eq!(shard.counter(names::REQUEST_DURATION, "200"), 2);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, ""), 0);
}

#[test]
fn filters_of_a_backend_ref_concern_only_its_requests() {
    let [origin, other, of_rule, of_backend] = std::array::from_fn(|_| Scripted::ok());
    let mut rule = rule("/", &[("a", 1), ("b", 1)], vec![all("c")]);
    rule.backends[0].filters = vec![set("x-password", "secret"), all("d")];
    let shard = shard(
        rule,
        &[
            ("a", origin.address),
            ("b", other.address),
            ("c", of_rule.address),
            ("d", of_backend.address),
        ],
    );
    let mut client = shard.connect();
    for _ in 0..40 {
        assert_eq!(status(&client.get("/")), 200);
    }
    let of_a = origin.seen().len();
    assert!((1..40).contains(&of_a));
    mirrored(&shard, "answered", 40 + of_a as u64);
    let has_password = |seen: &String| seen.contains("x-password");
    assert_eq!(of_rule.seen().len(), 40);
    assert!(!of_rule.seen().iter().any(has_password));
    assert_eq!(of_backend.seen().len(), of_a);
    assert!(of_backend.seen().iter().all(has_password));
}

#[test]
fn a_part_of_the_requests_is_mirrored() {
    let [origin, none, some] = std::array::from_fn(|_| Scripted::ok());
    let filters = vec![part("b", 0, 100), part("c", 25, 50)];
    let shard = shard(
        rule("/", &[("a", 1)], filters),
        &[
            ("a", origin.address),
            ("b", none.address),
            ("c", some.address),
        ],
    );
    let mut client = shard.connect();
    for _ in 0..400 {
        assert_eq!(status(&client.get("/")), 200);
    }
    let copies = wait_for(|| {
        let copies = shard.counter(names::MIRRORED_REQUESTS, "answered");
        // Both numbers are also equal while the mirror stalls.
        (copies >= 140 && copies == some.seen().len() as u64).then_some(copies)
    });
    // Six standard deviations.
    assert!((140..=260).contains(&copies), "{copies}");
    assert!(none.seen().is_empty());
}

#[test]
fn a_mirror_that_fails_or_hangs_delays_nothing() {
    let origin = Scripted::ok();
    let filters = vec![all("b"), all("c"), all("missing")];
    let shard = shard(
        rule("/", &[("a", 1)], filters),
        &[
            ("a", origin.address),
            ("b", refusing()),
            ("c", deaf().address),
        ],
    );
    let mut client = shard.connect();
    for _ in 0..300 {
        assert_eq!(status(&client.get("/")), 200);
        // If the request had waited for the mirror that hangs, its copy would have timed out.
        assert_eq!(shard.counter(names::MIRRORED_REQUESTS, "timeout"), 0);
    }
    mirrored(&shard, "failed", 600);
    // The mirror that hangs has as many copies as one namespace can have.
    mirrored(&shard, "limit", 300 - 128);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, ""), 0);
}

/// Reads requests with bodies of this length, and counts the bytes of the bodies.
fn sink(length: usize, read: &Arc<AtomicUsize>) -> Scripted {
    let read = Arc::clone(read);
    Scripted::new(move |_, stream, _| {
        let mut buffer = vec![0; 65_536];
        while read_head(stream).is_some() {
            let mut left = length;
            while left > 0 {
                let count = stream.read(&mut buffer).unwrap();
                assert!(count > 0 && count <= left);
                left -= count;
                read.fetch_add(count, Ordering::SeqCst);
            }
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    })
}

#[test]
fn an_upload_is_copied_unless_its_mirror_falls_behind() {
    const LENGTH: usize = 20_000_000;
    const PIECE: usize = 200_000;
    let read = Arc::new(AtomicUsize::new(0));
    let origin = sink(LENGTH, &Arc::default());
    let fast = sink(LENGTH, &read);
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b"), all("c")]),
        &[
            ("a", origin.address),
            ("b", deaf().address),
            ("c", fast.address),
        ],
    );
    let mut client = shard.connect();
    for upload in 0..3 {
        let head = format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {LENGTH}\r\n\r\n");
        client.write(head.as_bytes());
        for piece in 1..=LENGTH / PIECE {
            client.write(&[b'x'; PIECE]);
            // On a busy machine, any mirror could fall behind.
            let sent = upload * LENGTH + piece * PIECE;
            wait_for(|| (read.load(Ordering::SeqCst) + 2 * PIECE >= sent).then_some(()));
        }
        assert_eq!(status(&client.response()), 200);
    }
    mirrored(&shard, "behind", 3);
    mirrored(&shard, "answered", 3);
    assert_eq!(read.load(Ordering::SeqCst), 3 * LENGTH);
}

#[test]
fn a_chunked_body_is_copied_with_its_trailers() {
    let [origin, mirror] = std::array::from_fn(|_| Scripted::ok());
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address), ("b", mirror.address)],
    );
    let mut client = shard.connect();
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n");
    std::thread::sleep(Duration::from_millis(50));
    client.write(b"3\r\ntwo\r\n0\r\nx-sum: 7\r\n\r\n");
    assert_eq!(status(&client.response()), 200);
    mirrored(&shard, "answered", 1);
    let copy = &mirror.seen()[0];
    for text in ["one", "two", "0\r\nx-sum: 7\r\n\r\n"] {
        assert!(copy.contains(text), "{copy}");
    }
}

/// A mirror must not take a part of a body for the whole.
#[test]
fn a_body_that_breaks_off_is_not_complete_for_its_mirror() {
    let [origin, mirror] = std::array::from_fn(|_| Scripted::expecting("half"));
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address), ("b", mirror.address)],
    );
    let mut client = shard.connect();
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n");
    wait_for(|| mirror.seen().pop());
    drop(client);
    mirrored(&shard, "incomplete", 1);
    let copy = wait_for(|| mirror.seen().get(1).cloned());
    assert!(
        copy.contains("half") && !copy.contains("0\r\n\r\n"),
        "{copy}"
    );
}

#[test]
fn a_retry_is_not_mirrored_again() {
    let origin = Scripted::new(|number, stream, seen| {
        while let Some(request) = read_message(stream) {
            seen.lock().unwrap().push(request);
            if number == 0 {
                return;
            }
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    });
    let other = Scripted::ok();
    let mirror = Scripted::ok();
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("b", mirror.address)],
    );
    let endpoints = [origin.address, other.address];
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut client = shard.connect();
    let mut requests = 0;
    while shard.counter(names::UPSTREAM_RETRIES, "") == 0 {
        assert_eq!(status(&client.get("/")), 200);
        requests += 1;
    }
    mirrored(&shard, "answered", requests);
    assert_eq!(mirror.seen().len() as u64, requests);
}

#[test]
fn copies_are_dropped_when_the_shard_drains() {
    let origin = Scripted::ok();
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address), ("b", deaf().address)],
    );
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert!(block_on(shard.plane.drain(WAIT)));
    mirrored(&shard, "drained", 1);
}

/// Accepts HTTP/2, and stores method, target, body and trailers of each request.
fn http2_mirror() -> (SocketAddr, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let seen = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&seen);
    std::thread::spawn(move || {
        block_on(async {
            listener.set_nonblocking(true).unwrap();
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            let (stream, _) = listener.accept().await.unwrap();
            let mut server = h2::server::handshake(stream).await.unwrap();
            while let Some(Ok((request, mut respond))) = server.accept().await {
                let shared = Arc::clone(&shared);
                tokio::spawn(async move {
                    let (parts, mut body) = request.into_parts();
                    let mut text = format!("{} {} ", parts.method, parts.uri);
                    while let Some(Ok(data)) = body.data().await {
                        text.push_str(std::str::from_utf8(&data).unwrap());
                        let _ = body.flow_control().release_capacity(data.len());
                    }
                    let trailers = body.trailers().await.unwrap().unwrap_or_default();
                    text.push_str(&format!(" {trailers:?}"));
                    shared.lock().unwrap().push(text);
                    let response = http::Response::new(());
                    let mut sender = respond.send_response(response, false).unwrap();
                    sender.send_data(Bytes::from_static(b"ok"), true).unwrap();
                });
            }
        });
    });
    (address, seen)
}

#[test]
fn requests_are_copied_from_and_to_http2() {
    let origin = Scripted::ok();
    let (mirror, seen) = http2_mirror();
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address)],
    );
    shard.backend("b", BackendProtocol::H2c, &[mirror]);
    drop(shard.connect());
    let sent = block_on(async {
        let stream = tokio::net::TcpStream::connect(shard.address).await.unwrap();
        let (client, connection) = h2::client::handshake(stream).await.unwrap();
        tokio::spawn(connection);
        let mut client = client.ready().await.unwrap();
        let request = Request::post("http://a.test/x?y=1").body(()).unwrap();
        let (response, mut sender) = client.send_request(request, false).unwrap();
        sender
            .send_data(Bytes::from_static(b"hello"), false)
            .unwrap();
        let mut trailers = http::HeaderMap::new();
        trailers.insert("x-sum", "7".parse().unwrap());
        sender.send_trailers(trailers).unwrap();
        response.await.unwrap().status()
    });
    assert_eq!(sent, 200);
    mirrored(&shard, "answered", 1);
    assert_eq!(status(&shard.connect().get("/plain")), 200);
    mirrored(&shard, "answered", 2);
    assert_eq!(
        *seen.lock().unwrap(),
        [
            "POST http://a.test/x?y=1 hello {\"x-sum\": \"7\"}",
            "GET http://a.test/plain  {}"
        ]
    );
}

/// Otherwise, one request could cause any number of others.
#[test]
fn a_mirror_that_leads_back_to_its_gateway_gets_no_copy_of_a_copy() {
    let origin = Scripted::ok();
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address)],
    );
    shard.backend("b", BackendProtocol::Http1, &[shard.address]);
    assert_eq!(status(&shard.connect().get("/")), 200);
    mirrored(&shard, "answered", 1);
    assert_eq!(shard.counter(names::MIRRORED_REQUESTS, ""), 1);
    assert_eq!(origin.seen().len(), 2);
}

#[test]
fn a_body_of_up_to_a_mebibyte_is_always_copied() {
    const LENGTH: usize = 1024 * 1024;
    let read = Arc::new(AtomicUsize::new(0));
    let [origin, mirror] = [&Arc::default(), &read].map(|read| sink(LENGTH, read));
    let shard = shard(
        rule("/", &[("a", 1)], vec![all("b")]),
        &[("a", origin.address), ("b", mirror.address)],
    );
    let mut client = shard.connect();
    let mut request = format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {LENGTH}\r\n\r\n");
    request.extend(std::iter::repeat_n('x', LENGTH));
    for copies in 1..=20 {
        client.write(request.as_bytes());
        assert_eq!(status(&client.response()), 200);
        // Otherwise, the copies for a slow mirror could add up to the limit of all copies.
        mirrored(&shard, "answered", copies);
    }
    assert_eq!(read.load(Ordering::SeqCst), 20 * LENGTH);
}

#[test]
fn a_copy_ends_if_its_mirror_does_not_answer() {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![all("b")])], |config| {
        config.mirror_timeout = std::time::Duration::from_millis(100);
    });
    for (name, backend) in [("a", Scripted::ok()), ("b", deaf())] {
        shard.backend(
            name,
            api_snapshot::facts::BackendProtocol::Http1,
            &[backend.address],
        );
    }
    assert_eq!(status(&shard.connect().get("/")), 200);
    mirrored(&shard, "timeout", 1);
}
