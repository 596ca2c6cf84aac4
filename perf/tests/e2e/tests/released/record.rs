//! Lets the programs of a release write a fixture.

use std::fs;
use std::path::Path;
use std::time::Duration;

use perf_e2e::wait_for;
use serde_json::{Value, json};

use super::installation::{Installation, Release, SHARDS, Shape, curl};
use super::observed::{assert_served, observe};
use super::pins;

/// The examples that are applied, if the release has them. Gateways get their addresses in this order, which is not the alphabetical one.
const STEPS: [&str; 8] = [
    "quickstart/00-gatewayclass.yaml",
    "quickstart/team-b.yaml",
    "quickstart/tls-team-a.yaml",
    "quickstart/team-a.yaml",
    "tenants",
    "extensions",
    "features",
    "policies",
];

/// Writes the archive and the JSON file of a fixture.
pub(super) fn data(release: Release, shape: Shape, checkout: &Path) {
    let mut installation = Installation::empty(release, shape, checkout.join("target/debug"));
    installation.start_operators();
    installation.start_shards();
    for step in STEPS {
        let example = checkout.join("api/examples").join(step);
        if example.exists() {
            let name = example.file_stem().unwrap().to_str().unwrap();
            installation.write(&format!("{name}.yaml"), &manifests(&example));
            wait_until_read(&installation, &format!("{name}.yaml"));
        }
    }
    if release.has_level_4() {
        apply_own(&installation, "level-4.yaml");
    }
    if release.has_level_3() {
        apply_own(&installation, "ingresses.yaml");
        pins::record(&installation);
    }
    if shape == Shape::Single {
        cause_snapshot(&mut installation);
    }
    // These revisions are only in the log.
    for host in ["first.test", "second.test", "late.test"] {
        installation.write("late.yaml", &late_gateway(host));
        installation.wait_for_late_gateway(host);
    }
    let mut observed = observe(&installation);
    assert_served(&installation, &observed);
    for shard in SHARDS {
        let url = format!("http://{}/metrics", installation.shard_admin(shard));
        wait_for("the copy on disk", || {
            let page = curl(&[&url])?;
            let mut waiting = page
                .lines()
                .filter_map(|line| line.strip_prefix("shardway_proxy_disk_waiting "));
            waiting.all(|count| count.parse() == Ok(0.0)).then_some(())
        });
    }
    let mut lists = vec!["bindings", "history", "objects", "responses"];
    if release.has_level_4() {
        observed["usage"] = settled_usage(&installation);
        lists.push("usage");
    }
    if release.has_level_3() {
        installation.shardway("backup state.backup").unwrap();
    }
    installation.pack();
    let list = |name: &str| {
        let rows = observed[name]
            .as_array()
            .unwrap()
            .iter()
            .map(Value::to_string);
        format!("\"{name}\": [\n{}\n]", Vec::from_iter(rows).join(",\n"))
    };
    let lists = lists.into_iter().map(list).collect::<Vec<_>>().join(",\n");
    fs::write(release.fixture(shape, "json"), format!("{{\n{lists}\n}}\n")).unwrap();
}

/// Applies a file that is beside the fixtures.
fn apply_own(installation: &Installation, file: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("released");
    installation.write(file, &manifests(&folder.join(file)));
    wait_until_read(installation, file);
}

/// The usage of each tenant and day, once the leader has saved the last counts of the shards.
fn settled_usage(installation: &Installation) -> Value {
    let read = || Some(installation.leader_json("/api/v1/usage?daily=true")?["rows"].take());
    wait_for("the usage to stay the same", || {
        let before = read()?;
        // New traffic appears within this time.
        std::thread::sleep(Duration::from_secs(10));
        (read()? == before).then_some(before)
    })
}

/// The text of a file, or of all manifests in a folder without the GatewayClass that each example has.
fn manifests(example: &Path) -> String {
    let Ok(files) = fs::read_dir(example) else {
        return fs::read_to_string(example).unwrap();
    };
    let mut files = Vec::from_iter(files.map(|file| file.unwrap().path()));
    files.retain(|file| file.extension().is_some_and(|end| end == "yaml"));
    files.sort();
    let texts = Vec::from_iter(files.iter().map(|file| fs::read_to_string(file).unwrap()));
    // Shards would ask DNS for an external name.
    let left_out = [
        "kind: GatewayClass\nmetadata:\n  name: shardway\n",
        "kind: GatewayClass\nmetadata: {name: shardway}\n",
        "externalHostname",
    ];
    let documents = texts.iter().flat_map(|text| text.split("\n---\n"));
    let documents =
        documents.filter(|document| !left_out.iter().any(|text| document.contains(text)));
    let text = Vec::from_iter(documents).join("\n---\n");
    // The example `features` has the same names as these two.
    match example.file_name().unwrap().to_str().unwrap() {
        "extensions" => text.replace("namespace: demo", "namespace: extras"),
        "policies" => with_backends(&text).replace("namespace: demo", "namespace: policies"),
        _ => text,
    }
}

