//! Several pools in `plan`, in `check`, and in the commands that read the admin endpoint.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;

use serde_json::{Value, json};

/// Runs a command beside these files. Returns the exit code, and the output with single spaces.
fn run(line: &str, files: &[(&str, String)]) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let output = Command::new(env!("CARGO_BIN_EXE_shardway"))
        .current_dir(&folder)
        .args(line.split(' '))
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let lines = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n");
    (output.status.code().unwrap(), lines.collect())
}

#[track_caller]
fn expect((code, text): (i32, String), expected_code: i32, parts: &[&str]) {
    assert_eq!(code, expected_code, "{parts:?}: {text}");
    for part in parts {
        assert!(text.contains(part), "{part}: {text}");
    }
}

fn pool(name: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: shardway.dev/v1alpha1, kind: ShardPool, metadata: {{name: {name}, namespace: shardway-system}}, spec: {{{spec}}}}}\n"
    )
}

fn class_with(name: &str, parameters: &str) -> String {
    format!(
        "---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {{name: {name}}},
          spec: {{controllerName: shardway.dev/gateway-controller, {parameters}}}}}\n"
    )
}

/// A class that names the pool of the same name.
fn class(name: &str) -> String {
    let reference = format!(
        "parametersRef: {{group: shardway.dev, kind: ShardPool, name: {name}, namespace: shardway-system}}"
    );
    class_with(name, &reference)
}

fn gateway(class: &str) -> String {
    format!(
        "---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: web, namespace: shop}},
          spec: {{gatewayClassName: {class}, listeners: [{{name: http, port: 80, protocol: HTTP}}]}}}}\n"
    )
}

fn plan(old: String, new: String, flags: &str) -> (i32, String) {
    let line = format!("plan --from old.yaml -f new.yaml{flags}");
    run(&line, &[("old.yaml", old), ("new.yaml", new)])
}

/// Plans the move of a Gateway between two pools with these specs.
fn plan_move(from: &str, to: &str, flags: &str) -> (i32, String) {
    let platform = [pool("a", from), class("a"), pool("b", to), class("b")].concat();
    plan(
        platform.clone() + &gateway("a"),
        platform + &gateway("b"),
        flags,
    )
}

#[test]
fn a_plan_tells_whether_a_move_changes_the_address() {
    const MOVES: &str = "Gateway shop/web moves from pool a to pool b; ";
    const NOT_KNOWN: &str = "other clients may reach its address in pool b";
    #[rustfmt::skip] // a table
    let cases = [
        ("", "shards: 5, image: next", 0, "it keeps its address"),
        ("", "service: {type: LoadBalancer, labels: {a: b}}", 0, "it keeps its address"),
        ("", "service: {type: ClusterIP}", 0, "its address changes, because the type of its Service changes from LoadBalancer to ClusterIP"),
        ("service: {type: ClusterIP}", "", 1, "its address changes, because the type"),
        ("", "service: {loadBalancerClass: example.com/lb}", 3, "its address changes, because its Service gets another loadBalancerClass"),
        ("service: {annotations: {scheme: internal}}", "", 3, "its address can change, because its Service gets other annotations"),
        ("", "service: {ipFamilies: [IPv6]}", 3, "its address can change, because its Service gets other IP families"),
    ];
    for (from, to, code, address) in cases {
        let (found, text) = plan_move(from, to, "");
        assert_eq!(text.contains(NOT_KNOWN), code == 3, "{text}");
        expect((found, text), code, &[&format!("{MOVES}{address}")]);
    }
}

#[test]
fn a_plan_does_not_guess_what_the_manifests_lack() {
    // The repository has only the additional pool.
    let platform = [class_with("main", ""), pool("b", ""), class("b")].concat();
    let [old, new] = ["main", "b"].map(|class| platform.clone() + &gateway(class));
    let moves = "moves from pool default to pool b; its address can change";
    expect(plan(old, new, ""), 3, &[moves]);
    let classes = plan(gateway("a"), gateway("b"), "");
    let lines = [
        "its pool can change; its address can change",
        "GatewayClass b is not in the manifests",
    ];
    expect(classes, 3, &lines);
    let (_, unchanged) = plan(gateway("a"), gateway("a"), "");
    assert!(!unchanged.contains("address"), "{unchanged}");
}

