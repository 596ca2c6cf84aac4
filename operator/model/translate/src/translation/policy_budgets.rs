//! Limits the SecurityPolicies and TrafficPolicies of a namespace, so that it cannot fill the
//! memory of the operator. `sizes` has the limit of a tenant.
//!
//! SecurityPolicies get the room first, because the targets of a refused one are closed. Then only the age decides, so each leader refuses the
//! same policies.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::Reason;
use api::{Kind, ObjectKey, Timestamp};
use api_snapshot::policy_facts::PolicyDataKey;
use operator_objects::spec::RequestPolicy;

use crate::problem::Problem;
use crate::request_policy::Resolved;

const NAMESPACE_POLICIES_MAX: usize = 10_000;
/// Secrets and ConfigMaps. Each needs a request to the API server, and up to 1 MiB in the operator.
const OBJECTS_MAX: usize = 512;
/// An estimate for an entry without its fields, in a shard.
const ENTRY_BYTES: usize = 512;

/// What a policy needs.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cost {
    /// The smallest one gets the room first.
    rank: (bool, Timestamp),
    /// One entry for each target. The copies for the Gateways of a route count for that route.
    entry_bytes: usize,
    data_bytes: BTreeMap<PolicyDataKey, usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Limit {
    Policies,
    Objects,
    Bytes,
}

/// The costs by namespace, and the policies that do not fit.
#[derive(Debug, Default)]
pub(super) struct PolicyBudgets {
    namespaces: BTreeMap<String, Namespace>,
    /// Only namespaces that have any.
    refused: BTreeMap<String, BTreeMap<ObjectKey, Limit>>,
    /// Namespaces whose costs have changed since the last [`PolicyBudgets::enforce`].
    changed: BTreeSet<String>,
}

/// The sums count a shared content for each of its policies, so they are upper bounds.
#[derive(Debug, Default)]
struct Namespace {
    costs: BTreeMap<ObjectKey, Cost>,
    bytes: usize,
    objects: usize,
}

impl Cost {
    pub(super) fn of(policy: &RequestPolicy, resolved: &Resolved) -> Self {
        Self {
            rank: (policy.kind != Kind::SecurityPolicy, policy.meta.created_at),
            entry_bytes: policy.applied_targets() * (ENTRY_BYTES + resolved.content.bytes),
            data_bytes: resolved.data_bytes.clone(),
        }
    }

    fn bytes(&self) -> usize {
        self.entry_bytes + self.data_bytes.values().sum::<usize>()
    }
}

impl PolicyBudgets {
    /// Replaces or removes the cost of a policy.
    pub(super) fn set(&mut self, policy: &ObjectKey, cost: Option<Cost>) {
        let known = self.namespaces.get(policy.namespace.as_str());
        if known.and_then(|namespace| namespace.costs.get(policy)) == cost.as_ref() {
            return;
        }
        self.changed.insert(policy.namespace.to_string());
        let namespace = self
            .namespaces
            .entry(policy.namespace.to_string())
            .or_default();
        if let Some(old) = namespace.costs.remove(policy) {
            namespace.bytes -= old.bytes();
            namespace.objects -= old.data_bytes.len();
        }
        if let Some(new) = cost {
            namespace.bytes += new.bytes();
            namespace.objects += new.data_bytes.len();
            namespace.costs.insert(policy.clone(), new);
        } else if namespace.costs.is_empty() {
            self.namespaces.remove(policy.namespace.as_str());
        }
    }

    /// Returns the policies whose [`PolicyBudgets::problem`] changes. Cost: O(policies of the changed namespaces that may exceed a limit).
    pub(super) fn enforce(&mut self, bytes_max: usize) -> Vec<ObjectKey> {
        let mut changed = Vec::new();
        for name in std::mem::take(&mut self.changed) {
            let old = self.refused.remove(&name).unwrap_or_default();
            let new = self
                .namespaces
                .get(&name)
                .map(|namespace| namespace.beyond_limits(bytes_max))
                .unwrap_or_default();
            let all = old.keys().chain(new.keys());
            changed.extend(all.filter(|key| old.get(*key) != new.get(*key)).cloned());
            self.refused
                .extend((!new.is_empty()).then_some((name, new)));
        }
        changed
    }

    /// Why a policy is refused.
    pub(super) fn problem(&self, policy: &ObjectKey, bytes_max: usize) -> Option<Problem> {
        let excess = match self.limit(policy)? {
            Limit::Policies => {
                format!("are more than {NAMESPACE_POLICIES_MAX}; merge or delete some")
            }
            Limit::Objects => {
                format!("name more than {OBJECTS_MAX} Secrets and ConfigMaps; let them share some")
            }
            Limit::Bytes => format!(
                "need more than {} KiB with their Secrets and ConfigMaps; shorten them, or ask the administrator for a higher limit",
                bytes_max / 1024
            ),
        };
        let message = format!(
            "the SecurityPolicies and TrafficPolicies of namespace {} {excess}",
            policy.namespace
        );
        Some(Problem::new(Reason::LimitExceeded, message))
    }

    /// Whether the operator reads the objects of a policy. Their size must not decide, because it is known only while they are read.
    pub(super) fn may_read(&self, policy: &ObjectKey) -> bool {
        matches!(self.limit(policy), None | Some(Limit::Bytes))
    }

    /// Whether a policy counts, and is within the limits of its namespace.
    pub(super) fn admits(&self, policy: &ObjectKey) -> bool {
        let namespace = self.namespaces.get(policy.namespace.as_str());
        namespace.is_some_and(|namespace| namespace.costs.contains_key(policy))
            && self.limit(policy).is_none()
    }

    pub(super) fn namespaces_at_limit(&self) -> impl Iterator<Item = &str> {
        self.refused.keys().map(String::as_str)
    }

    fn limit(&self, policy: &ObjectKey) -> Option<Limit> {
        self.refused
            .get(policy.namespace.as_str())?
            .get(policy)
            .copied()
    }
}

impl Namespace {
    fn beyond_limits(&self, bytes_max: usize) -> BTreeMap<ObjectKey, Limit> {
        let mut refused = BTreeMap::new();
        if self.costs.len() <= NAMESPACE_POLICIES_MAX
            && self.objects <= OBJECTS_MAX
            && self.bytes <= bytes_max
        {
            return refused;
        }
        let mut costs = Vec::from_iter(&self.costs);
        costs.sort_by_key(|(_, cost)| cost.rank);
        let (mut objects, mut contents, mut bytes) = (BTreeSet::new(), BTreeSet::new(), 0);
        for (position, (policy, cost)) in costs.into_iter().enumerate() {
            if position >= NAMESPACE_POLICIES_MAX {
                refused.insert(policy.clone(), Limit::Policies);
                continue;
            }
            let named = cost.data_bytes.keys().map(|key| &key.object);
            let new = BTreeSet::from_iter(named.filter(|object| !objects.contains(object)));
            if objects.len() + new.len() > OBJECTS_MAX {
                refused.insert(policy.clone(), Limit::Objects);
                continue;
            }
            objects.extend(new);
            let new = cost
                .data_bytes
                .iter()
                .filter(|(key, _)| !contents.contains(key));
            let needed = cost.entry_bytes + new.map(|(_, bytes)| bytes).sum::<usize>();
            if bytes + needed > bytes_max {
                refused.insert(policy.clone(), Limit::Bytes);
                continue;
            }
            contents.extend(cost.data_bytes.keys());
            bytes += needed;
        }
        refused
    }
}
