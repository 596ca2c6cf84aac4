//! Finds the changes that a suspended deployer does not apply. [pure]
//!
//! The comparison of requests takes all changes together. If only the others arrive, a renamed route
//! can be left without its policy.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use serde_json::Value;

use crate::input::{File, Input};

/// Returns a message for each such deployer.
pub(super) fn unapplied([old, new]: [&Input; 2]) -> Vec<String> {
    let suspended = new.deployments.iter();
    let suspended = suspended.filter(|(_, applied)| applied.is_suspended);
    let changed = suspended.filter(|(source, _)| objects(old, source) != objects(new, source));
    let messages = changed.map(|(_, applied)| {
        format!(
            "{} is suspended, so it does not apply its part of the change; resume it first",
            applied.deployer
        )
    });
    messages.collect()
}

/// The objects of a source whose kinds Shardway reads.
fn objects<'a>(input: &'a Input, source: &str) -> BTreeMap<ObjectKey, &'a Value> {
    let files = input.sources.get(source).into_iter().flatten();
    let all = files.flat_map(File::objects);
    let keyed = all.map(|document| (document.key(), &document.object));
    keyed.filter(|(key, _)| Kind::of(key).is_some()).collect()
}
