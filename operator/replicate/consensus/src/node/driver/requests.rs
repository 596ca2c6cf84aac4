//! Calls of the handle: proposals, barriers, and reports of the transport.

use std::sync::atomic::Ordering;

use api_telemetry::Chain;

use super::pending::Caller;
use super::{Driver, HANDOVER_TICKS_MAX};
use crate::chunk::split;
use crate::core::EntryId;
use crate::error::ProposeError;
use crate::mutation::{self, Mutation};
use crate::node::queues::{Proposal, Request};
use crate::state_machine::{Observed, StateMachine};
use crate::store::Store;

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    pub(crate) fn propose(&mut self, proposal: Proposal<S::Output>) {
        let entries = split(self.next_proposal, &proposal.data);
        self.next_proposal += 1;
        let caller = Caller::Proposal {
            started: proposal.started,
            reply: proposal.reply,
            permit: proposal.permit,
        };
        self.append_for(caller, entries);
    }

    pub(crate) fn request(&mut self, request: Request) {
        match request {
            Request::Barrier(reply) => {
                if mutation::on(Mutation::SkipBarrier) && self.core.is_leader() {
                    let _ = reply.send(Ok(()));
                    return;
                }
                self.append_for(Caller::Barrier(reply), vec![Vec::new()]);
            }
            Request::ChangeMembership(change, reply) => self.change_membership(change, reply),
            Request::TransferLeadership => {
                self.core.transfer_leadership();
            }
            Request::ReportUnreachable(id) => self.core.report_unreachable(id),
            Request::ReportSnapshot { to, arrived } => self.report_snapshot(to, arrived),
        }
    }

    /// Appends entries. `caller` gets a reply when the last one is applied.
    pub(super) fn append_for(&mut self, caller: Caller<S::Output>, entries: Vec<Vec<u8>>) {
        match self.append(entries) {
            Ok(id) => self.pending.push(id, caller),
            Err(error) => caller.fail(&error),
        }
    }

    /// Appends entries. Returns the last one.
    fn append(&mut self, entries: Vec<Vec<u8>>) -> Result<EntryId, ProposeError> {
        if !self.core.is_leader() {
            let leader = self.core.leader();
            return Err(ProposeError::NotLeader { leader });
        }
        let bytes = entries
            .iter()
            .map(|data| Store::entry_bytes(data.len()))
            .sum();
        self.store.reserve(bytes).map_err(|error| {
            self.disk_refused(bytes);
            self.is_disk_full = true;
            self.metrics.refused.fetch_add(1, Ordering::Relaxed);
            ProposeError::DiskFull(Chain(&error).to_string())
        })?;
        self.renew_lease_after_rest();
        // Raft rejects entries during a transfer of leadership. It either accepts or rejects all entries of one call.
        let mut last = None;
        for data in entries {
            last = self.core.propose(data);
        }
        last.ok_or(ProposeError::NotLeader { leader: None })
    }

    /// Transfers leadership before a graceful stop. Returns whether the node can stop: it is no longer the leader, no
    /// other voter is active, or the transfer took too long.
    pub(crate) fn is_ready_to_stop(&mut self) -> bool {
        let started = *self.handover_started.get_or_insert(self.ticks);
        if self.ticks - started >= HANDOVER_TICKS_MAX {
            return true;
        }
        self.core.transfer_leadership().is_none()
    }
}
