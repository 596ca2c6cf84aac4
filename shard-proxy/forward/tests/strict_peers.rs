//! Endpoints and clients that take the protocols literally, and HTTP/2 connections that several clients share.

use std::io::Write;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use api_telemetry::names;
use h2::Reason;
use h2::server::Builder;
use http::{HeaderMap, Request, Response};

use crate::support::http2::{self, Backend, read_to_end};
use crate::support::{
    Scripted, Shard, block_on, read_head, rule, status, unreachable, until, wait_for,
};

fn shard_of(endpoint: SocketAddr) -> Shard {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
    shard.backend("a", H2c, &[endpoint]);
    shard
}

/// `/hang` gets no response.
fn answering(settings: Builder) -> Backend {
    Backend::start(settings, async |request, mut respond| {
        if request.uri().path() != "/hang" {
            respond.send_response(Response::new(()), true)?;
        }
        std::future::pending().await
    })
}

#[test]
fn a_large_head_shares_no_connection_with_running_requests() {
    for (announced, bytes, connections) in [
        (8192, 7000, 1),
        (8192, 12_000, 2),
        (1 << 20, 12_000, 1),
        (1 << 20, 20_000, 2),
    ] {
        let backend = answering(Builder::new().max_header_list_size(announced).clone());
        let shard = shard_of(backend.address);
        let mut running = shard.connect();
        running.write(b"GET /hang HTTP/1.1\r\nhost: a\r\n\r\n");
        assert_eq!(status(&shard.connect().get("/")), 200);
        wait_for(|| (shard.plane.load().requests_in_flight == 1).then_some(()));
        let large = format!(
            "GET / HTTP/1.1\r\nhost: a\r\ncookie: {}\r\n\r\n",
            "x".repeat(bytes)
        );
        // The second one can use the connection of the first.
        for _ in 0..2 {
            let expected = if bytes < announced as usize { 200 } else { 431 };
            assert_eq!(status(&shard.ask(large.as_bytes())), expected, "{bytes}");
        }
        assert_eq!(backend.connections(), connections, "{announced} {bytes}");
    }
}

#[test]
fn a_head_with_many_fields_or_without_utf8_shares_no_connection() {
    let many = "x-a: 1\r\n".repeat(96);
    for (lines, connections) in [
        ("x-a: é\r\n".as_bytes(), 1),
        (b"x-a: \xe9\r\n", 2),
        (many.as_bytes(), 2),
    ] {
        let backend = answering(Builder::new());
        let shard = shard_of(backend.address);
        let mut running = shard.connect();
        running.write(b"GET /hang HTTP/1.1\r\nhost: a\r\n\r\n");
        assert_eq!(status(&shard.connect().get("/")), 200);
        wait_for(|| (shard.plane.load().requests_in_flight == 1).then_some(()));
        let request = [b"GET / HTTP/1.1\r\nhost: a\r\n", lines, b"\r\n"].concat();
        assert_eq!(status(&shard.ask(&request)), 200);
        assert_eq!(backend.connections(), connections);
    }
}

#[test]
fn a_connection_is_retired_if_its_large_head_is_cancelled_before_the_response() {
    let seen = Arc::new(AtomicBool::new(false));
    let has_seen = Arc::clone(&seen);
    let backend = Backend::start(Builder::new(), move |_, mut respond| {
        let is_first = !has_seen.swap(true, SeqCst);
        async move {
            if !is_first {
                respond.send_response(Response::new(()), true)?;
            }
            std::future::pending().await
        }
    });
    let shard = shard_of(backend.address);
    let mut client = shard.connect();
    let cookie = "x".repeat(20_000);
    client.write(format!("GET / HTTP/1.1\r\nhost: a\r\ncookie: {cookie}\r\n\r\n").as_bytes());
    wait_for(|| seen.load(SeqCst).then_some(()));
    drop(client);
    wait_for(|| (shard.plane.load().requests_in_flight == 0).then_some(()));
    assert_eq!(status(&shard.connect().get("/")), 200);
    assert_eq!(backend.connections(), 2);
}

#[test]
fn large_trailers_on_a_shared_connection_are_the_fault_of_their_client() {
    let shard = shard_of(answering(Builder::new()).address);
    let mut running = shard.connect();
    running.write(b"GET /hang HTTP/1.1\r\nhost: a\r\n\r\n");
    assert_eq!(status(&shard.connect().get("/")), 200);
    block_on(async {
        let mut client = http2::client(&shard, 65_535).await;
        for _ in 0..10 {
            let request = Request::post("http://a/hang").body(()).unwrap();
            let (response, mut body) = client.send_request(request, false).unwrap();
            let large = (
                "x-sum".parse().unwrap(),
                "x".repeat(20_000).parse().unwrap(),
            );
            body.send_trailers(HeaderMap::from_iter([large])).unwrap();
            assert_eq!(response.await.unwrap().status(), 431);
        }
    });
    assert_eq!(shard.counter(names::UPSTREAM_ENDPOINTS_EJECTED, ""), 0);
}

