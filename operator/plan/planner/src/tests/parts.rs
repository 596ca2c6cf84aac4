//! The ListenerSets of guests behind a sharded front.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{Kind, ListenerOwner, TenantId};
use api_snapshot::usage::ShardUsage;
use api_snapshot::{EntrySet, Fact, FactKey, GatewayEntry, Level, reach};
use shard_proxy_table::{Outcome, RequestView, SubTable};

use super::guests::lead_at;
use super::owned_names::tenant;
use super::tenants::SHARED_ADDRESS;
use super::*;

const SHARDS: u32 = 6;
const ALLOWED: &str = "allowedListeners: {namespaces: {from: All}}";

fn object(kind: &str, namespace: &str, name: &str, spec: &str) -> String {
    let version = match kind {
        "ShardPool" | "SecurityPolicy" | "TrafficPolicy" | "Rollback" => "shardway.dev/v1alpha1",
        _ => "gateway.networking.k8s.io/v1",
    };
    format!(
        "\n---\n{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}, namespace: {namespace}}}, spec: {{{spec}}}}}"
    )
}

fn pool(is_sharded: bool) -> String {
    let spec = format!("sharedAddress: {{sharded: {is_sharded}}}");
    object("ShardPool", "shardway-system", "default", &spec)
}

fn front() -> GatewayKey {
    GatewayKey::new("system", "front")
}

fn member() -> GatewayKey {
    GatewayKey::new("platform", "web")
}

fn set(namespace: &str, parent: &GatewayKey, listener: &str) -> String {
    let spec = format!(
        "parentRef: {{name: {}, namespace: {}}}, listeners: [{{name: l, allowedRoutes: {{namespaces: {{from: All}}}}, {listener}}}]",
        parent.name, parent.namespace
    );
    object("ListenerSet", namespace, &parent.name, &spec)
}

fn http(namespace: &str, parent: &GatewayKey) -> String {
    format!(
        "protocol: HTTP, port: 80, hostname: d-{}.{namespace}.gw.test",
        parent.name
    )
}

/// A route on the ListenerSets of some namespaces.
fn route_on(namespace: &str, parent: &GatewayKey, sets: &[&str]) -> String {
    let reference = |set| {
        format!(
            "{{kind: ListenerSet, name: {}, namespace: {set}}}",
            parent.name
        )
    };
    let references: Vec<String> = sets.iter().map(reference).collect();
    let spec = format!("parentRefs: [{}], rules: [{{}}]", references.join(", "));
    object("HTTPRoute", namespace, &parent.name, &spec)
}

fn limit(namespace: &str, kind: &str, name: &str) -> String {
    let spec = format!(
        "targetRefs: [{{group: gateway.networking.k8s.io, kind: {kind}, name: {name}}}], rateLimits: [{{name: all, rate: {{count: 10, interval: 1s}}}}]"
    );
    object(
        "TrafficPolicy",
        namespace,
        &format!("{}-{name}", kind.to_lowercase()),
        &spec,
    )
}

/// A policy of the platform for a Tenant, with the name of that Tenant.
fn allowlist(tenant: &str) -> String {
    let spec = format!(
        "targetRefs: [{{group: shardway.dev, kind: Tenant, name: {tenant}}}], strategy: Additive, clientIPs: {{allow: [10.0.0.0/8]}}"
    );
    object("SecurityPolicy", "shardway-system", tenant, &spec)
}

fn wildcard(domain: &str) -> String {
    format!("protocol: HTTP, port: 80, hostname: '*.{domain}'")
}

fn domain(namespace: &str, parent: &GatewayKey) -> String {
    set(namespace, parent, &http(namespace, parent)) + &route_on(namespace, parent, &[namespace])
}

fn parents() -> String {
    let front = SHARED_ADDRESS.replace("listeners:", &format!("{ALLOWED}, listeners:"));
    let spec = format!(
        "gatewayClassName: shared, {ALLOWED}, listeners: [{{name: http, port: 80, protocol: HTTP}}]"
    );
    format!("{CLASS}---{front}") + &object("Gateway", "platform", "web", &spec)
}

