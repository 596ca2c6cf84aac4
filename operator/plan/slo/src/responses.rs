//! The responses of routes and listeners in the last minute, and their last requests with errors. They are displayed, and never committed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use api::{
    BackendKey, GatewayKey, ListenerKey, ListenerOwner, RouteKey, ShardId, TenantId, Timestamp,
};
use api_snapshot::responses::{Latencies, Outcome, ResponseCount, Sample, SlotLimits, Slots};
use api_snapshot::slo::{RequestBatch, RequestCounts};

/// Counts are added and forgotten in periods of this many seconds.
const PERIOD_SECS: i64 = 10;
/// The time for which counts are kept, seconds.
const WINDOW_SECS: i64 = 60;
/// The time for which samples are kept, seconds. A quiet route fails rarely, and its owner comes later.
const SAMPLE_RETENTION_SECS: i64 = 3600;
/// The time for which a route whose last requests have failed is remembered, seconds.
const SILENCE_SECS_MAX: i64 = 15 * 60;
/// For the outcomes of routes, of up to 1 KiB each. Errors and successes have their own slots.
const OUTCOME_SLOTS: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 2048,
    total_max: 16_384,
};
/// For samples, of about 400 bytes each.
const SAMPLE_SLOTS: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 200,
    total_max: 10_000,
};
/// Samples with one route and outcome, so that frequent errors do not displace rare ones.
const EQUAL_SAMPLES_MAX: usize = 5;

/// What responses are counted for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// A route of any kind, as [`RouteKey::listed`].
    Route(RouteKey),
    /// The clients of a Gateway, or of its part, that have reached no route. It has no listener if
    /// none has their host, or if their host is not known.
    Listener(GatewayKey, Option<ListenerKey>),
}

/// The recent responses of each subject. It is empty on a follower.
#[derive(Debug)]
pub struct RecentResponses {
    now: i64,
    subjects: BTreeMap<Subject, Series>,
    /// The requests and served tunnels of each Gateway, with which the errors of its listeners are compared.
    gateways: BTreeMap<GatewayKey, Periods<u64>>,
    outcome_slots: Slots<(TenantId, bool)>,
    /// The oldest first.
    samples: BTreeMap<TenantId, VecDeque<KeptSample>>,
    sample_slots: Slots<TenantId>,
    /// The routes whose last report had only failures, with its time. They outlast their counts.
    last_failed: BTreeMap<Subject, (TenantId, i64)>,
    last_failed_slots: Slots<TenantId>,
    omitted: u64,
}

/// A request or a connection with an error.
#[derive(Debug, Clone)]
pub struct KeptSample {
    /// Where it has ended.
    pub subject: Subject,
    /// The Gateway that has got it.
    pub gateway: GatewayKey,
    /// What the client got.
    pub outcome: Outcome,
    /// The request.
    pub request: Sample,
    received_at: i64,
}

/// The responses of one subject in some time.
#[derive(Debug, Default)]
pub struct Window {
    /// All requests or connections. At a limit, `outcomes` has fewer.
    pub requests: u64,
    /// The requests of a route that were slower than the objective of their tenant.
    pub slow: u64,
    /// For a listener: all requests and served tunnels of its Gateway.
    pub gateway_requests: u64,
    /// Each outcome once.
    pub outcomes: Vec<(Outcome, Latencies)>,
    /// Each endpoint with the shards that have ejected it.
    pub ejected: BTreeMap<(BackendKey, String), BTreeSet<ShardId>>,
}

/// Values by the number of their period, ascending.
type Periods<T> = VecDeque<(i64, T)>;

#[derive(Debug)]
struct Series {
    tenant: TenantId,
    requests: Periods<RequestCounts>,
    outcomes: BTreeMap<Outcome, Periods<Latencies>>,
    /// From the last batch of each shard that had the route, with the time of that batch.
    ejected: BTreeMap<ShardId, (i64, Vec<(BackendKey, String)>)>,
}

/// The part of a batch that is about one subject.
struct Report<'a> {
    subject: Subject,
    gateway: &'a GatewayKey,
    requests: RequestCounts,
    counts: &'a [ResponseCount],
    ejected: &'a [(BackendKey, String)],
}

