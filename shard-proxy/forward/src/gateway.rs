//! The state of one Gateway that workers share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use api::{GatewayKey, ListenerKey, TenantId};
use api_snapshot::config::ListenerProtocol;
use api_telemetry::metrics::{DurationHistogram, HistogramValue};
use arc_swap::ArcSwap;
use http::StatusCode;
use shard_proxy_table::SubTable;

use crate::GatewayTable;
use crate::shares::Tenant;

/// One Gateway: its current table and its counters.
#[derive(Debug)]
pub(crate) struct Gateway {
    pub(crate) key: GatewayKey,
    /// `namespace/name`, for labels.
    pub(crate) label: String,
    pub(crate) table: ArcSwap<GatewayTable>,
    /// Its tenant, which owns its connections. Set at each activation.
    pub(crate) tenant: ArcSwap<Tenant>,
    removed: AtomicBool,
    is_front: AtomicBool,
    /// [`Gateway::take_traffic`] so far.
    reported_traffic: AtomicU64,
    /// Listener ports whose public port is different, with that port.
    public_ports: ArcSwap<BTreeMap<u16, u16>>,
    /// One for each worker, so that workers share no cache line.
    stats: Box<[GatewayStats]>,
}

/// Counters of one worker for one Gateway.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(crate) struct GatewayStats {
    /// By first digit of the status, 1 to 5.
    by_class: [AtomicU64; 5],
    duration: DurationHistogram,
    tunnels: AtomicU64,
    tunnel_bytes_received: AtomicU64,
    tunnel_bytes_sent: AtomicU64,
}

/// Sums over workers.
#[derive(Debug, Default)]
pub(crate) struct GatewayTotals {
    pub(crate) by_class: [u64; 5],
    pub(crate) duration: HistogramValue,
    pub(crate) tunnels: u64,
    pub(crate) tunnel_bytes_received: u64,
    pub(crate) tunnel_bytes_sent: u64,
}

impl Gateway {
    pub(crate) fn new(key: GatewayKey, workers: usize) -> Arc<Self> {
        Arc::new(Self {
            label: key.to_string(),
            table: ArcSwap::from_pointee(SubTable::empty(key.clone())),
            tenant: ArcSwap::new(Tenant::new(TenantId::Namespace(key.namespace.clone()))),
            removed: AtomicBool::new(false),
            is_front: AtomicBool::new(false),
            reported_traffic: AtomicU64::new(0),
            public_ports: ArcSwap::default(),
            stats: (0..workers).map(|_| GatewayStats::default()).collect(),
            key,
        })
    }

    /// Whether this shard no longer serves it, so that its connections must end.
    pub(crate) fn is_removed(&self) -> bool {
        self.removed.load(Ordering::Relaxed)
    }

    /// Whether other Gateways share its address.
    pub(crate) fn is_front(&self) -> bool {
        self.is_front.load(Ordering::Relaxed)
    }

    pub(crate) fn set_front(&self, is_front: bool) {
        self.is_front.store(is_front, Ordering::Relaxed);
    }

    /// Requests and tunnels since the last call.
    pub(crate) fn take_traffic(&self) -> u64 {
        let counts = self
            .stats
            .iter()
            .flat_map(|stats| stats.by_class.iter().chain([&stats.tunnels]));
        let total = counts.map(|count| count.load(Ordering::Relaxed)).sum();
        total - self.reported_traffic.swap(total, Ordering::Relaxed)
    }

    pub(crate) fn set_removed(&self, removed: bool) {
        self.removed.store(removed, Ordering::Relaxed);
    }

    /// The public port of a listener port if this Gateway has a listener for the host there; otherwise the port itself.
    pub(crate) fn public_port(&self, port: u16, host: &str) -> u16 {
        let ports = self.public_ports.load();
        match ports.get(&port) {
            Some(public) if self.table.load().listener_for(port, host).is_some() => *public,
            _ => port,
        }
    }

    /// The listener of a port that carries any protocol over TCP.
    pub(crate) fn tcp_listener(&self, port: u16) -> Option<ListenerKey> {
        let table = self.table.load();
        let listener = table.listener_for(port, "")?;
        (listener.spec.protocol == ListenerProtocol::Tcp).then(|| listener.key.clone())
    }

    /// Sets the public port of each listener port.
    pub(crate) fn set_public_ports(&self, ports: impl Iterator<Item = (u16, u16)>) {
        let different = ports.filter(|(port, public)| port != public).collect();
        self.public_ports.store(Arc::new(different));
    }

    pub(crate) fn tenant_id(&self) -> TenantId {
        let table = self.table.load();
        table.spec().map_or_else(
            || TenantId::Namespace(self.key.namespace.clone()),
            |spec| spec.tenant.clone(),
        )
    }

    /// Counts one answered request.
    pub(crate) fn record(&self, worker: usize, status: StatusCode, took: Duration) {
        let stats = &self.stats[worker];
        let class = usize::from(status.as_u16() / 100).clamp(1, 5) - 1;
        stats.by_class[class].fetch_add(1, Ordering::Relaxed);
        stats.duration.record(took);
    }

    pub(crate) fn tunnel_begun(&self, worker: usize) {
        self.stats[worker].tunnels.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts bytes from a client and to it.
    pub(crate) fn tunnel_passed(&self, worker: usize, received: u64, sent: u64) {
        let stats = &self.stats[worker];
        let add = |count: &AtomicU64, bytes| count.fetch_add(bytes, Ordering::Relaxed);
        add(&stats.tunnel_bytes_received, received);
        add(&stats.tunnel_bytes_sent, sent);
    }

    pub(crate) fn totals(&self) -> GatewayTotals {
        let mut totals = GatewayTotals::default();
        for stats in &self.stats {
            for (sum, count) in totals.by_class.iter_mut().zip(&stats.by_class) {
                *sum += count.load(Ordering::Relaxed);
            }
            stats.duration.add_to(&mut totals.duration);
            totals.tunnels += stats.tunnels.load(Ordering::Relaxed);
            totals.tunnel_bytes_received += stats.tunnel_bytes_received.load(Ordering::Relaxed);
            totals.tunnel_bytes_sent += stats.tunnel_bytes_sent.load(Ordering::Relaxed);
        }
        totals
    }
}
