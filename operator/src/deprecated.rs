//! The JSON keys and metrics of the operator that commit 13d6f88 offered and that have other names today.

use std::sync::Arc;

use api::condition::Reason;
use api_telemetry::metrics::{Desc, HistogramValue, Labels, Sink, Source};
use api_telemetry::names;
use operator_status::Statuses;
use parking_lot::RwLock;
use serde::Serialize;
use serde_json::{Value, json};

/// The keys in the rows of `/api/v1/revisions` and `/api/v1/shards`, each with its deprecated alias.
const KEYS: [(&str, &str); 5] = [
    ("seenAtUs", "seen_at_us"),
    ("objectsTotal", "objects_total"),
    ("requestsInFlight", "requests_in_flight"),
    ("requestsTotal", "requests_total"),
    ("rssBytes", "rss_bytes"),
];

/// The rows as JSON, with the deprecated aliases of their keys.
pub(crate) fn with_aliases(rows: impl IntoIterator<Item = impl Serialize>) -> Vec<Value> {
    let with_aliases = |mut row: Value| {
        for (key, alias) in KEYS {
            if let Some(value) = row.get(key).cloned() {
                row[alias] = value;
            }
        }
        row
    };
    rows.into_iter()
        .map(|row| with_aliases(json!(row)))
        .collect()
}

/// Derives the deprecated metrics from their successors.
pub(crate) struct DeprecatedMetrics {
    pub(crate) distributor: Arc<dyn Source>,
    pub(crate) statuses: Arc<RwLock<Statuses>>,
}

impl Source for DeprecatedMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        self.distributor.collect(&mut StreamsBehind(sink));
        let statuses = self.statuses.read();
        let quarantined = statuses.failing().filter(|(_, defects)| {
            defects
                .iter()
                .any(|defect| defect.reason == Reason::Quarantined)
        });
        sink.gauge(names::OBJECTS_QUARANTINED, &[], quarantined.count() as f64);
    }
}

/// Passes on only this counter, under its old name.
struct StreamsBehind<'a>(&'a mut dyn Sink);

impl Sink for StreamsBehind<'_> {
    fn counter(&mut self, desc: &'static Desc, labels: Labels<'_>, value: u64) {
        if desc == names::STREAMS_BEHIND {
            self.0.counter(names::STREAMS_LEFT_TO_OTHERS, labels, value);
        }
    }

    fn gauge(&mut self, _: &'static Desc, _: Labels<'_>, _: f64) {}

    fn histogram(&mut self, _: &'static Desc, _: Labels<'_>, _: &HistogramValue) {}
}
