//! Served Ingresses: who gets a host, and what a restart changes.

mod classes;

use api::Kind;
use api_snapshot::GatewayEntry;
use operator_neighbourhood::Drafts;

use super::specs::{read, unread};
use super::*;

const SHARED_ADDRESS: &str =
    include_str!("../../../../../api/examples/tenants/without-kubernetes.yaml");

/// The objects of a cluster, and an operator that follows them.
struct Cluster {
    world: World,
    objects: BTreeMap<ObjectKey, Event>,
    settings: operator_ingress::Settings,
    /// The age of each object that has existed.
    created: BTreeMap<ObjectKey, i64>,
}

impl Cluster {
    fn new(shared_hosts: bool) -> Self {
        let mut cluster = Self {
            world: World::at_level(3, &[]),
            objects: BTreeMap::new(),
            settings: operator_ingress::Settings {
                gateway_class: api::ingress::GATEWAY_CLASS.into(),
                adopted_classes: vec!["nginx".into()],
                config_map: Some(key_of(&config_map(""))),
                shared_hosts,
                ..Default::default()
            },
            created: BTreeMap::new(),
        };
        cluster.restart();
        SHARED_ADDRESS
            .split("---")
            .for_each(|manifest| cluster.apply(manifest));
        cluster.apply(&config_map(""));
        cluster
    }

    fn apply(&mut self, manifest: &str) {
        let event = self.store(manifest);
        self.follow(&key_of(manifest), event);
    }

    /// Changes an object in the cluster. The operator reads it at its next start.
    fn store(&mut self, manifest: &str) -> Event {
        let (key, next) = (key_of(manifest), self.created.len() as i64 + 1);
        let created_at = *self.created.entry(key.clone()).or_insert(next);
        let event = read(&[manifest.to_owned()], created_at).pop().unwrap();
        self.objects.insert(key, event.clone());
        event
    }

    fn delete(&mut self, manifest: &str) {
        let key = key_of(manifest);
        self.objects.remove(&key);
        self.follow(&key, Event::Delete(key.clone()));
    }

    fn follow(&mut self, key: &ObjectKey, event: Event) {
        let ends_keeping = self.world.planner.versions().kept().keeps_because_of(key);
        self.world.change(vec![event]);
        if ends_keeping {
            self.world.reconcile(&Unread::default());
        }
    }

    fn restart(&mut self) {
        self.start_follower();
        self.world.resync(&Unread::default());
    }

    /// A follower translates before it knows the committed state.
    fn promote_follower(&mut self) {
        self.start_follower();
        self.world.planner.versions_mut().translate_all();
        self.world.resync(&Unread::default());
    }

    fn start_follower(&mut self) {
        self.world.planner = new_planner();
        self.world
            .planner
            .versions_mut()
            .environment()
            .serve_ingresses(self.settings.clone(), |count, job| {
                (1..count).rev().for_each(job);
            });
        self.world
            .planner
            .versions_mut()
            .load(Vec::from_iter(self.objects.values().cloned()));
    }

    fn entries(&self) -> Vec<(GatewayEntryKey, GatewayEntry)> {
        let mut all = Vec::new();
        for (_, chain) in self.world.committed.gateways() {
            all.extend(chain.tip_entries().iter().map(|(key, value)| {
                let key = match decode("key", key).unwrap() {
                    // The number only distinguishes entries, and kept ones get their own range.
                    GatewayEntryKey::Policy(policy, _) => GatewayEntryKey::Policy(policy, 0),
                    other => other,
                };
                (key, decode("entry", value).unwrap())
            }));
        }
        all
    }

    /// The Ingresses with committed rules.
    fn served(&self) -> String {
        let ingresses = self.entries().into_iter().filter_map(|(key, _)| match key {
            GatewayEntryKey::Rule(route, _) => route.object().source_ingress(),
            _ => None,
        });
        let names = std::collections::BTreeSet::from_iter(
            ingresses.map(|key| format!("{}/{}", key.namespace, key.name)),
        );
        Vec::from_iter(names).join(" ")
    }

    #[track_caller]
    fn expect_also_after_restart(&mut self, served: &str) {
        assert_eq!(self.served(), served);
        self.restart();
        assert_eq!(self.served(), served, "after a restart");
    }
}

fn key_of(manifest: &str) -> ObjectKey {
    parse(manifest).remove(0).unwrap().key()
}

/// `NAMESPACE/NAME`, with the path `/NAME`. `annotation` lacks its prefix.
fn annotated(key: &str, host: &str, annotation: &str) -> String {
    let (namespace, name) = key.split_once('/').unwrap();
    format!(
        "
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{namespace: {namespace}, name: '{name}', annotations: {{nginx.ingress.kubernetes.io/{annotation}}}}}
spec:
  ingressClassName: nginx
  rules:
  - host: '{host}'
    http: {{paths: [{{path: /{name}, pathType: Prefix, backend: {{service: {{name: app, port: {{name: web}}}}}}}}]}}
"
    )
}

