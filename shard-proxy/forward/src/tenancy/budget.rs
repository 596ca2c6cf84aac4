//! This shard's share of a tenant's budget, and what the tenant uses. The control side sets the limits; workers take from them.
//!
//! A limit that is not set costs one load of an atomic.

mod rate;

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::{Duration, Instant};

use api_snapshot::metering::UsageCounts;
use api_snapshot::slo::RequestCounts;
use api_snapshot::tenancy::{Budget, DEFAULT_WEIGHT};
use arc_swap::ArcSwap;
use parking_lot::Mutex;

use self::rate::Rate;

/// What has refused or delayed traffic of a tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Limit {
    RequestRate,
    RequestsInFlight,
    ConnectionRate,
    Connections,
    ClientConnections,
    ByteRate,
    /// Not a budget: the shard is full.
    FairShare,
}

impl Limit {
    pub(crate) const ALL: [Self; 7] = [
        Self::RequestRate,
        Self::RequestsInFlight,
        Self::ConnectionRate,
        Self::Connections,
        Self::ClientConnections,
        Self::ByteRate,
        Self::FairShare,
    ];

    /// The name of the field in a Tenant.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::RequestRate => "requestsPerSecond",
            Self::RequestsInFlight => "requestsInFlight",
            Self::ConnectionRate => "connectionsPerSecond",
            Self::Connections => "connections",
            Self::ClientConnections => "connectionsPerClient",
            Self::ByteRate => "bytesPerSecond",
            Self::FairShare => "fairShare",
        }
    }
}

/// The limits of a tenant on this shard, and its counters. A maximum of 0 means that there is none.
#[derive(Debug, Default)]
pub(crate) struct Account {
    /// The budget for all shards together.
    pub(crate) budget: ArcSwap<Budget>,
    weight: AtomicU32,
    request_rate: Rate,
    connection_rate: Rate,
    pub(crate) byte_rate: Rate,
    in_flight: AtomicU64,
    in_flight_max: AtomicU64,
    connections_max: AtomicU64,
    client_connections_max: AtomicU64,
    /// Connections of each client network, only with a limit for them. Bounded by the open connections.
    clients: Mutex<HashMap<IpAddr, u64>>,
    /// Increases when the tenant's clients should open new connections.
    pub(crate) reconnects: AtomicU32,
    /// Reports until `reconnects` increases again; 0 for never.
    reports_until_reconnect: AtomicU32,
    pub(crate) limited: [AtomicU64; Limit::ALL.len()],
    /// The part of `limited` that was refused, not delayed.
    pub(crate) refused: AtomicU64,
    pub(crate) requests: AtomicU64,
    pub(crate) cpu_nanos: AtomicU64,
    pub(crate) received_bytes: AtomicU64,
    pub(crate) sent_bytes: AtomicU64,
    /// See [`UsageCounts::as_guest`].
    pub(crate) as_guest: Mutex<RequestCounts>,
}

impl Account {
    /// All that the workers have published.
    pub(crate) fn usage(&self) -> UsageCounts {
        UsageCounts {
            requests: self.requests.load(Relaxed),
            received_bytes: self.received_bytes.load(Relaxed),
            sent_bytes: self.sent_bytes.load(Relaxed),
            cpu_micros: self.cpu_nanos.load(Relaxed) / 1000,
            as_guest: *self.as_guest.lock(),
        }
    }

    /// A number that changes with each use and each refusal. It takes no lock.
    pub(crate) fn activity(&self) -> u64 {
        let counters = [
            &self.requests,
            &self.received_bytes,
            &self.sent_bytes,
            &self.cpu_nanos,
            &self.refused,
        ];
        let counts = counters.into_iter().map(|count| count.load(Relaxed));
        counts.fold(0, u64::wrapping_add)
    }

    /// Whether a demand is not reported yet, or the reports count down to a reconnect.
    pub(crate) fn needs_report(&self) -> bool {
        let rates = [&self.request_rate, &self.connection_rate, &self.byte_rate];
        rates.into_iter().any(Rate::has_demand) || self.reports_until_reconnect.load(Relaxed) != 0
    }

