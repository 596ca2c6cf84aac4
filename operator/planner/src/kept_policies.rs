//! The policy entries for routes and ListenerSets that cannot be read. Translate attaches policies only to what it serves.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ListenerKey, ListenerOwner, ObjectKey};
use api_snapshot::config::{PolicySpec, PolicyTarget};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::Index;
use operator_translate::refusing_field;
use operator_translate::status::listener_set_object;

/// Translate uses only lower positions. It must not replace a kept entry when an edit changes the order of the targets.
const FIRST_POSITION: u16 = 0x8000;

/// The route or the ListenerSet that a target is, or is a part of.
fn object_of(target: &PolicyTarget) -> Option<ObjectKey> {
    match target {
        PolicyTarget::ListenerSet(set)
        | PolicyTarget::Listener(ListenerKey {
            owner: ListenerOwner::ListenerSet(set),
            ..
        }) => Some(listener_set_object(set)),
        _ => Some(target.route()?.object()),
    }
}

/// The `committed` entries, and a refusal for each further SecurityPolicy on one of the kept `targets`.
pub(crate) fn entries(
    index: &Index,
    mut committed: Vec<(ObjectKey, PolicySpec)>,
    targets: BTreeSet<PolicyTarget>,
) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
    let known = committed
        .iter()
        .filter_map(|(policy, spec)| Some((policy.clone(), object_of(&spec.target)?)));
    let known = BTreeSet::from_iter(known);
    for target in targets {
        let Some(object) = object_of(&target) else {
            continue;
        };
        let policies = index.policies_of(Kind::SecurityPolicy, object.clone());
        for policy in policies.filter(|policy| !known.contains(&(policy.clone(), object.clone()))) {
            let refusal = PolicySpec {
                target: target.clone(),
                created_at: api::Timestamp::default(),
                fields: vec![refusing_field(index.level())],
                merging: api_snapshot::config::Merging::default(),
            };
            committed.push((policy, refusal));
        }
    }
    let mut counts: BTreeMap<ObjectKey, u16> = BTreeMap::new();
    let entries = committed.into_iter().map(|(policy, spec)| {
        let count = counts.entry(policy.clone()).or_default();
        let key = GatewayEntryKey::Policy(policy, FIRST_POSITION.saturating_add(*count));
        *count = count.saturating_add(1);
        (key, GatewayEntry::Policy(spec))
    });
    entries.collect()
}
