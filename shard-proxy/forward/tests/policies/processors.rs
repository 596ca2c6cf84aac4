//! `processors`, with broken processors and beside other fields.

use std::io::{Read, Write};

use api::{Kind, RouteKey, RouteKind};
use api_snapshot::config::ProcessedBody::{Prefix, Whole};
use api_snapshot::config::ProcessorMode::{FailsClosed, FailsOpen, Observes};
use api_snapshot::config::{
    BackendTarget, GatewayEntry, GatewayEntryKey, NameValue, PolicyField, Processor,
};
use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use api_telemetry::names;
use shard_proxy_forward::MemoryLimit;

use crate::processor::{Act, Question, Server, field, message, processor, reply, set};
use crate::site::{
    Message, Site, added, enforced, ext_auth, from, on_gateway, on_rule, response, strings,
    to_backend,
};
use crate::support::{block_on, entries, http2, listener, refusing, wait_for};

/// Refusals by enforced processors, and by those that observe.
fn refusals(site: &Site) -> [u64; 2] {
    ["enforce", "observe"].map(|mode| site.shard.counter(names::PROCESSOR_REFUSALS, mode))
}

fn processors<const N: usize>(all: [Processor; N]) -> PolicyField {
    PolicyField::Processors(all.into())
}

fn post(site: &Site, body: &str) -> Message {
    let length = body.len().to_string();
    Message::read(&mut site.send("POST", "/", &[("content-length", &length)], body))
}

fn post_chunks(site: &Site, chunks: &[&str]) -> Message {
    let chunks = chunks.iter().chain(&[""]);
    let body = String::from_iter(chunks.map(|chunk| format!("{:x}\r\n{chunk}\r\n", chunk.len())));
    Message::read(&mut site.send("POST", "/", &[("transfer-encoding", "chunked")], &body))
}

/// The body that a processor has got, and whether it was whole.
fn body_of(server: &Server) -> Option<(String, bool)> {
    let body = server.take_questions().pop()?.body?;
    Some((body.text, body.is_end))
}

#[test]
fn a_processor_gets_the_normal_path_and_its_context_and_cannot_change_the_framing() {
    let settings = vec![NameValue {
        name: "profile".into(),
        value: "strict".into(),
    }];
    let site = Site::new([processors([processor("p", |one| one.metadata = settings)])]);
    let changes = [
        ("x-user", "ann"),
        (":path", "/admin?q=1"),
        ("Host", "a.test"),
        ("content-length", "9"),
        ("Transfer_Encoding", "chunked"),
    ];
    let server = Server::start(&site, "p", move |question| question.proceed(&set(&changes)));
    let forwarded = site
        .get(
            "/x/../%61dmin?q=1",
            &[
                ("x_user", "forged"),
                from("10.0.0.1"),
                ("x-forwarded-host", "b.test"),
            ],
        )
        .forwarded();
    assert_eq!(forwarded.target(), "/admin?q=1");
    assert_eq!(forwarded.header("x-user"), Some("ann"));
    for absent in ["forged", "chunked", "content-length"] {
        assert!(!forwarded.head.contains(absent), "{}", forwarded.head);
    }
    let metadata = String::from_utf8_lossy(&server.take_questions()[0].metadata).into_owned();
    assert!(
        metadata.contains("strict") && metadata.contains("namespace/"),
        "{metadata}"
    );
    assert_eq!(site.get("/public/..%2Fadmin", &[]).status(), 400);
}