    /// Sets the limits to a share of the budget, 0 to 1.
    pub(crate) fn set(&self, weight: u32, budget: Budget, share: f64) {
        self.weight.store(weight, Relaxed);
        let before = self.budget.swap(Arc::new(budget));
        for (rate, per_sec) in self.rates(&budget) {
            rate.set(per_sec.map(|per_sec| per_sec as f64), share);
            if *before != budget {
                rate.reset();
            }
        }
        let part = |max: Option<u64>| max.map_or(0, |max| (max as f64 * share).ceil() as u64);
        self.in_flight_max
            .store(part(budget.requests_in_flight), Relaxed);
        self.connections_max
            .store(part(budget.connections), Relaxed);
        self.client_connections_max
            .store(budget.connections_per_client.unwrap_or(0), Relaxed);
    }

    fn rates(&self, budget: &Budget) -> [(&Rate, Option<u64>); 3] {
        [
            (&self.request_rate, budget.requests_per_second),
            (&self.connection_rate, budget.connections_per_second),
            (&self.byte_rate, budget.bytes_per_second),
        ]
    }

    pub(crate) fn weight(&self) -> u32 {
        match self.weight.load(Relaxed) {
            0 => DEFAULT_WEIGHT,
            weight => weight,
        }
    }

    /// Admits or refuses a request. After `Ok(true)`, it counts as in flight, and [`Account::end_request`] must follow.
    #[inline]
    pub(crate) fn admit_request(&self, now: Instant) -> Result<bool, Limit> {
        let max = self.in_flight_max.load(Relaxed);
        if max != 0 && self.in_flight.load(Relaxed) >= max {
            return Err(self.refuse(Limit::RequestsInFlight));
        }
        if self.request_rate.is_limited() && !self.request_rate.try_take(1, now) {
            return Err(self.refuse(Limit::RequestRate));
        }
        if max != 0 {
            self.in_flight.fetch_add(1, Relaxed);
        }
        Ok(max != 0)
    }

    pub(crate) fn end_request(&self) {
        self.in_flight.fetch_sub(1, Relaxed);
    }

    /// Admits a connection beside `open` others. After `Ok(true)`, it counts for its client, and [`Account::end_connection`] must follow.
    pub(crate) fn admit_connection(&self, open: usize, client: IpAddr) -> Result<bool, Limit> {
        let open_max = self.connections_max.load(Relaxed);
        if open_max != 0 && open as u64 >= open_max {
            return Err(self.refuse(Limit::Connections));
        }
        let max = self.client_connections_max.load(Relaxed);
        if max != 0 {
            let mut clients = self.clients.lock();
            let count = clients.entry(client).or_default();
            if *count >= max {
                return Err(self.refuse(Limit::ClientConnections));
            }
            *count += 1;
        }
        Ok(max != 0)
    }

