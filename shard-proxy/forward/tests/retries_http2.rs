//! `retry` of a rule for HTTP/2 endpoints and clients, and for gRPC.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use crate::support::{Shard, rule};
use api_snapshot::config::{Retry, RuleSpec};
use api_snapshot::facts::BackendProtocol;
use bytes::Bytes;
use h2::{Reason, RecvStream};
use http::{HeaderMap, HeaderValue, Request, Response};
use tokio::net::{TcpListener, TcpStream};

/// Body and trailer of each request that an endpoint received completely.
type Seen = Arc<Mutex<Vec<(String, Option<HeaderMap>)>>>;

async fn receive(mut body: RecvStream) -> (String, Option<HeaderMap>) {
    let mut data = Vec::new();
    while let Some(piece) = body.data().await {
        let piece = piece.unwrap();
        body.flow_control().release_capacity(piece.len()).unwrap();
        data.extend_from_slice(&piece);
    }
    let trailers = body.trailers().await.unwrap();
    (String::from_utf8(data).unwrap(), trailers)
}

/// Fails the first three requests: by status, by reset, and as a gRPC server that is not available.
async fn backend(seen: Seen) -> SocketAddr {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let mut number = 0;
        loop {
            let (stream, _) = socket.accept().await.unwrap();
            let mut connection = h2::server::handshake(stream).await.unwrap();
            while let Some(Ok((request, mut respond))) = connection.accept().await {
                number += 1;
                let (seen, number) = (Arc::clone(&seen), number);
                tokio::spawn(async move {
                    if number == 2 {
                        return respond.send_reset(Reason::REFUSED_STREAM);
                    }
                    let received = receive(request.into_body()).await;
                    seen.lock().unwrap().push(received);
                    let response = match number {
                        1 => Response::builder().status(503),
                        3 => Response::builder().header("grpc-status", "14"),
                        _ => Response::builder(),
                    };
                    let response = response.body(()).unwrap();
                    let is_last = number == 3;
                    let mut stream = respond.send_response(response, is_last).unwrap();
                    if !is_last {
                        stream.send_data(Bytes::from_static(b"text"), true).unwrap();
                    }
                });
            }
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_with_body_and_trailers_survives_each_kind_of_rejection() {
    let seen = Seen::default();
    let backend = backend(Arc::clone(&seen)).await;
    let shard = tokio::task::spawn_blocking(move || {
        let retried = RuleSpec {
            retry: Some(Retry {
                attempts: 3,
                codes: vec![503],
                backoff_ms: None,
            }),
            ..rule("/", &[("a", 1)], vec![])
        };
        let shard = Shard::with(vec![retried], |_| {});
        shard.backend("a", BackendProtocol::H2c, &[backend]);
        drop(shard.connect());
        shard
    });
    let shard = shard.await.unwrap();
    let stream = TcpStream::connect(shard.address).await.unwrap();
    let (client, connection) = h2::client::handshake(stream).await.unwrap();
    tokio::spawn(connection);
    let request = Request::post("http://a.test/shop.Orders/Create");
    let mut client = client.ready().await.unwrap();
    let (response, mut body) = client
        .send_request(request.body(()).unwrap(), false)
        .unwrap();
    for piece in ["one", "two", "three"] {
        body.send_data(piece.into(), false).unwrap();
    }
    let mut trailers = HeaderMap::new();
    trailers.insert("checksum", HeaderValue::from_static("42"));
    body.send_trailers(trailers.clone()).unwrap();
    let response = response.await.unwrap();
    assert_eq!(response.status(), 200);
    assert!(!response.headers().contains_key("grpc-status"));
    assert_eq!(receive(response.into_body()).await.0, "text");
    let expected = ("onetwothree".to_owned(), Some(trailers));
    assert_eq!(*seen.lock().unwrap(), vec![expected; 3]);
}
