//! What only a Gateway with routes of several tenants has.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use perf_e2e::wait_for;

use super::site::{Layout, ON_PLATFORM, Site, TO_ECHO, object};
use crate::slo::{sum, wait_for_output};

/// A route for `common.test/…?to=TENANT`.
fn on_common_host(tenant: &str) -> String {
    let rule =
        format!("{{matches: [{{queryParams: [{{name: to, value: {tenant}}}]}}], {TO_ECHO}}}");
    object(
        "HTTPRoute",
        tenant,
        "common",
        &format!("parentRefs: [{ON_PLATFORM}], hostnames: [common.test], rules: [{rule}]"),
    )
}

#[test]
fn each_request_on_one_connection_counts_for_its_own_tenant() {
    let tenants = [
        ("rate", "requestsPerSecond: 1"),
        ("bytes", "bytesPerSecond: 20000"),
        ("free", ""),
    ];
    let site = Site::start(
        Layout::SharedGateway,
        &tenants,
        &tenants.map(|(name, _)| on_common_host(name)).concat(),
    );
    for (scheme, port) in [("http", 80), ("https", 443)] {
        let lines = site.curl(
            "",
            port,
            "%{http_code} %{num_connects}",
            &format!("-d hello '{scheme}://common.test/echo/[1-20]?to={{rate,free}}'"),
        );
        assert!(
            lines.iter().step_by(2).any(|line| line == "429 0"),
            "{lines:?}"
        );
        assert!(
            lines
                .iter()
                .skip(1)
                .step_by(2)
                .all(|line| line.starts_with("200")),
            "{lines:?}"
        );
    }
    // At the rate of the other stream, this download would take 500 s.
    let urls = "-Z 'https://common.test/bytes/70000?to=bytes' 'https://common.test/bytes/10000000?to=free'";
    let mut lines = site.curl("", 443, "%{size_download} %{num_connects}", urls);
    lines.sort();
    assert_eq!(lines, ["10000000 0", "70000 1"]);
    wait_for_output(
        &site.up,
        "get tenant bytes -o json",
        "spec.budget.bytesPerSecond has limited",
    );
    site.wait_for_usage("free", [41, 200, 10_000_200]);
    site.wait_for_usage("bytes", [1, 0, 70_000]);
}

#[test]
fn tunnels_count_for_the_tenant_of_their_route() {
    let spec = format!("parentRefs: [{ON_PLATFORM}], rules: [{{{TO_ECHO}}}]");
    let routes = object("TCPRoute", "tcp", "web", &spec)
        + &object(
            "TLSRoute",
            "tls",
            "web",
            &format!("hostnames: [tls.test], {spec}"),
        );
    let site = Site::start(Layout::SharedGateway, &[("tcp", ""), ("tls", "")], &routes);
    for (tenant, port, scheme) in [("tcp", 5000, "http"), ("tls", 5001, "https")] {
        let lines = site.curl(
            "",
            port,
            "%{size_request} %{size_header} %{size_download}",
            &format!("--http1.1 {scheme}://{tenant}.test"),
        );
        let sizes = Vec::from_iter(lines[0].split(' ').map(|size| size.parse::<u64>().unwrap()));
        let label = format!("tenant/{tenant}");
        site.logged(&["tunnel", &label]);
        site.wait_for_usage(tenant, [0, sizes[0], sizes[1] + sizes[2]]);
        assert_eq!(
            wait_for("the series", || sum(&site.up, &["tunnels_total", &label])),
            1
        );
    }
}

#[test]
fn the_access_log_has_the_user_and_the_policy_but_no_credential() {
    let target = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]";
    let policy = object(
        "SecurityPolicy",
        "shop",
        "keys",
        &format!(
            "{target}, apiKey: {{secretRef: {{name: keys}}, from: [{{type: Header, name: x-entry}}]}}"
        ),
    );
    let secret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, stringData: {billing: hidden-0123456789abcdef}}\n";
    let site = Site::start(Layout::SharedGateway, &[("shop", "")], &(policy + secret));
    let headers = "-u a:hidden -b a=hidden -e http://u:hidden$(printf %0300d 0)@a.test/b?c=hidden -H 'x-plan: \"gold\" status=1' -H 'x-request-id: r1'";
    for (key, expected) in [
        ("0123456789abcdef", "user=\"billing\""),
        ("wrong", "policy=\"SecurityPolicy/shop/keys\""),
    ] {
        site.curl(
            "",
            80,
            "",
            &format!("{headers} -H 'x-entry: hidden-{key}' 'shop.test/a;JSESSIONID=hidden'"),
        );
        let line = site.logged(&[expected, "request_id=\"r1\""]);
        let headers: serde_json::Value =
            serde_json::from_str(line.split_once(" headers=").unwrap().1).unwrap();
        let expected = serde_json::json!({
            "referer": "http://a.test/b", "x-plan": "\"gold\" status=1",
            "x-entry": "[redacted]", "authorization": "[redacted]", "cookie": "[redacted]",
        });
        assert_eq!(headers, expected);
        assert!(!line.contains("hidden"), "{line}");
    }
}

