//! `extAuth`.

use api_snapshot::config::{
    AuthorizerCache, BackendTarget, CredentialPlace, PolicyAuthorizer, PolicyField,
};
use api_snapshot::facts::BackendProtocol::Http1;

use crate::site::{
    Message, PAGE, Site, ext_auth, from, on_gateway, on_rule, response, silence, strings,
    to_backend,
};
use crate::support::{Scripted, refusing, wait_for};

/// The authorizer answers with the status in the header `X-Status`.
fn start(field: PolicyField) -> (Site, Scripted) {
    let site = Site::new([field]);
    let authorizer = site.start("auth", |request| {
        let headers = [
            ("x-user", "ann"),
            ("x-other", "1"),
            ("set-cookie", "a=1"),
            ("set-cookie", "b=2"),
        ];
        response(
            request.header("x-status").unwrap().parse().unwrap(),
            &headers,
            "",
        )
    });
    (site, authorizer)
}

#[test]
fn the_authorizer_gets_one_fixed_target_and_the_request_in_headers() {
    let (site, authorizer) = start(ext_auth(|auth| {
        auth.options.client_headers = strings(&["set-cookie"]);
    }));
    let headers = [
        from("10.0.0.1"),
        ("x-status", "202"),
        ("cookie", "s=1"),
        ("content-length", "3"),
        ("if-none-match", "*"),
        ("x-user", "forged"),
        ("x-original-url", "forged"),
        ("x_original_method", "forged"),
        ("x-forwarded-uri", "forged"),
    ];
    let response = Message::read(&mut site.send("PUT", "/a/../p?q=1", &headers, "abc"));
    let asked = &authorizer.seen()[0];
    assert!(
        asked.starts_with("GET /auth?x=1 ")
            && asked.ends_with("\r\n\r\n")
            && !asked.contains("forged"),
        "{asked}"
    );
    let asked = Message::of_head(asked);
    for (name, value) in [
        ("x-original-url", Some("http://a.test/p?q=1")),
        ("x-original-method", Some("PUT")),
        ("x-forwarded-uri", Some("/p?q=1")),
        ("x-real-ip", Some("10.0.0.1")),
        ("cookie", Some("s=1")),
        ("if-none-match", None),
    ] {
        assert_eq!(asked.header(name), value, "{name}");
    }
    let forwarded = response.forwarded();
    assert_eq!(
        (forwarded.target(), forwarded.body_text()),
        ("/p?q=1", "abc")
    );
    assert_eq!(
        [forwarded.header("x-user"), forwarded.header("x-other")],
        [Some("ann"), None]
    );
    assert_eq!(response.headers("set-cookie"), ["a=1", "b=2"]);
}

#[test]
fn only_a_browser_with_status_401_is_sent_to_sign_in() {
    let url = "https://login.test/start?rd={url}";
    let (site, _authorizer) = start(ext_auth(|auth| auth.options.sign_in_url = Some(url.into())));
    let response = site.get("/p?a=1&b=2", &[("x-status", "401"), PAGE]);
    assert_eq!(response.status(), 302);
    assert_eq!(
        response.header("location"),
        Some("https://login.test/start?rd=http%3A%2F%2Fa.test%2Fp%3Fa%3D1%26b%3D2")
    );
    assert_eq!(response.headers("set-cookie").len(), 2);
    assert_eq!(site.get("/", &[("x-status", "401")]).status(), 401);
    assert_eq!(site.get("/", &[("x-status", "403"), PAGE]).status(), 403);
    assert_eq!(site.backend.seen().len(), 0);
    assert_eq!(
        site.get("/", &[("x-status", "200")])
            .headers("set-cookie")
            .len(),
        0
    );
}

#[test]
fn other_successes_than_200_must_be_permitted() {
    let (site, _authorizer) = start(ext_auth(|auth| auth.options.allows_any_success = false));
    site.get("/", &[("x-status", "202")]);
    assert_eq!(site.backend.seen().len(), 0);
}

#[test]
fn a_failing_authorizer_refuses_unless_the_policy_allows_it() {
    for (allows, status) in [(false, 503), (true, 200)] {
        let policy = |timeout_ms| {
            ext_auth(|auth| {
                (auth.options.allows_on_failure, auth.options.timeout_ms) = (allows, timeout_ms);
            })
        };
        let (site, _authorizer) = start(policy(60_000));
        let check = || {
            let response = site.get("/", &[("x-status", "503"), ("x-user", "forged")]);
            assert_eq!(response.status(), status);
            assert!(!response.text().contains("forged"));
        };
        assert_eq!(site.get("/", &[("x-status", "403")]).status(), 403);
        check();
        site.shard.backend("auth", Http1, &[refusing()]);
        check();
        site.start("auth", |_| silence());
        site.set_policies([on_gateway([policy(50)])]);
        check();
        assert_eq!(
            site.events("authorizer_skipped"),
            if allows { 3 } else { 0 }
        );
    }
}

#[test]
fn an_invalid_reference_refuses_also_if_failures_are_allowed() {
    let site = Site::new([ext_auth(|auth| {
        (auth.filter.target, auth.options.allows_on_failure) = (BackendTarget::Invalid, true);
    })]);
    assert_eq!(site.get("/", &[]).status(), 500);
}

