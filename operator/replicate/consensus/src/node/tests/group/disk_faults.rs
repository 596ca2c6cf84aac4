//! Leases, and the age of the state, when a disk hangs or is full.

use super::*;

async fn until(condition: impl Fn() -> bool) {
    within(async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    })
    .await;
}

fn has_lease(node: &Node<u64>) -> bool {
    node.lease(node.status().term)
        .is_some_and(|rest| !rest.is_zero())
}

#[tokio::test]
async fn the_lease_of_a_leader_whose_sync_does_not_return_ends_before_the_next_one_begins() {
    let group = Group::with_stable_leader();
    let leader = group.leader().await;
    let node = group.node(leader);
    until(|| has_lease(&node)).await;
    let term = node.status().term;
    group.disks[&leader].hang(true);
    let successor = async {
        until(|| (1..=3).any(|id| id != leader && group.node(id).leadership().borrow().leads))
            .await;
        assert_eq!(node.lease(term), Some(Duration::ZERO));
        until(|| node.since_last_round() > Duration::from_secs(1)).await;
        group.disks[&leader].hang(false);
    };
    let _ = tokio::join!(node.propose(vec![1]), successor);
    until(|| node.lease(term).is_none()).await;
}

#[tokio::test]
async fn a_leader_with_a_full_disk_hands_over_only_if_a_majority_has_room() {
    let group = Group::with_stable_leader();
    let leader = group.leader().await;
    let (node, follower) = (group.node(leader), leader % 3 + 1);
    for id in [leader, follower] {
        group.disks[&id].set_full(true);
    }
    let large = vec![1; 100_000];
    for _ in 0..10 {
        assert!(matches!(
            node.propose(large.clone()).await,
            Err(ProposeError::DiskFull(_))
        ));
        tokio::time::sleep(super::SLOW_TICK).await;
    }
    group.disks[&follower].set_full(false);
    until(|| !node.leadership().borrow().leads).await;
    group.propose(&large).await;
    // It still answers heartbeats.
    until(|| node.state_age() > Some(Duration::from_secs(1))).await;
    group.disks[&leader].set_full(false);
    until(|| {
        node.state_age()
            .is_some_and(|age| age < Duration::from_secs(1))
    })
    .await;
}