impl Subject {
    /// Creates the subject of a route. All routes of an Ingress have the same one.
    pub fn route(key: &RouteKey) -> Self {
        Self::Route(key.listed().into_owned())
    }

    /// The namespace of its route, or of the object with its listener.
    pub fn namespace(&self) -> &str {
        match self {
            Self::Route(route) => &route.namespace,
            Self::Listener(gateway, listener) => match listener.as_ref().map(|key| &key.owner) {
                Some(ListenerOwner::ListenerSet(set)) => &set.namespace,
                Some(ListenerOwner::Gateway) | None => &gateway.namespace,
            },
        }
    }
}

impl Default for RecentResponses {
    fn default() -> Self {
        Self {
            now: 0,
            subjects: BTreeMap::new(),
            gateways: BTreeMap::new(),
            outcome_slots: Slots::new(OUTCOME_SLOTS),
            samples: BTreeMap::new(),
            sample_slots: Slots::new(SAMPLE_SLOTS),
            last_failed: BTreeMap::new(),
            last_failed_slots: Slots::new(SAMPLE_SLOTS),
            omitted: 0,
        }
    }
}

impl RecentResponses {
    /// Sets the time, and forgets old responses and those of deleted objects. Call it each second. Cost: O(all) once in each period.
    pub fn advance(&mut self, now: Timestamp, exists: impl Fn(&Subject) -> bool) {
        let before = std::mem::replace(&mut self.now, now.0);
        if now.0 / PERIOD_SECS == before / PERIOD_SECS {
            return;
        }
        // The upper ends matter if the clock was set back.
        let periods = (now.0 - WINDOW_SECS) / PERIOD_SECS + 1..=now.0 / PERIOD_SECS;
        self.subjects.retain(|subject, series| {
            let exists = exists(subject);
            series.requests.retain(|(at, _)| periods.contains(at));
            series
                .ejected
                .retain(|_, (at, _)| periods.contains(&(*at / PERIOD_SECS)));
            series.outcomes.retain(|outcome, all| {
                all.retain(|(at, _)| exists && periods.contains(at));
                if all.is_empty() {
                    let owner = (series.tenant.clone(), outcome.is_error());
                    self.outcome_slots.release(&owner);
                }
                !all.is_empty()
            });
            !series.outcomes.is_empty()
        });
        self.gateways.retain(|_, requests| {
            requests.retain(|(at, _)| periods.contains(at));
            !requests.is_empty()
        });
        self.samples.retain(|tenant, samples| {
            let before = samples.len();
            samples.retain(|sample| {
                (now.0 - SAMPLE_RETENTION_SECS..=now.0).contains(&sample.received_at)
                    && exists(&sample.subject)
            });
            (samples.len()..before).for_each(|_| self.sample_slots.release(tenant));
            !samples.is_empty()
        });
        self.last_failed.retain(|subject, (tenant, at)| {
            let stays = (now.0 - SILENCE_SECS_MAX..=now.0).contains(at) && exists(subject);
            if !stays {
                self.last_failed_slots.release(tenant);
            }
            stays
        });
    }

