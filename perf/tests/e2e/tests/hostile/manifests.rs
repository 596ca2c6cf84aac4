//! Manifests whose parts multiply.

use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use perf_e2e::{Neighbour, Up, allocated_mib, wait_at_most, wait_for};

/// Number of listeners and routes of the attack, 68 KB in total: 655,360 combinations.
const WIDE: (u16, u16) = (64, 5);

/// One Gateway with these numbers of listeners and HTTPRoutes. Each route has 16 hostnames, 16 rules and 128 matches, and is attached to all
/// listeners.
fn manifests((listeners, routes): (u16, u16)) -> String {
    let mut text = String::from(
        "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {namespace: evil, name: wide}\n\
         spec:\n  gatewayClassName: shardway\n  listeners:\n",
    );
    for port in (20_001..).take(listeners.into()) {
        writeln!(text, "  - {{name: l{port}, port: {port}, protocol: HTTP}}").unwrap();
    }
    let label = "a".repeat(60);
    for route in 0..routes {
        write!(
            text,
            "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: evil, name: r{route}}}\n\
             spec:\n  parentRefs: [{{name: wide}}]\n  hostnames:\n"
        )
        .unwrap();
        for host in 0..16 {
            writeln!(text, "  - h{route}-{host}.{label}.{label}.{label}.test").unwrap();
        }
        text.push_str("  rules:\n");
        for rule in 0..16 {
            text.push_str("  - matches:\n");
            for path in 0..8 {
                writeln!(
                    text,
                    "    - path: {{type: PathPrefix, value: /{rule}/{path}}}"
                )
                .unwrap();
            }
            text.push_str(
                "    filters: [{type: RequestRedirect, requestRedirect: {hostname: evil.test}}]\n",
            );
        }
    }
    text
}

#[test]
fn routes_with_many_hosts_listeners_and_matches_cost_little() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let shards = up.children("shard-proxy");
    let memory = || -> Vec<f64> { shards.iter().map(|pid| allocated_mib(*pid)).collect() };
    let without = memory();
    // The first Gateway with routes needs some memory that others then share.
    let file = up.folder.join("evil.yaml");
    fs::write(&file, manifests((1, 1))).unwrap();
    up.wait_for_line("Gateway evil/wide");
    up.binding("evil", "wide", 20_001);
    let before = memory();
    fs::write(&file, manifests(WIDE)).unwrap();
    let (address, port, _) = up.binding("evil", "wide", 20_064);
    let label = "a".repeat(60);
    let request = format!(
        "curl -s -m 5 -o /dev/null -w '%{{http_code}}' -H 'Host: h4-15.{label}.{label}.{label}.test' http://{address}:{port}/15/7 || true"
    );
    wait_for("the last listener to serve the last match", || {
        (up.shell(&request) == "302").then_some(())
    });
    for (after, without) in memory().iter().zip(&without) {
        let grown = after - without;
        // 2 MiB for the table, the rest for buffers and the copy on disk.
        assert!(grown < 12.0, "a shard grew by {grown:.1} MiB");
    }
    fs::write(&file, manifests((1, 1))).unwrap();
    for (pid, before) in shards.iter().zip(&before) {
        // Threads release free memory every 20 s.
        wait_at_most(
            Duration::from_secs(60),
            "the shard to release the memory",
            || (allocated_mib(*pid) < before + 3.0).then_some(()),
        );
    }
    neighbour.expect_no_errors();
}
