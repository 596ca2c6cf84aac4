//! Exports the values of `/metrics` as cumulative sums, gauges and histograms.
//!
//! It does not use the instruments of the OpenTelemetry SDK, because they lock on recording.

use std::sync::Arc;
use std::time::Duration;

use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_client::MetricsServiceClient;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value::{AsDouble, AsInt};
use opentelemetry_proto::tonic::metrics::v1::{
    AggregationTemporality, Exemplar, Gauge, Histogram, HistogramDataPoint, Metric,
    NumberDataPoint, ResourceMetrics, ScopeMetrics, Sum, exemplar, metric,
};

use super::{Collector, KeyValue, number, scope, text, unix_nanos, variable};
use crate::gather::{OwnedLabels, Value, gather};
use crate::metrics::{Desc, HistogramValue, Source};

/// Data points in one request. Collectors accept 4 MiB by default.
const POINTS_MAX: usize = 2000;

type Point<'a> = (&'static Desc, &'a OwnedLabels, &'a Value);

/// Exports the metrics at each interval, until it is cancelled.
pub(crate) async fn export(collector: Arc<Collector>, sources: Vec<Arc<dyn Source>>) {
    let interval_ms = variable("OTEL_METRIC_EXPORT_INTERVAL")
        .and_then(|ms| ms.parse().ok())
        .filter(|ms| *ms > 0);
    let mut ticks = tokio::time::interval(Duration::from_millis(interval_ms.unwrap_or(30_000)));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let mut client = MetricsServiceClient::new(collector.channel.clone());
    let started = unix_nanos();
    loop {
        ticks.tick().await;
        let (gathered, now) = (gather(&sources), unix_nanos());
        let points: Vec<Point<'_>> = gathered
            .iter()
            .flat_map(|metric| {
                metric
                    .series
                    .iter()
                    .map(|(labels, value)| (metric.desc, labels, value))
            })
            .collect();
        for points in points.chunks(POINTS_MAX) {
            let metrics = points
                .chunk_by(|a, b| a.0.name == b.0.name)
                .map(|points| to_metric(points, started, now))
                .collect();
            let scope_metrics = vec![ScopeMetrics {
                scope: Some(scope()),
                metrics,
                ..ScopeMetrics::default()
            }];
            let resource_metrics = vec![ResourceMetrics {
                resource: Some(collector.resource.clone()),
                scope_metrics,
                ..ResourceMetrics::default()
            }];
            let export = async {
                let response = client
                    .export(collector.request(ExportMetricsServiceRequest { resource_metrics }))
                    .await?;
                Ok(response
                    .into_inner()
                    .partial_success
                    .map_or(0, |partial| partial.rejected_data_points))
            };
            collector.complete(points.len(), export).await;
        }
    }
}

/// `points` belong to one metric, and there is at least one.
fn to_metric(points: &[Point<'_>], start_time_unix_nano: u64, time_unix_nano: u64) -> Metric {
    let (mut numbers, mut histograms) = (Vec::new(), Vec::new());
    for (_, labels, value) in points {
        let attributes = attributes(labels);
        let value = match value {
            Value::Counter(count) => AsInt(count.cast_signed()),
            Value::Time(time) => AsDouble(time.as_secs_f64()),
            Value::Gauge(value) => AsDouble(*value),
            Value::Histogram(value) => {
                histograms.push(HistogramDataPoint {
                    attributes,
                    start_time_unix_nano,
                    time_unix_nano,
                    ..histogram(value)
                });
                continue;
            }
        };
        numbers.push(NumberDataPoint {
            attributes,
            start_time_unix_nano,
            time_unix_nano,
            value: Some(value),
            ..NumberDataPoint::default()
        });
    }
    let (desc, _, first) = points[0];
    let aggregation_temporality = AggregationTemporality::Cumulative.into();
    let data = match first {
        Value::Counter(_) | Value::Time(_) => metric::Data::Sum(Sum {
            data_points: numbers,
            aggregation_temporality,
            is_monotonic: true,
        }),
        Value::Gauge(_) => metric::Data::Gauge(Gauge {
            data_points: numbers,
        }),
        Value::Histogram(_) => metric::Data::Histogram(Histogram {
            data_points: histograms,
            aggregation_temporality,
        }),
    };
    Metric {
        name: desc.otel.into(),
        description: desc.help.into(),
        unit: desc.unit.into(),
        data: Some(data),
        ..Metric::default()
    }
}

fn histogram(value: &HistogramValue) -> HistogramDataPoint {
    let buckets = value.buckets();
    let exemplars = buckets
        .iter()
        .filter_map(|bucket| bucket.exemplar)
        .map(|exemplar| Exemplar {
            time_unix_nano: exemplar.unix_time.as_nanos() as u64,
            trace_id: exemplar.trace.trace_id.to_bytes().into(),
            span_id: exemplar.trace.span_id.to_bytes().into(),
            value: Some(exemplar::Value::AsDouble(exemplar.value.as_secs_f64())),
            ..Exemplar::default()
        });
    HistogramDataPoint {
        count: value.count(),
        sum: Some(value.sum),
        bucket_counts: buckets.iter().map(|bucket| bucket.count).collect(),
        explicit_bounds: buckets.iter().filter_map(|bucket| bucket.bound).collect(),
        exemplars: exemplars.collect(),
        ..HistogramDataPoint::default()
    }
}

fn attributes(labels: &OwnedLabels) -> Vec<KeyValue> {
    let attributes = labels
        .iter()
        .map(|(name, value)| match (*name, value.parse::<u16>()) {
            // The semantic conventions require an integer.
            ("http.response.status_code", Ok(status)) => number(name, status),
            _ => text(name, value),
        });
    attributes.collect()
}
