//! `shardway plan --from`, as a pipeline runs it for a pull request.

use std::process::Command;

use serde_json::{Value, json};

const GATEWAY: &str = "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: web, namespace: shop},
  spec: {gatewayClassName: shardway, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}";
const OFFICE: &str = "clientIPs: {allow: [10.0.0.0/8]}";

/// `key` is `NAMESPACE/NAME`. The host is `NAMESPACE.example.com`.
fn route(key: &str, matches: &str) -> String {
    let (namespace, name) = key.split_once('/').unwrap();
    format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {{name: {name}, namespace: {namespace}}},
          spec: {{parentRefs: [{{name: web, namespace: shop}}], hostnames: [{namespace}.example.com],
          rules: [{{matches: [{{{matches}}}], backendRefs: [{{name: admin, port: 80}}]}}]}}}}"
    )
}

fn admin(key: &str) -> String {
    route(key, "path: {value: /admin}")
}

/// `target` is `NAMESPACE/KIND/NAME`.
fn policy(name: &str, target: &str, fields: &str) -> String {
    let [namespace, kind, target] = Vec::from_iter(target.split('/'))[..] else {
        panic!("{target}")
    };
    format!(
        "{{apiVersion: shardway.dev/v1alpha1, kind: SecurityPolicy, metadata: {{name: {name}, namespace: {namespace}}},
          spec: {{targetRefs: [{{group: gateway.networking.k8s.io, kind: {kind}, name: {target}}}], {fields}}}}}"
    )
}

fn office_only() -> String {
    policy("office-only", "shop/HTTPRoute/admin", OFFICE)
}

/// The exit code and the output. Both sides also have the Gateway.
fn plan(old: &[&str], new: &[&str], flags: &[&str]) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    for (name, objects) in [("old.yaml", old), ("new.yaml", new)] {
        std::fs::write(
            folder.path().join(name),
            [&[GATEWAY], objects].concat().join("\n---\n"),
        )
        .unwrap();
    }
    let output = Command::new(env!("CARGO_BIN_EXE_shardway"))
        .current_dir(folder.path())
        .args(["plan", "--from", "old.yaml", "-f", "new.yaml"])
        .args(flags)
        .output()
        .unwrap();
    (
        output.status.code().unwrap(),
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
    )
}

fn plan_as_json(old: &[&str], new: &[&str]) -> (i32, Value) {
    let (code, text) = plan(old, new, &["-o", "json"]);
    (
        code,
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}")),
    )
}

#[test]
fn a_renamed_route_gives_the_output_of_the_manual() {
    let manual = include_str!("../../../docs/plan.md");
    let (_, example) = manual.split_once("--prune\n").unwrap();
    let (expected, _) = example.split_once("```").unwrap();
    let service = "{apiVersion: v1, kind: Service, metadata: {name: admin, namespace: shop}, spec: {ports: [{port: 80}]}}";
    let [old, new] = ["shop/admin", "shop/backoffice"].map(admin);
    assert_eq!(
        plan(
            &[service, &old, &office_only()],
            &[service, &new, &office_only()],
            &[]
        ),
        (1, expected.to_owned())
    );
}

#[test]
fn the_exit_code_tells_whether_protection_is_lost() {
    let with = |fields| policy("office-only", "shop/HTTPRoute/admin", fields);
    for (fields, expected) in [
        (OFFICE, 0),
        ("clientIPs: {allow: [10.1.0.0/16]}", 0),
        ("clientIPs: {allow: [10.0.0.0/9, 10.128.0.0/9]}", 0),
        ("clientIPs: {allow: [10.0.0.0/7]}", 1),
        ("clientIPs: {deny: [11.0.0.0/8]}", 1),
        ("clientIPs: {allow: [office]}", 2),
    ] {
        let route = admin("shop/admin");
        let (code, text) = plan(&[&route, &office_only()], &[&route, &with(fields)], &[]);
        assert_eq!(code, expected, "{fields}: {text}");
    }
}

#[test]
fn other_settings_of_a_restriction_are_not_known() {
    let [old, new] = ["staff", "guests"].map(|secret| {
        policy(
            "login",
            "shop/HTTPRoute/admin",
            &format!("basicAuth: {{secretRef: {{name: {secret}}}}}"),
        )
    });
    let route = admin("shop/admin");
    let (code, text) = plan(&[&route, &old], &[&route, &new], &[]);
    assert_eq!(code, 3, "{text}");
}

