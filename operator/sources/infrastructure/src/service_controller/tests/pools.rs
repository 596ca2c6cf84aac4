//! The controller of an additional pool, and the clients of a pool.

use api::{PoolNumber, ShardId};

use super::*;
use crate::{PoolController, Protections};

const SETS: &str = "statefulsets";
const POOLS: &str = "shardpools";
const POLICIES: &str = "networkpolicies";
const BUDGETS: &str = "poddisruptionbudgets";
const SHARDS: &str = "internal-shard";
const RANGES: &str = "internal-shard-clients";
const LIST: &str = "internal-shard-client-ports";
const MAIN_LIST: &str = "ports";
const OBJECTS: [(&str, &str); 5] = [
    (SETS, SHARDS),
    (SERVICES, SHARDS),
    (BUDGETS, "internal-shard-budget"),
    (POLICIES, RANGES),
    (POLICIES, LIST),
];

/// A leader, and the controller of one pool, which has no Gateways.
struct Site {
    fake: Arc<FakeApiServer>,
    name: &'static str,
    pool: PoolController,
    _services: (ServiceController, mpsc::Receiver<ObservedService>),
}

/// The clock is paused, so this takes no time.
async fn settle() {
    tokio::time::sleep(Duration::from_secs(5)).await;
}

fn all_protections() -> Protections {
    Protections {
        has_budgets: true,
        has_policies: true,
        port_list: Some(MAIN_LIST.into()),
        is_port_list_automatic: false,
    }
}

fn office() -> Value {
    json!([{"ipBlock": {"cidr": "10.1.0.0/16"}}])
}

impl Site {
    async fn additional(spec: Value) -> Self {
        Self::start(FakeApiServer::new(), "internal", spec, all_protections()).await
    }

    async fn start(
        fake: Arc<FakeApiServer>,
        name: &'static str,
        spec: Value,
        protections: Protections,
    ) -> Self {
        let metadata = json!({"name": name, "namespace": pool().namespace});
        let (version, kind) = ("shardway.dev/v1alpha1", "ShardPool");
        fake.put(
            POOLS,
            json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}),
        );
        let (services, observed) = start(&fake);
        let (server, settings) = (
            ApiServer::with_client(fake.client()),
            crate::pool::tests::settings(),
        );
        let mut controller =
            PoolController::start(&server, pool(), settings, "test", services.pods())
                .with_protections(protections);
        if name != "default" {
            controller = controller.start_additional(name, PoolNumber(2));
        }
        services.lead(Some(fake.client()));
        services.complete();
        controller.lead(Some(fake.client()));
        controller.set_ports(&[PortKey::tcp(2500)].into(), true);
        let site = Self {
            fake,
            name,
            pool: controller,
            _services: (services, observed),
        };
        site.set_gateways(0).await;
        site
    }

    async fn set_gateways(&self, count: u32) {
        self.pool.set_gateways(count);
        self.pool
            .set_highest_in_use((count > 0).then_some(ShardId(2001)));
        settle().await;
    }

    async fn edit(&self, change: impl FnOnce(&mut Value)) {
        let mut pool = self.fake.get(POOLS, self.name);
        change(&mut pool);
        self.fake.put(POOLS, pool);
        settle().await;
    }

    fn finalizers(&self) -> Value {
        self.fake.get(POOLS, self.name)["metadata"]["finalizers"].take()
    }

    fn owned(&self) -> [bool; 5] {
        OBJECTS
            .map(|(kind, name)| self.fake.get(kind, name)["metadata"]["ownerReferences"].is_array())
    }

    fn rules(&self, policy: &str) -> Value {
        self.fake.get(POLICIES, policy)["spec"]["ingress"].take()
    }

    /// The message of the condition Degraded; empty without it.
    fn degraded(&self) -> String {
        let pool = self.fake.get(POOLS, self.name);
        let mut conditions = pool["status"]["conditions"].as_array().unwrap().iter();
        let found =
            conditions.find(|condition| condition["type"] == api::condition::types::DEGRADED);
        found.map_or_else(String::new, |condition| condition["message"].to_string())
    }
}

#[tokio::test(start_paused = true)]
async fn an_additional_pool_has_its_own_numbers_labels_image_and_protections() {
    let site = Site::additional(json!({"shards": 3, "image": "canary:2"})).await;
    let set = site.fake.get(SETS, SHARDS)["spec"].take();
    assert_eq!([&set["replicas"], &set["ordinals"]["start"]], [3, 2000]);
    assert_eq!(
        set["template"]["spec"]["containers"][0]["image"],
        "canary:2"
    );
    let labels = &set["template"]["metadata"]["labels"];
    for (label, value) in [
        ("pool", "internal"),
        ("main-pool", "default"),
        ("shard-of", "default"),
    ] {
        assert_eq!(labels[format!("shardway.dev/{label}")], value);
    }
    for (kind, name) in OBJECTS {
        let object = site.fake.get(kind, name);
        assert_eq!(
            object["metadata"]["labels"]["shardway.dev/main-pool"],
            "default"
        );
        match kind {
            BUDGETS => assert_eq!(object["spec"]["selector"], set["selector"]),
            POLICIES => assert_eq!(object["spec"]["podSelector"], set["selector"]),
            _ => {}
        }
    }
    let range = json!({"port": 2000, "endPort": 7000, "protocol": "TCP"});
    assert_eq!(site.rules(RANGES)[0]["ports"][0], range);
    assert_eq!(
        site.rules(LIST),
        json!([{"ports": [{"port": 2500, "protocol": "TCP"}]}])
    );
    let writes = site.fake.writes();
    tokio::time::sleep(Duration::from_secs(120)).await;
    assert_eq!(site.fake.writes(), writes);
    site.fake.remove(POLICIES, RANGES);
    settle().await;
    assert_eq!(site.rules(RANGES)[0]["ports"][0], range);
}