#[test]
fn a_plan_tells_a_deleted_pool_from_a_deleted_class() {
    let internal = pool(
        "a",
        "service: {type: ClusterIP}, allowedClients: [{podSelector: {}}]",
    );
    let route = "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app, namespace: shop},
        spec: {parentRefs: [{name: web}], rules: [{backendRefs: [{name: app, port: 80}]}]}}\n";
    let served = pool("default", "") + &gateway("a") + route;
    let old = served.clone() + &internal + &class("a");

    let (code, text) = plan(old.clone(), served.clone() + &class("a"), "");
    assert!(
        !text.contains("Requests that change") && !text.contains("address"),
        "{text}"
    );
    expect((code, text), 0, &["the Gateway stays where it is served"]);

    let cause = "Gateway shop/web is no longer served, because GatewayClass a does not exist";
    expect(
        plan(old, served + &internal, ""),
        0,
        &["loses its route", cause],
    );
}

#[test]
fn a_plan_reports_a_gateway_that_joins_or_leaves_a_shared_address() {
    let front = "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: front, namespace: shardway-system},
        spec: {gatewayClassName: a, listeners: [{name: http, port: 80, protocol: HTTP, hostname: '*.apps.test'}]}}\n";
    let reference = "parametersRef: {group: gateway.networking.k8s.io, kind: Gateway, name: front, namespace: shardway-system}";
    let platform = [pool("a", ""), class("a"), class_with("shared", reference)].concat() + front;
    for (from, to, verb) in [("a", "shared", "joins"), ("shared", "a", "leaves")] {
        let [old, new] = [from, to].map(|class| platform.clone() + &gateway(class));
        let note = format!("Gateway shop/web: its address changes, because it {verb} the shared");
        expect(plan(old, new, ""), 0, &[&note]);
    }
}

#[test]
fn a_plan_fails_if_more_clients_can_connect() {
    let ranges = |list: &str| format!("service: {{loadBalancerSourceRanges: [{list}]}}");
    let peers = |list: &str| format!("allowedClients: [{list}]");
    let block = |cidr: &str| format!("{{ipBlock: {{cidr: {cidr}}}}}");
    let (team, pods) = (
        "{namespaceSelector: {matchLabels: {team: a}}}",
        "{podSelector: {}}",
    );
    #[rustfmt::skip] // a table
    let cases = [
        (ranges("10.0.0.0/8"), ranges("10.1.0.0/16"), 0, "it keeps its address"),
        (ranges("10.128.0.0/9, 10.0.0.0/9"), ranges("10.0.0.0/8"), 0, "it keeps its address"),
        (ranges("'::/0'"), ranges("'fd00::1/128'"), 0, "it keeps its address"),
        (ranges("10.0.0.0/8"), "service: {type: ClusterIP}".into(), 0, "ClusterIP"),
        (ranges("10.0.0.0/8"), ranges("10.0.0.0/7"), 1, "example: tcp://ADDRESS:80 from 11.0.0.0"),
        (ranges("0.0.0.0/0"), ranges("'fd00::/8'"), 1, "from fd00::"),
        (ranges("10.0.0.0/8"), String::new(), 1, "loses service.loadBalancerSourceRanges of ShardPool shardway-system/a"),
        (ranges("10.0.0.0/8"), "service: {type: NodePort}".into(), 1, "loses service.loadBalancerSourceRanges"),
        (peers(&format!("{team}, {pods}")), peers(team), 0, "it keeps its address"),
        (peers(team), String::new(), 1, "loses allowedClients"),
        (peers(team), peers(pods), 3, "other settings for allowedClients"),
        (peers(&block("10.0.0.0/16")), peers(&block("10.0.0.0/8")), 1, "from 10.1.0.0"),
        (peers("{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}"), peers(&block("10.0.0.0/8")), 3, "allowedClients"),
    ];
    for (from, to, code, part) in cases {
        expect(plan_move(&from, &to, ""), code, &[part]);
    }

    let [narrow, wide] = ["10.0.0.0/8", "10.0.0.0/7"].map(ranges);
    let [old, new] = [&narrow, &wide].map(|spec| pool("a", spec) + &class("a") + &gateway("a"));
    expect(plan(old, new, ""), 1, &["admits more than"]);
    let (code, text) = plan_move(&narrow, &wide, " -n shop");
    assert!(!text.contains("11.0.0.0"), "{text}");
    expect((code, text), 1, &["a ShardPool of another namespace"]);
}

