//! A change with many dependants is translated in turns, and committed as a whole.

use api::Kind;
use api_snapshot::{EntrySet, FactKey, Level, encode};
use operator_translate::ROUTES_AT_ONCE;

use super::tenants::SHARED_ADDRESS;
use super::*;

const ROUTES: usize = ROUTES_AT_ONCE + 44;
/// The routes of one turn.
const TURN: usize = ROUTES_AT_ONCE / 4;

fn object(kind: &str, namespace: &str, name: &str, spec: &str) -> String {
    let version = match kind {
        "Tenant" | "SecurityPolicy" => "shardway.dev/v1alpha1",
        "ReferenceGrant" => "gateway.networking.k8s.io/v1beta1",
        _ => "gateway.networking.k8s.io/v1",
    };
    let metadata = match namespace {
        "" => format!("{{name: {name}}}"),
        _ => format!("{{name: {name}, namespace: {namespace}}}"),
    };
    format!("\n---\n{{apiVersion: {version}, kind: {kind}, metadata: {metadata}, spec: {spec}}}\n")
}

/// It admits the namespaces with the label `guest: yes`.
fn web(namespace: &str, hostname: &str) -> String {
    let allowed = "{namespaces: {from: Selector, selector: {matchLabels: {guest: 'yes'}}}}";
    let listener = format!(
        "{{name: http, port: 80, protocol: HTTP, hostname: '{hostname}', allowedRoutes: {allowed}}}"
    );
    let spec = format!(
        "{{gatewayClassName: shardway, allowedListeners: {{namespaces: {{from: All}}}}, listeners: [{listener}]}}"
    );
    object("Gateway", namespace, "web", &spec)
}

fn namespace(name: &str, guest: &str) -> String {
    format!(
        "\n---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: {name}, labels: {{guest: '{guest}'}}}}}}\n"
    )
}

/// A route to the Gateway `web` of `host`, and to a Service of the namespace `apps`.
fn site(namespace: &str, name: &str, host: &str, service: &str) -> String {
    let spec = format!(
        "{{parentRefs: [{{name: web, namespace: {host}}}], hostnames: [{name}.{namespace}.test], \
         rules: [{{backendRefs: [{{name: {service}, namespace: apps, port: 80}}]}}]}}"
    );
    object("HTTPRoute", namespace, name, &spec)
}

fn sites(host: &str, service: &str) -> String {
    let names = (0..ROUTES).map(|number| format!("r{number}"));
    names
        .map(|name| site("team", &name, host, service))
        .collect()
}

fn grant(namespace: &str) -> String {
    let from = format!("{{group: {GATEWAY_GROUP}, kind: HTTPRoute, namespace: {namespace}}}");
    let spec = format!("{{from: [{from}], to: [{{group: '', kind: Service}}]}}");
    object("ReferenceGrant", "apps", namespace, &spec)
}

fn app(name: &str) -> String {
    format!("\n---{}", service(name, "127.0.3.1:9001")).replace("team", "apps")
}

/// `team` has many routes on the Gateway of `host`. `small` has a Gateway of its own.
fn manifests(host: &str) -> String {
    let tenants = ["team", "small"].map(|name| namespace(name, "yes") + &grant(name));
    [
        web(host, "*.test"),
        web("small", "*.test"),
        sites(host, "app"),
    ]
    .concat()
        + &tenants.concat()
        + &["app", "next", "own"].map(app).concat()
}

/// The Tenant of the namespace with the same name.
fn tenant(name: &str) -> String {
    let spec = format!("{{namespaces: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}}}");
    object("Tenant", "", name, &spec)
}

/// A SecurityPolicy with the name of its target.
fn allowlist(namespace: &str, kind: &str, name: &str, network: &str) -> String {
    let group = if kind == "Tenant" {
        "shardway.dev"
    } else {
        GATEWAY_GROUP
    };
    let spec = format!(
        "{{targetRefs: [{{group: {group}, kind: {kind}, name: {name}}}], clientIPs: {{allow: [{network}]}}}}"
    );
    object("SecurityPolicy", namespace, name, &spec)
}

/// A ListenerSet on the Gateway of `host`.
fn domain(namespace: &str, port: u16, admitted: &str) -> String {
    let listener = format!(
        "{{name: l, port: {port}, protocol: HTTP, hostname: '*.{namespace}.test', \
         allowedRoutes: {{namespaces: {{from: {admitted}}}}}}}"
    );
    let spec = format!("{{parentRef: {{name: web, namespace: host}}, listeners: [{listener}]}}");
    object("ListenerSet", namespace, "web", &spec)
}

