//! `migrate --replay` and `--compare`: the proof before the switch.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicU32, Ordering};

use flate2::write::GzEncoder;
use serde_json::{Value, json};

use super::migrate::migrate_with_log;

const DENIAL: &str = r"location ~* \.(env|sql)$ { deny all; }";
const DEFAULT_CERTIFICATE: &str = "--default-certificate=shop/site";

/// Each path is `PATH SERVICE`.
fn ingress(name: &str, host: &str, paths: &[&str], annotations: &Value) -> String {
    let paths = paths.iter().map(|text| {
        let (path, service) = text.split_once(' ').unwrap();
        json!({"path": path, "pathType": "ImplementationSpecific", "backend": {"service": {"name": service, "port": {"number": 80}}}})
    });
    let annotations = annotations.as_object().unwrap().iter();
    let annotations = annotations
        .map(|(name, value)| (format!("nginx.ingress.kubernetes.io/{name}"), value.clone()));
    let object = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": "shop", "name": name, "annotations": annotations.collect::<Value>()},
        "spec": {"rules": [{"host": host, "http": {"paths": paths.collect::<Value>()}}]},
    });
    format!("---\n{object}\n")
}

/// The installation that has written the logs.
fn shop() -> String {
    [
        ingress(
            "web",
            "shop.test",
            &["/ web"],
            &json!({"server-snippet": DENIAL}),
        ),
        ingress(
            "api",
            "shop.test",
            &["/api/(.*) api"],
            &json!({"rewrite-target": "/v1/$1"}),
        ),
        ingress(
            "admin",
            "admin.test",
            &["/ admin"],
            &json!({"allowlist-source-range": "10.0.0.0/8"}),
        ),
    ]
    .concat()
}

/// A line in the default format. `result` is `STATUS UPSTREAM ADDRESS`.
fn line(client: &str, request: &str, result: &str) -> String {
    let [status, upstream, address] = result.splitn(3, ' ').collect::<Vec<_>>()[..] else {
        panic!("{result}");
    };
    let (client, user) = client.split_once(' ').unwrap_or((client, "-"));
    format!(
        "{client} - {user} [05/Jan/2027:10:00:00 +0000] \"{request}\" {status} 12 \"-\" \"curl/8.0 \\x22a\\x22\" 80 0.002 [{upstream}] [] {address} 12 0.002 {status} 0123abcd\n"
    )
}

fn replay(manifests: &str, log: impl AsRef<[u8]>, flags: &[&str]) -> (Option<i32>, Value) {
    let (code, output, report) = migrate_with_log(
        manifests,
        log.as_ref(),
        &[&["--replay=log", "-ojson"], flags].concat(),
    );
    (
        code,
        serde_json::from_str(&output).unwrap_or_else(|_| panic!("{report}")),
    )
}

/// `equal`, or the kinds of the differences and the reasons of the doubts.
fn verdicts(summary: &Value) -> String {
    let of = |list: &str, field: &'static str| {
        let rows = summary[list].as_array().unwrap().iter();
        rows.map(move |row| row[field].as_str().unwrap())
    };
    let equal =
        (summary["equal"] == summary["requests"] && summary["equal"] != 0).then_some("equal");
    let mut all: Vec<_> = of("differences", "kind")
        .chain(of("doubts", "reason"))
        .chain(equal)
        .collect();
    all.dedup();
    all.join(" ")
}

