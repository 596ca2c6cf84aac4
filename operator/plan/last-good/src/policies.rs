//! The policy entries that translate cannot provide, because the policy or its target cannot be read.
//!
//! Committed entries stay, and follow the edits of their policies. A further SecurityPolicy closes such a target, because translate attaches policies only to what it serves.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, TenantId};
use api_snapshot::config::{PolicySpec, PolicyTarget};
use api_snapshot::{GatewayEntry, GatewayEntryKey, Level, RoutingSnapshot, decode, encode};
use operator_index::Index;
use operator_objects::Unread;
use operator_objects::spec::Object;
use operator_translate::Translation;
use operator_translate::status::{gateway_object, listener_set_object};

use crate::committed::{committed_gateway, committed_object};

/// Translate uses only lower positions. It must not replace a kept entry when an edit changes the order of the targets.
const FIRST_POSITION: u64 = 0x8000;

/// The ListenerSet that a target is, or is a part of.
#[deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]
pub(crate) fn listener_set_of(target: &PolicyTarget) -> Option<&ListenerSetKey> {
    match target {
        PolicyTarget::ListenerSet(set)
        | PolicyTarget::Listener(ListenerKey {
            owner: ListenerOwner::ListenerSet(set),
            ..
        }) => Some(set),
        PolicyTarget::Class(_)
        | PolicyTarget::Tenant(_)
        | PolicyTarget::Guest(..)
        | PolicyTarget::Gateway
        | PolicyTarget::Listener(_)
        | PolicyTarget::Route(_)
        | PolicyTarget::Rule(..)
        | PolicyTarget::NamedRule(..) => None,
    }
}

/// The route or the ListenerSet that a target is, or is a part of. `None` for the Gateway and the objects above it.
pub(crate) fn object_of(target: &PolicyTarget) -> Option<ObjectKey> {
    listener_set_of(target)
        .map(listener_set_object)
        .or_else(|| Some(target.route()?.object()))
}

/// Whether an entry of a rejected or unread policy is the only trace of a protection, because no valid version is known.
pub(crate) fn is_last_known_protection(
    index: &Index,
    policy: &ObjectKey,
    entry: &PolicySpec,
) -> bool {
    let known = index.request_policy(policy);
    // Otherwise, translate closes the targets itself.
    let is_doubtful = known.is_none_or(|known| index.has_doubtful_targets(policy, &known.targets));
    Kind::of(policy) == Some(Kind::SecurityPolicy)
        && known.is_none_or(|known| known.own_target_count == 0)
        && (is_doubtful || !entry.is_refusal())
}

/// The `committed` entries, and a refusal for each further SecurityPolicy on one of the kept `targets`.
pub(crate) fn entries(
    snapshot: &RoutingSnapshot,
    index: &Index,
    committed: Vec<(ObjectKey, PolicySpec)>,
    targets: BTreeSet<PolicyTarget>,
) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
    let refusals = refusals(snapshot, index, &committed, with_objects(targets));
    // Translate can have written a refusal that is also kept.
    let mut seen = BTreeSet::new();
    let all = committed
        .into_iter()
        .chain(refusals)
        .filter(|(policy, spec)| !spec.is_refusal() || seen.insert(encode(&(policy, spec))));
    numbered(all, BTreeMap::new()).collect()
}

