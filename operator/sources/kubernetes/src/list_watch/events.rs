//! One open watch request.

use std::time::Duration;

use futures::stream::BoxStream;
use futures::{AsyncBufReadExt, StreamExt};
use kube::Client;
use kube::api::{Request, WatchEvent, WatchParams};
use tokio::time::Instant;

use super::{Collection, WatchError, Watched, decode};

/// Seconds after which the API server ends a watch. `kube` refuses 295 and more.
pub(super) const WATCH_SECONDS: u32 = 290;

/// Where a watch begins.
#[derive(Debug, Clone, Copy)]
pub(super) enum Start {
    /// With all objects of a quorum read.
    List,
    /// With the changes after a version.
    After(u64),
}

/// The events of one watch request. Dropping it closes its connection.
pub(super) struct OpenWatch {
    lines: BoxStream<'static, std::io::Result<String>>,
    start: Start,
    /// When the head of the response arrived.
    pub(super) opened_at: Instant,
    /// When the server ends the watch at the latest.
    pub(super) ends_at: Instant,
    /// Changes up to this version have arrived on another watch.
    pub(super) known_version: u64,
}

impl OpenWatch {
    /// Opens a watch that the server ends after some seconds.
    pub(super) async fn open<K: Watched, M>(
        client: Client,
        collection: &Collection<'_, K, M>,
        start: Start,
        seconds: u32,
    ) -> Result<Self, WatchError> {
        let params = WatchParams {
            label_selector: collection.selectors.label_selector.clone(),
            field_selector: collection.selectors.field_selector.clone(),
            timeout: Some(seconds),
            send_initial_events: matches!(start, Start::List),
            ..WatchParams::default()
        };
        let version = match start {
            // The empty version requests a quorum read. "0" would accept any age.
            Start::List => String::new(),
            Start::After(version) => version.to_string(),
        };
        let watch = if K::metadata_api() {
            Request::watch_metadata
        } else {
            Request::watch
        };
        let request = watch(&Request::new(&collection.path), &params, &version)
            .map_err(kube::Error::BuildRequest)?;
        let body = client.request_stream(request).await?;
        let opened_at = Instant::now();
        Ok(Self {
            lines: body.lines().boxed(),
            start,
            opened_at,
            ends_at: opened_at + Duration::from_secs(seconds.into()),
            known_version: 0,
        })
    }

    /// Whether another watch has delivered changes or a bookmark while this request waited.
    pub(super) fn began_late(&self) -> bool {
        matches!(self.start, Start::After(version) if version < self.known_version)
    }

    /// Returns the next event, or `None` at the end of the watch. Cancel safety: safe.
    pub(super) async fn next<K: Watched>(&mut self) -> Result<Option<WatchEvent<K>>, WatchError> {
        let Some(line) = self.lines.next().await else {
            return Ok(None);
        };
        Ok(Some(decode::event(
            &line.map_err(kube::Error::ReadEvents)?,
        )?))
    }
}
