//! No request passes without authorization, whatever the authorizer does.

use std::convert::Infallible;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};

use crate::support::{
    Scripted, Shard, backend_key, block_on, listener, read_head, read_message, rule, status,
};
use api_snapshot::config::{
    AuthProtocol, BackendTarget, ExternalAuth, Filter, HeaderChanges, ListenerSpec, ValueMatch,
    ValuePattern,
};
use api_snapshot::facts::BackendProtocol::Http1;
use bytes::Bytes;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use hyper_util::rt::{TokioExecutor, TokioIo};

const ALLOW: &str = "HTTP/1.1 200 OK\r\nHost: other\r\nX-User: ann\r\nContent-Type: text/html\r\nContent-Length: 2\r\n\r\nok";

fn over_http(response_headers: &[&str]) -> AuthProtocol {
    AuthProtocol::Http {
        path_prefix: "/check".into(),
        response_headers: response_headers.iter().map(ToString::to_string).collect(),
    }
}

pub(crate) fn auth(protocol: AuthProtocol, body_bytes_max: u32) -> Filter {
    Filter::ExternalAuth(Box::new(ExternalAuth {
        target: BackendTarget::Backend(backend_key("auth")),
        protocol,
        request_headers: vec!["cookie".into()],
        body_bytes_max,
        copies_only_listed: false,
    }))
}

fn protected(filters: Vec<Filter>, authorizer: SocketAddr) -> (Shard, Scripted) {
    let (shard, backend) = (
        Shard::with(vec![rule("/", &[("a", 1)], filters)], |_| {}),
        Scripted::ok(),
    );
    shard.backend("a", Http1, &[backend.address]);
    shard.backend("auth", Http1, &[authorizer]);
    (shard, backend)
}

#[test]
fn the_authorizer_sees_the_forwarded_path_and_sets_the_identity() {
    let authorizer = Scripted::answering(ALLOW);
    let remove = Filter::RequestHeaders(HeaderChanges {
        remove: vec!["x-user".into()],
        ..HeaderChanges::default()
    });
    let rewrite = Filter::PathRewrite {
        pattern: "^/v1".into(),
        substitution: String::new(),
    };
    let (shard, backend) = protected(
        vec![remove, rewrite, auth(over_http(&["x-user", "x-role"]), 0)],
        authorizer.address,
    );
    shard.ask(b"POST /v1/x/../%61?q HTTP/1.1\r\nHost: a.test\r\nAuthorization: t\r\nCookie: c\r\nX_User: forged\r\nX-Role: forged\r\n\
        Connection: x-user\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nb\r\n0\r\nX-User: forged\r\n\r\n");
    let (asked, forwarded) = (&authorizer.seen()[0], &backend.seen()[0]);
    let mut lines = Vec::from_iter(asked.trim_end().lines());
    lines.sort_unstable();
    assert_eq!(
        lines,
        [
            "POST /check/a?q HTTP/1.1",
            "authorization: t",
            "cdn-loop: shardway",
            "content-length: 0",
            "cookie: c",
            "host: a.test"
        ]
    );
    assert!(
        forwarded.starts_with("POST /a?q ")
            && forwarded.contains("x-user: ann")
            && !forwarded.contains("forged"),
        "{forwarded}"
    );
}

/// The lines that the backend gets, if the client sends `sent`, and the authorizer allows it with `answered`.
fn forwarded_lines(
    copies_only_listed: bool,
    listed: &[&str],
    sent: &str,
    answered: &str,
) -> Vec<String> {
    let response = format!("HTTP/1.1 200 OK\r\n{answered}\r\nContent-Length: 0\r\n\r\n");
    let authorizer = Scripted::answering(response.leak());
    let filter = Filter::ExternalAuth(Box::new(ExternalAuth {
        target: BackendTarget::Backend(backend_key("auth")),
        protocol: over_http(listed),
        request_headers: Vec::new(),
        body_bytes_max: 0,
        copies_only_listed,
    }));
    let (shard, backend) = protected(vec![filter], authorizer.address);
    shard.ask(format!("GET / HTTP/1.1\r\nHost: a.test\r\n{sent}\r\n\r\n").as_bytes());
    backend.seen()[0].lines().map(str::to_lowercase).collect()
}

