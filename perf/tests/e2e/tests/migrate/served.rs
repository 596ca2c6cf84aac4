//! What users see of served Ingresses, and their replacement by routes.

use std::fs;
use std::thread;

use perf_e2e::wait_for;
use serde_json::json;

use super::{Form, Migrated, config_map, full_name, ingress, output_of, service};

#[test]
fn commands_name_the_ingress_and_its_annotation() {
    let ingresses = [
        ingress(
            "shop",
            "a",
            &["Prefix / main", "Prefix /cart main"],
            &json!({"limit-rps": "100"}),
        ),
        ingress(
            "waf",
            "a",
            &["Prefix /admin main"],
            &json!({"enable-modsecurity": "true", "modsecurity-snippet": "SecRuleEngine On"}),
        ),
    ];
    let served = Migrated::serve(Form::Original, &ingresses, &[service("main")]);
    let run = |line: &str| served.up.shardway(&Vec::from_iter(line.split(' ')));
    run("wait ingress/shop -n apps").unwrap();
    assert!(
        served
            .up
            .shell(&served.up.curls()[0])
            .contains(r#""backend":"main""#)
    );
    let url = format!("http://{}", full_name("a"));
    for (output, texts) in [
        (
            run("wait ingress/waf -n apps").unwrap_err(),
            ["enable-modsecurity", "shardway.dev/ignore-annotations"],
        ),
        (
            run("status").unwrap_or_else(|text| text),
            ["Ingress apps/waf", "enable-modsecurity"],
        ),
        (run("get ingress -A").unwrap(), ["shop", "waf"]),
        (
            run("describe ingress shop -n apps").unwrap(),
            ["changed", "limit-rps"],
        ),
        (
            run(&format!("explain {url}/cart")).unwrap(),
            [
                "Ingress apps/shop (spec.rules[0].http.paths[1])",
                "limit-rps",
            ],
        ),
    ] {
        assert!(
            texts.iter().all(|text| output.contains(text)),
            "{texts:?}: {output}"
        );
        assert!(
            !output.contains("ingress:") && !output.contains("HTTPRoute apps"),
            "{output}"
        );
    }

    let admin = || output_of(served.curl().args(["-i", &format!("{url}/admin")]));
    assert!(admin().starts_with("HTTP/1.1 500"));
    served.up.edit("ingresses.yaml", |text| {
        text.replace(
            r#""true""#,
            r#""true","shardway.dev/ignore-annotations":"enable-modsecurity,modsecurity-snippet""#,
        )
    });
    run("wait ingress/waf -n apps").unwrap();
    assert!(admin().starts_with("HTTP/1.1 200"));
}

#[test]
fn no_request_fails_while_routes_replace_ingresses_and_back() {
    let pair = rcgen::generate_simple_self_signed([full_name("a")]).unwrap();
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "apps", "name": "tls"}, "type": "kubernetes.io/tls",
        "stringData": {"tls.crt": pair.cert.pem(), "tls.key": pair.signing_key.serialize_pem()},
    });
    let mut ingresses = [
        ingress(
            "shop",
            "a",
            &["Prefix / main"],
            &json!({"backend-protocol": "HTTPS"}),
        ),
        ingress(
            "admin",
            "a",
            &["Prefix /admin second"],
            &json!({"whitelist-source-range": "10.0.0.0/8"}),
        ),
    ];
    ingresses[0]["spec"]["tls"] = json!([{"secretName": "tls"}]);
    ingresses
        .iter_mut()
        .for_each(|one| one["metadata"]["creationTimestamp"] = json!("2020-01-01T00:00:00Z"));
    let served = Migrated::serve(
        Form::Original,
        &ingresses,
        &[service("main"), service("second"), secret],
    );
    let host = full_name("a");
    thread::scope(|scope| {
        let changes = scope.spawn(|| replace_and_restore(&served, &host));
        while !changes.is_finished() {
            for (version, url, status) in [
                ("--http2", "https://HOST/", "200"),
                ("--http1.1", "https://HOST/admin", "403"),
                ("--http1.1", "http://HOST/", "308"),
            ] {
                let output = served
                    .curl()
                    .args([version, "-w", "%{stderr}%{http_code}"])
                    .args([&url.replace("HOST", &host); 20])
                    .output()
                    .unwrap();
                assert_eq!(
                    String::from_utf8_lossy(&output.stderr),
                    status.repeat(20),
                    "{url}"
                );
            }
        }
    });
}

#[test]
fn a_plan_shows_that_migrated_routes_take_over_and_what_they_lose() {
    let office = json!({"whitelist-source-range": "10.0.0.0/8"});
    let ingresses = [ingress("shop", "a", &["Prefix / main"], &office)];
    let served = Migrated::serve(Form::Original, &ingresses, &[service("main")]);
    let up = &served.up;
    up.shardway(&["wait", "ingress/shop", "-n", "apps"])
        .unwrap();
    let file = served.folder.path().join("migrated.yaml");
    let plan = || up.shardway(&["plan", "-f", file.to_str().unwrap()]);
    let whole = plan().unwrap();
    assert!(whole.contains("moves from Ingress apps/shop"), "{whole}");

    let migrated = fs::read_to_string(&file).unwrap();
    let mut objects = Vec::from_iter(migrated.split("---\n"));
    objects.retain(|object| !object.contains("\nkind: SecurityPolicy"));
    fs::write(&file, objects.join("---\n")).unwrap();
    let open = plan().unwrap_err();
    assert!(open.contains("to all clients"), "{open}");
}

