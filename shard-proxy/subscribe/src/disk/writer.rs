//! The thread that writes changes to disk.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use api::GatewayKey;
use api_progress::{BEAT_INTERVAL, Kind, waiting};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use parking_lot::{Condvar, Mutex};
use redb::Database;

use super::change::{DiskChange, PendingChanges};
use super::file::{self, Compactor, Failure};
use super::key::TableKey;
use super::{Disk, set_aside};

/// Delay between a change and its write, to merge changes. If the shard is killed, it loses the changes of this time,
/// and those that wait for a compaction.
const WRITE_DELAY: Duration = Duration::from_millis(50);
/// Delay between two attempts while the disk fails.
const RETRY: Duration = Duration::from_secs(1);
/// Time limit for the last write when the process ends.
const CLOSE_WITHIN: Duration = Duration::from_secs(5);

/// Handle to the writing thread. Dropping it writes the pending changes and ends the thread.
pub struct Writer {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    /// Notifies the thread of a change.
    wake: Condvar,
    /// Notified when the thread has ended.
    done: Condvar,
    failures: AtomicU64,
}

#[derive(Default)]
struct State {
    pending: PendingChanges,
    /// Time of the oldest change that is not written.
    since: Option<Instant>,
    /// Gateways, and (`None`) the facts, that the file lacks.
    lost: BTreeSet<Option<GatewayKey>>,
    /// The file lacks everything: it is new, or could not be opened at the start.
    all_lost: bool,
    closing: bool,
    ended: bool,
}

impl Disk {
    /// Starts the writing thread.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub fn writer(self) -> std::io::Result<Writer> {
        self.writer_with_retry(RETRY)
    }

    pub(super) fn writer_with_retry(self, retry: Duration) -> std::io::Result<Writer> {
        let shared: Arc<Shared> = Arc::default();
        let thread = Thread {
            disk: self,
            retry,
            shared: Arc::clone(&shared),
        };
        api_progress::spawn("disk", Kind::Helper, move || thread.run())?;
        Ok(Writer { shared })
    }
}

impl Writer {
    /// A writer without a thread. The function takes its changes.
    pub(super) fn detached() -> (Self, impl Fn() -> PendingChanges) {
        let shared = Arc::<Shared>::default();
        shared.state.lock().ended = true;
        (
            Self {
                shared: Arc::clone(&shared),
            },
            move || std::mem::take(&mut shared.state.lock().pending),
        )
    }

    /// Adds a change. Never waits for the disk.
    pub(crate) fn write(&self, change: DiskChange) {
        let mut state = self.shared.state.lock();
        state.pending.add(change);
        state.since.get_or_insert_with(Instant::now);
        self.shared.wake.notify_one();
    }

    /// Takes the Gateways, and (`None`) the facts, that the file lacks since the last call. The second value is true if it lacks
    /// everything.
    pub(crate) fn take_lost(&self) -> (BTreeSet<Option<GatewayKey>>, bool) {
        let mut state = self.shared.state.lock();
        let all = std::mem::take(&mut state.all_lost);
        (std::mem::take(&mut state.lost), all)
    }

    /// Metrics of the writing thread.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::new(WriterMetrics(Arc::clone(&self.shared)))
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        let mut state = self.shared.state.lock();
        state.closing = true;
        self.shared.wake.notify_one();
        let ended = |state: &mut State| !state.ended;
        let late = self
            .shared
            .done
            .wait_while_for(&mut state, ended, CLOSE_WITHIN);
        if late.timed_out() {
            tracing::error!(
                "the disk does not respond; the last changes of the table are not stored"
            );
        }
    }
}

struct WriterMetrics(Arc<Shared>);

impl Source for WriterMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let (waiting, since) = {
            let state = self.0.state.lock();
            (state.pending.len(), state.since)
        };
        let behind = since.map_or(0.0, |since| since.elapsed().as_secs_f64());
        sink.gauge(names::DISK_WAITING, &[], waiting as f64);
        sink.gauge(names::DISK_BEHIND, &[], behind);
        let failures = self.0.failures.load(Ordering::Relaxed);
        sink.counter(names::DISK_FAILURES, &[], failures);
    }
}

