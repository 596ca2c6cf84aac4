//! HTTP/3 for clients. `versions` runs the table of messages over it.

mod ends;
mod frames;
mod handshakes;
mod memory;
mod paths;
mod tenants;

use std::io::{Read, Write};
use std::net::SocketAddr;
use std::time::Duration;

use api_snapshot::config::{ClientField, Http3, ListenerSpec};
use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use api_telemetry::names;
use bytes::Bytes;
use http::{HeaderMap, Response};
use perf_testing::{Link, Shape, with_links};
use quinn::Endpoint;
use shard_proxy_forward::ForwardConfig;

use crate::support::access::AccessLog;
use crate::support::http3::{Client, client_config, endpoint, http3_listener, receive, soon};
use crate::support::tls::Authority;
use crate::support::{
    Scripted, Shard, block_on, http2, read_head, read_message, rule, set_certificate, until,
};

/// A shard whose certificate has the hosts `a.test` and `b.test`.
struct Site {
    shard: Shard,
    servers: Authority,
    backend: Scripted,
}

impl Site {
    fn new() -> Self {
        Self::with(|_| {})
    }

    fn with(configure: impl FnOnce(&mut ForwardConfig)) -> Self {
        let (servers, hosts) = (Authority::new("servers"), ["a.test", "b.test"]);
        let certificate = servers.issue(&hosts).fact(&hosts);
        let shard = Shard::serving(vec![], vec![], configure, |plane| {
            plane.set_stored_secret([7; 32]);
            set_certificate(plane, "server", &certificate);
        });
        let backend = backend();
        shard.backend("a", Http1, &[backend.address]);
        let site = Self {
            shard,
            servers,
            backend,
        };
        site.serve(vec![("web", http3_listener(None, &[]))]);
        site
    }

    /// Only the listener `web` has a route.
    fn serve(&self, listeners: Vec<(&str, ListenerSpec)>) {
        self.shard
            .serve(listeners, vec![rule("/", &[("a", 1)], vec![])]);
    }

    fn endpoint(&self) -> Endpoint {
        endpoint(client_config(&self.servers, None))
    }

    async fn connect(&self) -> Client {
        self.connect_from(&self.endpoint()).await
    }

    /// Connects a client that takes only 1,000 bytes of a stream until it reads them.
    async fn connect_with_small_window(&self) -> Client {
        let mut config = client_config(&self.servers, None);
        let mut transport = quinn::TransportConfig::default();
        transport.stream_receive_window(1000_u32.into());
        config.transport_config(transport.into());
        self.connect_from(&endpoint(config)).await
    }

    async fn connect_from(&self, endpoint: &Endpoint) -> Client {
        Client::connect(endpoint, self.shard.address, "a.test")
            .await
            .unwrap()
    }

    /// The head of a response over TCP, in lower case.
    fn head_over_tcp(&self, host: &'static str) -> String {
        let config = rustls::ClientConfig::builder().with_root_certificates(self.servers.roots());
        let tls = rustls::ClientConnection::new(
            config.with_no_client_auth().into(),
            host.try_into().unwrap(),
        );
        let mut stream = rustls::StreamOwned::new(tls.unwrap(), self.shard.connect().0);
        write!(stream, "GET /2 HTTP/1.1\r\nHost: {host}\r\n\r\n").unwrap();
        read_head(&mut stream).unwrap().to_lowercase()
    }

    fn events(&self, name: &str) -> u64 {
        self.shard.counter(names::QUIC_EVENTS, name)
    }
}

fn content(bytes: usize) -> Vec<u8> {
    Vec::from_iter((0..bytes).map(|at| b'a' + (at % 23) as u8))
}

/// `/NUMBER` gets that many bytes, and `/echo` its own request. `/hold` gets no answer; `closed` is stored at its end.
/// `/NUMBER/broken` announces one byte more than it sends.
fn backend() -> Scripted {
    Scripted::new(|_, stream, seen| {
        while let Some(request) = read_message(stream) {
            let path = request.split([' ', '/']).nth(2).unwrap().to_owned();
            seen.lock().unwrap().push(request.clone());
            if path == "hold" {
                let _ = stream.read(&mut [0]);
                return seen.lock().unwrap().push("closed".into());
            }
            let is_broken = request.contains("/broken ");
            let body = path.parse().map_or(request.into_bytes(), content);
            let length = body.len() + usize::from(is_broken);
            let _ = write!(
                stream,
                "HTTP/1.1 200 OK\r\nalt-svc: h2=\":1\"\r\ncontent-length: {length}\r\n\r\n"
            );
            let _ = stream.write_all(&body);
            if is_broken {
                return;
            }
        }
    })
}

