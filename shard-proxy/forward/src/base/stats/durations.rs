//! The histograms of requests.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::Duration;

use api_snapshot::slo::DEFAULT_LATENCY_MS;
use api_telemetry::metrics::{DurationHistogram, Sink};
use api_telemetry::names;
use http::{Method, StatusCode};

const METHODS: [&str; 10] = [
    "GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS", "PATCH", "CONNECT", "TRACE", "_OTHER",
];
/// Statuses with their own series, frequent ones first. Others count as x00 (RFC 9110 section 15), because a backend can send 900 different ones.
const STATUSES: [u16; 32] = [
    200, 304, 404, 204, 201, 301, 302, 202, 206, 303, 307, 308, 405, 408, 409, 410, 413, 421, 422,
    501, 300, 400, 401, 403, 429, 499, 101, 100, 502, 503, 504, 500,
];

/// `http.request.method` of the semantic conventions.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct KnownMethod(u8);

impl KnownMethod {
    pub(crate) const OTHER: Self = Self(9);

    #[inline]
    pub(crate) fn of(method: &Method) -> Self {
        Self(match *method {
            Method::GET => 0,
            Method::POST => 1,
            Method::PUT => 2,
            Method::DELETE => 3,
            Method::HEAD => 4,
            Method::OPTIONS => 5,
            Method::PATCH => 6,
            Method::CONNECT => 7,
            Method::TRACE => 8,
            _ => return Self::OTHER,
        })
    }

    pub(crate) fn label(self) -> &'static str {
        METHODS[usize::from(self.0)]
    }
}

/// A histogram for each status. It is created on first use.
type ByStatus = [OnceLock<Box<DurationHistogram>>; STATUSES.len()];

/// The histograms of one worker.
#[derive(Debug, Default)]
pub(crate) struct Durations {
    /// By method, then without and with TLS.
    requests: [[ByStatus; 2]; METHODS.len()],
    pub(crate) added: DurationHistogram,
    pub(crate) backend: DurationHistogram,
}

impl Durations {
    #[inline]
    pub(crate) fn of_requests(
        &self,
        method: KnownMethod,
        is_tls: bool,
        status: StatusCode,
    ) -> &DurationHistogram {
        let position = |status: u16| STATUSES.iter().position(|known| *known == status);
        let status = position(status.as_u16())
            .or_else(|| position(status.as_u16() / 100 * 100))
            .unwrap_or(STATUSES.len() - 1);
        self.requests[usize::from(method.0)][usize::from(is_tls)][status].get_or_init(Box::default)
    }

    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        sink.histogram(names::ADDED_DURATION, &[], &self.added.value());
        sink.histogram(names::BACKEND_DURATION, &[], &self.backend.value());
        for (method, by_scheme) in METHODS.into_iter().zip(&self.requests) {
            for (scheme, by_status) in ["http", "https"].into_iter().zip(by_scheme) {
                for (status, histogram) in STATUSES.into_iter().zip(by_status) {
                    let Some(histogram) = histogram.get() else {
                        continue;
                    };
                    let code = status.to_string();
                    let mut labels = vec![
                        ("http.request.method", method),
                        ("url.scheme", scheme),
                        ("http.response.status_code", &code),
                    ];
                    labels.extend((status >= 500).then_some(("error.type", code.as_str())));
                    sink.histogram(names::REQUEST_DURATION, &labels, &histogram.value());
                }
            }
        }
    }
}

/// The requests of one tenant.
#[derive(Debug, Default)]
pub(crate) struct TenantStats {
    /// `objectives.latencyMilliseconds`; 0 for the default.
    pub(crate) latency_ms: AtomicU32,
    /// Several copies, so that few workers share a cache line. Most guests of a large Gateway never need them.
    pub(crate) stripes: [OnceLock<Box<Stripe>>; 4],
    /// Whether it has series. Those of a guest begin with its traffic.
    pub(crate) is_exported: std::sync::atomic::AtomicBool,
}

#[derive(Debug, Default)]
#[repr(align(64))]
pub(crate) struct Stripe {
    pub(crate) latency: DurationHistogram,
    pub(crate) client_errors: AtomicU64,
}

impl TenantStats {
    #[inline]
    pub(crate) fn of_worker(&self, worker: usize) -> &Stripe {
        self.stripes[worker % self.stripes.len()].get_or_init(Box::default)
    }

    #[inline]
    pub(crate) fn is_slow(&self, latency: Duration) -> bool {
        let max_ms = match self.latency_ms.load(Relaxed) {
            0 => DEFAULT_LATENCY_MS,
            ms => ms,
        };
        latency > Duration::from_millis(max_ms.into())
    }
}