/// Updates the policies of a Gateway that cannot be read. The entry of a deleted policy stays, because its route may be deleted too,
/// and the rules stay. Cost: O(its entries).
pub(crate) fn changes_of_gateway(
    committed: &RoutingSnapshot,
    index: &Index,
    translation: &Translation,
    unread: &Unread,
    gateway: &GatewayKey,
) -> Vec<(GatewayEntryKey, Option<GatewayEntry>)> {
    let Some(chain) = committed.whole(gateway) else {
        return Vec::new();
    };
    let platform = translation.settings().platform_namespace();
    let is_deleted = |policy: &ObjectKey| {
        index.request_policy(policy).is_none()
            && index.rejected(policy).is_none()
            && !unread.contains(policy)
    };
    let (mut changes, mut policies) = (Vec::new(), Vec::new());
    let (mut targets, mut next) = (BTreeSet::new(), BTreeMap::new());
    for (key, value) in chain.tip_entries().iter() {
        match decode("entry key", key) {
            Ok(GatewayEntryKey::Rule(route, _)) => _ = targets.insert(PolicyTarget::Route(route)),
            Ok(GatewayEntryKey::Listener(key)) => _ = targets.insert(PolicyTarget::Listener(key)),
            Ok(GatewayEntryKey::Policy(policy, position)) => {
                let Ok(GatewayEntry::Policy(spec)) = decode("entry", value) else {
                    continue;
                };
                if position >= FIRST_POSITION && spec.is_refusal() && is_deleted(&policy) {
                    changes.push((GatewayEntryKey::Policy(policy, position), None));
                    continue;
                }
                let target = match spec.target {
                    PolicyTarget::Class(_) | PolicyTarget::Tenant(_) | PolicyTarget::Guest(..) => {
                        None
                    }
                    PolicyTarget::Gateway
                    | PolicyTarget::ListenerSet(_)
                    | PolicyTarget::Listener(_)
                    | PolicyTarget::Route(_)
                    | PolicyTarget::Rule(..)
                    | PolicyTarget::NamedRule(..) => {
                        Some(object_of(&spec.target).unwrap_or_else(|| gateway_object(gateway)))
                    }
                };
                let is_known = index.request_policy(&policy).is_some()
                    || is_deleted(&policy)
                        && Kind::of(&policy)
                            .is_some_and(|kind| Kind::REQUEST_POLICIES.contains(&kind));
                let spec = match is_known && !api::ingress::is_derived_name(&policy.name) {
                    true => translation.update_kept_policy(index, &policy, target.as_ref(), spec),
                    false => spec,
                };
                changes.push((
                    GatewayEntryKey::Policy(policy.clone(), position),
                    Some(GatewayEntry::Policy(spec.clone())),
                ));
                let free = next.entry(policy.clone()).or_insert(FIRST_POSITION);
                *free = position.saturating_add(1).max(*free);
                policies.push((policy, spec));
            }
            _ => {}
        }
    }
    let above = gateway_and_above(committed, index, platform, gateway).into_iter();
    let guests = tenants_of_guests(committed, index, platform, gateway, &targets);
    let targets = with_objects(targets)
        .chain(above.map(|object| (object, PolicyTarget::Gateway)))
        .chain(guests);
    let new = numbered(
        refusals(committed, index, &policies, targets).into_iter(),
        next,
    );
    changes.extend(new.map(|(key, entry)| (key, Some(entry))));
    changes
}

/// The targets whose policies apply to a whole Gateway. If its class is unknown, it can be any.
fn gateway_and_above(
    committed: &RoutingSnapshot,
    index: &Index,
    platform: &str,
    gateway: &GatewayKey,
) -> Vec<ObjectKey> {
    let own = gateway_object(gateway);
    let class = |name: &str| Kind::GatewayClass.object(platform, name);
    let mut objects = match (index.gateway(gateway), committed_object(committed, &own)) {
        (Some(read), _) => vec![class(&read.class_name)],
        (None, Some(Object::Gateway(stored))) => vec![class(&stored.class_name)],
        _ => index.classes().map(|(name, _)| class(name)).collect(),
    };
    if let Some(TenantId::Tenant(name)) =
        committed_gateway(committed, gateway).map(|spec| spec.tenant)
    {
        objects.push(Kind::Tenant.object(platform, &name));
    }
    objects.push(own);
    objects
}

