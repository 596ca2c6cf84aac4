//! Addresses of Gateways, EndpointSlices and the scaling of the pool, with a real API server.
//!
//! The shards are pods of echo-basic with the names and labels of real shards. Needs root and `SHARDWAY_CLUSTER=1`.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use api::condition::Reason;
use api::{GatewayKey, PoolKey, PortKey, ShardId};
use api_pool::{ServiceSettings, ServiceType};
use api_telemetry::metrics::{Desc, HistogramValue, Labels, Sink};
use operator_infrastructure::{
    DesiredService, ObservedService, PodSettings, PoolController, RequestedAddress,
    ServiceController,
};
use operator_kubernetes::ApiServer;
use perf_cluster::{Cluster, down, up};
use serde_json::{Value, json};

use crate::support::{DownOnPanic, home, programs, reason_to_skip};

const NAME: &str = "infrastructure";
const WITHIN: Duration = Duration::from_secs(240);
const SYSTEM: &str = "system";
const TEAM: &str = "team-a";
/// Number of Gateways for the measurement of a change.
const MANY: usize = 200;

#[test]
fn services_and_slices_follow_gateways_and_shards() {
    if let Some(reason) = reason_to_skip() {
        perf_testing::skip(reason);
        return;
    }
    let cluster = Cluster::new(NAME, &home()).unwrap();
    down::down(&cluster).unwrap();
    let _guard = DownOnPanic(&cluster);
    up::up(&cluster, programs()).unwrap();
    let crds = cluster.crds().join("experimental");
    let pool_crd = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../helm/shardway/charts/crds/crds"
    );
    for folder in [&crds.display().to_string(), pool_crd] {
        let arguments = ["apply", "--server-side", "-f", folder];
        cluster.kubectl(&arguments).unwrap();
    }
    wait("the CRDs to be served", || {
        let arguments = ["wait", "--for=condition=Established", "crd", "--all"];
        cluster.kubectl(&arguments).ok()
    });
    // The threads of the runtime inherit the network namespace of the cluster from the thread that starts them.
    let ran = cluster.inside(|| {
        let run = Run::new(&cluster);
        run.apply(&namespaces());
        a_pool_is_scaled(&run);
        a_gateway_is_served(&run);
        Ok(())
    });
    ran.unwrap();
    down::down(&cluster).unwrap();
}

fn a_gateway_is_served(run: &Run<'_>) {
    run.apply(&[
        shard(0),
        shard(1),
        gateway("web"),
        gateway("other"),
        gateway("taken"),
    ]);
    let theirs = json!({
        "apiVersion": "v1", "kind": "Service",
        "metadata": {"name": "shardway-taken", "namespace": TEAM},
        "spec": {"selector": {"app": "theirs"}, "ports": [{"name": "theirs", "port": 80}]},
    });
    run.apply(std::slice::from_ref(&theirs));
    for shard in ["default-shard-0", "default-shard-1"] {
        run.kubectl(&[
            "wait",
            "-n",
            SYSTEM,
            "pod",
            shard,
            "--for=condition=Ready",
            "--timeout=4m",
        ]);
    }

    let first = run.controller();
    first.handle.lead(Some(run.client.clone()));
    let web = run.desired("web", &[0, 1]);
    first.set(&web);
    first.set(&run.desired("other", &[1]));
    let address = first.address("web");
    wait("an answer", || run.answers(&address));
    let service = run.object("service", TEAM, "shardway-web");
    let spec = &service["spec"];
    assert!(spec["ports"][0]["nodePort"].is_number(), "{spec}");
    assert_eq!(spec["selector"], Value::Null, "{spec}");
    let labels = &service["metadata"]["labels"];
    assert_eq!(labels["gateway.networking.k8s.io/gateway-name"], "web");
    wait("both endpoints to have their zone", || {
        let endpoints = run.endpoints("web");
        let zones: Vec<Value> = endpoints.iter().map(|of| of["zone"].clone()).collect();
        (zones == ["local-a", "local-a"]).then_some(())
    });

    // A user's Service with the same name is not changed.
    first.set(&run.desired("taken", &[0]));
    let problem = first.wait("taken", |of| {
        of.problem
            .clone()
            .filter(|of| of.message.contains("not created by Shardway"))
    });
    assert_eq!(problem.reason, Reason::AddressNotAssigned);
    let taken = run.object("service", TEAM, "shardway-taken");
    assert_eq!(taken["spec"]["selector"], theirs["spec"]["selector"]);
    run.kubectl(&["delete", "service", "-n", TEAM, "shardway-taken"]);
    first.handle.delete(GatewayKey::new(TEAM, "taken"), None);

    slices_of_kubernetes_are_left_alone(run, &first);
    a_terminating_shard_gets_no_new_connections(run, &address);
    addresses_can_be_requested(run, &first, &web);
    many_gateways_follow_a_shard(run, &first);
    a_new_leader_deletes_the_service_of_another_class_and_rewrites_nothing(run, first, &web);
    objects_are_deleted_with_their_gateway(run);
}

