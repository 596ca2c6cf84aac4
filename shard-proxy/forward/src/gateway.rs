//! The state of one Gateway that workers share.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use api::{GatewayKey, ListenerKey, TenantId};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::slo::RequestCounts;
use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::Mutex;
use shard_proxy_table::SubTable;

use crate::GatewayTable;
use crate::deprecated::RequestsByClass;
use crate::route_series::RouteSeries;
use crate::shares::Tenant;
use crate::sli::Fault;
use crate::tracer::Tracer;

/// One Gateway: its current table and its counters.
#[derive(Debug)]
pub(crate) struct Gateway {
    pub(crate) key: GatewayKey,
    /// `namespace/name`, for labels.
    pub(crate) label: String,
    pub(crate) table: ArcSwap<GatewayTable>,
    /// Its tenant, which owns its connections. Set at each activation.
    pub(crate) tenant: ArcSwap<Tenant>,
    pub(crate) route_series: Mutex<RouteSeries>,
    pub(crate) by_class: RequestsByClass,
    /// Open connections by listener port and client network, for ports with `connectionsPerClient`.
    pub(crate) client_connections: Mutex<BTreeMap<(u16, IpAddr), u32>>,
    /// The requests that the operator has got for the error budget.
    pub(crate) reported_requests: Mutex<RequestCounts>,
    /// Requests that have got 404, for stages.
    pub(crate) not_found: AtomicU64,
    tracer: ArcSwapOption<Tracer>,
    /// Whether it has a tracer. This is much cheaper to read.
    is_traced: AtomicBool,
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
    requests: AtomicU64,
    faults: [AtomicU64; Fault::ALL.len()],
    slow: AtomicU64,
    tunnels: AtomicU64,
    tunnel_bytes_received: AtomicU64,
    tunnel_bytes_sent: AtomicU64,
}

/// Sums over workers.
#[derive(Debug, Default)]
pub(crate) struct GatewayTotals {
    pub(crate) requests: RequestCounts,
    pub(crate) faults: [u64; Fault::ALL.len()],
    pub(crate) tunnels: u64,
    pub(crate) tunnel_bytes_received: u64,
    pub(crate) tunnel_bytes_sent: u64,
}

impl Gateway {
    pub(crate) fn new(key: GatewayKey, workers: usize) -> Arc<Self> {
        Arc::new(Self {
            label: key.to_string(),
            table: ArcSwap::from_pointee(SubTable::empty(key.clone())),
            tenant: ArcSwap::new(Tenant::new(TenantId::Namespace(key.namespace.to_string()))),
            route_series: Mutex::default(),
            by_class: RequestsByClass::default(),
            client_connections: Mutex::default(),
            not_found: AtomicU64::new(0),
            reported_requests: Mutex::default(),
            tracer: ArcSwapOption::empty(),
            is_traced: AtomicBool::new(false),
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
            .flat_map(|stats| [&stats.requests, &stats.tunnels]);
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
            || TenantId::Namespace(self.key.namespace.to_string()),
            |spec| spec.tenant.clone(),
        )
    }

    #[inline]
    pub(crate) fn tracer(&self) -> Option<Arc<Tracer>> {
        self.is_traced
            .load(Ordering::Relaxed)
            .then(|| self.tracer.load_full())?
    }

    pub(crate) fn set_tracer(&self, tracer: Option<Arc<Tracer>>) {
        self.is_traced.store(tracer.is_some(), Ordering::Relaxed);
        self.tracer.store(tracer);
    }

    /// Counts a request that has ended. Count it for its route first: [`RouteSeries`] relies on this order.
    #[inline]
    pub(crate) fn count_request(&self, worker: usize, fault: Option<Fault>, is_slow: bool) {
        let stats = &self.stats[worker];
        stats.requests.fetch_add(1, Ordering::Release);
        if let Some(fault) = fault {
            stats.faults[fault as usize].fetch_add(1, Ordering::Release);
        }
        if is_slow {
            stats.slow.fetch_add(1, Ordering::Release);
        }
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
            for (sum, count) in totals.faults.iter_mut().zip(&stats.faults) {
                *sum += count.load(Ordering::Acquire);
            }
            totals.requests.slow += stats.slow.load(Ordering::Acquire);
            totals.requests.total += stats.requests.load(Ordering::Acquire);
            totals.tunnels += stats.tunnels.load(Ordering::Relaxed);
            totals.tunnel_bytes_received += stats.tunnel_bytes_received.load(Ordering::Relaxed);
            totals.tunnel_bytes_sent += stats.tunnel_bytes_sent.load(Ordering::Relaxed);
        }
        totals.requests.failed = totals.faults.iter().sum();
        totals
    }
}