#[test]
fn the_default_format_shows_a_lost_denial_a_wrong_service_and_missing_https() {
    let log = [
        line("192.0.2.1", "GET /.env?token=secret HTTP/1.1", "403 - -"),
        line(
            "192.0.2.1",
            "GET /api/orders HTTP/1.1",
            "200 shop-api-80 10.1.0.2:80",
        ),
        line(
            "192.0.2.1",
            "GET /api/users HTTP/1.1",
            "404 shop-api-80 10.1.0.2:80",
        ),
        line("192.0.2.1", "GET / HTTP/2.0", "200 shop-web-80 10.1.0.1:80"),
        line("192.0.2.1", "GET / HTTP/1.1", "403 shop-admin-80 -"),
    ]
    .concat();
    let (code, summary) = replay(&shop(), &log, &[DEFAULT_CERTIFICATE]);
    // Only the host tells that `/.env` was not for the other one.
    assert_eq!((code, &*verdicts(&summary)), (Some(0), "host"), "{summary}");

    let faulty = shop()
        .replace(&DENIAL.replace('\\', r"\\"), "")
        .replace("/api/(.*)", "/apis/(.*)");
    let (code, text, _) = migrate_with_log(&faulty, log.as_bytes(), &["--replay=log"]);
    let expected = "\
opened: 1 request: unknown host: ingress-nginx answers 403; Shardway forwards to shop-web-80
    log:1: GET /.env
service: 2 requests: shop.test, Ingress shop/web: ingress-nginx forwards to shop-api-80; Shardway forwards to shop-web-80
    log:2: GET /api/orders
    log:3: GET /api/users
https: 1 request: shop.test: ingress-nginx forwards to shop-web-80; Shardway has no HTTPS; list the host in spec.tls, or set a default certificate
    log:4: GET /
note: requests without $scheme, for which HTTPS was not examined: 4
note: Ingresses without a request that is surely theirs (shop/api): 1
5 requests: 1 equal, 4 different, 0 undecided
";
    assert_eq!((code, &*text), (Some(1), expected));
}

#[test]
fn the_format_of_the_config_map_can_also_show_a_wrong_rewrite() {
    let format = r#"{"http": {"url": "$scheme://$host$request_uri", "verb": "$request_method", "code": $status}, "sent": "$uri", "to": "$proxy_upstream_name", "pod": "$upstream_addr"}"#;
    let config = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ingress-nginx-controller"}, "data": {"log-format-upstream": format}});
    let log = [
        ("/api/a%20b", 200, "/v1/a b", "shop-api-80", "10.1.0.2:80"),
        ("/a.SQL", 403, "/a.SQL", "-", ""),
    ];
    let log = log.map(|(path, code, sent, to, pod)| {
        let http = json!({"url": format!("http://shop.test{path}"), "verb": "GET", "code": code});
        format!(
            "{}\n",
            json!({"http": http, "sent": sent, "to": to, "pod": pod})
        )
    });
    let manifests = format!("{}---\n{config}\n", shop());
    for (manifests, expected) in [
        (manifests.clone(), "equal"),
        (manifests.replace("/v1/$1", "/v2/$1"), "rewrite"),
        (manifests.replace("env|sql", "env"), "opened"),
    ] {
        let (_, summary) = replay(&manifests, log.concat(), &[]);
        assert_eq!(verdicts(&summary), expected, "{summary}");
    }
}

#[test]
fn a_json_format_with_bare_upstream_values_shows_refused_and_retried_requests() {
    let format = r#"--log-format={"url": "$scheme://$host", "request": "$request", "status": $status, "tries": $upstream_status, "to": "$proxy_upstream_name"}"#;
    for (status, tries, expected) in [
        (200, "502, 200", "equal"),
        (403, "-", "opened"),
        (403, "", "opened"),
    ] {
        let log = format!(
            r#"{{"url": "http://shop.test", "request": "GET /a HTTP/1.1", "status": {status}, "tries": {tries}, "to": "shop-web-80"}}"#
        );
        let (_, summary) = replay(&shop(), &log, &[format]);
        assert_eq!(verdicts(&summary), expected, "{summary}");
    }
}

