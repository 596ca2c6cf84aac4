//! From the reports of the shards to the result of a trial.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{BackendKey, GatewayKey, RouteKey, ShardId};
use api_admin::rollout::StageState;
use api_snapshot::stage::Observation;
use api_snapshot::{GatewayChain, GatewayDelta, GatewayEntry, GatewayEntryKey, decode};
use operator_scaling::ShardReports;
use operator_slo::stage::{Changed, Verdict, judge};

use super::trial::{Canary, Trial};

/// Duration of a trial that does not fail.
const SECONDS: u64 = 15;
/// Duration of a trial if most of its requests are bad, but they are too few for a verdict, or if a
/// route has had no success yet.
const SUSPECT_SECONDS: u64 = 60;
/// Longer than a shard needs to find another replica.
const SILENCE_MAX: Duration = Duration::from_secs(10);

pub(super) type Observations<'a> = BTreeMap<&'a GatewayKey, BTreeMap<ShardId, &'a Observation>>;

/// Returns the routes that a delta changes. Adds the backends of the rules that it replaces to
/// `old_backends`.
pub(super) fn changed(
    chain: &GatewayChain,
    delta: &GatewayDelta,
    old_backends: &mut BTreeMap<RouteKey, BTreeSet<BackendKey>>,
) -> Changed {
    let mut changed = Changed::default();
    for op in &delta.ops {
        let [old, new] = [chain.tip_value(&op.key), op.value.as_deref()]
            .map(|value| decode::<GatewayEntry>("entry", value?).ok());
        if let Ok(GatewayEntryKey::Rule(route, _)) = decode("entry key", &op.key) {
            old_backends
                .entry(route.clone())
                .or_default()
                .extend(old.iter().flat_map(GatewayEntry::backends).cloned());
            changed.routes.insert(route);
            changed.moves_requests |= match (&old, &new) {
                (Some(GatewayEntry::Rule(old)), Some(GatewayEntry::Rule(new))) => {
                    old.matches != new.matches || old.attachments != new.attachments
                }
                _ => true,
            };
            continue;
        }
        for entry in old.iter().chain(&new) {
            let route = match entry {
                GatewayEntry::Policy(policy) => policy.target.route(),
                _ => None,
            };
            changed.affects_all_routes |= route.is_none();
            changed.routes.extend(route.cloned());
        }
    }
    changed
}

pub(super) fn observations(reports: &ShardReports) -> Observations<'_> {
    let mut observations = Observations::new();
    for (shard, report) in reports {
        for observation in &report.stages {
            observations
                .entry(&observation.gateway)
                .or_default()
                .insert(*shard, observation);
        }
    }
    observations
}