/// An HTTP/2 backend that answers with the body and the trailers of the request.
fn mirror_of_bodies() -> http2::Backend {
    http2::Backend::start(
        h2::server::Builder::new(),
        |request, mut respond| async move {
            let (mut body, mut all) = (request.into_body(), Vec::new());
            while let Some(data) = body.data().await.transpose()? {
                body.flow_control().release_capacity(data.len())?;
                all.extend_from_slice(&data);
            }
            let trailers = body.trailers().await?.unwrap_or_default();
            let mut stream = respond.send_response(Response::new(()), false)?;
            stream.send_data(all.into(), false)?;
            stream.send_trailers(trailers)
        },
    )
}

async fn echo(client: &Client, body: &[u8], trailers: HeaderMap) -> (Vec<u8>, HeaderMap) {
    let mut stream = client.begin("POST", "/").await.unwrap();
    for piece in body.chunks(100_000) {
        soon(stream.send_data(Bytes::copy_from_slice(piece)))
            .await
            .unwrap();
    }
    stream.send_trailers(trailers).await.unwrap();
    stream.finish().await.unwrap();
    let (response, trailers) = receive(&mut stream).await.unwrap();
    (response.into_body(), trailers)
}

#[test]
fn a_request_has_its_client_and_its_protocol() {
    let (log, site) = (
        AccessLog::keep(),
        Site::with(|config| config.access_log = true),
    );
    block_on(async {
        let response = site.connect().await.get("/echo?a=1").await.unwrap();
        let request = String::from_utf8_lossy(response.body());
        for part in [
            "GET /echo?a=1 HTTP/1.1\r\n",
            "host: a.test\r\n",
            "x-forwarded-for: 127.",
            "x-forwarded-proto: https\r\n",
        ] {
            assert!(request.contains(part), "{part} in {request}");
        }
    });
    log.has("HTTP/3");
    assert_eq!((site.events("connected"), site.events("retry")), (1, 0));
}

#[test]
fn more_requests_than_the_limit_of_streams_share_a_connection() {
    let site = Site::with(|config| (config.h2_streams_max, config.workers) = (8, 2));
    block_on(async {
        let client = site.connect().await;
        let downloads = (0..100).map(async |number| {
            let bytes = number * number * 20;
            assert!(
                *client.get(&format!("/{bytes}")).await.unwrap().body() == content(bytes),
                "{bytes}"
            );
        });
        futures::future::join_all(downloads).await;
    });
}

#[test]
fn a_large_body_and_its_trailers_pass_in_both_directions() {
    let (site, backend) = (Site::new(), mirror_of_bodies());
    site.shard.backend("a", H2c, &[backend.address]);
    let (body, trailers) = (
        content(3 << 20),
        HeaderMap::from_iter([("x-sum".try_into().unwrap(), 7.into())]),
    );
    let echoed = block_on(async { echo(&site.connect().await, &body, trailers.clone()).await });
    assert!(echoed == (body, trailers));
}

#[test]
fn responses_over_tcp_and_quic_name_the_port_instead_of_that_of_the_backend() {
    let site = Site::new();
    let head = site.head_over_tcp("a.test");
    assert!(
        head.contains("alt-svc: h3=\":8080\"; ma=600\r\n") && !head.contains("h2="),
        "{head}"
    );
    let response = block_on(async { site.connect().await.get("/2").await.unwrap() });
    assert_eq!(response.headers()["alt-svc"], "h3=\":8080\"; ma=600");
}

#[test]
fn a_new_port_serves_before_it_is_advertised() {
    let (site, mut listener) = (Site::new(), http3_listener(None, &[]));
    site.serve(vec![]);
    listener.client_settings[0].field = ClientField::Http3(Http3 {
        advertised_port: None,
        delay_secs: 3600,
    });
    site.serve(vec![("web", listener)]);
    assert!(!site.head_over_tcp("a.test").contains("h3="));
    assert_eq!(
        block_on(async { site.connect().await.get("/2").await.unwrap() }).status(),
        200
    );
}

