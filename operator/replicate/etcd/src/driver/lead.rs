//! Writes entries and snapshots.

use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use operator_consensus::{Committed, ProposeError, StateMachine};

use super::Driver;
use crate::error::EtcdError;
use crate::store::{Blob, Head, Store, entry_name};

/// Growth of the log after which a snapshot is saved, even if it has few entries.
const SNAPSHOT_AFTER_BYTES: usize = 64 * 1024 * 1024;
/// Entries that stay behind a snapshot, so that the other replicas need not read it.
const KEPT_ENTRIES_MAX: u64 = 1000;
const SNAPSHOT_RETRY: Duration = Duration::from_secs(30);
const WRITE_RETRY: Duration = Duration::from_millis(100);
/// A write can keep failing although the lease is renewed, for example above etcd's limit for requests.
const WRITE_TIME_MAX: Duration = Duration::from_secs(30);

impl<S: StateMachine> Driver<S> {
    pub(super) fn propose(&mut self, data: Vec<u8>) -> Result<Committed<S::Output>, ProposeError> {
        if !self.leadership.leads {
            return Err(ProposeError::NotLeader {
                leader: self.leadership.leader,
            });
        }
        let (started, index) = (Instant::now(), self.head.index + 1);
        let head = Head {
            index,
            id: RandomState::new().hash_one(started),
        };
        let entry = Blob {
            head,
            previous: self.head.id,
            data,
        };
        let written = self.write_parts(&entry_name(index), &entry);
        let written = written.and_then(|()| self.write(|store, lease| store.append(lease, &entry)));
        match written {
            Ok(()) => {
                self.published.append_duration.record(started.elapsed());
                let output = self.apply(&entry);
                Ok(Committed {
                    index,
                    output,
                    took: started.elapsed(),
                })
            }
            Err(error @ EtcdError::NoSpace) => Err(ProposeError::DiskFull(error.to_string())),
            Err(error) => {
                self.report(Some(&error));
                self.resign();
                Err(ProposeError::LeadershipLost)
            }
        }
    }

    pub(super) fn save_snapshot_if_due(&mut self) -> Result<(), EtcdError> {
        let previous = self.snapshot_index;
        let is_due = self.head.index - previous >= self.config.snapshot_after_entries
            || self.bytes_since_snapshot >= SNAPSHOT_AFTER_BYTES
            || self.state.needs_snapshot();
        if !is_due || !self.leadership.leads || Instant::now() < self.snapshot_retry_at {
            return Ok(());
        }
        self.snapshot_retry_at = Instant::now() + SNAPSHOT_RETRY;
        let snapshot = Blob {
            head: self.head,
            previous: 0,
            data: self.state.snapshot(),
        };
        let keep_from = self
            .head
            .index
            .saturating_sub(KEPT_ENTRIES_MAX)
            .max(previous + 1);
        self.write_parts("snapshot", &snapshot)?;
        self.write(|store, lease| store.save_snapshot(lease, &snapshot, keep_from))?;
        (self.snapshot_index, self.bytes_since_snapshot) = (self.head.index, 0);
        self.snapshot_retry_at = Instant::now();
        self.state.snapshot_saved();
        tracing::info!(
            index = self.head.index,
            bytes = snapshot.data.len(),
            "snapshot saved in etcd"
        );
        Ok(())
    }

    fn write_parts(&mut self, name: &str, blob: &Blob) -> Result<(), EtcdError> {
        (1..=blob.further_parts()).try_for_each(|number| {
            self.write(|store, lease| store.write_part(lease, name, blob, number))
        })
    }

    /// Repeats a write until its outcome is known, or the lease or [`WRITE_TIME_MAX`] has ended.
    fn write(
        &mut self,
        mut write: impl FnMut(&mut Store, i64) -> Result<(), EtcdError>,
    ) -> Result<(), EtcdError> {
        let until = Instant::now() + WRITE_TIME_MAX;
        loop {
            let result = self.keep_lease().and_then(|()| {
                let lease = self
                    .lease
                    .filter(|_| self.leadership.leads)
                    .ok_or(EtcdError::Deposed)?;
                write(&mut self.store, lease.id)
            });
            match result {
                Err(error @ EtcdError::Unavailable(_))
                    if self.leadership.leads && Instant::now() < until =>
                {
                    self.report(Some(&error));
                    std::thread::sleep(WRITE_RETRY);
                }
                Err(EtcdError::NoSpace) if !self.leadership.leads => {
                    return Err(EtcdError::Deposed);
                }
                result => return result,
            }
        }
    }
}
