//! Membership changes.

use api_telemetry::Chain;
use tokio::sync::oneshot;

use super::Driver;
use super::pending::Caller;
use crate::core::EntryId;
use crate::members::{MEMBERS_MAX, MembershipChange, MembershipError};
use crate::state_machine::{Observed, StateMachine};
use crate::store::Store;

/// Maximum number of entries that a learner may lack when it becomes a voter. On a busy log, some are always in flight.
const PROMOTION_LAG_MAX: u64 = 100;

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    pub(super) fn change_membership(
        &mut self,
        change: MembershipChange,
        reply: oneshot::Sender<Result<(), MembershipError>>,
    ) {
        match self.propose_change(change) {
            Ok(Some(id)) => self.pending.push(id, Caller::Change(reply)),
            Ok(None) => self.confirm_change(reply),
            Err(error) => {
                let _ = reply.send(Err(error));
            }
        }
    }

    /// Appends an entry, and replies after it is committed. A majority of the new members then has that entry on disk,
    /// and with it the commit index of the change, so they also use the new members after a restart. If the reply were
    /// sent earlier and a member were lost then, the remaining ones could still count the old members and lack a
    /// majority.
    pub(super) fn confirm_change(&mut self, reply: oneshot::Sender<Result<(), MembershipError>>) {
        self.append_for(Caller::Confirmation(reply), vec![Vec::new()]);
    }

    /// Validates and appends a change. Returns `None` if the members already include it.
    fn propose_change(
        &mut self,
        change: MembershipChange,
    ) -> Result<Option<EntryId>, MembershipError> {
        if !self.core.is_leader() {
            let leader = self.core.leader();
            return Err(MembershipError::NotLeader { leader });
        }
        // The log of a new leader may contain a change of an earlier leader that is not applied yet.
        if !self.leadership().leads || self.core.has_pending_change() {
            return Err(MembershipError::Busy);
        }
        if self.is_in_effect(change) {
            return Ok(None);
        }
        self.validate(change)?;
        if change == MembershipChange::Remove(self.config.id) {
            // A removed leader could not ensure that the other members learn about the change. The next leader can.
            let leader = self.core.transfer_leadership();
            return Err(MembershipError::NotLeader { leader });
        }
        let reserved = self.store.reserve(Store::entry_bytes(64));
        reserved.map_err(|error| MembershipError::DiskFull(Chain(&error).to_string()))?;
        self.renew_lease_after_rest();
        let id = self.core.propose_change(change);
        id.map(Some).ok_or(MembershipError::Busy)
    }

    fn is_in_effect(&self, change: MembershipChange) -> bool {
        let members = self.core.members();
        match change {
            MembershipChange::AddLearner(id) => members.contains(id),
            MembershipChange::Promote(id) => members.voters.contains(&id),
            MembershipChange::Remove(id) => !members.contains(id),
        }
    }

    fn validate(&self, change: MembershipChange) -> Result<(), MembershipError> {
        let members = self.core.members();
        match change {
            MembershipChange::AddLearner(_) if members.count() >= MEMBERS_MAX => {
                Err(MembershipError::TooMany(members.count()))
            }
            MembershipChange::AddLearner(_) => Ok(()),
            MembershipChange::Promote(id) if !members.contains(id) => {
                Err(MembershipError::NotLearner(id))
            }
            MembershipChange::Promote(id) => self.check_caught_up(id),
            MembershipChange::Remove(id) => self.check_quorum_without(id),
        }
    }

    fn check_caught_up(&self, id: u64) -> Result<(), MembershipError> {
        let last = self.core.last_index();
        let progress = self.core.progress(id);
        let matched = progress.map_or(0, |progress| progress.matched);
        let active = progress.is_some_and(|progress| progress.active);
        // A learner that still needs a snapshot has no state, even if the log is short.
        let has_state = matched > 0 && matched >= self.core.compacted_index();
        if active && has_state && matched + PROMOTION_LAG_MAX >= last {
            return Ok(());
        }
        Err(MembershipError::NotCaughtUp { id, matched, last })
    }

    /// Checks that the active voters are a majority after the removal of `id`.
    fn check_quorum_without(&self, id: u64) -> Result<(), MembershipError> {
        let remaining = self.core.members().voters.iter().filter(|v| **v != id);
        let is_active = |voter: &&u64| self.core.progress(**voter).is_some_and(|p| p.active);
        let active = remaining.clone().filter(is_active).count();
        if 2 * active > remaining.count() {
            Ok(())
        } else {
            Err(MembershipError::NoQuorum(id))
        }
    }
}
