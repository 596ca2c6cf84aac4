//! Finds the objects that a deployer starts or ceases to apply, although the input has them in both
//! states. [pure]
//!
//! A folder that loses its Application or Kustomization becomes a root, and the plan takes each
//! root for applied. So the comparison of requests would show no change.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use operator_objects::Unused;

use crate::input::{File, Input};

/// Returns a message for each such object.
pub(super) fn moved(sides: [&Input; 2]) -> Vec<String> {
    let mut roots = BTreeMap::<ObjectKey, [BTreeSet<&str>; 2]>::new();
    for (side, input) in sides.iter().enumerate() {
        for (name, root) in &input.roots {
            let sources = root.sources.iter();
            let files = sources.filter_map(|name| input.sources.get(name)).flatten();
            for document in files.flat_map(File::objects) {
                let unused = Unused::of(&document.group, &document.kind);
                if !document.group.is_empty() && unused.is_none() {
                    roots.entry(document.key()).or_default()[side].insert(name);
                }
            }
        }
    }
    // A root that has only got another name is in one state.
    let deploys = |name: &&&str| {
        let [old, new] = sides.map(|side| side.roots.get(**name));
        old.zip(new)
            .is_some_and(|(old, new)| old.has_deployers || new.has_deployers)
    };
    let messages = roots.iter().filter_map(|(key, [old, new])| {
        let (from, to) = (old.difference(new).next()?, new.difference(old).next()?);
        old.symmetric_difference(new).find(deploys)?;
        Some(format!(
            "{key} moves from what {from} applies to what {to} applies, and only one of them may be in use; pass the folder of your cluster with -f"
        ))
    });
    messages.collect()
}