impl Trial {
    /// Returns the state of the trial after these reports, with its message.
    pub(super) fn judge(
        &mut self,
        observations: &Observations<'_>,
        reports: &ShardReports,
        now: Duration,
    ) -> (StageState, String) {
        let (count, mut sum, mut failure) = (self.gateways.len(), Verdict::default(), None);
        let mut awaits_success = false;
        for (gateway, canary) in &mut self.gateways {
            let (shard, after) = (canary.stage.canary, canary.stage.after);
            let mut others = observations.get(gateway).cloned().unwrap_or_default();
            others.retain(|_, observation| observation.after == after);
            let own = others.remove(&shard).filter(|own| own.serving > after);
            let are_all_silent = others.is_empty() && !reports.contains_key(&shard);
            if let Some(result) = canary.note_progress(own, are_all_silent, now) {
                return result;
            }
            let Some(own) = own else { continue };
            let others: Vec<_> = others.into_values().collect();
            let mut verdict = judge(&canary.changed, own, &others, count);
            sum.canary = sum.canary.plus(verdict.canary);
            sum.baseline = sum.baseline.plus(verdict.baseline);
            // The requests of interrupted trials count too. Otherwise, a change that always fails
            // would never be reverted on a Gateway that gets another change every few seconds.
            let tests = (verdict.routes.len() + 1) * count;
            for (route, mut requests) in verdict.routes {
                let place = (gateway.clone(), route);
                if let Some(earlier) = self.earlier_requests.get(&place) {
                    requests = earlier.plus(requests);
                    let figures = requests.figures_if_worse(tests);
                    verdict
                        .worse
                        .extend(figures.map(|figures| (Some(place.1.clone()), figures)));
                }
                self.requests.insert(place, requests);
            }
            sum.is_suspect |= verdict.is_suspect;
            awaits_success |= !verdict.without_success.is_empty();
            let is_overdue = own.seconds >= SUSPECT_SECONDS;
            let overdue = verdict.without_success.into_iter().filter(|_| is_overdue);
            let overdue = overdue.map(|(route, figures)| (Some(route), figures));
            for (route, figures) in verdict.worse.into_iter().chain(overdue) {
                // The routes of other tenants have no name here.
                let object = route
                    .map(|route| route.object().source())
                    .filter(|key| self.objects.contains(key));
                let subject = object
                    .as_ref()
                    .map_or_else(|| format!("Gateway {gateway}"), ToString::to_string);
                failure.get_or_insert(format!("for {subject} on {shard}, {figures}"));
                self.culprits.extend(object);
            }
        }
        let seconds = self
            .gateways
            .values()
            .map(|canary| canary.reported_seconds)
            .min()
            .unwrap_or_default();
        // Without the earlier time, a Gateway that gets new weights every few seconds would never
        // finish a trial.
        let clean = if sum.is_suspect {
            0
        } else {
            seconds + self.earlier_seconds
        };
        self.clean_seconds = Some(clean);
        let (own_seconds, seconds) = (seconds, seconds.max(clean));
        let Verdict {
            canary, baseline, ..
        } = sum;
        let figures = format!(
            "{} of {} requests failed or got 404 with the change, and {} of {} without it",
            canary.errors(),
            canary.total,
            baseline.errors(),
            baseline.total
        );
        let is_mostly_bad = sum.is_suspect && 2 * (canary.errors() + canary.refused) > canary.total;
        let duration = if is_mostly_bad || awaits_success {
            SUSPECT_SECONDS
        } else {
            SECONDS
        };
        let own_seconds = own_seconds.min(duration);
        match failure {
            Some(cause) => (StageState::Reverted, cause),
            None if seconds < duration => (
                StageState::Running,
                format!("after {seconds} of {duration} s, {figures}"),
            ),
            None if sum.has_evidence() && !is_mostly_bad => (StageState::Passed, figures),
            None if canary.total > 0 && canary.successes() == 0 => (
                StageState::NoVerdict,
                format!(
                    "none of {} requests succeeded in {own_seconds} s",
                    canary.total
                ),
            ),
            None => (
                StageState::NoVerdict,
                format!(
                    "only {} requests could be compared in {own_seconds} s{}",
                    canary.total,
                    if is_mostly_bad {
                        ", and most of them were not successful"
                    } else {
                        ""
                    }
                ),
            ),
        }
    }
}

impl Canary {
    /// Notes the report of its shard. Returns a result if that has restarted, or stays silent.
    fn note_progress(
        &mut self,
        own: Option<&Observation>,
        are_all_silent: bool,
        now: Duration,
    ) -> Option<(StageState, String)> {
        let shard = self.stage.canary;
        let failure = match own {
            Some(own) if own.seconds > self.reported_seconds => {
                (self.reported_seconds, self.progressed_at) = (own.seconds, now);
                return None;
            }
            Some(own) if own.seconds < self.reported_seconds => {
                format!("{shard} has restarted while it served the change")
            }
            _ if now < self.progressed_at + SILENCE_MAX => return None,
            // The change is not the cause if the other shards are silent too.
            _ if are_all_silent => {
                return Some((StageState::Interrupted, "the shards do not report".into()));
            }
            _ => format!(
                "{shard} has not reported on the change for {} s",
                SILENCE_MAX.as_secs()
            ),
        };
        Some((StageState::Reverted, failure))
    }
}
