//! A new installation has the rule of Gateway API v1.7.1 for ExternalAuth. One that has had format
//! level 4 keeps the old default until its ShardPool ends it.

use serde_json::{Value, json};

use super::levels::{wait_for_level, write_pool};
use super::site::{Site, wait_for};

const WARNING: &str = "warning: an ExternalAuth filter without allowedResponseHeaders";

/// One operator, and a route whose filter has no list.
fn start(pool: &Value) -> Site {
    let site = Site::new(None);
    write_pool(&site, pool);
    site.write("auth", &json!({"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "z", "name": "auth"}, "spec": {"ports": [{"port": 80}]}}));
    let filter = json!({"type": "ExternalAuth", "externalAuth": {"protocol": "HTTP", "backendRef": {"name": "auth", "port": 80}, "http": {}}});
    let rule = json!({"matches": [{"path": {"value": "/account"}}], "filters": [filter], "backendRefs": [{"name": "auth", "port": 80}]});
    let spec = json!({"parentRefs": [{"name": "z"}], "rules": [rule]});
    site.write("account", &json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": {"namespace": "z", "name": "account"}, "spec": spec}));
    site.start()
}

fn status(site: &Site) -> String {
    site.shardway(&["status"]).unwrap_or_else(|output| output)
}

fn wait_for_rule(site: &Site, rule: &str) {
    let is_new = rule == "Listed";
    wait_for(rule, || {
        let dump = site.get(0, "/dump").to_string();
        (site.info()["externalAuth"]["headers"] == rule
            && dump.contains("ExternalAuth")
            && dump.contains("copies_only_listed") == is_new
            && status(site).contains(WARNING) != is_new)
            .then_some(())
    });
}

#[test]
fn an_older_installation_keeps_the_old_default_until_its_pool_ends_it() {
    let mut site = start(&json!({"formatLevel": 4}));
    wait_for_rule(&site, "AllByDefault");
    wait_for("the route in the warning", || {
        status(&site)
            .contains("in HTTPRoute z/account;")
            .then_some(())
    });
    write_pool(&site, &json!({"externalAuthHeaders": "Listed"}));
    wait_for_rule(&site, "Listed");
    wait_for_level(&site, 5);

    // Neither the level nor a restart ends the old default.
    write_pool(&site, &json!({}));
    site.kill_all();
    site.start_all();
    wait_for_rule(&site, "AllByDefault");

    // It returns with a backup.
    site.shardway(&["backup", "old.backup"]).unwrap();
    site.lose(0);
    site.start_all();
    wait_for_rule(&site, "Listed");
    site.shardway(&["restore", "old.backup"]).unwrap();
    wait_for_rule(&site, "AllByDefault");
}

#[test]
fn a_new_installation_has_the_new_rule_until_it_prepares_a_rollback() {
    let mut site = start(&json!({}));
    wait_for_rule(&site, "Listed");
    site.kill_all();
    site.start_all();
    write_pool(&site, &json!({"formatLevel": 4}));
    site.wait_for_problem("HTTPRoute z/account needs it; set externalAuthHeaders: AllByDefault");
    wait_for_rule(&site, "Listed");
    let pool = json!({"formatLevel": 4, "externalAuthHeaders": "AllByDefault"});
    write_pool(&site, &pool);
    wait_for_level(&site, 4);
    wait_for_rule(&site, "AllByDefault");
}
