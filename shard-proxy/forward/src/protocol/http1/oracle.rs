//! Compares this codec with hyper's: generated input must contain the same requests for both.
//!
//! `SHARDWAY_FUZZ_SECONDS` sets how long new inputs are generated. Without it, the inputs are always the same ones.

#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use http::{Request, Response};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::AsyncWriteExt;

use super::{Decoded, Decoder, Framing, HeadLimits, Search, parse_request};

const LIMITS: HeadLimits = HeadLimits {
    keeps_spelling: false,
    bytes_max: 64 * 1024,
    lines_max: 100,
};

/// Method, target and body of a request. The body is `None` if it is malformed or not complete.
type Seen = (String, String, Option<Vec<u8>>);

/// The requests in `input`, which arrives in pieces of this size. Ends at the first one that is malformed.
fn ours(input: &[u8], piece: usize) -> Vec<Seen> {
    let (mut seen, mut received) = (Vec::new(), BytesMut::new());
    let mut search = Search::default();
    let mut pieces = input.chunks(piece.max(1));
    loop {
        let mut parts = loop {
            match parse_request(&mut received, &mut search, LIMITS) {
                Ok(Some(parts)) => break parts,
                Ok(None) => match pieces.next() {
                    Some(piece) => received.extend_from_slice(piece),
                    None => return seen,
                },
                Err(_) => return seen,
            }
        };
        let Ok(framing) = Framing::of_request(&mut parts.headers, parts.version) else {
            return seen;
        };
        let (mut decoder, mut body) = (Decoder::new(framing.length), Vec::new());
        let body = loop {
            match decoder.decode(&mut received) {
                Ok(Decoded::Frame(frame)) => {
                    body.extend(frame.into_data().into_iter().flatten());
                }
                Ok(Decoded::End) => break Some(body),
                Ok(Decoded::Partial) => match pieces.next() {
                    Some(piece) => received.extend_from_slice(piece),
                    None => break None,
                },
                Err(_) => break None,
            }
        };
        let is_last = body.is_none() || !framing.persistent;
        seen.push((parts.method.to_string(), parts.uri.to_string(), body));
        if is_last {
            return seen;
        }
    }
}

/// The requests that hyper's server passes on.
async fn hypers(input: &[u8]) -> Vec<Seen> {
    let seen = Rc::new(RefCell::new(Vec::new()));
    let service = service_fn(|request: Request<Incoming>| {
        let seen = Rc::clone(&seen);
        async move {
            let (parts, body) = request.into_parts();
            let body = body.collect().await.ok();
            let body = body.map(|body| body.to_bytes().to_vec());
            // hyper passes UTF-8 in a query on as it is.
            let target = parts.uri.to_string();
            let encoded =
                api::path::encode_unsafe(target.as_bytes()).filter(|_| !target.is_ascii());
            let target = encoded.map_or(target, |encoded| String::from_utf8(encoded).unwrap());
            let request = (parts.method.to_string(), target, body);
            seen.borrow_mut().push(request);
            Ok::<_, Infallible>(Response::new(Empty::<Bytes>::new()))
        }
    });
    let (mut client, server) = tokio::io::duplex(1 << 20);
    client.write_all(input).await.unwrap();
    client.shutdown().await.unwrap();
    let mut builder = http1::Builder::new();
    let serving = builder
        .allow_multiple_spaces_in_request_line_delimiters(true)
        .half_close(true)
        .serve_connection(TokioIo::new(server), service);
    let _ = serving.await;
    drop(client);
    seen.take()
}

const SEEDS: &[&str] = &[
    "GET / HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n\r\n",
    "POST /a?b HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhelloGET /2 HTTP/1.1\r\nHost: a\r\n\r\n",
    "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5;x=y\r\nhello\r\n0\r\nx: y\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n\r\n",
    "PUT http://a/x HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nhiGET /2 HTTP/1.0\r\n\r\n",
];

