//! What `check` and `migrate` say about the objects and annotations of other gateways.

use std::process::Command;

const ROUTE: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge}, spec: {gatewayClassName: shardway, listeners: [{name: http, protocol: HTTP, port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, labels: {tier: staff}},
 spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: app, port: 80}]}]}}
";
const INGRESS: &str = "
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: admin, labels: {tier: staff}},
 spec: {rules: [{host: a.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]}}]}}
";
const BACKEND: &str = "---
{apiVersion: v1, kind: Service, metadata: {name: app, labels: {app: shop}}, spec: {selector: {app: shop}, ports: [{port: 80, targetPort: web}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: app}, spec: {selector: {matchLabels: {app: shop}},
 template: {metadata: {labels: {app: shop, zone: front}}, spec: {containers: [{name: a, ports: [{name: web, containerPort: 8080}]}]}}}}
";

/// Standard output and standard error.
fn run(command: &str, text: &str) -> (String, String) {
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    std::fs::write(&file, [text, BACKEND].concat()).unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_shardway"));
    let output = program.arg(command).arg(file.path()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (text(output.stdout), text(output.stderr))
}

/// `kind` is `GROUP/KIND`.
fn object(kind: &str, spec: &str) -> String {
    let (group, kind) = kind.split_once('/').unwrap();
    let version = if group == "shardway.dev" {
        "v1alpha1"
    } else {
        "v1"
    };
    format!(
        "---\n{{apiVersion: {group}/{version}, kind: {kind}, metadata: {{name: guard}}, spec: {{{spec}}}}}\n"
    )
}

/// An empty `expected` means no warning.
fn assert_warning(input: &str, expected: &str) {
    let (warnings, _) = run("check", input);
    assert!(
        warnings.contains(expected)
            && warnings.is_empty() == expected.is_empty()
            && !warnings.contains("error:"),
        "{expected:?}: {input}{warnings}"
    );
}

#[test]
#[rustfmt::skip] // a table
fn each_foreign_object_that_refers_to_a_served_one_is_a_warning() {
    const GATEWAY: &str = "Gateway default/edge: ";
    const DIRECT: &str = "HTTPRoute default/admin: Shield guard of example.com does not protect it";
    const POD: &str = "applies to its backend Service default/app";
    const WHOLE: &str = "for a whole gateway or namespace";
    let istio = "security.istio.io/AuthorizationPolicy";
    for (kind, spec, expected) in [
        ("example.com/Shield", "targetRefs: [{kind: HTTPRoute, name: admin}]", DIRECT),
        ("example.com/Shield", "protect: {all: [{kind: HTTPRoute, name: admin}]}", DIRECT),
        ("example.com/Shield", "routeRef: {name: admin}", DIRECT),
        ("example.com/Shield", "routeSelector: {matchLabels: {tier: staff}}", DIRECT),
        ("example.com/Shield", "gateways: [default/edge]", GATEWAY),
        ("example.com/Shield", "targetRef: {kind: GatewayClass, name: shardway}", GATEWAY),
        (istio, "selector: {matchLabels: {gateway.networking.k8s.io/gateway-name: edge}}", GATEWAY),
        ("networking.istio.io/EnvoyFilter", "workloadSelector: {labels: {istio.io/gateway-name: edge}}", GATEWAY),
        ("gateway.envoyproxy.io/BackendTrafficPolicy", "targetRef: {kind: Gateway, name: edge}, retry: {}", "has no effect on it"),
        ("networking.gke.io/GCPBackendPolicy", "targetRef: {kind: Service, name: app}", POD),
        (istio, "selector: {matchLabels: {zone: front}}", POD),
        ("networking.istio.io/DestinationRule", "host: app.default.svc.cluster.local", POD),
        (istio, "action: ALLOW", WHOLE),
        (istio, "selector: {matchLabels: {istio: ingressgateway}}", WHOLE),
        ("traefik.io/Middleware", "ipAllowList: {sourceRange: [10.0.0.0/8]}", WHOLE),
    ] {
        let foreign = object(kind, spec);
        assert_warning(&format!("{ROUTE}{foreign}"), expected);
        let reviewed = foreign.replace("name: guard", "name: guard, annotations: {shardway.dev/reviewed: 'true'}");
        assert_warning(&format!("{ROUTE}{reviewed}"), "");
    }
}

#[test]
#[rustfmt::skip] // a table
fn ordinary_objects_and_policies_for_other_targets_are_quiet() {
    let objects = [
        ("monitoring.coreos.com/ServiceMonitor", "selector: {matchLabels: {app: shop}}"),
        ("operator.victoriametrics.com/VMPodScrape", "selector: {matchLabels: {gateway.networking.k8s.io/gateway-name: edge}}"),
        ("policy/PodDisruptionBudget", "selector: {matchLabels: {app: shop}}"),
        ("argoproj.io/Rollout", "selector: {matchLabels: {app: shop}}, template: {}"),
        ("autoscaling.k8s.io/VerticalPodAutoscaler", "targetRef: {kind: Deployment, name: app}"),
        ("kustomize.toolkit.fluxcd.io/Kustomization", "sourceRef: {kind: GitRepository, name: a}, healthChecks: [{kind: Gateway, name: edge}]"),
        ("helm.toolkit.fluxcd.io/HelmRelease", "chart: {}, values: {route: {parentRefs: [{kind: Gateway, name: edge}]}}"),
        ("cert-manager.io/Issuer", "acme: {solvers: [{http01: {gatewayHTTPRoute: {parentRefs: [{kind: Gateway, name: edge}]}}}]}"),
        ("kyverno.io/ClusterPolicy", "rules: [{match: {resources: {kinds: [HTTPRoute]}}}]"),
        ("example.com/Caller", "backendRef: {kind: Service, name: app}"),
        ("example.com/Shield", "targetRef: {kind: HTTPRoute, name: admin, namespace: other}"),
        ("security.istio.io/AuthorizationPolicy", "selector: {matchLabels: {gateway.networking.k8s.io/gateway-name: other}}"),
        ("security.istio.io/PeerAuthentication", "selector: {matchLabels: {app: database}}"),
        ("traefik.io/Middleware", "ipAllowList: {sourceRange: [10.0.0.0/8]}"),
        ("traefik.io/IngressRoute", "routes: [{middlewares: [{name: guard}]}]"),
    ];
    assert_warning(&(ROUTE.to_owned() + &objects.map(|(kind, spec)| object(kind, spec)).concat()), "");
}

#[test]
fn a_policy_of_an_unknown_kind_is_replaced_only_by_its_protections() {
    let target = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}]";
    let foreign = object(
        "agentgateway.dev/AgentgatewayPolicy",
        &format!("{target}, traffic: {{extAuth: {{}}}}"),
    );
    for (fields, expected) in [
        ("csrf: {}", "does not protect it"),
        ("oidc: {issuer: 'https://login.test', clientID: shop}", ""),
    ] {
        let own = object(
            "shardway.dev/SecurityPolicy",
            &format!("{target}, {fields}"),
        );
        assert_warning(&format!("{ROUTE}{foreign}{own}"), expected);
    }
}

