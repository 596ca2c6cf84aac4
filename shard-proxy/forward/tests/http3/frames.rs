//! Streams that a library would not send.

use std::time::Duration;

use quinn::{ConnectionError, ReadError, ReadToEndError, RecvStream, SendStream};

use super::Site;
use crate::support::http3::{Client, soon};
use crate::support::{block_on, until};

pub(super) const GET: u8 = 0xd1;
const POST: u8 = 0xd4;

/// A HEADERS frame for `https://a.test/echo`, with further encoded fields.
pub(super) fn head(method: u8, fields: &[u8]) -> Vec<u8> {
    let section = [
        &[0, 0, method],
        &b"\xd7\x50\x06a.test\x51\x05/echo"[..],
        fields,
    ]
    .concat();
    [&[1, section.len() as u8], &*section].concat()
}

pub(super) async fn open(client: &Client, bytes: &[u8]) -> (SendStream, RecvStream) {
    let (mut sending, receiving) = client.quic.open_bi().await.unwrap();
    sending.write_all(bytes).await.unwrap();
    (sending, receiving)
}

/// The frames of the response as text, or the code of its reset.
pub(super) async fn response(mut stream: RecvStream) -> Result<String, u64> {
    match soon(stream.read_to_end(usize::MAX)).await {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Err(ReadToEndError::Read(ReadError::Reset(code))) => Err(code.into_inner()),
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn a_get_whose_end_comes_later_is_not_chunked() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        let (mut sending, receiving) = open(&client, &head(GET, b"")).await;
        // The shard has read the head when it answers a later stream.
        client.get("/2").await.unwrap();
        sending.finish().unwrap();
        let request = response(receiving).await.unwrap();
        assert!(
            request.contains("GET /echo") && !request.contains("chunked"),
            "{request}"
        );
    });
}

#[test]
fn a_malformed_request_ends_only_its_stream_and_no_backend_gets_it_whole() {
    let site = Site::new();
    let length = |digit: &[u8]| head(POST, &[b"\x54\x01", digit].concat());
    let streams = [
        [length(b"3"), b"\x00\x04abcd".into()].concat(),
        [length(b"5"), b"\x00\x04abcd".into()].concat(),
        length(b"5"),
        head(GET, b"\x27\x0atransfer-encoding\x07chunked"),
        head(GET, b"\x21a\x03b\r\n"),
    ];
    block_on(async {
        let client = site.connect().await;
        for bytes in streams {
            let (mut sending, receiving) = open(&client, &bytes).await;
            sending.finish().unwrap();
            assert_eq!(response(receiving).await, Err(0x10e), "{bytes:?}");
        }
        let (mut sending, receiving) = open(&client, &head(GET, b"\x24host\x06b.test")).await;
        sending.finish().unwrap();
        assert!(response(receiving).await.unwrap().contains("400"));
        assert_eq!(client.get("/2").await.unwrap().status(), 200);
    });
    assert!(
        site.backend
            .seen()
            .iter()
            .all(|request| !request.contains("abc"))
    );
}

/// curl loses a response that arrives together with STOP_SENDING.
#[test]
fn after_an_early_response_the_client_has_time_to_end_its_request() {
    let site = Site::new();
    block_on(async {
        let (client, start) = (site.connect().await, std::time::Instant::now());
        let (sending, receiving) = open(&client, &head(POST, b"\x24host\x06b.test")).await;
        assert!(response(receiving).await.unwrap().contains("400"));
        assert_eq!(soon(sending.stopped()).await, Ok(Some(0x100_u32.into())));
        assert!(start.elapsed() >= Duration::from_secs(1));
    });
}

#[test]
fn a_huge_head_gets_431_before_it_is_sent() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        let (_sending, receiving) = open(&client, b"\x01\xbf\xff\xff\xff").await;
        assert!(response(receiving).await.unwrap().contains("431"));
    });
}

#[test]
fn a_head_has_a_time_limit() {
    let site = Site::with(|config| {
        config.keep_alive_timeout = Some(crate::support::HOUR);
        config.head_timeout = Duration::from_millis(100);
    });
    block_on(async {
        let client = site.connect().await;
        for bytes in [&head(GET, b"")[..5], &head(GET, b"")] {
            let (_sending, receiving) = open(&client, bytes).await;
            assert_eq!(response(receiving).await, Err(0x10d));
        }
    });
}