fn deleted_sites() -> Vec<Event> {
    let names = (0..ROUTES).map(|number| format!("r{number}"));
    names
        .flat_map(|name| deletion(Kind::HttpRoute, "team", &name))
        .collect()
}

fn deletion(kind: Kind, namespace: &str, name: &str) -> Vec<Event> {
    vec![Event::Delete(kind.object(namespace, name))]
}

impl World {
    fn with_large_tenant(host: &str) -> Self {
        Self::at_level(Level::MAX.0, &[format!("{CLASS}{}", manifests(host))])
    }

    fn untranslated(&self) -> usize {
        self.planner.translation().untranslated_objects()
    }

    fn entries_of_web(&self, namespace: &str) -> Vec<api_snapshot::Op> {
        let chain = self.committed.gateway(&GatewayKey::new(namespace, "web"));
        let entries: EntrySet = chain.map(|chain| chain.tip_entries()).unwrap_or_default();
        entries.to_ops()
    }

    fn serves_small_route(&self, host: &str, name: &str) -> bool {
        let rule = encode(&GatewayEntryKey::Rule(RouteKey::http("small", name), 0));
        self.entries_of_web(host).iter().any(|op| op.key == rule)
    }

    fn keys_of_web(&self, namespace: &str) -> Vec<GatewayEntryKey> {
        let entries = self.entries_of_web(namespace).into_iter();
        entries.map(|op| decode("key", &op.key).unwrap()).collect()
    }

    fn has_policy(&self, host: &str, name: &str) -> bool {
        let mut keys = self.keys_of_web(host).into_iter();
        keys.any(|key| matches!(key, GatewayEntryKey::Policy(policy, _) if policy.name == name))
    }

    fn is_busy(&self, namespace: &str) -> bool {
        self.planner.translation().is_busy(namespace)
    }

    fn finish_turns(&mut self) {
        while self.take_turn() {}
        self.assert_equals_full_translation();
    }

    fn has_backend(&self, name: &str) -> bool {
        let key = FactKey::Backend(api::BackendKey::new("apps", name, 80));
        self.committed.facts().value(&encode(&key)).is_some()
    }

    fn assert_equals_full_translation(&mut self) {
        let translation = self.planner.translation();
        let full = operator_translate::Translation::full(self.planner.index());
        assert!(translation.statuses().eq(full.statuses()));
        assert!(translation.gateways().eq(full.gateways()));
        for gateway in full.gateways() {
            assert!(translation.entries(gateway) == full.entries(gateway));
        }
        let change = self.planner.reconcile(&self.committed, &Unread::default());
        assert_eq!(change.plan.delta.gateways, []);
        assert_eq!(change.plan.delta.specs, []);
    }
}

#[test]
fn each_kind_of_large_change_lets_others_pass_and_is_committed_as_a_whole() {
    let policy = "{targetSelectors: [{kind: HTTPRoute}], clientIPs: {allow: [10.0.0.0/8]}}";
    let tenant =
        "{namespaces: {matchLabels: {kubernetes.io/metadata.name: other}}, hostnames: [team.test]}";
    let changes = [
        ("listener", events(&web("team", "*.example"))),
        (
            "policy",
            events(&object("SecurityPolicy", "team", "all", policy)),
        ),
        ("Tenant", events(&object("Tenant", "", "other", tenant))),
        ("label", events(&namespace("team", "no"))),
        ("Service", deletion(Kind::Service, "apps", "app")),
        ("grant", deletion(Kind::ReferenceGrant, "apps", "team")),
        ("Gateway", deletion(Kind::Gateway, "team", "web")),
        ("routes", events(&sites("team", "next"))),
    ];
    for (kind, change) in changes {
        let mut world = World::with_large_tenant("team");
        let before = world.entries_of_web("team");
        world.change_fairly(change);
        assert!(world.untranslated() >= ROUTES, "{kind}");
        let mut turns = 0;
        while world.planner.translation().is_busy("team") {
            assert!(world.entries_of_web("team") == before, "{kind}");
            assert!(world.has_backend("app"), "{kind}");
            let (name, waiting) = (format!("s{turns}"), world.untranslated());
            world.change_fairly(events(&site("small", &name, "small", "own")));
            assert!(world.serves_small_route("small", &name), "{kind}");
            assert_eq!(world.untranslated(), waiting, "{kind}");
            world.take_turn();
            assert!(waiting - world.untranslated() <= TURN, "{kind}");
            turns += 1;
        }
        assert_eq!(turns, ROUTES.div_ceil(TURN), "{kind}");
        assert!(world.entries_of_web("team") != before, "{kind}");
        assert!(!world.has_backend("app") || kind == "policy", "{kind}");
        world.assert_equals_full_translation();
    }
}