#[test]
fn a_new_rule_that_takes_protected_requests_has_an_example() {
    let (protected, debug) = (
        admin("shop/admin"),
        route(
            "shop/debug",
            "path: {value: /admin}, headers: [{type: RegularExpression, name: x-debug, value: '[0-9]{2}'}]",
        ),
    );
    let (code, plan) = plan_as_json(
        &[&protected, &office_only()],
        &[&protected, &office_only(), &debug],
    );
    let lost = &plan["lostRestrictions"][0];
    assert_eq!(
        (code, &lost["effect"], &lost["requests"]["url"]),
        (1, &json!("opened"), &json!("http://shop.example.com/admin")),
        "{plan}"
    );
    let value = lost["requests"]["headers"][0]
        .as_str()
        .unwrap()
        .strip_prefix("x-debug: ")
        .unwrap();
    assert!(
        value.len() == 2 && value.bytes().all(|byte| byte.is_ascii_digit()),
        "{value}"
    );
}

#[test]
fn the_denylist_of_a_route_replaces_the_allowlist_of_its_gateway() {
    let (route, inherited) = (
        admin("shop/admin"),
        policy("office-only", "shop/Gateway/web", OFFICE),
    );
    let own = policy(
        "block",
        "shop/HTTPRoute/admin",
        "clientIPs: {deny: [10.1.2.3/32]}",
    );
    let (code, plan) = plan_as_json(&[&route, &inherited], &[&route, &inherited, &own]);
    assert_eq!(
        (code, &plan["lostRestrictions"][0]["source"]["name"]),
        (1, &json!("office-only")),
        "{plan}"
    );
}

#[test]
fn a_namespace_hides_the_routes_of_others() {
    let (own, other, inherited) = (
        admin("shop/admin"),
        route("payroll/salaries", "path: {value: /salaries}"),
        policy("office-only", "shop/Gateway/web", OFFICE),
    );
    let output = |flags: &[&str]| plan(&[&own, &other, &inherited], &[&own, &other], flags).1;
    assert!(output(&[]).contains("/salaries of payroll.example.com"));
    for format in ["text", "json", "markdown"] {
        let text = output(&["-n", "shop", "-o", format]);
        assert!(
            text.contains("shop.example.com")
                && !text.contains("salaries")
                && !text.contains("payroll"),
            "{text}"
        );
    }
}

#[test]
fn a_value_stays_text_in_markdown() {
    let new = route(
        "shop/admin",
        "headers: [{name: x-note, value: '` @team <img src=x>'}]",
    );
    let (_, text) = plan(&[], &[&new], &["-o", "markdown"]);
    assert!(
        text.contains("- `Gateway shop/web`: `` / x-note: ` @team <img src=x> `` of "),
        "{text}"
    );
}

#[test]
fn a_listener_keeps_its_restrictions_with_another_port() {
    let side = |port: &str, protected| {
        let gateway = GATEWAY
            .replace("name: web", "name: edge")
            .replace("80", port);
        let route = admin("shop/admin").replace("name: web", "name: edge");
        [
            gateway,
            route,
            policy("office-only", &format!("shop/Gateway/{protected}"), OFFICE),
        ]
        .join("\n---\n")
    };
    let code = |protected| plan(&[&side("81", "edge")], &[&side("82", protected)], &[]).0;
    assert_eq!([code("edge"), code("web")], [0, 1]);
}

#[test]
fn while_asleep_changes_requests_and_replaces_no_restriction() {
    let filters = "filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: page}}], backendRefs";
    let route = admin("shop/admin").replace("backendRefs", filters)
        + "\n---\n{apiVersion: v1, kind: Service, metadata: {name: admin, namespace: shop}, spec: {ports: [{port: 80}]}}";
    let page = "{apiVersion: shardway.dev/v1alpha1, kind: RouteFilter, metadata: {name: page, namespace: shop},
      spec: {whileAsleep: {wake: true, response: {statusCode: 403}}}}";
    let (code, text) = plan(
        &[&route, page],
        &[&route, &page.replace("true", "false")],
        &[],
    );
    assert!(code == 0 && text.contains("shop.example.com"), "{text}");
    let (code, text) = plan(&[&route, page, &office_only()], &[&route, page], &[]);
    assert_eq!(code, 1, "{text}");
}