#[test]
#[rustfmt::skip] // a table
fn a_line_is_equal_only_if_the_service_and_the_refusal_are() {
    let manifests = [
        shop(),
        ingress("staff", "staff.test", &["/ staff"], &json!({"auth-type": "basic", "auth-secret": "users"})),
        ingress("login", "login.test", &["/ login"], &json!({"auth-url": "http://check.shop.svc/", "enable-cors": "true", "force-ssl-redirect": "true"})),
        ingress("next", "admin.test", &["/ next"], &json!({"canary": "true", "canary-by-header": "Beta"})),
        ingress("lua", "lua.test", &["/ lua"], &json!({"configuration-snippet": "access_by_lua_block { }"})),
        ingress("all", "*.all.test", &["/ all"], &json!({"configuration-snippet": "location /metrics { deny all; }"})),
        ingress("mutual", "mutual.test", &["/ mutual"], &json!({"auth-tls-secret": "shop/ca", "auth-tls-verify-client": "on"})),
        ingress("twin", "twin.test", &["/only web"], &json!({})),
    ];
    let (inside, outside, root) = ("10.0.0.1", "192.0.2.1", "GET / HTTP/1.1");
    let mut logs = BTreeMap::<_, String>::new();
    for (line, expected) in [
        (line(inside, root, "200 shop-admin-80 10.1.0.1:80, 10.1.0.2:80"), "equal"),
        (line(inside, root, "200 shop-admin-80 10.1.0.1:80").replace("[]", "[shop-next-80]"), "equal"),
        (line(inside, root, "403 shop-admin-80 -"), "opened"),
        (line(outside, root, "200 shop-admin-80 10.1.0.1:80"), "closed"),
        (line(outside, root, "401 shop-staff-80 -"), "equal"),
        (line("192.0.2.1 ann", root, "401 shop-staff-80 -"), "equal"),
        (line("192.0.2.1 ann", root, "200 shop-staff-80 10.1.0.1:80"), "equal"),
        (line("192.0.2.1 ann", root, "403 shop-staff-80 -"), "opened"),
        (line(outside, root, "200 shop-staff-80 10.1.0.1:80"), "closed"),
        (line(outside, root, "308 shop-login-80 -"), "equal"),
        (line(outside, root, "302 shop-login-80 -"), "equal"),
        (line(outside, "OPTIONS / HTTP/2.0", "204 shop-login-80 -"), "equal"),
        (line(outside, "GET / HTTP/2.0", "200 shop-mutual-80 10.1.0.1:80"), "equal"),
        (line(outside, root, "200 shop-lua-80 10.1.0.1:80"), "closed"),
        (line(outside, "GET /metrics/a HTTP/1.1", "403 shop-all-80 -"), "equal"),
        (line(outside, "GET /m%65trics HTTP/1.1", "403 shop-all-80 -"), "equal"),
        (line(outside, r"GET /a/metrics?a=\x22\xC3\xA4 HTTP/1.1", "200 shop-all-80 10.1.0.1:80"), "equal"),
        (line(outside, r"GET /\xC3\xA4 HTTP/1.1", "200 shop-all-80 10.1.0.1:80"), "closed"),
        (line(outside, "GET /only HTTP/1.1", "200 shop-web-80 10.1.0.1:80"), "equal"),
        (line(outside, root, "200 shop-web-80 10.1.0.1:80"), "host"),
        (line(outside, root, "200 shop-gone-80 10.1.0.1:80"), "service"),
        (line(inside, root, "503 shop-admin-80 -"), "failure"),
        (line(inside, root, "404 shop-admin-80 10.1.0.1:80 : 10.1.0.9:80"), "errorPage"),
        (line(outside, r"\x16\x03\x01", "400  -"), "malformed"),
    ] {
        *logs.entry(expected).or_default() += &line;
    }
    for (expected, log) in logs {
        let (_, summary) = replay(&manifests.concat(), &log, &[DEFAULT_CERTIFICATE]);
        let has_equal = summary["equal"] != 0;
        assert_eq!((&*verdicts(&summary), has_equal), (expected, expected == "equal"), "{log}{summary}");
    }
}