#[test]
fn a_guest_passes_the_large_change_of_another_guest_but_not_that_of_the_gateway() {
    let mut world = World::with_large_tenant("host");
    let before = world.entries_of_web("host").len();
    world.change_fairly(events(&namespace("team", "no")));
    world.take_turn();
    world.change_fairly(events(&site("small", "first", "host", "own")));
    assert!(world.serves_small_route("host", "first"));
    assert_eq!(world.entries_of_web("host").len(), before + 1);
    while world.take_turn() {}
    assert_eq!(world.entries_of_web("host").len(), before + 1 - ROUTES);

    world.change(events(&namespace("team", "yes")));
    let before = world.entries_of_web("host");
    world.change_fairly(events(&web("host", "*.small.test")));
    world.change_fairly(events(&site("small", "second", "host", "own")));
    assert!(world.entries_of_web("host") == before);
    while world.take_turn() {}
    assert!(world.serves_small_route("host", "second"));
    world.assert_equals_full_translation();
}

#[test]
fn a_guest_passes_the_routes_of_the_host_and_the_edit_of_another_listener() {
    let with_listener = |hostname: &str| {
        let own = format!(
            "listeners: [{{name: own, port: 81, protocol: HTTP, hostname: '{hostname}'}}, "
        );
        web("team", "*.small.test").replace("listeners: [", &own)
    };
    let changes = [
        deletion(Kind::Service, "apps", "app"),
        events(&with_listener("*.example")),
    ];
    for change in changes {
        let mut world = World::with_large_tenant("team");
        world.change(events(&with_listener("*.team.test")));
        let before = world.entries_of_web("team");
        world.change_fairly(change);
        world.take_turn();
        world.change_fairly(events(&site("small", "first", "team", "own")));
        assert!(world.is_busy("team") && world.serves_small_route("team", "first"));
        let after = world.entries_of_web("team");
        assert!(after.len() == before.len() + 1 && before.iter().all(|op| after.contains(op)));
        world.finish_turns();
    }
}

#[test]
fn a_guest_waits_for_a_withheld_policy_of_the_gateway() {
    let mut world = World::with_large_tenant("team");
    world.change_fairly(deletion(Kind::Service, "apps", "app"));
    world.change_fairly(events(&allowlist("team", "Gateway", "web", "10.0.0.0/8")));
    world.change_fairly(events(&site("small", "first", "team", "own")));
    assert!(!world.serves_small_route("team", "first"));
    world.finish_turns();
}

#[test]
fn a_guest_passes_a_large_change_that_arrives_in_the_same_step() {
    let mut world = World::with_large_tenant("host");
    world.change_fairly(events(
        &(namespace("team", "no") + &site("small", "first", "host", "own")),
    ));
    assert!(world.is_busy("team") && world.serves_small_route("host", "first"));
    world.finish_turns();
}

#[test]
fn a_listener_set_passes_the_large_change_of_another_guest_also_beside_an_excluded_port() {
    for excluded in [None, Some(PortKey::tcp(81))] {
        let mut world = World::with_large_tenant("host");
        world.change(events(&domain("host", 81, "Same")));
        let host = GatewayKey::new("host", "web");
        if let Some(port) = excluded {
            let planner = &mut world.planner;
            planner.exclude_port(&host, port, "in use".into(), false, Duration::ZERO);
            let plan = planner.replan(&world.committed, [&host]);
            world.commit(plan);
        }
        let before = world.entries_of_web("host");
        world.change_fairly(events(&namespace("team", "no")));
        world.take_turn();
        world.change_fairly(events(
            &(domain("small", 80, "Same") + &domain("third", 81, "Same")),
        ));
        let (after, added) = (world.entries_of_web("host"), 2 - excluded.iter().len());
        assert!(after.len() == before.len() + added && before.iter().all(|op| after.contains(op)));
        world.finish_turns();
    }
}

/// The edit changes no entry of the ListenerSet, but its status must not be ahead of the routes.
#[test]
fn a_listener_set_that_stops_admitting_many_routes_waits_for_them() {
    let mut world = World::with_large_tenant("host");
    let parent = "kind: ListenerSet, name: web, namespace: small";
    let routes = sites("host", "app").replace("name: web, namespace: host", parent);
    let set = |admitted| domain("small", 80, admitted).replace("small.test", "team.test");
    world.change(events(&(set("All") + &routes)));
    world.change_fairly(events(&set("Same")));
    assert!(world.is_busy("small"));
    world.finish_turns();
}

