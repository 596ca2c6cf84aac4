//! `retry` of a rule for requests with bodies, which endpoints receive completely or not at all.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::support::retry::{OK, UNAVAILABLE, failing, post, read_request, retried, retry, shard};
use crate::support::{Scripted, WAIT, read_head, read_message, refusing, status, wait_for};
use api_snapshot::config::Retry;
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

/// The decoded body of a request.
fn body_of(request: &str) -> String {
    let (head, body) = request.split_once("\r\n\r\n").unwrap();
    if !head.contains("transfer-encoding: chunked") {
        return body.to_owned();
    }
    let (mut data, mut rest) = (String::new(), body);
    loop {
        let (size, next) = rest.split_once("\r\n").unwrap();
        let size = usize::from_str_radix(size, 16).unwrap();
        if size == 0 {
            return data;
        }
        data.push_str(&next[..size]);
        rest = &next[size + 2..];
    }
}

fn post_chunked(body: &str, chunk: usize) -> String {
    let mut request = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n".to_owned();
    for at in (0..body.len()).step_by(chunk) {
        let piece = &body[at..body.len().min(at + chunk)];
        request += &format!("{:x}\r\n{piece}\r\n", piece.len());
    }
    request + "0\r\n\r\n"
}

#[test]
fn bodies_of_any_length_and_coding_are_repeated_completely_or_not_at_all() {
    let text: String = ('a'..='z').cycle().take(100_000).collect();
    let max = 64 * 1024;
    for (length, chunk, failures) in [
        (1, None, 2),
        (1, Some(1), 1),
        (5000, Some(7), 2),
        (20_000, None, 1),
        (max - 1, Some(max), 1),
        (max, None, 2),
        (max, Some(4096), 2),
        (max + 1, None, 1),
        (max + 1, Some(max), 1),
        (max + 1, Some(4096), 0),
        (100_000, Some(99_999), 1),
        (100_000, None, 0),
    ] {
        let case = format!("{length} {chunk:?} {failures}");
        let backend = failing(failures);
        let shard = shard(retried(retry(2, &[503])), &[backend.address]);
        let body = &text[..length];
        let request = match chunk {
            Some(chunk) => post_chunked(body, chunk),
            None => post(body),
        };
        let mut client = shard.connect();
        client.write(request.as_bytes());
        let is_repeated = length <= max || failures == 0;
        let expected = if is_repeated { 200 } else { 503 };
        assert_eq!(status(&client.response()), expected, "{case}");
        let seen = backend.seen();
        assert_eq!(
            seen.len(),
            if is_repeated { failures + 1 } else { 1 },
            "{case}"
        );
        assert!(
            seen.iter().all(|request| body_of(request) == body),
            "{case}"
        );
        // The connections are in a clean state.
        assert_eq!(status(&client.get("/")), 200, "{case}");
        assert_eq!(backend.connections(), 1, "{case}");
    }
}

#[test]
fn a_body_that_is_too_long_is_not_repeated_after_an_endpoint_has_received_it() {
    let long = "x".repeat(64 * 1024 + 1);
    for request in [post(&long), post_chunked(&long, 4096)] {
        let backend = failing(1);
        let shard = shard(retried(retry(2, &[503])), &[backend.address]);
        assert_eq!(status(&shard.ask(request.as_bytes())), 503);
        assert_eq!(backend.seen().len(), 1);
        assert_eq!(shard.counter(names::UPSTREAM_RETRIES_REFUSED, "body"), 1);
        // No endpoint has received anything yet.
        shard.backend("a", BackendProtocol::Http1, &[refusing(), backend.address]);
        for _ in 0..5 {
            assert_eq!(status(&shard.ask(request.as_bytes())), 200);
        }
    }
}

/// Responds before it has received the body, and closes the connection if it fails.
fn early(stream: &mut TcpStream, response: &str) {
    let _head = read_head(stream);
    let _ = stream.write_all(response.as_bytes());
    let _ = stream.read(&mut [0; 1]);
}

