//! Finds the objects that the targets of a Rollback stand for.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey};
use operator_index::Index;
use operator_objects::spec::Ingress;
use operator_objects::version::Version;

use crate::context::Context;
use crate::footprint::ingress_hosts;

/// The targets, the routes and Ingresses of those that are Gateways, and the filters and policies
/// of all these.
pub(super) fn with_targets<'a>(
    context: Context<'_>,
    keys: impl Iterator<Item = &'a ObjectKey> + Clone,
    targets: &[ObjectKey],
    versions: impl Fn(&ObjectKey) -> [Version; 2],
) -> BTreeSet<&'a ObjectKey> {
    if targets.is_empty() {
        return keys.collect();
    }
    let (index, ingresses) = (context.index, &context.store.model().ingresses);
    let with_sets = with_listener_sets(index, targets);
    let is_attached = |key: &ObjectKey, version: &Version| {
        let class = Ingress::class_of(version.object());
        let has_host = |host| {
            targets
                .iter()
                .any(|target| ingresses.is_gateway_of(index, target, &key.namespace, class, host))
        };
        let parents = version.references("parentRefs", &key.namespace);
        parents.iter().any(|parent| with_sets.contains(parent))
            || ingress_hosts(key, version).into_iter().any(has_host)
    };
    let is_target = |key: &ObjectKey| {
        with_sets.contains(key)
            || versions(key)
                .iter()
                .any(|version| is_attached(key, version))
    };
    let routes = keys
        .clone()
        .filter(|key| is_target(key))
        .map(Clone::clone)
        .chain(targets.iter().cloned());
    let needed: BTreeSet<_> = routes
        .flat_map(|key| versions(&key).map(|version| version.dependencies(&key.namespace)))
        .flatten()
        .collect();
    let is_policy = |key: &ObjectKey| {
        versions(key).iter().any(|version| {
            let selectors = version.selectors();
            let selected = selectors
                .iter()
                .flat_map(|selector| index.objects_of(&key.namespace, selector));
            let named = version.references("targetRefs", &key.namespace);
            named
                .into_iter()
                .chain(selected)
                .any(|target| is_target(&target))
        })
    };
    keys.filter(|key| is_target(key) || needed.contains(key) || is_policy(key))
        .collect()
}

fn with_listener_sets(index: &Index, targets: &[ObjectKey]) -> BTreeSet<ObjectKey> {
    let mut all: BTreeSet<_> = targets.iter().cloned().collect();
    for target in targets
        .iter()
        .filter(|key| Kind::of(key) == Some(Kind::Gateway))
    {
        let gateway = GatewayKey::new(&target.namespace, &target.name);
        let sets = index.listener_sets_of(&gateway);
        all.extend(sets.map(|set| Kind::ListenerSet.object(&set.namespace, &set.name)));
    }
    all
}
