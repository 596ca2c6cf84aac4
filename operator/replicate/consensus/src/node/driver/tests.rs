//! Tests of a driver without its thread. The same seed gives the same run.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use parking_lot::RwLock;
use prost_raft::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, Entry, EntryType, Message, MessageType};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::sync::oneshot;

use super::Driver;
use crate::chunk::{ENTRY_DATA_MAX, split};
use crate::config::Config;
use crate::error::ProposeError;
use crate::members::Members;
use crate::mutation::{self, Mutation};
use crate::node::budget::ByteBudget;
use crate::node::queues::{Proposal, Request};
use crate::outbox::NoPeers;
use crate::state_machine::{Committed, Observed};
use crate::store::fake::FakeDisk;
use crate::store::{Store, Vote};
use crate::testing::{Recorder, seeds};

type Observer = Box<dyn FnMut(Observed<u64>)>;
type ProposalResult = oneshot::Receiver<Result<Committed<u64>, ProposeError>>;

/// From a start to a crash.
struct Process {
    driver: Driver<Recorder, Observer>,
    state: Arc<RwLock<Recorder>>,
}

impl Process {
    /// Starts a single voter. Returns `None` if the disk crashed during the start.
    fn start(disk: &FakeDisk, snapshot_after: u64) -> Option<Self> {
        Self::start_with_voters(disk, snapshot_after, vec![1])
    }

    fn start_with_voters(
        disk: &FakeDisk,
        snapshot_after: u64,
        initial_voters: Vec<u64>,
    ) -> Option<Self> {
        let mut config = Config::member(PathBuf::from("fake"), 1, initial_voters);
        config.snapshot_after_entries = snapshot_after;
        let state = Arc::new(RwLock::new(Recorder::default()));
        let opened = Driver::open(
            config,
            disk.boxed(),
            Arc::clone(&state),
            Box::new(|_| {}) as Observer,
            Box::new(NoPeers),
            1,
        );
        let opened = opened.inspect_err(|error| assert!(disk.crashed(), "{error:?}"));
        let driver = opened.ok()?;
        Some(Self { driver, state })
    }

    fn propose(&mut self, data: Vec<u8>) -> ProposalResult {
        let (reply, result) = oneshot::channel();
        let permit = ByteBudget::new(usize::MAX).acquire(data.len()).unwrap();
        self.driver.propose(Proposal {
            data,
            started: Instant::now(),
            reply,
            permit,
        });
        result
    }
}

/// Returns data that no other proposal has: its number, then padding.
fn proposal_data(random: &mut StdRng, number: u64) -> Vec<u8> {
    let len = match random.random_range(0..20) {
        0 => random.random_range(1..5) * ENTRY_DATA_MAX + random.random_range(0..50),
        1..5 => random.random_range(500..4000),
        _ => random.random_range(0..200),
    };
    let mut bytes = number.to_le_bytes().to_vec();
    bytes.resize(len + 8, number as u8);
    bytes
}

/// Runs several processes of one node with random work. Each one ends with a crash or a power loss at a random step.
fn run(seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let mut disk = FakeDisk::default();
    // Proposals that were acknowledged, or read after a start.
    let mut committed = Recorder::default();
    let mut number = 0;
    for _ in 0..8 {
        disk.crash_at(Some(disk.steps() + random.random_range(1..60)));
        let snapshot_after = random.random_range(2..15);
        if let Some(mut node) = Process::start(&disk, snapshot_after) {
            check(seed, &node.state.read(), &committed);
            committed = node.state.read().clone();
            loop {
                let mut results = Vec::new();
                for _ in 0..random.random_range(1..6) {
                    let data = proposal_data(&mut random, number);
                    number += 1;
                    results.push((node.propose(data.clone()), data));
                }
                let worked = node.driver.process_ready();
                for (mut result, data) in results {
                    match result.try_recv() {
                        Ok(Ok(result)) => {
                            committed.applied.insert(result.index, data);
                        }
                        // The crash prevented the creation of a segment.
                        Ok(Err(ProposeError::DiskFull(_))) => assert!(disk.crashed()),
                        Ok(Err(error)) => panic!("seed {seed}: {error}"),
                        Err(_) => assert!(worked.is_err(), "seed {seed}: no result"),
                    }
                }
                if worked.is_err() || disk.crashed() {
                    break;
                }
            }
        }
        disk = if random.random_bool(0.3) {
            disk.after_kill()
        } else {
            disk.after_power_loss(random.random())
        };
    }
    disk.crash_at(None);
    let node = Process::start(&disk, 10).unwrap();
    check(seed, &node.state.read(), &committed);
}