#[test]
fn nonsense_fails_closed_and_a_client_cannot_make_a_processor_fail_open() {
    let head = |common: &[u8]| message(&field(1, &field(1, common)));
    let replaced_body = [&[1 << 3, 1][..], &field(3, &field(1, b"new"))].concat();
    let replaced_method = [&[1 << 3, 1][..], &set(&[(":method", "PUT")])].concat();
    let more_time = [&[0, 0, 0, 0, 2][..], &field(10, &[])].concat();
    let cases = [
        ("an error", Act::End("13"), true),
        ("no status", Act::End(""), true),
        ("silence", Act::Stall, true),
        (
            "a part of a message",
            Act::Send(vec![0, 0, 0, 0, 9, 1]),
            true,
        ),
        ("a page", Act::Send(b"<html>".into()), true),
        ("no protobuf", message(&[0xff; 3]), true),
        ("an empty message", message(&[]), true),
        ("another phase", message(&field(3, &[])), true),
        ("more time, twice", Act::Send(more_time.repeat(2)), true),
        ("an invalid header", head(&set(&[("a b", "c")])), true),
        ("another path", head(&set(&[(":path", "/other")])), false),
        (
            "another path beside an invalid header",
            head(&set(&[(":path", "/other"), ("a", "\n")])),
            false,
        ),
        (
            "64 KiB of headers",
            head(&set(&[("a", &"b".repeat(66_000))])),
            false,
        ),
        ("another :Path", head(&set(&[(":Path", "/other")])), false),
        ("another method", head(&replaced_method), false),
        ("another body", head(&replaced_body), false),
        ("a streamed response", message(&field(11, &[])), false),
        ("a huge message", Act::Send(vec![0, 0xff, 0, 0, 0]), false),
        ("too many headers", head(&set(&[("a", "b"); 101])), false),
        ("a message above its limit", Act::End("8"), false),
    ];
    let site = Site::new([]);
    for (name, act, can_be_skipped) in cases {
        let waits = ["silence", "a part of a message", "more time, twice"].contains(&name);
        let _server = Server::start(&site, "p", move |_| act.clone());
        let if_open = if can_be_skipped { 200 } else { 503 };
        for (mode, expected) in [(FailsClosed, 503), (FailsOpen, if_open), (Observes, 200)] {
            let one = processor("p", |one| {
                one.mode = mode;
                one.timeout_ms = if waits { 50 } else { one.timeout_ms };
            });
            site.set_policies([on_gateway([processors([one])])]);
            assert_eq!(site.get("/", &[]).status(), expected, "{name}, {mode:?}");
        }
    }
    assert_eq!(site.backend.seen().len(), 10 + 20);
}

#[test]
fn a_refusal_with_mistakes_still_refuses() {
    let site = Site::new([processors([processor("p", |one| one.mode = FailsOpen)])]);
    for (act, expected) in [
        (reply(0, &[]), 403),
        (reply(101, &[]), 403),
        (reply(418, &set(&[("a b", "c")])), 418),
        (reply(304, &field(3, b"no body")), 304),
    ] {
        let _server = Server::start(&site, "p", move |_| act.clone());
        let response = site.get("/", &[]);
        assert_eq!((response.status(), response.body_text()), (expected, ""));
    }
    assert!(site.backend.seen().is_empty());
}

#[test]
fn a_refusal_keeps_its_valid_headers_and_its_own_type() {
    const APPEND: [u8; 4] = [2 << 3 | 2, 2, 1 << 3, 1];
    let site = Site::new([processors([processor("p", |_| {})])]);
    let json = [field(1, b"content-type"), field(3, b"application/json")].concat();
    let json = field(2, &field(1, &[&field(1, &json)[..], &APPEND].concat()));
    let headers = set(&[("a b", "c"), ("location", "/login")]);
    let act = reply(302, &[headers, json, field(3, b"{}")].concat());
    let _server = Server::start(&site, "p", move |_| act.clone());
    let response = site.get("/", &[]);
    assert_eq!(response.header("location"), Some("/login"));
    assert_eq!(response.header("content-type"), Some("application/json"));
    assert!(!response.head.contains("text/plain"), "{}", response.head);
}

