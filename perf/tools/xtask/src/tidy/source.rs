//! The modules of a package, and the paths that each module uses. Test code is left out.
//!
//! `syn` parses only the `use` declarations. Other paths are read from the token trees, because a
//! syntax tree does not show the arguments of macros, and takes long to build in a test.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use proc_macro2::{Delimiter, Group, Ident, Spacing, TokenStream, TokenTree};
use syn::UseTree;

/// Path of a module within its package; the root is empty.
pub(super) type ModulePath = Vec<String>;

/// One source file.
#[derive(Debug)]
pub(super) struct Module {
    /// Path within the checkout.
    pub(super) file: String,
    /// Whether the first line says `[pure]` at its end.
    pub(super) is_marked_pure: bool,
    pub(super) tokens: TokenStream,
}

/// The modules below `package`/src that have a file of their own.
pub(super) fn modules(package: &Path) -> BTreeMap<ModulePath, Module> {
    let mut found = BTreeMap::new();
    for root in ["lib.rs", "main.rs"] {
        let file = package.join("src").join(root);
        if file.exists() {
            read(&file, &package.join("src"), Vec::new(), &mut found);
            break;
        }
    }
    found
}

/// Reads a file, then the files of the modules that it declares, which are in `folder`.
fn read(file: &Path, folder: &Path, path: ModulePath, found: &mut BTreeMap<ModulePath, Module>) {
    let text = fs::read_to_string(file).unwrap();
    let tokens = tokens(&text);
    for name in declared_modules(&tokens) {
        let folder = folder.join(&name);
        let files = [folder.with_extension("rs"), folder.join("mod.rs")];
        // A module with a `#[path]` counts as a part of its parent.
        let Some(child) = files.iter().find(|file| file.exists()) else {
            continue;
        };
        let path = path.iter().chain([&name]).cloned().collect();
        read(child, &folder, path, found);
    }
    let first = text.lines().next().unwrap_or_default();
    let module = Module {
        file: relative(file),
        is_marked_pure: first.starts_with("//!") && first.ends_with("[pure]"),
        tokens,
    };
    found.insert(path, module);
}

/// Path within the checkout.
fn relative(file: &Path) -> String {
    let root = crate::workspace::root();
    file.strip_prefix(&root)
        .unwrap_or(file)
        .display()
        .to_string()
}

/// The tokens of source text, without its test code.
pub(super) fn tokens(text: &str) -> TokenStream {
    without_tests(text.parse().unwrap())
}

/// Removes each item, field or statement below `#[cfg(test)]`.
fn without_tests(tokens: TokenStream) -> TokenStream {
    let mut kept = Vec::new();
    let mut tokens = tokens.into_iter();
    while let Some(token) = tokens.next() {
        let TokenTree::Group(group) = token else {
            kept.push(token);
            continue;
        };
        let is_attribute = kept.last().is_some_and(|last| is_punct(last, '#'));
        if is_attribute && group.to_string().replace(' ', "") == "[cfg(test)]" {
            kept.pop();
            tokens.find(|token| match token {
                TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
                other => is_punct(other, ';'),
            });
        } else {
            let (delimiter, inner) = (group.delimiter(), group.stream());
            kept.push(Group::new(delimiter, without_tests(inner)).into());
        }
    }
    kept.into_iter().collect()
}

/// The names in the `mod NAME;` declarations of a file.
fn declared_modules(tokens: &TokenStream) -> Vec<String> {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    let names = tokens.windows(3).filter_map(|three| match three {
        [TokenTree::Ident(keyword), name, end] if keyword == "mod" && is_punct(end, ';') => {
            Some(name.to_string())
        }
        _ => None,
    });
    names.collect()
}

/// A path that source text contains, such as `crate::worker::Worker`. A `use` with braces gives several.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Used {
    pub(super) path: Vec<String>,
    /// The name by which a `use` makes it known in its module.
    pub(super) imported_as: Option<String>,
    pub(super) line: usize,
}

/// All paths of at least two segments, and those of each `use`.
pub(super) fn paths(tokens: &TokenStream) -> Vec<Used> {
    let mut found = Vec::new();
    add_paths(tokens.clone(), 2, &mut found);
    found
}

/// All paths, and each single word as a path of one segment.
pub(super) fn paths_and_words(tokens: &TokenStream) -> Vec<Used> {
    let mut found = Vec::new();
    add_paths(tokens.clone(), 1, &mut found);
    found
}