    /// Adds a batch that is new. `tenant_of` gets a namespace.
    pub fn add(
        &mut self,
        shard: ShardId,
        batch: &RequestBatch,
        tenant_of: impl Fn(&str) -> TenantId,
    ) {
        let requests = batch.gateways.iter();
        let requests = requests.map(|(gateway, requests)| (gateway, requests.total));
        let tunnels = batch.listeners.iter();
        let tunnels =
            tunnels.filter(|counted| counted.route.is_some() && !counted.count.outcome.is_error());
        let tunnels = tunnels.map(|counted| (&counted.gateway, counted.count.latencies.count()));
        for (gateway, count) in requests.chain(tunnels) {
            let periods = self.gateways.entry(gateway.clone()).or_default();
            update(periods, self.now, |sum| *sum += count);
        }
        let of_routes = batch.responses.iter().filter_map(|responses| {
            let (position, route, requests) = batch.routes.get(usize::from(responses.route))?;
            Some(Report {
                subject: Subject::route(route),
                gateway: &batch.gateways.get(usize::from(*position))?.0,
                requests: *requests,
                counts: &responses.counts,
                ejected: &responses.ejected,
            })
        });
        let of_listeners = batch.listeners.iter().map(|counted| Report {
            subject: match &counted.route {
                Some(route) => Subject::route(route),
                None => Subject::Listener(counted.gateway.clone(), counted.listener.clone()),
            },
            gateway: &counted.gateway,
            requests: RequestCounts {
                total: counted.count.latencies.count(),
                ..RequestCounts::default()
            },
            counts: std::slice::from_ref(&counted.count),
            ejected: &[],
        });
        for report in of_routes.chain(of_listeners) {
            let tenant = tenant_of(report.subject.namespace());
            self.add_counts(shard, &tenant, &report);
            self.note_last_result(&tenant, &report);
            for count in report.counts {
                for request in &count.samples {
                    let sample = KeptSample {
                        subject: report.subject.clone(),
                        gateway: report.gateway.whole(),
                        outcome: count.outcome.clone(),
                        request: request.clone(),
                        received_at: self.now,
                    };
                    self.add_sample(&tenant, sample);
                }
            }
        }
    }

    /// The number of counts that were dropped because of a limit.
    pub fn omitted(&self) -> u64 {
        self.omitted
    }

    /// The time of the last [`advance`](Self::advance).
    pub fn now(&self) -> Timestamp {
        Timestamp(self.now)
    }

    /// The subjects with an error, a redirect or a slow request in the last minute, and those that
    /// [`Self::is_silent_after_failure`]. Cost: O(outcomes).
    pub fn suspects(&self) -> impl Iterator<Item = &Subject> {
        let suspects = self.subjects.iter().filter(|(_, series)| {
            let mut outcomes = series.outcomes.keys();
            outcomes.any(|outcome| outcome.is_error() || is_redirect(outcome))
                || series.requests.iter().any(|(_, counts)| counts.slow > 0)
        });
        let failed = self.last_failed.keys();
        let silent = failed.filter(|subject| !self.subjects.contains_key(subject));
        suspects.map(|(subject, _)| subject).chain(silent)
    }

    /// Whether a route had no clients in the last minute, and its last ones have failed within 15
    /// minutes.
    pub fn is_silent_after_failure(&self, subject: &Subject) -> bool {
        self.last_failed.contains_key(subject) && !self.subjects.contains_key(subject)
    }

    /// The listeners of all Gateways that had clients in the last minute.
    pub fn listeners(&self) -> impl Iterator<Item = &Subject> {
        let subjects = self.subjects.keys();
        subjects.filter(|subject| matches!(subject, Subject::Listener(..)))
    }

    /// Whether `other` had clients more recently than `subject`, in periods of 10 s.
    pub fn is_idle_beside(&self, subject: &Subject, other: &Subject) -> bool {
        let last = |subject| Some(self.subjects.get(subject)?.requests.back()?.0);
        last(subject) < last(other)
    }

