//! A preview predicts what its save does, and a save changes nothing else.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::{Console, column, route};

fn creation(kind: &str, name: &str, yaml: &str) -> Value {
    json!({"object": {"kind": kind, "namespace": "team-a", "name": name}, "yaml": yaml, "version": null})
}

/// An edit of an object of team-a that replaces a text.
fn replacement(console: &Console, object: &str, from: &str, to: &str) -> Value {
    let (kind, name) = object.split_once('/').unwrap();
    let mut document = console.get(&format!("documents/{kind}/team-a/{name}"));
    let yaml = document["yaml"].as_str().unwrap();
    assert!(yaml.contains(from), "{yaml}");
    document["yaml"] = json!(yaml.replacen(from, to, 1));
    document
}

fn save(console: &Console, edits: &Value) {
    let result = console.post("save", &json!({"edits": edits}));
    assert_eq!(
        (&result["errors"], &result["conflicts"]),
        (&json!([]), &json!([]))
    );
    for saved in result["saved"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|saved| saved["receipt"].is_string())
    {
        let [kind, name] = ["kind", "name"].map(|field| saved["object"][field].as_str().unwrap());
        let path = format!(
            "health/{kind}/team-a/{name}?receipt={}",
            saved["receipt"].as_str().unwrap()
        );
        let health = wait_for(&path, || {
            Some(console.get(&path)).filter(|health| health["state"] == "live")
        });
        assert_eq!(health["rollout"]["serving"], 2, "{path}");
    }
}

/// `REQUESTS FROM>TO` for each change of a route, and `ROUTE[RULE]<BY` for each shadowed match.
fn effects(console: &Console, edits: &Value) -> Vec<String> {
    let preview = console.post("preview", &json!({"edits": edits}));
    assert_eq!(
        (&preview["errors"], &preview["incomplete"]),
        (&json!([]), &Value::Null)
    );
    let name = |object: &Value| object["name"].as_str().unwrap_or("none").to_owned();
    let changes = preview["hostChanges"].as_array().unwrap().iter();
    // The routes are on both listeners of the Gateway.
    let changes = changes.filter(|of| of["port"] == 80).map(|of| {
        format!(
            "{} {}>{}",
            of["requests"].as_str().unwrap(),
            name(&of["from"]),
            name(&of["to"])
        )
    });
    let shadowed = preview["shadowed"].as_array().unwrap().iter();
    changes
        .chain(
            shadowed
                .map(|of| format!("{}[{}]<{}", name(&of["route"]), of["rule"], name(&of["by"]))),
        )
        .collect()
}

#[test]
fn a_preview_names_the_requests_that_change_their_route() {
    let up = Up::start("quickstart");
    let console = Console::of(&up);
    let on = |host: &str, matches: &str| {
        let spec = format!(
            "{{parentRefs: [{{name: web}}], hostnames: ['{host}'], rules: [{{matches: {matches}, backendRefs: [{{name: shop-v1, port: 80}}]}}]}}"
        );
        json!([creation("HTTPRoute", "new", &route("team-a", "new", &spec))])
    };
    for (host, matches, expected) in [
        ("new.team-a.test", "[{}]", &["/ none>new"][..]),
        ("shop.team-a.test", "[{}]", &["new[0]<shop"]),
        (
            "shop.team-a.test",
            "[{path: {value: /api}}]",
            &["/api shop>new"],
        ),
        // Other requests for the prefix stay with the old route.
        (
            "shop.team-a.test",
            "[{path: {type: Exact, value: /}}]",
            &["=/ shop>new"],
        ),
        ("shop.team-a.test", "[{method: GET}]", &["GET / shop>new"]),
        ("*.team-a.test", "[{}]", &["/ none>new"]),
    ] {
        assert_eq!(
            effects(&console, &on(host, matches)),
            expected,
            "{host} {matches}"
        );
    }
    let canary = replacement(&console, "HTTPRoute/shop", "weight: 20", "weight: 30");
    assert_eq!(effects(&console, &json!([canary])), [""; 0]);
    // An older route keeps its age when it takes another host.
    save(&console, &on("new.team-a.test", "[{}]"));
    let older = replacement(
        &console,
        "HTTPRoute/moved",
        "- old.team-a.test",
        "- new.team-a.test",
    );
    let taken = effects(&console, &json!([older]));
    for expected in ["/ new>moved", "/legacy moved>none", "new[0]<moved"] {
        assert!(
            taken.iter().any(|effect| effect == expected),
            "{expected} is not in {taken:?}"
        );
    }
    let mut deletion = console.get("documents/HTTPRoute/team-a/new");
    deletion["yaml"] = Value::Null;
    assert_eq!(effects(&console, &json!([deletion])), ["/ new>none"]);
    save(&console, &json!([deletion]));
    assert!(!up.folder.join("team-a-new.yaml").exists());
}

#[test]
fn a_preview_names_lost_restrictions_and_the_requests_of_a_deleted_gateway() {
    let up = Up::start("quickstart");
    let console = Console::of(&up);
    let policy = |name: &str, target: &str, list: &str| {
        let yaml = format!(
            "apiVersion: shardway.dev/v1alpha1\nkind: SecurityPolicy\nmetadata: {{name: {name}, namespace: team-a}}\n\
             spec: {{targetRefs: [{{group: gateway.networking.k8s.io, {target}}}], clientIPs: {{{list}}}}}\n"
        );
        json!([creation("SecurityPolicy", name, &yaml)])
    };
    save(
        &console,
        &policy("office", "kind: Gateway, name: web", "allow: [10.0.0.0/8]"),
    );
    let edits = policy(
        "block",
        "kind: HTTPRoute, name: shop",
        "deny: [10.1.2.3/32]",
    );
    let preview = console.post("preview", &json!({"edits": edits}));
    let lost = &preview["lostRestrictions"][0];
    assert_eq!(
        [&lost["source"]["name"], &lost["requests"]["host"]],
        ["office", "shop.team-a.test"],
        "{preview}"
    );
    let mut deletion = console.get("documents/Gateway/team-a/web");
    deletion["yaml"] = Value::Null;
    let lost_routes = effects(&console, &json!([deletion]));
    assert!(
        lost_routes.contains(&"/ shop>none".to_owned()),
        "{lost_routes:?}"
    );
}

