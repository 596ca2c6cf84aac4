//! The tests of `if`, `rewrite` and `map`.

use std::sync::Arc;

use api::expression::Expression;
use api::template::Variable;

use super::text::{Cases, Guard, Piece, Requests, Test, Text};
use crate::pattern::{needs_escapes, whole_path, whole_value};
use crate::values::{self, Parsed};

/// Divides all requests by a condition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Split {
    pub(crate) yes: Requests,
    pub(crate) no: Requests,
    /// For the requests of `yes`, the test whose groups are `$1` to `$9`.
    matched: Option<Cases<Arc<Test>>>,
}

impl Split {
    pub(crate) fn all() -> Self {
        Self {
            yes: Cases::always(()),
            no: Cases(Vec::new()),
            matched: None,
        }
    }

    /// A key of a `map`.
    pub(super) fn by_key(value: &Cases, key: &str) -> Parsed<Self> {
        let (regex, ignores_case) = regex_of_key(key);
        let split = Self::by_regex(value, &regex, ignores_case)?;
        let of_empty = Self::by_regex(&Cases::always(Text::default()), &regex, ignores_case)?;
        // nginx tries no expression on an empty value.
        match key.starts_with('~') && !of_empty.yes.0.is_empty() {
            true => split.within(&Self::by_text(value, "")?.negated()),
            false => Ok(split),
        }
    }

    /// The keys of `block-user-agents` or `block-referers`, with commas between them.
    pub(crate) fn by_any_key(header: &str, keys: &str) -> Parsed<Self> {
        let alternatives = values::list(keys, |key| {
            let (regex, ignores_case) = regex_of_key(key.trim_matches(['"', '\'']));
            Ok(format!(
                "(?{}:{})",
                if ignores_case { "i" } else { "" },
                whole_value(&regex)?
            ))
        })?;
        let pattern = alternatives.join("|");
        Expression::new(&pattern).map_err(|error| error.to_string())?;
        let value = Cases::always(Piece::Request(Variable::Header(header.to_owned())).into());
        Self::by_pattern(&value, |_| Ok(pattern.clone()))
    }

    pub(crate) fn by_text(value: &Cases, text: &str) -> Parsed<Self> {
        let escaped = regex_syntax::escape(text);
        Self::by_pattern(value, |is_path| match is_path {
            true => whole_path(&format!("^{escaped}$")),
            false => Ok(escaped.clone()),
        })
    }

    pub(crate) fn by_regex(value: &Cases, regex: &str, ignores_case: bool) -> Parsed<Self> {
        Self::by_pattern(value, |is_path| {
            let whole = if is_path {
                whole_path(regex)
            } else {
                whole_value(regex)
            }?;
            Ok(if ignores_case {
                format!("(?i){whole}")
            } else {
                whole
            })
        })
    }

    /// `pattern_for` learns whether the value is the path, which has escapes here and none in nginx.
    fn by_pattern(value: &Cases, pattern_for: impl Fn(bool) -> Parsed<String>) -> Parsed<Self> {
        let (mut yes, mut no, mut matched) = (Vec::new(), Vec::new(), Vec::new());
        let mut patterns = [None, None];
        for (guard, text) in &value.0 {
            let is_path = *text == Piece::Request(Variable::Path).into();
            let pattern: &String = match &mut patterns[usize::from(is_path)] {
                Some(known) => known,
                free => free.insert(pattern_for(is_path)?),
            };
            // One pattern cannot have escapes for the path, and none for the other parts.
            if !is_path
                && text.0.contains(&Piece::Request(Variable::Path))
                && needs_escapes(pattern)
            {
                return Err("a text with $uri and other parts cannot be compared with spaces or other characters that URLs escape".into());
            }
            if let Some(constant) = text.constant() {
                let expression = Expression::shared(pattern).map_err(|error| error.to_string())?;
                let mut steps_left = usize::MAX;
                let side = if expression.matches(constant.bytes(), &mut steps_left) {
                    &mut yes
                } else {
                    &mut no
                };
                side.push((guard.clone(), ()));
                continue;
            }
            let groups = regex_syntax::ParserBuilder::new()
                .unicode(false)
                .utf8(false)
                .build()
                .parse(pattern);
            let groups = groups.map_or(0, |parsed| parsed.properties().explicit_captures_len());
            let test = Test::new(text.clone(), pattern.clone(), groups);
            let with = |result| guard.and(&Guard(vec![(Arc::clone(&test), result)]));
            yes.extend(with(true).map(|guard| (guard, ())));
            no.extend(with(false).map(|guard| (guard, ())));
            matched.extend(with(true).map(|guard| (guard, Arc::clone(&test))));
        }
        Ok(Self {
            matched: (matched.len() == yes.len()).then_some(Cases(matched)),
            yes: Cases(yes),
            no: Cases(no),
        })
    }

    pub(crate) fn negated(self) -> Self {
        Self {
            yes: self.no,
            no: self.yes,
            matched: None,
        }
    }

    /// Nests the test in `outer`: the requests of `outer.no` never reach it, and go to `no`.
    pub(super) fn within(self, outer: &Self) -> Parsed<Self> {
        Ok(Self {
            yes: self.yes.within(&outer.yes)?,
            no: self.no.within(&outer.yes)?.or(outer.no.clone())?,
            matched: self.matched,
        })
    }

    /// As in nginx, a group that the expression lacks is empty.
    pub(super) fn group(&self, number: usize) -> Option<Cases> {
        let cases = self
            .matched
            .as_ref()
            .filter(|_| number > 0)?
            .0
            .iter()
            .map(|(guard, test)| {
                let text = (number <= test.groups).then_some(Piece::Group(test.id, number));
                (guard.clone(), Text(Vec::from_iter(text)))
            });
        Some(Cases(cases.collect()))
    }
}

impl Default for Split {
    fn default() -> Self {
        Self::all()
    }
}

/// With whether it ignores case.
fn regex_of_key(key: &str) -> (String, bool) {
    match (key.strip_prefix("~*"), key.strip_prefix('~')) {
        (Some(regex), _) => (regex.to_owned(), true),
        (None, Some(regex)) => (regex.to_owned(), false),
        (None, None) => (format!("^{}$", regex_syntax::escape(key)), true),
    }
}
