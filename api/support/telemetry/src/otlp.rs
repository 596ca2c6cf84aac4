//! OTLP over gRPC: the collector and the resource that the standard `OTEL_*` variables describe.

pub(crate) mod logs;
pub(crate) mod metrics;
mod spans;

use std::collections::BTreeMap;
use std::error::Error as _;
use std::hash::{BuildHasher, RandomState};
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
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};

pub use self::spans::{EXPORT_SPANS_PATH, ServerSpan, encode_spans};
use crate::metrics::{Sink, Source};
use crate::names;

/// Time for one export, with its retries.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pauses before the retries of an export. They end within [`EXPORT_TIMEOUT`].
const RETRY_PAUSES_MS: [u64; 8] = [100, 200, 400, 800, 1500, 2000, 2000, 2000];

/// Repeats an export while `can_succeed_later` holds for its result, and counts the retries. `None` after 10 s.
pub async fn with_retries<T, F: Future<Output = T>>(
    export: impl Fn() -> F,
    can_succeed_later: impl Fn(&T) -> bool,
    retries: &AtomicU64,
) -> Option<T> {
    // Random, so that the shards do not all return to a restarted collector at the same moment.
    let percent = 80 + RandomState::new().hash_one(0) % 21;
    let attempts = async {
        for pause_ms in RETRY_PAUSES_MS {
            let result = export().await;
            if !can_succeed_later(&result) {
                return result;
            }
            tokio::time::sleep(Duration::from_millis(pause_ms * percent / 100)).await;
            retries.fetch_add(1, Relaxed);
        }
        export().await
    };
    tokio::time::timeout(EXPORT_TIMEOUT, attempts).await.ok()
}

fn trusting(
    endpoint: Endpoint,
    authorities_file: &str,
) -> Result<Endpoint, Box<dyn std::error::Error>> {
    let authorities = Certificate::from_pem(std::fs::read(authorities_file)?);
    Ok(endpoint.tls_config(ClientTlsConfig::new().ca_certificate(authorities))?)
}

/// Whether an export with this status of gRPC can succeed later. Source: OTLP 1.7, "OTLP/gRPC, Failures".
pub fn is_temporary(grpc_status: u8) -> bool {
    use tonic::Code::{Aborted, Cancelled, DataLoss, DeadlineExceeded, OutOfRange, Unavailable};
    let code = tonic::Code::from(i32::from(grpc_status));
    matches!(
        code,
        Cancelled | DeadlineExceeded | Aborted | OutOfRange | Unavailable | DataLoss
    )
}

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
    /// Why the authorities of the collector could not be read.
    certificate_error: Option<String>,
    dropped: AtomicU64,
    retries: AtomicU64,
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
        let mut certificate_error = None;
        if endpoint.uri().scheme_str() == Some("https") {
            let tls = ClientTlsConfig::new();
            endpoint = match signal.setting("CERTIFICATE") {
                None => endpoint.tls_config(tls.with_native_roots())?,
                Some(file) => match trusting(endpoint.clone(), &file) {
                    Ok(endpoint) => endpoint,
                    // No collector is trusted then. Telemetry must not keep the process from serving.
                    Err(error) => {
                        certificate_error = Some(format!(
                            "read OTEL_EXPORTER_OTLP_CERTIFICATE {file}: {}",
                            crate::Chain(&*error)
                        ));
                        endpoint.tls_config(tls)?
                    }
                },
            };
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
            certificate_error,
            dropped: AtomicU64::new(0),
            retries: AtomicU64::new(0),
            is_failing: AtomicBool::new(false),
        }))
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        *request.metadata_mut() = MetadataMap::from_headers(self.headers.clone());
        request
    }

    /// Runs an export, and repeats it after temporary errors. `export` returns the number of items that the collector has rejected. Returns
    /// the number of lost items.
    async fn complete<F: Future<Output = tonic::Result<i64>>>(
        &self,
        items: usize,
        export: impl Fn() -> F,
    ) -> u64 {
        // An error with a source is that of the connection, not an answer.
        let can_succeed_later = |result: &tonic::Result<i64>| {
            let status = result.as_ref().err();
            status.is_some_and(|of| of.source().is_some() || is_temporary(of.code() as u8))
        };
        let result = with_retries(export, can_succeed_later, &self.retries)
            .await
            .unwrap_or_else(|| Err(tonic::Status::deadline_exceeded("no response")));
        let was_failing = self.is_failing.swap(result.is_err(), Relaxed);
        if let (Err(error), false) = (&result, was_failing) {
            tracing::warn!(signal = self.signal.name(), %error, cause = self.certificate_error, "OTLP export failed; the collector must accept OTLP over gRPC");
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
        sink.counter(
            names::TELEMETRY_RETRIES,
            &[("signal", self.signal.name())],
            self.retries.load(Relaxed),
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
