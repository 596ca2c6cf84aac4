//! Volumes that hang or are full. These tests need root.

use std::time::Duration;

use perf_e2e::{SmallVolume, wait_at_most, wait_for};
use perf_load::marked;

use super::group::Group;

fn start(mount: fn() -> Option<SmallVolume>) -> Option<Group> {
    Some(Group::start(vec![mount()?, mount()?, mount()?]))
}

/// Fills the volume of a replica that a shard follows. Every change must still reach both shards.
fn fill(group: &Group, replica: usize) {
    group.move_shard(1, replica);
    group.volumes[replica].fill();
    for route in marked::large_routes("steady", "steady") {
        group.put("httproutes", route);
        group.change_and_wait("steady");
    }
    wait_for("the replica to be not ready", || {
        group
            .admin(replica, "/readyz")
            .contains("stale")
            .then_some(())
    });
    assert!(group.metric(replica, "shardway_state_age_seconds") > Some(2.0));
    wait_for("a current shard", || {
        group
            .shard_metric(1, "shardway_proxy_state_age_seconds")
            .filter(|age| *age < 2.0)
    });
}

#[test]
fn shards_leave_a_follower_whose_disk_is_full() {
    let Some(group) = start(SmallVolume::mount) else {
        return;
    };
    fill(&group, (group.leader() + 1) % 3);
}

#[test]
fn a_leader_whose_disk_is_full_hands_over() {
    let Some(group) = start(SmallVolume::mount) else {
        return;
    };
    fill(&group, group.leader());
}

#[test]
fn a_leader_whose_disk_hangs_stops_writing() {
    let Some(group) = start(SmallVolume::mount_ext4) else {
        return;
    };
    let leader = group.leader();
    group.move_shard(1, leader);
    let frozen = group.volumes[leader].freeze();
    group.create("first", 1);
    group.change_and_wait("first");

    let writes = &group.api_servers[leader].writes;
    writes.lock().clear();
    group.create("second", 1);
    // The old leader knows this slice, so it would write it again.
    let mut slice = group.slice("steady");
    slice["metadata"]["annotations"].take();
    group.put("endpointslices", slice);
    group.change_and_wait("second");
    wait_at_most(Duration::from_secs(60), "/healthz to fail", || {
        group
            .admin(leader, "/healthz")
            .contains("has hung")
            .then_some(())
    });

    drop(frozen);
    wait_for("the replica to be ready", || {
        group
            .admin(leader, "/readyz")
            .contains("200 OK")
            .then_some(())
    });
    assert_eq!(*writes.lock(), [""; 0]);
}
