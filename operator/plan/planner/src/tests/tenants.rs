//! Quotas, owned hostnames, the shared address, and the status of Tenants.

use std::sync::Arc;
use std::time::Duration;

use api::{Kind, ShardId, TenantId};
use api_snapshot::usage::{ShardUsage, TenantUsage};
use serde_json::json;

use super::*;

pub(super) const SHARED_ADDRESS: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shared}
spec:
  controllerName: shardway.dev/gateway-controller
  parametersRef: {group: gateway.networking.k8s.io, kind: Gateway, namespace: system, name: front}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: front, namespace: system}
spec: {gatewayClassName: shardway, listeners: [{name: http, port: 80, protocol: HTTP, hostname: '*.gw.test'}]}
";

fn namespace(label: &str) -> String {
    format!(
        "\napiVersion: v1\nkind: Namespace\nmetadata: {{name: team, labels: {{tenant: {label}}}}}\n"
    )
}

/// A Tenant that selects the namespaces with its name as label.
fn tenant(name: &str, fields: &str) -> String {
    format!(
        "\napiVersion: shardway.dev/v1alpha1\nkind: Tenant\nmetadata: {{name: {name}}}\nspec: {{namespaces: {{matchLabels: {{tenant: {name}}}}}, {fields}}}\n"
    )
}

fn default_quota(fields: &str) -> String {
    format!(
        "\napiVersion: shardway.dev/v1alpha1\nkind: Tenant\nmetadata: {{name: default}}\nspec: {{quota: {{{fields}}}}}\n"
    )
}

fn with_hostname(name: &str, class: &str, hostname: &str) -> String {
    format!(
        "\napiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {{name: {name}, namespace: team}}\n\
         spec: {{gatewayClassName: {class}, listeners: [{{name: http, port: 80, protocol: HTTP, hostname: '{hostname}'}}]}}\n"
    )
}

fn plain(name: &str) -> String {
    with_hostname(name, "shardway", "free.test")
}

/// The namespace `team` belongs to the Tenant `a`.
fn world_of(manifests: &[String]) -> World {
    World::new(&format!(
        "{SHARED_ADDRESS}---{}---{}",
        namespace("a"),
        manifests.join("---")
    ))
}

fn listeners(world: &World, gateway: &str) -> usize {
    world
        .entries(gateway)
        .iter()
        .filter(|key| matches!(key, GatewayEntryKey::Listener(_)))
        .count()
}

/// The messages of the conditions of a Tenant that are False.
fn complaints(world: &World, tenant: &str) -> String {
    let status = world
        .planner
        .tenant_status(tenant, &BTreeMap::new())
        .map(|status| status.to_json())
        .unwrap();
    let failed = status["conditions"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|of| of["status"] == "False");
    failed.map(|of| of["message"].as_str().unwrap()).collect()
}

#[test]
fn a_lower_quota_keeps_served_gateways_and_free_room_goes_to_a_waiting_one() {
    let mut world = world_of(&[
        tenant("a", "quota: {gateways: 2}"),
        plain("g2"),
        plain("g3"),
    ]);
    let served = |world: &World| ["g1", "g2", "g3"].map(|name| listeners(world, name));
    world.change(events(&plain("g1")));
    world.change(events(&tenant("a", "quota: {gateways: 1}, contact: Ops")));
    assert_eq!(served(&world), [0, 1, 1]);
    let status = format!(
        "{:?}",
        world.planner.translation().gateway_status(&key("g1"))
    );
    assert!(
        status.contains("uses 2 of 1 gateways; delete one, or ask Ops"),
        "{status}"
    );
    assert!(complaints(&world, "a").contains("2 of 1 gateways; refused objects: 1"));
    for (deleted, expected) in [("g2", [0, 0, 1]), ("g3", [1, 0, 0])] {
        world.change(vec![Event::Delete(Kind::Gateway.object("team", deleted))]);
        assert_eq!(served(&world), expected);
    }
    assert_eq!(complaints(&world, "a"), "");
}

#[test]
fn listeners_and_routes_above_the_quota_wait_until_it_rises() {
    let mut world = world_of(&[
        tenant("a", "quota: {listeners: 2, routes: 1}"),
        gateway("web", "127.9.0.1", &[80, 81, 82]),
        route("one", "web", "app"),
        route("two", "web", "app"),
    ]);
    let routes = |world: &World| {
        let entries = format!("{:?}", world.entries("web"));
        ["\"one\"", "\"two\""].map(|name| entries.contains(name))
    };
    assert_eq!(
        (listeners(&world, "web"), routes(&world)),
        (2, [true, false])
    );
    world.change(events(&tenant("a", "")));
    assert_eq!(
        (listeners(&world, "web"), routes(&world)),
        (3, [true, true])
    );
}

