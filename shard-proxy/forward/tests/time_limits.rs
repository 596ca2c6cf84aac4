//! Time limits of connections. Each test shortens one limit, and leaves the others above the time that a test waits.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::time::{Duration, Instant};

use api::{ShardId, TenantId};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use api_snapshot::tenancy::{Budget, TenantFact};
use api_telemetry::names;
use http::Request;
use shard_proxy_forward::ForwardConfig;

use crate::support::http2::{self, frame};
use crate::support::streams::{stream_listener, stream_rule};
use crate::support::{
    HOUR, Scripted, Shard, WAIT, block_on, entries, read_head, rule, status, until, wait_for,
};

const SECOND: Duration = Duration::from_secs(1);
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

fn shard(backend: &Scripted, configure: impl FnOnce(&mut ForwardConfig)) -> Shard {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], configure);
    shard.backend("a", Http1, &[backend.address]);
    shard
}

fn tunnel(backend: &Scripted, configure: impl FnOnce(&mut ForwardConfig)) -> Shard {
    let shard = Shard::with(vec![], |config| {
        config.tunnel_check_interval = SECOND / 10;
        configure(config);
    });
    shard.backend("tcp", Http1, &[backend.address]);
    set_route(&shard, true);
    shard
}

fn set_route(shard: &Shard, exists: bool) {
    let mut entries = entries(
        vec![("tcp", stream_listener(ListenerProtocol::Tcp, None))],
        vec![],
    );
    entries.extend(exists.then(|| stream_rule("tcp")));
    shard.serve_entries(entries);
}

/// Sends these bytes, and then neither reads nor closes.
fn greeting(bytes: Vec<u8>) -> Scripted {
    Scripted::new(move |_, stream, _| {
        let _ = stream.write_all(&bytes);
        std::thread::sleep(WAIT * 2);
    })
}

fn expect_failure(shard: &Shard, flag: &str) {
    wait_for(|| (shard.counter(names::CONNECTION_FAILURES, flag) == 1).then_some(()));
}

#[test]
fn a_connection_ends_with_the_first_response_after_its_age_limit() {
    for (age, ends) in [(HOUR, false), (Duration::ZERO, true)] {
        let shard = shard(&Scripted::ok(), |config| config.connection_age_max = age);
        let response = shard.connect().get("/").to_lowercase();
        assert_eq!(response.contains("connection: close"), ends, "{response}");
    }
    let shard = shard(&Scripted::ok(), |config| {
        config.connection_age_max = Duration::ZERO;
    });
    block_on(async {
        let mut client = http2::client(&shard, 65_535).await;
        let request = Request::get("http://a/").body(()).unwrap();
        assert_eq!(
            client
                .send_request(request, true)
                .unwrap()
                .0
                .await
                .unwrap()
                .status(),
            200
        );
        until(|| shard.plane.load().connections == 0).await;
    });
}

#[test]
fn a_client_that_stays_quiet_after_an_early_answer_is_closed_after_5_seconds() {
    let shard = Shard::with(vec![], |_| {});
    let (begun, mut client) = (Instant::now(), shard.connect());
    client.write(
        b"POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: 9000000\r\n\r\n",
    );
    assert_eq!(status(&client.response()), 404);
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    assert!(begun.elapsed() >= 5 * SECOND);
}

#[test]
fn an_idle_connection_does_not_make_a_stop_use_its_whole_timeout() {
    let shard = shard(&Scripted::ok(), |_| {});
    let mut client = shard.connect();
    assert_eq!(status(&client.get("/")), 200);
    assert_eq!(
        block_on(async { tokio::time::timeout(WAIT, shard.plane.drain(HOUR)).await }),
        Ok(true)
    );
    assert!(client.is_closed());
}

#[test]
fn a_busy_tunnel_without_its_route_ends_at_the_limit() {
    let shard = tunnel(&greeting(vec![0; 50_000_000]), |config| {
        config.revoked_tunnel_timeout = 2 * SECOND;
    });
    let mut client = shard.connect().0;
    client.read_exact(&mut [0]).unwrap();
    let begun = Instant::now();
    set_route(&shard, false);
    expect_failure(&shard, "tunnel_revoked");
    assert!(begun.elapsed() >= 2 * SECOND);
}