#[test]
fn each_line_of_a_compressed_log_is_counted() {
    let plain = line(
        "10.0.0.1",
        "GET / HTTP/1.1",
        "200 shop-admin-80 10.1.0.1:80",
    );
    let lines = [
        format!("2027-01-05T10:00:00.1Z stdout F {plain}"),
        format!(
            "[pod/controller-1/controller] {}",
            plain.replace('\n', "\r\n")
        ),
        format!("{}\n", json!({"log": plain, "stream": "stdout"})),
        format!(
            "{}\n",
            json!({"vhost": "Shop.test", "method": "GET", "path": "/a b", "request_query": "", "status": 200})
        ),
        "I0105 10:00:00.000000       7 controller.go:190] \"Configuration changes detected\"\n\n"
            .to_owned(),
        plain[..60].to_owned() + "\n",
        "a".repeat(1 << 20) + "\n",
        plain.trim_end().to_owned(),
    ];
    // Logs that are joined with `cat` have several members.
    let members = lines.map(|line| {
        let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(line.as_bytes()).unwrap();
        encoder.finish().unwrap()
    });
    let log = members.concat();
    let (code, summary) = replay(&shop(), &log, &[]);
    let counts =
        ["requests", "equal", "messages", "unreadable"].map(|name| summary[name].as_u64().unwrap());
    assert_eq!((code, counts), (Some(0), [5, 5, 1, 2]), "{summary}");
    assert_eq!(summary["unreadableLines"], json!(["log:7", "log:8"]));
    for (log, message) in [
        (&log[..log.len() - 20], "read log"),
        (b"a\nb\n", "--log-format"),
        (b"", "no request"),
    ] {
        let (code, _, report) = migrate_with_log(&shop(), log, &["--replay=log"]);
        assert!(code == Some(1) && report.contains(message), "{report}");
    }
}

#[test]
fn the_number_of_groups_is_bounded_and_hides_no_other_kind() {
    let unknown = (0..300).map(|number| {
        line(
            "10.0.0.1",
            "GET / HTTP/1.1",
            &format!("200 a-{number}-80 10.1.0.1:80"),
        )
    });
    let log: String = unknown
        .chain([line("10.0.0.1", "GET / HTTP/1.1", "403 shop-admin-80 -")])
        .collect();
    let (_, summary) = replay(&shop(), &log, &[]);
    let groups = summary["differences"].as_array().unwrap();
    assert_eq!(
        (groups.len(), &groups[0]["kind"], &summary["ungrouped"]),
        (201, &json!("opened"), &json!(100))
    );
    let (_, summary) = replay(&shop(), &log, &["-nshop"]);
    assert_eq!(verdicts(&summary), "opened otherNamespace");
}

/// Starts a gateway without TLS that ends with the test, and returns its address for `--compare`.
/// `answer` returns the status and the body for a path.
fn gateway(answer: fn(&str) -> (u16, String)) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            if !reader.fill_buf().is_ok_and(|start| start.starts_with(b"G")) {
                continue;
            }
            let head: Vec<_> = reader
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let (status, body) = answer(head[0].split(' ').nth(1).unwrap());
            let response = format!(
                "HTTP/1.1 {status} -\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            );
            let _ = stream.write_all(response.as_bytes());
        }
    });
    format!("127.0.0.1:{port},{port}")
}

#[test]
fn compare_probes_expressions_and_tells_backends_apart() {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    fn page(title: &str) -> (u16, String) {
        (
            200,
            format!(
                "<title>{title}</title>{}",
                COUNT.fetch_add(1, Ordering::Relaxed)
            ),
        )
    }
    fn echo(start: &str, rest: &str) -> (u16, String) {
        let id = COUNT.fetch_add(1, Ordering::Relaxed).to_string();
        let headers = json!({"user-agent": "shardway-migrate", "x-request-id": id});
        (
            200,
            json!({"path": format!("{start}/{rest}"), "headers": headers}).to_string(),
        )
    }
    fn old(path: &str) -> (u16, String) {
        match path.strip_prefix("/api/") {
            _ if path.ends_with(".env") => (403, String::new()),
            Some(rest) => echo("/v1", rest),
            None => page("Shop"),
        }
    }
    let before = gateway(old);
    let compare = |after: &str| migrate_with_log(&shop(), b"", &["--compare", &before, after]);
    let (code, output, report) = compare(&gateway(old));
    assert!(
        code == Some(0) && report.contains("the old gateway has no HTTPS"),
        "{output}{report}"
    );
    let (code, output, _) = compare(&gateway(|path| match path.strip_prefix("/api/") {
        Some(rest) => echo("/v2", rest),
        None => page("Blog"),
    }));
    for difference in [
        "http://shop.test/shardway-compare.env: status: 403 -> 200",
        "http://shop.test/api/shardway-compare: body: ",
        "http://shop.test/: title: Shop -> Blog",
    ] {
        assert!(
            code == Some(1) && output.contains(difference),
            "{difference}: {output}"
        );
    }
}

