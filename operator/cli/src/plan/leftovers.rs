//! Finds the deleted routes that stay in the cluster, and can lose a policy there. [pure]
//!
//! The comparison of requests takes a deleted route for gone, so it would show no loss.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_objects::Document;

use super::extensions::targets;
use crate::input::pruning::{Pruning, opts_out};
use crate::input::{File, Input};

/// Returns a message for each such route.
pub(super) fn unprotected([old, new]: [&Input; 2]) -> Vec<String> {
    let objects = new.files().flat_map(File::objects);
    let remaining: BTreeMap<ObjectKey, &Document> =
        objects.map(|object| (object.key(), object)).collect();
    let (mut left, mut policies) = (BTreeSet::new(), Vec::new());
    for (name, files) in &old.sources {
        let is_kept = match (old.deployments.get(name), new.deployments.get(name)) {
            (_, Some(after)) => after.pruning == Pruning::Never,
            (Some(before), None) => before.pruning != Pruning::Always,
            (None, None) => false,
        };
        for object in files.iter().flat_map(File::objects) {
            let key = object.key();
            if !remaining.contains_key(&key) && (is_kept || opts_out(&object.object)) {
                left.insert(key);
            } else if object.kind.ends_with("Policy") {
                policies.push(object);
            }
        }
    }
    left.retain(|key| Kind::of(key).is_some_and(|kind| kind.route().is_some()));
    policies.retain(|policy| {
        let after = remaining.get(&policy.key());
        after.is_none_or(|after| after.object["spec"] != policy.object["spec"])
    });
    let pairs = policies.into_iter().flat_map(|policy| {
        let routes = targets(policy)
            .into_iter()
            .filter(|target| left.contains(target));
        routes.map(move |route| (route, policy.key()))
    });
    let messages = pairs.map(|(route, policy)| {
        format!("{route} is deleted, but its deployer does not prune it, so it can stay without {policy}; delete the route in the cluster first")
    });
    messages.collect()
}
