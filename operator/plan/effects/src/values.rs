//! Finds one value for each combination of literals and regular expressions that can hold together.
//!
//! It walks the tables of all expressions at once, in breadth, so each value is a shortest one.

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::sync::Arc;

use api::expression::{Automaton, Expression};

use crate::areas::ancestors;

/// States of one walk, times its expressions.
const STATES_MAX: usize = 50_000;
/// The usual ones come first. A path has no `%`, because shards change its spelling.
const PATH_BYTES: &[u8] =
    b"xabcdefghijklmnopqrstuvwyz0123456789/-_.ABCDEFGHIJKLMNOPQRSTUVWXYZ~!$&'()*+,;=:@";
const OTHER_BYTES: &[u8] = b" \"#%<>?[\\]^`{|}";

/// The conditions on one part of a request.
#[derive(Default)]
pub(crate) struct Conditions<'a> {
    pub(crate) exact: BTreeSet<&'a str>,
    /// Without a final slash.
    pub(crate) prefixes: BTreeSet<&'a str>,
    pub(crate) expressions: Vec<Arc<Expression>>,
    /// Whether an expression is left out, because it does not compile.
    pub(crate) is_incomplete: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Path,
    Value,
}

impl Conditions<'_> {
    pub(crate) fn add_expression(&mut self, text: &str) {
        if self.expressions.iter().all(|known| known.text() != text) {
            match Expression::shared(text) {
                Ok(expression) => self.expressions.push(expression),
                Err(_) => self.is_incomplete = true,
            }
        }
    }

    /// The examples, and whether each combination has one.
    pub(crate) fn examples(&self, part: Part) -> (Vec<String>, bool) {
        let automata = Vec::from_iter(
            self.expressions
                .iter()
                .filter_map(|expression| expression.automaton()),
        );
        let is_complete = !self.is_incomplete && automata.len() == self.expressions.len();
        match Some(&automata)
            .filter(|all| !all.is_empty())
            .map(|all| self.walk(all, part))
        {
            None => (self.literal_examples(part), is_complete),
            Some(None) => (self.literal_examples(part), false),
            Some(Some(examples)) => {
                let has_example = |expression: &Arc<Expression>| {
                    examples.iter().any(|value| matches(expression, value))
                };
                let is_complete = is_complete && self.expressions.iter().all(has_example);
                (examples, is_complete)
            }
        }
    }

    fn literal_examples(&self, part: Part) -> Vec<String> {
        let root = (part == Part::Path && !self.prefixes.contains("")).then_some(&"");
        let of_prefixes = root.into_iter().chain(&self.prefixes).map(|prefix| {
            let own = if prefix.is_empty() { "/" } else { prefix };
            match self.exact.contains(own) {
                true => format!("{prefix}/{}", crate::request::UNUSED),
                false => own.to_owned(),
            }
        });
        of_prefixes
            .chain(self.exact.iter().map(|&value| value.to_owned()))
            .collect()
    }

    /// `None` if it needs too many states.
    fn walk(&self, automata: &[Automaton<'_>], part: Part) -> Option<Vec<String>> {
        let step = |states: &[u16], byte| {
            Vec::from_iter(
                automata
                    .iter()
                    .zip(states)
                    .map(|(automaton, state)| automaton.next(*state, byte)),
            )
        };
        let start = Vec::from_iter(automata.iter().map(Automaton::start));
        let (first, bytes) = match part {
            Part::Path => (("/".to_owned(), step(&start, b'/')), PATH_BYTES.to_vec()),
            Part::Value => ((String::new(), start), [PATH_BYTES, OTHER_BYTES].concat()),
        };
        let (mut pending, mut visited) = (VecDeque::from([first]), HashSet::new());
        let (mut classes, mut examples) = (HashSet::new(), Vec::new());
        while let Some((text, states)) = pending.pop_front() {
            let accepted = Vec::from_iter(
                automata
                    .iter()
                    .zip(&states)
                    .map(|(automaton, state)| automaton.accepts(*state)),
            );
            let class = (accepted, self.exact.get(&*text), self.longest_prefix(&text));
            let is_normal = part == Part::Value
                || text
                    .split('/')
                    .all(|segment| segment != "." && segment != "..");
            if is_normal && classes.insert(class) {
                examples.push(text.clone());
            }
            let is_in_literal = self.is_in_literal(&text);
            for &byte in bytes
                .iter()
                .filter(|byte| part == Part::Value || **byte != b'/' || !text.ends_with('/'))
            {
                let (next, longer) = (step(&states, byte), format!("{text}{}", char::from(byte)));
                // Beyond the literals, only the prefix that has matched matters.
                let literal =
                    (is_in_literal && self.is_in_literal(&longer)).then(|| longer.clone());
                let is_special = part == Part::Path && (byte == b'/' || byte == b'.');
                if visited.insert((
                    next.clone(),
                    literal,
                    self.longest_prefix(&longer),
                    is_special.then_some(byte),
                )) {
                    pending.push_back((longer, next));
                }
            }
            if visited.len() * automata.len() > STATES_MAX {
                return None;
            }
        }
        // A literal can have bytes that the walk does not try.
        let is_missed = |literal: &String| literal.bytes().any(|byte| !bytes.contains(&byte));
        examples.extend(self.literal_examples(part).into_iter().filter(is_missed));
        Some(examples)
    }

    /// Whether a literal begins with the text.
    fn is_in_literal(&self, text: &str) -> bool {
        use std::ops::Bound::{Included, Unbounded};
        [&self.exact, &self.prefixes].into_iter().any(|literals| {
            let mut from_text = literals.range::<str, _>((Included(text), Unbounded));
            from_text
                .next()
                .is_some_and(|literal| literal.starts_with(text))
        })
    }

    fn longest_prefix(&self, path: &str) -> Option<&str> {
        ancestors(path)
            .filter_map(|prefix| self.prefixes.get(prefix).copied())
            .last()
    }
}

pub(crate) fn matches(expression: &Expression, value: &str) -> bool {
    let mut steps_left = usize::MAX;
    expression.matches_encoded(value.as_bytes(), &mut steps_left)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(prefixes: &[&str], expressions: &[&str]) -> (Vec<String>, bool) {
        let mut conditions = Conditions {
            prefixes: prefixes.iter().copied().collect(),
            ..Conditions::default()
        };
        expressions
            .iter()
            .for_each(|text| conditions.add_expression(text));
        conditions.examples(Part::Path)
    }

    #[test]
    fn each_overlap_of_expressions_and_prefixes_has_an_example() {
        let (examples, is_complete) = paths(&["/admin"], &[r".*\.js", "/admin/v[0-9]+/.*"]);
        assert_eq!(
            examples,
            [
                "/",
                "/.js",
                "/admin",
                "/admin/v0/",
                "/admin/.js",
                "/admin/v0/.js"
            ]
        );
        assert!(is_complete);
    }

    #[test]
    fn an_expression_without_an_example_is_reported() {
        assert!(!paths(&[], &["/caf\u{e9}"]).1);
        assert!(!paths(&[], &["/a%2Fb"]).1);
    }
}
