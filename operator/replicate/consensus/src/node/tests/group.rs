//! Tests of a group of nodes with their threads. They exchange messages by function calls.

mod disk_faults;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

use crate::config::Config;
use crate::error::{ProposeError, StepError};
use crate::members::{Members, MembershipChange, MembershipError};
use crate::node::{Node, start_on};
use crate::outbox::Outbox;
use crate::state_machine::Observed;
use crate::status::Leadership;
use crate::store::fake::FakeDisk;
use crate::testing::Recorder;

/// For tests that accept an election at any time.
const TICK: Duration = Duration::from_millis(40);
/// For tests that an unexpected election would fail. It takes a thread that stalls for 2 s while the others run: if the whole process
/// stalls, all nodes skip these ticks.
const SLOW_TICK: Duration = Duration::from_millis(200);

/// Nodes by id. A node that is not in the map is unreachable.
type Nodes = Arc<Mutex<BTreeMap<u64, Arc<Node<u64>>>>>;

#[derive(Clone)]
struct DirectOutbox {
    nodes: Nodes,
    from: u64,
}

impl Outbox for DirectOutbox {
    fn send(&mut self, to: u64, message: Vec<u8>) {
        let node = self.nodes.lock().get(&to).cloned();
        let _ = node.map(|node| node.step(message));
    }

    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        let node = self.nodes.lock().get(&to).cloned();
        let arrived = node.is_some_and(|node| node.step(message).is_ok());
        if let Some(node) = self.nodes.lock().get(&self.from) {
            node.report_snapshot(to, arrived);
        }
    }
}

/// The state of a node.
#[derive(Clone, Default)]
struct Replica {
    state: Arc<RwLock<Recorder>>,
    /// Indices of the snapshots that it received from a leader.
    restored: Arc<Mutex<Vec<u64>>>,
}

#[derive(Default)]
struct Group {
    nodes: Nodes,
    disks: BTreeMap<u64, FakeDisk>,
    replicas: BTreeMap<u64, Replica>,
    /// Whether the nodes use [`SLOW_TICK`].
    has_stable_leader: bool,
}

impl Drop for Group {
    fn drop(&mut self) {
        // Each outbox contains all nodes, so they would never be dropped.
        self.nodes.lock().clear();
    }
}

impl Group {
    fn with_three_voters() -> Self {
        Self::of_three(false)
    }

    fn with_stable_leader() -> Self {
        Self::of_three(true)
    }

    fn of_three(has_stable_leader: bool) -> Self {
        let mut group = Self::default();
        group.has_stable_leader = has_stable_leader;
        for id in 1..=3 {
            group.start(id, vec![1, 2, 3]);
        }
        group
    }

    fn start(&mut self, id: u64, initial_voters: Vec<u64>) {
        let mut config = Config::member("fake".into(), id, initial_voters);
        config.tick = if self.has_stable_leader {
            SLOW_TICK
        } else {
            TICK
        };
        config.snapshot_after_entries = 50;
        config.catch_up_entries_max = 10;
        let replica = Replica::default();
        let restored = Arc::clone(&replica.restored);
        let outbox = DirectOutbox {
            nodes: Arc::clone(&self.nodes),
            from: id,
        };
        let node = start_on(
            config,
            self.disks.entry(id).or_default().boxed(),
            Arc::clone(&replica.state),
            move |observed| {
                if let Observed::Restored { index } = observed {
                    restored.lock().push(index);
                }
            },
            Box::new(outbox),
        );
        self.nodes.lock().insert(id, Arc::new(node.unwrap()));
        self.replicas.insert(id, replica);
    }

    fn node(&self, id: u64) -> Arc<Node<u64>> {
        Arc::clone(&self.nodes.lock()[&id])
    }

