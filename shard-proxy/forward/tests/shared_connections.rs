//! One stream of an HTTP/2 connection never ends or stalls another.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;
use bytes::Bytes;
use h2::client::{ResponseFuture, SendRequest};
use h2::server::{Builder, SendResponse};
use h2::{RecvStream, SendStream};
use http::{Request, Response};

use crate::support::access::AccessLog;
use crate::support::http2::{Backend, client, fill, frame, read_to_end};
use crate::support::{
    HOUR, MARGIN, Scripted, Shard, WAIT, block_on, rule, status, until, wait_for,
};

/// What a peer can send on one stream of the shard.
const WINDOW: usize = 256 * 1024;
/// Together, their windows are five times that of a connection with the defaults of `h2`.
const PAUSED: usize = 20;
/// Frames of one byte, all within one window.
const FRAMES: usize = 20_000;

const START: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
/// `:method: GET`, `:scheme: http`, `:authority: a`.
const GET: &[u8] = b"\x82\x86\x01\x01a";
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;
const END_STREAM_AND_HEADERS: u8 = 5;

struct Setup {
    shard: Shard,
    backend: Backend,
    /// Bytes of all downloads that the shard has accepted.
    downloaded: Arc<AtomicUsize>,
}

fn setup(settings: Builder) -> Setup {
    let downloaded = Arc::<AtomicUsize>::default();
    let count = Arc::clone(&downloaded);
    let backend = Backend::start(settings, move |request, respond| {
        serve(request, respond, Arc::clone(&count))
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.pool_idle_timeout = HOUR;
    });
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    Setup {
        shard,
        backend,
        downloaded,
    }
}

async fn serve(
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    downloaded: Arc<AtomicUsize>,
) -> Result<(), h2::Error> {
    let (head, body) = request.into_parts();
    let mut response = Response::new(());
    if head.uri.path() == "/huge-head" {
        let value = "X".repeat(1 << 20).parse().unwrap();
        response.headers_mut().insert("x-a", value);
    }
    let mut stream = respond.send_response(response, false)?;
    match head.uri.path() {
        "/download" => fill(stream, downloaded).await,
        "/small-frames" => send_small_frames(&mut stream),
        "/held" => hold(body, downloaded).await,
        "/unread" => std::future::pending().await,
        _ => stream.send_data(read_to_end(body).await?.into(), true),
    }
}

/// Counts the data, and returns no window for it.
async fn hold(mut body: RecvStream, received: Arc<AtomicUsize>) -> Result<(), h2::Error> {
    while let Some(data) = body.data().await {
        received.fetch_add(data?.len(), Ordering::SeqCst);
    }
    Ok(())
}

fn send_small_frames(stream: &mut SendStream<Bytes>) -> Result<(), h2::Error> {
    for number in 0..FRAMES {
        stream.send_data(vec![number as u8].into(), false)?;
        if number % 10 == 0 {
            stream.send_data(Bytes::new(), false)?;
        }
    }
    stream.send_data(Bytes::new(), true)
}

fn content_of_small_frames() -> Vec<u8> {
    (0..FRAMES).map(|number| number as u8).collect()
}

fn post(client: &SendRequest<Bytes>, path: &str) -> (ResponseFuture, SendStream<Bytes>) {
    let request = Request::post(format!("http://a.test{path}")).body(());
    client
        .clone()
        .send_request(request.unwrap(), false)
        .unwrap()
}

async fn body_of(response: ResponseFuture) -> Vec<u8> {
    let body = async { read_to_end(response.await?.into_body()).await };
    tokio::time::timeout(WAIT, body).await.unwrap().unwrap()
}

/// Checks that a request with a body is served.
async fn echo(client: &SendRequest<Bytes>) {
    let (response, mut stream) = post(client, "/echo");
    stream.send_data("hello".into(), true).unwrap();
    assert_eq!(body_of(response).await, b"hello");
}

#[tokio::test]
async fn small_and_empty_frames_of_a_backend_end_no_connection() {
    let Setup { shard, backend, .. } = setup(Builder::new());
    let (other, slow) = (client(&shard, 65_535).await, client(&shard, 16).await);
    let (waiting, mut rest) = post(&other, "/echo");
    let (paused, _open) = post(&slow, "/small-frames");
    let paused = paused.await.unwrap().into_body();
    // These frames follow those of the paused stream.
    let (burst, _open) = post(&other, "/small-frames");
    assert_eq!(body_of(burst).await, content_of_small_frames());
    rest.send_data("late".into(), true).unwrap();
    assert_eq!(body_of(waiting).await, b"late");
    assert_eq!(
        read_to_end(paused).await.unwrap(),
        content_of_small_frames()
    );
    assert_eq!(backend.connections(), 1);
}

