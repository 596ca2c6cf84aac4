//! Two Rollbacks, each in its own namespace. The one in `forced` has removed a restriction.

use perf_e2e::wait_for;
use serde_json::{Value, json};

use super::installation::Installation;
use super::observed::wait_for_response;

const NAMESPACES: [&str; 2] = ["undone", "forced"];

/// Serves two versions of the routes, and returns to the first.
pub(super) fn record(installation: &Installation) {
    for version in [1, 2] {
        write(installation, version);
        wait_for_version(installation, "/", version);
    }
    roll_back(installation);
}

/// Panics unless the pins hold against an edit, end with their Rollbacks, and can be set again from the stored history.
pub(super) fn assert_in_effect(installation: &Installation) {
    assert_held_after_edit(installation);
    for namespace in NAMESPACES {
        installation
            .shardway(&format!("rollback --release -n {namespace}"))
            .unwrap();
    }
    wait_for_version(installation, "/", 3);
    wait_for_response(installation, &request("forced", "/secure"), "-> 302 https:");
    roll_back(installation);
}

/// Edits all routes in one file. When the unpinned ones change, the leader has also decided about the pinned ones.
pub(super) fn assert_held_after_edit(installation: &Installation) {
    write(installation, 3);
    wait_for_version(installation, "/unpinned", 3);
    wait_for_version(installation, "/secure", 1);
}

/// The revision with the first version of the routes.
pub(super) fn first_revision(installation: &Installation) -> u64 {
    wait_for("the first revision of the pinned routes", || {
        let history = installation.leader_json("/api/v1/revisions")?;
        let first = |namespace| {
            let route = json!({"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "namespace": namespace, "name": "pinned"});
            let mut rows = history.as_array()?.iter();
            rows.find(|row| row["objects"].as_array().unwrap().contains(&route))?["revision"]
                .as_u64()
        };
        NAMESPACES.into_iter().filter_map(first).max()
    })
}

fn roll_back(installation: &Installation) {
    let revision = first_revision(installation);
    let run = |rest| installation.shardway(&format!("rollback {revision} --route {rest}"));
    run("undone/pinned").unwrap();
    let refusal = run("forced/pinned").unwrap_err();
    assert!(refusal.contains("--force"), "{refusal}");
    run("forced/pinned --force").unwrap();
    wait_for_version(installation, "/secure", 1);
}

fn wait_for_version(installation: &Installation, path: &str, version: u8) {
    for namespace in NAMESPACES {
        wait_for_response(
            installation,
            &request(namespace, path),
            &format!("get /version-{version} "),
        );
    }
}

fn request(namespace: &str, path: &str) -> Value {
    json!({"gateway": format!("{namespace}/web"), "port": 8000, "url": format!("http://pinned.test{path}"), "arguments": []})
}

fn write(installation: &Installation, version: u8) {
    let texts = NAMESPACES.map(|namespace| manifests(namespace, version));
    installation.write("pinned.yaml", &texts.concat());
}

/// The backend gets the version of a route as the path.
fn manifests(namespace: &str, version: u8) -> String {
    let rule = |path: &str| {
        let rewrite = json!({"path": {"type": "ReplaceFullPath", "replaceFullPath": format!("/version-{version}")}});
        json!({
            "matches": [{"path": {"value": path}}],
            "filters": [{"type": "URLRewrite", "urlRewrite": rewrite}],
            "backendRefs": [{"name": "app", "port": 80}],
        })
    };
    let mut pinned = vec![rule("/")];
    if namespace == "forced" && version > 1 {
        pinned.push(json!({
            "matches": [{"path": {"value": "/secure"}}],
            "filters": [{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}],
        }));
    }
    let (pinned, unpinned) = (json!(pinned), rule("/unpinned"));
    format!(
        "---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{namespace: {namespace}, name: web}}
spec: {{gatewayClassName: shardway, listeners: [{{name: http, port: 8000, protocol: HTTP}}]}}
---
apiVersion: v1
kind: Service
metadata: {{namespace: {namespace}, name: app, annotations: {{shardway.dev/endpoints: '127.0.3.1:9009'}}}}
spec: {{ports: [{{port: 80}}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{namespace: {namespace}, name: pinned}}
spec: {{parentRefs: [{{name: web}}], rules: {pinned}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{namespace: {namespace}, name: unpinned}}
spec: {{parentRefs: [{{name: web}}], rules: [{unpinned}]}}
"
    )
}