/// Replaces the servers that the example `policies` expects from `up` or from its user.
fn with_backends(text: &str) -> String {
    let mut text = text.replace("127.0.0.1:4180", "127.0.3.1:9009").replace(
        "127.0.0.1:5556",
        "127.0.3.1:9009\n    backendRef: {name: app, port: 80}",
    );
    for name in ["app", "authorizer"] {
        let start = format!("kind: Service\nmetadata: {{namespace: demo, name: {name}");
        text = text.replace(
            &start,
            &format!("{start}, annotations: {{shardway.dev/endpoints: '127.0.3.1:9009'}}"),
        );
    }
    text
}

fn wait_until_read(installation: &Installation, file: &str) {
    wait_for(&format!("the objects of {file}"), || {
        let objects = installation.leader_json("/api/v1/objects")?;
        let mut objects = objects.as_array()?.iter();
        objects
            .any(|object| object["seen"]["file"] == file)
            .then_some(())
    });
}

/// A release saves a snapshot after its log has grown by 64 MiB. Large routes of repeated letters cause that, and take little room in the archive.
fn cause_snapshot(installation: &mut Installation) {
    let has_snapshot = || {
        let files = fs::read_dir(installation.path("operator-0/raft"))
            .unwrap()
            .flatten();
        let mut names = files.map(|file| file.file_name().into_string().unwrap());
        names.any(|name| {
            name.strip_prefix("snapshot-")
                .is_some_and(|index| u64::from_str_radix(index, 16).is_ok_and(|index| index > 1))
        })
    };
    let newest = || {
        let history = installation.leader_json("/api/v1/revisions").unwrap();
        let mut history = history.as_array().unwrap().iter();
        history
            .rfind(|row| row["objects"].to_string().contains("large"))
            .cloned()
    };
    let change = |text: &str| {
        let before = newest();
        installation.write("large.yaml", text);
        wait_for("the revision of the large routes", || {
            (newest() != before).then_some(())
        });
    };
    for letter in ('a'..='z').cycle().take_while(|_| !has_snapshot()) {
        change(&large_routes(letter));
    }
    change("");
    wait_for("the removal of their Gateways", || {
        let bindings = installation.leader_json("/api/v1/bindings")?;
        (!bindings.to_string().contains("large")).then_some(())
    });
    // The free pages of the copies have sealed values, which do not compress.
    installation.stop_shards();
    fs::remove_dir_all(installation.path("shards")).unwrap();
    installation.start_shards();
}

fn large_routes(letter: char) -> String {
    let headers =
        (0..8).map(|n| json!({"name": format!("x-{n}"), "value": letter.to_string().repeat(4000)}));
    let rule = json!({"filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": Vec::from_iter(headers)}}]});
    let object = |kind: &str, name: &str, spec: Value| {
        let metadata = json!({"namespace": "large", "name": name});
        format!(
            "---\napiVersion: gateway.networking.k8s.io/v1\nkind: {kind}\nmetadata: {metadata}\nspec: {spec}\n"
        )
    };
    // Each Gateway has its own copy of the rules.
    let names = ["a", "b", "c", "d", "e", "f"];
    let gateway = json!({"gatewayClassName": "shardway", "listeners": [{"name": "http", "port": 8000, "protocol": "HTTP"}]});
    let route =
        json!({"parentRefs": names.map(|name| json!({"name": name})), "rules": vec![&rule; 12]});
    names
        .map(|name| object("Gateway", name, gateway.clone()))
        .concat()
        + &object("HTTPRoute", "large", route)
}

/// A Gateway that is early in the alphabet and gets the last address, with a route for a host.
pub(super) fn late_gateway(host: &str) -> String {
    format!(
        "apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{namespace: early, name: late}}
spec:
  gatewayClassName: shardway
  listeners: [{{name: http, port: 8000, protocol: HTTP}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{namespace: early, name: late}}
spec:
  parentRefs: [{{name: late}}]
  hostnames: [{host}]
  rules:
  - backendRefs: [{{name: late, port: 80}}]
  - matches: [{{path: {{value: /old}}, method: GET, queryParams: [{{name: version, value: '2'}}]}}]
    filters:
    - {{type: URLRewrite, urlRewrite: {{path: {{type: ReplacePrefixMatch, replacePrefixMatch: /new}}}}}}
    - {{type: RequestHeaderModifier, requestHeaderModifier: {{set: [{{name: x-asked-by, value: late}}]}}}}
    backendRefs: [{{name: late, port: 80}}]
    timeouts: {{request: 20s}}
---
apiVersion: v1
kind: Service
metadata:
  namespace: early
  name: late
  annotations: {{shardway.dev/endpoints: '127.0.3.1:9009'}}
spec:
  ports: [{{port: 80}}]
"
    )
}
