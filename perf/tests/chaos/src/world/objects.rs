//! The objects that users and kubelets write to the API server.

use perf_e2e::store::{Store, merge};
use perf_load::marked;
use serde_json::{Value, json};

use super::backends;
use super::network::{BACKENDS, address};
use crate::edit::{Edit, Route, Tenant};
use crate::history::Container;
use crate::plant::Plant;
use crate::process::{FIRST_POOL_SIZE, Process, SHARDS_PER_GATEWAY};

/// The namespace of the operators and the shards.
pub(super) const SYSTEM: &str = "system";
pub(super) const POOL: &str = "default";
/// The load balancer of the harness has no delay, so moves and drains can be short.
pub(super) const DRAIN_WAIT_SECONDS: u32 = 2;
const GATEWAY: &str = "web";
const POLICY: &str = "office";
const BACKEND: &str = "backend";

/// What a kubelet reports about a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PodState {
    pub(super) container: Container,
    pub(super) is_terminating: bool,
}

/// Writes what the chart installs.
pub(super) fn install(store: &mut Store) {
    // Kubernetes gives it to each namespace.
    let root = json!({"metadata": {"namespace": SYSTEM, "name": "kube-root-ca.crt"}});
    store.put("configmaps", root);
    let class = json!({"controllerName": "shardway.dev/gateway-controller"});
    store.put(
        "gatewayclasses",
        json!({"metadata": {"name": "shardway"}, "spec": class}),
    );
    let pool = json!({
        "shards": FIRST_POOL_SIZE,
        "shardsPerGateway": SHARDS_PER_GATEWAY,
        "loadBalancerDelaySeconds": 1,
        "drain": {"waitSeconds": DRAIN_WAIT_SECONDS, "timeoutSeconds": 10},
    });
    store.put("shardpools", object(SYSTEM, POOL, &pool));
}

pub(super) fn write(store: &mut Store, edit: Edit, plant: Option<Plant>) {
    match edit {
        Edit::Join(tenant) => {
            write_backend(store, tenant);
            for route in Route::ALL {
                write_route(store, tenant, route, 1, None);
            }
            store.put("gateways", marked::gateway(&tenant.to_string(), GATEWAY, 1));
        }
        Edit::Leave(tenant) => {
            let namespace = tenant.to_string();
            store.delete("gateways", &namespace, GATEWAY);
            for route in Route::ALL {
                store.delete("httproutes", &namespace, route.name());
            }
            store.delete("securitypolicies", &namespace, POLICY);
            store.delete("services", &namespace, BACKEND);
            store.delete("endpointslices", &namespace, BACKEND);
        }
        Edit::Version(tenant, route, version) => write_route(store, tenant, route, version, plant),
        Edit::Restrict(tenant) => write_policy(store, tenant, plant),
        Edit::Lift(tenant) => store.delete("securitypolicies", &tenant.to_string(), POLICY),
        Edit::Scale(size) => patch_pool(store, &json!({"shards": size})),
        Edit::Drain(shard) => patch_pool(store, &json!({"drainedShards": shard.as_slice()})),
        Edit::Rebalance => {
            let unused = store.log.len();
            patch_pool(store, &json!({"rebalance": unused}));
        }
    }
}

fn write_backend(store: &mut Store, tenant: Tenant) {
    let namespace = tenant.to_string();
    let service = json!({"ports": [{"name": "http", "port": 80}]});
    store.put("services", object(&namespace, BACKEND, &service));
    let labels = json!({"kubernetes.io/service-name": BACKEND});
    let slice = json!({
        "metadata": {"namespace": namespace, "name": BACKEND, "labels": labels},
        "addressType": "IPv4",
        "ports": [{"name": "http", "port": backends::port(tenant)}],
        "endpoints": [{"addresses": [BACKENDS], "conditions": {"ready": true}}],
    });
    store.put("endpointslices", slice);
}

fn write_route(
    store: &mut Store,
    tenant: Tenant,
    route: Route,
    version: u64,
    plant: Option<Plant>,
) {
    let served = version - u64::from(plant == Some(Plant::LostUpdate));
    let headers = json!([
        {"name": "x-tenant", "value": tenant.to_string()},
        {"name": "x-version", "value": served.to_string()},
        // So that each version is a new generation, also with a planted fault.
        {"name": "x-generation", "value": version.to_string()},
    ]);
    let rule = json!({
        "matches": [{"path": {"type": "Exact", "value": format!("/{}", route.name())}}],
        "filters": [{"type": "ResponseHeaderModifier", "responseHeaderModifier": {"set": headers}}],
        "backendRefs": [{"name": BACKEND, "port": 80}],
    });
    let spec = json!({"parentRefs": [{"name": GATEWAY}], "rules": [rule]});
    let written = store.put(
        "httproutes",
        object(&tenant.to_string(), route.name(), &spec),
    );
    assert_eq!(written["metadata"]["generation"], version);
}

fn write_policy(store: &mut Store, tenant: Tenant, plant: Option<Plant>) {
    let allowed = if plant == Some(Plant::LostRestriction) {
        "0.0.0.0/0".to_owned()
    } else {
        // Addresses for documentation, which no client has.
        format!("192.0.2.{}/32", store.log.len() % 256)
    };
    let target = json!({"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "name": Route::Admin.name()});
    let spec = json!({"targetRefs": [target], "clientIPs": {"allow": [allowed]}});
    store.put(
        "securitypolicies",
        object(&tenant.to_string(), POLICY, &spec),
    );
}

fn patch_pool(store: &mut Store, spec: &Value) {
    let mut pool = store.get("shardpools", SYSTEM, POOL);
    merge(&mut pool["spec"], spec);
    store.put("shardpools", pool);
}

fn object(namespace: &str, name: &str, spec: &Value) -> Value {
    json!({"metadata": {"namespace": namespace, "name": name}, "spec": spec})
}

pub(super) fn pod_name(shard: u8) -> String {
    format!("{POOL}-shard-{shard}")
}

pub(super) fn write_pod(store: &mut Store, shard: u8, state: PodState) {
    let is_ready = state.container == Container::Ready;
    let ready = if is_ready { "True" } else { "False" };
    let container = match state.container {
        Container::Ready | Container::NotReady => json!({"running": {}}),
        Container::Ended => json!({"waiting": {}}),
    };
    let pod = json!({
        "metadata": {
            "namespace": SYSTEM,
            "name": pod_name(shard),
            "labels": {"shardway.dev/pool": POOL},
            "deletionTimestamp": state.is_terminating.then_some("2026-01-01T00:00:00Z"),
        },
        "status": {
            "podIPs": [{"ip": address(Process::Shard(shard))}],
            "conditions": [
                {"type": "Ready", "status": ready},
                {"type": "ContainersReady", "status": ready},
            ],
            "containerStatuses": [{
                "name": "shard", "image": "shard", "imageID": "", "restartCount": 0,
                "ready": is_ready, "state": container,
            }],
        },
    });
    store.put("pods", pod);
}

pub(super) fn delete_pod(store: &mut Store, shard: u8) {
    store.delete("pods", SYSTEM, &pod_name(shard));
}

/// The size of the shards' StatefulSet, which the operator sets.
pub(super) fn replicas(store: &Store) -> u64 {
    let set = store.iter("statefulsets").next();
    set.and_then(|set| set["spec"]["replicas"].as_u64())
        .unwrap_or(0)
}

/// The certificates that the operator has published for the shards.
pub(super) fn trust_bundle(store: &Store) -> Option<&str> {
    store
        .iter("configmaps")
        .find_map(|map| map["data"]["ca.pem"].as_str())
}
