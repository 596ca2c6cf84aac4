//! The commands with SecurityPolicies, TrafficPolicies and BackendPolicies, from manifests.

mod explain;
mod objects;
mod operator;

/// The values in the Secrets of [`BASE`]. No command may print one.
const SECRETS: [&str; 4] = [
    "W6ph5Mm5Pz8GgiULbPgzG37mj9g=",
    "key-of-robot",
    "id-at-issuer",
    "secret-at-issuer",
];

/// The route `shop` has the rules `admin`, `own` and an unnamed one. Both of its listeners take all hosts.
const BASE: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: ours}, spec: {controllerName: shardway.dev/gateway-controller}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {team: shop}}}
---
{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {namespaces: {matchLabels: {team: shop}}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web}
spec:
  gatewayClassName: ours
  allowedListeners: {namespaces: {from: Same}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: inner, port: 8080, protocol: HTTP}
  - {name: tcp, port: 5432, protocol: TCP}
  - {name: udp, port: 53, protocol: UDP}
  - {name: tls, port: 443, protocol: TLS, tls: {mode: Passthrough}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: web}]
  hostnames: [shop.test]
  rules:
  - {name: admin, matches: [{path: {value: /admin}}], backendRefs: [{name: app, port: 80}]}
  - name: own
    matches: [{path: {value: /own}}]
    backendRefs: [{name: app, port: 80}]
    timeouts: {request: 9s}
    retry: {attempts: 4}
  - backendRefs: [{name: app, port: 80}]
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: db}, spec: {parentRefs: [{name: web, sectionName: tcp}], rules: [{backendRefs: [{name: app, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: UDPRoute, metadata: {name: dns}, spec: {parentRefs: [{name: web, sectionName: udp}], rules: [{backendRefs: [{name: app, port: 53}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TLSRoute, metadata: {name: mail}, spec: {parentRefs: [{name: web, sectionName: tls}], hostnames: [shop.test], rules: [{backendRefs: [{name: app, port: 80}]}]}}
---
apiVersion: v1
kind: Service
metadata: {name: app, annotations: {shardway.dev/endpoints: '127.0.0.1:9001'}}
spec: {ports: [{name: http, port: 80}, {name: dns, port: 53, protocol: UDP}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: users}, stringData: {auth: 'ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g='}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {robot: key-of-robot}}
---
{apiVersion: v1, kind: Secret, metadata: {name: client}, stringData: {client-id: id-at-issuer, client-secret: secret-at-issuer}}
";

/// A manifest from `KIND NAME`, targets in the form `KIND/NAME[/SECTION]`, and the other fields of the spec.
fn policy(head: &str, targets: &str, fields: &str) -> String {
    let (kind, name) = head.split_once(' ').unwrap();
    let is_of_platform = targets.starts_with("GatewayClass/") || targets.starts_with("Tenant/");
    let namespace = if is_of_platform {
        "shardway-system"
    } else {
        "default"
    };
    let targets = targets.split(' ').map(|target| {
        let parts = Vec::from_iter(target.split('/'));
        let group = match parts[0] {
            "Service" => "''",
            "Tenant" => "shardway.dev",
            _ => "gateway.networking.k8s.io",
        };
        let section = parts.get(2).map(|name| format!(", sectionName: {name}"));
        format!(
            "{{group: {group}, kind: {}, name: {}{}}}",
            parts[0],
            parts[1],
            section.unwrap_or_default()
        )
    });
    format!(
        "---\n{{apiVersion: shardway.dev/v1alpha1, kind: {kind}, metadata: {{name: {name}, namespace: {namespace}}}, spec: {{targetRefs: [{}], {fields}}}}}\n",
        Vec::from_iter(targets).join(", ")
    )
}
