//! OTLP over gRPC: the collector and the resource that the standard `OTEL_*` variables describe.

pub(crate) mod logs;
pub(crate) mod metrics;
mod spans;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, UNIX_EPOCH};

use http::{HeaderMap, HeaderName, HeaderValue};
pub use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, any_value};
use opentelemetry_proto::tonic::resource::v1::Resource;
use percent_encoding::percent_decode_str;
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint};

pub use self::spans::{EXPORT_SPANS_PATH, ServerSpan, encode_spans};
use crate::metrics::{Sink, Source};
use crate::names;

/// Time for one export. A failed export is not repeated.
pub const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// A kind of telemetry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signal {
    Traces,
    Metrics,
    Logs,
}

impl Signal {
    pub(crate) const ALL: [Self; 3] = [Self::Traces, Self::Metrics, Self::Logs];

    fn name(self) -> &'static str {
        match self {
            Self::Traces => "traces",
            Self::Metrics => "metrics",
            Self::Logs => "logs",
        }
    }

    /// Whether it is exported. An endpoint alone does not export the access log, because of its volume.
    pub(crate) fn is_enabled(self) -> bool {
        let is_disabled =
            variable("OTEL_SDK_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        !is_disabled
            && match variable(&format!("OTEL_{}_EXPORTER", self.name().to_uppercase())) {
                Some(exporter) => exporter == "otlp",
                None => self != Self::Logs && self.setting("ENDPOINT").is_some(),
            }
    }

    /// A setting of the exporter: that for this signal, or that for all.
    fn setting(self, name: &str) -> Option<String> {
        variable(&format!(
            "OTEL_EXPORTER_OTLP_{}_{name}",
            self.name().to_uppercase()
        ))
        .or_else(|| variable(&format!("OTEL_EXPORTER_OTLP_{name}")))
    }
}

/// The platform team's collector for one signal. It connects on first use.
#[derive(Debug)]
pub struct Collector {
    signal: Signal,
    pub(crate) channel: Channel,
    headers: HeaderMap,
    resource: Resource,
    dropped: AtomicU64,
    is_failing: AtomicBool,
}

impl Collector {
    /// Call it in the runtime that will own the connection.
    pub(crate) fn new(
        signal: Signal,
        attributes: &BTreeMap<String, String>,
    ) -> Result<Arc<Self>, tonic::transport::Error> {
        let url = signal
            .setting("ENDPOINT")
            .unwrap_or_else(|| "http://localhost:4317".to_owned());
        let mut endpoint = Endpoint::from_shared(url)?
            .timeout(EXPORT_TIMEOUT)
            .connect_timeout(EXPORT_TIMEOUT)
            .http2_keep_alive_interval(Duration::from_secs(300));
        if endpoint.uri().scheme_str() == Some("https") {
            endpoint = endpoint.tls_config(ClientTlsConfig::new().with_native_roots())?;
        }
        let headers = pairs(signal.setting("HEADERS"))
            .into_iter()
            .filter_map(|(name, value)| {
                let mut value = HeaderValue::try_from(value).ok()?;
                value.set_sensitive(true);
                Some((HeaderName::try_from(name).ok()?, value))
            });
        Ok(Arc::new(Self {
            signal,
            channel: endpoint.connect_lazy(),
            headers: headers.collect(),
            resource: Resource {
                attributes: attributes
                    .iter()
                    .map(|(name, value)| text(name, value))
                    .collect(),
                ..Resource::default()
            },
            dropped: AtomicU64::new(0),
            is_failing: AtomicBool::new(false),
        }))
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        *request.metadata_mut() = MetadataMap::from_headers(self.headers.clone());
        request
    }

    /// Waits for an export. `export` returns the number of items that the collector has rejected. Returns the number of lost items.
    async fn complete(
        &self,
        items: usize,
        export: impl Future<Output = tonic::Result<i64>>,
    ) -> u64 {
        let result = tokio::time::timeout(EXPORT_TIMEOUT, export)
            .await
            .unwrap_or_else(|_| Err(tonic::Status::deadline_exceeded("no response")));
        let was_failing = self.is_failing.swap(result.is_err(), Relaxed);
        if let (Err(error), false) = (&result, was_failing) {
            tracing::warn!(signal = self.signal.name(), %error, "OTLP export failed; the collector must accept OTLP over gRPC");
        }
        let lost = result.map_or(items as u64, i64::unsigned_abs);
        self.dropped.fetch_add(lost, Relaxed);
        lost
    }
}

impl Source for Collector {
    fn collect(&self, sink: &mut dyn Sink) {
        sink.counter(
            names::TELEMETRY_DROPPED,
            &[("signal", self.signal.name())],
            self.dropped.load(Relaxed),
        );
    }
}

/// The attributes of this process's resource. The variables take precedence over the arguments.
pub(crate) fn resource_attributes(service: &str, instance: &str) -> BTreeMap<String, String> {
    let own = [
        ("service.name", service),
        ("service.instance.id", instance),
        ("service.namespace", "shardway"),
        ("service.version", env!("CARGO_PKG_VERSION")),
    ];
    let mut attributes =
        BTreeMap::from(own.map(|(name, value)| (name.to_owned(), value.to_owned())));
    attributes.extend(pairs(variable("OTEL_RESOURCE_ATTRIBUTES")));
    attributes.extend(variable("OTEL_SERVICE_NAME").map(|name| ("service.name".to_owned(), name)));
    attributes
}

/// An attribute with a text.
pub fn text(name: &str, value: impl Into<String>) -> KeyValue {
    attribute(name, any_value::Value::StringValue(value.into()))
}

/// An attribute with a number.
pub fn number(name: &str, value: impl Into<u64>) -> KeyValue {
    attribute(name, any_value::Value::IntValue(value.into().cast_signed()))
}

fn attribute(name: &str, value: any_value::Value) -> KeyValue {
    KeyValue {
        key: name.into(),
        value: Some(AnyValue { value: Some(value) }),
        ..KeyValue::default()
    }
}

fn scope() -> InstrumentationScope {
    InstrumentationScope {
        name: "shardway".into(),
        version: env!("CARGO_PKG_VERSION").into(),
        ..InstrumentationScope::default()
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Parses `a=b,c=d`. The values are percent-encoded.
fn pairs(list: Option<String>) -> Vec<(String, String)> {
    let pairs = list
        .iter()
        .flat_map(|list| list.split(','))
        .filter_map(|pair| pair.split_once('='));
    pairs
        .map(|(name, value)| {
            (
                name.trim().to_owned(),
                percent_decode_str(value.trim())
                    .decode_utf8_lossy()
                    .into_owned(),
            )
        })
        .collect()
}

fn unix_nanos() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as u64
}