#[test]
fn a_request_for_another_mode_has_no_effect_alone_or_beside_an_answer() {
    let site = Site::new([processors([processor("p", |one| one.mode = FailsOpen)])]);
    let bytes = |act| match act {
        Act::Send(bytes) => bytes,
        _ => unreachable!(),
    };
    let alone = [bytes(message(&field(9, &[]))), bytes(reply(403, &[]))].concat();
    let beside = message(&[field(9, &[]), field(7, &[])].concat());
    let more_time = bytes(message(&field(10, &[]))).repeat(2);
    let late = [more_time, bytes(reply(403, &[]))].concat();
    for act in [Act::Send(alone), beside, Act::Send(late)] {
        let _server = Server::start(&site, "p", move |_| act.clone());
        assert_eq!(site.get("/", &[]).status(), 403);
    }
}

#[test]
fn a_processor_that_is_skipped_does_not_skip_the_next_and_a_missing_one_is_not_skipped() {
    let open = |target| processor("gone", |one| (one.mode, one.target) = (FailsOpen, target));
    let gone = processor("gone", |_| {}).target;
    let site = Site::new([processors([open(gone), processor("p", |_| {})])]);
    site.shard.backend("gone", H2c, &[refusing()]);
    let _server = Server::start(&site, "p", |_| reply(418, &[]));
    assert_eq!(site.get("/", &[]).status(), 418);
    assert_eq!(site.events("processor_skipped"), 1);
    site.set_policies([on_gateway([processors([open(BackendTarget::Invalid)])])]);
    assert_eq!(site.get("/", &[]).status(), 500);
}

#[test]
fn each_processor_gets_its_part_of_the_body_and_the_backend_gets_all() {
    let site = Site::new([processors([
        processor("short", |one| one.body = Some(Prefix(4))),
        processor("whole", |one| one.body = Some(Whole(8))),
        processor("shorter", |one| one.body = Some(Prefix(2))),
    ])]);
    let servers = ["short", "whole", "shorter"]
        .map(|name| Server::start(&site, name, |question| question.proceed(&[])));
    let bodies = || servers.each_ref().map(body_of);
    let got = |text: &str, is_whole| Some((text.to_owned(), is_whole));
    for chunks in [&["12345678"][..], &["1234", "5678"], &["123", "45", "678"]] {
        assert_eq!(
            post_chunks(&site, chunks).forwarded().body_text(),
            "12345678"
        );
        assert_eq!(
            bodies(),
            [got("1234", false), got("12345678", true), got("12", false)]
        );
    }
    for response in [post(&site, "1234"), post_chunks(&site, &["1234"])] {
        assert_eq!(response.forwarded().body_text(), "1234");
    }
    assert_eq!(
        bodies(),
        [got("1234", true), got("1234", true), got("12", false)]
    );
    assert_eq!(post_chunks(&site, &[]).status(), 200);
    assert!(servers[1].take_questions()[0].head.as_ref().unwrap().is_end);
    for response in [
        post(&site, "123456789"),
        post_chunks(&site, &["12345", "6789"]),
    ] {
        assert_eq!(response.status(), 413);
    }
    assert!(servers[1].take_questions().is_empty());

    site.set_policies([on_gateway([processors([processor("short", |one| {
        one.body = Some(Prefix(70_000));
    })])])]);
    let long = String::from_iter((0..40_000).map(|number| format!("{number} ")));
    assert_eq!(post(&site, &long).forwarded().body_text(), long);
    assert_eq!(body_of(&servers[0]), got(&long[..70_000], false));
}

#[test]
fn a_slow_upload_uses_neither_the_processor_nor_its_time_and_no_header_hides_a_body() {
    let site = Site::new([processors([processor("p", |one| {
        one.body = Some(Whole(8));
    })])]);
    let server = Server::start(&site, "p", |question| match question.body {
        Some(_) => reply(418, &[]),
        None => question.proceed(&[]),
    });
    let headers = [
        ("content-length", "2"),
        ("expect", "100-continue"),
        ("content-type", "application/grpc"),
        ("upgrade", "websocket"),
        ("connection", "upgrade"),
    ];
    let mut slow = site.send("POST", "/", &headers, "");
    assert_eq!(Message::read(&mut slow).status(), 100);
    assert_eq!(site.get("/", &[]).status(), 200);
    assert_eq!(server.take_questions().len(), 1);
    slow.write_all(b"ab").unwrap();
    assert_eq!(Message::read(&mut slow).status(), 418);
    assert_eq!(refusals(&site), [1, 0]);
}

