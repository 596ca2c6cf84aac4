//! The fields of a ClientPolicy.

use std::io::{Read, Write};
use std::net::Shutdown;

use crate::support::streams::stream_rule;
use crate::support::{
    MARGIN_MS, Scripted, Shard, certificate, entries, http2_over_tls, listener, read_message, rule,
    set_certificate, status, wait_for,
};
use api_snapshot::config::{
    AddressRange, ClientField, ClientIp, ClientLimits, ClientSetting, ClientTimeouts, DotSegments,
    EarlyHints, EncodedSlash, HeaderCase, ListenerProtocol, ListenerSpec, PathHandling,
    ProxyProtocol, TlsMode,
};
use api_snapshot::facts::BackendProtocol::Http1;

const GET: &[u8] = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const V1: &[u8] = b"PROXY TCP4 192.0.2.1 10.0.0.1 5000 80\r\n";
/// With an empty extension.
const V2: &[u8] =
    b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0f\xc0\0\x02\x01\x0a\0\0\x01\x13\x88\0\x50\x04\0\0";
const PEER: &str = "127.0.0.1";

/// Its backend responds with the request. `/admin` gets 500.
fn shard(fields: &[ClientField]) -> Shard {
    let client_settings = fields
        .iter()
        .map(|field| ClientSetting {
            policy: api::Kind::ClientPolicy.object("shop", "p"),
            field: field.clone(),
        })
        .collect();
    let shard = Shard::serving(
        vec![(
            "web",
            ListenerSpec {
                client_settings,
                ..listener(None, None)
            },
        )],
        vec![rule("/", &[("a", 1)], vec![]), rule("/admin", &[], vec![])],
        |_| {},
        |_| {},
    );
    let backend = Scripted::new(|_, stream, _| {
        while let Some(request) = read_message(stream) {
            let _ = stream.write_all(
                format!(
                    "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{request}",
                    request.len()
                )
                .as_bytes(),
            );
        }
    });
    shard.backend("a", Http1, &[backend.address]);
    shard
}

fn network(first_byte: u8) -> Vec<AddressRange> {
    vec![AddressRange {
        address: [first_byte, 0, 0, 0].into(),
        prefix_bits: 8,
    }]
}

fn proxy_protocol(is_required: bool, trusted: u8) -> ClientField {
    ClientField::ProxyProtocol(Some(ProxyProtocol {
        is_required,
        trusted: network(trusted),
    }))
}

/// The client as the backend sees it; empty if the request has not reached it.
fn client_in(response: &str) -> &str {
    response
        .lines()
        .find_map(|line| line.strip_prefix("x-forwarded-for: "))
        .unwrap_or_default()
}

#[test]
fn a_proxy_header_can_be_split_but_not_cut_at_any_byte() {
    for is_required in [true, false] {
        let shard = shard(&[proxy_protocol(is_required, 127)]);
        for (start, rest) in [V1, V2]
            .into_iter()
            .flat_map(|header| (1..header.len()).map(|at| header.split_at(at)))
        {
            let (mut split, mut cut) = (shard.connect(), shard.connect());
            split.write(start);
            cut.write(start);
            cut.0.shutdown(Shutdown::Write).unwrap();
            // By now, the only worker has also seen the first part of the other one.
            assert_eq!(cut.response(), "");
            split.write(&[rest, GET].concat());
            assert_eq!(client_in(&split.response()), "192.0.2.1", "{start:?}");
        }
    }
}

