//! Who decides the protocol and the settings of a port that ListenerSets share. The Gateway is in the
//! namespace `team`. The names of namespaces give the ages: `a` is the oldest.

use api::{Kind, ListenerOwner, ListenerSetKey};
use api_snapshot::config::{ClientFieldKind, ListenerSpec};
use operator_neighbourhood::Drafts;
use operator_objects::spec::Object;
use operator_translate::Translation;
use operator_versions::committed_listener;

use super::owned_names::{object, tenant, web};
use super::*;

const OTHER_PORT: &str = "{name: own, port: 81, protocol: HTTP}";
const PROXY: &str = "proxyProtocol: {mode: Required, trustedCIDRs: [10.0.0.0/8]}";
const OPTIONAL_PROXY: &str = "proxyProtocol: {mode: Optional, trustedCIDRs: [10.0.0.0/8]}";

/// A listener for `NAMESPACE.test`, if its protocol has hostnames.
fn listener_of(namespace: &str, protocol: &str, port: u16) -> String {
    let more = match protocol {
        "TLS" => format!("hostname: {namespace}.test, tls: {{mode: Passthrough}}"),
        "HTTP" => format!("hostname: {namespace}.test"),
        _ => String::new(),
    };
    let name = protocol.to_lowercase();
    format!("{{name: {name}, port: {port}, protocol: {protocol}, {more}}}")
}

fn set_with(namespace: &str, listeners: &str) -> String {
    let spec = format!("parentRef: {{namespace: team, name: web}}, listeners: [{listeners}]");
    object("ListenerSet", namespace, &spec)
}

fn set(namespace: &str, protocol: &str, port: u16) -> String {
    set_with(namespace, &listener_of(namespace, protocol, port))
}

fn policy(namespace: &str, kind: &str, fields: &str) -> String {
    let target = format!("{{group: gateway.networking.k8s.io, kind: {kind}, name: web}}");
    object(
        "ClientPolicy",
        namespace,
        &format!("targetRefs: [{target}], {fields}"),
    )
}

fn world_of(manifests: &[String]) -> World {
    World::new(&(web("shardway", OTHER_PORT) + &manifests.concat()))
}

/// The served listeners of ListenerSets, each with the namespaces of its policies.
fn served(world: &World) -> String {
    served_by(world.planner.translation())
}

fn served_by(translation: &Translation) -> String {
    let gateway = key("web");
    let listeners = translation.listeners(&gateway);
    let described = listeners.filter_map(|(key, spec)| match &key.owner {
        ListenerOwner::ListenerSet(set) if !spec.is_closed => {
            let policies = spec.client_settings.iter();
            let policies: Vec<_> = policies.map(|field| &*field.policy.namespace).collect();
            Some(format!(
                "{}/{}({})",
                set.namespace,
                key.name,
                policies.join(" ")
            ))
        }
        ListenerOwner::ListenerSet(_) | ListenerOwner::Gateway => None,
    });
    described.collect::<Vec<_>>().join(" ")
}

fn committed(world: &World, namespace: &str, name: &str) -> ListenerSpec {
    let listener = ListenerKey {
        owner: ListenerOwner::ListenerSet(ListenerSetKey::new(namespace, "web")),
        name: name.into(),
    };
    committed_listener(&world.committed, &key("web"), &listener).unwrap()
}

fn status(world: &World, kind: Kind, namespace: &str) -> String {
    let translation = world.planner.translation();
    format!("{:?}", translation.status(&kind.object(namespace, "web")))
}

#[test]
fn an_older_guest_cannot_change_the_protocol_of_a_standard_port() {
    for (port, standard, other) in [
        (443, "TLS", "TCP"),
        (443, "TLS", "HTTP"),
        (80, "HTTP", "TCP"),
        (80, "HTTP", "TLS"),
        (8443, "TLS", "HTTP"),
        (8080, "HTTP", "TCP"),
    ] {
        let mut world = world_of(&[set("a", standard, port), set("b", standard, port)]);
        world.change(events(&set("a", other, port)));
        assert_eq!(served(&world), format!("b/{}()", standard.to_lowercase()));
        let status = status(&world, Kind::ListenerSet, "a");
        assert!(
            status.contains("use that protocol, or another port"),
            "{status}"
        );
        world.change(vec![Event::Delete(Kind::ListenerSet.object("b", "web"))]);
        assert_eq!(served(&world), format!("a/{}()", other.to_lowercase()));
    }
}

