//! Follows a collection without a gap: a watch stays open until its successor answers.
//!
//! A new request can wait in a queue of the API server for many seconds, while open watches deliver
//! changes at once. So the successor is requested long before the server ends a watch.

use std::ops::Range;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use kube::api::WatchEvent;
use tokio::time::{Instant, sleep_until};

use super::backoff::Backoff;
use super::events::{OpenWatch, Start, WATCH_SECONDS};
use super::quiet::{self, Verdict};
use super::{Collection, ListWatch, Outcome, WatchError, Watched};
use crate::client::reconnected;
use crate::jitter::between;

/// Age at which a watch gets a successor. This leaves one request timeout before the server ends
/// the watch.
const RENEWAL_AGE: Range<Duration> = Duration::from_secs(150)..Duration::from_secs(210);
/// Silence after which a watch gets a successor, because its connection may be lost. The API server
/// sends a bookmark each minute, but only if its cache has a newer version than the watch began at.
const SILENCE: Range<Duration> = Duration::from_secs(65)..Duration::from_secs(75);
/// Time over which the watches move to new connections.
const RECONNECT_DELAY: Range<Duration> = Duration::ZERO..Duration::from_secs(2);
/// A watch that ends within this time and without an event delays the next one like a failure.
const SHORT_WATCH: Duration = Duration::from_secs(1);
/// Minimum interval of watches.
const WATCH_INTERVAL_MIN: Duration = Duration::from_millis(200);

/// When to request the next watch.
struct Renewal {
    /// The time that the age of the current watch, its end or a reconnect has set.
    due_at: Instant,
    heard_at: Instant,
    silence_max: Duration,
    /// The end of the pause after a failed request.
    paused_until: Instant,
    backoff: Backoff,
}

impl Renewal {
    fn of(current: Option<&OpenWatch>) -> Self {
        let now = Instant::now();
        Self {
            due_at: current.map_or(now, |events| events.opened_at + between(RENEWAL_AGE)),
            heard_at: now,
            silence_max: between(SILENCE),
            paused_until: now,
            backoff: Backoff::default(),
        }
    }

    fn silent_at(&self) -> Instant {
        self.heard_at + self.silence_max
    }

    fn at(&self) -> Instant {
        self.due_at.min(self.silent_at()).max(self.paused_until)
    }

    /// Schedules the next attempt, or returns the error if the current watch must end too.
    fn failed(&mut self, error: WatchError, current: Option<&OpenWatch>) -> Result<(), WatchError> {
        let now = Instant::now();
        let is_open = current.is_some_and(|events| now < events.ends_at);
        let is_refused = matches!(error.code(), Some(400..500));
        let is_silent = now >= self.silent_at();
        // An overloaded server explains the failure, so the silence may be that of a quiet kind.
        let can_keep_current = is_open && (error.is_overload() || !(is_refused || is_silent));
        if !can_keep_current {
            return Err(error);
        }
        if self.backoff.failures() == 0 {
            tracing::warn!(%error, "a watch cannot be renewed; it stays open meanwhile");
        }
        self.backoff.note(&error);
        self.paused_until = now + self.backoff.next_delay();
        Ok(())
    }
}

impl ListWatch {
    /// Sends changes until a list is needed, or the watch fails. `current` is an open watch that
    /// has sent everything up to the version.
    pub(super) async fn follow<K: Watched, M: Send>(
        &mut self,
        collection: &Collection<'_, K, M>,
        mut current: Option<OpenWatch>,
    ) -> Result<(), WatchError> {
        let (mut sessions, mut reconnects) = (self.sessions.clone(), self.session.reconnects);
        let mut renewal = Renewal::of(current.as_ref());
        let mut successor: Option<BoxFuture<'_, Result<OpenWatch, WatchError>>> = None;
        let mut check: Option<BoxFuture<'_, Result<Verdict, WatchError>>> = None;
        loop {
            tokio::select! {
                biased;
                event = or_never(current.as_mut().map(OpenWatch::next::<K>)) => {
                    let (before, known) = (self.version, current.as_ref().map(|open| open.known_version));
                    match event? {
                        // The version has expired while the successor waited. The watch before it
                        // has reached a newer one, so no list is needed yet.
                        Some(WatchEvent::Error(status))
                            if status.code == 410 && current.as_ref().is_some_and(OpenWatch::began_late) =>
                        {
                            (current, renewal.due_at) = (None, Instant::now());
                        }
                        Some(event) => {
                            self.apply(collection, event, known.unwrap_or_default()).await?;
                            renewal.heard_at = Instant::now();
                        }
                        None => renewal.due_at = self.next_watch_at(current.take()),
                    }
                    if self.version > before {
                        self.quiet.advanced();
                        check = None;
                    }
                }
                opened = or_never(successor.as_mut()) => {
                    successor = None;
                    match opened {
                        Ok(mut events) => {
                            if current.is_some() {
                                // The last watch has lasted, so earlier failures are over.
                                self.backoff = Backoff::default();
                            }
                            events.known_version = self.version;
                            renewal = Renewal::of(Some(&events));
                            current = Some(events);
                            self.resumed(collection).await;
                        }
                        Err(error) => renewal.failed(error, current.as_ref())?,
                    }
                }
                verdict = or_never(check.as_mut()) => {
                    check = None;
                    if self.quiet.checked(verdict) {
                        tracing::info!(
                            version = self.version,
                            "a watch has missed changes; listing, and then using new connections"
                        );
                        self.needs_list = true;
                        self.progress.lock().needs_new_connections = true;
                        return Ok(());
                    }
                }
                () = reconnected(&mut sessions, reconnects) => {
                    reconnects = sessions.borrow().reconnects;
                    renewal.due_at = renewal.due_at.min(Instant::now() + between(RECONNECT_DELAY));
                }
                () = sleep_until(renewal.at()), if successor.is_none() => {
                    let (client, start) = (self.api_server.client(), Start::After(self.version));
                    successor = Some(OpenWatch::open(client, collection, start, WATCH_SECONDS).boxed());
                }
                () = sleep_until(self.quiet.due_at), if check.is_none() => {
                    let client = self.api_server.client();
                    check = Some(quiet::check(client, collection, self.version, self.objects).boxed());
                }
            }
        }
    }

    /// Returns the time for the next request after the server has ended a watch.
    fn next_watch_at(&mut self, ended: Option<OpenWatch>) -> Instant {
        match ended.filter(|events| events.opened_at.elapsed() < SHORT_WATCH) {
            Some(short) => {
                short.opened_at + self.short_watches.next_delay().max(WATCH_INTERVAL_MIN)
            }
            None => {
                self.short_watches = Backoff::default();
                Instant::now()
            }
        }
    }

    /// Reports the end of a failure that needed no quorum read.
    async fn resumed<K, M>(&mut self, collection: &Collection<'_, K, M>) {
        let has_failed = self.progress.lock().error.take().is_some();
        if has_failed {
            collection.send(self.mark(Outcome::Passed)).await;
        }
    }
}

/// Waits for a future, or forever without one.
async fn or_never<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}
