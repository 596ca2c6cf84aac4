//! The Raft algorithm, without disk, clock, network or randomness of its own.
//!
//! ```text
//!   messages, ticks, proposals --> Core::ready --> Ready: messages to send, data to persist, entries to apply
//!                                       ^                           |
//!                                       `--- Core::advance_append <-'  returns messages and entries that had to wait
//! ```
//!
//! The caller persists [`Ready::snapshot`], then the vote and the entries, syncs, and only then calls
//! [`Core::advance_append`]: a vote must be on disk before the node responds to its candidate (Raft paper, figure 2),
//! and an entry before the node acknowledges it.

mod entry;
mod membership;
mod storage;

use std::collections::BTreeMap;

use raft::eraftpb::{Entry, Message, MessageType};
use raft::{ProgressState, RawNode, StateRole};

pub(crate) use self::entry::{CommittedEntry, EntryId, Payload};
use self::storage::MemoryStorage;
use crate::catch_up::CatchUp;
use crate::error::StartError;
use crate::logger::TracingDrain;
use crate::mutation::{self, Mutation};
use crate::status::{MemberStatus, Status};
use crate::store::{Recovered, SavedSnapshot, Vote};

/// Minimum election timeout. The actual one is random, and less than twice as long.
pub(crate) const ELECTION_TICKS: usize = 10;
/// Interval of a leader's heartbeats at [`Pace::Normal`].
const HEARTBEAT_TICKS: usize = 2;
/// Their interval at [`Pace::AtRest`]. raft-rs sends heartbeats at this interval. At the normal
/// pace, [`Core::tick`] adds one in the middle.
const HEARTBEAT_TICKS_AT_REST: usize = 2 * HEARTBEAT_TICKS;
/// Maximum size of the entries in one message.
const MESSAGE_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum number of append messages to a follower without a response.
const INFLIGHT_MESSAGES_MAX: usize = 32;

/// How often a leader sends heartbeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pace {
    Normal,
    /// It omits each second heartbeat.
    AtRest,
}

impl Pace {
    fn heartbeat_ticks(self) -> usize {
        match self {
            Self::Normal => HEARTBEAT_TICKS,
            Self::AtRest => HEARTBEAT_TICKS_AT_REST,
        }
    }
}

/// The next work for the caller. The text of the module explains the order.
#[derive(Debug, Default)]
pub(crate) struct Ready {
    /// A snapshot from the leader. It replaces the log and the state.
    pub(crate) snapshot: Option<SavedSnapshot>,
    pub(crate) vote: Option<Vote>,
    pub(crate) entries: Vec<Entry>,
    /// Last index that is known to be committed. It need not be durable.
    pub(crate) commit: u64,
    pub(crate) committed_entries: Vec<CommittedEntry>,
    /// The caller can send them before it persists anything.
    pub(crate) messages: Vec<Message>,
}

impl Ready {
    /// Returns whether data must be on disk before [`Core::advance_append`].
    pub(crate) fn must_sync(&self) -> bool {
        self.snapshot.is_some() || self.vote.is_some() || !self.entries.is_empty()
    }
}

/// Further work, which had to wait until the data of a [`Ready`] was on disk.
#[derive(Debug, Default)]
pub(crate) struct LightReady {
    pub(crate) committed_entries: Vec<CommittedEntry>,
    /// As [`Ready::commit`].
    pub(crate) commit: u64,
    /// Responses to vote requests and appends.
    pub(crate) messages: Vec<Message>,
}

/// The Raft state of one node.
pub(crate) struct Core {
    id: u64,
    raw: RawNode<MemoryStorage>,
    /// The last result of `ready`, until `advance_append`.
    unpersisted: Option<raft::Ready>,
    /// Determines the election timeouts, together with the number of `timeouts` so far.
    seed: u64,
    timeouts: u64,
    ticks: u64,
    /// Tick of the last message from each member. Raft has its own flag, but resets it with each quorum check.
    last_contact: BTreeMap<u64, u64>,
}

