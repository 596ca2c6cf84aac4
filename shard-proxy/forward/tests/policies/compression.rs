//! `compression`.

use std::io::{Read, Write};
use std::sync::{Arc, Barrier};

use api_snapshot::config::{Coding, Compression, PolicyField};
use api_snapshot::facts::BackendProtocol::Http1;

use crate::site::{Message, Site, read_chunk, response, strings};
use crate::support::{Scripted, block_on, http2, read_head};

const JSON: (&str, &str) = ("content-type", "application/json; charset=utf-8");
const BOTH: (&str, &str) = ("accept-encoding", "gzip, zstd");
const CHUNKED: &str =
    "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\ntransfer-encoding: chunked\r\n\r\n";

fn site() -> Site {
    Site::new([PolicyField::Compression(Compression {
        codings: vec![Coding::Zstd, Coding::Gzip, Coding::Brotli],
        bytes_min: 100,
        content_types: strings(&["text/*", "application/json"]),
    })])
}

fn text(lines: usize) -> String {
    String::from_iter((0..lines).map(|number| format!("{{\"line\": {number}}}\n")))
}

/// The text so far, and whether the stream has ended properly.
fn decode(coding: &str, bytes: &[u8]) -> (String, bool) {
    let mut decoder: Box<dyn Read> = match coding {
        "zstd" => Box::new(zstd::Decoder::new(bytes).unwrap()),
        "br" => Box::new(brotli::Decompressor::new(bytes, 4096)),
        _ => Box::new(flate2::read::GzDecoder::new(bytes)),
    };
    let mut text = Vec::new();
    let is_complete = decoder.read_to_end(&mut text).is_ok();
    (String::from_utf8(text).unwrap(), is_complete)
}

#[test]
fn the_client_gets_the_coding_that_it_prefers() {
    let site = site();
    site.start("a", |_| {
        response(
            200,
            &[
                JSON,
                ("etag", "\"1\""),
                ("accept-ranges", "bytes"),
                ("vary", "Cookie"),
            ],
            &text(100),
        )
    });
    for (accepted, coding) in [
        ("gzip, br, zstd", Some("zstd")),
        ("GZIP", Some("gzip")),
        ("zstd;q=0.5, gzip", Some("gzip")),
        ("*", Some("zstd")),
        ("zstd;q=0, *", Some("gzip")),
        ("gzip;q=0", None),
        ("gzip;q=x", None),
        ("br", Some("br")),
        ("deflate", None),
        ("identity, gzip;q=0.5", None),
        ("identity, gzip", Some("gzip")),
        ("", None),
    ] {
        let response = site.get("/", &[("accept-encoding", accepted)]);
        assert_eq!(response.header("content-encoding"), coding, "{accepted}");
        assert_eq!(response.headers("vary"), ["Cookie", "Accept-Encoding"]);
        let validators = [response.header("etag"), response.header("accept-ranges")];
        match coding {
            Some(coding) => {
                assert_eq!(decode(coding, &response.body), (text(100), true));
                assert_eq!(validators, [Some("W/\"1-compressed\""), None]);
            }
            None => assert_eq!(
                (response.body_text(), validators),
                (&*text(100), [Some("\"1\""), Some("bytes")])
            ),
        }
    }
}

#[test]
fn some_responses_stay_as_they_are() {
    let site = site();
    for (method, status, headers, lines) in [
        ("GET", 200, &[JSON][..], 1),
        ("GET", 200, &[], 100),
        ("GET", 200, &[("content-type", "image/png")], 100),
        ("GET", 200, &[("content-type", "text/event-stream")], 100),
        ("GET", 200, &[JSON, ("content-encoding", "br")], 100),
        (
            "GET",
            200,
            &[JSON, ("cache-control", "private, No-Transform")],
            100,
        ),
        (
            "GET",
            206,
            &[JSON, ("content-range", "bytes 0-1289/9999")],
            100,
        ),
        ("HEAD", 200, &[JSON], 100),
    ] {
        let sent = response(status, headers, &text(lines));
        let expected = Message::read(&mut sent.as_bytes());
        site.start("a", move |_| sent.clone());
        let response = site.ask(method, "/", &[BOTH]);
        for name in ["content-encoding", "content-length"] {
            assert_eq!(
                response.header(name),
                expected.header(name),
                "{method} {headers:?}"
            );
        }
        assert!(method == "HEAD" || response.body == expected.body);
    }
}

#[test]
fn a_revalidation_keeps_the_weak_tag() {
    let site = site();
    site.start("a", |_| "HTTP/1.1 304 X\r\netag: \"1\"\r\n\r\n".into());
    for tag in ["W/\"1-compressed\"", "W/\"1\"", "\"1\""] {
        let response = site.get("/", &[BOTH, ("if-none-match", tag)]);
        assert_eq!(
            (response.status(), response.header("etag")),
            (304, Some(tag))
        );
    }
    let both = site.get("/", &[BOTH, ("if-none-match", "\"1\", W/\"0-compressed\"")]);
    assert_eq!(both.header("etag"), Some("\"1\""));
}

