//! The inputs of a restriction: the client's address, the request, and the handling of paths. With
//! other inputs, equal settings can admit other requests.

use std::hash::{DefaultHasher, Hash, Hasher};

use api_snapshot::config::{
    ActionCondition, ClientField, EncodedSlash, Filter, ListenerSpec, PathMatch, RouteMatch,
};
use api_snapshot::protection::Restriction;

use crate::areas::{address_source, ancestors};
use crate::guard::{Guard, Inputs};
use crate::values::{Conditions, Part, matches};

impl Inputs {
    /// `filters` and `matched` are those of the rule that gets the request.
    pub(crate) fn of(
        guard: &Guard,
        listener: &ListenerSpec,
        filters: &[Filter],
        matched: Option<&RouteMatch>,
    ) -> Self {
        let any = |test: fn(&Restriction) -> bool| {
            guard.any_of.iter().any(|restriction| test(restriction))
        };
        let mut inputs = Self {
            address: any(Restriction::reads_client_address).then(|| hash(address_source(listener))),
            ..Self::default()
        };
        if any(Restriction::reads_request) {
            let is_of_guard = |filter: &Filter| {
                let only = guard.only();
                only.is_some_and(|only| filter.restrictions().contains(only))
            };
            // Policies run after the filters of the listener, and before those of the rule.
            let all = || listener.filters.iter().chain(filters);
            let position = all()
                .position(is_of_guard)
                .unwrap_or(listener.filters.len());
            let earlier: Vec<_> = all()
                .take(position)
                .filter(|filter| filter.changes_request())
                .collect();
            inputs.is_rewritten = earlier
                .iter()
                .any(|filter| !matches!(filter, Filter::RequestHeaders(_)));
            inputs.request = Some(hash(earlier));
        }
        let is_root = |path: &PathMatch| matches!(path, PathMatch::Prefix(prefix) if prefix == "/");
        if (guard.controls_access() || guard.only_answers())
            && (conditions_of(guard).is_some()
                || matched.is_some_and(|matched| !is_root(&matched.path)))
        {
            let mut fields = listener.client_settings.iter();
            let handling = fields.find_map(|setting| match setting.field {
                ClientField::Paths(handling) => Some(handling),
                _ => None,
            });
            inputs.paths = Some(handling.unwrap_or_default());
        }
        inputs
    }

    /// Whether a guard of the same kind decides by the same values if it has the `new` inputs.
    pub(crate) fn are_kept_in(&self, new: &Self) -> bool {
        let is_equal =
            |old: Option<u64>, new: Option<u64>| old.zip(new).is_none_or(|(old, new)| old == new);
        // Another spelling of a guarded path can reach the backend through another rule.
        let admits_other_spellings = self.paths.zip(new.paths).is_some_and(|(old, new)| {
            old.merges_slashes && !new.merges_slashes
                || old.encoded_slash != EncodedSlash::Keep
                    && new.encoded_slash == EncodedSlash::Keep
        });
        is_equal(self.address, new.address)
            && is_equal(self.request, new.request)
            && !admits_other_spellings
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn conditions_of(guard: &Guard) -> Option<&[Vec<ActionCondition>]> {
    match guard.only()? {
        Restriction::Actions(actions) | Restriction::AnsweringActions(actions) => Some(actions),
        _ => None,
    }
}

impl Guard {
    /// False if it consists of actions, and none of them answers a path for which all `paths` hold.
    pub(crate) fn can_apply_to(&self, paths: &[&PathMatch]) -> bool {
        let actions = conditions_of(self).filter(|_| !self.inputs.is_rewritten);
        actions.is_none_or(|actions| actions.iter().any(|action| can_hold(action, paths)))
    }
}

/// Only conditions on the path are evaluated. All others can hold.
fn can_hold(action: &[ActionCondition], paths: &[&PathMatch]) -> bool {
    let (mut all, mut literals, mut patterns) = (Conditions::default(), Vec::new(), Vec::new());
    for condition in action
        .iter()
        .filter(|condition| condition.value == "${path}")
    {
        patterns.push((&condition.pattern, !condition.is_negated));
    }
    if patterns.is_empty() {
        return true;
    }
    for path in paths {
        match path {
            PathMatch::Exact(text) | PathMatch::Prefix(text) if text.contains('%') => {}
            PathMatch::Exact(text) => {
                all.exact.insert(text);
                literals.push((text.as_str(), false));
            }
            PathMatch::Prefix(text) => {
                all.prefixes.insert(text.trim_end_matches('/'));
                literals.push((text.trim_end_matches('/'), true));
            }
            PathMatch::Regex(text) => patterns.push((text, true)),
            _ => {}
        }
    }
    // The examples have no escapes and no empty segments, so they cannot rule out such a pattern.
    let is_beyond_examples =
        |text: &str| !text.is_ascii() || text.contains(['%', ' ']) || text.contains("//");
    if patterns.iter().any(|(text, _)| is_beyond_examples(text)) {
        return true;
    }
    for (text, _) in &patterns {
        all.add_expression(text);
    }
    let (examples, is_complete) = all.examples(Part::Path);
    let holds = |path: &String| {
        let has_literal = |&(literal, is_prefix): &(&str, bool)| {
            literal == path || is_prefix && ancestors(path).any(|wider| wider == literal)
        };
        let has_pattern = |(text, must_match): &(&String, bool)| {
            let mut expressions = all.expressions.iter();
            let expression = expressions.find(|known| known.text() == text.as_str());
            expression.is_none_or(|expression| matches(expression, path) == *must_match)
        };
        literals.iter().all(has_literal) && patterns.iter().all(has_pattern)
    };
    !is_complete || examples.iter().any(holds)
}
