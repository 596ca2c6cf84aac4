//! The endpoints of a backend as requests see them, and which of them a request goes to.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use api::BackendKey;
use api_snapshot::backend_settings::Ejection;
use api_snapshot::facts::{Backend, Endpoint as EndpointFact};

use super::endpoint::{Endpoint, InFlight};
use super::endpoint_policy::EndpointPolicy;
use super::retry_window::RetryWindow;
use super::wake::WakeableBackend;
use super::zone_shares::{Group, zone_shares};

/// Where this shard runs.
#[derive(Debug, Clone, Default)]
pub(super) struct Place {
    pub(super) zone: Option<String>,
    pub(super) node: Option<String>,
    /// While the zone is unknown: the backends whose endpoints depend on it.
    pub(super) awaiting_zone: HashMap<BackendKey, Backend>,
}

/// The endpoints of a backend; swapped whole.
#[derive(Debug, Default)]
pub(super) struct Endpoints {
    /// Those that take new requests: the ready ones; without any, those that terminate and serve to their end; without
    /// any, all. Source: kube-proxy, KEP-1669.
    pub(super) usable: Vec<Arc<Endpoint>>,
    /// Those that terminate and serve to their end.
    terminating: Vec<Arc<Endpoint>>,
    /// Parts of the usable ones that this shard is to prefer, the nearest first.
    near: Vec<Preference>,
    /// All, so that those that stay are taken over by the next update, and whether they are ready.
    pub(super) all: Vec<(Arc<Endpoint>, bool)>,
    /// Set if the backend scales to zero.
    pub(super) wakeable: Option<Arc<WakeableBackend>>,
    /// Set if the backend has a `retryConstraint`.
    pub(super) retry_window: Option<Arc<RetryWindow>>,
    /// Set if the backend has a BackendPolicy.
    pub(super) policy: Option<Arc<EndpointPolicy>>,
    /// The usable ones, once a session has needed one.
    by_fingerprint: OnceLock<HashMap<u64, Arc<Endpoint>>>,
}

/// Groups of endpoints, of which each request draws one. A group has the draws below its number that
/// no earlier group has; the last group has all that remain.
#[derive(Debug)]
struct Preference(Vec<(u32, Vec<Arc<Endpoint>>)>);

impl Preference {
    fn only(endpoints: Vec<Arc<Endpoint>>) -> Self {
        Self(vec![(u32::MAX, endpoints)])
    }

    fn draw(&self, random: u64) -> &[Arc<Endpoint>] {
        let Some(((_, last), others)) = self.0.split_last() else {
            return &[];
        };
        // Each half of `random` selects an endpoint of the group, so the draw must depend on both.
        let draw = (random.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32;
        let drawn = others.get(others.partition_point(|(end, _)| *end <= draw));
        drawn.map_or(last, |(_, group)| group)
    }
}

impl Endpoints {
    /// `shard_zones` is [`Backend::shard_zones`].
    pub(super) fn new(
        facts: &[EndpointFact],
        all: Vec<Arc<Endpoint>>,
        place: &Place,
        shard_zones: Option<&BTreeMap<String, u32>>,
    ) -> Self {
        let both: Vec<_> = facts.iter().zip(&all).collect();
        let tier = |takes: fn(&EndpointFact) -> bool| {
            let mut tier = both.clone();
            tier.retain(|(fact, _)| takes(fact));
            (!tier.is_empty()).then_some(tier)
        };
        let usable = tier(|fact| fact.ready)
            .or_else(|| tier(|fact| fact.terminating))
            .unwrap_or_else(|| both.clone());
        let terminating = both.iter().filter(|(fact, _)| fact.terminating);
        Self {
            terminating: terminating.map(|(_, of)| Arc::clone(of)).collect(),
            usable: usable.iter().map(|(_, of)| Arc::clone(of)).collect(),
            wakeable: None,
            retry_window: None,
            policy: None,
            by_fingerprint: OnceLock::new(),
            near: preferences(&usable, place, shard_zones),
            all: facts
                .iter()
                .map(|fact| fact.ready)
                .zip(all)
                .map(|(ready, endpoint)| (endpoint, ready))
                .collect(),
        }
    }

