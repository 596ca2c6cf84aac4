//! Tests of a single node with its thread.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod group;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

use super::{Node, start, start_on};
use crate::config::Config;
use crate::error::{ProposeError, StartError};
use crate::outbox::NoPeers;
use crate::state_machine::{Applied, FrozenState, Observed, StateMachine};
use crate::store::fake::FakeDisk;
use crate::testing::Recorder;

fn state() -> Arc<RwLock<Recorder>> {
    Arc::new(RwLock::new(Recorder::default()))
}

fn start_single(disk: &FakeDisk, configure: impl FnOnce(&mut Config)) -> Node<u64> {
    let mut config = Config::single("fake".into());
    configure(&mut config);
    start_on(config, disk.boxed(), state(), |_| {}, Box::new(NoPeers)).unwrap()
}

#[tokio::test]
async fn proposals_survive_a_restart_and_are_observed_once() {
    let folder = tempfile::tempdir().unwrap();
    let config = Config::single(folder.path().join("raft"));
    let observed = Arc::new(Mutex::new(Vec::new()));
    let observe = |observed: &Arc<Mutex<Vec<u64>>>| {
        let observed = Arc::clone(observed);
        move |applied: Applied<u64>| observed.lock().push(applied.index)
    };
    let node = start(config.clone(), state(), observe(&observed)).unwrap();
    let mut indices = Vec::new();
    for n in 0..5_u8 {
        let committed = node.propose(vec![n]).await.unwrap();
        assert_eq!(committed.index, committed.output);
        indices.push(committed.index);
    }
    let status = node.status();
    assert_eq!((status.role, status.leader), ("leader", Some(1)));
    assert_eq!(*observed.lock(), indices);
    // A second process on the same folder.
    let error = start(config.clone(), state(), |_| {}).err().unwrap();
    let text = api_telemetry::Chain(&error).to_string();
    assert!(
        text.contains(&format!("process {}", std::process::id())),
        "{text}"
    );
    node.shutdown();

    let again = state();
    let node = start(config, Arc::clone(&again), observe(&observed)).unwrap();
    let expected: Vec<Vec<u8>> = (0..5_u8).map(|n| vec![n]).collect();
    assert_eq!(again.read().proposals(), expected);
    assert_eq!(
        *observed.lock(),
        indices,
        "replayed entries must not be observed"
    );
    assert!(node.status().term > status.term);
    node.shutdown();
}

#[tokio::test]
async fn concurrent_proposals_share_syncs() {
    let disk = FakeDisk::default();
    // The observer blocks the thread at the first proposal until the other ones are queued.
    let (unblock, blocked) = std::sync::mpsc::channel::<()>();
    let observe = move |_: Observed<u64>| {
        let _ = blocked.recv();
    };
    let node = start_on(
        Config::single("fake".into()),
        disk.boxed(),
        state(),
        observe,
        Box::new(NoPeers),
    )
    .unwrap();
    let before = disk.syncs();
    let mut proposals: Vec<_> = (0..501_u64)
        .map(|n| Box::pin(node.propose(n.to_le_bytes().to_vec())))
        .collect();
    for proposal in &mut proposals {
        assert!(futures::poll!(proposal).is_pending());
    }
    drop(unblock);
    for proposal in proposals {
        proposal.await.unwrap();
    }
    // One for the first proposal, one for each of two batches, and up to two for a new segment.
    let syncs = disk.syncs() - before;
    assert!(syncs <= 5, "{syncs} syncs for 501 proposals");
    node.shutdown();
}

#[tokio::test]
async fn proposals_over_a_limit_are_refused() {
    let node = start_single(&FakeDisk::default(), |config| {
        config.proposal_bytes_max = 10;
    });
    let result = node.propose(vec![0; 11]).await;
    assert_eq!(
        result.unwrap_err(),
        ProposeError::TooLarge { bytes: 11, max: 10 }
    );
    node.propose(vec![0; 10]).await.unwrap();
    node.shutdown();
}

#[tokio::test]
async fn a_failed_disk_stops_the_node() {
    for sync in [true, false] {
        let disk = FakeDisk::default();
        let node = start_single(&disk, |_| {});
        node.propose(vec![1]).await.unwrap();
        disk.set_failing_sync(sync);
        disk.set_failing_write(!sync);
        assert_eq!(
            node.propose(vec![2]).await.unwrap_err(),
            ProposeError::Stopped
        );
        let stopped = tokio::time::timeout(Duration::from_secs(10), node.stopped());
        stopped.await.unwrap();
        assert!(node.has_stopped());
        assert_eq!(node.status().role, "stopped");
        assert_eq!(
            node.propose(vec![3]).await.unwrap_err(),
            ProposeError::Stopped
        );
        node.shutdown();
    }
}

