//! The rates of Gateways and routes in the last minutes. They are displayed, and never committed.

mod namespaces;
mod stops;

use std::collections::{BTreeMap, VecDeque};
use std::iter::Sum;

use api::{GatewayKey, RouteKey, ShardId, Timestamp};
use api_snapshot::slo::{RequestBatch, RequestCounts};

use self::namespaces::Namespaces;
use self::stops::Stops;
pub use self::stops::{Edited, Stop};

/// The length of a period, seconds.
const PERIOD: i64 = 10;
/// Periods in a history.
const PERIODS: i64 = 30;
/// The time over which a rate is the mean, seconds.
const WINDOW: i64 = 60;
/// A shard with requests sends a batch after at most this time, seconds.
const BATCH_EVERY: i64 = 6;
/// Routes with a history, up to 700 bytes each.
const ROUTES_MAX: usize = 20_000;

/// Requests for each second.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct PerSecond {
    /// All requests.
    pub total: f64,
    /// Those that have failed.
    pub failed: f64,
    /// Those that were slow.
    pub slow: f64,
}

/// Memory: O(Gateways and routes with requests in the last 5 minutes), and a bounded number of
/// namespaces for a day.
#[derive(Debug, Default)]
pub struct RecentRequests {
    /// The first and the last call of [`RecentRequests::advance`].
    observed: Option<(i64, i64)>,
    /// The id of each shard's last batch, and the time of its arrival.
    last_batches: BTreeMap<ShardId, (u64, i64)>,
    gateways: BTreeMap<GatewayKey, Series>,
    routes: BTreeMap<RouteKey, Vec<(GatewayKey, Series)>>,
    namespaces: Namespaces,
    stops: Stops,
    omitted: u64,
}

#[derive(Debug, Default)]
struct Series {
    /// The numbers of periods with requests, ascending, each with its total, failed and slow requests.
    periods: VecDeque<(u32, [f32; 3])>,
    /// The arrival of its last batch.
    reported_at: i64,
}

impl RecentRequests {
    /// Sets the time, and forgets old requests. Call it each second. Cost: O(series) once in each period.
    pub fn advance(&mut self, now: Timestamp) {
        let (since, before) = self.observed.unwrap_or((now.0, now.0));
        if now.0 < before {
            // The clock was set back, so the order of the periods no longer holds.
            (self.gateways, self.routes, self.last_batches) = Default::default();
            (self.namespaces, self.stops) = Default::default();
        }
        self.observed = Some((if now.0 < before { now.0 } else { since }, now.0));
        self.find_stops(now.0);
        if period(now.0) == period(before) {
            return;
        }
        let first = period(now.0 - (PERIODS + 1) * PERIOD);
        self.gateways.retain(|_, series| series.keep_from(first));
        self.namespaces.forget(first, now.0);
        self.routes.retain(|_, all| {
            all.retain_mut(|(_, series)| series.keep_from(first));
            !all.is_empty()
        });
        self.stops.retain(|route| self.routes.contains_key(route));
    }

    /// Counts a batch, unless it repeats the previous one of this shard. Returns whether it was counted.
    pub fn add(&mut self, shard: ShardId, batch: &RequestBatch) -> bool {
        let Some((_, now)) = self.observed else {
            return false;
        };
        let last = self.last_batches.get(&shard).copied();
        if last.is_some_and(|(id, _)| id == batch.id) {
            return false;
        }
        self.last_batches.insert(shard, (batch.id, now));
        // After a pause, a shard reports its first requests at once.
        let gap = last
            .map(|(_, at)| now - at)
            .filter(|gap| *gap <= 2 * BATCH_EVERY);
        let seconds = now - gap.unwrap_or(1).max(1)..now;
        for (gateway, counts) in &batch.gateways {
            let series = self.gateways.entry(gateway.clone()).or_default();
            series.add(&seconds, *counts);
        }
        self.omitted += self.namespaces.add(&seconds, batch);
        for (position, route, counts) in &batch.routes {
            let route = &*route.listed();
            let Some((gateway, _)) = batch.gateways.get(usize::from(*position)) else {
                continue;
            };
            if self.routes.len() >= ROUTES_MAX && !self.routes.contains_key(route) {
                self.omitted += 1;
                continue;
            }
            self.stops.end(route);
            let all = self.routes.entry(route.clone()).or_default();
            let at = all.iter().position(|(own, _)| own == gateway);
            let at = at.unwrap_or_else(|| {
                all.reserve_exact(1);
                all.push((gateway.clone(), Series::default()));
                all.len() - 1
            });
            all[at].1.add(&seconds, *counts);
        }
        true
    }