/// If a Service gets a selector, Kubernetes writes slices with our labels, and would restore each that the operator deletes.
fn slices_of_kubernetes_are_left_alone(run: &Run<'_>, replica: &Replica) {
    let set_selector = |selector: Value| {
        let patch = json!({"spec": {"selector": selector}}).to_string();
        run.kubectl(&[
            "patch",
            "service",
            "-n",
            TEAM,
            "shardway-other",
            "-p",
            &patch,
        ]);
    };
    let labels = "kubernetes.io/service-name=shardway-other,endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io";
    let their_uids = || {
        run.kubectl(&[
            "get",
            "endpointslices",
            "-n",
            TEAM,
            "-l",
            labels,
            "-o",
            "jsonpath={.items[*].metadata.uid}",
        ])
    };
    set_selector(json!({"app": "none"}));
    wait("a slice of Kubernetes", || {
        (!their_uids().is_empty()).then_some(())
    });
    let mut seen = Vec::new();
    for shards in [&[0, 1][..], &[1]] {
        replica.set(&run.desired("other", shards));
        wait("our slice", || {
            (run.endpoints("other").len() == shards.len()).then_some(())
        });
        seen.push(their_uids());
    }
    assert!(!seen[0].is_empty() && seen[0] == seen[1], "{seen:?}");
    set_selector(Value::Null);
    run.kubectl(&["delete", "endpointslices", "-n", TEAM, "-l", labels]);
}

/// The endpoint changes while the pod still serves.
fn a_terminating_shard_gets_no_new_connections(run: &Run<'_>, address: &str) {
    run.delete_pod("default-shard-0");
    let conditions = wait("the endpoint to be terminating", || {
        let endpoints = run.endpoints("web");
        let ends = endpoints
            .iter()
            .find(|of| of["conditions"]["terminating"] == true)?;
        Some(ends["conditions"].clone())
    });
    assert_eq!(
        conditions,
        json!({"ready": false, "serving": true, "terminating": true})
    );
    wait("only the other shard to get connections", || {
        let is_other = |_| run.must_answer(address).contains("\"pod\": \"shard-1");
        (0..20).all(is_other).then_some(())
    });
    run.remove_pod("default-shard-0");
    wait("the pod to be deleted", || {
        run.must_answer(address);
        (run.endpoints("web").len() == 1).then_some(())
    });
    run.apply(&[shard(0)]);
    wait("the shard to be back", || {
        let endpoints = run.endpoints("web");
        let ready = endpoints
            .iter()
            .filter(|of| of["conditions"]["ready"] == true);
        (ready.count() == 2).then_some(())
    });
}

fn addresses_can_be_requested(run: &Run<'_>, first: &Replica, web: &DesiredService) {
    let ask = |type_: &str, value: &str| {
        let mut desired = web.clone();
        desired.addresses = vec![RequestedAddress {
            routability: Default::default(),
            type_: type_.into(),
            value: value.into(),
        }];
        first.set(&desired);
    };
    ask("IPAddress", "10.98.0.77");
    first.wait("web", |of| {
        (of.addresses.first()?.value == "10.98.0.77").then_some(())
    });
    wait("an answer there", || run.answers("10.98.0.77"));
    // The Service keeps its address.
    ask("Hostname", "web.test");
    let problem = first.wait("web", |of| of.problem.clone());
    assert_eq!(problem.reason, Reason::UnsupportedAddress);
    run.must_answer("10.98.0.77");
    // A different IP family, for which the Service must be replaced.
    ask("IPAddress", "fd00:10:98::77");
    first.wait("web", |of| {
        (of.addresses.first()?.value == "fd00:10:98::77").then_some(())
    });
    wait("an answer over IPv6", || run.answers("[fd00:10:98::77]"));
    // An address that is not in the load balancer's range.
    ask("IPAddress", "192.0.2.1");
    let problem = first.wait("web", |of| {
        of.problem.clone().filter(|_| of.addresses.is_empty())
    });
    assert_eq!(problem.reason, Reason::AddressNotAssigned);
    first.set(web);
    first.address("web");
}

