//! The source of all metrics: adds up the counters of workers and Gateways.

mod gateways;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use api::GatewayKey;
use api_snapshot::metering::UsageCounts;
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use parking_lot::Mutex;

use crate::base::cause::{Cause, ConnectionCause};
use crate::base::hop_events::HopEvent;
use crate::base::stats::{MirrorResult, RetryRefusal, WorkerStats};
use crate::protocol::credentials::Credentials;
use crate::state::gateway::Gateway;
use crate::state::policy::PolicyState;
use crate::state::stand_ins::StandIns;
use crate::tenancy::budget::Limit;
use crate::tenancy::shares::Shares;
use crate::upstream::{EjectionCounts, WakeableBackends};

/// The current load of the proxy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Load {
    /// Open client connections.
    pub connections: u64,
    /// Requests in progress.
    pub requests_in_flight: u64,
    /// Requests since the start.
    pub requests_total: u64,
}

/// All metrics of the data plane.
pub(crate) struct PlaneMetrics {
    pub(crate) workers: Vec<Arc<WorkerStats>>,
    pub(crate) gateways: Arc<Mutex<HashMap<GatewayKey, Arc<Gateway>>>>,
    pub(crate) stand_ins: Arc<StandIns>,
    /// Sockets that are needed but not open.
    pub(crate) sockets_waiting: AtomicU64,
    /// Whether requests have the deprecated label `class` instead of `route`.
    pub(crate) is_by_class: bool,
    pub(crate) routes_ranked_at: Mutex<Instant>,
    pub(crate) ejections: Arc<EjectionCounts>,
    pub(crate) shares: Arc<Shares>,
    pub(crate) wakeables: Arc<WakeableBackends>,
    pub(crate) credentials: Arc<Credentials>,
    pub(crate) policies: Arc<PolicyState>,
}

impl PlaneMetrics {
    pub(crate) fn load(&self) -> Load {
        let mut load = Load::default();
        for worker in &self.workers {
            load.connections += worker.open();
            let ended = worker.requests_ended.load(Ordering::Acquire);
            let begun = worker.requests.load(Ordering::Relaxed);
            load.requests_total += begun;
            load.requests_in_flight += begun.saturating_sub(ended);
        }
        load
    }

    fn collect_tenants(&self, sink: &mut dyn Sink) {
        for tenant in self.shares.tenants() {
            let label = ("tenant", &*tenant.label);
            let mut used = tenant.account.usage();
            let stripes = tenant
                .stats
                .stripes
                .iter()
                .filter_map(|stripe| Some(&**stripe.get()?));
            let mut stripes = Vec::from_iter(stripes);
            if !tenant.stats.is_exported.load(Ordering::Relaxed) {
                if used == UsageCounts::default()
                    && tenant.account.refused.load(Ordering::Relaxed) + tenant.refused() == 0
                {
                    continue;
                }
                // Each series starts at 0. Prometheus would not see the increase to a higher first value.
                tenant.stats.is_exported.store(true, Ordering::Relaxed);
                (used, stripes) = Default::default();
            }
            sink.time(
                names::TENANT_CPU,
                &[label],
                Duration::from_micros(used.cpu_micros),
            );
            sink.counter(names::TENANT_REQUESTS, &[label], used.requests);
            for (direction, bytes) in [("received", used.received_bytes), ("sent", used.sent_bytes)]
            {
                sink.counter(
                    names::TENANT_BYTES,
                    &[label, ("direction", direction)],
                    bytes,
                );
            }
            for stripe in stripes.into_iter().chain([&Default::default()]) {
                sink.counter(
                    names::TENANT_CLIENT_ERRORS,
                    &[label],
                    stripe.client_errors.load(Ordering::Relaxed),
                );
                sink.histogram(
                    names::TENANT_LATENCY,
                    &[label],
                    &stripe.latency.value().coarse(),
                );
            }
            // Most tenants never reach a limit, and no alert uses these series. So they start with their first event.
            if tenant.refused() > 0 {
                sink.counter(
                    names::TENANT_CONNECTIONS_REFUSED,
                    &[label],
                    tenant.refused(),
                );
            }
            for limit in Limit::ALL {
                if let count @ 1.. = tenant.account.limited[limit as usize].load(Ordering::Relaxed)
                {
                    sink.counter(
                        names::TENANT_LIMITED,
                        &[label, ("limit", limit.label())],
                        count,
                    );
                }
            }
        }
    }

    /// Memory of the connections that the largest tenant has on one worker, bytes.
    pub(crate) fn largest_tenant_bytes(&self) -> u64 {
        let workers = self.workers.iter();
        let bytes = workers.map(|worker| worker.largest_tenant_bytes.load(Ordering::Relaxed));
        bytes.max().unwrap_or(0)
    }
}

