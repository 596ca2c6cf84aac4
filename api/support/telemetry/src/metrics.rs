//! Metrics are values that a [`Source`] writes to a [`Sink`] on each collection.

use std::time::Duration;

pub use crate::histogram::{DurationHistogram, HistogramValue};

/// Name, unit and description of a metric.
#[derive(Debug, PartialEq, Eq)]
pub struct Desc {
    /// Prometheus name without `_total`. It ends in the base unit: `http_server_request_duration_seconds`.
    pub name: &'static str,
    /// OpenTelemetry name: `http.server.request.duration`.
    pub otel: &'static str,
    /// UCUM unit: `s`, `By`, `{request}`.
    pub unit: &'static str,
    /// Description.
    pub help: &'static str,
}

/// Label names and values. The order of the names must not change. For Prometheus, a dot in a name becomes an underscore.
pub type Labels<'a> = &'a [(&'static str, &'a str)];

/// The metrics of one stage.
pub trait Source: Send + Sync {
    /// Writes the current values to `sink`. Cost: O(series).
    fn collect(&self, sink: &mut dyn Sink);
}

/// Receives values from a [`Source`].
pub trait Sink {
    /// A count that never decreases.
    fn counter(&mut self, desc: &'static Desc, labels: Labels<'_>, value: u64);
    /// A time that never decreases. By default, a counter of whole seconds.
    fn time(&mut self, desc: &'static Desc, labels: Labels<'_>, value: Duration) {
        self.counter(desc, labels, value.as_secs());
    }
    /// A value that increases and decreases.
    fn gauge(&mut self, desc: &'static Desc, labels: Labels<'_>, value: f64);
    /// A distribution.
    fn histogram(&mut self, desc: &'static Desc, labels: Labels<'_>, value: &HistogramValue);
}