/// Cost: one write for each Gateway on the shard.
fn many_gateways_follow_a_shard(run: &Run<'_>, first: &Replica) {
    let names: Vec<String> = (0..MANY).map(|number| format!("many-{number}")).collect();
    let gateways: Vec<Value> = names.iter().map(|name| gateway(name)).collect();
    run.apply(&gateways);
    let uids = run.uids();
    let asked = Instant::now();
    for name in &names {
        let mut desired = run.desired_with_uid(name, &uids[name], &[1]);
        // The load balancer does not have enough addresses.
        desired.settings = ServiceSettings {
            type_: Some(ServiceType::ClusterIp),
            ..ServiceSettings::default()
        };
        first.set(&desired);
    }
    for name in &names {
        first.address(name);
    }
    let made = asked.elapsed();
    let slices = || {
        let text = run.kubectl(&["get", "endpointslices", "-n", TEAM, "-o", "json"]);
        let list: Value = serde_json::from_str(&text).unwrap();
        list["items"].as_array().unwrap().clone()
    };
    wait("all slices", || (slices().len() == MANY + 2).then_some(()));
    // Frequent lists of all slices would slow down the measured writes.
    let before = first.written();
    let asked = Instant::now();
    run.delete_pod("default-shard-1");
    wait("one write for each Gateway", || {
        (first.written() >= before + MANY as u64).then_some(())
    });
    let ends = |of: &&Value| of["endpoints"][0]["conditions"]["terminating"] == true;
    wait("all slices to be rewritten", || {
        (slices().iter().filter(ends).count() > MANY).then_some(())
    });
    let rewritten = asked.elapsed();
    eprintln!("{MANY} Gateways: addresses after {made:?}, slices rewritten after {rewritten:?}");
    let writes = first.written() - before;
    assert!(writes < 2 * MANY as u64, "{writes} writes");
    let class = class(run);
    for name in &names {
        first
            .handle
            .delete(GatewayKey::new(TEAM, name), class.clone());
    }
    wait("their Services to be deleted", || {
        (run.services().len() == 2).then_some(())
    });
    run.remove_pod("default-shard-1");
    run.apply(&[shard(1)]);
    // In the slices of both Gateways, so that no write is in progress when the next test reads their versions.
    wait("the shard to be back", || {
        let endpoints = ["web", "other"]
            .into_iter()
            .flat_map(|name| run.endpoints(name));
        let ready = endpoints.filter(|of| of["conditions"]["ready"] == true);
        (ready.count() == 3).then_some(())
    });
}

fn a_new_leader_deletes_the_service_of_another_class_and_rewrites_nothing(
    run: &Run<'_>,
    first: Replica,
    web: &DesiredService,
) {
    let versions = || {
        let text = run.kubectl(&["get", "services,endpointslices", "-n", TEAM, "-o", "json"]);
        let list: Value = serde_json::from_str(&text).unwrap();
        let objects = list["items"].as_array().unwrap().clone();
        let objects = objects.into_iter().filter(|of| {
            of["metadata"]["labels"]["gateway.networking.k8s.io/gateway-name"] == "web"
        });
        objects
            .map(|of| of["metadata"]["resourceVersion"].clone())
            .collect::<Vec<_>>()
    };
    drop(first);
    let before = versions();
    let second = run.controller();
    second.handle.lead(Some(run.client.clone()));
    second.set(web);
    second.handle.complete();
    second
        .handle
        .delete(GatewayKey::new(TEAM, "other"), class(run));
    // `other` still exists, so the API server must confirm its class.
    wait("the other Service to be deleted", || {
        (run.services() == ["shardway-web"]).then_some(())
    });
    second.address("web");
    assert_eq!(versions(), before);
    second.handle.lead(None);
}

fn objects_are_deleted_with_their_gateway(run: &Run<'_>) {
    run.kubectl(&["delete", "gateways", "-n", TEAM, "--all"]);
    wait("all Services and slices to be deleted", || {
        let left = run.kubectl(&["get", "services,endpointslices", "-n", TEAM, "-o", "name"]);
        left.trim().is_empty().then_some(())
    });
}

