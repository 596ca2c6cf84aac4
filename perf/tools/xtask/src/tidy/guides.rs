//! The guides to the code name only paths and Rust identifiers that exist.
//!
//! An identifier must be in the file that it links to, or else in a Rust file that its row of a
//! table links to. Without such a link, any Rust file suffices. Comments do not count.

use std::fs;
use std::path::{Path, PathBuf};

use crate::docs::links;
use crate::workspace::root;

const GUIDES: [&str; 3] = [
    "operator/design/README.md",
    "operator/design/adding-a-field.md",
    "operator/design/one-httproute.md",
];

#[test]
fn the_guides_name_only_what_exists() {
    let checkout = Checkout::read();
    for guide in GUIDES.map(Path::new) {
        let text = fs::read_to_string(root().join(guide)).unwrap();
        let missing = checkout.missing(guide, &text);
        assert!(missing.is_empty(), "{}: {missing:?}", guide.display());
    }
}

#[test]
fn a_name_that_is_gone_or_in_another_file_is_found() {
    let file = |path: &str, text: &str| (PathBuf::from(path), code_of(text));
    let checkout = Checkout {
        paths: ["a", "a/one.rs", "a/two.rs"].map(PathBuf::from).into(),
        code: vec![
            file("a/one.rs", "// moved, gone\nfn stays(_: Kind) {}"),
            file("a/two.rs", "fn moved() { gone_for_good() }"),
        ],
    };
    for (text, expected) in [
        ("`a/`, `one.rs`, `moved`, `a == b`", &[][..]),
        (
            "`b/one.rs`, `gone`, `Kind::Gone`",
            &["b/one.rs", "gone", "Kind::Gone"],
        ),
        ("| [`a/one.rs`](a/one.rs) | `stays`, `moved` |", &["moved"]),
        (
            "| [`one.rs`](a/one.rs) | [`moved`](a/two.rs), [`stays`](a/two.rs) |",
            &["stays"],
        ),
        ("[`a/one.rs`](a/two.rs)", &["a/one.rs"]),
    ] {
        assert_eq!(checkout.missing(Path::new("page.md"), text), expected);
    }
}

/// The files of the checkout, relative to its root.
#[derive(Default)]
struct Checkout {
    /// Files and folders.
    paths: Vec<PathBuf>,
    /// Each Rust file with its code.
    code: Vec<(PathBuf, String)>,
}

impl Checkout {
    fn read() -> Self {
        let mut checkout = Self::default();
        let mut folders = vec![PathBuf::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(root().join(&folder))
                .unwrap()
                .map(Result::unwrap)
            {
                let name = entry.file_name();
                let path = folder.join(&name);
                if path == Path::new("target") || name == ".git" || name == "node_modules" {
                    continue;
                }
                if entry.file_type().unwrap().is_dir() {
                    folders.push(path.clone());
                } else if is_rust(&path) {
                    let text = fs::read_to_string(entry.path()).unwrap();
                    checkout.code.push((path.clone(), code_of(&text)));
                }
                checkout.paths.push(path);
            }
        }
        checkout
    }

    /// The paths and identifiers between the backticks of a page that do not exist.
    fn missing<'t>(&self, page: &Path, text: &'t str) -> Vec<&'t str> {
        let mut missing = Vec::new();
        for line in text.lines() {
            let links = links::relative(line);
            let of_row: Vec<PathBuf> = links
                .iter()
                .map(|link| link.file(page))
                .filter(|file| line.starts_with('|') && is_rust(file))
                .collect();
            for name in line.split('`').skip(1).step_by(2) {
                let link = links
                    .iter()
                    .find(|link| link.text.trim_matches('`') == name);
                let linked = link.map(|link| link.file(page));
                let exists = if is_path(name) {
                    linked.is_none_or(|file| file.ends_with(name))
                        && self.paths.iter().any(|path| path.ends_with(name))
                } else if is_identifier(name) {
                    let files = linked.map_or_else(|| of_row.clone(), |file| vec![file]);
                    name.split("::").all(|word| self.has_word(word, &files))
                } else {
                    true
                };
                if !exists {
                    missing.push(name);
                }
            }
        }
        missing
    }

    /// Whether one of `files` has a word, or any Rust file if `files` is empty.
    fn has_word(&self, word: &str, files: &[PathBuf]) -> bool {
        self.code
            .iter()
            .filter(|(file, code)| {
                (files.is_empty() || files.contains(file)) && code.contains(word)
            })
            .any(|(_, code)| code.split(|c| !is_in_word(c)).any(|other| other == word))
    }
}

fn code_of(text: &str) -> String {
    let lines = text.split_inclusive('\n');
    lines
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect()
}

fn is_rust(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "rs")
}

fn is_path(name: &str) -> bool {
    let is_file = name.ends_with(".rs") || name.ends_with(".md");
    (is_file || name.contains('/')) && !name.contains(' ')
}

fn is_identifier(name: &str) -> bool {
    name.split("::")
        .all(|word| !word.is_empty() && word.chars().all(is_in_word))
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}