    /// Replaces each endpoint; `replace` also gets whether it is ready. Cost: O(endpoints).
    pub(super) fn map(
        &self,
        mut replace: impl FnMut(&Arc<Endpoint>, bool) -> Arc<Endpoint>,
    ) -> Self {
        let all = self.all.iter();
        let all: Vec<_> = all
            .map(|(endpoint, ready)| (replace(endpoint, *ready), *ready))
            .collect();
        let pairs = self.all.iter().zip(&all);
        let new_by_id: HashMap<u64, &Arc<Endpoint>> =
            pairs.map(|((old, _), (new, _))| (old.id, new)).collect();
        let map = |list: &Vec<Arc<Endpoint>>| {
            let new = list.iter().filter_map(|old| new_by_id.get(&old.id));
            new.map(|new| Arc::clone(new)).collect()
        };
        let map_groups = |Preference(groups): &Preference| {
            let groups = groups.iter().map(|(end, group)| (*end, map(group)));
            Preference(groups.collect())
        };
        Self {
            wakeable: self.wakeable.clone(),
            retry_window: self.retry_window.clone(),
            policy: self.policy.clone(),
            by_fingerprint: OnceLock::new(),
            usable: map(&self.usable),
            terminating: map(&self.terminating),
            near: self.near.iter().map(map_groups).collect(),
            all,
        }
    }

    /// Chooses the less loaded of two random endpoints (power of two choices, least request); none when all were tried.
    ///
    /// Those in `tried` are never chosen again. Near ones come first, as long as one of them is not ejected; then any. When
    /// all that were not tried are ejected, they count as any other.
    ///
    /// Cost: O(1), unless both of the two are not to be had: then O(endpoints).
    #[inline]
    pub(super) fn choose(&self, random: u64, tried: &[u64]) -> Option<InFlight> {
        if !self.near.is_empty()
            && let Some(taken) = self.choose_near(random, tried)
        {
            return Some(taken);
        }
        two_choices(&self.usable, random, tried)
            // One that awaits its first check is better than one that has failed.
            .or_else(|| {
                least(&self.usable, random, tried, |endpoint| {
                    !endpoint.fails_checks()
                })
            })
            .or_else(|| least(&self.usable, random, tried, |_| true))
    }

    /// Not inlined, so that a backend without hints pays only for one comparison.
    #[inline(never)]
    fn choose_near(&self, random: u64, tried: &[u64]) -> Option<InFlight> {
        self.near.iter().find_map(|preference| {
            let near = preference.draw(random);
            two_choices(near, random, tried)
                .or_else(|| least(near, random, tried, |endpoint| !endpoint.is_ejected()))
        })
    }

    /// The usable endpoint whose label has this fingerprint, unless it is ejected.
    pub(super) fn choose_pinned(&self, wanted: u64) -> Option<InFlight> {
        let all = self.by_fingerprint.get_or_init(|| {
            self.usable
                .iter()
                .map(|endpoint| (endpoint.fingerprint, Arc::clone(endpoint)))
                .collect()
        });
        all.get(&wanted)
            .filter(|endpoint| !endpoint.is_ejected())?
            .take()
    }

    /// Counts an attempt for the `retryConstraint`.
    #[inline]
    pub(super) fn count(&self, attempt: Option<InFlight>) -> Option<InFlight> {
        if let (Some(window), Some(_)) = (&self.retry_window, &attempt) {
            window.count_attempt(Instant::now());
        }
        attempt
    }

    /// Whether one more of them may be ejected for the answers that it does not give: `ejection.maxPercent` of them at most, never the last.
    /// What is counted may change meanwhile; by one or two more, when several workers find out at once.
    pub(super) fn may_eject(&self) -> bool {
        let troubled = self
            .usable
            .iter()
            .filter(|of| of.is_ejected_or_probing())
            .count();
        let ejection = self
            .policy
            .as_ref()
            .and_then(|policy| policy.settings.ejection);
        let percent_max = usize::from(ejection.unwrap_or(Ejection::DEFAULT).percent_max);
        (troubled + 1) * 100 <= self.usable.len() * percent_max && troubled + 1 < self.usable.len()
    }

