//! The guides to the code name only paths and Rust identifiers that exist.
//!
//! An identifier must be defined in the file that it links to, or else in a Rust file that its row
//! of a table links to. Without such a link, the word in any Rust file suffices. Comments do not
//! count.

use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};
use syn::{Fields, Ident, ImplItem, Item, TraitItem, Type};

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
    let file = |path: &str, text: &str| (PathBuf::from(path), text.to_owned());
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

#[test]
fn a_linked_file_must_define_the_name() {
    let text = r#"
        use other::Imported;
        mod declared;
        const LIMIT: u8 = 1;
        struct Plan { field: Imported }
        enum Kind { Variant }
        trait Runs { fn run(); }
        impl Plan {
            fn method(parameter: u8) { let local = called("quoted"); }
        }
        macro_rules! table { () => { enum Generated { A(Imported) } } }
        #[cfg(test)]
        mod tests { fn tested() {} }
    "#;
    let checkout = Checkout {
        paths: vec!["a.rs".into()],
        code: vec![("a.rs".into(), text.into())],
    };
    let defined = "LIMIT Plan field Variant Kind::Variant Runs::run method Plan::method Generated";
    let others = "Imported declared parameter local called quoted tested Kind::method";
    for (names, is_defined) in [(defined, true), (others, false)] {
        for name in names.split(' ') {
            for line in [
                format!("[`{name}`](a.rs)"),
                format!("| [a](a.rs) | `{name}` |"),
            ] {
                let missing = checkout.missing(Path::new("page.md"), &line);
                assert_eq!(missing.is_empty(), is_defined, "{line}");
            }
        }
    }
}

/// The files of the checkout, relative to its root.
#[derive(Default)]
struct Checkout {
    /// Files and folders.
    paths: Vec<PathBuf>,
    /// Each Rust file with its text.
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
                    checkout.code.push((path.clone(), text));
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
                    if files.is_empty() {
                        name.split("::").all(|word| self.has_word(word))
                    } else {
                        self.is_defined(name, &files)
                    }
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

    /// Whether one of `files` defines `name`.
    fn is_defined(&self, name: &str, files: &[PathBuf]) -> bool {
        self.code
            .iter()
            .filter(|(file, _)| files.contains(file))
            .flat_map(|(_, text)| syn::parse_file(text).unwrap().items)
            .any(|item| defined_names(&item).iter().any(|defined| defined == name))
    }

    /// Whether any Rust file has a word outside its lines of comments.
    fn has_word(&self, word: &str) -> bool {
        self.code
            .iter()
            .filter(|(_, text)| text.contains(word))
            .flat_map(|(_, text)| text.lines())
            .filter(|line| !line.trim_start().starts_with("//"))
            .any(|line| line.split(|c| !is_in_word(c)).any(|other| other == word))
    }
}

/// The name of an item, and those of its members both as `member` and as `Item::member`.
fn defined_names(item: &Item) -> Vec<String> {
    let (owner, members): (&Ident, Vec<&Ident>) = match item {
        Item::Const(item) => (&item.ident, Vec::new()),
        Item::Static(item) => (&item.ident, Vec::new()),
        Item::Type(item) => (&item.ident, Vec::new()),
        Item::Fn(item) => (&item.sig.ident, Vec::new()),
        Item::Struct(item) => (&item.ident, field_names(&item.fields)),
        Item::Enum(item) => {
            let variants = item.variants.iter().map(|variant| &variant.ident);
            (&item.ident, variants.collect())
        }
        Item::Trait(item) => {
            let members = item.items.iter().filter_map(|member| match member {
                TraitItem::Const(member) => Some(&member.ident),
                TraitItem::Fn(member) => Some(&member.sig.ident),
                TraitItem::Type(member) => Some(&member.ident),
                _ => None,
            });
            (&item.ident, members.collect())
        }
        // An `impl` defines its members, but not its type.
        Item::Impl(item) => {
            let Type::Path(owner) = &*item.self_ty else {
                return Vec::new();
            };
            let members = item.items.iter().filter_map(|member| match member {
                ImplItem::Const(member) => Some(&member.ident),
                ImplItem::Fn(member) => Some(&member.sig.ident),
                ImplItem::Type(member) => Some(&member.ident),
                _ => None,
            });
            let owner = &owner.path.segments.last().unwrap().ident;
            return member_names(owner, members).collect();
        }
        Item::Macro(item) => return defined_in_macro(item.mac.tokens.clone()),
        _ => return Vec::new(),
    };
    member_names(owner, members)
        .chain([owner.to_string()])
        .collect()
}

/// The names after `enum`, `fn` and `struct` in a macro, of which `syn` gives only the tokens.
fn defined_in_macro(tokens: TokenStream) -> Vec<String> {
    let mut names = Vec::new();
    let mut follows_keyword = false;
    for token in tokens {
        match &token {
            TokenTree::Group(group) => names.extend(defined_in_macro(group.stream())),
            TokenTree::Ident(name) if follows_keyword => names.push(name.to_string()),
            _ => {}
        }
        follows_keyword = matches!(&token, TokenTree::Ident(word)
            if word == "enum" || word == "fn" || word == "struct");
    }
    names
}

fn field_names(fields: &Fields) -> Vec<&Ident> {
    fields.iter().flat_map(|field| &field.ident).collect()
}

fn member_names<'a>(
    owner: &Ident,
    members: impl IntoIterator<Item = &'a Ident>,
) -> impl Iterator<Item = String> {
    members
        .into_iter()
        .flat_map(move |member| [member.to_string(), format!("{owner}::{member}")])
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
