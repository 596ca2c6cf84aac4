//! The objects that the operator would write, for the dry runs of `shardway doctor`. [pure]

use std::collections::BTreeMap;

use api::{GatewayKey, PoolKey, PortKey};
use api_pool::{Family, ShardPool};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::{Value, json};

use crate::address::family;
use crate::desired::DesiredService;
use crate::name::service_name;
use crate::pool::{PodSettings, shard_objects};
use crate::service::service;
use crate::shards::ShardPod;
use crate::slices::endpoint_slices;

/// The field manager with which the operator applies its objects.
pub const FIELD_MANAGER: &str = crate::requests::FIELD_MANAGER;
/// Name of the Gateway whose objects [`new_gateway`] returns.
const GATEWAY: &str = "doctor-dry-run";
/// The API server requires a uid in an owner reference, but does not look it up.
const GATEWAY_UID: &str = "00000000-0000-0000-0000-000000000000";
const TARGET_PORT: u16 = 8080;

/// Returns the headless Service and the StatefulSet of a pool.
///
/// # Errors
/// The message for a field of the pool that a pod cannot have.
pub fn shards(pool: &ShardPool, settings: &PodSettings) -> Result<Vec<Value>, String> {
    let (mut service, mut set) =
        shard_objects(pool, settings).map_err(|error| error.to_string())?;
    // Before the installation, the pool does not exist and cannot own anything.
    if pool.metadata.uid.is_none() {
        service.metadata.owner_references = None;
        set.metadata.owner_references = None;
    }
    Ok(vec![json!(service), json!(set)])
}

/// Returns the Service and the EndpointSlices of a new Gateway with the port 80, the settings of
/// `pool`, and the shards in `pods`.
pub fn new_gateway(pool: &ShardPool, class: &str, namespace: &str, pods: &[Pod]) -> Vec<Value> {
    let key = pool_key(pool);
    let shards = pods.iter().filter_map(|pod| ShardPod::of(&key.name, pod));
    let shards: BTreeMap<_, _> = shards.map(|pod| (pod.shard, pod)).collect();
    let desired = DesiredService {
        gateway: GatewayKey::new(namespace, GATEWAY),
        uid: GATEWAY_UID.into(),
        class: class.into(),
        ports: BTreeMap::from([(PortKey::tcp(80), TARGET_PORT)]),
        shards: shards.keys().copied().collect(),
        leaving: Vec::new(),
        unconfirmed: Vec::new(),
        withdrawn: Vec::new(),
        labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        addresses: Vec::new(),
        stale_wait: None,
        keeps_settings: false,
        pool: api::PoolNumber::MAIN,
        settings: pool.spec.service.clone(),
    };
    let mut ips = shards.values().flat_map(|pod| &pod.ips);
    let first_family = ips.next().map_or(Family::V4, |ip| family(*ip));
    let slices = endpoint_slices(&key, &desired, &[first_family], &shards);
    let service = service(&key, &desired, None).map(|service| json!(service));
    let slices = slices.iter().map(|slice| json!(slice));
    service.into_iter().chain(slices).collect()
}

/// The label selector for the Services and EndpointSlices of all Gateways of a pool.
pub fn selector(pool: &ShardPool) -> String {
    crate::labels::selector(&pool_key(pool))
}

/// The label selector for the EndpointSlices of a Gateway.
pub fn slice_selector(gateway: &str) -> String {
    format!("{}={}", api::SERVICE_NAME_LABEL, service_name(gateway))
}

/// The name of a Gateway's port in its EndpointSlices.
pub fn port_name(port: PortKey) -> String {
    crate::service::port_name(port)
}

fn pool_key(pool: &ShardPool) -> PoolKey {
    PoolKey::new(&pool.namespace().unwrap_or_default(), &pool.name_any())
}