fn a_pool_is_scaled(run: &Run<'_>) {
    for (spec, text) in [
        (
            json!({"service": {"type": "ClusterIP", "loadBalancerClass": "a/b"}}),
            "needs type",
        ),
        (
            json!({"service": {"ipFamilies": ["IPv4", "IPv6"]}}),
            "need ipFamilyPolicy",
        ),
        (json!({"shards": 0}), "spec.shards"),
    ] {
        let refused = run.refused(&pool("refused", &spec));
        assert!(refused.contains(text), "{spec}: {refused}");
    }
    let refused = run.refused(&pool("has.dots", &json!({})));
    assert!(refused.contains("at most 40"), "{refused}");

    let spec = json!({
        "shards": 2, "resources": {"requests": {"cpu": "1m", "memory": "1000Ki"}},
    });
    run.apply(&[pool("scaled", &spec)]);
    let pool = PoolKey::new(SYSTEM, "scaled");
    let settings = PodSettings {
        image: "test/none:1".into(),
        pull_policy: Some("Never".into()),
        service_account: "default".into(),
        operator: "operator.test:7000".into(),
        protected: Vec::new(),
        trust: "shardway-trust".into(),
        audience: "shardway.dev".into(),
        log_format: "json".into(),
    };
    let (controller, _services) = run.block_on(async {
        let server = ApiServer::with_client(run.client.clone());
        let (services, _) = ServiceController::start(&server, pool.clone(), &[]);
        let controller = PoolController::start(&server, pool, settings, "test", services.pods());
        (controller, services)
    });
    let mut specs = controller.specs();
    let spec = run.block_on(async { specs.wait_for(Option::is_some).await.unwrap().clone() });
    assert_eq!(spec.unwrap().sizing.shards, 2);
    controller.lead(Some(run.client.clone()));
    controller.set_gateways(5);
    let set = || run.object("statefulset", SYSTEM, "scaled-shard");
    let status = |path: &str, value: Value| {
        wait(&format!("status{path} to be {value}"), || {
            let pool = run.object("shardpool", SYSTEM, "scaled");
            (pool["status"].pointer(path) == Some(&value)).then_some(())
        });
    };
    status("/replicas", json!(2));
    status("/gateways", json!(5));
    status("/conditions/0/reason", json!("ShardsNotReady"));
    let scale = |to: u32| {
        let to = format!("--replicas={to}");
        run.kubectl(&["scale", "shardpool", "-n", SYSTEM, "scaled", &to]);
    };
    scale(4);
    status("/replicas", json!(4));
    // The shards in use are unknown.
    scale(1);
    status("/conditions/1/reason", json!("ScaleInPending"));
    assert_eq!(set()["spec"]["replicas"], 4);
    controller.set_highest_in_use(Some(ShardId(2)));
    status("/replicas", json!(3));
    controller.set_highest_in_use(Some(ShardId(0)));
    status("/replicas", json!(1));
    assert_eq!(
        run.block_on(async { specs.borrow_and_update().clone() })
            .unwrap()
            .sizing
            .shards,
        1
    );
    // One creation and three changes: nothing was written twice.
    assert_eq!(set()["metadata"]["generation"], 4);
    for reason in ["Created", "ScaledOut", "ScaledIn"] {
        wait(&format!("the event {reason}"), || {
            let events = run.kubectl(&["get", "events", "-n", SYSTEM, "-o", "json"]);
            events
                .contains(&format!("\"reason\": \"{reason}\""))
                .then_some(())
        });
    }
    let columns = run.kubectl(&["get", "sp", "-n", SYSTEM]);
    assert!(
        columns.starts_with("NAME     SHARDS   READY   GATEWAYS   LOAD   REASON   AGE"),
        "{columns}"
    );
    run.kubectl(&["delete", "shardpool", "-n", SYSTEM, "scaled"]);
    let none = run.block_on(async { specs.wait_for(Option::is_none).await.is_ok() });
    assert!(none);
    wait("the shards to be deleted", || {
        let left = run.kubectl(&["get", "statefulsets,services", "-n", SYSTEM, "-o", "name"]);
        left.trim().is_empty().then_some(())
    });
}

fn namespaces() -> Vec<Value> {
    [SYSTEM, TEAM]
        .map(|name| json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}))
        .into()
}

fn gateway(name: &str) -> Value {
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
        "metadata": {"name": name, "namespace": TEAM},
        "spec": {"gatewayClassName": "none", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]},
    })
}