#[test]
fn the_oldest_listener_set_decides_the_protocol_within_one_guest() {
    let newer =
        set("a", "TLS", 443).replace("{name: web, namespace: a}", "{name: x, namespace: a}");
    let mut world = world_of(&[tenant("a", "a.test"), set("a", "TCP", 443), newer]);
    assert_eq!(served(&world), "a/tcp()");
    world.change(events(&set("b", "TLS", 443)));
    assert_eq!(served(&world), "a/tls() b/tls()");
}

#[test]
fn the_tcp_listener_of_a_guest_gets_no_connections_for_an_owned_name() {
    for (tcp, protocol, port) in [(9443, "TLS", 9443), (443, "HTTP", 80), (80, "TLS", 443)] {
        let mut world = world_of(&[set("a", "TCP", tcp), set("b", protocol, port)]);
        assert!(served(&world).starts_with("a/tcp()"), "{tcp}");
        world.change(events(&tenant("b", "b.test")));
        assert_eq!(served(&world), format!("b/{}()", protocol.to_lowercase()));
    }
    // The Gateway has the listener for the name.
    let lent = "{name: b, port: 80, protocol: HTTP, hostname: b.test, allowedRoutes: {namespaces: {from: All}}}";
    let mut world = World::new(&(web("shardway", lent) + &set("a", "TCP", 443)));
    assert_eq!(served(&world), "a/tcp()");
    world.change(events(&tenant("b", "b.test")));
    assert_eq!(served(&world), "");
}

#[test]
fn a_newer_listener_set_of_the_gateways_tenant_decides_the_protocol() {
    for (guest, own, port) in [
        ("TCP", "TLS", 8443),
        ("TLS", "TCP", 443),
        ("TCP", "TCP", 5432),
        ("UDP", "UDP", 53),
    ] {
        let mut world = world_of(&[tenant("a", "a.test"), set("a", guest, port)]);
        world.change(events(&set("team", own, port)));
        assert_eq!(served(&world), format!("team/{}()", own.to_lowercase()));
    }
}

#[test]
fn a_guest_sets_the_fields_of_a_port_only_while_its_tenant_is_alone_there() {
    let all = [
        (ClientFieldKind::ProxyProtocol, OPTIONAL_PROXY),
        (ClientFieldKind::Timeouts, "timeouts: {idle: 5s}"),
        (ClientFieldKind::Limits, "limits: {headers: 20}"),
        (ClientFieldKind::HeaderCase, "headerCase: Preserve"),
        (ClientFieldKind::EarlyHints, "earlyHints: HTTP2"),
        (ClientFieldKind::Http3, "http3: {}"),
    ];
    let kinds = ClientFieldKind::ALL.into_iter();
    assert_eq!(kinds.filter(|kind| kind.is_of_port()).count(), all.len());
    for (kind, fields) in all {
        let (protocol, port) = if kind == ClientFieldKind::Http3 {
            ("TLS", 443)
        } else {
            ("HTTP", 80)
        };
        let name = protocol.to_lowercase();
        let mut world = world_of(&[set("a", protocol, port), policy("a", "ListenerSet", fields)]);
        assert_eq!(served(&world), format!("a/{name}(a)"));
        world.change(events(&set("b", protocol, port)));
        assert_eq!(served(&world), format!("a/{name}() b/{name}()"));
        let status = status(&world, Kind::ClientPolicy, "a");
        assert!(status.contains("ask the owner of the Gateway"), "{status}");

        world.change(events(&policy("team", "Gateway", fields)));
        assert_eq!(served(&world), format!("a/{name}(team) b/{name}(team)"));
        world.change(vec![Event::Delete(Kind::ListenerSet.object("b", "web"))]);
        assert_eq!(served(&world), format!("a/{name}(a)"));
    }
}

