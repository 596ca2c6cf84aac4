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
//! | caught up, also after an overload of the server | a watch, and its successor before it ends |
//! | no newer version for two minutes | a check beside the watch, because the watch cache of the server may be frozen |
//!
//! Source: Kubernetes, API concepts, "Semantics for watch" and "Streaming lists".

mod backoff;
mod decode;
mod error;
mod events;
mod follow;
#[cfg(test)]
mod overload_tests;
mod quiet;
mod requests;
#[cfg(test)]
mod tests;

use std::fmt::Debug;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use kube::Resource;
use kube::api::ListParams;
use kube::runtime::watcher::Event;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use self::backoff::Backoff;
pub use self::error::WatchError;
use self::events::OpenWatch;
use crate::api_server::{ApiServer, CaughtUp, Outcome, WatchProgress};
use crate::session::Session;

/// Up to this number of objects, a list is faster than the wait for a bookmark.
const FEW_OBJECTS: usize = 500;
/// Time limit of that list with a fast API server, because few objects can be large.
const SHORT_LIST_TIMEOUT: Duration = Duration::from_secs(1);
/// Duration of a watch that catches up. The API server sends a bookmark 2 s before the end; otherwise only once a minute.
const CATCH_UP_SECONDS: u32 = 3;
/// Time for the end of a short watch to arrive.
const END_DELAY: Duration = Duration::from_secs(10);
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
    api_server: ApiServer,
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
    quiet: quiet::Schedule,
    backoff: Backoff,
    /// For a server that ends each watch at once.
    short_watches: Backoff,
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
            api_server: api_server.clone(),
            sessions,
            session,
            progress,
            version: 0,
            needs_list: true,
            objects: 0,
            caught_up_in: None,
            list_form: ListForm::Streamed,
            older: None,
            quiet: quiet::Schedule::new(),
            backoff: Backoff::default(),
            short_watches: Backoff::default(),
        }
    }

    /// Sends updates until a request fails. The next call continues at the same version.
    pub async fn run<K: Watched, M: Send>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> WatchError {
        loop {
            self.session = self.sessions.borrow_and_update().clone();
            match Box::pin(self.advance(collection)).await {
                Ok(()) => {}
                Err(error) if error.code() == Some(410) && !self.needs_list => {
                    self.needs_list = true;
                    // The versions of all watches expire together when the server restarts.
                    tokio::time::sleep(self.backoff.next_delay()).await;
                }
                Err(error) => {
                    self.failed(&error, collection).await;
                    return error;
                }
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

    /// Whether a catch-up has begun since the last request.
    pub(crate) fn has_new_round(&self) -> bool {
        self.sessions.borrow().round != self.session.round
    }

    /// Keeps an error for the next delay, and for [`ApiServer::failing_watch`]. A missing kind does
    /// not count there, because the operator does not wait for it.
    pub(crate) fn record_error(&mut self, error: &WatchError) {
        self.backoff.note(error);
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

    /// Catches up if necessary, and then watches until a list or a new catch-up is needed.
    async fn advance<K: Watched, M: Send>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<(), WatchError> {
        let (mut sessions, round) = (self.sessions.clone(), self.session.round);
        let mut new_round = pin!(async move {
            // The sender is part of `self`, so this ends only with a new round.
            let _ = sessions.wait_for(|session| session.round != round).await;
        });
        let mut watch = None;
        if !self.is_caught_up() {
            // The first list would start again, and might never end.
            let is_first_list = self.version == 0;
            watch = tokio::select! {
                biased;
                () = &mut new_round, if !is_first_list => return Ok(()),
                watch = self.catch_up(collection) => watch?,
            };
            self.clear_error();
            collection.send(self.mark(Outcome::Passed)).await;
            self.caught_up_in = Some(round);
            self.quiet.postpone();
        }
        tokio::select! {
            biased;
            () = new_round => Ok(()),
            result = self.follow(collection, watch) => result,
        }
    }

    /// Returns the last request if it continues as a watch.
    async fn catch_up<K: Watched, M>(
        &mut self,
        collection: &Collection<'_, K, M>,
    ) -> Result<Option<OpenWatch>, WatchError> {
        if !self.needs_list {
            if self.objects <= FEW_OBJECTS {
                let api_server = self.api_server.clone();
                tokio::select! {
                    biased;
                    listed = self.list(collection) => return listed,
                    () = api_server.sleep_allowance(SHORT_LIST_TIMEOUT) => {}
                }
            }
            let newest = requests::newest_version(&self.api_server.client(), collection).await?;
            self.check_not_older(newest)?;
            if self.version < newest {
                self.watch_until(collection, newest).await?;
            }
            if self.version >= newest && !self.needs_list {
                return Ok(None);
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
        // The next attempt begins with a quorum read, which also detects a server that has gone
        // back. An overloaded server gets only the watch, which costs it much less.
        if !error.is_overload() {
            self.caught_up_in = None;
        }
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
