//! The rates of namespaces in the last minutes and in the last day.
//!
//! A request counts for the namespace of its route, and without a route for that of its Gateway.
//! So a tenant sees its traffic on a shared Gateway, and the owner of that Gateway does not.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use api::Timestamp;
use api_snapshot::slo::{RequestBatch, RequestCounts};

use super::{BATCH_EVERY, PerSecond, RecentRequests, Series};

/// The length of a period in the history of a day, seconds.
const DAY_PERIOD: i64 = 900;
/// Periods in the history of a day.
const DAY_PERIODS: u32 = 96;
/// Histories of a day, up to 2 KiB each. Further namespaces get none until one has been idle for a day.
const DAYS_MAX: usize = 4096;
/// The key for the sum of all namespaces, which spares a reader of all from adding them up.
const ALL: &str = "";

#[derive(Debug, Default)]
pub(super) struct Namespaces {
    minutes: BTreeMap<String, Series>,
    days: BTreeMap<String, Series>,
}

impl RecentRequests {
    /// The mean of the last minute.
    pub fn of_namespace(&self, namespace: &str) -> PerSecond {
        self.mean(self.namespaces.minutes.get(namespace).into_iter())
    }

    /// The mean of the last minute. `None` selects all namespaces.
    pub fn of_namespaces(&self, names: Option<&BTreeSet<String>>) -> PerSecond {
        self.mean(select(&self.namespaces.minutes, names).into_iter())
    }

    /// As [`RecentRequests::history_of_gateway`]. `None` selects all namespaces.
    pub fn history_of_namespaces(
        &self,
        names: Option<&BTreeSet<String>>,
    ) -> Vec<(Timestamp, PerSecond)> {
        self.history(&select(&self.namespaces.minutes, names))
    }

    /// The start and the rates of each quarter of an hour in the last day, oldest first. The last
    /// one is still running. `None` selects all namespaces.
    pub fn day_of_namespaces(
        &self,
        names: Option<&BTreeSet<String>>,
    ) -> Vec<(Timestamp, PerSecond)> {
        let Some((since, now)) = self.observed else {
            return Vec::new();
        };
        let numbers = first_of_day(now).max(day_period(since))..=day_period(now);
        let mut sums: BTreeMap<u32, [f32; 3]> = numbers.map(|number| (number, [0.0; 3])).collect();
        let selected = select(&self.namespaces.days, names);
        for (number, counts) in selected.into_iter().flat_map(|series| &series.periods) {
            for (sum, count) in sums.get_mut(number).into_iter().flatten().zip(counts) {
                *sum += count;
            }
        }
        let samples = sums.into_iter().map(|(number, counts)| {
            let start = i64::from(number) * DAY_PERIOD;
            let observed = now.min(start + DAY_PERIOD) - since.max(start);
            let rates = PerSecond::of(counts, observed.max(BATCH_EVERY));
            (Timestamp(start), rates)
        });
        samples.collect()
    }
}

impl Namespaces {
    /// Counts a batch that covers these seconds. Returns the number of namespaces for whose day
    /// there is no room.
    pub(super) fn add(&mut self, seconds: &Range<i64>, batch: &RequestBatch) -> u64 {
        let mut omitted = 0;
        // `ALL` is the first key, so it always has room.
        for (namespace, counts) in by_namespace(batch) {
            let minutes = self.minutes.entry(namespace.to_owned()).or_default();
            minutes.add(seconds, counts);
            if self.days.len() >= DAYS_MAX && !self.days.contains_key(namespace) {
                omitted += 1;
                continue;
            }
            let day = self.days.entry(namespace.to_owned()).or_default();
            day.add_part(day_period(seconds.end), counts, 1.0);
        }
        omitted
    }

    /// Forgets the short periods before `first`, and the long ones that are older than a day.
    pub(super) fn forget(&mut self, first: u32, now: i64) {
        self.minutes.retain(|_, series| series.keep_from(first));
        let first = first_of_day(now);
        self.days.retain(|_, series| series.keep_from(first));
    }
}

