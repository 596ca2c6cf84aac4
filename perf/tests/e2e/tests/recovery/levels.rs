//! The format level of a group is raised for an object, and lowered for a rollback.

use serde_json::{Value, json};

use super::site::{Site, wait_for};

pub(super) fn write_pool(site: &Site, spec: &Value) {
    site.write("pool", &json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool", "metadata": {"name": "default"}, "spec": spec}));
}

pub(super) fn wait_for_level(site: &Site, level: u32) {
    let expected = json!({"active": level, "highest": 5, "supported": 5, "stored": level});
    wait_for("the level", || {
        (site.info()["formatLevel"] == expected).then_some(())
    });
}

#[test]
fn the_level_follows_the_pool_the_objects_and_all_replicas() {
    let site = Site::new(Some(3));
    write_pool(&site, &json!({"formatLevel": 1}));
    let mut site = site.start();
    wait_for_level(&site, 1);
    site.write_policy(json!({"headerCase": "Preserve"}));
    site.wait_for_problem("needs format level 2");

    let absent = (site.leader() + 1) % 3;
    site.kill(absent);
    // Its last report counts for 5 s. Meanwhile, the report of a shard that reconnects can be missing.
    std::thread::sleep(std::time::Duration::from_secs(6));
    wait_for("the missing report", || {
        site.info()["formatLevel"]["supported"]
            .is_null()
            .then_some(())
    });
    write_pool(&site, &json!({}));
    site.wait_for_problem("is not raised to 5, because member");
    site.start_operator(absent);
    wait_for_level(&site, 5);
    site.wait_until_healthy();
    assert!(site.get(absent, "/dump").to_string().contains("Preserve"));

    write_pool(&site, &json!({"formatLevel": 1}));
    site.wait_for_problem("because ClientPolicy z/p needs it");
    site.write_policy(json!({"limits": {"headerSize": "8Ki"}}));
    wait_for_level(&site, 1);
    assert!(
        site.shardway(&["status"])
            .unwrap()
            .contains("level 1 of 5; a rollback is possible")
    );
    assert!((0..3).all(|replica| site.log(replica).contains("raft snapshot saved")));
    site.kill_all();
    site.start_all();
    site.change("z");
    wait_for_level(&site, 1);
}
