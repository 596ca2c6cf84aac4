//! HTTP/1.1 between the client, the proxy and the endpoint: interim and early responses, persistent connections, pipelining.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::sync::{Mutex, mpsc};
use std::time::Duration;

use crate::support::{
    Client, MARGIN, Scripted, Shard, WAIT, read_head, read_message, rule, status, wait_for,
};
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

/// Everything until the proxy closes the connection.
fn rest(client: &mut Client) -> String {
    let mut bytes = Vec::new();
    client.0.read_to_end(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}

#[test]
fn interim_responses_are_forwarded_before_the_final_one() {
    let hints = "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\nConnection: x-hop\r\nX-Hop: 1\r\n\r\n";
    let ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
    let (received, is_received) = mpsc::channel::<()>();
    let is_received = Mutex::new(is_received);
    let backend = Scripted::new(move |_, stream, _| {
        while read_message(stream).is_some() {
            stream.write_all(hints.as_bytes()).unwrap();
            // The proxy must not wait for the final response.
            is_received.lock().unwrap().recv_timeout(WAIT).unwrap();
            stream.write_all(ok.as_bytes()).unwrap();
        }
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for _ in 0..2 {
        client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
        let interim = read_head(&mut client.0).unwrap();
        received.send(()).unwrap();
        assert!(
            interim.starts_with("HTTP/1.1 103 Early Hints\r\nlink: </a.css>"),
            "{interim}"
        );
        assert!(!interim.contains("hop"), "{interim}");
        assert_eq!(status(&client.response()), 200);
    }
    // HTTP/1.0 has no interim responses.
    received.send(()).unwrap();
    let response = shard.ask(b"GET / HTTP/1.0\r\nHost: a\r\n\r\n");
    assert_eq!(status(&response), 200, "{response}");
    assert_eq!(backend.connections(), 1);
}

#[test]
fn a_client_that_expects_100_gets_the_decision_of_the_endpoint() {
    let backend = Scripted::new(|_, stream, seen| {
        let head = read_head(stream).unwrap();
        let accepts = head.contains("/accepted");
        seen.lock().unwrap().push(head);
        if accepts {
            stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").unwrap();
            stream.read_exact(&mut [0; 5]).unwrap();
            let _ = stream
                .write_all(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        } else {
            let _ = stream.write_all(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n");
        }
    });
    let shard = Shard::of(backend.address);
    let ask = |path: &str| {
        let mut client = shard.connect();
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n"
        );
        client.write(head.as_bytes());
        let first = read_head(&mut client.0).unwrap();
        (client, first)
    };
    let (mut client, first) = ask("/accepted");
    assert_eq!(first, "HTTP/1.1 100 Continue\r\n\r\n");
    client.write(b"hello");
    assert_eq!(status(&client.response()), 200);
    // The client does not send the body, so the proxy cannot find the next request.
    let (mut client, first) = ask("/refused");
    assert!(first.contains("connection: close"), "{first}");
    assert!(first.contains(" 413 "), "{first}");
    assert!(client.is_closed());
    let seen = backend.seen();
    assert!(
        seen.iter()
            .all(|head| head.contains("expect: 100-continue")),
        "{seen:?}"
    );
}

/// A plain close would reset the connection, because the client is still sending: it could lose the response.
#[test]
fn a_response_before_the_end_of_an_upload_arrives() {
    const LENGTH: usize = 4_000_000;
    let backend = Scripted::new(|_, stream, _| {
        read_head(stream).unwrap();
        let _ = stream.write_all(b"HTTP/1.1 413 Too Large\r\nContent-Length: 3\r\n\r\nbig");
        let _ = stream.read(&mut [0; 1]);
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    // The second target is malformed, so the proxy itself responds.
    for (target, expected) in [("/", 413), ("http://[::1/", 400)] {
        let mut client = shard.connect();
        let head = format!("POST {target} HTTP/1.1\r\nHost: a\r\nContent-Length: {LENGTH}\r\n\r\n");
        client.write(head.as_bytes());
        let mut sender = client.0.try_clone().unwrap();
        let sending = std::thread::spawn(move || {
            for _ in 0..LENGTH / 1000 {
                if sender.write_all(&[b'x'; 1000]).is_err() {
                    return;
                }
            }
        });
        sending.join().unwrap();
        assert_eq!(status(&rest(&mut client)), expected);
    }
}

#[test]
fn the_rest_of_a_short_body_does_not_cost_the_connection() {
    let shard = Shard::with(vec![], |_| {});
    let mut client = shard.connect();
    for _ in 0..3 {
        client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello");
        let response = client.response();
        assert_eq!(status(&response), 404);
        assert!(!response.contains("connection: close"), "{response}");
    }
}

#[test]
fn pipelined_requests_get_their_responses_in_order() {
    let backend = Scripted::new(|_, stream, _| {
        while let Some(request) = read_message(stream) {
            let path = request.split(' ').nth(1).unwrap();
            let length = path.len();
            let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{path}");
            let _ = stream.write_all(response.as_bytes());
        }
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    let mut requests = String::new();
    for number in 0..500 {
        requests += &format!("POST /{number} HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi");
    }
    client.write(requests.as_bytes());
    for number in 0..500 {
        let response = client.response();
        assert!(
            response.ends_with(&format!("\r\n\r\n/{number}")),
            "{number}: {response}"
        );
    }
}

#[test]
fn nothing_that_follows_a_refused_message_is_a_request() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    for (expected, refused) in [
        (501, "CONNECT a:80 HTTP/1.1\r\nHost: a:80\r\n\r\n"),
        (
            400,
            "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\rx\r\n0\r\n\r\n",
        ),
    ] {
        let mut client = shard.connect();
        client.write(format!("{refused}GET /next HTTP/1.1\r\nHost: a\r\n\r\n").as_bytes());
        assert_eq!(status(&client.response()), expected);
        assert!(client.is_closed(), "{refused:?}");
    }
    assert!(!backend.seen().concat().contains("/next"));
}

#[test]
fn the_version_of_the_client_decides_about_framing_and_persistence() {
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n";
    let backend = Scripted::answering(chunked);
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    client.write(b"GET / HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\n");
    let response = rest(&mut client);
    assert!(
        response.ends_with("\r\n\r\nok"),
        "the close ends the body: {response}"
    );
    assert!(response.contains("connection: close"), "{response}");
    let known = Scripted::ok();
    shard.backend("a", BackendProtocol::Http1, &[known.address]);
    let mut client = shard.connect();
    for _ in 0..2 {
        client.write(b"GET / HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\n");
        assert!(client.response().contains("connection: keep-alive"));
    }
    client.write(b"GET / HTTP/1.0\r\nHost: a\r\n\r\n");
    assert!(rest(&mut client).ends_with("ok"));
    // The other length could have hidden a request.
    let mut client = shard.connect();
    client.write(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    assert!(rest(&mut client).contains("connection: close"));
}

#[test]
fn a_response_to_http_1_0_that_breaks_off_ends_with_a_reset() {
    let (received, is_received) = mpsc::channel::<()>();
    let is_received = Mutex::new(is_received);
    let backend = Scripted::new(move |_, stream, _| {
        let _ = read_message(stream);
        let head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n";
        stream.write_all(head).unwrap();
        is_received.lock().unwrap().recv_timeout(WAIT).unwrap();
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    client.write(b"GET / HTTP/1.0\r\nHost: a\r\n\r\n");
    read_head(&mut client.0).unwrap();
    received.send(()).unwrap();
    let ended = client.0.read_to_end(&mut Vec::new());
    assert!(
        ended.is_err(),
        "the client takes a part for the whole response"
    );
}

#[test]
fn a_request_that_arrives_slowly_is_served_and_one_that_stalls_is_refused() {
    let backend = Scripted::ok();
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.head_timeout = MARGIN;
    });
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let mut client = shard.connect();
    for byte in b"\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n" {
        client.write(&[*byte]);
        std::thread::sleep(Duration::from_millis(2));
    }
    assert_eq!(status(&client.response()), 200);
    client.write(b"GET / HTTP/1.1\r\n");
    let mut idle = shard.connect();
    assert_eq!(status(&idle.get("/")), 200);
    assert_eq!(status(&rest(&mut client)), 408);
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "SI"), 1);
    // An idle connection ends without a response.
    assert_eq!(rest(&mut idle), "");
}

/// An endpoint that restarts resets connections that it has accepted.
#[test]
fn an_idempotent_request_without_a_body_is_sent_to_another_endpoint() {
    let restarting = Scripted::new(|_, stream, seen| {
        seen.lock().unwrap().push(read_head(stream).unwrap());
        stream.shutdown(Shutdown::Both).unwrap();
    });
    let good = Scripted::ok();
    let shard = Shard::of(good.address);
    let endpoints = [restarting.address, good.address];
    shard.backend("a", BackendProtocol::Http1, &endpoints);
    let mut client = shard.connect();
    for _ in 0..50 {
        assert_eq!(status(&client.get("/")), 200);
    }
    assert!(!restarting.seen().is_empty());
    // Without another endpoint, the request is not repeated.
    shard.backend("a", BackendProtocol::Http1, &[restarting.address]);
    let before = restarting.seen().len();
    assert_eq!(status(&client.get("/")), 502);
    assert_eq!(restarting.seen().len(), before + 1);
    wait_for(|| (shard.plane.load().requests_in_flight == 0).then_some(()));
}
