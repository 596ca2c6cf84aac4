//! Clients that try to occupy a connection, a stream or an endpoint forever, or that send too many requests.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support;
use crate::support::access::AccessLog;
use crate::support::{
    HOUR, MARGIN, MARGIN_MS, Scripted, Shard, certificate, http2_over_tls, listener, read_message,
    rule, set_certificate, status, until, wait_for,
};
use api_snapshot::config::RuleSpec;
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt, Empty};
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use shard_proxy_forward::ForwardConfig;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// An empty SETTINGS frame.
const SETTINGS: &[u8] = &[0, 0, 0, 4, 0, 0, 0, 0, 0];
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const ACK: u8 = 1;

fn all_closed(shard: &Shard) {
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
}

#[test]
fn a_preface_must_arrive_in_time() {
    let shard = Shard::with(vec![], |config| {
        config.head_timeout = Duration::from_millis(300);
    });
    for begun in [&PREFACE[..4], &PREFACE[..23], b""] {
        let mut client = shard.connect();
        client.write(begun);
        assert!(client.is_closed());
    }
    all_closed(&shard);
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "no_request"), 3);
}

/// A shard with TLS for `a.test`, and client settings that offer HTTP/2.
fn tls(configure: impl FnOnce(&mut ForwardConfig)) -> (Shard, Arc<rustls::ClientConfig>) {
    let made = certificate("a.test");
    let shard = Shard::serving(
        vec![("web", listener(None, Some("a.test")))],
        vec![],
        configure,
        |plane| set_certificate(plane, "a.test", &made),
    );
    let mut roots = rustls::RootCertStore::empty();
    roots.add(made.chain[0].clone().into()).unwrap();
    (shard, http2_over_tls(roots))
}

#[test]
fn a_preface_must_arrive_in_time_within_tls_too() {
    let (shard, config) = tls(|config| config.head_timeout = Duration::from_millis(300));
    let mut client = shard.connect();
    let name = "a.test".try_into().unwrap();
    let mut session = rustls::ClientConnection::new(config, name).unwrap();
    let mut stream = rustls::Stream::new(&mut session, &mut client.0);
    stream.write_all(b"P").unwrap();
    let mut rest = Vec::new();
    let _ = stream.read_to_end(&mut rest);
    all_closed(&shard);
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "no_request"), 1);
}

#[test]
fn a_wrong_preface_ends_the_connection() {
    let shard = Shard::with(vec![], |_| {});
    let mut client = shard.connect();
    client.write(b"PRI * HTTP/9.9\r\n\r\nSM\r\n\r\n");
    client.0.shutdown(Shutdown::Write).unwrap();
    let mut rest = Vec::new();
    let _ = client.0.read_to_end(&mut rest);
    all_closed(&shard);
}

/// Reads frames until the connection ends, and returns their types. Answers PINGs if `answers` is set.
fn stay(stream: &mut TcpStream, answers: bool) -> Vec<u8> {
    let mut kinds = Vec::new();
    loop {
        let mut head = [0; 9];
        if stream.read_exact(&mut head).is_err() {
            return kinds;
        }
        let length = usize::from(head[1]) << 8 | usize::from(head[2]);
        let mut payload = vec![0; length];
        if stream.read_exact(&mut payload).is_err() {
            return kinds;
        }
        let (kind, flags) = (head[3], head[4]);
        kinds.push(kind);
        if kind == PING && flags & ACK == 0 && answers {
            head[4] = ACK;
            let _ = stream.write_all(&[&head[..], &payload].concat());
        }
    }
}

#[test]
fn an_http2_connection_without_streams_gets_goaway_and_is_then_closed() {
    // Without a limit of its own, an idle connection has the limit for a head.
    let own_limit = Some(Duration::from_millis(300));
    for (answers, keep_alive) in [(true, own_limit), (false, own_limit), (true, None)] {
        let shard = Shard::with(vec![], |config| {
            config.keep_alive_timeout = keep_alive;
            config.head_timeout = if keep_alive.is_some() { HOUR } else { MARGIN };
        });
        let mut client = shard.connect();
        client.write(PREFACE);
        client.write(SETTINGS);
        let kinds = stay(&mut client.0, answers);
        assert!(kinds.contains(&GOAWAY), "{kinds:?}");
        all_closed(&shard);
    }
}

type Sender = http2::SendRequest<Empty<Bytes>>;

