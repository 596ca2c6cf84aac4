//! Planned membership changes: the group grows to five members, shrinks to three, and loses volumes.

use std::collections::VecDeque;

use rand::Rng;
use rand::rngs::StdRng;

use crate::members::{Members, MembershipChange};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Task {
    Add(u64),
    Remove(u64),
    /// The volume of a member is lost immediately. The member never returns with the same id.
    LoseVolume(u64),
}

/// Tasks in the order of their execution.
#[derive(Debug)]
pub(super) struct MembershipPlan {
    tasks: VecDeque<Task>,
    /// Voters after the last task.
    voters: Vec<u64>,
    next_id: u64,
}

impl MembershipPlan {
    pub(super) fn new(initial_voters: &[u64]) -> Self {
        Self {
            tasks: VecDeque::new(),
            voters: initial_voters.to_vec(),
            next_id: initial_voters.iter().max().map_or(1, |id| id + 1),
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.tasks.is_empty()
    }

    pub(super) fn current(&self) -> Option<Task> {
        self.tasks.front().copied()
    }

    /// Adds random tasks.
    pub(super) fn extend(&mut self, random: &mut StdRng) {
        let at = random.random_range(0..self.voters.len());
        match (self.voters.len(), random.random_range(0..3)) {
            (_, 0) => {
                let lost = self.voters.remove(at);
                let new = self.new_voter();
                self.tasks
                    .extend([Task::LoseVolume(lost), Task::Add(new), Task::Remove(lost)]);
            }
            (..=3, _) => {
                for _ in 0..2 {
                    let new = self.new_voter();
                    self.tasks.push_back(Task::Add(new));
                }
            }
            _ => {
                for _ in 0..2 {
                    let at = random.random_range(0..self.voters.len());
                    let removed = self.voters.remove(at);
                    self.tasks.push_back(Task::Remove(removed));
                }
            }
        }
    }

    fn new_voter(&mut self) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.voters.push(id);
        id
    }

    /// Returns the next change that a leader with these members must make for the current task.
    pub(super) fn next_change(&self, members: &Members) -> Option<MembershipChange> {
        match self.current()? {
            Task::Add(id) if members.contains(id) => Some(MembershipChange::Promote(id)),
            Task::Add(id) => Some(MembershipChange::AddLearner(id)),
            Task::Remove(id) => Some(MembershipChange::Remove(id)),
            Task::LoseVolume(_) => None,
        }
    }

    /// Must be called after a change succeeded. Returns the task if the change completed it.
    pub(super) fn on_changed(&mut self, change: MembershipChange) -> Option<Task> {
        let task = self.current()?;
        let is_complete = match task {
            Task::Add(id) => change == MembershipChange::Promote(id),
            Task::Remove(id) => change == MembershipChange::Remove(id),
            Task::LoseVolume(_) => false,
        };
        if is_complete {
            self.complete_current();
        }
        is_complete.then_some(task)
    }

    pub(super) fn complete_current(&mut self) {
        self.tasks.pop_front();
    }
}