#[test]
fn a_header_of_the_client_never_takes_the_place_of_one_that_is_not_copied() {
    let sent = "X-User: forged\r\nX_Role: forged\r\nX-Hop: forged\r\nX-Groups: staff\r\nX-Own: kept\r\n\
        Authorization: kept\r\nContent-Type: kept\r\nCache-Control: kept";
    let answered = "X-User: ann\r\nX-Role: secret\r\nX-Token: secret\r\nX-Hop: secret\r\nConnection: x-hop\r\n\
        X-Groups: staff\r\nX-Groups: secret\r\nAuthorization: kept\r\nContent-Type: secret\r\nCache-Control: secret";
    for listed in [&[][..], &["x-user"]] {
        let lines = forwarded_lines(true, listed, sent, answered);
        let count = |text: &str| lines.iter().filter(|line| line.contains(text)).count();
        assert_eq!(
            ["forged", "secret", "staff", ": kept", "x-user: ann"].map(count),
            [0, 0, 0, 4, listed.len()],
            "{lines:?}"
        );
    }
}

#[test]
fn control_headers_and_those_that_connection_names_are_never_copied() {
    let answered = "X-User: ann\r\nExpect: secret\r\nTrailer: secret\r\nProxy_Authorization: secret\r\n\
        Authorization: secret\r\nConnection: close, Authorization";
    let all = [
        "x-user",
        "expect",
        "trailer",
        "proxy_authorization",
        "authorization",
    ];
    for (copies_only_listed, listed) in [(false, &[][..]), (false, &all), (true, &all)] {
        let lines = forwarded_lines(copies_only_listed, listed, "Accept: */*", answered);
        assert!(lines.contains(&"x-user: ann".into()), "{lines:?}");
        assert!(!lines.concat().contains("secret"), "{lines:?}");
    }
}

#[test]
fn the_body_reaches_both_up_to_its_limit_and_keeps_its_headers() {
    let authorizer = Scripted::answering(ALLOW);
    let (shard, backend) = protected(vec![auth(over_http(&[]), 4)], authorizer.address);
    let mut client = shard.connect();
    client.write(
        b"PUT / HTTP/1.1\r\nHost: a.test\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n",
    );
    assert_eq!(status(&read_head(&mut client.0).unwrap()), 100);
    client.write(b"body");
    assert_eq!(status(&client.response()), 200);
    for seen in [&authorizer.seen()[0], &backend.seen()[0]] {
        assert!(
            seen.ends_with("body") && seen.contains("\nhost: a.test") && !seen.contains("html"),
            "{seen}"
        );
    }
    for rest in [
        "Content-Length: 5\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n1\r\n!\r\n0\r\n\r\n",
    ] {
        assert_eq!(
            status(&shard.ask(format!("PUT / HTTP/1.1\r\nHost: a\r\n{rest}").as_bytes())),
            413
        );
    }
    assert_eq!((authorizer.seen().len(), backend.seen().len()), (1, 1));
    assert_eq!(status(&shard.connect().get("/")), 200);
}

#[test]
fn an_authorizer_that_is_down_slow_or_cut_off_allows_nothing() {
    // The path says how many bytes it sends.
    let authorizer = Scripted::new(|_, stream, _| {
        let request = read_message(stream).unwrap();
        let count: usize = request.split(['/', ' ']).nth(3).unwrap().parse().unwrap();
        stream.write_all(&ALLOW.as_bytes()[..count]).unwrap();
        if request.contains("stall") {
            let _ = stream.read(&mut [0]);
        }
    });
    let (shard, backend) = protected(vec![auth(over_http(&[]), 0)], authorizer.address);
    let get = |path: &str| status(&shard.connect().get(path));
    std::thread::scope(|scope| {
        for count in [0, ALLOW.len() - 1] {
            scope.spawn(move || assert_eq!(get(&format!("/{count}/stall")), 503));
        }
        for count in 0..ALLOW.len() {
            assert_eq!(get(&format!("/{count}")), 503, "{count}");
        }
    });
    assert_eq!(get(&format!("/{}", ALLOW.len())), 200);
    for endpoints in [&[][..], &["127.0.0.1:1".parse().unwrap()]] {
        shard.backend("auth", Http1, endpoints);
        assert_eq!(get("/"), 503);
    }
    assert_eq!(backend.seen().len(), 1);
}