fn by_namespace(batch: &RequestBatch) -> BTreeMap<&str, RequestCounts> {
    let mut sums: BTreeMap<&str, RequestCounts> = BTreeMap::new();
    let mut unrouted: Vec<_> = batch.gateways.iter().map(|(_, counts)| *counts).collect();
    for (position, route, counts) in &batch.routes {
        if let Some(rest) = unrouted.get_mut(usize::from(*position)) {
            *rest = rest.since(*counts);
            *sums.entry(&route.namespace).or_default() += *counts;
        }
    }
    for ((gateway, counts), rest) in batch.gateways.iter().zip(unrouted) {
        *sums.entry(ALL).or_default() += *counts;
        *sums.entry(&gateway.namespace).or_default() += rest;
    }
    sums.retain(|_, counts| counts.total > 0);
    sums
}

fn select<'s>(
    all: &'s BTreeMap<String, Series>,
    names: Option<&BTreeSet<String>>,
) -> Vec<&'s Series> {
    let Some(names) = names else {
        return all.get(ALL).into_iter().collect();
    };
    let names = names.iter().filter(|name| *name != ALL);
    names.filter_map(|name| all.get(name)).collect()
}

fn day_period(second: i64) -> u32 {
    u32::try_from(second / DAY_PERIOD).unwrap_or_default()
}

fn first_of_day(now: i64) -> u32 {
    day_period(now).saturating_sub(DAY_PERIODS - 1)
}

#[cfg(test)]
mod tests {
    use api::{GatewayKey, RouteKey, ShardId};

    use super::*;

    fn requests(total: u64) -> RequestCounts {
        RequestCounts {
            total,
            ..RequestCounts::default()
        }
    }

    /// Each second, the Gateway of `edge` gets 10 requests, of which a route of `guest` gets 7.
    fn shared(seconds: i64) -> RecentRequests {
        let mut recent = RecentRequests::default();
        recent.advance(Timestamp(9000));
        for second in (5..=seconds).step_by(5) {
            recent.advance(Timestamp(9000 + second));
            let batch = RequestBatch {
                id: second.cast_unsigned(),
                gateways: vec![(GatewayKey::new("edge", "web"), requests(50))],
                routes: vec![(0, RouteKey::http("guest", "shop"), requests(35))],
                of_guests: Vec::new(),
                responses: Vec::new(),
                listeners: Vec::new(),
            };
            recent.add(ShardId(0), &batch);
        }
        recent
    }

    #[test]
    fn a_request_counts_for_the_namespace_of_its_route() {
        let recent = shared(2400);
        for (name, expected) in [(Some("guest"), 7.0), (Some("edge"), 3.0), (None, 10.0)] {
            let names = name.map(|name| BTreeSet::from([name.to_owned()]));
            let names = names.as_ref();
            let mut samples = recent.day_of_namespaces(names);
            assert_eq!(samples.len(), 3);
            samples.extend(recent.history_of_namespaces(names));
            for (at, rates) in samples {
                assert_eq!(rates.total.round(), expected, "{name:?} at {at:?}");
            }
            let mean = recent.of_namespaces(names).total;
            assert!((mean / expected - 1.0).abs() < 0.1, "{name:?}: {mean}");
        }
    }

    #[test]
    fn requests_stay_for_a_day() {
        let mut recent = shared(60);
        recent.advance(Timestamp(9000 + 86_399));
        let day = recent.day_of_namespaces(None);
        assert_eq!((day.len(), day[0].0), (96, Timestamp(9000)));
        assert!(day[0].1.total > 0.0 && recent.namespaces.minutes.is_empty());
        recent.advance(Timestamp(9000 + 86_400));
        assert!(recent.namespaces.days.is_empty());
    }

    #[test]
    fn the_days_are_bounded_and_the_total_stays_complete() {
        let mut recent = shared(0);
        let gateway = |number| (GatewayKey::new(&format!("n{number}"), "web"), requests(6));
        let batch = RequestBatch {
            id: 1,
            gateways: (0..DAYS_MAX).map(gateway).collect(),
            routes: Vec::new(),
            of_guests: Vec::new(),
            responses: Vec::new(),
            listeners: Vec::new(),
        };
        recent.add(ShardId(0), &batch);
        let kept = recent.namespaces.days.len();
        assert_eq!((kept, recent.omitted()), (DAYS_MAX, 1));
        assert_eq!(recent.day_of_namespaces(None)[0].1.total, DAYS_MAX as f64);
    }
}