#[test]
fn a_tunnel_without_its_route_waits_for_a_slow_reader() {
    let shard = tunnel(&greeting(vec![0; 20_000_000]), |_| {});
    let mut client = shard.connect().0;
    client.read_exact(&mut [0]).unwrap();
    set_route(&shard, false);
    std::thread::sleep(2 * SECOND + SECOND / 2);
    client.read_exact(&mut vec![0; 19_999_999]).unwrap();
    expect_failure(&shard, "tunnel_revoked");
}

#[test]
fn a_half_closed_tunnel_ends_when_it_is_silent() {
    let shard = tunnel(&greeting(vec![0]), |config| {
        config.half_closed_timeout = SECOND;
    });
    let mut client = shard.connect().0;
    client.read_exact(&mut [0]).unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    expect_failure(&shard, "tunnel_idle");
}

#[test]
fn a_connection_ends_if_its_endpoint_answers_no_ping() {
    let mute = greeting(frame(4, 0, 0, b""));
    let shard = shard(&mute, |config| {
        (config.endpoint_ping_interval, config.endpoint_ping_timeout) = (SECOND, SECOND);
    });
    shard.backend("a", H2c, &[mute.address]);
    assert_eq!(
        status(&shard.ask(b"POST / HTTP/1.1\r\nhost: a\r\n\r\n")),
        502
    );
}

fn pinging(config: &mut ForwardConfig) {
    (
        config.head_timeout,
        config.ping_timeout,
        config.keep_alive_timeout,
    ) = (2 * SECOND, SECOND, Some(HOUR));
}

#[test]
fn a_connection_ends_if_its_client_answers_no_ping() {
    let shard = shard(&Scripted::ok(), pinging);
    let mut client = shard.connect();
    client.write(&[PREFACE, &frame(4, 0, 0, b"")].concat());
    expect_failure(&shard, "ping_timeout");
}

fn download(bytes: usize) -> Scripted {
    Scripted::new(move |_, stream, _| {
        read_head(stream);
        let _ = write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {bytes}\r\n\r\n");
        let _ = stream.write_all(&vec![0; bytes]);
    })
}

/// With these windows, the client has nothing to send while it reads.
fn request_with_open_windows() -> Vec<u8> {
    [
        PREFACE,
        &frame(4, 0, 0, b"\0\x04\x7f\0\0\0"),
        &frame(8, 0, 0, b"\x7f\0\0\0"),
        &frame(1, 5, 1, b"\x82\x86\x84\x01\x01a"),
    ]
    .concat()
}

#[test]
fn a_frame_of_a_slow_reader_does_not_shorten_its_time_for_a_ping() {
    let shard = shard(&download(20_000_000), pinging);
    let mut client = shard.connect();
    client.write(&request_with_open_windows());
    client.0.read_exact(&mut vec![0; 500_000]).unwrap();
    std::thread::sleep(SECOND);
    client.write(&frame(4, 1, 0, b""));
    std::thread::sleep(4 * SECOND);
    client.0.read_exact(&mut vec![0; 19_500_000]).unwrap();
}

#[test]
fn an_http2_client_that_does_not_read_its_socket_is_dropped() {
    let shard = shard(&download(50_000_000), |config| {
        config.client_idle_timeout = SECOND;
    });
    let mut client = shard.connect();
    client.write(&request_with_open_windows());
    client.0.read_exact(&mut [0]).unwrap();
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
}

#[test]
fn the_budget_of_a_tenant_shortens_the_time_for_a_stalled_upload() {
    let shard = shard(&greeting(Vec::new()), |_| {});
    let budget = Budget {
        stall_seconds: Some(1),
        ..Budget::default()
    };
    let fact = TenantFact {
        weight: 100,
        budget,
        ..TenantFact::default()
    };
    shard
        .plane
        .set_tenant(&TenantId::Namespace("shop".into()), Some(&fact), ShardId(0));
    assert_eq!(
        status(&shard.ask(b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nx")),
        408
    );
}
