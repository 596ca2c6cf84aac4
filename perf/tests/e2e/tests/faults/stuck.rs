//! A shard or a leader with one stuck thread.

use std::collections::BTreeSet;

use perf_e2e::{stop_thread, wait_for};

use super::group::Group;

#[test]
fn a_shard_with_a_stuck_worker_leaves_its_slices_and_statuses() {
    let mut group = Group::start(Vec::new());
    let leader = group.leader();
    // The report must also pass the relay.
    let follower = (leader + 1) % 3;
    group.connect(1, &[follower]);
    group.change_and_wait("steady");
    // They take a shard that does not answer for one that has lost its routes.
    assert_eq!(group.invariants.finish(), BTreeSet::new());
    if stop_thread(group.pid(4), "traffic-0").is_none() {
        return;
    }
    let began = std::time::Instant::now();
    wait_for("one ready shard", || {
        (group.endpoints("steady", "ready").len() == 1).then_some(())
    });
    eprintln!("the shard has left the slice after {:?}", began.elapsed());
    group.change("steady");
    wait_for("a partial status", || {
        let route = group.store.lock().get("httproutes", "steady", "app");
        let status = route["status"].to_string();
        status
            .contains("shard-1 has not acknowledged it")
            .then_some(())
    });
    let problems = group.admin(leader, "/api/v1/problems");
    assert!(
        problems.contains("its thread traffic-0 is stuck"),
        "{problems}"
    );
    let reports = group.metric(follower, "shardway_distribute_stuck_shards_total");
    assert_eq!(reports, Some(1.0));
}

#[test]
fn a_leader_with_a_stuck_pipeline_hands_over_and_ends() {
    let mut group = Group::start(Vec::new());
    let leader = group.leader();
    if stop_thread(group.pid(leader), "pipeline").is_none() {
        return;
    }
    group.change_and_wait("steady");
    assert_eq!(group.wait_for_exit(leader), Some(70));
    let log = group.log(leader);
    assert!(
        log.contains(r#"thread="pipeline" cause="stopped""#),
        "{log}"
    );
}
