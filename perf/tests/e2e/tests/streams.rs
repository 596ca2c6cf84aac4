//! Connections of TCPRoutes and TLSRoutes, from manifests to bytes.

use std::fs;

use perf_e2e::{Up, wait_for};

/// A TCP listener, and two TLS listeners on the port of an HTTPS listener. The backends speak HTTP.
const MANIFESTS: &str = r#"
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: streams}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: tcp, port: 5432, protocol: TCP}
  - {name: https, port: 8443, protocol: HTTPS, hostname: web.team-a.test, tls: {certificateRefs: [{name: team-a-tls}]}}
  - {name: tls, port: 8443, protocol: TLS, hostname: "*.team-a.test", tls: {mode: Terminate, certificateRefs: [{name: team-a-tls}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {namespace: team-a, name: tcp}
spec:
  parentRefs: [{name: streams}]
  rules: [{backendRefs: [{name: shop-v1, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {namespace: team-a, name: tls}
spec:
  parentRefs: [{name: streams}]
  hostnames: [db.team-a.test]
  rules: [{backendRefs: [{name: shop-v1, port: 80}]}]
"#;

#[test]
fn routes_forward_connections_as_long_as_they_exist() {
    let up = Up::start("quickstart");
    let file = up.folder.join("streams.yaml");
    fs::write(&file, MANIFESTS).unwrap();
    for kind in ["tcproute", "tlsroute"] {
        let name = &kind[..3];
        wait_for(kind, || {
            up.shardway(&["wait", kind, name, "-n", "team-a"]).ok()
        });
    }
    let (address, tcp, _) = up.binding("team-a", "streams", 5432);
    let (_, tls, _) = up.binding("team-a", "streams", 8443);
    let status = |options: &str| {
        up.shell(&format!(
            "curl -s -m 30 -o /dev/null -w '%{{http_code}}' {options} || true"
        ))
    };
    let over_tcp = format!("http://{address}:{tcp}/");
    let over_tls =
        |host: &str| format!("-k --resolve {host}:{tls}:{address} https://{host}:{tls}/");
    assert_eq!(status(&over_tcp), "200");
    assert_eq!(status(&over_tls("db.team-a.test")), "200");
    // The HTTPS listener has no route, and no route has the other server name.
    assert_eq!(status(&over_tls("web.team-a.test")), "404");
    assert_eq!(status(&over_tls("other.team-a.test")), "000");
    let table = up.shardway(&["get", "tcproute,tlsroute", "-n", "team-a"]);
    let table = table.unwrap();
    assert!(table.contains("tcp") && table.contains("tls"), "{table}");
    let explained = up.shardway(&["explain", "GET", &over_tcp]).unwrap();
    assert!(explained.contains("TCPRoute team-a/tcp"), "{explained}");

    let (gateway, _) = MANIFESTS.split_once("---").unwrap();
    fs::write(&file, gateway).unwrap();
    wait_for("the end of the routes", || {
        (status(&over_tcp) == "000").then_some(())
    });
}
