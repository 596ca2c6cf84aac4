//! Finds the mistakes of a batch or a stage that only its translation shows, such as a missing
//! Service or a bad expression.
//!
//! The search translates copies. A trial in the real index could give a host or the room in a quota
//! to another object, or end a SecurityPolicy.

use std::collections::BTreeMap;

use api::condition::{Reason, types};
use api::rollout::ROLLOUT_ANNOTATION;
use api::{ObjectKey, Problem};
use operator_last_good::committed::decode_stored;
use operator_neighbourhood::Drafts;
use operator_objects::spec::ParentRef;
use operator_objects::version::Version;
use operator_translate::Translation;
use operator_translate::status::{Condition, ConditionStatus, ObjectStatus};

use crate::context::Context;
use crate::holds::Holds;

/// A problem in a status.
struct Mistake<'a> {
    parent: &'a ParentRef,
    problem: Problem,
}

/// For each of these held objects, the first mistake that its served version does not have.
pub(crate) fn new_in<'a>(
    context: Context<'_>,
    holds: &Holds,
    keys: impl Iterator<Item = &'a ObjectKey> + Clone,
) -> BTreeMap<ObjectKey, String> {
    let drafts = keys
        .clone()
        .filter_map(|key| decode_stored(key, &holds.live_spec(context.store, key)?));
    let copies = Drafts::of(context.store.model(), drafts.collect(), Vec::new(), &[]);
    // Objects that were left out would look like mistakes.
    let tried = (!copies.neighbourhood.is_partial).then(|| {
        let mut model = copies.neighbourhood.translate();
        model.apply(copies.events);
        model
    });
    let found = keys.filter_map(|key| {
        let live = Some(holds.live_version(context.store, key)).filter(|live| !live.is_direct())?;
        let message = missing_service(context, key, &live).or_else(|| {
            let tried = tried.as_ref()?;
            let in_status = first_new(context.translation, &tried.translation, key);
            in_status
                .or_else(|| tried.index.route_filter(key)?.mistake.clone())
                .or_else(|| failed_user(context, holds, &tried.translation, key))
        })?;
        Some((key.clone(), format!("{key}: {message}")))
    });
    found.collect()
}

/// Completes the message about a mistake that holds its object.
pub(crate) fn with_fix(mistake: &str) -> String {
    format!(
        "{mistake}. No shard serves this version. Correct that, or accept it with the annotation {ROLLOUT_ANNOTATION}: Direct"
    )
}

fn first_new(served: &Translation, tried: &Translation, key: &ObjectKey) -> Option<String> {
    let mut known = mistakes(served, key);
    let new = mistakes(tried, key).into_iter().find(|new| {
        let is_same =
            |old: &Mistake<'_>| old.parent == new.parent && old.problem.is_like(&new.problem);
        // An old mistake excuses only one copy of itself.
        known
            .iter()
            .position(is_same)
            .map(|at| known.swap_remove(at))
            .is_none()
    });
    new.map(|new| new.problem.to_string())
}

/// A valid RouteFilter can still fail the requests of a served listener or rule, for example
/// because a listener runs only some kinds of filter.
fn failed_user(
    context: Context<'_>,
    holds: &Holds,
    tried: &Translation,
    filter: &ObjectKey,
) -> Option<String> {
    context.index.route_filter(filter)?;
    let users = context.index.dependents(filter, None);
    users
        .filter(|user| !holds.contains(user) && failed_filter(context.translation, user).is_none())
        .find_map(|user| Some(format!("{user}: {}", failed_filter(tried, &user)?.message)))
}

fn failed_filter<'a>(translation: &'a Translation, user: &ObjectKey) -> Option<&'a Condition> {
    let reasons = [
        Reason::InvalidFilter,
        Reason::InvalidListenerFilter,
        Reason::InvalidListenerFilterRef,
    ];
    let mut conditions = translation.status(user)?.conditions().into_iter();
    conditions.find(|condition| reasons.contains(&condition.reason))
}

/// Reads the spec, because an Ingress has no condition that names a missing Service.
fn missing_service(context: Context<'_>, key: &ObjectKey, live: &Version) -> Option<String> {
    let known = context.committed_version(key).dependencies(&key.namespace);
    let missing = context
        .missing_services(key, live)
        .find(|service| !known.contains(service))?;
    Some(format!("{missing} does not exist"))
}

fn mistakes<'a>(translation: &'a Translation, key: &ObjectKey) -> Vec<Mistake<'a>> {
    let parents = match translation.status(key) {
        Some(ObjectStatus::Route(route)) => route
            .parents
            .iter()
            .map(|parent| (&parent.parent_ref, &parent.conditions))
            .collect::<Vec<_>>(),
        Some(ObjectStatus::Policy(policy)) => policy
            .ancestors
            .iter()
            .map(|ancestor| (&ancestor.ancestor_ref, &ancestor.conditions))
            .collect::<Vec<_>>(),
        _ => Vec::new(),
    };
    let mut found = Vec::new();
    for (parent, conditions) in parents {
        for condition in conditions.iter().filter(|condition| is_mistake(condition)) {
            let problems = match condition.problems() {
                [] => vec![Problem::new(condition.reason, condition.message.clone())],
                problems => problems.to_vec(),
            };
            found.extend(
                problems
                    .into_iter()
                    .map(|problem| Mistake { parent, problem }),
            );
        }
    }
    found
}

fn is_mistake(condition: &Condition) -> bool {
    match condition.type_ {
        // The operator reads a Secret only when a served object names it.
        _ if [Reason::Pending, Reason::Reconciling].contains(&condition.reason) => false,
        types::ACCEPTED | types::RESOLVED_REFS => condition.status == ConditionStatus::False,
        types::PARTIALLY_INVALID => condition.status == ConditionStatus::True,
        _ => false,
    }
}
