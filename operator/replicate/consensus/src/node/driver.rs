//! The work of the node's thread: connects the core, the store, the state machine and the outbox.
//!
//! ```text
//!   run: Queues::take -> step, request, propose, tick -> process_ready -> published status
//!   process_ready: Core::ready -> outbox, Store (sync) -> Core::advance_append -> outbox, state machine, replies
//! ```
//! Decisions use only the ticks, the time and the seed that the caller provides.
//! `simulation` runs drivers without threads.

mod heartbeats;
mod membership;
mod pending;
mod recovery;
mod requests;
#[cfg(test)]
mod rest_tests;
mod snapshots;
mod step_times;
#[cfg(test)]
mod tests;
mod transfers;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use api_telemetry::Chain;
use parking_lot::RwLock;
use prost_raft::Message as _;
use raft::eraftpb::{Message, MessageType};

use self::heartbeats::Heartbeats;
use self::pending::{Outcome, PendingCalls};
use self::recovery::{recover, restore};
use self::snapshots::Saving;
use self::step_times::StepTimes;
use self::transfers::SnapshotTransfers;
use super::published::Published;
use super::queues::{Queues, Stop};
use crate::chunk::Assembly;
use crate::config::Config;
use crate::core::{CommittedEntry, Core, ELECTION_TICKS, EntryId, Payload, Ready};
use crate::error::{ProposeError, StartError};
use crate::members::{Members, MembershipChange};
use crate::metrics::Metrics;
use crate::mutation::{self, Mutation};
use crate::outbox::Outbox;
use crate::state_machine::{Applied, Observed, StateMachine};
use crate::status::{Leadership, Status};
use crate::store::{Disk, Store, StoreError};

/// Maximum time for the transfer of leadership before a graceful stop: twice the longest election timeout.
const HANDOVER_TICKS_MAX: u64 = 4 * ELECTION_TICKS as u64;

/// Maximum size of received entries that are not written yet. It fits into a log segment.
const UNWRITTEN_BYTES_MAX: u64 = 4 * 1024 * 1024;