#[test]
fn an_ingress_without_a_host_gets_no_name_of_another_tenant() {
    let listed = "---\n{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: saas},
        spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: saas}}, otherHostnames: FirstUse}}\n";
    let gateway = object(
        "Gateway",
        "saas",
        "web",
        "gatewayClassName: shardway-shared, listeners: [
        {name: a, protocol: HTTP, port: 80, hostname: gone.example},
        {name: b, protocol: TLS, port: 443, hostname: tls.example, tls: {mode: Passthrough}}]",
    );
    let catch_all = object(
        "Ingress",
        "wide",
        "all",
        "ingressClassName: nginx, defaultBackend: {service: {name: web, port: {number: 80}}}",
    );
    let tenants = [("wide", ""), ("shop", "")];
    let site = Site::start(
        Layout::SharedAddress,
        &tenants,
        &[listed, &gateway, &catch_all].concat(),
    );
    let status = |host: &str| site.curl("", 80, "%{http_code}", host).concat();
    site.up.edit("site.yaml", |text| {
        text.replace("gone.example", "new.example")
    });
    wait_for("the end of a listener", || {
        (status("new.example") == "404").then_some(())
    });
    for (hosts, expected) in [
        (&["gone.example", "tls.example", "www.shop.test"][..], "404"),
        (
            &["www.gone.example", "www.wide.test", "other.example"],
            "200",
        ),
    ] {
        for host in hosts {
            wait_for(&format!("{expected} for {host}"), || {
                (status(host) == expected).then_some(())
            });
        }
    }
}

#[test]
fn a_websocket_ends_when_its_host_gets_an_owner() {
    let backend = TcpListener::bind("127.0.0.1:0").unwrap();
    let service = format!(
        "---\n{{apiVersion: v1, kind: Service, metadata: {{name: web, namespace: wide, annotations: {{shardway.dev/endpoints: '{}'}}}}, spec: {{ports: [{{port: 80}}]}}}}\n",
        backend.local_addr().unwrap()
    );
    let route = object(
        "HTTPRoute",
        "wide",
        "web",
        &format!("parentRefs: [{ON_PLATFORM}], rules: [{{{TO_ECHO}}}]"),
    );
    let site = Site::start(Layout::SharedGateway, &[("shop", "")], &(service + &route));
    let upgrade = "connection: upgrade\r\nupgrade: websocket\r\n";
    let mut client = TcpStream::connect(site.address("", 80)).unwrap();
    write!(client, "GET / HTTP/1.1\r\nhost: new.test\r\n{upgrade}sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n").unwrap();
    let mut server = backend
        .incoming()
        .flatten()
        .find(|stream| {
            let mut stream = stream;
            stream.read(&mut [0; 4096]).is_ok_and(|count| count > 0)
        })
        .unwrap();
    write!(server, "HTTP/1.1 101 Switching Protocols\r\n{upgrade}sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n").unwrap();
    client.read_exact(&mut [0]).unwrap();
    site.up.edit("site.yaml", |text| {
        text.replace("[shop.test], budget", "[new.test], budget")
    });
    site.logged(&["status=101", "tenant=namespace/wide", "revoked"]);
}