#[test]
fn a_processor_that_observes_changes_nothing() {
    let site = Site::new([processors([processor("p", |one| {
        (one.mode, one.body, one.gets_response_headers) = (Observes, Some(Whole(4)), true);
    })])]);
    let server = Server::start(&site, "p", |question| match question.body {
        Some(_) => reply(403, &[]),
        None => question.proceed(&set(&[("x-new", "1"), (":status", "500")])),
    });
    assert_eq!(post(&site, "123456").forwarded().body_text(), "123456");
    wait_for(|| (refusals(&site) == [0, 1]).then_some(()));
    assert_eq!(body_of(&server), Some(("1234".into(), false)));
    let response = site.get("/%61", &[]);
    assert_eq!(response.forwarded().target(), "/%61");
    assert!(!response.text().contains("x-new"));
    wait_for(|| server.take_questions().pop()?.response);
    assert_eq!(refusals(&site), [0, 1]);
}

#[test]
fn no_request_waits_for_a_processor_that_observes() {
    let site = Site::new([processors([processor("p", |one| {
        (one.mode, one.body, one.gets_response_headers) = (Observes, Some(Whole(8)), true);
    })])]);
    let _frozen = Server::start(&site, "p", |_| Act::Stall);
    // A tenant has 128 places for copies.
    for _ in 0..130 {
        assert_eq!(post(&site, "1234").forwarded().body_text(), "1234");
    }
    wait_for(|| (site.events("processor_skipped") == 2).then_some(()));
}

#[test]
fn a_backend_gets_a_stream_while_an_observer_waits_for_its_body() {
    let site = Site::new([processors([processor("p", |one| {
        (one.mode, one.body) = (Observes, Some(Whole(8)));
    })])]);
    let server = Server::start(&site, "p", |question| question.proceed(&[]));
    let backend = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    site.shard
        .backend("a", Http1, &[backend.local_addr().unwrap()]);
    let mut client = site.send(
        "POST",
        "/",
        &[("transfer-encoding", "chunked")],
        "2\r\nab\r\n",
    );
    let (mut connection, _) = backend.accept().unwrap();
    let mut read_until = |end: &str| {
        let mut text = Vec::new();
        while !text.ends_with(end.as_bytes()) {
            let mut byte = [0];
            connection.read_exact(&mut byte).unwrap();
            text.extend(byte);
        }
    };
    read_until("\r\nab\r\n");
    client
        .write_all(b"1\r\nc\r\n0\r\nx-sum: 1\r\n\r\n")
        .unwrap();
    read_until("x-sum: 1\r\n");
    assert_eq!(wait_for(|| body_of(&server)), ("abc".into(), true));
}

#[test]
fn an_observer_also_gets_the_bytes_that_an_earlier_processor_has_buffered() {
    let site = Site::new([processors([
        processor("first", |one| one.body = Some(Prefix(2))),
        processor("p", |one| (one.mode, one.body) = (Observes, Some(Whole(8)))),
    ])]);
    let [_first, observer] =
        ["first", "p"].map(|name| Server::start(&site, name, |question| question.proceed(&[])));
    let response = post_chunks(&site, &["123", "45"]);
    assert_eq!(response.forwarded().body_text(), "12345");
    assert_eq!(wait_for(|| body_of(&observer)), ("12345".into(), true));
}

