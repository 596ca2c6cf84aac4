//! Compares this implementation with the library `h2`.
//!
//! `h2` encodes generated requests, and some of its bytes are then changed. Both sides must find the same requests. `SHARDWAY_FUZZ_SECONDS`
//! sets how long new inputs are generated. Without it, the inputs are always the same ones.

#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes, BytesMut};
use futures::FutureExt;
use http::{HeaderMap, HeaderValue, Method, Request, Uri};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::frame::{self, PREFACE};
use super::message::trailer_list_bytes;
use super::session::tests::FreeBytes;
use super::session::{Role, Session, Settings};

const SETTINGS: Settings = Settings {
    role: Role::Server,
    streams_max: 100,
    head_bytes_max: 64 * 1024,
    scheme: "http",
};

/// A request that has arrived completely.
#[derive(Debug, Clone, PartialEq)]
struct Seen {
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Vec<u8>,
    trailers: Option<HeaderMap>,
}

/// Provides `input` and then waits, and keeps what is written.
struct Socket {
    input: Bytes,
    output: Rc<RefCell<Vec<u8>>>,
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let count = self.input.len().min(buffer.remaining());
        buffer.put_slice(&self.input.split_to(count));
        match count {
            0 => Poll::Pending,
            _ => Poll::Ready(Ok(())),
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.output.borrow_mut().extend(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// The bytes with which `h2` sends these requests. It uses the dynamic table and Huffman's code.
fn encoded_by_h2(requests: &[Seen]) -> Vec<u8> {
    let (mut settings, output) = (BytesMut::new(), Rc::default());
    frame::write(&mut settings, frame::SETTINGS, 0, 0, b"");
    let socket = Socket {
        input: settings.freeze(),
        output: Rc::clone(&output),
    };
    let (mut sender, mut connection) = h2::client::handshake(socket)
        .now_or_never()
        .unwrap()
        .unwrap();
    let mut open = Vec::new();
    for request in requests {
        let mut head = Request::new(());
        *head.method_mut() = request.method.clone();
        *head.uri_mut() = request.uri.clone();
        *head.headers_mut() = request.headers.clone();
        let has_trailers = request.trailers.is_some();
        let is_last = request.body.is_empty() && !has_trailers;
        let (response, mut stream) = sender.send_request(head, is_last).unwrap();
        if !request.body.is_empty() {
            stream
                .send_data(request.body.clone().into(), !has_trailers)
                .unwrap();
        }
        if let Some(trailers) = &request.trailers {
            stream.send_trailers(trailers.clone()).unwrap();
        }
        open.push((response, stream));
        assert!((&mut connection).now_or_never().is_none());
    }
    output.take()
}

fn encoded_by_us(requests: &[Seen]) -> Vec<u8> {
    let mut session = Session::new(
        Settings {
            role: Role::Client,
            ..SETTINGS
        },
        Box::<FreeBytes>::default(),
    );
    let mut output = Vec::new();
    for request in requests {
        let mut parts = Request::new(()).into_parts().0;
        (parts.method, parts.uri) = (request.method.clone(), request.uri.clone());
        parts.headers = request.headers.clone();
        let slot = session.send_request(&parts.into(), None, false);
        if !request.body.is_empty() {
            session.send_data(slot, request.body.clone().into(), false);
        }
        session.send_end(slot, request.trailers.clone());
        while let unsent @ [_, ..] = session.unsent() {
            let count = unsent.len();
            output.extend(unsent);
            session.sent(count);
        }
    }
    output
}

/// `None` if the connection fails.
fn found_by_h2(input: &[u8]) -> Option<Vec<Seen>> {
    let socket = Socket {
        input: Bytes::copy_from_slice(input),
        output: Rc::default(),
    };
    let mut builder = h2::server::Builder::new();
    let handshake = builder
        .data_frame_budget(usize::MAX)
        .handshake::<_, Bytes>(socket);
    let mut connection = handshake.now_or_never()?.ok()?;
    let (cx, mut seen) = (&mut Context::from_waker(Waker::noop()), Vec::new());
    let mut open = Vec::new();
    while let Poll::Ready(accepted) = connection.poll_accept(cx) {
        let (request, respond) = accepted?.ok()?;
        let ((parts, mut stream), mut body) = (request.into_parts(), Vec::new());
        while let Poll::Ready(Some(Ok(data))) = stream.poll_data(cx) {
            body.extend(data);
        }
        let trailers = stream.poll_trailers(cx);
        if stream.is_end_stream() {
            seen.push(Seen {
                method: parts.method,
                uri: parts.uri,
                headers: parts.headers,
                body,
                trailers: match trailers {
                    Poll::Ready(Ok(trailers)) => trailers,
                    _ => None,
                },
            });
        }
        open.push((stream, respond));
    }
    Some(seen)
}

/// The input arrives in pieces of this size. `None` if the connection fails.
fn found_by_us(input: &[u8], piece: usize) -> Option<Vec<Seen>> {
    let (mut session, mut received) = (
        Session::new(SETTINGS, Box::<FreeBytes>::default()),
        BytesMut::new(),
    );
    for bytes in input.chunks(piece) {
        received.extend_from_slice(bytes);
        received.advance(session.receive(&received, &mut { usize::MAX }));
    }
    let (cx, mut seen) = (&Context::from_waker(Waker::noop()), Vec::new());
    while let Some(accepted) = session.take_accepted() {
        let (mut body, mut trailers) = (Vec::new(), None);
        while let Poll::Ready(Some(Ok(frame))) = session.poll_frame(cx, accepted.slot) {
            match frame.into_data() {
                Ok(data) => body.extend(data),
                Err(frame) => trailers = frame.into_trailers().ok(),
            }
        }
        let is_whole =
            session.is_read(accepted.slot) && session.poll_failure(cx, accepted.slot).is_pending();
        if is_whole && accepted.request.refusal.is_none() {
            let parts = accepted.request.parts;
            seen.push(Seen {
                method: parts.method,
                uri: parts.uri,
                headers: parts.headers.to_map().unwrap_or_default(),
                body,
                trailers,
            });
        }
    }
    session.failure().is_none().then_some(seen)
}

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) as usize % limit
    }