#[test]
fn the_client_gets_the_denial_but_never_a_success() {
    for (response, expected, text) in [
        (
            "HTTP/1.1 302 x\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n",
            302,
            "location: /login",
        ),
        (
            "HTTP/1.1 401 x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nwho\r\n0\r\n\r\n",
            401,
            "\r\n\r\nwho",
        ),
        ("HTTP/1.1 204 x\r\n\r\n", 403, ""),
    ] {
        let (shard, backend) = protected(
            vec![auth(over_http(&[]), 0)],
            Scripted::answering(response).address,
        );
        let response = shard
            .ask(b"GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
        assert!(
            status(&response) == expected && response.contains(text),
            "{response}"
        );
        assert_eq!(backend.connections(), 0);
    }
}

#[test]
fn filters_of_a_listener_run_before_matching() {
    let (shard, _backend) = protected(vec![], Scripted::answering(ALLOW).address);
    let mut for_ann = rule("/new", &[("a", 1)], vec![]);
    for_ann.matches[0].headers.push(ValueMatch {
        name: "x-user".into(),
        value: ValuePattern::Exact("ann".into()),
    });
    let filters = vec![
        auth(over_http(&[]), 0),
        Filter::PathRewrite {
            pattern: "old".into(),
            substitution: "new".into(),
        },
    ];
    shard.serve(
        vec![(
            "web",
            ListenerSpec {
                filters,
                ..listener(None, None)
            },
        )],
        vec![for_ann],
    );
    assert_eq!(status(&shard.connect().get("/old")), 200);
    shard.backend("auth", Http1, &[]);
    assert_eq!(status(&shard.connect().get("/unknown")), 503);
}

#[test]
fn hidden_dot_segments_do_not_reach_the_authorizer() {
    let (shard, _backend) = protected(
        vec![auth(over_http(&[]), 0)],
        Scripted::answering(ALLOW).address,
    );
    let paths = ["/public/..%2Fadmin", "/public/..;/admin", "/public/a%2Fb.c"];
    assert_eq!(
        paths.map(|path| status(&shard.connect().get(path))),
        [400, 400, 200]
    );
}

#[test]
fn authorizers_cannot_add_unlimited_headers() {
    let authorizer = Scripted::new(|_, stream, _| {
        for call in 0..6 {
            read_message(stream);
            let lines =
                Vec::from_iter((0..90).map(|line| format!("x{call}-{line}: 1"))).join("\r\n");
            write!(
                stream,
                "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n{lines}\r\n\r\n"
            )
            .unwrap();
        }
    });
    let (shard, _backend) = protected(vec![auth(over_http(&[]), 0); 6], authorizer.address);
    assert_eq!(status(&shard.connect().get("/")), 503);
}

/// Answers the calls of one connection with these bytes and this status in the trailers.
fn grpc_authorizer(body: &'static [u8], code: Option<u16>) -> SocketAddr {
    grpc_authorizer_that(move |_| (body, code))
}

/// The same, with an answer that depends on the message of the call.
pub(crate) fn grpc_authorizer_that(
    answer: impl Fn(&[u8]) -> (&'static [u8], Option<u16>) + Copy + Send + Sync + 'static,
) -> SocketAddr {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    let service = hyper::service::service_fn(
        move |call: http::Request<hyper::body::Incoming>| async move {
            let (body, code) = answer(&call.collect().await.unwrap().to_bytes());
            let trailers = code.map(|code| {
                Frame::trailers(
                    [("grpc-status".parse().unwrap(), code.into())]
                        .into_iter()
                        .collect(),
                )
            });
            let frames = [Frame::data(Bytes::from(body))]
                .into_iter()
                .chain(trailers)
                .map(Ok::<_, Infallible>);
            Ok::<_, Infallible>(http::Response::new(StreamBody::new(futures::stream::iter(
                frames,
            ))))
        },
    );
    std::thread::spawn(move || {
        block_on(async {
            let (stream, _) = socket.accept().unwrap();
            stream.set_nonblocking(true).unwrap();
            let stream = TokioIo::new(tokio::net::TcpStream::from_std(stream).unwrap());
            hyper::server::conn::http2::Builder::new(TokioExecutor::new())
                .serve_connection(stream, service)
                .await
        })
    });
    address
}

#[test]
fn only_a_complete_grpc_response_with_the_status_ok_allows() {
    const OK: &[u8] = &[0, 0, 0, 0, 2, 0x0a, 0];
    const PERMISSION_DENIED: &[u8] = &[0, 0, 0, 0, 4, 0x0a, 2, 0x08, 7];
    const EMPTY: &[u8] = &[0; 5];
    let cut = (0..OK.len()).map(|count| (&OK[..count], Some(0), 503));
    for (body, code, expected) in cut.chain([
        (OK, Some(0), 200),
        (OK, None, 503),
        (OK, Some(13), 503),
        (EMPTY, Some(0), 503),
        (PERMISSION_DENIED, Some(0), 403),
    ]) {
        let (shard, backend) = protected(
            vec![auth(AuthProtocol::Grpc, 0)],
            grpc_authorizer(body, code),
        );
        assert_eq!(
            status(&shard.connect().get("/")),
            expected,
            "{body:?} {code:?}"
        );
        assert_eq!(backend.connections(), u8::from(expected == 200));
    }
}

/// A field of a protobuf message with a short value.
pub(crate) fn field(number: u8, value: &[u8]) -> Vec<u8> {
    [
        &[number << 3 | 2, u8::try_from(value.len()).unwrap()],
        value,
    ]
    .concat()
}

#[test]
fn the_actions_of_grpc_decide_about_existing_headers() {
    let backend = Scripted::answering("HTTP/1.1 204 \r\nx-old: 1\r\n\r\n");
    let (append, action) = (|value| field(2, &[8, value]), |value| vec![24, value]);
    // The values in the request, and in the response.
    for (name, option, expected) in [
        ("x-old", vec![], ["2", "12"]),
        ("x-old", append(1), ["12"; 2]),
        ("x-old", append(0), ["2"; 2]),
        ("x-old", action(1), ["1"; 2]),
        ("x-new", action(1), ["2"; 2]),
        ("x-old", action(2), ["2"; 2]),
        ("x-old", action(3), ["2"; 2]),
        ("x-new", action(3), [""; 2]),
    ] {
        let header = [field(1, name.as_bytes()), field(2, b"2")].concat();
        let option = [field(1, &header), option].concat();
        let message = field(3, &[field(2, &option), field(6, &option)].concat());
        let body = [
            &[0, 0, 0, 0, u8::try_from(message.len()).unwrap()],
            &message[..],
        ]
        .concat();
        let authorizer = grpc_authorizer(body.leak(), Some(0));
        let (shard, _) = protected(vec![auth(AuthProtocol::Grpc, 0)], authorizer);
        shard.backend("a", Http1, &[backend.address]);
        let response = shard.ask(b"GET / HTTP/1.1\r\nHost: a\r\nx-old: 1\r\n\r\n");
        for (message, expected) in [backend.seen().pop().unwrap(), response]
            .iter()
            .zip(expected)
        {
            let values = message
                .lines()
                .filter_map(|line| line.strip_prefix(&format!("{name}: ")));
            assert_eq!(String::from_iter(values), expected, "{option:?}: {message}");
        }
    }
}