#[test]
fn a_route_that_lacks_an_object_in_both_states_is_not_known() {
    let filter = "filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: elsewhere}}], backendRefs";
    let route = admin("shop/admin").replace("backendRefs", filter);
    let (code, text) = plan(&[&route, &office_only()], &[&route], &[]);
    assert!(
        code == 3 && text.contains("HTTPRoute shop/admin has a problem"),
        "{text}"
    );
    let other = admin("blog/admin");
    let (code, text) = plan(
        &[&route, &office_only(), &other],
        &[&route, &other],
        &["-n", "blog", "-o", "json"],
    );
    assert!(code == 0 && !text.contains("shop"), "{text}");
}

#[test]
fn flags_that_would_hide_each_change_are_refused() {
    assert_eq!(plan(&[], &[], &["-n", "shpo"]).0, 2);
    assert_eq!(plan(&[], &[], &["--from", "-", "-f", "-"]).0, 2);
}

#[test]
fn a_route_that_loses_a_selected_label_loses_its_restriction() {
    let selecting = format!("{{apiVersion: shardway.dev/v1alpha1, kind: SecurityPolicy, metadata: {{name: office, namespace: shop}},
      spec: {{targetSelectors: [{{kind: HTTPRoute, matchLabels: {{access: office}}}}], {OFFICE}}}}}");
    let labelled = |key| admin(key).replace("metadata: {", "metadata: {labels: {access: office}, ");
    let old = [&*selecting, &labelled("shop/admin")];
    let (_, renamed) = plan_as_json(&old, &[&selecting, &labelled("shop/renamed")]);
    assert_eq!(renamed["lostRestrictions"], json!([]));
    let (_, opened) = plan_as_json(&old, &[&selecting, &admin("shop/admin")]);
    assert_eq!(opened["lostRestrictions"][0]["source"]["name"], "office");
}

#[test]
fn a_plan_reports_a_backend_that_it_assumes_and_requests_without_a_route() {
    let old = admin("shop/admin");
    let (code, text) = plan(
        &[&old],
        &[&old.replace("name: admin, port", "name: admn, port")],
        &[],
    );
    assert!(
        code == 0
            && text.contains("Service shop/admn is not in the manifests")
            && !text.contains("Service shop/admin is"),
        "{text}"
    );
    let (_, text) = plan(&[&old], &[], &[]);
    assert!(text.contains("Matches that lose their route: 1."), "{text}");
}

#[test]
fn the_correction_of_an_invalid_manifest_has_a_plan() {
    let (route, policy) = (admin("shop/admin"), office_only());
    let (code, text) = plan(
        &[&route, &policy.replace("clientIPs", "clientIps")],
        &[&route, &policy],
        &[],
    );
    assert!(
        code == 3
            && text.contains("an earlier manifest is invalid")
            && text.contains("Requests that change"),
        "{code}: {text}"
    );
}

#[test]
fn an_invalid_new_manifest_is_an_error_in_the_json() {
    let invalid = route("shop/admin", "path: {value: /admin}, unknown: true");
    let (code, text) = plan(&[&admin("shop/admin")], &[&invalid], &["-o", "json"]);
    let mut values = serde_json::Deserializer::from_str(&text).into_iter::<Value>();
    let errors = &values.next().unwrap().unwrap()["errors"];
    assert_eq!((code, &errors[0]["object"]["name"]), (2, &json!("admin")));
    assert!(errors[0]["message"].as_str().unwrap().contains("new.yaml"));
}

#[test]
fn the_deletion_of_a_protected_ingress_leaves_its_requests_to_the_wildcard() {
    let ingress = |name: &str, host: &str, annotations: &str| {
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: {name}, namespace: shop, annotations: {{{annotations}}}}},
              spec: {{ingressClassName: nginx, rules: [{{host: '{host}', http: {{paths: [{{path: /, pathType: Prefix,
              backend: {{service: {{name: admin, port: {{number: 80}}}}}}}}]}}}}]}}}}"
        )
    };
    let wildcard = ingress("all", "*.shop.test", "");
    let named = ingress(
        "admin",
        "admin.shop.test",
        "nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8",
    );
    let (code, text) = plan(&[&wildcard, &named], &[&wildcard], &[]);
    assert!(
        code != 0 && text.contains("opens / of admin.shop.test"),
        "{text}"
    );
    assert_eq!(plan(&[&named], &[], &[]).0, 0);
    assert_eq!(plan(&[&wildcard], &[&wildcard, &named], &[]).0, 0);
}

