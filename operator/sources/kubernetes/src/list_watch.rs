//! Lists and watches a collection, and ignores older versions unless etcd was restored.
//!
//! The watcher of `kube` is not enough: it accepts lists of any age, does not show how far it has come, and stops at an object that it
//! cannot decode.
//!
//! | state | next request |
//! |---|---|
//! | no version, or an expired one | a list, which is always a quorum read |
//! | must catch up, few objects | a list: about 0.1 s |
//! | must catch up, many objects | a quorum read of one object, then a watch until it has passed that version: about 1.2 s for any number |
//! | caught up | a watch |
//! | two watches in a row had no newer version | as for many objects, because the watch cache of the server may be frozen |
//!
//! Source: Kubernetes, API concepts, "Semantics for watch" and "Streaming lists".

mod decode;
mod error;
mod requests;
#[cfg(test)]
mod tests;

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use kube::Resource;
use kube::api::ListParams;
use kube::runtime::watcher::Event;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};

pub use self::error::WatchError;
use crate::api_server::{ApiServer, CaughtUp, Outcome, Session, WatchProgress};
use crate::backoff::Backoff;

/// Up to this number of objects, a list is faster than the wait for a bookmark.
const FEW_OBJECTS: usize = 500;
/// Time limit of that list, because few objects can be large.
const SHORT_LIST_TIMEOUT: Duration = Duration::from_secs(1);
/// Duration of a watch. It limits how long a lost connection stays undetected.
const WATCH_SECONDS: u32 = 60;
/// Duration of a watch that catches up. The API server sends a bookmark 2 s before the end; otherwise only once a minute.
const CATCH_UP_SECONDS: u32 = 3;
/// Watches without a newer version after which a quorum read checks the watch. The number doubles while the check needs a list: with an
/// old etcd, a healthy server sends no newer version either.
const SILENT_WATCHES_MIN: u32 = 2;
const SILENT_WATCHES_MAX: u32 = 32;
/// Failures in a row after which an error no longer counts as temporary.
const LASTING_FAILURES: u32 = 3;
/// If quorum reads stay older than known versions for this long, etcd was restored from a backup, and its state takes effect.
const RESTORED_AFTER: Duration = Duration::from_secs(120);

/// What a watch sends.
#[derive(Debug)]
pub enum Update<K> {
    /// A change of the objects. A list without `InitDone` must have no effect.
    Event(Box<Event<K>>),
    /// See [`CaughtUp`].
    CaughtUp(CaughtUp),
}

/// The objects to watch, and the receiver of their updates.
pub struct Collection<'a, K, M> {
    /// The path of its URL.
    pub path: String,
    /// Only its selectors are used.
    pub selectors: &'a ListParams,
    /// Converts an update for the queue.
    pub message: &'a (dyn Fn(Update<K>) -> M + Sync),
    /// The watch waits while it is full.
    pub queue: &'a mpsc::Sender<M>,
}

impl<K, M> Collection<'_, K, M> {
    async fn send(&self, update: Update<K>) {
        // The receiver stops the task of the watch when it ends.
        let _ = self.queue.send((self.message)(update)).await;
    }
}

/// A type of object that can be watched.
pub trait Watched: Resource + Clone + DeserializeOwned + Debug + Send + 'static {}

impl<K: Resource + Clone + DeserializeOwned + Debug + Send + 'static> Watched for K {}

/// The position of one watch. Call [`ListWatch::run`] and [`ListWatch::back_off`] in a loop.
pub struct ListWatch {
    sessions: watch::Receiver<Session>,
    session: Session,
    progress: Arc<Mutex<WatchProgress>>,
    /// All changes up to this version were sent.
    version: u64,
    needs_list: bool,
    objects: usize,
    /// The last round in which [`CaughtUp`] was sent after a quorum read.
    caught_up_in: Option<u64>,
    list_form: ListForm,
    older: Option<OlderRead>,
    /// Time that the last watches have lasted without a newer version.
    silence: Duration,
    silent_watches_max: u32,
    backoff: Backoff,
}

/// How the next list is requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ListForm {
    /// As events of a watch, which needs the least memory in the API server.
    Streamed,
    /// In pages, because a streamed list broke off.
    PagedWhileItWorks,
    /// In pages, because the API server has no streamed lists.
    Paged,
}

/// The first of the quorum reads in a row that were older than a known version.
struct OlderRead {
    at: Instant,
    version: u64,
    known: u64,
}

impl ListWatch {
    /// `name` is unique in this process, and equal on all replicas.
    pub fn new(api_server: &ApiServer, name: String) -> Self {
        let (sessions, progress) = api_server.register(name);
        let session = sessions.borrow().clone();
        Self {
            sessions,
            session,
            progress,
            version: 0,
            needs_list: true,
            objects: 0,
            caught_up_in: None,
            list_form: ListForm::Streamed,
            older: None,
            silence: Duration::ZERO,
            silent_watches_max: SILENT_WATCHES_MIN,
            backoff: Backoff::default(),
        }
    }

    /// Sends updates until a request fails. The next call continues at the same version.
    pub async fn run<K: Watched, M>(&mut self, collection: &Collection<'_, K, M>) -> WatchError {
        loop {
            self.session = self.sessions.borrow_and_update().clone();
            let mut sessions = self.sessions.clone();
            let round = self.session.round;
            // New connections interrupt only a watch, because a list would start again and might never end. A new catch-up also
            // interrupts a list, except the first.
            let (is_first_list, is_watch) = (self.version == 0, self.is_caught_up());
            let interrupted = async {
                while sessions.changed().await.is_ok() {
                    if is_watch || !is_first_list && sessions.borrow().round != round {
                        return;
                    }
                }
                std::future::pending::<()>().await;
            };
            let result = tokio::select! {
                result = Box::pin(self.next_request(collection)) => result,
                () = interrupted => continue,
            };
            if let Err(error) = result {
                self.failed(&error, collection).await;
                return error;
            }
        }
    }