#[test]
fn a_tenant_can_use_only_its_own_hostnames_on_the_shared_address() {
    let mut world = world_of(&[
        tenant("a", "hostnames: [a.test, late.test]"),
        tenant("b", "hostnames: [b.test, b.a.test]"),
        // Older than `a`, because of its name.
        tenant("0a", "hostnames: [x.late.test]"),
    ]);
    // Each hostname, and whether it is served on the shared address and on an own one.
    for (hostname, expected) in [
        ("www.a.test", [1, 1]),
        ("*.team.gw.test", [1, 1]),
        ("www.b.test", [0, 0]),
        ("*.b.test", [0, 0]),
        ("www.b.a.test", [0, 0]),
        ("x.late.test", [0, 0]),
        ("*.late.test", [1, 1]),
        ("*.a.test", [1, 1]),
        ("web.other.gw.test", [0, 1]),
        ("web.steam.gw.test", [0, 1]),
        ("*.gw.test", [0, 1]),
        ("*.test", [0, 1]),
        ("free.test", [0, 1]),
    ] {
        let served = ["shared", "shardway"].map(|class| {
            world.change(events(&with_hostname(class, class, hostname)));
            listeners(&world, class)
        });
        assert_eq!(served, expected, "{hostname}");
    }
}

#[test]
fn mistakes_in_a_tenant_have_conditions_and_stop_no_gateway() {
    for (manifest, name, expected) in [
        (
            tenant("b", "hostnames: [b.test]"),
            "b",
            "selects no namespace",
        ),
        (
            tenant("0a", "hostnames: [a.test]"),
            "0a",
            "Tenant a also has a.test",
        ),
        (
            tenant("b", "").replace("tenant: b", "tenant: a"),
            "b",
            "also selects namespace team",
        ),
        (
            tenant("b", "hostnames: [a.test]"),
            "b",
            "belongs to the older Tenant a",
        ),
        (
            tenant("a", "budget: {connections: 0}"),
            "a",
            "spec.budget.connections: 0 is ignored",
        ),
        (
            tenant("a", "tier: Dedicated"),
            "a",
            "needs a pool of 4 shards",
        ),
    ] {
        let mut world = world_of(&[
            tenant("a", "hostnames: [a.test]"),
            with_hostname("web", "shardway", "a.test"),
        ]);
        world.change(events(&manifest));
        let complaints = complaints(&world, name);
        assert!(complaints.contains(expected), "{complaints}");
        assert_eq!(listeners(&world, "web"), 1);
    }
}

#[test]
fn a_listener_set_of_another_tenant_gets_neither_the_names_nor_the_quota_of_its_parent() {
    let open = with_hostname("open", "shared", "a.test").replace(
        "listeners:",
        "allowedListeners: {namespaces: {from: All}}, listeners:",
    );
    let mut world = world_of(&[
        tenant("a", "hostnames: [a.test], quota: {listeners: 1}"),
        default_quota("listeners: 2"),
        open,
    ]);
    // The guest keeps its own names also beyond the quota, with closed listeners.
    for (domain, served, closed) in [
        ("a.test", 1, 0),
        ("team.gw.test", 1, 0),
        ("guest.gw.test", 3, 7),
    ] {
        let wanted = (0..9)
            .map(|n| format!("{{name: l{n}, port: 80, protocol: HTTP, hostname: h{n}.{domain}}}"));
        world.change(events(&format!(
            "apiVersion: gateway.networking.k8s.io/v1\nkind: ListenerSet\nmetadata: {{name: set, namespace: guest}}\n\
             spec: {{parentRef: {{name: open, namespace: team}}, listeners: [{}]}}\n",
            Vec::from_iter(wanted).join(", ")
        )));
        assert_eq!(listeners(&world, "open"), served + closed, "{domain}");
        let translated = world.planner.translation().listeners(&key("open"));
        assert_eq!(
            translated.filter(|(_, of)| !of.is_closed).count(),
            served,
            "{domain}"
        );
    }
}

