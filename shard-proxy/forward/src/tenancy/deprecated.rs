//! The metrics of requests that commit 13d6f88 offered: counts by status class, and a histogram for each Gateway.
//!
//! They need [`ForwardConfig::deprecated_metrics`](crate::ForwardConfig::deprecated_metrics), for two reasons. The histograms more than
//! double the series of a large installation. And the label `class` must replace `route`, or sums would count each request twice.

use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_telemetry::metrics::{DurationHistogram, Sink};
use api_telemetry::names;
use http::StatusCode;

const CLASSES: [&str; 5] = ["1xx", "2xx", "3xx", "4xx", "5xx"];

/// The requests of one Gateway. The counters are allocated with the first request.
#[derive(Debug, Default)]
pub(crate) struct RequestsByClass(OnceLock<Box<Counters>>);

#[derive(Debug, Default)]
struct Counters {
    by_class: [AtomicU64; CLASSES.len()],
    duration: DurationHistogram,
}

impl RequestsByClass {
    /// Counts a request that has ended. A status above 599 counts as 5xx.
    #[cold]
    pub(crate) fn count(&self, status: StatusCode, took: Duration) {
        let counters = self.0.get_or_init(Box::default);
        let class = usize::from(status.as_u16() / 100).clamp(1, CLASSES.len());
        counters.by_class[class - 1].fetch_add(1, Relaxed);
        counters.duration.record(took);
    }

    /// Writes the series. The counts exist before the first request, so that Prometheus sees their first increase.
    pub(crate) fn collect(
        &self,
        [gateway, tenant]: [(&'static str, &str); 2],
        sink: &mut dyn Sink,
    ) {
        let counters = self.0.get();
        for (at, class) in CLASSES.into_iter().enumerate() {
            let count = counters.map_or(0, |counters| counters.by_class[at].load(Relaxed));
            sink.counter(names::REQUESTS, &[gateway, tenant, ("class", class)], count);
        }
        if let Some(counters) = counters {
            sink.histogram(
                names::GATEWAY_REQUEST_DURATION,
                &[gateway, tenant],
                &counters.duration.value(),
            );
        }
    }
}