#[test]
fn a_newer_listener_set_of_the_gateways_tenant_sets_the_fields_of_a_port() {
    let mut world = world_of(&[set("a", "TLS", 443), policy("a", "ListenerSet", PROXY)]);
    world.change(events(&set("team", "TLS", 443)));
    assert_eq!(served(&world), "team/tls()");
    world.change(events(&policy("team", "ListenerSet", PROXY)));
    assert_eq!(served(&world), "a/tls(team) team/tls(team)");
}

#[test]
fn a_guest_is_closed_while_its_port_does_not_require_its_proxy_header() {
    for (guest, other) in [("a", "b"), ("b", "a")] {
        let wildcard = listener_of(other, "HTTP", 80).replace(&format!("{other}.test"), "'*.test'");
        let mut world = world_of(&[set(guest, "HTTP", 80), policy(guest, "ListenerSet", PROXY)]);
        assert_eq!(served(&world), format!("{guest}/http({guest})"));
        world.change(events(&set_with(other, &wildcard)));
        assert_eq!(served(&world), format!("{other}/http()"));
        assert!(committed(&world, guest, "http").is_closed);
        let status = status(&world, Kind::ListenerSet, guest);
        assert!(status.contains("does not require the PROXY"), "{status}");

        for weaker in [OPTIONAL_PROXY, &PROXY.replace("/8", "/7")] {
            world.change(events(&policy("team", "Gateway", weaker)));
            assert_eq!(served(&world), format!("{other}/http(team)"));
        }
        world.change(events(&policy(
            "team",
            "Gateway",
            &PROXY.replace("/8", "/9"),
        )));
        assert_eq!(served(&world), "a/http(team) b/http(team)");
    }
}

#[test]
fn two_guests_that_require_the_proxy_header_are_both_closed() {
    let guest = |name| set(name, "TLS", 443) + &policy(name, "ListenerSet", PROXY);
    assert_eq!(served(&world_of(&["a", "b"].map(guest))), "");
}

#[test]
fn a_guest_on_a_port_of_the_gateway_is_served_without_its_fields_for_the_port() {
    let world = world_of(&[set("a", "HTTP", 81), policy("a", "ListenerSet", PROXY)]);
    assert_eq!(served(&world), "a/http()");
}

/// A shard reads the fields of a port from any of its listeners.
#[test]
fn the_tls_listener_of_a_guest_has_the_fields_that_only_https_uses() {
    let fields = "headerCase: Preserve, earlyHints: HTTP2";
    let world = world_of(&[set("a", "TLS", 443), policy("team", "Gateway", fields)]);
    assert_eq!(served(&world), "a/tls(team team)");
}

#[test]
fn a_guest_that_waits_for_its_secret_follows_the_settings_of_its_port() {
    let https = |secret: &str| {
        let tls = format!("tls: {{certificateRefs: [{{name: {secret}}}]}}");
        set_with(
            "a",
            &format!("{{name: https, port: 443, protocol: HTTPS, hostname: a.test, {tls}}}"),
        )
    };
    let Event::Apply(Object::Secret(mut secret)) = super::unread::secret("old") else {
        panic!("not a Secret");
    };
    secret.meta.namespace = "a".into();
    let mut world = world_of(&[policy("a", "ListenerSet", OPTIONAL_PROXY)]);
    world
        .planner
        .versions_mut()
        .environment()
        .enable_reads_by_name();
    world.change(events(&https("old")));
    world.change(vec![Event::Apply(Object::Secret(secret))]);
    world.change(events(&https("unread")));
    let policies = |world: &World| {
        let listener = committed(world, "a", "https");
        assert!(!listener.is_closed);
        let settings = listener.client_settings.iter();
        let namespaces: Vec<_> = settings.map(|field| &*field.policy.namespace).collect();
        namespaces.join(" ")
    };
    assert_eq!(policies(&world), "a");
    world.change(events(&set("b", "TLS", 443)));
    assert_eq!(policies(&world), "");
    world.change(events(&policy("team", "Gateway", PROXY)));
    assert_eq!(policies(&world), "team");
}