pub(crate) struct Driver<S: StateMachine, F> {
    config: Config,
    core: Core,
    saving: Option<Saving>,
    store: Store,
    state: Arc<RwLock<S>>,
    observer: F,
    outbox: Box<dyn Outbox>,
    metrics: Arc<Metrics>,
    /// True until the entries that were committed before the start are applied. The observer does not receive them.
    replaying: bool,
    pending: PendingCalls<S::Output>,
    /// Number of the next proposal, for its chunks.
    next_proposal: u64,
    assembly: Assembly,
    /// The last applied entry.
    applied: EntryId,
    /// The last applied entry that left no proposal incomplete.
    last_complete: EntryId,
    ticks: u64,
    /// Tick at which a graceful stop started to transfer leadership.
    handover_started: Option<u64>,
    /// Size of the received entries that are not written yet. Their space on disk is reserved.
    unwritten_bytes: u64,
    transfers: SnapshotTransfers,
    heartbeats: Heartbeats,
    snapshot_index: u64,
    log_bytes_at_snapshot: u64,
    /// Whether the disk has refused entries in this round.
    is_disk_full: bool,
    /// Tick from which a snapshot can be saved although the log has not grown enough.
    urgent_snapshot_at: u64,
    step_times: StepTimes,
}

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    /// Restores `state` from the disk. Bootstraps the group if the disk is empty. A single voter is the leader when
    /// this function returns.
    ///
    /// # Errors
    /// As [`start_with_peers`](super::start_with_peers).
    pub(crate) fn open(
        config: Config,
        disk: Box<dyn Disk>,
        state: Arc<RwLock<S>>,
        observer: F,
        outbox: Box<dyn Outbox>,
        seed: u64,
    ) -> Result<Self, StartError> {
        let started = Instant::now();
        let (store, mut recovered) =
            recover(&config, disk, &state).map_err(|source| StartError::Store {
                dir: config.data_dir.clone(),
                source,
            })?;
        let applied = restore(&mut recovered, &state)?;
        let core = Core::new(config.id, recovered, seed)?;
        let mut driver = Self {
            config,
            core,
            saving: None,
            store,
            state,
            observer,
            outbox,
            metrics: Arc::default(),
            replaying: true,
            pending: PendingCalls::default(),
            next_proposal: 1,
            assembly: Assembly::default(),
            applied,
            last_complete: applied,
            ticks: 0,
            handover_started: None,
            unwritten_bytes: 0,
            transfers: SnapshotTransfers::default(),
            heartbeats: Heartbeats::default(),
            snapshot_index: applied.index,
            log_bytes_at_snapshot: 0,
            is_disk_full: false,
            urgent_snapshot_at: 0,
            step_times: StepTimes::default(),
        };
        driver.replay()?;
        driver.replaying = false;
        tracing::info!(
            applied = driver.applied.index,
            last = driver.core.last_index(),
            snapshot = driver.snapshot_index,
            members = ?driver.core.members(),
            took = ?started.elapsed(),
            "raft state recovered"
        );
        Ok(driver)
    }

    /// Applies the entries that are known to be committed. A single voter commits and applies its complete log.
    fn replay(&mut self) -> Result<(), StartError> {
        let dir = self.config.data_dir.clone();
        let store_error = |source| StartError::Store {
            dir: dir.clone(),
            source,
        };
        self.process_ready().map_err(store_error)?;
        if *self.core.members() == Members::from_voters(vec![self.config.id]) {
            self.core.campaign()?;
            self.process_ready().map_err(store_error)?;
        }
        Ok(())
    }

    pub(super) fn run(mut self, queues: &Queues<S::Output>, published: &Published) {
        if let Err(error) = self.run_until_stopped(queues, published) {
            tracing::error!(error = %Chain(&error), "raft node stopped: its log failed; restart the process");
        }
        self.pending.fail_all(&ProposeError::Stopped);
    }

    fn run_until_stopped(
        &mut self,
        queues: &Queues<S::Output>,
        published: &Published,
    ) -> Result<(), StoreError> {
        let mut next_tick = Instant::now() + self.config.tick;
        loop {
            let deferred = self.core.deferrable_ticks(self.pace());
            let input = queues.take(next_tick + self.config.tick * deferred, next_tick);
            // Deferred ticks run before the input. After a heartbeat, they would let a follower vote
            // while the leader's lease lasts.
            for _ in 0..deferred {
                if Instant::now() >= next_tick {
                    self.tick();
                    next_tick += self.config.tick;
                }
            }
            if self.round(input, &mut next_tick, published)? {
                return Ok(());
            }
            api_progress::beat();
        }
    }

    /// Processes one input, and the tick if it is due. Returns whether the node stops.
    pub(super) fn round(
        &mut self,
        input: super::queues::Input<S::Output>,
        next_tick: &mut Instant,
        published: &Published,
    ) -> Result<bool, StoreError> {
        let began = Instant::now();
        self.step_times = StepTimes::default();
        self.begin_round(published.now());
        for message in input.messages {
            self.step(message)?;
        }
        for request in input.requests {
            self.request(request);
        }
        for proposal in input.proposals {
            self.propose(proposal);
        }
        if Instant::now() >= *next_tick {
            self.tick();
            // After a pause (suspend, overload), missed ticks are skipped.
            *next_tick = (*next_tick + self.config.tick).max(Instant::now());
        }
        if self.core.is_transferring() {
            // Before the successor learns of it: the disk can hang in this round.
            published.times.write().lease_until = std::time::Duration::ZERO;
        }
        self.process_ready()?;
        *published.times.write() = self.end_round();
        published.update(self.status(), self.leadership(), &self.metrics);
        self.reply_to_membership_changes();
        let took = began.elapsed();
        self.metrics.record_step(took);
        self.step_times.log_if_slow(took);
        Ok(match input.stop {
            Stop::No => false,
            Stop::Immediate => true,
            Stop::Graceful => input.is_last && self.is_ready_to_stop(),
        })
    }

    /// Processes a message from another member. Drops it if the disk has no space for its entries, as if the network
    /// had lost it.
    pub(crate) fn step(&mut self, mut message: Message) -> Result<(), StoreError> {
        self.metrics.messages_in.fetch_add(1, Ordering::Relaxed);
        if message.get_msg_type() == MessageType::MsgTimeoutNow {
            // Raft does not start an election while the node has to apply a membership change.
            self.process_ready()?;
        }
        let entries = message.entries.iter();
        let bytes: u64 = entries
            .map(|entry| Store::entry_bytes(entry.data.len()))
            .sum();
        if self.unwritten_bytes + bytes > UNWRITTEN_BYTES_MAX {
            self.process_ready()?;
        }
        self.unwritten_bytes += bytes;
        if bytes > 0
            && let Err(error) = self.store.reserve(bytes)
        {
            self.metrics.refused.fetch_add(1, Ordering::Relaxed);
            self.is_disk_full = true;
            tracing::debug!(error = %Chain(&error), "entries from the leader dropped: the disk is full");
            return Ok(());
        }
        self.process_stamp(&mut message);
        self.core.step(message);
        Ok(())
    }

    /// Advances the logical clock.
    pub(crate) fn tick(&mut self) {
        self.ticks += 1;
        self.core.tick(self.pace());
        self.expire_snapshots();
        self.free_entries();
    }

    /// Persists, sends and applies until raft has no more work.
    pub(crate) fn process_ready(&mut self) -> Result<(), StoreError> {
        while let Some(mut ready) = self.core.ready() {
            // A leader's messages need not wait for its own disk (Raft dissertation, section 10.2.1).
            self.send(std::mem::take(&mut ready.messages));
            if let Some(snapshot) = &ready.snapshot {
                self.install_snapshot(snapshot)?;
            }
            self.store.set_commit(ready.commit);
            let writing = Instant::now();
            self.store.append(&ready.entries, ready.vote)?;
            if must_sync(&ready) {
                let started = Instant::now();
                self.store.sync()?;
                self.metrics.fsync.record(started.elapsed());
            }
            self.step_times.writing += writing.elapsed();
            let light = self.core.advance_append(&ready);
            self.store.set_commit(light.commit);
            self.send(light.messages);
            self.apply(ready.committed_entries)?;
            self.apply(light.committed_entries)?;
            self.core.advance_apply();
        }
        self.store.release();
        self.unwritten_bytes = 0;
        let term = self.core.is_leader().then(|| self.core.term());
        self.pending.fail_other_terms(term);
        self.compact_if_due();
        self.provide_snapshot();
        let log_bytes = self.store.log_bytes();
        self.metrics.log_bytes.store(log_bytes, Ordering::Relaxed);
        Ok(())
    }

    fn send(&mut self, messages: Vec<Message>) {
        for mut message in messages {
            self.stamp(&mut message);
            self.metrics.messages_out.fetch_add(1, Ordering::Relaxed);
            if message.get_msg_type() == MessageType::MsgSnapshot {
                self.send_snapshot(&message);
            } else {
                self.outbox.send(message.to, message.encode_to_vec());
            }
        }
    }

    fn apply(&mut self, entries: Vec<CommittedEntry>) -> Result<(), StoreError> {
        for CommittedEntry { id, payload } in entries {
            self.applied = id;
            self.heartbeats.applied_at_tick = self.ticks;
            let outcome = match payload {
                Payload::Data(data) => self.apply_data(id.index, &data),
                Payload::Change(change) => self.apply_change(id.index, change)?,
            };
            if self.assembly.is_empty() {
                self.last_complete = id;
            }
            if let Some(reply) = self.pending.complete(id, outcome, &self.metrics) {
                self.confirm_change(reply);
            }
        }
        let index = self.applied.index;
        self.metrics.applied.store(index, Ordering::Relaxed);
        Ok(())
    }

    /// Applies a proposal if `data` completes one.
    fn apply_data(&mut self, index: u64, data: &[u8]) -> Outcome<S::Output> {
        let Some(data) = self.assembly.push(data) else {
            return Outcome::Nothing;
        };
        let applying = Instant::now();
        let output = self.state.write().apply(index, &data);
        if mutation::on(Mutation::ApplyTwice) && index.is_multiple_of(16) {
            self.state.write().apply(index, &data);
        }
        if !self.replaying {
            (self.observer)(Observed::Applied(Applied {
                index,
                output: output.clone(),
            }));
        }
        self.step_times.applying += applying.elapsed();
        self.step_times.applied_bytes += data.len();
        Outcome::Output(output)
    }

    /// Applies a membership change. The new members are on disk before the node uses them.
    fn apply_change(
        &mut self,
        index: u64,
        change: MembershipChange,
    ) -> Result<Outcome<S::Output>, StoreError> {
        // A leader appends all chunks of a proposal without other entries in between, so an incomplete one stays
        // incomplete.
        self.assembly.clear();
        let Some(members) = self.core.apply_change(index, change) else {
            return Ok(Outcome::Nothing);
        };
        self.store.append_members(index, &members)?;
        self.store.sync()?;
        tracing::info!(index, ?change, ?members, "raft members changed");
        Ok(Outcome::MembersChanged)
    }

    pub(crate) fn status(&self) -> Status {
        self.core.status(self.applied.index, self.store.log_bytes())
    }

    /// A new leader is ready after it applied the first entry of its own term, and with it all entries of earlier
    /// terms.
    pub(crate) fn leadership(&self) -> Leadership {
        let term = self.core.term();
        let is_ready = self.applied.term == term || mutation::on(Mutation::LeadEarly);
        Leadership {
            term,
            leader: self.core.leader(),
            leads: is_ready && self.core.is_leader(),
        }
    }

    #[cfg(test)]
    pub(crate) fn members(&self) -> Members {
        self.core.members().clone()
    }

    /// Must be called after the new status is published, so that the callers see the new members in it.
    pub(crate) fn reply_to_membership_changes(&mut self) {
        self.pending.reply_to_confirmed();
    }

    pub(super) fn metrics(&self) -> Arc<Metrics> {
        Arc::clone(&self.metrics)
    }
}

fn must_sync(ready: &Ready) -> bool {
    if mutation::on(Mutation::SkipVoteSync) && ready.entries.is_empty() {
        return false;
    }
    if mutation::on(Mutation::AckBeforeSync) && !ready.entries.is_empty() {
        return false;
    }
    ready.must_sync()
}