#[test]
fn an_edit_of_a_pool_counts_like_a_move_of_its_gateways() {
    #[rustfmt::skip] // a table
    let cases = [
        ("service: {type: ClusterIP}", "service: {}", 1, "loses service.type ClusterIP"),
        ("service: {type: ClusterIP}", "service: {type: NodePort}", 1, "loses service.type ClusterIP"),
        ("service: {loadBalancerSourceRanges: [10.0.0.0/8]}", "", 1, "loses service.loadBalancerSourceRanges"),
        ("allowedClients: [{podSelector: {}}]", "", 1, "loses allowedClients"),
        ("service: {annotations: {scheme: internal}}", "", 0, "its Service gets other annotations"),
        ("service: {loadBalancerClass: example.com/lb}", "", 3, "other clients may reach its address"),
        ("", "service: {type: ClusterIP}", 0, "its address changes"),
    ];
    for (from, to, code, part) in cases {
        let [old, new] = [from, to].map(|spec| pool("a", spec) + &class("a") + &gateway("a"));
        expect(plan(old, new, ""), code, &[part]);
    }
}

#[test]
fn check_and_plan_report_a_refused_class_or_pool() {
    let check = |text: String| run("check all.yaml", &[("all.yaml", text)]);
    let valid = [pool("default", ""), pool("a", ""), class("a"), gateway("a")].concat();
    expect(
        run("check --strict all.yaml", &[("all.yaml", valid.clone())]),
        0,
        &[],
    );

    let tenant = "---\n{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: default}, spec: {gatewayClasses: [other]}}\n";
    for (manifests, problem) in [
        (
            valid.replace(&pool("a", ""), ""),
            "ShardPool shardway-system/a does not exist",
        ),
        (
            valid.clone() + tenant,
            "the tenant may not use GatewayClass a",
        ),
    ] {
        expect(check(manifests.clone()), 1, &[problem]);
        let (_, text) = plan(valid.clone(), manifests, "");
        assert!(text.contains(problem), "{text}");
    }
    let invalid = pool("default", "service: {loadBalancerSourceRanges: [office]}");
    expect(check(invalid), 1, &["loadBalancerSourceRanges"]);
    let unused = check(valid + &pool("b", ""));
    expect(
        unused,
        0,
        &["shardway-system/b: no GatewayClass of the input refers to it"],
    );
}

#[test]
fn check_names_the_mistake_in_a_pool() {
    let check = |text: String| run("check --strict all.yaml", &[("all.yaml", text)]);
    let with = |spec: &str| check(pool("a", spec) + &class("a") + &gateway("a"));
    expect(
        with("allowedClients: [{ipBlock: {cidr: 10.0.0.0/8}}]"),
        0,
        &[],
    );
    for typo in [
        "{ipBlok: {cidr: 10.0.0.0/8}}",
        "{podSelector: {matchLabel: {a: b}}}",
    ] {
        let spec = format!("allowedClients: [{{podSelector: {{}}}}, {typo}]");
        expect(
            with(&spec),
            1,
            &["spec.allowedClients[1]: it has an unknown field"],
        );
    }
    let (code, text) = with("shard: 2");
    assert!(!text.contains("does not exist"), "{text}");
    expect((code, text), 1, &["ShardPool shardway-system/a is invalid"]);

    expect(check(pool("only", "shards: 3")), 0, &[]);
    for spec in ["shards: 0", "image: next"] {
        expect(
            check(pool("canary", spec)),
            1,
            &["it becomes the main pool"],
        );
        expect(check(pool("canary", spec) + &class("canary")), 0, &[]);
        expect(check(pool("default", spec)), 0, &[]);
    }
}