#[test]
fn an_older_tenant_that_overlaps_ends_no_listener_and_a_removed_hostname_does() {
    for overlap in [
        tenant("0a", "hostnames: [a.test]"),
        tenant("0a", "").replace("tenant: 0a", "tenant: a"),
    ] {
        let mut world = world_of(&[
            tenant("a", "hostnames: [a.test]"),
            with_hostname("member", "shared", "a.test"),
            with_hostname("own", "shardway", "a.test"),
        ]);
        world.change(events(&overlap));
        world.change(events(&with_hostname("new", "shared", "new.a.test")));
        assert_eq!(
            ["member", "own", "new"].map(|name| listeners(&world, name)),
            [1, 1, 0]
        );
        world.change(events(&tenant("a", "")));
        assert_eq!(listeners(&world, "member"), 0);
    }
}

#[test]
fn the_status_has_the_use_of_each_budget() {
    let mut world = world_of(&[tenant(
        "a",
        "budget: {requestsPerSecond: 50, connections: 9, connectionsPerClient: 4}",
    )]);
    let usage = TenantUsage {
        tenant: TenantId::Tenant("a".into()),
        cpu_millis: 0,
        requests_per_sec: 0,
        refused_per_sec: 0,
        connections: 0,
        demand_permille: 0,
        limited_by: None,
        demands: ["requestsPerSecond", "connectionsPerClient"]
            .map(|field| (field.to_owned(), 330))
            .into(),
    };
    let report = Arc::new(ShardUsage {
        tenants: vec![usage].into(),
        ..ShardUsage::default()
    });
    world.planner.observe(
        Duration::ZERO,
        &[0, 1]
            .map(|shard| (ShardId(shard), Arc::clone(&report)))
            .into(),
    );
    let status = world
        .planner
        .tenant_status("a", &BTreeMap::new())
        .map(|status| status.to_json())
        .unwrap();
    let expected = [
        ("requestsPerSecond", 50, 60),
        ("connections", 9, 0),
        ("connectionsPerClient", 4, 30),
    ];
    assert_eq!(
        status["budget"],
        json!(
            expected.map(
                |(name, limit, used)| json!({"name": name, "limit": limit, "usedPercent": used})
            )
        )
    );
}

fn any_manifest() -> impl Strategy<Value = String> {
    prop_oneof![
        "[abc]".prop_map(|label| namespace(&label)),
        ("[ab]", "[xy]", 0..3, 0..3, 0..3).prop_map(|(name, host, gateways, listeners, routes)| {
            tenant(&name, &format!("hostnames: [{host}.test], quota: {{gateways: {gateways}, listeners: {listeners}, routes: {routes}}}"))
        }),
        ("g[123]", "shared|shardway", r"(\*\.)?[xy]\.test").prop_map(|(name, class, host)| with_hostname(&name, &class, &host)),
        ("r[123]", "g[123]").prop_map(|(name, gateway)| route(&name, &gateway, "app")),
    ]
}

proptest! {
    /// Quotas depend on the past, which a new leader knows only from the committed state. It can admit more, because it does not know
    /// the objects that keep their room while they are not served.
    #[test]
    fn a_new_leader_removes_nothing(steps in proptest::collection::vec((any_manifest(), 0..5), 1..25)) {
        let mut world = World::new(SHARED_ADDRESS);
        let mut objects = BTreeMap::new();
        for (text, action) in steps {
            let object = events(&text)[0].key();
            if action == 0 {
                objects.remove(&object);
                world.change(vec![Event::Delete(object)]);
            } else {
                world.change(events(&text));
                objects.insert(object, text);
            }
        }
        let before = ["g1", "g2", "g3"].map(|name| (name, world.entries(name)));
        world.planner = new_planner();
        for text in objects.values().map(String::as_str).chain([CLASS, SHARED_ADDRESS]) {
            world.planner.versions_mut().load(events(text));
        }
        world.planner.restore(&world.committed);
                let change = world.planner.reconcile(&world.committed, &Unread::default());
        world.commit(change.plan);
        for (name, entries) in before {
            let after = world.entries(name);
            prop_assert!(entries.iter().all(|entry| after.contains(entry)), "{name}: {entries:?}, then {after:?}");
        }
    }
}

#[test]
fn the_status_of_a_rejected_tenant_has_its_mistake() {
    let mut world = World::new(&tenant("a", "tier: Shared"));
    world
        .planner
        .versions_mut()
        .follow(vec![Event::Reject(Rejected {
            ingress: None,
            key: api::Kind::Tenant.object("", "a"),
            uid: None,
            generation: 9,
            problems: vec![api::Problem::invalid("spec.tier: unknown")],
            parents: Vec::new(),
            policy: Default::default(),
        })]);
    let status = world
        .planner
        .tenant_status("a", &BTreeMap::new())
        .map(|status| status.to_json())
        .unwrap();
    let accepted = &status["conditions"][0];
    assert_eq!(accepted["status"], "False", "{status}");
    assert_eq!(accepted["observedGeneration"], 9);
}