struct Site {
    world: World,
    now: Duration,
}

impl Site {
    fn new(manifests: &str) -> Self {
        let world = World {
            planner: new_planner(),
            committed: RoutingSnapshot::default(),
            index: 0,
        };
        let mut site = Self {
            world,
            now: Duration::ZERO,
        };
        site.restart(manifests);
        site
    }

    /// A new process leads.
    fn restart(&mut self, manifests: &str) {
        let mut planner = new_planner();
        let ingresses = operator_ingress::Settings {
            gateway_class: "shared".into(),
            adopted_classes: vec!["nginx".into()],
            ..Default::default()
        };
        planner
            .versions_mut()
            .environment()
            .serve_ingresses(ingresses, |count, job| (1..count).for_each(job));
        planner.set_secret_seed([self.world.index as u8; 32]);
        planner.set_main_sizing(api_pool::Sizing::fixed(SHARDS, 2));
        planner
            .versions_mut()
            .load(events(&(parents() + manifests)));
        self.world.planner = planner;
        self.world.committed = RoutingSnapshot::restore(&self.world.committed.to_bytes()).unwrap();
        self.world.index += 1;
        lead_at(&mut self.world, Level::MAX);
        self.world.index = self.world.committed.revision().0;
        self.world.activate();
    }

    /// Without `are_served`, no shard activates a revision.
    fn run(&mut self, seconds: u32, are_served: bool) {
        let report = |shard: u32| ShardUsage {
            peer_address: Some(([127, 0, 2, shard as u8], 7001).into()),
            ..ShardUsage::default()
        };
        let reports = (0..SHARDS).map(|shard| (ShardId(shard), Arc::new(report(shard))));
        let (reports, world) = (reports.collect(), &mut self.world);
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            let plan = world
                .planner
                .plan_pool(&world.committed, self.now, &reports);
            world.commit(plan);
            while let Some((plan, steps)) = world.planner.next_moves(&world.committed, self.now) {
                world.commit(plan);
                world.planner.moved(&steps, world.committed.revision());
            }
            if !are_served {
                continue;
            }
            world.activate();
            for (gateway, _) in world.committed.gateways() {
                let key = FactKey::Placement(gateway.clone());
                if let Some(Fact::Placement(placement)) = committed_fact(&world.committed, &key) {
                    let at = world.committed.revision();
                    world.planner.serving(gateway, at, placement.all_shards());
                }
            }
        }
    }

    /// The entries of a table, without that of the Gateway and its own listeners.
    fn table(&self, table: &GatewayKey) -> Vec<String> {
        let chain = self.world.committed.gateway(table);
        let entries = chain.map(|chain| chain.tip_entries()).unwrap_or_default();
        let names = entries.iter().filter_map(|(key, value)| {
            match (decode("key", key).unwrap(), decode("entry", value).unwrap()) {
                (GatewayEntryKey::Listener(key), GatewayEntry::Listener(spec)) => {
                    let ListenerOwner::ListenerSet(set) = key.owner else {
                        return None;
                    };
                    let kind = if spec.is_closed { "closed" } else { "set" };
                    Some(format!("{kind} {}", set.namespace))
                }
                (GatewayEntryKey::Rule(route, _), _) => Some(format!("route {}", route.namespace)),
                (GatewayEntryKey::Policy(key, _), GatewayEntry::Policy(policy))
                    if !policy.fields.is_empty() =>
                {
                    Some(format!("policy {}", key.namespace))
                }
                _ => None,
            }
        });
        let mut names: Vec<String> = names.collect();
        names.sort();
        names
    }

    fn parts(&self) -> BTreeSet<String> {
        let keys = self.world.committed.gateways().map(|(key, _)| key);
        keys.filter(|key| key.is_part())
            .map(ToString::to_string)
            .collect()
    }

    /// The route and the policies for a host, in the table with the most specific listener, as a
    /// directory chooses it. Fails if one table with all entries would answer differently.
    #[track_caller]
    fn answer(&self, parent: &GatewayKey, host: &str) -> String {
        let committed = &self.world.committed;
        let own = (parent, committed.gateway(parent).unwrap());
        let tables = committed.parts_of(parent).chain([own]);
        let tables = tables.map(|(key, chain)| (key, chain.tip_entries()));
        let ranked = tables.filter_map(|(key, entries)| {
            let listeners = reach::listeners(&entries).filter(|(_, spec)| spec.port == 80);
            let lengths = listeners.filter_map(|(_, spec)| {
                let hostname = spec.hostname?;
                let suffix = hostname.strip_prefix('*');
                let is_match = suffix.map_or(hostname == host, |suffix| host.ends_with(suffix));
                is_match.then(|| suffix.unwrap_or(host).len())
            });
            let rank = (lengths.max()?, key.is_part());
            Some((rank, key, entries))
        });
        let chosen = ranked.max_by_key(|(rank, ..)| *rank);
        let found = chosen.map_or("-".into(), |(_, key, entries)| answer(key, &entries, host));
        let whole = committed.whole(parent).unwrap().tip_entries();
        assert_eq!(found, answer(parent, &whole, host), "{host}");
        found
    }

    /// The names of the platform's policies that a table has.
    fn policies_of_platform(&self, table: &GatewayKey) -> Vec<String> {
        let entries = self.world.committed.gateway(table).unwrap().tip_entries();
        let names = entries
            .iter()
            .filter_map(|(key, _)| match decode("key", key).unwrap() {
                GatewayEntryKey::Policy(key, _) if key.namespace == "shardway-system" => {
                    Some(key.name.to_string())
                }
                _ => None,
            });
        let mut names: Vec<String> = names.collect();
        names.sort();
        names
    }

    /// Commits a change, and returns the tables that it has changed.
    fn changed_tables(&mut self, manifests: &str) -> Vec<GatewayKey> {
        let plan = self.world.plan(events(manifests)).plan;
        let deltas = plan.delta.gateways.iter();
        let tables = deltas.map(|delta| delta.gateway.clone()).collect();
        self.world.commit(plan);
        self.world.activate();
        tables
    }

    fn change_in_turns(&mut self, events: Vec<Event>) {
        let world = &mut self.world;
        let change = world.plan(events);
        world.commit(change.plan);
        world.activate();
    }

    fn finish_large_changes(&mut self) {
        let world = &mut self.world;
        while world.planner.translation().large_changes().len() > 0 {
            let change = world
                .planner
                .apply(&world.committed, Input::ContinueLargeChanges)
                .unwrap();
            world.commit(change.plan);
            world.activate();
        }
    }

    fn assert_is_reconciled(&mut self) {
        let World {
            planner, committed, ..
        } = &mut self.world;
        let change = planner.reconcile(committed, &Unread::default());
        assert_eq!(change.plan.delta.gateways, []);
    }
}

