//! One watch of the API server. It never ends: it survives lost connections, expired versions and missing CRDs.

use std::fmt::{self, Display};
use std::sync::Arc;
use std::time::Duration;

use api::{Kind, ObjectKey};
use kube::Resource;
use kube::ResourceExt;
use kube::api::ListParams;
use kube::core::{ApiResource, DynamicObject, PartialObjectMeta};
use kube::runtime::watcher::Event;
use tokio::sync::mpsc;

use crate::api_server::{ApiServer, CaughtUp};
use crate::convert::{item, key};
use crate::discovery::Discovery;
use crate::kinds::resource;
use crate::list_watch::{Collection, ListWatch, Update, WatchError, Watched};
use crate::named_objects::MetadataEvent;
use crate::read::ReadError;
use crate::reflector::{Item, WatchEvent};

/// An API server that has just started rejects clients that it does not know yet. After this many rejections in a row, the
/// permission is missing.
const FORBIDDEN_TRIES: u32 = 6;
/// Interval of looking for a missing CRD.
const MISSING_RETRY: Duration = Duration::from_secs(5);

/// Identifies a watch.
pub(crate) type WatchId = u64;

/// A report of a watch.
#[derive(Debug)]
pub(crate) enum Report {
    /// The objects have changed.
    Event(WatchEvent),
    /// See [`CaughtUp`].
    CaughtUp(CaughtUp),
    /// Their metadata has changed.
    Metadata(MetadataEvent),
    /// An object was read by name; `None` if it does not exist.
    Read(ObjectKey, Result<Option<Box<Item>>, ReadError>),
    /// An object that could not be read must be read again.
    Retry(ObjectKey),
    /// The API server does not have the kind.
    Missing,
    /// The permission to read the kind is missing.
    Forbidden(String),
    /// The watch fails and is retried.
    Failed(String),
}

/// The objects to watch.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub(crate) kind: Kind,
    /// Only this namespace.
    pub(crate) namespace: Option<String>,
    /// Only the object with this name.
    pub(crate) name: Option<String>,
    /// Only metadata: [`Report::Metadata`] instead of [`Report::Event`].
    pub(crate) is_metadata: bool,
}

impl Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind)?;
        self.name.iter().try_for_each(|name| write!(f, " {name}"))?;
        self.namespace
            .iter()
            .try_for_each(|namespace| write!(f, " in {namespace}"))
    }
}

/// Watches objects until the task is aborted.
pub(crate) async fn run(
    id: WatchId,
    target: Target,
    api_server: ApiServer,
    discovery: Arc<Discovery>,
    reports: mpsc::Sender<(WatchId, Report)>,
) {
    let kind = target.kind;
    let mut watch = Watch {
        id,
        list_watch: ListWatch::new(&api_server, target.to_string()),
        target,
        reports,
    };
    let discover = || discovery.served_version(kind);
    let mut api_version = loop {
        match discover().await {
            Ok(Some(api_version)) => break api_version,
            Ok(None) => watch.missing().await,
            Err(error) => {
                watch.list_watch.record_error(&error);
                watch.failed(&error).await;
            }
        }
    };
    loop {
        let error = watch.follow(api_version).await;
        if error.code() == Some(404) {
            match discover().await {
                Ok(Some(other)) => api_version = other,
                Ok(None) => {
                    watch.missing().await;
                    // Only a catch-up needs a request of each watch.
                    while !watch.list_watch.has_new_round() && matches!(discover().await, Ok(None))
                    {
                        watch.missing().await;
                    }
                    continue;
                }
                Err(_) => {}
            }
        }
        watch.failed(&error).await;
    }
}

struct Watch {
    id: WatchId,
    target: Target,
    list_watch: ListWatch,
    reports: mpsc::Sender<(WatchId, Report)>,
}

impl Watch {
    /// Reports events until a request fails.
    async fn follow(&mut self, api_version: &'static str) -> WatchError {
        let kind = self.target.kind;
        if self.target.is_metadata {
            self.follow_as(api_version, |event| {
                Report::Metadata(metadata_event(kind, event))
            })
            .await
        } else {
            self.follow_as(api_version, |event| {
                Report::Event(watch_event(kind, api_version, event))
            })
            .await
        }
    }

    async fn follow_as<K>(
        &mut self,
        api_version: &str,
        report: impl Fn(Event<K>) -> Report + Sync,
    ) -> WatchError
    where
        K: Watched + Resource<DynamicType = ApiResource>,
    {
        let resource = resource(self.target.kind, api_version);
        let collection = Collection {
            path: K::url_path(&resource, self.target.namespace.as_deref()),
            selectors: &selectors(&self.target),
            message: &|update| match update {
                Update::Event(event) => (self.id, report(*event)),
                Update::CaughtUp(mark) => (self.id, Report::CaughtUp(mark)),
            },
            queue: &self.reports,
        };
        self.list_watch.run(&collection).await
    }

    async fn missing(&mut self) {
        self.list_watch.clear_error();
        let _ = self.reports.send((self.id, Report::Missing)).await;
        self.list_watch.pause(MISSING_RETRY).await;
    }

    /// Reports a failure and waits before the next attempt.
    async fn failed(&mut self, error: &WatchError) {
        let report = match error.code() {
            Some(403) if self.list_watch.failures() >= FORBIDDEN_TRIES => {
                Report::Forbidden(error.to_string())
            }
            _ => Report::Failed(error.to_string()),
        };
        let _ = self.reports.send((self.id, report)).await;
        self.list_watch.back_off().await;
    }
}

fn selectors(target: &Target) -> ListParams {
    // Secrets are not selected by their type, because any type can contain a `ca.crt`.
    let field_selector = target
        .name
        .as_ref()
        .map(|name| format!("metadata.name={name}"));
    ListParams {
        field_selector,
        ..ListParams::default()
    }
}

fn watch_event(kind: Kind, api_version: &str, event: Event<DynamicObject>) -> WatchEvent {
    match event {
        Event::Init => WatchEvent::ListStarted,
        Event::InitApply(object) => WatchEvent::Listed(Box::new(item(kind, api_version, object))),
        Event::InitDone => WatchEvent::ListCompleted,
        Event::Apply(object) => WatchEvent::Applied(Box::new(item(kind, api_version, object))),
        Event::Delete(object) => WatchEvent::Deleted(key(kind, &object)),
    }
}

fn metadata_event(kind: Kind, event: Event<PartialObjectMeta<DynamicObject>>) -> MetadataEvent {
    let key = |object: &PartialObjectMeta<DynamicObject>| {
        kind.object(&object.namespace().unwrap_or_default(), &object.name_any())
    };
    match event {
        Event::Init => MetadataEvent::ListStarted,
        Event::InitApply(object) | Event::Apply(object) => {
            MetadataEvent::Exists(key(&object), object.resource_version().unwrap_or_default())
        }
        Event::InitDone => MetadataEvent::ListCompleted,
        Event::Delete(object) => MetadataEvent::Deleted(key(&object)),
    }
}