#[test]
fn a_violation_of_the_framing_ends_the_connection_with_its_code() {
    let site = Site::new();
    block_on(async {
        for (bytes, code) in [
            (b"\x00\x01a".to_vec(), 0x105_u32),
            (head(GET, b"\x80"), 0x200),
        ] {
            let client = site.connect().await;
            let _stream = open(&client, &bytes).await;
            let error = soon(client.quic.closed()).await;
            let ConnectionError::ApplicationClosed(close) = error else {
                panic!("{bytes:?}: {error:?}");
            };
            assert_eq!(close.error_code, code.into());
        }
        until(|| site.shard.plane.load().connections == 0).await;
    });
}

#[test]
fn a_client_that_cancels_all_its_requests_loses_its_connection() {
    let site = Site::with(|config| config.h2_resets_max = 5);
    block_on(async {
        let client = site.connect().await;
        let cancelling = async {
            while let Ok(mut stream) = client.begin("GET", "/hold").await {
                let _ = stream.finish().await;
                stream.stop_sending(h3::error::Code::H3_REQUEST_CANCELLED);
            }
        };
        soon(cancelling).await;
        until(|| {
            site.shard
                .counter(api_telemetry::names::CONNECTION_FAILURES, "resets")
                == 1
        })
        .await;
    });
}

#[test]
fn a_client_with_many_malformed_requests_loses_its_connection() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        for _ in 0..256 {
            let (_sending, receiving) = open(&client, &head(GET, b"\x21A\x00")).await;
            assert_eq!(response(receiving).await, Err(0x10e));
        }
        let _last = open(&client, &head(GET, b"\x21A\x00")).await;
        until(|| {
            site.shard
                .counter(api_telemetry::names::CONNECTION_FAILURES, "http2_limit")
                == 1
        })
        .await;
    });
}

/// Opens a stream, and resets it before it has a head.
async fn cancel_early(client: &Client) -> Result<(), ConnectionError> {
    let (mut sending, _receiving) = client.quic.open_bi().await?;
    let _ = sending.reset(0x10c_u32.into());
    Ok(())
}

#[test]
fn a_cancellation_before_the_head_is_a_reset_and_no_violation() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        for _ in 0..300 {
            cancel_early(&client).await.unwrap();
            for _ in 0..2 {
                assert_eq!(client.get("/2").await.unwrap().status(), 200);
            }
        }
        soon(async { while cancel_early(&client).await.is_ok() {} }).await;
        let failures = api_telemetry::names::CONNECTION_FAILURES;
        until(|| site.shard.counter(failures, "resets") == 1).await;
    });
}

#[test]
fn the_last_free_stream_serves_requests_while_the_others_stay_open() {
    let site = Site::with(|config| config.h2_streams_max = 16);
    block_on(async {
        let (client, mut held) = (site.connect().await, Vec::new());
        for _ in 0..15 {
            held.push(client.begin("POST", "/hold").await.unwrap());
        }
        for _ in 0..5 {
            assert_eq!(client.get("/2").await.unwrap().status(), 200);
        }
        let _last = client.begin("POST", "/hold").await.unwrap();
        let above_limit = tokio::time::timeout(Duration::from_millis(200), client.quic.open_bi());
        assert!(above_limit.await.is_err());
    });
}

/// The head of a POST that uses up the budget of a round.
fn large_head(fields: &[u8]) -> Vec<u8> {
    // `x-a`, with a length of 127 + 9 + 38 * 128.
    let large = [&b"\x23x-a\x7f\x89\x26"[..], &[b'v'; 5000]].concat();
    let section = [&head(POST, fields)[2..], &large].concat();
    let length = (0x4000 | section.len() as u16).to_be_bytes();
    [&[1][..], &length, &section].concat()
}

#[test]
fn an_empty_post_with_a_large_head_is_not_chunked() {
    let site = Site::new();
    block_on(async {
        let client = site.connect().await;
        let (mut sending, receiving) = open(&client, &large_head(b"")).await;
        sending.finish().unwrap();
        let request = response(receiving).await.unwrap();
        assert!(request.contains("POST /echo") && !request.contains("chunked"));
    });
}

#[test]
fn heads_and_empty_frames_that_take_many_rounds_are_all_read() {
    let (site, request) = (Site::new(), large_head(b"\x54\x012"));
    block_on(async {
        let (client, mut streams) = (site.connect().await, Vec::new());
        for skipped in [0; 15].into_iter().chain([200_000]) {
            let body = [&b"\x21\x00".repeat(skipped)[..], b"\x00\x02ab"].concat();
            let (mut sending, receiving) = open(&client, &[&*request, &body].concat()).await;
            sending.finish().unwrap();
            streams.push(receiving);
        }
        for receiving in streams {
            assert!(response(receiving).await.unwrap().ends_with("ab"));
        }
    });
}
