//! The limit for the size of a tenant.

use std::sync::Arc;

use api::{BackendKey, Kind, PoolKey};
use api_snapshot::config::Filter;
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey, GatewayEntry, Level};
use operator_neighbourhood::Drafts;
use operator_objects::spec::Object;
use operator_versions::committed_fact;
use serde_json::{Value, json};

use super::*;

/// Shards with this memory have room for four routes of the size [`LARGE`].
const SMALL_MIB: u64 = 4;
const LARGE: usize = 18;

/// The Tenant `shop` with the namespaces `a` and `b`, and the neighbour `c`.
struct Shop {
    world: World,
    objects: BTreeMap<ObjectKey, Event>,
    /// The ShardPool, in a cluster.
    pool: Option<PoolKey>,
}

fn object(api_version: &str, kind: &str, name: &str, spec: Value) -> Value {
    let metadata = match name.split_once('/') {
        Some((namespace, name)) => json!({"namespace": namespace, "name": name}),
        None => json!({"name": name}),
    };
    json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec})
}

fn standard(kind: &str, name: &str, spec: Value) -> Value {
    object("gateway.networking.k8s.io/v1", kind, name, spec)
}

fn ours(kind: &str, name: &str, spec: Value) -> Value {
    object("shardway.dev/v1alpha1", kind, name, spec)
}

fn web(namespace: &str, hostnames: &[&str]) -> Value {
    let listeners = hostnames.iter().enumerate().map(|(number, hostname)| {
        json!({"name": format!("l{number}"), "port": 80, "protocol": "HTTP", "hostname": hostname})
    });
    let spec = json!({"gatewayClassName": "shardway", "listeners": listeners.collect::<Value>()});
    standard("Gateway", &format!("{namespace}/web"), spec)
}

/// A route with 16 hosts. Each unit of `size` is 7 matches, and a rule has up to 8.
fn site(name: &str, size: usize, prefix: &str) -> Value {
    let paths: Vec<Value> = (0..7 * size)
        .map(|number| json!({"path": {"value": format!("/{prefix}{number}")}}))
        .collect();
    let rules = paths
        .chunks(8)
        .map(|matches| json!({"matches": matches, "backendRefs": [{"name": "app", "port": 80}]}));
    let hostnames = (0..16).map(|number| format!("{number:060}.example.com"));
    let spec = json!({"parentRefs": [{"name": "web"}], "hostnames": hostnames.collect::<Value>(), "rules": rules.collect::<Value>()});
    standard("HTTPRoute", name, spec)
}

fn sites(names: &[&str]) -> Vec<Value> {
    names.iter().map(|name| site(name, LARGE, "x")).collect()
}

fn pods(namespace: &str, count: usize) -> Value {
    let endpoints =
        (0..count).map(|pod| json!({"addresses": [format!("10.0.{}.{}", pod / 256, pod % 256)]}));
    json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
        "metadata": {"namespace": namespace, "name": "app", "labels": {"kubernetes.io/service-name": "app"}},
        "ports": [{"port": 80}], "endpoints": endpoints.collect::<Value>(),
    })
}

fn allow_list(name: &str, route: &str, range: &str) -> Value {
    let target = json!({"group": GATEWAY_GROUP, "kind": "HTTPRoute", "name": route});
    let spec = json!({"targetRefs": [target], "clientIPs": {"allow": [range]}});
    ours("SecurityPolicy", name, spec)
}

fn route_key(name: &str) -> RouteKey {
    let (namespace, name) = name.split_once('/').unwrap();
    RouteKey::http(namespace, name)
}

