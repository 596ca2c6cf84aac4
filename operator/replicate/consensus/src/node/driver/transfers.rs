//! Snapshots for followers whose next entry is no longer in the log.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use prost_raft::Message as _;
use raft::eraftpb::Message;

use super::Driver;
use crate::background::Background;
use crate::state_machine::{FrozenState, Observed, StateMachine};
use crate::store::SavedSnapshot;

/// Time after which a snapshot without a report is treated as lost: 30 s with the default tick.
const REPORT_TICKS_MAX: u64 = 300;
/// Time for which a requested snapshot stays in memory. The follower repeats its request with each heartbeat.
const REQUESTED_TICKS_MAX: u64 = 10;
/// Room for the other fields of a message, so that adding them does not move the state, bytes.
const OTHER_FIELDS_BYTES: usize = 4096;

/// The state as a message that has no other field. Protobuf merges concatenated messages, so Raft's thread appends the other
/// fields without a copy of the state.
type Encoded = SavedSnapshot<Vec<u8>>;

#[derive(Debug, Default)]
pub(super) struct SnapshotTransfers {
    /// Followers to which a snapshot was sent, and the tick at that time.
    sent: BTreeMap<u64, u64>,
    encoding: Option<Background<std::io::Result<Encoded>>>,
    /// The snapshot that raft can send, and the tick from which it could.
    in_memory: Option<(Encoded, u64)>,
}

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    /// Creates a snapshot if a follower needs one. Raft sends it after the next message from the follower.
    pub(super) fn provide_snapshot(&mut self) {
        let is_requested = self.core.take_snapshot_request();
        let transfers = &mut self.transfers;
        let encoded = if let Some(thread) = transfers.encoding.take_if(|of| of.is_finished()) {
            thread.wait().flatten()
        } else if is_requested && transfers.encoding.is_none() && transfers.in_memory.is_none() {
            let snapshot = self.snapshot_with(self.state.read().freeze());
            if !self.store.has_threads() {
                encode(snapshot)
            } else {
                // After an error, raft repeats its request.
                self.transfers.encoding = Background::start(|| encode(snapshot)).ok();
                return;
            }
        } else {
            return;
        };
        match encoded {
            Ok(snapshot) => {
                self.core.set_snapshot(&snapshot);
                self.transfers.in_memory = Some((snapshot, self.ticks));
            }
            Err(error) => tracing::error!(%error, "raft snapshot for a follower not created"),
        }
    }

    /// Sends raft's message, which lacks the state. Frees the snapshot; for another follower, raft requests a new one.
    pub(super) fn send_snapshot(&mut self, message: &Message) {
        let (to, index) = (message.to, message.get_snapshot().get_metadata().index);
        let in_memory = self.transfers.in_memory.take();
        self.core.clear_snapshot();
        let Some((snapshot, _)) = in_memory.filter(|(of, _)| of.index == index) else {
            return self.core.report_snapshot(to, false);
        };
        let mut bytes = snapshot.state;
        bytes.extend(message.encode_to_vec());
        tracing::info!(
            peer = to,
            bytes = bytes.len(),
            "sending a raft snapshot to a follower"
        );
        self.metrics.snapshots_sent.fetch_add(1, Ordering::Relaxed);
        self.transfers.sent.insert(to, self.ticks);
        self.outbox.send_snapshot(to, bytes);
    }

    pub(super) fn report_snapshot(&mut self, to: u64, arrived: bool) {
        if self.transfers.sent.remove(&to).is_some() {
            self.core.report_snapshot(to, arrived);
        }
    }

    /// Reports snapshots as lost if the transport did not report a result. Frees a snapshot that raft did not send.
    pub(super) fn expire_snapshots(&mut self) {
        let (ticks, core) = (self.ticks, &mut self.core);
        self.transfers.sent.retain(|to, since| {
            if !core.is_sending_snapshot(*to) {
                return false;
            }
            let is_lost = ticks - *since >= REPORT_TICKS_MAX;
            if is_lost {
                tracing::warn!(
                    peer = *to,
                    "no report about a raft snapshot; sending it again"
                );
                core.report_snapshot(*to, false);
            }
            !is_lost
        });
        let in_memory = self.transfers.in_memory.as_ref();
        if in_memory.is_some_and(|(_, since)| ticks - since >= REQUESTED_TICKS_MAX) {
            self.transfers.in_memory = None;
            self.core.clear_snapshot();
        }
    }
}

fn encode(snapshot: SavedSnapshot<FrozenState>) -> std::io::Result<Encoded> {
    let mut message = Message::default();
    (snapshot.state)(&mut message.mut_snapshot().data)?;
    let mut state = Vec::with_capacity(message.encoded_len() + OTHER_FIELDS_BYTES);
    message.encode(&mut state)?;
    Ok(SavedSnapshot {
        index: snapshot.index,
        term: snapshot.term,
        members: snapshot.members,
        state,
    })
}