/// The namespace of the route for a host on port 80, and the names of its policies; `404` without
/// a route, and `-` without a listener.
fn answer(table: &GatewayKey, entries: &EntrySet, host: &str) -> String {
    let (ops, hash) = (entries.to_ops(), entries.hash());
    let table = SubTable::<()>::empty(table.clone())
        .apply(
            Revision(0),
            Revision(1),
            true,
            &ops,
            hash,
            &mut |_, _, _| (),
        )
        .unwrap();
    let request = RequestView {
        host,
        path: "/",
        query: None,
        method: &::http::Method::GET,
        headers: &Default::default(),
        body: None,
    };
    let (listener, rule) = match table.route(80, &request) {
        Outcome::Matched(found) => (found.listener, Some(&**found.rule)),
        Outcome::NoRoute { listener } => (listener, None),
        Outcome::NoListener => return "-".into(),
    };
    let mut text = rule.map_or("404".into(), |rule| rule.route.namespace.to_string());
    let policies = table.policies(&listener.key, rule).into_iter();
    for field in policies.flat_map(|policies| &policies.fields) {
        text += &format!(" +{}", field.policy.name);
    }
    text
}

#[test]
fn a_part_has_the_policies_of_its_own_guests_and_of_no_others() {
    for parent in [front(), member()] {
        let host = parent.namespace.as_str();
        let tenants = ["a", "b", "d", host].map(|name| tenant(name, "") + &allowlist(name));
        let domains = ["a", "b", "c", host].map(|name| domain(name, &parent));
        let mut site = Site::new(&(pool(true) + &tenants.concat() + &domains.concat()));
        let answer = |site: &Site, namespace: &str| {
            site.answer(&parent, &format!("d-{}.{namespace}.gw.test", parent.name))
        };
        assert_eq!(
            ["a", "b", "c", host].map(|namespace| answer(&site, namespace)),
            ["a +a", "b +b", "c", &format!("{host} +{host}")]
        );
        assert_eq!(site.policies_of_platform(&parent), [host]);
        assert_eq!(site.policies_of_platform(&parent.part("a")), ["a", host]);

        // A new guest, or the policy of one, is no revision of another table.
        assert_eq!(
            site.changed_tables(&domain("d", &parent)),
            [parent.part("d")]
        );
        assert_eq!(answer(&site, "d"), "d +d");
        let edit = allowlist("a").replace("10.0.0.0/8", "10.0.0.0/9");
        assert_eq!(site.changed_tables(&edit), [parent.part("a")]);

        // A policy follows a route to the part of another guest, and leaves with it.
        site.world
            .change(events(&route_on("b", &parent, &["b", "c"])));
        let own = RouteKey::http("c", &parent.name).object();
        site.world.change(vec![Event::Delete(own)]);
        assert_eq!(answer(&site, "c"), "b +b");
        site.world.change(events(&route_on("b", &parent, &["b"])));
        assert_eq!(site.policies_of_platform(&parent.part("c")), [host]);
        site.assert_is_reconciled();
    }
}

