//! Finds the mistakes of a batch or a stage that only its translation shows, such as a missing Service or a bad expression.
//!
//! It translates copies. A trial in the real index could give a host or the room in a quota to another object, or end a SecurityPolicy.

use std::collections::BTreeMap;

use api::condition::{Reason, types};
use api::{Kind, ObjectKey, Problem};
use operator_index::ServiceKey;
use operator_objects::spec::ParentRef;
use operator_objects::version::Version;
use operator_translate::Translation;
use operator_translate::status::{Condition, ConditionStatus, ObjectStatus};

use crate::neighbourhood::{Drafts, Scratch};
use crate::specs::decode_stored;
use crate::versions::Versions;

/// An object with its live and its served version.
pub(super) type Member<'a> = (&'a ObjectKey, Version, Version);

/// A problem in a status.
struct Mistake<'a> {
    parent: &'a ParentRef,
    problem: Problem,
}

impl Versions {
    /// For each object, the first mistake that its served version does not have.
    pub(super) fn new_mistakes(&self, members: &[Member<'_>]) -> BTreeMap<ObjectKey, String> {
        let mut found = self.mistakes_in_translation(members);
        found.retain(|key, _| !Version::of(self.live_spec(key).as_deref()).is_direct());
        found.extend(
            members
                .iter()
                .filter(|(_, live, _)| !live.is_direct())
                .filter_map(|member| Some((member.0.clone(), self.missing_service(member)?))),
        );
        found
    }

    fn mistakes_in_translation(&self, members: &[Member<'_>]) -> BTreeMap<ObjectKey, String> {
        let drafts = members
            .iter()
            .filter_map(|(key, ..)| decode_stored(key, &self.live_spec(key)?));
        let copies = Drafts::of(self, drafts.collect(), Vec::new(), &[]);
        // Objects that were left out would look like mistakes.
        if copies.neighbourhood.is_partial {
            return BTreeMap::new();
        }
        let mut scratch = copies.neighbourhood.translate();
        scratch.apply(copies.events);
        let Scratch {
            index, translation, ..
        } = scratch;
        let found = members.iter().filter_map(|(key, ..)| {
            let mut known = mistakes(&self.translation, key);
            let new = mistakes(&translation, key).into_iter().find(|one| {
                let is_same = |old: &Mistake<'_>| {
                    old.parent == one.parent && old.problem.is_like(&one.problem)
                };
                // An old mistake excuses only one copy of itself.
                known
                    .iter()
                    .position(is_same)
                    .map(|at| known.swap_remove(at))
                    .is_none()
            });
            let message = new
                .map(|one| one.problem.to_string())
                .or_else(|| index.route_filter(key)?.mistake.clone())?;
            Some((ObjectKey::clone(key), format!("{key}: {message}")))
        });
        found.collect()
    }

    /// Reads the spec, because an Ingress has no condition that names a missing Service.
    fn missing_service(&self, (key, live, served): &Member<'_>) -> Option<String> {
        let known = served.dependencies(&key.namespace);
        let missing = live.dependencies(&key.namespace).into_iter().find(|one| {
            // Without a grant, a tenant must not learn which Services another namespace has.
            Kind::of(one) == Some(Kind::Service)
                && one.namespace == key.namespace
                && !known.contains(one)
                && self
                    .index
                    .service(&ServiceKey::new(&one.namespace, &one.name))
                    .is_none()
        })?;
        Some(format!("{key}: {missing} does not exist"))
    }
}

fn mistakes<'a>(translation: &'a Translation, key: &ObjectKey) -> Vec<Mistake<'a>> {
    let parents = match translation.status(key) {
        Some(ObjectStatus::Route(route)) => Vec::from_iter(
            route
                .parents
                .iter()
                .map(|one| (&one.parent_ref, &one.conditions)),
        ),
        Some(ObjectStatus::Policy(policy)) => Vec::from_iter(
            policy
                .ancestors
                .iter()
                .map(|one| (&one.ancestor_ref, &one.conditions)),
        ),
        _ => Vec::new(),
    };
    let mut found = Vec::new();
    for (parent, conditions) in parents {
        for condition in conditions.iter().filter(|one| is_mistake(one)) {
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
