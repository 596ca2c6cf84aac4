//! Which claims the session of a login keeps.
//!
//! A cookie is too small for all claims, so it keeps those that policies use, and records for which namespaces it has them. A rule accepts a
//! session only if it covers the namespaces of the rule's policies. So the policies of one namespace cannot end the sessions of another.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::identity::{WITHHELD, claim_values, find, is_withheld};
use super::{Step, short_id};

/// The claims of optional namespaces are kept only up to this size of the JSON, bytes. The cookie then stays below 1 KiB.
const OPTIONAL_BYTES_MAX: usize = 600;
/// Size of a [`UsedClaims::id`] in JSON.
const ID_BYTES: usize = 21;

/// The claims that the policies of one namespace use in a Gateway.
#[derive(Debug, Default)]
pub(super) struct UsedClaims {
    /// Changes with `values` and `whole`. A session with another id could lack a value that a rule denies.
    pub(super) id: u64,
    /// Claims of which only these values matter.
    values: BTreeMap<String, BTreeSet<String>>,
    /// Claims whose whole value matters.
    whole: BTreeSet<String>,
}

impl UsedClaims {
    pub(super) fn of<B>(steps: &[&Step<B>]) -> Self {
        let mut used = Self::default();
        for step in steps {
            match step {
                Step::RateLimit(limit) => used.whole.extend(limit.claims().cloned()),
                Step::Authorization(authorization) => {
                    for (name, values) in authorization.claims() {
                        used.values
                            .entry(name.clone())
                            .or_default()
                            .extend(values.iter().cloned());
                    }
                }
                _ => {}
            }
        }
        used.id = short_id(&(&used.values, &used.whole));
        used
    }

    fn is_absent_in(&self, all: &Value) -> bool {
        self.whole
            .iter()
            .chain(self.values.keys())
            .any(|name| find(all, name).is_none())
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
    fn keep_whole(&mut self, name: &str, all: &Value) {
        self.claims
            .extend(find(all, name).map(|value| (name.to_owned(), value.clone())));
    }

    fn cover(&mut self, used: &UsedClaims, all: &Value) {
        if self.coverage.contains(&used.id) {
            return;
        }
        self.coverage.push(used.id);
        for (name, values) in &used.values {
            if is_withheld(all, name) {
                mark_withheld(self.claims.entry(WITHHELD).or_insert(Value::Null), name);
            }
            if self.claims.get(name) == find(all, name) {
                continue;
            }
            for value in claim_values(all, name).filter(|value| values.contains(value.as_ref())) {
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

    fn bytes(&self) -> usize {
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
        self.of_login.iter().any(|name| find(all, name).is_none())
            || self.required.iter().any(|used| used.is_absent_in(all))
    }

    /// Whether `all` lacks any wanted claim.
    pub fn lacks_any(&self, all: &Value) -> bool {
        self.lacks_required(all) || self.optional.iter().any(|used| used.is_absent_in(all))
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
            .flat_map(|used| used.values.keys())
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
