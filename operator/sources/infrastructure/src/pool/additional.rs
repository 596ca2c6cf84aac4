//! What the objects of an additional pool have beyond those of the main one. [pure]

use api::{PoolKey, PoolNumber};
use api_pool::{ShardPool, shards_name};
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetOrdinals};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource, ResourceExt};
use serde::Serialize;

use super::stateful_set::PodSettings;
use crate::difference::set_applied_hash;
use crate::labels::MAIN_POOL;

/// Keeps an additional ShardPool while it has Gateways.
pub(super) const FINALIZER: &str = "shardway.dev/gateways-exist";

/// The place of an additional pool in its installation.
#[derive(Debug, Clone)]
pub(super) struct Additional {
    pub(super) main: PoolKey,
    pub(super) number: PoolNumber,
}

impl Additional {
    /// Returns the settings of its pods, whose routes must not reach the main pool either.
    pub(super) fn pod_settings(&self, mut settings: PodSettings) -> PodSettings {
        let PoolKey { namespace, name } = &self.main;
        settings
            .protected
            .push(format!("{}.{namespace}.svc", shards_name(name)));
        settings
    }

    pub(super) fn label_pods(&self, pool: &mut ShardPool) {
        let labels = &mut pool.spec.pod_labels;
        labels.insert(MAIN_POOL.into(), self.main.name.to_string());
    }

    /// Numbers the pods as their shards are numbered.
    pub(super) fn set_ordinals(&self, set: &mut StatefulSet) {
        let start = Some(self.number.shard(0).0.cast_signed());
        set.spec.get_or_insert_default().ordinals = Some(StatefulSetOrdinals { start });
    }

    /// Labels an object. While the finalizer holds the ShardPool, the object has no owner: a deletion
    /// in the foreground would otherwise remove it at once.
    pub(super) fn adopt<K: Resource + Serialize>(&self, object: &mut K, is_held: bool) {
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

pub(super) fn has_finalizer(pool: &ShardPool) -> bool {
    pool.finalizers().iter().any(|name| name == FINALIZER)
}
