//! Decides whether the canary of a stage is worse than the other shards.
//!
//! A difference counts if it is both large and unlikely to be chance, by a G-test. Each route has its own test, because one bad route of a
//! hundred disappears in their sum.

use std::collections::{BTreeMap, BTreeSet};

use api::RouteKey;
use api_snapshot::stage::{Observation, Outcomes, Traffic};

/// Requests on each side of a comparison.
const REQUESTS_MIN: u64 = 10;
/// Bad requests on the canary.
const BAD_MIN: u64 = 5;
/// A single test must have this ratio of likelihoods. It allows for one look each second.
const ODDS: f64 = 10_000.0;
/// A smaller rise of the share of bad requests is no reason for suspicion.
const SUSPECT_SHARE: f64 = 0.005;

/// The words for a kind of bad requests, and their number.
type Symptom = (&'static str, fn(Outcomes) -> u64);
const ERRORS: Symptom = ("failed or got 404", Outcomes::errors);
const NOT_FOUND: Symptom = ("got 404", |all| all.not_found);
const REFUSED: Symptom = ("got a status from 400 to 499", |all| all.refused);
const SLOW: Symptom = ("were slow", |all| all.slow);

/// What a staged revision changes in a Gateway.
#[derive(Debug, Clone, Default)]
pub struct Changed {
    /// The routes with other rules or policies.
    pub routes: BTreeSet<RouteKey>,
    /// Whether a listener, or a policy above the routes, has changed.
    pub affects_all_routes: bool,
    /// Whether requests can select another route than before, or none.
    pub moves_requests: bool,
}

/// The state of the evidence.
#[derive(Debug, Default)]
pub struct Verdict {
    /// The routes that are worse, or `None` for the whole Gateway, each with the figures.
    pub worse: Vec<(Option<RouteKey>, String)>,
    /// The routes without a success on the canary that succeed on the other shards, each with the
    /// figures. Their backends may still be starting.
    pub without_success: Vec<(RouteKey, String)>,
    /// Whether the canary has a much larger share of bad requests, which may still be chance.
    pub is_suspect: bool,
    /// The requests of the changed routes on the canary that could be compared.
    pub canary: Outcomes,
    /// Those with which they were compared.
    pub baseline: Outcomes,
    /// The requests of each changed route.
    pub routes: Vec<(RouteKey, Requests)>,
}

/// The requests of one route in a stage, or in several attempts of a stage.
#[derive(Debug, Clone, Copy)]
pub struct Requests {
    canary: Traffic,
    others: Outcomes,
}

impl Requests {
    /// Adds a later attempt. Its past has the requests of this one, so it is no baseline.
    #[must_use]
    pub fn plus(mut self, later: Self) -> Self {
        self.canary.during = self.canary.during.plus(later.canary.during);
        self.others = self.others.plus(later.others);
        self
    }

    /// Returns the figures if the canary is worse. `tests` is the number of routes that are judged.
    pub fn figures_if_worse(self, tests: usize) -> Option<String> {
        let mut symptoms = [ERRORS, REFUSED, SLOW].into_iter();
        symptoms
            .find_map(|symptom| figures_if_worse(self.canary, self.others, symptom, g_min(tests)))
    }
}

impl Verdict {
    /// Whether there were enough requests to find a change that always fails, and one has succeeded.
    pub fn has_evidence(&self) -> bool {
        self.canary.total.saturating_sub(self.canary.deferred) >= REQUESTS_MIN
            && self.canary.successes() > 0
    }
}

/// `gateways` is the number of Gateways in the stage: more tests need stronger evidence.
pub fn judge(
    changed: &Changed,
    canary: &Observation,
    others: &[&Observation],
    gateways: usize,
) -> Verdict {
    let mut of_others = BTreeMap::<&RouteKey, Outcomes>::new();
    for (route, traffic) in others.iter().flat_map(|other| &other.routes) {
        let sum = of_others.entry(route).or_default();
        *sum = sum.plus(traffic.during);
    }
    let routes = Vec::from_iter(
        canary
            .routes
            .iter()
            .filter(|(route, _)| changed.affects_all_routes || changed.routes.contains(route)),
    );
    let tests = (routes.len() + 1) * gateways;
    let g_min = g_min(tests);
    let mut verdict = Verdict::default();
    for (route, traffic) in routes {
        let others = of_others.get(route).copied().unwrap_or_default();
        verdict.is_suspect |= looks_worse(traffic.during, others);
        let requests = Requests {
            canary: *traffic,
            others,
        };
        verdict.routes.push((route.clone(), requests));
        let symptom = requests.figures_if_worse(tests);
        verdict
            .worse
            .extend(symptom.map(|text| (Some(route.clone()), text)));
        let baseline = if others.total > 0 {
            others
        } else {
            traffic.before
        };
        if lacks_successes(*traffic, others) {
            let text = format!(
                "none of {} requests succeeded, and {} of {} on the other shards",
                traffic.during.total,
                others.successes(),
                others.total
            );
            verdict.is_suspect = true;
            verdict.without_success.push((route.clone(), text));
        }
        if baseline.total > 0 {
            (verdict.canary, verdict.baseline) = (
                verdict.canary.plus(traffic.during),
                verdict.baseline.plus(baseline),
            );
        }
    }
    let all_of_others = others
        .iter()
        .fold(Outcomes::default(), |sum, other| sum.plus(other.all.during));
    verdict.is_suspect |= changed.moves_requests && looks_worse(canary.all.during, all_of_others);
    for (route, others) in of_others
        .iter()
        .filter(|(route, _)| changed.moves_requests && changed.routes.contains(route))
    {
        let own = canary
            .routes
            .iter()
            .find(|(other, _)| other == *route)
            .map_or(0, |(_, traffic)| traffic.during.total);
        if has_lost_requests(
            (own, canary.all.during),
            (others.total, all_of_others),
            g_min,
        ) {
            let text = format!(
                "the route got {own} requests instead of {}, and {} requests got 404",
                others.total, canary.all.during.not_found
            );
            verdict.worse.push((Some(RouteKey::clone(route)), text));
        }
    }
    // Many quiet routes are significant only together. A request that has lost its route is only in the sum of the Gateway.
    let mut sums = Vec::new();
    if changed.routes.len() > 1 || changed.affects_all_routes || changed.moves_requests {
        sums.extend([NOT_FOUND, ERRORS]);
    }
    if verdict.worse.is_empty() {
        let is_explained = |(_, count): &Symptom| {
            changed.moves_requests || 2 * count(verdict.canary) >= count(canary.all.during)
        };
        let symptom = sums
            .into_iter()
            .filter(is_explained)
            .find_map(|symptom| figures_if_worse(canary.all, all_of_others, symptom, g_min));
        verdict.worse.extend(symptom.map(|text| (None, text)));
    }
    verdict
}

/// The value of the G-test that one of these tests must reach.
fn g_min(tests: usize) -> f64 {
    2.0 * (ODDS * tests as f64).ln()
}

/// The past of the canary is no baseline here, because a backend can have fallen asleep since. But
/// it excuses a canary whose own clients have had few successes before.
fn lacks_successes(canary: Traffic, others: Outcomes) -> bool {
    let mostly_succeed = |all: Outcomes| 2 * all.successes() >= all.total;
    canary.during.total.min(others.total) >= REQUESTS_MIN
        && canary.during.successes() == 0
        && mostly_succeed(others)
        && mostly_succeed(canary.before)
}

fn looks_worse(canary: Outcomes, others: Outcomes) -> bool {
    [ERRORS, REFUSED, SLOW].into_iter().any(|(_, count)| {
        let share = |of: Outcomes| count(of) as f64 / of.total.max(1) as f64;
        share(canary) > 2.0 * share(others) + SUSPECT_SHARE
    })
}

/// Whether the requests that a route lacks on the canary appear there as further 404s. Each side has the requests of the route and all.
fn has_lost_requests(
    (own, canary): (u64, Outcomes),
    (usual, others): (u64, Outcomes),
    g_min: f64,
) -> bool {
    let scale = canary.total as f64 / others.total.max(1) as f64;
    let (missing, excess) = (
        usual as f64 * scale - own as f64,
        canary.not_found as f64 - others.not_found as f64 * scale,
    );
    let g = |a: u64, b: u64| {
        g_statistic(
            (a.min(canary.total), canary.total),
            (b.min(others.total), others.total),
        )
    };
    // Both must be significant, so the second test can be weaker.
    missing > 0.0
        && excess >= missing / 2.0
        && g(own, usual) >= g_min
        && g(canary.not_found, others.not_found) >= g_min / 2.0
}

/// The other shards are the baseline. Clients with long connections use one shard, so the canary must also be worse than it was before,
/// which is the only baseline if the others have no requests.
fn figures_if_worse(
    canary: Traffic,
    others: Outcomes,
    (words, count): Symptom,
    g_min: f64,
) -> Option<String> {
    let sample = |all: Outcomes| (count(all).min(all.total), all.total);
    let (own, before) = (sample(canary.during), sample(canary.before));
    let (baseline, place) = if others.total >= REQUESTS_MIN {
        (sample(others), "on the other shards")
    } else {
        (before, "before the change")
    };
    let rate = |(bad, total): (u64, u64)| bad as f64 / total.max(1) as f64;
    // Half as many bad requests more, or half as many good ones.
    let is_above =
        |other| rate(own) > f64::min(1.5 * rate(other) + 0.002, f64::midpoint(rate(other), 1.0));
    // While the others have only a few requests, a backend that fails everywhere must not count against the change.
    let is_worse = own.0 >= BAD_MIN
        && baseline.1 >= REQUESTS_MIN
        && is_above(sample(others))
        && is_above(before)
        && g_statistic(own, baseline) >= g_min;
    is_worse.then(|| {
        format!(
            "{} of {} requests {words}, and {} of {} {place}",
            own.0, own.1, baseline.0, baseline.1
        )
    })
}

/// Twice the logarithm of the ratio of likelihoods: two rates against one.
fn g_statistic(a: (u64, u64), b: (u64, u64)) -> f64 {
    let log_likelihood = |(bad, total): (u64, u64)| {
        let counts = [bad, total - bad].into_iter().filter(|count| *count > 0);
        counts
            .map(|count| count as f64 * (count as f64 / total as f64).ln())
            .sum::<f64>()
    };
    2.0 * (log_likelihood(a) + log_likelihood(b)
        - log_likelihood((a.0.saturating_add(b.0), a.1.saturating_add(b.1))))
}

#[cfg(test)]
mod tests {
    use api::{GatewayKey, Revision};
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    /// The second at which a change of the first route is reverted. Each route gets 10 requests a second on each of two shards, and 1% fail.
    /// `effect` changes a request for the first route on the canary, and returns whether it still has that route.
    fn reverted_after(seed: u64, routes: usize, effect: fn(&mut Outcomes) -> bool) -> Option<u64> {
        let mut random = SmallRng::seed_from_u64(seed);
        let routes = Vec::from_iter(
            (0..routes)
                .map(|number| (RouteKey::http("a", &number.to_string()), Traffic::default())),
        );
        let changed = Changed {
            routes: [routes[0].0.clone()].into(),
            moves_requests: true,
            ..Changed::default()
        };
        let empty = Observation {
            gateway: GatewayKey::new("a", "g"),
            after: Revision(1),
            serving: Revision(2),
            seconds: 0,
            all: Traffic::default(),
            routes,
        };
        let mut shards = [empty.clone(), empty];
        (1..=15).find(|_| {
            for (number, shard) in shards.iter_mut().enumerate() {
                for (at, (_, route)) in shard.routes.iter_mut().enumerate() {
                    for _ in 0..10 {
                        let mut request = Outcomes {
                            total: 1,
                            failed: random.random_bool(0.01).into(),
                            ..Outcomes::default()
                        };
                        if number + at > 0 || effect(&mut request) {
                            route.during = route.during.plus(request);
                        }
                        shard.all.during = shard.all.during.plus(request);
                    }
                }
            }
            !judge(&changed, &shards[0], &[&shards[1]], 1)
                .worse
                .is_empty()
        })
    }

    #[test]
    fn one_bad_route_of_a_hundred_is_found_within_three_seconds() {
        let effects: [fn(&mut Outcomes) -> bool; 5] = [
            |request| {
                request.refused = 1;
                true
            },
            |request| {
                request.failed = 1;
                true
            },
            |request| {
                request.slow = 1;
                true
            },
            |request| {
                request.not_found = 1;
                true
            },
            |request| {
                request.not_found = 1;
                false
            },
        ];
        for (seed, effect) in (0..50).zip(effects.into_iter().cycle()) {
            assert!(
                matches!(reverted_after(seed, 100, effect), Some(..=3)),
                "{seed}"
            );
        }
    }

    #[test]
    fn a_quiet_route_that_has_lost_its_requests_is_found_among_other_404s() {
        let all = |not_found| Outcomes {
            total: 100_000,
            not_found,
            ..Outcomes::default()
        };
        assert!(has_lost_requests((0, all(600)), (150, all(450)), 20.0));
        assert!(!has_lost_requests((0, all(460)), (150, all(450)), 20.0));
        assert!(!has_lost_requests((140, all(600)), (150, all(450)), 20.0));
    }

    #[test]
    fn at_most_one_of_a_thousand_harmless_changes_is_reverted() {
        assert!(
            (0..1000)
                .filter_map(|seed| reverted_after(seed, 10, |_| true))
                .count()
                <= 1
        );
    }

    #[test]
    fn only_the_other_shards_show_that_a_route_could_succeed() {
        let requests = |total, deferred| Outcomes {
            total,
            deferred,
            ..Outcomes::default()
        };
        let during = requests(50, 50);
        for (before, others, expected) in [
            (requests(0, 0), requests(50, 0), true),
            (requests(900, 0), requests(50, 0), true),
            (requests(900, 0), requests(0, 0), false),
            (requests(900, 0), requests(50, 50), false),
            (requests(900, 800), requests(50, 0), false),
        ] {
            assert_eq!(
                lacks_successes(Traffic { before, during }, others),
                expected
            );
        }
    }

    #[test]
    fn the_past_of_the_canary_stands_in_for_idle_shards_and_excuses_its_own_clients() {
        let of = |failed| Outcomes {
            total: 100,
            failed,
            ..Outcomes::default()
        };
        let is_worse = |before, others| {
            figures_if_worse(
                Traffic {
                    before,
                    during: of(50),
                },
                others,
                ERRORS,
                20.0,
            )
            .is_some()
        };
        assert!(is_worse(of(0), Outcomes::default()));
        assert!(!is_worse(of(50), of(0)));
        assert!(!is_worse(of(0), of(50)));
        assert!(!is_worse(Outcomes::default(), Outcomes::default()));
    }
}
