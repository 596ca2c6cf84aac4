//! Delegated hostnames, and the listeners that a Gateway's tenant has for the names of others.

use api::Kind;
use api_snapshot::{GatewayEntry, Level};
use operator_index::Parent;
use operator_neighbourhood::Drafts;
use operator_translate::Translation;
use shard_proxy_table::head::Headers;
use shard_proxy_table::{Outcome, RequestView, SubTable};

use super::guests::lead_at;
use super::tenants::SHARED_ADDRESS;
use super::*;

const ALL: &str = "allowedRoutes: {namespaces: {from: All}}";

/// A Tenant with the namespace of its name.
pub(super) fn tenant(name: &str, hostnames: &str) -> String {
    format!(
        "\n---\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: {name}}},
          spec: {{namespaces: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}, hostnames: [{hostnames}]}}}}"
    )
}

pub(super) fn object(kind: &str, namespace: &str, spec: &str) -> String {
    let version = match kind {
        "ClientPolicy" | "SecurityPolicy" => "shardway.dev/v1alpha1",
        _ => "gateway.networking.k8s.io/v1",
    };
    format!(
        "\n---\n{{apiVersion: {version}, kind: {kind}, metadata: {{name: web, namespace: {namespace}}}, spec: {{{spec}}}}}"
    )
}

/// The Gateway `team/web`.
pub(super) fn web(class: &str, listeners: &str) -> String {
    let spec = format!(
        "gatewayClassName: {class}, allowedListeners: {{namespaces: {{from: All}}}}, listeners: [{listeners}]"
    );
    object("Gateway", "team", &spec)
}

fn http(name: &str, hostname: &str, more: &str) -> String {
    format!("{{name: {name}, port: 80, protocol: HTTP, hostname: '{hostname}', {more}}}")
}

fn route_of(kind: &str, namespace: &str, hostnames: &str) -> String {
    let spec = format!(
        "parentRefs: [{{namespace: team, name: web}}], hostnames: [{hostnames}], rules: [{{backendRefs: [{{name: app, port: 80}}]}}]"
    );
    object(kind, namespace, &spec)
}

fn on_web(namespace: &str, hostnames: &str) -> String {
    route_of("HTTPRoute", namespace, hostnames)
}

fn world_of(manifests: &[String]) -> World {
    World::new(&format!("{SHARED_ADDRESS}{}", manifests.concat()))
}

fn table(world: &World, namespace: &str) -> SubTable<()> {
    let gateway = GatewayKey::new(namespace, "web");
    let entries = world.committed.gateway(&gateway).unwrap().tip_entries();
    let (ops, hash) = (entries.to_ops(), entries.hash());
    SubTable::empty(gateway)
        .apply(
            Revision(0),
            Revision(1),
            true,
            &ops,
            hash,
            &mut |_, _, _| (),
        )
        .unwrap()
}

fn request_for<'a>(host: &'a str, headers: &'a Headers) -> RequestView<'a> {
    RequestView {
        host,
        path: "/",
        query: None,
        method: &http::Method::GET,
        headers,
        body: None,
    }
}

/// The namespace whose route gets a host on port 80 of `team/web`; `404` without a route, and `-`
/// without a listener, which also means that no certificate is presented.
fn receiver(world: &World, host: &str) -> String {
    let table = table(world, "team");
    match table.route(80, &request_for(host, &Default::default())) {
        Outcome::Matched(found) => found.rule.route.namespace.to_string(),
        Outcome::NoRoute { listener } => table
            .stream_rule(&listener.key, host)
            .map_or("404".into(), |rule| rule.route.namespace.to_string()),
        Outcome::NoListener => "-".into(),
    }
}

fn route_status(world: &World, namespace: &str) -> String {
    let translation = world.planner.translation();
    format!(
        "{:?}",
        translation.route_status(&RouteKey::http(namespace, "web"))
    )
}

fn delete_route(world: &mut World, namespace: &str) {
    world.change(vec![Event::Delete(
        Kind::HttpRoute.object(namespace, "web"),
    )]);
}

