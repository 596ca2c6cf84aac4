//! Lets other threads read the objects that the pipeline's task owns.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::{Coverage, GatewayKey, ObjectKey, Revision};
use api_snapshot::RoutingSnapshot;
use operator_index::Index;
use operator_planner::Planner;
use operator_status::Statuses;
use operator_translate::Translation;
use tokio::sync::mpsc;

/// Inspections that wait for the pipeline. The admin endpoint answers fewer requests at a time, so more are those of requests that gave up.
const WAITING_MAX: usize = 16;
/// Time for the pipeline to take an inspection. It takes none while it reads all objects or waits for a commit.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Rows that one inspection builds. Each parses a status.
const ROWS_MAX: usize = 32;
/// Items that one inspection of a scan reads. Changes wait for it.
pub(crate) const SCAN_MAX: usize = 4096;

/// The state of the pipeline between two changes.
pub struct Objects<'a> {
    /// The objects and their translation.
    pub planner: &'a Planner,
    /// Their statuses.
    pub statuses: &'a Statuses,
    /// What is committed.
    pub snapshot: &'a RoutingSnapshot,
    /// Whether this replica leads, and its planner has taken a version of an object.
    pub has_planned: &'a dyn Fn(&ObjectKey, &str) -> bool,
    /// `None` before the first commit of a Gateway.
    pub propagated: &'a dyn Fn(&GatewayKey) -> Option<Propagated>,
}

/// The newest revision of a Gateway that its shards serve, these shards, and the time that it took.
pub type Propagated = (Revision, Coverage, Duration);

/// A function that reads the [`Objects`].
pub struct Inspection(Box<dyn FnOnce(&Objects<'_>) + Send>);

/// The receiver of the inspections, which the pipeline's task polls.
pub struct Inspections(mpsc::Receiver<Inspection>);

/// The sender of the inspections. Its methods block, and return the views.
#[derive(Clone)]
pub struct Inspector {
    sender: mpsc::Sender<Inspection>,
    refused: Arc<AtomicU64>,
}

/// The pipeline has not taken an inspection.
#[derive(Debug, thiserror::Error)]
#[error(
    "the operator is reading all objects or waits for a commit; try again, or see the problems"
)]
pub struct Busy;

/// Creates the channel of the inspections.
pub fn inspections() -> (Inspector, Inspections) {
    let (sender, receiver) = mpsc::channel(WAITING_MAX);
    let refused = Arc::default();
    (Inspector { sender, refused }, Inspections(receiver))
}

impl Objects<'_> {
    pub(crate) fn index(&self) -> &Index {
        self.planner.index()
    }

    pub(crate) fn translation(&self) -> &Translation {
        self.planner.translation()
    }
}

impl Inspection {
    /// Runs it, and sends the result to the thread that waits.
    pub fn run(self, objects: &Objects<'_>) {
        (self.0)(objects);
    }
}

impl Inspections {
    /// Cancel safety: safe.
    pub async fn next(&mut self) -> Option<Inspection> {
        self.0.recv().await
    }
}

impl Inspector {
    /// The number of views that ended with [`Busy`].
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    pub(crate) fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Objects<'_>) -> T + Send + 'static,
    ) -> Result<T, Busy> {
        let (reply, result) = std::sync::mpsc::sync_channel(1);
        let inspection = Inspection(Box::new(move |objects| drop(reply.send(read(objects)))));
        let sent = self.sender.try_send(inspection).ok();
        let result = sent.and_then(|()| result.recv_timeout(TIMEOUT).ok());
        result.ok_or_else(|| {
            self.refused.fetch_add(1, Ordering::Relaxed);
            Busy
        })
    }

    /// Builds a row for each item, a few at a time.
    pub(crate) fn rows<K: Send + 'static, T: Send + 'static>(
        &self,
        items: Vec<K>,
        row: impl Fn(&Objects<'_>, K) -> Option<T> + Send + Sync + 'static,
    ) -> Result<Vec<T>, Busy> {
        let (row, mut rows) = (Arc::new(row), Vec::new());
        let mut items = items.into_iter().peekable();
        while items.peek().is_some() {
            let (some, row) = (
                Vec::from_iter(items.by_ref().take(ROWS_MAX)),
                Arc::clone(&row),
            );
            rows.extend(self.inspect(move |objects| {
                Vec::from_iter(some.into_iter().filter_map(|item| row(objects, item)))
            })?);
        }
        Ok(rows)
    }

    /// Reads a long list in parts. `read` gets the positions of a part, and returns one item for each that exists.
    pub(crate) fn scan<T: Send + 'static>(
        &self,
        read: impl Fn(&Objects<'_>, Range<usize>) -> Vec<Option<T>> + Send + Sync + 'static,
    ) -> Result<Vec<T>, Busy> {
        let (read, mut all) = (Arc::new(read), Vec::new());
        for start in (0..).step_by(SCAN_MAX) {
            let read = Arc::clone(&read);
            let some = self.inspect(move |objects| read(objects, start..start + SCAN_MAX))?;
            let is_last = some.len() < SCAN_MAX;
            all.extend(some.into_iter().flatten());
            if is_last {
                break;
            }
        }
        Ok(all)
    }

    /// As [`Inspector::rows`], for the items of a page.
    pub(crate) fn page<K: Send + 'static, T: Send + 'static>(
        &self,
        page: api_admin::Page<K>,
        row: impl Fn(&Objects<'_>, K) -> Option<T> + Send + Sync + 'static,
    ) -> Result<api_admin::Page<T>, Busy> {
        Ok(api_admin::Page {
            offset: page.offset,
            total: page.total,
            items: self.rows(page.items, row)?,
        })
    }
}