    /// Whether an endpoint serves those that already use it.
    pub(super) fn serves_known(&self, id: u64) -> bool {
        let mut serving = self.usable.iter().chain(&self.terminating);
        serving.any(|endpoint| endpoint.id == id)
    }

    pub(super) fn find(&self, id: u64) -> Option<&Arc<Endpoint>> {
        let mut all = self.all.iter().map(|(endpoint, _)| endpoint);
        all.find(|endpoint| endpoint.id == id)
    }

    /// Keeps a backend that scales to zero awake if an endpoint has had traffic since the last call.
    pub(super) fn report_use(&self) {
        let Some(wakeable) = &self.wakeable else {
            return;
        };
        for (endpoint, _) in &self.all {
            if endpoint.take_use() {
                wakeable.mark_used();
            }
        }
    }

    pub(super) fn in_flight(&self) -> u32 {
        let loads = self.all.iter().map(|(endpoint, _)| endpoint.load());
        loads.fold(0, u32::saturating_add)
    }
}

/// What a shard prefers, in the order in which a request tries it.
fn preferences(
    usable: &[(&EndpointFact, &Arc<Endpoint>)],
    place: &Place,
    shard_zones: Option<&BTreeMap<String, u32>>,
) -> Vec<Preference> {
    let zone = place.zone.as_deref();
    let of_zone = preferring(usable, zone, |fact| &fact.for_zones).map(Preference::only);
    let Some(shard_zones) = shard_zones else {
        let of_node = preferring(usable, place.node.as_deref(), |fact| &fact.for_nodes);
        let of_node = of_node.map(Preference::only);
        return of_node.into_iter().chain(of_zone).collect();
    };
    match zone.and_then(|zone| evenly_loading(usable, zone, shard_zones)) {
        // If the drawn group fails, the own zone is the best replacement.
        Some(even) => [even].into_iter().chain(of_zone).collect(),
        None => Vec::new(),
    }
}

/// The endpoints by their hints, with the shares of [`zone_shares`]. `None` if the shard must use
/// all endpoints alike.
fn evenly_loading(
    usable: &[(&EndpointFact, &Arc<Endpoint>)],
    zone: &str,
    shard_zones: &BTreeMap<String, u32>,
) -> Option<Preference> {
    let mut by_hints: BTreeMap<&[String], Vec<Arc<Endpoint>>> = BTreeMap::new();
    for (fact, endpoint) in usable {
        let group = by_hints.entry(&fact.for_zones).or_default();
        group.push(Arc::clone(endpoint));
    }
    // With all shards or all endpoints in one zone, two choices among all endpoints give the same
    // shares, and also avoid a slow endpoint.
    if by_hints.len() < 2 || shard_zones.len() < 2 {
        return None;
    }
    let groups: Vec<Group<'_>> = by_hints
        .iter()
        .map(|(zones, group)| Group {
            zones,
            endpoints: group.len(),
        })
        .collect();
    let shares = zone_shares(zone, shard_zones, &groups)?;
    let mut sum = 0.0;
    let used = shares
        .into_iter()
        .zip(by_hints.into_values())
        .filter(|(share, _)| *share > 0.0)
        .map(|(share, group)| {
            sum += share;
            ((sum * f64::from(u32::MAX)) as u32, group)
        });
    Some(Preference(used.collect()))
}

/// Those that name `place`, if all name some: while hints come one by one, the first would get all the requests (as
/// kube-proxy has it). None when there is no difference.
fn preferring(
    usable: &[(&EndpointFact, &Arc<Endpoint>)],
    place: Option<&str>,
    hints: fn(&EndpointFact) -> &Vec<String>,
) -> Option<Vec<Arc<Endpoint>>> {
    let place = place?;
    if usable.iter().any(|(fact, _)| hints(fact).is_empty()) {
        return None;
    }
    let named = |fact: &EndpointFact| hints(fact).iter().any(|hint| hint == place);
    let near = usable.iter().filter(|(fact, _)| named(fact));
    let near: Vec<_> = near.map(|(_, endpoint)| Arc::clone(endpoint)).collect();
    (!near.is_empty() && near.len() < usable.len()).then_some(near)
}

fn two_choices(usable: &[Arc<Endpoint>], random: u64, tried: &[u64]) -> Option<InFlight> {
    let good = |endpoint: &Endpoint| !tried.contains(&endpoint.id) && !endpoint.is_ejected();
    let count = usable.len() as u64;
    if count == 0 {
        return None;
    }
    let first = (random >> 32) % count;
    let a = &usable[first as usize];
    if count == 1 {
        return good(a).then(|| a.take()).flatten();
    }
    // Any other than the first, evenly.
    let second = (first + 1 + (random & 0xffff_ffff) % (count - 1)) % count;
    let b = &usable[second as usize];
    let chosen = match (good(a), good(b)) {
        (true, true) => {
            if b.load() < a.load() {
                b
            } else {
                a
            }
        }
        (true, false) => a,
        (false, true) => b,
        (false, false) => return None,
    };
    chosen.take()
}

/// The least loaded of those not tried that are `wanted`, from a random one on, so that equal ones share what comes; those
/// that are not ejected first.
fn least(
    usable: &[Arc<Endpoint>],
    random: u64,
    tried: &[u64],
    wanted: fn(&Endpoint) -> bool,
) -> Option<InFlight> {
    if usable.is_empty() {
        return None;
    }
    let first = (random >> 32) % usable.len() as u64;
    let (before, after) = usable.split_at(first as usize);
    let best = || {
        after
            .iter()
            .chain(before)
            .filter(|endpoint| !tried.contains(&endpoint.id) && wanted(endpoint))
            .min_by_key(|endpoint| (endpoint.is_ejected(), endpoint.load()))
    };
    // One that another request has begun to probe meanwhile is as ejected the second time.
    best()?.take().or_else(|| best()?.take())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::collections::BTreeSet;
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

    use api_snapshot::facts::{BackendProtocol, EndpointAddress};

    use super::*;

    fn fact(port: u16) -> EndpointFact {
        EndpointFact::new(EndpointAddress::Ip("127.0.0.1".parse().unwrap()), port)
    }

    fn for_zone(port: u16, zone: &str) -> EndpointFact {
        EndpointFact {
            for_zones: vec![zone.into()],
            ..fact(port)
        }
    }

    fn endpoints(facts: &[EndpointFact], place: &Place) -> Endpoints {
        with_shard_zones(facts, place, None)
    }

    fn with_shard_zones(
        facts: &[EndpointFact],
        place: &Place,
        shard_zones: Option<&BTreeMap<String, u32>>,
    ) -> Endpoints {
        let tenant = api::TenantId::Namespace("team".into());
        let share = crate::tenancy::shares::Share::new(&Arc::default(), &tenant);
        let all = facts.iter().zip(0..).map(|(fact, id)| {
            let (address, port) = (fact.address.clone(), fact.port);
            let protocol = BackendProtocol::Http1;
            Endpoint::new(id, address, port, protocol, share.clone(), Arc::default())
        });
        Endpoints::new(facts, all.collect(), place, shard_zones)
    }

    fn numbers() -> impl Iterator<Item = u64> {
        (0..1000_u64).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    /// Ports that any number chooses.
    fn chosen(endpoints: &Endpoints, tried: &[u64]) -> BTreeSet<u16> {
        numbers()
            .filter_map(|random| endpoints.choose(random, tried))
            .map(|taken| taken.endpoint.port)
            .collect()
    }

    #[test]
    fn the_one_endpoint_that_is_left_is_found_whatever_the_random_number() {
        let facts: Vec<_> = (0..10).map(fact).collect();
        let endpoints = endpoints(&facts, &Place::default());
        let good = Arc::clone(endpoints.find(7).unwrap());
        for (bad, _) in endpoints.all.iter().filter(|(of, _)| of.id != good.id) {
            bad.connect_failed(false);
        }
        assert_eq!(chosen(&endpoints, &[]), [7].into());
        // It was tried: any other may be back.
        let others = (0..10).filter(|port| *port != 7).collect();
        assert_eq!(chosen(&endpoints, &[7]), others);
        // All failed: none is passed over, and each gets a share.
        good.connect_failed(false);
        assert_eq!(chosen(&endpoints, &[]).len(), 10);
        let tried: Vec<u64> = (0..10).collect();
        assert!(endpoints.choose(1, &tried).is_none());
        // One is back.
        endpoints.find(3).unwrap().connected();
        assert_eq!(chosen(&endpoints, &[]), [3].into());
        // The time of another has run out: one request finds out, the others go where it is known to be well.
        let due = endpoints.find(5).unwrap();
        due.expire_ejection();
        let taken: Vec<_> = numbers().filter_map(|n| endpoints.choose(n, &[])).collect();
        assert_eq!(taken.len(), 1000);
        let probes = taken.iter().filter(|taken| taken.probe);
        assert_eq!(
            probes.map(|taken| taken.endpoint.id).collect::<Vec<_>>(),
            [5]
        );
    }

    #[test]
    fn without_a_ready_endpoint_those_that_terminate_serve_and_without_these_all() {
        let terminating = |port| EndpointFact {
            ready: false,
            terminating: true,
            ..fact(port)
        };
        let serving = |port| EndpointFact {
            ready: false,
            ..fact(port)
        };
        // With publishNotReadyAddresses one that terminates is ready.
        let published = |port| EndpointFact {
            terminating: true,
            ..fact(port)
        };
        for (facts, expected) in [
            (
                vec![fact(1), terminating(2), serving(3), published(4)],
                vec![1, 4],
            ),
            (vec![terminating(2), serving(3), terminating(4)], vec![2, 4]),
            (vec![serving(3), serving(4)], vec![3, 4]),
            (vec![], vec![]),
        ] {
            let endpoints = endpoints(&facts, &Place::default());
            assert_eq!(chosen(&endpoints, &[]), expected.into_iter().collect());
        }
    }

    #[test]
    fn the_nearest_endpoint_that_is_not_ejected_serves() {
        let place = Place {
            zone: Some("a".into()),
            node: Some("n1".into()),
            ..Place::default()
        };
        let on_node = |port, zone, node: &str| EndpointFact {
            for_nodes: vec![node.into()],
            ..for_zone(port, zone)
        };
        let facts = [
            on_node(1, "a", "n1"),
            on_node(2, "a", "n2"),
            on_node(3, "b", "n3"),
        ];
        let endpoints = endpoints(&facts, &place);
        for (id, expected) in [(0, 1), (1, 2), (2, 3)] {
            assert_eq!(chosen(&endpoints, &[]), [expected].into());
            endpoints.find(id).unwrap().connect_failed(false);
        }
        assert_eq!(chosen(&endpoints, &[]).len(), 3);
        endpoints.find(0).unwrap().connected();
        // It could not be connected to a moment ago: the next nearest.
        endpoints.find(1).unwrap().connected();
        assert_eq!(chosen(&endpoints, &[]), [1].into());
        assert_eq!(chosen(&endpoints, &[0]), [2].into());
    }

    #[test]
    fn hints_hold_when_all_that_take_requests_have_some_and_one_is_for_here() {
        let place = |zone: Option<&str>| Place {
            zone: zone.map(str::to_owned),
            node: None,
            ..Place::default()
        };
        let not_ready = EndpointFact {
            ready: false,
            ..fact(9)
        };
        let facts = [
            for_zone(1, "a"),
            for_zone(2, "b"),
            for_zone(3, "b"),
            not_ready,
        ];
        let with_plain = [for_zone(1, "a"), for_zone(2, "b"), fact(3)];
        for (facts, zone, expected) in [
            (&facts[..], Some("a"), vec![1]),
            (&facts, Some("b"), vec![2, 3]),
            (&facts, Some("c"), vec![1, 2, 3]),
            (&facts, None, vec![1, 2, 3]),
            (&with_plain, Some("a"), vec![1, 2, 3]),
        ] {
            let endpoints = endpoints(facts, &place(zone));
            let expected = expected.into_iter().collect();
            assert_eq!(chosen(&endpoints, &[]), expected, "{zone:?}");
        }
    }

    /// A shard in `zone`, of a backend with shards in the zones a and b. Endpoint N has port N.
    fn in_two_of_three_zones(zone: Option<&str>, hints: &[&str]) -> Endpoints {
        let facts = (0..).zip(hints).map(|(port, zone)| for_zone(port, zone));
        let place = Place {
            zone: zone.map(str::to_owned),
            ..Place::default()
        };
        let shard_zones = [("a".to_owned(), 1), ("b".to_owned(), 1)].into();
        with_shard_zones(&facts.collect::<Vec<_>>(), &place, Some(&shard_zones))
    }

    #[test]
    fn shards_in_two_zones_load_the_endpoints_of_three_zones_evenly() {
        for hints in [&["a", "b", "c"][..], &["a", "b", "b", "b", "c", "c"]] {
            // Shards without a zone, or in one that is not counted, must not disturb the others.
            for zones in [[Some("a"), Some("b")], [None, Some("c")]] {
                let mut counts = vec![0_usize; hints.len()];
                for zone in zones {
                    // As for a GRPCRoute or a backend with TLS.
                    let endpoints =
                        in_two_of_three_zones(zone, hints).map(|endpoint, _| Arc::clone(endpoint));
                    let hasher = BuildHasherDefault::<DefaultHasher>::default();
                    for random in (0..6000).map(|number: u64| hasher.hash_one(number)) {
                        let taken = endpoints.choose(random, &[]).unwrap();
                        counts[usize::from(taken.endpoint.port)] += 1;
                    }
                }
                let even = 12_000 / hints.len();
                let is_even = |count: &usize| count.abs_diff(even) < even / 15;
                assert!(counts.iter().all(is_even), "{zones:?}: {counts:?}");
            }
        }
    }

    #[test]
    fn the_share_of_a_zone_that_fails_goes_to_the_own_zone_and_then_to_any() {
        let endpoints = in_two_of_three_zones(Some("a"), &["a", "b", "c"]);
        assert_eq!(chosen(&endpoints, &[]), [0, 2].into());
        assert_eq!(chosen(&endpoints, &[2]), [0].into());
        assert_eq!(chosen(&endpoints, &[0]), [1, 2].into());
        assert_eq!(chosen(&endpoints, &[0, 2]), [1].into());
        // A session stays on an endpoint that has no share.
        let pinned = endpoints.choose_pinned(endpoints.find(1).unwrap().fingerprint);
        assert_eq!(pinned.map(|taken| taken.endpoint.port), Some(1));
        endpoints.find(2).unwrap().connect_failed(false);
        assert_eq!(chosen(&endpoints, &[]), [0].into());
        endpoints.find(0).unwrap().connect_failed(false);
        assert_eq!(chosen(&endpoints, &[]), [1].into());
    }

    #[test]
    fn at_most_half_are_ejected_for_answers_that_do_not_come_and_never_the_last() {
        for (count, expected) in [(1, 0), (2, 1), (3, 1), (10, 5)] {
            let facts: Vec<_> = (0..count).map(fact).collect();
            let endpoints = endpoints(&facts, &Place::default());
            for (endpoint, _) in &endpoints.all {
                for _ in 0..20 {
                    endpoint.unanswered(false, || endpoints.may_eject());
                }
            }
            let ejected = endpoints.all.iter().filter(|(of, _)| of.is_ejected());
            assert_eq!(ejected.count(), expected, "of {count}");
        }
    }
}