/// Panics at the second proposal.
#[derive(Default)]
struct Fragile(bool);

impl StateMachine for Fragile {
    type Output = ();

    fn apply(&mut self, _: u64, _: &[u8]) {
        assert!(!std::mem::replace(&mut self.0, true), "injected panic");
    }

    fn snapshot(&self) -> Vec<u8> {
        Vec::new()
    }

    fn restore(&mut self, _: &[u8]) -> Result<(), String> {
        Ok(())
    }
}

#[tokio::test]
async fn a_state_machine_that_panics_stops_the_node() {
    let disk = FakeDisk::default();
    let state = Arc::new(RwLock::new(Fragile::default()));
    let node = start_on(
        Config::single("fake".into()),
        disk.boxed(),
        state,
        |_| {},
        Box::new(NoPeers),
    )
    .unwrap();
    node.propose(vec![1]).await.unwrap();
    assert_eq!(
        node.propose(vec![2]).await.unwrap_err(),
        ProposeError::Stopped
    );
    let stopped = tokio::time::timeout(Duration::from_secs(10), node.stopped());
    stopped.await.unwrap();
    assert_eq!(node.status().role, "stopped");
}

#[tokio::test]
async fn the_size_of_queued_proposals_is_limited() {
    let (unblock, blocked) = std::sync::mpsc::channel::<()>();
    let observe = move |_: Observed<u64>| {
        let _ = blocked.recv();
    };
    let mut config = Config::single("fake".into());
    config.proposals_bytes_max = 1000;
    let node = start_on(
        config,
        FakeDisk::default().boxed(),
        state(),
        observe,
        Box::new(NoPeers),
    )
    .unwrap();
    // A single proposal can exceed the limit.
    let mut first = Box::pin(node.propose(vec![1; 1500]));
    assert!(futures::poll!(&mut first).is_pending());
    assert_eq!(
        node.propose(vec![2; 10]).await.unwrap_err(),
        ProposeError::QueueFull
    );
    drop(unblock);
    first.await.unwrap();
    node.propose(vec![3; 10]).await.unwrap();
    node.shutdown();
}

#[tokio::test]
async fn the_error_for_a_damaged_folder_names_the_position_and_the_fix() {
    let folder = tempfile::tempdir().unwrap();
    let config = Config::single(folder.path().into());
    let node = start(config.clone(), state(), |_| {}).unwrap();
    for _ in 0..3 {
        node.propose(vec![7; 100]).await.unwrap();
    }
    node.shutdown();
    let log = folder.path().join("log-0000000000000001");
    let mut bytes = std::fs::read(&log).unwrap();
    bytes[150] ^= 1;
    std::fs::write(&log, bytes).unwrap();
    let error = start(config, state(), |_| {}).err().unwrap();
    assert!(matches!(error, StartError::Store { .. }));
    let text = api_telemetry::Chain(&error).to_string();
    for part in [
        "log-0000000000000001",
        "at byte",
        "Move the complete data folder",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

/// Counts its proposals. The thread that writes a frozen copy waits for the lock `gate`.
#[derive(Default)]
struct SlowCounter {
    count: u8,
    gate: Arc<tokio::sync::Mutex<()>>,
}

impl StateMachine for SlowCounter {
    type Output = ();

    fn apply(&mut self, _: u64, _: &[u8]) {
        self.count += 1;
    }

    fn snapshot(&self) -> Vec<u8> {
        vec![self.count]
    }

    fn freeze(&self) -> FrozenState {
        let (count, gate) = (self.count, Arc::clone(&self.gate));
        Box::new(move |writer| {
            drop(gate.blocking_lock());
            writer.write_all(&[count])
        })
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.count = bytes[0];
        Ok(())
    }
}

#[tokio::test]
async fn proposals_commit_while_a_snapshot_is_written_and_survive_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let mut config = Config::single(folder.path().join("raft"));
    config.snapshot_after_entries = 5;
    let counter = SlowCounter::default();
    let gate = Arc::clone(&counter.gate);
    let node = start(config.clone(), Arc::new(RwLock::new(counter)), |_| {}).unwrap();
    let closed = gate.lock().await;
    for _ in 0..20 {
        let proposal = tokio::time::timeout(Duration::from_secs(30), node.propose(vec![0]));
        proposal.await.unwrap().unwrap();
    }
    // This test, the state machine and the frozen copy.
    assert_eq!(Arc::strong_count(&gate), 3, "no snapshot is being written");
    drop(closed);
    node.shutdown();

    let again = Arc::new(RwLock::new(SlowCounter::default()));
    let node = start(config, Arc::clone(&again), |_| {}).unwrap();
    assert_eq!(again.read().count, 20);
    node.shutdown();
}
