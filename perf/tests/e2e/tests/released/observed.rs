//! What an installation reports and serves, and its comparison with a recording.

use perf_e2e::wait_for;
use serde_json::{Value, json};

use super::installation::{Installation, SHARDS, curl, json};

/// Gateway, listener port, URL, and further arguments of curl.
type Request = (&'static str, u16, &'static str, &'static [&'static str]);

/// A recording has the requests whose Gateway exists in its release.
#[rustfmt::skip] // a table
const REQUESTS: &[Request] = &[
    ("team-a/web", 80, "http://shop.team-a.test/", &["-H", "x-canary: true"]),
    ("team-a/web", 443, "https://shop.team-a.test/", &["-H", "x-canary: true"]),
    ("team-a/web", 80, "http://old.team-a.test/", &[]),
    ("team-a/web", 80, "http://unknown.test/", &["-o", "/dev/null"]),
    ("team-b/api", 8080, "http://api.team-b.test/orders", &[]),
    ("early/late", 8000, "http://late.test/old/page?version=2", &[]),
    ("early/late", 8000, "http://late.test/old/page?version=3", &[]),
    ("acme/shop", 80, "http://shop.acme.test/", &[]),
    ("shardway-system/shared", 80, "http://api.globex.gateways.test/", &[]),
    ("demo/edge", 8080, "http://app.demo.test/orders/17", &[]),
    ("demo/edge", 8443, "https://app.demo.test/", &[]),
    ("demo/edge", 8081, "http://listener-set.test/", &[]),
    ("demo/edge", 6443, "https://db.demo.test/", &["--http1.1"]),
    ("demo/edge", 5432, "http://tcp.test/", &[]),
    ("extras/edge", 8080, "http://app.test/robots.txt", &[]),
    ("extras/edge", 8080, "http://app.test/u/17", &[]),
    ("extras/edge", 8080, "http://app.test/a//b", &["--path-as-is"]),
    ("extras/edge", 8081, "http://app.test/", &["--haproxy-protocol"]),
];

