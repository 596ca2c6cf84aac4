//! The commands in a cluster: what they fetch, what a tenant sees, and how they work with an older operator.

use std::fs;
use std::io::{BufRead, BufReader};

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::api_server::{ApiServer, finish};
use super::{rows, run, start_with_policies};

/// Gateways in other namespaces, with five routes each. One more Gateway has [`LARGE_ROUTES`].
const OTHER_GATEWAYS: usize = 40;
const LARGE_ROUTES: usize = 260;

/// Commands about the objects of the quickstart, each with a part of its output.
const COMMANDS: &[(&str, &str)] = &[
    (
        "explain shop.team-a.test/cart",
        "HTTPRoute team-a/shop rules[1]",
    ),
    (
        "explain shop.team-a.test/cart -g team-a/web",
        "HTTPRoute team-a/shop rules[1]",
    ),
    ("get gateway web -n team-a", "*,*.team-a.test"),
    ("get gateway web", "team-a"),
    ("get httproute -n team-a", "old.team-a.test"),
    ("get httproute -l team=b", "No resources found"),
    ("get all -n team-a", "GatewayClass"),
    ("get routes,policies -n team-a", "ClientPolicy"),
    ("get svc -n team-a", "80/TCP"),
    ("get ns team-a", "team-a"),
    (
        "get gateway/web -n team-a -o graph",
        "Service team-a/shop-v2",
    ),
    ("describe gateway/web -n team-a", "HTTPRoute team-a/moved"),
    (
        "describe httproute/shop -n team-a",
        "ClientPolicy team-a/limits",
    ),
    ("describe svc/shop-v1 -n team-a", "HTTPRoute team-a/moved"),
    ("wait httproute/shop -n team-a", "Propagated"),
    ("wait httproute --all -n team-a", "HTTPRoute team-a/moved"),
    ("placement team-a/web", "namespace/team-a"),
    ("slo team-a", "team-a/web"),
    ("revisions --last 0", "REVISION"),
    ("status", "0 problems"),
    ("shards", "shard-1"),
    ("top --once", "shard-1"),
    ("version", "operator"),
];

/// Adds Gateways on the port of the quickstart, and waits until they are served.
fn add_other_tenants(up: &Up) {
    let object = |kind: &str, namespace: &str, name: &str, spec: Value| {
        let version = if kind == "Service" {
            "v1"
        } else {
            "gateway.networking.k8s.io/v1"
        };
        format!(
            "---\n{}\n",
            json!({"apiVersion": version, "kind": kind, "metadata": {"namespace": namespace, "name": name}, "spec": spec})
        )
    };
    let mut text = String::new();
    for number in 0..=OTHER_GATEWAYS {
        let (namespace, gateway) = (format!("other-{number}"), format!("g{number}"));
        let listeners = [80, 81]
            .map(|port| json!({"name": format!("p{port}"), "port": port, "protocol": "HTTP"}));
        text += &object(
            "Gateway",
            &namespace,
            &gateway,
            json!({"gatewayClassName": "shardway", "listeners": listeners}),
        );
        text += &object(
            "Service",
            &namespace,
            "app",
            json!({"ports": [{"port": 80}]}),
        );
        for route in 0..if number == OTHER_GATEWAYS {
            LARGE_ROUTES
        } else {
            5
        } {
            let spec = json!({"parentRefs": [{"name": gateway}], "hostnames": [format!("r{route}.{gateway}.test")], "rules": [{"backendRefs": [{"name": "app", "port": 80}]}]});
            text += &object("HTTPRoute", &namespace, &format!("r{route}"), spec);
        }
    }
    fs::write(up.folder.join("others.yaml"), text).unwrap();
    run(up, "wait gateway,httproute --all -A --timeout=10m").unwrap();
    wait_for("the error budgets", || run(up, "slo other-0").ok());
}