/// Checks that all committed proposals are at their index, before all other ones, and that no proposal was applied
/// twice.
fn check(seed: u64, found: &Recorder, committed: &Recorder) {
    let replay = format!(
        "replay: CONSENSUS_SEED={seed} cargo test -p operator-consensus crashes_at_any_step"
    );
    for (index, data) in &committed.applied {
        assert!(
            found.applied.get(index) == Some(data),
            "entry {index} was committed and is lost or changed; {replay}"
        );
    }
    let newest = committed
        .applied
        .last_key_value()
        .map_or(0, |(index, _)| *index);
    let within = found.applied.range(..=newest).count();
    assert_eq!(
        within,
        committed.applied.len(),
        "other entries appeared between committed ones; {replay}"
    );
    let mut numbers: Vec<&[u8]> = found.applied.values().map(|data| &data[..8]).collect();
    let count = numbers.len();
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers.len(), count, "an entry was applied twice; {replay}");
}

#[test]
fn crashes_at_any_step_lose_no_committed_proposal() {
    for seed in seeds(300) {
        run(seed);
    }
}

#[test]
fn a_batch_of_proposals_needs_one_sync() {
    let disk = FakeDisk::default();
    let mut node = Process::start(&disk, 1_000_000).unwrap();
    let syncs = |node: &mut Process, proposals: u64| {
        let before = disk.syncs();
        let mut results: Vec<_> = (0..proposals)
            .map(|n| node.propose(n.to_le_bytes().to_vec()))
            .collect();
        node.driver.process_ready().unwrap();
        for result in &mut results {
            result.try_recv().unwrap().unwrap();
        }
        disk.syncs() - before
    };
    assert_eq!(syncs(&mut node, 1), 1, "a single proposal needs one sync");
    assert_eq!(syncs(&mut node, 200), 1);
}

#[test]
fn a_full_disk_refuses_only_proposals() {
    let disk = FakeDisk::default();
    let mut node = Process::start(&disk, 1_000_000).unwrap();
    disk.set_full(true);
    let mut accepted = 0;
    let error = loop {
        let mut result = node.propose(vec![1; 4000]);
        node.driver.process_ready().unwrap();
        match result.try_recv().unwrap() {
            Ok(_) => accepted += 1,
            Err(error) => break error,
        }
    };
    assert!(
        matches!(&error, ProposeError::DiskFull(text) if text.contains("log-")),
        "{error}"
    );
    assert!(accepted > 5);
    assert_eq!(node.state.read().applied.len(), accepted);
    // A large proposal is refused completely: no chunk of it remains in the log.
    let mut result = node.propose(vec![2; 5 * ENTRY_DATA_MAX]);
    node.driver.process_ready().unwrap();
    assert!(matches!(
        result.try_recv().unwrap(),
        Err(ProposeError::DiskFull(_))
    ));
    disk.set_full(false);
    let mut result = node.propose(vec![3; 5 * ENTRY_DATA_MAX]);
    node.driver.process_ready().unwrap();
    result.try_recv().unwrap().unwrap();
    assert_eq!(
        node.state.read().proposals().last(),
        Some(&vec![3; 5 * ENTRY_DATA_MAX])
    );
}

#[test]
fn a_proposal_that_a_crash_left_incomplete_is_never_applied() {
    for step in 1..12 {
        let disk = FakeDisk::default();
        let mut node = Process::start(&disk, 1_000_000).unwrap();
        disk.crash_at(Some(disk.steps() + step));
        // It needs several frames, and each one has its own sync.
        let large = vec![9; 9 * ENTRY_DATA_MAX];
        let mut result = node.propose(large.clone());
        let _ = node.driver.process_ready();
        let acknowledged = matches!(result.try_recv(), Ok(Ok(_)));
        let disk = disk.after_power_loss(step);
        let mut node = Process::start(&disk, 1).unwrap();
        let proposals = node.state.read().proposals();
        assert!(
            proposals.is_empty() && !acknowledged || proposals == [large],
            "{step}"
        );
        let mut result = node.propose(b"next".to_vec());
        node.driver.process_ready().unwrap();
        result.try_recv().unwrap().unwrap();
        let node = Process::start(&disk.after_power_loss(1), 1).unwrap();
        assert_eq!(
            node.state.read().proposals().last(),
            Some(&b"next".to_vec())
        );
    }
}

#[test]
fn a_new_member_always_needs_a_snapshot() {
    let disk = FakeDisk::default();
    for _ in 0..2 {
        let mut node = Process::start(&disk, 1_000_000).unwrap();
        node.propose(b"x".to_vec());
        node.driver.process_ready().unwrap();
        // The log never contains the first entry, from which a new member could start without the initial members.
        assert!(node.driver.core.compacted_index() > 0);
    }
}