    /// Waits until a node is the leader, and returns its id.
    async fn leader(&self) -> u64 {
        let nodes: Vec<_> = self.nodes.lock().clone().into_iter().collect();
        let leads = nodes.iter().map(|(id, node)| {
            let mut leadership = node.leadership();
            Box::pin(async move {
                let leads = leadership.wait_for(|current| current.leads).await;
                leads.unwrap();
                *id
            })
        });
        let first = futures::future::select_all(leads);
        let (id, ..) = within(first).await;
        id
    }

    /// Commits a proposal on the current leader.
    async fn propose(&self, data: &[u8]) -> u64 {
        for _ in 0..50 {
            let leader = self.leader().await;
            let node = self.node(leader);
            match within(node.propose(data.to_vec())).await {
                Ok(committed) => return committed.index,
                Err(ProposeError::NotLeader { .. } | ProposeError::LeadershipLost) => {}
                Err(error) => panic!("{error}"),
            }
        }
        panic!("no node stays leader long enough");
    }

    /// Changes the members on the current leader. Retries after temporary errors.
    async fn change(&self, change: MembershipChange) {
        let mut poll = tokio::time::interval(Duration::from_millis(5));
        for _ in 0..6000 {
            let leader = self.leader().await;
            match within(self.node(leader).change_membership(change)).await {
                Ok(()) => return,
                Err(
                    MembershipError::Busy
                    | MembershipError::NotCaughtUp { .. }
                    | MembershipError::NotLeader { .. }
                    | MembershipError::NoQuorum(_)
                    | MembershipError::LeadershipLost,
                ) => {}
                Err(error) => panic!("{error}"),
            }
            poll.tick().await;
        }
        panic!("{change:?} never succeeded");
    }

