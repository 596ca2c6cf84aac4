//! The production code of a source file, and its documented items. [pure]

use crate::markdown::one_line;
use crate::tokens::{Class, Token, item_length, starts_with, tokens};

/// A Rust file without the items below `#[cfg(test)]`.
#[derive(Debug, Clone)]
pub struct Source {
    /// Path within the checkout.
    pub(crate) path: String,
    pub(crate) tokens: Vec<Token>,
    /// Names of the modules that only tests compile and that have their own files.
    test_modules: Vec<String>,
}

/// An item, field or variant with a doc comment.
#[derive(Debug)]
pub(crate) struct Item<'s> {
    /// `path:line`.
    pub(crate) place: String,
    /// The comment without its list, on one line.
    pub(crate) summary: String,
    /// The entries of the comment's list, each on one line.
    pub(crate) entries: Vec<String>,
    pub(crate) tokens: &'s [Token],
}

/// Removes the files of modules that are declared below `#[cfg(test)]`, and sorts the rest by path.
pub fn without_test_modules(mut sources: Vec<Source>) -> Vec<Source> {
    let mut modules = Vec::new();
    for source in &sources {
        let roots = ["/lib.rs", "/main.rs", "/mod.rs", ".rs"];
        let folder = roots.iter().find_map(|end| source.path.strip_suffix(end));
        let names = source.test_modules.iter();
        modules.extend(names.filter_map(|name| Some(format!("{}/{name}", folder?))));
    }
    sources.retain(|source| {
        let mut rests = modules
            .iter()
            .filter_map(|module| source.path.strip_prefix(module));
        !rests.any(|rest| rest == ".rs" || rest.starts_with('/'))
    });
    sources.sort_by(|one, other| one.path.cmp(&other.path));
    sources
}

impl Source {
    /// Reads the text of the file with this path within the checkout.
    pub fn new(path: &str, text: &str) -> Self {
        const TEST: [&str; 7] = ["#", "[", "cfg", "(", "test", ")", "]"];
        let all = tokens(text);
        let (mut kept, mut test_modules) = (Vec::<Token>::new(), Vec::new());
        let mut rest = all.as_slice();
        while let Some((first, others)) = rest.split_first() {
            if !starts_with(rest, &TEST) {
                kept.push(first.clone());
                rest = others;
                continue;
            }
            // Otherwise, the next item would get the comment.
            while kept.pop_if(|token| token.class == Class::Doc).is_some() {}
            let item;
            (item, rest) = rest.split_at(item_length(rest));
            if let [.., keyword, name, end] = item
                && keyword.is("mod")
                && end.is(";")
            {
                test_modules.push(name.text.clone());
            }
        }
        Self {
            path: path.to_owned(),
            tokens: kept,
            test_modules,
        }
    }

    /// The documented items, also those within other items.
    pub(crate) fn items(&self) -> Vec<Item<'_>> {
        let mut items = Vec::new();
        let mut end = 0;
        for run in self.tokens.chunk_by(|one, next| one.class == next.class) {
            end += run.len();
            if run[0].class == Class::Doc {
                let rest = &self.tokens[end..];
                items.push(Item::new(
                    self.place(&run[0]),
                    run,
                    &rest[..item_length(rest)],
                ));
            }
        }
        items
    }

    /// The string literals with their positions in `tokens`.
    pub(crate) fn literals(&self) -> impl Iterator<Item = (usize, &Token)> {
        let tokens = self.tokens.iter().enumerate();
        tokens.filter(|(_, token)| token.class == Class::Text)
    }

    /// Whether the code has this word or punctuation.
    pub(crate) fn has(&self, code: &str) -> bool {
        self.tokens.iter().any(|token| token.is(code))
    }

    /// `path:line`.
    pub(crate) fn place(&self, token: &Token) -> String {
        format!("{}:{}", self.path, token.line)
    }
}

impl<'s> Item<'s> {
    fn new(place: String, comment: &[Token], tokens: &'s [Token]) -> Self {
        let (mut summary, mut entries) = (String::new(), Vec::<String>::new());
        for line in comment.iter().map(|token| &token.text) {
            if let Some(entry) = line.strip_prefix(" - ") {
                entries.push(entry.to_owned());
            } else if let Some(entry) = entries.last_mut().filter(|_| line.starts_with("  ")) {
                *entry = one_line(&format!("{entry}{line}"));
            } else {
                summary.push_str(line);
            }
        }
        Self {
            place,
            summary: one_line(&summary),
            entries,
            tokens,
        }
    }

    /// The name and the first string literal of `const NAME: TYPE = ...`, or of `NAME = "..."` in a macro.
    pub(crate) fn constant(&self) -> Option<(&'s str, &'s str)> {
        let is_prefix = |token: &&Token| {
            ["pub", "(", "crate", "super", ")", "const"]
                .iter()
                .any(|code| token.is(code))
        };
        let mut rest = self.tokens.iter().skip_while(is_prefix);
        let name = rest
            .next()
            .filter(|name| name.text.starts_with(char::is_uppercase))?;
        rest.find(|token| token.is("="))?;
        let value = rest.find(|token| token.class == Class::Text)?;
        Some((&name.text, &value.text))
    }

    /// Whether the item contains this string literal.
    pub(crate) fn has_literal(&self, text: &str) -> bool {
        self.tokens
            .iter()
            .any(|token| token.class == Class::Text && token.text == text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_test_code_is_left_out() {
        let sources = without_test_modules(vec![
            Source::new(
                "a/src/lib.rs",
                r#"#[cfg(test)] mod fake;
                #[cfg(test)] impl<A, B> C<A, B> { const D: &str = "test"; }
                fn f() -> S { S { #[cfg(test)] a: "test", b: "field" } }
                const E: &str = "after";"#,
            ),
            Source::new("a/src/fake.rs", r#""test""#),
            Source::new("a/src/fake/server.rs", r#""test""#),
            Source::new("a/src/faker.rs", r#""file""#),
        ]);
        let literals = sources.iter().flat_map(Source::literals);
        let literals: Vec<&str> = literals.map(|(_, token)| token.text.as_str()).collect();
        assert_eq!(literals, ["file", "field", "after"]);
    }
}