/// A message to node 1 in term 2.
fn message_of(from: u64, kind: MessageType) -> Message {
    let mut message = Message {
        from,
        to: 1,
        term: 2,
        ..Message::default()
    };
    message.set_msg_type(kind);
    message
}

#[test]
fn a_follower_frees_applied_entries_without_a_snapshot() {
    let mut node = Process::start_with_voters(&FakeDisk::default(), 1_000_000, vec![1, 2]).unwrap();
    node.driver.config.catch_up_entries_max = 10;
    let entries = (2..=100).map(|index| Entry {
        index,
        term: 2,
        ..Entry::default()
    });
    let append = Message {
        log_term: 1,
        index: 1,
        commit: 80,
        entries: entries.collect(),
        ..message_of(2, MessageType::MsgAppend)
    };
    node.driver.step(append).unwrap();
    node.driver.process_ready().unwrap();
    node.driver.tick();
    assert_eq!(node.driver.core.compacted_index(), 70);
}

fn leader_of_three(snapshot_after: u64) -> Process {
    let disk = FakeDisk::default();
    let mut node = Process::start_with_voters(&disk, snapshot_after, vec![1, 2, 3]).unwrap();
    node.driver.core.campaign().unwrap();
    for vote in [
        MessageType::MsgRequestPreVoteResponse,
        MessageType::MsgRequestVoteResponse,
    ] {
        node.driver.process_ready().unwrap();
        node.driver.step(message_of(2, vote)).unwrap();
    }
    node
}

/// Gives members 1 and 2 the entries through `last`, and member 3 those through `slow`. Returns the
/// last index that the leader has freed.
fn replicate(node: &mut Process, command: &[u8], last: u64, slow: u64) -> u64 {
    while node.driver.core.last_index() < last {
        node.propose(command.to_vec());
    }
    node.driver.process_ready().unwrap();
    for (from, index) in [(2, last), (3, slow)] {
        let response = message_of(from, MessageType::MsgAppendResponse);
        node.driver.step(Message { index, ..response }).unwrap();
    }
    node.driver.process_ready().unwrap();
    node.driver.tick();
    node.driver.core.compacted_index()
}

#[test]
fn a_leader_keeps_the_entries_that_a_member_lacks_until_its_next_snapshot() {
    let mut node = leader_of_three(100);
    node.driver.config.catch_up_entries_max = 10;
    for (last, slow, freed) in [(40, 40, 30), (90, 45, 35), (120, 45, 110), (150, 150, 140)] {
        assert_eq!(replicate(&mut node, b"x", last, slow), freed, "at {last}");
    }
}

#[test]
fn a_leader_keeps_few_bytes_of_the_entries_that_all_members_have() {
    let mut node = leader_of_three(800);
    // With their overhead, 512 such entries have 2 MiB.
    let command = [b'x'; 4031];
    // At 900, member 3 is behind the snapshot, and can still get its entries.
    for (last, slow, freed) in [
        (600, 600, 88),
        (700, 650, 138),
        (900, 650, 138),
        (901, 901, 389),
    ] {
        assert_eq!(
            replicate(&mut node, &command, last, slow),
            freed,
            "at {last}"
        );
    }
}

#[test]
fn a_restarted_node_without_members_does_not_start_elections() {
    let disk = FakeDisk::default();
    {
        // It learned a term from a leader, but has not received a snapshot.
        let (mut store, _) = Store::open(disk.boxed(), 1).unwrap();
        store.append(&[], Some(Vote { term: 7, vote: 0 })).unwrap();
        store.sync().unwrap();
    }
    let mut node = Process::start_with_voters(&disk, 10, Vec::new()).unwrap();
    for _ in 0..100 {
        node.driver.tick();
        node.driver.process_ready().unwrap();
    }
    assert_eq!(node.driver.members(), Members::default());
    assert_eq!(node.driver.status().role, "non-member");
    assert_eq!(node.driver.status().term, 7);
}

#[test]
fn a_barrier_needs_one_sync_and_applies_nothing() {
    let disk = FakeDisk::default();
    let mut node = Process::start(&disk, 1_000_000).unwrap();
    let (reply, mut result) = oneshot::channel();
    let before = disk.syncs();
    node.driver.request(Request::Barrier(reply));
    node.driver.process_ready().unwrap();
    result.try_recv().unwrap().unwrap();
    assert_eq!(disk.syncs() - before, 1);
    assert!(node.state.read().proposals().is_empty());
}

