//! Connections end before the process exceeds its memory limit.

use std::io::{Read, Write};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::support::{Scripted, Shard, read_message, rule, status, wait_for};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;
use shard_proxy_forward::MemoryLimit;

const MAX_BYTES: u64 = 16 * 1024 * 1024;
/// Requests of one connection; their estimated memory is relevant for the limit.
const REQUESTS: u8 = 100;

static USED_BYTES: AtomicU64 = AtomicU64::new(0);

/// `GET /` for host `a`, on each stream (RFC 9113, RFC 7541).
fn http2_requests() -> Vec<u8> {
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    for number in 0..REQUESTS {
        bytes.extend([0, 0, 6, 1, 5, 0, 0, 0, 1 + 2 * number]);
        bytes.extend([0x82, 0x86, 0x84, 0x01, 1, b'a']);
    }
    bytes
}

#[test]
fn the_connection_with_the_most_requests_ends_first() {
    let backend = Scripted::new(|_, stream, _| {
        while read_message(stream).is_some_and(|request| request.contains("/quick")) {
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        }
        let _ = stream.read(&mut [0]);
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.memory = Some(MemoryLimit {
            max_bytes: MAX_BYTES,
            used_bytes: || USED_BYTES.load(Ordering::SeqCst),
            socket_bytes: || 0,
            queued_bytes: |_| 0,
            discard_on_close: |_, _| {},
            release: || {},
        });
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let mut other = shard.connect();
    assert_eq!(status(&other.get("/quick")), 200);
    let mut greedy = shard.connect();
    greedy.write(&http2_requests());
    let requests = || shard.plane.load().requests_in_flight;
    wait_for(|| (requests() == u64::from(REQUESTS)).then_some(()));
    USED_BYTES.store(MAX_BYTES * 9 / 10, Ordering::SeqCst);
    wait_for(|| (shard.counter(names::CONNECTION_FAILURES, "memory") == 1).then_some(()));
    while !greedy.is_closed() {}
    assert_eq!(status(&other.get("/quick")), 200);
    // The use is still high, but not because of clients.
    assert_eq!(status(&shard.connect().get("/quick")), 200);
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "memory"), 1);
}

#[test]
fn memory_that_a_release_returns_ends_no_connection() {
    static FREE_BYTES: AtomicU64 = AtomicU64::new(0);
    let backend = Scripted::new(|_, stream, _| while stream.read(&mut [0]).is_ok_and(|n| n > 0) {});
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.memory = Some(MemoryLimit {
            max_bytes: MAX_BYTES,
            used_bytes: || FREE_BYTES.load(Ordering::SeqCst),
            socket_bytes: || 0,
            queued_bytes: |_| 0,
            discard_on_close: |_, _| {},
            // Only the guard counts: workers also release, but too rarely.
            release: || {
                if std::thread::current().name() == Some("memory") {
                    FREE_BYTES.store(0, Ordering::SeqCst);
                }
            },
        });
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let mut busy = shard.connect();
    busy.write(&http2_requests());
    let requests = || shard.plane.load().requests_in_flight;
    wait_for(|| (requests() == u64::from(REQUESTS)).then_some(()));
    for _ in 0..3 {
        FREE_BYTES.store(MAX_BYTES * 9 / 10, Ordering::SeqCst);
        wait_for(|| (FREE_BYTES.load(Ordering::SeqCst) == 0).then_some(()));
    }
    assert_eq!(requests(), u64::from(REQUESTS));
    assert_eq!(shard.counter(names::CONNECTION_FAILURES, "memory"), 0);
}