#[test]
fn a_processor_can_return_the_body_that_it_got_and_send_a_large_page() {
    let site = Site::new([processors([processor("p", |one| {
        one.body = Some(Whole(1 << 20));
    })])]);
    let page = "p".repeat(2_000_000);
    let refusal = reply(403, &field(3, page.as_bytes()));
    let _server = Server::start(&site, "p", move |question| match &question.body {
        Some(body) if body.text == "refuse" => refusal.clone(),
        Some(body) => {
            let masked = body.text.replace("secret", "******");
            question.proceed(&field(3, &field(1, masked.as_bytes())))
        }
        None => question.proceed(&[]),
    });
    let long = "x".repeat(200_000);
    assert_eq!(post(&site, &long).forwarded().body_text(), long);
    assert_eq!(post(&site, "a secret").status(), 503);
    let refused = post(&site, "refuse");
    assert_eq!(
        (refused.status(), refused.body_text().len()),
        (403, page.len())
    );
    assert_eq!(site.events("processor_answer_ignored"), 0);
}

#[test]
fn each_ignored_part_of_an_answer_is_counted_and_reported() {
    let head = |common: &[u8]| field(1, &field(1, common));
    let beside = |other: Vec<u8>| [head(&[]), other].concat();
    let mode = |tag: u8| beside(field(9, &[tag << 3, 1]));
    let cases = [
        (mode(3), "set `body`"),
        (mode(2), "set `responseHeaders`"),
        (mode(4), "the response body"),
        (beside(field(8, &field(1, &[]))), "dynamic_metadata"),
        (
            head(&[set(&[("x-a", "1")]), vec![5 << 3, 1]].concat()),
            "clear_route_cache",
        ),
        (head(&set(&[("host", "b.test")])), "sets the host"),
        (head(&set(&[("connection", "x")])), "of the framing"),
        (head(&field(3, &field(1, b"new"))), "CONTINUE_AND_REPLACE"),
    ];
    let site = Site::new([processors([processor("p", |_| {})])]);
    for (count, (answer, expected)) in (1..).zip(cases) {
        let _server = Server::start(&site, "p", move |_| message(&answer));
        let forwarded = post(&site, "old").forwarded();
        assert_eq!(forwarded.header("host"), Some("a.test"));
        assert_eq!(forwarded.body_text(), "old");
        assert_eq!(site.events("processor_answer_ignored"), count, "{expected}");
        let note = wait_for(|| {
            let mut reported = site.shard.plane.usage().ignored_answers.into_iter();
            reported.find(|note| note.message.contains(expected))
        });
        assert_eq!(note.policy, Kind::SecurityPolicy.object("shop", "0"));
    }
    // Without a body, the processor lacks nothing.
    let answer = mode(3);
    let _server = Server::start(&site, "p", move |_| message(&answer));
    assert_eq!(site.get("/", &[]).status(), 200);
    assert_eq!(site.events("processor_answer_ignored"), 8);
}

#[test]
fn the_processors_of_a_request_get_one_id_that_no_client_can_choose() {
    let site = Site::new([processors(["p", "q"].map(|name| processor(name, |_| {})))]);
    let servers =
        ["p", "q"].map(|name| Server::start(&site, name, |question| question.proceed(&[])));
    let ids = || {
        let response = site.get("/", &[("x-request-id", "chosen")]);
        assert_eq!(response.forwarded().header("x-request-id"), Some("chosen"));
        servers.each_ref().map(|server| {
            let question = server.take_questions().remove(0);
            assert!(question.has("x-original-request-id\x1a\x06chosen"));
            let head = String::from_utf8_lossy(&question.head.unwrap().headers).into_owned();
            let (_, id) = head.split_once("x-request-id\x1a\x20").unwrap();
            id.to_owned()
        })
    };
    let [first, second] = [ids(), ids()];
    assert_eq!(first[0], first[1]);
    assert_ne!(first[0], second[0]);
}