#[test]
fn a_wildcard_above_a_delegated_name_stays_with_the_wider_listeners() {
    let parent = member();
    let tenants = [
        tenant("platform", "example.test"),
        tenant("a", "a.example.test"),
        tenant("b", "b.a.example.test"),
    ];
    let manifests = pool(true)
        + &tenants.concat()
        + &set("a", &parent, &wildcard("a.example.test"))
        + &route_on("a", &parent, &["a"])
        + &route_on("b", &parent, &["platform"])
        + &domain("c", &parent);
    let mut site = Site::new(&manifests);
    site.run(2, true);
    let answers = |site: &Site| {
        ["www.a.example.test", "www.b.a.example.test"].map(|host| site.answer(&parent, host))
    };
    assert_eq!(answers(&site), ["a", "-"]);
    assert_eq!(site.parts().len(), 2);

    let wider = set("platform", &parent, &wildcard("example.test"));
    site.world.change(events(&wider));
    site.run(3, true);
    assert_eq!(answers(&site), ["a", "b"]);
    assert_eq!(site.parts(), [parent.part("c").to_string()].into());

    site.world
        .change(vec![Event::Delete(events(&wider)[0].key())]);
    site.run(10, true);
    assert_eq!(answers(&site), ["a", "-"]);
    assert_eq!(site.table(&parent), [""; 0]);
}

#[test]
fn a_large_change_keeps_the_entries_and_the_secret_of_a_part_until_it_ends() {
    let parent = member();
    let route = |number| {
        let name = format!("metadata: {{name: r{number}");
        route_on("a", &parent, &["a"]).replace("metadata: {name: web", &name)
    };
    let routes: String = (0..=operator_translate::ROUTES_AT_ONCE)
        .map(route)
        .collect();
    let limit = limit("a", "ListenerSet", &parent.name);
    let manifests = pool(false) + &domain("a", &parent) + &domain("b", &parent) + &routes + &limit;
    let mut site = Site::new(&manifests);
    site.run(2, true);
    let mut edit = events(&set(
        "a",
        &parent,
        &http("a", &parent).replace("d-web", "new"),
    ));
    edit.push(Event::Delete(events(&limit)[0].key()));
    site.change_in_turns(edit);

    site.change_in_turns(events(&pool(true)));
    site.run(12, true);
    assert!(site.world.planner.translation().is_withheld(&parent));
    assert_eq!(site.table(&parent), [""; 0]);
    let answers =
        |site: &Site| ["d-web.a.gw.test", "new.a.gw.test"].map(|host| site.answer(&parent, host));
    assert_eq!(answers(&site), ["a +listenerset-web", "-"]);
    let secret = FactKey::GatewaySecret(parent.part("a"));
    assert!(committed_fact(&site.world.committed, &secret).is_some());

    let own = RouteKey::http("b", &parent.name).object();
    site.change_in_turns(vec![Event::Delete(own)]);
    assert_eq!(site.table(&parent.part("b")), ["set b"]);

    site.finish_large_changes();
    assert_eq!(answers(&site), ["-", "a"]);
    assert_eq!(committed_fact(&site.world.committed, &secret), None);
    site.assert_is_reconciled();
}