fn ingress(key: &str, host: &str) -> String {
    annotated(key, host, "proxy-body-size: 2m")
}

fn config_map(data: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: ConfigMap, metadata: {{namespace: nginx, name: controller}}, data: {{{data}}}}}"
    )
}

fn app(namespace: &str, port: u16) -> String {
    format!(
        "{{apiVersion: v1, kind: Service, metadata: {{namespace: {namespace}, name: app}}, spec: {{ports: [{{name: web, port: {port}}}]}}}}"
    )
}

fn member(namespace: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Namespace, metadata: {{name: {namespace}, labels: {{tenant: acme}}}}}}"
    )
}

fn tenant(fields: &str) -> String {
    format!(
        "{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: acme}}, spec: {{namespaces: {{matchLabels: {{tenant: acme}}}}, {fields}}}}}"
    )
}

fn successor(namespace: &str, host: &str) -> String {
    format!(
        "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{namespace: {namespace}, name: {host}, labels: {{shardway.dev/ingress-host: 'true'}}}}
spec: {{gatewayClassName: shardway-shared, listeners: [{{name: http, protocol: HTTP, port: 80, hostname: {host}}}]}}
"
    )
}

#[test]
fn the_rollback_of_a_gateway_has_all_ingresses_of_its_host() {
    let long = format!("{}.x.test", "a".repeat(60));
    for (host, shared_hosts) in [
        ("x.test", false),
        ("*.x.test", false),
        (&long, false),
        ("", true),
    ] {
        let mut cluster = Cluster::new(shared_hosts);
        for manifest in [tenant(""), member("a"), member("b")] {
            cluster.apply(&manifest);
        }
        // The history begins with the epoch.
        cluster.world.index += 1;
        let begin = Command::Begin(api_snapshot::Epoch(1));
        cluster
            .world
            .committed
            .apply(Revision(cluster.world.index), begin);
        let gateways = |cluster: &Cluster| {
            Vec::from_iter(
                cluster
                    .world
                    .committed
                    .gateways()
                    .map(|(key, _)| Kind::Gateway.object(&key.namespace, &key.name)),
            )
        };
        let (revision, before) = (cluster.world.committed.revision(), gateways(&cluster));
        cluster.apply(&ingress("a/one", host));
        let mut targets = gateways(&cluster);
        targets.retain(|key| !before.contains(key));
        for (key, host) in [("b/two", host), ("a/other", "y.test"), ("c/stranger", host)] {
            cluster.apply(&ingress(key, host));
        }
        let World {
            planner, committed, ..
        } = &cluster.world;
        let preview = planner
            .versions()
            .select_rollback(committed, revision, |_| true, &targets)
            .unwrap();
        let names = Vec::from_iter(preview.earlier.keys().map(|key| key.name.as_str()));
        let expected = if shared_hosts {
            "one two stranger"
        } else {
            "one two"
        };
        assert_eq!(names.join(" "), expected, "{host}");
    }
}

#[test]
fn a_host_stays_with_its_first_user_until_that_one_leaves() {
    let mut cluster = Cluster::new(false);
    cluster.apply(&ingress("a/old", "other.test"));
    cluster.apply(&ingress("b/first", "shop.test"));
    cluster.apply(&ingress("a/old", "shop.test"));
    cluster.apply(&successor("c", "shop.test"));
    cluster.expect_also_after_restart("b/first");
    cluster.delete(&ingress("b/first", ""));
    cluster.expect_also_after_restart("a/old");
}

/// The namespaces `a` and `b` of one tenant serve a host. An older Ingress of another tenant wants it too.
fn with_a_host_in_two_namespaces() -> Cluster {
    let mut cluster = Cluster::new(false);
    for manifest in [
        &tenant(""),
        &member("a"),
        &member("b"),
        &ingress("stranger/old", "other.test"),
        &ingress("a/first", "shop.test"),
        &ingress("b/second", "shop.test"),
        &ingress("stranger/old", "shop.test"),
    ] {
        cluster.apply(manifest);
    }
    assert_eq!(cluster.served(), "a/first b/second");
    cluster
}

#[test]
fn a_tenant_keeps_a_host_when_the_namespace_of_its_first_user_is_deleted() {
    let (first, namespace) = (ingress("a/first", "shop.test"), member("a"));
    for order in [[&first, &namespace], [&namespace, &first]] {
        let mut cluster = with_a_host_in_two_namespaces();
        for manifest in order {
            cluster.delete(manifest);
            assert_eq!(cluster.served(), "b/second");
        }
        // A new applicant makes the operator decide about the host again.
        cluster.apply(&ingress("late/new", "shop.test"));
        cluster.expect_also_after_restart("b/second");
    }
}

#[test]
fn a_tenant_keeps_a_host_when_one_of_its_namespaces_leaves() {
    for (leaving, served) in [("a", "b/second"), ("b", "a/first")] {
        for has_leader in [true, false] {
            let mut cluster = with_a_host_in_two_namespaces();
            let moved = member(leaving).replace("acme", "other");
            if has_leader {
                cluster.apply(&moved);
            } else {
                cluster.store(&moved);
                cluster.restart();
            }
            cluster.expect_also_after_restart(served);
        }
    }
}

