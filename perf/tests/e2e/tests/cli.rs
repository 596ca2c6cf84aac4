//! The command line follows the conventions of kubectl, and shows each problem without `-o yaml`.

mod api_server;
mod cluster;
mod folder;
mod json;
mod large;
mod logs;
mod namespaces;
mod writing;

use std::fs;
use std::process::{Command, Stdio};

use perf_e2e::{Up, wait_for};
use serde_json::Value;

fn run(up: &Up, line: &str) -> Result<String, String> {
    up.shardway(&Vec::from_iter(line.split(' ')))
}

fn admin(up: &Up) -> String {
    up.operator().unwrap()["admin"].as_str().unwrap().to_owned()
}

/// The command for a shell.
fn shardway(up: &Up) -> String {
    let bin = std::env::var("SHARDWAY_BIN_DIR").unwrap();
    format!("{bin}/shardway --data {}", up.data.display())
}

/// The lines of an output, with ` | ` between the cells of tables.
fn rows(text: &str) -> Vec<String> {
    let rows = text.lines().map(|line| {
        let cells = line.split("   ").map(str::trim);
        Vec::from_iter(cells.filter(|cell| !cell.is_empty())).join(" | ")
    });
    rows.collect()
}

/// The quickstart, with a ClientPolicy and with a TCPRoute on a ListenerSet of `team-a/web`.
fn start_with_policies() -> Up {
    const MORE: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: more, namespace: team-a}