#[test]
fn a_client_that_cancels_many_requests_does_not_exhaust_the_resets_of_a_connection() {
    let seen = Arc::new(Mutex::new(0));
    let counted = Arc::clone(&seen);
    let backend = Backend::start(Builder::new(), move |_, mut respond| {
        *counted.lock().unwrap() += 1;
        async move {
            std::future::poll_fn(|cx| respond.poll_reset(cx))
                .await
                .map(drop)
        }
    });
    // Retired connections do not use up this limit.
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.endpoint_connections_max = 3;
    });
    shard.backend("a", H2c, &[backend.address]);
    for number in 1..=400 {
        let mut client = shard.connect();
        client.write(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n");
        wait_for(|| (*seen.lock().unwrap() == number).then_some(()));
    }
    assert!(backend.connections() >= 4);
}

#[test]
fn a_connection_that_was_silent_for_a_whole_timeout_gets_no_further_request() {
    let backend = answering(Builder::new());
    let (relay, is_stuck) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        Arc::new(AtomicBool::new(false)),
    );
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.upstream_idle_timeout = Duration::from_millis(1500);
    });
    shard.backend("a", H2c, &[relay.local_addr().unwrap()]);
    let stuck = Arc::clone(&is_stuck);
    std::thread::spawn(move || {
        for (number, near) in relay.incoming().map(Result::unwrap).enumerate() {
            let (far, stuck) = (
                TcpStream::connect(backend.address).unwrap(),
                Arc::clone(&stuck),
            );
            let (mut from, mut to) = (far.try_clone().unwrap(), near.try_clone().unwrap());
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            std::thread::spawn(move || {
                let mut bytes = [0; 4096];
                while let Ok(count @ 1..) = std::io::Read::read(&mut &near, &mut bytes) {
                    if number > 0 || !stuck.load(SeqCst) {
                        (&far).write_all(&bytes[..count]).unwrap();
                    }
                }
            });
        }
    });
    assert_eq!(status(&shard.connect().get("/")), 200);
    is_stuck.store(true, SeqCst);
    assert_eq!(
        [0; 2].map(|_| status(&shard.connect().get("/"))),
        [504, 200]
    );
}

#[test]
fn an_endpoint_is_ejected_although_its_requests_leave_before_the_connect_timeout() {
    for protocol in [Http1, H2c] {
        let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
            config.connect_timeout = Duration::from_secs(1);
        });
        shard.backend("a", protocol, &[unreachable()]);
        let mut client = shard.connect();
        client.write(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n");
        wait_for(|| {
            (shard.counter(names::UPSTREAM_ENDPOINTS_EJECTED, "") == 1
                || shard.plane.load().requests_in_flight == 1)
                .then_some(())
        });
        drop(client);
        wait_for(|| (shard.counter(names::UPSTREAM_ENDPOINTS_EJECTED, "") == 1).then_some(()));
    }
}

#[test]
fn the_reset_of_a_call_keeps_its_meaning() {
    let backend = Backend::start(Builder::new(), async |request, mut respond| {
        let (phase, code) = request.uri().path()[1..].split_once('/').unwrap();
        let reason = Reason::from(code.parse::<u32>().unwrap());
        if phase == "head" {
            respond.send_reset(reason);
            return Ok(());
        }
        let mut body = respond.send_response(Response::new(()), false)?;
        // The client ends its request when it has the head.
        read_to_end(request.into_body()).await?;
        body.send_reset(reason);
        Ok(())
    });
    let shard = shard_of(backend.address);
    block_on(async {
        let mut client = http2::client(&shard, 65_535).await;
        for phase in ["head", "body"] {
            for (code, expected) in [(8, "1"), (2, "13"), (11, "8")] {
                let call = Request::post(format!("http://a/{phase}/{code}"))
                    .header("content-type", "application/grpc");
                let (response, mut body) =
                    client.send_request(call.body(()).unwrap(), false).unwrap();
                let (head, mut rest) = response.await.unwrap().into_parts();
                let _ = body.send_data("".into(), true);
                let trailers = rest.trailers().await.unwrap().unwrap_or(head.headers);
                assert_eq!(trailers["grpc-status"], expected, "{phase} {code}");
            }
        }
    });
}

#[test]
fn an_empty_post_has_a_length() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    block_on(async {
        let mut client = http2::client(&shard, 65_535).await;
        for request in [Request::post("http://a/"), Request::get("http://a/")] {
            client
                .send_request(request.body(()).unwrap(), true)
                .unwrap()
                .0
                .await
                .unwrap();
        }
    });
    let has_length = Vec::from_iter(
        backend
            .seen()
            .iter()
            .map(|head| head.contains("content-length: 0\r\n")),
    );
    assert_eq!(has_length, [true, false]);
}