#[tokio::test]
async fn small_and_empty_frames_of_a_client_end_no_connection() {
    let mut settings = Builder::new();
    settings
        .initial_window_size(1024)
        .initial_connection_window_size(1 << 30);
    let Setup { shard, .. } = setup(settings);
    let client = client(&shard, 65_535).await;
    let (_unread, mut paused) = post(&client, "/unread");
    send_small_frames(&mut paused).unwrap();
    let (response, mut stream) = post(&client, "/echo");
    send_small_frames(&mut stream).unwrap();
    assert_eq!(body_of(response).await, content_of_small_frames());
    echo(&client).await;
}

#[tokio::test]
async fn paused_downloads_delay_only_themselves() {
    let Setup {
        shard,
        backend,
        downloaded,
    } = setup(Builder::new());
    let slow = client(&shard, 16).await;
    let _paused = Vec::from_iter((0..PAUSED).map(|_| post(&slow, "/download")));
    until(|| downloaded.load(Ordering::SeqCst) >= PAUSED * WINDOW).await;
    echo(&slow).await;
    echo(&client(&shard, 65_535).await).await;
    assert_eq!(backend.connections(), 1);
    // Each holds its window, and the pieces that are on their way to the client.
    assert!(downloaded.load(Ordering::SeqCst) <= PAUSED * (WINDOW + 64 * 1024));
}

#[tokio::test]
async fn uploads_that_a_backend_does_not_read_delay_only_themselves() {
    // By default, one such upload holds the whole window of the backend's connection.
    for connection_window in [65_535, 1 << 30] {
        let mut settings = Builder::new();
        settings.initial_connection_window_size(connection_window);
        let Setup {
            shard,
            downloaded: received,
            ..
        } = setup(settings);
        let (client, uploaded) = (client(&shard, 65_535).await, Arc::<AtomicUsize>::default());
        let mut responses = Vec::new();
        for count in 1..=PAUSED {
            let (response, stream) = post(&client, "/held");
            responses.push(response.await.unwrap());
            tokio::spawn(fill(stream, Arc::clone(&uploaded)));
            until(|| uploaded.load(Ordering::SeqCst) >= count * WINDOW).await;
            // The client counts its data before the shard has it. Until then, the shard cannot know that the window will be gone.
            until(|| received.load(Ordering::SeqCst) >= count * 65_535).await;
        }
        echo(&client).await;
    }
}

#[tokio::test]
async fn cancelled_uploads_take_no_window_from_their_connection() {
    let mut settings = Builder::new();
    settings.initial_window_size(1);
    let Setup { shard, backend, .. } = setup(settings);
    let client = client(&shard, 65_535).await;
    // Together, they are larger than the window of the backend's connection.
    for _ in 0..8 {
        let (response, mut stream) = post(&client, "/unread");
        stream.send_data(vec![0; 16_000].into(), false).unwrap();
        let _head = response.await.unwrap();
        stream.send_reset(h2::Reason::CANCEL);
        until(|| shard.plane.load().requests_in_flight == 0).await;
    }
    echo(&client).await;
    assert_eq!(backend.connections(), 1);
}

#[test]
fn a_connection_whose_endpoint_keeps_the_window_of_a_cancelled_upload_is_closed() {
    let backend = Scripted::new(|_, stream, seen| {
        stream.write_all(&frame(4, 0, 0, b"")).unwrap();
        stream.read_exact(&mut [0; 60_000]).unwrap();
        stream
            .write_all(&frame(RST_STREAM, 0, 1, &[0, 0, 0, 8]))
            .unwrap();
        let _ = stream.read_to_end(&mut Vec::new());
        seen.lock().unwrap().push("closed".into());
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.pool_idle_timeout = HOUR;
    });
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    let head = b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 60000\r\n\r\n";
    let response = shard.ask(&[&head[..], &[0; 60_000]].concat());
    assert_eq!(status(&response), 502, "{response}");
    wait_for(|| (backend.seen() == ["closed"]).then_some(()));
}

#[tokio::test]
async fn an_upload_that_stalls_after_the_whole_response_is_reset() {
    let (ended, mut has_ended) = tokio::sync::mpsc::channel(1);
    let backend = Backend::start(Builder::new(), move |request, mut respond| {
        let ended = ended.clone();
        async move {
            respond.send_response(Response::new(()), true)?;
            let _ = ended.send(read_to_end(request.into_body()).await).await;
            Ok(())
        }
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.client_idle_timeout = MARGIN;
    });
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    let client = client(&shard, 65_535).await;
    let (response, _stalled) = post(&client, "/");
    assert_eq!(body_of(response).await, b"");
    let body = tokio::time::timeout(WAIT, has_ended.recv()).await.unwrap();
    assert!(body.unwrap().unwrap_err().is_reset());
}

