//! Observes the problems of the installation, and lists their incidents for one reader.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use api_admin::{Change, Incident, ListQuery, ObjectProblem, Page, Scope};
use operator_views::{Audience, Incidents, Observation, Search};
use parking_lot::Mutex;

use super::AdminApi;
use super::problems::matches;

/// Time between two observations without a reader. Shards report their responses at this interval.
const INTERVAL: Duration = Duration::from_secs(5);
/// Readers share an observation that is younger than this.
const FRESH_FOR: Duration = Duration::from_millis(500);
/// An older change is not listed as the one before an incident.
const CHANGE_AGE_MAX_MS: u64 = 900_000;

/// The incidents that this replica has seen as the leader.
#[derive(Default)]
pub(crate) struct IncidentLog {
    pub(crate) incidents: Mutex<Incidents>,
    /// Locked during an observation, so that there is one at a time.
    observed_at: Mutex<Option<Instant>>,
}

impl AdminApi {
    /// Observes the problems for ever, so that an incident has its times although no one has looked.
    pub(crate) async fn watch_problems(self: Arc<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            let api = Arc::clone(&self);
            // An inspection blocks. A panic has its own message, and the next observation can succeed.
            let _ = tokio::task::spawn_blocking(move || api.observe_problems()).await;
        }
    }

    /// The open incidents first. Cost: O(problems of the installation in the last day).
    pub(super) fn incidents(
        &self,
        scope: &Scope,
        has_installation: bool,
        query: &ListQuery,
    ) -> Page<Incident> {
        self.observe_problems();
        let (scope, search) = (query.narrow(scope), Search::new(query.q.as_deref()));
        let is_selected = |problem: &ObjectProblem| {
            let is_visible = match problem.owner() {
                Some(namespace) => scope.contains(namespace),
                None => has_installation && scope == Scope::All,
            };
            is_visible && matches(&search, problem)
        };
        let mut all = self.incidents.incidents.lock().list(now_ms(), is_selected);
        all.retain(|incident| incident.ended_ms.is_none() || query.failing != Some(true));
        let mut page = query.page(all);
        if !page.items.is_empty() {
            let changes = self.listed_changes(&scope, has_installation, &ListQuery::default());
            for incident in &mut page.items {
                incident.change = change_before(incident, &changes).cloned();
            }
            self.add_files(
                page.items
                    .iter_mut()
                    .flat_map(|incident| &mut incident.change),
            );
        }
        page
    }

    fn observe_problems(&self) {
        let mut observed_at = self.incidents.observed_at.lock();
        if observed_at.is_some_and(|at| at.elapsed() < FRESH_FOR) {
            return;
        }
        // Without a leader, each replica reports that.
        if self.role() != "leader" && self.node.leadership().borrow().leader.is_some() {
            return self.incidents.incidents.lock().stop_observing();
        }
        let inspected = self.inspected_problems(&Scope::All, Audience::Owners);
        let observation = if inspected.is_ok() {
            Observation::Complete
        } else {
            Observation::Partial
        };
        let (search, inspected) = (Search::new(None), inspected.unwrap_or_default());
        let (mut problems, _) = self.listed_problems(&Scope::All, true, &search, inspected);
        problems.retain(|problem| problem.error);
        let mut incidents = self.incidents.incidents.lock();
        incidents.observe(now_ms(), problems, observation);
        *observed_at = Some(Instant::now());
    }
}

/// `changes` are the newest first.
fn change_before<'a>(incident: &Incident, changes: &'a [Change]) -> Option<&'a Change> {
    if incident.cause.is_platform {
        return None;
    }
    let problems = incident.problems.iter();
    let namespaces: BTreeSet<_> = problems.filter_map(ObjectProblem::owner).collect();
    let times = incident.since_ms.saturating_sub(CHANGE_AGE_MAX_MS)..=incident.since_ms;
    let mut recent = changes
        .iter()
        .filter(|change| times.contains(&change.at_ms));
    recent.find(|change| {
        let objects = change.objects.iter().map(|changed| &changed.object);
        let mut objects = objects.chain(&change.gateways);
        objects.any(|object| namespaces.contains(&*object.namespace))
    })
}

fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}