    /// The listeners of a Gateway, or of one part, that had clients in the last minute.
    pub fn listeners_of<'a>(
        &'a self,
        gateway: &GatewayKey,
    ) -> impl Iterator<Item = &'a Subject> + use<'a> {
        let gateway = gateway.clone();
        let later = self
            .subjects
            .range(Subject::Listener(gateway.clone(), None)..);
        later.map(|(subject, _)| subject).take_while(
            move |subject| matches!(subject, Subject::Listener(own, _) if *own == gateway),
        )
    }

    /// Empty for a subject without clients.
    pub fn last_minute(&self, subject: &Subject) -> Window {
        self.window(subject, &(i64::MIN..=i64::MAX))
    }

    /// The last 10 s in which the subject had clients. They show an outage before the whole minute does.
    pub fn last_period(&self, subject: &Subject) -> Window {
        let series = self.subjects.get(subject);
        let own = series.and_then(|series| Some(series.requests.back()?.0));
        let of_gateway = self.gateway_requests(subject).map(|(at, _)| *at).max();
        let last = own.max(of_gateway).unwrap_or_default();
        self.window(subject, &(last..=last))
    }

    /// The samples of this tenant, the newest first.
    pub fn samples(
        &self,
        tenant: &TenantId,
        is_wanted: impl Fn(&Subject) -> bool,
    ) -> Vec<&KeptSample> {
        let all = self.samples.get(tenant).into_iter().flatten();
        let mut own: Vec<_> = all.filter(|sample| is_wanted(&sample.subject)).collect();
        own.sort_by_key(|sample| std::cmp::Reverse(sample.request.at_ms));
        own
    }

    fn gateway_requests(&self, subject: &Subject) -> impl Iterator<Item = &(i64, u64)> {
        let periods = match subject {
            Subject::Listener(gateway, _) => self.gateways.get(gateway),
            Subject::Route(_) => None,
        };
        periods.into_iter().flatten()
    }

    fn window(&self, subject: &Subject, periods: &RangeInclusive<i64>) -> Window {
        let Some(series) = self.subjects.get(subject) else {
            return Window::default();
        };
        let outcomes = series.outcomes.iter().filter_map(|(outcome, all)| {
            let mut sum = Latencies::default();
            within(all, periods).for_each(|some| sum.add(some));
            (sum.count() > 0).then(|| (outcome.clone(), sum))
        });
        let outcomes: Vec<_> = outcomes.collect();
        let mut ejected = BTreeMap::<_, BTreeSet<_>>::new();
        for (shard, (_, endpoints)) in &series.ejected {
            for endpoint in endpoints {
                ejected.entry(endpoint.clone()).or_default().insert(*shard);
            }
        }
        let requests: RequestCounts = within(&series.requests, periods).copied().sum();
        let counted = outcomes.iter().map(|(_, latencies)| latencies.count());
        Window {
            // A shard reads both at slightly different times.
            requests: requests.total.max(counted.sum()),
            slow: requests.slow,
            gateway_requests: within(self.gateway_requests(subject), periods).sum(),
            outcomes,
            ejected,
        }
    }

    fn add_counts(&mut self, shard: ShardId, tenant: &TenantId, report: &Report<'_>) {
        let now = self.now;
        let series = self.subjects.entry(report.subject.clone());
        let series = series.or_insert_with(|| Series {
            tenant: tenant.clone(),
            requests: Periods::new(),
            outcomes: BTreeMap::new(),
            ejected: BTreeMap::new(),
        });
        for count in report.counts {
            let owner = (series.tenant.clone(), count.outcome.is_error());
            if series.outcomes.contains_key(&count.outcome) || self.outcome_slots.take(&owner) {
                let periods = series.outcomes.entry(count.outcome.clone()).or_default();
                update(periods, now, |sum| sum.add(&count.latencies));
            } else {
                self.omitted += 1;
            }
        }
        update(&mut series.requests, now, |sum| *sum += report.requests);
        // A batch has the route once for each Gateway, and an Ingress once for each part.
        let (at, ejected) = series.ejected.entry(shard).or_default();
        if std::mem::replace(at, now) != now {
            ejected.clear();
        }
        ejected.extend_from_slice(report.ejected);
        if series.outcomes.is_empty() {
            self.subjects.remove(&report.subject);
        }
    }

    fn note_last_result(&mut self, tenant: &TenantId, report: &Report<'_>) {
        if report.counts.is_empty() || matches!(report.subject, Subject::Listener(..)) {
            return;
        }
        if report.counts.iter().any(|count| !count.outcome.is_failure) {
            if let Some((owner, _)) = self.last_failed.remove(&report.subject) {
                self.last_failed_slots.release(&owner);
            }
        } else if let Some((_, at)) = self.last_failed.get_mut(&report.subject) {
            *at = self.now;
        } else if self.last_failed_slots.take(tenant) {
            let value = (tenant.clone(), self.now);
            self.last_failed.insert(report.subject.clone(), value);
        } else {
            self.omitted += 1;
        }
    }

    /// Without a free slot, a sample replaces the oldest one of its own tenant.
    fn add_sample(&mut self, tenant: &TenantId, new: KeptSample) {
        let own = self.samples.entry(tenant.clone()).or_default();
        let is_equal = |old: &KeptSample| old.outcome == new.outcome && old.subject == new.subject;
        if own.iter().filter(|old| is_equal(old)).count() >= EQUAL_SAMPLES_MAX {
            own.remove(own.iter().position(is_equal).unwrap_or(0));
        } else if !self.sample_slots.take(tenant) {
            own.pop_front();
        }
        own.push_back(new);
    }
}