#[test]
fn a_listener_of_the_gateway_serves_only_the_owner_of_its_hostname() {
    for hostname in ["*.shop.test", "www.shop.test"] {
        for hostnames in ["", "'*.test'", "www.shop.test"] {
            let mut world = world_of(&[
                web("shardway", &http("shop", hostname, ALL)),
                on_web("a", hostnames),
                on_web("shop", hostnames),
            ]);
            assert_eq!(receiver(&world, "www.shop.test"), "a");
            world.change(events(&tenant("shop", "shop.test")));
            assert_eq!(receiver(&world, "www.shop.test"), "shop", "{hostnames}");
            assert!(route_status(&world, "a").contains("HostnameNotOwned"));
            delete_route(&mut world, "shop");
            assert_eq!(receiver(&world, "www.shop.test"), "404", "{hostnames}");
            world.change(vec![Event::Delete(Kind::Tenant.object("", "shop"))]);
            assert_eq!(receiver(&world, "www.shop.test"), "a");
        }
    }
}

#[test]
fn a_tls_listener_of_the_gateway_serves_only_the_owner_of_its_hostname() {
    let listener = format!(
        "{{name: tls, port: 80, protocol: TLS, tls: {{mode: Passthrough}}, hostname: www.shop.test, {ALL}}}"
    );
    let world = world_of(&[
        tenant("shop", "shop.test"),
        web("shardway", &listener),
        route_of("TLSRoute", "a", "'*.test'"),
        route_of("TLSRoute", "shop", "'*.test'"),
    ]);
    assert_eq!(receiver(&world, "www.shop.test"), "shop");
}

#[test]
fn a_route_without_hostnames_keeps_its_other_listeners() {
    let listeners = [
        http("shop", "www.shop.test", ALL),
        http("free", "free.test", ALL),
    ];
    let world = world_of(&[
        tenant("shop", "shop.test"),
        web("shardway", &listeners.join(",")),
        on_web("a", ""),
    ]);
    let receivers = ["www.shop.test", "free.test"].map(|host| receiver(&world, host));
    assert_eq!(receivers, ["404", "a"]);
}

#[test]
fn the_tenant_of_a_gateway_gets_an_owned_name_only_while_the_owner_uses_the_gateway() {
    let set = format!(
        "parentRef: {{namespace: team, name: web}}, listeners: [{}]",
        http("own", "other.shop.test", "")
    );
    let attachments = [
        on_web("shop", "other.shop.test"),
        object("ListenerSet", "shop", &set),
    ];
    for attachment in attachments {
        for (listener, hostnames, refused) in [
            (http("own", "www.shop.test", ""), "", "-"),
            (http("open", "www.shop.test", ALL), "", "404"),
            (http("wide", "*.test", ALL), "www.shop.test", "404"),
        ] {
            let mut world = world_of(&[
                tenant("shop", "shop.test"),
                web("shardway", &listener),
                on_web("team", hostnames),
            ]);
            assert_eq!(receiver(&world, "www.shop.test"), refused, "{listener}");
            let attached = events(&attachment);
            world.change(attached.clone());
            assert_eq!(receiver(&world, "www.shop.test"), "team", "{listener}");
            world.change(vec![Event::Delete(attached[0].key())]);
            assert_eq!(receiver(&world, "www.shop.test"), refused, "{listener}");
        }
    }
}

#[test]
fn an_object_counts_for_the_owner_only_while_its_namespace_belongs_to_the_owner() {
    let namespace = |label: &str| {
        format!(
            "\n---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: x, labels: {{owner: {label}}}}}}}"
        )
    };
    let mut world = world_of(&[
        tenant("shop", "shop.test").replace("kubernetes.io/metadata.name", "owner"),
        namespace("none"),
        web("shardway", &http("own", "www.shop.test", "")),
        on_web("team", ""),
        on_web("x", "free.test"),
    ]);
    for (label, expected) in [("none", "-"), ("shop", "team"), ("none", "-")] {
        world.change(events(&namespace(label)));
        assert_eq!(receiver(&world, "www.shop.test"), expected, "{label}");
    }
}

#[test]
fn only_the_owner_of_a_domain_keeps_a_listener_for_a_delegated_name_on_the_shared_address() {
    for (domain, advice, expected) in [
        ("example.test", "waits until that tenant attaches", "shop"),
        ("other.test", "a Tenant that owns a domain above", "-"),
    ] {
        let mut world = world_of(&[
            tenant("team", domain),
            tenant("shop", "shop.example.test"),
            web("shared", &http("shop", "*.shop.example.test", ALL)),
            on_web("a", ""),
        ]);
        assert_eq!(receiver(&world, "www.shop.example.test"), "-");
        let gateway = GatewayKey::new("team", "web");
        let status = format!("{:?}", world.planner.translation().gateway_status(&gateway));
        assert!(status.contains(advice), "{status}");
        world.change(events(&on_web("shop", "")));
        assert_eq!(receiver(&world, "www.shop.example.test"), expected);
    }
}