/// A client whose streams have a window of this size. It reads only the bodies that the test reads.
async fn http2_to(shard: &Shard, window: u32) -> Sender {
    let stream = tokio::net::TcpStream::connect(shard.address).await.unwrap();
    let (sender, connection) = http2::Builder::new(TokioExecutor::new())
        .initial_stream_window_size(window)
        .handshake(TokioIo::new(stream))
        .await
        .unwrap();
    tokio::spawn(connection);
    sender
}

fn ask(method: &str, path: &str) -> Request<Empty<Bytes>> {
    Request::builder()
        .method(method)
        .uri(format!("http://a.test{path}"))
        .body(Empty::new())
        .unwrap()
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    tokio::task::spawn_blocking(work).await.unwrap()
}

/// A shard that accepts connections and sends all requests to one backend.
async fn serving(
    backend: SocketAddr,
    change: impl FnOnce(&mut RuleSpec) + Send + 'static,
    configure: impl FnOnce(&mut ForwardConfig) + Send + 'static,
) -> Shard {
    blocking(move || {
        let mut rule = rule("/", &[("a", 1)], vec![]);
        change(&mut rule);
        let shard = Shard::with(vec![rule], configure);
        shard.backend("a", BackendProtocol::Http1, &[backend]);
        drop(shard.connect());
        shard
    })
    .await
}

