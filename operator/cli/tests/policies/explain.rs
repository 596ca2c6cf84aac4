//! What `explain` predicts under policies.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};

use super::operator::Operator;
use super::policy;

const FORWARDED: &str = "result forwarded to default/app:80";
const BASIC: &str = "basicAuth: {secretRef: {name: users}}";
const OIDC: &str = "oidc: {issuer: 'https://issuer.test', secretRef: {name: client}}";
const JWT: &str = "jwt: {providers: [{issuer: 'https://issuer.test', audiences: [shop], claimHeaders: [{claim: sub, header: x-user}]}]}";

/// An operator with a SecurityPolicy `guard` on the route.
fn guarded(fields: &str) -> Operator {
    Operator::start(&[policy("SecurityPolicy guard", "HTTPRoute/shop", fields)])
}

fn with_password(path: &str, user: &str) -> String {
    let encoded = STANDARD.encode(format!("{user}:password"));
    format!("explain shop.test{path} -H Authorization:Basic__{encoded}")
}

fn with_token(path: &str, claims: &Value) -> String {
    let payload = URL_SAFE_NO_PAD.encode(claims.to_string());
    format!("explain shop.test{path} -H Authorization:Bearer__e30.{payload}.c2ln")
}

#[test]
fn each_field_is_shown_with_the_policy_that_wins() {
    let operator = Operator::start(&[
        policy("TrafficPolicy class", "GatewayClass/ours", "strategy: Overrides, requestBody: {maxSize: '4'}"),
        policy("TrafficPolicy tenant", "Tenant/shop", "compression: {types: [Gzip]}"),
        policy("TrafficPolicy route", "HTTPRoute/shop", "requestBody: {maxSize: 1Mi}, rateLimits: [
          {name: all, rate: {count: 5, interval: 1s}}, {name: trial, rate: {count: 1, interval: 1s}, mode: Observe}]"),
        policy("TrafficPolicy rule", "HTTPRoute/shop/admin", "disable: [compression, requestBody]"),
        policy("ClientPolicy clients", "Gateway/web/http", "headers: {realIP: true, requestID: true}"),
    ]);
    let limit =
        "policy requestBody from TrafficPolicy shardway-system/class (overrides): at most 4 bytes";
    operator.assert(&[
        (
            "explain shop.test",
            &[
                limit,
                "policy compression from TrafficPolicy shardway-system/tenant: gzip",
                "policy rateLimits from TrafficPolicy default/route: all (5/s)",
                "policy headers from ClientPolicy default/clients: adds X-Real-IP and X-Request-ID",
                "assumes the rate limit `all` still admits requests",
                "!the rate limit trial",
                FORWARDED,
            ],
        ),
        (
            "explain shop.test/admin -d 1234",
            &[limit, "!compression", FORWARDED],
        ),
        (
            "explain shop.test -d 12345",
            &[
                "result 413",
                "requestBody of TrafficPolicy shardway-system/class",
            ],
        ),
    ]);
    let answer: Value = serde_json::from_str(&operator.run("explain shop.test -o json").1).unwrap();
    let answer = &answer["gateways"][0];
    assert_eq!(
        answer["policies"],
        json!([{"field": "headers", "value": "adds X-Real-IP and X-Request-ID", "from": "ClientPolicy default/clients"}])
    );
    assert_eq!(
        answer["requestPolicies"][2],
        json!({"field": "requestBody", "value": "at most 4 bytes", "from": "TrafficPolicy shardway-system/class", "overrides": true})
    );
}

#[test]
fn the_timeouts_and_retries_of_a_rule_lose_only_to_overrides() {
    let fields = "timeouts: {request: 2s, idle: 1s}, retry: {attempts: 2, codes: [503]}";
    let of_policy = [
        "timeout request 2 s",
        "timeout idle 1 s",
        "retry at most 2 times, also after status 503",
    ];
    Operator::start(&[policy("TrafficPolicy times", "Gateway/web", fields)]).assert(&[
        ("explain shop.test", &of_policy),
        (
            "explain shop.test/own",
            &[
                "timeout request 9 s",
                "policy timeouts from TrafficPolicy default/times: idle 1 s",
                "retry at most 4 times",
                "!policy retry",
            ],
        ),
    ]);
    Operator::start(&[policy(
        "TrafficPolicy times",
        "Gateway/web",
        &format!("strategy: Overrides, {fields}"),
    )])
    .assert(&[("explain shop.test/own", &of_policy)]);
}

