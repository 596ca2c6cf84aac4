//! The heartbeats of three drivers without threads, on a clock that the test advances.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prost_raft::Message as _;
use raft::eraftpb::{Message, MessageType};
use tokio::sync::oneshot;

use super::Driver;
use crate::MembershipChange;
use crate::config::Config;
use crate::node::budget::ByteBudget;
use crate::node::queues::{Proposal, Request};
use crate::outbox::Outbox;
use crate::state_machine::Observed;
use crate::store::fake::FakeDisk;
use crate::testing::Recorder;

const TICK: Duration = Duration::from_millis(100);

type Member = Driver<Recorder, fn(Observed<u64>)>;

#[derive(Clone, Default)]
struct Sent(Arc<Mutex<Vec<Message>>>);

impl Outbox for Sent {
    fn send(&mut self, _: u64, message: Vec<u8>) {
        self.0.lock().push(Message::decode(&*message).unwrap());
    }

    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        self.send(to, message);
    }
}

/// Member 1 leads.
struct Group {
    members: Vec<Member>,
    sent: Sent,
    /// With the tick at which each arrives.
    in_flight: Vec<(u32, Message)>,
    /// Ticks that a message from each member needs.
    delays: [u32; 3],
    ticks: u32,
    /// Heartbeats to member 2.
    heartbeats: u32,
    /// The least rest of the leader's lease just before a round.
    lease_min: Duration,
}

impl Group {
    fn at_rest() -> Self {
        let sent = Sent::default();
        let open = |id| {
            let config = Config::member(PathBuf::from("fake"), id, vec![1, 2, 3]);
            let (disk, outbox) = (FakeDisk::default().boxed(), Box::new(sent.clone()));
            Member::open(config, disk, Arc::default(), drop, outbox, id).unwrap()
        };
        let mut group = Self {
            members: (1..=3).map(open).collect(),
            sent,
            in_flight: Vec::new(),
            delays: [0; 3],
            ticks: 0,
            heartbeats: 0,
            lease_min: Duration::MAX,
        };
        group.members[0].core.campaign().unwrap();
        group.run(20);
        group
    }

    /// Returns the number of heartbeats in these ticks.
    fn run(&mut self, ticks: u32) -> u32 {
        (self.heartbeats, self.lease_min) = (0, Duration::MAX);
        for _ in 0..ticks {
            self.ticks += 1;
            let now = TICK * self.ticks;
            let leader = &mut self.members[0];
            let lease = leader.end_round().lease_until.saturating_sub(now);
            self.lease_min = self.lease_min.min(lease);
            let is_deferred = leader.core.deferrable_ticks(leader.pace()) > 0;
            let before = self.heartbeats;
            for member in &mut self.members {
                member.begin_round(now);
                member.tick();
                member.process_ready().unwrap();
            }
            while self.deliver() {}
            assert!(!is_deferred || self.heartbeats == before);
        }
        assert!(self.members[0].leadership().leads);
        self.heartbeats
    }

    fn propose(&mut self) {
        self.members[0].propose(Proposal {
            data: vec![1],
            started: Instant::now(),
            reply: oneshot::channel().0,
            permit: ByteBudget::new(1).acquire(1).unwrap(),
        });
        self.replicate();
    }

    fn request(&mut self, request: Request) {
        self.members[0].request(request);
        self.replicate();
    }

    fn replicate(&mut self) {
        self.members[0].process_ready().unwrap();
        while self.deliver() {}
    }

    fn deliver(&mut self) -> bool {
        for message in std::mem::take(&mut *self.sent.0.lock()) {
            let is_heartbeat = message.get_msg_type() == MessageType::MsgHeartbeat;
            self.heartbeats += u32::from(is_heartbeat && message.to == 2);
            let arrival = self.ticks + self.delays[message.from as usize - 1];
            self.in_flight.push((arrival, message));
        }
        let arrived = self.in_flight.extract_if(.., |(at, _)| *at <= self.ticks);
        let arrived: Vec<_> = arrived.collect();
        let has_delivered = !arrived.is_empty();
        for (_, message) in arrived {
            let member = &mut self.members[message.to as usize - 1];
            member.step(message).unwrap();
            member.process_ready().unwrap();
        }
        has_delivered
    }
}

#[test]
fn a_leader_at_rest_sends_half_as_many_heartbeats_and_keeps_its_lease() {
    let mut group = Group::at_rest();
    assert_eq!(group.run(40), 10);
    assert_eq!(group.lease_min, TICK * 4);
}

#[test]
fn heartbeats_are_frequent_for_a_second_after_a_change() {
    let mut group = Group::at_rest();
    while group.run(1) == 0 {}
    group.propose();
    assert_eq!(group.run(8), 4);
    group.run(4);
    assert_eq!(group.run(40), 10);
}

#[test]
fn each_kind_of_entry_begins_with_the_heartbeat_that_was_omitted() {
    let appends: [fn(&mut Group); 3] = [
        Group::propose,
        |group| group.request(Request::Barrier(oneshot::channel().0)),
        |group| {
            let change = MembershipChange::Remove(3);
            group.request(Request::ChangeMembership(change, oneshot::channel().0));
        },
    ];
    for append in appends {
        let mut group = Group::at_rest();
        while group.run(1) == 0 {}
        assert_eq!(group.run(3), 0);
        append(&mut group);
        let lease_until = group.members[0].end_round().lease_until;
        assert_eq!(lease_until, TICK * (group.ticks + 8));
    }
}

#[test]
fn a_group_with_longer_ticks_omits_no_heartbeat() {
    let mut group = Group::at_rest();
    group.members[0].config.tick = TICK * 4;
    assert_eq!(group.run(40), 20);
}

#[test]
fn heartbeats_stay_frequent_while_one_member_does_not_answer() {
    let mut group = Group::at_rest();
    group.delays[2] = 1000;
    group.run(4);
    assert_eq!(group.run(40), 20);
}

#[test]
fn a_leader_whose_answers_need_half_a_second_keeps_its_lease_with_frequent_heartbeats() {
    let mut group = Group::at_rest();
    group.delays = [0, 5, 5];
    group.run(20);
    assert_eq!(group.run(40), 20);
    assert_eq!(group.lease_min, TICK);
}
