//! Input of the node's thread. Messages, requests and proposals have separate queues, so that a heartbeat never waits
//! behind proposals. Each queue has a limit. At the limit, it rejects new input.

use std::collections::VecDeque;
use std::time::Instant;

use parking_lot::{Condvar, Mutex};
use raft::eraftpb::Message;
use tokio::sync::oneshot;

use super::budget::BytePermit;
use crate::config::Config;
use crate::error::ProposeError;
use crate::members::{MembershipChange, MembershipError};
use crate::state_machine::Committed;

/// Maximum number of proposals in one batch, which needs one append and one sync.
const BATCH_PROPOSALS_MAX: usize = 256;
/// Size after which a batch gets no further proposal. A larger proposal is a batch by itself.
const BATCH_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of messages in one [`Input`].
const MESSAGES_MAX: usize = 256;
/// Maximum number of queued requests.
const REQUESTS_MAX: usize = 256;

pub(crate) struct Proposal<O> {
    pub(crate) data: Vec<u8>,
    pub(crate) started: Instant,
    pub(crate) reply: oneshot::Sender<Result<Committed<O>, ProposeError>>,
    /// Held until the reply is sent.
    pub(crate) permit: BytePermit,
}

/// Infrequent calls.
pub(crate) enum Request {
    Barrier(oneshot::Sender<Result<(), ProposeError>>),
    ChangeMembership(
        MembershipChange,
        oneshot::Sender<Result<(), MembershipError>>,
    ),
    TransferLeadership,
    ReportUnreachable(u64),
    ReportSnapshot {
        to: u64,
        arrived: bool,
    },
}

/// Whether and how the thread should stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    No,
    /// After the queued input, and after a transfer of leadership.
    Graceful,
    Immediate,
}

/// Why a queue rejected new input.
#[derive(Debug)]
pub(super) enum PushError {
    Full,
    Stopped,
}

/// Input for one round of the thread.
pub(super) struct Input<O> {
    pub(super) messages: Vec<Message>,
    pub(super) requests: Vec<Request>,
    pub(super) proposals: Vec<Proposal<O>>,
    pub(super) stop: Stop,
    /// Whether the queues are empty now.
    pub(super) is_last: bool,
}

pub(super) struct Queues<O> {
    state: Mutex<State<O>>,
    /// Wakes the thread.
    changed: Condvar,
    proposals_max: usize,
    messages_max: usize,
    messages_bytes_max: usize,
}

struct State<O> {
    /// Messages and their sizes.
    messages: VecDeque<(Message, usize)>,
    messages_bytes: usize,
    requests: VecDeque<Request>,
    proposals: VecDeque<Proposal<O>>,
    stop: Stop,
}

impl<O> Queues<O> {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            state: Mutex::new(State {
                messages: VecDeque::new(),
                messages_bytes: 0,
                requests: VecDeque::new(),
                proposals: VecDeque::new(),
                stop: Stop::No,
            }),
            changed: Condvar::new(),
            proposals_max: config.proposals_queue_max,
            messages_max: config.messages_queue_max,
            messages_bytes_max: config.messages_bytes_max,
        }
    }

    pub(super) fn push_proposal(&self, proposal: Proposal<O>) -> Result<(), PushError> {
        self.push(|state| {
            let fits = state.proposals.len() < self.proposals_max;
            fits.then(|| state.proposals.push_back(proposal))
        })
    }

    pub(super) fn push_request(&self, request: Request) -> Result<(), PushError> {
        self.push(|state| {
            let fits = state.requests.len() < REQUESTS_MAX;
            fits.then(|| state.requests.push_back(request))
        })
    }

    /// Also accepts messages during a graceful stop, because a transfer of leadership needs them.
    pub(super) fn push_message(&self, message: Message, bytes: usize) -> Result<(), PushError> {
        let mut state = self.state.lock();
        if state.stop == Stop::Immediate {
            return Err(PushError::Stopped);
        }
        let fits = state.messages.len() < self.messages_max
            && state.messages_bytes + bytes <= self.messages_bytes_max;
        if !fits && !state.messages.is_empty() {
            return Err(PushError::Full);
        }
        state.messages_bytes += bytes;
        state.messages.push_back((message, bytes));
        self.changed.notify_one();
        Ok(())
    }

    fn push(&self, push: impl FnOnce(&mut State<O>) -> Option<()>) -> Result<(), PushError> {
        let mut state = self.state.lock();
        if state.stop != Stop::No {
            return Err(PushError::Stopped);
        }
        push(&mut state).ok_or(PushError::Full)?;
        self.changed.notify_one();
        Ok(())
    }

    /// Asks the thread to stop. An immediate stop overrides a graceful one.
    pub(super) fn stop(&self, stop: Stop) {
        let mut state = self.state.lock();
        if state.stop != Stop::Immediate {
            state.stop = stop;
        }
        self.changed.notify_one();
    }

    /// Rejects further input. Drops the queued input, which notifies the callers.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.stop = Stop::Immediate;
        state.messages.clear();
        state.requests.clear();
        state.proposals.clear();
    }

    pub(super) fn is_empty(&self) -> bool {
        self.state.lock().is_empty()
    }

    /// Waits for input or until `deadline`, and takes the next input from the queues. During a
    /// graceful stop, it waits only until `deadline_of_stop`.
    pub(super) fn take(&self, deadline: Instant, deadline_of_stop: Instant) -> Input<O> {
        let mut state = self.state.lock();
        while state.is_empty() && state.stop == Stop::No {
            if self.changed.wait_until(&mut state, deadline).timed_out() {
                break;
            }
        }
        // During a transfer of leadership, the thread waits for messages and ticks. Without this wait, it would spin.
        if state.is_empty() && state.stop == Stop::Graceful {
            self.changed.wait_until(&mut state, deadline_of_stop);
        }
        let messages = state.messages.len().min(MESSAGES_MAX);
        let messages: Vec<_> = state.messages.drain(..messages).collect();
        state.messages_bytes -= messages.iter().map(|(_, bytes)| bytes).sum::<usize>();
        let requests = state.requests.drain(..).collect();
        let mut proposals = Vec::new();
        let mut bytes = 0;
        while bytes < BATCH_BYTES_MAX
            && proposals.len() < BATCH_PROPOSALS_MAX
            && let Some(proposal) = state.proposals.pop_front()
        {
            bytes += proposal.data.len();
            proposals.push(proposal);
        }
        Input {
            messages: messages.into_iter().map(|(message, _)| message).collect(),
            requests,
            proposals,
            stop: state.stop,
            is_last: state.is_empty(),
        }
    }
}

impl<O> State<O> {
    fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.requests.is_empty() && self.proposals.is_empty()
    }
}