#[test]
fn only_one_valid_proxy_header_of_a_trusted_peer_counts() {
    let shards = [(true, 127), (false, 127), (true, 10), (false, 10)]
        .map(|(is_required, trusted)| shard(&[proxy_protocol(is_required, trusted)]));
    let v2 = |rest: &[u8]| [&V2[..12], rest].concat();
    let trusted = |client| [client, client, "", ""];
    for (header, expected) in [
        (vec![], ["", PEER, "", PEER]),
        (V1.into(), trusted("192.0.2.1")),
        (V2.into(), trusted("192.0.2.1")),
        (
            b"PROXY TCP6 2001:db8::1 ::1 1 2\r\n".into(),
            trusted("2001:db8::1"),
        ),
        (
            v2(&[&[0x21, 0x21, 0, 36][..], &[0x11; 36]].concat()),
            trusted("1111:1111:1111:1111:1111:1111:1111:1111"),
        ),
        (b"PROXY UNKNOWN\r\n".into(), trusted(PEER)),
        (v2(&[0x20, 0, 0, 0]), trusted(PEER)),
        ([V1, V1].concat(), [""; 4]),
        (b"PROXY TCP4 ::1 ::1 1 2\r\n".into(), [""; 4]),
        (b"PROXY TCP4 1.1.1.1 1.1.1.1 01 2\r\n".into(), [""; 4]),
        (b"PROXY UNKNOWN\n".into(), [""; 4]),
        (v2(&[0x21, 0x11, 0, 0]), [""; 4]),
        (v2(&[0x31, 0, 0, 0]), [""; 4]),
        (v2(&[0x21, 0x11, 255, 255]), [""; 4]),
    ] {
        assert_eq!(
            shards
                .each_ref()
                .map(|shard| client_in(&shard.ask(&[&header, GET].concat())).to_owned()),
            expected,
            "{header:?}"
        );
    }
}

#[test]
fn clients_cannot_forge_their_address() {
    let header = |trusted| ClientIp::Header("x-client".into(), network(trusted));
    for (source, lines, expected) in [
        (ClientIp::Connection, "X-Forwarded-For: 6.6.6.6", PEER),
        (
            ClientIp::TrustedHops(1),
            "X-Forwarded-For: 6.6.6.6, 1.1.1.1:80",
            "1.1.1.1",
        ),
        (
            ClientIp::TrustedHops(2),
            "X-Forwarded-For: 6.6.6.6,::ffff:1.1.1.1\r\nX-Forwarded-For: 2.2.2.2",
            "1.1.1.1",
        ),
        (ClientIp::TrustedHops(2), "X-Forwarded-For: 6.6.6.6", PEER),
        (
            ClientIp::TrustedProxies(network(127)),
            "X-Forwarded-For: 6.6.6.6, 1.1.1.1, 127.0.0.9",
            "1.1.1.1",
        ),
        (
            ClientIp::TrustedProxies(network(127)),
            "X-Forwarded-For: 6.6.6.6, unknown",
            PEER,
        ),
        (
            ClientIp::TrustedProxies(network(10)),
            "X-Forwarded-For: 6.6.6.6, 10.0.0.1",
            PEER,
        ),
        (header(127), "X-Client: 1.1.1.1", "1.1.1.1"),
        (header(10), "X-Client: 6.6.6.6", PEER),
    ] {
        let response = shard(&[ClientField::ClientIp(source)]).ask(format!("GET / HTTP/1.1\r\nHost: a\r\nClient-Cert: 6.6.6.6\r\nX-Forwarded-Proto: https\r\n{lines}\r\n\r\n").as_bytes());
        assert_eq!(client_in(&response), expected, "{lines}");
        let is_trusted = expected != PEER || lines.ends_with("unknown");
        assert_eq!(response.contains("proto: https"), is_trusted);
        assert!(!response.contains("6.6.6.6"), "{response}");
    }
}

#[test]
fn the_forwarded_path_selects_the_matched_rule_in_each_mode() {
    use EncodedSlash::{Decode, Keep, Reject, Safe};
    for (encoded_slash, merges_slashes, path, expected) in [
        (Safe, false, "/a%2fb", "GET /a%2fb "),
        (Safe, false, "/admin%2fb", " 400 "),
        (Reject, false, "/a%2fb", " 400 "),
        (Keep, false, "/admin%2fb", "GET /admin%2fb "),
        (Keep, false, "/a/..;/admin", " 400 "),
        (Decode, false, "/a%2f..%5cadmin", " 500 "),
        (Decode, true, "/a%2f/b%252f?c//", "GET /a/b%252f?c// "),
        (Safe, true, "//admin", " 500 "),
    ] {
        let response = shard(&[ClientField::Paths(PathHandling {
            dot_segments: None,
            encoded_slash,
            merges_slashes,
        })])
        .connect()
        .get(path);
        assert!(
            response.contains(expected),
            "{encoded_slash:?} {path}: {response}"
        );
    }
}