    /// The mean of the last minute for each route with requests, as [`RouteKey::listed`].
    pub fn of_routes(&self) -> impl Iterator<Item = (&RouteKey, PerSecond)> {
        let all = self.routes.iter();
        all.map(|(route, own)| (route, self.mean(own.iter().map(|(_, series)| series))))
    }

    /// The number of counts of routes and namespaces that were dropped because of a limit.
    pub fn omitted(&self) -> u64 {
        self.omitted
    }

    /// The mean of the last minute.
    pub fn of_gateway(&self, gateway: &GatewayKey) -> PerSecond {
        self.mean(self.gateways.get(gateway).into_iter())
    }

    /// The mean of the last minute, on one Gateway or on all.
    pub fn of_route(&self, route: &RouteKey, gateway: Option<&GatewayKey>) -> PerSecond {
        let all = self.routes.get(&*route.listed()).into_iter().flatten();
        let selected = all.filter(|(own, _)| gateway.is_none_or(|asked| own == asked));
        self.mean(selected.map(|(_, series)| series))
    }

    /// The start and the rates of each complete period, oldest first.
    pub fn history_of_gateway(&self, gateway: &GatewayKey) -> Vec<(Timestamp, PerSecond)> {
        self.history(&Vec::from_iter(self.gateways.get(gateway)))
    }

    /// As [`RecentRequests::history_of_gateway`].
    pub fn history_of_route(&self, route: &RouteKey) -> Vec<(Timestamp, PerSecond)> {
        let all = self.routes.get(&*route.listed()).into_iter().flatten();
        self.history(&Vec::from_iter(all.map(|(_, series)| series)))
    }

    fn mean<'s>(&self, series: impl Iterator<Item = &'s Series>) -> PerSecond {
        let (since, now) = self.observed.unwrap_or_default();
        let first = period(now - WINDOW);
        // On average, the requests of half an interval have not been reported yet.
        let seconds = now - BATCH_EVERY / 2 - since.max(i64::from(first) * PERIOD);
        let periods = series.flat_map(|series| &series.periods);
        let recent = periods.filter(|(number, _)| *number >= first);
        recent
            .map(|(_, counts)| PerSecond::of(*counts, seconds.max(BATCH_EVERY)))
            .sum()
    }

    fn history(&self, series: &[&Series]) -> Vec<(Timestamp, PerSecond)> {
        let (since, now) = self.observed.unwrap_or_default();
        let end = period(now - BATCH_EVERY);
        let first = period(since + PERIOD - 1).max(end.saturating_sub(PERIODS as u32));
        let sample = |number: u32| {
            let periods = series.iter().flat_map(|series| &series.periods);
            let own = periods.filter(|(own, _)| *own == number);
            let rates = own.map(|(_, counts)| PerSecond::of(*counts, PERIOD));
            (Timestamp(i64::from(number) * PERIOD), rates.sum())
        };
        (first..end).map(sample).collect()
    }
}

impl Series {
    /// Spreads the requests over their seconds. Otherwise a period would have one batch or three, and a steady rate would look like a saw.
    fn add(&mut self, seconds: &std::ops::Range<i64>, counts: RequestCounts) {
        let length = (seconds.end - seconds.start) as f32;
        self.reported_at = seconds.end;
        for number in seconds.clone().map(period) {
            self.add_part(number, counts, length);
        }
    }

