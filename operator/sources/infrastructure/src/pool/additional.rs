//! What the objects of an additional pool have beyond those of the main one. [pure]

use api::{PoolKey, PoolNumber};
use api_pool::ShardPool;
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetOrdinals};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource, ResourceExt};
use serde::Serialize;

use super::protections::Protections;
use crate::difference::set_applied_hash;
use crate::labels::{MAIN_POOL, SHARD_OF};

/// Keeps an additional ShardPool while it has Gateways.
pub(super) const FINALIZER: &str = "shardway.dev/gateways-exist";

/// The place of an additional pool in its installation.
#[derive(Debug, Clone)]
pub(super) struct Additional {
    pub(super) main: PoolKey,
    pub(super) number: PoolNumber,
    pub(super) protections: Protections,
}

impl Additional {
    /// Numbers the pods as their shards are numbered.
    pub(super) fn set_ordinals(&self, set: &mut StatefulSet) {
        let start = Some(self.number.shard(0).0.cast_signed());
        set.spec.get_or_insert_default().ordinals = Some(StatefulSetOrdinals { start });
    }

    /// Labels an object. While the finalizer holds the ShardPool, the object has no owner: a deletion
    /// in the foreground would otherwise remove it at once.
    pub(super) fn label_and_detach_if_held<K: Resource + Serialize>(
        &self,
        object: &mut K,
        is_held: bool,
    ) {
        object
            .labels_mut()
            .insert(MAIN_POOL.into(), self.main.name.to_string());
        if is_held {
            object.meta_mut().owner_references = None;
        }
        set_applied_hash(object);
    }

    /// Whether this installation has created an object.
    pub(super) fn has_created(&self, meta: &ObjectMeta) -> bool {
        let label = meta
            .labels
            .as_ref()
            .and_then(|labels| labels.get(MAIN_POOL));
        label.is_some_and(|main| self.main.name == *main)
    }
}

/// Returns a pool whose pods have the labels of their installation.
pub(super) fn with_pod_labels(pool: &ShardPool, additional: Option<&Additional>) -> ShardPool {
    let main = additional.map_or_else(
        || pool.name_any(),
        |additional| additional.main.name.to_string(),
    );
    let mut pool = pool.clone();
    let labels = &mut pool.spec.pod_labels;
    if additional.is_some() {
        labels.insert(MAIN_POOL.into(), main.clone());
    }
    labels.insert(SHARD_OF.into(), main);
    pool
}

pub(super) fn has_finalizer(pool: &ShardPool) -> bool {
    pool.finalizers().iter().any(|name| name == FINALIZER)
}
