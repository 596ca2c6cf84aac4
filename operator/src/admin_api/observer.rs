//! Observes the problems of the installation, for its incidents and for the metrics of the alerts.

use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use api_admin::{ObjectProblem, Scope};
use api_snapshot::Level;
use operator_pipeline::EpisodeSteps;
use operator_views::{Audience, Busy, Incidents, Observation, Orphans, ProblemCounts, Search};
use parking_lot::Mutex;

use super::AdminApi;

/// Time between two observations without a reader. Shards report their responses at this interval.
const INTERVAL: Duration = Duration::from_secs(5);
/// Readers share an observation that is younger than this.
const FRESH_FOR: Duration = Duration::from_millis(500);
/// The search for orphans reads each route of other controllers, so it pauses this long for each.
const PAUSE_PER_ROUTE: Duration = Duration::from_micros(500);

/// The results of the observations.
#[derive(Default)]
pub(crate) struct Observer {
    pub(crate) incidents: Mutex<Incidents>,
    /// `None` unless this replica leads.
    pub(crate) figures: Mutex<Option<Figures>>,
    /// Locked during an observation, so that there is one at a time.
    last: Mutex<Last>,
}

/// The values of the leader's gauges.
#[derive(Default)]
pub(crate) struct Figures {
    pub(crate) problems: ProblemCounts,
    pub(crate) unsaved_episodes: usize,
}

#[derive(Default)]
struct Last {
    observation: Option<(Instant, Role)>,
    /// With the time of the next search.
    orphans: Option<(Instant, Orphans)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// In this term.
    Leader(u64),
    /// It lists what the leader has stored.
    Follower,
    /// No replica is ready to lead, and each one reports that.
    Leaderless,
}

impl AdminApi {
    /// Observes the problems for ever, so that an incident has its times although no one has looked.
    pub(crate) async fn watch_problems(self: Arc<Self>, steps: EpisodeSteps) {
        loop {
            api_progress::next_period(INTERVAL).await;
            let (api, steps) = (Arc::clone(&self), steps.clone());
            // An inspection blocks. A panic has its own message, and the next observation can succeed.
            let _ = tokio::task::spawn_blocking(move || api.observe_and_save(&steps)).await;
        }
    }

    fn observe_and_save(&self, steps: &EpisodeSteps) {
        let mut last = self.observer.last.lock();
        if self.observing_role() == Role::Follower {
            last.observation = None;
            *self.observer.figures.lock() = None;
            return;
        }
        let Role::Leader(term) = self.observe(&mut last) else {
            return;
        };
        let snapshot = self.state.snapshot_copy();
        let unsaved = (self.observer.incidents.lock()).unsaved(snapshot.facts(), now_ms());
        if let Some(figures) = &mut *self.observer.figures.lock() {
            figures.unsaved_episodes = unsaved.episodes;
        }
        if snapshot.level() >= Level::EPISODES {
            steps.offer(term, unsaved.ops);
        }
    }

    /// Brings the incidents up to date for a reader.
    pub(super) fn observe_problems(&self) {
        self.observe(&mut self.observer.last.lock());
    }

    /// Returns the role in which it has observed.
    fn observe(&self, last: &mut Last) -> Role {
        let (role, observer) = (self.observing_role(), &self.observer);
        let earlier = last.observation.filter(|(_, earlier)| *earlier == role);
        if earlier.is_some_and(|(at, _)| at.elapsed() < FRESH_FOR) {
            return role;
        }
        if earlier.is_none() || role == Role::Follower {
            let snapshot = self.state.snapshot_copy();
            observer
                .incidents
                .lock()
                .restore(snapshot.facts(), now_ms());
            *observer.figures.lock() = None;
        }
        if role != Role::Follower {
            let (mut problems, is_inspected) = self.all_errors(last);
            (observer.incidents.lock()).retain_settled(now_ms(), &mut problems);
            let leads = role != Role::Leaderless;
            if leads {
                self.count(&problems, is_inspected);
            }
            let observation = if leads && is_inspected && self.overview.read().has_reconciled {
                Observation::Complete
            } else {
                Observation::Partial
            };
            (observer.incidents.lock()).observe(now_ms(), problems, observation);
        }
        last.observation = Some((Instant::now(), role));
        role
    }

    fn observing_role(&self) -> Role {
        let term = self.overview.read().term;
        let leadership = self.node.leadership();
        let leadership = leadership.borrow();
        match term {
            Some(term) if leadership.own_term() == Some(term) => Role::Leader(term),
            _ if leadership.leader.is_some() && !leadership.leads => Role::Follower,
            _ => Role::Leaderless,
        }
    }

    /// The errors, and whether they include those that only the pipeline's task can find.
    fn all_errors(&self, last: &mut Last) -> (Vec<ObjectProblem>, bool) {
        let inspected = (self.recent_orphans(last))
            .and_then(|orphans| self.inspected_problems(&Scope::All, Audience::Owners, orphans));
        let is_inspected = inspected.is_ok();
        let (search, inspected) = (Search::new(None), inspected.unwrap_or_default());
        let (mut problems, _) = self.listed_problems(&Scope::All, true, &search, inspected);
        problems.retain(|problem| problem.error);
        (problems, is_inspected)
    }

    fn recent_orphans(&self, last: &mut Last) -> Result<Orphans, Busy> {
        let now = Instant::now();
        if let Some((_, orphans)) = last.orphans.as_ref().filter(|(due, _)| now < *due) {
            return Ok(orphans.clone());
        }
        let orphans = self.inspector.orphans(&Scope::All)?;
        let pause = PAUSE_PER_ROUTE.mul_f64(orphans.examined as f64);
        last.orphans = Some((now + pause, orphans.clone()));
        Ok(orphans)
    }

    /// While the pipeline is busy, the counts of tenants stay, so that no alert ends for that reason.
    fn count(&self, problems: &[ObjectProblem], is_inspected: bool) {
        let all = is_inspected.then(|| self.inspector.count_problems(problems).ok());
        let mut figures = self.observer.figures.lock();
        let counts = &mut figures.get_or_insert_default().problems;
        if let Some(all) = all.flatten() {
            *counts = all;
            return;
        }
        let ownerless = problems.iter().filter(|problem| problem.owner().is_none());
        let ownerless: Vec<_> = ownerless.cloned().collect();
        counts.retain(|class, _| class.tenant.is_some());
        counts.extend(
            self.inspector
                .count_problems(&ownerless)
                .unwrap_or_default(),
        );
    }
}

pub(super) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}
