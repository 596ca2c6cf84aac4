//! References to many objects, and to those of other tenants.

use std::fmt::Write as _;
use std::fs;

use perf_e2e::{Neighbour, Up, wait_for};

/// A Gateway with 64 HTTPS listeners, each of which refers to 64 Secrets that do not exist.
fn many_references() -> String {
    let mut text = String::from(
        "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {namespace: evil, name: many}\n\
         spec:\n  gatewayClassName: shardway\n  listeners:\n  - {name: http, port: 20100, protocol: HTTP}\n",
    );
    for listener in 1..64 {
        let refs = (0..64).map(|secret| format!("{{name: s{listener}-{secret}}}"));
        let refs = refs.collect::<Vec<_>>().join(", ");
        writeln!(
            text,
            "  - {{name: l{listener}, port: 20101, protocol: HTTPS, hostname: h{listener}.test, tls: {{certificateRefs: [{refs}]}}}}"
        )
        .unwrap();
    }
    text
}

#[test]
fn a_gateway_can_refer_to_a_limited_number_of_secrets() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    fs::write(up.folder.join("evil.yaml"), many_references()).unwrap();
    wait_for("a condition that names the limit", || {
        let get = ["get", "gateway", "many", "-n", "evil", "-o", "yaml"];
        let status = up.shardway(&get).ok()?;
        status
            .contains("can refer to at most 512 Secrets")
            .then_some(())
    });
    // Its other listener is served.
    let (address, port, _) = up.binding("evil", "many", 20_100);
    let code = up.shell(&format!(
        "curl -s -m 30 -o /dev/null -w '%{{http_code}}' http://{address}:{port}/"
    ));
    assert_eq!(code, "404");
    neighbour.expect_no_errors();
}

#[test]
fn a_route_learns_nothing_about_listeners_of_other_tenants() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let route = |name: &str, section: &str| {
        format!(
            "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: evil, name: {name}}}\n\
             spec: {{hostnames: [evil.test], parentRefs: [{{namespace: team-a, name: web{section}}}]}}\n"
        )
    };
    let routes = [
        route("all", ""),
        route("wrong", ", sectionName: zzz"),
        route("right", ", sectionName: https"),
    ];
    fs::write(up.folder.join("evil.yaml"), routes.join("---\n")).unwrap();
    let mut messages = Vec::new();
    for name in ["all", "wrong", "right"] {
        let status = wait_for("the status of the route", || {
            let get = ["get", "httproute", name, "-n", "evil", "-o", "yaml"];
            let status = up.shardway(&get).ok()?;
            status.contains("NotAllowedByListeners").then_some(status)
        });
        for secret in ["*.team-a.test", ":443", "team-a-tls"] {
            assert!(!status.contains(secret), "{secret} in {status}");
        }
        let message = status.lines().find(|line| line.contains("no listener"));
        messages.push(message.unwrap().trim().to_owned());
    }
    messages.dedup();
    assert_eq!(messages.len(), 1, "{messages:?}");
    neighbour.expect_no_errors();
}
