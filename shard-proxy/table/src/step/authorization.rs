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
        let allows = |path: &str| self.allows_path(head, path, identity);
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
                self.rule_for(head, path, identity)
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

    /// The conditions on claims, each with whether its rule allows.
    pub(super) fn claims(&self) -> impl Iterator<Item = (bool, ClaimCondition<'_>)> {
        let rules = self.0.rules.iter();
        rules.flat_map(|rule| conditions(rule).map(|condition| (rule.allows, condition)))
    }

    pub(super) fn has_paths(&self) -> bool {
        self.0.rules.iter().any(|rule| !rule.paths.is_empty())
    }

    /// Whether the decision depends on who has sent the request.
    pub fn needs_identity(&self) -> bool {
        let mut rules = self.0.rules.iter();
        rules.any(|rule| !rule.users.is_empty() || conditions(rule).next().is_some())
    }

    fn allows_path(&self, head: &RequestHead<'_>, path: &str, identity: Option<&Identity>) -> bool {
        let rule = self.rule_for(head, path, identity);
        rule.map_or(self.0.allows_others, |rule| rule.allows)
    }

    fn rule_for(
        &self,
        head: &RequestHead<'_>,
        path: &str,
        identity: Option<&Identity>,
    ) -> Option<&AuthorizationRule> {
        let method = head.method();
        // Servers run the handler of GET for HEAD.
        let is_method =
            |name: &String| method == name.as_str() || method == Method::HEAD && name == "GET";
        let is_user = |user: &String| identity.is_some_and(|of| of.user.as_ref() == Some(user));
        let has_claim = |condition: ClaimCondition<'_>| {
            let mut values = identity
                .into_iter()
                .flat_map(|of| claim_values(&of.claims, condition.name));
            values.any(|value| condition.accepts(&value))
        };
        // A claim that the issuer withholds could have a value that a rule denies.
        let may_have = |name: &str| identity.is_some_and(|of| is_withheld(&of.claims, name));
        self.0.rules.iter().find(|rule| {
            none_or_any(&rule.methods, is_method)
                && none_or_any(&rule.paths, |condition| has_path(condition, path))
                && none_or_any(&rule.users, is_user)
                && rule
                    .clients
                    .as_ref()
                    .is_none_or(|ranges| ranges.iter().any(|range| range.contains(head.client)))
                && conditions(rule)
                    .all(|claim| has_claim(claim) || !rule.allows && may_have(claim.name))
        })
    }
}

/// A claim, with the values of which it must have one.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClaimCondition<'r> {
    pub(super) name: &'r str,
    pub(super) values: &'r [String],
    pub(super) has_wildcards: bool,
}

impl ClaimCondition<'_> {
    fn accepts(self, value: &str) -> bool {
        self.values.iter().any(|wanted| match self.has_wildcards {
            true => matches_wildcard(wanted, value),
            false => wanted == value,
        })
    }
}

fn conditions(rule: &AuthorizationRule) -> impl Iterator<Item = ClaimCondition<'_>> {
    let exact = rule.claims.iter().map(|claim| (claim, false));
    let with_wildcards = rule
        .wildcard_claims
        .iter()
        .flatten()
        .map(|claim| (claim, true));
    exact
        .chain(with_wildcards)
        .map(|((name, values), has_wildcards)| ClaimCondition {
            name,
            values,
            has_wildcards,
        })
}

/// Each `*` stands for any text. The earliest place of each part leaves the most room for the others, so the cost is linear.
pub(super) fn matches_wildcard(pattern: &str, value: &str) -> bool {
    let mut parts = pattern.split('*');
    let rest = parts.next().and_then(|start| value.strip_prefix(start));
    let Some(end) = parts.next_back() else {
        return pattern == value;
    };
    let middle = rest.and_then(|rest| rest.strip_suffix(end));
    middle.is_some_and(|middle| {
        parts
            .try_fold(middle, |rest, part| Some(rest.split_once(part)?.1))
            .is_some()
    })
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

#[cfg(test)]
mod tests {
    use super::matches_wildcard;

    #[test]
    fn a_wildcard_matches_the_whole_value() {
        for (pattern, value, expected) in [
            ("*@a.test", "ann@a.test", true),
            ("*@a.test", "ann@a.test.example", false),
            ("refs/tags/*", "refs/tags/", true),
            ("repo:*/app:*:prod", "repo:org/app:environment:prod", true),
            ("a*a", "a", false),
            ("a*b*b", "ab", false),
            ("a", "ab", false),
        ] {
            assert_eq!(
                matches_wildcard(pattern, value),
                expected,
                "{pattern} {value}"
            );
        }
    }
}