/// Text that matters to parsers.
const TOKENS: &[&str] = &[
    "\r",
    "\n",
    "\r\n",
    "\r\n\r\n",
    " ",
    "\t",
    ":",
    ";",
    ",",
    "0",
    "1",
    "+",
    "-",
    "\0",
    "\x7f",
    "\u{e9}",
    "Content-Length: 3\r\n",
    "Content-Length: 5, 5\r\n",
    "Content-Length : 3\r\n",
    "Transfer-Encoding: chunked\r\n",
    "Transfer-Encoding: gzip, chunked\r\n",
    "Transfer-Encoding: identity\r\n",
    "Transfer-Encoding:\x0bchunked\r\n",
    "transfer-encoding\r\n",
    "Connection: close\r\n",
    " folded\r\n",
    "HTTP/0.9",
    "HTTP/1.0",
    "HTTP/2.0",
    "0\r\n\r\n",
    "3\r\nabc\r\n",
    "ffffffffffffffff",
    "GET /3 HTTP/1.1\r\n\r\n",
];

/// SplitMix64.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) as usize % limit
    }

    /// A seed with a few changes.
    fn input(&mut self) -> Vec<u8> {
        let mut input = SEEDS[self.below(SEEDS.len())].as_bytes().to_vec();
        for _ in 0..=self.below(3) {
            let start = self.below(input.len() + 1);
            let end = (start + self.below(4) * self.below(8)).min(input.len());
            let token = TOKENS[self.below(TOKENS.len())];
            let token = if self.below(3) == 0 { "" } else { token };
            input.splice(start..end, token.bytes());
        }
        input
    }
}

/// Requests that hyper passes on and this codec refuses. Each is safe to refuse, and other servers read it in different ways.
fn is_stricter_on_purpose(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input).to_ascii_lowercase();
    let lines = || text.lines();
    // Only `chunked` can be decoded.
    lines().any(|line| line.starts_with("transfer-encoding") && !line.ends_with(": chunked"))
        || text.matches("transfer-encoding").count() > 1
        // Invalid lengths, which hyper ignores beside the chunked coding.
        || text.contains("chunked") && text.contains("content-length")
        // Control characters and lone line ends within the chunked coding.
        || text.contains("chunked") && has_control_characters(&text)
        // Lists of lengths.
        || lines().any(|line| line.starts_with("content-length") && line.contains(','))
        // Targets that are neither a path nor a URI of HTTP.
        || lines()
            .filter_map(|line| line.rsplit_once(" http/1."))
            .filter_map(|(start, _)| start.rsplit(' ').next())
            .any(|target| !target.starts_with('/') && !target.starts_with("http://"))
}

fn has_control_characters(text: &str) -> bool {
    text.replace("\r\n", "")
        .contains(|c: char| c.is_control() && c != '\t')
}

#[test]
fn hyper_finds_the_same_requests() {
    let time = std::env::var("SHARDWAY_FUZZ_SECONDS").ok();
    let time = time.map(|seconds| Duration::from_secs(seconds.parse().unwrap()));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    let begun = Instant::now();
    let mut random = Random(if time.is_some() {
        u64::from(std::process::id())
    } else {
        0
    });
    let (mut inputs, mut equal) = (0, 0);
    while time.map_or(inputs < 20_000, |time| begun.elapsed() < time) {
        let input = random.input();
        let text = String::from_utf8_lossy(&input);
        let ours_whole = ours(&input, input.len());
        let piece = 1 + random.below(9);
        assert_eq!(
            ours_whole,
            ours(&input, piece),
            "in pieces of {piece}: {text:?}"
        );
        let hypers = runtime.block_on(hypers(&input));
        inputs += 1;
        if ours_whole == hypers {
            equal += 1;
            continue;
        }
        // hyper ignores connection options in lines that are not ASCII.
        let is_ignored = |line: &str| line.starts_with("Connection") && !line.is_ascii();
        if text.lines().any(is_ignored) {
            continue;
        }
        // What both pass on is the same. Only hyper may pass on more.
        let is_same = |(ours, hypers): (&Seen, &Seen)| {
            (&ours.0, &ours.1) == (&hypers.0, &hypers.1) && (ours.2.is_none() || ours.2 == hypers.2)
        };
        let is_less =
            ours_whole.len() <= hypers.len() && ours_whole.iter().zip(&hypers).all(is_same);
        assert!(
            is_less && is_stricter_on_purpose(&input),
            "{text:?}\n ours   {ours_whole:?}\n hyper's {hypers:?}"
        );
    }
    eprintln!("{inputs} inputs");
    assert!(equal * 10 > inputs * 8, "{equal} of {inputs}");
}