#[test]
fn a_handover_that_is_undone_needs_no_further_report_about_the_gateway() {
    let mut site = Site::new(&(pool(false) + &domain("a", &front())));
    site.run(3, true);
    // The second handover begins before the shards have removed the part of the first one.
    for is_sharded in [true, false, true, false] {
        let change = site.world.plan(events(&pool(is_sharded)));
        site.world.commit(change.plan);
        site.run(4, false);
        let part = site.world.committed.gateway(&front().part("a")).unwrap();
        assert_eq!(part.removed_at_tip(), !is_sharded);
    }
}

#[test]
fn the_domains_and_the_ingresses_of_a_tenant_are_on_its_shards() {
    let ingress = |namespace: &str| {
        format!(
            "\n---\n{{apiVersion: v1, kind: Service, metadata: {{namespace: {namespace}, name: app}}, spec: {{ports: [{{port: 80}}]}}}}
---\n{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{namespace: {namespace}, name: shop}},
  spec: {{ingressClassName: nginx, rules: [{{host: shop.{namespace}.gw.test,
  http: {{paths: [{{path: /, pathType: Prefix, backend: {{service: {{name: app, port: {{number: 80}}}}}}}}]}}}}]}}}}"
        )
    };
    let objects =
        ["a", "b"].map(|name| ingress(name) + &domain(name, &front()) + &domain(name, &member()));
    let dedicated = tenant("a", "").replace("hostnames:", "tier: Dedicated, hostnames:");
    let mut site = Site::new(&(pool(true) + &dedicated + &objects.concat()));
    site.run(10, true);
    let allocator = site.world.planner.allocator();
    let of_a = allocator.serving(&TenantId::Tenant("a".into()));
    let of_b = allocator.serving(&TenantId::Namespace("b".into()));
    for (namespace, shards) in [("a", &of_a), ("b", &of_b)] {
        let tables = allocator
            .gateways()
            .filter(|key| key.namespace == namespace);
        let placed: Vec<&[ShardId]> = tables.filter_map(|key| allocator.shards(key)).collect();
        assert_eq!(placed, [shards.as_slice(); 3]);
        assert_eq!(shards.len(), 2);
    }
    for other in allocator.gateways().filter(|key| key.namespace != "a") {
        let shards = allocator.shards(other).unwrap();
        assert!(shards.iter().all(|shard| !of_a.contains(shard)), "{other}");
    }
}

