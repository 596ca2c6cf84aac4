//! Which policy decides about a field (GEP-713, a custom strategy). The operator and the shards use this one rule.
//!
//! 1. Of the policies with the strategy Overrides that set the field, the least specific one wins.
//! 2. Otherwise, the most specific policy that sets or disables the field wins.
//! 3. On the same level, the oldest policy wins, then the first name.
//!
//! Only claims in the same [`Layer`] compete. So the restrictions of an Additive policy apply in addition to all others.

use std::cmp::Reverse;

use api::{ObjectKey, Timestamp};

/// The kind of a policy's target, from the least to the most specific.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)] // the names of the targets
pub enum TargetLevel {
    Class,
    Tenant,
    Gateway,
    ListenerSet,
    Listener,
    Route,
    Rule,
}

/// How a field of a policy combines with the same field of other policies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// A more specific policy replaces it.
    Defaults,
    /// It replaces more specific policies.
    Overrides,
    /// It replaces nothing, and nothing replaces it.
    Additive,
}

/// The claim of a policy to a field that it sets or disables. The smallest one wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Precedence<'a> {
    strength: Strength,
    created_at: Timestamp,
    policy: &'a ObjectKey,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Strength {
    Overrides(TargetLevel),
    Additive(TargetLevel),
    Defaults(Reverse<TargetLevel>),
}

/// A group of claims to one field. Each layer has a winner, and all winners apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layer<'a> {
    /// All other claims.
    Common,
    /// The enforced lists, limits or processors of one level. A platform that blocks one address must not remove the allowlist of a tenant.
    Enforced(TargetLevel),
    /// The claims of one Additive policy, which can have several targets above a rule.
    Own(&'a ObjectKey),
}

impl<'a> Precedence<'a> {
    /// A claim that disables a field has the strategy Defaults.
    pub fn new(
        policy: &'a ObjectKey,
        created_at: Timestamp,
        level: TargetLevel,
        strategy: Strategy,
    ) -> Self {
        let strength = match strategy {
            Strategy::Overrides => Strength::Overrides(level),
            Strategy::Additive => Strength::Additive(level),
            Strategy::Defaults => Strength::Defaults(Reverse(level)),
        };
        Self {
            strength,
            created_at,
            policy,
        }
    }

    /// The layer in which it competes for a field. The argument is
    /// [`PolicyField::is_enforced_by_each_level`](super::PolicyField::is_enforced_by_each_level);
    /// it has no effect on a claim that disables the field.
    pub fn layer(&self, is_enforced_by_each_level: bool) -> Layer<'a> {
        match self.strength {
            Strength::Additive(_) => Layer::Own(self.policy),
            Strength::Overrides(level) if is_enforced_by_each_level => Layer::Enforced(level),
            Strength::Overrides(_) | Strength::Defaults(_) => Layer::Common,
        }
    }
}