/// Adds one object at a time, as `kubectl apply` does.
fn replace_and_restore(served: &Migrated, host: &str) {
    let read = |name| fs::read_to_string(served.folder.path().join(name)).unwrap();
    let wait_for_route = |route: &str| {
        wait_for(route, || {
            served
                .up
                .shardway(&["explain", &format!("https://{host}/")])
                .ok()?
                .lines()
                .any(|line| line.starts_with("route") && line.contains(route))
                .then_some(())
        });
    };
    let (up, others) = (&served.up, read("others.yaml"));
    for object in read("migrated.yaml").split("---\n") {
        up.edit("others.yaml", |text| format!("{text}---\n{object}"));
        up.shardway(&["wait", "ingress", "--all", "-n", "apps"])
            .unwrap();
    }
    up.shardway(&["wait", "httproute", "--all", "-n", "apps"])
        .unwrap();
    wait_for_route("HTTPRoute apps/shop");
    fs::remove_file(up.folder.join("ingresses.yaml")).unwrap();
    up.shardway(&["wait", "ingress/shop", "-n", "apps", "--for", "delete"])
        .unwrap();
    up.edit("others.yaml", |_| others + &read("ingresses.yaml"));
    wait_for_route("Ingress apps/shop");
}

#[test]
fn a_wildcard_has_one_label_and_a_url_as_the_target_redirects() {
    let target = json!({"rewrite-target": "https://new.test/$1"});
    let ingresses = [
        ingress("wild", "*.w", &["Prefix / main"], &json!({})),
        ingress(
            "moved",
            "old",
            &["ImplementationSpecific /(.*) main", "Prefix /original main"],
            &target,
        ),
    ];
    let served = Migrated::serve(Form::Original, &ingresses, &[service("main")]);
    served
        .up
        .shardway(&["wait", "ingress", "--all", "-n", "apps"])
        .unwrap();
    for version in ["--http1.1", "--http2-prior-knowledge"] {
        for (host, path, expected) in [
            ("a.w", "/", "200 "),
            ("a.b.w", "/", "404 "),
            ("old", "/x/y?z", "302 https://new.test/x/y?z"),
            ("old", "/original?z", "302 https://new.test/?z"),
        ] {
            let url = format!("http://{}{path}", full_name(host));
            let arguments = [
                version,
                "-o",
                "/dev/null",
                "-w",
                "%{http_code} %{redirect_url}",
                &url,
            ];
            assert_eq!(
                output_of(served.curl().args(arguments)),
                expected,
                "{version} {url}"
            );
        }
    }
}

#[test]
fn the_config_map_decides_what_a_client_and_a_proxy_can_tell() {
    let data = json!({"enable-real-ip": "true", "enable-underscores-in-headers": "true", "add-headers": "apps/added"});
    let others = [
        service("main"),
        config_map("ingress-nginx-controller", &data),
        config_map("added", &json!({"X-Version": "first"})),
    ];
    let served = Migrated::serve(
        Form::Original,
        &[ingress("shop", "a", &["Prefix / main"], &json!({}))],
        &others,
    );
    let sent = "-HX-Forwarded-For:192.0.2.7 -HX-Forwarded-Proto:https -HX-Forwarded-Port:1234 -HX-Forwarded-Host:other.test -HX_Role:staff -HX_Scheme:forged";
    let get = || {
        output_of(
            served
                .curl()
                .args(["-i", &format!("http://{}/", full_name("a"))])
                .args(sent.split(' ')),
        )
    };
    let response = get();
    for (name, value) in [
        ("for", "192.0.2.7"),
        ("proto", "http"),
        ("host", &full_name("a")),
    ] {
        assert!(
            response.contains(&format!(r#""x-forwarded-{name}":"{value}""#)),
            "{response}"
        );
    }
    assert!(
        response.contains("x_role")
            && !response.contains(r#":"1234""#)
            && !response.contains("forged"),
        "{response}"
    );
    served
        .up
        .edit("others.yaml", |text| text.replace("first", "second"));
    wait_for("the new header", || {
        get().contains("x-version: second").then_some(())
    });
}

#[test]
fn explain_takes_the_scheme_from_a_trusted_proxy_as_a_shard_does() {
    let data = json!({"use-forwarded-headers": "true"});
    let others = [
        service("main"),
        config_map("ingress-nginx-controller", &data),
    ];
    let shop = ingress(
        "shop",
        "a",
        &["Prefix / main"],
        &json!({"force-ssl-redirect": "true"}),
    );
    let served = Migrated::serve(Form::Original, &[shop], &others);
    let url = format!("http://{}/", full_name("a"));
    for (scheme, expected) in [("http", "308"), ("https", "200")] {
        let header = format!("X-Forwarded-Proto: {scheme}");
        let status =
            output_of(
                served
                    .curl()
                    .args(["-o/dev/null", "-w%{http_code}", "-H", &header, &url]),
            );
        let explained = served
            .up
            .shardway(&["explain", &url, "-H", &header])
            .unwrap();
        assert_eq!(
            (&*status, explained.contains("308")),
            (expected, expected == "308"),
            "{explained}"
        );
    }
}
