//! HTTP/3 gets a UDP port of its own, and never costs a listener its TCP port.

use api::condition::{Reason, types};
use api::{Kind, PoolKey};
use api_snapshot::GatewayEntry;
use api_snapshot::config::{ClientField, Http3};
use api_snapshot::usage::ShardUsage;

use super::unread::secret;
use super::*;

const HTTPS: &str =
    "{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}";
const UDP: &str = "{name: udp, port: 443, protocol: UDP}";

fn with_listeners(name: &str, listeners: &str) -> String {
    format!("{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{namespace: team, name: {name}}},
      spec: {{gatewayClassName: shardway, addresses: [{{value: 127.9.0.1}}], allowedListeners: {{namespaces: {{from: All}}}}, listeners: [{listeners}]}}}}")
}

fn policy(fields: &str) -> String {
    format!("{{apiVersion: shardway.dev/v1alpha1, kind: ClientPolicy, metadata: {{namespace: team, name: quic}},
      spec: {{targetRefs: [{{group: gateway.networking.k8s.io, kind: Gateway, name: web}}], {fields}}}}}")
}

fn pool(fields: &str) -> String {
    format!(
        "{{apiVersion: shardway.dev/v1alpha1, kind: ShardPool, metadata: {{namespace: system, name: default}}, spec: {{{fields}}}}}"
    )
}

impl World {
    fn with_https(planner: Planner) -> Self {
        let mut world = Self {
            planner,
            committed: RoutingSnapshot::default(),
            index: 0,
        };
        world.change(vec![secret("cert")]);
        world.apply_all(&[CLASS.into(), with_listeners("web", HTTPS)]);
        world
    }

    fn apply_all(&mut self, manifests: &[String]) {
        self.change(events(&manifests.join("\n---\n")));
    }

    /// What shards get for the listener `https`, which must be served.
    fn http3(&self) -> Option<Http3> {
        let entries = self.committed.gateway(&key("web")).unwrap().tip_entries();
        let (_, entry) = entries
            .iter()
            .find(|(key, _)| decode("key", key).ok() == Some(listener("https")))
            .unwrap();
        let Ok(GatewayEntry::Listener(spec)) = decode("entry", entry) else {
            panic!("no listener");
        };
        assert!(!spec.is_closed);
        spec.client_settings
            .iter()
            .find_map(|setting| match setting.field {
                ClientField::Http3(http3) => Some(http3),
                _ => None,
            })
    }

    fn bound_ports(&self) -> Vec<PortKey> {
        self.planner
            .allocator()
            .bindings(&key("web"))
            .unwrap()
            .keys()
            .copied()
            .collect()
    }

    /// The message of `Programmed` of the ClientPolicy.
    fn effect_of_policy(&self) -> String {
        let policy = Kind::ClientPolicy.object("team", "quic");
        let conditions = self
            .planner
            .translation()
            .status(&policy)
            .unwrap()
            .conditions();
        let programmed = conditions.iter().find(|one| one.type_ == types::PROGRAMMED);
        programmed.unwrap().message.to_string()
    }

    /// The reason and the message of `HTTP3Omitted`.
    fn omission(&self) -> Option<(Reason, String)> {
        let status = self
            .planner
            .translation()
            .gateway_status(&key("web"))
            .unwrap();
        let mut conditions = status.listeners[0].conditions.iter();
        let found = conditions.find(|condition| condition.type_ == types::HTTP3_OMITTED)?;
        Some((found.reason, found.message.to_string()))
    }
}

#[test]
fn the_udp_port_comes_and_goes_with_the_policy() {
    let mut world = World::with_https(new_planner());
    let facts = world.committed.facts().len();
    assert_eq!((world.http3(), world.omission()), (None, None));
    world.apply_all(&[policy("http3: {advertisedPort: 8443}")]);
    let expected = Http3 {
        advertised_port: Some(8443),
        delay_secs: 1,
    };
    assert_eq!((world.http3(), world.omission()), (Some(expected), None));
    assert_eq!(world.bound_ports(), [PortKey::tcp(443), PortKey::udp(443)]);
    world.change(vec![Event::Delete(
        Kind::ClientPolicy.object("team", "quic"),
    )]);
    assert_eq!(
        (world.http3(), world.committed.facts().len()),
        (None, facts)
    );
}

