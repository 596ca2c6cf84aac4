//! `timeouts`, `retry`, `requestBody`, `concurrency` and `errorPages`.

use std::io::{ErrorKind, Read, Write};
use std::time::Duration;

use api_snapshot::config::{
    BackendTarget, Concurrency, ErrorPage, PageBody, PolicyField, PolicyTimeouts, Retry, Timeouts,
};
use api_snapshot::facts::BackendProtocol::Http1;
use api_snapshot::policy_facts::{DataContent, PolicyData};

use crate::passwords::basic_auth;
use crate::site::{Message, Site, data_key, enforced, on_gateway, response, silence, to_backend};
use crate::support::{HOUR, MARGIN, MARGIN_MS, Scripted, backend_key, read_head, refusing};

fn timeouts(request_ms: Option<u64>, idle_ms: Option<u64>) -> PolicyField {
    let total = Timeouts {
        request_ms,
        backend_request_ms: None,
    };
    PolicyField::Timeouts(PolicyTimeouts { total, idle_ms })
}

#[test]
fn silence_ends_a_request_also_if_its_rule_has_a_timeout() {
    let site = Site::new([]);
    let mut rule = to_backend("/");
    rule.timeouts.request_ms = Some(HOUR.as_millis() as u64);
    site.start("a", |_| silence());
    for policy in [
        on_gateway([timeouts(None, Some(50))]),
        enforced(on_gateway([timeouts(Some(50), None)])),
    ] {
        site.serve(vec![rule.clone()], [policy]);
        assert_eq!(site.get("/", &[]).status(), 504);
    }
}

#[test]
fn the_timeout_of_a_rule_wins_over_a_default() {
    let site = Site::new([]);
    let mut rule = to_backend("/");
    rule.timeouts.request_ms = Some(0);
    site.serve(vec![rule], [on_gateway([timeouts(Some(1), None)])]);
    site.start("a", |_| {
        std::thread::sleep(Duration::from_millis(100));
        response(200, &[], "")
    });
    assert_eq!(site.get("/", &[]).status(), 200);
}

#[test]
fn a_stream_outlasts_the_idle_limit_until_it_is_silent() {
    let site = Site::new([timeouts(None, Some(MARGIN_MS / 2))]);
    let backend = Scripted::new(|_, stream, _| {
        read_head(stream);
        stream
            .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\n")
            .unwrap();
        for _ in 0..30 {
            stream.write_all(b"x").unwrap();
            std::thread::sleep(MARGIN / 50);
        }
        silence();
    });
    site.shard.backend("a", Http1, &[backend.address]);
    let begun = std::time::Instant::now();
    assert_eq!(site.get("/", &[]).body.len(), 30);
    assert!(begun.elapsed() < crate::support::WAIT);
}

#[test]
fn the_retry_of_a_rule_loses_only_to_overrides() {
    let site = Site::new([]);
    let retry = |attempts| Retry {
        attempts,
        codes: vec![503],
        backoff_ms: Some(0),
    };
    let policy = on_gateway([PolicyField::Retry(retry(2))]);
    for (own, policy, requests) in [
        (None, policy.clone(), 3),
        (Some(retry(1)), policy.clone(), 2),
        (Some(retry(1)), enforced(policy), 3),
    ] {
        let (backend, mut rule) = (site.start("a", |_| response(503, &[], "")), to_backend("/"));
        rule.retry = own;
        site.serve(vec![rule], [policy]);
        assert_eq!(
            (site.get("/", &[]).status(), backend.seen().len()),
            (503, requests)
        );
    }
}

#[test]
fn a_body_above_its_limit_never_reaches_the_backend_whole() {
    let site = Site::new([PolicyField::BodyLimit(4)]);
    let chunked = ("transfer-encoding", "chunked");
    for (headers, body, status) in [
        (&[("content-length", "4")][..], "1234", 200),
        (&[chunked], "2\r\n12\r\n2\r\n34\r\n0\r\n\r\n", 200),
        (&[("content-length", "5")], "", 413),
        (
            &[("content-length", "5"), ("expect", "100-continue")],
            "",
            413,
        ),
        (&[chunked], "2\r\n12\r\n3\r\n345\r\n0\r\n\r\n", 413),
    ] {
        assert_eq!(
            Message::read(&mut site.send("POST", "/", headers, body)).status(),
            status,
            "{headers:?} {body}"
        );
    }
    assert_eq!(site.backend.seen().len(), 2);
}

#[test]
fn error_pages_replace_only_the_body() {
    let content = DataContent::Page("page".into());
    let page = |statuses: &[u16], includes_backends, body| ErrorPage {
        new_status: None,
        statuses: statuses.to_vec(),
        includes_backends,
        content_type: "text/html".into(),
        body,
    };
    let pages = PolicyField::ErrorPages(vec![
        page(&[401, 404, 503], false, PageBody::Inline("own".into())),
        page(&[500], true, PageBody::Data(data_key(content.clone()))),
    ]);
    let site = Site::new([]);
    site.serve(vec![to_backend("/app")], [on_gateway([pages.clone()])]);
    site.start("a", |request| {
        response(
            request.target()[5..].parse().unwrap(),
            &[
                ("etag", "\"1\""),
                ("retry-after", "7"),
                ("content-digest", "x"),
            ],
            "backend",
        )
    });
    let body = |path| site.get(path, &[]).body_text().to_owned();
    assert_eq!(
        ["/other", "/app/503", "/app/500"].map(body),
        ["own", "backend", "backend"]
    );

    site.set_data(content, Some(PolicyData::Text("stored".into())));
    let replaced = site.get("/app/500", &[]);
    assert_eq!((replaced.status(), replaced.body_text()), (500, "stored"));
    assert_eq!(
        ["content-type", "retry-after", "etag", "content-digest"].map(|name| replaced.header(name)),
        [Some("text/html"), Some("7"), None, None]
    );
    assert_eq!(site.ask("HEAD", "/other", &[]).body, b"");
    site.shard.backend("a", Http1, &[refusing()]);
    assert_eq!(body("/app"), "own");

    site.set_policies([on_gateway([pages, basic_auth()])]);
    let refusal = site.get("/", &[]);
    assert!(refusal.body_text() == "own" && refusal.header("www-authenticate").is_some());
}

