//! Labels and owner references of the objects that Shardway writes for a Gateway. [pure]

use std::collections::BTreeMap;

use api::{GATEWAY_GROUP, MANAGED_BY_LABEL, PoolKey};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};

use crate::desired::DesiredService;
use crate::name::label_value;

/// Names the Gateway that an object belongs to, as the Gateway API requires.
///
/// - Label on: Service and EndpointSlices of a Gateway
/// - Set by: Shardway
/// - Value: the name of the Gateway, shortened if it is too long for a label
const GATEWAY_NAME: &str = "gateway.networking.k8s.io/gateway-name";
/// Names the class of the Gateway that an object belongs to.
///
/// - Label on: Service and EndpointSlices of a Gateway
/// - Set by: Shardway
/// - Value: the name of the GatewayClass, shortened if it is too long for a label
const CLASS_NAME: &str = "gateway.networking.k8s.io/gateway-class-name";
const MANAGED_BY: &str = MANAGED_BY_LABEL.0;
const SHARDWAY: &str = MANAGED_BY_LABEL.1;
/// Names the pool that an object belongs to. Together with `shardway.dev/pool-namespace`, the label identifies the installation, so that
/// two installations do not write each other's objects. Use the label to select the pods of the shards.
///
/// - Label on: Service and EndpointSlices of a Gateway; StatefulSet, pods and headless Service of the shards
/// - Set by: Shardway
/// - Value: the name of the ShardPool; on the objects of a Gateway always that of the main one
pub(crate) const POOL: &str = "shardway.dev/pool";
/// Names the installation of an additional pool. Use the label to select the pods of all additional pools.
///
/// - Label on: StatefulSet, pods, headless Service, PodDisruptionBudget and NetworkPolicies of an additional pool
/// - Set by: Shardway
/// - Value: the name of the main ShardPool
pub(crate) const MAIN_POOL: &str = "shardway.dev/main-pool";
/// Names the installation of a shard. Use the label to select the pods of all pools, including the main one.
///
/// - Label on: pods of the shards
/// - Set by: Shardway
/// - Value: the name of the main ShardPool
pub(crate) const SHARD_OF: &str = "shardway.dev/shard-of";
/// Tells apart installations whose pools have the same name.
///
/// - Label on: Service and EndpointSlices of a Gateway
/// - Set by: Shardway
/// - Value: the namespace of the ShardPool
const POOL_NAMESPACE: &str = "shardway.dev/pool-namespace";

/// Selects the Services and EndpointSlices of this installation's Gateways.
pub(crate) fn selector(pool: &PoolKey) -> String {
    format!(
        "{GATEWAY_NAME},{MANAGED_BY}={SHARDWAY},{POOL}={},{POOL_NAMESPACE}={}",
        pool.name, pool.namespace
    )
}

/// Whether this installation manages the object.
pub(crate) fn is_managed(pool: &PoolKey, meta: &ObjectMeta) -> bool {
    let has = |name: &str, value: &str| {
        let labels = meta.labels.as_ref();
        labels
            .and_then(|labels| labels.get(name))
            .is_some_and(|of| of == value)
    };
    has(MANAGED_BY, SHARDWAY) && has(POOL, &pool.name) && has(POOL_NAMESPACE, &pool.namespace)
}

/// Labels of a Gateway's objects: those of the settings, those in its `spec.infrastructure`, and ours. The later ones take precedence.
pub(crate) fn labels(pool: &PoolKey, desired: &DesiredService) -> BTreeMap<String, String> {
    let mut labels = desired.settings.labels.clone();
    labels.extend(desired.labels.clone());
    labels.extend(
        [
            (GATEWAY_NAME, label_value(&desired.gateway.name)),
            (CLASS_NAME, label_value(&desired.class)),
            (MANAGED_BY, SHARDWAY.to_owned()),
            (POOL, pool.name.to_string()),
            (POOL_NAMESPACE, pool.namespace.to_string()),
        ]
        .map(|(name, value)| (name.to_owned(), value)),
    );
    labels
}

/// Whether [`labels`] sets this label itself.
pub(crate) fn is_own_label(name: &str) -> bool {
    [GATEWAY_NAME, CLASS_NAME, MANAGED_BY, POOL, POOL_NAMESPACE].contains(&name)
}

/// Makes the Gateway the owner, so that Kubernetes deletes the object together with the Gateway.
pub(crate) fn owner(desired: &DesiredService) -> OwnerReference {
    OwnerReference {
        api_version: format!("{GATEWAY_GROUP}/v1"),
        kind: api::Kind::Gateway.name().into(),
        name: desired.gateway.name.to_string(),
        uid: desired.uid.clone(),
        controller: Some(true),
        block_owner_deletion: None,
    }
}

/// The possible names of an object's Gateway. A restore from a backup removes the owner, and the label shortens long names.
pub(crate) fn gateway_names(meta: &ObjectMeta) -> impl Iterator<Item = &String> {
    let owners = meta
        .owner_references
        .iter()
        .flatten()
        .map(|owner| &owner.name);
    let names = owners.chain(
        meta.labels
            .as_ref()
            .and_then(|labels| labels.get(GATEWAY_NAME)),
    );
    // A tenant can write any text there, which would become a part of a URL.
    names.filter(|name| {
        name.starts_with(char::is_alphanumeric)
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
    })
}