impl Source for PlaneMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let sum = |of: &dyn Fn(&WorkerStats) -> &AtomicU64| -> u64 {
            self.workers
                .iter()
                .map(|worker| of(worker).load(Ordering::Relaxed))
                .sum()
        };
        sink.counter(names::CONNECTIONS, &[], sum(&|w| &w.connections));
        sink.gauge(
            names::CONNECTIONS_ACTIVE,
            &[],
            self.load().connections as f64,
        );
        let max = self.shares.max();
        sink.gauge(names::CONNECTIONS_MAX, &[], max as f64);
        self.collect_tenants(sink);
        self.policies.collect(sink);
        for worker in &self.workers {
            worker.durations.collect(sink);
        }
        sink.counter(
            names::SPANS_DROPPED,
            &[("collector", "platform")],
            sum(&|w| &w.platform_spans_dropped),
        );

        let held = self.wakeables.held().into_iter().map(|(_, count)| count);
        sink.gauge(names::WAKE_HELD, &[], held.sum::<usize>() as f64);
        sink.histogram(names::WAKE_DURATION, &[], &self.wakeables.waits.value());
        sink.counter(
            names::CERTIFICATES_PARSED,
            &[],
            self.credentials.parsed.misses.load(Ordering::Relaxed),
        );
        let offloaded = sum(&|w| &w.handshakes_offloaded);
        sink.counter(names::HANDSHAKES_OFFLOADED, &[], offloaded);
        let waiting = self.sockets_waiting.load(Ordering::Relaxed);
        sink.gauge(names::SOCKETS_WAITING, &[], waiting as f64);
        let (opened, closed) = (sum(&|w| &w.upstream_opened), sum(&|w| &w.upstream_closed));
        sink.counter(names::UPSTREAM_CONNECTS, &[("outcome", "ok")], opened);
        sink.counter(
            names::UPSTREAM_CONNECTS,
            &[("outcome", "failed")],
            sum(&|w| &w.upstream_failed),
        );
        sink.gauge(
            names::UPSTREAM_CONNECTIONS_ACTIVE,
            &[],
            opened.saturating_sub(closed) as f64,
        );
        sink.counter(names::UPSTREAM_RETRIES, &[], sum(&|w| &w.retries));
        for cause in RetryRefusal::ALL {
            let refused = sum(&|w| &w.retries_refused[cause as usize]);
            let labels = [("cause", cause.label())];
            sink.counter(names::UPSTREAM_RETRIES_REFUSED, &labels, refused);
        }
        for result in MirrorResult::ALL {
            let count = sum(&|w| &w.mirrored[result as usize]);

            let labels = [("result", result.label())];
            sink.counter(names::MIRRORED_REQUESTS, &labels, count);
        }
        let workers = self.workers.iter();
        let omitted =
            workers.map(|worker| worker.responses.lock().omitted + worker.listeners.lock().omitted);
        sink.counter(names::RESPONSES_OMITTED, &[], omitted.sum());
        let ejections = [
            ("connect", &self.ejections.by_connect),
            ("response", &self.ejections.by_response),
            ("check", &self.ejections.by_check),
        ];
        for (cause, count) in ejections {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::UPSTREAM_EJECTIONS, &[("cause", cause)], count);
        }
        let ejected = self.ejections.now();
        sink.gauge(names::UPSTREAM_ENDPOINTS_EJECTED, &[], ejected as f64);
        for cause in Cause::ALL {
            let count = sum(&|w| &w.failures.0[*cause as usize]);

            sink.counter(names::REQUEST_FAILURES, &[("cause", cause.flag())], count);
        }
        for cause in ConnectionCause::ALL {
            let count = sum(&|w| &w.connection_failures[*cause as usize]);

            sink.counter(
                names::CONNECTION_FAILURES,
                &[("cause", cause.flag())],
                count,
            );
        }
        for (at, event) in crate::base::quic_events::QuicEvent::LABELS
            .into_iter()
            .enumerate()
        {
            sink.counter(
                names::QUIC_EVENTS,
                &[("event", event)],
                sum(&|w| &w.quic_events[at]),
            );
        }
        for (at, event) in HopEvent::LABELS.into_iter().enumerate() {
            let count = sum(&|worker| &worker.hop_events[at]);
            sink.counter(names::HOP_EVENTS, &[("event", event)], count);
        }
        let mut gateways: Vec<Arc<Gateway>> = self.gateways.lock().values().cloned().collect();
        gateways.extend(self.stand_ins.all());
        gateways::collect(
            &gateways,
            &mut self.routes_ranked_at.lock(),
            self.is_by_class,
            sink,
        );
    }
}
