//! The regular expressions of a route.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Display;

use api::expression::{Expression, InvalidExpression, ROUTE_BYTES_MAX};

use crate::problem::Problem;

/// The different expressions of a route.
pub(crate) type CheckedExpressions = BTreeMap<Box<str>, Checked>;

/// An expression that was compiled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Checked {
    /// Bytes that it counts for the limits: its memory in a shard, and the time for compiling it. So an invalid one counts, too.
    bytes: usize,
    /// Whether a value that it matches can begin with `/`.
    can_match_paths: Result<bool, InvalidExpression>,
    /// See [`Expression::is_extended`].
    is_extended: bool,
}

/// Bytes that the expressions count for the limit of a namespace.
pub(crate) fn counted_bytes(expressions: &CheckedExpressions) -> usize {
    expressions.values().map(|checked| checked.bytes).sum()
}

/// Returns the bytes that an expression counts, if it is one of these.
pub(crate) fn known_bytes(expressions: &CheckedExpressions, text: &str) -> Option<usize> {
    Some(expressions.get(text)?.bytes)
}

/// Checks the expressions of one route.
///
/// Each different one is compiled once, and not again when the route is translated again: a route is also translated when an
/// object changes to which it refers.
#[derive(Debug, Default)]
pub(crate) struct Expressions<'a> {
    before: Option<&'a CheckedExpressions>,
    only_before: bool,
    checked: RefCell<CheckedExpressions>,
    has_skipped: Cell<bool>,
}

impl<'a> Expressions<'a> {
    /// `before` is the result of the last translation of the route. With `only_before`, other expressions are not compiled, but
    /// rejected.
    pub(crate) fn new(before: Option<&'a CheckedExpressions>, only_before: bool) -> Self {
        Self {
            before,
            only_before,
            ..Self::default()
        }
    }

    /// Whether an expression was not compiled.
    pub(crate) fn has_skipped(&self) -> bool {
        self.has_skipped.get()
    }

    /// All expressions that were checked; `None` if there are none.
    pub(crate) fn into_checked(self) -> Option<Box<CheckedExpressions>> {
        let checked = self.checked.into_inner();
        (!checked.is_empty()).then(|| Box::new(checked))
    }

    /// Checks an expression. `at` is the field that contains it.
    ///
    /// # Errors
    /// If it is invalid or too complex, or if the expressions of the route exceed the limit.
    pub(crate) fn check(&self, text: &str, at: &dyn Display) -> Result<(), Problem> {
        self.can_match_paths(text, at).map(|_| ())
    }

    /// As [`Expressions::check`], for an expression that is compared with paths.
    ///
    /// # Errors
    /// Also if it cannot match any path.
    pub(crate) fn check_path(&self, text: &str, at: &dyn Display) -> Result<(), Problem> {
        if self.can_match_paths(text, at)? {
            return Ok(());
        }
        Err(Problem::unsupported(format!(
            "{text:?} matches no path, because it must match the whole path; begin it with / or .*"
        ))
        .at(at))
    }

    /// Whether a checked expression is one that older shards reject.
    pub(crate) fn is_extended(&self, text: &str) -> bool {
        let all = self.checked.borrow();
        all.get(text).is_some_and(|checked| checked.is_extended)
    }

    /// Counts a small, valid expression that replaces an invalid one. The limit of the route does not refuse it.
    pub(crate) fn count_replacement(&self, text: &str) {
        let before = self.before.and_then(|before| before.get(text).cloned());
        let mut all = self.checked.borrow_mut();
        let entry = all.entry(text.into());
        entry.or_insert_with(|| before.unwrap_or_else(|| compile(text)));
    }

    fn can_match_paths(&self, text: &str, at: &dyn Display) -> Result<bool, Problem> {
        let mut all = self.checked.borrow_mut();
        let checked = match all.get(text) {
            Some(checked) => checked.clone(),
            None => {
                if counted_bytes(&all) >= ROUTE_BYTES_MAX {
                    return Err(Problem::unsupported("the regular expressions of this route are too large; use fewer or simpler ones").at(at));
                }
                let before = self.before.and_then(|before| before.get(text).cloned());
                if before.is_none() && self.only_before {
                    self.has_skipped.set(true);
                    return Err(Problem::unsupported("the regular expression was not checked, because the namespace exceeds its limit").at(at));
                }
                let checked = before.unwrap_or_else(|| compile(text));
                all.insert(text.into(), checked.clone());
                checked
            }
        };
        let result = checked.can_match_paths;
        result.map_err(|error| Problem::unsupported(format!("{text:?}: {error}")).at(at))
    }
}

fn compile(text: &str) -> Checked {
    let (expression, bytes) = Expression::weighed(text);
    Checked {
        bytes,
        is_extended: expression.as_ref().is_ok_and(Expression::is_extended),
        can_match_paths: expression.map(|valid| valid.can_begin_with(b'/')),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_expressions_of_a_route_have_a_limit() {
        let expressions = Expressions::default();
        let check = |length: usize| expressions.check(&format!("a{{{length}}}"), &"here");
        // Each counts about 24 KiB.
        let count = (400..600).take_while(|length| check(*length).is_ok());
        let count = count.count();
        assert!((30..60).contains(&count), "{count}");
        assert_eq!(check(400), Ok(()), "it needs no more memory");
        let before = expressions.into_checked();
        let before = before.as_deref();
        assert!(before.is_some_and(|all| counted_bytes(all) > ROUTE_BYTES_MAX));
        // The next translation gives the same result without compiling.
        let expressions = Expressions::new(before, true);
        let count_again = (400..600).take_while(|length| {
            let text = format!("a{{{length}}}");
            expressions.check(&text, &"here").is_ok()
        });
        assert_eq!(count_again.count(), count);
        assert!(!expressions.has_skipped());
    }

    #[test]
    fn expressions_that_are_too_complex_reach_the_limit_soon() {
        let expressions = Expressions::default();
        let results = (40..100).map(|length| {
            let result = expressions.check(&format!("(.*a.{{{length}}}){{30}}"), &"here");
            result.map_or_else(|problem| problem.to_string(), |()| String::new())
        });
        let compiled = results.filter(|message| message.contains("too complex"));
        let compiled = compiled.count();
        assert!((2..10).contains(&compiled), "{compiled}");
    }

    #[test]
    fn an_expression_that_matches_no_path_is_rejected() {
        let expressions = Expressions::default();
        for (text, is_valid) in [("/a", true), (".*a", true), ("a/.*", false), ("^a", false)] {
            let result = expressions.check_path(text, &"here");
            assert_eq!(result.is_ok(), is_valid, "{text}");
        }
    }
}
