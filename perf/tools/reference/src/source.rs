//! The production code of a source file: its documented items, literals and paths. [pure]
//!
//! The functions read token trees, because a syntax tree does not show the arguments of macros.
//! Each takes a text that it looks for, and skips a file without that text: unoptimised, even the
//! tokens of all files take many seconds.

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use syn::Lit;

use crate::markdown::one_line;

/// A Rust file. What is below `#[cfg(test)]` is not shown.
#[derive(Debug, Clone)]
pub struct Source {
    /// Path within the checkout.
    pub(crate) path: String,
    text: String,
}

/// An item, field or variant with a doc comment or another attribute.
#[derive(Debug, Default)]
pub(crate) struct Item {
    /// `path:line`.
    pub(crate) place: String,
    /// The comment without its list, on one line.
    pub(crate) summary: String,
    /// The entries of the comment's list, each on one line.
    pub(crate) entries: Vec<String>,
    /// The name and the arguments of each attribute such as `#[arg(long, hide = true)]`.
    attributes: Vec<(String, Vec<TokenTree>)>,
    /// The name of a constant or a field.
    pub(crate) name: String,
    /// The first string literal of a constant.
    pub(crate) value: Option<String>,
}

/// A string literal.
#[derive(Debug)]
pub(crate) struct Literal {
    /// `path:line`.
    pub(crate) place: String,
    pub(crate) text: String,
    /// The words that follow within its brackets, such as the arguments of a format string.
    pub(crate) words_after: Vec<String>,
}

/// A position in a file.
struct Position<'t> {
    /// The outer attributes before it, without their `#`.
    attributes: Vec<&'t Group>,
    /// The tokens from here to the end of the enclosing brackets.
    code: &'t [TokenTree],
    /// Whether one of the attributes is `#[cfg(test)]`.
    is_test: bool,
}

