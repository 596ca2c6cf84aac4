//! Which claims the session of a login keeps.
//!
//! A cookie is too small for all claims, so it keeps those that policies use, and records for which namespaces it has them. A page needs a
//! session that covers the namespaces of its policies. So the policies of one namespace cannot end the sessions of another.
//!
//! Scripts and forms cannot log in again. They need only the claims that can refuse them, because a missing value of an Allow rule admits
//! no one. So the session also records for which Deny rules and rate limits it is complete.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::authorization::matches_wildcard;
use super::identity::{WITHHELD, claim_values, find, is_withheld};
use super::properties::ClaimUse;
use super::{Step, short_id};

/// The claims of optional namespaces are kept only up to this size of the JSON, bytes. The cookie then stays below 1 KiB.
const OPTIONAL_BYTES_MAX: usize = 600;
/// Size of a [`UsedClaims::id`] in JSON.
const ID_BYTES: usize = 21;
/// Further fields of a namespace need a session that covers the whole namespace.
const DENIALS_MAX: usize = 8;

/// The claims that the policies of one namespace use in a Gateway.
#[derive(Debug, Default)]
pub(super) struct UsedClaims {
    /// Changes with the claims and their values. A session with another id could lack a value that a rule denies.
    pub(super) id: u64,
    /// Claims of which only these values matter.
    values: BTreeMap<String, BTreeSet<String>>,
    /// The same for values with wildcards.
    wildcards: BTreeMap<String, BTreeSet<String>>,
    /// Claims whose whole value matters.
    whole: BTreeSet<String>,
    /// The [`denial_id`] of its steps.
    denials: BTreeSet<u64>,
}

impl UsedClaims {
    pub(super) fn of<B>(steps: &[&Step<B>]) -> Self {
        let mut used = Self::default();
        for claims in steps.iter().filter_map(|step| step.properties().claims) {
            match claims {
                ClaimUse::Limit(limit) => used.whole.extend(limit.claims().cloned()),
                ClaimUse::Rules(authorization) => {
                    for (_, condition) in authorization.claims() {
                        let claims = if condition.has_wildcards {
                            &mut used.wildcards
                        } else {
                            &mut used.values
                        };
                        claims
                            .entry(condition.name.to_owned())
                            .or_default()
                            .extend(condition.values.iter().cloned());
                    }
                }
            }
        }
        // The cookies of earlier releases have the first form.
        used.id = match used.wildcards.is_empty() {
            true => short_id(&(&used.values, &used.whole)),
            false => short_id(&(&used.values, &used.whole, &used.wildcards)),
        };
        let denials = BTreeSet::from_iter(steps.iter().filter_map(|step| denial_id(step)));
        used.denials = denials.into_iter().take(DENIALS_MAX).collect();
        used
    }

    /// The claims that rules compare with values.
    fn compared(&self) -> impl Iterator<Item = &String> {
        self.values.keys().chain(self.wildcards.keys())
    }

    fn uses_value(&self, name: &str, value: &str) -> bool {
        let mut patterns = self.wildcards.get(name).into_iter().flatten();
        self.values
            .get(name)
            .is_some_and(|values| values.contains(value))
            || patterns.any(|pattern| matches_wildcard(pattern, value))
    }

    fn is_absent_in(&self, all: &Value) -> bool {
        self.whole
            .iter()
            .chain(self.compared())
            .any(|name| find(all, name).is_none())
    }
}

/// Identifies the claims without which a step would admit too much. `None` if it has none.
pub(crate) fn denial_id<B>(step: &Step<B>) -> Option<u64> {
    match step.properties().claims? {
        ClaimUse::Limit(limit) => Some(short_id(&limit.claims().collect::<Vec<_>>())),
        ClaimUse::Rules(authorization) => {
            let denied = authorization.claims().filter(|(allows, _)| !allows);
            let denied = Vec::from_iter(
                denied.map(|(_, claim)| (claim.name, claim.values, claim.has_wildcards)),
            );
            (!denied.is_empty()).then(|| short_id(&denied))
        }
    }
}

/// The claims in a cookie.
#[derive(Debug, Clone, Default)]
pub struct SessionClaims {
    /// By the names that policies use, which can be paths with dots.
    pub claims: Map<String, Value>,
    /// Identifies the policies for which `claims` is complete.
    pub coverage: Vec<u64>,
}

impl SessionClaims {
    /// The cookies of a session have no room for more [`SessionClaims::bytes`].
    pub const BYTES_MAX: usize = 9000;