#[test]
fn only_a_trusted_proxy_describes_the_public_url_and_the_user() {
    let request = b"GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 1.1.1.1\r\nX-Forwarded-Host: www.test\r\n\
        X-Forwarded-Prefix: /shop\r\nX_Forwarded_User: eve\r\nX-Real-IP: 6.6.6.6\r\nForwarded: for=6.6.6.6\r\n\r\n";
    for (trusted, is_trusted) in [(127, true), (10, false)] {
        let source = ClientIp::TrustedProxies(network(trusted));
        let response = shard(&[ClientField::ClientIp(source)]).ask(request);
        for line in [
            "x-forwarded-host: www.test",
            "x-forwarded-prefix: /shop",
            "x-real-ip: 1.1.1.1",
        ] {
            assert_eq!(response.contains(line), is_trusted, "{response}");
        }
        assert_eq!(response.matches("x-forwarded-host").count(), 1);
        assert!(
            !response.contains("eve") && !response.contains("6.6.6.6"),
            "{response}"
        );
    }
}

#[test]
fn dot_segments_can_be_kept_if_they_select_no_other_rule() {
    let shard = shard(&[ClientField::Paths(PathHandling {
        dot_segments: Some(DotSegments::Keep),
        ..PathHandling::default()
    })]);
    for (path, expected) in [
        ("/bucket/./a/../%7eb?c", "GET /bucket/./a/../%7eb?c "),
        ("/bucket/%2e%2e/b", "GET /b "),
        ("/admin/../b", " 400 "),
        ("/a/../admin", " 400 "),
        ("/a//../admin", " 400 "),
        ("/admin/./b", " 500 "),
    ] {
        let response = shard.connect().get(path);
        assert!(response.contains(expected), "{path}: {response}");
    }
}

#[test]
fn header_names_and_reason_phrases_can_keep_their_spelling() {
    for (mode, of_request, of_response) in [
        (
            HeaderCase::Lower,
            ["soapaction: a", "x-forwarded-for"],
            ["204 No Content", "request-id"],
        ),
        (
            HeaderCase::Preserve,
            ["SOAPAction: a", "X-Forwarded-For"],
            ["204 Fine", "Request-ID"],
        ),
    ] {
        let backend = Scripted::answering("HTTP/1.1 204 Fine\r\nRequest-ID: 7\r\n\r\n");
        let shard = shard(&[ClientField::HeaderCase(mode)]);
        shard.backend("a", Http1, &[backend.address]);
        let response = shard.ask(b"GET / HTTP/1.1\r\nHost: a\r\nSOAPAction: a\r\n\r\n");
        let request = backend.seen().concat();
        assert!(
            of_request.iter().all(|text| request.contains(text)),
            "{request}"
        );
        assert!(
            of_response.iter().all(|text| response.contains(text)),
            "{response}"
        );
    }
}

#[test]
fn limits_apply_to_heads_and_to_the_client_in_the_proxy_header() {
    let shard = shard(&[
        proxy_protocol(false, 127),
        ClientField::Limits(ClientLimits {
            head_bytes: Some(2048),
            headers: Some(150),
            streams: None,
            connections_per_client: Some(1),
        }),
    ]);
    let proxied = [V1, GET].concat();
    let mut first = shard.connect();
    first.write(&proxied);
    assert_eq!(
        [first.response(), shard.ask(&proxied), shard.ask(GET)].map(|response| status(&response)),
        [200, 0, 200]
    );
    drop(first);
    for (line, count, expected) in [
        ("a: b", 149, 200),
        ("a: b", 150, 431),
        ("a: a-value-that-is-longer", 100, 431),
    ] {
        let request = format!(
            "GET / HTTP/1.1\r\nHost: a\r\n{}\r\n",
            format!("{line}\r\n").repeat(count)
        );
        assert_eq!(
            wait_for(
                || Some(status(&shard.ask(&[V1, request.as_bytes()].concat())))
                    .filter(|status| *status != 0)
            ),
            expected
        );
    }
}

