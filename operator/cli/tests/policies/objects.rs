//! Policies in `describe`, `get`, `wait`, `status`, `check` and `translate`.

use super::operator::Operator;
use super::policy;

const LISTENER_SET: &str = "---
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: more}, spec: {parentRef: {name: web}, listeners: [{name: extra, port: 81, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: blog}, spec: {parentRefs: [{kind: ListenerSet, name: more}], rules: [{backendRefs: [{name: app, port: 80}]}]}}
";

const CONNECT_TIMEOUT: &str = "connectTimeout backend default/app:80 BackendPolicy default/app 1 s";

fn with_each_level() -> Operator {
    Operator::start(&[
        LISTENER_SET.into(),
        policy(
            "SecurityPolicy class",
            "GatewayClass/ours",
            "strategy: Overrides, clientIPs: {deny: [192.0.2.0/24]}",
        ),
        policy(
            "TrafficPolicy tenant",
            "Tenant/shop",
            "compression: {types: [Gzip]}",
        ),
        policy(
            "TrafficPolicy inner",
            "Gateway/web/inner",
            "requestBody: {maxSize: 8}, retry: {attempts: 2}",
        ),
        policy(
            "TrafficPolicy set",
            "ListenerSet/more",
            "requestBody: {maxSize: '9'}",
        ),
        policy(
            "ClientPolicy clients",
            "Gateway/web/http",
            "headers: {realIP: true}",
        ),
        policy(
            "SecurityPolicy admin",
            "HTTPRoute/shop/admin",
            "basicAuth: {secretRef: {name: users}}, apiKey: {secretRef: {name: keys}},
          oidc: {issuer: 'https://issuer.test', secretRef: {name: client}}",
        ),
        policy(
            "BackendPolicy app",
            "Service/app",
            "connectTimeout: 1s, tls: {verify: None}",
        ),
    ])
}

#[test]
fn describe_shows_each_effective_field_with_its_source() {
    with_each_level().assert(&[
        ("describe gateway/web", &[
            "SecurityPolicy shardway-system/class GatewayClass ours True",
            "BackendPolicy default/app Service default/app True",
            "effective fields:\nFIELD FOR FROM VALUE\n",
            "clientIPs all listeners SecurityPolicy shardway-system/class (overrides) denies 192.0.2.0/24",
            "compression listener http, listener inner TrafficPolicy shardway-system/tenant gzip",
            "headers listener http ClientPolicy default/clients adds X-Real-IP",
            "requestBody listener inner TrafficPolicy default/inner at most 8 bytes",
            "!users in",
        ]),
        ("describe httproute/shop", &[
            "SecurityPolicy default/admin HTTPRoute default/shop/admin True",
            CONNECT_TIMEOUT,
            "basicAuth rules[0] SecurityPolicy default/admin users in Secret default/users",
            "compression all rules TrafficPolicy shardway-system/tenant gzip",
            "requestBody listener default/web/inner TrafficPolicy default/inner",
            "retry rules[0] on default/web/inner, rules[2] on default/web/inner TrafficPolicy default/inner",
        ]),
        ("describe httproute/blog", &["clientIPs all rules", "requestBody all rules TrafficPolicy default/set"]),
        ("describe listenerset/more", &["requestBody all listeners TrafficPolicy default/set"]),
        ("describe tcproute/db", &["clientIPs all rules", "!compression"]),
        ("describe gatewayclass/ours", &["SecurityPolicy shardway-system/class GatewayClass ours True"]),
        ("describe tenant/shop", &["TrafficPolicy shardway-system/tenant Tenant shop True"]),
        ("describe svc/app", &["BackendPolicy default/app Service default/app True", CONNECT_TIMEOUT, "tls backend default/app:80 BackendPolicy default/app without"]),
    ]);
}

#[test]
fn valid_policies_are_listed_awaited_checked_and_translated() {
    with_each_level().assert(&[
        ("get secp -n default", &["admin httproute/shop/admin True"]),
        ("get tp -A", &["tenant tenant/shop True"]),
        ("get bp -n default", &["app service/app True"]),
        (
            "get policies -A -o name",
            &["securitypolicy", "trafficpolicy", "backendpolicy"],
        ),
        (
            "get httproute/shop -o graph",
            &["SecurityPolicy default/admin"],
        ),
        (
            "wait secp/admin tp/inner bp/app -n default",
            &["SecurityPolicy default/admin", "BackendPolicy default/app"],
        ),
        ("check --strict .", &[]),
        (
            "translate -f .",
            &[
                "BasicAuth",
                "policyData:",
                "connect_timeout_ms: 1000",
                "kind: TrafficPolicy",
            ],
        ),
    ]);
}

#[test]
fn each_target_has_its_own_row() {
    let operator = Operator::start(&[policy(
        "TrafficPolicy two",
        "Gateway/web/http Gateway/web/htp",
        "retry: {attempts: 2}",
    )]);
    operator.assert(&[(
        "describe gateway/web",
        &[
            "TrafficPolicy default/two Gateway default/web/http True\n",
            "TrafficPolicy default/two Gateway default/web/htp False ",
        ],
    )]);
}

#[test]
fn a_mistake_in_a_policy_fails_check_translate_and_wait() {
    for (head, target, fields, expected) in [
        (
            "SecurityPolicy bad",
            "HTTPRoute/shop",
            "basicAuth: {secretRef: {name: none}}",
            "Secret default/none",
        ),
        (
            "SecurityPolicy bad",
            "HTTPRoute/shop",
            "basicAuht: {secretRef: {name: users}}",
            "basicAuht",
        ),
        (
            "TrafficPolicy bad",
            "HTTPRoute/shop/none",
            "retry: {attempts: 2}",
            "none",
        ),
        (
            "TrafficPolicy bad",
            "HTTPRoute/shop",
            "requestBody: {maxSize: -1}",
            "maxSize",
        ),
        (
            "TrafficPolicy bad",
            "HTTPRoute/shop",
            "requestBody: {maxSize: 10m}",
            "such as 512, 64Ki or 10Mi",
        ),
        (
            "TrafficPolicy bad",
            "HTTPRoute/shop",
            "requestBody: {maxSize: 0}",
            "disable: [requestBody]",
        ),
        (
            "SecurityPolicy bad",
            "HTTPRoute/shop",
            "extAuth: {backendRef: {name: app, port: 80}, signInURL: 'https://$host/start'}",
            "use {url}",
        ),
        (
            "BackendPolicy bad",
            "Service/app",
            "connectTimeout: 2h",
            "connectTimeout",
        ),
    ] {
        let operator = Operator::start(&[policy(head, target, fields)]);
        let wait = format!("wait {} -n default --timeout=1s", head.replace(' ', "/"));
        for line in ["check .", "translate -f .", &wait] {
            let (succeeds, text) = operator.run(line);
            assert!(
                !succeeds && text.contains(expected),
                "{fields}: {line}: {text}"
            );
        }
    }
}

#[test]
fn a_policy_without_its_target_is_reported() {
    for (head, target, fields) in [
        ("SecurityPolicy lost", "HTTPRoute/shpo", "csrf: {}"),
        ("TrafficPolicy lost", "Gateway/shpo", "retry: {attempts: 2}"),
        ("BackendPolicy lost", "Service/shpo", "connectTimeout: 1s"),
    ] {
        let operator = Operator::start(&[policy(head, target, fields)]);
        let (succeeds, text) = operator.run("check --strict .");
        assert!(!succeeds && text.contains("shpo "), "{text}");
        assert_eq!(
            operator.run("check .").0,
            !head.starts_with("Security"),
            "{head}"
        );
        let describe = format!("describe {} -n default", head.replace(' ', "/"));
        operator.assert(&[(&describe, &["problem: ", "shpo does not exist"])]);
    }
}

#[test]
fn check_reports_policies_that_restrict_less_than_they_seem_to() {
    let on_route =
        |name: &str, fields| policy(&format!("SecurityPolicy {name}"), "HTTPRoute/shop", fields);
    let (succeeds, text) = Operator::start(&[
        on_route(
            "a",
            "csrf: null, clientIPs: {allow: [10.0.0.5/2, 10.1.0.0/16, '::1/128']}",
        ),
        on_route("b", "clientIPs: {deny: [10.0.0.9]}"),
        on_route(
            "c",
            "authorization: {rules: [{action: Deny, paths: [{value: /api/*}]}]}",
        ),
    ])
    .run("check .");
    for expected in [
        "spec.csrf: has no value",
        "10.0.0.5/2 allows",
        "default/a overrides clientIPs",
        "not a wildcard",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(
        !succeeds && text.matches("allows the whole").count() == 1,
        "{text}"
    );
}