#[test]
fn announced_trailers_reach_an_http1_client_although_the_length_is_known() {
    let backend = Backend::start(Builder::new(), async |_, mut respond| {
        let head = Response::builder()
            .header("content-length", 2)
            .header("trailer", "x-sum");
        let mut body = respond.send_response(head.body(()).unwrap(), false)?;
        body.send_data("ok".into(), false)?;
        body.send_trailers(HeaderMap::from_iter([("x-sum".parse().unwrap(), 7.into())]))
    });
    let response = shard_of(backend.address).connect().get("/");
    assert!(
        response.ends_with("2\r\nok\r\n0\r\nx-sum: 7\r\n\r\n")
            && !response.contains("content-length"),
        "{response}"
    );
}

#[test]
fn a_response_is_not_complete_while_its_end_waits_for_the_window() {
    let shard = Shard::of(Scripted::ok().address);
    block_on(async {
        let mut client = http2::client(&shard, 1).await;
        let request = Request::get("http://a/").body(()).unwrap();
        let mut body = client
            .send_request(request, true)
            .unwrap()
            .0
            .await
            .unwrap()
            .into_body();
        assert_eq!(body.data().await.unwrap().unwrap(), "o");
        assert_eq!(shard.plane.load().requests_in_flight, 1);
        drop(body);
        until(|| shard.counter(names::REQUEST_FAILURES, "DC") == 1).await;
    });
}

#[test]
fn urgent_data_does_not_stop_a_large_response() {
    let backend = Scripted::new(|_, stream, _| {
        read_head(stream);
        stream
            .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 400000\r\n\r\n")
            .unwrap();
        stream.write_all(&[b'a'; 200_000]).unwrap();
        socket2::SockRef::from(&*stream)
            .send_out_of_band(b"!")
            .unwrap();
        stream.write_all(&[b'a'; 200_000]).unwrap();
        read_head(stream);
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    client.write(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n");
    read_head(&mut client.0).unwrap();
    let mut body = vec![0; 400_000];
    std::io::Read::read_exact(&mut client.0, &mut body).unwrap();
    assert!(body.iter().all(|byte| *byte == b'a'));
}

#[test]
fn an_upload_that_a_goaway_refuses_is_sent_again_although_it_exceeds_the_first_window() {
    let backend = Backend::start(Builder::new(), async |request, mut respond| {
        let bytes = read_to_end(request.into_body()).await?.len();
        respond
            .send_response(
                Response::builder()
                    .header("x-bytes", bytes)
                    .body(())
                    .unwrap(),
                true,
            )
            .map(drop)
    });
    // As nginx, it ends its first connection without a warning, while the request is on its way.
    let front = Scripted::new(move |number, stream, _| {
        if number == 0 {
            stream.write_all(&http2::frame(4, 0, 0, b"")).unwrap();
            std::io::Read::read_exact(stream, &mut vec![0; 65_535]).unwrap();
            stream.write_all(&http2::frame(7, 0, 0, &[0; 8])).unwrap();
            return drop(std::io::copy(stream, &mut std::io::sink()));
        }
        let mut far = TcpStream::connect(backend.address).unwrap();
        let (mut from, mut to) = (far.try_clone().unwrap(), stream.try_clone().unwrap());
        std::thread::spawn(move || std::io::copy(&mut from, &mut to));
        drop(std::io::copy(stream, &mut far));
    });
    let request = format!(
        "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 300000\r\n\r\n{}",
        "x".repeat(300_000)
    );
    let response = shard_of(front.address).ask(request.as_bytes());
    assert!(response.contains("x-bytes: 300000"), "{response}");
}

#[test]
fn an_unfinished_upload_shares_no_connection_to_kestrel() {
    for (server, connections) in [("nginx", 1), ("Kestrel", 2)] {
        let has_upload = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&has_upload);
        let backend = Backend::start(Builder::new(), move |request, mut respond| {
            seen.fetch_or(request.method() == "POST", SeqCst);
            async move {
                read_to_end(request.into_body()).await?;
                respond
                    .send_response(
                        Response::builder()
                            .header("server", server)
                            .body(())
                            .unwrap(),
                        true,
                    )
                    .map(drop)
            }
        });
        let shard = shard_of(backend.address);
        assert_eq!(status(&shard.connect().get("/")), 200);
        let mut stalled = shard.connect();
        stalled.write(b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nx");
        wait_for(|| has_upload.load(SeqCst).then_some(()));
        assert_eq!(status(&shard.connect().get("/")), 200);
        assert_eq!(backend.connections(), connections, "{server}");
        stalled.write(b"x");
        assert_eq!(status(&stalled.response()), 200);
    }
}
