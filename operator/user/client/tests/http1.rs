//! The HTTP/1.1 client, with a server that is the other end of a pipe in memory.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::time::Duration;

use http::{Request, Response};
use http_body_util::LengthLimitError;
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use operator_client::http1::{self, Body};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

fn get(url: &str) -> Request<Body> {
    Request::get(url).body(http1::full("".into())).unwrap()
}

/// Sends a request to a server that gives `answer`. Returns the response, the head that the server
/// has read, and the server's end of the stream.
async fn exchange(
    request: Request<Body>,
    answer: &str,
) -> (Response<Incoming>, String, DuplexStream) {
    let (client, mut server) = tokio::io::duplex(1024);
    let serve = async {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(server.read_u8().await.unwrap().into());
        }
        server.write_all(answer.as_bytes()).await.unwrap();
        head
    };
    let (response, head) = tokio::join!(http1::send_once(Box::new(client), request), serve);
    (response.unwrap(), head, server)
}

/// Returns what the server still gets until the client closes the stream.
async fn rest(mut server: DuplexStream) -> String {
    let mut rest = String::new();
    let read = tokio::time::timeout(Duration::from_secs(30), server.read_to_string(&mut rest));
    read.await.expect("the stream stays open").unwrap();
    rest
}

#[tokio::test]
async fn the_host_of_a_url_moves_to_its_header() {
    for (url, target, host) in [
        ("https://a.test/token?b=c", "/token?b=c", "a.test"),
        ("https://a.test:443", "/", "a.test"),
        ("https://user@a.test:80?b", "/?b", "a.test:80"),
        ("http://localhost:80/", "/", "localhost"),
        ("http://[::1]:443/b", "/b", "[::1]:443"),
    ] {
        let mut request = get(url);
        http1::to_origin_form(&mut request).unwrap();
        let (_, head, _) = exchange(request, "HTTP/1.1 204 No Content\r\n\r\n").await;
        assert_eq!(
            head,
            format!("GET {target} HTTP/1.1\r\nhost: {host}\r\n\r\n")
        );
    }
}

#[tokio::test]
async fn a_body_can_arrive_after_its_head_and_then_the_stream_is_closed() {
    let answer = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\n";
    let (response, _, mut server) = exchange(get("/"), answer).await;
    server.write_all(b"body").await.unwrap();
    assert_eq!(
        http1::read_body(response.into_body(), 4).await.unwrap(),
        "body"
    );
    assert_eq!(rest(server).await, "");
}

#[tokio::test]
async fn a_body_that_is_too_long_or_incomplete_is_an_error() {
    let answer = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nbody";
    for (bytes_max, is_too_long) in [(3, true), (9, false)] {
        let (response, _, server) = exchange(get("/"), answer).await;
        drop(server);
        let error = http1::read_body(response.into_body(), bytes_max)
            .await
            .unwrap_err();
        assert_eq!(error.is::<LengthLimitError>(), is_too_long, "{error}");
    }
}

#[tokio::test]
async fn dropping_an_endless_body_closes_the_stream() {
    let (response, _, server) = exchange(get("/"), "HTTP/1.1 200 OK\r\n\r\n").await;
    drop(response);
    assert_eq!(rest(server).await, "");
}

#[tokio::test]
async fn a_request_that_is_given_up_closes_the_stream() {
    let (client, mut server) = tokio::io::duplex(1024);
    tokio::select! {
        response = http1::send_once(Box::new(client), get("/")) => panic!("{response:?}"),
        first = server.read_u8() => assert_eq!(first.unwrap(), b'G'),
    }
    assert_eq!(rest(server).await, "ET / HTTP/1.1\r\n\r\n");
}

#[tokio::test]
async fn a_switch_of_protocols_returns_the_stream() {
    let answer = "HTTP/1.1 101 Switching Protocols\r\nupgrade: a\r\n\r\n!";
    let (response, _, server) = exchange(get("/"), answer).await;
    let mut stream = TokioIo::new(hyper::upgrade::on(response).await.unwrap());
    assert_eq!(stream.read_u8().await.unwrap(), b'!');
    stream.write_all(b"?").await.unwrap();
    drop(stream);
    assert_eq!(rest(server).await, "?");
}
