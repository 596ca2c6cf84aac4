//! What heartbeats show: the lease of a leader, the age of a follower's state, and which disks have room.
//!
//! The leader puts a [`Stamp`] into the context of each heartbeat, and Raft returns it in the response. A follower refuses to vote for an
//! election timeout after a heartbeat. So the lease begins when a heartbeat was *sent* that a majority has answered (Raft dissertation,
//! section 6.4.1). Only times of the same process are compared.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::eraftpb::{Message, MessageType};

use super::Driver;
use crate::core::{ELECTION_TICKS, Pace};
use crate::state_machine::{Observed, StateMachine};
use crate::status::Times;

/// Duration of a lease. After a pause, a follower's first two ticks can come at once.
const LEASE_TICKS: u32 = ELECTION_TICKS as u32 - 2;
/// How long a leader looks for a successor after its disk refused a proposal. Callers repeat such proposals.
const DISK_FULL_TICKS: u32 = 20;
/// Time after the last entry in which heartbeats stay frequent.
const SETTLING_TICKS: u64 = 10;
/// With longer ticks, rarer heartbeats would approach the age at which a replica counts as stale.
const TICK_MAX_FOR_REST: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    times: Times,
    /// On a leader: the newest response of each member.
    responses: BTreeMap<u64, Stamp>,
    /// On a follower: a commit index of the leader that is not applied yet, and when it arrived.
    awaited_commit: Option<(u64, Duration)>,
    /// Size and time of the last proposal that the disk refused.
    refused: Option<(u64, Duration)>,
    /// On a leader: [`Stamp::sent_at`] of the newest heartbeat.
    sent_at: Duration,
    /// The tick in which the last entry was applied.
    pub(super) applied_at_tick: u64,
}

#[derive(Debug, Clone, Copy)]
struct Stamp {
    sent_at: Duration,
    /// The leader's commit index. Raft's own field is limited to the follower's log, so it hides a lag.
    commit: u64,
    /// Size of the proposal that the leader's disk refused, or 0.
    refused_bytes: u64,
    /// Set by a follower whose disk has room for `refused_bytes`.
    has_room: bool,
}