#[test]
fn another_class_of_an_ingress_can_have_other_clients() {
    let ingress = |class: &str| {
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: admin, namespace: shop}},
              spec: {{ingressClassName: {class}, defaultBackend: {{service: {{name: admin, port: {{number: 80}}}}}}}}}}"
        )
    };
    let (code, text) = plan(&[&ingress("internal")], &[&ingress("external")], &[]);
    assert!(code == 3 && text.contains("its own address"), "{text}");

    let config = |name: &str, data: &str| {
        format!(
            "{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}-ingress-nginx-controller}}, data: {{{data}}}}}"
        )
    };
    let (app, first) = (ingress("internal"), config("a", ""));
    let restricted = config("b", "whitelist-source-range: 10.0.0.0/8");
    let (code, text) = plan(
        &[&app, &first, &restricted],
        &[&app, &first, &config("b", "")],
        &[],
    );
    assert!(code == 3 && text.contains("several controllers"), "{text}");
}

#[test]
fn the_catch_all_of_another_tenant_does_not_hide_a_route_for_owned_names() {
    let owner = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: b},
      spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: b}}, hostnames: [b.example.com]}}";
    let [a, b, shop] = ["a", "b", "shop"]
        .map(|name| admin(&format!("{name}/admin")).replace(&format!("{name}.example.com"), ""));
    let (_, added) = plan_as_json(&[owner, &a], &[owner, &a, &b]);
    assert_eq!(added["shadowed"], json!([]), "{added}");
    let (old, new) = ([owner, &a, &shop, &office_only()], [owner, &a, &shop]);
    assert_eq!(plan(&old, &new, &[]).0, 1);
    let (code, text) = plan(&old, &new, &["-n", "shop"]);
    assert!(code == 3 && !text.contains("b.example.com"), "{text}");
}

#[test]
fn the_result_is_not_known_if_a_tenant_gives_up_a_hostname() {
    let owner = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: b},
      spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: b}}, hostnames: [b.example.com]}}";
    let with_more = owner.replace("[b.example.com]", "[b.example.com, b.example.org]");
    assert_eq!(plan(&[owner], &[&with_more], &[]).0, 0);
    for new in [&[owner][..], &[]] {
        let (code, text) = plan(&[&with_more], new, &[]);
        assert!(code == 3 && text.contains("gives up a hostname"), "{text}");
    }
}

#[test]
fn a_weaker_processor_is_a_loss() {
    const LOG: &str = "{name: log, backendRef: {name: log, port: 80}}";
    let with = |fields: &str| {
        let waf = format!("{{name: waf, backendRef: {{name: waf, port: 80}}, {fields}}}");
        policy(
            "guard",
            "shop/HTTPRoute/admin",
            &format!("processors: [{LOG}, {waf}]"),
        )
    };
    let services = ["log", "waf"].map(|name| {
        format!("{{apiVersion: v1, kind: Service, metadata: {{name: {name}, namespace: shop}}, spec: {{ports: [{{port: 80}}]}}}}")
    });
    let (route, old) = (admin("shop/admin"), with("body: {maxSize: 8Ki}"));
    let [log, waf] = services.each_ref().map(String::as_str);
    for (fields, is_loss) in [
        (
            "body: {maxSize: 4Ki}, timeout: 2s, responseHeaders: true",
            false,
        ),
        ("body: {maxSize: 8Ki}, mode: Observe", true),
        ("body: {maxSize: 8Ki}, onFailure: Allow", true),
        ("body: {maxSize: 8Ki, onLarger: Prefix}", true),
        ("body: {maxSize: 8Ki}, metadata: {profile: lax}", true),
        ("timeout: 1s", true),
    ] {
        let (_, text) = plan(
            &[&route, log, waf, &old],
            &[&route, log, waf, &with(fields)],
            &[],
        );
        assert_eq!(
            text.contains("processors of SecurityPolicy shop/guard"),
            is_loss,
            "{fields}: {text}"
        );
    }
}

#[test]
fn changed_settings_are_named() {
    let route = "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, namespace: shop},
      spec: {parentRefs: [{name: web}], hostnames: [shop.example.com], rules: [{backendRefs: [{name: admin, port: 80}]}]}}";
    let with_timeout = route.replace("rules: [{", "rules: [{timeouts: {request: 9s}, ");
    let firewall = policy(
        "guard",
        "shop/HTTPRoute/admin",
        "processors: [{name: waf, backendRef: {name: admin, port: 80}, mode: Observe}]",
    );
    let clients = policy("clients", "shop/Gateway/web", "headers: {realIP: true}")
        .replace("SecurityPolicy", "ClientPolicy");
    for (new, fields) in [
        (&[route, &firewall][..], "processors"),
        (&[route, &clients], "headers"),
        (&[&with_timeout, &firewall], "processors, timeouts"),
    ] {
        let (_, text) = plan(&[route], new, &[]);
        let line = format!("/ of shop.example.com:80 gets other settings: {fields}\n");
        assert!(text.contains(&line), "{fields}: {text}");
    }
}