#[test]
fn a_route_that_a_rollback_has_revived_in_a_part_ends_with_its_protection() {
    let parent = member();
    let policy = object(
        "SecurityPolicy",
        "a",
        "office",
        "targetRefs: [{group: gateway.networking.k8s.io, kind: ListenerSet, name: web}], clientIPs: {allow: [10.0.0.0/8]}",
    );
    let mut site = Site::new(&(pool(true) + &set("a", &parent, &http("a", &parent)) + &policy));
    let (world, epoch) = (&mut site.world, api_snapshot::Epoch(1));
    world.index += 1;
    world
        .committed
        .apply(Revision(world.index), Command::Begin(epoch));
    world.change(events(
        &service("app", "127.0.3.1:9001").replace("team", "a"),
    ));
    let rules = "rules: [{backendRefs: [{name: app, port: 80}]}]";
    let route = events(&route_on("a", &parent, &["a"]).replace("rules: [{}]", rules));
    world.change(route.clone());
    let spec = format!("epoch: '{epoch}', revision: {}", world.index);
    world.change(vec![Event::Delete(route[0].key())]);
    let change = |site: &mut Site, events| {
        let world = &mut site.world;
        world.change(events);
        while let Some(step) = world.next_step() {
            world.commit(step.plan);
            world.activate();
        }
        site.answer(&parent, "d-web.a.gw.test")
    };
    let rollback = events(&object("Rollback", "a", "undo", &spec));
    assert_eq!(change(&mut site, rollback), "a +office");
    let deletion = vec![Event::Delete(events(&policy)[0].key())];
    assert_eq!(change(&mut site, deletion), "404");
}

#[test]
fn a_guest_has_its_entries_and_the_policies_of_the_parent_on_its_own_shards() {
    for parent in [front(), member()] {
        let manifests = pool(true)
            + &domain("a", &parent)
            + &domain("b", &parent)
            + &domain(&parent.namespace, &parent)
            + &limit("a", "HTTPRoute", &parent.name)
            + &limit(&parent.namespace, "Gateway", &parent.name);
        let mut site = Site::new(&manifests);
        let own = ["policy", "route", "set"].map(|kind| format!("{kind} {}", parent.namespace));
        assert_eq!(site.table(&parent), own);
        assert_eq!(
            site.table(&parent.part("a")),
            ["policy a", &own[0], "route a", "set a"]
        );
        assert_eq!(site.table(&parent.part("b")), [&own[0], "route b", "set b"]);
        let (allocator, committed) = (site.world.planner.allocator(), &site.world.committed);
        let shards = allocator.serving(&TenantId::Namespace("a".into()));
        assert_eq!(allocator.shards(&parent.part("a")), Some(shards.as_slice()));
        assert_eq!(shards.len(), 2);
        let secret = |key| committed_fact(committed, &FactKey::GatewaySecret(key)).unwrap();
        assert_eq!(secret(parent.part("a")), secret(parent.clone()));

        let change = site.world.plan(events(&domain("c", &parent)));
        let tables: Vec<_> = change
            .plan
            .delta
            .gateways
            .iter()
            .map(|delta| &delta.gateway)
            .collect();
        assert_eq!(tables, [&parent.part("c")]);
        site.world.commit(change.plan);
        site.assert_is_reconciled();
    }
}

#[test]
fn a_front_keeps_the_listeners_without_an_exact_name_and_its_ports() {
    let manifests = pool(true)
        + &set("a", &front(), "protocol: TCP, port: 5432")
        + &set(
            "b",
            &front(),
            "protocol: HTTP, port: 80, hostname: '*.b.test'",
        )
        + &set(
            "c",
            &front(),
            "protocol: HTTP, port: 8080, hostname: c.test",
        )
        + &route_on("c", &front(), &["c"]);
    let site = Site::new(&manifests);
    assert_eq!(site.table(&front()), ["closed c", "set a", "set b"]);
    assert_eq!(site.table(&front().part("c")), ["route c", "set c"]);
    assert_eq!(site.parts().len(), 1);
}

/// A ListenerSet with an exact name and a wildcard.
fn set_with_wildcard(namespace: &str, parent: &GatewayKey) -> String {
    let wide = wildcard(&format!("{namespace}.gw.test"));
    let listeners = format!("{}}}, {{name: wide, {wide}", http(namespace, parent));
    set(namespace, parent, &listeners)
}

#[test]
fn a_listener_set_with_a_rate_limit_is_in_one_table() {
    let mut site = Site::new(&(pool(true) + &set_with_wildcard("a", &front())));
    site.run(2, true);
    assert_eq!(site.table(&front().part("a")), ["set a"]);

    let limit = limit("a", "ListenerSet", "front");
    site.world.change(events(&limit));
    site.run(3, true);
    assert_eq!(site.table(&front()), ["policy a", "set a", "set a"]);
    assert_eq!(site.parts().len(), 0);

    site.world
        .change(vec![Event::Delete(events(&limit)[0].key())]);
    site.run(10, true);
    assert_eq!(site.table(&front()), ["set a"]);
    assert_eq!(site.table(&front().part("a")), ["set a"]);
}

