#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use operator_ingress::{Conversion, Verdict};
use operator_objects::manifest::parse;
use serde_json::{Value, json};

const GATEWAY: &str = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}]";
const ROUTE: &str = "targetRef: {group: gateway.networking.k8s.io, kind: HTTPRoute, name: app}";
const JWT: &str = "jwt: {providers: [{name: a, issuer: 'https://a.test', remoteJWKS: {uri: 'https://a.test/keys'}, claimToHeaders: [{claim: sub, header: X-User}]}]}";
const OIDC: &str =
    "provider: {issuer: 'https://a.test'}, clientID: shop, clientSecret: {name: client}";
const OTHERS: &str = "
{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: Backend, metadata: {name: outside}, spec: {endpoints: [{fqdn: {hostname: auth.test, port: 443}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: outside},
 spec: {targetRefs: [{kind: Backend, name: outside}], validation: {hostname: auth.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: web, labels: {tier: edge}}, spec: {}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: inner}, spec: {listeners: [{name: db, protocol: TCP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: db}, spec: {parentRefs: [{name: inner, sectionName: db}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app}, spec: {parentRefs: [{name: web}], rules: [{matches: [{headers: [{name: x-inner, value: a}]}], backendRefs: [{name: app}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: far, namespace: far},
 spec: {parentRefs: [{name: web, namespace: default}], rules: [{backendRefs: [{name: far}]}]}}
";

/// Each policy is a kind, a target and the other fields of its spec. The names are `p0`, `p1` and so on.
fn convert(policies: &[(&str, &str, &str)]) -> Conversion {
    let texts = policies.iter().enumerate().map(|(number, (kind, target, fields))| {
        format!("---\n{{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: {kind}, metadata: {{name: p{number}}}, spec: {{{target}, {fields}}}}}\n")
    });
    let text = OTHERS.to_owned() + &String::from_iter(texts);
    let conversion = super::convert(&Vec::from_iter(
        parse(&text).into_iter().map(Result::unwrap),
    ));
    for object in conversion.objects.iter().chain(&conversion.grants) {
        object.decode().unwrap();
    }
    conversion
}

fn spec(conversion: &Conversion, kind: &str, name: &str) -> Value {
    let mut documents = conversion.objects.iter().map(|object| &object.document);
    let found = documents.find(|document| document.kind == kind && document.name == name);
    found.map_or(Value::Null, |document| document.object["spec"].clone())
}

fn lost(conversion: &Conversion) -> Vec<&str> {
    let lost = conversion
        .findings
        .iter()
        .filter(|finding| finding.verdict >= Verdict::Omitted);
    lost.map(|finding| finding.field.as_str()).collect()
}

#[test]
#[rustfmt::skip] // a table
fn fields_get_their_counterparts() {
    let by_address = "{action: Deny, principal: {clientCIDRs: [10.1.0.0/16]}}, {action: Allow, principal: {clientCIDRs: [10.0.0.0/8]}}";
    let reversed = "{action: Allow, principal: {clientCIDRs: [10.1.0.0/16]}}, {action: Deny, principal: {clientCIDRs: [10.0.0.0/8]}}";
    let (security, backend, client) = ("SecurityPolicy", "BackendTrafficPolicy", "ClientTrafficPolicy");
    for (kind, fields, own, pointer, expected) in [
        (security, format!("authorization: {{rules: [{by_address}]}}"), security, "/clientIPs", json!({"allow": ["10.0.0.0/8"], "deny": ["10.1.0.0/16"]})),
        (security, format!("authorization: {{defaultAction: Allow, rules: [{reversed}]}}"), security, "/authorization/rules/1", json!({"action": "Deny", "clientIPs": ["10.0.0.0/8"]})),
        (security, "authorization: {}".into(), security, "/clientIPs/deny/0", json!("0.0.0.0/0")),
        (security, JWT.replace("https://a.test/keys", "http://keys.auth.svc:8080/a"), security, "/jwt/providers/0/jwks/backendRef/port", json!(8080)),
        (client, "timeout: {http: {idleTimeout: 0s}}".into(), "ClientPolicy", "/timeouts/idle", json!("1h")),
        (security, format!("{JWT}, authorization: {{rules: [{{action: Allow, principal: {{jwt: {{provider: a, scopes: [r, w]}}}}}}]}}"), security, "/authorization/rules/0/claims/1", json!({"name": "scope", "values": ["w"]})),
        (security, JWT.into(), security, "/jwt/providers/0/audiences", json!(["*"])),
        (security, "extAuth: {http: {path: '/auth?path=', backendRefs: [{name: auth, port: 80}], headersToBackend: [X-User, x-*]}}".into(), security, "/extAuth",
            json!({"backendRef": {"name": "auth", "port": 80}, "pathPrefix": "/auth?path=", "allowedResponseHeaders": ["X-User"]})),
        (security, format!("oidc: {{{OIDC}, redirectURL: '%REQ(x-forwarded-proto)%://%REQ(:authority)%/back'}}"), security, "/oidc/callbackPath", json!("/back")),
        (security, "cors: {allowOrigins: ['https://a.test'], maxAge: 1h30m}".into(), security, "/cors/maxAge", json!(5400)),
        (security, "basicAuth: {users: {group: '', kind: Secret, name: users}}".into(), security, "/basicAuth", json!({"secretRef": {"name": "users"}})),
        (security, "apiKeyAuth: {credentialRefs: [{name: keys}], extractFrom: [{params: [key]}]}".into(), security, "/apiKey/from", json!([{"type": "Query", "name": "key"}])),
        (security, "basicAuth: {users: {name: users, namespace: other}}".into(), security, "/basicAuth/secretRef/namespace", json!("other")),
        (security, format!("{}, oidc: {{{OIDC}, passThroughAuthHeader: true}}", JWT.replacen('{', "{optional: true, ", 1)), security, "/jwt/providers/0/issuer", json!("https://a.test")),
        (client, "headers: {earlyRequestHeaders: {remove: [Remote-User]}}".into(), security, "/removeHeaders", json!(["Remote-User"])),
        (client, "headers: {lateResponseHeaders: {addIfAbsent: [{name: A, value: b}]}}".into(), "TrafficPolicy", "/defaultResponseHeaders/0/value", json!("b")),
        ("EnvoyExtensionPolicy", "extProc: [{backendRefs: [{name: waf, namespace: other, port: 9002}], failOpen: true, processingMode: {request: {body: Buffered, attributes: [source.address]}, response: {}}}]".into(), security, "/processors",
            json!([{"name": "processor-1", "backendRef": {"name": "waf", "namespace": "other", "port": 9002}, "body": {"maxSize": "1Mi"}, "responseHeaders": true, "timeout": "200ms", "onFailure": "Allow"}])),
        (security, "csrf: {}".into(), security, "/csrf", json!({})),
        (backend, "compressor: [{type: Brotli, brotli: {}}, {type: Gzip}]".into(), "TrafficPolicy", "/compression/types", json!(["Brotli"])),
        (backend, "retry: {retryOn: {triggers: [gateway-error], httpStatusCodes: [500]}}".into(), "TrafficPolicy", "/retry", json!({"attempts": 2, "codes": [502, 503, 504]})),
        (backend, "requestBuffer: {limit: 2M}".into(), "TrafficPolicy", "/requestBody/maxSize", json!(2_000_000)),
        (backend, "rateLimit: {global: {rules: [{clientSelectors: [{sourceCIDR: {type: Distinct, value: 0.0.0.0/0}}], limit: {requests: 5, unit: Minute}}]}}".into(), "TrafficPolicy", "/rateLimits/0",
            json!({"name": "global-1", "rate": {"count": 5, "interval": "1m"}, "by": [{"type": "ClientIP"}, {"type": "Route"}]})),
        (backend, "responseOverride: [{match: {statusCodes: [{type: Range, range: {start: 500, end: 532}}]}, response: {body: {inline: sorry}}}]".into(), "TrafficPolicy", "/errorPages/1/statuses", json!([532])),
        (backend, "loadBalancer: {type: ConsistentHash, consistentHash: {type: Header, header: {name: X-Id}}}".into(), "BackendPolicy", "/loadBalancing/by", json!({"type": "Header", "name": "X-Id"})),
        (backend, "circuitBreaker: {maxPendingRequests: 50000}".into(), "BackendPolicy", "/limits", json!({"requests": 1024, "queue": 10_000})),
        (client, "clientIPDetection: {xForwardedFor: {numTrustedHops: 2}}".into(), "ClientPolicy", "/clientIP", json!({"from": "XForwardedFor", "trustedHops": 2})),
        (client, "tls: {ciphers: ['[ECDHE-RSA-CHACHA20-POLY1305|AES128-SHA]']}".into(), "ClientPolicy", "/tls/cipherSuites", json!(["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"])),
        (client, "headers: {lateResponseHeaders: {remove: [Server]}}".into(), "TrafficPolicy", "/responseHeaders", json!({"remove": ["Server"]})),
    ] {
        let conversion = convert(&[(kind, GATEWAY, &fields)]);
        assert_eq!(spec(&conversion, own, "p0").pointer(pointer), Some(&expected), "{fields}: {:?}", conversion.findings);
        assert!(lost(&conversion).is_empty(), "{:?}", conversion.findings);
    }
}

#[test]
#[rustfmt::skip] // a table
fn a_lost_restriction_closes_its_targets() {
    let rule = |principal: &str| format!("authorization: {{defaultAction: Allow, rules: [{{action: Deny, principal: {{clientCIDRs: [10.0.0.0/8], {principal}}}}}]}}");
    for (kind, fields, field) in [
        ("SecurityPolicy", rule("headers: [{name: a, values: [b]}]"), "authorization.rules[0].principal.headers"),
        ("SecurityPolicy", rule("clientCidrs: [11.0.0.0/8]"), "authorization.rules[0].principal.clientCidrs"),
        ("SecurityPolicy", rule("jwt: {provider: other}"), "authorization.rules[0].principal.jwt.provider"),
        ("SecurityPolicy", "authorization: {rules: [{action: Allow, principal: {clientCIDRs: ['${OFFICE}']}}]}".into(), "authorization"),
        ("SecurityPolicy", "laterFeature: {}".into(), "laterFeature"),
        ("SecurityPolicy", "extAuth: {grpc: {backendRefs: [{kind: Backend, name: a, port: 80}]}}".into(), "extAuth.grpc.backendRefs[0].kind"),
        ("SecurityPolicy", JWT.replace("name: a,", "recomputeRoute: true,"), "jwt.providers[0].recomputeRoute"),
        ("BackendTrafficPolicy", "rateLimit: {local: {rules: [{clientSelectors: [{path: {value: /a}}], limit: {requests: 1, unit: Second}}]}}".into(), "rateLimit.local.rules[0].clientSelectors"),
        ("SecurityPolicy", format!("{JWT}, oidc: {{{OIDC}}}"), "jwt"),
        ("ClientTrafficPolicy", "tls: {clientValidation: {caCertificateRefs: [{name: ca}]}}".into(), "tls.clientValidation"),
        ("ClientTrafficPolicy", "headers: {earlyRequestHeaders: {set: [{name: X-Role, value: guest}]}}".into(), "headers.earlyRequestHeaders"),
        ("ClientTrafficPolicy", "headers: {earlyRequestHeaders: {remove: [X-Inner]}}".into(), "headers.earlyRequestHeaders.remove"),
        ("SecurityPolicy", format!("{}, oidc: {{{OIDC}, forwardAccessToken: true}}", JWT.replace("name: a,", "audiences: [payroll],")), "jwt"),
        ("EnvoyExtensionPolicy", "extProc: [{backendRefs: [{name: a, port: 80}], processingMode: {response: {body: Streamed}}}]".into(), "extProc[0].processingMode.response.body"),
        ("EnvoyExtensionPolicy", "extProc: [{backendRefs: [{name: a, port: 80}], processingMode: {request: {body: FullDuplexStreamed}}}]".into(), "extProc[0].processingMode.request.body"),
        ("EnvoyExtensionPolicy", "extProc: [{backendRefs: [{name: a, port: 80}], processingMode: {request: {attributes: [connection.mtls]}}}]".into(), "extProc[0].processingMode.request.attributes"),
        ("EnvoyExtensionPolicy", "lua: [{inline: x}]".into(), "lua"),
    ] {
        let conversion = convert(&[(kind, GATEWAY, &fields)]);
        assert_eq!(lost(&conversion), [field], "{:?}", conversion.findings);
        let refusal = spec(&conversion, "SecurityPolicy", "p0-refused");
        assert!(refusal["strategy"] == "Additive" && refusal["clientIPs"]["deny"][0] == "0.0.0.0/0" && refusal["targetRefs"][0]["name"] == "web", "{fields}");
    }
    let harmless = convert(&[("ClientTrafficPolicy", GATEWAY, "healthCheck: {path: /up}, tcpKeepalive: {}")]);
    assert_eq!((lost(&harmless), spec(&harmless, "SecurityPolicy", "p0-refused")), (vec!["healthCheck"], Value::Null));
}

#[test]
fn http3_follows_alpn_and_the_proxy_protocol() {
    let policy = |fields| {
        spec(
            &convert(&[("ClientTrafficPolicy", GATEWAY, fields)]),
            "ClientPolicy",
            "p0",
        )
    };
    assert_eq!(
        policy("http3: {}, tls: {alpnProtocols: [h2]}")["alpn"],
        json!(["h2", "h3"])
    );
    assert_eq!(policy("tls: {alpnProtocols: [h2]}")["alpn"], json!(["h2"]));
    let conversion = convert(&[(
        "ClientTrafficPolicy",
        GATEWAY,
        "http3: {}, proxyProtocol: {}",
    )]);
    assert_eq!(
        (
            lost(&conversion),
            &spec(&conversion, "ClientPolicy", "p0")["http3"]
        ),
        (vec!["http3"], &Value::Null)
    );
}

#[test]
fn http3_is_converted() {
    for (fields, expected) in [
        ("http3: {}", json!({})),
        (
            "http3: {advertisedPort: 443}",
            json!({"advertisedPort": 443}),
        ),
    ] {
        let conversion = convert(&[("ClientTrafficPolicy", GATEWAY, fields)]);
        assert_eq!(
            (
                lost(&conversion),
                &spec(&conversion, "ClientPolicy", "p0")["http3"]
            ),
            (vec![], &expected)
        );
    }
}

#[test]
fn the_policy_of_a_route_replaces_that_of_its_gateway_unless_it_is_merged() {
    let with_route = |fields| {
        convert(&[
            ("SecurityPolicy", GATEWAY, JWT),
            ("SecurityPolicy", ROUTE, fields),
        ])
    };
    let replacing = with_route("csrf: {}");
    assert_eq!(
        spec(&replacing, "SecurityPolicy", "p1")["disable"],
        json!(["jwt"])
    );
    assert_eq!(
        spec(&replacing, "SecurityPolicy", "p0")["disable"],
        Value::Null
    );
    let merged = with_route("csrf: {}, mergeType: StrategicMerge");
    assert_eq!(
        spec(&merged, "SecurityPolicy", "p1")["disable"],
        Value::Null
    );
    assert_eq!(
        lost(&with_route(&format!("{JWT}, mergeType: JSONMerge"))),
        ["jwt"]
    );
}

#[test]
fn a_token_replaces_a_session_only_if_it_does_so_in_envoy() {
    for (setting, has_jwt) in [
        ("forwardAccessToken: true", false),
        (
            "forwardAccessToken: true, passThroughAuthHeader: true",
            true,
        ),
    ] {
        let conversion = convert(&[(
            "SecurityPolicy",
            ROUTE,
            &format!("{JWT}, oidc: {{{OIDC}, {setting}}}"),
        )]);
        let spec = spec(&conversion, "SecurityPolicy", "p0");
        assert_eq!(spec.get("jwt").is_some(), has_jwt);
        assert_eq!(spec["oidc"]["claimHeaders"][0]["header"], "X-User");
    }
}

#[test]
fn the_input_gives_the_gateways_of_a_selector_and_the_services_of_routes() {
    let selector = "targetSelectors: [{kind: Gateway, matchExpressions: [{key: tier, operator: In, values: [edge]}]}]";
    let conversion = convert(&[
        (
            "ClientTrafficPolicy",
            selector,
            "timeout: {http: {streamIdleTimeout: 1h}}",
        ),
        (
            "BackendTrafficPolicy",
            selector,
            "timeout: {http: {requestTimeout: 0s}, tcp: {connectTimeout: 1s}}",
        ),
        (
            "BackendTrafficPolicy",
            ROUTE,
            "timeout: {tcp: {connectTimeout: 2s}}",
        ),
        (
            "SecurityPolicy",
            ROUTE,
            "extAuth: {grpc: {backendRef: {name: auth, namespace: login, port: 80}}}",
        ),
    ]);
    let targets = |kind, name| {
        let spec = spec(&conversion, kind, name);
        Vec::from_iter(
            crate::targets::items(&spec["targetRefs"]).map(|target| target["name"].clone()),
        )
    };
    assert_eq!(targets("ClientPolicy", "p0"), ["web"]);
    assert_eq!(
        [
            targets("BackendPolicy", "p1"),
            targets("BackendPolicy", "p2")
        ],
        [["far"], ["app"]]
    );
    assert_eq!(
        spec(&conversion, "TrafficPolicy", "p1")["timeouts"],
        json!({"request": "0s", "idle": "1h"})
    );
    assert_eq!(
        conversion.grants[0].document.key().to_string(),
        "ReferenceGrant login/auth-for-default"
    );
}

#[test]
fn a_backend_with_a_hostname_becomes_an_xbackend_with_its_tls_settings() {
    let policy = "extAuth: {http: {backendRefs: [{group: gateway.envoyproxy.io, kind: Backend, name: outside, port: 443}]}}";
    let conversion = convert(&[
        ("SecurityPolicy", ROUTE, policy),
        ("SecurityPolicy", GATEWAY, policy),
    ]);
    assert_eq!((lost(&conversion), conversion.objects.len()), (vec![], 3));
    assert_eq!(
        spec(&conversion, "SecurityPolicy", "p0")["extAuth"]["backendRef"]["kind"],
        "XBackend"
    );
    assert_eq!(
        spec(&conversion, "XBackend", "outside")["tls"]["validation"]["hostname"],
        "auth.test"
    );
}

#[test]
#[rustfmt::skip] // a table
fn the_tls_of_a_backend_is_converted_if_it_has_only_a_ca_and_a_name() {
    for (tls, hostname) in [
        ("wellKnownCACertificates: System, insecureSkipVerify: false", Some("own.test")),
        ("caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}], sni: inner.test", Some("inner.test")),
        ("insecureSkipVerify: true", None),
        ("sni: inner.test", None),
        ("wellKnownCACertificates: System, clientCertificateRef: {name: client}", None),
    ] {
        let start = "apiVersion: gateway.envoyproxy.io/v1alpha1";
        let text = format!("{OTHERS}---
{{{start}, kind: Backend, metadata: {{name: own}}, spec: {{endpoints: [{{fqdn: {{hostname: own.test, port: 8443}}}}], tls: {{{tls}}}}}}}
---
{{{start}, kind: SecurityPolicy, metadata: {{name: login}}, spec: {{{ROUTE}, extAuth: {{http: {{backendRefs: [{{kind: Backend, name: own}}]}}}}}}}}");
        let documents: Vec<_> = parse(&text).into_iter().map(Result::unwrap).collect();
        let conversion = super::convert(&documents);
        assert!(conversion.objects.iter().all(|object| object.decode().is_ok()), "{tls}");
        let backend = spec(&conversion, "XBackend", "own");
        assert_eq!(backend["tls"]["validation"]["hostname"].as_str(), hostname, "{tls}");
        assert_eq!(lost(&conversion).is_empty(), hostname.is_some(), "{tls}");
    }
}

#[test]
#[rustfmt::skip] // a table
fn policies_whose_merged_result_would_admit_more_are_refused() {
    let (rule, inner) = (ROUTE.replace("name: app", "name: app, sectionName: first"), GATEWAY.replace("web", "inner"));
    let (merged, by_method) = (format!("{JWT}, mergeType: StrategicMerge"), "authorization: {rules: [{action: Allow, operation: {methods: [GET]}}]}");
    for (policies, expected) in [
        (&[("targetSelectors: [{kind: HTTPRoute}]", "csrf: {}"), (ROUTE, JWT)][..], &["targetRefs"; 2][..]),
        (&[(GATEWAY, JWT), (ROUTE, "csrf: {}"), (&rule, "cors: {maxAge: 1s}, mergeType: StrategicMerge")], &["mergeType"]),
        (&[(&inner, by_method)], &["authorization"]),
        // The route has another Gateway.
        (&[(&inner, JWT), (ROUTE, &merged)], &[]),
    ] {
        let policies = Vec::from_iter(policies.iter().map(|(target, fields)| ("SecurityPolicy", *target, *fields)));
        assert_eq!(lost(&convert(&policies)), expected, "{policies:?}");
    }
}

#[test]
fn only_the_rate_limits_of_a_merged_policy_add_up() {
    let fields = "mergeType: StrategicMerge, requestBuffer: {limit: 1Mi}, rateLimit: {local: {rules: [{limit: {requests: 1, unit: Second}}]}}";
    let conversion = convert(&[("BackendTrafficPolicy", ROUTE, fields)]);
    let [limits, others] = ["p0", "p0-2"].map(|name| spec(&conversion, "TrafficPolicy", name));
    assert!(
        limits["strategy"] == "Additive" && limits["requestBody"].is_null(),
        "{limits}"
    );
    assert!(
        others["strategy"].is_null() && others["requestBody"].is_object(),
        "{others}"
    );
}

#[test]
fn the_allowlist_of_a_tcp_route_moves_to_its_listener() {
    let target = "targetRefs: [{group: gateway.networking.k8s.io, kind: TCPRoute, name: db}]";
    let rules = "authorization: {rules: [{action: Allow, principal: {clientCIDRs: [10.0.0.0/8]}}]}";
    let conversion = convert(&[("SecurityPolicy", target, rules)]);
    let own = spec(&conversion, "SecurityPolicy", "p0");
    assert_eq!(own["targetRefs"][0]["sectionName"], "db");
    assert_eq!(own["clientIPs"]["allow"], json!(["10.0.0.0/8"]));
    assert!(lost(&conversion).is_empty(), "{:?}", conversion.findings);
}

#[test]
#[rustfmt::skip] // a table
fn a_conversion_that_admits_more_is_not_equal() {
    let rule = |fields: &str| format!("{JWT}, authorization: {{rules: [{{action: Allow, {fields}}}]}}");
    let claim = |fields: &str| rule(&format!("principal: {{jwt: {{provider: a, claims: [{{{fields}, values: [admin]}}]}}}}"));
    let second = "{name: b, issuer: 'https://b.test', remoteJWKS: {uri: 'https://b.test/keys'}, extractFrom: {cookies: [token]}}, {name: a,";
    for (fields, top, wider) in [
        (claim("name: roles, valueType: StringArray"), "authorization", "claims[0].valueType"),
        (claim("name: user.roles"), "authorization", "claims[0].name"),
        (rule("principal: {jwt: {provider: a, scopes: [read]}}"), "authorization", "scopes"),
        (rule("operation: {methods: [GET]}, principal: {clientCIDRs: [10.0.0.0/8]}"), "authorization", "methods"),
        (JWT.replace("{name: a,", second), "jwt", "providers"),
    ] {
        let findings = convert(&[("SecurityPolicy", ROUTE, &fields)]).findings;
        let has = |verdict, end: &str| findings.iter().any(|finding| finding.verdict == verdict && finding.field.ends_with(end));
        assert!(has(Verdict::Changed, wider) && !has(Verdict::Equal, top), "{fields}: {findings:?}");
    }
}
