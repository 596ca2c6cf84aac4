//! Connections over a link with delay, a rate, loss or a black hole.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use api_snapshot::config::{GatewayEntry, GatewayEntryKey, ListenerProtocol};
use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use api_telemetry::names;
use bytes::Bytes;
use h2::client::SendRequest;
use http::{Request, Response};
use perf_testing::{Link, Shape, with_links};
use shard_proxy_forward::ForwardConfig;

use crate::support::access::AccessLog;
use crate::support::http2::{self, read_to_end};
use crate::support::streams::{stream_listener, stream_rule};
use crate::support::{
    Client, HOUR, Scripted, Shard, WAIT, block_on, entries, read_head, rule, status, until,
    wait_for,
};

const DISTANT: Shape = Shape {
    round_trip: Duration::from_millis(80),
    rate: 20,
    loss: 0,
};

/// A shard at the far end of a link.
struct Distant {
    shard: Shard,
    link: Link,
}

impl Distant {
    fn new(shape: Shape, backend: SocketAddr, configure: impl FnOnce(&mut ForwardConfig)) -> Self {
        let link = Link::new(shape).unwrap();
        let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
            config.target_address = link.server().into();
            configure(config);
        });
        shard.backend("a", Http1, &[backend]);
        drop(shard.connect());
        Self { shard, link }
    }

    fn with_tunnel(backend: SocketAddr, configure: impl FnOnce(&mut ForwardConfig)) -> Self {
        let distant = Self::new(DISTANT, backend, configure);
        distant.shard.serve_entries(tunnel_entries());
        distant.shard.backend("tcp", Http1, &[backend]);
        distant
    }

    fn connect(&self) -> TcpStream {
        let stream = wait_for(|| TcpStream::connect(self.link.to(self.shard.address.port())).ok());
        stream.set_read_timeout(Some(WAIT)).unwrap();
        stream
    }

    /// It returns its window while it reads, as Go and gRPC do.
    async fn http2(&self) -> SendRequest<Bytes> {
        http2::client_on(self.connect(), 256 * 1024).await
    }

    /// Drains after the first request has arrived. Then the network of the shard ends, as that of a pod does.
    fn stop(self: &Arc<Self>, backend: &Scripted) -> std::thread::JoinHandle<bool> {
        let (distant, connections) = (Arc::clone(self), Arc::clone(&backend.connections));
        std::thread::spawn(move || {
            wait_for(|| (connections.load(SeqCst) > 0).then_some(()));
            let is_clean = block_on(distant.shard.plane.drain(WAIT));
            distant.link.set_cut(true);
            is_clean
        })
    }
}

fn tunnel_entries() -> Vec<(GatewayEntryKey, GatewayEntry)> {
    let mut entries = entries(
        vec![("tcp", stream_listener(ListenerProtocol::Tcp, None))],
        vec![],
    );
    entries.push(stream_rule("tcp"));
    entries
}

fn content(bytes: usize) -> Vec<u8> {
    Vec::from_iter((0..bytes).map(|at| (at % 251) as u8))
}

/// Answers `GET /BYTES`.
fn files() -> Scripted {
    Scripted::new(|_, stream, _| {
        while let Some(head) = read_head(stream) {
            let bytes = head.split([' ', '/']).nth(2).unwrap().parse().unwrap();
            let _ = write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {bytes}\r\n\r\n");
            let _ = stream.write_all(&content(bytes));
        }
    })
}

async fn download(client: &mut SendRequest<Bytes>, bytes: usize) -> Result<Vec<u8>, h2::Error> {
    let request = Request::get(format!("http://a/{bytes}")).body(()).unwrap();
    let response = client.clone().ready().await?.send_request(request, true)?.0;
    let body = async { read_to_end(response.await?.into_body()).await };
    tokio::time::timeout(WAIT, body).await.unwrap()
}

#[test]
fn the_last_response_at_the_age_limit_is_whole() {
    with_links(|| {
        let lossy = Shape {
            loss: 10,
            ..DISTANT
        };
        let distant = Distant::new(lossy, files().address, |config| {
            config.connection_age_max = Duration::ZERO;
        });
        let downloads = [1_000, 50_000, 300_000, 600_000].map(async |bytes| {
            assert!(
                download(&mut distant.http2().await, bytes).await.unwrap() == content(bytes),
                "{bytes}"
            );
        });
        block_on(futures::future::join_all(downloads));
        assert_eq!(
            distant
                .shard
                .counter(names::CONNECTION_FAILURES, "undelivered"),
            0
        );
    });
}