#[test]
fn the_most_specific_owner_gets_a_host_on_a_shared_gateway() {
    // Each of the two Tenants is the older one once.
    for (parent, child) in [("a", "b"), ("b", "a")] {
        let mut world = world_of(&[
            tenant(parent, "example.test, back.sub.example.test"),
            tenant(child, "sub.example.test"),
            web("shardway", &http("all", "*.test", ALL)),
            on_web(parent, "'*.example.test'"),
        ]);
        let receivers = |world: &World| {
            ["www", "sub", "www.sub", "back.sub"]
                .map(|name| receiver(world, &format!("{name}.example.test")))
        };
        assert_eq!(receivers(&world), [parent, "404", "404", parent]);
        world.change(events(&on_web(child, "")));
        assert_eq!(receivers(&world), [parent, child, child, parent]);
        world.change(events(&on_web(parent, "www.sub.example.test")));
        assert!(route_status(&world, parent).contains("HostnameNotOwned"));
        for name in [parent, child] {
            let status = world.planner.tenant_status(name, &BTreeMap::new());
            assert_eq!(status.unwrap().to_json()["conditions"][0]["status"], "True");
        }
    }
}

#[test]
fn a_delegated_name_is_served_beside_a_wildcard_that_does_not_match_it() {
    let listeners = [
        http("apps", "*.apps.example.test", ALL),
        http("sub", "sub.example.test", ALL),
    ];
    let world = world_of(&[
        tenant("a", "example.test"),
        tenant("b", "sub.example.test"),
        web("shardway", &listeners.join(",")),
        on_web("a", ""),
        on_web("b", ""),
    ]);
    let receivers = ["x.apps.example.test", "sub.example.test"].map(|host| receiver(&world, host));
    assert_eq!(receivers, ["a", "b"]);
}

#[test]
fn a_wildcard_on_the_shared_address_stays_without_the_delegated_names() {
    let mut world = world_of(&[
        tenant("team", "example.test"),
        web("shared", &http("all", "*.example.test", "")),
        on_web("team", ""),
    ]);
    let receivers = |world: &World| {
        ["www", "sub", "www.sub"].map(|name| receiver(world, &format!("{name}.example.test")))
    };
    world.change(events(&tenant("sub", "sub.example.test")));
    assert_eq!(receivers(&world), ["team", "-", "-"]);
    // Shards of level 4 permit the owners of all listed names above a host.
    let owners = table(&world, "team").host_owners().cloned().unwrap();
    assert_eq!(owners.hostnames, [("sub.example.test".to_owned(), 0)]);
    assert!(owners.gateway_namespaces.is_empty());

    let listener = http("own", "www.sub.example.test", "");
    let spec = format!("gatewayClassName: shared, listeners: [{listener}]");
    world.change(events(&object("Gateway", "sub", &spec)));
    assert!(
        table(&world, "sub")
            .listener_for(80, "www.sub.example.test")
            .is_some()
    );

    world.change(events(&on_web("team", "www.sub.example.test")));
    assert!(route_status(&world, "team").contains("HostnameNotOwned"));
    world.change(vec![Event::Delete(Kind::Tenant.object("", "sub"))]);
    assert_eq!(receivers(&world), ["404", "404", "team"]);
    assert!(table(&world, "team").host_owners().is_none());
}

#[test]
fn no_new_wildcard_covers_a_delegated_name_while_shards_cannot_check_owners() {
    let mut world = world_of(&[
        tenant("team", "example.test"),
        tenant("sub", "sub.example.test"),
    ]);
    lead_at(&mut world, Level::POLICIES);
    world.change(events(&web("shared", &http("all", "*.example.test", ""))));
    assert_eq!(receiver(&world, "www.example.test"), "-");
    lead_at(&mut world, Level::HOST_OWNERS);
    assert_eq!(receiver(&world, "www.example.test"), "404");
    assert_eq!(receiver(&world, "sub.example.test"), "-");
}