/// With a cache by the cookie `s`.
fn cached(
    ttl_secs: u32,
    covers_host: bool,
    change: impl FnOnce(&mut PolicyAuthorizer),
) -> PolicyField {
    ext_auth(|auth| {
        auth.options.cache = Some(AuthorizerCache {
            by: vec![CredentialPlace::Cookie("s".into())],
            ttl_secs,
            covers_host,
        });
        change(auth);
    })
}

/// Whether a request passes although the authorizer would refuse it.
fn is_cached(site: &Site, method: &str, target: &str, headers: &[(&str, &str)]) -> bool {
    let response = site.ask(
        method,
        target,
        &[headers, &[("x-status", "403"), ("x-user", "forged")]].concat(),
    );
    let passes = response.status() == 200;
    assert!(!passes || response.forwarded().header("x-user") == Some("ann"));
    passes
}

const SESSION: (&str, &str) = ("cookie", "s=1");
const ALLOW: (&str, &str) = ("x-status", "200");

#[test]
fn a_decision_is_reused_only_for_the_same_client_and_policy() {
    for covers_host in [false, true] {
        let field = cached(3600, covers_host, |_| {});
        let (site, _authorizer) = start(field.clone());
        site.serve(
            ["/", "/second"].map(to_backend).into(),
            [0, 1].map(|rule| on_rule(rule, [field.clone()])),
        );
        assert!(!is_cached(&site, "GET", "/", &[SESSION]));
        site.get("/", &[SESSION, ALLOW]).forwarded();
        for (method, target, headers, expected) in [
            ("GET", "/", &[("cookie", "other=2; s=1")][..], true),
            ("GET", "/a", &[SESSION], covers_host),
            ("GET", "/?a", &[SESSION], covers_host),
            ("PUT", "/", &[SESSION], covers_host),
            ("GET", "/a/..%2Fb", &[SESSION], false),
            ("GET", "/second", &[SESSION], false),
            ("GET", "/", &[("cookie", "s=2")], false),
            ("GET", "/", &[("cookie", "s=1; s=2")], false),
            ("GET", "/", &[SESSION, ("host", "b.test")], false),
            ("GET", "/", &[SESSION, from("10.0.0.2")], false),
        ] {
            assert_eq!(
                is_cached(&site, method, target, headers),
                expected,
                "{method} {target} {headers:?}"
            );
        }
    }
}

#[test]
fn some_decisions_are_not_reused_and_the_others_end() {
    let (site, _authorizer) = start(cached(3600, true, |auth| {
        auth.options.allows_on_failure = true;
    }));
    site.get("/", &[ALLOW]).forwarded();
    assert!(!is_cached(&site, "GET", "/", &[]));
    site.get("/", &[SESSION, ("x-status", "500")]).forwarded();
    assert!(!is_cached(&site, "GET", "/", &[SESSION]));
    site.set_policies([on_gateway([cached(3600, true, |auth| {
        auth.options.client_headers = strings(&["set-cookie"]);
    })])]);
    site.get("/", &[SESSION, ALLOW]).forwarded();
    assert!(!is_cached(&site, "GET", "/", &[SESSION]));
    site.set_policies([on_gateway([cached(1, true, |_| {})])]);
    site.get("/", &[SESSION, ALLOW]).forwarded();
    wait_for(|| (!is_cached(&site, "GET", "/", &[SESSION])).then_some(()));
}

#[test]
fn an_authorizer_with_its_own_host_still_learns_that_of_the_client() {
    for target in [None, Some("/auth".to_owned())] {
        let (site, authorizer) = start(ext_auth(|auth| {
            (auth.options.host, auth.options.exact_target) = (Some("auth.test".into()), target);
            auth.filter.request_headers = strings(&["x-status"]);
        }));
        assert_eq!(
            site.get("/", &[ALLOW]).forwarded().header("host"),
            Some("a.test")
        );
        let asked = Message::of_head(&authorizer.seen()[0]);
        assert_eq!(
            [asked.header("host"), asked.header("x-forwarded-host")],
            [Some("auth.test"), Some("a.test")]
        );
    }
}

#[test]
fn the_authorizer_sees_the_path_and_the_body_that_the_backend_gets() {
    let (site, authorizer) = start(ext_auth(|auth| {
        (auth.options.exact_target, auth.filter.body_bytes_max) = (None, 4);
        auth.filter.request_headers = strings(&["x-status"]);
    }));
    let post = |body: &str| {
        let chunks = format!("2\r\nab\r\n{}\r\n{body}\r\n0\r\n\r\n", body.len());
        Message::read(&mut site.send(
            "POST",
            "/a//b;c/%2fd",
            &[ALLOW, ("transfer-encoding", "chunked")],
            &chunks,
        ))
    };
    let forwarded = post("cd").forwarded();
    assert_eq!(post("cde").status(), 413);
    let asked = Message::read(&mut authorizer.seen().pop().unwrap().as_bytes());
    assert_eq!(
        (asked.target(), asked.body_text(), forwarded.body_text()),
        (forwarded.target(), "abcd", "abcd")
    );
}

#[test]
fn a_websocket_needs_the_authorizer_which_gets_no_upgrade() {
    let (site, authorizer) = start(ext_auth(|_| {}));
    site.start("a", |_| {
        "HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n".into()
    });
    let status = |verdict| {
        site.get(
            "/",
            &[
                ("connection", "upgrade"),
                ("upgrade", "websocket"),
                ("x-status", verdict),
            ],
        )
        .status()
    };
    assert_eq!(["403", "200"].map(status), [403, 101]);
    assert!(!authorizer.seen().concat().contains("upgrade"));
}