    /// Adds one of `parts` equal parts of the requests to a period.
    fn add_part(&mut self, number: u32, counts: RequestCounts, parts: f32) {
        let at = self.periods.partition_point(|(own, _)| *own < number);
        if self.periods.get(at).is_none_or(|(own, _)| *own != number) {
            self.periods.insert(at, (number, [0.0; 3]));
        }
        let counts = [counts.total, counts.failed, counts.slow];
        for (sum, count) in self.periods[at].1.iter_mut().zip(counts) {
            *sum += count as f32 / parts;
        }
    }

    /// Returns whether a period is left.
    fn keep_from(&mut self, first: u32) -> bool {
        self.periods.retain(|(number, _)| *number >= first);
        !self.periods.is_empty()
    }
}

impl PerSecond {
    fn of(counts: [f32; 3], seconds: i64) -> Self {
        let [total, failed, slow] = counts.map(|count| f64::from(count) / seconds as f64);
        Self {
            total,
            failed,
            slow,
        }
    }
}

impl Sum for PerSecond {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, next| Self {
            total: sum.total + next.total,
            failed: sum.failed + next.failed,
            slow: sum.slow + next.slow,
        })
    }
}

fn period(second: i64) -> u32 {
    u32::try_from(second / PERIOD).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two shards each serve 50 requests a second, of which 5 fail, and repeat each batch for 5 or 6 seconds.
    fn steady(seconds: i64) -> RecentRequests {
        let mut recent = RecentRequests::default();
        for second in 0..=seconds {
            recent.advance(Timestamp(1000 + second));
            for (shard, every) in [(0, 5), (1, 6)] {
                let counts = RequestCounts {
                    total: 50 * every,
                    failed: 5 * every,
                    slow: 0,
                };
                let batch = RequestBatch {
                    of_guests: Vec::new(),
                    responses: Vec::new(),
                    listeners: Vec::new(),
                    id: second as u64 / every,
                    gateways: vec![(GatewayKey::new("a", "web"), counts)],
                    routes: vec![(0, RouteKey::http("a", "shop"), counts)],
                };
                recent.add(ShardId(shard), &batch);
            }
        }
        recent
    }

    #[test]
    fn a_steady_rate_is_flat_although_batches_and_periods_differ() {
        let (recent, gateway) = (steady(404), GatewayKey::new("a", "web"));
        let history = recent.history_of_gateway(&gateway);
        assert_eq!(history.len(), 30);
        assert_eq!(
            history,
            recent.history_of_route(&RouteKey::http("a", "shop"))
        );
        for (_, rates) in history {
            assert_eq!((rates.total.round(), rates.failed.round()), (100.0, 10.0));
        }
        assert!((95.0..105.0).contains(&recent.of_gateway(&gateway).total));
        let other = GatewayKey::new("b", "web");
        let on_other = recent.of_route(&RouteKey::http("a", "shop"), Some(&other));
        assert_eq!(on_other, PerSecond::default());
    }

    #[test]
    fn old_requests_are_forgotten_also_after_a_step_of_the_clock() {
        for now in [1400, 500] {
            let mut recent = steady(60);
            recent.advance(Timestamp(now));
            assert!(recent.gateways.is_empty() && recent.routes.is_empty());
        }
    }

    #[test]
    fn the_routes_are_bounded() {
        let mut recent = steady(0);
        let route = |at| {
            (
                0,
                RouteKey::http("a", &format!("{at}")),
                RequestCounts::default(),
            )
        };
        let batch = RequestBatch {
            of_guests: Vec::new(),
            responses: Vec::new(),
            listeners: Vec::new(),
            id: 9,
            gateways: vec![(GatewayKey::new("a", "web"), RequestCounts::default())],
            routes: (0..ROUTES_MAX).map(route).collect(),
        };
        recent.add(ShardId(0), &batch);
        assert_eq!((recent.routes.len(), recent.omitted()), (ROUTES_MAX, 1));
    }
}