impl Shop {
    fn new(pool: Option<PoolKey>) -> Self {
        let mut shop = Self {
            world: World::at_level(Level::MAX.0, &[]),
            objects: BTreeMap::new(),
            pool,
        };
        let class = json!({"controllerName": api::CONTROLLER_NAME});
        let tenant = json!({"namespaces": {"matchLabels": {"team": "shop"}}});
        let mut objects = vec![
            standard("GatewayClass", "shardway", class),
            ours("Tenant", "shop", tenant),
        ];
        for (namespace, team) in [("a", "shop"), ("b", "shop"), ("c", "other")] {
            let service = json!({"ports": [{"port": 80}]});
            objects.extend([
                json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "labels": {"team": team}}}),
                object("v1", "Service", &format!("{namespace}/app"), service),
                web(namespace, &["*.example.com"]),
            ]);
        }
        shop.apply(objects);
        shop.change_leader(false);
        shop
    }

    fn with_memory(mib: u64) -> Self {
        let mut shop = Self::new(None);
        shop.report(mib);
        shop
    }

    fn apply(&mut self, objects: impl IntoIterator<Item = Value>) {
        let objects = objects.into_iter();
        self.store(
            objects
                .flat_map(|object| events(&object.to_string()))
                .collect(),
        );
    }

    fn store(&mut self, all: Vec<Event>) {
        self.objects
            .extend(all.iter().map(|event| (event.key(), event.clone())));
        self.world.change(all);
        self.admit_refused();
    }

    fn delete(&mut self, key: ObjectKey) {
        self.objects.remove(&key);
        self.world.change(vec![Event::Delete(key)]);
        self.admit_refused();
    }

    fn report(&mut self, mib: u64) {
        let usage = ShardUsage {
            memory_bytes_max: Some(mib << 20),
            ..ShardUsage::default()
        };
        let reports = [(ShardId(0), Arc::new(usage))].into();
        self.world.planner.read_memory(&reports);
        self.admit_refused();
    }

    fn admit_refused(&mut self) {
        if self.world.planner.translation().may_admit_refused() {
            self.world.change(Vec::new());
        }
        assert!(!self.world.planner.translation().may_admit_refused());
    }

    /// Starts another replica, which has no report yet. Returns whether it changes an entry.
    fn change_leader(&mut self, has_followed: bool) -> bool {
        self.world.planner = new_planner();
        self.world.planner.versions =
            operator_versions::Versions::new(operator_translate::Settings {
                pool: self.pool.clone(),
                ..Default::default()
            });
        let versions = self.world.planner.versions_mut();
        versions.load(self.objects.values().cloned().collect());
        if has_followed {
            versions.translate_all();
        }
        let plan = self.world.resync(&Unread::default());
        !plan.delta.gateways.is_empty()
    }

    /// Checks that a restarted operator and a follower serve the same, before and after a report.
    fn assert_leaders_agree(&mut self, mib: u64) {
        let state = |shop: &Self| (shop.entries(), ["a", "b"].map(|name| shop.endpoints(name)));
        let before = state(self);
        for has_followed in [false, true] {
            assert!(!self.change_leader(has_followed), "{has_followed}");
            self.report(mib);
            assert!(state(self) == before, "{has_followed}");
        }
    }

    fn entries(&self) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
        let mut all = BTreeMap::new();
        for (_, chain) in self.world.committed.gateways() {
            for (key, value) in chain.tip_entries().iter() {
                all.insert(decode("key", key).unwrap(), decode("entry", value).unwrap());
            }
        }
        all
    }

    /// The routes whose first rule has a backend.
    fn served(&self) -> String {
        let entries = self.entries().into_iter();
        let routes = entries.filter_map(|entry| match entry {
            (GatewayEntryKey::Rule(route, 0), GatewayEntry::Rule(rule)) => {
                (!rule.backends.is_empty()).then(|| format!("{}/{}", route.namespace, route.name))
            }
            _ => None,
        });
        routes.collect::<Vec<_>>().join(" ")
    }

    fn endpoints(&self, namespace: &str) -> usize {
        let key = FactKey::Backend(BackendKey::new(namespace, "app", 80));
        match committed_fact(&self.world.committed, &key) {
            Some(Fact::Backend(backend)) => backend.endpoints.len(),
            _ => 0,
        }
    }

    fn status(&self, object: &ObjectKey) -> String {
        format!("{:?}", self.world.planner.translation().status(object))
    }

    fn within_quota(&self) -> Value {
        let status = self.world.planner.tenant_status("shop", &BTreeMap::new());
        let status = status.unwrap().to_json();
        let mut conditions = status["conditions"].as_array().unwrap().iter();
        let condition = conditions.find(|condition| condition["type"] == "WithinQuota");
        condition.unwrap().clone()
    }
}

