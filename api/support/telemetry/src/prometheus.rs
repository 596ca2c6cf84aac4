//! The metrics of all sources in the text format of Prometheus.
//!
//! Source: OpenMetrics 1.0. The crate `prometheus-client` cannot encode the exemplars of a histogram that it does not own.

use std::fmt::{self, Write};
use std::sync::Arc;

use crate::gather::{Gathered, OwnedLabels, Value, gather};
use crate::metrics::{HistogramValue, Source};

/// Value of the `Content-Type` header for [`encode`].
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The current values of all sources as OpenMetrics text. Cost: O(series).
pub fn encode(sources: &[Arc<dyn Source>]) -> String {
    let mut text = String::new();
    for metric in gather(sources) {
        // Writing to a String cannot fail.
        let _ = write_metric(&mut text, &metric);
    }
    text + "# EOF\n"
}

fn write_metric(text: &mut String, metric: &Gathered) -> fmt::Result {
    let name = metric.desc.name;
    let kind = match metric.series.values().next() {
        Some(Value::Counter(_) | Value::Time(_)) => "counter",
        Some(Value::Histogram(_)) => "histogram",
        Some(Value::Gauge(_)) | None => "gauge",
    };
    writeln!(
        text,
        "# HELP {name} {}\n# TYPE {name} {kind}",
        metric.desc.help
    )?;
    for (labels, value) in &metric.series {
        let set = LabelSet {
            labels,
            bound: None,
        };
        match value {
            Value::Counter(count) => writeln!(text, "{name}_total{set} {count}"),
            Value::Time(time) => writeln!(text, "{name}_total{set} {:?}", time.as_secs_f64()),
            Value::Gauge(value) => writeln!(text, "{name}{set} {value:?}"),
            Value::Histogram(value) => write_histogram(text, name, set, value),
        }?;
    }
    Ok(())
}

fn write_histogram(
    text: &mut String,
    name: &str,
    set: LabelSet<'_>,
    value: &HistogramValue,
) -> fmt::Result {
    let mut count = 0;
    for bucket in value.buckets() {
        count += bucket.count;
        let bound = bucket
            .bound
            .map_or_else(|| "+Inf".to_owned(), |bound| format!("{bound:?}"));
        write!(
            text,
            "{name}_bucket{} {count}",
            LabelSet {
                bound: Some(&bound),
                ..set
            }
        )?;
        if let Some(exemplar) = bucket.exemplar {
            let (value, time) = (
                exemplar.value.as_secs_f64(),
                exemplar.unix_time.as_secs_f64(),
            );
            write!(
                text,
                " # {{trace_id=\"{}\"}} {value} {time:.3}",
                exemplar.trace.trace_id
            )?;
        }
        text.push('\n');
    }
    writeln!(
        text,
        "{name}_sum{set} {:?}\n{name}_count{set} {count}",
        value.sum
    )
}

#[derive(Clone, Copy)]
struct LabelSet<'a> {
    labels: &'a OwnedLabels,
    bound: Option<&'a str>,
}

impl fmt::Display for LabelSet<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels = self
            .labels
            .iter()
            .map(|(name, value)| (*name, value.as_str()));
        let (mut separator, mut end) = ('{', "");
        for (name, value) in labels.chain(self.bound.map(|bound| ("le", bound))) {
            write!(out, "{separator}{}=\"", name.replace('.', "_"))?;
            if value.contains(['\\', '"', '\n']) {
                out.write_str(
                    &value
                        .replace('\\', r"\\")
                        .replace('"', "\\\"")
                        .replace('\n', r"\n"),
                )?;
            } else {
                out.write_str(value)?;
            }
            out.write_char('"')?;
            (separator, end) = (',', "}");
        }
        out.write_str(end)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::metrics::{DurationHistogram, Sink};
    use crate::names;

    struct TestSource(DurationHistogram);

    impl Source for TestSource {
        fn collect(&self, sink: &mut dyn Sink) {
            sink.counter(names::REQUESTS, &[("gateway", "a/b")], 3);
            sink.counter(names::REQUESTS, &[("gateway", "a/c")], 4);
            sink.gauge(names::STREAM_CONNECTED, &[], 1.0);
            sink.histogram(names::RAFT_FSYNC_DURATION, &[], &self.0.value());
        }
    }

    #[test]
    fn counters_of_two_sources_add_up_and_buckets_are_cumulative() {
        let one = TestSource(DurationHistogram::default());
        one.0.record(Duration::from_micros(400));
        one.0.record(Duration::from_millis(3));
        one.0.record(Duration::from_secs(100));
        let other = TestSource(DurationHistogram::default());
        let text = encode(&[Arc::new(one), Arc::new(other)]);
        for line in [
            "shardway_proxy_requests_total{gateway=\"a/b\"} 6",
            "shardway_proxy_requests_total{gateway=\"a/c\"} 8",
            "shardway_proxy_stream_connected 1.0",
            "shardway_raft_fsync_duration_seconds_bucket{le=\"0.0005\"} 1",
            "shardway_raft_fsync_duration_seconds_bucket{le=\"0.005\"} 2",
            "shardway_raft_fsync_duration_seconds_bucket{le=\"+Inf\"} 3",
            "shardway_raft_fsync_duration_seconds_count 3",
        ] {
            assert!(text.lines().any(|l| l == line), "{line} not in\n{text}");
        }
    }

    #[test]
    fn every_name_is_unique_and_the_same_after_an_export_by_otlp() {
        let mut seen = std::collections::BTreeSet::new();
        for desc in names::ALL {
            assert!(seen.insert(desc.name), "{} twice", desc.name);
            assert!(seen.insert(desc.otel), "{} twice", desc.otel);
            // OpenTelemetry, "Prometheus and OpenMetrics Compatibility".
            let suffix = match desc.unit {
                "s" => "_seconds",
                "By" => "_bytes",
                "1" => "_ratio",
                _ => "",
            };
            assert_eq!(desc.otel.replace('.', "_") + suffix, desc.name);
        }
    }
}