#[test]
fn in_a_cluster_the_pool_must_allow_it() {
    let mut world = World::with_https(Planner::new(Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Services,
        translate: operator_translate::Settings {
            pool: Some(PoolKey::new("system", "default")),
            ..operator_translate::Settings::default()
        },
    }));
    world.apply_all(&[policy("http3: {}")]);
    let steps = [
        ("shards: 2", None),
        ("http3: Allowed", Some(10)),
        ("http3: Allowed, loadBalancerDelaySeconds: 90", Some(90)),
        ("http3: Forbidden", None),
    ];
    for (fields, delay) in steps {
        world.apply_all(&[pool(fields)]);
        assert_eq!(
            world.http3().map(|http3| http3.delay_secs),
            delay,
            "{fields}"
        );
        assert_eq!(
            world.omission().map(|(reason, _)| reason),
            delay.is_none().then_some(Reason::NotAllowed)
        );
        assert_eq!(
            world.bound_ports().contains(&PortKey::udp(443)),
            delay.is_some()
        );
    }
}

#[test]
fn the_status_says_what_rules_it_out() {
    // The policy, further listeners, a part of the message, and whether the port has HTTP/3 for other listeners.
    let cases = [
        (
            "proxyProtocol: {mode: Optional, trustedCIDRs: [10.0.0.0/8]}",
            "",
            "PROXY",
            false,
        ),
        ("headerCase: Lower", UDP, "a UDP listener", false),
        ("tls: {maxVersion: '1.2'}", "", "TLS 1.3", true),
        ("alpn: [http/1.1]", "", "lacks h3", true),
    ];
    for (fields, other, text, has_port) in cases {
        let mut world = World::with_https(new_planner());
        world.apply_all(&[
            policy(&format!("http3: {{}}, {fields}")),
            with_listeners("web", &format!("{HTTPS}, {other}")),
        ]);
        let (reason, message) = world.omission().unwrap();
        assert!(
            reason == Reason::ProtocolConflict && message.contains(text),
            "{message}"
        );
        assert_eq!(world.http3().is_some(), has_port, "{fields}");
        let effect = world.effect_of_policy();
        assert!(
            effect.ends_with(&format!("; a listener lacks http3: {message}")),
            "{effect}"
        );
    }
}

#[test]
fn a_tls_listener_opens_the_udp_port_only_for_guests() {
    const TLS: &str = "{name: https, port: 443, protocol: TLS, tls: {mode: Passthrough}}";
    let for_sets = with_listeners("web", TLS);
    let alone = for_sets.replace("from: All", "from: None");
    let shared_class = "{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: shared}, spec: {
      controllerName: shardway.dev/gateway-controller, parametersRef: {group: gateway.networking.k8s.io, kind: Gateway, namespace: team, name: web}}}";
    for (manifests, has_guests) in [
        (vec![alone.clone()], false),
        (vec![for_sets], true),
        (vec![alone, shared_class.into()], true),
    ] {
        let mut world = World::with_https(new_planner());
        world.apply_all(&[policy("http3: {}")]);
        world.apply_all(&manifests);
        assert_eq!(world.http3().is_some(), has_guests, "{manifests:?}");
        assert_eq!(world.effect_of_policy() == "in effect: http3", has_guests);
    }
}

#[test]
fn a_listener_set_cannot_take_the_udp_port() {
    let mut world = World::with_https(new_planner());
    let set = format!("{{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {{namespace: guest, name: set}},
      spec: {{parentRef: {{namespace: team, name: web}}, listeners: [{UDP}]}}}}");
    world.apply_all(&[set]);
    let with_udp = world.entries("web").len();
    world.apply_all(&[policy("http3: {}")]);
    assert!(world.http3().is_some());
    assert_eq!(world.entries("web").len(), with_udp - 1);
    world.apply_all(&[policy("headerCase: Lower")]);
    assert_eq!(world.entries("web").len(), with_udp);
}

#[test]
fn without_its_udp_port_the_listener_is_served_over_tcp() {
    let mut world = World::with_https(new_planner());
    world.apply_all(&[with_listeners("other", UDP)]);
    world.apply_all(&[policy("http3: {}")]);
    assert_eq!(world.http3(), None);
    world.change(vec![Event::Delete(Kind::Gateway.object("team", "other"))]);
    assert!(world.http3().is_some());
    // A shard cannot bind it.
    let (port, _) = world
        .planner
        .binding_of(&key("web"), &ListenerKey::from("https"), true)
        .unwrap();
    assert_eq!(port, PortKey::udp(443));
    world
        .planner
        .exclude_port(&key("web"), port, "in use".into(), false, Duration::ZERO);
    let plan = world.planner.replan(&world.committed, [&key("web")]);
    world.commit(plan);
    assert_eq!(world.http3(), None);
}