#[test]
fn a_host_keeps_its_room_in_the_quota_when_it_moves_to_another_namespace() {
    let (first, moved) = (ingress("a/first", ""), member("a").replace("acme", "other"));
    for operator in ["leads", "starts", "is promoted"] {
        for (is_deleted, routes) in [(true, 1), (true, 0), (false, 1), (false, 0)] {
            let mut cluster = Cluster::new(false);
            for manifest in [
                &tenant("quota: {routes: 1}"),
                &member("a"),
                &member("b"),
                &ingress("a/first", "shop.test"),
                &ingress("b/above-quota", "blog.test"),
                &ingress("b/second", "shop.test"),
                &tenant(&format!("quota: {{routes: {routes}}}")),
            ] {
                cluster.apply(manifest);
            }
            assert_eq!(cluster.served(), "a/first b/second");
            match (operator, is_deleted) {
                ("leads", true) => cluster.delete(&first),
                ("leads", false) => cluster.apply(&moved),
                (_, true) => drop(cluster.objects.remove(&key_of(&first))),
                (_, false) => drop(cluster.store(&moved)),
            }
            match operator {
                "starts" => cluster.restart(),
                "is promoted" => cluster.promote_follower(),
                _ => {}
            }
            let case = format!("the operator {operator}, deleted {is_deleted}, quota {routes}");
            assert_eq!(cluster.served(), "b/second", "{case}");
            cluster.expect_also_after_restart("b/second");
        }
    }
}

#[test]
fn a_host_that_leaves_with_its_namespace_and_its_name_keeps_its_room() {
    let other = |fields| tenant(fields).replace("acme", "other");
    let mut cluster = with_a_host_in_two_namespaces();
    let edits = [
        other("hostnames: [shop.test], quota: {routes: 0}"),
        member("a").replace("acme", "other"),
    ];
    cluster.world.change(read(&[edits.join("\n---\n")], 99));
    assert_eq!(cluster.served(), "a/first");
}

#[test]
fn a_former_alias_gives_a_new_host_no_room_in_the_quota() {
    let mut cluster = Cluster::new(false);
    for manifest in [
        tenant("quota: {routes: 1}"),
        member("a"),
        member("b"),
        annotated("a/first", "shop.test", "server-alias: www.test"),
    ] {
        cluster.apply(&manifest);
    }
    let edits = [
        ingress("a/first", "shop.test"),
        ingress("b/new", "www.test"),
    ];
    cluster.world.change(read(&edits, 99));
    assert_eq!(cluster.served(), "a/first");
}

#[test]
fn a_tenant_keeps_a_host_that_waits_when_one_of_its_namespaces_leaves() {
    for (leaving, served) in [("a", "b/second"), ("b", "a/first")] {
        let mut cluster = with_a_host_in_two_namespaces();
        cluster.apply(&successor("c", "shop.test"));
        cluster.delete(&config_map(""));
        cluster.restart();
        cluster.apply(&member(leaving).replace("acme", "other"));
        // A new applicant makes the operator decide about the host again.
        cluster.apply(&successor("d", "shop.test"));
        cluster.apply(&config_map(""));
        cluster.expect_also_after_restart(served);
    }
}

#[test]
fn a_new_leader_does_not_give_a_host_to_an_older_listener_set() {
    let mut cluster = Cluster::new(false);
    cluster.world = World::at_level(4, &[]);
    cluster.restart();
    let set = "{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: domain, namespace: a},
        spec: {parentRef: {name: web}, listeners: [{name: http, port: 80, protocol: HTTP, hostname: shop.test}]}}";
    for manifest in [
        &tenant("otherHostnames: FirstUse"),
        &member("a"),
        "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: web, namespace: a},
          spec: {gatewayClassName: shardway-shared, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: http, port: 80, protocol: HTTP}]}}",
        &set.replace("shop.test", "other.test"),
        &ingress("b/first", "shop.test"),
        set,
    ] {
        cluster.apply(manifest);
    }
    assert_eq!(cluster.served(), "b/first");
    cluster.promote_follower();
    assert_eq!(cluster.served(), "b/first");
}

#[test]
fn a_host_follows_its_namespaces_to_a_renamed_tenant() {
    let mut cluster = with_a_host_in_two_namespaces();
    cluster.apply(&tenant("").replace("name: acme", "name: renamed"));
    cluster.delete(&tenant(""));
    cluster.expect_also_after_restart("a/first b/second");
}

