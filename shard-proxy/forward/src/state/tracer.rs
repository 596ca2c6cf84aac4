//! How the requests of a Gateway are traced, and the spans that wait for their export.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use api_snapshot::config::Tracing;
use api_telemetry::otlp::{Collector, ServerSpan};
use tokio::sync::Notify;

use crate::tenancy::quota::{Quota, QuotaPart};
use crate::upstream::BackendHandle;

/// Memory for the spans of one worker: about 4,000. A tenant can use half of it. Further spans are dropped and counted.
const QUEUE_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Size of one export. Collectors accept 4 MiB by default.
const BATCH_BYTES_MAX: usize = 512 * 1024;

/// The settings of one Gateway, or those of all Gateways without an XTelemetryPolicy.
#[derive(Debug)]
pub(crate) struct Tracer {
    pub(crate) settings: Tracing,
    pub(crate) exporter: Exporter,
}

/// Where spans go.
#[derive(Debug)]
pub(crate) enum Exporter {
    Platform(Arc<Collector>),
    /// The collector of a tenant is a backend, so it has the same TLS, protected addresses and limits as those of routes.
    Tenant {
        collector: BackendHandle,
        service_name: String,
        dropped: AtomicU64,
        retries: AtomicU64,
    },
}

/// The spans of one worker. A tracer has an entry while a task exports its spans.
pub(crate) struct SpanQueue {
    memory: Arc<Quota>,
    /// By address. The task holds the tracer, so the address is not reused.
    waiting: RefCell<HashMap<*const Tracer, Batch>>,
    task_ended: Notify,
}

pub(crate) type Batch = Vec<(ServerSpan, QuotaPart)>;

/// The result of [`SpanQueue::push`].
pub(crate) enum Pushed {
    /// The caller must start the task for this tracer.
    First,
    Queued,
    Dropped,
}

impl SpanQueue {
    pub(crate) fn new() -> Self {
        Self {
            memory: Quota::new(QUEUE_BYTES_MAX),
            waiting: RefCell::default(),
            task_ended: Notify::new(),
        }
    }

    pub(crate) fn push(&self, tracer: &Arc<Tracer>, tenant: &str, span: ServerSpan) -> Pushed {
        let mut memory = self.memory.part(tenant);
        if !memory.grow(span.bytes()) {
            return Pushed::Dropped;
        }
        let (mut waiting, key) = (self.waiting.borrow_mut(), Arc::as_ptr(tracer));
        let pushed = if waiting.contains_key(&key) {
            Pushed::Queued
        } else {
            Pushed::First
        };
        waiting.entry(key).or_default().push((span, memory));
        pushed
    }

    /// Waits until no span is queued and no export is in progress. Cancel safe.
    pub(crate) async fn exported(&self) {
        while !self.waiting.borrow().is_empty() {
            self.task_ended.notified().await;
        }
    }

    /// The oldest spans of a tracer, and whether more wait. After `None`, its task must end.
    pub(crate) fn take(&self, tracer: &Arc<Tracer>) -> Option<(Batch, bool)> {
        let (mut waiting, key) = (self.waiting.borrow_mut(), Arc::as_ptr(tracer));
        let Some(mut batch) = waiting.remove(&key).filter(|spans| !spans.is_empty()) else {
            self.task_ended.notify_waiters();
            return None;
        };
        let mut bytes = 0;
        let last = batch.iter().position(|(span, _)| {
            bytes += span.bytes();
            bytes >= BATCH_BYTES_MAX
        });
        waiting.insert(
            key,
            last.map(|last| batch.split_off(last + 1))
                .unwrap_or_default(),
        );
        Some((batch, last.is_some()))
    }
}