fn pool(name: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool",
        "metadata": {"name": name, "namespace": SYSTEM}, "spec": spec,
    })
}

/// A pod that still serves after its deletion was requested, as a shard does. It terminates until [`Run::remove_pod`].
fn shard(number: u32) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {
            "name": format!("default-shard-{number}"), "namespace": SYSTEM,
            "labels": {"app.kubernetes.io/name": "shardway-shard", "shardway.dev/pool": "default"},
        },
        "spec": {
            "terminationGracePeriodSeconds": 3600,
            "containers": [{
                "name": "shard",
                "image": "registry.k8s.io/gateway-api/echo-basic:v1.5.1",
                "env": [{"name": "POD_NAME", "value": format!("shard-{number}")}],
                "readinessProbe": {"httpGet": {"path": "/health", "port": 3000}, "periodSeconds": 1, "timeoutSeconds": 60},
                "lifecycle": {"preStop": {"sleep": {"seconds": 3600}}},
            }],
        },
    })
}

/// A [`ServiceController`], and the newest observed state of each Gateway.
struct Replica {
    handle: ServiceController,
    newest: Arc<Mutex<BTreeMap<GatewayKey, ObservedService>>>,
}

impl Replica {
    fn set(&self, desired: &DesiredService) {
        self.handle.set(desired.clone());
    }

    /// Services and slices written so far.
    fn written(&self) -> u64 {
        let mut count = Written(0);
        self.handle.metrics().collect(&mut count);
        count.0
    }

    fn wait<T>(&self, gateway: &str, check: impl Fn(&ObservedService) -> Option<T>) -> T {
        let key = GatewayKey::new(TEAM, gateway);
        wait(gateway, || {
            let newest = self.newest.lock().unwrap();
            newest.get(&key).and_then(&check)
        })
    }

    /// Waits until a Gateway has no problem. Returns its first address.
    fn address(&self, gateway: &str) -> String {
        self.wait(gateway, |of| {
            let address = of.addresses.first()?;
            of.problem.is_none().then(|| address.value.clone())
        })
    }
}

/// Sums the counters of successful writes.
struct Written(u64);

impl Sink for Written {
    fn counter(&mut self, _: &'static Desc, labels: Labels<'_>, value: u64) {
        if labels.contains(&("result", "written")) {
            self.0 += value;
        }
    }

    fn gauge(&mut self, _: &'static Desc, _: Labels<'_>, _: f64) {}

    fn histogram(&mut self, _: &'static Desc, _: Labels<'_>, _: &HistogramValue) {}
}

struct Run<'a> {
    cluster: &'a Cluster,
    runtime: tokio::runtime::Runtime,
    client: kube::Client,
}

impl<'a> Run<'a> {
    fn new(cluster: &'a Cluster) -> Self {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(2).enable_all().build().unwrap();
        let client = runtime.block_on(async {
            let config = kube::config::Kubeconfig::read_from(cluster.kubeconfig()).unwrap();
            let options = kube::config::KubeConfigOptions::default();
            let config = kube::Config::from_custom_kubeconfig(config, &options).await;
            kube::Client::try_from(config.unwrap()).unwrap()
        });
        Self {
            cluster,
            runtime,
            client,
        }
    }

    fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    fn controller(&self) -> Replica {
        let pool = PoolKey::new(SYSTEM, "default");
        let _entered = self.runtime.enter();
        let (handle, mut observed) =
            ServiceController::start(&ApiServer::with_client(self.client.clone()), pool, &[]);
        let newest: Arc<Mutex<BTreeMap<GatewayKey, ObservedService>>> = Arc::default();
        let shared = Arc::clone(&newest);
        self.runtime.spawn(async move {
            while let Some(of) = observed.recv().await {
                shared.lock().unwrap().insert(of.gateway.clone(), of);
            }
        });
        Replica { handle, newest }
    }

    fn desired(&self, name: &str, shards: &[u32]) -> DesiredService {
        let gateway = self.object("gateway", TEAM, name);
        self.desired_with_uid(name, gateway["metadata"]["uid"].as_str().unwrap(), shards)
    }

    fn desired_with_uid(&self, name: &str, uid: &str, shards: &[u32]) -> DesiredService {
        DesiredService {
            gateway: GatewayKey::new(TEAM, name),
            uid: uid.to_owned(),
            class: "none".into(),
            ports: [(PortKey::tcp(80), 3000)].into(),
            shards: shards.iter().copied().map(ShardId).collect(),
            unconfirmed: Vec::new(),
            withdrawn: Vec::new(),
            leaving: Vec::new(),
            labels: BTreeMap::new(),
            annotations: BTreeMap::new(),
            addresses: Vec::new(),
            keeps_settings: false,
            stale_wait: None,
            pool: api::PoolNumber::MAIN,
            settings: ServiceSettings::default(),
        }
    }