#[test]
fn a_table_loses_a_guest_only_after_the_other_one_serves_it() {
    for parent in [front(), member()] {
        let (domain, part) = (domain("a", &parent), parent.part("a"));
        let entries = ["route a", "set a"];
        let mut site = Site::new(&(pool(false) + &domain));
        site.run(3, true);
        assert!(site.parts().is_empty());

        site.world.change(events(&pool(true)));
        site.run(20, false);
        assert_eq!([site.table(&parent), site.table(&part)], [entries; 2]);
        let route = RouteKey::http("a", &parent.name);
        let reported = |site: &Site| site.world.planner.tables_of_route(&parent, &route);
        assert_eq!(reported(&site), std::slice::from_ref(&parent));
        site.restart(&(pool(true) + &domain));
        site.run(5, true);
        assert_eq!([site.table(&parent), site.table(&part)], [entries; 2]);
        assert_eq!(reported(&site), std::slice::from_ref(&part));
        site.run(5, true);
        assert_eq!(site.table(&parent), [""; 0]);

        site.world.change(events(&pool(false)));
        site.run(20, false);
        assert_eq!([site.table(&parent), site.table(&part)], [entries; 2]);
        assert!(site.world.planner.object_above(Level(4)).is_some());
        site.run(8, true);
        assert_eq!(site.table(&parent), entries);
        assert!(site.parts().is_empty());
        assert_eq!(site.world.planner.object_above(Level(4)), None);
        site.assert_is_reconciled();
    }
}

#[test]
fn a_namespace_that_joins_the_tenant_of_the_parent_returns_to_it() {
    let mut site = Site::new(&(pool(true) + &domain("a", &member())));
    site.run(2, true);
    site.world.change(events(
        "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: both}, spec: {namespaces: {matchLabels: {tenant: both}}}}
---\n{apiVersion: v1, kind: Namespace, metadata: {name: a, labels: {tenant: both}}}
---\n{apiVersion: v1, kind: Namespace, metadata: {name: platform, labels: {tenant: both}}}",
    ));
    site.run(4, true);
    assert_eq!(site.table(&member()), ["route a", "set a"]);
    assert!(site.parts().is_empty());
}

#[test]
fn a_part_loses_its_entries_before_it_is_removed() {
    let set = Kind::ListenerSet.object("a", "web");
    for deleted in [set, Kind::Gateway.object("platform", "web")] {
        let mut site = Site::new(&(pool(true) + &domain("a", &member())));
        site.run(2, true);
        let change = site.world.plan(vec![Event::Delete(deleted)]);
        site.world.commit(change.plan);
        site.run(3, false);
        let part = member().part("a");
        assert!(
            !site
                .world
                .committed
                .gateway(&part)
                .unwrap()
                .removed_at_tip()
        );
        assert_eq!(site.table(&part), [""; 0]);
        site.run(3, true);
        assert!(site.parts().is_empty());
        assert_eq!(
            committed_fact(&site.world.committed, &FactKey::Placement(part)),
            None
        );
    }
}

#[test]
fn the_entries_of_a_listener_set_that_cannot_be_read_stay_in_its_part() {
    let platform = pool(true) + &tenant("a", "") + &allowlist("a");
    let mut site = Site::new(&(platform.clone() + &domain("a", &member())));
    let route = route_on("a", &member(), &["a"]);
    let mut planner = new_planner();
    planner.set_secret_seed([1; 32]);
    planner.set_main_sizing(api_pool::Sizing::fixed(SHARDS, 2));
    planner
        .versions_mut()
        .load(events(&(parents() + &platform + &route)));
    let mut unread = Unread::default();
    unread.kinds.insert((Kind::ListenerSet, None));
    planner.restore(&site.world.committed);
    let change = planner.reconcile(&site.world.committed, &unread);
    site.world.planner = planner;
    site.world.commit(change.plan);
    assert_eq!(
        site.table(&member().part("a")),
        ["policy shardway-system", "route a", "set a"]
    );
    assert_eq!(site.answer(&member(), "d-web.a.gw.test"), "a +a");
}

