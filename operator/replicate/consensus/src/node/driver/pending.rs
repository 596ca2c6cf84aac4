//! Callers that wait until an entry is applied.

use std::collections::VecDeque;
use std::time::Instant;

use tokio::sync::oneshot;

use crate::core::EntryId;
use crate::error::ProposeError;
use crate::members::MembershipError;
use crate::metrics::Metrics;
use crate::node::budget::BytePermit;
use crate::state_machine::Committed;

type ChangeReply = oneshot::Sender<Result<(), MembershipError>>;

/// A waiting caller. A reply is lost if its caller no longer waits; this is not an error.
pub(super) enum Caller<O> {
    Proposal {
        started: Instant,
        reply: oneshot::Sender<Result<Committed<O>, ProposeError>>,
        permit: BytePermit,
    },
    Barrier(oneshot::Sender<Result<(), ProposeError>>),
    /// Waits for the entry that changes the members.
    Change(ChangeReply),
    /// Waits for the entry that confirms an applied change; see `Driver::confirm_change`.
    Confirmation(ChangeReply),
}

/// Result of applying an entry.
pub(super) enum Outcome<O> {
    /// The entry is empty, contains an incomplete proposal, or is a change that had no effect.
    Nothing,
    /// The entry completed a proposal.
    Output(O),
    MembersChanged,
}

struct Pending<O> {
    index: u64,
    caller: Caller<O>,
}

/// Callers whose entries this node appended as leader of one term, by ascending index. Bounded by the limits of the
/// queues and by the byte budget of proposals.
pub(super) struct PendingCalls<O> {
    term: u64,
    calls: VecDeque<Pending<O>>,
    /// Confirmed membership changes, until the new status is published.
    confirmed: Vec<ChangeReply>,
}

impl<O> Default for PendingCalls<O> {
    fn default() -> Self {
        Self {
            term: 0,
            calls: VecDeque::new(),
            confirmed: Vec::new(),
        }
    }
}

impl<O> PendingCalls<O> {
    /// Adds a caller that waits for the entry `id`.
    pub(super) fn push(&mut self, id: EntryId, caller: Caller<O>) {
        // This node can have lost and regained leadership since the last call.
        self.fail_other_terms(Some(id.term));
        self.term = id.term;
        self.calls.push_back(Pending {
            index: id.index,
            caller,
        });
    }

    /// Fails all callers if this node is no longer the leader of their term. `term` is `None` if it is not a leader.
    pub(super) fn fail_other_terms(&mut self, term: Option<u64>) {
        if term != Some(self.term) {
            self.fail_all(&ProposeError::LeadershipLost);
        }
    }

    /// Replies to the caller that waits for the applied entry `id`. If the entry changed the members, returns the
    /// caller without a reply, because the change is not confirmed yet.
    pub(super) fn complete(
        &mut self,
        id: EntryId,
        outcome: Outcome<O>,
        metrics: &Metrics,
    ) -> Option<ChangeReply> {
        while let Some(pending) = self.calls.pop_front_if(|pending| pending.index <= id.index) {
            // An entry of another leader has replaced the caller's entry.
            if (pending.index, self.term) != (id.index, id.term) {
                pending.caller.fail(&ProposeError::LeadershipLost);
                continue;
            }
            match (pending.caller, outcome) {
                (Caller::Change(reply), Outcome::MembersChanged) => return Some(reply),
                (Caller::Confirmation(reply), _) => self.confirmed.push(reply),
                (Caller::Barrier(reply), _) => {
                    let _ = reply.send(Ok(()));
                }
                (
                    Caller::Proposal {
                        started,
                        reply,
                        permit,
                    },
                    Outcome::Output(output),
                ) => {
                    let took = started.elapsed();
                    metrics.commit.record(took);
                    // Released first, so that the caller can use the budget for its next proposal.
                    drop(permit);
                    let _ = reply.send(Ok(Committed {
                        index: id.index,
                        output,
                        took,
                    }));
                }
                // Raft replaces a change with an empty entry if another change is in progress.
                (Caller::Change(reply), _) => {
                    let _ = reply.send(Err(MembershipError::Busy));
                }
                // The last entry of a proposal always completes it.
                (caller @ Caller::Proposal { .. }, _) => caller.fail(&ProposeError::LeadershipLost),
            }
            break;
        }
        None
    }

    /// Replies to the callers of confirmed membership changes.
    pub(super) fn reply_to_confirmed(&mut self) {
        for reply in self.confirmed.drain(..) {
            let _ = reply.send(Ok(()));
        }
    }

    pub(super) fn fail_all(&mut self, error: &ProposeError) {
        for pending in self.calls.drain(..) {
            pending.caller.fail(error);
        }
    }
}

impl<O> Caller<O> {
    pub(super) fn fail(self, error: &ProposeError) {
        match self {
            Self::Proposal { reply, permit, .. } => {
                drop(permit);
                let _ = reply.send(Err(error.clone()));
            }
            Self::Barrier(reply) => {
                let _ = reply.send(Err(error.clone()));
            }
            Self::Change(reply) | Self::Confirmation(reply) => {
                let error = match error {
                    ProposeError::NotLeader { leader } => {
                        MembershipError::NotLeader { leader: *leader }
                    }
                    ProposeError::Stopped => MembershipError::Stopped,
                    ProposeError::DiskFull(reason) => MembershipError::DiskFull(reason.clone()),
                    _ => MembershipError::LeadershipLost,
                };
                let _ = reply.send(Err(error));
            }
        }
    }
}