struct Thread {
    disk: Disk,
    retry: Duration,
    shared: Arc<Shared>,
}

impl Thread {
    fn run(self) {
        let Disk {
            path,
            opener,
            key,
            database,
        } = self.disk;
        let mut database = database;
        let mut failing = database.is_none();
        // The content of a file that could not be opened at the start is older than the current state.
        let mut is_outdated = failing;
        let mut compactor = Compactor::new(database.as_ref());
        loop {
            let (pending, closing) = self.shared.next(failing.then_some(self.retry));
            // The shard serves without its disk, however long that hangs.
            let written = waiting(|| match &database {
                Some(database) => file::write(database, &pending, &key),
                None => {
                    reopen(&path, &opener, &key, is_outdated, &self.shared).and_then(|opened| {
                        is_outdated = false;
                        file::write(database.insert(opened), &pending, &key)
                    })
                }
            });
            let result = match written {
                Ok(lost) => {
                    if failing {
                        tracing::info!("the table is written to disk again");
                    }
                    failing = false;
                    self.shared.written(lost);
                    // The end of the process has a time limit.
                    match &mut database {
                        Some(database) if !closing => {
                            waiting(|| compactor.compact_if_sparse(database))
                        }
                        _ => Ok(()),
                    }
                }
                Err(failure) => {
                    self.shared.put_back(pending);
                    Err(failure)
                }
            };
            if let Err(failure) = result {
                self.shared.failures.fetch_add(1, Ordering::Relaxed);
                // Logged once for each outage.
                if !failing {
                    tracing::error!(error = %Chain(&failure), "the table cannot be written to disk; after a restart without an operator, the shard would serve an older one");
                }
                failing = true;
                close(database.take());
                if let Err(error) = waiting(|| set_aside(&path, &failure)) {
                    tracing::debug!(%error, "the damaged table file cannot be renamed");
                }
            }
            if closing {
                close(database.take());
                self.shared.state.lock().ended = true;
                self.shared.done.notify_all();
                return;
            }
        }
    }
}

/// Opens the file after a failure. redb does not write to a database that has failed.
fn reopen(
    path: &std::path::Path,
    opener: &file::Opener,
    key: &TableKey,
    is_outdated: bool,
    shared: &Shared,
) -> Result<Database, Failure> {
    let existed = path.exists();
    let (database, _) = file::open(path, opener, key)?;
    if is_outdated || !existed {
        shared.state.lock().all_lost = true;
    }
    Ok(database)
}

/// Closes a database. This can panic if the database has failed.
fn close(database: Option<Database>) {
    let closed = std::panic::catch_unwind(std::panic::AssertUnwindSafe(move || {
        waiting(|| drop(database));
    }));
    if closed.is_err() {
        tracing::debug!("the table file cannot be closed");
    }
}

impl Shared {
    /// Waits for changes or the end of the process; after a failure, only for `retry`, because a compaction can fail while no change
    /// is pending. Returns the changes to write, and whether the process ends.
    fn next(&self, retry: Option<Duration>) -> (PendingChanges, bool) {
        let mut state = self.state.lock();
        while state.pending.is_empty() && !state.closing && retry.is_none() {
            api_progress::beat();
            self.wake.wait_for(&mut state, BEAT_INTERVAL);
        }
        let open = |state: &mut State| !state.closing;
        let delay = retry.unwrap_or(WRITE_DELAY);
        self.wake.wait_while_for(&mut state, open, delay);
        (std::mem::take(&mut state.pending), state.closing)
    }

    fn written(&self, lost: Vec<Option<GatewayKey>>) {
        let mut state = self.state.lock();
        state.lost.extend(lost);
        state.since = (!state.pending.is_empty()).then(Instant::now);
    }

    /// Returns changes that could not be written. Newer ones are merged into them.
    fn put_back(&self, mut pending: PendingChanges) {
        let mut state = self.state.lock();
        pending.merge(std::mem::take(&mut state.pending));
        state.pending = pending;
    }
}
