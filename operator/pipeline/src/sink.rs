//! Writes changed statuses to a folder or to the API server, beside the pipeline.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use api::ObjectKey;
use api_telemetry::Chain;
use operator_kubernetes::{StatusWriter, WriteError};
use operator_status::{StatusFolder, Statuses};
use parking_lot::RwLock;

/// Where statuses are written.
#[derive(Clone)]
pub enum Sink {
    /// A folder of files.
    Folder(StatusFolder),
    /// The API server.
    Kube(StatusWriter),
}

/// Objects whose status was not written.
#[derive(Default)]
struct Unwritten {
    /// The write failed.
    failed: Vec<ObjectKey>,
    /// The write was delayed on purpose, or only this object was refused.
    delayed: Vec<ObjectKey>,
    /// The pause for which the API server has asked.
    retry_after: Duration,
}

impl Sink {
    /// Returns the writes to the API server that fail.
    pub fn problems(&self) -> Vec<operator_objects::Problem> {
        match self {
            Self::Folder(_) => Vec::new(),
            Self::Kube(writer) => writer.problems(),
        }
    }

    async fn write(&self, changes: Vec<operator_status::Change>) -> Unwritten {
        match self {
            Self::Folder(folder) => {
                let folder = folder.clone();
                let write = move || api_progress::job("statuses", || folder.write(changes));
                let errors = tokio::task::spawn_blocking(write).await.unwrap_or_default();
                if let Some(error) = errors.first() {
                    let more = errors.len() - 1;
                    tracing::error!(error = %Chain(error), more, "status not written to disk; the admin endpoint has it");
                }
                Unwritten {
                    failed: errors.iter().map(|error| error.object().clone()).collect(),
                    ..Unwritten::default()
                }
            }
            Self::Kube(writer) => {
                let (errors, mut delayed) = writer.write(changes).await;
                if let Some(error) = errors.first() {
                    let more = errors.len() - 1;
                    tracing::error!(error = %Chain(error), more, "status not written to the API server; retrying");
                }
                let retry_after = errors.iter().map(WriteError::retry_after).max();
                let (refused, failed): (Vec<_>, Vec<_>) =
                    errors.into_iter().partition(WriteError::is_refusal);
                delayed.extend(refused.into_iter().map(|error| *error.object));
                Unwritten {
                    failed: failed.into_iter().map(|error| *error.object).collect(),
                    retry_after: retry_after.unwrap_or_default(),
                    delayed,
                }
            }
        }
    }

    /// Takes the statuses to write next.
    fn take_next(&self, statuses: &mut Statuses) -> Vec<operator_status::Change> {
        match self {
            Self::Folder(_) => statuses.take_some(FILES_MAX),
            Self::Kube(writer) => statuses.take_shortlist(|backlog| writer.shortlist(backlog)),
        }
    }

    /// Interval of writes. Several changes of one object within it become one write.
    fn interval(&self) -> Duration {
        match self {
            Self::Folder(_) => Duration::from_millis(250),
            // The writer itself delays statuses that will change again soon.
            Self::Kube(_) => Duration::from_millis(50),
        }
    }
}

/// Statuses that are written to a folder at a time. Those of 100,000 routes would need a gigabyte.
const FILES_MAX: usize = 1000;
/// Shortest and longest pause after a failure that concerns all writes.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Longest wait for a change. A slow write that fails changes no status, but must be repeated.
const REST_MAX: Duration = Duration::from_secs(1);

/// Writes changed statuses for the lifetime of the process.
pub async fn save_statuses(statuses: Arc<RwLock<Statuses>>, sink: Sink) {
    let mut ticks = tokio::time::interval(sink.interval());
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let is_at_rest = !statuses.read().has_unsaved();
        if let Some(pause) = write_unsaved(&statuses, &sink).await {
            tokio::time::sleep(pause).await;
        }
        if is_at_rest {
            tokio::select! {
                // The changes that follow the first one join its write.
                () = poll_fn(|context| statuses.write().poll_unsaved(context)) => {
                    ticks.reset_after(sink.interval() / 2);
                }
                () = api_progress::next_period(REST_MAX) => {}
            }
        }
    }
}

/// Writes changed statuses: all of them to a folder, and the most urgent ones to the API server. After a failure, it returns the pause
/// before the next call, which repeats the failed writes.
pub async fn write_unsaved(statuses: &RwLock<Statuses>, sink: &Sink) -> Option<Duration> {
    loop {
        let unsaved = sink.take_next(&mut statuses.write());
        if unsaved.is_empty() {
            return None;
        }
        let Unwritten {
            failed,
            delayed,
            retry_after,
        } = sink.write(unsaved).await;
        let pause = (!failed.is_empty()).then(|| retry_after.clamp(PAUSE_MIN, PAUSE_MAX));
        let mut statuses = statuses.write();
        statuses.mark_unsaved(failed.into_iter().chain(delayed));
        if pause.is_some() || matches!(sink, Sink::Kube(_)) || !statuses.has_backlog() {
            return pause;
        }
    }
}
