//! Checks of the invariants, and the final agreement.

use rand::Rng;
use tokio::sync::oneshot::error::TryRecvError;

use super::SimulatedGroup;
use crate::error::ProposeError;
use crate::simulation::member::Call;
use crate::simulation::membership_plan::Task;
use crate::state_machine::Observed;

/// Rounds without faults after which all members must have agreed.
const ROUNDS_MAX: usize = 3000;

impl SimulatedGroup {
    /// Checks all changes of a member's state against the model.
    pub(super) fn check_state(&mut self, position: usize) -> Result<(), String> {
        let id = self.members[position].id;
        let Some(process) = &mut self.members[position].process else {
            return Ok(());
        };
        let violation = |text: String| format!("member {id}: {text}");
        let mut state = process.state.write();
        for event in state.events.drain(..) {
            process.checked = self
                .model
                .check_event(process.checked, event)
                .map_err(violation)?;
        }
        if (state.last, state.hash) != process.checked {
            return Err(violation(
                "the state differs from the applied proposals".to_owned(),
            ));
        }
        // The observer receives the same events, except for those during the start.
        if let Some(Observed::Applied(newest)) = process.observed.lock().drain(..).next_back()
            && newest.index != state.last
        {
            return Err(violation(format!(
                "the observer is at index {}, the state at {}",
                newest.index, state.last
            )));
        }
        Ok(())
    }

    /// Checks the results of calls to a member.
    pub(super) fn check_replies(&mut self, position: usize) -> Result<(), String> {
        let id = self.members[position].id;
        let Some(process) = &mut self.members[position].process else {
            return Ok(());
        };
        let applied = process.checked.0;
        let mut removed = None;
        for mut call in std::mem::take(&mut process.calls) {
            match &mut call {
                Call::Proposal {
                    number,
                    term,
                    result,
                } => match result.try_recv() {
                    Ok(Ok(committed)) => {
                        if committed.output != *number {
                            let output = committed.output;
                            return Err(format!(
                                "member {id}: proposal {number} got the result of {output}"
                            ));
                        }
                        self.model.acknowledge(*term, committed.index, *number)?;
                    }
                    Ok(Err(error)) => check_error(&error)?,
                    Err(TryRecvError::Empty) => process.calls.push(call),
                    Err(TryRecvError::Closed) => {}
                },
                Call::Barrier {
                    acknowledged,
                    result,
                } => match result.try_recv() {
                    Ok(Ok(())) if applied < *acknowledged => {
                        return Err(format!(
                            "member {id}: a barrier succeeded at index {applied}, but {acknowledged} was acknowledged before"
                        ));
                    }
                    Ok(Ok(())) => self.counts.barriers += 1,
                    Ok(Err(error)) => check_error(&error)?,
                    Err(TryRecvError::Empty) => process.calls.push(call),
                    Err(TryRecvError::Closed) => {}
                },
                Call::ChangeMembership { change, result } => match result.try_recv() {
                    Ok(Ok(())) => {
                        self.counts.changes += 1;
                        if let Some(Task::Remove(id)) = self.plan.on_changed(*change) {
                            removed = Some(id);
                        }
                    }
                    Ok(Err(_)) => {}
                    Err(TryRecvError::Empty) => process.calls.push(call),
                    Err(TryRecvError::Closed) => {}
                },
            }
        }
        if let Some(removed) = removed
            && removed != id
            && self.random.random_bool(0.7)
        {
            // Other removed members continue to run, because they do not learn about their removal.
            self.removed.push(removed);
        }
        Ok(())
    }

    pub(super) fn check_leadership(&mut self, position: usize) -> Result<(), String> {
        let member = &mut self.members[position];
        let Some(process) = &mut member.process else {
            return Ok(());
        };
        let status = process.driver.status();
        if status.role == "leader" {
            self.model.check_leader(status.term, member.id)?;
        }
        if process.leads() && process.last_led_term != status.term {
            process.last_led_term = status.term;
            let result = self
                .model
                .check_leader_is_ready(status.term, process.checked.0);
            result.map_err(|text| format!("member {}: {text}; {status:?}", member.id))?;
        }
        Ok(())
    }

    /// Ends all faults. Runs until all members have applied the same proposals, including a new one.
    pub(in crate::simulation) fn heal(&mut self) -> Result<(), String> {
        self.network.heal();
        self.crash_after_write = 0.0;
        for member in &mut self.members {
            member.disk.set_full(false);
            member.disk.crash_at(None);
            if let Some(process) = &mut member.process {
                process.stopping = false;
            }
        }
        for position in 0..self.members.len() {
            if self.members[position].disk.crashed() {
                self.crash(position)?;
            }
        }
        let mut acknowledged = None;
        for round in 0..ROUNDS_MAX {
            for position in 0..self.members.len() {
                self.tick(position)?;
            }
            let mut messages = 0;
            while !self.network.is_empty() && messages < 1000 {
                self.deliver()?;
                messages += 1;
            }
            self.change_members(false)?;
            if !self.plan.is_done() || round % 20 != 19 {
                continue;
            }
            let before = *acknowledged.get_or_insert(self.model.acknowledged());
            if self.model.acknowledged() > before && self.is_converged() {
                return Ok(());
            }
            self.propose(0)?;
        }
        let states = self.members.iter().map(|member| {
            let process = member.process.as_ref();
            let process = process.map(|process| (process.driver.status(), process.checked));
            format!("{}: {process:?}", member.id)
        });
        let states: Vec<_> = states.collect();
        Err(format!("the members never agreed: {}", states.join("; ")))
    }

    /// Returns whether all current members have applied all proposals. The model ensures that members at the same index
    /// have the same state.
    fn is_converged(&self) -> bool {
        let leader = self.leader().map(|position| &self.members[position]);
        let Some(leader) = leader.and_then(|member| member.process.as_ref()) else {
            return false;
        };
        let members = leader.driver.members();
        let newest = self.model.newest();
        members.voters.iter().chain(&members.learners).all(|id| {
            let member = self.members.iter().find(|member| member.id == *id);
            let process = member.and_then(|member| member.process.as_ref());
            process.is_some_and(|process| process.checked.0 == newest)
        })
    }
}

/// Accepts the errors that faults can cause.
fn check_error(error: &ProposeError) -> Result<(), String> {
    match error {
        ProposeError::NotLeader { .. }
        | ProposeError::LeadershipLost
        | ProposeError::DiskFull(_)
        | ProposeError::Stopped => Ok(()),
        other => Err(format!("unexpected error: {other}")),
    }
}