#[test]
fn a_change_of_only_satisfy_is_named() {
    let route = admin("shop/admin");
    let fields = format!("{OFFICE}, extAuth: {{backendRef: {{name: admin, port: 80}}}}");
    let all = policy("guard", "shop/HTTPRoute/admin", &fields);
    let any = all.replace(OFFICE, &format!("satisfy: Any, {OFFICE}"));
    let (_, text) = plan(&[&route, &any], &[&route, &all], &[]);
    assert!(text.contains("gets other settings: satisfy\n"), "{text}");
}

#[test]
fn changed_settings_of_an_https_listener_are_named() {
    let made = rcgen::generate_simple_self_signed(["shop.example.com".to_owned()]).unwrap();
    let secret = |name| {
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "shop"}, "type": "kubernetes.io/tls",
            "stringData": {"tls.crt": made.cert.pem(), "tls.key": made.signing_key.serialize_pem()}})
    };
    let route = admin("shop/admin").replace("name: web", "name: edge");
    let common = format!("{route}\n---\n{}\n---\n{}", secret("old"), secret("new"));
    let old = "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop},
      spec: {gatewayClassName: shardway, listeners: [{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: old}]}}]}}";
    let renewed = old.replace("name: old", "name: new");
    let http3 = policy("clients", "shop/Gateway/edge", "http3: {}")
        .replace("SecurityPolicy", "ClientPolicy");
    for (new, fields) in [
        (&[&common, old, &http3][..], "http3"),
        (&[&common, &renewed], "tls"),
    ] {
        let (_, text) = plan(&[&common, old], new, &[]);
        let line = format!("gets other settings: {fields}\n");
        assert!(text.contains(&line), "{fields}: {text}");
    }
}

#[test]
fn the_policy_of_a_tenant_is_lost_with_its_namespace_on_a_shared_gateway() {
    let tenant = |name: &str, namespaces: &str| {
        format!(
            "{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: {name}}}, spec: {{namespaces:
              {{matchExpressions: [{{key: kubernetes.io/metadata.name, operator: In, values: [{namespaces}]}}]}}}}}}"
        )
    };
    let on_tenant = |name: &str| {
        policy("office", &format!("shardway-system/Tenant/{name}"), OFFICE)
            .replace("gateway.networking.k8s.io", "shardway.dev")
    };
    let service = "{apiVersion: v1, kind: Service, metadata: {name: admin, namespace: bank}, spec: {ports: [{port: 80}]}}";
    let guest = format!("{service}\n---\n{}", admin("bank/admin"));
    let (bank, shop) = (tenant("bank", "bank"), tenant("shop", "shop"));
    let (of_bank, of_shop) = (on_tenant("bank"), on_tenant("shop"));
    let (elsewhere, both) = (tenant("bank", "other"), tenant("shop", "shop, bank"));
    for (old, new, is_lost) in [
        (&[&bank, &of_bank][..], &[&bank][..], true),
        (&[&bank, &of_bank], &[&elsewhere, &of_bank], true),
        (&[&both, &of_shop], &[&shop, &of_shop], true),
        (&[&bank], &[&bank, &of_bank], false),
    ] {
        let [old, new] = [old, new].map(|objects| {
            let objects = objects.iter().copied().chain([&guest]);
            objects.map(String::as_str).collect::<Vec<_>>()
        });
        let (code, text) = plan(&old, &new, &[]);
        assert_eq!(code, i32::from(is_lost), "{text}");
        assert!(text.contains("bank.example.com"), "{text}");
    }
}

#[test]
fn the_successor_of_a_route_can_be_added_before_that_route_is_deleted() {
    let service = "{apiVersion: v1, kind: Service, metadata: {name: admin, namespace: shop}, spec: {ports: [{port: 80}]}}";
    let [old, new] = ["shop/admin", "shop/backoffice"].map(admin);
    let (code, text) = plan(&[service, &old], &[service, &old, &new], &[]);
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("this route gets no request"), "{text}");
}