/// The Tenants of the routes and ListenerSets that other tenants have on a Gateway.
fn tenants_of_guests(
    committed: &RoutingSnapshot,
    index: &Index,
    platform: &str,
    gateway: &GatewayKey,
    targets: &BTreeSet<PolicyTarget>,
) -> Vec<(ObjectKey, PolicyTarget)> {
    if index.level() < Level::GUEST_POLICIES {
        return Vec::new();
    }
    let host = committed_gateway(committed, gateway).map(|spec| spec.tenant);
    let objects = targets.iter().filter_map(object_of);
    let namespaces: BTreeSet<_> = objects.map(|object| object.namespace).collect();
    let guests = namespaces.into_iter().filter_map(|namespace| {
        match Some(index.tenant_of(&namespace)).filter(|tenant| Some(tenant) != host.as_ref())? {
            TenantId::Tenant(name) => Some((
                Kind::Tenant.object(platform, &name),
                PolicyTarget::Guest(namespace, Some(name)),
            )),
            TenantId::Namespace(_) => None,
        }
    });
    guests.collect()
}

fn with_objects(
    targets: BTreeSet<PolicyTarget>,
) -> impl Iterator<Item = (ObjectKey, PolicyTarget)> {
    targets
        .into_iter()
        .filter_map(|target| Some((object_of(&target)?, target)))
}

/// A refusal for each SecurityPolicy on one of the `targets` that has no entry for it.
fn refusals(
    snapshot: &RoutingSnapshot,
    index: &Index,
    committed: &[(ObjectKey, PolicySpec)],
    targets: impl Iterator<Item = (ObjectKey, PolicyTarget)>,
) -> Vec<(ObjectKey, PolicySpec)> {
    let mut known: BTreeMap<_, Vec<&PolicySpec>> = BTreeMap::new();
    for (policy, spec) in committed {
        known
            .entry((policy.clone(), object_of(&spec.target)))
            .or_default()
            .push(spec);
    }
    let mut refusals = Vec::new();
    for (object, target) in targets {
        let mut policies =
            BTreeSet::from_iter(index.policies_of(Kind::SecurityPolicy, object.clone()));
        if let Some(stored) = index
            .has_selectors_for(&object)
            .then(|| committed_object(snapshot, &object))
            .flatten()
        {
            let selecting =
                index.policies_selecting(Kind::SecurityPolicy, &object, &stored.meta().labels);
            policies.extend(selecting.into_iter().map(|(_, policy)| policy.clone()));
        }
        let new = policies.into_iter().filter(|policy| {
            let Some(entries) = known.get(&(policy.clone(), object_of(&target))) else {
                return true;
            };
            let is_closed = entries
                .iter()
                .any(|entry| entry.is_refusal() && entry.target == target);
            !is_closed && lacks_section(index, policy, &object, entries)
        });
        refusals
            .extend(new.map(|policy| (policy, PolicySpec::refusal(target.clone(), index.level()))));
    }
    refusals
}

/// Whether a policy names a part of an object that its entries do not cover.
fn lacks_section(
    index: &Index,
    policy: &ObjectKey,
    object: &ObjectKey,
    entries: &[&PolicySpec],
) -> bool {
    let targets = index
        .request_policy(policy)
        .into_iter()
        .flat_map(|known| &known.targets);
    let mut own = targets.filter(|target| target.key_in(&policy.namespace) == *object);
    own.any(|target| {
        entries.iter().all(|entry| match &entry.target {
            PolicyTarget::Listener(ListenerKey { name, .. }) | PolicyTarget::NamedRule(_, name) => {
                target.section_name.as_ref() != Some(name)
            }
            PolicyTarget::Class(_)
            | PolicyTarget::Tenant(_)
            | PolicyTarget::Guest(..)
            | PolicyTarget::Gateway
            | PolicyTarget::ListenerSet(_)
            | PolicyTarget::Route(_)
            | PolicyTarget::Rule(..) => false,
        })
    })
}

/// Gives the entries their keys. `next` has the first free position of the policies that have other entries.
fn numbered(
    entries: impl Iterator<Item = (ObjectKey, PolicySpec)>,
    mut next: BTreeMap<ObjectKey, u64>,
) -> impl Iterator<Item = (GatewayEntryKey, GatewayEntry)> {
    entries.map(move |(policy, spec)| {
        let position = next.entry(policy.clone()).or_insert(FIRST_POSITION);
        let key = GatewayEntryKey::Policy(policy, *position);
        *position = position.saturating_add(1);
        (key, GatewayEntry::Policy(spec))
    })
}