    /// A node publishes its members after it has applied the entries of a round.
    async fn wait_for_voters(&self, id: u64, voters: Vec<u64>) {
        let expected = Members::from_voters(voters);
        for _ in 0..6000 {
            if self.node(id).members() == expected {
                break;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        assert_eq!(self.node(id).members(), expected, "node {id}");
    }

    /// Waits until a node has applied exactly these proposals.
    async fn wait_for_proposals(&self, id: u64, proposals: &[Vec<u8>]) {
        let mut poll = tokio::time::interval(Duration::from_millis(5));
        for _ in 0..6000 {
            if self.replicas[&id].state.read().proposals() == proposals {
                return;
            }
            poll.tick().await;
        }
        let found = self.replicas[&id].state.read().proposals().len();
        panic!("node {id} has {found} of {} proposals", proposals.len());
    }
}

async fn within<T>(work: impl Future<Output = T>) -> T {
    let limited = tokio::time::timeout(Duration::from_secs(60), work);
    limited.await.unwrap()
}

#[tokio::test]
async fn three_voters_elect_a_leader_and_apply_the_same_proposals() {
    let group = Group::with_stable_leader();
    let mut proposals = Vec::new();
    for n in 0..20_u8 {
        // Large proposals are split into chunks.
        let len = if n.is_multiple_of(7) { 40_000 } else { 30 };
        proposals.push(vec![n; len]);
        group.propose(&proposals[n as usize]).await;
    }
    for id in 1..=3 {
        group.wait_for_proposals(id, &proposals).await;
        group.wait_for_voters(id, vec![1, 2, 3]).await;
    }
    let leader = group.leader().await;
    within(group.node(leader).barrier()).await.unwrap();
    let status = group.node(leader).status();
    assert_eq!(status.members.len(), 3);
    assert!(status.members.iter().all(|member| member.voter));
    let follower = (1..=3).find(|id| *id != leader).unwrap();
    let refused = within(group.node(follower).propose(vec![1])).await;
    let refused = refused.unwrap_err();
    assert!(
        matches!(refused, ProposeError::NotLeader { .. }),
        "{refused}"
    );
    assert!(within(group.node(follower).barrier()).await.is_err());
    let refused = within(
        group
            .node(follower)
            .change_membership(MembershipChange::Remove(leader)),
    )
    .await;
    assert!(matches!(refused, Err(MembershipError::NotLeader { .. })));
    assert_eq!(
        group.node(1).step(b"not a raft message".to_vec()),
        Err(StepError::Malformed)
    );
}

#[tokio::test]
async fn a_stopped_leader_transfers_leadership_first() {
    let group = Group::with_stable_leader();
    group.propose(b"first").await;
    let leader = group.leader().await;
    let stopping = group.node(leader);
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    let term = stopping.status().term;
    // It blocks, and the threads of the other nodes continue.
    tokio::task::spawn_blocking(move || stopping.shutdown())
        .await
        .unwrap();
    // It stopped after another node started an election in the next term, without an election timeout.
    let node = group.node(leader);
    assert!(node.has_stopped() && !node.leadership().borrow().leads);
    group.nodes.lock().remove(&leader);
    let next = group.leader().await;
    assert!(others.contains(&next));
    assert_eq!(group.node(next).status().term, term + 1);
    group.propose(b"second").await;
    for id in others {
        group
            .wait_for_proposals(id, &[b"first".to_vec(), b"second".to_vec()])
            .await;
    }
}

#[tokio::test]
async fn a_leader_can_hand_over_and_stay_a_member() {
    let group = Group::with_stable_leader();
    group.propose(b"first").await;
    let leader = group.leader().await;
    let node = group.node(leader);
    let mut leadership = node.leadership();
    node.transfer_leadership();
    within(leadership.wait_for(|now| now.leader.is_some_and(|new| new != leader)))
        .await
        .unwrap();
    group.propose(b"second").await;
    group
        .wait_for_proposals(leader, &[b"first".to_vec(), b"second".to_vec()])
        .await;
}

#[tokio::test]
async fn members_can_be_added_removed_and_replaced() {
    let mut group = Group::with_stable_leader();
    let mut proposals = Vec::new();
    let mut add = |n: u8| {
        proposals.push(vec![n; 20]);
        proposals.clone()
    };
    for n in 0..120 {
        let proposals = add(n);
        group.propose(proposals.last().unwrap()).await;
    }
    for id in [4, 5] {
        group.start(id, Vec::new());
        assert_eq!(group.node(id).members(), Members::default());
        group.change(MembershipChange::AddLearner(id)).await;
        group.change(MembershipChange::Promote(id)).await;
        // It started with a snapshot, because no log contains the first entry.
        assert!(!group.replicas[&id].restored.lock().is_empty());
    }
    let proposals = add(200);
    group.propose(proposals.last().unwrap()).await;
    for id in 1..=5 {
        group.wait_for_proposals(id, &proposals).await;
        group.wait_for_voters(id, vec![1, 2, 3, 4, 5]).await;
    }
    // Back to three members. The leader is one of the removed ones.
    let leader = group.leader().await;
    let remaining = if leader == 4 { 5 } else { 4 };
    group.change(MembershipChange::Remove(leader)).await;
    let next = group.leader().await;
    assert_ne!(next, leader, "a removed member must not be the leader");
    let removed = (1..=5)
        .find(|id| *id != leader && *id != remaining)
        .unwrap();
    group.change(MembershipChange::Remove(removed)).await;
    // A volume is lost. Its id is never used again.
    let mut voters = Vec::from_iter((1..=5).filter(|id| ![leader, removed].contains(id)));
    group.wait_for_voters(remaining, voters.clone()).await;
    for id in [leader, removed] {
        group.nodes.lock().remove(&id);
    }
    let lost = *voters.iter().find(|id| **id != remaining).unwrap();
    group.nodes.lock().remove(&lost);
    group.disks.remove(&lost);
    group.start(6, Vec::new());
    group.change(MembershipChange::AddLearner(6)).await;
    group.change(MembershipChange::Promote(6)).await;
    group.change(MembershipChange::Remove(lost)).await;
    voters.retain(|id| *id != lost);
    voters.push(6);
    let proposals = add(201);
    group.propose(proposals.last().unwrap()).await;
    for id in voters.clone() {
        group.wait_for_proposals(id, &proposals).await;
        group.wait_for_voters(id, voters.clone()).await;
    }
}

#[tokio::test]
async fn a_restarted_node_reads_its_members_from_disk() {
    let mut group = Group::with_three_voters();
    group.propose(b"one").await;
    group.start(4, Vec::new());
    group.change(MembershipChange::AddLearner(4)).await;
    group.change(MembershipChange::Promote(4)).await;
    group.wait_for_proposals(4, &[b"one".to_vec()]).await;
    group.nodes.lock().clear();
    for id in 1..=4 {
        // The initial voters in the settings have no effect now. The old thread still uses its own clone of the disk.
        let disk = group.disks[&id].after_kill();
        group.disks.insert(id, disk);
        group.start(id, vec![1, 2, 3]);
    }
    group.propose(b"two").await;
    for id in 1..=4 {
        group
            .wait_for_proposals(id, &[b"one".to_vec(), b"two".to_vec()])
            .await;
        group.wait_for_voters(id, vec![1, 2, 3, 4]).await;
    }
}

#[tokio::test]
async fn a_change_that_leaves_no_active_majority_is_refused() {
    let group = Group::with_stable_leader();
    group.propose(b"one").await;
    let leader = group.leader().await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    assert_eq!(
        within(
            group
                .node(leader)
                .change_membership(MembershipChange::Promote(9))
        )
        .await,
        Err(MembershipError::NotLearner(9))
    );
    // A change that is already in effect succeeds.
    within(
        group
            .node(leader)
            .change_membership(MembershipChange::Remove(9)),
    )
    .await
    .unwrap();
    within(
        group
            .node(leader)
            .change_membership(MembershipChange::AddLearner(others[0])),
    )
    .await
    .unwrap();
    let stopped = group.nodes.lock().remove(&others[0]);
    drop(stopped);
    // Wait until the leader detects that the node is inactive.
    let node = group.node(leader);
    let mut poll = tokio::time::interval(Duration::from_millis(5));
    loop {
        let members = node.status().members;
        let stopped = members.iter().find(|member| member.id == others[0]);
        if stopped.unwrap().active == Some(false) {
            break;
        }
        poll.tick().await;
    }
    assert_eq!(
        within(node.change_membership(MembershipChange::Remove(others[1]))).await,
        Err(MembershipError::NoQuorum(others[1]))
    );
    within(node.change_membership(MembershipChange::Remove(others[0])))
        .await
        .unwrap();
}

#[tokio::test]
async fn a_node_without_members_waits_and_does_not_lead() {
    let mut group = Group::default();
    group.start(7, Vec::new());
    let node = group.node(7);
    assert_eq!(*node.leadership().borrow(), Leadership::default());
    let refused = within(node.propose(vec![1])).await.unwrap_err();
    assert_eq!(refused, ProposeError::NotLeader { leader: None });
}

#[tokio::test]
async fn a_slightly_slow_follower_needs_no_snapshot() {
    let group = Group::with_stable_leader();
    let mut proposals = Vec::new();
    let follower_of = |leader: u64| (1..=3).find(|id| *id != leader).unwrap();
    while group.propose(b"same").await < 45 {
        proposals.push(b"same".to_vec());
    }
    proposals.push(b"same".to_vec());
    let follower = follower_of(group.leader().await);
    group.wait_for_proposals(follower, &proposals).await;
    let node = group.nodes.lock().remove(&follower).unwrap();
    // The leader takes a snapshot at about index 51, and retains ten entries before it.
    while group.propose(b"more").await < 53 {
        proposals.push(b"more".to_vec());
    }
    proposals.push(b"more".to_vec());
    group.nodes.lock().insert(follower, node);
    group.wait_for_proposals(follower, &proposals).await;
    let restored = group.replicas[&follower].restored.lock().clone();
    assert_eq!(restored, [0_u64; 0]);
}