#[test]
fn large_bodies_arrive_whole_and_connections_are_used_again() {
    let (site, body) = (site(), text(40_000));
    let sent = response(200, &[JSON], &body);
    let backend = site.start("a", move |_| sent.clone());
    let mut client = site.shard.connect();
    for coding in ["zstd", "gzip", "br", "zstd"] {
        client.write(
            format!("GET / HTTP/1.1\r\nhost: a.test\r\naccept-encoding: {coding}\r\n\r\n")
                .as_bytes(),
        );
        let response = Message::read(&mut client.0);
        assert!(response.body.len() < body.len() / 3);
        assert!(decode(coding, &response.body) == (body.clone(), true));
    }
    assert_eq!(backend.connections(), 1);
    let received = block_on(async {
        let mut sender = http2::client(&site.shard, 4096).await;
        let request = http::Request::get("http://a.test/").header(BOTH.0, BOTH.1);
        let (response, _) = sender
            .send_request(request.body(()).unwrap(), true)
            .unwrap();
        http2::read_to_end(response.await.unwrap().into_body())
            .await
            .unwrap()
    });
    assert!(decode("zstd", &received) == (body, true));
}

#[test]
fn each_coding_is_at_least_as_small_as_the_fastest_level_of_gzip() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../LICENSE");
    let reference = std::process::Command::new("gzip")
        .args(["-1", "-c", path])
        .output()
        .unwrap();
    let (site, body) = (site(), std::fs::read_to_string(path).unwrap());
    site.start("a", move |_| response(200, &[JSON], &body));
    for coding in ["gzip", "br"] {
        let size = site.get("/", &[("accept-encoding", coding)]).body.len();
        assert!(size <= reference.stdout.len(), "{coding}: {size}");
    }
}

#[test]
fn a_pause_of_the_backend_flushes_and_trailers_follow() {
    for coding in ["zstd", "gzip", "br"] {
        let (site, barrier) = (site(), Arc::new(Barrier::new(2)));
        let shared = Arc::clone(&barrier);
        let backend = Scripted::new(move |_, stream, _| {
            read_head(stream);
            write!(stream, "{CHUNKED}5\r\nfirst\r\n").unwrap();
            shared.wait();
            stream
                .write_all(b"4\r\nlast\r\n0\r\nx-sum: 1\r\n\r\n")
                .unwrap();
        });
        site.shard.backend("a", Http1, &[backend.address]);
        let mut stream = site.send(
            "GET",
            "/",
            &[("accept-encoding", coding), ("te", "trailers")],
            "",
        );
        let (head, mut bytes) = (read_head(&mut stream).unwrap(), Vec::new());
        while decode(coding, &bytes).0 != "first" {
            bytes.extend(read_chunk(&mut stream).unwrap());
        }
        barrier.wait();
        let rest = Message::read(&mut head.as_bytes().chain(stream));
        bytes.extend(rest.body);
        assert_eq!(decode(coding, &bytes), ("firstlast".into(), true));
        assert_eq!(rest.trailers, "x-sum: 1");
    }
}

#[test]
fn a_truncated_body_does_not_look_complete() {
    let site = site();
    let backend = Scripted::new(|_, stream, _| {
        read_head(stream);
        write!(stream, "{CHUNKED}5\r\nfirst\r\n").unwrap();
    });
    site.shard.backend("a", Http1, &[backend.address]);
    for coding in ["zstd", "gzip", "br"] {
        let response =
            Message::next(&mut site.send("GET", "/", &[("accept-encoding", coding)], ""));
        assert!(response.is_none_or(
            |of| !of.is_complete && (of.body.is_empty() || !decode(coding, &of.body).1)
        ));
    }
}

#[test]
fn without_memory_for_a_compressor_a_response_stays_as_it_is() {
    let site = site();
    let stalling = Scripted::new(|_, stream, _| {
        read_head(stream);
        write!(stream, "{CHUNKED}5\r\nfirst\r\n").unwrap();
        let _ = stream.read(&mut [0]);
    });
    site.shard.backend("a", Http1, &[stalling.address]);
    let open = || {
        let mut stream = site.send("GET", "/", &[BOTH], "");
        let head = read_head(&mut stream).unwrap();
        head.contains("content-encoding").then_some(stream)
    };
    let compressed = Vec::from_iter(std::iter::from_fn(open).take(200));
    assert!((1..200).contains(&compressed.len()));
    assert_eq!(site.events("compression_skipped"), 1);
    drop(compressed);
    crate::support::wait_for(open);
}

#[test]
fn the_backend_gets_its_own_tag_in_conditions() {
    let site = site();
    site.start("a", |request| {
        let tags =
            ["if-match", "if-none-match"].map(|name| request.header(name).unwrap_or_default());
        response(200, &[], &tags.join(" | "))
    });
    let conditions = [
        ("if-match", "W/\"1,1-compressed\""),
        ("if-none-match", "W/\"2\", W/\"3-compressed\""),
    ];
    assert_eq!(
        site.get("/", &conditions).body_text(),
        "\"1,1\" | W/\"2\", \"3\""
    );
}

#[test]
fn a_tag_without_quotes_stays_as_its_backend_knows_it() {
    let site = site();
    site.start("a", |_| format!("HTTP/1.1 200 OK\r\netag: v1\r\ncontent-type: text/html\r\ncontent-length: 5000\r\n\r\n{}", "x".repeat(5000)));
    let response = site.get("/", &[BOTH]);
    assert!(response.header("content-encoding").is_some());
    assert_eq!(response.header("etag"), Some("v1"));
}