#[test]
fn the_time_for_a_head_does_not_limit_idle_connections() {
    let with = |header_ms, idle_ms| {
        shard(&[ClientField::Timeouts(ClientTimeouts {
            header_ms,
            idle_ms,
            ..ClientTimeouts::default()
        })])
    };
    let (strict_head, strict_idle) = (
        with(Some(MARGIN_MS), None),
        with(None, Some(MARGIN_MS + 500)),
    );
    let mut clients = [strict_head.connect(), strict_idle.connect()];
    for client in &mut clients {
        assert_eq!(status(&client.get("/")), 200);
    }
    let [mut kept, mut idle] = clients;
    assert_eq!(idle.0.read_to_end(&mut Vec::new()).unwrap(), 0);
    kept.write(b"GET /");
    assert_eq!(status(&kept.response()), 408);
}

#[test]
fn early_hints_can_be_kept_from_http1_clients() {
    for (mode, expected) in [(EarlyHints::All, 103), (EarlyHints::Http2, 204)] {
        let shard = shard(&[ClientField::EarlyHints(mode)]);
        let backend = Scripted::answering("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 \r\n\r\n");
        shard.backend("a", Http1, &[backend.address]);
        assert_eq!(status(&shard.ask(GET)), expected);
    }
}

#[test]
fn a_handshake_selects_the_protocols_of_the_policy() {
    let terminate = ListenerProtocol::Tls(TlsMode::Terminate);
    for (protocol, names, offered, expected) in [
        (
            terminate,
            &["postgresql"][..],
            "postgresql",
            Some("postgresql"),
        ),
        (terminate, &[], "postgresql", None),
        (ListenerProtocol::Https, &[], "http/1.0", Some("http/1.0")),
        (
            ListenerProtocol::Https,
            &["postgresql"],
            "h2,http/1.1",
            Some("h2"),
        ),
        (
            ListenerProtocol::Https,
            &["http/1.1"],
            "h2,http/1.1",
            Some("http/1.1"),
        ),
    ] {
        let made = certificate("a.test");
        let shard = Shard::with(vec![], |_| {});
        set_certificate(&shard.plane, "a", &made);
        let setting = ClientSetting {
            policy: api::Kind::ClientPolicy.object("shop", "p"),
            field: ClientField::Alpn(Vec::from_iter(names.iter().map(ToString::to_string))),
        };
        let spec = ListenerSpec {
            protocol,
            client_settings: vec![setting],
            ..listener(None, Some("a"))
        };
        let mut entries = entries(vec![("web", spec)], vec![]);
        entries.extend((protocol == terminate).then(|| stream_rule("web")));
        shard.serve_entries(entries);
        shard.backend("web", Http1, &[Scripted::ok().address]);
        let mut roots = rustls::RootCertStore::empty();
        roots.add(made.chain[0].clone().into()).unwrap();
        let mut config = rustls::ClientConfig::clone(&http2_over_tls(roots));
        config.alpn_protocols = Vec::from_iter(offered.split(',').map(Vec::from));
        let mut client =
            rustls::ClientConnection::new(config.into(), "a.test".try_into().unwrap()).unwrap();
        client.complete_io(&mut shard.connect().0).unwrap();
        assert_eq!(
            client.alpn_protocol(),
            expected.map(str::as_bytes),
            "{names:?} {offered}"
        );
    }
}

#[test]
fn the_policy_limits_the_time_for_a_proxy_header_and_the_age_of_a_connection() {
    let handshake = ClientTimeouts {
        handshake_ms: Some(100),
        ..ClientTimeouts::default()
    };
    let strict = shard(&[ClientField::Timeouts(handshake), proxy_protocol(true, 127)]);
    let mut client = strict.connect();
    client.write(&V1[..10]);
    assert!(client.is_closed());
    let young = shard(&[ClientField::Timeouts(ClientTimeouts {
        connection_ms: Some(100),
        ..ClientTimeouts::default()
    })]);
    let mut client = young.connect();
    wait_for(|| client.get("/").contains("connection: close").then_some(()));
}
