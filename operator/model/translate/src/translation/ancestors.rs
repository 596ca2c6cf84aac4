//! Gateways that the status of a policy cannot list, because it has room for only 16 ancestors.
//!
//! These Gateways get a condition. The Gateway API says that they cannot use the Service. We apply the policy nevertheless, because hundreds of Gateways can
//! share one Service, and those of one tenant must not end the service for others.
//!
//! Source: gateway-api v1 `PolicyStatus.ancestors`.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::{Reason, types};
use api::{GatewayKey, ObjectKey};
use operator_index::Index;

use crate::status::{Condition, newest_generation};

pub(super) const ANCESTORS_MAX: usize = 16;

/// Pairs of a policy and a Gateway that its status does not list.
#[derive(Debug, Default)]
pub(super) struct UnlistedAncestors {
    by_policy: BTreeMap<ObjectKey, BTreeSet<GatewayKey>>,
    by_gateway: BTreeSet<(GatewayKey, ObjectKey)>,
}

/// Splits the ancestors of a policy into the oldest ones, which its status lists, and the others.
pub(super) fn split(
    view: &Index,
    all: BTreeSet<GatewayKey>,
) -> (Vec<GatewayKey>, BTreeSet<GatewayKey>) {
    let mut listed = Vec::from_iter(all);
    listed.sort_by_cached_key(|key| view.gateway(key).map(|gateway| gateway.meta.created_at));
    let unlisted = listed.split_off(listed.len().min(ANCESTORS_MAX));
    listed.sort_unstable();
    (listed, BTreeSet::from_iter(unlisted))
}

impl UnlistedAncestors {
    /// Replaces the unlisted Gateways of a policy. Returns the Gateways whose condition changes.
    pub(super) fn replace(
        &mut self,
        policy: &ObjectKey,
        new: BTreeSet<GatewayKey>,
    ) -> Vec<GatewayKey> {
        let old = self.by_policy.remove(policy).unwrap_or_default();
        for gateway in old.difference(&new) {
            self.by_gateway.remove(&(gateway.clone(), policy.clone()));
        }
        for gateway in new.difference(&old) {
            self.by_gateway.insert((gateway.clone(), policy.clone()));
        }
        let changed = old.symmetric_difference(&new).cloned().collect();
        if !new.is_empty() {
            self.by_policy.insert(policy.clone(), new);
        }
        changed
    }

    /// Adds, replaces or removes the condition of a Gateway. It names the first policy.
    pub(super) fn set_condition(&self, gateway: &GatewayKey, conditions: &mut Vec<Condition>) {
        conditions.retain(|condition| condition.type_ != types::POLICY_ANCESTORS_FULL);
        let first = (gateway.clone(), ObjectKey::new("", "", "", ""));
        let found = self.by_gateway.range(first..).next();
        let Some((_, policy)) = found.filter(|(other, _)| other == gateway) else {
            return;
        };
        let message = format!(
            "{policy} applies to this Gateway, but its status lists only the {ANCESTORS_MAX} oldest Gateways; \
             the condition ResolvedRefs of the routes shows whether the policy works"
        );
        let generation = newest_generation(conditions);
        conditions.push(Condition::yes(
            types::POLICY_ANCESTORS_FULL,
            Reason::LimitExceeded,
            message,
            generation,
        ));
    }
}
