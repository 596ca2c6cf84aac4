//! HTTP/2 on both sides, TLS, trailers, flow control, and filters as clients see them.

use std::convert::Infallible;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::support::{
    Scripted, Shard, certificate, http2_over_tls, listener, rule, set_certificate, status, wait_for,
};
use api::CertificateKey;
use api_snapshot::config::{Filter, HeaderChanges, NameValue, PathChange, Redirect, Rewrite};
use api_snapshot::facts::{BackendProtocol, Certificate};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt, Empty, StreamBody};
use hyper::body::Incoming;
use hyper::client::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls_pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

type Sender = http2::SendRequest<Empty<Bytes>>;

async fn http2_over<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(stream: S) -> Sender {
    let (sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream))
        .await
        .unwrap();
    tokio::spawn(connection);
    sender
}

fn get(uri: &str) -> Request<Empty<Bytes>> {
    Request::get(uri).body(Empty::new()).unwrap()
}

/// A backend that supports only HTTP/2. It returns what it received, with a trailer.
async fn h2c_backend(connections: Arc<AtomicU64>) -> SocketAddr {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = socket.accept().await {
            connections.fetch_add(1, Ordering::SeqCst);
            let service = service_fn(|request: Request<Incoming>| async move {
                let mut trailers = HeaderMap::new();
                trailers.insert("grpc-status", HeaderValue::from_static("0"));
                trailers.insert("x-forwarded-for", HeaderValue::from_static("6.6.6.6"));
                let text = format!("{:?} {}", request.version(), request.uri());
                let frames = [
                    Ok::<_, Infallible>(Frame::data(Bytes::from(text))),
                    Ok(Frame::trailers(trailers)),
                ];
                Ok::<_, Infallible>(Response::new(StreamBody::new(futures::stream::iter(
                    frames,
                ))))
            });
            tokio::spawn(
                hyper::server::conn::http2::Builder::new(TokioExecutor::new())
                    .serve_connection(TokioIo::new(stream), service),
            );
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn http2_requests_and_responses_are_forwarded_with_trailers() {
    let connections = Arc::new(AtomicU64::new(0));
    let backend = h2c_backend(Arc::clone(&connections)).await;
    let shard = tokio::task::spawn_blocking(move || {
        let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
        shard.backend("a", BackendProtocol::H2c, &[backend]);
        drop(shard.connect());
        shard
    })
    .await
    .unwrap();
    let mut client = http2_over(TcpStream::connect(shard.address).await.unwrap()).await;
    // All at the same time: the first opens the connection, the others wait for it.
    let all = (0..20).map(|_| client.send_request(get("http://a.test/svc/Method")));
    for response in futures::future::join_all(all).await {
        assert_eq!(response.unwrap().status(), 200);
    }
    assert_eq!(connections.load(Ordering::SeqCst), 1);
    for _ in 0..20 {
        let request = get("http://a.test/svc/Method?x=1");
        let response = client.send_request(request).await.unwrap();
        assert_eq!(response.status(), 200);
        let body = response.into_body().collect().await.unwrap();
        let trailers = body.trailers().cloned().unwrap();
        assert_eq!(trailers.get("grpc-status").unwrap(), "0");
        assert!(!trailers.contains_key("x-forwarded-for"));
        assert_eq!(body.to_bytes(), "HTTP/2.0 http://a.test/svc/Method?x=1");
    }
    assert_eq!(connections.load(Ordering::SeqCst), 1);
    // HTTP/1.1 clients of the same backend.
    let answer = tokio::task::spawn_blocking(move || {
        let answer = shard.connect().get("/one");
        (answer, shard)
    });
    let (answer, _shard) = answer.await.unwrap();
    assert!(answer.contains("HTTP/2.0 http://a.test/one"), "{answer}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn split_cookies_are_joined_and_streams_end_during_a_drain() {
    let backend = Scripted::ok();
    let address = backend.address;
    let shard = tokio::task::spawn_blocking(move || {
        let shard = Shard::of(address);
        drop(shard.connect());
        shard
    })
    .await
    .unwrap();
    let mut client = http2_over(TcpStream::connect(shard.address).await.unwrap()).await;
    let mut request = get("http://a.test/");
    request
        .headers_mut()
        .append("cookie", HeaderValue::from_static("a=1"));
    request
        .headers_mut()
        .append("cookie", HeaderValue::from_static("b=2"));
    let response = client.send_request(request).await.unwrap();
    assert_eq!(
        response.into_body().collect().await.unwrap().to_bytes(),
        "ok"
    );
    let seen = backend.seen().pop().unwrap();
    assert!(seen.contains("\r\ncookie: a=1; b=2\r\n"), "{seen}");
    assert!(
        shard.plane.drain(Duration::from_secs(5)).await,
        "GOAWAY ends it"
    );
    assert!(client.ready().await.is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tls_selects_certificate_and_protocol_and_misdirected_hosts_get_421() {
    let backend = Scripted::ok();
    let address = backend.address;
    let mut roots = rustls::RootCertStore::empty();
    let certificates: Vec<(&str, Certificate)> = ["a.test", "b.test"]
        .into_iter()
        .map(|host| {
            let certificate = certificate(host);
            let root = certificate.chain[0].clone().into();
            roots.add(root).unwrap();
            (host, certificate)
        })
        .collect();
    let shard = tokio::task::spawn_blocking(move || {
        let listeners = vec![
            ("web", listener(Some("a.test"), Some("a.test"))),
            ("other", listener(Some("b.test"), Some("b.test"))),
        ];
        let mut rule = rule("/", &[("a", 1)], vec![]);
        rule.attachments[0].hosts[0].host = Some("a.test".into());
        let shard = Shard::serving(
            listeners,
            vec![rule],
            |_| {},
            |plane| {
                for (name, certificate) in &certificates {
                    set_certificate(plane, name, certificate);
                }
            },
        );
        shard.backend("a", BackendProtocol::Http1, &[address]);
        drop(shard.connect());
        shard
    })
    .await
    .unwrap();
    let connector = tokio_rustls::TlsConnector::from(http2_over_tls(roots));
    let open = async |host: &'static str| {
        let stream = TcpStream::connect(shard.address).await.unwrap();
        let name = ServerName::try_from(host).unwrap();
        connector.connect(name, stream).await
    };
    let mut client = http2_over(open("a.test").await.unwrap()).await;
    for (uri, expected) in [
        ("https://a.test/", 200),
        ("https://b.test/", 421),
        ("https://c.test/", 404),
        ("https://a.test/", 200),
    ] {
        let response = client.send_request(get(uri)).await.unwrap();
        assert_eq!(response.status(), expected, "{uri}");
    }
    assert!(backend.seen()[0].contains("\r\nx-forwarded-proto: https\r\n"));
    assert!(open("b.test").await.is_ok());
    assert!(open("c.test").await.is_err(), "no listener takes it");

    // Several in one call: an unusable certificate does not replace the old one, and the others still change.
    let broken = Certificate {
        chain: vec![vec![1]],
        key: vec![2],
        dns_names: vec!["a.test".into()],
        not_after: i64::MAX,
    };
    let (a, b) = (
        CertificateKey::new("shop", "a.test"),
        CertificateKey::new("shop", "b.test"),
    );
    let errors = shard
        .plane
        .change_certificates([(&a, Some(&broken)), (&b, None)]);
    assert_eq!(errors.len(), 1);
    assert!(errors[0].to_string().contains("a.test"), "{}", errors[0]);
    assert!(open("a.test").await.is_ok());
    assert!(open("b.test").await.is_err());

    // The connections of a removed Gateway end with GOAWAY.
    shard.plane.remove(&shard.gateway).await;
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    wait_for(|| client.is_closed().then_some(()));
}

#[test]
fn a_connection_without_a_server_name_reaches_only_the_listener_for_all_hosts() {
    let backend = Scripted::ok();
    let certificate = certificate("a.test");
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate.chain[0].clone().into()).unwrap();
    let mut client = rustls::ClientConfig::clone(&http2_over_tls(roots));
    client.enable_sni = false;
    client.alpn_protocols.clear();
    let client = Arc::new(client);
    let mut rule = rule("/", &[("a", 1)], vec![]);
    rule.attachments[0].listeners = vec!["other".into(), "web".into()];
    let shard = Shard::serving(
        vec![
            ("web", listener(None, Some("a.test"))),
            ("other", listener(Some("b.test"), Some("a.test"))),
        ],
        vec![rule],
        |_| {},
        |plane| set_certificate(plane, "a.test", &certificate),
    );
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    for (host, expected) in [("a.test", 200), ("b.test", 421)] {
        let name = ServerName::try_from("a.test").unwrap();
        let session = rustls::ClientConnection::new(Arc::clone(&client), name).unwrap();
        let mut stream = rustls::StreamOwned::new(session, shard.connect().0);
        write!(stream, "GET / HTTP/1.1\r\nHost: {host}\r\n\r\n").unwrap();
        let mut answer = [0; 15];
        stream.read_exact(&mut answer).unwrap();
        let answer = std::str::from_utf8(&answer).unwrap();
        assert_eq!(status(answer), expected, "{host}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_that_leaves_ends_its_connections_by_goaway() {
    let backend = Scripted::ok();
    let address = backend.address;
    let shard = tokio::task::spawn_blocking(move || {
        let shard = Shard::of(address);
        drop(shard.connect());
        shard
    })
    .await
    .unwrap();
    let mut client = http2_over(TcpStream::connect(shard.address).await.unwrap()).await;
    let response = client.send_request(get("http://a.test/")).await.unwrap();
    assert_eq!(response.status(), 200);
    let begun = client.send_request(get("http://a.test/"));
    shard.plane.leave(&shard.gateway).await;
    // A request that is on its way is either served or reported as unprocessed.
    if let Ok(response) = begun.await {
        assert_eq!(response.status(), 200);
    }
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    wait_for(|| client.is_closed().then_some(()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_reads_slowly_holds_back_the_endpoint() {
    const PIECE: usize = 64 * 1024;
    static SENT: AtomicU64 = AtomicU64::new(0);
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let backend = socket.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = socket.accept().await {
            let service = service_fn(|_: Request<Incoming>| async move {
                let pieces = futures::stream::repeat_with(|| {
                    SENT.fetch_add(PIECE as u64, Ordering::SeqCst);
                    Ok::<_, Infallible>(Frame::data(Bytes::from_static(&[7; PIECE])))
                });
                Ok::<_, Infallible>(Response::new(StreamBody::new(pieces)))
            });
            tokio::spawn(
                hyper::server::conn::http1::Builder::new()
                    .serve_connection(TokioIo::new(stream), service),
            );
        }
    });
    tokio::task::spawn_blocking(move || {
        let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
            config.client_idle_timeout = Duration::from_millis(300);
        });
        shard.backend("a", BackendProtocol::Http1, &[backend]);
        let mut client = shard.connect();
        client.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n");
        wait_for(|| (SENT.load(Ordering::SeqCst) > 0).then_some(()));
        // Never read: the limit for clients that do not read ends it.
        wait_for(|| (shard.plane.load().connections == 0).then_some(()));
        let sent = SENT.load(Ordering::SeqCst);
        // The socket buffers of both connections and two buffers of the proxy.
        assert!(sent < 32 << 20, "{sent} bytes were taken from the endpoint");
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_follow_the_specification() {
    let backend = Scripted::ok();
    tokio::task::spawn_blocking(move || {
        let pair = |name: &str, value: &str| NameValue {
            name: name.into(),
            value: value.into(),
        };
        let redirect = |scheme: Option<&str>, port| {
            Filter::Redirect(Redirect {
                scheme: scheme.map(str::to_owned),
                hostname: None,
                path: None,
                port,
                status: 301,
            })
        };
        let rewrite = |hostname: Option<&str>, path| {
            Filter::Rewrite(Rewrite {
                hostname: hostname.map(str::to_owned),
                path: Some(path),
            })
        };
        let changes = HeaderChanges {
            set: vec![pair("x-a", "set"), pair("transfer-encoding", "gzip")],
            add: vec![pair("x-b", "2"), pair("cookie", "f=1")],
            remove: vec!["x-c".into(), "content-length".into()],
        };
        let response = HeaderChanges {
            set: vec![pair("x-from", "edge")],
            ..HeaderChanges::default()
        };
        let shard = Shard::with(
            vec![
                rule("/plain", &[], vec![redirect(None, None)]),
                rule("/tls", &[], vec![redirect(Some("https"), None)]),
                rule("/port", &[], vec![redirect(None, Some(8443))]),
                rule("/old", &[("a", 1)], vec![rewrite(Some("in.test"), PathChange::Prefix("/new/".into()))]),
                rule("/full", &[("a", 1)], vec![rewrite(None, PathChange::Full("/one".into()))]),
                rule(
                    "/headers",
                    &[("a", 1)],
                    vec![Filter::RequestHeaders(changes), Filter::ResponseHeaders(response)],
                ),
            ],
            |_| {},
        );
        shard.backend("a", BackendProtocol::Http1, &[backend.address]);
        let mut client = shard.connect();
        for (path, location) in [
            ("/plain/x?q=1", "http://a.test:8080/plain/x?q=1"),
            ("/tls/%61", "https://a.test/tls/a"),
            ("/port", "http://a.test:8443/port"),
        ] {
            let answer = client.get(path);
            assert_eq!(status(&answer), 301);
            let line = format!("\r\nlocation: {location}\r\n");
            assert!(answer.contains(&line), "{answer}");
        }
        for (path, first, host) in [
            ("/old/x//y?q=1", "GET /new/x//y?q=1 ", "in.test"),
            ("/old", "GET /new ", "in.test"),
            ("/full/x?q", "GET /one?q ", "a.test"),
        ] {
            assert_eq!(status(&client.get(path)), 200);
            let seen = backend.seen().pop().unwrap();
            assert!(seen.starts_with(first), "{seen}");
            assert!(seen.contains(&format!("\r\nhost: {host}\r\n")), "{seen}");
        }
        client.write(b"POST /headers HTTP/1.1\r\nHost: a\r\nX-A: 1\r\nX-B: 1\r\nX-C: 1\r\nCookie: a=1\r\nCookie:\r\nCookie: b=2\r\nContent-Length: 2\r\n\r\nhi");
        let answer = client.response();
        assert!(answer.contains("x-from: edge"), "{answer}");
        let seen = backend.seen().pop().unwrap();
        for text in ["x-a: set", "x-b: 1", "x-b: 2", "content-length: 2"] {
            assert!(seen.contains(text), "{text} is not in {seen}");
        }
        assert!(seen.contains("\r\ncookie: a=1; b=2; f=1\r\n"), "{seen}");
        assert!(!seen.contains("x-c") && !seen.contains("gzip"), "{seen}");
    })
    .await
    .unwrap();
}