    /// Uids of Gateways by name.
    fn uids(&self) -> BTreeMap<String, String> {
        let text = self.kubectl(&["get", "gateways", "-n", TEAM, "-o", "json"]);
        let list: Value = serde_json::from_str(&text).unwrap();
        let text = |of: &Value| of.as_str().unwrap().to_owned();
        let items = list["items"].as_array().unwrap().iter();
        items
            .map(|of| (text(&of["metadata"]["name"]), text(&of["metadata"]["uid"])))
            .collect()
    }

    /// Names of the Services that Shardway manages.
    fn services(&self) -> Vec<String> {
        let selector = "app.kubernetes.io/managed-by=shardway";
        let names = self.kubectl(&["get", "services", "-n", TEAM, "-l", selector, "-o", "name"]);
        names
            .lines()
            .map(|name| name.replace("service/", ""))
            .collect()
    }

    fn endpoints(&self, gateway: &str) -> Vec<Value> {
        let name = format!("shardway-{gateway}-v4");
        let slice = self.object("endpointslice", TEAM, &name);
        slice["endpoints"].as_array().cloned().unwrap_or_default()
    }

    fn delete_pod(&self, name: &str) {
        self.kubectl(&["delete", "pod", "-n", SYSTEM, name, "--wait=false"]);
    }

    /// Removes a terminating pod from the API server. Its container ends with the cluster.
    fn remove_pod(&self, name: &str) {
        self.kubectl(&[
            "delete",
            "pod",
            "-n",
            SYSTEM,
            name,
            "--force",
            "--grace-period=0",
        ]);
    }

    fn kubectl(&self, arguments: &[&str]) -> String {
        self.cluster.kubectl(arguments).unwrap()
    }

    fn object(&self, kind: &str, namespace: &str, name: &str) -> Value {
        let text = self.kubectl(&[
            "get",
            kind,
            "-n",
            namespace,
            name,
            "-o",
            "json",
            "--ignore-not-found",
        ]);
        serde_json::from_str(&text).unwrap_or_default()
    }

    fn apply(&self, manifests: &[Value]) {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": manifests});
        let (is_applied, output) = self.try_apply(&list);
        assert!(is_applied, "{output}");
    }

    /// Returns the error of the API server for an invalid object.
    fn refused(&self, manifest: &Value) -> String {
        let (is_applied, output) = self.try_apply(manifest);
        assert!(!is_applied, "{manifest} was accepted");
        output
    }

    fn try_apply(&self, manifest: &Value) -> (bool, String) {
        let mut command = self.cluster.command("kubectl");
        let command = command.args(["apply", "-f", "-"]).stdin(Stdio::piped());
        let mut child = command
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(manifest.to_string().as_bytes()).unwrap();
        drop(stdin);
        let output = child.wait_with_output().unwrap();
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stderr).into_owned(),
        )
    }

    /// Returns the response of a shard at an address. It gives up early, because a new address drops packets at first.
    fn answers(&self, address: &str) -> Option<String> {
        self.answer_within(address, "3")
    }

    #[track_caller]
    fn must_answer(&self, address: &str) -> String {
        let answer = self.answer_within(address, "60");
        assert!(answer.is_some(), "no shard answers at {address}");
        answer.unwrap_or_default()
    }

    fn answer_within(&self, address: &str, seconds: &str) -> Option<String> {
        let mut command = self.cluster.command("curl");
        let url = format!("http://{address}/");
        let output = command.args(["-s", "-m", seconds, &url]).output().unwrap();
        let answer = String::from_utf8_lossy(&output.stdout).into_owned();
        answer.contains("\"pod\": \"shard-").then_some(answer)
    }
}

#[track_caller]
fn wait<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let until = Instant::now() + WITHIN;
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(
            Instant::now() < until,
            "waited {} s for {what}",
            WITHIN.as_secs()
        );
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// The class of all Gateways in this test.
fn class(run: &Run) -> Option<String> {
    run.object("gateway", TEAM, "web")["spec"]["gatewayClassName"]
        .as_str()
        .map(str::to_owned)
}