#[test]
#[rustfmt::skip] // a table
fn a_network_policy_must_admit_shards() {
    const CLOSED: &str = "does not admit shards to its backend Service default/app";
    let from = |namespace: &str| format!("{{from: [{{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {namespace}}}}}}}]}}");
    let standard = |pods: &str, rules: &str| object("networking.k8s.io/NetworkPolicy", &format!("podSelector: {{matchLabels: {{{pods}}}}}, ingress: [{rules}]"));
    let cilium = |entity: &str| object("cilium.io/CiliumNetworkPolicy", &format!("endpointSelector: {{}}, ingress: [{{fromEntities: [{entity}]}}]"));
    let old = standard("app: shop", &from("ingress-nginx"));
    for (policies, expected) in [
        (old.clone(), CLOSED),
        (standard("", ""), CLOSED),
        (standard("zone: front", "{from: [{podSelector: {}}]}"), CLOSED),
        (standard("", "{ports: [{port: 9090}]}"), CLOSED),
        (cilium("ingress"), CLOSED),
        (standard("app.kubernetes.io/name: ingress-nginx", "{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}"), "restricts the clients of another gateway"),
        (old.clone() + &standard("", &from("shardway-system")), ""),
        (standard("", "{ports: [{port: 8080}]}"), ""),
        (standard("app: database", ""), ""),
        (object("networking.k8s.io/NetworkPolicy", "podSelector: {}, policyTypes: [Egress]"), ""),
        (cilium("cluster"), ""),
    ] {
        assert_warning(&format!("{INGRESS}{policies}"), expected);
    }
    let (_, report) = run("migrate", &format!("{INGRESS}{old}"));
    assert!(report.contains(CLOSED), "{report}");
}