#[test]
fn a_drain_waits_until_an_http2_client_has_its_response() {
    with_links(|| {
        let backend = files();
        let distant = Arc::new(Distant::new(DISTANT, backend.address, |_| {}));
        let drain = distant.stop(&backend);
        let body = block_on(async { download(&mut distant.http2().await, 1_000_000).await });
        assert!(body.unwrap() == content(1_000_000));
        assert!(drain.join().unwrap());
    });
}

#[test]
fn a_drain_waits_until_an_http1_client_has_its_response() {
    with_links(|| {
        for connection in ["close", "keep-alive"] {
            let backend = files();
            let distant = Arc::new(Distant::new(
                Shape { rate: 1, ..DISTANT },
                backend.address,
                |_| {},
            ));
            let (drain, mut client) = (distant.stop(&backend), distant.connect());
            write!(
                client,
                "GET /400000 HTTP/1.1\r\nhost: a\r\nconnection: {connection}\r\n\r\n"
            )
            .unwrap();
            read_head(&mut client).unwrap();
            let mut body = vec![0; 400_000];
            client.read_exact(&mut body).unwrap();
            assert!(body == content(400_000) && drain.join().unwrap());
        }
    });
}

#[test]
fn a_drain_waits_until_the_client_of_a_tunnel_has_the_last_bytes() {
    with_links(|| {
        let backend = Scripted::new(|_, stream, _| drop(stream.write_all(&content(500_000))));
        let distant = Arc::new(Distant::with_tunnel(backend.address, |_| {}));
        let (drain, mut client) = (distant.stop(&backend), distant.connect());
        client.shutdown(std::net::Shutdown::Write).unwrap();
        let mut received = Vec::new();
        client.read_to_end(&mut received).unwrap();
        assert!(received == content(500_000) && drain.join().unwrap());
    });
}

#[test]
fn the_last_words_of_an_endpoint_arrive_before_its_reset() {
    with_links(|| {
        let backend = Scripted::new(|_, stream, _| {
            stream.write_all(&content(60_000)).unwrap();
            // With unread bytes, the close is a reset.
            stream.peek(&mut [0]).unwrap();
        });
        let distant = Distant::with_tunnel(backend.address, |_| {});
        let (mut stream, mut received) = (distant.connect(), Vec::new());
        stream.write_all(b"x").unwrap();
        let error = stream.read_to_end(&mut received).unwrap_err();
        assert_eq!(
            (error.kind(), received.len()),
            (ErrorKind::ConnectionReset, 60_000)
        );
    });
}

