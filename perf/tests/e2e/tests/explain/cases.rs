//! Requests that need curl, TLS or particular manifests, and the selection of Gateways.

use std::fs;

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::generate::{NAMESPACE, object};
use super::wire::backend;

fn run(up: &Up, line: &str) -> Result<String, String> {
    up.shardway(&Vec::from_iter(line.split(' ')))
}

#[test]
fn explain_agrees_with_curl() {
    let up = Up::start("quickstart");
    let (address, http, _) = up.binding("team-a", "web", 80);
    let (_, https, _) = up.binding("team-a", "web", 443);
    let resolve = |host| format!("--resolve {host}:{https}:{address}");
    let options = ["shop.team-a.test", "shop.other.test"]
        .map(resolve)
        .join(" ");
    for (url, host, expected) in [
        (format!("{address}:{http}/ü"), "shop.team-a.test", 200),
        (format!("{address}:{http}/"), "OLD.team-a.test.", 301),
        (
            format!("https://shop.team-a.test:{https}/"),
            "shop.team-a.test",
            200,
        ),
        (
            format!("https://shop.team-a.test:{https}/"),
            "none.team-a.test",
            404,
        ),
        (
            format!("https://shop.other.test:{https}/"),
            "shop.team-a.test",
            0,
        ),
        (format!("https://{address}:{https}/"), "shop.team-a.test", 0),
    ] {
        let real = up.shell(&format!(
            "curl -sk -m 30 -o /dev/null -w '%{{http_code}}' {options} -H Host:{host} {url} || true"
        ));
        let answer = run(
            &up,
            &format!("explain -o json -g team-a/web -H Host:{host} {url}"),
        )
        .unwrap();
        let answer: Value = serde_json::from_str(&answer).unwrap();
        let outcome = &answer["gateways"][0]["outcomes"][0];
        let predicted = outcome["status"]
            .as_u64()
            .unwrap_or(if outcome["action"] == "close" { 0 } else { 200 });
        assert_eq!(
            (real.parse().unwrap(), predicted),
            (expected, expected),
            "{url} {host}: {answer:#}"
        );
    }
}

#[test]
fn the_url_selects_the_gateway_and_the_text_stays_short() {
    let up = Up::start("quickstart");
    let listeners = json!([{"name": "http", "port": 80, "protocol": "HTTP"}, {"name": "tcp", "port": 5432, "protocol": "TCP"}]);
    let mut service = object(
        "Service",
        "h2",
        json!({"ports": [{"port": 80, "appProtocol": "kubernetes.io/h2c"}]}),
    );
    service["metadata"]["annotations"] = json!({"shardway.dev/endpoints": backend("h2".into())});
    let target = json!({"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "many", "sectionName": "http"});
    let to = |port: u16, weight: u32| json!({"name": "h2", "port": port, "weight": weight});
    let mut objects = vec![
        service,
        object(
            "Gateway",
            "many",
            json!({"gatewayClassName": "shardway", "listeners": listeners}),
        ),
        object(
            "ClientPolicy",
            "slow",
            json!({"targetRefs": [target], "timeouts": {"idle": "2s"}}),
        ),
        object(
            "TCPRoute",
            "db",
            json!({"parentRefs": [{"name": "many"}], "rules": [{"backendRefs": [to(80, 3), to(81, 1)]}]}),
        ),
    ];
    objects.extend((0..30).map(|number| {
        let spec = json!({"parentRefs": [{"name": "many"}], "hostnames": [format!("shop{number}.localhost")], "rules": [{"backendRefs": [to(80, 1)]}]});
        object("HTTPRoute", &format!("shop{number}"), spec)
    }));
    let manifest = String::from_iter(objects.iter().map(|object| format!("---\n{object}\n")));
    fs::write(up.folder.join("many.yaml"), manifest).unwrap();
    run(
        &up,
        &format!("wait httproute,tcproute --all -n {NAMESPACE} --for Propagated"),
    )
    .unwrap();

    for (arguments, expected) in [
        (
            "shop7.localhost",
            "result     forwarded to random/h2:80 as shop7.localhost/\n",
        ),
        (
            "shop7.localhost",
            "timeouts from ClientPolicy random/slow: idle 2 s",
        ),
        (
            "shop7.localhost -H Connection:upgrade -H Upgrade:websocket",
            "result     forwarded ",
        ),
        ("-X CONNECT shop7.localhost", "result     501 CONNECT"),
        (
            "shop.team-a.test./",
            "result     80%: forwarded to team-a/shop-v1:80",
        ),
        (
            "shop77.localhost -g random/many",
            "  and 27 for other hosts",
        ),
        (
            "tcp://db.test:5432",
            "result     25%: the connection is closed",
        ),
    ] {
        let text = run(&up, &format!("explain {arguments}")).unwrap();
        assert!(text.contains(expected), "{arguments}: {text}");
        assert!(
            text.matches("gateway  ").count() == 1 && text.lines().count() <= 10,
            "{arguments}: {text}"
        );
    }
    for (url, expected) in [
        ("http://127.9.9.9/", "no Gateway has the address 127.9.9.9"),
        ("api.team-b.test:81", "http://api.team-b.test:8080"),
    ] {
        let text = run(&up, &format!("explain {url}")).unwrap_err();
        assert!(text.contains(expected), "{url}: {text}");
    }
}

#[test]
fn the_problems_behind_an_answer_are_named() {
    const MISTAKES: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: port, namespace: team-a}, spec: {parentRefs: [{name: web}],
  hostnames: [port.team-a.test], rules: [{backendRefs: [{name: shop-v1, port: 81}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: refused, namespace: team-a}, spec: {
  parentRefs: [{name: web, sectionName: htp}], hostnames: [refused.team-a.test], rules: [{backendRefs: [{name: shop-v1, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: mixed, namespace: team-a}, spec: {parentRefs: [{name: web}],
  hostnames: [mixed.team-a.test], rules: [{matches: [{path: {value: '/a:b%40c'}}]}, {backendRefs: [{name: shop-v2, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: ca, namespace: team-a}, spec: {
  targetRefs: [{group: '', kind: Service, name: shop-v1}],
  validation: {hostname: a.test, caCertificateRefs: [{group: '', kind: ConfigMap, name: none}]}}}
";
    let up = Up::start("quickstart");
    fs::write(up.folder.join("mistakes.yaml"), format!("---{MISTAKES}")).unwrap();
    for (url, expected) in [
        (
            "port.team-a.test",
            ["problem    HTTPRoute team-a/port: ", "81"],
        ),
        (
            "refused.team-a.test",
            ["problem    HTTPRoute team-a/refused: ", "htp"],
        ),
        (
            "shop.team-a.test",
            [
                "problem    HTTPRoute team-a/shop: ",
                "BackendTLSPolicy team-a/ca",
            ],
        ),
        ("mixed.team-a.test/a:b%40c", ["rules[0]", "result     500"]),
        ("mixed.team-a.test/a:b@c", ["rules[0]", "result     500"]),
        ("mixed.team-a.test/a%3Ab@c", ["result     400", "/a:b@c"]),
    ] {
        wait_for(&format!("{expected:?} for {url}"), || {
            let text = run(&up, &format!("explain {url}")).ok()?;
            expected
                .iter()
                .all(|part| text.contains(part))
                .then_some(())
        });
    }
    assert!(
        !run(&up, "explain api.team-b.test:8080")
            .unwrap()
            .contains("team-a/refused")
    );
}
