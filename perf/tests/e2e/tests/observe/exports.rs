//! What a real collector receives.

use std::collections::BTreeSet;
use std::fs;

use perf_e2e::wait_for;

use super::observed::Observed;

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const PARENT: &str = "b7ad6b7169203331";

/// Waits for an export that contains all these texts.
fn wait_for_export(up: &Observed, signal: &str, texts: &[&str]) {
    wait_for(&format!("{texts:?} in {signal}"), || {
        let file = fs::read_to_string(up.data.join(format!("observe/{signal}.json"))).ok()?;
        file.lines()
            .any(|line| texts.iter().all(|text| line.contains(text)))
            .then_some(())
    });
}

#[test]
#[ignore = "needs Prometheus and a collector: cargo xtask observe --test"]
fn the_collector_gets_metrics_traces_and_logs() {
    let up = Observed::start();
    up.change();
    let echo = up.request(
        "/status/502",
        &format!("-H 'traceparent: 00-{TRACE}-{PARENT}-01'"),
    );
    let span = &echo.split_once(TRACE).unwrap().1[1..17];
    wait_for_export(
        &up,
        "traces",
        &[
            &format!(r#""spanId":"{span}","parentSpanId":"{PARENT}""#),
            "GET team-b/api",
            "error.type",
            "service.instance.id",
        ],
    );
    wait_for_export(&up, "traces", &[r#""name":"change""#, "operator-0"]);
    wait_for_export(
        &up,
        "logs",
        &[
            TRACE,
            "team-b/api rules[1]",
            "upstream",
            "backend_us",
            "fault",
        ],
    );
    for (histogram, expected) in [
        ("http_server_request", TRACE),
        ("shardway_propagation", "trace_id"),
    ] {
        wait_for("an exemplar", || {
            up.prometheus(
                "query_exemplars",
                &format!("{histogram}_duration_seconds_bucket"),
            )
            .to_string()
            .contains(expected)
            .then_some(())
        });
    }

    let scraped = up.prometheus(
        "query",
        r#"count by (__name__, instance) ({__name__=~"(shardway|process|http)_.*"})"#,
    );
    let scraped = scraped["result"].as_array().unwrap().iter().map(|series| {
        ["__name__", "instance"].map(|label| series["metric"][label].as_str().unwrap())
    });
    let scraped = BTreeSet::from_iter(scraped);
    assert!(!scraped.is_empty());
    for [name, instance] in &scraped {
        let grep = format!(
            r#"curl -s {} | grep '^{name}{{.*instance="{instance}"' || true"#,
            up.printed("collector, metrics")
        );
        wait_for(&grep, || (!up.shell(&grep).is_empty()).then_some(()));
    }
    eprintln!(
        "  {} pairs of name and instance are the same by OTLP",
        scraped.len()
    );
}

#[test]
#[ignore = "needs Prometheus and a collector: cargo xtask observe --test"]
fn the_policy_in_the_guide_sends_spans_to_the_collector_of_the_tenant() {
    let up = Observed::start();
    let policy = include_str!("../../../../../docs/observability.md")
        .split("```")
        .find(|block| block.contains("kind: XTelemetryPolicy"))
        .unwrap()
        .trim_start_matches("yaml");
    let metadata = format!(
        "{{namespace: team-b, name: collector, annotations: {{shardway.dev/endpoints: '{}'}}}}",
        up.printed("collector, OTLP")
    );
    fs::write(up.folder.join("policy.yaml"), format!("{policy}---\napiVersion: v1\nkind: Service\nmetadata: {metadata}\nspec: {{ports: [{{port: 4317}}]}}\n")).unwrap();
    let request = |flags| {
        up.request(
            "/",
            &format!("-H 'x-user: u17' -H 'traceparent: 00-{TRACE}-{PARENT}-{flags}'"),
        )
    };
    up.wait_for_line("XTelemetryPolicy");
    assert!(request("00").contains(PARENT));
    assert!(!request("01").contains(PARENT));
    wait_for_export(
        &up,
        "traces",
        &[
            TRACE,
            r#""api.team-b""#,
            r#""user.id","value":{"stringValue":"u17"}"#,
        ],
    );
    // Four scrapes after the policy, so also after the export.
    up.wait_for_data(r#"sum(shardway_proxy_spans_dropped_total) == 0 and on () count_over_time(shardway_proxy_spans_dropped_total{collector="tenant"}[1m]) > 4"#);
}
