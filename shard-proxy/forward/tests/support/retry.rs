//! Rules with `retry`, and backends that fail.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api_snapshot::config::{Retry, RuleSpec};
use api_snapshot::facts::BackendProtocol;

use super::{Scripted, Shard, read_head, rule};

pub const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
pub const UNAVAILABLE: &str = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 4\r\n\r\nbusy";

pub fn retry(attempts: u8, codes: &[u16]) -> Retry {
    Retry {
        attempts,
        codes: codes.to_vec(),
        backoff_ms: Some(1),
    }
}

pub fn retried(retry: Retry) -> RuleSpec {
    RuleSpec {
        retry: Some(retry),
        ..rule("/", &[("a", 1)], vec![])
    }
}

pub fn shard(rule: RuleSpec, endpoints: &[SocketAddr]) -> Shard {
    let shard = Shard::with(vec![rule], |_| {});
    shard.backend("a", BackendProtocol::Http1, endpoints);
    shard
}

/// Reads a request, also if its body is long.
pub fn read_request(stream: &mut TcpStream) -> Option<String> {
    let head = read_head(stream)?;
    let length = head.split("content-length: ").nth(1);
    let length = length.and_then(|rest| rest.split("\r\n").next());
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).ok()?;
    if head.contains("transfer-encoding: chunked") {
        let mut piece = [0; 64 * 1024];
        while !body.ends_with(b"\r\n0\r\n\r\n") {
            let count = stream.read(&mut piece).unwrap();
            assert!(count > 0, "the body is not complete");
            body.extend_from_slice(&piece[..count]);
        }
    }
    Some(head + &String::from_utf8(body).unwrap())
}

/// A backend that fails a number of requests with 503, then answers 200.
pub fn failing(failures: usize) -> Scripted {
    let count = Arc::new(AtomicUsize::new(0));
    Scripted::new(move |_, stream, seen| {
        while let Some(request) = read_request(stream) {
            seen.lock().unwrap().push(request);
            let has_failed = count.fetch_add(1, Ordering::SeqCst) >= failures;
            let response = if has_failed { OK } else { UNAVAILABLE };
            stream.write_all(response.as_bytes()).unwrap();
        }
    })
}

pub fn post(body: &str) -> String {
    let length = body.len();
    format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {length}\r\n\r\n{body}")
}
