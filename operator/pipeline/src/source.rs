//! Reads objects from a folder of manifests or from the API server.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use api::{Kind, ObjectKey};
use operator_kubernetes::{KubeBatch, KubeSource, Schemas, StoredStatus};
use operator_objects::Batch;
use operator_objects::spec::Event;
use operator_planner::Planner;
use operator_source::DirSource;
use operator_status::Statuses;
use parking_lot::RwLock;

/// How long the start waits for Secrets and ConfigMaps.
const NAMED_OBJECTS_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a new leader waits for them, only to avoid needless statuses.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(300);

/// A source of objects.
#[allow(clippy::large_enum_variant)] // a process has one
pub enum Source {
    /// A folder.
    Dir(DirSource),
    /// The API server. The source compares the statuses there with the desired ones.
    Kube(KubeSource, Arc<RwLock<Statuses>>),
}

impl Source {
    /// Reads all objects. For the API server, without Secrets and ConfigMaps: see [`Source::read_named`].
    /// A folder passes the events of each file to `load`; the result has all other events.
    pub(crate) async fn initial(&mut self, load: impl FnMut(Vec<Event>)) -> Batch {
        match self {
            Self::Dir(source) => source.read_all(load),
            Self::Kube(source, statuses) => {
                let KubeBatch {
                    batch,
                    statuses: written,
                } = source.initial().await;
                // They contain the transition times, and an unchanged status is not written again.
                let own = written.into_iter().filter_map(|(key, status)| {
                    let own = operator_kubernetes::own_status(&key, &status?.value()?)?;
                    Some((key, own))
                });
                *statuses.write() = Statuses::restored(own);
                batch
            }
        }
    }

    /// As [`Source::next`]. If the caller `has_work`, it returns `None` instead of waiting.
    pub(crate) async fn next_unless(&mut self, leads: bool, has_work: bool) -> Option<Batch> {
        tokio::select! {
            biased;
            batch = self.next(leads) => Some(batch),
            () = tokio::task::yield_now(), if has_work => None,
        }
    }

    /// Waits for changes. A leader writes its statuses again that another client changed; a follower takes over the leader's.
    ///
    /// Cancel safety: safe.
    pub(crate) async fn next(&mut self, leads: bool) -> Batch {
        match self {
            Self::Dir(source) => source.next().await,
            Self::Kube(source, statuses) => {
                let KubeBatch {
                    batch,
                    statuses: written,
                } = source.next().await;
                let kinds = source.take_changed_schemas();
                if leads {
                    let schemas = source.schemas();
                    restore_changed(&mut statuses.write(), &schemas, written);
                    rewrite_kinds(&mut statuses.write(), &kinds);
                } else {
                    take_over(&mut statuses.write(), written);
                }
                batch
            }
        }
    }

    /// Reads exactly the Secrets and ConfigMaps that the translated objects refer to, and follows their changes. With `wait`,
    /// returns the versions that can be read soon. A folder already contains them.
    pub(crate) async fn read_named(&mut self, planner: &Planner, wait: bool) -> Batch {
        let Self::Kube(source, _) = self else {
            return Batch::default();
        };
        source.read_named(&planner.versions().named_objects());
        if wait {
            source.wait_for_named(NAMED_OBJECTS_TIMEOUT).await.batch
        } else {
            Batch::default()
        }
    }

    /// Reads the Secrets and ConfigMaps again that may have changed. Those that take longer count as unread.
    pub(crate) async fn refresh_named(&mut self, planner: &Planner) -> Batch {
        let Self::Kube(source, statuses) = self else {
            return Batch::default();
        };
        source.read_named(&planner.versions().named_objects());
        source.forget_outdated();
        let read = source.wait_for_named(REFRESH_TIMEOUT).await;
        take_over(&mut statuses.write(), read.statuses);
        read.batch
    }

    /// Whether the batches so far have a version of an object: the hash of its document in a folder,
    /// or its `metadata.resourceVersion`.
    pub(crate) fn has_read(&self, key: &ObjectKey, version: &str) -> bool {
        match self {
            Self::Dir(source) => source.records().has_loaded(key, version),
            Self::Kube(source, _) => version
                .parse()
                .is_ok_and(|version| source.has_read(key, version)),
        }
    }

    /// Whether Secrets and ConfigMaps are read by name.
    pub(crate) fn reads_by_name(&self) -> bool {
        matches!(self, Self::Kube(..))
    }
}

/// Takes over the statuses that the leader wrote.
fn take_over(statuses: &mut Statuses, written: Vec<(ObjectKey, Option<StoredStatus>)>) {
    for (key, status) in written {
        let own = status.and_then(|status| operator_kubernetes::own_status(&key, &status.value()?));
        statuses.note(&key, own);
    }
}

/// Writes all statuses of these kinds again, because the API server now accepts other fields.
fn rewrite_kinds(statuses: &mut Statuses, kinds: &BTreeSet<Kind>) {
    if kinds.is_empty() {
        return;
    }
    let has_kind = |key: &&ObjectKey| Kind::of(key).is_some_and(|kind| kinds.contains(&kind));
    let keys: Vec<ObjectKey> = statuses.objects().filter(has_kind).cloned().collect();
    statuses.mark_unsaved(keys);
}

/// Writes the statuses again that another client changed.
fn restore_changed(
    statuses: &mut Statuses,
    schemas: &Schemas,
    written: Vec<(ObjectKey, Option<StoredStatus>)>,
) {
    let changed: Vec<ObjectKey> = written
        .into_iter()
        .filter_map(|(key, status)| {
            let ours = statuses.get(&key)?;
            let status = status.and_then(|stored| stored.value()).unwrap_or_default();
            schemas.differs(&key, &status, &ours).then_some(key)
        })
        .collect();
    statuses.mark_unsaved(changed);
}