impl Stamp {
    fn encode(self) -> Vec<u8> {
        let fields = [
            self.sent_at.as_millis() as u64,
            self.commit,
            self.refused_bytes,
            self.has_room.into(),
        ];
        fields.map(u64::to_le_bytes).concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let [sent_at, commit, refused_bytes, has_room] =
            bytes.as_chunks().0.first_chunk()?.map(u64::from_le_bytes);
        Some(Self {
            sent_at: Duration::from_millis(sent_at),
            commit,
            refused_bytes,
            has_room: has_room != 0,
        })
    }
}

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    /// Sets the time of a round, before its input.
    pub(crate) fn begin_round(&mut self, now: Duration) {
        self.heartbeats.times.round_at = now;
        let limit = self.config.tick * DISK_FULL_TICKS;
        self.heartbeats.refused.take_if(|(_, at)| now > *at + limit);
    }

    /// Returns the times after [`Driver::process_ready`].
    pub(crate) fn end_round(&mut self) -> Times {
        let applied = self.applied.index;
        let reached = self
            .heartbeats
            .awaited_commit
            .take_if(|(commit, _)| *commit <= applied);
        if !self.core.is_leader() {
            self.heartbeats.responses.clear();
        }
        let confirmed_at = self.confirmed_at();
        let times = &mut self.heartbeats.times;
        times.current_at = times
            .current_at
            .max(reached.map(|(_, at)| at))
            .max(confirmed_at);
        times.lease_until = match confirmed_at {
            // The only voter cannot be replaced, even if its disk hangs.
            Some(_) if self.core.members().voters.len() == 1 => Duration::MAX,
            // In a transfer, followers vote at once.
            Some(at) if !self.core.is_transferring() => at + self.config.tick * LEASE_TICKS,
            _ => Duration::ZERO,
        };
        *times
    }

    /// When this leader sent the newest heartbeat that a majority has answered.
    fn confirmed_at(&self) -> Option<Duration> {
        if !self.leadership().leads {
            return None;
        }
        let voters = &self.core.members().voters;
        let responses = voters
            .iter()
            .filter_map(|id| self.heartbeats.responses.get(id));
        let mut times: Vec<_> = responses.map(|stamp| stamp.sent_at).collect();
        times.push(self.heartbeats.times.round_at);
        times.sort_unstable();
        times.into_iter().nth_back(voters.len() / 2)
    }

    /// A leader is at rest if nothing changes, and each member has all entries and has answered the
    /// newest heartbeat. So a slow link or a busy member gets frequent heartbeats, which the lease needs.
    /// A follower assumes the slowest pace that its leader can have.
    pub(super) fn pace(&self) -> Pace {
        if self.config.tick > TICK_MAX_FOR_REST {
            return Pace::Normal;
        }
        if !self.core.is_leader() {
            return Pace::AtRest;
        }
        let heartbeats = &self.heartbeats;
        let has_answered = |id: &u64| {
            // A stamp travels with whole milliseconds.
            let is_newest =
                |stamp: &Stamp| stamp.sent_at.as_millis() >= heartbeats.sent_at.as_millis();
            *id == self.config.id || heartbeats.responses.get(id).is_some_and(is_newest)
        };
        let members = self.core.members();
        let is_at_rest = self.ticks >= heartbeats.applied_at_tick + SETTLING_TICKS
            && self.core.min_matched_index() == Some(self.core.last_index())
            && heartbeats.refused.is_none()
            && !self.core.is_transferring()
            && members.voters.iter().all(has_answered)
            && members.learners.iter().all(has_answered);
        if is_at_rest {
            Pace::AtRest
        } else {
            Pace::Normal
        }
    }

    /// Call it before a leader appends entries. They can keep this thread busy, and only a heartbeat
    /// renews the lease.
    pub(super) fn renew_lease_after_rest(&mut self) {
        if self.pace() == Pace::AtRest {
            self.core.send_omitted_heartbeat();
        }
    }

    /// Adds the stamp to an outgoing heartbeat.
    pub(super) fn stamp(&mut self, message: &mut Message) {
        if message.get_msg_type() == MessageType::MsgHeartbeat {
            self.heartbeats.sent_at = self.heartbeats.times.round_at;
            let stamp = Stamp {
                sent_at: self.heartbeats.times.round_at,
                commit: self.core.commit_index(),
                refused_bytes: self.heartbeats.refused.map_or(0, |(bytes, _)| bytes),
                has_room: false,
            };
            message.context = stamp.encode();
        }
    }

    /// A follower notes the commit index, and adds whether its disk has room. A leader records the response, and may hand over.
    pub(super) fn process_stamp(&mut self, message: &mut Message) {
        let stamp = Stamp::decode(&message.context);
        match (message.get_msg_type(), stamp) {
            (MessageType::MsgHeartbeat, _) if message.term >= self.core.term() => {
                // A leader of an older version sends no stamp.
                let commit = stamp.map_or(message.commit, |stamp| stamp.commit);
                self.heartbeats
                    .awaited_commit
                    .get_or_insert((commit, self.heartbeats.times.round_at));
                if let Some(stamp) = stamp.filter(|stamp| stamp.refused_bytes > 0) {
                    let has_room = self.store.reserve(stamp.refused_bytes).is_ok();
                    message.context = Stamp { has_room, ..stamp }.encode();
                }
            }
            (MessageType::MsgHeartbeatResponse, Some(stamp))
                if message.term == self.core.term() && self.core.is_leader() =>
            {
                self.heartbeats.responses.insert(message.from, stamp);
                if stamp.has_room {
                    self.hand_over_full_disk(message.from);
                }
            }
            _ => {}
        }
    }

    /// The disk has no room for a proposal. The next heartbeats ask the followers whether theirs have.
    pub(super) fn disk_refused(&mut self, bytes: u64) {
        self.heartbeats.refused = Some((bytes, self.heartbeats.times.round_at));
    }

    /// Transfers leadership if a majority has room. Otherwise no successor could commit its first entry, and the group would have no
    /// leader that updates EndpointSlices.
    fn hand_over_full_disk(&mut self, successor: u64) {
        let voters = &self.core.members().voters;
        let has_room = |id: &&u64| {
            self.heartbeats
                .responses
                .get(id)
                .is_some_and(|stamp| stamp.has_room)
                && self.core.progress(**id).is_some_and(|of| of.active)
        };
        let can_commit = 2 * voters.iter().filter(has_room).count() > voters.len();
        if can_commit && voters.contains(&successor) && self.heartbeats.refused.take().is_some() {
            tracing::warn!(successor, "the disk is full; transferring the leadership");
            self.core.transfer_leadership_to(successor);
        }
    }
}
