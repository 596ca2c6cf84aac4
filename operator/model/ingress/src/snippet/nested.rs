//! A `location` inside a `configuration-snippet` that only answers. It becomes a condition on the path.

use std::cmp::Reverse;

use super::condition::Split;
use super::declarations::is_unneeded;
use super::syntax::Directive;
use super::{Branch, Snippet, unsupported};
use crate::values::Parsed;

impl Snippet {
    /// nginx selects the location before it runs a directive, so these answers precede all others.
    pub(super) fn add_nested_locations(&mut self, directives: &[Directive]) {
        let mut nested: Vec<_> = directives
            .iter()
            .filter(|directive| is_location(directive))
            .collect();
        // The sort is stable, so expressions keep their order.
        nested.sort_by_key(|location| match location.words()[1..] {
            ["=", _] => (0, Reverse(0)),
            ["^~", path] => (1, Reverse(path.len())),
            [path] => (3, Reverse(path.len())),
            _ => (2, Reverse(0)),
        });
        for location in nested {
            let result = self.add_nested_location(location);
            self.note(location, result);
        }
    }

    fn add_nested_location(&mut self, location: &Directive) -> Parsed<()> {
        let start = |path: &str| format!("^{}", regex_syntax::escape(path));
        let (regex, ignores_case) = match location.words()[1..] {
            ["~", regex] => (regex.to_owned(), false),
            ["~*", regex] => (regex.to_owned(), true),
            ["=", path] => (start(path) + "$", false),
            ["^~", path] | [path] if path.starts_with('/') => (start(path), false),
            _ => return Err(unsupported()),
        };
        let mut answer = None;
        for directive in location.block.iter().flatten() {
            let words = directive.words();
            match words[..] {
                // nginx runs `return` before it checks the access.
                ["return", ..] if answer.as_ref().is_none_or(|(is_return, _)| !is_return) => {
                    answer = Some((true, words[1..].to_vec()));
                }
                ["deny", "all"] => _ = answer.get_or_insert((false, vec!["403"])),
                [name, ..] if name == "return" || is_unneeded(&words) => {}
                _ => return Err(only_answers()),
            }
        }
        let (_, arguments) = answer.ok_or_else(only_answers)?;
        let path = self.variables.expand("$uri", None)?;
        let split = Split::by_regex(&path, &regex, ignores_case)?;
        self.branches.push(Branch {
            split: self.reaching(Some(&split))?,
            response: Vec::new(),
            always_answers: false,
        });
        self.add_return(&arguments, Some(&split))
    }
}

pub(super) fn is_location(directive: &Directive) -> bool {
    directive.block.is_some() && directive.words()[0] == "location"
}

fn only_answers() -> String {
    "in a configuration-snippet, it can have only `deny all` or `return`; for more, give the path its own Ingress".into()
}