#[test]
fn the_draft_of_a_successor_takes_over_its_host() {
    for namespace in ["a", "b"] {
        let mut cluster = Cluster::new(false);
        let old = ingress("a/one", "shop.test");
        for manifest in [tenant(""), member("a"), member("b"), old] {
            cluster.apply(&manifest);
        }
        let Some(Event::Apply(draft)) = read(&[successor(namespace, "shop.test")], 99).pop() else {
            panic!("the successor is invalid");
        };
        let (key, versions) = (draft.key(), cluster.world.planner.versions());
        let drafts = Drafts::of(versions.model(), vec![draft], Vec::new(), &[]);
        let mut scratch = drafts.neighbourhood.translate();
        scratch.apply(drafts.events);
        assert!(!scratch.index.is_derived(&key), "{namespace}");
        assert_eq!(
            scratch
                .ingresses
                .gateway_of(&scratch.index, "a", Some("nginx"), "shop.test"),
            Some(&api::GatewayKey::new(namespace, "shop.test"))
        );
    }
}

#[test]
fn the_platform_decides_who_shares_a_host() {
    for (shared_hosts, at_first) in [(false, "a/one"), (true, "a/one b/two c/three")] {
        let mut cluster = Cluster::new(shared_hosts);
        for key in ["a/one", "b/two", "c/three"] {
            cluster.apply(&ingress(key, "shop.test"));
        }
        cluster.expect_also_after_restart(at_first);
        for manifest in [member("b"), member("c"), tenant("hostnames: [shop.test]")] {
            cluster.apply(&manifest);
        }
        cluster.expect_also_after_restart("b/two c/three");
    }
}

#[test]
fn rules_without_a_host_need_a_permission() {
    for (shared_hosts, served) in [(false, ""), (true, "a/all")] {
        let mut cluster = Cluster::new(shared_hosts);
        cluster.apply(&ingress("a/all", ""));
        cluster.expect_also_after_restart(served);
    }
}

#[test]
fn an_ingress_above_its_quota_holds_no_host() {
    let mut cluster = Cluster::new(false);
    for manifest in [member("a"), tenant("quota: {routes: 1}")] {
        cluster.apply(&manifest);
    }
    for (key, host) in [
        ("a/w", "1.test"),
        ("a/y", "2.test"),
        ("a/x", "*.shop.test"),
        ("b/z", "www.shop.test"),
    ] {
        cluster.apply(&ingress(key, host));
    }
    cluster.expect_also_after_restart("a/w b/z");
    cluster.delete(&ingress("a/w", ""));
    cluster.apply(&ingress("b/late", "2.test"));
    cluster.expect_also_after_restart("a/y b/z");
}

fn with_an_older_host_that_waits() -> Cluster {
    let mut cluster = Cluster::new(false);
    for manifest in [
        member("a"),
        tenant("quota: {routes: 1}"),
        ingress("a/old", "1.test"),
        ingress("a/served", "2.test"),
        // This deletes the host 1.test, so 2.test gets its room. The older Ingress then waits with 3.test.
        ingress("a/old", "2.test"),
        ingress("a/old", "3.test"),
    ] {
        cluster.apply(&manifest);
    }
    cluster
}

#[test]
fn a_restart_gives_an_older_host_that_waits_no_room() {
    with_an_older_host_that_waits().expect_also_after_restart("a/served");
}

#[test]
fn a_host_that_cannot_be_converted_keeps_its_room() {
    let route = "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: waits, namespace: a},
        spec: {parentRefs: [{name: web}], rules: [{}]}}";
    let mut cluster = Cluster::new(false);
    for manifest in [
        &member("a"),
        &tenant("quota: {routes: 1}"),
        &ingress("a/served", "1.test"),
        "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: web, namespace: a},
          spec: {gatewayClassName: shardway-shared, listeners: [{name: http, port: 80, protocol: HTTP}]}}",
        route,
        &config_map(""),
    ] {
        cluster.apply(manifest);
    }
    let serves_route = |cluster: &Cluster| {
        let mut entries = cluster.entries().into_iter();
        entries
            .any(|(key, _)| matches!(key, GatewayEntryKey::Rule(route, _) if route.name == "waits"))
    };
    cluster.delete(&config_map(""));
    cluster.expect_also_after_restart("a/served");
    assert!(!serves_route(&cluster));
    cluster.apply(&config_map(""));
    cluster.delete(&ingress("a/served", ""));
    assert!(serves_route(&cluster));
}

#[test]
fn a_stranger_that_gets_a_hostname_gets_no_room_with_it() {
    let mut cluster = Cluster::new(false);
    let first = ingress("stranger/first", "shop.test");
    for manifest in [
        &tenant("quota: {routes: 0}"),
        &member("a"),
        &first,
        &ingress("a/above-quota", "shop.test"),
    ] {
        cluster.apply(manifest);
    }
    cluster.delete(&first);
    cluster.expect_also_after_restart("");
}

/// The Gateway of the host is in the namespace `x`. The namespace `a` is next, and its tenant has no room.
fn with_a_shared_host() -> Cluster {
    let mut cluster = Cluster::new(true);
    for manifest in [tenant("quota: {routes: 0}"), member("a")] {
        cluster.apply(&manifest);
    }
    for key in ["x/first", "a/second", "z/third"] {
        cluster.apply(&ingress(key, "shop.test"));
    }
    cluster
}

#[test]
fn a_full_quota_of_one_tenant_does_not_end_a_shared_host() {
    let mut cluster = with_a_shared_host();
    cluster.delete(&ingress("x/first", ""));
    cluster.expect_also_after_restart("a/second z/third");
}