#[test]
fn a_listener_that_waits_for_its_secret_follows_the_others_of_its_port() {
    let mut world = World::with_https(new_planner());
    world
        .planner
        .versions_mut()
        .environment()
        .enable_reads_by_name();
    let waiting = HTTPS.replace("cert}", "unread}");
    let other = HTTPS.replace("name: https", "name: other, hostname: b.test");
    world.apply_all(&[with_listeners("web", &format!("{waiting}, {other}"))]);
    world.apply_all(&[policy("http3: {}")]);
    assert!(world.http3().is_some());
    world.apply_all(&[policy("headerCase: Lower")]);
    assert_eq!(
        (world.http3(), world.bound_ports()),
        (None, vec![PortKey::tcp(443)])
    );
}

/// The seconds for which shard 1 is leaving, if it reports QUIC connections for this time.
fn seconds_of_leaving(connections_last: u64) -> u64 {
    let mut world = World::with_https(new_planner());
    world.planner.set_main_sizing(api_pool::Sizing {
        drained: [1].into(),
        ..api_pool::Sizing::fixed(2, 1)
    });
    let (shards, mut leaving) = ([ShardId(0), ShardId(1)], 0);
    for now in (0..700).map(Duration::from_secs) {
        let reports = shards.map(|shard| {
            let has_connections = shard == ShardId(1) && leaving < connections_last;
            let usage = ShardUsage {
                cpu_millis_max: 1000,
                draining_quic: Vec::from_iter(has_connections.then(|| key("web"))),
                ..ShardUsage::default()
            };
            (shard, usage.into())
        });
        let reports = reports.into();
        world.planner.observe(now, &reports);
        let plan = world.planner.plan_pool(&world.committed, now, &reports);
        world.commit(plan);
        while let Some((plan, steps)) = world.planner.next_moves(&world.committed, now) {
            world.commit(plan);
            world.planner.moved(&steps, Revision(world.index));
        }
        world
            .planner
            .serving(&key("web"), Revision(world.index), shards.into());
        let placement = world.planner.allocator().placement(&key("web")).unwrap();
        leaving += u64::from(placement.leaving == [ShardId(1)]);
    }
    leaving
}

#[test]
fn a_move_waits_for_the_connections_of_the_old_shard_for_at_most_ten_minutes() {
    let [none, some, endless] = [0, 100, u64::MAX].map(seconds_of_leaving);
    assert!(
        (1..=11).contains(&none) && (100..=103).contains(&some) && (600..=603).contains(&endless),
        "{none} {some} {endless}"
    );
}

#[test]
fn a_gateway_that_stays_follows_the_pool_that_it_is_in() {
    let planner = || {
        Planner::new(Settings {
            shards: 2,
            shards_per_gateway: 2,
            address_mode: AddressMode::Services,
            translate: operator_translate::Settings {
                pool: Some(PoolKey::new("system", "default")),
                ..operator_translate::Settings::default()
            },
        })
    };
    let of_other_pool = "parametersRef: {group: shardway.dev, kind: ShardPool, namespace: system, name: other}, controllerName";
    let other_class = CLASS.replace("controllerName", of_other_pool);
    let tenant = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: default}, spec: {gatewayClasses: [none]}}";
    let missing_parameters = with_listeners("web", HTTPS).replace(
        "addresses:",
        "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: missing}}, addresses:",
    );
    for (own, other) in [("Allowed", "Forbidden"), ("Forbidden", "Allowed")] {
        for obstacle in [tenant, &missing_parameters] {
            let mut world = World::with_https(planner());
            super::guests::lead_at(&mut world, api_snapshot::Level::POOLS);
            world.index = world.committed.revision().0;
            let manifests = [
                with_listeners("web", HTTPS),
                policy("http3: {}"),
                pool(&format!("http3: {own}")),
                pool(&format!("http3: {other}")).replace("default", "other"),
                obstacle.into(),
                other_class.clone(),
            ];
            for manifest in &manifests {
                world.apply_all(std::slice::from_ref(manifest));
            }
            assert_eq!(world.http3().is_some(), own == "Allowed", "{obstacle}");
            world.planner = planner();
            let mut objects = events(&manifests.join("\n---\n"));
            objects.push(secret("cert"));
            world.planner.versions_mut().load(objects);
            world.resync(&Unread::default());
            assert_eq!(world.http3().is_some(), own == "Allowed", "{obstacle}");
        }
    }
}
