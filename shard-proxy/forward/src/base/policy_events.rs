//! Counts what policies do beside refusing requests, above all the bounds that they reach.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use api_telemetry::metrics::Sink;
use api_telemetry::names;

macro_rules! events {
    ($($name:ident = $label:literal,)*) => {
        /// The description of [`names::POLICY_EVENTS`] explains each.
        #[derive(Debug, Clone, Copy)]
        pub(crate) enum Event { $($name),* }

        const LABELS: &[&str] = &[$($label),*];
    };
}

events! {
    AuthorizerCacheFull = "authorizer_cache_full",
    AuthorizerCacheHit = "authorizer_cache_hit",
    AuthorizerSkipped = "authorizer_skipped",
    BucketsFull = "buckets_full",
    CompressionSkipped = "compression_skipped",
    CountsLost = "counts_lost",
    CountsRefused = "counts_refused",
    ErrorPageFailed = "error_page_failed",
    HealthCheckFailed = "health_check_failed",
    HealthCheckSkipped = "health_check_skipped",
    IdentitiesFull = "identities_full",
    IssuerDropped = "issuer_dropped",
    IssuerFailed = "issuer_failed",
    IssuerFetched = "issuer_fetched",
    PasswordChecked = "password_checked",
    ProcessorAnswerIgnored = "processor_answer_ignored",
    ProcessorBusy = "processor_busy",
    ProcessorSkipped = "processor_skipped",
    RefreshUnshared = "refresh_unshared",
    RefreshesFull = "refreshes_full",
    TokenRefreshed = "token_refreshed",
}

#[derive(Debug, Default)]
pub(crate) struct Events([AtomicU64; LABELS.len()]);

impl Events {
    pub(crate) fn count(&self, event: Event) {
        self.0[event as usize].fetch_add(1, Relaxed);
    }

    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        for (label, count) in LABELS.iter().zip(&self.0) {
            sink.counter(
                names::POLICY_EVENTS,
                &[("event", label)],
                count.load(Relaxed),
            );
        }
    }
}
