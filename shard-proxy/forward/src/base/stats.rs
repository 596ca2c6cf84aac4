//! Counters of one worker.

mod durations;

use std::sync::atomic::{AtomicU64, Ordering};

use self::durations::Durations;
pub(crate) use self::durations::{KnownMethod, TenantStats};
use crate::base::cause::{Cause, ConnectionCause};
use crate::base::hop_events::HopEvent;

/// Counters of one worker. Relaxed, because they are only used for metrics and estimates.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(crate) struct WorkerStats {
    pub(crate) connections: AtomicU64,
    pub(crate) connections_closed: AtomicU64,
    pub(crate) requests: AtomicU64,
    pub(crate) requests_ended: AtomicU64,
    pub(crate) failures: ByCause,
    pub(crate) connection_failures: [AtomicU64; ConnectionCause::ALL.len()],
    pub(crate) quic_events: [AtomicU64; crate::base::quic_events::QuicEvent::LABELS.len()],
    pub(crate) hop_events: [AtomicU64; HopEvent::LABELS.len()],
    pub(crate) durations: Durations,
    /// Only a report competes with the worker for this lock.
    pub(crate) responses: parking_lot::Mutex<crate::base::responses::ResponseCounters>,
    /// As `responses`.
    pub(crate) listeners: parking_lot::Mutex<crate::base::listener_counts::ListenerCounters>,
    pub(crate) platform_spans_dropped: AtomicU64,
    pub(crate) handshakes_offloaded: AtomicU64,

    pub(crate) upstream_opened: AtomicU64,
    pub(crate) upstream_closed: AtomicU64,
    pub(crate) upstream_failed: AtomicU64,
    pub(crate) retries: AtomicU64,
    pub(crate) retries_refused: [AtomicU64; RetryRefusal::ALL.len()],
    /// Copies for mirrors.
    pub(crate) mirrored: [AtomicU64; MirrorResult::ALL.len()],
    /// Memory of the connections of the tenant that needs the most, bytes. Only current while the process has little memory left.
    pub(crate) largest_tenant_bytes: AtomicU64,
}

/// A counter for each cause. Arrays of this length have no default.
#[derive(Debug)]
pub(crate) struct ByCause(pub(crate) [AtomicU64; Cause::ALL.len()]);

impl Default for ByCause {
    fn default() -> Self {
        Self([const { AtomicU64::new(0) }; Cause::ALL.len()])
    }
}

impl WorkerStats {
    pub(crate) fn request_begun(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn request_ended(&self, cause: Option<Cause>) {
        if let Some(cause) = cause {
            self.failures.0[cause as usize].fetch_add(1, Ordering::Relaxed);
        }
        // Last, so that a reader who sees no request in flight also sees all failures.
        self.requests_ended.fetch_add(1, Ordering::Release);
    }

    /// Counts a request whose head could not be parsed.
    pub(crate) fn refused(&self, cause: Cause) {
        self.failures.0[cause as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn retry_refused(&self, cause: RetryRefusal) {
        self.retries_refused[cause as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Counts copies for mirrors.
    pub(crate) fn mirrored(&self, result: MirrorResult, count: u64) {
        self.mirrored[result as usize].fetch_add(count, Ordering::Relaxed);
    }

    /// Counts a connection that the proxy ended or did not serve.
    pub(crate) fn connection_failed(&self, cause: ConnectionCause) {
        self.connection_failures[cause as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn hop_event(&self, event: HopEvent) {
        self.hop_events[event as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn open(&self) -> u64 {
        let closed = self.connections_closed.load(Ordering::Relaxed);
        self.connections
            .load(Ordering::Relaxed)
            .saturating_sub(closed)
    }
}

/// Why a request was not sent again, although its rule permits it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetryRefusal {
    /// Too many retries to the backend are in flight.
    Budget,
    /// Too many requests wait before a retry.
    Waits,
    /// The endpoint had received a part of a body that was too long to be copied.
    Body,
}

impl RetryRefusal {
    pub(crate) const ALL: [Self; 3] = [Self::Budget, Self::Waits, Self::Body];

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Budget => "budget",
            Self::Waits => "waits",
            Self::Body => "body",
        }
    }
}

/// What happened to the copy of a request for a mirror.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MirrorResult {
    /// The mirror responded, with any status.
    Answered,
    /// No endpoint could be reached, or its connection broke.
    Failed,
    /// The mirror received the request, but did not respond in time.
    TimedOut,
    /// The mirror received the body too slowly.
    Behind,
    /// The original was not complete.
    Incomplete,
    /// Too many copies are in flight.
    Limited,
    /// The Gateway or the shard drains.
    Drained,
}

impl MirrorResult {
    pub(crate) const ALL: [Self; 7] = [
        Self::Answered,
        Self::Failed,
        Self::TimedOut,
        Self::Behind,
        Self::Incomplete,
        Self::Limited,
        Self::Drained,
    ];

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Answered => "answered",
            Self::Failed => "failed",
            Self::TimedOut => "timeout",
            Self::Behind => "behind",
            Self::Incomplete => "incomplete",
            Self::Limited => "limit",
            Self::Drained => "drained",
        }
    }
}
