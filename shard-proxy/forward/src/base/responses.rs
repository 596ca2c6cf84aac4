//! Counts the responses of each rule by their outcome, and keeps a few requests with errors. Each report to the operator takes them.
//!
//! **Invariants**
//! - A tenant's counts have a limit, so neither its routes nor the statuses of its backends displace those of others.
//! - Successes cannot displace errors, because each has its own slots.

mod buckets;
mod target;

use std::any::Any;
use std::collections::hash_map::Entry;
use std::sync::{Arc, Weak};
use std::time::Duration;

use api::BackendKey;
use api_snapshot::responses::{Outcome, ResponseCount, Sample, SlotLimits, Slots};
use foldhash::{HashMap, HashMapExt};
use shard_proxy_table::{RouteCounters, Rule};

use self::buckets::Buckets;
pub(crate) use self::target::RequestTarget;
use crate::base::cause::Cause;

/// For the counts of one worker, of up to about 500 bytes each.
const SLOTS: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 1024,
    total_max: 8192,
};
/// Samples of one count.
const SAMPLES_MAX: usize = 3;

/// The responses of one worker since the last report.
#[derive(Debug)]
pub(crate) struct ResponseCounters {
    /// By the address of the rule, and [`FinishedRequest::outcome_key`].
    counts: HashMap<(usize, u64), Box<Count>>,
    /// By [`RequestDetails::tenant_key`], and whether the outcome is an error.
    slots: Slots<(usize, bool)>,
    /// Responses that got no slot, since the start.
    pub(crate) omitted: u64,
}

/// How a request has ended.
#[derive(Clone, Copy)]
pub(crate) struct FinishedRequest {
    pub(crate) status: u16,
    pub(crate) grpc_status: Option<u8>,
    pub(crate) cause: Option<Cause>,
    /// The position in the rule of the backend for the last attempt.
    pub(crate) backend: Option<u8>,
    pub(crate) is_failure: bool,
    pub(crate) latency: Duration,
}

/// Details that are read only when a count is created or a sample is taken.
pub(crate) trait RequestDetails {
    /// Differs for each tenant. Comparing names would miss the CPU's caches for most of them.
    fn tenant_key(&self) -> usize;
    fn backend(&self) -> Option<&BackendKey>;
    fn sample(&self) -> Sample;
}

/// The responses of one rule with one outcome.
#[derive(Debug)]
pub(crate) struct Count {
    /// Keeps the allocation, so that its address stays a unique key. It is weak, so that the connections of removed backends close.
    /// `dyn Any` avoids a cycle of modules: backends count into the statistics that contain this.
    pub(crate) rule: Weak<dyn Any + Send + Sync>,
    /// Identifies the route, also across versions of the rule. Its names would miss the CPU's caches.
    pub(crate) route_counters: Arc<RouteCounters>,
    outcome: Outcome,
    /// How many more samples it takes.
    wanted_samples: usize,
    samples: Vec<Sample>,
    buckets: Buckets,
}

impl Default for ResponseCounters {
    fn default() -> Self {
        Self {
            counts: HashMap::default(),
            slots: Slots::new(SLOTS),
            omitted: 0,
        }
    }
}

impl ResponseCounters {
    #[inline]
    pub(crate) fn count<B: Any + Send + Sync>(
        &mut self,
        rule: &Arc<Rule<B>>,
        request: &impl RequestDetails,
        finished: FinishedRequest,
    ) {
        let key = (Arc::as_ptr(rule).addr(), finished.outcome_key());
        match self.counts.get_mut(&key) {
            Some(count) => count.add(request, finished),
            None => self.count_first(key, rule, request, finished),
        }
    }

    /// Most requests of a quiet tenant are the first of their rule in a report.
    #[inline(never)]
    fn count_first<B: Any + Send + Sync>(
        &mut self,
        key: (usize, u64),
        rule: &Arc<Rule<B>>,
        request: &impl RequestDetails,
        finished: FinishedRequest,
    ) {
        let outcome = Outcome {
            status: finished.status,
            grpc_status: finished.grpc_status.filter(|status| *status != 0),
            flag: finished.cause.map(|cause| cause.flag().to_owned()),
            is_failure: finished.is_failure,
            backend: request.backend().cloned(),
            unknown_host: None,
        };
        let is_error = outcome.is_error();
        let owner = (request.tenant_key(), is_error);
        match self.counts.entry(key) {
            Entry::Vacant(slot) if self.slots.take(&owner) => {
                let count = slot.insert(Box::new(Count {
                    rule: Arc::<Rule<B>>::downgrade(rule),
                    route_counters: Arc::clone(&rule.counters),
                    outcome,
                    wanted_samples: if is_error { SAMPLES_MAX } else { 0 },
                    samples: Vec::new(),
                    buckets: Buckets::EMPTY,
                }));
                count.add(request, finished);
            }
            _ => self.omitted += 1,
        }
    }

    /// Returns all counts, and frees their slots. It visits no count, because a worker waits meanwhile.
    pub(crate) fn take(&mut self) -> Self {
        let next = Self {
            counts: HashMap::with_capacity(self.len()),
            omitted: self.omitted,
            ..Self::default()
        };
        std::mem::replace(self, next)
    }

    pub(crate) fn len(&self) -> usize {
        self.counts.len()
    }

    pub(crate) fn counts(&self) -> impl Iterator<Item = &Count> {
        self.counts.values().map(AsRef::as_ref)
    }
}

impl FinishedRequest {
    /// Differs for each outcome of one rule.
    #[inline]
    fn outcome_key(self) -> u64 {
        let cause = self.cause.map_or(u8::MAX, |cause| cause as u8);
        let [high, low] = self.status.to_be_bytes();
        u64::from_le_bytes([
            high,
            low,
            cause,
            self.backend.unwrap_or(u8::MAX),
            self.grpc_status.unwrap_or(0),
            self.is_failure.into(),
            0,
            0,
        ])
    }
}

impl Count {
    #[inline]
    fn add(&mut self, request: &impl RequestDetails, finished: FinishedRequest) {
        self.buckets.add(finished.latency);
        if self.wanted_samples > 0 {
            self.add_sample(request);
        }
    }

    #[cold]
    fn add_sample(&mut self, request: &impl RequestDetails) {
        self.wanted_samples -= 1;
        self.samples.push(request.sample());
    }

    pub(crate) fn is_error(&self) -> bool {
        self.outcome.is_error()
    }

    /// Adds it to the counts of its route, which can have the same outcome from another rule or worker.
    pub(crate) fn add_to(&self, counts: &mut Vec<ResponseCount>) {
        let latencies = self.buckets.latencies();
        match counts.iter_mut().find(|of| of.outcome == self.outcome) {
            Some(known) => {
                known.latencies.add(&latencies);
                known.samples.extend_from_slice(&self.samples);
                known.samples.truncate(SAMPLES_MAX);
            }
            None => counts.push(ResponseCount {
                outcome: self.outcome.clone(),
                latencies,
                samples: self.samples.clone(),
            }),
        }
    }
}