/// The tenant has five routes, of which four would fit.
fn above_its_limit() -> Shop {
    let mut shop = Shop::with_memory(64);
    shop.apply(sites(&["a/r1", "a/r2", "a/r3", "b/r4", "b/r5"]));
    assert_eq!(shop.within_quota()["status"], "True");
    shop.report(SMALL_MIB);
    shop
}

const FIVE: &str = "a/r1 a/r2 a/r3 b/r4 b/r5";

#[test]
fn the_namespaces_of_a_tenant_share_one_limit_and_free_room_goes_to_a_refused_route() {
    let mut shop = Shop::with_memory(SMALL_MIB);
    shop.apply(sites(&["a/r1", "a/r2", "b/r3", "b/r4"]));
    shop.apply(sites(&["a/r0", "c/r1"]));
    assert_eq!(shop.served(), "a/r1 a/r2 b/r3 b/r4 c/r1");
    let status = shop.status(&route_key("a/r0").object());
    assert!(
        status.contains("LimitExceeded") && status.contains("limit of 1.5 MiB"),
        "{status}"
    );
    assert_eq!(shop.world.planner.translation().refused_routes(), 1);
    shop.assert_leaders_agree(SMALL_MIB);

    shop.delete(route_key("b/r3").object());
    assert_eq!(shop.served(), "a/r0 a/r1 a/r2 b/r4 c/r1");
    assert_eq!(shop.within_quota()["status"], "True");
    shop.apply(sites(&["b/r3"]));
    assert_eq!(shop.within_quota()["reason"], "LimitExceeded");
    shop.report(2 * SMALL_MIB);
    assert_eq!(shop.served(), "a/r0 a/r1 a/r2 b/r3 b/r4 c/r1");
}

#[test]
fn a_tenant_above_a_lower_limit_keeps_serving_and_is_warned() {
    let mut shop = above_its_limit();
    shop.apply([site("a/new", 1, "x")]);
    assert_eq!(shop.served(), FIVE);
    shop.assert_leaders_agree(SMALL_MIB);
    let condition = shop.within_quota();
    let message = condition["message"].as_str().unwrap();
    for part in [
        "MiB in a shard",
        "the limit is 1.5 MiB",
        "the shards of pool default",
        "resources.limits.memory",
    ] {
        assert!(message.contains(part), "{message}");
    }
    assert_eq!(shop.world.planner.translation().size_warnings().len(), 1);

    let before = shop.entries();
    shop.apply([site("a/r1", LARGE, "y")]);
    assert!(
        shop.entries() != before,
        "an edit of the same size is served"
    );
    shop.delete(Kind::Service.object("a", "app"));
    shop.apply([object(
        "v1",
        "Service",
        "a/app",
        json!({"ports": [{"port": 80}]}),
    )]);
    assert_eq!(shop.served(), FIVE);
}

#[test]
fn a_served_route_stays_when_a_listener_enlarges_it() {
    let mut shop = Shop::with_memory(64);
    let mut route = site("a/any", 1, "x");
    route["spec"].as_object_mut().unwrap().remove("hostnames");
    shop.apply(sites(&["a/r1", "a/r2", "a/r3", "b/r4", "b/r5"]));
    shop.apply([route]);
    shop.report(SMALL_MIB);
    shop.apply([web("a", &["*.example.com", "*.example.org"])]);
    assert_eq!(shop.served(), format!("a/any {FIVE}"));
}

#[test]
fn a_route_that_grows_beyond_the_limit_keeps_its_last_version() {
    let mut shop = above_its_limit();
    shop.apply([site("a/r1", 4, "x")]);
    shop.apply([site("a/r2", LARGE - 1, "x")]);
    let before = shop.entries();
    shop.apply([site("a/r1", LARGE, "x")]);
    assert!(shop.entries() == before);
    let status = shop.status(&route_key("a/r1").object());
    assert!(
        status.contains("LimitExceeded") && status.contains("Fall Back"),
        "{status}"
    );
    shop.assert_leaders_agree(SMALL_MIB);

    shop.delete(route_key("b/r5").object());
    let status = shop.status(&route_key("a/r1").object());
    assert!(!status.contains("LimitExceeded"), "{status}");
    assert!(
        shop.entries()
            .contains_key(&GatewayEntryKey::Rule(route_key("a/r1"), 15))
    );
}