/// The requests for policies, Ingresses and pins. The text of a refusal is not a promise, so it is discarded.
#[rustfmt::skip] // a table
const REQUESTS_OF_LEVEL_3: &[Request] = &[
    ("policies/edge", 8080, "http://app.test/office", &[]),
    ("policies/edge", 8080, "http://app.test/office", &["--interface", "127.0.0.66", "-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/staff", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/staff", &["-u", "ann:open-sesame"]),
    ("policies/edge", 8080, "http://app.test/partners", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/partners", &["-H", "X-API-Key: example-key-of-acme"]),
    ("policies/edge", 8080, "http://app.test/api", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/api", &["--oauth2-bearer", READER]),
    ("policies/edge", 8080, "http://app.test/orders", &["--oauth2-bearer", READER, "-X", "DELETE", "-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/wiki", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/reports", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/widgets", &["-X", "OPTIONS", "-H", "Origin: https://app.test", "-H", "Access-Control-Request-Method: PUT"]),
    ("policies/edge", 8080, "http://app.test/forms", &["-X", "POST", "-H", "Origin: https://other.test", "-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/comments", &["-X", "POST", "-H", "Content-Length: 2000", "-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/signup?[1-12]", &["-o", "/dev/null"]),
    ("policies/edge", 8080, "http://app.test/shop/status/503", &[]),
    ("policies/edge", 8080, "http://app.test/cache", &["-H", "X-User: ann"]),
    ("policies/edge", 8080, "http://app.test/cache", &["-H", "X-User: bob"]),
    ("policies/edge", 8080, "http://app.test/cache", &["-H", "X-User: eve"]),
    ("shardway-system/shared", 80, "http://open.ingress.test/old/page", &[]),
    ("shardway-system/shared", 80, "http://staff.ingress.test/", &["-o", "/dev/null"]),
    ("shardway-system/shared", 80, "http://staff.ingress.test/", &["-u", "ann:open-sesame"]),
    ("shardway-system/shared", 80, "http://ingress.team-a.test/", &[]),
    ("shardway-system/shared", 443, "https://ingress.team-a.test/", &[]),
    ("undone/web", 8000, "http://pinned.test/", &[]),
    ("forced/web", 8000, "http://pinned.test/secure", &[]),
];

/// The requests for `level-4.yaml`.
#[rustfmt::skip] // a table
const REQUESTS_OF_LEVEL_4: &[Request] = &[
    ("four/edge", 8080, "http://app.test/selected", &[]),
    ("four/edge", 8080, "http://app.test/selected", &["--interface", "127.0.0.66", "-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/selected", &["--interface", "127.0.0.67", "-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/removed", &["-H", "X-User: eve", "--interface", "127.0.0.67"]),
    ("four/edge", 8080, "http://app.test/cors", &["-H", "Origin: https://a.app.test", "-w", "%header{access-control-allow-origin}\x1e"]),
    ("four/edge", 8080, "http://app.test/cors", &["-H", "Origin: https://a.b.app.test", "-w", "%header{access-control-allow-origin}\x1e"]),
    ("four/edge", 8080, "http://app.test/addresses", &["--interface", "127.0.0.68"]),
    ("four/edge", 8080, "http://app.test/addresses", &["-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/authorizer", &["-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/login", &["-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/processed", &["-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/headers", &["-H", "Accept-Encoding: br", "-o", "/dev/null", "-w", "%header{x-set} %header{x-default} %header{content-encoding}\x1e"]),
    ("four/edge", 8080, "http://app.test/page", &[]),
    ("four/edge", 8080, "http://app.test/actions/17", &["-o", "/dev/null"]),
    ("four/edge", 8080, "http://app.test/actions", &["-b", "name=ann"]),
    ("four/edge", 8080, "http://app.test/asleep", &[]),
    ("four/edge", 8080, "http://app.test/sticky", &[]),
    ("four/edge", 8080, "http://app.test/failover", &[]),
    ("four/edge", 8080, "http://app.test/proxied", &[]),
    ("four/edge", 8443, "https://app.test/selected", &["--cert", "released/valid-client.pem", "-w", " %{http_version} %header{alt-svc}\x1e"]),
    ("four/edge", 8080, "http://guest.test/", &[]),
    ("shardway-system/shared", 80, "http://customer.test/", &[]),
];

/// The token of a user who can only read.
const READER: &str = include_str!("../../../../../api/examples/policies/bob.jwt").trim_ascii();

/// Bindings, history, objects and responses.
pub(super) fn observe(installation: &Installation) -> Value {
    let bindings = installation.leader_json("/api/v1/bindings").unwrap();
    let responses = REQUESTS
        .iter()
        .chain(
            REQUESTS_OF_LEVEL_3
                .iter()
                .filter(|_| installation.release.has_level_3()),
        )
        .chain(
            REQUESTS_OF_LEVEL_4
                .iter()
                .filter(|_| installation.release.has_level_4()),
        )
        .filter_map(|(gateway, port, url, arguments)| {
            let mut request =
                json!({"gateway": gateway, "port": port, "url": url, "arguments": arguments});
            let address = addresses(installation, binding_of(&bindings, &request)?).remove(0);
            request["response"] = json!(wait_for(url, || send(&request, &address)));
            Some(request)
        });
    let responses = Vec::from_iter(responses);
    let mut history = installation.leader_json("/api/v1/revisions").unwrap();
    // A restart can lose this time for the newest change.
    let newest = history.as_array_mut().unwrap().last_mut().unwrap();
    newest.as_object_mut().unwrap().remove("liveAfterMs");
    json!({"bindings": bindings, "history": history, "objects": objects(installation), "responses": responses})
}

/// The creation time of each object. It decides between routes that conflict.
fn objects(installation: &Installation) -> Value {
    // Each replica has its own records.
    let objects = wait_for("the objects", || {
        json(&installation.operator_admin(0), "/api/v1/objects")
    });
    rows(&objects).iter().map(|of| json!({"object": of["object"], "created": of["seen"]["created"].as_i64().unwrap()})).collect()
}

/// Panics unless the leader has the recorded bindings, history and objects, and the shards give the recorded responses.
pub(super) fn assert_whole(installation: &Installation, recorded: &Value) {
    wait_for("the leader's first commits", || {
        (installation.leader_json("/api/v1/info")?["reconciled"] == true).then_some(())
    });
    wait_for("both shards to connect", || {
        let shards = installation.leader_json("/api/v1/shards")?;
        SHARDS
            .iter()
            .all(|shard| shards[shard]["connected"] == true)
            .then_some(())
    });
    let fetch = |path| wait_for(path, || installation.leader_json(path));
    let (bindings, history) = (fetch("/api/v1/bindings"), fetch("/api/v1/revisions"));
    assert_eq!(
        rows(&bindings).len(),
        rows(&recorded["bindings"]).len(),
        "{bindings}"
    );
    for (found, name) in [(&bindings, "bindings"), (&history, "history")] {
        for row in rows(&recorded[name]) {
            let is_equal = |other: &Value| {
                row.as_object()
                    .unwrap()
                    .iter()
                    .all(|(key, value)| other[key] == *value)
            };
            assert!(rows(found).iter().any(is_equal), "{row} is not in {found}");
        }
    }
    assert_served(installation, recorded);
    wait_for("the recorded creation times", || {
        let found = objects(installation);
        rows(&recorded["objects"])
            .iter()
            .all(|row| rows(&found).contains(row))
            .then_some(())
    });
    // It fails while the active state has an entry or a fact that cannot be decoded.
    fetch("/dump");
}

/// Panics unless the public port and the target port of each shard give the recorded responses.
pub(super) fn assert_served(installation: &Installation, recorded: &Value) {
    for request in rows(&recorded["responses"]) {
        for address in addresses(
            installation,
            binding_of(&recorded["bindings"], request).unwrap(),
        ) {
            let response = wait_for(&format!("{request} at {address}"), || {
                send(request, &address)
            });
            assert_eq!(response, request["response"], "{request} at {address}");
        }
    }
    if installation.release.has_level_4() {
        assert_revoked_client_is_refused(installation, recorded);
    }
}

/// A failed handshake has no response to record. One of the recorded requests differs from this
/// one only in its certificate.
fn assert_revoked_client_is_refused(installation: &Installation, recorded: &Value) {
    let request = json!({
        "gateway": "four/edge",
        "port": 8443,
        "url": "https://app.test/selected",
        "arguments": ["--cert", "released/revoked-client.pem"],
    });
    let binding = binding_of(&recorded["bindings"], &request).unwrap();
    for address in addresses(installation, binding) {
        assert_eq!(send(&request, &address), None, "at {address}");
    }
}

/// Waits until the response of each shard contains a text.
pub(super) fn wait_for_response(installation: &Installation, request: &Value, text: &str) {
    wait_for(&format!("`{text}` for {request}"), || {
        let bindings = installation.leader_json("/api/v1/bindings")?;
        addresses(installation, binding_of(&bindings, request)?)
            .iter()
            .all(|address| send(request, address).is_some_and(|response| response.contains(text)))
            .then_some(())
    });
}

fn binding_of<'a>(bindings: &'a Value, request: &Value) -> Option<&'a Value> {
    let (namespace, name) = request["gateway"].as_str()?.split_once('/')?;
    rows(bindings).iter().find(|of| {
        of["namespace"] == namespace && of["name"] == name && of["port"] == request["port"]
    })
}

/// The public address, then that of each shard.
fn addresses(installation: &Installation, binding: &Value) -> Vec<String> {
    let public = format!(
        "{}:{}",
        binding["addresses"][0].as_str().unwrap(),
        binding["publicPort"]
    );
    let targets = SHARDS.map(|shard| {
        format!(
            "{}:{}",
            installation.shard_address(shard),
            binding["targetPort"]
        )
    });
    [public].into_iter().chain(targets).collect()
}

/// Body, status and `Location` of the response; for a URL with a range, of the last response.
fn send(request: &Value, address: &str) -> Option<String> {
    let connect = format!("::{address}");
    let mut arguments = vec![
        "-k",
        "-w",
        " -> %{http_code} %{redirect_url}\x1e",
        "--connect-to",
        &connect,
    ];
    arguments.extend(rows(&request["arguments"]).iter().filter_map(Value::as_str));
    arguments.push(request["url"].as_str()?);
    curl(&arguments)?.rsplit('\x1e').nth(1).map(str::to_owned)
}

fn rows(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}