#[test]
fn a_cancelled_request_ends_its_connection_to_the_backend() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        let mut stream = client.begin("GET", "/hold").await.unwrap();
        stream.finish().await.unwrap();
        until(|| site.backend.seen().len() == 1).await;
        stream.stop_sending(h3::error::Code::H3_REQUEST_CANCELLED);
        until(|| site.backend.seen().contains(&"closed".into())).await;
        assert_eq!(client.get("/2").await.unwrap().status(), 200);
    });
    assert_eq!(site.shard.counter(names::REQUEST_FAILURES, "DC"), 1);
}

#[test]
fn a_stream_that_is_not_read_ends_and_delays_no_other() {
    let site = Site::with(|config| config.client_idle_timeout = Duration::from_secs(1));
    block_on(async {
        let client = site.connect_with_small_window().await;
        let mut unread = client.begin("GET", "/3000").await.unwrap();
        unread.finish().await.unwrap();
        assert_eq!(*client.get("/900").await.unwrap().body(), content(900));
        until(|| site.shard.counter(names::REQUEST_FAILURES, "SI") == 1).await;
    });
}

#[test]
fn bodies_are_whole_over_a_link_with_delay_and_loss_also_at_the_end_of_the_shard() {
    with_links(|| {
        let link = Link::new(Shape {
            round_trip: Duration::from_millis(80),
            rate: 20,
            loss: 10,
        })
        .unwrap();
        let site = Site::with(|config| config.target_address = link.server().into());
        let (address, backend): (SocketAddr, _) =
            (link.to(site.shard.address.port()), mirror_of_bodies());
        site.shard.backend("a", H2c, &[backend.address]);
        block_on(async {
            let client = Client::connect(&site.endpoint(), address, "a.test")
                .await
                .unwrap();
            let bodies = [1_000, 50_000, 300_000].map(async |bytes| {
                assert!(
                    echo(&client, &content(bytes), HeaderMap::new()).await.0 == content(bytes),
                    "{bytes}"
                );
            });
            let stopping = async {
                until(|| site.shard.plane.load().connections == 1).await;
                assert!(site.shard.plane.drain(crate::support::HOUR).await);
                // The network of a pod ends with its process.
                link.set_cut(true);
            };
            tokio::join!(futures::future::join_all(bodies), stopping);
        });
        assert_eq!(
            site.shard
                .counter(names::CONNECTION_FAILURES, "undelivered"),
            0
        );
    });
}

#[test]
fn a_client_learns_of_a_close_although_its_download_fills_the_link() {
    with_links(|| {
        let link = Link::new(Shape {
            round_trip: Duration::from_millis(80),
            rate: 1,
            loss: 0,
        })
        .unwrap();
        let site = Site::with(|config| {
            config.target_address = link.server().into();
            config.removed_grace = Duration::ZERO;
        });
        block_on(async {
            let address = link.to(site.shard.address.port());
            let client = Client::connect(&site.endpoint(), address, "a.test")
                .await
                .unwrap();
            let mut download = client.begin("GET", "/4000000").await.unwrap();
            download.finish().await.unwrap();
            soon(download.recv_response()).await.unwrap();
            soon(download.recv_data()).await.unwrap();
            site.shard.plane.remove(&site.shard.gateway).await;
            let end = soon(client.quic.closed()).await;
            assert!(
                matches!(end, quinn::ConnectionError::ApplicationClosed(_)),
                "{end:?}"
            );
        });
    });
}

#[test]
fn streams_that_share_a_slow_link_do_not_count_as_stalled() {
    with_links(|| {
        let link = Link::new(Shape {
            round_trip: Duration::from_millis(20),
            rate: 1,
            loss: 0,
        })
        .unwrap();
        let site = Site::with(|config| {
            config.target_address = link.server().into();
            config.client_idle_timeout = crate::support::MARGIN;
        });
        block_on(async {
            let address = link.to(site.shard.address.port());
            let client = Client::connect(&site.endpoint(), address, "a.test")
                .await
                .unwrap();
            // Together they need 13 s.
            let downloads = std::iter::repeat_n(20_000, 80).map(async |bytes| {
                assert!(*client.get(&format!("/{bytes}")).await.unwrap().body() == content(bytes));
            });
            futures::future::join_all(downloads).await;
        });
    });
}
