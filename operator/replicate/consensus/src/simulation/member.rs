//! A member: its disk, its process, and the calls to it.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::{Mutex, RwLock};
use prost_raft::Message as _;
use raft::eraftpb::Message;
use tokio::sync::oneshot;

use super::model::{Replica, proposal_data};
use super::network::Packet;
use crate::config::Config;
use crate::error::ProposeError;
use crate::members::{MembershipChange, MembershipError};
use crate::node::budget::ByteBudget;
use crate::node::driver::Driver;
use crate::node::queues::{Proposal, Request};
use crate::outbox::Outbox;
use crate::state_machine::{Committed, Observed};
use crate::store::fake::FakeDisk;

type Observer = Box<dyn FnMut(Observed<u64>)>;

/// Collects messages for the simulated network.
struct CollectingOutbox {
    from: u64,
    sent: Arc<Mutex<Vec<Packet>>>,
}

impl CollectingOutbox {
    fn push(&self, to: u64, bytes: Vec<u8>, is_snapshot: bool) {
        self.sent.lock().push(Packet {
            from: self.from,
            to,
            bytes,
            is_snapshot,
        });
    }
}

impl Outbox for CollectingOutbox {
    fn send(&mut self, to: u64, message: Vec<u8>) {
        self.push(to, message, false);
    }

    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        self.push(to, message, true);
    }
}

/// A call without a result so far.
pub(super) enum Call {
    Proposal {
        number: u64,
        term: u64,
        result: oneshot::Receiver<Result<Committed<u64>, ProposeError>>,
    },
    Barrier {
        /// Highest index that was acknowledged before the call.
        acknowledged: u64,
        result: oneshot::Receiver<Result<(), ProposeError>>,
    },
    ChangeMembership {
        change: MembershipChange,
        result: oneshot::Receiver<Result<(), MembershipError>>,
    },
}

/// A process of a member, from its start to its crash.
pub(super) struct Process {
    pub(super) driver: Driver<Replica, Observer>,
    pub(super) state: Arc<RwLock<Replica>>,
    pub(super) sent: Arc<Mutex<Vec<Packet>>>,
    pub(super) observed: Arc<Mutex<Vec<Observed<u64>>>>,
    pub(super) calls: Vec<Call>,
    /// Index and hash of the state after the last event that the model has checked.
    pub(super) checked: (u64, u64),
    /// A graceful stop is in progress.
    pub(super) stopping: bool,
    /// Last term in which it reported itself as leader.
    pub(super) last_led_term: u64,
}

pub(super) struct Member {
    pub(super) id: u64,
    /// The setting, which is the same for all processes of the member.
    initial_voters: Vec<u64>,
    pub(super) disk: FakeDisk,
    /// `None` while the member is down.
    pub(super) process: Option<Process>,
    starts: u64,
    snapshot_after: u64,
}

impl Member {
    pub(super) fn new(id: u64, initial_voters: Vec<u64>, snapshot_after: u64) -> Self {
        Self {
            id,
            initial_voters,
            disk: FakeDisk::default(),
            process: None,
            starts: 0,
            snapshot_after,
        }
    }

    /// Starts a process. The member stays down if its disk crashes during the start.
    pub(super) fn start(&mut self, seed: u64) -> Result<(), String> {
        self.starts += 1;
        let mut config = Config::member("fake".into(), self.id, self.initial_voters.clone());
        config.snapshot_after_entries = self.snapshot_after;
        config.catch_up_entries_max = 10;
        let sent: Arc<Mutex<Vec<Packet>>> = Arc::default();
        let observed: Arc<Mutex<Vec<Observed<u64>>>> = Arc::default();
        let state = Arc::new(RwLock::new(Replica::default()));
        let outbox = CollectingOutbox {
            from: self.id,
            sent: Arc::clone(&sent),
        };
        let events = Arc::clone(&observed);
        let opened = Driver::open(
            config,
            self.disk.boxed(),
            Arc::clone(&state),
            Box::new(move |event| events.lock().push(event)) as Observer,
            Box::new(outbox),
            seed ^ (self.starts << 8),
        );
        self.process = match opened {
            Ok(driver) => Some(Process {
                driver,
                state,
                sent,
                observed,
                calls: Vec::new(),
                checked: (0, 0),
                stopping: false,
                last_led_term: 0,
            }),
            Err(_) if self.disk.crashed() => None,
            Err(error) => {
                let text = api_telemetry::Chain(&error).to_string();
                return Err(format!("member {} does not start: {text}", self.id));
            }
        };
        Ok(())
    }
}

impl Process {
    pub(super) fn leads(&self) -> bool {
        self.driver.leadership().leads
    }

    /// Processes a message. Returns false if the disk failed.
    pub(super) fn deliver(&mut self, bytes: &[u8]) -> bool {
        let message = Message::decode(bytes);
        self.driver.step(message.unwrap_or_default()).is_ok()
    }

    pub(super) fn propose(&mut self, number: u64) {
        let (reply, result) = oneshot::channel();
        let data = proposal_data(number);
        let Some(permit) = ByteBudget::new(usize::MAX).acquire(data.len()) else {
            return;
        };
        self.calls.push(Call::Proposal {
            number,
            term: self.driver.leadership().term,
            result,
        });
        self.driver.propose(Proposal {
            data,
            started: Instant::now(),
            reply,
            permit,
        });
    }

    pub(super) fn barrier(&mut self, acknowledged: u64) {
        let (reply, result) = oneshot::channel();
        self.calls.push(Call::Barrier {
            acknowledged,
            result,
        });
        self.driver.request(Request::Barrier(reply));
    }

    pub(super) fn is_changing_members(&self) -> bool {
        let mut calls = self.calls.iter();
        calls.any(|call| matches!(call, Call::ChangeMembership { .. }))
    }

    pub(super) fn change_membership(&mut self, change: MembershipChange) {
        let (reply, result) = oneshot::channel();
        self.calls.push(Call::ChangeMembership { change, result });
        self.driver
            .request(Request::ChangeMembership(change, reply));
    }
}