impl Core {
    /// Starts from the content of the disk. Each node needs a different `seed`, so that election timeouts differ. The
    /// same inputs and the same seed give the same outputs.
    pub(crate) fn new(id: u64, recovered: Recovered, seed: u64) -> Result<Self, StartError> {
        let config = raft::Config {
            id,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS_AT_REST,
            applied: recovered.snapshot.as_ref().map_or(0, |saved| saved.index),
            max_size_per_msg: MESSAGE_BYTES_MAX,
            max_inflight_msgs: INFLIGHT_MESSAGES_MAX,
            max_committed_size_per_ready: 8 * MESSAGE_BYTES_MAX,
            check_quorum: true,
            pre_vote: true,
            ..raft::Config::default()
        };
        let logger = slog::Logger::root(slog::Fuse(TracingDrain), slog::o!());
        let raw = RawNode::new(&config, MemoryStorage::new(recovered), &logger)
            .map_err(|error| StartError::Raft(error.to_string()))?;
        let mut core = Self {
            id,
            raw,
            unpersisted: None,
            seed: seed ^ id.wrapping_mul(0x9e37_79b9_7f4a_7c15),
            timeouts: 0,
            ticks: 0,
            last_contact: BTreeMap::new(),
        };
        core.set_election_timeout();
        Ok(core)
    }

    /// Starts an election without waiting for the election timeout.
    pub(crate) fn campaign(&mut self) -> Result<(), StartError> {
        let result = self.raw.campaign();
        self.set_election_timeout();
        result.map_err(|error| StartError::Raft(error.to_string()))
    }

    /// Advances the logical clock.
    pub(crate) fn tick(&mut self, pace: Pace) {
        self.ticks += 1;
        let before = self.raw.raft.election_elapsed;
        self.raw.tick();
        if pace == Pace::Normal && self.raw.raft.heartbeat_elapsed() == HEARTBEAT_TICKS {
            self.raw.ping();
        }
        if self.raw.raft.election_elapsed <= before {
            self.timeouts += 1;
        }
        self.set_election_timeout();
    }

    /// Sends the heartbeat that [`Pace::AtRest`] has omitted since the last one, if any.
    pub(crate) fn send_omitted_heartbeat(&mut self) {
        if self.raw.raft.heartbeat_elapsed() >= HEARTBEAT_TICKS {
            self.raw.ping();
        }
    }

    /// How many of the next ticks send no message and start no election, so that they can run
    /// later. A follower defers at most as many as lie between two heartbeats.
    pub(crate) fn deferrable_ticks(&self, pace: Pace) -> u32 {
        let raft = &self.raw.raft;
        let before_timeout = ELECTION_TICKS.saturating_sub(raft.election_elapsed + 1);
        let interval = pace.heartbeat_ticks();
        let before_heartbeat = if self.is_leader() {
            interval - 1 - raft.heartbeat_elapsed() % interval
        } else {
            interval
        };
        before_timeout.min(before_heartbeat) as u32
    }

    /// Processes a message from another member. Ignores an invalid one, as if the network had lost it.
    pub(crate) fn step(&mut self, message: Message) {
        // A forwarded proposal could not get a reply. Callers send proposals directly to the leader.
        if message.get_msg_type() == MessageType::MsgPropose || message.to != self.id {
            return;
        }
        self.check_log_is_complete(&message);
        if self.members().contains(message.from) {
            self.last_contact.insert(message.from, self.ticks);
        }
        if let Err(error) = self.raw.step(message) {
            tracing::debug!(%error, "raft message ignored");
        }
        self.set_election_timeout();
    }