#[tokio::test(start_paused = true)]
async fn the_finalizer_holds_a_pool_and_its_objects_while_it_has_gateways() {
    let site = Site::additional(json!({})).await;
    assert_eq!((site.finalizers(), site.owned()), (Value::Null, [true; 5]));
    site.edit(|pool| pool["metadata"]["finalizers"] = json!(["other"]))
        .await;
    site.set_gateways(1).await;
    site.edit(|pool| pool["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"))
        .await;
    let held = json!(["other", "shardway.dev/gateways-exist"]);
    assert_eq!(
        (site.finalizers(), site.owned()),
        (held.clone(), [false; 5])
    );
    // An object without an owner would outlive the pool.
    site.fake
        .admit(|review| review.refusal = (review.kind == BUDGETS).then_some(500));
    site.set_gateways(0).await;
    assert_eq!(site.finalizers(), held);
    site.fake.admit(|_| {});
    tokio::time::sleep(Duration::from_secs(40)).await;
    assert_eq!(
        (site.finalizers(), site.owned()),
        (json!(["other"]), [true; 5])
    );
}

#[tokio::test(start_paused = true)]
async fn the_pool_of_another_installation_is_not_written() {
    let fake = FakeApiServer::new();
    let labels = json!({"shardway.dev/pool": "internal"});
    fake.put(
        SETS,
        json!({"metadata": {"name": SHARDS, "namespace": pool().namespace, "labels": labels}}),
    );
    let site = Site::start(fake, "internal", json!({}), all_protections()).await;
    site.set_gateways(1).await;
    assert_eq!(site.fake.writes(), [""; 0]);
    assert!(site.pool.failing_writes()[0].contains("not created by this installation"));
}

#[tokio::test(start_paused = true)]
async fn a_pool_with_zero_shards_follows_the_planned_size_but_keeps_shards_in_use() {
    let site = Site::additional(json!({"shards": 0})).await;
    let replicas = || site.fake.get(SETS, SHARDS)["spec"]["replicas"].take();
    assert_eq!(replicas(), 0);
    for (shards, gateways, expected) in [(2, 1, 2), (0, 1, 2), (0, 0, 0)] {
        site.pool.set_size(Some(api_pool::PoolSize {
            shards,
            ..Default::default()
        }));
        site.set_gateways(gateways).await;
        assert_eq!(replicas(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn both_policies_admit_only_the_allowed_clients_and_none_after_a_mistake() {
    let site = Site::additional(json!({"allowedClients": office()})).await;
    // As the API server validates networks.
    site.fake.admit(|review| {
        let is_invalid = review.kind == POLICIES && review.object.to_string().contains("/99");
        review.refusal = is_invalid.then_some(422);
    });
    for (mistake, message) in [
        (
            json!({"namespaceSelector": {"matchLabel": {"team": "a"}}}),
            "allowedClients[0]",
        ),
        (json!({"ipBlock": "10.0.0.0/8"}), "allowedClients[0]"),
        (
            json!({"ipBlock": {"cidr": "10.0.0.0/99"}}),
            "denied by the test",
        ),
    ] {
        for policy in [RANGES, LIST] {
            assert_eq!(site.rules(policy)[0]["from"], office());
        }
        assert_eq!(site.degraded(), "");
        site.edit(|pool| pool["spec"]["allowedClients"] = json!([mistake]))
            .await;
        assert_eq!(
            [site.rules(RANGES), site.rules(LIST)],
            [Value::Null, Value::Null]
        );
        assert!(site.degraded().contains(message), "{}", site.degraded());
        site.edit(|pool| pool["spec"]["allowedClients"] = office())
            .await;
    }
}

#[tokio::test(start_paused = true)]
async fn allowed_clients_without_network_policies_are_reported() {
    let spec = json!({"allowedClients": office()});
    let site = Site::start(
        FakeApiServer::new(),
        "internal",
        spec,
        Protections::default(),
    )
    .await;
    assert!(site.degraded().contains("networkPolicy.enabled"));
    let writes = site.fake.writes().join(" ");
    assert!(
        !writes.contains(POLICIES) && !writes.contains(BUDGETS),
        "{writes}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_main_pool_reports_allowed_clients_that_the_chart_does_not_enforce() {
    let fake = FakeApiServer::new();
    fake.put(
        POLICIES,
        json!({"metadata": {"name": MAIN_LIST}, "spec": {}}),
    );
    let site = Site::start(
        fake,
        "default",
        json!({"allowedClients": office()}),
        all_protections(),
    )
    .await;
    assert_eq!(site.rules(MAIN_LIST)[0]["from"], office());
    assert!(site.degraded().contains("the value pool.allowedClients"));
    let annotations = json!({"shardway.dev/chart-allowed-clients": office().to_string()});
    site.edit(|pool| pool["metadata"]["annotations"] = annotations)
        .await;
    assert_eq!(site.degraded(), "");
    site.set_gateways(1).await;
    assert_eq!(site.finalizers(), Value::Null);
    let set = site.fake.get(SETS, "default-shard")["spec"].take();
    assert_eq!(
        set["template"]["metadata"]["labels"]["shardway.dev/shard-of"],
        "default"
    );
    assert_eq!(set["ordinals"], Value::Null);
}
