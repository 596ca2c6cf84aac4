//! The report about the load of the shard and its tenants.

use std::cmp::Reverse;
use std::time::{Duration, Instant, UNIX_EPOCH};

use api::GatewayKey;
use api_snapshot::slo::RequestBatch;
use api_snapshot::usage::{GATEWAYS_MAX, PortSet, Repeated, ShardUsage};
use rustix::time::{ClockId, clock_gettime};

use super::DataPlane;
use super::tenant_usage::{Period, TenantCounters};
use crate::tenancy::traffic::Reader;

/// Shortest time over which rates are measured. An earlier report repeats the last ones.
const PERIOD_MIN: Duration = Duration::from_millis(900);

/// Time for which reports repeat a batch of requests. A leader that reads no report for this long misses the batch.
const BATCH_PERIOD: Duration = Duration::from_secs(5);
/// The leader reads the reports each second.
const BATCH_READ_WITHIN: Duration = Duration::from_millis(1300);
/// Gateways in a batch. The requests of quieter ones wait for a later batch.
const BATCH_GATEWAYS_MAX: usize = 4096;

/// The last report, and the counters at its time.
#[derive(Default)]
pub(super) struct ReportState {
    /// With the CPU time of the process.
    measured_at: Option<(Instant, Duration)>,
    tenants: TenantCounters,
    usage: ShardUsage,
    batched_at: Option<Instant>,
    /// Whether a Gateway may have requests that no batch has. Otherwise, a report need not visit all Gateways a second time.
    has_unbatched: bool,
}

impl DataPlane {
    /// The target ports that are in use. Cost: O(sockets) after a change of the sockets.
    pub fn target_ports(&self) -> PortSet {
        self.sockets.lock().ports_at(self.config.target_address)
    }

    /// The load since the last call. Cost: O(tenants + Gateways).
    pub fn usage(&self) -> ShardUsage {
        let mut meter = self.meter.lock();
        if meter
            .measured_at
            .is_none_or(|(at, _)| at.elapsed() >= PERIOD_MIN)
        {
            meter.usage = self.measure(&mut meter);
        }
        let waking = self.backends.wakeables.wanted();
        ShardUsage {
            waking,
            draining_quic: self.draining_quic(),
            ..meter.usage.clone()
        }
    }

    fn draining_quic(&self) -> Vec<api::GatewayKey> {
        let mut draining = Vec::new();
        self.leaving_gateways.lock().retain(|key, gateway| {
            let leaving = gateway
                .upgrade()
                .filter(|gateway| gateway.is_leaving() && !gateway.is_removed());
            if leaving.as_ref().is_some_and(|gateway| {
                gateway
                    .quic_connections
                    .load(std::sync::atomic::Ordering::Relaxed)
                    > 0
            }) {
                draining.push(key.clone());
            }
            leaving.is_some()
        });
        draining
    }

    /// Reads the counters after the drain. Returns the number of reports that the leader needs to get all recent usage.
    pub async fn read_last_usage(&self) -> usize {
        // The workers publish their counts at this interval.
        tokio::time::sleep((2 * self.config.scheduler_interval).min(PERIOD_MIN)).await;
        // The last batch has the requests that the drain has cut off. It replaces the one before it.
        let batched_at = self.meter.lock().batched_at;
        if let Some(at) = batched_at {
            tokio::time::sleep(BATCH_READ_WITHIN.saturating_sub(at.elapsed())).await;
        }
        let mut meter = self.meter.lock();
        // A report can have made a batch meanwhile, which the leader has not read.
        meter.batched_at.take_if(|at| Some(*at) == batched_at);
        meter.usage = self.measure(&mut meter);
        let reports = meter.tenants.meters.reports_for_recent(Instant::now());
        reports.max(meter.usage.requests.is_some().into())
    }

    /// Waits until a request begins to wait for a backend at zero. The operator then needs a report at once. Cancel safe.
    pub async fn waking(&self) {
        self.backends.wakeables.waking.notified().await;
    }