    fn choose<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    /// Values repeat, so that the table is used, and some are large enough to evict entries or to need CONTINUATION.
    fn headers(&mut self) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for _ in 0..self.below(6) {
            let name = self.choose(&[
                "accept",
                "cookie",
                "user-agent",
                "x-a",
                "x-long-name",
                "via",
            ]);
            let value = match self.below(200) {
                0 => vec![b'~'; 17_000],
                1..8 => vec![b'a'; 1500],
                8..60 => (0..self.below(12))
                    .map(|_| 0x21 + self.below(0xdf) as u8)
                    .filter(|byte| *byte != 0x7f)
                    .collect(),
                _ => self.choose(&["", "1", "text/html", "a=b; c=d"]).into(),
            };
            headers.append(name, HeaderValue::from_bytes(&value).unwrap());
        }
        headers
    }

    fn request(&mut self) -> Seen {
        let (mut headers, bytes) = (self.headers(), self.choose(&[0, 0, 1, 5, 40]));
        if self.below(3) == 0 {
            headers.insert("content-length", bytes.into());
        }
        let uris = [
            "http://a/",
            "http://b.test:8443/x/y?z=1",
            "http://a/index.html",
        ];
        Seen {
            method: self.choose(&["GET", "POST", "PURGE"]).parse().unwrap(),
            uri: self.choose(&uris).parse().unwrap(),
            headers,
            body: vec![b'b'; bytes],
            // On a shared connection, the session resets a request with large trailers.
            trailers: (self.below(4) == 0)
                .then(|| self.headers())
                .filter(|all| trailer_list_bytes(all) < 8000),
        }
    }

    fn change(&mut self, input: &mut Vec<u8>) {
        for _ in 0..=self.below(2) {
            let at = PREFACE.len() + self.below((input.len() - PREFACE.len()).min(600));
            match self.below(8) {
                0 => input.insert(at, self.below(256) as u8),
                1 | 2 => input[at] = self.below(10) as u8,
                3 => input[at] = self.below(256) as u8,
                _ => input[at] ^= 1 << self.below(8),
            }
        }
    }
}

/// Calls `check` with new requests, `count` times or for the requested time.
fn repeat(count: usize, mut check: impl FnMut(&mut Random, Vec<Seen>)) {
    let time = std::env::var("SHARDWAY_FUZZ_SECONDS").ok();
    let time = time.map(|seconds| Duration::from_secs(seconds.parse().unwrap()));
    let mut random = Random(time.map_or(0, |_| std::process::id().into()));
    let (begun, mut done) = (Instant::now(), 0);
    while time.map_or(done < count, |time| begun.elapsed() < time) {
        let requests = (0..=random.below(4)).map(|_| random.request()).collect();
        check(&mut random, requests);
        done += 1;
    }
    eprintln!("{done} inputs");
}

#[test]
fn each_side_reads_what_the_other_one_writes() {
    repeat(500, |random, requests| {
        let piece = random.choose(&[1, 7, 100_000]);
        assert_eq!(
            found_by_us(&encoded_by_h2(&requests), piece).unwrap(),
            requests
        );
        assert_eq!(found_by_h2(&encoded_by_us(&requests)).unwrap(), requests);
    });
}

#[test]
fn changed_input_has_no_request_that_h2_refuses_or_reads_in_another_way() {
    let (mut compared, mut equal) = (0, 0);
    repeat(5000, |random, requests| {
        let mut input = match random.below(2) {
            0 => encoded_by_h2(&requests),
            _ => encoded_by_us(&requests),
        };
        random.change(&mut input);
        let ours = found_by_us(&input, input.len());
        assert_eq!(ours, found_by_us(&input, 1 + random.below(40)), "{input:?}");
        let (Some(ours), Some(mut theirs)) = (ours, found_by_h2(&input)) else {
            return;
        };
        // The shard forwards one of several equal lengths (RFC 9110 section 8.6).
        for request in &mut theirs {
            let mut lengths = request.headers.get_all("content-length").iter();
            if let Some(first) = lengths.next().cloned()
                && lengths.all(|other| *other == first)
            {
                request.headers.insert("content-length", first);
            }
        }
        compared += 1;
        equal += usize::from(ours == theirs);
        for request in &ours {
            // The shard encodes characters in a target that `h2` refuses or leaves.
            let is_encoded = request.uri.to_string().contains('%');
            assert!(
                is_encoded || theirs.contains(request),
                "{input:?}\n ours {request:?}\n h2's {theirs:?}"
            );
        }
    });
    assert!(
        equal * 10 > compared * 9 && compared > 1000,
        "{equal} of {compared}"
    );
}