#[test]
fn the_rest_of_an_upload_goes_to_the_next_endpoint() {
    let backend = Scripted::new(|number, stream, seen| {
        // The first ones have received nothing, 5 and 7 bytes of the body when they fail.
        if number < 3 {
            let _head = read_head(stream);
            stream
                .read_exact(&mut vec![0; [0, 5, 7][usize::from(number)]])
                .unwrap();
            stream.write_all(UNAVAILABLE.as_bytes()).unwrap();
            let _ = stream.read(&mut [0; 1]);
            return;
        }
        let request = read_message(stream).unwrap();
        seen.lock().unwrap().push(request);
        stream.write_all(OK.as_bytes()).unwrap();
    });
    let shard = shard(retried(retry(3, &[503])), &[backend.address]);
    let mut client = shard.connect();
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n");
    for (connections, piece) in [(2, "01234"), (3, "56"), (4, "789")] {
        wait_for(|| (backend.connections() == connections).then_some(()));
        client.write(piece.as_bytes());
    }
    assert_eq!(status(&client.response()), 200);
    assert!(backend.seen()[0].ends_with("\r\n\r\n0123456789"));
}

#[test]
fn a_client_that_expects_100_continue_gets_it_from_the_next_endpoint() {
    let backend = Scripted::new(|number, stream, seen| {
        if number == 0 {
            return early(stream, UNAVAILABLE);
        }
        let head = read_head(stream).unwrap();
        stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").unwrap();
        let mut body = [0; 2];
        stream.read_exact(&mut body).unwrap();
        seen.lock().unwrap().push(head);
        stream.write_all(OK.as_bytes()).unwrap();
    });
    let shard = shard(retried(retry(1, &[503])), &[backend.address]);
    let mut client = shard.connect();
    client
        .write(b"POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    assert_eq!(status(&read_head(&mut client.0).unwrap()), 100);
    client.write(b"hi");
    assert_eq!(status(&client.response()), 200);
}

/// The client may send the body or another request next.
#[test]
fn a_connection_closes_if_no_endpoint_wanted_the_body_that_its_client_holds_back() {
    let backend = Scripted::new(|_, stream, _| early(stream, UNAVAILABLE));
    for attempts in [0, 1, 2] {
        let shard = shard(retried(retry(attempts, &[503])), &[backend.address]);
        let mut client = shard.connect();
        client.write(
            b"POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n",
        );
        let response = client.response().to_ascii_lowercase();
        assert_eq!(status(&response), 503);
        assert!(response.contains("connection: close"), "{response}");
        assert!(client.is_closed());
    }
}

#[test]
fn a_long_upload_waits_while_its_retry_does() {
    let (failed, has_failed) = std::sync::mpsc::sync_channel(1);
    let backend = Scripted::new(move |number, stream, seen| {
        if number == 0 {
            let _head = read_head(stream);
            stream.read_exact(&mut [0; 5]).unwrap();
            stream.write_all(UNAVAILABLE.as_bytes()).unwrap();
            failed.send(()).unwrap();
            let _ = stream.read_to_end(&mut Vec::new());
            return;
        }
        let request = read_request(stream).unwrap();
        seen.lock().unwrap().push(request);
        stream.write_all(OK.as_bytes()).unwrap();
    });
    let rule = retried(Retry {
        backoff_ms: Some(300),
        ..retry(1, &[503])
    });
    let shard = shard(rule, &[backend.address]);
    let mut client = shard.connect();
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n");
    has_failed.recv_timeout(WAIT).unwrap();
    // When the only worker has answered a later request, it has also seen the 503.
    assert_eq!(
        status(&shard.ask(b"CONNECT a:80 HTTP/1.1\r\nHost: a\r\n\r\n")),
        501
    );
    let long = "x".repeat(200_000);
    client.write(format!("{:x}\r\n{long}\r\n0\r\n\r\n", long.len()).as_bytes());
    assert_eq!(status(&client.response()), 200);
    assert_eq!(body_of(&backend.seen()[0]), format!("hello{long}"));
}