#[test]
fn the_routes_of_a_guest_come_with_the_newest_policy_of_its_tenant_and_delay_nobody() {
    let policy = |tenant, network| allowlist("shardway-system", "Tenant", tenant, network);
    // With a policy of only the host, the guest needs an exemption.
    for protected in ["team", "host"] {
        let mut world = World::with_large_tenant("host");
        world.change(deleted_sites());
        world.change(events(
            &(tenant("team") + &tenant("host") + &policy(protected, "10.0.0.0/8")),
        ));
        world.change_fairly(events(&sites("host", "app")));
        world.take_turn();
        let others = ["", "host", "shardway-system"];
        assert!(world.is_busy("team") && !others.iter().any(|other| world.is_busy(other)));
        world.change_fairly(events(&site("small", "first", "host", "own")));
        assert!(world.serves_small_route("host", "first"));
        world.change_fairly(events(&policy(protected, "10.1.0.0/16")));
        while world.take_turn() {
            assert_eq!(world.has_policy("host", "team"), !world.is_busy("team"));
        }
        world.assert_equals_full_translation();
    }
}

#[test]
fn a_new_policy_of_the_gateway_passes_deleted_routes_but_its_removal_waits_for_them() {
    let mut world = World::with_large_tenant("host");
    world.change_fairly(deleted_sites());
    world.change_fairly(events(&allowlist("host", "Gateway", "web", "10.0.0.0/8")));
    assert!(world.has_policy("host", "web"));
    world.change_fairly(deletion(Kind::SecurityPolicy, "host", "web"));
    assert!(world.has_policy("host", "web"));
    world.finish_turns();
}

#[test]
fn only_the_objects_above_the_routes_of_others_can_protect_guests() {
    let world = World::with_large_tenant("host");
    let (translation, index) = (world.planner.translation(), world.planner.index());
    for (kind, namespace, expected) in [
        (Kind::Tenant, "", true),
        (Kind::SecurityPolicy, "shardway-system", true),
        (Kind::SecurityPolicy, "host", true),
        (Kind::Gateway, "host", true),
        (Kind::Service, "host", false),
        (Kind::SecurityPolicy, "team", false),
        (Kind::Gateway, "small", false),
    ] {
        let object = kind.object(namespace, "web");
        assert_eq!(translation.can_protect_guests(index, &object), expected);
    }
}

#[test]
fn a_shadowed_route_gets_its_new_status_with_the_removal_of_its_rival() {
    let mut world = World::with_large_tenant("host");
    let rival = site("zoo", "r0", "host", "own").replace("r0.zoo", "r0.team");
    world.change(events(&(namespace("zoo", "yes") + &grant("zoo") + &rival)));
    let route = RouteKey::http("zoo", "r0");
    assert!(world.planner.translation().is_shadowed(&route));
    world.change_fairly(deleted_sites());
    while world.is_busy("team") {
        let change = world
            .planner
            .apply(&world.committed, Input::ContinueLargeChanges)
            .unwrap();
        let is_reported = change.statuses.contains(&route.object());
        assert_eq!(is_reported, !world.is_busy("team"));
    }
    assert!(!world.planner.translation().is_shadowed(&route));
}

#[test]
fn a_name_on_a_shared_address_passes_to_another_member_in_one_revision() {
    let member = |namespace| web(namespace, "*.team.test").replace(": shardway,", ": shared,");
    let owner = |namespace: &str| {
        let selector = format!("{{matchLabels: {{kubernetes.io/metadata.name: {namespace}}}}}");
        let spec = format!("{{namespaces: {selector}, hostnames: [team.test]}}");
        object("Tenant", "", "owner", &spec)
    };
    let shared = format!("{CLASS}---{SHARED_ADDRESS}");
    let mut world = World::at_level(Level::MAX.0, &[shared + &manifests("team")]);
    world.change(events(
        &(owner("team") + &member("team") + &member("small")),
    ));
    let before = ["team", "small"].map(|namespace| world.entries_of_web(namespace));
    world.change_fairly(events(&owner("small")));
    while world.is_busy("team") {
        assert!(["team", "small"].map(|namespace| world.entries_of_web(namespace)) == before);
        world.take_turn();
    }
    assert!(world.entries_of_web("team") != before[0]);
    assert!(world.entries_of_web("small") != before[1]);
}