#[test]
fn a_shared_host_that_waits_outlasts_its_oldest_ingress() {
    let mut cluster = with_a_shared_host();
    cluster.delete(&config_map(""));
    cluster.restart();
    cluster.delete(&ingress("x/first", ""));
    assert!(cluster.served().contains("z/third"));
    cluster.apply(&config_map(""));
    cluster.expect_also_after_restart("a/second z/third");
}

fn ordinary_gateway(name: &str) -> String {
    format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: {name}, namespace: a}},
          spec: {{gatewayClassName: shardway-shared, listeners: [{{name: http, port: 80, protocol: HTTP}}]}}}}"
    )
}

#[test]
fn a_host_keeps_its_room_and_its_name_while_another_gateway_has_its_usual_name() {
    for host in ["shop.test", &format!("{}.test", "a".repeat(56))] {
        let mut cluster = Cluster::new(false);
        for manifest in [
            member("a"),
            tenant("quota: {routes: 1}"),
            ingress("a/served", host),
            ingress("stranger/waits", host),
            tenant("quota: {routes: 0}"),
        ] {
            cluster.apply(&manifest);
        }
        cluster.apply(&ordinary_gateway(host));
        cluster.expect_also_after_restart("a/served");
        cluster.delete(&ordinary_gateway(host));
        cluster.expect_also_after_restart("a/served");
    }
}

#[test]
fn a_label_gives_a_gateway_no_room_as_a_host() {
    for operator in ["leads", "starts", "is promoted"] {
        let mut cluster = Cluster::new(false);
        for manifest in [
            member("a"),
            tenant("quota: {routes: 0}"),
            ingress("a/above-quota", "shop.test"),
            ordinary_gateway("shop.test"),
        ] {
            cluster.apply(&manifest);
        }
        let labelled = successor("a", "shop.test");
        cluster.store(&labelled);
        match operator {
            "leads" => cluster.apply(&labelled),
            "starts" => cluster.restart(),
            _ => cluster.promote_follower(),
        }
        assert_eq!(cluster.served(), "", "the operator {operator}");
    }
}

#[test]
fn the_name_of_a_gateway_does_not_get_it_the_room_of_an_owned_host() {
    let mut cluster = Cluster::new(true);
    let owner = |routes| {
        tenant(&format!(
            "hostnames: [shop.test], quota: {{routes: {routes}}}"
        ))
    };
    for manifest in [
        member("a"),
        owner(1),
        ingress("a/served", "shop.test"),
        owner(0),
    ] {
        cluster.apply(&manifest);
    }
    cluster.delete(&config_map(""));
    cluster.restart();
    let namesake = successor("stranger", "shop.test");
    cluster.apply(&namesake.replace("hostname: shop.test", "hostname: free.test"));
    cluster.apply(&config_map(""));
    cluster.expect_also_after_restart("a/served");
}

#[test]
fn a_successor_that_is_rejected_at_a_restart_keeps_its_room_and_its_name() {
    let mut cluster = Cluster::new(false);
    let valid = successor("a", "shop.test");
    for manifest in [
        &member("a"),
        &tenant("quota: {routes: 1}"),
        &ingress("a/served", "shop.test"),
        &ingress("a/above-quota", "blog.test"),
        &ingress("stranger/waits", "shop.test"),
        &valid,
    ] {
        cluster.apply(manifest);
    }
    cluster.store(&valid.replace("port: 80", "port: [80]"));
    cluster.restart();
    assert_eq!(cluster.world.planner.index().rejections().len(), 1);
    assert_eq!(cluster.served(), "a/served");
    cluster.apply(&valid);
    cluster.expect_also_after_restart("a/served");
}

#[test]
fn a_rejected_tenant_admits_no_more_after_a_restart() {
    let mut cluster = with_an_older_host_that_waits();
    cluster.store(&tenant("quota: {routes: 1}, typo: 1"));
    cluster.restart();
    assert_eq!(cluster.world.planner.index().rejections().len(), 1);
    cluster.expect_also_after_restart("a/served");
}

#[test]
fn a_host_keeps_its_room_when_its_wait_ends_while_its_front_is_unread() {
    let mut cluster = with_an_older_host_that_waits();
    let is_gateway = |key: &ObjectKey, _: &mut Event| Kind::of(key) == Some(Kind::Gateway);
    let fronts = Vec::from_iter(cluster.objects.extract_if(.., is_gateway));
    assert_eq!(fronts.len(), 1);
    let mut only_fronts = Unread::default();
    only_fronts.objects.insert(fronts[0].0.clone());
    let mut both = unread(Kind::Service);
    both.objects.clone_from(&only_fronts.objects);
    cluster.start_follower();
    cluster.world.planner.versions_mut().translate_all();
    cluster.world.resync(&both);
    cluster.world.reconcile(&only_fronts);
    assert_eq!(cluster.served(), "a/served");
    for (key, front) in fronts {
        cluster.objects.insert(key.clone(), front.clone());
        cluster.follow(&key, front);
    }
    cluster.expect_also_after_restart("a/served");
}

