//! The targets that a SecurityPolicy or a TrafficPolicy has beyond those of its last valid version.
//!
//! | after its own targets, the stored policy has | until |
//! |---|---|
//! | former ones, which an edit of a policy with restrictions has removed | all its own targets exist, because a missing one can be the old one with a typo |
//! | those of a rejected version, which the user wants to protect | the rejection ends |
//!
//! Without a valid version, the index stores a policy that has only the second group.

use api::{GatewayKey, Kind, ListenerSetKey, ObjectKey, RouteKey};
use api_snapshot::Level;
use api_snapshot::config::Merging;
use operator_objects::spec::{Meta, Object, PolicyTargetRef, RequestPolicy};

use crate::{Dirty, Index};

/// Targets in each of the two groups. Those that exist are preferred.
const GROUP_MAX: usize = 64;

impl Index {
    /// Whether the object that an inherited policy of a namespace targets has a valid version.
    pub fn has_target(&self, namespace: &str, target: &PolicyTargetRef) -> bool {
        let (object, name) = (target.key_in(namespace), target.name.as_str());
        match Kind::of(&object) {
            _ if target.selector.is_some() => self.objects_of(namespace, target).next().is_some(),
            Some(Kind::GatewayClass) => self.class(name).is_some(),
            Some(Kind::Tenant) => self.tenant(name).is_some(),
            Some(Kind::Gateway) => self.gateway(&GatewayKey::new(namespace, name)).is_some(),
            Some(Kind::ListenerSet) => self
                .listener_set(&ListenerSetKey::new(namespace, name))
                .is_some(),
            _ => RouteKey::of(&object).is_some_and(|route| self.has_route(&route)),
        }
    }

    /// Whether a SecurityPolicy with these targets may be meant for other objects: it has none, or one does not exist.
    pub fn has_doubtful_targets(&self, policy: &ObjectKey, targets: &[PolicyTargetRef]) -> bool {
        Kind::of(policy) == Some(Kind::SecurityPolicy) && self.lacks_target(policy, targets)
    }

    fn lacks_target(&self, policy: &ObjectKey, targets: &[PolicyTargetRef]) -> bool {
        let is_missing = |target| !self.has_target(&policy.namespace, target);
        targets.is_empty() || targets.iter().any(is_missing)
    }

    /// Whether a typo in the targets of a policy would cost requests a restriction.
    fn restricts(&self, policy: &RequestPolicy) -> bool {
        let mut fields = policy.fields.iter();
        policy.kind == Kind::SecurityPolicy
            || self.level() >= Level::FORMER_LIMITS
                && fields.any(|field| !field.restrictions().is_empty())
    }

    /// Adds the targets of an earlier version to a policy with restrictions, unless all its own targets exist.
    pub fn add_former_targets(&mut self, key: &ObjectKey, targets: Vec<PolicyTargetRef>) -> Dirty {
        let mut dirty = Dirty::default();
        if !targets.is_empty()
            && let Some(mut policy) = self.valid_version(key)
        {
            policy.targets.truncate(policy.own_target_count);
            policy.former_targets = targets.len();
            policy.targets.extend(targets);
            self.set_extension(key, Some(Object::RequestPolicy(policy)), &mut dirty);
        }
        dirty
    }

    /// Returns the policies that have former targets, once for each of their targets.
    pub fn policies_with_former_targets(&self) -> impl Iterator<Item = &ObjectKey> {
        self.policy_links.with_former_targets.values()
    }

    /// The targets that only a rejected version of a policy has.
    pub(crate) fn protected_by_rejection(&self, key: &ObjectKey) -> Vec<PolicyTargetRef> {
        self.request_policy(key).map_or_else(Vec::new, |policy| {
            policy.targets[policy.applied_targets()..].to_vec()
        })
    }

    /// Call it after an object was stored. It can be the last missing target of a policy.
    pub(crate) fn release_former_targets(&mut self, object: &ObjectKey, dirty: &mut Dirty) {
        for policy in Vec::from_iter(self.policy_links.with_former_targets.of(object).cloned()) {
            self.refresh_targets(&policy, dirty);
        }
    }

    /// Computes both groups of a policy again.
    pub(crate) fn refresh_targets(&mut self, key: &ObjectKey, dirty: &mut Dirty) {
        if request_policy_kind(key).is_some() {
            self.set_extension(
                key,
                self.valid_version(key).map(Object::RequestPolicy),
                dirty,
            );
        }
    }

    fn valid_version(&self, key: &ObjectKey) -> Option<Box<RequestPolicy>> {
        let policy = self.request_policy(key)?;
        (policy.own_target_count > 0).then(|| Box::new(policy.clone()))
    }

    /// The object to store for the last valid version of an object.
    pub(crate) fn with_protected_targets(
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
        let mut former = policy.former().to_vec();
        policy.targets.truncate(policy.own_target_count);
        if let Some(old) = self.request_policy(key)
            && policy.own_target_count > 0
            && self.restricts(&policy)
            && self.lacks_target(key, &policy.targets)
        {
            former.extend_from_slice(&old.targets[..old.applied_targets()]);
            self.append_group(&mut policy, former);
        }
        policy.former_targets = policy.targets.len() - policy.own_target_count;
        if let Some(rejected) = self.rejected(key) {
            let mut intended = rejected.policy.targets.clone();
            if self.has_doubtful_targets(key, &intended) {
                intended.extend(self.protected_by_rejection(key));
            }
            self.append_group(&mut policy, intended);
        }
        (!policy.targets.is_empty()).then_some(Object::RequestPolicy(policy))
    }

    /// The group is sorted, so that replicas with different histories write the same entries.
    fn append_group(&self, policy: &mut RequestPolicy, mut group: Vec<PolicyTargetRef>) {
        group.retain(|target| !policy.targets.contains(target));
        group.sort_by_cached_key(|target| {
            (
                !self.has_target(&policy.meta.namespace, target),
                target.clone(),
            )
        });
        group.dedup();
        group.truncate(GROUP_MAX);
        group.sort_unstable();
        policy.targets.extend(group);
    }
}

fn request_policy_kind(key: &ObjectKey) -> Option<Kind> {
    Kind::of(key).filter(|kind| Kind::REQUEST_POLICIES.contains(kind))
}

fn without_version(key: &ObjectKey, kind: Kind) -> RequestPolicy {
    RequestPolicy {
        meta: Meta {
            namespace: key.namespace.to_string(),
            name: key.name.to_string(),
            ..Meta::default()
        },
        kind,
        targets: Vec::new(),
        own_target_count: 0,
        former_targets: 0,
        merging: Merging::default(),
        fields: Vec::new(),
        backends: Vec::new(),
    }
}