    pub(crate) fn end_connection(&self, client: IpAddr) {
        let mut clients = self.clients.lock();
        match clients.get_mut(&client) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(clients.remove(&client)),
        }
    }

    /// Whether the budget limits the number or the rate of connections.
    pub(crate) fn limits_connections(&self) -> bool {
        self.connection_rate.is_limited()
            || self.connections_max.load(Relaxed) != 0
            || self.client_connections_max.load(Relaxed) != 0
    }

    /// How long a new connection must wait for the rate of connections.
    pub(crate) fn connection_delay(&self) -> Duration {
        self.delay(&self.connection_rate, 1, Limit::ConnectionRate)
    }

    /// Counts bytes that have passed. Returns how long the next ones must wait.
    pub(crate) fn byte_delay(&self, bytes: u64) -> Duration {
        self.delay(&self.byte_rate, bytes, Limit::ByteRate)
    }

    /// As [`Account::connection_delay`], where nothing can wait: on a shared address, and for UDP.
    pub(crate) fn take_connection(&self) -> Result<(), Limit> {
        self.take(&self.connection_rate, 1, Limit::ConnectionRate)
    }

    /// As [`Account::byte_delay`], for a datagram.
    pub(crate) fn take_bytes(&self, bytes: usize) -> Result<(), Limit> {
        self.take(&self.byte_rate, bytes as u64, Limit::ByteRate)
    }

    fn delay(&self, rate: &Rate, units: u64, limit: Limit) -> Duration {
        let delay = if rate.is_limited() {
            rate.reserve(units, Instant::now())
        } else {
            Duration::ZERO
        };
        if !delay.is_zero() {
            self.limited[limit as usize].fetch_add(1, Relaxed);
        }
        delay
    }

    fn take(&self, rate: &Rate, units: u64, limit: Limit) -> Result<(), Limit> {
        match !rate.is_limited() || rate.try_take(units, Instant::now()) {
            true => Ok(()),
            false => Err(self.refuse(limit)),
        }
    }

    /// The tenant has more shards, which get only new connections. Clients reconnect now, and again after a minute, because the moves of
    /// many Gateways can take that long.
    pub(crate) fn spread_connections(&self) {
        self.reconnects.fetch_add(1, Relaxed);
        self.reports_until_reconnect.store(60, Relaxed);
    }

    /// Call it for each report, once a second.
    pub(crate) fn count_report(&self) {
        if self
            .reports_until_reconnect
            .fetch_update(Relaxed, Relaxed, |left| left.checked_sub(1))
            == Ok(1)
        {
            self.reconnects.fetch_add(1, Relaxed);
        }
    }

    /// Counts a refusal.
    #[cold]
    pub(crate) fn refuse(&self, limit: Limit) -> Limit {
        self.limited[limit as usize].fetch_add(1, Relaxed);
        self.refused.fetch_add(1, Relaxed);
        limit
    }

    /// The demand for each limit of the budget, in thousandths of that limit. Rates are means since the last call. Cost: O(clients).
    pub(crate) fn take_demands(
        &self,
        elapsed: Duration,
        connections: usize,
        has_refused: impl Fn(Limit) -> bool,
    ) -> Vec<(Limit, u32)> {
        let budget = self.budget.load();
        if **budget == Budget::default() && !self.needs_report() {
            return Vec::new();
        }
        let rate = |limit, rate: &Rate| (limit, rate.take_demand() as f64 / elapsed.as_secs_f64());
        // After a refusal the demand is above the share, by an unknown amount. The share can then double.
        let gauge = |limit, now: u64, share: &AtomicU64| {
            (
                limit,
                if has_refused(limit) {
                    share.load(Relaxed).saturating_mul(2)
                } else {
                    now
                } as f64,
            )
        };
        let busiest_client = self.clients.lock().values().copied().max().unwrap_or(0);
        let demands = [
            (
                rate(Limit::RequestRate, &self.request_rate),
                budget.requests_per_second,
            ),
            (
                rate(Limit::ConnectionRate, &self.connection_rate),
                budget.connections_per_second,
            ),
            (
                rate(Limit::ByteRate, &self.byte_rate),
                budget.bytes_per_second,
            ),
            (
                gauge(
                    Limit::RequestsInFlight,
                    self.in_flight.load(Relaxed),
                    &self.in_flight_max,
                ),
                budget.requests_in_flight,
            ),
            (
                gauge(
                    Limit::Connections,
                    connections as u64,
                    &self.connections_max,
                ),
                budget.connections,
            ),
            (
                gauge(
                    Limit::ClientConnections,
                    busiest_client,
                    &self.client_connections_max,
                ),
                budget.connections_per_client,
            ),
        ];
        demands
            .into_iter()
            .filter_map(|((limit, demand), max)| {
                Some((limit, (1000.0 * demand / max? as f64) as u32))
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_counts_as_demand_after_the_connections_have_ended() {
        let account = Account::default();
        account.set(
            100,
            Budget {
                connections: Some(100),
                ..Budget::default()
            },
            0.25,
        );
        let demands =
            |has_refused| account.take_demands(Duration::from_secs(1), 1, |_| has_refused);
        assert_eq!(demands(false), [(Limit::Connections, 10)]);
        assert_eq!(demands(true), [(Limit::Connections, 500)]);
    }
}