#[test]
fn drafts_of_a_listener_a_login_and_a_route_are_explained_as_they_are_then_served() {
    let up = Up::start("quickstart");
    let console = Console::of(&up);
    let secret = |name: &str, content: Value| {
        console.post(
            "secret",
            &json!({"namespace": "team-a", "name": name, "content": content}),
        )
    };
    let listener = "  listeners:\n  - {name: app, port: 8443, protocol: HTTPS, hostname: app.test, tls: {certificateRefs: [{name: app-tls}]}}\n";
    let policy = "apiVersion: shardway.dev/v1alpha1\nkind: SecurityPolicy\nmetadata: {namespace: team-a, name: app}\nspec:\n  \
        targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: app}]\n  basicAuth: {secretRef: {name: app-users}}\n";
    let spec = "{parentRefs: [{name: web, sectionName: app}], rules: [{backendRefs: [{name: shop-v2, port: 80}]}]}";
    let edits = json!([
        creation("HTTPRoute", "app", &route("team-a", "app", spec)),
        replacement(&console, "Gateway/web", "  listeners:\n", listener),
        creation("SecurityPolicy", "app", policy),
        secret(
            "app-users",
            json!({"passwords": [{"user": "ann", "password": "pä55"}]})
        ),
        secret("app-tls", json!({"selfSigned": ["app.test"]})),
    ]);
    let preview = console.post("preview", &json!({"edits": edits}));
    assert_eq!(
        (&preview["errors"], &preview["warnings"]),
        (&json!([]), &json!([]))
    );
    let outcomes = |edits: &Value| {
        [json!([]), json!(["Authorization: Basic YW5uOng="])].map(|headers| {
            let request = json!({"method": "GET", "url": "https://app.test:8443/", "headers": headers, "gateway": "team-a/web", "edits": edits});
            console.post("explain", &request)["gateways"][0]["outcomes"][0].clone()
        })
    };
    let predicted = outcomes(&edits);
    assert_eq!(
        (&predicted[0]["status"], &predicted[1]["backend"]),
        (&json!(401), &json!("team-a/shop-v2:80"))
    );
    save(&console, &edits);
    assert_eq!(outcomes(&Value::Null), predicted);

    let (address, port, _) = up.binding("team-a", "web", 8443);
    let curl = format!(
        "curl -sk -o /dev/null -w '%{{http_code}}' --resolve app.test:{port}:{address} https://app.test:{port}/"
    );
    assert_eq!(
        [up.shell(&curl), up.shell(&format!("{curl} -u ann:pä55"))],
        ["401", "200"]
    );
    let users = up.folder.join("secret-team-a-app-users.yaml");
    assert_eq!(
        fs::metadata(&users).unwrap().permissions().mode() & 0o777,
        0o600
    );
    assert!(!fs::read_to_string(users).unwrap().contains("pä55"));
    let changes = console.get("changes?object=HTTPRoute/team-a/app");
    assert_eq!(
        column(&changes["items"][0]["objects"], "/action"),
        ["created"]
    );
    // Nothing is replaced, and no Secret is shown.
    let again = console.post("save", &json!({"edits": [edits[3]]}));
    assert_eq!(
        (column(&again["conflicts"], "/current"), &again["saved"]),
        (vec![Value::Null], &json!([]))
    );
}

#[test]
fn a_mistake_or_a_concurrent_edit_writes_no_object_of_the_save() {
    let up = Up::start("quickstart");
    let (console, file) = (Console::of(&up), up.folder.join("team-a.yaml"));
    let original = fs::read_to_string(&file).unwrap();
    let valid = replacement(&console, "HTTPRoute/moved", "301", "302");
    for (from, to, field, line) in [
        (
            "weight: 20",
            "weight: -1",
            "spec.rules[1].backendRefs[1].weight",
            Value::Null,
        ),
        ("hostnames:", "hostname:", "spec.hostname", Value::Null),
        (
            "name: shop\n",
            "name: other\n",
            "metadata.name",
            Value::Null,
        ),
        ("kind: HTTPRoute", "kind: HTTPRoute\n\tx", "", json!(3)),
        ("spec:", "---\nspec:", "", json!(7)),
    ] {
        let result = console.post(
            "save",
            &json!({"edits": [valid, replacement(&console, "HTTPRoute/shop", from, to)]}),
        );
        assert_eq!(
            (&result["errors"][0]["field"], &result["errors"][0]["line"]),
            (&json!(field), &line),
            "{result}"
        );
    }
    let mine = replacement(&console, "HTTPRoute/shop", "weight: 20", "weight: 30");
    let theirs = original.replace("weight: 80", "weight: 70");
    fs::write(&file, &theirs).unwrap();
    let result = console.post("save", &json!({"edits": [valid, mine]}));
    assert!(
        result["conflicts"][0]["current"]["yaml"]
            .to_string()
            .contains("weight: 70"),
        "{result}"
    );
    assert_eq!(fs::read_to_string(&file).unwrap(), theirs);
    // A change of another document in the file is no conflict.
    save(&console, &json!([valid]));
    assert_eq!(
        fs::read_to_string(&file).unwrap(),
        theirs.replace("statusCode: 301", "statusCode: 302")
    );
}