    fn request_batch(&self, meter: &mut ReportState) -> Option<Repeated<RequestBatch>> {
        if meter
            .batched_at
            .is_some_and(|at| at.elapsed() < BATCH_PERIOD)
        {
            return meter.usage.requests.take();
        }
        let workers = || self.metrics.workers.iter();
        let has_listener_counts = workers().any(|worker| !worker.listeners.lock().is_empty());
        if !std::mem::take(&mut meter.has_unbatched) && !has_listener_counts {
            return None;
        }
        let stand_ins = self.members.stand_ins.all();
        let gateways = self.gateways.lock();
        let used = gateways
            .values()
            .chain(&stand_ins)
            .filter(|of| of.take_unread(Reader::Batches));
        let new = used.map(|gateway| {
            let now = [&gateway.own, &gateway.of_guests].map(|traffic| traffic.totals().requests);
            let reported = *gateway.reported_requests.lock();
            let [mut all, of_guests] = [0, 1].map(|at| now[at].since(reported[at]));
            all += of_guests;
            (gateway, now, of_guests, all)
        });
        let mut new = Vec::from_iter(new.filter(|(.., all)| all.total > 0));
        new.sort_by_key(|(.., all)| Reverse(all.total));
        for (gateway, ..) in new.drain(new.len().min(BATCH_GATEWAYS_MAX)..) {
            gateway.own.mark_unread();
            meter.has_unbatched = true;
        }
        if new.is_empty() && !has_listener_counts {
            return None;
        }
        meter.batched_at = Some(Instant::now());
        let mut batch = RequestBatch {
            id: unix_micros(),
            ..RequestBatch::default()
        };
        let mut tables = Vec::new();
        for (position, (gateway, now, of_guests, all)) in (0..).zip(new) {
            *gateway.reported_requests.lock() = now;
            batch.gateways.push((gateway.key.clone(), all));
            batch
                .of_guests
                .extend((of_guests.total > 0).then_some((position, of_guests)));
            tables.push(gateway.table.load_full());
        }
        drop(gateways);
        let responses: Vec<_> = workers()
            .map(|worker| worker.responses.lock().take())
            .collect();
        let counts = workers().flat_map(|worker| worker.listeners.lock().take());
        batch.listeners = super::listener_counts::select(counts);
        let has_ejections = self.backends.ejections().now() > 0;
        super::routes::add_to(&mut batch, &tables, &responses, has_ejections);
        Some(batch.into())
    }

    fn measure(&self, meter: &mut ReportState) -> ShardUsage {
        let cpu = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
        let before = meter.measured_at.replace((Instant::now(), cpu));
        // The first report has no rates: its period would be the start of the process.
        let (elapsed, cpu) = before.map_or((Duration::MAX, Duration::ZERO), |(at, before)| {
            (at.elapsed(), cpu.saturating_sub(before))
        });
        let period = Period {
            end: Instant::now(),
            length: elapsed,
            id: unix_micros(),
        };
        let (config, connections) = (&self.config, self.load().connections);
        let mut usage = ShardUsage {
            cpu_millis: period.per_sec(cpu.as_millis() as u64),
            cpu_millis_max: config
                .cpu_millis_max
                .unwrap_or(u32::MAX)
                .min(1000 * config.workers as u32),
            connections_percent: (100 * connections / self.shares.max() as u64) as u32,
            connections: Some(connections as u32),
            memory_percent: config.memory.map_or(0, |limit| {
                (100 * (limit.used_bytes)() / limit.max_bytes.max(1)) as u32
            }),
            memory_bytes_max: config.memory.map(|limit| limit.max_bytes),
            node: config.node.clone(),
            zone: self.backends.zone(),
            awake: self.backends.take_awake(),
            stages: self.observe_stages(),
            issuer_failures: self.policies.issuer_failures.recent(Instant::now()),
            ignored_answers: self.policies.ignored_answers.recent(Instant::now()),
            gateways: self.gateway_rates(meter, period),
            requests: self.request_batch(meter),
            ..ShardUsage::default()
        };
        meter.tenants.report(&self.shares, period, &mut usage);
        usage
    }

    /// The rates of the busiest Gateways.
    fn gateway_rates(&self, meter: &mut ReportState, period: Period) -> Vec<(GatewayKey, u32)> {
        let gateways = self.gateways.lock();
        let traffic = gateways
            .iter()
            .map(|(key, gateway)| (key, gateway.take_traffic()));
        let mut traffic = Vec::from_iter(traffic.filter(|(_, count)| *count > 0));
        // Stand-ins get no rate, because their clients are no load that a move could relieve.
        let is_served = |member: &GatewayKey| gateways.contains_key(member);
        let has_stand_ins = self.members.stand_ins.sweep(period.end, is_served);
        meter.has_unbatched |= has_stand_ins || !traffic.is_empty();
        traffic.sort_unstable_by_key(|(_, count)| Reverse(*count));
        let rates = traffic.into_iter().take(GATEWAYS_MAX);
        let rates = rates.map(|(key, count)| (key.clone(), period.per_sec(count)));
        rates.filter(|(_, rate)| *rate > 0).collect()
    }
}

fn unix_micros() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64
}
