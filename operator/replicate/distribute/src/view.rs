//! The shards as the admin API and the metrics show them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use api::ShardId;
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use parking_lot::Mutex;
use serde::Serialize;

use crate::event::{Event, ShardLoad};

/// A shard that was connected since this replica started.
#[derive(Debug, Clone, Serialize)]
pub struct ShardView {
    /// The shard.
    pub shard: ShardId,
    /// Whether it has a stream to this replica or, on the leader, to any replica.
    pub connected: bool,
    /// Number of Gateways that are placed on it.
    pub gateways: usize,
    /// Its newest load report.
    #[serde(flatten)]
    pub load: ShardLoad,
    /// The thread that has ended its last stream, until it connects again.
    #[serde(rename = "stuckThread", skip_serializing_if = "Option::is_none")]
    pub stuck_thread: Option<String>,
    /// When its newest report arrived.
    #[serde(skip)]
    pub reported_at: Option<Instant>,
    /// When it has last reported that it stops as planned.
    #[serde(skip)]
    pub stopping_at: Option<Instant>,
}

/// All shards whose events this replica receives: its own, and on the leader those of all replicas.
#[derive(Debug, Default)]
pub(crate) struct ShardViews {
    shards: Mutex<BTreeMap<ShardId, ShardView>>,
    leads: AtomicBool,
    /// A shard holds requests for a backend at zero.
    pub(crate) waking: tokio::sync::Notify,
}

impl ShardViews {
    /// All shards in ascending order.
    pub(crate) fn list(&self) -> Vec<ShardView> {
        self.shards.lock().values().cloned().collect()
    }

    /// Only the leader reports load metrics, so that a sum over all replicas is correct.
    pub(crate) fn set_leads(&self, leads: bool) {
        self.leads.store(leads, Ordering::Relaxed);
    }

    /// Applies an event; `gateways` returns the number of Gateways on a shard.
    pub(crate) fn update(&self, event: &Event, gateways: impl FnOnce(ShardId) -> usize) {
        let (shard, connected, load) = match event {
            Event::Connected(shard) => (*shard, true, None),
            Event::Disconnected(shard) | Event::Stuck(shard, _) => (*shard, false, None),
            Event::Load(shard, load) => (*shard, true, Some(load)),
            _ => return,
        };
        let mut shards = self.shards.lock();
        let view = shards.entry(shard).or_insert_with(|| ShardView {
            shard,
            connected,
            gateways: 0,
            load: ShardLoad::default(),
            stuck_thread: None,
            reported_at: None,
            stopping_at: None,
        });
        view.connected = connected;
        view.stuck_thread = match event {
            Event::Stuck(_, thread) => Some(thread.clone()),
            _ => None,
        };
        view.gateways = gateways(shard);
        if let Some(load) = load {
            view.load = load.clone();
            view.reported_at = Some(Instant::now());
            if load.usage.is_stopping {
                view.stopping_at = view.reported_at;
            }
            if !load.usage.waking.is_empty() {
                self.waking.notify_one();
            }
        }
    }
}

impl Source for ShardViews {
    fn collect(&self, sink: &mut dyn Sink) {
        if !self.leads.load(Ordering::Relaxed) {
            return;
        }
        for view in self.list().iter().filter(|view| view.connected) {
            let shard = view.shard.to_string();
            let labels = [("shard", shard.as_str())];
            let gauges = [
                (names::SHARD_CONNECTIONS, view.load.connections),
                (names::SHARD_REQUESTS, view.load.requests_in_flight),
                (names::SHARD_MEMORY, view.load.rss_bytes),
            ];
            for (desc, value) in gauges {
                sink.gauge(desc, &labels, value as f64);
            }
        }
    }
}