/// Whether a filter or a backend has sent the client to another URL.
pub fn is_redirect(outcome: &Outcome) -> bool {
    outcome.flag.is_none() && matches!(outcome.status, 301..=303 | 307 | 308)
}

fn within<'a, T: 'a>(
    all: impl IntoIterator<Item = &'a (i64, T)>,
    periods: &RangeInclusive<i64>,
) -> impl Iterator<Item = &'a T> {
    let selected = all.into_iter().filter(|(at, _)| periods.contains(at));
    selected.map(|(_, value)| value)
}

fn update<T: Default>(periods: &mut Periods<T>, now: i64, change: impl FnOnce(&mut T)) {
    if periods
        .back()
        .is_none_or(|(at, _)| *at != now / PERIOD_SECS)
    {
        periods.push_back((now / PERIOD_SECS, T::default()));
    }
    if let Some((_, value)) = periods.back_mut() {
        change(value);
    }
}

#[cfg(test)]
mod tests {
    use api_snapshot::responses::{ListenerCount, RouteResponses};

    use super::*;

    /// Ten requests for a route, of which four get this status.
    fn add(recent: &mut RecentResponses, route: &RouteKey, status: u16) {
        recent.add(ShardId(0), &batch(route, status), tenant);
    }

    fn batch(route: &RouteKey, status: u16) -> RequestBatch {
        let mut buckets = [0; Latencies::BUCKETS];
        buckets[9] = 4;
        let count = ResponseCount {
            outcome: Outcome {
                status,
                grpc_status: None,
                flag: None,
                is_failure: status >= 500,
                backend: None,
                unknown_host: None,
            },
            latencies: Latencies::of_buckets(&buckets),
            samples: vec![Sample {
                at_ms: status.into(),
                method: "GET".into(),
                url: "http://shop.test/".into(),
                client: [192, 0, 2, 1].into(),
                latency_ms: 1,
                policy: None,
                error: None,
                alert: None,
            }],
        };
        let requests = RequestCounts {
            total: 10,
            ..RequestCounts::default()
        };
        RequestBatch {
            gateways: vec![(GatewayKey::new("a", "web"), requests)],
            routes: vec![(0, route.clone(), requests)],
            responses: vec![RouteResponses {
                counts: vec![count],
                ..RouteResponses::default()
            }],
            ..RequestBatch::default()
        }
    }

    fn samples(recent: &RecentResponses, route: &RouteKey) -> usize {
        let is_own = |subject: &Subject| *subject == Subject::route(route);
        recent.samples(&tenant(&route.namespace), is_own).len()
    }

    fn tenant(namespace: &str) -> TenantId {
        TenantId::Namespace(namespace.to_owned())
    }

    #[test]
    fn counts_last_a_minute_and_samples_an_hour() {
        let (mut recent, route) = (RecentResponses::default(), RouteKey::http("a", "shop"));
        for now in [1000, 1030] {
            recent.advance(Timestamp(now), |_| true);
            add(&mut recent, &route, 503);
        }
        for (now, expected) in [
            (1059, (20, 2)),
            (1060, (10, 2)),
            (1090, (0, 2)),
            (4610, (0, 1)),
        ] {
            recent.advance(Timestamp(now), |_| true);
            let samples = samples(&recent, &route);
            assert_eq!(
                (
                    recent.last_minute(&Subject::route(&route)).requests,
                    samples
                ),
                expected
            );
        }
        assert_eq!(recent.suspects().count(), 0);
    }