#[test]
fn an_early_answer_reaches_a_client_that_first_sends_its_whole_body() {
    with_links(|| {
        let backend = Scripted::new(|_, stream, _| {
            read_head(stream);
            let _ = stream
                .write_all(b"HTTP/1.1 413 X\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        });
        let distant = Distant::new(Shape { rate: 8, ..DISTANT }, backend.address, |_| {});
        let mut client = Client(distant.connect());
        socket2::SockRef::from(&client.0)
            .set_send_buffer_size(128 * 1024)
            .unwrap();
        client.write(b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 7000000\r\n\r\n");
        client.write(&vec![0; 7_000_000]);
        assert_eq!(status(&client.response()), 413);
    });
}

#[test]
fn bytes_that_the_end_of_a_drain_loses_are_in_the_log_and_count_as_a_fault_of_the_platform() {
    with_links(|| {
        let (log, backend) = (AccessLog::keep(), files());
        let distant = Distant::new(Shape { rate: 1, ..DISTANT }, backend.address, |_| {});
        // The socket accepts all of the first response, and a part of the second.
        let _clients = [100_000, 50_000_000].map(|bytes| {
            let mut client = distant.connect();
            write!(
                client,
                "GET /{bytes} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n"
            )
            .unwrap();
            read_head(&mut client).unwrap();
            distant.link.set_cut(bytes > 100_000);
            client
        });
        assert!(!block_on(
            distant.shard.plane.drain(Duration::from_millis(200))
        ));
        log.has("flag=undelivered");
        log.has("fault=platform flag=CO");
    });
}

#[test]
fn the_last_http2_response_that_the_end_of_a_drain_loses_is_in_the_log() {
    with_links(|| {
        let (log, backend) = (AccessLog::keep(), files());
        let distant = Distant::new(Shape { rate: 1, ..DISTANT }, backend.address, |_| {});
        block_on(async {
            let request = Request::get("http://a/50000").body(()).unwrap();
            let mut client = distant.http2().await;
            let response = client.send_request(request, true).unwrap().0.await;
            distant.link.set_cut(true);
            until(|| distant.shard.plane.load().requests_in_flight == 0).await;
            assert!(!distant.shard.plane.drain(Duration::from_millis(200)).await);
            drop(response);
        });
        log.has("flag=undelivered");
    });
}

#[test]
fn a_tunnel_ends_when_its_client_disappears() {
    with_links(|| {
        let talking = Scripted::new(|_, stream, _| {
            while stream.write_all(b"x").is_ok() {
                std::thread::sleep(Duration::from_millis(100));
            }
        });
        let silent =
            Scripted::new(|_, stream, _| drop(stream.write_all(b"x").and(stream.read(&mut [0]))));
        let tunnels = [talking, silent].map(|backend| {
            let distant = Distant::with_tunnel(backend.address, |config| {
                config.tunnel_peer_timeout = Duration::from_secs(12);
            });
            let mut client = distant.connect();
            client.read_exact(&mut [0]).unwrap();
            // The acknowledgement must have passed.
            std::thread::sleep(Duration::from_millis(500));
            distant.link.set_cut(true);
            (distant, client)
        });
        for (distant, _client) in tunnels {
            wait_for(|| (distant.shard.plane.load().connections == 0).then_some(()));
            assert_eq!(
                distant
                    .shard
                    .counter(names::CONNECTION_FAILURES, "tunnel_broken"),
                1
            );
        }
    });
}

#[test]
fn a_client_that_disappears_during_a_download_is_dropped_and_one_that_reads_slowly_is_not() {
    with_links(|| {
        let backend = files();
        let configure = |config: &mut ForwardConfig| {
            (config.head_timeout, config.ping_timeout) =
                (Duration::from_secs(1), Duration::from_secs(1));
            config.keep_alive_timeout = Some(HOUR);
        };
        let [slow, gone] = [0; 2].map(|_| Distant::new(DISTANT, backend.address, configure));
        // With these windows, a client has nothing to send.
        let request = [
            &b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..],
            &http2::frame(4, 0, 0, b"\0\x04\x7f\0\0\0"),
            &http2::frame(8, 0, 0, b"\x7f\0\0\0"),
            &http2::frame(1, 5, 1, b"\x82\x86\x04\x08/3000000\x01\x01a"),
        ];
        let [mut reader, _other] = [&slow, &gone].map(|distant| {
            let mut client = distant.connect();
            client.write_all(&request.concat()).unwrap();
            client.read_exact(&mut vec![0; 100_000]).unwrap();
            client
        });
        gone.link.set_cut(true);
        wait_for(|| {
            (gone
                .shard
                .counter(names::CONNECTION_FAILURES, "ping_timeout")
                == 1)
                .then_some(())
        });
        std::thread::sleep(Duration::from_secs(2));
        reader.read_exact(&mut vec![0; 2_900_000]).unwrap();
        assert_eq!(
            slow.shard
                .counter(names::CONNECTION_FAILURES, "ping_timeout"),
            0
        );
    });
}

/// An HTTP/2 endpoint at the far end of a link. `/hang` sends only its head.
fn distant_endpoint(
    shape: Shape,
    configure: impl FnOnce(&mut ForwardConfig),
) -> (Shard, Link, http2::Backend) {
    let link = Link::new(shape).unwrap();
    let listener = TcpListener::bind((link.server(), 0)).unwrap();
    let backend = http2::Backend::on(
        listener,
        h2::server::Builder::new(),
        async |request, mut respond| {
            let hangs = request.uri().path() == "/hang";
            read_to_end(request.into_body()).await?;
            let _body = respond.send_response(Response::new(()), !hangs)?;
            std::future::pending().await
        },
    );
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], configure);
    shard.backend("a", H2c, &[link.to(backend.address.port())]);
    (shard, link, backend)
}

#[test]
fn a_stream_ends_when_its_endpoint_disappears_also_on_a_busy_connection() {
    with_links(|| {
        let waiting = [false, true].map(|is_busy| {
            let (shard, link, _) = distant_endpoint(DISTANT, |config| {
                config.endpoint_peer_timeout = Duration::from_secs(7);
                config.upstream_idle_timeout = HOUR;
            });
            let (mut stream, mut other) = (shard.connect(), shard.connect());
            stream.write(b"GET /hang HTTP/1.1\r\nhost: a\r\n\r\n");
            read_head(&mut stream.0).unwrap();
            std::thread::sleep(Duration::from_millis(500));
            link.set_cut(true);
            if is_busy {
                other.write(b"POST / HTTP/1.1\r\nhost: a\r\n\r\n");
            }
            (shard, stream, other)
        });
        for (shard, mut stream, _other) in waiting {
            assert!(stream.is_closed());
            wait_for(|| (shard.counter(names::REQUEST_FAILURES, "UR") == 1).then_some(()));
        }
    });
}

#[test]
fn requests_with_short_deadlines_get_a_connection_over_a_slow_link() {
    with_links(|| {
        let far = Shape {
            round_trip: Duration::from_millis(400),
            ..DISTANT
        };
        // The handshakes of TCP and HTTP/2 need two round trips, and the request a third.
        let (shard, _, backend) = distant_endpoint(far, |config| {
            config.upstream_idle_timeout = Duration::from_millis(700);
        });
        wait_for(|| (status(&shard.connect().get("/")) == 200).then_some(()));
        assert!(backend.connections() >= 1);
    });
}

#[test]
fn the_window_of_a_distant_upload_grows() {
    with_links(|| {
        let sink = Scripted::new(|_, stream, _| drop(std::io::copy(stream, &mut std::io::sink())));
        // A long round trip, so that the window is the limit also on a busy machine.
        let far = Shape {
            round_trip: Duration::from_millis(400),
            rate: 100,
            loss: 0,
        };
        let distant = Distant::new(far, sink.address, |_| {});
        block_on(async {
            let request = Request::post("http://a/").body(()).unwrap();
            let mut client = distant.http2().await.ready().await.unwrap();
            let (_response, mut body) = client.send_request(request, false).unwrap();
            let sent = Arc::new(AtomicUsize::new(0));
            let largest = Arc::clone(&sent);
            tokio::spawn(async move {
                loop {
                    body.reserve_capacity(1 << 24);
                    let granted = std::future::poll_fn(|cx| body.poll_capacity(cx))
                        .await
                        .unwrap()
                        .unwrap();
                    largest.fetch_max(granted, SeqCst);
                    body.send_data(vec![0; granted].into(), false).unwrap();
                }
            });
            until(|| sent.load(SeqCst) > 256 * 1024).await;
        });
    });
}

#[test]
fn a_client_gets_all_that_an_endpoint_has_sent_before_it_broke_off() {
    with_links(|| {
        let backend = Scripted::new(|_, stream, _| {
            read_head(stream);
            let head = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nffffff\r\n";
            let _ = stream.write_all(&[head, &[b'#'; 400_000][..]].concat());
        });
        let distant = Distant::new(DISTANT, backend.address, |_| {});
        let (mut client, mut received) = (distant.connect(), Vec::new());
        client
            .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
            .unwrap();
        client.read_to_end(&mut received).unwrap();
        assert!(!received.ends_with(b"0\r\n\r\n"));
        let by_http2 = block_on(async {
            let mut client = http2::client_on(distant.connect(), 15_000).await;
            let request = Request::get("http://a/").body(()).unwrap();
            let mut body = client
                .send_request(request, true)
                .unwrap()
                .0
                .await
                .unwrap()
                .into_body();
            let mut bytes = 0;
            while let Ok(data) = body.data().await.expect("a reset") {
                bytes += data.len();
                let _ = body.flow_control().release_capacity(data.len());
            }
            bytes
        });
        received.retain(|byte| *byte == b'#');
        assert_eq!([received.len(), by_http2], [400_000; 2]);
    });
}

/// The link is cut right before the backend sends a small response.
fn losing_responses(configure: impl FnOnce(&mut ForwardConfig)) -> (Distant, Scripted) {
    let distant = Distant::new(DISTANT, files().address, configure);
    let link = distant.link.clone();
    let backend = Scripted::new(move |_, stream, _| {
        read_head(stream);
        link.set_cut(true);
        let _ = stream.write_all(b"HTTP/1.1 204 X\r\n\r\n");
    });
    distant.shard.backend("a", Http1, &[backend.address]);
    (distant, backend)
}

fn undelivered(distant: &Distant) -> u64 {
    distant
        .shard
        .counter(names::CONNECTION_FAILURES, "undelivered")
}

#[test]
fn the_loss_of_a_small_response_is_reported_and_that_of_a_goaway_is_not() {
    with_links(|| {
        let (lost, backend) = losing_responses(|_| {});
        let idle = Distant::new(DISTANT, files().address, |_| {});
        block_on(async {
            let (mut waiting, mut served) = (lost.http2().await, idle.http2().await);
            let _response = waiting
                .send_request(Request::get("http://a/").body(()).unwrap(), true)
                .unwrap();
            download(&mut served, 10).await.unwrap();
            until(|| backend.connections() == 1 && lost.shard.plane.load().requests_in_flight == 0)
                .await;
            // The acknowledgement must have passed.
            tokio::time::sleep(Duration::from_secs(1)).await;
            idle.link.set_cut(true);
            // After 5 s, the shard stops waiting for the answer to its GOAWAY, and closes its side.
            tokio::join!(
                lost.shard.plane.drain(Duration::from_millis(200)),
                idle.shard.plane.drain(Duration::from_secs(6))
            );
            until(|| undelivered(&lost) == 1 && idle.shard.plane.load().connections == 0).await;
            assert_eq!(undelivered(&idle), 0);
        });
    });
}

#[test]
fn the_wait_for_an_acknowledgement_ends_at_the_idle_limit() {
    with_links(|| {
        let (distant, _backend) = losing_responses(|config| {
            (config.client_idle_timeout, config.connection_age_max) =
                (Duration::from_secs(1), Duration::ZERO);
        });
        let mut client = distant.connect();
        client
            .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
            .unwrap();
        wait_for(|| (undelivered(&distant) == 1).then_some(()));
    });
}

#[test]
fn a_tunnel_ends_when_its_endpoint_disappears_behind_a_closed_window() {
    with_links(|| {
        let link = Link::new(DISTANT).unwrap();
        let deaf = TcpListener::bind((link.server(), 0)).unwrap();
        let shard = Shard::with(vec![], |config| {
            config.tunnel_peer_timeout = Duration::from_secs(12);
        });
        shard.serve_entries(tunnel_entries());
        shard.backend("tcp", Http1, &[link.to(deaf.local_addr().unwrap().port())]);
        let mut client = shard.connect().0;
        std::thread::spawn(move || std::io::copy(&mut std::io::repeat(0), &mut client));
        // Without a limit, the second probe after this pause would come a minute later. An older kernel has no such limit.
        let has_limit = std::fs::exists("/proc/sys/net/ipv4/tcp_rto_max_ms").unwrap();
        std::thread::sleep(Duration::from_secs(if has_limit { 20 } else { 2 }));
        assert_eq!(shard.plane.load().connections, 1);
        link.set_cut(true);
        wait_for(|| {
            (shard.counter(names::CONNECTION_FAILURES, "tunnel_broken") == 1).then_some(())
        });
    });
}

#[test]
fn a_drain_serves_the_request_that_follows_a_slow_response() {
    with_links(|| {
        let backend = files();
        let distant = Arc::new(Distant::new(DISTANT, backend.address, |_| {}));
        let mut client = Client(distant.connect());
        let link = distant.link.clone();
        let delayed = Scripted::new(move |_, stream, _| {
            while let Some(head) = read_head(stream) {
                link.set_cut(head.contains("/slow"));
                let _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
            }
        });
        distant.shard.backend("a", Http1, &[delayed.address]);
        client.write(b"GET /slow HTTP/1.1\r\nhost: a\r\n\r\n");
        wait_for(|| {
            (delayed.connections() == 1 && distant.shard.plane.load().requests_in_flight == 0)
                .then_some(())
        });
        let drain = distant.stop(&delayed);
        // Idle connections close after 2 s.
        std::thread::sleep(Duration::from_millis(2500));
        distant.link.set_cut(false);
        assert_eq!(status(&client.response()), 200);
        assert!(client.get("/").contains("connection: close"));
        assert!(drain.join().unwrap());
    });
}