#[test]
fn silence_ends_a_websocket() {
    let site = Site::new([timeouts(None, Some(MARGIN_MS))]);
    site.start("a", |_| {
        "HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n".into()
    });
    let mut client = site.shard.connect();
    client.write(
        b"GET / HTTP/1.1\r\nhost: a.test\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
    );
    assert_eq!(Message::read(&mut client.0).status(), 101);
    assert_eq!(
        client.0.read(&mut [0]).unwrap_err().kind(),
        ErrorKind::ConnectionReset
    );
}

#[test]
fn a_compressed_body_counts_and_passes_as_it_was_sent() {
    let mut bomb = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    bomb.write_all(&vec![0; 1 << 20]).unwrap();
    let bomb = bomb.finish().unwrap();
    let (site, expected) = (Site::new([PolicyField::BodyLimit(4096)]), bomb.clone());
    let backend = Scripted::new(move |_, stream, _| {
        let status = if Message::read(stream).body == expected {
            200
        } else {
            400
        };
        stream
            .write_all(response(status, &[], "").as_bytes())
            .unwrap();
    });
    site.shard.backend("a", Http1, &[backend.address]);
    let mut client = site.send(
        "POST",
        "/",
        &[
            ("content-encoding", "gzip"),
            ("content-length", &bomb.len().to_string()),
        ],
        "",
    );
    client.write_all(&bomb).unwrap();
    assert_eq!(Message::read(&mut client).status(), 200);
}

#[test]
fn response_headers_also_change_refusals() {
    let header = api_snapshot::config::NameValue {
        name: "x-frame-options".into(),
        value: "DENY".into(),
    };
    let changes = api_snapshot::config::HeaderChanges {
        set: vec![header],
        add: Vec::new(),
        remove: vec!["x-powered-by".into(), "content-length".into()],
    };
    let site = Site::new([
        PolicyField::ResponseHeaders(changes),
        PolicyField::Csrf(Vec::new()),
    ]);
    site.start("a", |_| {
        response(
            200,
            &[("x-frame-options", "other"), ("x-powered-by", "php")],
            "body",
        )
    });
    let refused =
        Message::read(&mut site.send("POST", "/", &[("sec-fetch-site", "cross-site")], ""));
    for (response, status) in [(site.get("/", &[]), 200), (refused, 403)] {
        assert_eq!(
            (response.status(), response.headers("x-frame-options")),
            (status, vec!["DENY"])
        );
        assert!(
            response.header("x-powered-by").is_none()
                && response.header("content-length").is_some()
        );
    }
}

#[test]
fn a_backend_supplies_error_pages_and_its_failure_keeps_the_error() {
    let site = Site::new([PolicyField::ErrorPages(vec![ErrorPage {
        new_status: None,
        statuses: vec![404],
        includes_backends: true,
        content_type: "text/html".into(),
        body: PageBody::Backend(BackendTarget::Backend(backend_key("pages"))),
    }])]);
    site.start("a", |request| {
        response(
            request.target()[1..4].parse().unwrap(),
            &[("etag", "\"1\"")],
            "original",
        )
    });
    site.start("pages", |request| match request.header("x-original-uri") {
        Some("/404?broken") => String::new(),
        Some("/404?large") => response(404, &[], &"x".repeat((1 << 20) + 1)),
        _ => response(410, &[("content-type", "text/x")], &request.head),
    });
    let page = site.get("/404?a=b", &[("cookie", "secret"), ("x-code", "forged")]);
    assert_eq!(
        (
            page.status(),
            page.header("content-type"),
            page.header("etag")
        ),
        (410, Some("text/x"), None)
    );
    let call = Message::of_head(page.body_text());
    assert_eq!(
        ["x-code", "x-original-uri", "cookie"].map(|name| call.header(name)),
        [Some("404"), Some("/404?a=b"), None]
    );
    for path in ["/500", "/404?broken", "/404?large"] {
        assert_eq!(site.get(path, &[]).body_text(), "original", "{path}");
    }
    assert_eq!(site.events("error_page_failed"), 2);
}

#[test]
fn a_request_counts_for_its_client_until_its_response_ends() {
    let site = Site::new([PolicyField::Concurrency(Concurrency {
        per_client: 1,
        except: Vec::new(),
    })]);
    site.start("a", |request| match request.target() {
        "/endless" => "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nx".into(),
        _ => response(200, &[], ""),
    });
    let status = |client| site.get("/", &[("x-forwarded-for", client)]).status();
    let mut open = site.send("GET", "/endless", &[("x-forwarded-for", "2001:db8::1")], "");
    read_head(&mut open).unwrap();
    assert_eq!(
        ["2001:db8::1", "2001:db8::2", "2001:db8:1::1", "192.0.2.1"].map(status),
        [429, 429, 200, 200]
    );
    drop(open);
    crate::support::wait_for(|| (status("2001:db8::1") == 200).then_some(()));
}
