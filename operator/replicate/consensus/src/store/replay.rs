//! Rebuilds the state of a node from the records of its log.

use raft::eraftpb::Entry;

use super::error::StoreError;
use super::record::{Record, Vote};
use super::snapshot::SavedSnapshot;
use crate::catch_up::CatchUp;
use crate::members::Members;

/// Entries without a gap. Each installed snapshot starts a new run.
#[derive(Debug, Default)]
struct Run {
    /// Index of the installed snapshot that the entries follow; 0 for none.
    installed: u64,
    entries: Vec<Entry>,
}

/// The state after the records read so far.
#[derive(Debug, Default)]
pub(super) struct Replay {
    pub(super) vote: Vote,
    pub(super) commit: u64,
    pub(super) members: Option<(u64, Members)>,
    runs: Vec<Run>,
}

impl Replay {
    /// Adds a record. Returns its log index (0 if it has none), or `None` if it contradicts the earlier records.
    pub(super) fn push(&mut self, record: Record) -> Option<u64> {
        match record {
            Record::Entry(entry) => return self.push_entry(entry),
            Record::Install(index) => {
                self.runs.push(Run {
                    installed: index,
                    entries: Vec::new(),
                });
                return Some(index);
            }
            Record::Vote(vote) => self.vote = vote,
            Record::Commit(commit) => self.commit = self.commit.max(commit),
            Record::Members(index, members) => self.members = Some((index, members)),
        }
        Some(0)
    }

    fn push_entry(&mut self, entry: Entry) -> Option<u64> {
        let index = entry.index;
        // If the next entry does not follow an installed snapshot, a crash prevented the installation.
        self.drop_empty_runs(|installed| installed != 0 && installed + 1 != index);
        if self.runs.is_empty() {
            self.runs.push(Run::default());
        }
        let Run { installed, entries } = self.runs.last_mut()?;
        // A new leader can replace entries that were not committed.
        while entries.last().is_some_and(|last| last.index >= index) {
            entries.pop();
        }
        let previous = entries.last().map_or(*installed, |last| last.index);
        // The oldest segment can start at any index.
        if previous != 0 && previous + 1 != index {
            return None;
        }
        entries.push(entry);
        Some(index)
    }

    /// Removes the last runs while they are empty and their snapshot satisfies `condition`.
    fn drop_empty_runs(&mut self, condition: impl Fn(u64) -> bool) {
        let is_dropped = |run: &mut Run| run.entries.is_empty() && condition(run.installed);
        while self.runs.pop_if(is_dropped).is_some() {}
    }

    /// Combines the log with the newest readable `snapshot`. `newest` is the index of the newest snapshot file,
    /// readable or not.
    ///
    /// # Errors
    /// [`StoreError::NoSnapshot`] if entries are missing between the snapshot and the log.
    pub(super) fn finish(
        mut self,
        snapshot: Option<SavedSnapshot>,
        newest: u64,
        unreadable: String,
    ) -> Result<(Option<SavedSnapshot>, Vec<Entry>), StoreError> {
        // Without its file, a snapshot was not installed.
        self.drop_empty_runs(|installed| installed > newest);
        let run = self.runs.pop().unwrap_or_default();
        let (installed, mut entries) = (run.installed, run.entries);
        let first = entries.first().map_or(installed + 1, |entry| entry.index);
        let last = entries.last().map_or(installed, |entry| entry.index);
        let covered = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
        if covered < installed || covered + 1 < first || last < newest {
            return Err(StoreError::NoSnapshot {
                first,
                last,
                unreadable,
            });
        }
        let has_followers = snapshot
            .as_ref()
            .is_some_and(|snapshot| snapshot.members.count() > 1);
        let catch_up = if has_followers {
            CatchUp::DEFAULT
        } else {
            CatchUp::NONE
        };
        let discard_through = catch_up.discard_through(&entries, covered);
        entries.retain(|entry| entry.index > discard_through);
        Ok((snapshot, entries))
    }
}
