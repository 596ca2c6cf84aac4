//! Gives access to the version records, and keeps their notes up to date.

use api::Timestamp;
use api_snapshot::RoutingSnapshot;
use operator_objects::Unread;

use crate::plan::Plan;
use crate::planner::Planner;
use crate::records::{Records, Room};

impl Planner {
    /// Returns the version records. Only a leader has those of holds.
    pub fn records(&self) -> Records<'_> {
        Records::new(&self.versions, &self.journal, &self.in_broken_files)
    }

    /// Takes over the objects whose files can no longer be parsed. Only their records change.
    pub fn set_in_broken_files(&mut self, unread: &Unread) {
        self.in_broken_files.clone_from(&unread.in_broken_files);
    }

    /// Updates the times of the version records, and plans the notes that are not stored yet. Call
    /// it each second. Cost: that of [`Records::earlier`].
    pub fn plan_version_notes(&mut self, committed: &RoutingSnapshot, now: Timestamp) -> Plan {
        let mut room = Room::default();
        let earlier = self.records().earlier(committed, |key| room.admit(key));
        self.journal.update(committed, &earlier, &room, now)
    }

    /// Returns the number of earlier versions that have no note because of the bounds.
    pub fn dropped_version_notes(&self) -> usize {
        self.journal.dropped()
    }
}
