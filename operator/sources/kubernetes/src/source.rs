//! The objects of a cluster, as a source of the pipeline: all watches together.

mod named_reader;
mod watch_state;
mod withheld;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::{Kind, ObjectKey, PoolKey};
use operator_objects::spec::{Event, Object, Rejected};
use operator_objects::{Batch, Problem, Unread};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tracing::Instrument;

use self::named_reader::NamedReader;
use self::watch_state::WatchState;
use self::withheld::Withheld;
use crate::discovery::Discovery;
use crate::named_objects::Scope;
use crate::reflector::Changes;
use crate::schemas::Schemas;
use crate::stored::{RecentStatuses, StoredStatus};
use crate::watch::{self, Report, Target, WatchId};
use crate::{ApiServer, kinds};

/// Reports that wait for the pipeline. When the queue is full, the watches stop reading from their connections.
const REPORTS_MAX: usize = 1024;
/// Reports that are combined into one batch.
const BATCH_MAX: usize = 4096;
/// Interval of the log message while the start waits for the API server.
const WAITING_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The supported length of [`Settings::namespaces`]. Each namespace needs about 20 watches, and each
/// watch a connection, so three replicas then have 3,000 in the API server. A longer list works too.
const NAMESPACES_MAX: usize = 50;

/// How long the start waits for kinds that cannot be listed, if others can. A slow API server gets
/// more time.
const KIND_TIMEOUT: Duration = if cfg!(test) {
    Duration::from_millis(300)
} else {
    Duration::from_secs(30)
};

/// What to watch.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Namespaces to watch; empty for all.
    pub namespaces: Vec<String>,
    /// The main pool of this installation. All ShardPools in its namespace are watched.
    pub pool: Option<PoolKey>,
    /// Whether Ingresses and their classes are watched.
    pub serves_ingresses: bool,
}

/// The objects of a cluster.
pub struct KubeSource {
    api_server: ApiServer,
    discovery: Arc<Discovery>,
    reports: mpsc::Receiver<(WatchId, Report)>,
    report: mpsc::Sender<(WatchId, Report)>,
    watches: BTreeMap<WatchId, WatchState>,
    next_id: WatchId,
    schemas: Schemas,
    recent: RecentStatuses,
    changed_schemas: BTreeSet<Kind>,
    named: NamedReader,
    withheld: Withheld,
    /// Namespaces to watch; empty for all.
    namespaces: Vec<String>,
    /// Problems in the last batch.
    reported_problems: Vec<Problem>,
    /// Events that no watch has caused, for the next batch.
    own_events: Vec<Event>,
}

/// Changes of objects, and of statuses in the API server.
#[derive(Debug, Default)]
pub struct KubeBatch {
    /// For the pipeline.
    pub batch: Batch,
    /// Current statuses of changed objects; `None` for deleted ones.
    pub statuses: Vec<(ObjectKey, Option<StoredStatus>)>,
}

impl KubeSource {
    /// Starts one watch for each kind and namespace.
    pub fn start(api_server: ApiServer, settings: &Settings) -> Self {
        let (report, reports) = mpsc::channel(REPORTS_MAX);
        let mut source = Self {
            named: NamedReader::new(api_server.clone(), report.clone()),
            withheld: Withheld::new(
                settings
                    .pool
                    .as_ref()
                    .map(|pool| pool.namespace.to_string()),
            ),
            namespaces: settings.namespaces.clone(),
            discovery: Arc::new(Discovery::new(api_server.client())),
            api_server,
            reports,
            report,
            watches: BTreeMap::new(),
            next_id: 0,
            schemas: Schemas::default(),
            recent: RecentStatuses::default(),
            changed_schemas: BTreeSet::new(),
            reported_problems: Vec::new(),
            own_events: Vec::new(),
        };
        if let Some(problem) = source.too_many_namespaces() {
            tracing::warn!(
                problem = problem.message,
                "the list of namespaces is too long"
            );
        }
        let optional = Kind::ALL.iter().copied().filter(|kind| {
            settings.serves_ingresses && kind.info().watch == api::kind::Watch::WithIngress
        });
        for kind in kinds::watched().chain(optional) {
            source.watch_kind(kind, &settings.namespaces);
        }
        for name in kinds::crds() {
            source.watch(Kind::CustomResourceDefinition, None, Some(name));
        }
        if let Some(pool) = &settings.pool {
            let namespace = pool.namespace.to_string();
            // The policies for GatewayClasses and Tenants.
            if !settings.namespaces.is_empty() && !settings.namespaces.contains(&namespace) {
                for kind in Kind::INHERITED_POLICIES {
                    source.watch(kind, Some(namespace.clone()), None);
                }
            }
            source.watch(Kind::ShardPool, Some(namespace), None);
        }
        source
    }

    /// Watches all objects of a kind in these namespaces, or in all if the list is empty. Of Namespaces themselves, only those
    /// in the list are read.
    fn watch_kind(&mut self, kind: Kind, namespaces: &[String]) {
        if namespaces.is_empty() || !(kind.is_namespaced() || kind == Kind::Namespace) {
            self.watch(kind, None, None);
            return;
        }
        for namespace in namespaces.iter().cloned() {
            if kind == Kind::Namespace {
                self.watch(kind, None, Some(namespace));
            } else {
                self.watch(kind, Some(namespace), None);
            }
        }
    }

