//! Measures how long changes take to reach the shards, including those that never arrive.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api::{GatewayKey, Revision};
use api_telemetry::metrics::{DurationHistogram, Sink};
use api_telemetry::names;
use api_telemetry::trace::TraceParent;

/// The objective for a change.
const LATE_AFTER: Duration = Duration::from_secs(1);
/// The last bound of the histogram. An older change is recorded without waiting for it.
const RECORD_AFTER: Duration = Duration::from_secs(60);

/// The metrics of this process. They outlive its terms as leader.
#[derive(Debug, Default)]
pub(crate) struct PropagationMetrics {
    total: DurationHistogram,
    commit: DurationHistogram,
    prepare: DurationHistogram,
    activate: DurationHistogram,
    timely: AtomicU64,
    late: AtomicU64,
    oldest_ms: AtomicU64,
}

/// The changes on their way. Bound: those of the last minute, and one older change for each Gateway.
pub(crate) struct Propagation {
    waiting: BTreeMap<GatewayKey, Vec<Change>>,
    /// Revisions that are neither timely nor late yet, with their start and the number of Gateways that lack them. A revision counts once,
    /// so that one slow commit for many Gateways does not cause an alert.
    undecided: BTreeMap<Revision, (Duration, usize)>,
    metrics: Arc<PropagationMetrics>,
}

struct Change {
    revision: Revision,
    seen_at: Duration,
    /// The end of its last stage.
    stage_at: Duration,
    is_active: bool,
    trace: Option<TraceParent>,

    /// Whether it is in the histogram already, or does not belong there.
    is_recorded: bool,
}

impl Propagation {
    pub(crate) fn new(metrics: Arc<PropagationMetrics>) -> Self {
        Self {
            waiting: BTreeMap::new(),
            undecided: BTreeMap::new(),
            metrics,
        }
    }

    /// Without `is_user_change`, only the age of the change is reported.
    pub(crate) fn committed(
        &mut self,
        gateway: &GatewayKey,
        revision: Revision,
        seen_at: Duration,
        traceparent: &str,
        is_user_change: bool,
        now: Duration,
    ) {
        if is_user_change {
            self.undecided.entry(revision).or_insert((seen_at, 0)).1 += 1;
            self.metrics.commit.record(now.saturating_sub(seen_at));
        }
        let trace = TraceParent::parse(traceparent).filter(|trace| trace.is_sampled);
        let change = Change {
            revision,
            seen_at,
            stage_at: now,
            is_active: false,
            trace,

            is_recorded: !is_user_change,
        };
        self.waiting
            .entry(gateway.clone())
            .or_default()
            .push(change);
    }

    pub(crate) fn activated(&mut self, gateway: &GatewayKey, revision: Revision, now: Duration) {
        let changes = self.waiting.get_mut(gateway).into_iter().flatten();
        for change in changes.filter(|change| {
            change.revision <= revision && !change.is_active && !change.is_recorded
        }) {
            self.metrics
                .prepare
                .record(now.saturating_sub(change.stage_at));
            (change.stage_at, change.is_active) = (now, true);
        }
    }

    pub(crate) fn propagated(&mut self, gateway: &GatewayKey, revision: Revision, now: Duration) {
        let Some(changes) = self.waiting.get_mut(gateway) else {
            return;
        };
        for mut change in changes.extract_if(.., |change| change.revision <= revision) {
            if !change.is_recorded {
                self.metrics
                    .activate
                    .record(now.saturating_sub(change.stage_at));
            }
            change.measure(&self.metrics, true, now);
            if let Some((seen_at, lacking)) = self.undecided.get_mut(&change.revision)
                && now <= *seen_at + LATE_AFTER
            {
                *lacking -= 1;
            }
        }
    }

    /// Counts the revisions that have arrived or become late. Cost: O(waiting changes).
    pub(crate) fn tick(&mut self, now: Duration) {
        for (_, (_, lacking)) in self.undecided.extract_if(.., |_, (seen_at, lacking)| {
            *lacking == 0 || now > *seen_at + LATE_AFTER
        }) {
            let counter = if lacking == 0 {
                &self.metrics.timely
            } else {
                &self.metrics.late
            };
            counter.fetch_add(1, Relaxed);
        }
        self.waiting.retain(|_, changes| {
            changes
                .iter_mut()
                .for_each(|change| change.measure(&self.metrics, false, now));
            // Recorded changes merge into one that has the oldest time and the newest revision.
            changes.dedup_by(|newer, older| {
                let can_merge = newer.is_recorded && older.is_recorded;
                if can_merge {
                    older.revision = newer.revision;
                }
                can_merge
            });
            !changes.is_empty()
        });
        let oldest = self
            .waiting
            .values()
            .map(|changes| now.saturating_sub(changes[0].seen_at))
            .max();
        self.metrics
            .oldest_ms
            .store(oldest.unwrap_or_default().as_millis() as u64, Relaxed);
    }
}

impl Drop for Propagation {
    fn drop(&mut self) {
        self.metrics.oldest_ms.store(0, Relaxed);
    }
}

impl Change {
    fn measure(&mut self, metrics: &PropagationMetrics, has_arrived: bool, now: Duration) {
        let age = now.saturating_sub(self.seen_at);
        if !self.is_recorded && (has_arrived || age > RECORD_AFTER) {
            self.is_recorded = true;
            metrics.total.record(age);
            if let Some(trace) = self.trace {
                metrics.total.set_exemplar(age, trace);
            }
        }
    }
}

impl PropagationMetrics {
    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        sink.histogram(names::PROPAGATION_DURATION, &[], &self.total.value());
        for (stage, histogram) in [
            ("commit", &self.commit),
            ("prepare", &self.prepare),
            ("activate", &self.activate),
        ] {
            sink.histogram(
                names::PROPAGATION_STAGE,
                &[("stage", stage)],
                &histogram.value(),
            );
        }
        for (result, count) in [("timely", &self.timely), ("late", &self.late)] {
            sink.counter(
                names::PROPAGATION_CHANGES,
                &[("result", result)],
                count.load(Relaxed),
            );
        }
        sink.gauge(
            names::PROPAGATION_OLDEST,
            &[("stage", "rollout")],
            self.oldest_ms.load(Relaxed) as f64 / 1000.0,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_that_do_not_arrive_count_once() {
        let (metrics, gateway) = (
            Arc::<PropagationMetrics>::default(),
            GatewayKey::new("a", "b"),
        );
        let mut propagation = Propagation::new(Arc::clone(&metrics));
        for revision in 1..=500 {
            propagation.committed(
                &gateway,
                Revision(revision),
                Duration::ZERO,
                "",
                true,
                Duration::ZERO,
            );
        }
        // Second, served revision; then timely, late, in the histogram, oldest.
        for (second, served, expected) in [
            (1, 1, [1, 0, 1, 1000]),
            (2, 1, [1, 499, 1, 2000]),
            (61, 1, [1, 499, 500, 61_000]),
            (62, 499, [1, 499, 500, 62_000]),
            (63, 500, [1, 499, 500, 0]),
        ] {
            propagation.propagated(&gateway, Revision(served), Duration::from_secs(second));
            propagation.tick(Duration::from_secs(second));
            assert_eq!(
                [
                    metrics.timely.load(Relaxed),
                    metrics.late.load(Relaxed),
                    metrics.total.value().count(),
                    metrics.oldest_ms.load(Relaxed)
                ],
                expected
            );
        }
    }
}
