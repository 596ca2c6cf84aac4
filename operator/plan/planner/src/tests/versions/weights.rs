//! New weights of an object whose other edit is held.

use api_snapshot::GatewayEntry;

use super::*;

/// The route `shop` with these weights for `v1` and `v2`.
fn split(path: &str, v1: u32, v2: u32) -> String {
    let backends = format!("v1, weight: {v1}, port: 80}}, {{name: v2, weight: {v2}");
    at("shop", path, &backends)
}

impl Leader {
    /// The path and the weights on the shards other than the canary, and the reason of the hold.
    fn weights(&self) -> String {
        let chain = self.0.committed.gateway(&key("web")).unwrap();
        let entries = api_snapshot::view::gateway_entries(chain.entries()).unwrap();
        let rule = entries.iter().find_map(|(_, entry)| match entry {
            GatewayEntry::Rule(rule) => Some(rule),
            _ => None,
        });
        let rule = rule.unwrap();
        let weights = rule.backends.iter().map(|backend| backend.weight);
        let weights: Vec<_> = weights.filter(|weight| *weight > 0).collect();
        let held = self.0.planner.records().held();
        let held: Vec<_> = held.map(|(_, reason)| reason.as_str()).collect();
        format!("{:?} {weights:?} {held:?}", rule.matches[0].path)
    }

    fn stage_count(&self) -> usize {
        self.0.planner.records().stages().count()
    }
}

#[test]
fn an_abort_does_not_wait_for_a_running_stage() {
    let mut leader = Leader::new(&[&split("/old", 6, 4), STAGED]);
    leader.apply(&split("/new", 6, 4));
    leader.observe_after(10, 100, 0);
    leader.apply(&split("/new", 9, 0));
    assert_eq!(leader.weights(), r#"Prefix("/old") [9] ["Staged"]"#);
    leader.0.resync(&Unread::default());
    leader.receive(Vec::new());
    assert_eq!(leader.weights(), r#"Prefix("/old") [9] ["Staged"]"#);
    leader.receive(Vec::new());
    leader.observe_after(15, 100, 0);
    assert_eq!(leader.weights(), r#"Prefix("/new") [9] []"#);
}

#[test]
fn the_failures_of_a_stage_add_up_across_new_weights() {
    let mut leader = Leader::new(&[&split("/old", 6, 1), STAGED]);
    leader.apply(&split("/new", 6, 1));
    for weight in 2..5 {
        leader.observe_after(2, 4, 4);
        leader.apply(&split("/new", 6, weight));
        leader.receive(Vec::new());
    }
    assert_eq!(leader.weights(), r#"Prefix("/old") [6, 4] ["Reverted"]"#);
}

#[test]
fn new_weights_pass_a_reverted_edit_and_do_not_retry_it() {
    let mut leader = Leader::new(&[&split("/old", 6, 4), STAGED]);
    leader.apply(&split("/new", 6, 4));
    leader.observe(10);
    leader.apply(&split("/new", 9, 0));
    assert_eq!(leader.weights(), r#"Prefix("/old") [9] ["Reverted"]"#);
    leader.0.resync(&Unread::default());
    leader.receive(Vec::new());
    assert_eq!(leader.weights(), r#"Prefix("/old") [9] ["Reverted"]"#);
    assert_eq!(leader.stage_count(), 1);
}

#[test]
fn the_weight_of_a_backend_that_only_the_reverted_edit_has_is_a_correction() {
    let mut leader = Leader::new(&[&at("shop", "/old", "v1"), STAGED]);
    leader.apply(&split("/old", 1, 4));
    leader.observe(10);
    leader.apply(&split("/old", 1, 0));
    assert_eq!(leader.weights(), r#"Prefix("/old") [1] ["Staged"]"#);
}

#[test]
fn new_weights_pass_an_edit_with_a_mistake() {
    let with_typo = |route: String| route.replace("port: 80}]", "port: 81}]");
    let mut leader = Leader::new(&[&split("/old", 6, 4), STAGED]);
    leader.apply(&with_typo(split("/old", 6, 4)));
    leader.apply(&with_typo(split("/old", 1, 9)));
    assert_eq!(leader.weights(), r#"Prefix("/old") [1, 9] ["Staged"]"#);
    assert_eq!(leader.stage_count(), 0);
}

#[test]
fn new_weights_pass_a_batch_unless_the_batch_changes_weights() {
    for (of_batch, expected) in [(4, "[9]"), (5, "[6, 4]")] {
        let mut leader = Leader::new(&[&split("/old", 6, 4)]);
        leader.apply(&in_batch(&split("/new", 6, of_batch)));
        leader.apply(&in_batch(&split("/new", 9, 0)));
        let expected = format!(r#"Prefix("/old") {expected} ["BatchIncomplete"]"#);
        assert_eq!(leader.weights(), expected);
    }
}

#[test]
fn a_rollback_keeps_its_weights() {
    let mut leader = Leader::new(&[&split("/old", 6, 4)]);
    let rollback = leader.rollback();
    leader.apply(&split("/old", 1, 9));
    leader.apply(&rollback);
    leader.apply(&split("/old", 0, 9));
    assert_eq!(leader.weights(), r#"Prefix("/old") [6, 4] ["Pinned"]"#);
}

#[test]
fn the_failures_of_a_queued_edit_outlast_new_weights() {
    let mut leader = Leader::new(&[&split("/old", 6, 1), STAGED]);
    leader.apply(&split("/new", 6, 1));
    for weight in [2, 4, 6] {
        leader.observe_after(2, 4, 4);
        // The first weights interrupt the stage, and the second ones arrive before the next.
        let world = &mut leader.0;
        let change = world.plan(events(&split("/new", 6, weight)));
        world.commit(change.plan);
        while let Some(step) = world.next_step() {
            world.commit(step.plan);
        }
        leader.apply(&split("/new", 6, weight + 1));
        leader.receive(Vec::new());
    }
    assert_eq!(leader.weights(), r#"Prefix("/old") [6, 7] ["Reverted"]"#);
}
