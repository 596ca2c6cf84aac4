//! The restrictions of Tenants on a shared Gateway outlast earlier versions and unread objects.
//! The Gateway belongs to the Tenant `team`.

use api::Kind;
use api_snapshot::Level;
use shard_proxy_table::SubTable;

use super::*;
use crate::tests::host_owners::objects;
use crate::tests::specs::read;

fn tenant(name: &str) -> String {
    format!(
        "\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: {name}}},
          spec: {{namespaces: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}}}}}\n"
    )
}

/// It has the name of its Tenant.
fn office_only(tenant: &str) -> String {
    format!(
        "\n{{apiVersion: shardway.dev/v1alpha1, kind: SecurityPolicy, metadata: {{name: {tenant}, namespace: shardway-system}},
          spec: {{targetRefs: [{{group: shardway.dev, kind: Tenant, name: {tenant}}}], strategy: Additive, clientIPs: {{allow: [10.0.0.0/8]}}}}}}\n"
    )
}

fn site(namespace: &str, path: &str) -> String {
    format!(
        "\n{{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {{name: site, namespace: {namespace}}},
          spec: {{parentRefs: [{{namespace: team, name: web}}], hostnames: [{namespace}.test],
          rules: [{{matches: [{{path: {{value: {path}}}}}], backendRefs: [{{name: app, port: 80}}]}}]}}}}\n"
    )
}

fn app(namespace: &str) -> String {
    service("app", "10.0.0.1:80").replace("team", namespace)
}

/// `bank` is a Tenant, and `other` is not.
fn manifests(policies: &[&str]) -> Vec<String> {
    let gateway = objects("\n").split_once("---").unwrap().1.to_owned();
    let mut all = vec![CLASS.into(), gateway, tenant("team"), tenant("bank")];
    for namespace in ["bank", "other", "team"] {
        all.extend([app(namespace), site(namespace, "/")]);
    }
    all.extend(policies.iter().copied().map(office_only));
    all
}

/// The namespace of each route, with the policy and the name of each field that a shard applies.
fn applied(world: &World) -> Vec<String> {
    let entries = world.committed.gateway(&key("web")).unwrap().tip_entries();
    let (ops, hash) = (entries.to_ops(), entries.hash());
    let table = SubTable::empty(key("web"))
        .apply(
            Revision(0),
            Revision(1),
            true,
            &ops,
            hash,
            &mut |_, _, _| (),
        )
        .unwrap();
    let lines = table.rules().map(|rule| {
        let policies = table.policies(&"http".into(), Some(rule)).into_iter();
        let fields = policies.flat_map(|policies| &policies.fields);
        let fields = fields.map(|field| format!(" {}.{}", field.policy.name, field.name));
        format!("{}{}", rule.route.namespace, fields.collect::<String>())
    });
    let mut lines: Vec<_> = lines.collect();
    lines.sort();
    lines
}

const BOTH: [&str; 3] = ["bank bank.clientIPs", "other", "team team.clientIPs"];

#[test]
fn the_format_level_decides_whose_policies_a_guest_has() {
    let mut world = World::at_level(4, &manifests(&["bank", "team"]));
    let of_gateway = ["bank", "other", "team"].map(|name| format!("{name} team.clientIPs"));
    assert_eq!(applied(&world), of_gateway);
    let policy = Kind::SecurityPolicy.object("shardway-system", "bank");
    let translation = world.planner.translation();
    assert_eq!(translation.guest_policy_above(Level(4)), Some(&policy));
    crate::tests::guests::lead_at(&mut world, Level::GUEST_POLICIES);
    assert_eq!(applied(&world), BOTH);
}

#[test]
fn a_new_leader_keeps_the_policies_of_guests_whatever_it_cannot_read() {
    for kind in [
        Kind::HttpRoute,
        Kind::Gateway,
        Kind::SecurityPolicy,
        Kind::Tenant,
    ] {
        let mut manifests = manifests(&["bank", "team"]);
        let mut world = World::at_level(Level::MAX.0, &manifests);
        assert_eq!(applied(&world), BOTH);
        manifests.retain(|text| !text.contains(&format!("kind: {kind}, metadata")));
        let unread = Unread {
            kinds: [(kind, None)].into(),
            ..Unread::default()
        };
        world.restart_with(read(&manifests, 1), &unread);
        assert_eq!(applied(&world), BOTH, "{kind}");
    }
}

#[test]
fn a_new_policy_of_a_tenant_reaches_or_closes_its_unread_routes() {
    for (kind, field) in [(Kind::HttpRoute, "clientIPs"), (Kind::Gateway, "spec")] {
        let mut manifests = manifests(&[]);
        let mut world = World::at_level(Level::MAX.0, &manifests);
        manifests.retain(|text| !text.contains(&format!("kind: {kind}, metadata")));
        let unread = Unread {
            kinds: [(kind, None)].into(),
            ..Unread::default()
        };
        world.restart_with(read(&manifests, 1), &unread);
        world.change(read(&[office_only("bank")], 1));
        world.resync(&unread);
        let closed = format!("bank bank.{field}");
        assert_eq!(applied(&world), [&closed, "other", "team"], "{kind}");
    }
}

fn leader(policies: &[&str]) -> Leader {
    let mut leader = Leader::at_level(Level::MAX.0, &[]);
    leader.delete(&shop("v1"));
    for manifest in manifests(policies) {
        leader.apply(&manifest);
    }
    leader
}

fn held(leader: &Leader) -> Vec<String> {
    let held = leader.0.planner.versions().holds().held_objects();
    held.map(|(key, reason)| format!("{}/{} {reason}", key.namespace, key.name))
        .collect()
}

#[test]
fn a_route_that_a_rollback_revives_has_the_policy_of_its_tenant() {
    let mut leader = leader(&["team"]);
    let rollback = leader.rollback().replace("team", "bank");
    leader.delete(&site("bank", "/"));
    leader.apply(&office_only("bank"));
    leader.apply(&rollback);
    assert_eq!(held(&leader), ["bank/site Pinned"]);
    assert_eq!(applied(&leader.0), BOTH);
}

#[test]
fn a_staged_route_gets_a_new_policy_of_its_tenant_at_once() {
    let mut leader = leader(&["team"]);
    leader.apply(STAGED);
    leader.apply(&service("next", "10.0.0.2:80").replace("team", "bank"));
    leader.apply(&site("bank", "/").replace("name: app", "name: next"));
    leader.apply(&office_only("bank"));
    assert_eq!(held(&leader), ["bank/site Staged"]);
    assert_eq!(applied(&leader.0), BOTH);
}

#[test]
fn a_policy_of_a_tenant_ends_a_pin_that_gives_its_requests_to_another_tenant() {
    let mut leader = leader(&[]);
    let for_all_hosts = site("team", "/").replace("hostnames: [team.test],", "");
    leader.apply(&for_all_hosts);
    leader.apply(&site("bank", "/old"));
    let rollback = leader.rollback().replace("team", "bank");
    leader.apply(&site("bank", "/new"));
    leader.apply(&rollback);
    assert_eq!(held(&leader), ["bank/site Pinned"]);
    leader.apply(&office_only("bank"));
    assert_eq!(held(&leader), [""; 0]);
}