fn open_gateway(name: &str, class: &str) -> String {
    with_hostname(name, class, &format!("{name}.a.test")).replace(
        "listeners:",
        "allowedListeners: {namespaces: {from: All}}, listeners:",
    )
}

fn listener_set(namespace: &str, name: &str, gateway: &str, fields: &str) -> String {
    format!(
        "\napiVersion: gateway.networking.k8s.io/v1\nkind: ListenerSet\nmetadata: {{name: {name}, namespace: {namespace}}}\n\
         spec: {{parentRef: {{name: {gateway}, namespace: team}}, listeners: [{{name: one, {fields}}}]}}\n"
    )
}

fn set_status(planner: &Planner, namespace: &str, name: &str) -> String {
    let status = planner
        .translation()
        .listener_set_status(&api::ListenerSetKey::new(namespace, name));
    status.unwrap().conditions[0].message.to_string()
}

const ALL_ACCEPTED: &str = "all listeners are accepted";

#[test]
fn a_listener_set_waits_for_the_quota_of_its_own_tenant_also_under_a_new_leader() {
    for class in ["shardway", "shared"] {
        let set = |namespace: &str, name: &str| {
            listener_set(
                namespace,
                name,
                "open",
                &format!("port: 80, protocol: HTTP, hostname: {name}.{namespace}.gw.test"),
            )
        };
        let first = [
            tenant("a", "hostnames: [a.test]"),
            default_quota("listeners: 1"),
            open_gateway("open", class),
            set("b", "z"),
        ];
        let later = [set("b", "w"), set("c", "w")];
        let mut world = world_of(&first);
        world.change(events(&later.join("---")));
        // Without the committed state, it gives the room to the first name.
        let mut next = world_of(&[&first[..], &later].concat()).planner;
        next.restore(&world.committed);
        next.reconcile(&world.committed, &Unread::default());
        // The first reconciliation of a leader needs no earlier call for that.
        let mut elected = world_of(&[&first[..], &later].concat()).planner;
        elected.stop_leading();
        elected.reconcile(&world.committed, &Unread::default());
        for planner in [&world.planner, &next, &elected] {
            let refusal = set_status(planner, "b", "w");
            assert!(
                refusal.contains("1 of 1 listeners; delete one, or ask"),
                "{refusal}"
            );
            assert_eq!(set_status(planner, "b", "z"), ALL_ACCEPTED);
            assert_eq!(set_status(planner, "c", "w"), ALL_ACCEPTED);
        }
        assert_eq!(complaints(&world, "a"), "");
        world.change(vec![Event::Delete(Kind::ListenerSet.object("b", "z"))]);
        assert_eq!(set_status(&world.planner, "b", "w"), ALL_ACCEPTED);
    }
}

#[test]
fn the_secrets_of_listener_sets_above_the_quota_are_not_read() {
    let mut world = world_of(&[
        default_quota("certificates: 1"),
        open_gateway("open", "shardway"),
    ]);
    for name in ["x", "w"] {
        let fields = format!(
            "port: 443, protocol: HTTPS, hostname: {name}.test, tls: {{certificateRefs: [{{name: {name}}}]}}"
        );
        world.change(events(&listener_set("b", name, "open", &fields)));
    }
    assert_eq!(
        world.planner.versions().named_objects(),
        [Kind::Secret.object("b", "x")].into()
    );
    assert!(set_status(&world.planner, "b", "w").contains("raise spec.quota.certificates"));
}

#[test]
fn a_hostname_of_the_shared_address_passes_between_the_listener_sets_of_two_members() {
    let set = |gateway| {
        listener_set(
            "team",
            gateway,
            gateway,
            "port: 80, protocol: HTTP, hostname: shop.a.test",
        )
    };
    let mut world = world_of(&[
        tenant("a", "hostnames: [a.test]"),
        open_gateway("g1", "shared"),
        open_gateway("g2", "shared"),
        set("g2"),
    ]);
    let counts = |world: &World| ["g1", "g2"].map(|name| listeners(world, name));
    world.change(events(&set("g1")));
    assert_eq!(counts(&world), [2, 1]);
    world.change(vec![Event::Delete(Kind::ListenerSet.object("team", "g1"))]);
    assert_eq!(counts(&world), [1, 2]);
}