#[test]
fn a_tenant_below_the_wildcard_of_a_gateway_with_its_own_address_does_not_translate_it() {
    let mut world = World::with_large_tenant("host");
    let spec = "{namespaces: {matchLabels: {guest: new}}, hostnames: [new.test]}";
    let change = world.plan(events(&object("Tenant", "", "new", spec)));
    assert!(change.gateways.is_empty(), "{:?}", change.gateways);
}

/// Otherwise, the remaining routes of one guest could get the requests of the other.
#[test]
fn one_event_changes_all_guests_of_a_gateway_together() {
    let mut world = World::with_large_tenant("host");
    world.change(events(&site("small", "first", "host", "app")));
    let before = world.entries_of_web("host");
    world.change_fairly(deletion(Kind::Service, "apps", "app"));
    assert!(world.entries_of_web("host") == before);
    while world.take_turn() {}
    world.assert_equals_full_translation();
}

#[test]
fn a_large_change_ends_although_its_routes_are_marked_again_before_each_turn() {
    let mut world = World::with_large_tenant("team");
    world.change_fairly(events(&web("team", "*.team.test")));
    let mut turns = 0;
    while world.planner.translation().is_busy("team") {
        world.change_fairly(match turns % 2 {
            0 => deletion(Kind::Service, "apps", "app"),
            _ => events(&app("app")),
        });
        world.take_turn();
        turns += 1;
        assert!(turns < 40);
    }
    world.assert_equals_full_translation();
}

#[test]
fn the_specs_and_a_new_plan_of_the_gateway_wait_for_the_entries() {
    let mut world = World::with_large_tenant("team");
    let (entries, specs) = (world.entries_of_web("team"), world.committed.specs().hash());
    world.change_fairly(events(&web("team", "*.example")));
    world.take_turn();
    assert!(
        world
            .planner
            .replan(&world.committed, [&key("web")])
            .delta
            .gateways
            .is_empty()
    );
    assert!(world.entries_of_web("team") == entries);
    assert_eq!(world.committed.specs().hash(), specs);
    while world.take_turn() {}
    assert_ne!(world.committed.specs().hash(), specs);
    world.assert_equals_full_translation();
}

#[test]
fn a_gateway_that_is_deleted_and_created_between_turns_keeps_no_old_entry() {
    let mut world = World::with_large_tenant("team");
    world.change_fairly(deletion(Kind::Gateway, "team", "web"));
    world.take_turn();
    world.change_fairly(events(&web("team", "r1.team.test")));
    while world.take_turn() {}
    let expected = [GatewayEntryKey::Gateway, listener("http"), rule("r1")];
    assert_eq!(world.entries("web"), expected);
    world.assert_equals_full_translation();
}

#[test]
fn a_reconciliation_a_complete_update_and_the_end_of_a_term_finish_a_large_change() {
    let endings: [fn(&mut World); 3] = [
        |_| {},
        |world| world.change(deletion(Kind::HttpRoute, "team", "r0")),
        |world| world.planner.stop_leading(),
    ];
    for end in endings {
        let mut world = World::with_large_tenant("team");
        world.change_fairly(events(&web("team", "*.example")));
        world.take_turn();
        end(&mut world);
        let change = world
            .planner
            .reconcile(&world.committed, &Unread::default());
        world.commit(change.plan);
        assert_eq!(
            world.entries("web"),
            [GatewayEntryKey::Gateway, listener("http")]
        );
        assert!(!world.take_turn());
    }
}

#[test]
fn a_new_tenant_causes_no_list_of_all_owners_or_all_secrets() {
    let tenant = |name: &str| {
        let spec = format!(
            "{{namespaces: {{matchLabels: {{guest: {name}}}}}, hostnames: [{name}.example]}}"
        );
        let listener =
            "{name: tls, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: key}]}}";
        let gateway = format!("{{gatewayClassName: shardway, listeners: [{listener}]}}");
        namespace(name, name)
            + &object("Tenant", "", name, &spec)
            + &object("Gateway", name, "web", &gateway)
    };
    let mut world = World::new(&format!(
        "{}{}",
        service("app", "127.0.3.1:9001"),
        tenant("old")
    ));
    world.planner.take_changed_owners();

    let change = world.plan(events(&tenant("new")));
    assert_eq!(change.gateways, [GatewayKey::new("new", "web")].into());
    let owners = [("new".to_owned(), api::TenantId::Tenant("new".into()))];
    assert_eq!(
        world.planner.take_changed_owners(),
        ChangedOwners::Some(owners.into())
    );
    let references = change.outcome.references;
    assert_eq!(references.added, [Kind::Secret.object("new", "key")].into());
    assert!(!references.has_other_changes);
}