#[test]
fn a_password_is_assumed_to_be_right_and_its_user_is_authorized() {
    let rules = "authorization: {default: Allow, rules: [{action: Allow, users: [ann]}, {action: Deny, paths: [{value: /admin}]}]}";
    guarded(&format!("{BASIC}, {rules}")).assert(&[
        (
            "explain shop.test",
            &[
                "result 401",
                "basicAuth of SecurityPolicy default/guard (flag UAU)",
                "!assumes",
            ],
        ),
        (
            &with_password("/admin", "ann"),
            &[
                "assumes the user and the password are in Secret default/users",
                FORWARDED,
            ],
        ),
        (
            &with_password("/admin", "bob"),
            &[
                "result 403",
                "authorization of SecurityPolicy default/guard (flag AZ)",
            ],
        ),
        (&with_password("/", "bob"), &[FORWARDED]),
    ]);
}

#[test]
fn an_api_key_is_removed_and_its_client_is_unknown() {
    guarded("apiKey: {secretRef: {name: keys}, from: [{type: Query, name: key}]}, authorization: {rules: [{action: Allow, users: [robot]}]}").assert(&[
        ("explain shop.test/?a=1", &["result 401"]),
        ("explain shop.test/?key=a&key=b", &["result 401"]),
        ("explain shop.test/?a=1&key=key-of-robot", &[
            "assumes the API key is in Secret default/keys",
            "assumes authorization of SecurityPolicy default/guard allows",
            "as shop.test/?a=1\n",
        ]),
        ("explain shop.test/?key=key-of-robot -o json", &["\"forward\""]),
    ]);
}

#[test]
fn the_claims_of_a_token_decide() {
    let claims = |issuer, group| json!({"iss": issuer, "sub": "ann", "groups": [group]});
    guarded(&format!("{JWT}, authorization: {{rules: [{{action: Allow, claims: [{{name: groups, values: [staff]}}]}}]}}")).assert(&[
        ("explain shop.test", &["result 401", "jwt of SecurityPolicy default/guard"]),
        (&with_token("/", &claims("https://issuer.test", "staff")), &["assumes the signature", FORWARDED, "!e30."]),
        (&with_token("/", &claims("https://issuer.test", "guests")), &["result 403"]),
        (&with_token("/", &claims("https://other.test", "staff")), &["result 401", "does not list the issuer"]),
        ("explain shop.test -H Authorization:Bearer__any", &["assumes authorization of", FORWARDED]),
    ]);
}

#[test]
fn a_browser_is_sent_to_the_login_and_a_program_needs_a_token() {
    guarded(&format!("{JWT}, {OIDC}")).assert(&[
        (
            "explain shop.test",
            &["result 401", "oidc of SecurityPolicy default/guard"],
        ),
        (
            "explain shop.test -H Accept:text/html",
            &["result 302", "(flag LR)"],
        ),
        (
            "explain shop.test -H Accept:text/html -H Authorization:Bearer__any",
            &[FORWARDED],
        ),
        (
            "explain shop.test/oauth2/callback",
            &["result 400", "(flag LF)"],
        ),
        (
            "explain shop.test/oauth2/logout",
            &["result 302 the session ends"],
        ),
    ]);
}