#[test]
fn a_part_follows_its_gateway_to_another_address() {
    let second = SHARED_ADDRESS
        .replace("name: front", "name: second")
        .replace("name: shared", "name: second");
    let mut site = Site::new(&(pool(true) + &domain("a", &member()) + "\n---" + &second));
    site.run(2, true);
    let spec = format!(
        "gatewayClassName: second, {ALLOWED}, listeners: [{{name: http, port: 80, protocol: HTTP}}]"
    );
    site.world
        .change(events(&object("Gateway", "platform", "web", &spec)));
    let part = committed_gateway(&site.world.committed, &member().part("a")).unwrap();
    let second = GatewayKey::new("system", "second");
    assert_eq!(part.sharing.unwrap().front(), Some(&second));
    let [former] = part.former_addresses.as_slice() else {
        panic!("{:?}", part.former_addresses);
    };
    let names: Vec<&str> = former
        .names
        .iter()
        .map(|name| name.hostname.as_str())
        .collect();
    assert_eq!((&former.front, names), (&front(), vec!["d-web.a.gw.test"]));
    assert_eq!(site.table(&member()), [""; 0]);
    site.assert_is_reconciled();

    // The former front has the name for the part only while that has a listener for it.
    for (label, count) in [("new", 0), ("d-web", 1)] {
        let listener = http("a", &member()).replace("d-web", label);
        site.world.change(events(&set("a", &member(), &listener)));
        let part = committed_gateway(&site.world.committed, &member().part("a")).unwrap();
        assert_eq!(part.former_addresses.len(), count);
        site.assert_is_reconciled();
    }
}

/// The objects of which the next test applies or deletes one in each step.
fn candidates() -> Vec<String> {
    let mut all = vec![pool(true), pool(false)];
    all.extend(["a", "b", "platform", "system"].map(allowlist));
    for parent in [front(), member()] {
        all.push(limit(&parent.namespace, "Gateway", &parent.name));
        for namespace in ["a", "b"] {
            all.extend([
                set(namespace, &parent, &http(namespace, &parent)),
                set(
                    namespace,
                    &parent,
                    &http(namespace, &parent).replace("80", "8080"),
                ),
                set(
                    namespace,
                    &parent,
                    &wildcard(&format!("{namespace}.gw.test")),
                ),
                set_with_wildcard(namespace, &parent),
                route_on(namespace, &parent, &[namespace]),
                route_on(namespace, &parent, &["a", "b"]),
                limit(namespace, "HTTPRoute", &parent.name),
                limit(namespace, "ListenerSet", &parent.name),
            ]);
        }
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn single_changes_lead_to_the_tables_of_a_division_of_all_entries(
        steps in prop::collection::vec((0..candidates().len(), 0..5_u8, 0..4_u32), 1..30),
    ) {
        let tenants = ["a", "b", "platform", "system"].map(|name| tenant(name, ""));
        let mut site = Site::new(&(pool(true) + &tenants.concat()));
        let candidates = candidates();
        for (at, action, seconds) in steps {
            let mut change = events(&candidates[at]);
            if action == 0 {
                change = vec![Event::Delete(change[0].key())];
            }
            site.world.change(change);
            site.run(seconds + 1, true);
            site.assert_is_reconciled();
            // No entry is lost, and none is left over.
            let World { planner, committed, .. } = &site.world;
            for parent in [front(), member()] {
                let mut expected = planner.translation().entries_without_rules(&parent).len();
                expected += planner.translation().encoded_rules(&parent).count();
                prop_assert_eq!(committed.whole(&parent).unwrap().tip_entries().len(), expected);
                for namespace in ["a", "b"] {
                    site.answer(&parent, &format!("d-{}.{namespace}.gw.test", parent.name));
                }
            }
        }
    }
}
