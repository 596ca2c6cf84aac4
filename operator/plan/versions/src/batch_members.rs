//! Which objects have the annotation of a batch.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::rollout::{BATCH_ANNOTATION, can_be_held};
use operator_objects::version::Version;

/// Bound: the objects with the annotation.
#[derive(Debug, Default)]
pub(crate) struct BatchMembers {
    ids: BTreeMap<ObjectKey, String>,
    members: BTreeMap<String, BTreeSet<ObjectKey>>,
}

impl BatchMembers {
    pub(crate) fn set(&mut self, key: &ObjectKey, spec: Option<&[u8]>) {
        if let Some(old) = self.ids.remove(key)
            && self
                .members
                .get_mut(&old)
                .is_some_and(|all| all.remove(key) && all.is_empty())
        {
            self.members.remove(&old);
        }
        if may_be_member(spec)
            && can_be_held(key)
            && let Some(id) = Version::of(spec).annotation(BATCH_ANNOTATION)
        {
            self.ids.insert(key.clone(), id.to_owned());
            self.members
                .entry(id.to_owned())
                .or_default()
                .insert(key.clone());
        }
    }

    pub(crate) fn id(&self, key: &ObjectKey) -> Option<&String> {
        self.ids.get(key)
    }

    /// Of all tenants.
    pub(crate) fn of(&self, id: &str) -> &BTreeSet<ObjectKey> {
        static NONE: BTreeSet<ObjectKey> = BTreeSet::new();
        self.members.get(id).unwrap_or(&NONE)
    }
}

/// Each change needs this answer, so it does not parse the spec.
pub(crate) fn may_be_member(spec: Option<&[u8]>) -> bool {
    spec.and_then(|bytes| str::from_utf8(bytes).ok())
        .is_some_and(|text| text.contains(BATCH_ANNOTATION))
}
