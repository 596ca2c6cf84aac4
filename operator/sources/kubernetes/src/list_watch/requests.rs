//! The requests of a watch. All are cancel safe: the version advances only after its event was sent.

use kube::Client;
use kube::api::{ListParams, ObjectList, Request, WatchEvent};
use kube::runtime::watcher::Event;
use operator_kubeconfig::REQUEST_TIMEOUT;
use tokio::time::{timeout, timeout_at};

use super::backoff::Backoff;
use super::events::{OpenWatch, Start, WATCH_SECONDS};
use super::{
    CATCH_UP_SECONDS, Collection, END_DELAY, LASTING_FAILURES, ListForm, ListWatch, Update,
    WatchError, Watched, decode,
};

/// Objects in one page, if the API server does not stream lists.
pub(super) const PAGE_SIZE: u32 = 500;
/// Annotation of the bookmark that ends a streamed list.
const END_OF_LIST: &str = "k8s.io/initial-events-end";

impl<K, M> Collection<'_, K, M> {
    async fn send_event(&self, event: Event<K>) {
        self.send(Update::Event(Box::new(event))).await;
    }
}

/// The result of a list.
struct Listed {
    version: u64,
    objects: usize,
    /// The request of a streamed list, which continues as a watch.
    watch: Option<OpenWatch>,
}

impl ListWatch {
    /// Sends all objects of a quorum read. Returns the request if it continues as a watch.
    pub(super) async fn list<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Option<OpenWatch>, WatchError> {
        let listed = match self.try_streamed_list(collection).await? {
            Some(listed) => listed,
            None => self.paged_list(collection).await.inspect_err(|_| {
                // Both forms fail, so streaming was not the cause.
                if self.list_form == ListForm::PagedWhileItWorks {
                    self.list_form = ListForm::Streamed;
                }
            })?,
        };
        self.check_not_older(listed.version)?;
        self.send_change(collection, Event::InitDone, listed.version)
            .await;
        (self.objects, self.needs_list) = (listed.objects, false);
        Ok(listed.watch)
    }

    /// Returns `None` if the API server may only be unable to stream lists, so that a paged list can succeed.
    async fn try_streamed_list<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Option<Listed>, WatchError> {
        if self.list_form != ListForm::Streamed {
            return Ok(None);
        }
        let error = match self.streamed_list(collection).await {
            Ok(listed) => return Ok(Some(listed)),
            Err(error) => error,
        };
        match error.code() {
            // A paged list would get the same answer.
            Some(401 | 403 | 404) => Err(error),
            // Usually overload, so the caller backs off first. If it lasts, the watch cache may be
            // the cause, which a paged list does not need.
            Some(429 | 503 | 504) => {
                if self.failures() + 1 >= LASTING_FAILURES {
                    self.list_form = ListForm::PagedWhileItWorks;
                }
                Err(error)
            }
            // The feature gate is off, so the request is invalid.
            Some(400 | 422) => {
                self.list_form = ListForm::Paged;
                Ok(None)
            }
            // With an etcd older than 3.4.31 or 3.5.13, the answer is 500. The cause can also be temporary, so the next list tries again.
            Some(_) => Ok(None),
            None => {
                // A proxy can cut long streams, or never end the list. The connection may also be dead, so the caller backs off first.
                self.list_form = ListForm::PagedWhileItWorks;
                Err(error)
            }
        }
    }

    async fn streamed_list<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Listed, WatchError> {
        let client = self.api_server.client();
        let mut events = OpenWatch::open(client, collection, Start::List, WATCH_SECONDS).await?;
        collection.send_event(Event::Init).await;
        let mut objects = 0;
        while let Some(event) = timeout(REQUEST_TIMEOUT, events.next::<K>()).await?? {
            match event {
                WatchEvent::Added(object) => {
                    objects += 1;
                    self.progress.lock().received += 1;
                    collection.send_event(Event::InitApply(object)).await;
                }
                WatchEvent::Bookmark(end) if end.metadata.annotations.contains_key(END_OF_LIST) => {
                    return Ok(Listed {
                        version: parse_version(Some(&end.metadata.resource_version))?,
                        objects,
                        watch: Some(events),
                    });
                }
                WatchEvent::Bookmark(_) => {}
                WatchEvent::Error(status) => return Err(WatchError::Refused(status)),
                WatchEvent::Modified(_) | WatchEvent::Deleted(_) => break,
            }
        }
        Err(WatchError::Incomplete)
    }

