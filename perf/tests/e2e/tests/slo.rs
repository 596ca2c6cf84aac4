//! From requests to series, error budgets and the condition, without Prometheus.

use std::fs;

use perf_e2e::{Up, wait_for};

const TENANT: &str = "
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: b}
spec:
  namespaces: {matchLabels: {kubernetes.io/metadata.name: team-b}}
  objectives: {availabilityPercent: 99.5, latencyMilliseconds: 60000}
";

/// The sum of the series on all shards that contain all these texts; `None` without such series.
pub(crate) fn sum(up: &Up, texts: &[&str]) -> Option<u64> {
    let page = up.shell(&format!(
        "for file in {}/shard-*/admin.addr; do curl -s $(cat $file)/metrics; done",
        up.data.display()
    ));
    let series = page
        .lines()
        .filter(|line| texts.iter().all(|text| line.contains(text)));
    series
        .filter_map(|line| line.rsplit(' ').next()?.parse().ok())
        .reduce(|a, b| a + b)
}

pub(crate) fn wait_for_output(up: &Up, command: &str, expected: &str) {
    wait_for(&format!("{expected} from shardway {command}"), || {
        let output = up.shardway(&Vec::from_iter(command.split(' '))).ok()?;
        Vec::from_iter(output.split_whitespace())
            .join(" ")
            .contains(expected)
            .then_some(())
    });
}

#[test]
fn failures_exhaust_the_budget_of_their_gateway_also_after_a_restart() {
    let mut up = Up::start("quickstart");
    fs::write(up.folder.join("tenant.yaml"), TENANT).unwrap();
    let failed = ["requests_bad_total", "HTTPRoute/team-b/api", "availability"];
    wait_for("the new tenant on all shards", || {
        sum(&up, &["proxy_requests_total", "namespace/team-b"])
            .is_none()
            .then_some(())
    });
    assert_eq!(sum(&up, &failed), Some(0));

    let (address, port, _) = up.binding("team-b", "api", 8080);
    up.shell(&format!("curl -s -H 'Host: api.team-b.test' 'http://{address}:{port}/{{delay/600,status/404}}' 'http://{address}:{port}/status/503?[1-11]'"));
    // A new version of the route keeps the requests that no scrape has seen.
    up.edit("team-b.yaml", |text| text.replace("10s", "20s"));
    up.shardway(&["wait", "httproute", "api", "-n", "team-b"])
        .unwrap();
    wait_for_output(
        &up,
        "slo b",
        "team-b/api 13 15.385% 99.5% used-up 100.000% 99% in 60000ms",
    );
    assert_eq!(sum(&up, &failed), Some(11));
    assert_eq!(sum(&up, &["faults_total", "backend"]), Some(11));
    assert_eq!(sum(&up, &["requests_total", "_other"]), Some(0));

    up.stop();
    up.run();
    wait_for_output(&up, "slo", "tenant/b 13");
    wait_for_output(&up, "get tenant b -o json", "\"exhaustedGateways\": 1");
    wait_for_output(
        &up,
        "get gateway api -n team-b -o json",
        "11 of 13 requests in 30 days had failed",
    );
    wait_for_output(
        &up,
        "get gateway web -n team-a -o json",
        "no error budget of the last 30 days is exhausted",
    );

    for (file, label) in [("team-b.yaml", "team-b/api"), ("tenant.yaml", "tenant/b")] {
        fs::remove_file(up.folder.join(file)).unwrap();
        wait_for("the end of the series", || {
            sum(&up, &[label]).is_none().then_some(())
        });
    }
}

#[test]
fn a_client_cannot_enlarge_a_line_of_the_access_log() {
    let up = Up::start_with("quickstart", vec![("SHARDWAY_ACCESS_LOG", "true".into())]);
    let (address, port, _) = up.binding("team-b", "api", 8080);
    up.shell(&format!(
        "curl -s -X {} --request-target /{} {address}:{port}",
        "M".repeat(9000),
        "é".repeat(9000)
    ));
    let line = wait_for("the line", || {
        up.shell(&format!("cat {}/shard-*.log", up.data.display()))
            .lines()
            .find(|line| line.contains("MMM"))
            .map(str::len)
    });
    assert!(line < 2000, "{line}");
}