/// The newer Gateway would serve the host without the policies and filters of the older one.
#[test]
fn listeners_that_conflict_with_each_other_keep_their_name_from_a_gateway_of_their_tenant() {
    let mut world = world_of(&[tenant("team", "shop.test")]);
    let front = SHARED_ADDRESS.replace(
        "listeners: [",
        "listeners: [{name: tls, port: 443, protocol: TLS, hostname: '*.gw.test', tls: {mode: Passthrough}}, ",
    );
    let valid =
        "{name: tls, port: 443, protocol: TLS, hostname: www.shop.test, tls: {mode: Passthrough}}";
    let conflicting = format!(
        "{valid}, {{name: https, port: 443, protocol: HTTPS, hostname: www.shop.test, tls: {{certificateRefs: [{{name: cert}}]}}}}"
    );
    let newer = web("shared", valid).replace("name: web", "name: x");
    world.change(events(&(front + &web("shared", &conflicting) + &newer)));
    assert_eq!(world.entries("x"), [GatewayEntryKey::Gateway]);
    let entries = world.committed.gateway(&key("web")).unwrap().tip_entries();
    let mut entries = entries.iter().map(|(_, entry)| decode("entry", entry));
    assert!(entries.any(|entry| matches!(entry, Ok(GatewayEntry::Listener(spec)) if spec.is_closed && spec.port == 443)));
}

/// The wildcards of the Gateway's tenant get all hosts, and have none of these restrictions.
#[test]
fn a_delegated_name_does_not_pass_from_a_restricted_object_to_a_wildcard_of_the_same_tenant() {
    let (host, wide) = ("admin.sub.example.test", http("all", "*.example.test", ""));
    let delegate = events(&tenant("sub", "sub.example.test"));
    let mut world = world_of(&[
        tenant("team", "example.test"),
        web("shardway", &format!("{wide}, {}", http("admin", host, ""))),
        on_web("team", ""),
    ]);
    world.change(delegate.clone());
    assert_eq!(
        table(&world, "team")
            .listener_for(80, host)
            .unwrap()
            .key
            .name,
        "admin"
    );
    assert_eq!(receiver(&world, host), "404");

    let target = "{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}";
    let allowlist = format!("targetRefs: [{target}], clientIPs: {{allow: [10.0.0.0/8]}}");
    let mut world = world_of(&[
        tenant("team", "example.test"),
        web("shardway", &wide),
        on_web("team", host),
        object("SecurityPolicy", "team", &allowlist),
    ]);
    world.change(delegate);
    assert!(route_status(&world, "team").contains("HostnameNotOwned"));
    let table = table(&world, "team");
    let Outcome::Matched(found) = table.route(80, &request_for(host, &Default::default())) else {
        panic!("a wildcard would get the request");
    };
    assert!(found.rule.backends.is_empty());
}

#[test]
fn a_guest_of_a_front_cannot_have_the_name_of_another_tenant() {
    let front = SHARED_ADDRESS.replace(
        "listeners: [",
        "allowedListeners: {namespaces: {from: All}}, listeners: [",
    );
    let set = |namespace| {
        let listener = http("own", "www.shop.test", "");
        let spec =
            format!("parentRef: {{namespace: system, name: front}}, listeners: [{listener}]");
        object("ListenerSet", namespace, &spec)
    };
    let world = World::new(&[front, tenant("shop", "shop.test"), set("a"), set("shop")].concat());
    for (namespace, is_refused) in [("a", true), ("shop", false)] {
        let translation = world.planner.translation();
        let status = format!(
            "{:?}",
            translation.status(&Kind::ListenerSet.object(namespace, "web"))
        );
        assert_eq!(status.contains("HostnameNotOwned"), is_refused, "{status}");
        assert!(!status.contains("HostnameConflict"), "{status}");
    }
}

#[test]
fn the_first_route_of_a_tenant_does_not_translate_a_gateway_with_a_wildcard_above_its_names() {
    let mut world = world_of(&[
        tenant("shop", "shop.test"),
        web("shardway", &http("all", "*.test", ALL)),
    ]);
    let route = events(&on_web("shop", "www.shop.test"));
    assert!(world.plan(route).gateways.is_empty());
}

