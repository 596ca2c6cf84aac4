//! The console's requests, and how often it has reached its limits.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use http::StatusCode;

/// A bound of the console.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Limit {
    Connections,
    Streams,
    Requests,
    Users,
    Discovery,
    Refreshes,
    Retries,
}

/// In the order of [`Limit`].
const LIMITS: [&str; 7] = [
    "connections",
    "streams",
    "requests",
    "users",
    "discovery",
    "refreshes",
    "retries",
];
const CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];

#[derive(Debug, Default)]
pub(crate) struct Metrics {
    requests: [AtomicU64; CLASSES.len()],
    limited: [AtomicU64; LIMITS.len()],
    pub(crate) users: AtomicUsize,
}

impl Metrics {
    pub(crate) fn responded(&self, status: StatusCode) {
        let class = usize::from(status.as_u16() / 100).clamp(2, 5);
        self.requests[class - 2].fetch_add(1, Relaxed);
    }

    pub(crate) fn reached(&self, limit: Limit) {
        self.limited[limit as usize].fetch_add(1, Relaxed);
    }
}

impl Source for Metrics {
    fn collect(&self, sink: &mut dyn Sink) {
        for (class, count) in CLASSES.into_iter().zip(&self.requests) {
            sink.counter(
                names::CONSOLE_REQUESTS,
                &[("class", class)],
                count.load(Relaxed),
            );
        }
        for (limit, count) in LIMITS.into_iter().zip(&self.limited) {
            sink.counter(
                names::CONSOLE_LIMITED,
                &[("limit", limit)],
                count.load(Relaxed),
            );
        }
        sink.gauge(names::CONSOLE_USERS, &[], self.users.load(Relaxed) as f64);
    }
}
