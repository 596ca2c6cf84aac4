//! What users of kubectl, gwctl and curl expect, with a folder of manifests.

use std::fs;

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::{rows, run, shardway, start_with_policies};

fn assert_rows(up: &Up, line: &str, expected: &[&str]) {
    let text = run(up, line).unwrap();
    let mut found = rows(&text).into_iter();
    for row in expected {
        assert!(
            found.any(|own| own == *row),
            "{line}: {row:?} is not in order in\n{text}"
        );
    }
}

#[test]
fn describe_and_graph_show_routes_backends_and_policies() {
    let up = start_with_policies();
    assert_rows(
        &up,
        "describe gateway/web",
        &[
            "listener sets:",
            "ListenerSet team-a/more | Gateway team-a/web | True",
            "attached routes:",
            "HTTPRoute team-a/moved | Gateway team-a/web/http | True",
            "HTTPRoute team-a/shop | Gateway team-a/web | True",
            "TCPRoute team-a/raw | ListenerSet team-a/more | True",
            "backends:",
            "Service team-a/plain:80 | TCPRoute team-a/raw",
            "Service team-a/shop-v1:80 | HTTPRoute team-a/moved and 1 more",
            "Service team-a/shop-v2:80 | HTTPRoute team-a/shop",
            "policies:",
            "ClientPolicy team-a/limits | Gateway team-a/web | True",
        ],
    );
    assert_rows(
        &up,
        "describe gateway/api",
        &[
            "HTTPRoute team-b/api | Gateway team-b/api | True",
            "policies: <none>",
        ],
    );
    let service = [
        "routes:",
        "HTTPRoute team-a/shop | Gateway team-a/web | True",
        "policies: <none>",
    ];
    assert_rows(&up, "describe svc/shop-v2", &service);
    assert!(!run(&up, "describe svc/shop-v2").unwrap().contains("moved"));
    // The first has an annotation. `up` gives the second an echo backend.
    for (service, endpoint) in [
        ("shop-v2", "80/TCP | <none> | 3000 | 127.0.3."),
        ("plain", "80/TCP | <none> | 80 | 127.3."),
    ] {
        let text = run(&up, &format!("describe svc/{service}")).unwrap();
        assert!(
            rows(&text).iter().any(|row| row.starts_with(endpoint)),
            "{text}"
        );
    }
    assert_rows(
        &up,
        "get httproute/moved -o graph",
        &[
            "digraph {",
            r#""HTTPRoute team-a/moved" [style=bold];"#,
            r#""ClientPolicy team-a/limits" -> "Gateway team-a/web" [label="target"];"#,
            r#""HTTPRoute team-a/moved" -> "Gateway team-a/web" [label="parent http"];"#,
            r#""HTTPRoute team-a/moved" -> "Service team-a/shop-v1" [label="backend 80"];"#,
            "}",
        ],
    );
    assert_rows(
        &up,
        "get gatewayclass -o graph",
        &[r#""Gateway team-b/api" -> "GatewayClass shardway" [label="class"];"#],
    );

    up.edit("team-a.yaml", |text| {
        text.replace("sectionName: http", "sectionName: gone")
    });
    let text = wait_for("the refused route", || {
        let text = run(&up, "describe gateway/web").unwrap();
        rows(&text).into_iter().find(|row| {
            row.starts_with("HTTPRoute team-a/moved | Gateway team-a/web/gone | False | ")
        })
    });
    assert!(
        text.rsplit(" | ").next().unwrap().contains("gone"),
        "{text}"
    );
}

#[test]
fn get_has_the_groups_columns_and_orders_of_kubectl_and_gwctl() {
    let up = start_with_policies();
    let file = up.folder.join("more.yaml");
    let of_file = format!("get -f {} -l tier=raw -o name", file.display());
    for (line, expected) in [
        (
            "get routes -n team-a -o name",
            &["httproute/moved", "httproute/shop", "tcproute/raw"][..],
        ),
        ("get route/raw -o name", &["tcproute/raw"]),
        (
            "get policies",
            &[
                "ClientPolicy",
                "NAMESPACE | NAME | TARGETS | ACCEPTED | MESSAGE",
                "team-a | limits | gateway/web | True",
            ],
        ),
        (
            "get ns team-a --show-labels",
            &["NAME | MESSAGE | LABELS", "team-a | <none>"],
        ),
        ("get routes -l tier==raw -o name", &["tcproute/raw"]),
        (
            "get httproute --field-selector metadata.namespace!=team-a -o name",
            &["httproute/api"],
        ),
        (
            "get httproute --sort-by .metadata.name -o name",
            &["httproute/api", "httproute/moved", "httproute/shop"],
        ),
        (
            "get gateway --sort-by={.spec.listeners[0].port} -o custom-columns=NAME:metadata.name,PORTS:.spec.listeners[*].port,X:.x",
            &[
                "NAME | PORTS | X",
                "web | 80,443 | <none>",
                "api | 8080 | <none>",
            ],
        ),
        (
            r"get tcproute --no-headers -o custom-columns=A:.metadata.labels.example\.com/app",
            &["shop"],
        ),
        (&of_file, &["tcproute/raw"]),
    ] {
        assert_eq!(rows(&run(&up, line).unwrap()), expected, "{line}");
    }
    let labelled = rows(&run(&up, "get tcproute -L example.com/app --show-labels").unwrap());
    assert!(
        labelled[0].ends_with("MESSAGE | APP | LABELS"),
        "{labelled:?}"
    );
    assert!(
        labelled[1].ends_with("shop | example.com/app=shop,tier=raw"),
        "{labelled:?}"
    );
    for (line, expected) in [
        ("get events", "only a cluster has Events"),
        ("get policies nothing", "policy nothing not found"),
        ("get gateway --sort-by .nothing", "no object has the field"),
        ("get gateway -o custom-columns=NAME", "HEADING:PATH"),
    ] {
        assert!(run(&up, line).unwrap_err().contains(expected), "{line}");
    }
}

#[test]
fn wait_takes_manifests_and_waits_for_creation_and_deletion() {
    let up = Up::start("quickstart");
    let file = up.folder.join("team-b.yaml");
    let text = run(&up, &format!("wait -f {}", file.display())).unwrap();
    assert!(
        text.contains("Gateway team-b/api Programmed")
            && text.contains("HTTPRoute team-b/api shardway.dev/Propagated"),
        "{text}"
    );
    for (line, expected) in [
        (
            "wait svc/new --for=create --timeout=0",
            "Service default/new was not created in time",
        ),
        (
            "wait gateway/api -n team-b --for=delete --timeout=0",
            "was not deleted in time",
        ),
        ("wait svc/shop-v1 -n team-a", "Service has no conditions"),
        (
            &format!("wait -f {} -n team-a", file.display()),
            "is not in the namespace team-a",
        ),
    ] {
        assert!(run(&up, line).unwrap_err().contains(expected), "{line}");
    }

    // Each change follows the note of the command that waits for it.
    let copy = up.data.join("copy.yaml");
    let (file, copy, shardway) = (file.display(), copy.display(), shardway(&up));
    let after_note = |goal: &str, change: &str| {
        up.shell(&format!("{shardway} wait -f {copy} --for={goal} --timeout=5m 2>&1 | {{ read -r note; {change}; cat; }}"))
    };
    up.shell(&format!("cp {file} {copy}"));
    assert!(after_note("delete", &format!("rm {file}")).contains("HTTPRoute team-b/api deleted"));
    assert_eq!(
        run(&up, "wait gateway --all -n team-b --for=delete").as_deref(),
        Ok("")
    );
    assert!(after_note("create", &format!("cp {copy} {file}")).contains("Namespace team-b exists"));
}

#[test]
fn the_text_of_a_route_cannot_forge_or_reorder_a_line() {
    const FORGED: &str = "x\nforged \u{202e}\u{85}\u{7f}";
    let up = Up::start("quickstart");
    let rules = json!([
        {"matches": [{"path": {"type": "RegularExpression", "value": "/x\nforged"}}, {"queryParams": [{"name": "q", "value": FORGED}]}], "backendRefs": [{"name": "shop-v1", "port": 80}]},
        {"matches": [{"path": {"value": "/b"}}], "backendRefs": [{"name": FORGED, "port": 80}]},
    ]);
    let route = json!({
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
        "metadata": {"name": "odd", "namespace": "team-a", "annotations": {"note": FORGED}},
        "spec": {"parentRefs": [{"name": "web"}], "hostnames": ["odd.test"], "rules": rules},
    });
    let escaped = route
        .to_string()
        .replace('\u{85}', "\\u0085")
        .replace('\u{7f}', "\\u007f");
    fs::write(up.folder.join("odd.yaml"), escaped).unwrap();
    run(
        &up,
        "wait httproute/odd -n team-a --for=Propagated --timeout=5m",
    )
    .unwrap();
    up.wait_for_line("forged");
    let mut outputs = vec![
        up.output(),
        wait_for("the log", || {
            fs::read_to_string(up.data.join("operator.log"))
                .ok()
                .filter(|log| log.contains("forged"))
        }),
    ];
    for line in [
        "explain odd.test/",
        "status",
        "get httproute",
        "get httproute odd -o graph",
        "get httproute odd -o yaml",
        "get httproute odd -o custom-columns=NOTE:.metadata.annotations.note",
        "describe httproute/odd",
        "describe gateway/web",
        "wait httproute/odd -n team-a",
        &format!("translate {}", up.folder.display()),
    ] {
        outputs.push(up.shell(&format!("{} {line} 2>&1 || true", shardway(&up))));
    }
    for text in outputs {
        assert!(
            text.contains("forged") && !text.contains("\nforged"),
            "{text}"
        );
        assert!(!text.contains(['\u{202e}', '\u{85}', '\u{7f}']), "{text}");
    }
    let printed: Value =
        serde_json::from_str(&run(&up, "get httproute odd -o json").unwrap()).unwrap();
    assert_eq!(printed["metadata"]["annotations"]["note"], FORGED);
}

#[test]
fn explain_takes_the_url_for_browsers() {
    let up = Up::start("quickstart");
    let line = up.wait_for_line("in a browser");
    let port = line
        .split_once("http://localhost:")
        .unwrap()
        .1
        .split('/')
        .next()
        .unwrap();
    let explain =
        |host: &str, port: &str| run(&up, &format!("explain http://{host}.localhost:{port}/cart"));
    let text = explain("shop.team-a.test", port).unwrap();
    assert!(
        text.contains("listener   https") && text.contains("as shop.team-a.test/cart"),
        "{text}"
    );
    assert!(
        explain("other.test", port)
            .unwrap_err()
            .contains("lists the names")
    );
    assert!(
        explain("shop.team-a.test", "1")
            .unwrap_err()
            .contains("http://shop.team-a.test:")
    );
}

#[test]
fn explain_takes_the_data_of_curl() {
    let up = Up::start("quickstart");
    let form = json!({"method": "POST", "headers": [{"name": "content-type", "value": "application/x-www-form-urlencoded"}]});
    let filter = json!({"type": "ExtensionRef", "extensionRef": {"group": "shardway.dev", "kind": "RouteFilter", "name": "model"}});
    let backends = json!([{"name": "shop-v1", "port": 80}]);
    let rules = json!([{"matches": [form], "backendRefs": backends}, {"filters": [filter], "backendRefs": backends}, {"backendRefs": backends}]);
    let metadata = |name: &str| json!({"name": name, "namespace": "team-a"});
    let route = json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": metadata("data"), "spec": {"parentRefs": [{"name": "web"}], "hostnames": ["data.test"], "rules": rules}});
    let filter = json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "RouteFilter", "metadata": metadata("model"), "spec": {"bodyMatch": {"contentTypes": ["application/json"], "conditions": [{"from": "JSON", "name": "/model", "value": "a"}]}}});
    fs::write(
        up.folder.join("data.yaml"),
        format!("{route}\n---\n{filter}\n"),
    )
    .unwrap();
    run(&up, "wait httproute/data -n team-a --timeout=5m").unwrap();
    let file = up.data.join("body.json");
    fs::write(&file, "{\"model\":\n\"a\"}").unwrap();
    for (flags, rule) in [
        ("-d a=1", 0),
        ("-d a=1 -X PUT", 2),
        (r#"--json {"model":"a"}"#, 1),
        (r#"--json {"model":"b"}"#, 2),
        (
            &format!("-d @{} -H Content-Type:application/json", file.display()),
            1,
        ),
    ] {
        let text = run(&up, &format!("explain data.test {flags}")).unwrap();
        assert!(
            text.contains(&format!("route      HTTPRoute team-a/data rules[{rule}]")),
            "{flags}: {text}"
        );
    }
    assert_rows(
        &up,
        "describe routefilter/model",
        &["HTTPRoute team-a/data | Gateway team-a/web | True"],
    );
}

#[test]
fn budgets_placement_and_a_shard_have_json() {
    let up = Up::start("quickstart");
    let json = |line: &str| -> Value {
        serde_json::from_str(&wait_for(line, || run(&up, line).ok())).unwrap()
    };
    assert_eq!(
        json("slo team-b -o json")["gateways"][0]["name"],
        "team-b/api"
    );
    assert_eq!(json("slo -o json")["tenants"].as_array().unwrap().len(), 2);
    let placement = json("placement namespace/team-a -o json");
    assert_eq!(placement["pool"]["shards"], 2);
    assert_eq!(
        placement["gateways"],
        json!([{"gateway": "team-a/web", "tenant": "namespace/team-a", "shards": [0, 1], "joining": [], "leaving": [], "pool": "default"}])
    );
    assert_eq!(json("shards shard-1 -o json")["shard"], 1);
    let served = rows(&run(&up, "shards 1").unwrap());
    assert!(
        served.iter().any(
            |row| row.starts_with("team-a/web | ") && row.ends_with(" | 4 | http:80,https:443")
        ),
        "{served:?}"
    );
    assert!(
        run(&up, "shards 7")
            .unwrap_err()
            .contains("`shardway shards` lists")
    );
}

#[test]
fn a_file_with_a_syntax_error_is_named_and_fails_a_wait_for_all() {
    let up = Up::start("quickstart");
    run(&up, "wait httproute --all -A").unwrap();
    up.edit("team-b.yaml", |text| format!("{text}\n\tbroken: ["));
    let error = run(&up, "wait httproute --all -A").unwrap_err();
    assert!(
        error.contains("team-b.yaml cannot be read completely"),
        "{error}"
    );
    let output = up.shell(&format!("{} get httproute 2>&1", shardway(&up)));
    assert!(
        output.contains("team-b.yaml cannot be read completely"),
        "{output}"
    );
}

#[test]
fn logs_prints_the_last_lines_of_each_program() {
    let up = Up::start("quickstart");
    let programs = |line: &str| {
        let text = run(&up, line).unwrap();
        Vec::from_iter(
            text.lines()
                .map(|line| line.split_once(": ").unwrap().0.to_owned()),
        )
    };
    assert_eq!(
        programs("logs --tail 1"),
        ["operator", "shard-0", "shard-1"]
    );
    assert_eq!(programs("logs 1 --tail 2"), ["shard-1"; 2]);
    assert!(run(&up, "logs 9").unwrap_err().contains("has no such log"));
}

#[test]
fn policies_without_a_target_those_of_a_tenant_and_certificates_are_shown() {
    const OBJECTS: &str = "---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: typo, namespace: team-a}, spec: {
  targetRefs: [{group: '', kind: Service, name: shop-v3}], validation: {hostname: a.test, wellKnownCACertificates: System}}}
---
{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: gold}, spec: {namespaces: {matchLabels: {tier: gold}}}}
---
{apiVersion: shardway.dev/v1alpha1, kind: ClientPolicy, metadata: {name: gold, namespace: shardway-system}, spec: {
  targetRefs: [{group: shardway.dev, kind: Tenant, name: gold}], limits: {headerSize: 4Ki}}}
";
    let up = Up::start("quickstart");
    fs::write(up.folder.join("more.yaml"), OBJECTS).unwrap();
    for (line, expected) in [
        (
            "get backendtlspolicy",
            "Service team-a/shop-v3 does not exist",
        ),
        ("status", "BackendTLSPolicy team-a/typo: spec.targetRefs: "),
        ("describe tenant/gold", "ClientPolicy shardway-system/gold"),
        ("describe secret -n team-a", "team-a.test\nexpires: 2"),
    ] {
        wait_for(expected, || {
            run(&up, line).ok().filter(|text| text.contains(expected))
        });
    }
    assert!(!run(&up, "get secret -o yaml").unwrap().contains("expires"));
}