#[test]
fn neither_invalid_requests_nor_short_uploads_avoid_a_budget() {
    let tenants = [
        ("rate", "requestsPerSecond: 1"),
        ("bytes", "bytesPerSecond: 8000"),
        ("free", ""),
    ];
    let site = Site::start(Layout::ListenerSet, &tenants, "");
    site.curl(
        "",
        443,
        "",
        "--http1.1 -H 'Host: a:hidden@b c' 'https://rate.test/[1-20]'",
    );
    assert!(
        !site
            .logged(&["tenant/rate", "status=429"])
            .contains("hidden")
    );
    // Each body arrives together with its head, and the responses alone stay within the budget.
    site.curl(
        "",
        80,
        "",
        &format!(
            "-d {} 'http://{{free,bytes,bytes,bytes,bytes,bytes}}.test/authorize'",
            "x".repeat(4000)
        ),
    );
    wait_for_output(
        &site.up,
        "get tenant bytes -o json",
        "spec.budget.bytesPerSecond has limited",
    );
}

#[test]
fn a_running_upload_keeps_its_rate_when_a_second_tenant_joins_its_connection() {
    let tenants = [("bytes", "bytesPerSecond: 100000"), ("free", "")];
    let site = Site::start(
        Layout::SharedGateway,
        &tenants,
        &tenants.map(|(name, _)| on_common_host(name)).concat(),
    );
    let file = site.up.data.join("upload");
    std::fs::write(&file, vec![0; 4_000_000]).unwrap();
    // The budget needs 40 s for the first upload, so it must still run when curl gives up.
    let lines = site.curl(
        "",
        443,
        "%{url} %{exitcode}",
        &format!(
            "-Z -m 8 --data-binary @{} 'https://common.test/?to={{bytes,free}}'",
            file.display()
        ),
    );
    assert!(
        lines.contains(&"https://common.test/?to=bytes 28".into()),
        "{lines:?}"
    );
}

#[test]
fn a_budget_applies_before_the_authorizer_of_a_listener() {
    let authorizer = "{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {path: /authorize}}}";
    let site = Site::start(
        Layout::SharedGateway,
        &[("rate", "requestsPerSecond: 1"), ("free", "")],
        "",
    );
    site.up.edit("site.yaml", |text| {
        text.replace(
            "protocol: HTTP, port: 80,",
            &format!("protocol: HTTP, port: 80, filters: {{requests: [{authorizer}]}},"),
        )
    });
    wait_for("the authorizer", || {
        (site.statuses("free", 80) == ["401"; 3]).then_some(())
    });
    assert!(site.statuses("rate", 80).contains(&"429".into()));
    site.logged(&["tenant/rate", "status=429"]);
    site.logged(&["tenant/free", "status=401"]);
    let accepted = site.curl(
        "",
        80,
        "%{http_code}",
        "-H 'authorization: Bearer ann' 'free.test/[1-5]'",
    );
    assert_eq!(accepted, ["200"; 5]);
}

#[test]
fn the_callback_of_a_login_counts_for_the_tenant_of_its_policy() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let issuer = format!("http://{}", server.local_addr().unwrap());
    let document =
        serde_json::json!({"issuer": issuer, "authorization_endpoint": format!("{issuer}/a"),
        "token_endpoint": format!("{issuer}/t"), "jwks_uri": format!("{issuer}/k")})
        .to_string();
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            let _ = stream.read(&mut [0; 4096]);
            let _ = write!(
                stream,
                "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{document}",
                document.len()
            );
        }
    });
    let login = format!(
        "targetRefs: [{{group: gateway.networking.k8s.io, kind: HTTPRoute, name: common}}], oidc: {{issuer: '{issuer}', secretRef: {{name: client}}}}"
    );
    let secret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: client, namespace: shop}, stringData: {client-id: shop, client-secret: secret-of-the-test}}\n";
    let objects =
        on_common_host("shop") + &object("SecurityPolicy", "shop", "login", &login) + secret;
    let site = Site::start(Layout::SharedGateway, &[("shop", "")], &objects);
    let state = wait_for("the redirect to the issuer", || {
        let location = site
            .curl(
                "",
                443,
                "%header{location}",
                "-H 'accept: text/html' https://common.test/?to=shop",
            )
            .concat();
        Some(
            location
                .split_once("state=")?
                .1
                .split('&')
                .next()?
                .to_owned(),
        )
    });
    // No rule matches this request.
    site.curl(
        "",
        443,
        "",
        &format!("'https://common.test/oauth2/callback?error=access_denied&state={state}'"),
    );
    assert!(site.logged(&["/oauth2/callback"]).contains("tenant/shop"));
}