    fn watch(&mut self, kind: Kind, namespace: Option<String>, name: Option<String>) -> WatchId {
        let id = self.next_id;
        self.next_id += 1;
        let target = Target {
            kind,
            namespace,
            name,
            is_metadata: kinds::is_read_by_name(kind),
        };
        let span = tracing::info_span!(
            "watch",
            %kind,
            namespace = target.namespace,
            name = target.name
        );
        let run = watch::run(
            id,
            target.clone(),
            self.api_server.clone(),
            Arc::clone(&self.discovery),
            self.report.clone(),
        );
        let run = run.instrument(span);
        let task = api_telemetry::task::spawn_loop("watch", run).abort_handle();
        self.watches.insert(id, WatchState::new(target, task));
        id
    }

    /// Waits until the objects of each kind are listed, or the kind or the permission is known to be missing. Returns all
    /// objects. After 30 s, it does not wait for kinds that cannot be listed if others can: these objects are unread in the batch, and
    /// those that refer to them are too.
    pub async fn initial(&mut self) -> KubeBatch {
        let mut changes = Changes::default();
        let mut log_at = Instant::now() + WAITING_LOG_INTERVAL;
        let began = Instant::now();
        while let Some(kind) = self.unlisted_kind() {
            let timeout_at = began + self.api_server.allowance(KIND_TIMEOUT);
            let is_late = Instant::now() >= timeout_at;
            if is_late && self.watches.values().any(WatchState::is_listed) {
                tracing::error!(%kind, "objects cannot be listed; their committed versions are served");
                break;
            }
            let wake_at = if is_late {
                log_at
            } else {
                log_at.min(timeout_at)
            };
            match tokio::time::timeout_at(wake_at, self.reports.recv()).await {
                Ok(Some((id, report))) => self.apply(id, report, &mut changes),
                Ok(None) => break,
                Err(_) if Instant::now() < log_at => {}
                Err(_) => {
                    log_at = Instant::now() + WAITING_LOG_INTERVAL;
                    tracing::warn!(
                        %kind,
                        "waiting for the API server to list objects; shards continue with their last configuration"
                    );
                }
            }
        }
        self.batch(changes)
    }

    /// Waits for changes and returns them. The batch has an event, a status, or problems that differ from the last ones.
    ///
    /// Cancel safety: safe. The next call returns what this one has received.
    pub async fn next(&mut self) -> KubeBatch {
        loop {
            let mut changes = Changes::default();
            if self.own_events.is_empty()
                && let Some((id, report)) = self.reports.recv().await
            {
                self.apply(id, report, &mut changes);
            }
            // No await from here on, so that cancellation loses nothing.
            for _ in 1..BATCH_MAX {
                let Ok((id, report)) = self.reports.try_recv() else {
                    break;
                };
                self.apply(id, report, &mut changes);
            }
            let batch = self.batch(changes);
            let has_changes = !batch.batch.events.is_empty() || !batch.statuses.is_empty();
            // Each change of the unread objects changes the problems too.
            if has_changes || batch.batch.problems != self.reported_problems {
                self.reported_problems.clone_from(&batch.batch.problems);
                return batch;
            }
        }
    }

    /// Whether the batches so far have this `metadata.resourceVersion` of an object, or a later one.
    /// True for an object that the source does not read, such as an unused Secret.
    pub fn has_read(&self, key: &ObjectKey, version: u64) -> bool {
        let read = if Kind::of(key).is_some_and(kinds::is_read_by_name) {
            self.named.version_of(key)
        } else {
            let mut watches = self.watches.values();
            watches.find_map(|watch| watch.version_of(key))
        };
        let is_current = |read: &str| read.parse().is_ok_and(|read: u64| read >= version);
        read.is_none_or(is_current) && !self.withheld.contains(key)
    }

    /// The status fields of the installed CRDs. The source keeps them up to date.
    pub fn schemas(&self) -> Schemas {
        self.schemas.clone()
    }

    /// The statuses in the API server of the objects that have changed last. The source keeps them up to date.
    pub fn recent_statuses(&self) -> RecentStatuses {
        self.recent.clone()
    }

    /// Kinds whose status fields have changed since the last call. Their statuses must be compared again.
    pub fn take_changed_schemas(&mut self) -> BTreeSet<Kind> {
        std::mem::take(&mut self.changed_schemas)
    }

    /// Reads exactly these Secrets and ConfigMaps from now on, and follows their changes.
    pub fn read_named(&mut self, wanted: &BTreeSet<ObjectKey>) {
        let readable = self.watch_named(wanted);
        let unused = self.named.refer_to(&readable).into_iter();
        self.own_events.extend(unused.map(Event::Forget));
    }

    /// Reads these objects in addition to those of [`KubeSource::read_named`].
    pub fn add_named(&mut self, wanted: &BTreeSet<ObjectKey>) {
        let readable = self.watch_named(wanted);
        self.named.add(&readable);
    }

