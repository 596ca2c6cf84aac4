//! The effect of each group of annotations.

use std::fs;

use serde_json::{Value, json};

use super::{Form, Migrated, config_map, full_name, ingress, output_of, secret, service};

/// `SCHEME HOST PATH FLAGS...`, and texts that the response must contain. It must not contain those that begin with `!`.
/// `{80}` is the port of the HTTP listener in a URL.
#[rustfmt::skip] // a table
const CASES: &[(&str, &[&str])] = &[
    ("http site /a?b=1", &[" 308", "location: https://site.apps.gateways.test/a?b=1"]),
    ("https site /docsx", &[r#""backend":"main""#, "max-age=31536000; includeSubDomains", "x-real-ip", "x-request-id"]),
    ("https site /docs/x", &[r#""backend":"second""#]),
    ("https alias /docs", &[r#""backend":"second""#]),
    ("http www.site /post", &[" 308", "location: http://site.apps.gateways.test{80}/post"]),
    ("http site /.well-known/acme-challenge/token", &[r#""backend":"second""#]),
    ("https site / --data-binary @limit", &[r#""bodyBytes":1048576"#]),
    ("https site / --http1.1 --data-binary @above", &[" 413"]),
    ("http site / -H X-Forwarded-Proto:https --interface 127.0.7.1", &[r#""backend":"main""#]),
    ("http uploads / --data-binary @above", &[r#""bodyBytes":1048577"#]),
    ("http slow /delay/20000", &[" 504"]),
    ("http shop /API/orders?page=2", &[r#""path":"/orders?page=2""#, r#""x-forwarded-prefix":"/api""#, r#""host":"inner.test""#]),
    ("http shop /api", &[r#""path":"/""#]),
    ("http login /a -H Accept:text/html", &[" 302", "location: /start?rd=http%3A%2F%2Flogin"]),
    ("http login /a --oauth2-bearer token -H X-Role:forged", &[r#""backend":"main""#, "!forged"]),
    ("http tool /a --interface 127.0.9.5", &[" 401", r#"Basic realm="Staff""#]),
    ("http tool /a --interface 127.0.9.5 -u ann:secret", &[r#""backend":"main""#, "!authorization"]),
    ("http tool /a --interface 127.0.8.5 -u ann:secret -H X-Forwarded-For:127.0.9.5", &[" 403"]),
    ("http tool /", &[" 302", "location: /ui/"]),
    ("http any /a --interface 127.0.9.5", &[r#""backend":"main""#]),
    ("http any /a --interface 127.0.8.5", &[" 401"]),
    ("http user / --interface 127.0.9.5 -u ann:secret -H X-Org:forged", &[r#""x-org":"ann""#, "!forged"]),
    ("http input / -H X-Debug:forged", &[r#""x-forwarded-host":"public.test""#, "!forged"]),
    ("http errors /status/404?a", &[r#""backend":"second""#, r#""x-code":"404""#, r#""x-original-uri":"/status/404?a""#]),
    ("http errors /status/403", &[" 403", r#""backend":"main""#]),
    ("http encrypted /", &[r#""backend":"encrypted""#]),
    ("https passed /", &[r#""backend":"second""#, "!x-forwarded-for"]),
    ("https grpc /a.B/C -H content-type:application/grpc -d x", &["grpc-status: 0"]),
    ("https mutual /", &["!backend"]),
    ("https mutual / --cert client.pem -H ssl-client-subject-dn:forged", &[r#""backend":"main""#, "!forged"]),
    ("http mutual / -H X-Forwarded-Proto:https", &[" 308"]),
    ("http cors / -X OPTIONS -H Origin:https://app.test -H Access-Control-Request-Method:PUT", &["allow-origin: https://app.test", "max-age: 1728000"]),
    ("http cors / -H Origin:https://other.test", &[" 200", "!allow-origin"]),
    ("http sticky /", &["set-cookie: route=", "Max-Age=172800"]),
    ("http canary /", &[r#""backend":"second""#]),
    ("http canary / -b a=b;beta=never", &[r#""backend":"main""#]),
    ("http canary / -b beta=never -H Beta:always", &[r#""backend":"second""#]),
    ("http lonely /", &[r#""backend":"main""#]),
    ("http lonely / -H Beta:always", &[r#""backend":"main""#]),
    ("http uploads /status/503 -H X-Region:forged", &["x-served-by: edge", r#""x-region":"north""#, "!forged"]),
    ("http uploads / -H X_Role:forged -H Proxy:forged -H X-Scheme:forged", &[r#""x-scheme":"http""#, r#""x-forwarded-scheme":"http""#, "!forged"]),
    ("http uploads / -H X-Forwarded-For:192.0.2.1", &[r#""x-original-forwarded-for":"192.0.2.1""#, r#""x-forwarded-for":"127."#]),
    ("http uploads / --interface 127.0.6.1", &[" 403"]),
    ("http portal /", &["x-frame-options: DENY", "x-robots-tag: noindex", "max-age=3600", r#""x-stage":"test""#, "!content-type:"]),
    ("http portal /metrics-old", &[" 403"]),
    ("http portal /a-long-path-of-the-ingress/.git/config", &[" 403"]),
    ("http portal /robots.txt", &[" 200", "User-agent: *\nDisallow: /"]),
    ("http portal /dav", &[" 301", "location: /remote"]),
    ("http portal /legacy/a", &[" 500"]),
    ("http closed /app/x", &[" 403"]),
    ("http slash /app?a", &[" 301", "/app/?a"]),
    ("http old /a?b", &[" 301", "location: https://new.test/archive\r"]),
    ("http moved /a?b", &[" 302", "location: https://new.test/a?b"]),
];

#[rustfmt::skip] // a table
fn ingresses() -> Vec<Value> {
    let simple = |host, annotations: Value| ingress(host, host, &["Prefix / main"], &annotations);
    let with_tls = |mut ingress: Value| {
        ingress["spec"]["tls"] = json!([{"hosts": [full_name("*")], "secretName": "certificate"}]);
        ingress
    };
    let staff = |key: &str, value| json!({"whitelist-source-range": "127.0.9.0/24", "auth-type": "basic", "auth-secret": "users", "auth-realm": "Staff", key: value});
    vec![
        with_tls(ingress("site", "site", &["Prefix / main", "Prefix /docs second"], &json!({"server-alias": full_name("alias"), "from-to-www-redirect": "true"}))),
        ingress("solver", "site", &["Exact /.well-known/acme-challenge/token second"], &json!({})),
        simple("uploads", json!({"proxy-body-size": "0", "proxy-buffering": "off"})),
        simple("slow", json!({"proxy-read-timeout": "1"})),
        ingress("shop", "shop", &["ImplementationSpecific /api(/|$)(.*) main"], &json!({"rewrite-target": "/$2", "x-forwarded-prefix": "/api", "upstream-vhost": "inner.test"})),
        simple("login", json!({"auth-url": "https://$host/authorize", "auth-signin": "https://$host/start?rd=$escaped_request_uri", "auth-response-headers": "X-Role"})),
        ingress("authorizer", "login", &["Prefix /authorize second"], &json!({})),
        simple("tool", staff("app-root", "/ui/")),
        simple("any", staff("satisfy", "any")),
        simple("user", staff("configuration-snippet", "proxy_set_header X-Org $remote_user; proxy_pass_header Server;")),
        simple("input", json!({"configuration-snippet": "more_set_input_headers 'X-Forwarded-Host: public.test'; more_clear_input_headers X-Debug;"})),
        simple("errors", json!({"custom-http-errors": "404,503", "default-backend": "second", "limit-connections": "5"})),
        ingress("encrypted", "encrypted", &["Prefix / encrypted"], &json!({"backend-protocol": "HTTPS", "upstream-hash-by": "$cookie_id"})),
        ingress("passed", "passed", &["Prefix / second"], &json!({"ssl-passthrough": "true", "force-ssl-redirect": "true"})),
        with_tls(simple("grpc", json!({"backend-protocol": "GRPC"}))),
        with_tls(simple("mutual", json!({"auth-tls-secret": "apps/clients"}))),
        simple("cors", json!({"enable-cors": "true", "cors-allow-origin": "https://app.test"})),
        simple("limited", json!({"limit-rpm": "1", "limit-burst-multiplier": "2"})),
        simple("lonely", json!({})),
        ingress("gone", "lonely", &["Prefix / empty"], &json!({"canary": "true", "canary-weight": "100", "canary-by-header": "Beta"})),
        ingress("sticky-api", "sticky", &["Prefix /api main"], &json!({"affinity": "cookie", "session-cookie-name": "route"})),
        simple("sticky", json!({"affinity": "cookie", "session-cookie-name": "route", "session-cookie-max-age": "172800"})),
        simple("canary", json!({})),
        ingress("beta", "canary", &["Prefix / second"], &json!({"canary": "true", "canary-weight": "100", "canary-by-header": "Beta", "canary-by-cookie": "beta"})),
        ingress("portal", "portal", &["Prefix / main", "ImplementationSpecific /a-long-path-of-the-ingress main"], &json!({
            "configuration-snippet": "more_set_headers 'X-Frame-Options: DENY'; # no frames\nmore_clear_headers Content-Type; expires 1h;
                proxy_set_header X-Stage test; proxy_set_header Upgrade $http_upgrade;",
            "server-snippet": r#"add_header X-Robots-Tag noindex always; location /metrics { deny all; } location ~ /\.git { deny all; }
                location = /dav { return 301 $scheme://$host/remote; }
                location = /robots.txt { return 200 "User-agent: *\nDisallow: /\n"; }"#,
        })),
        ingress("legacy", "portal", &["Prefix /legacy main"], &json!({"configuration-snippet": "if ($unknown !~* browser) { return 403; }"})),
        ingress("closed", "closed", &["Prefix /app main"], &json!({"server-snippet": "location ~ ^/ { deny all; }"})),
        ingress("slash", "slash", &["Prefix /app/ main"], &json!({})),
        ingress("old", "old", &["Exact /other main"], &json!({"permanent-redirect": "https://new.test/archive"})),
        simple("moved", json!({"temporal-redirect": "https://new.test$request_uri"})),
    ]
}

#[test]
fn annotations_have_their_effects() {
    check(Form::Converted);
}

#[test]
fn annotations_have_their_effects_in_served_ingresses() {
    check(Form::Original);
}

#[test]
fn the_denials_of_the_controller_apply_to_each_host_that_a_shard_decrypts() {
    let passed = json!({"ssl-passthrough": "true"});
    let ingresses = [
        ingress("plain", "plain", &["Prefix / main"], &json!({})),
        ingress("passed", "passed", &["Prefix / second"], &passed),
    ];
    let snippet = json!({"server-snippet": "location ~ /\\.env { deny all; }", "block-user-agents": "\"~*^evil\",Wget"});
    let others = [
        service("main"),
        service("second"),
        config_map("ingress-nginx-controller", &snippet),
    ];
    let migrated = Migrated::serve(Form::Original, &ingresses, &others);
    for (scheme, host, path, agent, expected) in [
        ("http", "plain", "/a/.env", "Good", " 403"),
        ("http", "plain", "/", "Evil/1.0", " 403"),
        ("http", "plain", "/", "Wget/1.0", " 200"),
        (
            "https",
            "passed",
            "/a/.env",
            "Good",
            r#""backend":"second""#,
        ),
    ] {
        let url = format!("{scheme}://{}{path}", full_name(host));
        let response = output_of(migrated.curl().args(["-i", "-A", agent, &url]));
        assert!(response.contains(expected), "{url} {agent}: {response}");
    }
}

fn check(form: Form) {
    let [server, client] = [full_name("*"), "client".into()]
        .map(|name| rcgen::generate_simple_self_signed([name]).unwrap());
    let mut others = Vec::from(["main", "second", "encrypted"].map(service));
    others.extend([
        secret("certificate", "kubernetes.io/tls", &json!({"tls.crt": server.cert.pem(), "tls.key": server.signing_key.serialize_pem()})),
        secret("clients", "Opaque", &json!({"ca.crt": client.cert.pem()})),
        secret("users", "Opaque", &json!({"auth": "ann:{PLAIN}secret"})),
        config_map("ingress-nginx-controller", &json!({
            "use-forwarded-headers": "true", "proxy-real-ip-cidr": "127.0.7.0/24", "add-headers": "apps/added", "proxy-set-headers": "apps/sent",
            "block-cidrs": "127.0.6.0/24",
            "http-snippet": "map $uri $unused { default 0; }",
        })),
        config_map("added", &json!({"X-Served-By": "edge"})),
        config_map("sent", &json!({"X-Region": "north", "X-Request-ID": "$req_id"})),
        json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "apps", "name": "empty", "annotations": {"shardway.dev/endpoints": ""}},
            "spec": {"ports": [{"name": "web", "port": 80}]},
        }),
    ]);
    let migrated = Migrated::serve(form, &ingresses(), &others);
    let report = &migrated.report;
    assert!(
        report.contains("refused  configuration-snippet: if: ")
            && report.ends_with("omitted or refused: 1\n"),
        "{report}"
    );
    for (name, content) in [
        ("limit", "x".repeat(1 << 20)),
        ("above", "x".repeat((1 << 20) + 1)),
        (
            "client.pem",
            client.cert.pem() + &client.signing_key.serialize_pem(),
        ),
    ] {
        fs::write(migrated.folder.path().join(name), content).unwrap();
    }
    // Without root, the listener has another port than 80.
    let http_port = match migrated.up.binding("shardway-system", "shared", 80) {
        (_, 80, _) => String::new(),
        (_, port, _) => format!(":{port}"),
    };
    let failures = CASES.iter().filter_map(|(request, expected)| {
        let words = Vec::from_iter(request.split(' '));
        let url = format!("{}://{}{}", words[0], full_name(words[1]), words[2]);
        let response = output_of(migrated.curl().args(["-i", &url]).args(&words[3..]));
        let holds = |text: &&str| {
            let wanted = text.trim_start_matches('!').replace("{80}", &http_port);
            response.contains(&wanted) != text.starts_with('!')
        };
        (!expected.iter().all(holds)).then(|| format!("{request}: {expected:?}\n{response}\n"))
    });
    let failures = String::from_iter(failures);
    assert!(failures.is_empty(), "{failures}");

    let urls = ["/", "/api"].map(|path| format!("http://{}{path}", full_name("sticky")));
    let responses = output_of(migrated.curl().args(["-i", "-c", "cookies"]).args(urls));
    assert_eq!(
        responses.matches("set-cookie").count(),
        1,
        "one session has all paths: {responses}"
    );

    let url = format!("http://{}/", full_name("limited"));
    let responses = output_of(migrated.curl().arg("-i").args([&url; 6]));
    assert!(
        responses.starts_with("HTTP/1.1 200") && responses.contains("HTTP/1.1 429"),
        "{responses}"
    );
}

#[test]
fn compare_lists_the_differences_of_two_gateways() {
    let [old, new] =
        [json!({"whitelist-source-range": "10.0.0.0/8"}), json!({})].map(|annotations| {
            let ingresses = [
                ingress("open", "a", &["Prefix / main"], &json!({})),
                ingress("admin", "a", &["Prefix /admin main"], &annotations),
            ];
            Migrated::start(&ingresses, &[service("main")])
        });
    let compare = |other: &Migrated| {
        let [first, second] = [&old, other].map(|gateway| {
            let (address, port, _) = gateway.up.binding("shardway-system", "shared", 80);
            format!("{address}:{port},{port}")
        });
        old.up.shardway(&[
            "migrate",
            old.folder.path().to_str().unwrap(),
            "--compare",
            &first,
            &second,
        ])
    };
    assert_eq!(
        compare(&old).unwrap(),
        "5 of 5 requests have equal responses\n"
    );
    let differences = compare(&new).unwrap_err();
    assert!(
        differences.contains("/admin: status: 403 -> 200\n")
            && differences.contains("3 of 5 requests"),
        "{differences}"
    );
}