    /// Waits after a failure. New connections or a new leadership end the wait.
    pub async fn back_off(&mut self) {
        let delay = self.backoff.next_delay();
        self.pause(delay).await;
    }

    pub(crate) async fn pause(&mut self, delay: Duration) {
        tokio::select! {
            () = tokio::time::sleep(delay) => {}
            Ok(()) = self.sessions.changed() => {}
        }
    }

    /// Keeps an error for [`ApiServer::failing_watch`]. A missing kind does not count, because the operator does not wait for it.
    pub(crate) fn record_error(&self, error: &WatchError) {
        self.progress.lock().error = (error.code() != Some(404)).then(|| error.to_string());
    }

    /// Forgets the error of [`ListWatch::record_error`].
    pub(crate) fn clear_error(&self) {
        self.progress.lock().error = None;
    }

    /// Failures in a row before the last one.
    pub fn failures(&self) -> u32 {
        self.backoff.failures()
    }

    fn is_caught_up(&self) -> bool {
        !self.needs_list && self.caught_up_in == Some(self.session.round)
    }

    async fn next_request<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(), WatchError> {
        if self.is_caught_up() {
            let (before, began) = (self.version, Instant::now());
            self.watch(collection, WATCH_SECONDS, u64::MAX).await?;
            if self.version == before {
                self.silence += began.elapsed();
            } else {
                (self.silence, self.silent_watches_max) = (Duration::ZERO, SILENT_WATCHES_MIN);
            }
            return self.check_silence(collection).await;
        }
        self.catch_up(collection).await?;
        self.clear_error();
        collection.send(self.mark(Outcome::Passed)).await;
        self.caught_up_in = Some(self.session.round);
        Ok(())
    }

    /// A frozen watch cache keeps its watches open, but sends no changes.
    async fn check_silence<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(), WatchError> {
        // The server ends a watch 2 s early.
        if self.silence.as_secs() < u64::from((WATCH_SECONDS - 2) * self.silent_watches_max) {
            return Ok(());
        }
        self.silence = Duration::ZERO;
        let newest = self.newest_version(collection).await?;
        if self.version < newest {
            self.watch(collection, CATCH_UP_SECONDS, newest).await?;
        }
        if self.version < newest {
            tracing::info!(
                version = self.version,
                newest,
                "a watch does not advance; listing on new connections"
            );
            self.silent_watches_max = (2 * self.silent_watches_max).min(SILENT_WATCHES_MAX);
            self.needs_list = true;
            self.progress.lock().needs_new_connections = true;
        }
        Ok(())
    }

    async fn catch_up<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(), WatchError> {
        if !self.needs_list {
            if self.objects <= FEW_OBJECTS
                && let Ok(listed) = timeout(SHORT_LIST_TIMEOUT, self.list(collection)).await
            {
                return listed;
            }
            let newest = self.newest_version(collection).await?;
            self.check_not_older(newest)?;
            if self.version < newest {
                self.watch(collection, CATCH_UP_SECONDS, newest).await?;
            }
            if self.version >= newest && !self.needs_list {
                return Ok(());
            }
        }
        // Also if no bookmark came: the API server does not promise one.
        self.list(collection).await
    }

    /// Checks the version of a quorum read against the newest one that this watch or a leader has seen.
    fn check_not_older(&mut self, version: u64) -> Result<(), WatchError> {
        let known = self.version.max(self.committed_version());
        if version >= known {
            self.older = None;
            return Ok(());
        }
        // If a leader has seen a newer version meanwhile, only this server is old.
        self.older.take_if(|first| known > first.known);
        let first = self.older.get_or_insert(OlderRead {
            at: Instant::now(),
            version,
            known,
        });
        // A restored cluster continues to change, unlike a frozen server.
        if first.at.elapsed() < RESTORED_AFTER || version <= first.version {
            return Err(WatchError::Older { version, known });
        }
        tracing::warn!(
            version,
            known,
            "the API server stays at an older version; assuming that etcd was restored"
        );
        self.needs_list = true;
        Ok(())
    }

    fn committed_version(&self) -> u64 {
        // The newest one: the first list may have begun before this replica was elected.
        let committed = Arc::clone(&self.sessions.borrow().committed);
        committed
            .get(&self.progress.lock().name)
            .copied()
            .unwrap_or_default()
    }

    async fn failed<K, M>(&mut self, error: &WatchError, collection: &Collection<'_, K, M>) {
        self.record_error(error);
        // The next attempt begins with a quorum read, which also detects a server that has gone back.
        self.caught_up_in = None;
        let details = error.status().and_then(|status| status.details.as_ref());
        self.backoff.set_retry_after(Duration::from_secs(
            details.map_or(0, |details| details.retry_after_seconds.into()),
        ));
        let is_denied = matches!(error.code(), Some(403 | 404));
        let is_lasting =
            self.failures() >= LASTING_FAILURES && !matches!(error, WatchError::Older { .. });
        if self.version >= self.committed_version() && (is_denied || is_lasting) {
            collection.send(self.mark(Outcome::Excused)).await;
        } else if is_denied && is_lasting {
            collection.send(self.mark(Outcome::Blocked)).await;
        }
    }

    fn mark<K>(&self, outcome: Outcome) -> Update<K> {
        Update::CaughtUp(CaughtUp {
            progress: Arc::clone(&self.progress),
            round: self.session.round,
            outcome,
        })
    }
}