    async fn paged_list<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Listed, WatchError> {
        let mut params = collection.selectors.clone().limit(PAGE_SIZE);
        let mut objects = 0;
        loop {
            let page = page(&self.api_server.client(), collection, &params).await?;
            if params.continue_token.is_none() {
                collection.send_event(Event::Init).await;
            }
            objects += page.items.len();
            self.progress.lock().received += page.items.len() as u64;
            for object in page.items {
                collection.send_event(Event::InitApply(object)).await;
            }
            params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
            if params.continue_token.is_none() {
                return Ok(Listed {
                    version: parse_version(page.metadata.resource_version.as_deref())?,
                    objects,
                    watch: None,
                });
            }
        }
    }

    /// Sends the changes of a short watch, until it ends or a version is reached.
    pub(super) async fn watch_until<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
        version: u64,
    ) -> Result<(), WatchError> {
        let (client, start) = (self.api_server.client(), Start::After(self.version));
        let mut events = OpenWatch::open(client, collection, start, CATCH_UP_SECONDS).await?;
        let mut deadline = events.ends_at + END_DELAY;
        while self.version < version {
            let Some(event) = timeout_at(deadline, events.next::<K>()).await?? else {
                break;
            };
            self.apply(collection, event, 0).await?;
            // A full queue can delay the reading beyond the end of the watch.
            deadline = deadline.max(tokio::time::Instant::now() + END_DELAY);
        }
        Ok(())
    }

    /// Sends the change in an event of a watch, unless it is older than the version, or not newer
    /// than `known_version`.
    pub(super) async fn apply<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
        event: WatchEvent<K>,
        known_version: u64,
    ) -> Result<(), WatchError> {
        let version_of = |object: &K| parse_version(object.meta().resource_version.as_deref());
        let (version, event, added) = match event {
            WatchEvent::Added(object) => (version_of(&object)?, Some(Event::Apply(object)), 1),
            WatchEvent::Modified(object) => (version_of(&object)?, Some(Event::Apply(object)), 0),
            WatchEvent::Deleted(object) => (version_of(&object)?, Some(Event::Delete(object)), -1),
            WatchEvent::Bookmark(bookmark) => (
                parse_version(Some(&bookmark.metadata.resource_version))?,
                None,
                0,
            ),
            WatchEvent::Error(status) => return Err(WatchError::Refused(status)),
        };
        (self.backoff, self.short_watches) = (Backoff::default(), Backoff::default());
        match event {
            _ if version < self.version || version <= known_version => {}
            Some(event) => {
                self.progress.lock().received += 1;
                self.send_change(collection, event, version).await;
                self.objects = self.objects.saturating_add_signed(added);
            }
            None => self.version = version,
        }
        Ok(())
    }

    async fn send_change<K, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
        event: Event<K>,
        version: u64,
    ) {
        // First, because the receiver may commit the change at once.
        self.progress.lock().last_change_version = Some(version);
        collection.send_event(event).await;
        self.version = version;
    }
}

/// The version of a quorum read.
pub(super) async fn newest_version<K: Watched, M>(
    client: &Client,
    collection: &Collection<'_, K, M>,
) -> Result<u64, WatchError> {
    let page = page(client, collection, &collection.selectors.clone().limit(1)).await?;
    parse_version(page.metadata.resource_version.as_deref())
}

async fn page<K: Watched, M>(
    client: &Client,
    collection: &Collection<'_, K, M>,
    params: &ListParams,
) -> Result<ObjectList<K>, WatchError> {
    let list = if K::metadata_api() {
        Request::list_metadata
    } else {
        Request::list
    };
    let request =
        list(&Request::new(&collection.path), params).map_err(kube::Error::BuildRequest)?;
    Ok(decode::page(&client.request_text(request).await?)?)
}

/// Kubernetes guarantees numbers since 1.35 (KEP-5504). Earlier versions have them too, for built-in and custom resources.
pub(super) fn parse_version(text: Option<&str>) -> Result<u64, WatchError> {
    let text = text.unwrap_or_default();
    text.parse()
        .map_err(|_| WatchError::InvalidVersion(text.to_owned()))
}
