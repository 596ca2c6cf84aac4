//! An IngressClass with its own address, beside the shared one.

use api_snapshot::tenancy::Sharing;

use super::*;

/// The class `internal` has its own address, and the ConfigMap `nginx/internal`.
fn with_internal_class(shared_hosts: bool) -> Cluster {
    let mut cluster = Cluster::new(shared_hosts);
    let class = serde_json::json!({"name": "internal", "aliases": ["office"], "configMap": "nginx/internal"});
    let values = serde_json::json!({"classes": [class]});
    cluster.settings.apply_values(&values).unwrap();
    cluster.restart();
    for manifest in SHARED_ADDRESS.split("---").skip(1) {
        let renamed = manifest.replace("shared", "shared-internal");
        cluster.apply(&renamed.replace("gateways.test", "internal.invalid"));
    }
    cluster.apply(&internal_config(""));
    cluster
}

fn internal_config(data: &str) -> String {
    config_map(data).replace("name: controller", "name: internal")
}

fn of_class(class: &str, key: &str, host: &str) -> String {
    ingress(key, host).replace(
        "ingressClassName: nginx",
        &format!("ingressClassName: {class}"),
    )
}

impl Cluster {
    /// Each Ingress with committed rules, and the Gateway that has its address.
    fn addresses(&self) -> String {
        let mut found = std::collections::BTreeSet::new();
        for (_, chain) in self.world.committed.gateways() {
            let (mut front, mut names) = (None, Vec::new());
            for (key, value) in chain.tip_entries().iter() {
                match (decode("key", key).unwrap(), decode("entry", value).unwrap()) {
                    (GatewayEntryKey::Rule(route, _), _) => {
                        names.extend(route.object().source_ingress());
                    }
                    (_, GatewayEntry::Gateway(spec)) => {
                        front = spec.sharing.as_ref().and_then(Sharing::front).cloned();
                    }
                    _ => {}
                }
            }
            found.extend(
                names
                    .iter()
                    .map(|key| format!("{}@{}", key.name, front.as_ref().unwrap().name)),
            );
        }
        found.into_iter().collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn expect_addresses(&mut self, expected: &str) {
        assert_eq!(self.addresses(), expected);
        self.restart();
        assert_eq!(self.addresses(), expected, "after a restart");
        self.promote_follower();
        assert_eq!(self.addresses(), expected, "with another leader");
    }
}

#[test]
fn one_host_can_have_other_paths_on_each_address() {
    let mut cluster = with_internal_class(false);
    cluster.apply(&ingress("a/shop", "x.test"));
    cluster.apply(&of_class("internal", "a/admin", "x.test"));
    cluster.apply(&of_class("office", "a/wiki", "x.test"));
    cluster.expect_addresses("admin@shared-internal shop@shared wiki@shared-internal");
    cluster.apply(&of_class("internal", "a/shop", "x.test"));
    cluster.apply(&ingress("a/wiki", "x.test"));
    cluster.expect_addresses("admin@shared-internal shop@shared-internal wiki@shared");
}

#[test]
fn a_host_has_one_tenant_on_all_addresses_unless_hosts_are_shared() {
    for (shared_hosts, expected) in [
        (false, "shop@shared"),
        (true, "admin@shared-internal shop@shared"),
    ] {
        for host in ["x.test"].into_iter().chain(shared_hosts.then_some("")) {
            let mut cluster = with_internal_class(shared_hosts);
            cluster.apply(&ingress("a/shop", host));
            cluster.apply(&of_class("internal", "b/admin", host));
            cluster.expect_addresses(expected);
            cluster.delete(&ingress("a/shop", host));
            cluster.expect_addresses("admin@shared-internal");
        }
    }
}

#[test]
fn a_gateway_on_another_address_does_not_replace_that_of_a_host() {
    let mut cluster = with_internal_class(false);
    cluster.apply(&of_class("internal", "a/admin", "x.test"));
    let public = successor("a", "x.test").replace("name: x.test,", "name: x.test--internal,");
    cluster.apply(&public);
    cluster.apply(&successor("a", "x.test"));
    cluster.expect_addresses("admin@shared-internal");

    cluster.apply(&public.replace("shardway-shared", "shardway-shared-internal"));
    cluster.expect_addresses("admin@shared-internal");
    let (index, ingresses) = (
        cluster.world.planner.index(),
        cluster.world.planner.versions().ingresses(),
    );
    let gateway = ingresses
        .gateway_of(index, "a", Some("internal"), "x.test")
        .unwrap();
    assert!(!index.is_derived(&Kind::Gateway.object(&gateway.namespace, &gateway.name)));
}

#[test]
fn each_class_depends_only_on_its_own_config_map() {
    let mut cluster = with_internal_class(false);
    for manifest in [
        app("a", 80),
        ingress("a/shop", "x.test"),
        of_class("internal", "a/admin", "y.test"),
    ] {
        cluster.apply(&manifest);
    }
    cluster.apply(&internal_config("whitelist-source-range: 10.0.0.0/8"));
    let restricted = |cluster: &Cluster| {
        let policies = cluster
            .entries()
            .into_iter()
            .filter_map(|(key, _)| match key {
                GatewayEntryKey::Policy(key, _) if Kind::of(&key) == Some(Kind::SecurityPolicy) => {
                    key.source_ingress()
                }
                _ => None,
            });
        policies
            .map(|key| key.name.to_string())
            .collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(restricted(&cluster), ["admin".to_owned()].into());

    // Without the ConfigMap, the hosts of its class stay as they are, and the others go on.
    cluster.delete(&internal_config(""));
    cluster.store(&of_class("internal", "a/new", "z.test"));
    cluster.store(&ingress("a/blog", "w.test"));
    cluster.restart();
    assert_eq!(
        cluster.addresses(),
        "admin@shared-internal blog@shared shop@shared"
    );
    assert_eq!(restricted(&cluster), ["admin".to_owned()].into());
}

#[test]
fn an_ingress_that_waits_for_its_class_stays_on_no_other_address() {
    let mut cluster = with_internal_class(false);
    cluster.delete(&internal_config(""));
    cluster.apply(&ingress("a/shop", "x.test"));
    cluster.apply(&ingress("a/admin", "x.test"));
    cluster.store(&of_class("internal", "a/admin", "x.test"));
    cluster.restart();
    assert_eq!(cluster.addresses(), "shop@shared");
}

#[test]
fn a_class_that_waits_takes_no_shared_host_from_another_address() {
    for host in ["x.test", ""] {
        for (public, internal) in [("a/shop", "b/admin"), ("b/shop", "a/admin")] {
            let mut cluster = with_internal_class(true);
            cluster.apply(&ingress(public, host));
            cluster.apply(&of_class("internal", internal, host));
            cluster.delete(&internal_config(""));
            cluster.expect_addresses("admin@shared-internal shop@shared");
        }
    }
}
