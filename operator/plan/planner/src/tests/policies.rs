//! The facts of policies, and their entries while objects cannot be read.

use std::sync::Arc;

use api::Kind;
use api_snapshot::backup::Backup;
use api_snapshot::config::PolicySpec;
use api_snapshot::policy_facts::{GatewaySecret, Peers};
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Delta, Fact, FactKey, GatewayEntry, Op, view};

use super::specs::read;
use super::*;
use operator_versions::committed_fact;

const LIMIT: &str = "
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {name: limit, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  rateLimits: [{name: all, rate: {count: 1, interval: 1s}}]
";
const KEYS: &str = "
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {name: keys, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  apiKey: {secretRef: {name: keys}}
";
const SECRET: &str = "
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: team}
stringData: {client: key}
";

/// The route is the last one.
fn manifests() -> Vec<String> {
    let mut manifests = Vec::from([CLASS, LIMIT, KEYS, SECRET].map(str::to_owned));
    manifests.extend([
        gateway("web", "127.1.0.1", &[80]),
        service("shop", "10.0.0.1:80"),
        route("shop", "web", "shop"),
    ]);
    manifests
}

impl World {
    fn with_policies() -> Self {
        let mut world = Self::at_level(3, &manifests()[..1]);
        world.planner.set_secret_seed([1; 32]);
        world.change(read(&manifests(), 1));
        world
    }

    fn secret(&self) -> Option<GatewaySecret> {
        match committed_fact(&self.committed, &FactKey::GatewaySecret(key("web")))? {
            Fact::GatewaySecret(secret) => Some(secret),
            other => panic!("{other:?}"),
        }
    }

    fn has_policy_data(&self) -> bool {
        view::facts(self.committed.facts())
            .iter()
            .any(|(key, _)| matches!(key, FactKey::PolicyData(_)))
    }

    /// The ports in the fact of the peers, after these shards have reported these ports.
    fn peers_after(&mut self, reports: &[(u32, u16)]) -> Option<Vec<u16>> {
        let reports = reports.iter().map(|(shard, port)| {
            let peer_address = Some(([127, 0, 0, 1], *port).into());
            (
                ShardId(*shard),
                Arc::new(ShardUsage {
                    peer_address,
                    ..ShardUsage::default()
                }),
            )
        });
        let plan = self
            .planner
            .plan_pool(&self.committed, Duration::ZERO, &reports.collect());
        self.commit(plan);
        match committed_fact(&self.committed, &FactKey::Peers)? {
            Fact::Peers(Peers(peers)) => {
                Some(peers.iter().map(|(_, address)| address.port()).collect())
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_secret_outlasts_its_leader_and_goes_with_the_last_policy_that_needs_it() {
    let mut world = World::with_policies();
    let secret = world.secret().unwrap();
    world.restart_with(read(&manifests(), 1), &Unread::default());
    world.planner.set_secret_seed([2; 32]);
    world.change(read(&[LIMIT.replace("count: 1", "count: 2")], 1));
    assert_eq!(world.secret().unwrap().0, secret.0);

    world.change(vec![Event::Delete(
        Kind::TrafficPolicy.object("team", "limit"),
    )]);
    assert!(world.secret().is_none() && world.has_policy_data());
    world.change(vec![Event::Delete(Kind::Gateway.object("team", "web"))]);
    assert!(!world.has_policy_data());
}

#[test]
fn a_silent_shard_stays_a_peer() {
    let mut world = World::with_policies();
    assert_eq!(
        world.peers_after(&[(0, 7000), (1, 7001)]),
        Some(vec![7000, 7001])
    );
    assert_eq!(world.peers_after(&[(1, 7011)]), Some(vec![7000, 7011]));
    world.change(vec![Event::Delete(
        Kind::TrafficPolicy.object("team", "limit"),
    )]);
    assert_eq!(world.peers_after(&[(0, 7000)]), None);
}

fn policy_entries(world: &World) -> Vec<PolicySpec> {
    let entries = world.committed.gateway(&key("web")).unwrap().tip_entries();
    Vec::from_iter(
        entries
            .iter()
            .filter_map(|(_, value)| match decode("entry", value).unwrap() {
                GatewayEntry::Policy(policy) => Some(policy),
                _ => None,
            }),
    )
}

/// The name of the first field of each policy entry for the route.
fn fields_of_route(world: &World) -> Vec<&'static str> {
    let fields = policy_entries(world)
        .into_iter()
        .filter(|policy| policy.target.route().is_some())
        .map(|policy| policy.fields[0].name());
    let mut fields = Vec::from_iter(fields);
    fields.sort_unstable();
    fields
}

#[test]
fn an_unread_route_keeps_its_policies_and_a_new_one_closes_it() {
    let mut world = World::with_policies();
    let unread = Unread {
        kinds: [(Kind::HttpRoute, None)].into(),
        ..Unread::default()
    };
    world.restart_with(read(manifests().split_last().unwrap().1, 1), &unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
    assert!(world.secret().is_some() && world.has_policy_data());

    let first = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}, ";
    world.change(read(&[KEYS.replace("targetRefs: [", first)], 1));
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);

    let new = Kind::SecurityPolicy.object("team", "new");
    assert!(world.planner.versions().kept().keeps_because_of(&new));
    world.change(read(
        &[KEYS.replace("name: keys, namespace", "name: new, namespace")],
        1,
    ));
    world.resync(&unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits", "spec"]);
    world.change(vec![Event::Delete(new)]);
    world.resync(&unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
}

#[test]
fn a_policy_that_is_invalid_or_unread_after_a_restart_keeps_its_last_version() {
    let unread = Unread {
        kinds: [(Kind::SecurityPolicy, None)].into(),
        ..Unread::default()
    };
    for (replacement, unread) in [
        (KEYS.replace("apiKey", "apikey"), Unread::default()),
        ("\n".into(), unread),
    ] {
        let mut world = World::with_policies();
        let entries = |world: &World| {
            world
                .committed
                .gateway(&key("web"))
                .unwrap()
                .tip_hash_after(&[])
        };
        let (before, mut manifests) = (entries(&world), manifests());
        manifests[2] = replacement;
        world.restart_with(read(&manifests, 1), &unread);
        assert_eq!(entries(&world), before);
    }
}

#[test]
fn the_old_target_of_a_mistyped_policy_stays_protected_across_restarts() {
    for sees_edit in [true, false] {
        let (mut world, mut manifests) = (World::with_policies(), manifests());
        manifests[2] = KEYS.replace("name: shop", "name: shoq");
        if sees_edit {
            world.change(read(&manifests, 1));
        }
        for created_at in [1, 2] {
            world.restart_with(read(&manifests, created_at), &Unread::default());
            assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
            assert!(
                world
                    .plan(read(&manifests, created_at))
                    .plan
                    .delta
                    .is_empty()
            );
        }
        let mut invalid = manifests.clone();
        invalid[2].push_str("typo: 1\n");
        world.restart_with(read(&invalid, 1), &Unread::default());
        assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);

        // A released target stays released when the new one is deleted.
        world.change(read(&manifests, 1));
        world.change(read(&[route("shoq", "web", "shop")], 1));
        world.restart_with(read(&manifests, 1), &Unread::default());
        assert_eq!(fields_of_route(&world), ["rateLimits"]);
    }
}

#[test]
fn a_traffic_policy_keeps_its_old_target_only_for_limits() {
    let timeout = LIMIT.replace(
        "rateLimits: [{name: all, rate: {count: 1, interval: 1s}}]",
        "timeouts: {request: 5s}",
    );
    for (policy, expected) in [
        (LIMIT, &["apiKey", "rateLimits"][..]),
        (&timeout, &["apiKey"]),
    ] {
        let (mut world, mut manifests) = (World::with_policies(), manifests());
        super::guests::lead_at(&mut world, api_snapshot::Level::FORMER_LIMITS);
        world.index = world.committed.revision().0;
        manifests[1] = policy.replace("name: shop", "name: shoq");
        world.change(read(&manifests, 1));
        assert_eq!(fields_of_route(&world), expected);
        world.restart_with(read(&manifests, 1), &Unread::default());
        assert_eq!(fields_of_route(&world), expected);
        world.change(read(&[route("shoq", "web", "shop")], 1));
        world.restart_with(read(&manifests, 1), &Unread::default());
        assert_eq!(fields_of_route(&world), ["apiKey"]);
    }
}

/// As in a namespace whose specs exceed their limit.
fn lose_spec(world: &mut World, object: &ObjectKey) {
    let delta = Delta {
        specs: vec![Op::remove(object)],
        ..Delta::default()
    };
    world.commit(Plan {
        delta,
        ..Plan::default()
    });
}

#[test]
fn a_policy_without_a_readable_target_and_without_a_spec_keeps_its_entries() {
    let policy = Kind::SecurityPolicy.object("team", "keys");
    for (replacement, unread) in [
        (KEYS.replace("targetRefs", "targets"), Unread::default()),
        ("\n".into(), Unread::any()),
    ] {
        let (mut world, mut manifests) = (World::with_policies(), manifests());
        lose_spec(&mut world, &policy);
        manifests[2] = replacement;
        world.restart_with(read(&manifests, 1), &unread);
        assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
        assert!(world.has_policy_data() && world.resync(&unread).delta.is_empty());

        assert!(world.planner.versions().kept().keeps_because_of(&policy));
        assert!(
            !world
                .planner
                .versions()
                .kept()
                .keeps_because_of(&Kind::SecurityPolicy.object("other", "keys"))
        );
        world.change(vec![Event::Delete(policy.clone())]);
        world.resync(&Unread::default());
        assert_eq!(fields_of_route(&world), ["rateLimits"]);
    }
}

#[test]
fn a_kept_policy_loses_its_authorizer_with_the_grant() {
    let grant = "
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: auth, namespace: other}
spec: {from: [{group: shardway.dev, kind: SecurityPolicy, namespace: team}], to: [{group: '', kind: Service}]}
";
    let calls = |world: &World| {
        policy_entries(world)
            .into_iter()
            .any(|policy| GatewayEntry::Policy(policy).backends().next().is_some())
    };
    let (mut world, mut manifests) = (World::with_policies(), manifests());
    manifests[2] = KEYS.replace(
        "apiKey: {secretRef: {name: keys}}",
        "extAuth: {backendRef: {name: auth, namespace: other, port: 80}}",
    );
    manifests.extend([
        grant.into(),
        service("auth", "10.0.0.2:80").replace("team", "other"),
    ]);
    world.change(read(&manifests, 1));
    manifests.retain(|text| !text.contains("parentRefs"));
    let unread = Unread {
        kinds: [(Kind::HttpRoute, None)].into(),
        ..Unread::default()
    };
    world.restart_with(read(&manifests, 1), &unread);
    assert!(calls(&world));
    world.change(vec![Event::Delete(
        Kind::ReferenceGrant.object("other", "auth"),
    )]);
    let gateways = world.planner.versions().kept().kept_rules_into("other");
    let plan = world.planner.replan(&world.committed, &gateways);
    world.commit(plan);
    assert!(!calls(&world));
    assert_eq!(fields_of_route(&world), ["extAuth", "rateLimits"]);
}

#[test]
fn a_new_security_policy_closes_its_target_in_an_unread_gateway() {
    let unread = Unread {
        kinds: [(Kind::Gateway, None)].into(),
        ..Unread::default()
    };
    let closed = |world: &World| {
        let refusals = policy_entries(world)
            .into_iter()
            .filter(PolicySpec::is_refusal);
        String::from_iter(refusals.map(|policy| format!("{:?}", policy.target.level())))
    };
    for (namespace, target, expected) in [
        ("team", "HTTPRoute, name: shop", "Route"),
        ("team", "Gateway, name: web", "Gateway"),
        ("other", "Gateway, name: web", ""),
        ("shardway-system", "GatewayClass, name: shardway", "Gateway"),
        ("shardway-system", "GatewayClass, name: other", ""),
    ] {
        let (mut world, mut manifests) = (World::with_policies(), manifests());
        manifests.retain(|text| !text.contains("gatewayClassName"));
        assert_eq!(
            world
                .restart_with(read(&manifests, 1), &unread)
                .delta
                .gateways,
            []
        );
        let new = Kind::SecurityPolicy.object(namespace, "new");
        assert!(world.planner.versions().kept().keeps_because_of(&new));
        let text = KEYS.replace(
            "keys, namespace: team",
            &format!("new, namespace: {namespace}"),
        );
        world.change(read(&[text.replace("HTTPRoute, name: shop", target)], 1));
        world.resync(&unread);
        assert_eq!(closed(&world), expected, "{target}");
        assert_eq!(world.resync(&unread).delta.gateways, []);
        world.change(vec![Event::Delete(new)]);
        world.resync(&unread);
        assert_eq!(closed(&world), "");
        assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
    }
}

#[test]
fn routes_that_come_and_go_with_their_policies_are_never_open() {
    let mut world = World::at_level(3, &[CLASS.into(), gateway("web", "127.1.0.1", &[80])]);
    let names = Vec::from_iter((0..40).map(|number| format!("r{number}")));
    let pairs = names.iter().flat_map(|name| {
        [
            route(name, "web", "shop"),
            KEYS.replace("keys", name).replace("shop", name),
        ]
    });
    let created = read(&Vec::from_iter(pairs), 1);
    let deleted = created
        .iter()
        .rev()
        .map(|event| Event::Delete(event.key()))
        .collect();
    for (events, entries) in [(created, 82), (deleted, 2)] {
        let mut intake = Intake::default();
        for event in events {
            intake.push(event, |namespace| {
                api::TenantId::Namespace(namespace.into())
            });
        }
        while !intake.is_empty() {
            world.change(intake.step(|_| false));
            let entries = world.entries("web");
            for name in &names {
                let policy = GatewayEntryKey::Policy(Kind::SecurityPolicy.object("team", name), 0);
                assert_eq!(
                    entries.contains(&rule(name)),
                    entries.contains(&policy),
                    "{name}"
                );
            }
        }
        assert_eq!(world.entries("web").len(), entries);
    }
}

#[test]
fn a_policy_of_the_class_changes_one_entry_of_each_gateway() {
    let mut world = World::with_policies();
    world.change(read(
        &[
            gateway("other", "127.1.0.2", &[80]),
            route("blog", "other", "shop"),
        ],
        1,
    ));
    let text = LIMIT
        .replace("team", "shardway-system")
        .replace("HTTPRoute, name: shop", "GatewayClass, name: shardway");
    let policy = Kind::TrafficPolicy.object("shardway-system", "limit");
    for events in [read(&[text], 1), vec![Event::Delete(policy.clone())]] {
        let change = world.plan(events);
        let ops = change
            .plan
            .delta
            .gateways
            .iter()
            .flat_map(|delta| &delta.ops);
        let keys: Vec<GatewayEntryKey> = ops.map(|op| decode("key", &op.key).unwrap()).collect();
        assert_eq!(keys, vec![GatewayEntryKey::Policy(policy.clone(), 0); 2]);
        assert_eq!(change.statuses, [policy.clone()].into());
        world.commit(change.plan);
    }
}

#[test]
fn no_status_entry_or_backup_contains_a_secret() {
    let contains =
        |bytes: &[u8], part: &[u8]| bytes.windows(part.len()).any(|window| window == part);
    let mut world = World::with_policies();
    let fields = "basicAuth: {secretRef: {name: keys}}\n  oidc: {issuer: 'https://id.test', secretRef: {name: keys}}\n  apiKey";
    let data = r#"auth: "ann:{SHA}hunter2\nhunter2\nbob:hunter2", client-id: hunter2, client-secret: hunter2"#;
    world.change(read(
        &[
            KEYS.replace("apiKey", fields),
            SECRET.replace("client: key", data),
        ],
        1,
    ));
    let facts = api_snapshot::encode(&world.committed.facts().to_ops());
    let statuses = format!(
        "{:?}",
        Vec::from_iter(world.planner.translation().statuses())
    );
    assert!(statuses.contains("line 2 of auth"), "{statuses}");
    let shown = [
        statuses.into_bytes(),
        api_snapshot::encode(&policy_entries(&world)),
        Backup::for_export(&world.committed).to_bytes(),
    ];
    for secret in [&b"hunter2"[..], &world.secret().unwrap().0] {
        assert!(contains(&facts, secret));
        assert!(!shown.iter().any(|bytes| contains(bytes, secret)));
    }
}

#[test]
fn a_policy_that_grows_beyond_its_listener_closes_an_unread_gateway() {
    let unread = Unread {
        kinds: [(Kind::Gateway, None)].into(),
        ..Unread::default()
    };
    let on = |target| KEYS.replace("HTTPRoute, name: shop", target);
    let (mut world, mut manifests) = (World::with_policies(), manifests());
    manifests[2] = on("Gateway, name: web, sectionName: p80");
    world.change(read(&manifests[2..3], 2));
    manifests.retain(|text| !text.contains("gatewayClassName"));
    world.restart_with(read(&manifests, 2), &unread);
    assert!(!policy_entries(&world).iter().any(PolicySpec::is_refusal));
    world.change(read(&[on("Gateway, name: web")], 3));
    world.resync(&unread);
    assert!(policy_entries(&world).iter().any(PolicySpec::is_refusal));
    assert_eq!(world.resync(&unread).delta.gateways, []);
}

#[test]
fn a_removed_target_loses_its_exemption_although_another_target_is_missing() {
    let mut world = World::with_policies();
    let exempting = format!("{KEYS}  disable: [basicAuth]\n");
    for (generation, name, is_exempt) in [(2, "name: shop", true), (3, "name: gone", false)] {
        world.change(read(&[exempting.replace("name: shop", name)], generation));
        assert_eq!(
            policy_entries(&world)
                .iter()
                .any(|entry| !entry.merging.disabled.is_empty()),
            is_exempt
        );
        assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
    }
}

#[test]
fn the_edits_of_a_policy_reach_a_target_that_the_api_server_does_not_list() {
    let with = |fields: &str| KEYS.replace("apiKey: {secretRef: {name: keys}}", fields);
    for (kind, marker) in [
        (Kind::HttpRoute, "parentRefs"),
        (Kind::Gateway, "gatewayClassName"),
    ] {
        let unread = Unread {
            kinds: [(kind, None)].into(),
            ..Unread::default()
        };
        let (mut world, mut manifests) = (World::at_level(4, &manifests()), manifests());
        manifests.retain(|text| !text.contains(marker));
        world.restart_with(read(&manifests, 1), &unread);
        for (fields, expected) in [
            (
                "clientIPs: {allow: [10.0.0.0/8]}",
                ["clientIPs", "rateLimits"],
            ),
            // Shards do not have this Secret.
            (
                "basicAuth: {secretRef: {name: users}}",
                ["rateLimits", "spec"],
            ),
        ] {
            world.change(read(&[with(fields)], 1));
            world.resync(&unread);
            assert_eq!(fields_of_route(&world), expected, "{kind}");
            assert_eq!(world.resync(&unread).delta.gateways, []);
        }
    }
}

#[test]
fn a_broken_file_can_hide_any_object_without_a_change() {
    for at in 0..manifests().len() {
        let (mut world, mut readable) = (World::with_policies(), manifests());
        let hidden = readable.remove(at);
        assert_eq!(
            world.restart_with(read(&readable, 1), &Unread::any()),
            Plan::default(),
            "{hidden}"
        );
        assert!(
            world.planner.versions().kept().waits_for_unread()
                && !world.planner.versions().kept().keeps_entries()
        );
        assert_ne!(
            world.resync(&Unread::default()),
            Plan::default(),
            "{hidden}"
        );
    }
}

#[test]
fn a_policy_that_may_select_other_routes_lifts_nothing_on_an_unlisted_one() {
    let selecting = |tier: &str, more: &str| {
        let named = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]";
        let selector =
            format!("targetSelectors: [{{kind: HTTPRoute, matchLabels: {{tier: {tier}}}}}]");
        KEYS.replace(named, &selector) + more
    };
    let mut manifests = manifests();
    manifests[2] = selecting("internal", "");
    let route = manifests.pop().unwrap().replacen(
        "metadata: {",
        "metadata: {labels: {tier: internal}, ",
        1,
    );
    let mut world = World::at_level(4, &[&manifests[..], &[route]].concat());
    let unread = Unread {
        kinds: [(Kind::HttpRoute, None)].into(),
        ..Unread::default()
    };
    let before = policy_entries(&world);
    world.restart_with(read(&manifests, 1), &unread);
    assert_eq!(policy_entries(&world), before);
    world.change(read(&[selecting("public", "  disable: [jwt]\n")], 2));
    world.resync(&unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
    assert!(
        policy_entries(&world)
            .iter()
            .all(|policy| policy.merging.disabled.is_empty())
    );
}