#[test]
fn other_sites_and_authorizers_are_decided_in_the_order_of_the_shard() {
    guarded(&format!("cors: {{allowOrigins: ['https://a.test']}}, csrf: {{}}, {BASIC}, extAuth: {{backendRef: {{name: app, port: 80}}, forwardBody: {{maxSize: '2'}}}}")).assert(&[
        ("explain OPTIONS shop.test -H Origin:https://a.test -H Access-Control-Request-Method:PUT", &["result 200 cors of SecurityPolicy default/guard answers"]),
        ("explain OPTIONS shop.test -H Origin:https://b.test -H Access-Control-Request-Method:PUT", &["result 403", "(flag OD)"]),
        ("explain POST shop.test -H Origin:https://b.test", &["result 403", "(flag CSRF)"]),
        (&with_password("/ -d 12", "ann"), &["assumes the authorizer default/app:80 allows the request", FORWARDED]),
        (&with_password("/ -d 123", "ann"), &["result 413", "extAuth of"]),
    ]);
}

#[test]
fn an_allowed_address_can_replace_a_password() {
    guarded(&format!(
        "satisfy: Any, clientIPs: {{allow: [10.0.0.0/8], deny: [10.9.0.0/16]}}, {BASIC}"
    ))
    .assert(&[
        (
            "explain shop.test --from 10.1.1.1",
            &[FORWARDED, "!assumes"],
        ),
        ("explain shop.test --from 192.0.2.1", &["result 401"]),
        (&with_password("/ --from 192.0.2.1", "ann"), &[FORWARDED]),
        (
            &with_password("/ --from 10.9.1.1", "ann"),
            &["result 403", "(flag AD)"],
        ),
    ]);
}

#[test]
fn addresses_are_checked_for_requests_without_a_rule_and_for_connections() {
    let operator = Operator::start(&[
        policy(
            "SecurityPolicy office",
            "Gateway/web",
            "clientIPs: {allow: [10.0.0.0/8]}, csrf: {}",
        ),
        policy(
            "ClientPolicy balancer",
            "Gateway/web/inner",
            "clientIP: {from: XForwardedFor, trustedCIDRs: [127.0.0.0/8]}",
        ),
    ]);
    let field = "policy clientIPs from SecurityPolicy default/office: allows 10.0.0.0/8";
    let refusal = "clientIPs of SecurityPolicy default/office does not allow 127.0.0.1";
    let assumption = "assumes the client connects from 127.0.0.1";
    operator.assert(&[
        (
            "explain other.test -g default/web",
            &[field, assumption, "result 403", refusal],
        ),
        (
            "explain other.test -g default/web --from ::ffff:10.1.1.1",
            &["result 404"],
        ),
        ("explain shop.test -H X-Forwarded-For:10.1.1.1", &[refusal]),
        (
            "explain shop.test:8080 -H X-Forwarded-For:10.1.1.1",
            &[FORWARDED],
        ),
    ]);
    for url in [
        "tcp://shop.test:5432",
        "tls://shop.test",
        "udp://shop.test:53",
    ] {
        operator.assert(&[
            (
                &format!("explain {url}"),
                &[field, assumption, refusal, "!csrf"],
            ),
            (
                &format!("explain {url} --from 10.1.1.1"),
                &["result forwarded", "!assumes"],
            ),
        ]);
    }
}

#[test]
fn a_policy_with_a_mistake_refuses_and_its_problem_is_shown() {
    let problem = "problem SecurityPolicy default/guard: ";
    Operator::start(&[policy(
        "SecurityPolicy guard",
        "Gateway/web",
        "basicAuht: {}",
    )])
    .assert(&[
        (
            "explain shop.test",
            &["result 500", "(flag PF)", problem, "basicAuht"],
        ),
        (
            "explain tcp://shop.test:5432",
            &[
                "closed: SecurityPolicy default/guard cannot be served",
                problem,
            ],
        ),
    ]);
    guarded("basicAuth: {secretRef: {name: none}}").assert(&[(
        &with_password("/", "ann"),
        &[
            "result 500",
            "cannot use Secret default/none (flag PF)",
            problem,
        ],
    )]);
}

