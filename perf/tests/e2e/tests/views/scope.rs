//! A reader of one namespace gets the same views and explanations, whatever its neighbours on a shared Gateway have.

use std::fs;
use std::net::SocketAddr;
use std::sync::Arc;

use api_admin::Scope;
use operator_client::{Endpoint, Limits};
use operator_explain::{Lookup, Operator, Question};
use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::{column, request, route};

const SHARED: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: edge, name: shared}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: web, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: hidden, port: 8081, protocol: HTTP}
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: edge, name: hidden}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: shared}]
  clientIPs: {deny: [192.0.2.0/24]}
---
apiVersion: v1
kind: Service
metadata: {namespace: own, name: app, annotations: {shardway.dev/endpoints: '127.0.0.1:9'}}
spec: {ports: [{port: 80}]}
---
";

const VIEWS: [&str; 16] = [
    "gateways?",
    "gateways?namespace=hidden&",
    "gateways?q=hidden&",
    "gateways/edge/shared?",
    "gateways/team-a/web?",
    "gateways/hidden/web?",
    "routes?",
    "routes?gateway=edge/shared&failing=true&",
    "routes/HTTPRoute/hidden/a?",
    "health/HTTPRoute/hidden/a?",
    "object-problems?",
    "choices/own?",
    "tenants/namespace/hidden?",
    "tenants/namespace/edge?",
    "routes?tenant=namespace/hidden&",
    "object-problems?tenant=namespace/hidden&",
];

struct Leader(Endpoint);

impl Operator for Leader {
    fn get<'a>(
        &'a self,
        path: &'a str,
    ) -> futures::future::BoxFuture<'a, anyhow::Result<Option<bytes::Bytes>>> {
        Box::pin(self.0.bytes_if_any(path))
    }
}