spec: {parentRef: {name: web}, listeners: [{name: raw, port: 9000, protocol: TCP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {name: raw, namespace: team-a, labels: {tier: raw, example.com/app: shop}}
spec: {parentRefs: [{kind: ListenerSet, name: more}], rules: [{backendRefs: [{name: plain, port: 80}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: plain, namespace: team-a}
spec: {ports: [{port: 80}]}
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {name: limits, namespace: team-a}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], limits: {headerSize: 4Ki}}
";
    let up = Up::start("quickstart");
    up.edit("team-a.yaml", |text| {
        text.replace(
            "  listeners:",
            "  allowedListeners: {namespaces: {from: Same}}\n  listeners:",
        )
    });
    fs::write(up.folder.join("more.yaml"), MORE).unwrap();
    wait_for("all objects", || {
        run(
            &up,
            "wait gateway,listenerset,routes,policies --all -A --timeout=5m",
        )
        .ok()
    });
    up
}

#[test]
fn objects_are_selected_and_printed_as_in_kubectl() {
    let up = Up::start("quickstart");
    up.edit("team-b.yaml", |text| {
        text.replace("\nmetadata:", "\nmetadata:\n  labels: {team: b}")
    });
    for (line, expected) in [
        (
            "get gateway/web httproute/api -o name",
            "gateway/web\nhttproute/api\n",
        ),
        ("get all -l team=b -o name", "gateway/api\nhttproute/api\n"),
        ("get gtw -A -l team!=b -o name", "gateway/web\n"),
        (
            "get gateway -n team-b -o jsonpath={.items[*].metadata.name}",
            "api",
        ),
        (
            "get gateway api -o jsonpath={.spec.listeners[0].port}",
            "8080",
        ),
        (
            "-n team-b get gateways.gateway.networking.k8s.io -o name",
            "gateway/api\n",
        ),
        ("get gateway team-a/web -o name", "gateway/web\n"),
        ("get gateway -n default", ""),
    ] {
        assert_eq!(run(&up, line).as_deref(), Ok(expected), "{line}");
    }
    for (line, expected) in [
        (
            "wait gateway --all -A --for=condition=programmed --timeout=1m",
            "Gateway team-b/api",
        ),
        (
            "wait httproute/api -n team-b --for Propagated",
            "2/2 shards",
        ),
        ("describe gateway/web", "listener https"),
        ("version", "operator"),
        ("status -A -o json", r#""healthy": true"#),
        ("shards -A -o yaml", "rssBytes: "),
        ("revisions -o json", "seenAtUs"),
        (
            "wait gateway/api -n team-a -A --timeout=0",
            "Gateway team-b/api",
        ),
        ("completion bash", "--all-namespaces"),
    ] {
        assert!(run(&up, line).unwrap().contains(expected), "{line}");
    }
    for line in [
        "get gateway/web gateway/gone",
        "get gateway team-b/web",
        "wait gateway",
        "wait gateway --all",
    ] {
        assert!(run(&up, line).is_err(), "{line}");
    }
}

#[test]
fn each_command_shows_a_missing_service_until_it_is_fixed() {
    const PROBLEM: &str = "Service team-a/gone does not exist";
    let up = Up::start("quickstart");
    let check = format!("check --strict {}", up.folder.display());
    assert_eq!(run(&up, &check).as_deref(), Ok(""));
    up.edit("team-a.yaml", |text| {
        text.replace("- name: shop-v2", "- name: gone")
    });
    wait_for("the problem", || {
        run(&up, "status")
            .err()
            .filter(|text| text.contains(PROBLEM))
    });
    assert!(run(&up, &check).unwrap_err().contains(PROBLEM));
    for line in ["get httproute", "describe httproute shop"] {
        assert!(run(&up, line).unwrap().contains(PROBLEM), "{line}");
    }
    let metrics = format!("curl -s http://{}/metrics", admin(&up));
    let series = r#"shardway_objects_failing{kind="HTTPRoute",condition="ResolvedRefs",reason="BackendNotFound"} 1"#;
    assert!(up.shell(&metrics).contains(series));
    up.edit("team-a.yaml", |text| {
        text.replace("- name: gone", "- name: shop-v2")
    });
    wait_for("the fix", || run(&up, "status").ok());
    assert!(!up.shell(&metrics).contains(series));
}

#[test]
fn messages_and_colours_are_those_of_a_command_line_tool() {
    let up = Up::start("quickstart");
    let output = |variables: &str, line: &str| {
        up.shell(&format!(
            "{variables} {} {line} 2>&1; echo $?",
            shardway(&up)
        ))
    };
    assert_eq!(
        output("", "get gateway -n default"),
        "No resources found in default namespace.\n0\n"
    );
    let mistake = output("RUST_BACKTRACE=1", "get pods");
    assert!(
        mistake.starts_with("error: unknown kind")
            && mistake.ends_with("\n1\n")
            && mistake.lines().count() == 2,
        "{mistake}"
    );
    assert!(output("NO_COLOR= CLICOLOR_FORCE=1", "get gateway").contains("\x1b[32mTrue"));
    assert!(!output("NO_COLOR=1 CLICOLOR_FORCE=1", "get gateway").contains('\x1b'));
    // One of its two routes is attached to both listeners.
    let row = output("", "get gateway web --no-headers");
    assert_eq!(row.split_whitespace().nth(5), Some("2"), "{row}");
}

#[test]
fn watch_prints_changed_and_removed_objects() {
    let up = Up::start("quickstart");
    let file = up.data.join("watch.txt");
    // It ends with the operator.
    let line = format!(
        "exec {} get httproute -A -w > {} 2>&1",
        shardway(&up),
        file.display()
    );
    let mut watch = Command::new("sh").args(["-c", &line]).spawn().unwrap();
    let printed = |text: &str| {
        wait_for(text, || {
            fs::read_to_string(&file)
                .ok()
                .filter(|all| all.contains(text))
        })
    };
    printed("old.team-a.test");
    up.edit("team-a.yaml", |text| {
        text.replace("old.team-a.test", "older.team-a.test")
    });
    printed("older.team-a.test");
    up.edit("team-a.yaml", |text| {
        text.replace("name: moved", "name: renamed")
    });
    let text = printed("HTTPRoute team-a/moved was removed");
    watch.kill().unwrap();
    watch.wait().unwrap();
    assert_eq!(
        ["HOSTNAMES", "api.team-b.test"].map(|once| text.matches(once).count()),
        [1, 1],
        "{text}"
    );
}

#[test]
fn wait_ends_with_the_reason_if_waiting_cannot_help() {
    let up = Up::start("quickstart");
    let original = fs::read_to_string(up.folder.join("team-a.yaml")).unwrap();
    let regex = "    - path: {type: RegularExpression, value: '('}\n    - headers:";
    for (right, wrong, object, expected) in [
        ("", "", "httproute/nothing -n team-a", "not found"),
        ("", "", "httproute/shop", "did you mean -n team-a?"),
        (
            "backendRefs:",
            "backendRef:",
            "httproute/shop -n team-a",
            "did you mean backendRefs?",
        ),
        (
            "- name: shop-v2",
            "- name: gone",
            "httproute/shop -n team-a",
            "Service team-a/gone does not exist",
        ),
        (
            "    - headers:",
            regex,
            "httproute/shop -n team-a",
            "spec.rules[0].matches[0]",
        ),
        (
            "- name: web",
            "- name: wep",
            "httproute/shop -n team-a",
            "Gateway team-a/wep does not exist",
        ),
        (
            "listeners:",
            "listener:",
            "gateway/web -n team-a",
            "did you mean listeners?",
        ),
    ] {
        up.edit("team-a.yaml", |_| original.replacen(right, wrong, 1));
        let text = run(&up, &format!("wait {object}")).unwrap_err();
        assert!(
            text.contains(expected) && !text.contains("in time"),
            "{wrong}: {text}"
        );
    }
    up.edit("team-a.yaml", |_| {
        original.replacen("- name: shop-v2", "- name: gone", 1)
    });
    let text = up.shell(&format!(
        "{} wait httproute/shop -n team-a --for Propagated 2>&1",
        shardway(&up)
    ));
    assert!(
        text.contains("2/2 shards") && text.contains("warning: HTTPRoute team-a/shop: "),
        "{text}"
    );
}

#[test]
fn a_kind_without_a_status_shows_its_problem() {
    let up = Up::start("quickstart");
    let filter = "{apiVersion: shardway.dev/v1alpha1, kind: RouteFilter, metadata: {name: typo}, spec: {bodyMach: {}}}";
    fs::write(up.folder.join("filter.yaml"), filter).unwrap();
    for line in ["get routefilter", "describe routefilter/typo"] {
        wait_for(line, || {
            run(&up, line)
                .ok()
                .filter(|text| text.contains("did you mean bodyMatch?"))
        });
    }
}

#[test]
fn the_admin_api_lists_its_paths_and_uses_camel_case() {
    /// The names of commit 13d6f88, which stay beside the new ones.
    const DEPRECATED: [&str; 5] = [
        "seen_at_us",
        "objects_total",
        "requests_in_flight",
        "requests_total",
        "rss_bytes",
    ];
    fn check_names(path: &str, value: &Value) {
        for (name, value) in value.as_object().into_iter().flatten() {
            assert!(
                name.starts_with(char::is_lowercase) && !name.contains('_')
                    || DEPRECATED.contains(&name.as_str()),
                "{path}: {name}"
            );
            check_names(path, value);
        }
        value
            .as_array()
            .into_iter()
            .flatten()
            .for_each(|item| check_names(path, item));
    }
    let up = Up::start("quickstart");
    let get = |path: &str| -> Value {
        serde_json::from_str(&up.shell(&format!("curl -sf http://{}{path}", admin(&up)))).unwrap()
    };
    // The paths of the migration need an Ingress.
    let ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: team-a}, spec: {ingressClassName: nginx,
        rules: [{host: ingress.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop-v1, port: {number: 80}}}}]}}]}}";
    fs::write(up.folder.join("ingress.yaml"), ingress).unwrap();
    wait_for("the Ingress", || {
        run(&up, "wait ingress/web -n team-a").ok()
    });
    let (address, port, _) = up.binding("team-a", "web", 80);
    let shards = wait_for("the load of a tenant", || {
        up.shell(&format!("curl -s http://{address}:{port}/"));
        Some(get("/api/v1/shards")).filter(|shards| shards.to_string().contains("namespace/team-a"))
    });
    check_names("/api/v1/shards", &shards);
    let revision = &get("/api/v1/info")["revision"];
    let index = get("/api/v1");
    let public = index["paths"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|path| path["internal"] == false);
    assert!(public.clone().count() > 10 && public.clone().all(|path| path["format"] != "cbor"));
    for path in public.filter(|path| path["format"] == "json") {
        let path = path["path"]
            .as_str()
            .unwrap()
            .replace("GROUP/KIND/NAMESPACE/NAME", "core/Service/team-a/shop-v1")
            .replace("KIND/NAMESPACE/NAME", "HTTPRoute/team-a/shop")
            .replace("NAMESPACE/NAME", "team-a/web")
            .replace("/diff", &format!("/diff?from={revision}"))
            .replace("-plan", &format!("-plan?revision={revision}"))
            .replace("NAMESPACE", "team-a");
        check_names(&path, &get(&path));
    }
}

#[test]
fn top_clears_a_terminal() {
    let up = Up::start("quickstart");
    let (bin, data) = (perf_e2e::bin(), up.data.display());
    let (bin, typescript) = (bin.display(), up.data.join("typescript"));
    // script(1) of util-linux provides the terminal.
    let mut script = Command::new("script")
        .args([
            "--quiet",
            "--flush",
            "--command",
            &format!("exec {bin}/shardway --data {data} top"),
        ])
        .arg(&typescript)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let screen = wait_for("the tables", || {
        fs::read_to_string(&typescript)
            .ok()
            .filter(|text| text.contains("SHARD"))
    });
    // The end of the terminal ends `top`.
    script.kill().unwrap();
    script.wait().unwrap();
    assert!(screen.contains("\x1b[H\x1b[2J"), "{screen:?}");
}