/// The number of requests of a command, and the bytes of their responses.
fn cost(server: &ApiServer, line: &str, expected: &str) -> (usize, usize) {
    // A shard that stalls on a busy machine is a problem for `status`.
    let text = wait_for(line, || {
        server
            .run(line)
            .inspect_err(|text| eprintln!("{text}"))
            .ok()
    });
    assert!(text.contains(expected), "{line}: {text}");
    let requests = &server.state.lock().requests;
    (
        requests.len(),
        requests.iter().map(|(_, bytes)| bytes).sum(),
    )
}

#[test]
fn no_command_fetches_the_objects_of_other_tenants() {
    let up = start_with_policies();
    let server = ApiServer::start(&up);
    let costs = || {
        Vec::from_iter(
            COMMANDS
                .iter()
                .map(|(line, expected)| cost(&server, line, expected)),
        )
    };
    let alone = costs();
    add_other_tenants(&up);
    server.copy(&up);
    for (((line, _), alone), among) in COMMANDS.iter().zip(alone).zip(costs()) {
        // Counters grow by some digits. The other tenants have more than 300 KB of statuses, and a row for each of them has 4 KB.
        let slack = if ["status", "shards", "top --once"].contains(line) {
            20_000
        } else {
            500
        };
        assert!(
            among.0 == alone.0 && among.1 < alone.1 + slack,
            "{line}: {alone:?}, then {among:?}"
        );
    }

    assert_eq!(
        cost(&server, "wait httproute/shop -n team-a", "2/2 shards").0,
        1
    );
    assert_eq!(
        cost(&server, "wait gateway --all -A", "Gateway other-7/g7").0,
        1
    );
    // The pods, one forwarded port, the role of the replica, the search, the entries, two backends, the problems, the version records
    // and the health of the route.
    assert_eq!(
        cost(&server, "explain shop.team-a.test/cart", "shop-v2").0,
        10
    );
    let routes = server.run("get httproute -A -o name").unwrap();
    assert_eq!(
        routes.lines().count(),
        3 + 5 * OTHER_GATEWAYS + LARGE_ROUTES
    );

    // All listeners for all hosts take this host. Ten of their Gateways are explained, each from its entries, problems and version records.
    assert_eq!(
        cost(
            &server,
            "explain unknown.test",
            "32 more Gateways take this request too"
        )
        .0,
        4 + 10 * 3
    );
    let large = format!("explain r259.g{OTHER_GATEWAYS}.test");
    let expected = format!("HTTPRoute other-{OTHER_GATEWAYS}/r259");
    let (filtered, text) = (
        cost(&server, &large, &expected),
        server.run(&format!("{large} -o json")).unwrap(),
    );
    assert!(text.contains(r#""matchesForOtherHosts": 259"#), "{text}");
    let named = format!("{large} -g other-{OTHER_GATEWAYS}/g{OTHER_GATEWAYS}");
    server.state.lock().is_operator_old = true;
    assert!(filtered.1 < cost(&server, &named, &expected).1);
    assert_eq!(server.run(&format!("{large} -o json")), Ok(text));
}

#[test]
fn an_older_operator_leads_to_the_same_output() {
    let up = start_with_policies();
    let server = ApiServer::start(&up);
    // The others show the load.
    let is_stable = |(line, _): &&(&str, &str)| {
        !["placement", "status", "shards", "top"]
            .iter()
            .any(|of| line.starts_with(of))
    };
    for (line, expected) in COMMANDS.iter().filter(is_stable) {
        server.state.lock().is_operator_old = false;
        let text = wait_for(line, || server.run(line).ok());
        server.state.lock().is_operator_old = true;
        assert!(text.contains(expected), "{line}: {text}");
        assert_eq!(server.run(line), Ok(text), "{line}");
    }
    let placement = server.run("placement team-a").unwrap();
    assert!(
        placement.contains("team-a/web") && !placement.contains("team-b"),
        "{placement}"
    );
}

#[test]
fn a_tenant_reads_objects_with_its_own_rights() {
    let up = start_with_policies();
    let server = ApiServer::start(&up);
    server.state.lock().own_namespace = Some("team-a");
    assert!(server.run("wait httproute/shop -n team-a").is_ok());
    assert!(
        server
            .run("get httproute -n team-a")
            .unwrap()
            .contains("old.team-a.test")
    );
    for line in [
        "get httproute",
        "get routes -n team-b",
        "describe gateway/api -n team-b",
    ] {
        assert!(
            server.run(line).unwrap_err().contains("is forbidden"),
            "{line}"
        );
    }
    assert!(
        server
            .run("status")
            .unwrap_err()
            .contains("--system-namespace")
    );
    let text = server.run("describe gateway/web -n team-a").unwrap();
    assert!(
        text.contains("HTTPRoute team-a/shop")
            && text.contains("note: routes of other namespaces are not shown"),
        "{text}"
    );
    assert!(!text.contains("team-b"), "{text}");
}

#[test]
fn services_events_secrets_and_shards_are_shown() {
    let up = Up::start("quickstart");
    let server = ApiServer::start(&up);
    let metadata = |name: &str| json!({"name": name, "namespace": "team-a", "labels": {"kubernetes.io/service-name": "shop-v1"}});
    let endpoints = [
        json!({"addresses": ["10.0.0.1"], "conditions": {"ready": false}}),
        json!({"addresses": ["10.0.0.2"]}),
    ];
    server.put(json!({"kind": "EndpointSlice", "metadata": metadata("a"), "ports": [{"name": "", "port": 3000}], "endpoints": endpoints}));
    assert_eq!(
        rows(&server.run("get svc -n team-a --no-headers").unwrap()),
        [
            "team-a | shop-v1 | ClusterIP | <none> | 80/TCP | 10.0.0.2:3000,10.0.0.1:3000 (not ready)",
            "team-a | shop-v2 | ClusterIP | <none> | 80/TCP | <none>",
        ]
    );

    for (name, route, time) in [
        ("a", "shop", "2001"),
        ("b", "shop", "2000"),
        ("c", "moved", "2002"),
    ] {
        let of = json!({"kind": "HTTPRoute", "namespace": "team-a", "name": route});
        let time = format!("{time}-01-01T00:00:00Z");
        server.put(json!({"apiVersion": "v1", "kind": "Event", "metadata": metadata(name), "involvedObject": of, "type": "Warning", "reason": "R", "message": format!("event {name}"), "lastTimestamp": time}));
    }
    let messages = |line: &str| {
        let text = server.run(line).unwrap();
        String::from_iter(
            text.lines()
                .filter_map(|line| Some(line.split_once("   event ")?.1)),
        )
    };
    assert_eq!(messages("get events -n team-a"), "bac");
    assert_eq!(
        messages("get ev --field-selector involvedObject.name=moved"),
        "c"
    );
    assert_eq!(messages("describe httproute/shop -n team-a"), "ba");

    let mut secret = server.object(["Secret", "team-a", "team-a-tls"]);
    secret["data"] = json!({"tls.key": "hidden".repeat(1000)});
    server.put(secret.clone());
    assert!(cost(&server, "get secret -n team-a -o name", "secret/team-a-tls").1 < 1000);
    secret["metadata"]["annotations"] =
        json!({"kubectl.kubernetes.io/last-applied-configuration": "hidden"});
    server.put(secret);
    let text = server.run("get secret -n team-a -o yaml").unwrap();
    assert!(
        text.contains("kind: Secret") && !text.contains("hidden"),
        "{text}"
    );

    assert!(server.run("shards 0").unwrap().contains("team-a/web"));
    assert!(
        server
            .run("get grpcroute")
            .unwrap_err()
            .contains("install its CRD")
    );
}

#[test]
fn wait_and_watch_follow_changes_without_listing_again() {
    const SHOP: [&str; 3] = ["HTTPRoute", "team-a", "shop"];
    let up = Up::start("quickstart");
    run(&up, "wait httproute --all -A").unwrap();
    let server = ApiServer::start(&up);
    let spawn = |line: &str| {
        let command = server.spawn(line);
        wait_for("the watch", || {
            server
                .targets()
                .iter()
                .any(|of| of.contains("watch=true"))
                .then_some(())
        });
        command
    };
    let served = server.object(SHOP);
    let mut newer = served.clone();
    newer["metadata"]["generation"] = json!(99);

    let command = spawn("wait httproute/shop -n team-a --for=delete --timeout=5m");
    server.delete(SHOP);
    assert_eq!(
        finish(command).unwrap().lines().next(),
        Some("HTTPRoute team-a/shop deleted")
    );
    assert!(
        server
            .run("wait httproute/shop -n team-a")
            .unwrap_err()
            .contains("not found in the cluster")
    );

    for place in ["-n team-a", "-A"] {
        let command = spawn(&format!(
            "wait httproute/shop {place} --for=create --for=Propagated --timeout=5m"
        ));
        server.put(newer.clone());
        server.put(served.clone());
        assert!(finish(command).unwrap().contains("2/2 shards"));
        assert!(server.targets().len() <= 4, "{:?}", server.targets());
        server.delete(SHOP);
    }

    let mut command = spawn("get httproute -n team-a -w -o name");
    server.put(served);
    let lines = BufReader::new(command.stdout.take().unwrap()).lines();
    assert_eq!(
        Vec::from_iter(lines.take(2).map(Result::unwrap)),
        ["httproute/moved", "httproute/shop"]
    );
    assert_eq!(server.targets().len(), 2);
    command.kill().unwrap();
    command.wait().unwrap();
}

#[test]
fn a_pool_has_the_columns_of_kubectl_and_a_condition_to_wait_for() {
    let up = Up::start("quickstart");
    let server = ApiServer::start(&up);
    let ready = json!({"type": "Ready", "status": "True", "reason": "Ready", "message": "all are ready", "observedGeneration": 1});
    server.put(json!({
        "apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool",
        "metadata": {"name": "a", "namespace": "system", "generation": 1},
        "status": {"target": 3, "readyReplicas": 2, "gateways": 7, "loadPercent": 40, "reason": "Load", "conditions": [ready]},
    }));
    let table = server.run("get shardpool").unwrap();
    assert_eq!(rows(&table)[1], "system | a | 3 | 2 | 7 | 40 | Load");
    let waited = server.run("wait shardpool/a -n system").unwrap();
    assert!(waited.contains("Ready: all are ready"), "{waited}");
}

#[test]
fn drain_and_logs_find_the_pool_of_a_shard() {
    let up = Up::start("quickstart");
    let server = ApiServer::start(&up);
    let pool = |namespace: &str| json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool", "metadata": {"name": "internal", "namespace": namespace}, "spec": {"shards": 2}});
    let reference = json!({"group": "shardway.dev", "kind": "ShardPool", "name": "internal", "namespace": "shardway-system"});
    let class = json!({
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "internal"},
        "spec": {"controllerName": "shardway.dev/gateway-controller", "parametersRef": reference},
    });
    up.edit("team-b.yaml", |text| {
        format!("{text}\n---\n{}\n---\n{class}\n", pool("shardway-system"))
    });
    server.put(pool("system"));
    for (pool, main) in [("foreign", "other"), ("internal", "default")] {
        let labels = json!({"app.kubernetes.io/name": "shardway-shard", "shardway.dev/pool": pool, "shardway.dev/main-pool": main});
        server.put(json!({
            "apiVersion": "v1", "kind": "Pod", "status": {"phase": "Running"},
            "metadata": {"name": format!("{pool}-shard-1000"), "namespace": "system", "labels": labels},
        }));
    }

    for line in ["drain 1000 --yes", "drain 1000 --undo --yes"] {
        wait_for(line, || server.run(line).ok());
        let mut targets = server.targets();
        targets.retain(|target| target.contains("/shardpools"));
        let is_internal = |target: &String| target.contains("/system/shardpools/internal");
        assert!(
            targets.len() == 2 && targets.iter().all(is_internal),
            "{targets:?}"
        );
    }
    for line in ["logs", "logs 1000"] {
        let text = server.run(line).unwrap();
        assert!(
            text.contains("internal-shard-1000: ") && !text.contains("foreign"),
            "{text}"
        );
    }
}