#[test]
fn the_preview_of_a_policy_knows_the_other_guests_of_its_port() {
    let world = world_of(&[set("a", "HTTP", 80), set("b", "HTTP", 80)]);
    let Event::Apply(draft) = events(&policy("a", "ListenerSet", PROXY)).remove(0) else {
        panic!("the policy is invalid");
    };
    let drafts = Drafts::of(
        world.planner.versions().model(),
        vec![draft],
        Vec::new(),
        &[],
    );
    let mut scratch = drafts.neighbourhood.translate();
    scratch.apply(drafts.events);
    assert_eq!(served_by(&scratch.translation), "b/http()");
}

#[test]
fn the_udp_listener_of_an_older_guest_does_not_turn_http3_off() {
    for port in [443, 9443] {
        for (namespace, kind) in [("b", "Gateway"), ("team", "ListenerSet")] {
            let mut world = world_of(&[set("a", "UDP", port), set(namespace, "TLS", port)]);
            assert_eq!(served(&world), format!("a/udp() {namespace}/tls()"));
            world.change(events(&policy("team", kind, "http3: {}")));
            assert_eq!(served(&world), format!("{namespace}/tls(team)"));
            world.change(vec![Event::Delete(
                Kind::ListenerSet.object(namespace, "web"),
            )]);
            assert_eq!(served(&world), "a/udp()");
        }
    }
}

fn any_manifest() -> impl Strategy<Value = String> {
    let namespace = || prop::sample::select(vec!["a", "b", "team", "u", "z"]);
    let protocol = prop::sample::select(vec!["HTTP", "TLS", "TLS", "TCP", "UDP"]);
    let port = prop::sample::select(vec![443_u16, 443, 443, 80, 9443]);
    let listeners = prop::collection::btree_map(protocol, (port, namespace(), any::<bool>()), 1..3);
    let fields = prop::sample::select(vec![
        PROXY,
        OPTIONAL_PROXY,
        "http3: {}",
        "headerCase: Preserve",
    ]);
    let kind = prop::sample::select(vec!["Gateway", "ListenerSet"]);
    prop_oneof![
        4 => (namespace(), listeners).prop_map(|(namespace, listeners)| {
            let listeners = listeners.into_iter().map(|(protocol, (port, name, has_name))| {
                let listener = listener_of(name, protocol, port);
                if has_name {
                    listener
                } else {
                    listener.replace(&format!("hostname: {name}.test"), "allowedRoutes: {}")
                }
            });
            set_with(namespace, &listeners.collect::<Vec<_>>().join(","))
        }),
        2 => (namespace(), kind, fields)
            .prop_map(|(namespace, kind, fields)| policy(namespace, kind, fields)),
        1 => "[abz]".prop_map(|name| tenant(&name, &format!("{name}.test"))),
        // The namespace `u` joins the Gateway's tenant.
        1 => Just(tenant("team", "team.test").replace(
            "matchLabels: {kubernetes.io/metadata.name: team}",
            "matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [team, u]}]",
        )),
    ]
}

proptest! {
    #[test]
    fn the_order_of_changes_does_not_matter_and_the_listeners_of_a_port_agree(
        steps in prop::collection::vec((any_manifest(), 0..6), 1..16),
    ) {
        let (mut world, gateway) = (world_of(&[]), key("web"));
        for (manifest, action) in steps {
            let event = events(&manifest).remove(0);
            world.change(vec![if action == 0 { Event::Delete(event.key()) } else { event }]);
            let (translation, full) =
                (world.planner.translation(), Translation::full(world.planner.index()));
            let listeners: Vec<_> = translation.listeners(&gateway).collect();
            prop_assert_eq!(&listeners, &full.listeners(&gateway).collect::<Vec<_>>());
            let (mut ports, mut names) = (BTreeMap::new(), std::collections::BTreeSet::new());
            for (_, spec) in listeners {
                let own = (spec.protocol.port_protocol(), &spec.client_settings);
                prop_assert_eq!(*ports.entry(spec.port_key()).or_insert(own), own);
                prop_assert!(names.insert((spec.port_key(), &spec.hostname)));
            }
        }
    }
}
