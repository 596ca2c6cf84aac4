//! A new leader whose view of the API server is old, or whose API server is slow.

use std::time::Duration;

use perf_e2e::wait_for;

use super::group::Group;

/// Kills the leader after changes that the followers have missed, and with one more change on its way. Returns the followers.
fn fail_over(group: &mut Group, tenant: &str, fault: impl Fn(&Group, usize)) -> [usize; 2] {
    let leader = group.leader();
    let followers = [(leader + 1) % 3, (leader + 2) % 3];
    for follower in followers {
        fault(group, follower);
    }
    group.create(tenant, 1);
    for _ in 0..5 {
        group.change_and_wait(tenant);
        group.change_and_wait("steady");
    }
    group.change("steady");
    group.kill(leader);
    followers
}

#[test]
fn a_new_leader_with_dead_watches_catches_up_first() {
    let mut group = Group::start(Vec::new());
    for tenant in ["one", "two", "three"] {
        let followers = fail_over(&mut group, tenant, |group, follower| {
            group.api_servers[follower].silence_watches();
        });
        group.change_and_wait(tenant);
        let killed = (0..3).find(|replica| !followers.contains(replica)).unwrap();
        group.restart_operator(killed);
    }
}

#[test]
fn a_new_leader_with_a_frozen_api_server_hands_over() {
    let mut group = Group::start(Vec::new());
    let [one, two] = fail_over(&mut group, "new", |group, follower| {
        group.api_servers[follower].freeze(true);
        group.api_servers[follower].writes.lock().clear();
    });
    let (frozen, other) = wait_for("an election", || {
        [(one, two), (two, one)].into_iter().find(|(replica, _)| {
            group
                .admin(*replica, "/api/v1/info")
                .contains(r#""role":"leader""#)
        })
    });
    group.api_servers[other].freeze(false);
    group.change_and_wait("new");
    assert_eq!(group.leader(), other);
    wait_for("the warning about the old state", || {
        let log = group.log(frozen);
        log.contains("its state is ignored").then_some(())
    });
    assert_eq!(*group.api_servers[frozen].writes.lock(), [""; 0]);
}

#[test]
fn a_new_leader_that_may_not_read_what_it_has_missed_restarts() {
    let mut group = Group::start(Vec::new());
    let followers = fail_over(&mut group, "new", |group, follower| {
        *group.api_servers[follower].forbidden.lock() = Some("httproutes");
        group.api_servers[follower].silence_watches();
    });
    let ended = wait_for("an exit", || {
        followers
            .into_iter()
            .find(|replica| group.log(*replica).contains("restart to continue"))
    });
    // Both, because either can win the next election.
    for replica in followers {
        group.kill(replica);
        group.start_operator(replica);
    }
    group.create("later", 1);
    perf_e2e::wait_at_most(
        6 * perf_e2e::TIMEOUT,
        &format!("a leader after the exit of {ended}"),
        || (group.endpoints("later", "ready").len() == 2).then_some(()),
    );
}

#[test]
fn a_slow_api_server_causes_no_handover() {
    let mut group = Group::start(Vec::new());
    for server in &group.api_servers {
        *server.delay.lock() = Duration::from_secs(7);
    }
    let leader = group.leader();
    wait_for("the note about the slow server", || {
        let problems = group.admin(leader, "/api/v1/problems");
        problems.contains("s for a request").then_some(())
    });
    group.change_and_wait("steady");
    group.kill(leader);
    group.change_and_wait("steady");
    for replica in 0..3 {
        let log = group.log(replica);
        for line in ["API server does not answer", "transferring the leadership"] {
            assert!(!log.contains(line), "{line}");
        }
        let agents = group.api_servers[replica].user_agents.lock();
        let own = concat!("shardway-operator/", env!("CARGO_PKG_VERSION"), " (");
        assert!(agents.len() == 1 && agents.iter().all(|agent| agent.starts_with(own)));
    }
}

#[test]
fn a_service_outlives_the_replacement_of_its_gateway_class() {
    let mut group = Group::start(Vec::new());
    // The Gateway is not served without its class.
    assert!(group.invariants.finish().is_empty());
    let uid = || {
        group
            .store
            .lock()
            .get("services", "steady", "shardway-steady")["metadata"]["uid"]
            .clone()
    };
    let before = uid();
    let class = group.store.lock().get("gatewayclasses", "", "shardway");
    group.store.lock().delete("gatewayclasses", "", "shardway");
    wait_for("the end of the slices", || {
        group.endpoints("steady", "ready").is_empty().then_some(())
    });
    group.put("gatewayclasses", class);
    group.change_and_wait("steady");
    assert_eq!(uid(), before);
}