#[test]
fn a_host_keeps_its_room_while_its_services_are_unread() {
    let mut cluster = with_an_older_host_that_waits();
    cluster.start_follower();
    cluster.world.planner.versions_mut().translate_all();
    cluster.world.resync(&unread(Kind::Service));
    assert_eq!(cluster.served(), "a/served");
    cluster.world.reconcile(&Unread::default());
    cluster.expect_also_after_restart("a/served");
}

#[test]
fn a_host_that_moves_while_it_waits_keeps_its_room() {
    let first = ingress("a/first", "shop.test");
    for deleted in [vec![first.clone()], vec![first.clone(), member("a")]] {
        let mut cluster = Cluster::new(false);
        for manifest in [
            &tenant("quota: {routes: 1}"),
            &member("a"),
            &member("b"),
            &first,
            &ingress("b/above-quota", "blog.test"),
            &ingress("b/second", "shop.test"),
        ] {
            cluster.apply(manifest);
        }
        for manifest in deleted.iter().chain([&config_map("")]) {
            cluster.objects.remove(&key_of(manifest));
        }
        cluster.restart();
        assert!(cluster.served().ends_with("b/second"), "{deleted:?}");
        cluster.apply(&config_map(""));
        cluster.expect_also_after_restart("b/second");
    }
}

#[test]
fn a_gateway_that_serves_gives_no_room_to_one_with_its_name() {
    let mut cluster = Cluster::new(false);
    let named_x = |namespace, host: &str| {
        successor(namespace, host).replace(&format!(" name: {host}"), " name: x")
    };
    let second = "}, {name: two, protocol: HTTP, port: 80, hostname: two.test}]";
    for manifest in [
        tenant("quota: {routes: 1}"),
        member("a"),
        member("b"),
        ingress("stranger/one", "one.test"),
        named_x("a", "one.test").replace("}]", second),
        named_x("b", "three.test"),
    ] {
        cluster.apply(&manifest);
    }
    let gateways = cluster.world.committed.gateways().map(|(key, _)| key);
    let named = Vec::from_iter(gateways.filter(|key| &*key.name == "x"));
    assert_eq!(named, [&api::GatewayKey::new("a", "x")]);
}

#[test]
fn a_host_that_is_deleted_while_no_operator_runs_makes_room_before_hostnames_are_given() {
    let mut cluster = Cluster::new(false);
    for manifest in [
        tenant("quota: {routes: 1}"),
        member("a"),
        annotated("a/shop", "old.test", "server-alias: shop.test"),
        ingress("stranger/waits", "shop.test"),
    ] {
        cluster.apply(&manifest);
    }
    assert_eq!(cluster.served(), "a/shop");
    cluster.store(&ingress("a/shop", "shop.test"));
    cluster.restart();
    assert_eq!(cluster.served(), "a/shop");
}

#[test]
fn a_host_that_is_deleted_while_no_operator_runs_loses_its_room() {
    let mut cluster = Cluster::new(false);
    let served = ingress("a/served", "1.test");
    for manifest in [
        &member("a"),
        &tenant("quota: {routes: 1}"),
        &served,
        &ingress("a/waits", "2.test"),
    ] {
        cluster.apply(manifest);
    }
    cluster.objects.remove(&key_of(&served));
    cluster.restart();
    assert_eq!(cluster.served(), "a/waits");
    cluster.apply(&served);
    cluster.expect_also_after_restart("a/waits");
}

#[test]
fn a_host_counts_as_one_route() {
    let mut cluster = Cluster::new(false);
    for manifest in [member("a"), tenant("quota: {gateways: 1, routes: 2}")] {
        cluster.apply(&manifest);
    }
    for (key, host) in [
        ("a/w", "1.test"),
        ("a/x", "1.test"),
        ("a/y", "2.test"),
        ("a/z", "3.test"),
    ] {
        cluster.apply(&ingress(key, host));
    }
    cluster.expect_also_after_restart("a/w a/x a/y");
}

#[test]
fn another_class_is_served_only_while_it_has_our_controller() {
    let class = |controller: &str| {
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {{name: edge}}, spec: {{controller: {controller}}}}}"
        )
    };
    let mut cluster = Cluster::new(false);
    cluster.apply(&ingress("a/one", "shop.test").replace("Name: nginx", "Name: edge"));
    for (controller, served) in [
        ("other.test/x", ""),
        (api::CONTROLLER_NAME, "a/one"),
        ("other.test/x", ""),
    ] {
        cluster.apply(&class(controller));
        cluster.expect_also_after_restart(served);
    }
}