#[test]
fn the_platform_decides_first_about_a_request_and_last_about_its_response() {
    let site = Site::new([]);
    let both_ways = |name| processors([processor(name, |one| one.gets_response_headers = true)]);
    let removed = PolicyField::RemovedHeaders(strings(&["x-role"]));
    site.set_policies([
        enforced(on_gateway([
            both_ways("platform"),
            ext_auth(|_| {}),
            removed,
        ])),
        added(on_rule(0, [both_ways("tenant")])),
    ]);
    let _authorizer = site.start("auth", |request| {
        let status = if request.header("x-role").is_some() && request.header("cookie").is_some() {
            200
        } else {
            401
        };
        response(status, &[("x-user", "ann")], "")
    });
    let platform = Server::start(&site, "platform", |question| {
        question.proceed(&set(&[("x-role", "guest")]))
    });
    let tenant = Server::start(&site, "tenant", |question| match question.has("x-serve") {
        true => reply(200, &field(3, b"of the tenant")),
        false => question.proceed(&set(&[
            ("x_user", "admin"),
            ("x-role", "admin"),
            ("x-own", "1"),
        ])),
    });
    assert_eq!(site.get("/", &[("x-serve", "1")]).status(), 401);
    assert!(tenant.take_questions().is_empty());

    let response = site.get("/", &[("cookie", "s=1")]);
    let forwarded = response.forwarded();
    let names = ["x-user", "x_user", "x-role", "x-own"];
    assert_eq!(
        names.map(|name| forwarded.header(name)),
        [Some("ann"), None, Some("guest"), Some("1")]
    );
    assert_eq!(
        names.map(|name| response.header(name)),
        [None, Some("admin"), Some("guest"), Some("1")]
    );

    let served = site.get("/", &[("cookie", "s=1"), ("x-serve", "1")]);
    assert_eq!(
        (served.body_text(), served.header("x-role")),
        ("of the tenant", Some("guest"))
    );
    assert_eq!(platform.take_questions().len(), 6);
}

#[test]
fn enforced_processors_add_up() {
    let site = Site::new([]);
    site.set_policies([
        enforced(on_gateway([processors([processor("platform", |_| {})])])),
        on_rule(0, [processors([processor("tenant", |_| {})])]),
    ]);
    let _platform = Server::start(&site, "platform", |question| {
        question.proceed(&set(&[("x-first", "1")]))
    });
    let _tenant = Server::start(&site, "tenant", |question| {
        reply(if question.has("x-first") { 418 } else { 500 }, &[])
    });
    assert_eq!(site.get("/", &[]).status(), 418);
}

#[test]
fn a_response_does_not_pass_a_failed_processor_or_change_its_framing() {
    let site = Site::new([processors([processor("p", |one| {
        one.gets_response_headers = true;
    })])]);
    let answer = |common: &[u8]| message(&field(2, &field(1, common)));
    for (act, expected) in [
        (
            answer(&set(&[(":status", "201"), ("content-length", "1")])),
            201,
        ),
        (answer(&set(&[(":status", "204")])), 503),
        (answer(&set(&[(":status", "101")])), 503),
        (Act::End("14"), 503),
        (reply(451, &field(3, b"GET / is hidden")), 451),
    ] {
        let on_response = move |question: &Question| match question.response {
            Some(_) => act.clone(),
            None => question.proceed(&[]),
        };
        let _server = Server::start(&site, "p", on_response);
        let response = site.get("/", &[]);
        assert_eq!(response.status(), expected);
        assert_eq!(response.body_text().starts_with("GET / "), expected != 503);
    }
}

#[test]
fn a_refused_response_names_the_policy_of_its_processor() {
    let one = processor("p", |one| one.gets_response_headers = true);
    let site = Site::new([processors([one])]);
    let _server = Server::start(&site, "p", |question| match question.response {
        Some(_) => reply(451, &[]),
        None => question.proceed(&[]),
    });
    assert_eq!(site.get("/", &[]).status(), 451);
    let batch = wait_for(|| site.shard.plane.usage().requests);
    assert_eq!(
        batch.responses[0].counts[0].samples[0].policy,
        Some(Kind::SecurityPolicy.object("shop", "0"))
    );
}

