//! The requests of a watch. All are cancel safe: the version advances only after its event was sent.

use std::pin::pin;
use std::time::Duration;

use futures::{AsyncBufReadExt, Stream, StreamExt, TryStreamExt};
use kube::api::{ListParams, ObjectList, Request, WatchEvent, WatchParams};
use kube::runtime::watcher::Event;
use tokio::time::{Instant, timeout};

use super::{
    Collection, LASTING_FAILURES, ListForm, ListWatch, Update, WatchError, Watched, decode,
};
use crate::backoff::Backoff;

/// Time limit for the start of a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the next part of a list. The API server has the same one.
const LIST_TIMEOUT: Duration = Duration::from_secs(60);
/// Minimum interval of watches, for a server that ends each at once.
const WATCH_INTERVAL_MIN: Duration = Duration::from_millis(200);
/// Objects in one page, if the API server does not stream lists.
const PAGE_SIZE: u32 = 500;
/// Annotation of the bookmark that ends a streamed list.
const END_OF_LIST: &str = "k8s.io/initial-events-end";

impl<K, M> Collection<'_, K, M> {
    async fn send_event(&self, event: Event<K>) {
        self.send(Update::Event(Box::new(event))).await;
    }

    fn watch_params(&self) -> WatchParams {
        WatchParams {
            label_selector: self.selectors.label_selector.clone(),
            field_selector: self.selectors.field_selector.clone(),
            ..WatchParams::default()
        }
    }
}

impl ListWatch {
    /// Sends all objects of a quorum read.
    pub(super) async fn list<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(), WatchError> {
        let (version, objects) = match self.try_streamed_list(collection).await? {
            Some(listed) => listed,
            None => self.paged_list(collection).await.inspect_err(|_| {
                // Both forms fail, so streaming was not the cause.
                if self.list_form == ListForm::PagedWhileItWorks {
                    self.list_form = ListForm::Streamed;
                }
            })?,
        };
        self.check_not_older(version)?;
        self.send_change(collection, Event::InitDone, version).await;
        (self.objects, self.needs_list) = (objects, false);
        Ok(())
    }

    /// Returns `None` if the API server may only be unable to stream lists, so that a paged list can succeed.
    async fn try_streamed_list<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Option<(u64, usize)>, WatchError> {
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
            // Usually overload. If it lasts, the watch cache may be the cause, which a paged list does not need.
            Some(429) if self.failures() < LASTING_FAILURES => Err(error),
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

    /// Returns the version and the number of objects.
    async fn streamed_list<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(u64, usize), WatchError> {
        let params = WatchParams {
            send_initial_events: true,
            ..collection.watch_params()
        };
        // The empty version requests a quorum read. "0" would accept any age.
        let mut events = pin!(self.events(collection, &params, "").await?);
        collection.send_event(Event::Init).await;
        let mut objects = 0;
        while let Some(event) = timeout(LIST_TIMEOUT, events.try_next()).await?? {
            match event {
                WatchEvent::Added(object) => {
                    objects += 1;
                    self.progress.lock().received += 1;
                    collection.send_event(Event::InitApply(object)).await;
                }
                WatchEvent::Bookmark(end) if end.metadata.annotations.contains_key(END_OF_LIST) => {
                    return Ok((
                        parse_version(Some(&end.metadata.resource_version))?,
                        objects,
                    ));
                }
                WatchEvent::Bookmark(_) => {}
                WatchEvent::Error(status) => return Err(WatchError::Refused(status)),
                WatchEvent::Modified(_) | WatchEvent::Deleted(_) => break,
            }
        }
        Err(WatchError::Incomplete)
    }

    /// Returns the version and the number of objects.
    async fn paged_list<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(u64, usize), WatchError> {
        let mut params = collection.selectors.clone().limit(PAGE_SIZE);
        let mut objects = 0;
        loop {
            let page = timeout(LIST_TIMEOUT, self.page(collection, &params)).await??;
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
                return Ok((
                    parse_version(page.metadata.resource_version.as_deref())?,
                    objects,
                ));
            }
        }
    }

    /// The version of a quorum read.
    pub(super) async fn newest_version<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
    ) -> Result<u64, WatchError> {
        let page = timeout(
            RESPONSE_TIMEOUT,
            self.page(collection, &collection.selectors.clone().limit(1)),
        )
        .await??;
        parse_version(page.metadata.resource_version.as_deref())
    }

    /// Sends changes for some seconds, or until a version is reached or has expired.
    pub(super) async fn watch<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
        seconds: u32,
        until_version: u64,
    ) -> Result<(), WatchError> {
        let began = Instant::now();
        match self.send_changes(collection, seconds, until_version).await {
            Err(error) if error.code() == Some(410) => self.needs_list = true,
            result => result?,
        }
        if self.version < until_version {
            tokio::time::sleep_until(began + WATCH_INTERVAL_MIN).await;
        }
        Ok(())
    }

    async fn send_changes<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
        seconds: u32,
        until_version: u64,
    ) -> Result<(), WatchError> {
        let params = collection.watch_params().timeout(seconds);
        let mut events = pin!(
            self.events(collection, &params, &self.version.to_string())
                .await?
        );
        let silence_max = Duration::from_secs(seconds.into()) + RESPONSE_TIMEOUT;
        while self.version < until_version
            && let Some(event) = timeout(silence_max, events.try_next()).await??
        {
            let version_of = |object: &K| parse_version(object.meta().resource_version.as_deref());
            let (version, event, added) = match event {
                WatchEvent::Added(object) => (version_of(&object)?, Some(Event::Apply(object)), 1),
                WatchEvent::Modified(object) => {
                    (version_of(&object)?, Some(Event::Apply(object)), 0)
                }
                WatchEvent::Deleted(object) => {
                    (version_of(&object)?, Some(Event::Delete(object)), -1)
                }
                WatchEvent::Bookmark(bookmark) => (
                    parse_version(Some(&bookmark.metadata.resource_version))?,
                    None,
                    0,
                ),
                WatchEvent::Error(status) => return Err(WatchError::Refused(status)),
            };
            self.backoff = Backoff::default();
            match event {
                _ if version < self.version => {}
                Some(event) => {
                    self.progress.lock().received += 1;
                    self.send_change(collection, event, version).await;
                    self.objects = self.objects.saturating_add_signed(added);
                }
                None => self.version = version,
            }
        }
        Ok(())
    }

    async fn page<K: Watched, M>(
        &self,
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
        Ok(decode::page(
            &self.session.client.request_text(request).await?,
        )?)
    }

    async fn events<K: Watched, M>(
        &self,
        collection: &Collection<'_, K, M>,
        params: &WatchParams,
        version: &str,
    ) -> Result<impl Stream<Item = Result<WatchEvent<K>, WatchError>> + use<K, M>, WatchError> {
        let watch = if K::metadata_api() {
            Request::watch_metadata
        } else {
            Request::watch
        };
        let request = watch(&Request::new(&collection.path), params, version)
            .map_err(kube::Error::BuildRequest)?;
        let body = timeout(
            RESPONSE_TIMEOUT,
            self.session.client.request_stream(request),
        )
        .await??;
        Ok(body
            .lines()
            .map(|line| Ok(decode::event(&line.map_err(kube::Error::ReadEvents)?)?)))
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

/// Kubernetes guarantees numbers since 1.35 (KEP-5504). Earlier versions have them too, for built-in and custom resources.
fn parse_version(text: Option<&str>) -> Result<u64, WatchError> {
    let text = text.unwrap_or_default();
    text.parse()
        .map_err(|_| WatchError::InvalidVersion(text.to_owned()))
}
