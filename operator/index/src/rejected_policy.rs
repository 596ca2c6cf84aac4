//! The targets of a rejected SecurityPolicy or TrafficPolicy.
//!
//! The user wants to protect them, so translate must know them. The stored policy has them after its own targets. Without a valid version,
//! the index stores a policy that has only these.

use api::{Kind, ObjectKey};
use api_snapshot::config::Merging;
use operator_objects::spec::{Meta, Object, PolicyTargetRef, RequestPolicy};

use crate::{Dirty, Index};

impl Index {
    /// Call it after the rejection of an object has changed.
    pub(crate) fn relink_rejected_policy(&mut self, key: &ObjectKey, dirty: &mut Dirty) {
        if request_policy_kind(key).is_none() {
            return;
        }
        let valid = self
            .request_policy(key)
            .filter(|policy| policy.own_targets > 0);
        let valid = valid.map(|policy| Object::RequestPolicy(Box::new(policy.clone())));
        self.set_extension(key, valid, dirty);
    }

    /// The object to store for the last valid version of an object.
    pub(crate) fn with_rejected_targets(
        &self,
        key: &ObjectKey,
        valid: Option<Object>,
    ) -> Option<Object> {
        let Some(kind) = request_policy_kind(key) else {
            return valid;
        };
        let mut policy = match valid {
            Some(Object::RequestPolicy(policy)) => policy,
            _ => Box::new(without_version(key, kind)),
        };
        policy.targets.truncate(policy.own_targets);
        for target in self
            .rejected(key)
            .iter()
            .flat_map(|rejected| &rejected.parents)
        {
            let target = PolicyTargetRef {
                kind: target.kind.clone(),
                name: target.name.clone(),
                section_name: target.section_name.clone(),
            };
            if !policy.targets.contains(&target) {
                policy.targets.push(target);
            }
        }
        (!policy.targets.is_empty()).then_some(Object::RequestPolicy(policy))
    }
}

fn request_policy_kind(key: &ObjectKey) -> Option<Kind> {
    Kind::of(key).filter(|kind| Kind::REQUEST_POLICIES.contains(kind))
}

fn without_version(key: &ObjectKey, kind: Kind) -> RequestPolicy {
    RequestPolicy {
        meta: Meta {
            namespace: key.namespace.clone(),
            name: key.name.clone(),
            ..Meta::default()
        },
        kind,
        targets: Vec::new(),
        own_targets: 0,
        merging: Merging::default(),
        fields: Vec::new(),
        backends: Vec::new(),
    }
}
