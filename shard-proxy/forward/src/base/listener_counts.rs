//! Counts the clients that no HTTP rule counts, by listener and outcome, and keeps a few with errors.
//! Each report to the operator takes them.
//!
//! **Invariants**
//! - A namespace's counts have a limit, so it does not displace those of others.
//! - No key contains text of a client, so random hosts need no further count.

use std::collections::hash_map::Entry;
use std::hash::BuildHasher;
use std::time::Duration;

use api::{BackendKey, GatewayKey, ListenerKey, ListenerOwner, RouteKey};
use api_snapshot::responses::{
    Latencies, ListenerCount, Outcome, ResponseCount, Sample, SlotLimits, Slots, UnknownHost,
};
use foldhash::HashMap;
use foldhash::quality::RandomState;

/// For the counts of one worker, of up to about 1,500 bytes each.
const SLOTS: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 256,
    total_max: 2048,
};
/// Samples of one count.
const SAMPLES_MAX: usize = 3;

/// Where and how a client has ended.
#[derive(Clone, Copy, Hash)]
pub(crate) struct Ending<'a> {
    pub(crate) gateway: &'a GatewayKey,
    pub(crate) listener: Option<&'a ListenerKey>,
    pub(crate) route: Option<&'a RouteKey>,
    pub(crate) backend: Option<&'a BackendKey>,
    pub(crate) unknown_host: Option<UnknownHost>,
    /// [`Outcome::CONNECTION`] for a connection.
    pub(crate) status: u16,
    pub(crate) flag: Option<&'static str>,
    pub(crate) is_failure: bool,
}

/// The counts of one worker since the last report.
#[derive(Debug)]
pub(crate) struct ListenerCounters {
    /// By the hash of an [`Ending`], so that a look-up copies no name. Its seed is secret, and a
    /// collision of 64 bits would only add two displayed numbers.
    counts: HashMap<u64, ListenerCount>,
    hasher: RandomState,
    /// By the hash of a namespace, and whether the outcome is an error.
    slots: Slots<(u64, bool)>,
    /// Clients that got no slot, since the start.
    pub(crate) omitted: u64,
}

impl Default for ListenerCounters {
    fn default() -> Self {
        Self {
            counts: HashMap::default(),
            hasher: RandomState::default(),
            slots: Slots::new(SLOTS),
            omitted: 0,
        }
    }
}

impl ListenerCounters {
    /// Counts one client. `sample` is called only for the first few errors of a count.
    pub(crate) fn count(
        &mut self,
        ending: Ending<'_>,
        latency: Duration,
        sample: impl FnOnce() -> Sample,
    ) {
        let count = match self.counts.entry(self.hasher.hash_one(ending)) {
            Entry::Occupied(known) => &mut known.into_mut().count,
            Entry::Vacant(free) => {
                let new = ending.empty_count();
                let namespace = self.hasher.hash_one(ending.namespace());
                if !self.slots.take(&(namespace, new.count.outcome.is_error())) {
                    self.omitted += 1;
                    return;
                }
                &mut free.insert(new).count
            }
        };
        count.latencies.record(latency);
        if count.samples.len() < SAMPLES_MAX && count.outcome.is_error() {
            count.samples.push(sample());
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns all counts, and frees their slots. It visits no count, because a worker waits meanwhile.
    pub(crate) fn take(&mut self) -> impl Iterator<Item = ListenerCount> + use<> {
        self.slots = Slots::new(SLOTS);
        std::mem::take(&mut self.counts).into_values()
    }
}

impl Ending<'_> {
    /// The namespace of the object that the count is for.
    fn namespace(&self) -> &str {
        match (self.route, self.listener.map(|listener| &listener.owner)) {
            (Some(route), _) => &route.namespace,
            (None, Some(ListenerOwner::ListenerSet(set))) => &set.namespace,
            (None, Some(ListenerOwner::Gateway) | None) => &self.gateway.namespace,
        }
    }

    fn empty_count(&self) -> ListenerCount {
        ListenerCount {
            gateway: self.gateway.clone(),
            listener: self.listener.cloned(),
            route: self.route.cloned(),
            count: ResponseCount {
                outcome: Outcome {
                    status: self.status,
                    grpc_status: None,
                    flag: self.flag.map(str::to_owned),
                    is_failure: self.is_failure,
                    backend: self.backend.cloned(),
                    unknown_host: self.unknown_host,
                },
                latencies: Latencies::default(),
                samples: Vec::new(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refuse(counters: &mut ListenerCounters, gateway: &GatewayKey) {
        let ending = Ending {
            gateway,
            listener: None,
            route: None,
            backend: None,
            unknown_host: None,
            status: Outcome::CONNECTION,
            flag: Some("tls"),
            is_failure: false,
        };
        counters.count(ending, Duration::ZERO, || Sample {
            at_ms: 0,
            method: String::new(),
            url: "tls://shop.test".into(),
            client: [192, 0, 2, 1].into(),
            latency_ms: 0,
            policy: None,
            error: None,
            alert: None,
        });
    }

    #[test]
    fn a_noisy_namespace_displaces_only_its_own_counts() {
        let (mut counters, quiet) = (ListenerCounters::default(), GatewayKey::new("quiet", "web"));
        for number in 0..1000 {
            refuse(
                &mut counters,
                &GatewayKey::new("noisy", &number.to_string()),
            );
        }
        (0..10).for_each(|_| refuse(&mut counters, &quiet));
        assert_eq!(counters.omitted, 1000 - SLOTS.per_owner_max as u64);
        let own = counters.take().filter(|count| count.gateway == quiet);
        let own: Vec<_> = own
            .map(|own| (own.count.latencies.count(), own.count.samples.len()))
            .collect();
        assert_eq!(own, [(10, SAMPLES_MAX)]);
        refuse(&mut counters, &GatewayKey::new("noisy", "next"));
        assert!(!counters.is_empty(), "a report frees the slots");
    }
}
