//! `authorization`: rules on the identity, the method and the path of a request.

use api::path::{Escaping, normalise_request, readings, respell};
use api_snapshot::config::{self, AuthorizationRule, PathMatch};
use http::Method;

use super::head::RequestHead;
use super::identity::{Identity, claim_values, is_withheld};

/// The field.
#[derive(Debug)]
pub struct Authorization(pub(crate) config::Authorization);

impl Authorization {
    /// A backend may read `//admin` or `/a/..%2Fadmin` as `/admin`, so each reading of the path must be allowed.
    pub(super) fn allows(&self, head: &RequestHead<'_>, identity: Option<&Identity>) -> bool {
        let allows = |path: &str| self.allows_path(head.method(), path, identity);
        if !allows(head.path()) {
            return false;
        }
        if !self.has_paths() {
            return true;
        }
        let Some(path) = normalise_request(head.path()) else {
            return false;
        };
        let allows_spellings = |path: &str| {
            let spellings = [Escaping::Shortest, Escaping::Escaped].map(|form| respell(path, form));
            // A rule that denies one spelling denies all.
            !spellings.iter().any(|path| {
                self.rule_for(head.method(), path, identity)
                    .is_some_and(|rule| !rule.allows && !rule.paths.is_empty())
            })
        };
        let allows_reading = |path: &str| allows(path) && allows_spellings(path);
        (!path.has_reserved || allows_spellings(&path.text))
            && (!path.is_ambiguous
                || readings(&path.text)
                    .iter()
                    .all(|of| allows_reading(&of.path)))
    }

    /// The claims that its rules name, with their values.
    pub(super) fn claims(&self) -> impl Iterator<Item = &(String, Vec<String>)> {
        self.0.rules.iter().flat_map(|rule| &rule.claims)
    }

    pub(super) fn has_paths(&self) -> bool {
        self.0.rules.iter().any(|rule| !rule.paths.is_empty())
    }

    /// Whether the decision depends on who has sent the request.
    pub fn needs_identity(&self) -> bool {
        let mut rules = self.0.rules.iter();
        rules.any(|rule| !rule.users.is_empty() || !rule.claims.is_empty())
    }

    fn allows_path(&self, method: &Method, path: &str, identity: Option<&Identity>) -> bool {
        let rule = self.rule_for(method, path, identity);
        rule.map_or(self.0.allows_others, |rule| rule.allows)
    }

    fn rule_for(
        &self,
        method: &Method,
        path: &str,
        identity: Option<&Identity>,
    ) -> Option<&AuthorizationRule> {
        // Servers run the handler of GET for HEAD.
        let is_method =
            |name: &String| method == name.as_str() || method == Method::HEAD && name == "GET";
        let is_user = |user: &String| identity.is_some_and(|of| of.user.as_ref() == Some(user));
        let has_claim = |(name, wanted): &(String, Vec<String>)| {
            let mut values = identity
                .into_iter()
                .flat_map(|of| claim_values(&of.claims, name));
            values.any(|value| wanted.iter().any(|wanted| *wanted == value))
        };
        // A claim that the issuer withholds could have a value that a rule denies.
        let may_have = |name: &str| identity.is_some_and(|of| is_withheld(&of.claims, name));
        self.0.rules.iter().find(|rule| {
            none_or_any(&rule.methods, is_method)
                && none_or_any(&rule.paths, |condition| has_path(condition, path))
                && none_or_any(&rule.users, is_user)
                && rule
                    .claims
                    .iter()
                    .all(|claim| has_claim(claim) || !rule.allows && may_have(&claim.0))
        })
    }
}

fn none_or_any<T>(list: &[T], holds: impl FnMut(&T) -> bool) -> bool {
    list.is_empty() || list.iter().any(holds)
}

fn has_path(condition: &PathMatch, path: &str) -> bool {
    match condition {
        PathMatch::Exact(exact) => path == exact,
        PathMatch::Prefix(prefix) => {
            let rest = path.strip_prefix(prefix.trim_end_matches('/'));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        }
        _ => false,
    }
}