#[test]
fn a_refused_restriction_fails_closed() {
    let mut shop = Shop::with_memory(64);
    shop.apply(sites(&["a/r1", "a/r2", "a/r3", "b/r4", "b/r5"]));
    shop.apply([allow_list("a/old", "r1", "10.0.0.0/8")]);
    shop.report(SMALL_MIB);
    shop.apply([
        allow_list("a/old", "r1", "11.0.0.0/8"),
        allow_list("b/new", "r4", "10.0.0.0/8"),
        allow_list("a/admin", "admin", "10.0.0.0/8"),
        site("a/admin", 1, "admin"),
    ]);
    let is_refusal = |shop: &Shop, namespace: &str, name: &str| {
        let key = GatewayEntryKey::Policy(Kind::SecurityPolicy.object(namespace, name), 0);
        matches!(&shop.entries()[&key], GatewayEntry::Policy(policy) if policy.is_refusal())
    };
    assert!(!is_refusal(&shop, "a", "old") && is_refusal(&shop, "b", "new"));
    let status = shop.status(&Kind::SecurityPolicy.object("b", "new"));
    assert!(status.contains("LimitExceeded"), "{status}");
    let admin = &shop.entries()[&GatewayEntryKey::Rule(route_key("a/admin"), 0)];
    assert!(matches!(admin, GatewayEntry::Rule(rule) if rule.filters[0] == Filter::Fail(500)));
    assert_eq!(shop.served(), FIVE);
    shop.assert_leaders_agree(SMALL_MIB);

    shop.report(64);
    assert!(!is_refusal(&shop, "b", "new"));
    assert_eq!(shop.served(), format!("a/admin {FIVE}"));
}

#[test]
fn the_endpoints_of_a_tenant_have_a_limit_but_served_ones_stay() {
    let mut shop = Shop::with_memory(SMALL_MIB);
    shop.apply([site("a/r1", 1, "x"), site("b/r2", 1, "x"), pods("a", 1000)]);
    shop.apply([pods("b", 1000)]);
    let endpoints = |shop: &Shop| [shop.endpoints("a"), shop.endpoints("b")];
    assert_eq!(endpoints(&shop), [1000, 638]);
    assert_eq!(shop.within_quota()["reason"], "LimitExceeded");
    shop.assert_leaders_agree(SMALL_MIB);
    shop.report(64);
    assert_eq!(endpoints(&shop), [1000, 1000]);

    shop.report(SMALL_MIB);
    shop.assert_leaders_agree(SMALL_MIB);
    // A rollout replaces pods.
    shop.apply([pods("b", 900)]);
    shop.apply([pods("b", 1000)]);
    assert_eq!(endpoints(&shop), [1000, 1000]);
}

#[test]
fn the_limit_follows_from_the_shard_pool_also_without_a_cluster() {
    let pool = |memory: &str| {
        let spec = json!({"resources": {"limits": {"memory": memory}}});
        ours("ShardPool", "shardway-system/default", spec)
    };
    for main in [Some(PoolKey::new("shardway-system", "default")), None] {
        let mut shop = Shop::new(main);
        shop.apply([pool("4Mi")]);
        shop.report(64);
        shop.apply(sites(&["a/r1", "a/r2", "a/r3", "b/r4", "b/r5"]));
        assert_eq!(shop.served(), "a/r1 a/r2 a/r3 b/r4");
        shop.assert_leaders_agree(64);
        shop.apply([pool("0.5Gi")]);
        assert_eq!(shop.served(), FIVE);
    }
}

#[test]
fn in_a_folder_a_shard_pool_cannot_promise_more_than_its_shards_report() {
    let spec = json!({"resources": {"limits": {"memory": "1Gi"}}});
    let mut shop = Shop::with_memory(SMALL_MIB);
    shop.apply([ours("ShardPool", "shardway-system/default", spec)]);
    shop.apply(sites(&["a/r1", "a/r2", "a/r3", "b/r4", "b/r5"]));
    assert_eq!(shop.served(), "a/r1 a/r2 a/r3 b/r4");
    shop.assert_leaders_agree(SMALL_MIB);
}

