//! Reads the log.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use operator_consensus::{Applied, Observed, StateMachine};

use super::Driver;
use crate::error::EtcdError;
use crate::store::{Blob, Head, Overview};

impl<S: StateMachine> Driver<S> {
    /// Applies all entries. Returns the overview that has named the last one.
    pub(super) fn catch_up(&mut self) -> Result<Overview, EtcdError> {
        let began = Instant::now();
        let mut overview = self.store.overview()?;
        if overview.head != self.head && self.leadership.leads {
            // Only a restore of etcd, or a successor, changes the log of a leader.
            self.resign();
        }
        if !self.apply_through(overview.head)? {
            tracing::warn!(
                applied = self.head.index,
                head = overview.head.index,
                "the log in etcd does not continue this replica's state; reading all of it again"
            );
            self.published.reloads.fetch_add(1, Relaxed);
            self.reload()?;
            // The snapshot can be newer than the first overview.
            overview = self.store.overview()?;
            if !self.apply_through(overview.head)? {
                return Err(EtcdError::Unreadable(format!(
                    "the entry after {} is missing; restore etcd, or use another prefix",
                    self.head.index
                )));
            }
        }
        self.published.view.write().current_at = Some(began);
        Ok(overview)
    }

    /// Returns false if the log does not lead from the applied entry to `target`.
    fn apply_through(&mut self, target: Head) -> Result<bool, EtcdError> {
        while self.head.index < target.index {
            let page = self.store.entries_after(self.head.index)?;
            if page.is_empty() {
                return Ok(false);
            }
            for first in page.iter().take((target.index - self.head.index) as usize) {
                let entry = self.store.blob(first)?;
                if (entry.head.index, entry.previous) != (self.head.index + 1, self.head.id) {
                    return Ok(false);
                }
                self.apply(&entry);
            }
        }
        Ok(self.head == target)
    }

    pub(super) fn apply(&mut self, entry: &Blob) -> S::Output {
        let index = entry.head.index;
        let output = self.state.apply(index, &entry.data);
        self.bytes_since_snapshot += entry.data.len();
        self.set_head(entry.head);
        (self.observer)(Observed::Applied(Applied {
            index,
            output: output.clone(),
        }));
        output
    }

    /// Replaces the state by the snapshot in etcd, or by the empty one.
    pub(super) fn reload(&mut self) -> Result<(), EtcdError> {
        let snapshot = self
            .store
            .snapshot()?
            .map(|first| self.store.blob(&first))
            .transpose()?;
        let (head, data) = snapshot
            .as_ref()
            .map_or((Head::default(), &self.empty_state), |of| {
                (of.head, &of.data)
            });
        self.state.restore(data).map_err(EtcdError::Unreadable)?;
        (self.snapshot_index, self.bytes_since_snapshot) = (head.index, 0);
        self.set_head(head);
        (self.observer)(Observed::Restored { index: head.index });
        Ok(())
    }

    fn set_head(&mut self, head: Head) {
        self.head = head;
        let mut view = self.published.view.write();
        (view.applied, view.round_at) = (head.index, Some(Instant::now()));
    }
}