    fn keep_whole(&mut self, name: &str, all: &Value) {
        self.claims
            .extend(find(all, name).map(|value| (name.to_owned(), value.clone())));
    }

    fn cover(&mut self, used: &UsedClaims, all: &Value) {
        if self.coverage.contains(&used.id) {
            return;
        }
        self.coverage.push(used.id);
        for denial in &used.denials {
            if !self.coverage.contains(denial) {
                self.coverage.push(*denial);
            }
        }
        for name in used.compared() {
            if is_withheld(all, name) {
                mark_withheld(self.claims.entry(WITHHELD).or_insert(Value::Null), name);
            }
            if self.claims.get(name) == find(all, name) {
                continue;
            }
            for value in claim_values(all, name).filter(|value| used.uses_value(name, value)) {
                let kept = self.claims.entry(name).or_insert(Value::Array(Vec::new()));
                if let Value::Array(kept) = kept
                    && kept.iter().all(|other| *other != *value)
                {
                    kept.push(value.into());
                }
            }
        }
        used.whole
            .iter()
            .for_each(|name| self.keep_whole(name, all));
    }

    /// Its size in JSON.
    pub fn bytes(&self) -> usize {
        Value::Object(self.claims.clone()).to_string().len() + ID_BYTES * self.coverage.len()
    }
}

/// The claims that a new session needs.
#[derive(Debug)]
pub struct WantedClaims<'a> {
    /// The subject, and the claims for headers.
    pub(super) of_login: Vec<&'a str>,
    /// Of the rule at which the login has begun.
    pub(super) required: Vec<&'a UsedClaims>,
    /// Of other rules, which the scripts of a page may call. The most likely ones come first.
    pub(super) optional: Vec<&'a UsedClaims>,
}

impl WantedClaims<'_> {
    /// Whether `all` lacks a claim without which the session cannot serve its first rule.
    pub fn lacks_required(&self, all: &Value) -> bool {
        self.required.iter().any(|used| used.is_absent_in(all))
    }

    /// Whether `all` lacks any wanted claim.
    pub fn lacks_any(&self, all: &Value) -> bool {
        self.of_login.iter().any(|name| find(all, name).is_none())
            || self.lacks_required(all)
            || self.optional.iter().any(|used| used.is_absent_in(all))
    }

    /// Whether `all` lacks a wanted claim that `earlier` has.
    pub fn lacks_any_of(&self, earlier: &Value, all: &Value) -> bool {
        let used = self.required.iter().chain(&self.optional);
        let of_rules = used
            .flat_map(|used| used.compared().chain(&used.whole))
            .map(String::as_str);
        let mut names = of_rules.chain(self.of_login.iter().copied());
        names.any(|name| find(earlier, name).is_some() && find(all, name).is_none())
    }

    /// Whether `all` lacks a claim of a namespace whose steps can admit too much without their claims.
    pub fn lacks_denied(&self, all: &Value) -> bool {
        let mut used = self.required.iter().chain(&self.optional);
        used.any(|used| !used.denials.is_empty() && used.is_absent_in(all))
    }

    /// Gives up the optional namespaces that use an absent claim. Call it if the issuer has not said whether the user has these claims.
    pub fn drop_unknown(&mut self, all: &Value) {
        self.optional.retain(|used| !used.is_absent_in(all));
    }

    /// Notes in `all` that its absent claims are unknown, so that rules which deny one of their values apply.
    pub fn withhold_absent(&self, all: &mut Value) {
        for name in self
            .required
            .iter()
            .chain(&self.optional)
            .flat_map(|used| used.compared())
        {
            if find(all, name).is_none() {
                mark_withheld(&mut all[WITHHELD], name);
            }
        }
    }

    /// The part of a user's claims for the cookie.
    pub fn select(&self, all: &Value) -> SessionClaims {
        let mut session = SessionClaims::default();
        self.of_login
            .iter()
            .for_each(|name| session.keep_whole(name, all));
        self.required
            .iter()
            .for_each(|used| session.cover(used, all));
        for used in &self.optional {
            let mut larger = session.clone();
            larger.cover(used, all);
            if larger.bytes() <= OPTIONAL_BYTES_MAX {
                session = larger;
            }
        }
        session
    }
}

fn mark_withheld(names: &mut Value, name: &str) {
    if !names.is_object() {
        *names = Map::new().into();
    }
    names[name] = "".into();
}
