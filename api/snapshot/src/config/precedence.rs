//! Which policy decides about a field (GEP-713, a custom strategy). The operator and the shards use this one rule.
//!
//! 1. Of the policies with the strategy Overrides that set the field, the least specific one wins.
//! 2. Otherwise, the most specific policy that sets or disables the field wins.
//! 3. On the same level, the oldest policy wins, then the first name.
//!
//! An override of `clientIPs` or `rateLimits` applies in addition to the winners of the other levels: see [`Precedence::layer`].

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
    Defaults(Reverse<TargetLevel>),
}

impl<'a> Precedence<'a> {
    /// `overrides`: the policy has the strategy Overrides, and sets the field.
    pub fn new(
        policy: &'a ObjectKey,
        created_at: Timestamp,
        level: TargetLevel,
        overrides: bool,
    ) -> Self {
        let strength = match overrides {
            true => Strength::Overrides(level),
            false => Strength::Defaults(Reverse(level)),
        };
        Self {
            strength,
            created_at,
            policy,
        }
    }

    /// Only claims in the same layer compete for a field. An enforced list or limit has the layer of its level, because a platform that
    /// blocks one address must not remove the allow list of a tenant.
    pub fn layer(&self, field: &str) -> Option<TargetLevel> {
        match self.strength {
            Strength::Overrides(level) if matches!(field, "clientIPs" | "rateLimits") => {
                Some(level)
            }
            _ => None,
        }
    }
}