/// A backend with a body that never ends.
fn endless() -> Scripted {
    Scripted::new(|_, stream: &mut TcpStream, _| {
        let Some(request) = read_message(stream) else {
            return;
        };
        let head = b"HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n";
        let _ = stream.write_all(head);
        while !request.starts_with("HEAD") && stream.write_all(&[7; 4096]).is_ok() {}
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_whose_window_stays_closed_is_reset_and_releases_its_endpoint() {
    let backend = endless();
    let address = backend.address;
    let shard = serving(
        address,
        |_| {},
        |config| config.client_idle_timeout = MARGIN,
    )
    .await;
    let mut client = http2_to(&shard, 0).await;
    let stalled = client.send_request(ask("GET", "/")).await.unwrap();
    assert_eq!(stalled.status(), 200);
    assert!(stalled.into_body().collect().await.is_err(), "it was reset");
    let shard = blocking(move || {
        wait_for(|| (shard.plane.load().requests_in_flight == 0).then_some(()));
        assert_eq!(shard.counter(names::REQUEST_FAILURES, "SI"), 1);
        shard
    })
    .await;
    // The connection stays open.
    let answer = client.send_request(ask("HEAD", "/")).await.unwrap();
    assert_eq!(answer.status(), 200);
    drop(shard);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_responses_of_a_removed_gateway_end_after_a_grace_period() {
    let backend = endless();
    let address = backend.address;
    let shard = serving(
        address,
        |_| {},
        |config| config.removed_grace = Duration::from_millis(100),
    )
    .await;
    let mut client = http2_to(&shard, 65_535).await;
    let over_http2 = client.send_request(ask("GET", "/")).await.unwrap();
    let over_http1 = blocking({
        let mut client = shard.connect();
        move || {
            client.write(b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n");
            client.0.read_exact(&mut [0; 1024]).unwrap();
            client
        }
    })
    .await;
    shard.plane.remove(&shard.gateway).await;
    // Both clients stay connected, and do not read.
    let ended = || {
        let load = shard.plane.load();
        (load.connections == 0 && load.requests_in_flight == 0).then_some(())
    };
    tokio::task::block_in_place(|| wait_for(ended));
    drop((over_http1, over_http2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_window_does_not_suspend_the_time_limit_of_a_request() {
    let backend = endless();
    let address = backend.address;
    let within = |rule: &mut RuleSpec| rule.timeouts.request_ms = Some(MARGIN_MS);
    let shard = serving(address, within, |_| {}).await;
    let mut client = http2_to(&shard, 0).await;
    let stalled = client.send_request(ask("GET", "/")).await.unwrap();
    let body = tokio::time::timeout(support::WAIT, stalled.into_body().collect());
    assert!(body.await.unwrap().is_err(), "it was reset");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_client_within_the_limit_gets_the_whole_body() {
    const LENGTH: usize = 64 * 1024;
    let backend = Scripted::new(|_, stream: &mut TcpStream, _| {
        while read_message(stream).is_some() {
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {LENGTH}\r\n\r\n");
            let _ = stream.write_all(head.as_bytes());
            let _ = stream.write_all(&[7; LENGTH]);
        }
    });
    let address = backend.address;
    let shard = serving(
        address,
        |_| {},
        |config| config.client_idle_timeout = support::WAIT,
    )
    .await;
    let mut client = http2_to(&shard, 4096).await;
    let answer = client.send_request(ask("GET", "/")).await.unwrap();
    let mut body = answer.into_body();
    let mut taken = 0;
    while let Some(frame) = body.frame().await {
        taken += frame.unwrap().into_data().map_or(0, |data| data.len());
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert_eq!(taken, LENGTH);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_has_a_budget_for_rapid_resets() {
    let backend = Scripted::new(|_, stream: &mut TcpStream, seen| {
        while let Some(request) = read_message(stream) {
            seen.lock().unwrap().push(request); // and no answer
        }
    });
    let address = backend.address;
    let shard = serving(address, |_| {}, |config| config.h2_resets_max = 20).await;
    let mut client = http2_to(&shard, 65_535).await;
    let in_flight = || shard.plane.load().requests_in_flight;
    // Only a reset within a second uses the budget. If a round takes longer here, the shard may have counted it or not.
    let (mut resets, mut rapid) = (0, 0);
    while rapid <= 20 {
        let begun = Instant::now();
        let asking = tokio::spawn(client.send_request(ask("GET", "/")));
        until(|| in_flight() == 1 || asking.is_finished()).await;
        if asking.is_finished() {
            break;
        }
        asking.abort();
        until(|| in_flight() == 0).await;
        resets += 1;
        rapid += u32::from(begun.elapsed() < Duration::from_secs(1));
    }
    assert!(resets > 20, "closed after {resets} resets");
    until(|| shard.plane.load().connections == 0).await;
    // The client notices this when its own task has read it.
    until(|| client.is_closed()).await;
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "resets"), 1);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "DC"), resets);
}

#[test]
fn connections_beyond_the_limit_are_counted() {
    let backend = Scripted::ok();
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.connections_max = 1;
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let lines = AccessLog::keep();
    let mut first = shard.connect();
    assert_eq!(status(&first.get("/")), 200);
    let mut second = shard.connect();
    assert!(second.is_closed());
    let peer = second.0.local_addr().unwrap();
    lines.has(&format!("flag=limit gateway=shop/edge peer={peer}"));
    assert_eq!(status(&first.get("/")), 200);
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "limit"), 1);
}

#[test]
fn failed_handshakes_and_malformed_heads_have_a_cause() {
    let lines = AccessLog::keep();
    let (shard, _) = tls(|_| {});
    let mut plain = shard.connect();
    let peer = plain.0.local_addr().unwrap();
    plain.write(b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n");
    while !plain.is_closed() {} // an alert comes first
    all_closed(&shard);
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "tls"), 1);
    lines.has(&format!("flag=tls gateway=shop/edge peer={peer}"));
    drop(shard.connect()); // as a load balancer probes
    wait_for(|| (shard.counter(names::CONNECTION_FAILURES, "tls_left") == 1).then_some(()));

    let shard = Shard::with(vec![], |config| config.head_bytes_max = 8192);
    let large = format!("GET / HTTP/1.1\r\nX-A: {}\r\n\r\n", "a".repeat(9000));
    for (head, expected, flag) in [
        (large.as_str(), 431, "HTL"),
        ("GET / HTTP/1.1\r\nbad header\r\n\r\n", 400, "DPE"),
    ] {
        let mut client = shard.connect();
        let peer = client.0.local_addr().unwrap();
        client.write(head.as_bytes());
        assert_eq!(status(&client.response()), expected);
        wait_for(|| (shard.counter(names::REQUEST_FAILURES, flag) == 1).then_some(()));
        lines.has(&format!(
            "flag={flag} gateway=shop/edge peer={peer} status={expected}"
        ));
    }
}

#[test]
fn with_tls_the_last_response_and_the_end_of_its_connection_arrive_together() {
    let (shard, mut config) = tls(|_| {});
    Arc::make_mut(&mut config).alpn_protocols.clear();
    for _ in 0..50 {
        let name = "a.test".try_into().unwrap();
        let session = rustls::ClientConnection::new(Arc::clone(&config), name).unwrap();
        let mut stream = rustls::StreamOwned::new(session, shard.connect().0);
        let begun = Instant::now();
        stream
            .write_all(b"GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n")
            .unwrap();
        stream.read_exact(&mut [0; 12]).unwrap();
        // The kernel holds the bytes for only 200 ms.
        let was_late = begun.elapsed() >= Duration::from_millis(190);
        stream.sock.set_nonblocking(!was_late).unwrap();
        stream.read_to_end(&mut Vec::new()).unwrap();
        assert_eq!(stream.sock.read(&mut [0]).unwrap(), 0);
    }
}