#[test]
fn a_draft_gets_the_same_answer() {
    let shop = above_its_limit();
    let is_refused = |name: &str, size: usize| {
        let Event::Apply(draft) = events(&site(name, size, "y").to_string()).remove(0) else {
            unreachable!()
        };
        let drafts = Drafts::of(
            shop.world.planner.versions().model(),
            vec![draft],
            Vec::new(),
            &[],
        );
        let mut scratch = drafts.neighbourhood.translate();
        scratch.apply(drafts.events);
        scratch.translation.refused_routes() > 0
    };
    assert!(is_refused("a/new", 1));
    assert!(!is_refused("a/r1", LARGE));
    assert!(!is_refused("c/new", LARGE));
}

#[test]
fn without_room_for_closed_rules_the_wider_rules_of_the_host_are_closed() {
    let mut shop = Shop::with_memory(64);
    let with_host = |name: &str, host: &str| {
        let mut route = site(name, 1, "x");
        route["spec"]["hostnames"] = json!([host]);
        route
    };
    let mut gateway = web("a", &["*.example.com"]);
    gateway["spec"]["listeners"][0]["allowedRoutes"] = json!({"namespaces": {"from": "All"}});
    let mut guest = with_host("c/guest", "*.example.com");
    guest["spec"]["parentRefs"][0]["namespace"] = json!("a");
    shop.apply([
        gateway,
        guest,
        with_host("a/wide", "*.example.com"),
        with_host("a/other", "other.example.com"),
    ]);
    shop.apply(sites(&["a/r1", "b/r2", "b/r3", "b/r4", "b/r5"]));
    let all = "a/other a/r1 a/wide b/r2 b/r3 b/r4 b/r5 c/guest";
    assert_eq!(shop.served(), all);
    shop.report(SMALL_MIB);
    shop.apply([
        allow_list("a/admin", "admin", "10.0.0.0/8"),
        site("a/admin", LARGE, "admin"),
    ]);
    assert_eq!(shop.served(), "a/other b/r2 b/r3 b/r4 b/r5 c/guest");
    let status = shop.status(&route_key("a/wide").object());
    assert!(
        status.contains("LimitExceeded") && status.contains("status 500"),
        "{status}"
    );
    assert!(
        shop.within_quota()["message"]
            .to_string()
            .contains("closed rules")
    );
    let closed = shop.entries();
    for has_followed in [false, true] {
        // Until the report, the restricted rules themselves are closed.
        shop.change_leader(has_followed);
        assert!(
            shop.entries()
                .contains_key(&GatewayEntryKey::Rule(route_key("a/admin"), 0))
        );
        shop.report(SMALL_MIB);
        assert!(shop.entries() == closed, "{has_followed}");
    }

    shop.apply([site("a/admin", 1, "admin")]);
    assert_eq!(shop.served(), all);
}

/// A Secret in namespace `a`, whose chain has this number of certificates.
fn secret(name: &str, chain: usize) -> Event {
    let Event::Apply(Object::Secret(mut secret)) = super::unread::secret(name) else {
        unreachable!()
    };
    secret.meta.namespace = "a".into();
    let pem = secret.data.get_mut("tls.crt").unwrap();
    *pem = pem.repeat(chain);
    Event::Apply(Object::Secret(secret))
}

/// A Gateway with a listener for each Secret.
fn with_certificates(name: &str, secrets: &[String]) -> Value {
    let listeners = secrets.iter().enumerate().map(|(number, secret)| {
        json!({"name": format!("l{number}"), "port": 443, "protocol": "HTTPS", "hostname": format!("h{number}.example.com"),
            "tls": {"certificateRefs": [{"name": secret}]}})
    });
    let spec = json!({"gatewayClassName": "shardway", "listeners": listeners.collect::<Value>()});
    standard("Gateway", &format!("a/{name}"), spec)
}

impl Shop {
    /// The length of the chain of each committed certificate.
    fn chains(&self) -> BTreeMap<String, usize> {
        let facts = api_snapshot::view::facts(self.world.committed.facts()).into_iter();
        let chains = facts.filter_map(|fact| match fact {
            (FactKey::Certificate(key), Fact::Certificate(certificate)) => {
                Some((key.name.to_string(), certificate.chain.len()))
            }
            _ => None,
        });
        chains.collect()
    }
}