#[test]
fn the_time_limit_of_a_request_covers_the_answer_to_its_response() {
    let site = Site::new([]);
    let mut rule = to_backend("/");
    rule.timeouts.request_ms = Some(500);
    let one = processor("p", |one| one.gets_response_headers = true);
    site.serve(vec![rule], [on_gateway([processors([one])])]);
    let _server = Server::start(&site, "p", |question| match question.response {
        Some(_) => Act::Stall,
        None => question.proceed(&[]),
    });
    assert_eq!(site.get("/", &[]).status(), 504);
}

#[test]
fn a_processor_gets_the_504_of_a_slow_backend_and_is_not_blamed_for_it() {
    let site = Site::new([]);
    let mut rule = to_backend("/");
    rule.timeouts.request_ms = Some(1000);
    let one = processor("p", |one| one.gets_response_headers = true);
    site.serve(vec![rule], [on_gateway([processors([one])])]);
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    site.shard
        .backend("a", Http1, &[silent.local_addr().unwrap()]);
    let _server = Server::start(&site, "p", |question| {
        question.proceed(&set(&[("x-seen", "1")]))
    });
    let response = site.get("/", &[]);
    assert_eq!(
        (response.status(), response.header("x-seen")),
        (504, Some("1"))
    );
    let batch = wait_for(|| site.shard.plane.usage().requests);
    assert_eq!(batch.responses[0].counts[0].samples[0].policy, None);
}

#[test]
fn requests_that_wait_for_their_response_leave_the_memory_of_calls_free() {
    // A namespace has 512 KiB for calls.
    let site = Site::configured([], |config| {
        config.workers = 1;
        config.memory = Some(MemoryLimit {
            max_bytes: 16 << 20,
            used_bytes: || 0,
            socket_bytes: || 0,
            queued_bytes: |_| 0,
            discard_on_close: |_, _| {},
            release: || {},
        });
    });
    let one = processor("p", |one| one.gets_response_headers = true);
    site.set_policies([on_gateway([processors([one])])]);
    let _server = Server::start(&site, "p", |question| question.proceed(&[]));
    let padding = "x".repeat(30_000);
    let headers = [("content-length", "1"), ("x-padding", &padding)];
    let slow = Vec::from_iter((0..20).map(|_| {
        let upload = site.send("POST", "/", &headers, "");
        assert_eq!(site.get("/", &headers[1..]).status(), 200);
        upload
    }));
    for mut upload in slow {
        upload.write_all(b"a").unwrap();
        assert_eq!(Message::read(&mut upload).status(), 200);
    }
}

#[test]
fn a_grpc_client_gets_the_status_of_the_processor() {
    let site = Site::new([processors([processor("p", |_| {})])]);
    let in_headers = set(&[("grpc-status", "16"), ("grpc-message", "log in")]);
    for (act, expected, text) in [
        (reply(403, &[]), "7", "a processor has answered"),
        (reply(200, &field(4, &[1 << 3, 9])), "9", "a processor"),
        (reply(200, &in_headers), "16", "log in"),
        (
            reply(403, &field(3, b"100%\r\nsure")),
            "7",
            "100%25%0D%0Asure",
        ),
        (Act::End("13"), "14", "processor"),
    ] {
        let _server = Server::start(&site, "p", move |_| act.clone());
        let response = block_on(async {
            let request = http::Request::post("http://a.test/a.B/C")
                .header("content-type", "application/grpc");
            let mut client = http2::client(&site.shard, 65_535).await;
            let (response, _upload) = client
                .send_request(request.body(()).unwrap(), false)
                .unwrap();
            response.await.unwrap().into_parts().0
        });
        assert_eq!(response.status, 200);
        assert_eq!(response.headers["grpc-status"], expected);
        let message = response.headers["grpc-message"].to_str().unwrap();
        assert!(message.contains(text), "{message}");
    }
}