#[test]
fn a_refused_class_gets_advice_that_can_be_followed() {
    let tenant = |classes: &str| {
        format!(
            "---\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: shop}}, spec: {{gatewayClasses: [{classes}],
              hostnames: [shop.test], namespaces: {{matchLabels: {{kubernetes.io/metadata.name: shop}}}}}}}}\n"
        )
    };
    let none = class_with("a", "") + &gateway("a") + &tenant("");
    let advice = "may not use GatewayClass a or any other class; ask";
    expect(run("check all.yaml", &[("all.yaml", none)]), 1, &[advice]);

    let ingress = "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop}, spec: {ingressClassName: shardway,
        rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]}}]}}\n";
    let [old, new] = ["shardway-shared", "other"].map(|classes| tenant(classes) + ingress);
    let advice = "Ingress shop/web: spec.ingressClassName: the tenant may not use GatewayClass shardway-shared, which serves all Ingresses; ask";
    expect(
        run("check all.yaml", &[("all.yaml", new.clone())]),
        1,
        &[advice],
    );
    let (_, text) = plan(old, new, "");
    assert!(
        text.contains(advice) && text.contains("the Ingress stays"),
        "{text}"
    );
}

#[test]
fn the_commands_explain_refusals_moves_and_the_shards_of_a_deleted_pool() {
    let usage = |tenant: &str, refused: u32| json!({"tenant": tenant, "refusedPerSec": refused});
    let tenants = [
        usage("namespace/shop", 0),
        usage("namespace/new", 7),
        usage("namespace/calm", 0),
    ];
    let shardway = operator(json!({
        "shards": [{"shard": 0, "connected": true, "usage": {"tenants": tenants}}, {"shard": 1, "connected": false}, {"shard": 2000, "connected": true}],
        "placement": {
            "pool": size(2),
            "usable": [0, 1],
            "tenants": [{"tenant": "namespace/shop", "tier": "Shuffle", "gateways": 1, "shards": [1], "allShards": 0, "someShards": 0, "limitedBy": "connections"}],
            "gateways": [{"gateway": "shop/web", "tenant": "namespace/shop", "shards": [0], "joining": [1], "leaving": []}],
        },
    }));
    let rows = [
        "namespace/shop 0m 0 0 0 0 connections\n",
        "namespace/new 0m 0 7 0 0 full shard\n",
        "namespace/calm 0m 0 0 0 0\n",
    ];
    expect(shardway("top"), 0, &rows);
    let lines = ["note: Gateways are moving", "it has 1 Gateway\n"];
    expect(shardway("placement shop/web"), 0, &lines);
    expect(shardway("drain 2000"), 1, &["its pool is deleted"]);
}

/// Starts an admin endpoint with these answers, and returns a function that runs a command against it.
fn operator(answers: Value) -> impl Fn(&str) -> (i32, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            let path = head.split([' ', '?']).nth(1).unwrap_or_default();
            let answer = answers.get(path.trim_start_matches("/api/v1/"));
            let status = if answer.is_some() { 200 } else { 404 };
            let body = answer.map(Value::to_string).unwrap_or_default();
            let _ = write!(
                stream,
                "HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            );
        }
    });
    move |line| run(&format!("--operator {address} {line}"), &[])
}

fn size(shards: u32) -> Value {
    json!({"shards": shards, "loadPercent": 7, "reason": "spec.shards", "shortage": null})
}

