//! Finds the routes whose steady requests have stopped with an edit.
//!
//! No shard counts an error if clients connect to a port that is gone, or if another route answers
//! them. Clients also stop by themselves, so only the coincidence with an edit is a sign.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, RouteKey};

use super::{BATCH_EVERY, PERIOD, RecentRequests, Series, period};

/// The periods before an edit in which a route must have had requests.
const STEADY_PERIODS: u32 = 3;
/// The requests in each of them.
const STEADY_REQUESTS_MIN: f32 = 3.0;
/// The last request of a steady route can precede an edit by this time, seconds.
const PAUSE_MAX: i64 = 3;
/// The last report of a route can follow an edit by this time, seconds: shards must get the edit,
/// and then send their batch.
const DELAY_MAX: i64 = BATCH_EVERY + 5;
/// The time without a report after which a route has no requests, seconds.
const SILENCE: i64 = BATCH_EVERY + 1;
/// Recent edits. Further ones are not judged.
const EDITS_MAX: usize = 4096;

/// A part of a Gateway whose edit can take requests from a route.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edited {
    /// Any of its listeners.
    Listener,
    /// It counts only for the routes of its namespace. A shared Gateway has edits all the time.
    Route(RouteKey),
}

/// The end of a route's requests.
#[derive(Debug, Clone, PartialEq)]
pub struct Stop {
    /// The Gateway that got them.
    pub gateway: GatewayKey,
    /// What was edited at that time.
    pub edited: Edited,
    /// The requests for each second before the edit.
    pub rate: f64,
}

#[derive(Debug, Default)]
pub(super) struct Stops {
    /// By their second.
    edits: BTreeSet<(i64, GatewayKey, Edited)>,
    /// Bound: the routes with a history.
    stopped: BTreeMap<RouteKey, Stop>,
}

impl Stops {
    pub(super) fn end(&mut self, route: &RouteKey) {
        self.stopped.remove(route);
    }

    pub(super) fn retain(&mut self, is_known: impl Fn(&RouteKey) -> bool) {
        self.stopped.retain(|route, _| is_known(route));
    }
}

impl RecentRequests {
    /// Notes the edits of a Gateway. `edits` is read only if the Gateway has recent requests.
    pub fn note_edits(&mut self, gateway: &GatewayKey, edits: impl Iterator<Item = Edited>) {
        let Some((_, now)) = self.observed else {
            return;
        };
        if !self.gateways.contains_key(gateway) {
            return;
        }
        for edited in edits {
            if self.stops.edits.len() >= EDITS_MAX {
                self.omitted += 1;
                return;
            }
            self.stops.edits.insert((now, gateway.clone(), edited));
        }
    }

    /// The stop of a route, as [`RouteKey::listed`]. It lasts until the next request, or for 5 minutes.
    pub fn stop_of(&self, route: &RouteKey) -> Option<&Stop> {
        self.stops.stopped.get(route)
    }

    /// The routes that have a [`Stop`].
    pub fn stopped_routes(&self) -> impl Iterator<Item = &RouteKey> {
        self.stops.stopped.keys()
    }

    /// Cost: O(routes with a history) while there are recent edits.
    pub(super) fn find_stops(&mut self, now: i64) {
        let edits = &mut self.stops.edits;
        edits.retain(|(at, ..)| now - at <= DELAY_MAX + SILENCE);
        if edits.is_empty() {
            return;
        }
        let mut by_gateway = BTreeMap::<_, Vec<_>>::new();
        for (at, gateway, edited) in &*edits {
            by_gateway.entry(gateway).or_default().push((*at, edited));
        }
        for (route, all) in &self.routes {
            let last = all.iter().max_by_key(|(_, series)| series.reported_at);
            let stop = last
                .filter(|(_, series)| {
                    (SILENCE..=SILENCE + PERIOD).contains(&(now - series.reported_at))
                })
                .and_then(|(gateway, series)| {
                    stop(route, gateway, series, by_gateway.get(gateway)?)
                });
            if let Some(stop) = stop {
                self.stops.stopped.entry(route.clone()).or_insert(stop);
            }
        }
    }
}

fn stop(
    route: &RouteKey,
    gateway: &GatewayKey,
    series: &Series,
    edits: &[(i64, &Edited)],
) -> Option<Stop> {
    let (at, edited) = edits.iter().find(|(at, edited)| {
        let can_affect = match edited {
            Edited::Listener => true,
            Edited::Route(other) => other.namespace == route.namespace,
        };
        can_affect && (at - PAUSE_MAX..=at + DELAY_MAX).contains(&series.reported_at)
    })?;
    let before = period(*at).saturating_sub(STEADY_PERIODS)..period(*at);
    let steady: Vec<f32> = (series.periods.iter())
        .filter(|(number, [total, ..])| before.contains(number) && *total >= STEADY_REQUESTS_MIN)
        .map(|(_, [total, ..])| *total)
        .collect();
    let seconds = f64::from(STEADY_PERIODS) * PERIOD as f64;
    (steady.len() == STEADY_PERIODS as usize).then(|| Stop {
        gateway: gateway.clone(),
        edited: (*edited).clone(),
        rate: f64::from(steady.iter().sum::<f32>()) / seconds,
    })
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use api::{ShardId, Timestamp};
    use api_snapshot::slo::{RequestBatch, RequestCounts};

    use super::*;

    /// The seconds at which `a/shop` has a stop. It gets 2 requests a second in the `busy` times,
    /// and the edit is at second 100.
    fn stopped(busy: &[Range<i64>], edited: &Edited) -> Option<(i64, i64)> {
        let (gateway, route) = (GatewayKey::new("a", "web"), RouteKey::http("a", "shop"));
        let (mut recent, mut seconds) = (RecentRequests::default(), Vec::new());
        for now in 0..600 {
            recent.advance(Timestamp(now));
            let is_busy = |second: &i64| busy.iter().any(|time| time.contains(second));
            let counts = RequestCounts {
                total: 2 * (now - 5..now).filter(is_busy).count() as u64,
                ..RequestCounts::default()
            };
            if now % 5 == 2 && counts.total > 0 {
                let batch = RequestBatch {
                    id: now as u64,
                    gateways: vec![(gateway.clone(), counts)],
                    routes: vec![(0, route.clone(), counts)],
                    ..RequestBatch::default()
                };
                recent.add(ShardId(0), &batch);
            }
            if now == 100 {
                recent.note_edits(&gateway, [edited.clone()].into_iter());
            }
            if let Some(stop) = recent.stop_of(&route) {
                assert_eq!((&stop.edited, stop.rate.round()), (edited, 2.0));
                seconds.push(now);
            }
        }
        seconds.first().copied().zip(seconds.last().copied())
    }

    #[test]
    fn steady_requests_that_end_with_an_edit_are_a_stop_until_they_return() {
        let sibling = Edited::Route(RouteKey::http("a", "new"));
        assert_eq!(stopped(&[0..100, 200..600], &sibling), Some((109, 201)));
        let never_again = [0..50, 50..100];
        assert_eq!(stopped(&never_again, &Edited::Listener), Some((109, 419)));
    }

    #[test]
    fn other_ends_of_requests_are_no_stop() {
        for busy in [0..600, 0..90, 0..115, 85..100] {
            assert_eq!(
                stopped(std::slice::from_ref(&busy), &Edited::Listener),
                None
            );
        }
        let foreign = Edited::Route(RouteKey::http("b", "new"));
        assert_eq!(stopped(&[0..50, 50..100], &foreign), None);
    }
}