#[test]
fn a_refused_request_is_not_reset_together_with_its_response() {
    let shard = Shard::with(vec![rule("/", &[], vec![])], |_| {});
    let mut client = shard.connect();
    let sent = std::time::Instant::now();
    // A request whose body has not ended.
    client.write(&[START, &frame(HEADERS, 4, 1, &[GET, b"\x84"].concat())].concat());
    assert!(receives_frame(&mut client.0, HEADERS, 1));
    assert!(receives_frame(&mut client.0, RST_STREAM, 1));
    // A slow machine only makes this time longer.
    assert!(sent.elapsed().as_secs() >= 1);
}

#[test]
fn an_endpoint_that_sends_no_settings_counts_as_not_connected() {
    let backend = Scripted::expecting("PRI");
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.connect_timeout = std::time::Duration::from_millis(100);
    });
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    assert_eq!(status(&shard.connect().get("/")), 503);
}

#[test]
fn no_request_fails_at_an_endpoint_that_serves_one_for_each_connection() {
    let backend = Scripted::new(|_, stream, _| {
        stream.write_all(&frame(4, 0, 0, b"")).unwrap();
        stream.read_exact(&mut [0; 24]).unwrap();
        if receives_head(stream, 1) {
            let response = frame(HEADERS, END_STREAM_AND_HEADERS, 1, b"\x88");
            let last = frame(GOAWAY, 0, 0, &[0, 0, 0, 1, 0, 0, 0, 0]);
            stream.write_all(&[response, last].concat()).unwrap();
        }
        let _ = stream.read_to_end(&mut Vec::new());
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    let statuses = block_on(async {
        let client = client(&shard, 65_535).await;
        let responses = (0..90).map(|_| {
            let request = Request::get("http://a/").body(()).unwrap();
            client.clone().send_request(request, true).unwrap().0
        });
        let responses = futures::future::try_join_all(responses).await.unwrap();
        Vec::from_iter(responses.iter().map(|one| one.status().as_u16()))
    });
    assert_eq!(statuses, [200; 90]);
}

#[tokio::test]
async fn cancelled_downloads_end_no_connection() {
    let Setup { shard, backend, .. } = setup(Builder::new());
    let other = client(&shard, 65_535).await;
    let (waiting, mut rest) = post(&other, "/echo");
    for _ in 0..4 {
        let client = client(&shard, 65_535).await;
        let downloads = (0..90).map(|_| post(&client, "/download").0);
        futures::future::try_join_all(downloads).await.unwrap();
        until(|| shard.plane.load().requests_in_flight == 1).await;
    }
    rest.send_data("late".into(), true).unwrap();
    assert_eq!(body_of(waiting).await, b"late");
    assert!(backend.connections() <= 4, "the requests share connections");
}

#[tokio::test]
async fn requests_above_the_limit_of_a_backend_get_more_connections_from_the_start() {
    let mut settings = Builder::new();
    settings.max_concurrent_streams(4);
    let Setup { shard, backend, .. } = setup(settings);
    let client = client(&shard, 65_535).await;
    let (responses, _open): (Vec<_>, Vec<_>) = (0..20).map(|_| post(&client, "/unread")).unzip();
    let all = futures::future::try_join_all(responses);
    let _responses = tokio::time::timeout(WAIT, all).await.unwrap().unwrap();
    assert_eq!(backend.connections(), 5);
}

#[test]
fn a_request_with_a_body_that_crosses_goaway_is_sent_again() {
    let backend = Scripted::new(|number, stream, seen| {
        stream.write_all(&frame(4, 0, 0, b"")).unwrap();
        let mut received = Vec::new();
        while !received.ends_with(b"order") {
            let mut byte = [0];
            stream.read_exact(&mut byte).unwrap();
            received.extend(byte);
        }
        seen.lock().unwrap().push("order".into());
        let answer = match number {
            0 => frame(GOAWAY, 0, 0, &[0; 8]),
            _ => frame(HEADERS, END_STREAM_AND_HEADERS, 1, b"\x88"),
        };
        stream.write_all(&answer).unwrap();
        let _ = stream.read_to_end(&mut received);
    });
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
    shard.backend("a", BackendProtocol::H2c, &[backend.address]);
    let response = shard.ask(b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\norder");
    assert_eq!(status(&response), 200, "{response}");
    assert_eq!(backend.seen().len(), 2);
}

fn receives_head(peer: &mut TcpStream, stream: u32) -> bool {
    receives_frame(peer, HEADERS, stream)
}

/// Reads frames up to one of a type on a stream. False after GOAWAY.
fn receives_frame(peer: &mut TcpStream, kind: u8, stream: u32) -> bool {
    let mut head = [0; 9];
    while peer.read_exact(&mut head).is_ok() && head[3] != GOAWAY {
        let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
        peer.read_exact(&mut payload).unwrap();
        if head[3] == kind && head[5..] == stream.to_be_bytes() {
            return true;
        }
    }
    false
}

fn get(stream: u32, path: &[u8]) -> Vec<u8> {
    frame(
        HEADERS,
        END_STREAM_AND_HEADERS,
        stream,
        &[GET, path].concat(),
    )
}

#[test]
fn requests_that_arrive_with_their_resets_have_the_usual_budget() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    let mut bytes = START.to_vec();
    for stream in (1..300).step_by(2) {
        bytes.extend(get(stream, b"\x84"));
        bytes.extend(frame(RST_STREAM, 0, stream, &[0, 0, 0, 8]));
    }
    bytes.extend(get(301, b"\x84"));
    let mut client = shard.connect();
    client.write(&bytes);
    assert!(receives_head(&mut client.0, 301));
}

#[test]
fn a_target_with_quotes_can_be_in_the_table_of_a_client() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    client.write(START);
    let paths: [(&[u8], &str); 4] = [
        (b"\x44\x07/?a=\"1\"", "/?a=%221%22"),
        (b"\x44\x07/?a=\"2\"", "/?a=%222%22"),
        (b"\xbf", "/?a=%221%22"),
        (b"\xbe", "/?a=%222%22"),
    ];
    for (stream, (path, expected)) in (1..).step_by(2).zip(paths) {
        client.write(&get(stream, path));
        assert!(receives_head(&mut client.0, stream));
        let seen = backend.seen().pop().unwrap();
        assert!(seen.starts_with(&format!("GET {expected} ")), "{seen}");
    }
}

#[test]
fn a_burst_of_long_targets_with_quotes_is_forwarded() {
    let backend = Scripted::ok();
    let shard = Shard::of(backend.address);
    // 905 bytes: the length is 127 + 10 + 6 * 128.
    let path = [b"\x04\x7f\x8a\x06/?ab=".as_slice(), &[b'"'; 900]].concat();
    let requests = (1..200).step_by(2).map(|stream| get(stream, &path));
    let mut client = shard.connect();
    client.write(&[START, &Vec::from_iter(requests).concat()].concat());
    wait_for(|| (backend.seen().len() == 100).then_some(()));
}

#[tokio::test]
async fn the_limits_of_a_head_count_cookies_as_http1_does() {
    let Setup { shard, .. } = setup(Builder::new());
    let client = client(&shard, 65_535).await;
    for (cookies, bytes, expected) in [(1000, 30, 200), (1, 65 * 1024, 431)] {
        let mut request = Request::get("http://a.test/");
        for _ in 0..cookies {
            request = request.header("cookie", "a".repeat(bytes));
        }
        let sent = client.clone().send_request(request.body(()).unwrap(), true);
        assert_eq!(sent.unwrap().0.await.unwrap().status(), expected);
    }
    assert_eq!(shard.counter(names::REQUEST_FAILURES, "HTL"), 1);
}

#[test]
fn a_limit_that_ends_a_connection_is_named_and_not_blamed_on_the_backend() {
    let log = AccessLog::keep();
    let Setup { shard, .. } = setup(Builder::new());
    let response = shard.connect().get("/huge-head");
    assert_eq!(status(&response), 502, "{response}");
    log.has("fault=platform flag=UHL");
    log.has("error=too_many_continuations");

    let log = AccessLog::keep();
    let mut client = shard.connect();
    client.write(&[START, &frame(HEADERS, 0, 1, GET)].concat());
    let _ = client
        .0
        .write_all(&frame(CONTINUATION, 0, 1, b"").repeat(100));
    assert!(!receives_head(&mut client.0, 1));
    log.has("error=too_many_continuations flag=http2_limit");
}

#[test]
fn a_burst_of_requests_is_answered_although_the_client_sends_nothing_more() {
    const SETTINGS: u8 = 4;
    let shard = Shard::with(vec![rule("/", &[], vec![])], |_| {});
    // The connection needs one, two and three turns for these.
    for count in [32, 33, 65] {
        let mut client = shard.connect();
        client.write(START);
        assert!(receives_frame(&mut client.0, SETTINGS, 0));
        let streams = (0..count).map(|number| 2 * number + 1);
        let request = |stream| {
            frame(
                HEADERS,
                END_STREAM_AND_HEADERS,
                stream,
                &[GET, b"\x84"].concat(),
            )
        };
        client.write(&Vec::from_iter(streams.flat_map(request)));
        assert!(
            receives_frame(&mut client.0, HEADERS, 2 * count - 1),
            "{count}"
        );
    }
}
