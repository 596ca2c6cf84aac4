//! Membership changes, and the transfer of leadership.

use std::cmp::Reverse;

use raft::INVALID_ID;

use super::entry::{EntryId, conf_change, members_of};
use super::{Core, ELECTION_TICKS};
use crate::members::{Members, MembershipChange};

/// What a leader knows about a member.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Progress {
    /// Last index that the member has acknowledged.
    pub(crate) matched: u64,
    /// Whether the leader received a message from the member within the election timeout.
    pub(crate) active: bool,
}

impl Core {
    /// Returns the members after the last applied entry.
    pub(crate) fn members(&self) -> &Members {
        &self.raw.store().members().1
    }

    /// Appends a membership change. Returns `None` if this node is not the leader, or if another change is not applied
    /// yet.
    pub(crate) fn propose_change(&mut self, change: MembershipChange) -> Option<EntryId> {
        if !self.is_leader() || self.has_pending_change() {
            return None;
        }
        self.raw
            .propose_conf_change(Vec::new(), conf_change(change))
            .ok()?;
        Some(self.last_entry())
    }

    /// Returns whether the log may contain a membership change that is not applied yet.
    pub(crate) fn has_pending_change(&self) -> bool {
        self.raw.raft.has_pending_conf()
    }

    /// Applies the committed membership change at `index`. Returns the new members, or `None` if they are unchanged:
    /// the members on disk already include the change, or raft rejects it.
    pub(crate) fn apply_change(&mut self, index: u64, change: MembershipChange) -> Option<Members> {
        if index <= self.raw.store().members().0 {
            return None;
        }
        match self.raw.apply_conf_change(&conf_change(change)) {
            Ok(state) => {
                let members = members_of(&state);
                self.raw.mut_store().set_members(index, members.clone());
                self.last_contact.retain(|id, _| members.contains(*id));
                self.step_down_if_removed();
                self.set_election_timeout();
                Some(members)
            }
            // All members reject it, because the result depends only on the current members.
            Err(error) => {
                tracing::error!(index, %error, "membership change is invalid and has no effect");
                None
            }
        }
    }

    /// A leader can be removed by an entry of an earlier leader. It then lets another voter start an election
    /// immediately.
    fn step_down_if_removed(&mut self) {
        if !self.is_leader() || self.members().voters.contains(&self.id) {
            return;
        }
        if let Some(transferee) = self.most_advanced_peer() {
            self.raw.raft.send_timeout_now(transferee);
        }
        let term = self.raw.raft.term;
        self.raw.raft.become_follower(term, INVALID_ID);
    }

    /// Starts to transfer leadership to the active voter with the longest log, and returns its id. Raft rejects
    /// proposals until that voter is the leader or the election timeout expires. Returns `None` if this node is not the
    /// leader or no other voter is active.
    pub(crate) fn transfer_leadership(&mut self) -> Option<u64> {
        if !self.is_leader() {
            return None;
        }
        Some(self.transfer_leadership_to(self.most_advanced_peer()?))
    }

    pub(crate) fn is_transferring(&self) -> bool {
        self.raw.raft.lead_transferee.is_some()
    }

    /// Starts a transfer unless one is in progress. Returns the voter that will lead.
    pub(crate) fn transfer_leadership_to(&mut self, transferee: u64) -> u64 {
        // A transfer in progress continues, so that two voters do not compete.
        let current = self.raw.raft.lead_transferee;
        if current.is_none() {
            self.raw.transfer_leader(transferee);
        }
        current.unwrap_or(transferee)
    }

    /// Returns the other active voter with the longest log. Among equal ones, each leader selects the next one in a circle, so that
    /// transfers reach every voter.
    fn most_advanced_peer(&self) -> Option<u64> {
        let peers = self.members().voters.iter().filter(|id| **id != self.id);
        let active = peers.filter_map(|id| {
            let progress = self.progress(*id)?;
            progress.active.then_some((progress.matched, *id))
        });
        let next = |id: u64| Reverse(id.wrapping_sub(self.id));
        let found = active.max_by_key(|(matched, id)| (*matched, next(*id)));
        found.map(|(_, id)| id)
    }

    /// Returns what this leader knows about a member. Returns `None` if this node is not the leader or `id` is not a
    /// member.
    pub(crate) fn progress(&self, id: u64) -> Option<Progress> {
        if !self.is_leader() {
            return None;
        }
        let progress = self.raw.raft.prs().get(id)?;
        Some(Progress {
            matched: progress.matched,
            active: id == self.id || self.is_active(id),
        })
    }

    /// Returns the last index that all members have acknowledged, or `None` if this node is not the leader.
    pub(crate) fn min_matched_index(&self) -> Option<u64> {
        let members = self.raw.raft.prs().iter();
        let matched = members.map(|(_, progress)| progress.matched);
        matched.min().filter(|_| self.is_leader())
    }

    fn is_active(&self, id: u64) -> bool {
        let last_contact = self.last_contact.get(&id);
        last_contact.is_some_and(|tick| tick + ELECTION_TICKS as u64 >= self.ticks)
    }
}