#[test]
fn a_follower_with_a_full_disk_drops_entries_and_continues() {
    let disk = FakeDisk::default();
    let mut node = Process::start_with_voters(&disk, 1_000_000, vec![1, 2]).unwrap();
    disk.set_full(true);
    let append = |index: u64| {
        let mut message = Message {
            from: 2,
            to: 1,
            term: 2,
            log_term: if index == 1 { 1 } else { 2 },
            index,
            entries: vec![Entry {
                index: index + 1,
                term: 2,
                data: split(1, &[7; 4000]).remove(0),
                ..Entry::default()
            }],
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgAppend);
        message
    };
    let last = |node: &Process| node.driver.core.last_index();
    let mut index = 1;
    loop {
        node.driver.step(append(index)).unwrap();
        node.driver.process_ready().unwrap();
        if last(&node) == index {
            break;
        }
        index += 1;
        assert!(index < 100, "the disk was never full");
    }
    assert!(index > 5);
    disk.set_full(false);
    node.driver.step(append(index)).unwrap();
    node.driver.process_ready().unwrap();
    assert_eq!(last(&node), index + 1);
}

#[test]
#[should_panic(expected = "must join under an id that was never used")]
fn a_node_that_lost_acknowledged_entries_panics() {
    let disk = FakeDisk::default();
    let mut node = Process::start_with_voters(&disk, 1_000_000, vec![1, 2]).unwrap();
    let mut message = Message {
        from: 2,
        to: 1,
        term: 2,
        commit: 9,
        ..Message::default()
    };
    message.set_msg_type(MessageType::MsgHeartbeat);
    let _ = node.driver.step(message);
}

/// Returns an entry of term 2 that changes the members.
fn membership_entry(index: u64, kind: ConfChangeType, id: u64) -> Entry {
    let mut change = ConfChange {
        node_id: id,
        ..ConfChange::default()
    };
    change.set_change_type(kind);
    let mut entry = Entry {
        index,
        term: 2,
        data: change.encode_to_vec(),
        ..Entry::default()
    };
    entry.set_entry_type(EntryType::EntryConfChange);
    entry
}

/// A follower crashes while it processes a second membership change. The message also contains the commit index of the
/// first change. Returns whether a restarted follower can have the second change in its log without using the first
/// one.
fn can_lose_a_committed_change() -> bool {
    let message = |entries: Vec<Entry>, commit: u64| {
        let index = entries[0].index - 1;
        let mut message = Message {
            from: 2,
            to: 1,
            term: 2,
            log_term: if index == 1 { 1 } else { 2 },
            index,
            commit,
            entries,
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgAppend);
        message
    };
    let mut is_lost = false;
    for (step, seed) in (1..8).flat_map(|step| (0..10).map(move |seed| (step, seed))) {
        let disk = FakeDisk::default();
        let mut node = Process::start_with_voters(&disk, 1_000_000, vec![1, 2, 3]).unwrap();
        let first = membership_entry(2, ConfChangeType::AddLearnerNode, 4);
        node.driver.step(message(vec![first], 1)).unwrap();
        node.driver.process_ready().unwrap();
        assert!(!node.driver.members().contains(4));
        disk.crash_at(Some(disk.steps() + step));
        let second = membership_entry(3, ConfChangeType::AddNode, 4);
        let _ = node.driver.step(message(vec![second], 2));
        let _ = node.driver.process_ready();
        let disk = disk.after_power_loss(seed);
        let node = Process::start_with_voters(&disk, 1_000_000, vec![1, 2, 3]).unwrap();
        let has_second = node.driver.core.last_index() == 3;
        is_lost |= has_second && !node.driver.members().contains(4);
    }
    is_lost
}

#[test]
fn a_node_with_a_second_membership_change_uses_the_first() {
    assert!(!can_lose_a_committed_change());
    let with_fault = mutation::with(Some(Mutation::ForgetCommit), can_lose_a_committed_change);
    assert!(with_fault, "the test does not detect the fault");
}

#[test]
fn a_tick_without_a_wake_up_starts_no_election() {
    let disk = FakeDisk::default();
    let mut node = Process::start_with_voters(&disk, 100, vec![1, 2, 3]).unwrap();
    let (mut deferred, mut sent) = (0, 0);
    for _ in 0..100 {
        let is_deferred = node.driver.core.deferrable_ticks(node.driver.pace()) > 0;
        node.driver.tick();
        node.driver.process_ready().unwrap();
        let messages = &node.driver.metrics.messages_out;
        let has_sent = std::mem::replace(&mut sent, messages.load(Relaxed)) < sent;
        assert!(!(is_deferred && has_sent));
        deferred += u32::from(is_deferred);
    }
    assert!(sent > 0 && deferred > 40, "{sent} {deferred}");
}