    /// Compares the log with the entries that this node has acknowledged, according to the leader's heartbeat.
    ///
    /// # Panics
    /// If entries are missing, because the folder was lost or replaced by an old copy. The node may have lost votes as
    /// well, so if it continued, there could be two leaders.
    fn check_log_is_complete(&self, message: &Message) {
        let is_current = message.term >= self.term();
        let is_heartbeat = message.get_msg_type() == MessageType::MsgHeartbeat;
        assert!(
            !is_heartbeat || !is_current || message.commit <= self.last_index(),
            "raft node {} acknowledged entries through index {}, but its log ends at {}: its folder was lost or is an old copy. \
             It must join under an id that was never used. If it still fails after a minute, move its complete data folder aside",
            self.id,
            message.commit,
            self.last_index()
        );
    }

    /// Appends an entry. Returns `None` if this node is not the leader. Another leader can still replace the entry: it
    /// is committed when an entry with the same index *and* term is.
    pub(crate) fn propose(&mut self, data: Vec<u8>) -> Option<EntryId> {
        if !self.is_leader() {
            return None;
        }
        self.raw.propose(Vec::new(), data).ok()?;
        Some(self.last_entry())
    }

    /// Returns the next work, or `None` if there is none.
    pub(crate) fn ready(&mut self) -> Option<Ready> {
        assert!(
            self.unpersisted.is_none(),
            "the previous Ready was not persisted"
        );
        if !self.raw.has_ready() {
            return None;
        }
        let mut ready = self.raw.ready();
        let snapshot = ready.snapshot();
        let snapshot = (snapshot.get_metadata().index > 0).then(|| SavedSnapshot {
            index: snapshot.get_metadata().index,
            term: snapshot.get_metadata().term,
            members: entry::members_of(snapshot.get_metadata().get_conf_state()),
            state: snapshot.data.clone(),
        });
        let vote = ready.hs().map(|state| Vote {
            term: state.term,
            vote: state.vote,
        });
        let work = Ready {
            snapshot,
            vote: vote.filter(|vote| *vote != self.raw.store().vote()),
            committed_entries: CommittedEntry::from_raft(ready.take_committed_entries()),
            messages: ready.take_messages(),
            entries: ready.take_entries(),
            commit: ready.hs().map_or(0, |state| state.commit),
        };
        self.unpersisted = Some(ready);
        Some(work)
    }

    /// Must be called after the data of the last [`Core::ready`] is on disk.
    pub(crate) fn advance_append(&mut self, persisted: &Ready) -> LightReady {
        let Some(mut ready) = self.unpersisted.take() else {
            return LightReady::default();
        };
        let mut messages = ready.take_persisted_messages();
        let storage = self.raw.mut_store();
        if let Some(saved) = &persisted.snapshot {
            let id = EntryId {
                index: saved.index,
                term: saved.term,
            };
            storage.install_snapshot(id, saved.members.clone());
        }
        if let Some(hard_state) = ready.hs() {
            storage.set_hard_state(hard_state.clone());
        }
        storage.append(&persisted.entries);
        let mut light = self.raw.advance_append(ready);
        let commit = light.commit_index();
        if let Some(commit) = commit {
            self.raw.mut_store().set_commit(commit);
        }
        messages.extend(light.take_messages());
        if mutation::on(Mutation::CommitWithoutQuorum) && self.is_leader() {
            let last = self.last_index();
            self.raw.raft.raft_log.commit_to(last);
        }
        LightReady {
            commit: commit.unwrap_or(0),
            committed_entries: CommittedEntry::from_raft(light.take_committed_entries()),
            messages,
        }
    }

    /// Must be called after all committed entries so far are applied.
    pub(crate) fn advance_apply(&mut self) {
        self.raw.advance_apply();
    }

    /// Discards the log entries through `index`, which must be applied, except those in `catch_up`.
    pub(crate) fn compact(&mut self, index: u64, catch_up: CatchUp) {
        self.raw.mut_store().compact(index, catch_up);
    }

    /// Returns the last index that is no longer in memory.
    pub(crate) fn compacted_index(&self) -> u64 {
        self.raw.store().compacted_index()
    }