#[test]
fn the_commands_tell_the_pools_apart() {
    let shortage = "it lacks connections; raise spec.shards";
    let shard = |shard: u32, pool: &str, connected: bool| json!({"shard": shard, "connected": connected, "pool": pool, "zone": "z1"});
    let step = |pool: &str, from: u32| json!({"tenant": "namespace/shop", "gateways": 1, "from": from, "to": from + 1, "pool": pool});
    let shardway = operator(json!({
        "info": {},
        "object-problems": api_admin::ListQuery::default().page(Vec::<u8>::new()),
        "shards": [shard(0, "default", true), shard(1, "default", true), shard(1000, "internal", false), shard(1001, "internal", false)],
        "rebalance": [step("default", 0), step("internal", 1000)],
        "placement": {
            "pool": size(2),
            "pools": [
                {"name": "default", "firstShard": 0, "size": size(2), "gateways": 0, "zones": []},
                {"name": "internal", "firstShard": 1000, "size": size(1), "gateways": 1, "zones": ["z1"]},
            ],
            "usable": [0, 1, 1000],
            "tenants": [{
                "tenant": "namespace/shop", "tier": "Shuffle", "gateways": 1, "shards": [1000], "allShards": 0, "someShards": 0,
                "pool": "internal", "zones": ["z1"], "limitedBy": "connections", "shortage": shortage,
            }],
            "gateways": [],
        },
    }));
    let problem = format!("problem: namespace/shop in pool internal: {shortage}");
    expect(
        shardway("shards"),
        0,
        &["ADMIN POOL ZONE", "shard-1000 no internal z1"],
    );
    expect(
        shardway("top"),
        0,
        &["MEMORY POOL ZONE", "shard-1000 disconnected internal z1"],
    );
    let placement = shardway("placement");
    assert!(!placement.1.contains("shard-1001"), "{}", placement.1);
    let lines = [
        "pool internal: 1 shards, load 7% (spec.shards), zones z1",
        "problem: shard-1000 does not report",
        "0 partly internal z1 connections",
        &problem,
    ];
    expect(placement, 0, &lines);
    expect(shardway("status -n shop"), 1, &[&problem]);
    expect(shardway("status -n other"), 0, &["0 problems"]);

    expect(shardway("drain 1000"), 1, &["no other shard"]);
    expect(
        shardway("drain 1001"),
        1,
        &["the pool internal has 1 shards"],
    );
    expect(shardway("drain 2000"), 1, &["shard 2000 does not exist"]);
    expect(
        shardway("drain 1000 --undo"),
        1,
        &["the manifest of ShardPool internal"],
    );
    let moves = ["shard-0 shard-1 default", "shard-1000 shard-1001 internal"];
    expect(shardway("rebalance --dry-run"), 0, &moves);
    let (_, selected) = shardway("rebalance --dry-run --pool internal");
    assert_eq!(moves.map(|step| selected.contains(step)), [false, true]);
    expect(shardway("rebalance --pool typo"), 1, &["no pool typo"]);
}

#[test]
fn an_operator_that_knows_no_pools_still_works() {
    let shardway = operator(json!({
        "shards": [{"shard": 0, "connected": true, "usage": {"zone": "z1"}}, {"shard": 1, "connected": false}],
        "rebalance": [{"tenant": "namespace/shop", "from": 0, "to": 1}],
        "placement": {
            "pool": size(2),
            "usable": [0, 1],
            "tenants": [{"tenant": "namespace/shop", "tier": "Shuffle", "gateways": 1, "shards": [0], "allShards": 0, "someShards": 0}],
            "gateways": [],
        },
    }));
    expect(shardway("shards"), 0, &["shard-0 yes <none> z1"]);
    let lines = [
        "pool: 2 shards, load 7% (spec.shards)\n",
        "problem: shard-1 does not report",
    ];
    expect(shardway("placement"), 0, &lines);
    expect(shardway("drain 2"), 1, &["the pool has 2 shards"]);
    expect(shardway("drain 1"), 1, &["add 1 to spec.drainedShards"]);
    expect(shardway("rebalance --dry-run"), 0, &["shard-0 shard-1"]);
}