/// The answer or the error for a reader of the namespace `own`, without the revision.
fn explain(admin: SocketAddr, url: &str, gateway: Option<&str>, from: &str) -> Value {
    let (leader, scope) = (
        Leader(Endpoint::new(
            "the operator",
            Arc::new(admin),
            Limits::COMMAND,
        )),
        Scope::parse(Some("own")),
    );
    let mut question = Question::read("GET", url, &[]).unwrap();
    question.from = Some(from.parse().unwrap());
    let lookup = Lookup {
        scope: &scope,
        ..Lookup::all(&leader)
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    match runtime.block_on(operator_explain::explain(lookup, &question, gateway)) {
        Ok(mut explanation) => {
            explanation.gateways[0].revision = Default::default();
            json!(explanation.gateways)
        }
        Err(error) => json!(error.to_string()),
    }
}

#[test]
fn the_objects_of_other_namespaces_change_no_view() {
    let up = Up::start("quickstart");
    let admin: SocketAddr = up.operator().unwrap()["admin"]
        .as_str()
        .unwrap()
        .parse()
        .unwrap();
    let view = |target: &str| request(&format!("http://{admin}/api/v1/{target}"), &[], None).1;
    let attached = |namespace: &str, name: &str, host: &str, path: &str| {
        let rules = format!(
            "[{{matches: [{{path: {{value: {path}}}}}], backendRefs: [{{name: app, port: 80}}]}}]"
        );
        route(
            namespace,
            name,
            &format!(
                "{{parentRefs: [{{namespace: edge, name: shared}}], hostnames: [{host}], rules: {rules}}}"
            ),
        )
    };
    // A parentRef alone reveals no Gateway.
    let refused = route(
        "own",
        "refused",
        "{parentRefs: [{namespace: team-a, name: web}]}",
    );
    let own = format!(
        "{SHARED}{}---\n{refused}",
        attached("own", "app", "app.test", "/app")
    );
    fs::write(up.folder.join("own.yaml"), own).unwrap();
    let wait_until_settled = |count: usize| {
        wait_for("all statuses", || {
            let (routes, budget) = (
                view("routes?"),
                view("gateways/edge/shared?")["gateway"]["health"]["state"] == "live",
            );
            (budget && routes["total"] == count && !routes.to_string().contains("pending"))
                .then_some(())
        });
    };
    let requests = [
        ("http://app.test:8080/app", None, "127.0.0.1"),
        ("http://app.test:8080/app", None, "192.0.2.1"),
        ("http://app.test:8080/other", None, "127.0.0.1"),
        ("http://taken.test:8080/", None, "127.0.0.1"),
        ("http://taken.test:8080/", Some("hidden/web"), "127.0.0.1"),
        ("http://taken.test:9090/", None, "127.0.0.1"),
        ("http://shop.team-a.test/", Some("team-a/web"), "127.0.0.1"),
    ];
    let observe = || {
        let views = VIEWS.map(|target| view(&format!("{target}visible=own")));
        (
            views,
            requests.map(|(url, gateway, from)| explain(admin, url, gateway, from)),
        )
    };
    wait_until_settled(5);
    let alone = observe();
    let (views, answers) = &alone;
    assert_eq!(column(&views[0]["items"], "/object/name"), ["shared"]);
    assert_eq!(column(&views[0]["items"][0]["listeners"], "/name"), ["web"]);
    assert_eq!(
        views[4], views[5],
        "a hidden Gateway differs from a missing one"
    );
    assert_eq!(answers[0][0]["outcomes"][0]["backend"], "own/app:80");
    assert_eq!(
        (
            &answers[1][0]["outcomes"][0]["status"],
            &answers[1][0]["requestPolicies"][0]["from"]
        ),
        (&json!(403), &json!("SecurityPolicy"))
    );
    let text = json!([views, &answers[..4]]).to_string();
    assert!(
        !text.contains("hidden\"}") && !text.contains("edge/hidden") && !text.contains("192.0.2.0"),
        "{text}"
    );

    let neighbours = [
        "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {namespace: hidden, name: web}\n\
         spec: {gatewayClassName: shardway, listeners: [{name: web, port: 9090, protocol: HTTP}]}\n".to_owned(),
        attached("hidden", "a", "app.test", "/other"),
        attached("hidden", "b", "taken.test", "/"),
        attached("hidden", "c", "app.test", "/app/admin"),
    ];
    fs::write(up.folder.join("hidden.yaml"), neighbours.join("---\n")).unwrap();
    wait_until_settled(8);
    assert_eq!(observe(), alone);

    // The one fact that a reader needs: its own rule has lost.
    let lost = explain(admin, "http://app.test:8080/app/admin", None, "127.0.0.1");
    assert_eq!(
        (&lost[0]["rule"], &lost[0]["outcomes"][0]["action"]),
        (&Value::Null, &json!("hidden"))
    );
    assert_eq!(
        column(&lost[0]["similarRules"], "/candidate"),
        ["HTTPRoute own/app rules[0].matches[0]"]
    );
    let changes = view("changes?visible=own").to_string();
    assert!(
        changes.contains("refused") && !changes.contains("hidden") && !changes.contains("shared"),
        "{changes}"
    );
    assert_eq!(view("routes?visible=")["total"], 0);
    let many = format!("visible=own,{}", "some-namespace,".repeat(2000));
    assert_eq!(
        request(&format!("http://{admin}/api/v1/routes"), &[], Some(&many)).1,
        views[6]
    );
}

#[test]
fn an_explanation_has_no_value_of_a_foreign_policy_or_filter() {
    const FOREIGN: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: edge, name: shared}
spec:
  gatewayClassName: shardway
  listeners:
  - name: web
    port: 8080
    protocol: HTTP
    allowedRoutes: {namespaces: {from: All}}
    filters: {requests: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: f}}]}
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: edge, name: f}
spec: {pathRewrite: {pattern: ^/old, substitution: /confidential}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: edge, name: client}
stringData: {client-id: c, client-secret: long-enough-for-a-test}
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: edge, name: login}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: shared}]
  satisfy: Any
  clientIPs: {allow: [127.0.0.0/8]}
  oidc: {issuer: 'https://confidential.test', secretRef: {name: client}, logoutURL: 'https://confidential.test/bye'}
---
apiVersion: v1
kind: Service
metadata: {namespace: own, name: app, annotations: {shardway.dev/endpoints: '127.0.0.1:9'}}
spec: {ports: [{port: 80}]}
---
";
    let up = Up::start("quickstart");
    let admin = up.operator().unwrap()["admin"].as_str().unwrap().parse();
    let admin: SocketAddr = admin.unwrap();
    let spec = "{parentRefs: [{namespace: edge, name: shared}], rules: [{backendRefs: [{name: app, port: 80}]}]}";
    let objects = format!("{FOREIGN}{}", route("own", "app", spec));
    fs::write(up.folder.join("own.yaml"), objects).unwrap();
    let ask = |path: &str, from: &str| {
        let url = format!("http://app.test:8080{path}");
        explain(admin, &url, Some("edge/shared"), from)
    };
    let logout = wait_for("the login", || {
        Some(ask("/oauth2/logout", "192.0.2.1")).filter(|of| of[0]["outcomes"][0]["status"] == 302)
    });
    let rewritten = ask("/old", "127.0.0.1");
    assert_eq!(rewritten[0]["outcomes"][0]["backend"], "own/app:80");
    let text = json!([logout, rewritten]).to_string();
    assert!(!text.contains("confidential"), "{text}");
}