    #[test]
    fn the_errors_of_a_listener_are_compared_with_all_requests_of_its_gateway() {
        let (mut recent, route) = (RecentResponses::default(), RouteKey::http("a", "shop"));
        let gateway = GatewayKey::new("a", "web");
        let mut refusing = batch(&route, 404);
        refusing.listeners.push(ListenerCount {
            gateway: gateway.clone(),
            listener: Some("http".into()),
            route: None,
            count: refusing.responses.remove(0).counts.remove(0),
        });
        for (now, batch) in [(1000, refusing), (1030, batch(&route, 200))] {
            recent.advance(Timestamp(now), |_| true);
            recent.add(ShardId(0), &batch, tenant);
        }
        let listeners: Vec<_> = recent.listeners_of(&gateway).collect();
        assert_eq!(
            listeners,
            [&Subject::Listener(gateway, Some("http".into()))]
        );
        let windows = [
            recent.last_minute(listeners[0]),
            recent.last_period(listeners[0]),
        ];
        let counts = windows.map(|window| (window.requests, window.gateway_requests));
        assert_eq!(counts, [(4, 20), (0, 10)]);
        assert_eq!(recent.listeners_of(&GatewayKey::new("a", "api")).count(), 0);
    }

    #[test]
    fn the_served_tunnels_of_a_route_count_for_the_listeners_of_its_gateway() {
        let (mut recent, route) = (RecentResponses::default(), RouteKey::http("a", "db"));
        let counted = |route: Option<&RouteKey>, status| ListenerCount {
            gateway: GatewayKey::new("a", "web"),
            listener: None,
            route: route.cloned(),
            count: batch(&RouteKey::http("a", "any"), status)
                .responses
                .remove(0)
                .counts
                .remove(0),
        };
        let batch = RequestBatch {
            listeners: vec![
                counted(Some(&route), Outcome::CONNECTION),
                counted(None, 429),
            ],
            ..RequestBatch::default()
        };
        recent.add(ShardId(0), &batch, tenant);
        let listener = Subject::Listener(GatewayKey::new("a", "web"), None);
        assert_eq!(recent.last_minute(&listener).gateway_requests, 4);
    }

    #[test]
    fn a_deleted_route_leaves_nothing_for_a_new_one_of_its_name() {
        let (mut recent, route) = (RecentResponses::default(), RouteKey::http("a", "shop"));
        add(&mut recent, &route, 503);
        recent.advance(Timestamp(PERIOD_SECS), |_| false);
        assert_eq!(recent.last_minute(&Subject::route(&route)).requests, 0);
        assert_eq!(samples(&recent, &route), 0);
    }

    #[test]
    fn the_errors_of_a_noisy_tenant_displace_only_its_own() {
        let mut recent = RecentResponses::default();
        let (quiet, noisy) = (RouteKey::http("a", "shop"), RouteKey::http("z", "r"));
        add(&mut recent, &quiet, 503);
        add(&mut recent, &noisy, 500);
        (0..50).for_each(|_| add(&mut recent, &noisy, 404));
        assert_eq!(samples(&recent, &noisy), 6);
        for number in 0..3000 {
            add(
                &mut recent,
                &RouteKey::http("z", &format!("r{number}")),
                500,
            );
        }
        assert_eq!(
            recent.samples[&tenant("z")].len(),
            SAMPLE_SLOTS.per_owner_max
        );
        let of_failed_routes = 3000 - SAMPLE_SLOTS.per_owner_max;
        let of_outcomes = 3002 - OUTCOME_SLOTS.per_owner_max;
        assert_eq!(recent.omitted(), (of_outcomes + of_failed_routes) as u64);
        add(&mut recent, &quiet, 502);
        assert_eq!(samples(&recent, &quiet), 2);
        assert_eq!(
            recent.last_minute(&Subject::route(&quiet)).outcomes.len(),
            2
        );
    }

    #[test]
    fn a_failure_is_remembered_until_a_success_or_for_15_minutes() {
        let (mut recent, route) = (RecentResponses::default(), RouteKey::http("a", "shop"));
        for (now, status, expected) in [
            (1000, Some(503), false),
            (1100, None, true),
            (1200, Some(200), false),
            (1300, None, false),
            (1400, Some(503), false),
            (2300, None, true),
            (2310, None, false),
        ] {
            recent.advance(Timestamp(now), |_| true);
            if let Some(status) = status {
                add(&mut recent, &route, status);
            }
            let is_silent = recent.is_silent_after_failure(&Subject::route(&route));
            assert_eq!(is_silent, expected, "at {now}");
            assert!(!expected || recent.suspects().count() == 1);
        }
    }
}
