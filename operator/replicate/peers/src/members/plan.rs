//! Decides the next step to make Raft's members match the member table. Pure.

use operator_consensus::{MemberStatus, MembershipChange};

use super::table::{MemberState, MemberTable};

/// One step of the leader. It plans again after each step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Change Raft's members. Raft can reject the change, for example because a learner has not caught up; the leader then
    /// tries again later.
    ChangeRaft(MembershipChange),
    /// Store this table if no other replica has changed it.
    WriteTable(MemberTable),
}

/// Returns the next step towards one voter for each ordinal below `replicas`. Returns `None` if no step is needed or safe.
///
/// `own` is the Raft ID of the leader, and `members` its view of the group. The steps have this order:
/// 1. Update the table to completed changes of the group.
/// 2. Remove IDs that are not in the table any more, because their disks are lost.
/// 3. Add joining replicas as learners, then promote them.
/// 4. Remove ordinals from `replicas` on: the highest first, the leader last.
///
/// A change is safe only if a majority of the new voters is reachable. An ordinal from `replicas` on that has not joined yet
/// stays in the table: this leader may have an outdated number of replicas.
///
/// Cost: quadratic in the number of members, which is at most 16.
pub fn plan(
    table: &MemberTable,
    own: u64,
    members: &[MemberStatus],
    replicas: u64,
) -> Option<Action> {
    // A leader that was replaced must not change the group.
    table.ordinal_of(own)?;
    let group = Group { own, members };
    if let Some(updated) = update(table, &group) {
        return Some(Action::WriteTable(updated));
    }
    remove_lost(table, &group)
        .or_else(|| add_learner(table, &group, replicas))
        .or_else(|| promote(table, &group, replicas))
        .or_else(|| scale_down(table, &group, replicas))
        .map(Action::ChangeRaft)
}

/// The leader's view of the Raft group.
struct Group<'a> {
    own: u64,
    members: &'a [MemberStatus],
}

impl Group<'_> {
    fn member(&self, id: u64) -> Option<&MemberStatus> {
        self.members.iter().find(|member| member.id == id)
    }

    fn is_reachable(&self, member: &MemberStatus) -> bool {
        member.id == self.own || member.active == Some(true)
    }

    /// Whether a majority is reachable after `id` becomes a voter.
    fn has_majority_with(&self, id: u64) -> bool {
        self.has_majority(|member| member.voter || member.id == id)
    }

    /// Whether a majority is reachable after `id` is removed.
    fn has_majority_without(&self, id: u64) -> bool {
        self.has_majority(|member| member.voter && member.id != id)
    }

    fn has_majority(&self, is_voter: impl Fn(&MemberStatus) -> bool) -> bool {
        let voters = self.members.iter().filter(|member| is_voter(member));
        let (reachable, unreachable): (Vec<_>, Vec<_>) =
            voters.partition(|member| self.is_reachable(member));
        reachable.len() > unreachable.len()
    }
}

/// Returns the table with all completed changes of the group, or `None` if nothing changed.
fn update(table: &MemberTable, group: &Group<'_>) -> Option<MemberTable> {
    let mut next = table.clone();
    for member in next.members.values_mut() {
        let is_voter = group.member(member.id).is_some_and(|found| found.voter);
        if member.state == MemberState::Joining && is_voter {
            member.state = MemberState::Voter;
        }
    }
    // A former voter that is not in the group any more was removed. Its ID is not reused.
    next.members.retain(|_, member| {
        member.state == MemberState::Joining || group.member(member.id).is_some()
    });
    (next != *table).then_some(next)
}

fn remove_lost(table: &MemberTable, group: &Group<'_>) -> Option<MembershipChange> {
    let members = group.members.iter();
    let lost = members.filter(|member| table.ordinal_of(member.id).is_none());
    // Learners first, because their removal does not affect the majority.
    let first = lost.min_by_key(|member| member.voter)?;
    let is_safe = group.has_majority_without(first.id);
    is_safe.then_some(MembershipChange::Remove(first.id))
}

fn add_learner(table: &MemberTable, group: &Group<'_>, replicas: u64) -> Option<MembershipChange> {
    joining(table, replicas)
        .find(|id| group.member(*id).is_none())
        .map(MembershipChange::AddLearner)
}

fn promote(table: &MemberTable, group: &Group<'_>, replicas: u64) -> Option<MembershipChange> {
    joining(table, replicas)
        .filter_map(|id| group.member(id))
        .filter(|member| !member.voter && group.is_reachable(member))
        .filter(|member| group.has_majority_with(member.id))
        // The most complete log first, so that a slow learner does not delay the others.
        .max_by_key(|member| member.matched)
        .map(|member| MembershipChange::Promote(member.id))
}

fn scale_down(table: &MemberTable, group: &Group<'_>, replicas: u64) -> Option<MembershipChange> {
    let surplus = table.members.range(replicas.max(1)..).rev();
    surplus
        .filter_map(|(_, member)| group.member(member.id))
        .filter(|member| group.has_majority_without(member.id))
        // `min_by_key` returns the first of equal elements: the highest ordinal that is not the leader.
        .min_by_key(|member| member.id == group.own)
        .map(|member| MembershipChange::Remove(member.id))
}

/// Returns the IDs of the wanted replicas that are not voters yet.
fn joining(table: &MemberTable, replicas: u64) -> impl Iterator<Item = u64> {
    table
        .members
        .range(..replicas)
        .filter(|(_, member)| member.state == MemberState::Joining)
        .map(|(_, member)| member.id)
}

#[cfg(test)]
mod tests;