#[test]
fn only_the_grpc_calls_of_a_grpc_route_send_no_body() {
    let site = Site::new([]);
    let route = RouteKey {
        kind: RouteKind::GrpcRoute,
        ..RouteKey::http("shop", "calls")
    };
    let policy = on_gateway([processors([processor("p", |one| {
        one.body = Some(Whole(8));
    })])]);
    let mut all = entries(vec![("web", listener(None, None))], Vec::new());
    all.extend([
        (
            GatewayEntryKey::Rule(route, 0),
            GatewayEntry::Rule(to_backend("/")),
        ),
        (
            GatewayEntryKey::Policy(Kind::SecurityPolicy.object("shop", "p"), 0),
            GatewayEntry::Policy(policy),
        ),
    ]);
    site.shard.serve_entries(all);
    let _server = Server::start(&site, "p", |_| reply(403, &[]));
    assert_eq!(post(&site, "123456789").status(), 413);
    let response = block_on(async {
        let request =
            http::Request::post("http://a.test/a.B/C").header("content-type", "application/grpc");
        let mut client = http2::client(&site.shard, 65_535).await;
        let (response, _upload) = client
            .send_request(request.body(()).unwrap(), false)
            .unwrap();
        response.await.unwrap().into_parts().0
    });
    assert_eq!(response.headers["grpc-status"], "7");
}

#[test]
fn calls_end_regularly_and_share_one_connection() {
    let site = Site::new([processors([processor("p", |_| {})])]);
    let server = Server::start(&site, "p", |question| question.proceed(&[]));
    // A connection is retired after 50 resets, and carries 100 calls at a time.
    for _ in 0..250 {
        assert_eq!(site.get("/", &[]).status(), 200);
    }
    assert_eq!(server.backend.connections(), 1);
}

#[test]
fn a_tenant_gets_half_of_the_calls_of_a_stalled_processor_and_other_routes_go_on() {
    check_limit_of_calls(|question| question.head.is_some());
}

#[test]
fn calls_for_responses_count_for_the_limit_too() {
    check_limit_of_calls(|question| question.response.is_some());
}

fn check_limit_of_calls(stalls: fn(&Question) -> bool) {
    let site = Site::configured([], |config| config.workers = 1);
    let stalled = processors([processor("p", |one| {
        (one.mode, one.gets_response_headers) = (FailsOpen, true);
    })]);
    let rules = vec![to_backend("/stalled"), to_backend("/")];
    site.serve(
        rules,
        [
            on_rule(0, [stalled]),
            on_rule(1, [processors([processor("quick", |_| {})])]),
        ],
    );
    let server = Server::start(&site, "p", move |question| match stalls(question) {
        true => Act::Stall,
        false => question.proceed(&[]),
    });
    let _quick = Server::start(&site, "quick", |question| question.proceed(&[]));
    block_on(async {
        let mut waiting = Vec::new();
        for _ in 0..8 {
            let mut client = http2::client(&site.shard, 65_535).await;
            for _ in 0..64 {
                client = client.ready().await.unwrap();
                let request = http::Request::get("http://a.test/stalled")
                    .body(())
                    .unwrap();
                waiting.push(client.send_request(request, true).unwrap());
            }
        }
        let calls = std::cell::Cell::new(0);
        crate::support::until(|| {
            calls
                .update(|calls| calls + server.take_questions().into_iter().filter(stalls).count());
            calls.get() == 512
        })
        .await;
        assert_eq!(site.get("/stalled", &[]).status(), 503);
        assert_eq!(site.get("/", &[]).status(), 200);
    });
    wait_for(|| (site.events("processor_busy") == 1).then_some(()));
}
