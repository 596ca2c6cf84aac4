//! The state that the node's thread publishes to the handle.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use parking_lot::RwLock;
use tokio::sync::watch;

use crate::metrics::Metrics;
use crate::status::{Leadership, Status, Times};

pub(super) struct Published {
    started: Instant,
    pub(super) times: RwLock<Times>,
    pub(super) status: RwLock<Status>,
    pub(super) leadership: watch::Sender<Leadership>,
    pub(super) stopped: watch::Sender<bool>,
}

impl Published {
    pub(super) fn new(status: Status, leadership: Leadership) -> Self {
        Self {
            started: Instant::now(),
            times: RwLock::default(),
            status: RwLock::new(status),
            leadership: watch::Sender::new(leadership),
            stopped: watch::Sender::new(false),
        }
    }

    /// The clock of [`Times`].
    pub(super) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Publishes the result of a round. The status comes first, because a task that waits for a change of leadership
    /// reads it.
    pub(super) fn update(&self, status: Status, leadership: Leadership, metrics: &Metrics) {
        *self.status.write() = status;
        self.leadership.send_if_modified(|current| {
            let changed = *current != leadership;
            if current.leader != leadership.leader && leadership.leader.is_some() {
                metrics.leader_changes.fetch_add(1, Ordering::Relaxed);
            }
            *current = leadership;
            changed
        });
    }

    /// Publishes that the thread has ended.
    pub(super) fn set_stopped(&self) {
        self.status.write().role = "stopped";
        self.leadership.send_modify(|current| {
            current.leads = false;
            current.leader = None;
        });
        self.stopped.send_replace(true);
    }
}