    /// Returns whether raft needs a snapshot for a follower. The caller should then call [`Core::set_snapshot`].
    /// Otherwise raft repeats the request.
    pub(crate) fn take_snapshot_request(&self) -> bool {
        self.raw.store().take_snapshot_request()
    }

    /// Sets the snapshot that raft can send to followers, until [`Core::clear_snapshot`]. Its message lacks the state.
    pub(crate) fn set_snapshot(&mut self, saved: &SavedSnapshot) {
        self.raw.mut_store().set_snapshot(saved);
    }

    pub(crate) fn clear_snapshot(&mut self) {
        self.raw.mut_store().clear_snapshot();
    }

    /// Returns whether raft waits for the result of a snapshot that it sent to this follower.
    pub(crate) fn is_sending_snapshot(&self, to: u64) -> bool {
        let progress = self.raw.raft.prs().get(to);
        self.is_leader()
            && progress.is_some_and(|progress| progress.state == ProgressState::Snapshot)
    }

    /// Reports whether a snapshot arrived. Before that, raft sends nothing else to the follower.
    pub(crate) fn report_snapshot(&mut self, to: u64, arrived: bool) {
        let status = if arrived {
            raft::SnapshotStatus::Finish
        } else {
            raft::SnapshotStatus::Failure
        };
        self.raw.report_snapshot(to, status);
    }

    /// Reports that a message to a member was lost. Raft then sends single messages until the member responds.
    pub(crate) fn report_unreachable(&mut self, id: u64) {
        self.raw.report_unreachable(id);
    }

    /// Returns the current term.
    pub(crate) fn term(&self) -> u64 {
        self.raw.raft.term
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    pub(crate) fn commit_index(&self) -> u64 {
        self.raw.raft.raft_log.committed
    }

    /// Returns the last index of the log.
    pub(crate) fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// Returns the entry that this leader appended last.
    fn last_entry(&self) -> EntryId {
        EntryId {
            index: self.last_index(),
            term: self.term(),
        }
    }

    /// Returns the leader, if known.
    pub(crate) fn leader(&self) -> Option<u64> {
        Some(self.raw.raft.leader_id).filter(|id| *id != 0)
    }

    /// Returns the state of the node. `applied` and `log_bytes` come from the caller.
    pub(crate) fn status(&self, applied: u64, log_bytes: u64) -> Status {
        let raft = &self.raw.raft;
        Status {
            role: match raft.state {
                StateRole::Leader => "leader",
                StateRole::Follower if self.members().voters.contains(&self.id) => "follower",
                StateRole::Follower if self.members().contains(self.id) => "learner",
                StateRole::Follower => "non-member",
                StateRole::Candidate | StateRole::PreCandidate => "candidate",
            },
            term: raft.term,
            leader: self.leader(),
            commit: raft.raft_log.committed,
            last: self.last_index(),
            applied,
            log_bytes,
            members: self.member_statuses(),
        }
    }

    fn member_statuses(&self) -> Vec<MemberStatus> {
        let members = self.members();
        let status = |id: &u64, voter| {
            let progress = self.progress(*id);
            MemberStatus {
                id: *id,
                voter,
                matched: progress.map(|progress| progress.matched),
                active: progress.map(|progress| progress.active),
            }
        };
        let voters = members.voters.iter().map(|id| status(id, true));
        let learners = members.learners.iter().map(|id| status(id, false));
        voters.chain(learners).collect()
    }

    /// Replaces the election timeout that raft took from the thread's random generator, which would make runs
    /// irreproducible. The new one depends on the seed, the term and the number of earlier timeouts. Must be called
    /// after every operation that can reset the timeout.
    fn set_election_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        // splitmix64
        let mut z = self.seed ^ (raft.term << 32) ^ self.timeouts;
        z = z.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^= z >> 31;
        let ticks = ELECTION_TICKS + (z % ELECTION_TICKS as u64) as usize;
        raft.set_randomized_election_timeout(ticks);
    }
}