#[test]
fn the_loss_of_the_config_map_removes_no_restriction() {
    let mut cluster = Cluster::new(false);
    let map = config_map("whitelist-source-range: 10.0.0.0/8");
    for manifest in [&map, &app("a", 80), &ingress("a/one", "shop.test")] {
        cluster.apply(manifest);
    }
    let before = cluster.entries();
    assert!(
        format!("{before:?}").contains("ClientAddresses"),
        "{before:?}"
    );
    cluster.delete(&map);
    assert_eq!(cluster.entries(), before);
    cluster.restart();
    cluster.apply(&ingress("a/two", "new.test"));
    assert_eq!(cluster.entries(), before);
    cluster.apply(&map);
    assert_eq!(cluster.served(), "a/one a/two");
}

#[test]
fn an_invalid_manifest_keeps_its_last_version_after_a_restart() {
    let (mut cluster, valid) = (Cluster::new(false), ingress("a/one", "shop.test"));
    cluster.apply(&valid);
    cluster.apply(&valid.replace("Name: nginx", "Name: [nginx]"));
    assert!(
        cluster
            .world
            .planner
            .index()
            .rejected(&Kind::Ingress.object("a", "one"))
            .is_some()
    );
    cluster.expect_also_after_restart("a/one");
}

#[test]
fn a_wildcard_and_the_names_below_it_have_one_tenant() {
    for (first, second, served) in [
        ("*.shop.test", "pay.shop.test", "a/first"),
        ("pay.eu.shop.test", "*.shop.test", "a/first"),
        ("*.shop.test", "shop.test", "a/first b/second"),
        ("*.test", "shop.test", "b/second"),
    ] {
        let mut cluster = Cluster::new(false);
        cluster.apply(&ingress("a/first", first));
        cluster.apply(&ingress("b/second", second));
        cluster.expect_also_after_restart(served);
        cluster.delete(&ingress("a/first", ""));
        cluster.expect_also_after_restart("b/second");
    }
}

#[test]
fn a_host_that_waits_is_not_given_away() {
    let mut cluster = Cluster::new(false);
    cluster.apply(&ingress("a/one", "shop.test"));
    cluster.apply(&successor("b", "shop.test"));
    cluster.delete(&config_map(""));
    cluster.restart();
    cluster.apply(&config_map(""));
    cluster.expect_also_after_restart("a/one");
}

#[test]
fn a_successor_keeps_the_ingresses_of_all_namespaces() {
    let mut cluster = Cluster::new(true);
    for manifest in [
        ingress("a/one", "shop.test"),
        ingress("b/two", "shop.test"),
        successor("a", "shop.test"),
    ] {
        cluster.apply(&manifest);
    }
    cluster.expect_also_after_restart("a/one b/two");
}

#[test]
fn an_ingress_that_was_never_valid_keeps_its_requests_from_others() {
    let valid = annotated("a/admin", "shop.test", "whitelist-source-range: 10.0.0.0/8");
    let many = "{path: /x, pathType: Exact, backend: {}}, ".repeat(1024);
    for (invalid, served, forwarded) in [
        (
            valid.replace("10.0.0.0/8", "[10.0.0.0/8]"),
            "a/admin a/one",
            1,
        ),
        (
            valid.replace("paths: [", &format!("paths: [{many}")),
            "a/one",
            0,
        ),
    ] {
        let mut cluster = Cluster::new(false);
        for manifest in [app("a", 80), ingress("a/one", "shop.test"), invalid] {
            cluster.apply(&manifest);
        }
        cluster.expect_also_after_restart(served);
        assert_eq!(
            cluster
                .entries()
                .iter()
                .flat_map(|(_, entry)| entry.backends())
                .count(),
            forwarded
        );
    }
}

#[test]
fn hosts_with_one_port_share_a_policy_and_the_loser_is_told() {
    let mut cluster = Cluster::new(false);
    let secure = annotated("a/two", "y.test", "backend-protocol: HTTPS");
    for manifest in [
        &app("a", 80),
        &annotated("a/one", "x.test", "proxy-connect-timeout: '7'"),
        &secure,
    ] {
        cluster.apply(manifest);
    }
    let is_told = |Cluster { world, .. }: &Cluster| {
        let report = world
            .planner
            .versions()
            .ingresses()
            .report(world.planner.index(), &Kind::Ingress.object("a", "one"))
            .unwrap();
        report
            .findings
            .iter()
            .any(|one| one.field == "backend-protocol")
    };
    let policies = cluster.world.planner.index().policies();
    assert_eq!(
        policies
            .filter(|key| Kind::of(key) == Some(Kind::BackendPolicy))
            .count(),
        1
    );
    assert!(is_told(&cluster));
    cluster.delete(&secure);
    assert!(!is_told(&cluster));
}

