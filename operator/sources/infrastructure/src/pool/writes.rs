//! Writes the objects of a pool.

use std::fmt::Debug;

use api_pool::ShardPool;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::serde::de::DeserializeOwned;
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;

use super::additional::Additional;
use super::protections;
use super::retries::{Retries, Target};
use crate::clients::Clients;
use crate::difference::applied_hash;
use crate::labels::POOL;
use crate::requests::apply;
use crate::store::{ObjectRef, ObjectStore};

/// The existing budget and NetworkPolicies of an additional pool.
///
/// Writes do not wait for the lists: a missing permission then is a failed write in the status.
pub(super) struct ProtectionObjects {
    pub(super) budgets: ObjectStore<PodDisruptionBudget>,
    pub(super) policies: ObjectStore<NetworkPolicy>,
}

impl ProtectionObjects {
    pub(super) fn new() -> Self {
        Self {
            budgets: ObjectStore::new(vec![None]),
            policies: ObjectStore::new(vec![None]),
        }
    }

    /// Writes those that differ.
    pub(super) async fn apply(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        additional: &Additional,
        retries: &mut Retries,
        is_held: bool,
    ) {
        let name = pool.name_any();
        let owner = (name.as_str(), Some(additional));
        if additional.protections.has_budgets {
            let mut budget = protections::budget(pool);
            additional.label_and_detach_if_held(&mut budget, is_held);
            let store = &mut self.budgets;
            Box::pin(apply_changed(
                client,
                owner,
                store,
                retries,
                Target::Budget,
                budget,
            ))
            .await;
        }
        if !additional.protections.has_policies {
            return;
        }
        let policy = |name, rules| {
            let mut policy = protections::policy(pool, name, rules);
            additional.label_and_detach_if_held(&mut policy, is_held);
            policy
        };
        let (store, clients) = (&mut self.policies, Clients::of(&pool.spec.allowed_clients));
        let ranges = policy(
            protections::ranges_name(&name),
            protections::ranges(&clients),
        );
        let key = ObjectRef::of(&ranges.metadata);
        Box::pin(apply_changed(
            client,
            owner,
            store,
            retries,
            Target::Ranges,
            ranges,
        ))
        .await;
        let rules = store
            .get(&key)
            .and_then(|current| current.spec.as_ref()?.ingress.as_deref());
        if retries.is_refused(Target::Ranges) && !clients.can_keep(rules.unwrap_or_default()) {
            let closed = policy(key.name, None);
            Box::pin(apply_changed(
                client,
                owner,
                store,
                retries,
                Target::ClosedRanges,
                closed,
            ))
            .await;
        }
        // Without rules, as the chart creates that of the main pool. A `PortList` adds them.
        if let Some(name) = additional.protections.port_list_of(&name) {
            let list = policy(name, None);
            Box::pin(apply_changed(
                client,
                owner,
                store,
                retries,
                Target::PortList,
                list,
            ))
            .await;
        }
    }
}

/// Applies an object if it needs a write, and no delay after a failure forbids it. Returns whether
/// it was written.
pub(super) async fn apply_changed<K>(
    client: &Client,
    (pool, additional): (&str, Option<&Additional>),
    store: &mut ObjectStore<K>,
    retries: &mut Retries,
    target: Target,
    desired: K,
) -> bool
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + Serialize
        + Debug,
{
    if !store.needs_write(&desired) {
        retries.forget(target);
        return false;
    }
    let is_managed = |meta: &ObjectMeta| {
        additional.map_or_else(
            || is_managed(meta, pool),
            |additional| additional.has_created(meta),
        )
    };
    let uid = store
        .get(&ObjectRef::of(desired.meta()))
        .map(Resource::meta)
        .filter(|meta| is_managed(meta))
        .and_then(|meta| meta.uid.clone());
    let input = applied_hash(&desired).cloned().unwrap_or_default();
    let write = apply(client, is_managed, desired.clone(), uid);
    let Some(answer) = retries.attempt(target, &input, write).await else {
        return false;
    };
    store.written(&desired, answer);
    true
}

/// Whether an object was created for the main ShardPool.
fn is_managed(meta: &ObjectMeta, pool: &str) -> bool {
    let labels = meta.labels.as_ref();
    let is_labelled =
        labels.is_some_and(|labels| labels.get(POOL).is_some_and(|name| name == pool));
    let mut owners = meta.owner_references.iter().flatten();
    is_labelled
        && owners.any(|owner| owner.kind == api::Kind::ShardPool.name() && owner.name == pool)
}