fn add_paths(tokens: TokenStream, segments_min: usize, found: &mut Vec<Used>) {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let mut rest = tokens.as_slice();
    while let [first, others @ ..] = rest {
        rest = others;
        match first {
            TokenTree::Group(group) => add_paths(group.stream(), segments_min, found),
            TokenTree::Ident(word) => {
                if word == "use"
                    && let Some((tree, after)) = use_tree(rest)
                {
                    add_imports(&tree, &[], found);
                    rest = after;
                    continue;
                }
                let mut segments = vec![word];
                while let [
                    TokenTree::Punct(colon),
                    second,
                    TokenTree::Ident(next),
                    after @ ..,
                ] = rest
                    && colon.as_char() == ':'
                    && colon.spacing() == Spacing::Joint
                    && is_punct(second, ':')
                {
                    segments.push(next);
                    rest = after;
                }
                if segments.len() >= segments_min {
                    found.push(Used::new(&segments, None));
                }
            }
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
}

/// Parses what follows the keyword `use`, and returns it with the tokens after it. `None` for
/// `use<'a>` in a return type, and for a declaration with the variables of a macro.
fn use_tree(tokens: &[TokenTree]) -> Option<(UseTree, &[TokenTree])> {
    let end = tokens.iter().position(|token| is_punct(token, ';'))?;
    let path = tokens[..end]
        .iter()
        .skip_while(|token| is_punct(token, ':'));
    Some((syn::parse2(path.cloned().collect()).ok()?, &tokens[end..]))
}

/// Adds a path for each leaf of a `use` declaration.
fn add_imports(tree: &UseTree, before: &[&Ident], found: &mut Vec<Used>) {
    let (name, alias) = match tree {
        UseTree::Path(path) => {
            return add_imports(&path.tree, &[before, &[&path.ident]].concat(), found);
        }
        UseTree::Group(group) => {
            for branch in &group.items {
                add_imports(branch, before, found);
            }
            return;
        }
        UseTree::Glob(_) => (None, None),
        UseTree::Name(name) => (Some(&name.ident), None),
        UseTree::Rename(rename) => (Some(&rename.ident), Some(&rename.rename)),
    };
    let mut segments = before.to_vec();
    segments.extend(name.filter(|name| *name != "self" || before.is_empty()));
    found.push(Used::new(&segments, alias.or(segments.last().copied())));
}

impl Used {
    fn new(segments: &[&Ident], imported_as: Option<&Ident>) -> Self {
        Self {
            path: segments.iter().map(ToString::to_string).collect(),
            imported_as: imported_as.map(ToString::to_string),
            line: segments.last().map_or(0, |last| last.span().start().line),
        }
    }
}

fn is_punct(token: &TokenTree, character: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == character)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> String {
        let found = paths_and_words(&tokens(text));
        let words: Vec<String> = found.iter().map(|used| used.path.join("::")).collect();
        words.join(" ")
    }

    #[test]
    fn comments_text_and_tests_are_left_out() {
        assert_eq!(words("a // b\nc /* d */ e"), "a c e");
        assert_eq!(words(r#"f("x::y", 'z', b"q") g"#), "f g");
        assert_eq!(words("a; #[cfg(test)] mod tests { fn x() {} } b"), "a b");
        assert_eq!(words("#[cfg(test)] mod tests; b"), "b");
        assert_eq!(words("impl A { #[cfg(test)] fn x() {} }"), "impl A");
    }

    #[test]
    fn a_path_in_a_macro_is_found_with_its_line() {
        let found = paths(&tokens("fn f(a: B) -> impl C + use<> {\n    m!(d::E);\n}"));
        let found: Vec<_> = found
            .iter()
            .map(|used| (used.path.join("::"), used.line))
            .collect();
        assert_eq!(found, [("d::E".to_owned(), 2)]);
    }

    #[test]
    fn a_use_with_braces_is_several_paths() {
        let text = "use crate::{a::{self, B as C}, d::*}; let x = super::e::F::new();";
        let found = paths(&tokens(text)).into_iter();
        let found: Vec<String> = found
            .map(|used| {
                format!(
                    "{} {}",
                    used.path.join("::"),
                    used.imported_as.unwrap_or_default()
                )
            })
            .collect();
        let expected = [
            "crate::a a",
            "crate::a::B C",
            "crate::d d",
            "super::e::F::new ",
        ];
        assert_eq!(found, expected);
    }
}