#[test]
fn the_policy_of_a_tenant_follows_its_ingress_to_the_host_of_another_tenant() {
    let policy = "
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: shardway-system, name: office}
spec: {targetRefs: [{group: shardway.dev, kind: Tenant, name: acme}], clientIPs: {allow: [10.0.0.0/8]}}";
    // The guest of each entry with the policy; empty for the Gateway's own tenant.
    let targets = |cluster: &Cluster| -> Vec<String> {
        let entries = cluster.entries().into_iter();
        let targets = entries.filter_map(|entry| match entry {
            (GatewayEntryKey::Policy(key, _), GatewayEntry::Policy(policy))
                if key.name == "office" && !policy.fields.is_empty() =>
            {
                Some(policy.target.guest().map(ToString::to_string))
            }
            _ => None,
        });
        targets.map(Option::unwrap_or_default).collect()
    };
    let mut cluster = Cluster::new(true);
    cluster.world = World::at_level(5, &[]);
    cluster.restart();
    for manifest in [tenant("quota: {}"), member("a"), policy.to_owned()] {
        cluster.apply(&manifest);
    }
    let (first, own) = (
        ingress("x/first", "shop.test"),
        ingress("a/own", "shop.test"),
    );
    cluster.apply(&first);
    assert_eq!(targets(&cluster), [""; 0]);
    cluster.apply(&own);
    cluster.expect_also_after_restart("a/own x/first");
    assert_eq!(targets(&cluster), ["a"]);
    cluster.delete(&own);
    assert_eq!(targets(&cluster), [""; 0]);
    cluster.apply(&ingress("a/own", "own.test"));
    assert_eq!(targets(&cluster), [""]);
}

#[test]
fn ingresses_wait_for_the_format_level_of_policies() {
    let mut cluster = Cluster::new(false);
    cluster.world = World::at_level(2, &[]);
    cluster.restart();
    cluster.apply(&ingress("a/one", "shop.test"));
    cluster.expect_also_after_restart("");
    assert_eq!(
        cluster
            .world
            .planner
            .versions()
            .object_above(api_snapshot::Level::SPECS),
        Some(&Kind::Ingress.object("a", "one"))
    );
}

#[test]
fn many_hosts_at_once_get_the_same_entries_as_one_by_one() {
    let mut cluster = Cluster::new(false);
    for number in 0..70 {
        cluster.apply(&ingress(
            &format!("a/i{number}"),
            &format!("h{number}.test"),
        ));
    }
    let before = cluster.entries();
    assert_eq!(cluster.served().split(' ').count(), 70);
    cluster.restart();
    assert_eq!(cluster.entries(), before);
}

fn any_manifest() -> impl Strategy<Value = String> {
    use proptest::sample::select;
    let (namespace, host) = (
        || select(&["a", "b"]),
        || select(&["x.test", "www.x.test", "*.x.test", "y.test"]),
    );
    let annotation = select(&[
        "proxy-body-size: 2m",
        "use-regex: 'true'",
        "canary: 'true'",
        "server-alias: y.test",
        "from-to-www-redirect: 'true'",
        "backend-protocol: HTTPS",
        "auth-url: 'https://y.test/one'",
        "server-snippet: 'unknown;'",
    ]);
    prop_oneof![
        8 => (select(&["a/one", "a/two", "b/one", "b/three"]), host(), annotation).prop_map(|(key, host, annotation)| annotated(key, host, annotation)),
        3 => (namespace(), 80..82_u16).prop_map(|(namespace, port)| app(namespace, port)),
        2 => namespace().prop_map(member),
        2 => select(&["", "hostnames: [x.test]"]).prop_map(tenant),
        2 => (namespace(), host()).prop_map(|(namespace, host)| successor(namespace, host.trim_start_matches("*."))),
        1 => select(&["", "use-gzip: 'true'"]).prop_map(config_map),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: proptest::test_runner::RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_restart_after_any_changes_changes_no_entry(shared_hosts: bool, changes in prop::collection::vec((any_manifest(), prop::bool::weighted(0.2)), 1..24)) {
        let mut cluster = Cluster::new(shared_hosts);
        for (manifest, is_deleted) in changes {
            match is_deleted {
                true => cluster.delete(&manifest),
                false => cluster.apply(&manifest),
            }
        }
        let before = cluster.entries();
        cluster.restart();
        let after = cluster.entries();
        let changed = Vec::from_iter(before.iter().chain(&after).filter(|entry| before.contains(entry) != after.contains(entry)));
        prop_assert!(changed.is_empty(), "{changed:?}");
    }
}

#[test]
fn the_wildcard_of_an_ingress_leaves_a_delegated_name_to_its_owner() {
    for shared_hosts in [false, true] {
        let mut cluster = Cluster::new(shared_hosts);
        super::guests::lead_at(&mut cluster.world, api_snapshot::Level::HOST_OWNERS);
        for manifest in [
            super::owned_names::tenant("a", "shop.test"),
            super::owned_names::tenant("b", "team.shop.test"),
            ingress("a/wide", "*.shop.test"),
            ingress("a/former", "www.team.shop.test"),
            ingress("b/own", "www.team.shop.test"),
        ] {
            cluster.apply(manifest.trim_start_matches("\n---\n"));
        }
        cluster.expect_also_after_restart("a/wide b/own");
        let owners = cluster.entries().into_iter().find_map(|entry| match entry {
            (_, GatewayEntry::Gateway(spec)) => spec.host_owners,
            _ => None,
        });
        let owners = owners.unwrap();
        assert!(owners.permits("www.shop.test", "a", "a"));
        assert!(!owners.permits("team.shop.test", "a", "a"));
    }
}