/// Removes the files of modules that are declared below `#[cfg(test)]`, and sorts the rest by path.
pub fn without_test_modules(mut sources: Vec<Source>) -> Vec<Source> {
    let mut modules = Vec::new();
    for source in &sources {
        let roots = ["/lib.rs", "/main.rs", "/mod.rs", ".rs"];
        let folder = roots.iter().find_map(|end| source.path.strip_suffix(end));
        let names = source.test_modules().into_iter();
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
    /// Creates the file with this path within the checkout.
    pub fn new(path: &str, text: &str) -> Self {
        Self {
            path: path.to_owned(),
            text: text.to_owned(),
        }
    }

    /// The items with attributes, also those within other items. None if the file lacks `sign`.
    pub(crate) fn items(&self, sign: &str) -> Vec<Item> {
        self.find(sign, |here| {
            let first = here.code.first().filter(|_| !here.attributes.is_empty())?;
            Some(Item::new(self.place(first), here))
        })
    }

    /// The string literals that contain `part`.
    pub(crate) fn literals(&self, part: &str) -> Vec<Literal> {
        self.find(part, |here| {
            let (first, after) = here.code.split_first()?;
            Some(Literal {
                text: string(first).filter(|text| text.contains(part))?,
                place: self.place(first),
                words_after: words(after).collect(),
            })
        })
    }

    /// The string literals that follow a `=`.
    pub(crate) fn assigned_literals(&self) -> Vec<String> {
        self.find("=", |here| match here.code {
            [equals, value, ..] if is_punct(equals, '=') => string(value),
            _ => None,
        })
    }

    /// Each `NAME` in `owner::NAME` and in `owner::{NAME, ..}`.
    pub(crate) fn names_in(&self, owner: &str) -> Vec<String> {
        let names = self.find(&format!("{owner}::"), |here| {
            match after_owner(here.code, owner)?.first()? {
                TokenTree::Group(list) => Some(words(&contents(list)).collect()),
                name => Some(vec![name.to_string()]),
            }
        });
        names.concat()
    }

    /// The place of each call `owner::function("literal", ..)`.
    pub(crate) fn calls_with_literal(&self, owner: &str) -> Vec<String> {
        self.find(&format!("{owner}::"), |here| {
            let [function, TokenTree::Group(arguments), ..] = after_owner(here.code, owner)? else {
                return None;
            };
            string(contents(arguments).first()?).map(|_| self.place(function))
        })
    }

    /// Names of the modules that only tests compile and that have their own files.
    fn test_modules(&self) -> Vec<String> {
        // Most files have only an inline module of tests.
        let items = self.text.split("#[cfg(test)]").skip(1);
        let mut heads = items.filter_map(|item| item.split_once(';'));
        if heads.all(|(head, _)| head.contains('{')) {
            return Vec::new();
        }
        let mut names = Vec::new();
        walk(&self.tokens(), &mut |here| {
            if here.is_test
                && let [.., TokenTree::Ident(keyword), name, end] = item(here.code)
                && keyword == "mod"
                && is_punct(end, ';')
            {
                names.push(name.to_string());
            }
        });
        names
    }

    /// What `select` returns for the positions in production code, if the file contains `sign`.
    fn find<T>(&self, sign: &str, select: impl Fn(&Position<'_>) -> Option<T>) -> Vec<T> {
        let mut found = Vec::new();
        if self.text.contains(sign) {
            walk(&self.tokens(), &mut |here| {
                if !here.is_test {
                    found.extend(select(here));
                }
            });
        }
        found
    }

    fn tokens(&self) -> Vec<TokenTree> {
        match self.text.parse::<TokenStream>() {
            Ok(tokens) => tokens.into_iter().collect(),
            Err(error) => panic!("{} is not Rust: {error}", self.path),
        }
    }

    /// `path:line`.
    fn place(&self, token: &TokenTree) -> String {
        format!("{}:{}", self.path, token.span().start().line)
    }
}

impl Item {
    fn new(place: String, here: &Position<'_>) -> Self {
        let mut new = Self {
            place,
            ..Self::default()
        };
        for attribute in &here.attributes {
            if let Some(line) = doc_line(attribute) {
                new.add_line(&line);
            } else if let [name, TokenTree::Group(arguments)] = &contents(attribute)[..] {
                new.attributes.push((name.to_string(), contents(arguments)));
            }
        }
        new.summary = one_line(&new.summary);
        let code = item(here.code);
        if let Some(colon) = code.iter().position(|token| is_punct(token, ':')) {
            let mut before = words(&code[..colon]).rev();
            new.name = before.next().unwrap_or_default();
            if before.next().is_some_and(|keyword| keyword == "const") {
                new.value = first_string(code);
            }
        }
        new
    }

    fn add_line(&mut self, line: &str) {
        if let Some(entry) = line.strip_prefix(" - ") {
            self.entries.push(entry.to_owned());
        } else if let Some(entry) = self.entries.last_mut().filter(|_| line.starts_with("  ")) {
            *entry = one_line(&format!("{entry}{line}"));
        } else {
            self.summary.push_str(line);
        }
    }

    /// The value in `#[attribute(name = value)]`: the text of a string, or else the first token.
    pub(crate) fn setting(&self, attribute: &str, name: &str) -> Option<String> {
        let mut triples = self.arguments(attribute).flat_map(|all| all.windows(3));
        triples.find_map(|triple| match triple {
            [TokenTree::Ident(key), equals, value] if key == name && is_punct(equals, '=') => {
                Some(string(value).unwrap_or_else(|| value.to_string()))
            }
            _ => None,
        })
    }

    /// Whether it derives a trait with this name.
    pub(crate) fn derives(&self, name: &str) -> bool {
        self.arguments("derive")
            .flat_map(words)
            .any(|word| word == name)
    }

    fn arguments(&self, attribute: &str) -> impl Iterator<Item = &[TokenTree]> {
        let attributes = self.attributes.iter();
        attributes
            .filter(move |(name, _)| name == attribute)
            .map(|(_, arguments)| arguments.as_slice())
    }
}

/// Visits each position, except those within doc comments and within the items of tests.
fn walk(mut code: &[TokenTree], visit: &mut dyn FnMut(&Position<'_>)) {
    while !code.is_empty() {
        let mut attributes = Vec::new();
        while let [hash, TokenTree::Group(attribute), rest @ ..] = code
            && is_punct(hash, '#')
        {
            attributes.push(attribute);
            code = rest;
        }
        let is_test = attributes.iter().copied().any(is_cfg_test);
        let here = Position {
            attributes,
            code,
            is_test,
        };
        visit(&here);
        if is_test {
            code = &code[item(code).len()..];
            continue;
        }
        let mut groups = here.attributes;
        if let Some(TokenTree::Group(group)) = code.first() {
            groups.push(group);
        }
        for group in groups {
            if doc_line(group).is_none() {
                walk(&contents(group), visit);
            }
        }
        code = code.get(1..).unwrap_or_default();
    }
}

/// The tokens of the item, field or statement at the start of `code`.
fn item(code: &[TokenTree]) -> &[TokenTree] {
    // After one of these, a comma is a part of generic parameters or of a type.
    const KEYWORDS: [&str; 9] = [
        "const", "enum", "fn", "impl", "let", "static", "struct", "trait", "type",
    ];
    let mut has_keyword = false;
    let end = code.iter().position(|token| match token {
        TokenTree::Ident(word) => {
            has_keyword |= KEYWORDS.iter().any(|keyword| word == keyword);
            false
        }
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        other => is_punct(other, ';') || !has_keyword && is_punct(other, ','),
    });
    end.map_or(code, |end| &code[..=end])
}

/// The tokens after `owner::` at the start of `code`.
fn after_owner<'t>(code: &'t [TokenTree], owner: &str) -> Option<&'t [TokenTree]> {
    match code {
        [TokenTree::Ident(first), colon, second, rest @ ..]
            if first == owner && is_punct(colon, ':') && is_punct(second, ':') =>
        {
            Some(rest)
        }
        _ => None,
    }
}

fn is_cfg_test(attribute: &Group) -> bool {
    matches!(&contents(attribute)[..], [name, arguments]
        if name.to_string() == "cfg" && arguments.to_string() == "(test)")
}

/// The text in `[doc = "text"]`, which is the form of a doc comment's line.
fn doc_line(attribute: &Group) -> Option<String> {
    if attribute.delimiter() != Delimiter::Bracket {
        return None;
    }
    match &contents(attribute)[..] {
        [TokenTree::Ident(name), _, text] if name == "doc" => string(text),
        _ => None,
    }
}

fn first_string(code: &[TokenTree]) -> Option<String> {
    code.iter().find_map(|token| match token {
        TokenTree::Group(group) => first_string(&contents(group)),
        other => string(other),
    })
}

/// The value of a string literal, also of one with bytes.
fn string(token: &TokenTree) -> Option<String> {
    let TokenTree::Literal(literal) = token else {
        return None;
    };
    match Lit::new(literal.clone()) {
        Lit::Str(text) => Some(text.value()),
        Lit::ByteStr(bytes) => Some(String::from_utf8_lossy(&bytes.value()).into_owned()),
        _ => None,
    }
}

fn words(code: &[TokenTree]) -> impl DoubleEndedIterator<Item = String> {
    code.iter()
        .filter(|token| matches!(token, TokenTree::Ident(_)))
        .map(ToString::to_string)
}

fn contents(group: &Group) -> Vec<TokenTree> {
    group.stream().into_iter().collect()
}

fn is_punct(token: &TokenTree, character: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == character)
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
                /// "comment"
                const E: &str = "after";"#,
            ),
            Source::new("a/src/fake.rs", r#""test""#),
            Source::new("a/src/fake/server.rs", r#""test""#),
            Source::new("a/src/faker.rs", r#""file""#),
        ]);
        let literals = sources.iter().flat_map(|source| source.literals(""));
        let literals: Vec<String> = literals.map(|literal| literal.text).collect();
        assert_eq!(literals, ["file", "field", "after"]);
    }
}