    /// Starts the watches that the objects need. Returns the readable objects, and rejects the others.
    fn watch_named(&mut self, wanted: &BTreeSet<ObjectKey>) -> BTreeSet<ObjectKey> {
        let is_watched = |key: &ObjectKey| {
            self.namespaces.is_empty()
                || self
                    .namespaces
                    .iter()
                    .any(|watched| *watched == key.namespace)
        };
        let (readable, other): (BTreeSet<_>, BTreeSet<_>) =
            wanted.iter().cloned().partition(is_watched);
        // Without permission, they would stay unread forever.
        self.own_events.extend(other.into_iter().map(|key| {
            let message = format!("the operator does not watch namespace {}", key.namespace);
            Event::Reject(Rejected {
                ingress: None,
                key,
                uid: None,
                generation: 0,
                problems: vec![api::Problem::invalid(message)],
                parents: Vec::new(),
                policy: Default::default(),
            })
        }));
        for kind in [Kind::Secret, Kind::ConfigMap] {
            let is_watched = self.watches.values().any(|watch| watch.kind == kind);
            if !is_watched && readable.iter().any(|key| Kind::of(key) == Some(kind)) {
                self.watch_kind(kind, &self.namespaces.clone());
            }
        }
        readable
    }

    /// Treats the Secrets and ConfigMaps that may have changed as unread until they are read again. A new leader calls it after the
    /// watches have caught up: their committed versions then stay, and it need not wait for an object that changes all the time.
    pub fn forget_outdated(&mut self) {
        self.own_events
            .extend(self.named.forget_outdated().into_iter().map(Event::Forget));
    }

    /// Waits until all referenced objects were read, but not longer than `timeout`. Returns the changes so far.
    pub async fn wait_for_named(&mut self, timeout: Duration) -> KubeBatch {
        let deadline = Instant::now() + timeout;
        let mut changes = Changes::default();
        while self.named.unread() != 0 {
            match tokio::time::timeout_at(deadline, self.reports.recv()).await {
                Ok(Some((id, report))) => self.apply(id, report, &mut changes),
                _ => break,
            }
        }
        self.batch(changes)
    }

    /// A kind whose objects are not listed yet. The start does not wait for metadata.
    fn unlisted_kind(&self) -> Option<Kind> {
        let watches = self.watches.values();
        let mut watches = watches.filter(|watch| !kinds::is_read_by_name(watch.kind));
        let unlisted = watches.find(|watch| !watch.is_settled());
        unlisted.map(|watch| watch.kind)
    }

    fn apply(&mut self, id: WatchId, report: Report, changes: &mut Changes) {
        let scope = self.watches.get(&id).map(|watch| Scope {
            kind: watch.kind,
            namespace: watch.namespace.clone(),
        });
        changes.events.extend(self.named.apply(scope, &report));
        // Reports of a stopped watch can still be in the queue.
        if let Some(watch) = self.watches.get_mut(&id) {
            watch.apply(report, changes);
        }
    }

    fn batch(&mut self, changes: Changes) -> KubeBatch {
        for (key, stored) in &changes.statuses {
            self.recent.watched(key, stored.clone());
        }
        let mut events = std::mem::take(&mut self.own_events);
        events.extend(changes.events);
        let crds = events.iter().filter_map(|event| match event {
            Event::Apply(Object::Crd(crd)) => Some(crd),
            _ => None,
        });
        let changed_schemas = crds.filter(|crd| self.schemas.apply(crd));
        self.changed_schemas
            .extend(changed_schemas.map(|crd| crd.kind));
        let mut unread = Unread::default();
        let watches = self.watches.values();
        for watch in watches.filter(|watch| !kinds::is_read_by_name(watch.kind)) {
            watch.add_unread(self.schemas.has(watch.kind), &mut unread);
        }
        let events = self.withheld.release(events, &mut unread);
        let keys = events.iter().map(Event::key);
        KubeBatch {
            batch: Batch {
                changed: keys.collect::<BTreeSet<_>>().into_iter().collect(),
                added: Vec::new(),
                events,
                problems: self.problems(),
                unread,
            },
            statuses: changes.statuses,
        }
    }

    /// Problems of all watches, sorted and without duplicates.
    fn problems(&self) -> Vec<Problem> {
        let watches = self.watches.values();
        let problems = watches.filter_map(|watch| watch.problem(self.schemas.has(watch.kind)));
        let others = self
            .named
            .problem()
            .into_iter()
            .chain(self.too_many_namespaces());
        let mut problems: Vec<Problem> = problems.chain(others).collect();
        problems.sort();
        problems.dedup();
        problems
    }

    fn too_many_namespaces(&self) -> Option<Problem> {
        let count = self.namespaces.len();
        (count > NAMESPACES_MAX).then(|| Problem {
            origin: None,
            object: None,
            message: format!(
                "the setting `namespaces` lists {count} namespaces, but at most {NAMESPACES_MAX} are supported: each adds about 20 watches for each replica to the API server; remove the setting to watch all namespaces"
            ),
            is_error: false,
        })
    }
}

#[cfg(test)]
mod tests;
