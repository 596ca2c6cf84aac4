//! Large bodies, which the proxy does not copy if it can avoid it.

use std::io::{Read, Write};
use std::time::Duration;

use crate::support::access::AccessLog;
use crate::support::{Scripted, Shard, read_head, read_message, status, wait_for};
use api_telemetry::names;

const LENGTH: usize = 8_000_001;

/// Each byte depends on its position, so that lost or repeated pieces show.
fn content() -> Vec<u8> {
    (0..LENGTH).map(|at| (at % 251) as u8).collect()
}

/// An endpoint that answers each request with `sent` bytes of the content, and states its whole length.
fn endpoint(sent: usize) -> Scripted {
    Scripted::new(move |_, stream, _| {
        while read_message(stream).is_some() {
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {LENGTH}\r\n\r\n");
            let _ = stream.write_all(head.as_bytes());
            // Pauses, so that the proxy waits for the endpoint in the middle of the body.
            for piece in content()[..sent].chunks(LENGTH / 4) {
                let _ = stream.write_all(piece);
                std::thread::sleep(Duration::from_millis(20));
            }
            if sent < LENGTH {
                return;
            }
        }
    })
}

#[test]
fn a_large_response_arrives_complete_and_the_connections_are_used_again() {
    let log = AccessLog::keep();
    let backend = endpoint(LENGTH);
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..3 {
        client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
        assert_eq!(status(&read_head(&mut client.0).unwrap()), 200);
        let mut body = vec![0; LENGTH];
        // The proxy waits for the client, too.
        for piece in body.chunks_mut(LENGTH / 3) {
            client.0.read_exact(piece).unwrap();
            std::thread::sleep(Duration::from_millis(20));
        }
        assert!(body == content(), "the body differs");
    }
    assert_eq!(backend.connections(), 1);
    log.has(&format!("bytes={LENGTH}"));
}

#[test]
fn a_large_response_that_breaks_off_is_not_complete_for_the_client() {
    let backend = endpoint(LENGTH / 2);
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    read_head(&mut client.0).unwrap();
    let mut body = Vec::new();
    let _ = client.0.read_to_end(&mut body);
    assert!(body.len() <= LENGTH / 2 && content().starts_with(&body));
    wait_for(|| (shard.counter(names::REQUEST_FAILURES, "UR") == 1).then_some(()));
}