#[test]
#[rustfmt::skip] // a table
fn a_network_policy_must_admit_shards_to_authorizers_too() {
    let closed = object("networking.k8s.io/NetworkPolicy", "podSelector: {matchLabels: {app: login}}");
    let login = "---\n{apiVersion: v1, kind: Service, metadata: {name: login}, spec: {selector: {app: login}, ports: [{port: 80}]}}\n";
    let annotated = |annotation: &str| INGRESS.replace("labels: {tier: staff}", &format!("annotations: {{nginx.ingress.kubernetes.io/{annotation}}}"));
    let filter = "{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: login, port: 80}}}";
    for user in [
        annotated("auth-url: 'http://login.default.svc.cluster.local:80/check'"),
        annotated("default-backend: login"),
        ROUTE.replace("rules: [{", &format!("rules: [{{filters: [{filter}], ")),
    ] {
        assert_warning(&format!("{user}{login}{closed}"), "does not admit shards to its backend Service default/login");
    }
}

#[test]
fn an_annotation_of_another_gateway_is_a_warning_until_it_is_accepted() {
    for (input, name) in [
        (INGRESS, "nginx.org/basic-auth-secret"),
        (ROUTE, "konghq.com/plugins"),
        (ROUTE, "nginx.ingress.kubernetes.io/auth-url"),
    ] {
        let with = |more: &str| {
            input.replace(
                "labels:",
                &format!("annotations: {{{name}: a, {more}}}, labels:"),
            )
        };
        assert_warning(&with(""), &format!("[{name}]: is for another gateway"));
        assert_warning(
            &with(&format!("shardway.dev/ignore-annotations: {name}")),
            "",
        );
    }
}

#[test]
#[rustfmt::skip] // a table
fn a_deny_rule_that_a_request_without_an_identity_passes_is_a_warning() {
    let policy = |name: &str, kind: &str, target: &str, fields: &str| {
        let spec = format!("targetRefs: [{{group: gateway.networking.k8s.io, kind: {kind}, name: {target}}}], {fields}");
        object("shardway.dev/SecurityPolicy", &spec).replace("guard", name)
    };
    let on_route = |fields: &str| policy("a", "HTTPRoute", "admin", fields);
    let users = "---\n{apiVersion: v1, kind: Secret, metadata: {name: users}, stringData: {auth: 'ann:{PLAIN}a'}}\n";
    let any = "satisfy: Any, clientIPs: {allow: [10.0.0.0/8]}, basicAuth: {secretRef: {name: users}}";
    let denial = "authorization: {default: Allow, rules: [{action: Deny, users: [ann]}]}";
    let hidden = "rules[0]: does not deny a client of HTTPRoute default/admin that passes by clientIPs.allow";
    for (policies, expected) in [
        (on_route(&format!("{any}, {denial}")), hidden),
        (on_route(denial) + &policy("b", "Gateway", "edge", any), hidden),
        (on_route(&format!("jwt: {{optional: true, providers: [{{issuer: 'https://login.test', audiences: [a]}}]}}, {denial}")), "without the optional token"),
        (on_route(&format!("{}, {denial}", any.replace("Any", "All"))), ""),
        (on_route(&format!("{any}, authorization: {{default: Deny, rules: [{{action: Deny, users: [ann]}}, {{action: Allow, users: [bob]}}]}}")), ""),
    ] {
        assert_warning(&format!("{ROUTE}{users}{policies}"), expected);
    }
}
