//! What the operator relies on in each store.

use operator_consensus::ProposeError;

use crate::group::{Group, SNAPSHOT_AFTER, Store, wait_for};

macro_rules! for_both {
    ($($test:ident),* $(,)?) => {$(
        mod $test {
            use crate::group::{Group, Store};

            #[test]
            fn with_raft() {
                crate::raft::Raft::create().map(Group::start).into_iter().for_each(super::$test);
            }

            #[test]
            fn with_etcd() {
                crate::server::Etcd::create().map(Group::start).into_iter().for_each(super::$test);
            }
        }
    )*};
}

for_both!(
    entries_of_any_size_survive_a_restart,
    only_the_leader_appends_and_it_can_hand_over,
    a_paused_leader_loses_its_lease_before_another_leads,
    an_entry_whose_response_is_lost_is_applied_once,
    a_replica_that_missed_a_compaction_catches_up,
    a_restored_store_continues_from_its_copy,
);

fn entries_of_any_size_survive_a_restart<S: Store>(mut group: Group<S>) {
    let entries = [
        "a".to_owned(),
        "b".repeat(960 * 1024),
        "c".repeat(3_000_000),
    ];
    entries.iter().for_each(|entry| group.commit(entry));
    group.wait_until_all_have(&entries);
    (0..3).for_each(|replica| group.stop(replica));
    (0..3).for_each(|replica| group.start_replica(replica));
    group.wait_until_all_have(&entries);
}

fn only_the_leader_appends_and_it_can_hand_over<S: Store>(group: Group<S>) {
    group.commit("a");
    group.wait_until_all_have(&["a"]);
    let first = group.leader();
    assert!(matches!(
        group.propose((first + 1) % 3, "lost"),
        Err(ProposeError::NotLeader { .. })
    ));
    wait_for("another leader", || {
        group.log(first).transfer_leadership();
        (group.leader() != first).then_some(())
    });
    group.commit("b");
    group.wait_until_all_have(&["a", "b"]);
}

fn a_paused_leader_loses_its_lease_before_another_leads<S: Store>(group: Group<S>) {
    group.commit("a");
    let first = group.leader();
    let (log, list) = (group.log(first), group.list(first));
    let term = log.leadership().borrow().term;
    let pause = list.0.lock();
    let begun = *list.1.lock();
    let proposals = ["b", "late"].map(|text| {
        let log = group.log(first);
        let proposal = group
            .runtime
            .spawn(async move { log.propose(text.into()).await });
        let has_arrived = || {
            (0..3).any(|at| at != first && group.log(at).status().last > log_index(&group, first))
        };
        wait_for("the entry before the pause", || has_arrived().then_some(()));
        wait_for("the pause", || (*list.1.lock() > begun).then_some(()));
        proposal
    });
    wait_for("another leader", || {
        group.lease_holders().into_iter().find(|at| *at != first)
    });
    assert_eq!(
        log.lease(term).unwrap_or_default(),
        std::time::Duration::ZERO
    );
    group.commit("c");
    drop(pause);
    let [_, late] = proposals.map(|proposal| group.runtime.block_on(proposal).unwrap());
    assert!(late.is_err());
    group.wait_until_all_have(&["a", "b", "c"]);
}

fn log_index<S: Store>(group: &Group<S>, replica: usize) -> u64 {
    group.log(replica).status().applied
}

fn an_entry_whose_response_is_lost_is_applied_once<S: Store>(group: Group<S>) {
    group.commit("a");
    let leader = group.leader();
    // With etcd, the loss can hit a poll instead. The entry then waits for the next connection.
    group.store.drop_responses(leader, true);
    let log = group.log(leader);
    let proposal = group
        .runtime
        .spawn(async move { log.propose("b".into()).await });
    std::thread::sleep(std::time::Duration::from_millis(500));
    group.store.drop_responses(leader, false);
    let result = group.runtime.block_on(proposal).unwrap();
    assert!(
        matches!(result, Ok(_) | Err(ProposeError::LeadershipLost)),
        "{result:?}"
    );
    group.commit("b");
    group.commit("c");
    group.wait_until_all_have(&["a", "b", "c"]);
}

fn a_replica_that_missed_a_compaction_catches_up<S: Store>(group: Group<S>) {
    let mut entries = vec!["large".repeat(500_000)];
    group.commit(&entries[0]);
    let absent = (group.leader() + 1) % 3;
    group.store.drop_responses(absent, true);
    for number in 0..3 * SNAPSHOT_AFTER {
        entries.push(number.to_string());
        group.commit(&number.to_string());
        // etcd takes its snapshots between proposals.
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    assert!(group.list(absent).0.lock().len() < entries.len());
    group.store.drop_responses(absent, false);
    group.wait_until_all_have(&entries);
}

fn a_restored_store_continues_from_its_copy<S: Store>(mut group: Group<S>) {
    for (entry, is_restore) in [("a", false), ("lost", true)] {
        group.commit(entry);
        (0..3).for_each(|replica| group.stop(replica));
        group.store.copy_data(is_restore);
        (0..3).for_each(|replica| group.start_replica(replica));
    }
    group.commit("b");
    group.wait_until_all_have(&["a", "b"]);
}