#[test]
fn certificates_count_and_get_free_room() {
    let mut shop = Shop::with_memory(SMALL_MIB);
    let names: Vec<String> = (10..80).map(|number| format!("s{number}")).collect();
    shop.store(names.iter().map(|name| secret(name, 1)).collect());
    shop.apply([with_certificates("first", &names[..30])]);
    shop.apply([with_certificates("second", &names[40..])]);
    shop.apply([with_certificates("first", &names[..40])]);
    assert_eq!(shop.chains().len(), 64);
    let status = shop.status(&Kind::Gateway.object("a", "first"));
    assert!(status.contains("LimitExceeded"), "{status}");
    assert_eq!(shop.within_quota()["reason"], "LimitExceeded");
    shop.assert_leaders_agree(SMALL_MIB);

    shop.apply([with_certificates("second", &names[50..])]);
    assert_eq!(shop.chains().len(), 60);
    assert_eq!(shop.within_quota()["status"], "True");
}

#[test]
fn a_tenant_above_its_limit_keeps_and_renews_its_certificates() {
    let mut shop = Shop::with_memory(64);
    let names =
        |names: &[&str]| -> Vec<String> { names.iter().map(|name| (*name).into()).collect() };
    shop.store(["a", "y", "z"].map(|name| secret(name, 1)).into());
    shop.apply([with_certificates("tls", &names(&["y"]))]);
    shop.apply((0..12).map(|number| site(&format!("b/r{number}"), LARGE, "x")));
    shop.report(SMALL_MIB);
    shop.apply([with_certificates("tls", &names(&["y", "a"]))]);
    let only = |name: &str, chain| BTreeMap::from([(name.to_owned(), chain)]);
    assert_eq!(shop.chains(), only("y", 1));
    shop.assert_leaders_agree(SMALL_MIB);

    shop.store(vec![secret("y", 3)]);
    assert_eq!(shop.chains(), only("y", 3));
    // A chain of any size cannot count as a renewal.
    shop.store(vec![secret("y", 100)]);
    assert_eq!(shop.chains(), only("y", 3));
    shop.assert_leaders_agree(SMALL_MIB);
    assert_eq!(shop.chains(), only("y", 3));

    shop.apply([with_certificates("tls", &names(&["z"]))]);
    assert_eq!(shop.chains(), only("z", 1));
    shop.delete(Kind::Secret.object("a", "z"));
    shop.store(vec![secret("z", 2)]);
    assert_eq!(shop.chains(), only("z", 2));
}

#[test]
fn a_trust_bundle_without_room_trusts_no_client() {
    let authorities = |count: usize| {
        let pems = (0..count).map(|_| {
            rcgen::generate_simple_self_signed(vec!["a".repeat(60); 40])
                .unwrap()
                .cert
                .pem()
        });
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "a", "name": "ca"}, "data": {"ca.crt": pems.collect::<String>()}})
    };
    let trusted = |shop: &Shop| {
        let mut facts = api_snapshot::view::facts(shop.world.committed.facts()).into_iter();
        facts.find_map(|(_, fact)| match fact {
            Fact::TrustBundle(bundle) => Some(bundle.certificates.len()),
            _ => None,
        })
    };
    let mut gateway = with_certificates("tls", &["cert".into()]);
    let reference = json!({"group": "", "kind": "ConfigMap", "name": "ca"});
    gateway["spec"]["tls"] =
        json!({"frontend": {"default": {"validation": {"caCertificateRefs": [reference]}}}});
    let mut shop = Shop::with_memory(SMALL_MIB);
    shop.store(vec![secret("cert", 1)]);
    shop.apply([authorities(60), gateway]);
    assert_eq!(trusted(&shop), Some(0));
    assert!(
        shop.within_quota()["message"]
            .to_string()
            .contains("trust bundles")
    );
    shop.report(64);
    assert_eq!(trusted(&shop), Some(60));

    shop.report(SMALL_MIB);
    shop.assert_leaders_agree(SMALL_MIB);
    assert_eq!(trusted(&shop), Some(60));
    shop.apply([authorities(70)]);
    assert_eq!(trusted(&shop), Some(70));
    shop.apply([authorities(120)]);
    assert_eq!(trusted(&shop), Some(0));
}
