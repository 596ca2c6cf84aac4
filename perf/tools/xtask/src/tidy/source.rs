//! Reads Rust source as tokens, with the modules of a package and the paths that each module uses. Test code is left out.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// A word, a number, `::` or one other character, with its line. Comments and literals of text are left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Token {
    pub(super) text: String,
    pub(super) line: usize,
}

/// Path of a module within its package; the root is empty.
pub(super) type ModulePath = Vec<String>;

/// One source file.
#[derive(Debug)]
pub(super) struct Module {
    /// Path within the checkout.
    pub(super) file: String,
    /// Whether the first line says `[pure]` at its end.
    pub(super) is_marked_pure: bool,
    pub(super) tokens: Vec<Token>,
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
    let tokens = without_tests(&tokens(&text));
    for declared in tokens.windows(3) {
        if declared[0].text != "mod" || declared[2].text != ";" {
            continue;
        }
        let name = &declared[1].text;
        let folder = folder.join(name);
        let files = [folder.with_extension("rs"), folder.join("mod.rs")];
        // A module with a `#[path]` counts as a part of its parent.
        let Some(child) = files.iter().find(|file| file.exists()) else {
            continue;
        };
        let path = path.iter().chain([name]).cloned().collect();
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

/// Splits source text.
pub(super) fn tokens(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let (mut rest, mut line) = (text, 1);
    while let Some(first) = rest.chars().next() {
        let length = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else if let Some(length) = text_literal(rest) {
            length
        } else {
            let is_word = |c: char| c.is_alphanumeric() || c == '_';
            let length = match first {
                _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
                ':' if rest.starts_with("::") => 2,
                _ => first.len_utf8(),
            };
            if !first.is_whitespace() {
                let text = rest[..length].to_owned();
                tokens.push(Token { text, line });
            }
            length
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    tokens
}

/// Length of a literal of text at the start, if there is one.
fn text_literal(rest: &str) -> Option<usize> {
    let raw = rest.trim_start_matches(['b', 'c']);
    if let Some(raw) = raw.strip_prefix('r') {
        let hashes = raw.len() - raw.trim_start_matches('#').len();
        if raw[hashes..].starts_with('"') {
            let end = format!("\"{}", "#".repeat(hashes));
            let start = rest.len() - raw.len() + hashes + 1;
            return Some(start + rest[start..].find(&end)? + end.len());
        }
    }
    let prefix = rest.len() - raw.len();
    let quote = raw
        .chars()
        .next()
        .filter(|c| (*c == '"' || *c == '\'') && prefix <= 1)?;
    // A lifetime: a quote that no other quote follows.
    if quote == '\'' && !raw[1..].starts_with('\\') && raw[1..].chars().nth(1) != Some('\'') {
        return None;
    }
    let mut escaped = false;
    let end = raw[1..].find(|c| {
        let ends = c == quote && !escaped;
        escaped = c == '\\' && !escaped;
        ends
    })?;
    Some(prefix + 1 + end + 1)
}

/// Removes each item below `#[cfg(test)]`.
fn without_tests(tokens: &[Token]) -> Vec<Token> {
    const TEST: [&str; 7] = ["#", "[", "cfg", "(", "test", ")", "]"];
    let mut kept = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        let here = tokens[at..].iter().map(|token| token.text.as_str());
        if here.take(TEST.len()).eq(TEST) {
            at += TEST.len();
            at += item_length(&tokens[at..]);
        } else {
            kept.push(tokens[at].clone());
            at += 1;
        }
    }
    kept
}

/// Tokens of an item: up to its semicolon or its closing brace.
fn item_length(tokens: &[Token]) -> usize {
    let mut depth = 0_usize;
    for (at, token) in tokens.iter().enumerate() {
        match token.text.as_str() {
            "{" | "(" | "[" => depth += 1,
            "}" if depth == 1 => return at + 1,
            "}" | ")" | "]" => depth = depth.saturating_sub(1),
            ";" if depth == 0 => return at + 1,
            _ => {}
        }
    }
    tokens.len()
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
pub(super) fn paths(tokens: &[Token]) -> Vec<Used> {
    let mut found = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        let is_use = tokens[at].text == "use";
        at += usize::from(is_use);
        let length = tree(&tokens[at..], &[], is_use, &mut found);
        at += length.max(1);
    }
    found.retain(|used| used.path.len() > 1 || used.imported_as.is_some());
    found
}

/// Reads a path, with the branches of its braces, and returns the number of its tokens.
fn tree(tokens: &[Token], before: &[String], is_use: bool, found: &mut Vec<Used>) -> usize {
    let text = |at: usize| tokens.get(at).map_or("", |token| token.text.as_str());
    let is_word = |at: usize| text(at).starts_with(|c: char| c.is_alphabetic() || c == '_');
    let mut path = before.to_vec();
    let mut at = usize::from(text(0) == "::");
    loop {
        if is_word(at) {
            path.push(text(at).to_owned());
            at += 1;
            if text(at) == "::"
                && (is_word(at + 1) || (is_use && ["{", "*"].contains(&text(at + 1))))
            {
                at += 1;
                continue;
            }
        } else if is_use && text(at) == "{" {
            at += 1;
            while at < tokens.len() && text(at) != "}" {
                at += tree(&tokens[at..], &path, true, found).max(1);
            }
            return at + 1;
        } else if is_use && text(at) == "*" {
            at += 1;
        } else {
            return at;
        }
        break;
    }
    let line = tokens[at - 1].line;
    if path.last().is_some_and(|last| last == "self") && path.len() > 1 {
        path.pop();
    }
    let mut imported_as = is_use.then(|| path.last().cloned()).flatten();
    if is_use && text(at) == "as" {
        imported_as = Some(text(at + 1).to_owned());
        at += 2;
    }
    found.push(Used {
        path,
        imported_as,
        line,
    });
    at
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> String {
        let tokens = without_tests(&tokens(text));
        let words: Vec<&str> = tokens.iter().map(|token| token.text.as_str()).collect();
        words.join(" ")
    }

    #[test]
    fn comments_text_and_tests_are_left_out() {
        assert_eq!(words("a // b\nc /* d */ e"), "a c e");
        assert_eq!(words(r#"f("x \" y", 'z', '\'', b"q") g"#), "f ( , , , ) g");
        assert_eq!(words("r#\"a \" b\"# c br\"d\" e"), "c e");
        assert_eq!(
            words("fn f<'a>(x: &'a str)"),
            "fn f < ' a > ( x : & ' a str )"
        );
        assert_eq!(words("a; #[cfg(test)] mod tests { fn x() {} } b"), "a ; b");
        assert_eq!(words("#[cfg(test)] mod tests; b"), "b");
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