#[test]
fn a_backend_is_shown_with_its_policy() {
    let fields = "connectTimeout: 500ms, idleTimeout: 2s, slowStart: 3s, tls: {verify: None, serverName: app.test},
      loadBalancing: {type: Hash, by: {type: Header, name: X-User}}, limits: {connections: 7, requests: 5, queue: 2},
      ejection: {failures: 2}, healthCheck: {type: HTTP, path: /ready}";
    let line = |name: &str, value: &str| {
        format!("policy {name} from BackendPolicy default/app: {value}\n")
    };
    Operator::start(&[policy("BackendPolicy app", "Service/app/http", fields)]).assert(&[
        (
            "explain shop.test",
            &[
                &line("connectTimeout", "500 ms"),
                &line("idleTimeout", "2 s"),
                &line("slowStart", "3 s"),
                &line("loadBalancing", "hash of the header x-user"),
                &line("limits.connections", "7 for each endpoint and shard"),
                &line(
                    "limits.requests",
                    "5 for each endpoint and shard; 2 more wait up to 10 s",
                ),
                &line(
                    "ejection",
                    "failures 2; for 5 s to 1 min; at most 50% of the endpoints",
                ),
                &line(
                    "healthCheck",
                    "GET /ready every 5 s; timeout 1 s; failures 3",
                ),
                "tls server name app.test; the certificate is not verified",
            ],
        ),
        ("explain udp://shop.test:53", &["!BackendPolicy"]),
    ]);
}

#[test]
fn explain_takes_credentials_as_curl_does() {
    use base64::Engine;
    let claims = base64::engine::general_purpose::URL_SAFE_NO_PAD
        .encode(r#"{"iss": "https://issuer.test", "aud": ["other"]}"#);
    guarded(JWT).assert(&[(
        &format!("explain shop.test --oauth2-bearer e30.{claims}.x"),
        &["result 401", "does not list the audience"],
    )]);
    guarded(&format!("satisfy: Any, {BASIC}, {JWT}"))
        .assert(&[("explain shop.test -u ann:x", &[FORWARDED, "(satisfy: Any)"])]);
}

#[test]
fn processors_are_shown_with_their_limits() {
    let operator = guarded(
        "processors: [{name: waf, backendRef: {name: app, port: 80}, body: {maxSize: '4'}},
           {name: trial, backendRef: {name: missing, port: 80}, mode: Observe}]",
    );
    let shown =
        "waf (default/app:80; a body of at most 4 bytes), trial (invalid reference; only observes)";
    operator.assert(&[
        (
            "explain shop.test -d 1234",
            &[
                shown,
                "assumes the processor waf lets the request pass",
                FORWARDED,
            ],
        ),
        (
            "explain shop.test -d 12345",
            &["result 413", "processors of SecurityPolicy default/guard"],
        ),
    ]);
}

#[test]
fn processors_are_listed_in_the_order_in_which_they_run() {
    let with = |name: &str, target, strategy| {
        let fields = format!(
            "strategy: {strategy}, processors: [{{name: {name}-check, backendRef: {{name: app, port: 80}}}}]"
        );
        policy(&format!("SecurityPolicy {name}"), target, &fields)
    };
    let operator = Operator::start(&[
        with("waf", "Gateway/web", "Additive"),
        with("login", "HTTPRoute/shop", "Additive"),
        with("audit", "HTTPRoute/shop", "Defaults"),
    ]);
    for line in ["explain shop.test", "describe httproute/shop"] {
        let (_, text) = operator.run(line);
        let places = ["waf", "login", "audit"].map(|name| text.find(&format!("{name}-check (")));
        assert!(places[0].is_some() && places.is_sorted(), "{line}: {text}");
    }
}

#[test]
fn a_client_policy_without_a_fitting_listener_names_the_protocols() {
    let operator = Operator::start(&[policy(
        "ClientPolicy clients",
        "Gateway/web/http",
        "http3: {}, alpn: [h2]",
    )]);
    operator.assert(&[(
        "describe clientpolicy/clients",
        &[
            "http3 needs HTTPS",
            "alpn needs HTTPS, or TLS with the mode Terminate",
        ],
    )]);
}