#[test]
fn a_finished_challenge_of_cert_manager_is_no_difference() {
    let log = [
        line(
            "192.0.2.1",
            "GET /.well-known/acme-challenge/a HTTP/1.1",
            "200 shop-cm-acme-http-solver-x7k2p-8089 10.1.0.3:8089",
        ),
        line("192.0.2.1", "GET / HTTP/1.1", "200 shop-web-80 10.1.0.2:80"),
    ];
    let (code, summary) = replay(&shop(), log.concat(), &[]);
    assert_eq!((code, &*verdicts(&summary)), (Some(0), "challenge"));
}

#[test]
fn a_rewrite_of_the_server_applies_only_if_it_cannot_select_another_location() {
    const SNIPPET: &str = "rewrite ^/.well-known/webfinger /index.php/finger last;
        rewrite ^/meta /public.php?service=meta;
        location = /robots.txt { allow all; access_log off; }
        location ~ ^/(?:config|data)/ { deny all; }";
    let format = r#"--log-format=$scheme://$host "$request" $status $uri [$proxy_upstream_name] $upstream_addr"#;
    let log = [
        r#"http://shop.test "GET /.well-known/webfinger?a HTTP/1.1" 200 /index.php/finger [shop-web-80] 10.1.0.2:80"#,
        r#"http://shop.test "GET /meta HTTP/1.1" 200 /public.php [shop-web-80] 10.1.0.2:80"#,
        r#"http://shop.test "GET /other HTTP/1.1" 200 /other [shop-web-80] 10.1.0.2:80"#,
        r#"http://shop.test "GET /robots.txt HTTP/1.1" 404 /robots.txt [] -"#,
        r#"http://shop.test "GET /data/a HTTP/1.1" 403 /data/a [] -"#,
    ];
    let verdict = |snippet: &str, paths: &[&str]| {
        let manifests = ingress(
            "web",
            "shop.test",
            paths,
            &json!({"server-snippet": snippet}),
        );
        verdicts(&replay(&manifests, log.join("\n"), &[format]).1)
    };
    assert_eq!(verdict(SNIPPET, &["/ web"]), "equal");
    for refused in [
        verdict(SNIPPET, &["/ web", "/index.php admin"]),
        verdict(
            &SNIPPET.replace("/public.php", "/data/public.php"),
            &["/ web"],
        ),
        verdict(
            &format!("{SNIPPET} rewrite ^/public /other last;"),
            &["/ web"],
        ),
    ] {
        assert_eq!(refused, "closed status");
    }
}

#[test]
fn a_challenge_does_not_reach_the_target_of_a_rewrite() {
    let snippet = json!({"server-snippet": r"rewrite \.php$ /index.php last;"});
    let manifests = ingress(
        "web",
        "shop.test",
        &["/ web", "/.well-known/acme-challenge web"],
        &snippet,
    );
    let format = r#"--log-format=$scheme://$host "$request" $status $uri [$proxy_upstream_name] $upstream_addr"#;
    for (path, expected) in [
        ("/a.php", "equal"),
        ("/.well-known/acme-challenge/a.php", "rewrite"),
    ] {
        let log = format!(
            r#"http://shop.test "GET {path} HTTP/1.1" 200 /index.php [shop-web-80] 10.1.0.2:80"#
        );
        assert_eq!(verdicts(&replay(&manifests, log, &[format]).1), expected);
    }
}

#[test]
fn the_exact_answers_of_the_chart_include_https_for_each_host() {
    let log = line("192.0.2.1", "GET / HTTP/2.0", "200 shop-web-80 10.1.0.2:80");
    let verdict = |flags| verdicts(&replay(&shop(), &log, flags).1);
    assert_eq!(
        [verdict(&[]), verdict(&["--set=ingress.exact=true"])],
        ["https", "equal"]
    );
}
