//! Raft groups that lose their majority, get an old or a different copy, or change their size.

use std::sync::Arc;

use api_snapshot::{Command, Delta, FactsDelta, Op};
use operator_consensus::{Outbox, StateMachine};
use operator_pipeline::ReplicatedState;
use parking_lot::RwLock;
use serde_json::{Value, json};

use super::site::{Site, wait_for};

fn healthy_group() -> Site {
    let site = Site::new(Some(3)).start();
    site.wait_until_healthy();
    site
}

#[test]
fn the_survivor_of_two_lost_folders_recovers_with_its_state() {
    let mut site = healthy_group();
    site.write_policy(json!({"limits": {"headerSize": "4Ki"}}));
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
    site.wait_until_healthy();
    site.write_policy(json!({"typo": 1}));
    let leader = site.leader();
    let survivor = (leader + 2) % 3;
    // The survivor cannot write this file at first, as on a full disk.
    let obstacle = site.data(survivor).join("recovered.new");
    std::fs::create_dir(&obstacle).unwrap();
    for replica in [leader, (leader + 1) % 3] {
        site.lose(replica);
        site.start_operator(replica);
    }
    wait_for("the failed write", || {
        site.log(survivor).contains("Is a directory").then_some(())
    });
    std::fs::remove_dir(obstacle).unwrap();
    site.change("z");
    assert_eq!(site.limits_heads(), Some(true));
    assert!(
        site.shardway(&["revisions"])
            .unwrap()
            .contains("(restored)")
    );
    site.write_policy(json!({"limits": {"headerSize": "8Ki"}}));
    site.wait_until_healthy();
}

#[test]
fn recover_works_only_without_a_majority() {
    let site = Site::new(Some(3));
    site.install_operator();
    let mut site = site.start();
    site.wait_until_healthy();
    // The survivor restarts itself, although the file that it runs is gone.
    site.install_operator();
    for command in [&["recover", "--dry-run"][..], &["recover"]] {
        let refusal = site.shardway_at(0, command).unwrap_err();
        assert!(refusal.contains("its majority lives"), "{refusal}");
    }
    site.kill(1);
    site.kill(2);
    wait_for("the problem", || {
        site.shardway_at(0, &["status"])
            .err()
            .filter(|output| output.contains("shardway recover"))
    });
    assert!(
        site.shardway_at(0, &["recover", "--dry-run"])
            .unwrap()
            .starts_with("would recover")
    );
    assert!(
        site.shardway_at(0, &["recover"])
            .unwrap()
            .contains("recovered")
    );
    assert!(
        site.shardway_at(0, &["recover"])
            .unwrap_err()
            .contains("its majority lives")
    );
    site.change("z");
    // They are a majority of the lost group.
    site.start_operator(1);
    site.start_operator(2);
    site.wait_until_healthy();
    site.change("y");
}

#[test]
fn an_old_copy_of_a_replica_never_votes() {
    let mut site = healthy_group();
    let leader = site.leader();
    let (absent, old) = ((leader + 1) % 3, (leader + 2) % 3);
    site.copy(&format!("operator-{old}"), "copy");
    site.kill(absent);
    (0..4).for_each(|_| site.change("z"));
    let before = site.info();
    wait_for("the index in the table", || {
        let table: Value =
            serde_json::from_slice(&std::fs::read(site.path("tls/members.json")).ok()?).ok()?;
        (table["members"][old.to_string()]["index"].as_u64() >= before["revision"].as_u64())
            .then_some(())
    });
    site.kill(leader);
    site.lose(old);
    site.copy("copy", &format!("operator-{old}"));
    site.start_operator(old);
    site.start_operator(absent);
    wait_for("the refusal of the copy", || {
        site.log(old).contains("is an old copy").then_some(())
    });
    site.start_operator(leader);
    site.wait_until_healthy();
    site.change("z");
    assert_eq!(site.info()["epoch"], before["epoch"]);
}

struct Nowhere;

impl Outbox for Nowhere {
    fn send(&mut self, _: u64, _: Vec<u8>) {}

    fn send_snapshot(&mut self, _: u64, _: Vec<u8>) {}
}

#[test]
fn a_replica_with_another_state_joins_again() {
    let site = Site::new(Some(3));
    let (mut state, ops) = (
        ReplicatedState::default(),
        vec![Op::put(&(99, ["only here"]), &1)],
    );
    state.apply(
        0,
        &Command::Commit(Delta {
            facts: FactsDelta { ops },
            ..Delta::default()
        })
        .to_bytes(),
    );
    let config = operator_consensus::Config::member(site.data(2).join("raft"), 3, vec![1, 2, 3]);
    operator_consensus::start_with_peers(config, Arc::new(RwLock::new(state)), Nowhere, drop)
        .unwrap()
        .shutdown();
    let mut site = site.start();
    site.wait_until_healthy();
    assert!(site.log(2).contains("differs from that of the majority"));
    assert_eq!(site.get(2, "/dump")["unreadable"], Value::Null);
    site.change("z");
}

#[test]
fn a_group_shrinks_to_one_replica_and_grows_to_five() {
    let mut site = healthy_group();
    for replicas in [1, 3, 5, 3] {
        site.kill_all();
        site.replicas = Some(replicas);
        site.start_all();
        site.wait_until_healthy();
        site.change("z");
    }
}
