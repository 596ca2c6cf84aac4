//! Finds the mistakes of a batch that only its translation shows, such as a missing Service or a bad expression.
//!
//! It translates copies. A trial in the real index could give a host or the room in a quota to another object, or end a SecurityPolicy.

use api::condition::{reasons, types};
use api::{Kind, ObjectKey};
use operator_index::{Dirty, ServiceKey};
use operator_objects::version::Version;
use operator_translate::Translation;
use operator_translate::status::{Condition, ConditionStatus, ObjectStatus};

use crate::neighbourhood::Neighbourhood;
use crate::planner::Planner;
use crate::specs::decode_stored;

/// An object with its live and its served version.
pub(super) type Member<'a> = (&'a ObjectKey, Version, Version);

impl Planner {
    /// The first mistake that the served versions do not have.
    pub(super) fn new_mistake(&self, members: &[Member<'_>]) -> Option<String> {
        let checked = || members.iter().filter(|(_, live, _)| !live.is_direct());
        if let missing @ Some(_) = checked().find_map(|member| self.missing_service(member)) {
            return missing;
        }
        let drafts = members
            .iter()
            .filter_map(|(key, ..)| decode_stored(key, &self.live_spec(key)?));
        // Objects that were left out would look like mistakes.
        let copies = Some(Neighbourhood::of(self, drafts.collect(), Vec::new(), &[]))
            .filter(|copies| !copies.is_partial)?;
        let (mut index, mut translation, drafts) = copies.translate();
        let mut dirty = Dirty::default();
        drafts
            .into_iter()
            .for_each(|draft| dirty.merge(index.apply(draft)));
        translation.update_without_entries(&index, dirty);
        checked().find_map(|(key, ..)| {
            let before = mistakes(&self.translation, key);
            let new = mistakes(&translation, key)
                .into_iter()
                .find(|one| before.iter().all(|old| old.reason != one.reason));
            let message = new
                .map(|one| &*one.message)
                .or_else(|| index.route_filter(key)?.mistake.as_deref())?;
            Some(format!("{key}: {message}"))
        })
    }

    /// A condition would not tell a second missing Service from the first, and an Ingress has none.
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

fn mistakes<'a>(translation: &'a Translation, key: &ObjectKey) -> Vec<&'a Condition> {
    let mut conditions: Vec<_> = match translation.status(key) {
        Some(ObjectStatus::Route(route)) => route
            .parents
            .iter()
            .flat_map(|one| &one.conditions)
            .collect(),
        Some(ObjectStatus::Policy(policy)) => policy
            .ancestors
            .iter()
            .flat_map(|one| &one.conditions)
            .collect(),
        _ => Vec::new(),
    };
    conditions.retain(|one| is_mistake(one));
    conditions
}

fn is_mistake(condition: &Condition) -> bool {
    match condition.type_ {
        // The operator reads a Secret only when a served object names it.
        _ if [reasons::PENDING, reasons::RECONCILING].contains(&condition.reason) => false,
        types::ACCEPTED | types::RESOLVED_REFS => condition.status == ConditionStatus::False,
        types::PARTIALLY_INVALID => condition.status == ConditionStatus::True,
        _ => false,
    }
}