#[test]
fn the_preview_of_a_deletion_knows_the_other_routes_that_lend_a_name() {
    let other =
        on_web("shop", "").replace("{name: web, namespace: shop}", "{name: x, namespace: shop}");
    let world = world_of(&[
        tenant("shop", "shop.test"),
        web("shardway", &http("own", "www.shop.test", "")),
        on_web("shop", ""),
        other,
    ]);
    let deleted = vec![Kind::HttpRoute.object("shop", "web")];
    let drafts = Drafts::of(world.planner.versions().model(), Vec::new(), deleted, &[]);
    let mut scratch = drafts.neighbourhood.translate();
    scratch.apply(drafts.events);
    assert_eq!(scratch.translation.listeners(&key("web")).count(), 1);
}

/// Each Tenant with its name: three levels of delegation, and a name beside them.
const OWNERS: [(&str, &str); 4] = [
    ("a", "x.test"),
    ("b", "b.x.test"),
    ("c", "c.b.x.test"),
    ("team", "team.test"),
];

fn any_manifest() -> impl Strategy<Value = String> {
    let namespace = || prop::sample::select(vec!["a", "b", "c", "team"]);
    let hostname = || {
        prop::sample::select(vec![
            "*.test",
            "*.x.test",
            "*.b.x.test",
            "b.x.test",
            "*.c.b.x.test",
            "w.c.b.x.test",
        ])
    };
    let listeners = move || {
        let allowed = prop::sample::select(vec![ALL, ALL, ""]);
        prop::collection::btree_map(hostname(), allowed, 1..3).prop_map(|listeners| {
            let listeners = listeners.into_iter().enumerate();
            let listeners = listeners.map(|(at, (name, more))| http(&format!("l{at}"), name, more));
            listeners.collect::<Vec<_>>().join(",")
        })
    };
    let class = prop::sample::select(vec!["shardway", "shared"]);
    let route = (
        namespace(),
        prop::option::of(hostname()),
        prop::option::of(namespace()),
    );
    prop_oneof![
        2 => (class, listeners()).prop_map(|(class, listeners)| web(class, &listeners)),
        2 => (namespace(), listeners()).prop_map(|(namespace, listeners)| {
            let spec = format!("parentRef: {{namespace: team, name: web}}, listeners: [{listeners}]");
            object("ListenerSet", namespace, &spec)
        }),
        5 => route.prop_map(|(namespace, hostname, set)| {
            let route = on_web(namespace, &hostname.map(|name| format!("'{name}'")).unwrap_or_default());
            match set {
                Some(set) => route.replace("[{namespace: team,", &format!("[{{kind: ListenerSet, namespace: {set},")),
                None => route,
            }
        }),
        2 => prop::sample::select(OWNERS.to_vec()).prop_map(|(name, domain)| tenant(name, domain)),
        // The Gateway's tenant owns the domain above all others.
        1 => Just(tenant("team", "test")),
    ]
}

proptest! {
    #[test]
    fn in_any_order_a_host_reaches_only_its_owner_or_a_tenant_that_the_owner_has_chosen(
        steps in prop::collection::vec((any_manifest(), 0..6), 1..20),
    ) {
        let tenants = OWNERS.map(|(name, domain)| tenant(name, domain)).concat();
        let mut world = world_of(&[tenants, web("shardway", &http("all", "*.x.test", ALL))]);
        let gateway = key("web");
        for (manifest, action) in steps {
            let event = events(&manifest).remove(0);
            let is_deleted = action == 0 && !manifest.contains("kind: Gateway,");
            world.change(vec![if is_deleted { Event::Delete(event.key()) } else { event }]);
            let (index, translation) = (world.planner.index(), world.planner.translation());
            prop_assert_eq!(translation.entries(&gateway), Translation::full(index).entries(&gateway));
            let is_member = translation.sharing(&gateway).is_some();
            let (table, headers) = (table(&world, "team"), Default::default());
            for host in ["w.x.test", "b.x.test", "w.b.x.test", "c.b.x.test", "w.c.b.x.test"] {
                let outcome = table.route(80, &request_for(host, &headers));
                let (Some(owner), Outcome::Matched(found)) = (index.hostname_owner(host), outcome) else {
                    continue;
                };
                let (route, listener) = (&*found.rule.route.namespace, table.namespace_of(&found.listener.key));
                let parents = [Parent::Gateway(gateway.clone()), Parent::of_owner(&gateway, &found.listener.key.owner)];
                let is_lent = parents.iter().any(|parent| index.attached_by(owner, parent).next().is_some());
                prop_assert!(
                    route == owner || listener == owner || route == "team" && (is_lent || !is_member),
                    "{route} gets {host} of {owner} on a listener of {listener}"
                );
            }
        }
    }
}
