//! Both controllers with an API server that refuses, changes or delays their writes.

use api::ShardId;

use super::*;
use crate::PoolController;
use crate::observed::Problem;
use crate::shards::GATE;

const SETS: &str = "statefulsets";
const POOLS: &str = "shardpools";
const SERVICE: &str = "shardway-web";
const SLICE: &str = "shardway-web-v4";
const SHARDS: &str = "default-shard";
const DENIED: &str = "denied by the test";

/// A leader, three shards, and the Gateway `web` on the shards 0 and 2.
struct Site {
    fake: Arc<FakeApiServer>,
    services: ServiceController,
    pool: PoolController,
    observed: mpsc::Receiver<ObservedService>,
    newest: Option<ObservedService>,
}

/// The clock is paused, so this takes no time.
async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

impl Site {
    async fn start() -> Self {
        let fake = FakeApiServer::new();
        let metadata = json!({"name": "default", "namespace": pool().namespace});
        let spec = json!({"shards": 3, "loadBalancerDelaySeconds": 10});
        let (version, kind) = ("shardway.dev/v1alpha1", "ShardPool");
        fake.put(
            POOLS,
            json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}),
        );
        let site = Self::lead(fake, desired());
        pass(1).await;
        (0..3).for_each(|shard| site.create_pod(shard));
        site.fake.assign_address(SERVICE, "10.98.0.1");
        pass(30).await;
        assert_eq!(site.ready(), ["default-shard-0", "default-shard-2"]);
        assert_eq!(site.open_gates(), [0, 1, 2]);
        site
    }

    fn lead(fake: Arc<FakeApiServer>, desired: DesiredService) -> Self {
        let (services, observed) = start(&fake);
        let server = ApiServer::with_client(fake.client());
        let settings = crate::pool::tests::settings();
        let pool = PoolController::start(&server, pool(), settings, "test", services.pods());
        services.lead(Some(fake.client()));
        services.set(desired);
        services.complete();
        pool.lead(Some(fake.client()));
        pool.set_highest_in_use(Some(ShardId(2)));
        Self {
            fake,
            services,
            pool,
            observed,
            newest: None,
        }
    }

    /// Creates a ready pod with a closed gate from the current template.
    fn create_pod(&self, shard: u32) {
        let mut pod = pod(shard);
        let mut template = self.fake.get(SETS, SHARDS)["spec"]["template"].take();
        pod["metadata"]["annotations"] = template["metadata"]["annotations"].take();
        pod["spec"]["readinessGates"] = json!([{"conditionType": GATE}]);
        pod["status"]["conditions"] = json!([
            {"type": "Ready", "status": "False", "reason": "ReadinessGatesNotReady"},
            {"type": GATE, "status": "False"},
        ]);
        self.fake.put(PODS, pod);
    }

    fn replace_pod(&self, shard: u32) {
        self.fake.remove(PODS, &format!("{SHARDS}-{shard}"));
        self.create_pod(shard);
    }

    fn edit(&self, kind: &str, name: &str, change: impl FnOnce(&mut Value)) {
        let mut object = self.fake.get(kind, name);
        change(&mut object);
        self.fake.put(kind, object);
    }

    fn terminate(&self, shard: u32) {
        self.edit(PODS, &format!("{SHARDS}-{shard}"), |pod| {
            pod["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        });
    }

    fn refuse(&self, kind: &'static str, code: u16) {
        self.fake
            .admit(move |review| review.refusal = (review.kind == kind).then_some(code));
    }

    /// The names of the ready endpoints.
    fn ready(&self) -> Vec<Value> {
        let slice = self.fake.get(SLICES, SLICE);
        let endpoints = slice["endpoints"].as_array().unwrap().iter();
        let ready = endpoints.filter(|endpoint| endpoint["conditions"]["ready"] == true);
        ready
            .map(|endpoint| endpoint["targetRef"]["name"].clone())
            .collect()
    }

    fn open_gates(&self) -> Vec<u32> {
        let is_open = |shard: &u32| {
            let pod = self.fake.get(PODS, &format!("{SHARDS}-{shard}"));
            pod["status"]["conditions"][1]["status"] == "True"
        };
        (0..3).filter(is_open).collect()
    }

    fn partition(&self) -> Value {
        self.fake.get(SETS, SHARDS)["spec"]["updateStrategy"]["rollingUpdate"]["partition"].take()
    }

    fn writes(&self, kind: &str, name: &str) -> usize {
        let (writes, wanted) = (self.fake.writes(), format!("PATCH {kind}/{name}"));
        writes.iter().filter(|write| **write == wanted).count()
    }

    fn observed(&mut self) -> ObservedService {
        while let Ok(observed) = self.observed.try_recv() {
            if observed.gateway == desired().gateway {
                self.newest = Some(observed);
            }
        }
        self.newest.clone().unwrap()
    }

    #[track_caller]
    fn assert_problem(&mut self, expected: Reason, text: &str) {
        let Problem { reason, message } = self.observed().problem.unwrap();
        assert_eq!(reason, expected, "{message}");
        assert!(message.contains(text), "{message}");
    }

    /// A condition of the ShardPool as `STATUS REASON: MESSAGE`; empty if it has none.
    fn condition(&self, type_: &str) -> String {
        let pool = self.fake.get(POOLS, "default");
        let mut conditions = pool["status"]["conditions"].as_array().unwrap().iter();
        let found = conditions.find(|condition| condition["type"] == type_);
        let text = found.map(|condition| {
            let [status, reason, message] =
                ["status", "reason", "message"].map(|field| condition[field].as_str().unwrap());
            format!("{status} {reason}: {message}")
        });
        text.unwrap_or_default()
    }

    /// Checks that the ShardPool has a failed write in its status, and in exactly one Event.
    #[track_caller]
    fn assert_degraded(&self, action: &str) {
        let message = format!("cannot {action}: {DENIED}");
        let degraded = self.condition(api::condition::types::DEGRADED);
        assert!(degraded.contains(&message), "{degraded}");
        assert!(self.pool.failing_writes().contains(&message));
        let events = self.fake.events();
        let matching = events.iter().filter(|event| event["note"] == message);
        assert_eq!(matching.count(), 1, "{events:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn slices_follow_the_pods_whatever_happens_to_a_write_of_their_service() {
    // The code, the time until the answer, and whether the change replaces the Service.
    for (code, seconds, is_replaced, reason) in [
        (403, 0, false, Reason::NoResources),
        (422, 0, true, Reason::Invalid),
        (500, 0, false, Reason::WriteFailed),
        (500, 30, false, Reason::WriteFailed),
    ] {
        let mut site = Site::start().await;
        site.fake.admit(move |review| {
            if review.kind == SERVICES {
                (review.refusal, review.delay) = (Some(code), Duration::from_secs(seconds));
            }
            // What the Service must not have, a slice must not have either.
            if review.object["metadata"]["labels"]["forbidden"].is_string() {
                review.refusal = Some(code);
            }
        });
        let mut edited = desired();
        edited.ports = [(PortKey::tcp(80), 2009), (PortKey::tcp(81), 2003)].into();
        edited.labels.insert("forbidden".into(), "yes".into());
        edited.settings.load_balancer_class = is_replaced.then(|| "a/b".into());
        site.services.set(edited);
        pass(100).await;
        // More Services than can be written at the same time.
        for number in 0..40 {
            let mut other = desired();
            other.gateway.name = format!("other-{number}").into();
            site.services.set(other);
        }
        pass(1).await;
        site.terminate(2);
        pass(1).await;
        assert_eq!(site.ready(), ["default-shard-0"], "{code}");
        let ports = site.fake.get(SLICES, SLICE)["ports"].take();
        assert_eq!(
            ports,
            json!([{"name": "tcp-80", "port": 2009, "protocol": "TCP"}])
        );
        site.assert_problem(reason, DENIED);
        // Moves continue, and so do updates.
        assert!(site.observed().endpoint_shards.is_some());
        site.replace_pod(2);
        pass(5).await;
        assert_eq!(site.open_gates(), [0, 1]);
        pass(10).await;
        assert_eq!(site.open_gates(), [0, 1, 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn what_admission_makes_of_an_object_stays_but_a_later_edit_does_not() {
    let site = Site::start().await;
    site.fake.admit(|review| match review.kind {
        SERVICES => {
            review.object["metadata"]["annotations"]["both"] = json!("webhook");
            review.object["spec"]["ports"][0]["name"] = json!("http");
        }
        SLICES => review.object["endpoints"][0]["zone"] = json!("webhook"),
        SETS => {
            let containers = &mut review.object["spec"]["template"]["spec"]["containers"];
            containers
                .as_array_mut()
                .unwrap()
                .push(json!({"name": "sidecar"}));
        }
        _ => {}
    });
    for (kind, name, field) in [
        (SERVICES, SERVICE, "/spec/ports/1/port"),
        (SLICES, SLICE, "/ports/1/port"),
        (SETS, SHARDS, "/spec/revisionHistoryLimit"),
    ] {
        // The second edit meets the object as admission has left it.
        for _ in 0..2 {
            let (before, ours) = (site.writes(kind, name), site.fake.get(kind, name));
            site.edit(kind, name, |object| {
                *object.pointer_mut(field).unwrap() = json!(1);
            });
            pass(300).await;
            assert_eq!(site.writes(kind, name), before + 1, "{kind}");
            assert_eq!(
                site.fake.get(kind, name).pointer(field),
                ours.pointer(field)
            );
        }
    }
    assert_eq!(site.fake.get(SLICES, SLICE)["ports"][0]["name"], "http");
    let mut edited = desired();
    edited.annotations.insert("new".into(), "yes".into());
    site.services.set(edited);
    site.terminate(2);
    pass(1).await;
    assert_eq!(
        site.fake.get(SERVICES, SERVICE)["metadata"]["annotations"]["new"],
        "yes"
    );
    assert_eq!(site.ready(), ["default-shard-0"]);
}

#[tokio::test(start_paused = true)]
async fn a_slice_in_which_admission_keeps_a_removed_pod_is_stale() {
    let mut site = Site::start().await;
    let old = site.fake.get(SLICES, SLICE)["endpoints"].take();
    site.fake.admit(move |review| {
        if review.kind == SLICES {
            review.object["endpoints"] = old.clone();
        }
    });
    site.terminate(2);
    pass(5).await;
    site.assert_problem(Reason::EndpointsStale, "keeps pod default-shard-2");
}

#[tokio::test(start_paused = true)]
async fn a_slow_write_is_reported_but_not_cancelled() {
    let mut site = Site::start().await;
    site.fake.admit(|review| {
        if review.kind == SLICES {
            review.delay = Duration::from_secs(59);
        }
    });
    site.terminate(2);
    pass(7).await;
    assert_eq!(site.observed().problem, None);
    pass(3).await;
    site.assert_problem(Reason::EndpointsStale, "not written after 8 s");
    pass(50).await;
    assert_eq!(site.ready(), ["default-shard-0"]);
    assert_eq!(site.observed().problem, None);
}

#[tokio::test(start_paused = true)]
async fn updates_and_drains_wait_for_stale_slices_also_with_a_new_leader() {
    let mut site = Site::start().await;
    site.refuse(SLICES, 403);
    site.edit(POOLS, "default", |pool| pool["spec"]["workers"] = json!(2));
    pass(1).await;
    site.replace_pod(2);
    pass(400).await;
    site.assert_problem(Reason::EndpointsStale, DENIED);
    assert_eq!(
        (site.open_gates(), site.partition()),
        (vec![0, 1], json!(1))
    );
    let progress = site.condition("Progressing");
    assert!(
        progress.starts_with("True WaitingForEndpoints"),
        "{progress}"
    );
    assert!(
        progress.contains("team-a/web") && progress.contains(DENIED),
        "{progress}"
    );

    // The new leader needs time to find out.
    site.fake.admit(|review| {
        if review.kind == SLICES {
            (review.refusal, review.delay) = (Some(500), Duration::from_secs(5));
        }
    });
    let (fake, before) = (Arc::clone(&site.fake), site.writes(SETS, SHARDS));
    drop(site);
    let mut site = Site::lead(fake, desired());
    pass(2).await;
    assert!(site.observed().is_untried);
    assert_eq!(site.condition("Progressing"), progress);
    pass(400).await;
    assert!(!site.observed().is_untried);
    assert_eq!(
        (site.open_gates(), site.writes(SETS, SHARDS)),
        (vec![0, 1], before)
    );

    // The load balancers get their time after the slices are written.
    site.fake.admit(|_| {});
    wait_for(&mut site.observed, has_slices).await;
    pass(5).await;
    assert_eq!(
        (site.open_gates(), site.partition()),
        (vec![0, 1], json!(0))
    );
    pass(10).await;
    assert_eq!(site.open_gates(), [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn the_only_endpoint_of_a_stale_slice_is_neither_evicted_nor_scaled_in() {
    let site = Site::start().await;
    let on = |shard| DesiredService {
        shards: vec![ShardId(shard)],
        ..desired()
    };
    site.services.set(on(2));
    pass(1).await;
    site.refuse(SLICES, 403);
    site.services.set(on(0));
    pass(1).await;
    site.pool.set_highest_in_use(Some(ShardId(0)));
    site.edit(POOLS, "default", |pool| pool["spec"]["shards"] = json!(1));
    pass(400).await;
    assert_eq!(site.fake.get(SETS, SHARDS)["spec"]["replicas"], 3);
    // One unavailable pod uses up the PodDisruptionBudget.
    assert_eq!(
        (site.open_gates(), site.partition()),
        (vec![1, 2], json!(3))
    );
    site.fake.admit(|_| {});
    pass(60).await;
    assert_eq!(site.fake.get(SETS, SHARDS)["spec"]["replicas"], 1);
    assert_eq!(site.open_gates(), [0, 1, 2]);
}

/// A tenant can cause this with a quota.
#[tokio::test(start_paused = true)]
async fn slices_that_cannot_be_created_do_not_block_the_pool() {
    for loses_all in [true, false] {
        let mut site = Site::start().await;
        site.fake.admit(|review| {
            let is_new = review.object["metadata"]["uid"].is_null();
            review.refusal = (review.kind == SLICES && is_new).then_some(403);
        });
        if loses_all {
            site.fake.remove(SLICES, SLICE);
        } else {
            site.edit(SERVICES, SERVICE, |service| {
                service["spec"]["ipFamilies"] = json!(["IPv4", "IPv6"]);
            });
        }
        pass(100).await;
        site.replace_pod(2);
        pass(15).await;
        site.assert_problem(Reason::EndpointsStale, DENIED);
        assert_eq!(
            (site.open_gates(), site.partition()),
            (vec![0, 1, 2], json!(0))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_slice_that_cannot_be_deleted_is_emptied_and_the_pool_reports_it() {
    let site = Site::start().await;
    site.fake
        .admit(|review| review.refusal = review.is_deletion.then_some(403));
    site.services.delete(desired().gateway, None);
    pass(100).await;
    assert_eq!(site.fake.get(SLICES, SLICE)["endpoints"], json!([]));
    site.assert_degraded("delete Service team-a/shardway-web");
    site.assert_degraded("delete EndpointSlice team-a/shardway-web-v4");
    site.fake.admit(|_| {});
    site.fake.wait_for_deletion(SERVICES, SERVICE).await;
    site.fake.wait_for_deletion(SLICES, SLICE).await;
    pass(2).await;
    assert_eq!(site.condition(api::condition::types::DEGRADED), "");
}

#[tokio::test(start_paused = true)]
async fn the_pool_reports_its_failed_writes_and_none_stops_another() {
    for code in [403, 500] {
        let site = Site::start().await;
        site.refuse(SETS, code);
        site.edit(POOLS, "default", |pool| pool["spec"]["workers"] = json!(2));
        pass(100).await;
        site.assert_degraded("write StatefulSet shardway-system/default-shard");
        let ready = site.condition("Ready");
        assert!(
            ready.starts_with("False WriteFailed") && ready.contains(DENIED),
            "{ready}"
        );
        site.replace_pod(2);
        pass(12).await;
        assert_eq!(site.open_gates(), [0, 1, 2]);

        site.refuse(SERVICES, code);
        site.fake.remove(SERVICES, SHARDS);
        pass(100).await;
        site.assert_degraded("write Service shardway-system/default-shard");
        let set = site.fake.get(SETS, SHARDS).to_string();
        assert!(set.contains("SHARDWAY_WORKERS"));

        site.refuse(PODS, code);
        site.replace_pod(2);
        pass(100).await;
        site.assert_degraded("write the readiness gate of pod default-shard-2");
        assert!(!site.condition("Ready").contains(DENIED));

        site.refuse(POOLS, code);
        pass(100).await;
        let note = format!("cannot write the status of the ShardPool: {DENIED}");
        assert!(site.fake.events().iter().any(|event| event["note"] == note));
    }
}

#[tokio::test(start_paused = true)]
async fn an_xbackend_gets_an_event_if_its_service_is_refused() {
    let site = Site::start().await;
    site.refuse(SERVICES, 403);
    let backends = crate::BackendServices::start(site.services.tenants());
    backends.lead(Some(site.fake.client()));
    backends.set_missing(vec![crate::BackendService {
        owner: api::Kind::XBackend.object("team-a", "shop"),
        uid: "1".into(),
        name: "of-shop".into(),
        generation_label: ("generation", "1".into()),
        selector: BTreeMap::new(),
        port: 80,
    }]);
    pass(1).await;
    site.pool.set_failures(backends.failures());
    pass(2).await;
    let degraded = site.condition(api::condition::types::DEGRADED);
    assert!(degraded.contains("Service team-a/of-shop"), "{degraded}");
    let event = site.fake.events().pop().unwrap();
    assert_eq!(event["regarding"]["name"], "shop");
    assert!(event["note"].as_str().unwrap().contains(DENIED));
}

/// A tenant can cause this with a policy in its namespace.
#[tokio::test(start_paused = true)]
async fn the_pool_can_limit_its_wait_for_stale_slices() {
    let mut site = Site::start().await;
    site.services.set(DesiredService {
        stale_wait: Some(Duration::from_secs(600)),
        ..desired()
    });
    site.refuse(SLICES, 403);
    site.edit(POOLS, "default", |pool| pool["spec"]["workers"] = json!(2));
    pass(1).await;
    site.replace_pod(2);
    pass(590).await;
    assert_eq!(
        (site.open_gates(), site.partition()),
        (vec![0, 1], json!(1))
    );
    pass(25).await;
    assert_eq!(
        (site.open_gates(), site.partition()),
        (vec![0, 1, 2], json!(0))
    );
    site.assert_problem(Reason::EndpointsStale, DENIED);
}

#[tokio::test(start_paused = true)]
async fn a_slow_webhook_for_pods_delays_all_gates_only_once() {
    let site = Site::start().await;
    site.fake.admit(|review| {
        if review.kind == PODS {
            review.delay = Duration::from_secs(10);
        }
    });
    (0..3).for_each(|shard| site.replace_pod(shard));
    pass(36).await;
    assert_eq!(site.open_gates(), [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_cannot_start_reports_its_refused_write() {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::api::{Patch, PatchParams};

    let fake = FakeApiServer::new();
    let metadata = json!({"name": "default", "namespace": pool().namespace});
    let (version, kind) = ("shardway.dev/v1alpha1", "ShardPool");
    fake.put(
        POOLS,
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": {}}),
    );
    fake.admit(|review| review.refusal = (review.kind == "configmaps").then_some(403));
    let own = crate::OwnWrites::start(fake.client(), pool(), "test");
    let api: kube::Api<ConfigMap> = kube::Api::namespaced(own.client(), &pool().namespace);
    let patch = Patch::Apply(json!({"metadata": {"name": "trust"}}));
    let params = PatchParams::apply("test");
    let error = api.patch("trust", &params, &patch).await.unwrap_err();
    assert!(error.to_string().contains(DENIED), "{error}");
    pass(2).await;
    let message = format!("cannot write configmaps/trust: {DENIED}");
    let ready = &fake.get(POOLS, "default")["status"]["conditions"][0];
    assert_eq!([&ready["status"], &ready["message"]], ["False", &message]);
    assert_eq!(fake.events()[0]["note"], message);

    fake.admit(|_| {});
    api.patch("trust", &params, &patch).await.unwrap();
    assert_eq!(own.failures(), []);
}

#[tokio::test(start_paused = true)]
async fn the_list_of_ports_is_retried_soon_and_stays_empty_with_the_amazon_cni() {
    for (is_amazon, is_automatic, has_list) in [
        (false, true, true),
        (true, true, false),
        (true, false, true),
    ] {
        let fake = FakeApiServer::new();
        fake.put(
            "networkpolicies",
            json!({"metadata": {"name": "ports"}, "spec": {}}),
        );
        if is_amazon {
            let api =
                json!({"metadata": {"name": "v1alpha1"}, "groupVersion": "", "resources": []});
            fake.put("networking.k8s.aws", api);
        }
        fake.fail(500, "lost", 1);
        let (_clients, all) = watch::channel(Some(crate::clients::Clients::All));
        let list =
            crate::port_list::PortList::start("system", "ports", is_automatic, all, Arc::default());
        list.lead(Some(fake.client()));
        list.set([api::PortKey::tcp(2500)].into(), true);
        pass(3).await;
        let rules = &fake.get("networkpolicies", "ports")["spec"]["ingress"];
        assert_eq!(rules.is_array(), has_list, "{is_amazon} {is_automatic}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_stays_while_its_replacement_is_refused() {
    let mut site = Site::start().await;
    site.fake.admit(|review| {
        review.refusal = review.object["spec"]["loadBalancerClass"]
            .is_string()
            .then_some(422);
    });
    let uid = |site: &Site| site.fake.get(SERVICES, SERVICE)["metadata"]["uid"].take();
    let (before, mut with_class) = (uid(&site), desired());
    with_class.settings.load_balancer_class = Some("a/b".into());
    site.services.set(with_class);
    pass(100).await;
    assert_eq!(uid(&site), before);
    site.assert_problem(Reason::Invalid, DENIED);
    site.fake.admit(|_| {});
    pass(31).await;
    assert_ne!(uid(&site), before);
}

#[tokio::test(start_paused = true)]
async fn a_slice_gets_the_label_of_its_service_back() {
    let site = Site::start().await;
    for changed in [json!("other"), json!("")] {
        site.edit(SLICES, SLICE, |slice| {
            slice["metadata"]["labels"][api::SERVICE_NAME_LABEL] = changed;
        });
        pass(1).await;
        let labels = site.fake.get(SLICES, SLICE)["metadata"]["labels"].take();
        assert_eq!(labels[api::SERVICE_NAME_LABEL], SERVICE);
    }
}
