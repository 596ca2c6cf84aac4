//! The rooms of the request path use only the rooms that they list.
//!
//! A room is a top-level module with a folder. The documentation in its file begins with its purpose,
//! and has a paragraph such as "May use: `base`, `tenancy`." That paragraph is the only list of what
//! the room may use. Tests may use any room. `cycles.rs` checks that the uses point one way.

use std::fs;
use std::path::Path;

use super::cycles::between_siblings;
use super::source::{self, ModulePath};
use crate::workspace::root;

/// The package whose top-level modules are rooms.
const PACKAGE: &str = "shard-proxy/forward";

#[test]
fn rooms_use_only_the_rooms_that_they_list() {
    let wrong = violations(&root().join(PACKAGE));
    assert!(wrong.is_empty(), "{PACKAGE}:\n{}", wrong.join("\n"));
}

/// Returns a message for each top-level module that is not a room, and for each forbidden use.
fn violations(package: &Path) -> Vec<String> {
    let modules = source::modules(package);
    let uses = between_siblings(&modules)
        .remove(&ModulePath::new())
        .expect("the top-level modules use each other");
    let is_room = |name: &str| modules.keys().any(|path| path.len() > 1 && path[0] == name);
    let mut wrong = Vec::new();
    for (path, module) in &modules {
        let [room] = path.as_slice() else { continue };
        if !is_room(room) {
            wrong.push(format!("{room}.rs is outside the rooms; move it into one"));
            continue;
        }
        let text = fs::read_to_string(root().join(&module.file)).unwrap();
        let Some(allowed) = allowed_rooms(&text) else {
            wrong.push(format!(
                "{room}.rs must begin with its purpose, and then a paragraph \"May use: ...\""
            ));
            continue;
        };
        for name in allowed.iter().filter(|name| !is_room(name)) {
            wrong.push(format!("{room}.rs lists {name}, which is not a room"));
        }
        for (used, place) in uses.get(room).into_iter().flatten() {
            if !allowed.contains(used) {
                wrong.push(format!("{room} must not use {used}: {place}"));
            }
        }
    }
    wrong
}

/// Returns the names in backticks in the paragraph "May use:", which must follow the purpose.
fn allowed_rooms(text: &str) -> Option<Vec<String>> {
    let documentation: Vec<&str> = text
        .lines()
        .map_while(|line| line.strip_prefix("//!"))
        .map(str::trim)
        .collect();
    let statement = documentation
        .split(|line| line.is_empty())
        .nth(1)?
        .join(" ");
    let list = statement.strip_prefix("May use:")?;
    let names = list.split('`').skip(1).step_by(2);
    Some(names.map(str::to_owned).collect())
}

/// Checks a package with the rooms `low` and `high`, in which `changes` replace or add files.
fn check_example(changes: &[(&str, &str)]) -> Vec<String> {
    let files = [
        ("lib.rs", "mod high; mod low;"),
        (
            "high.rs",
            "//! High.\n//!\n//! May use:\n//! `low`.\nmod a;",
        ),
        ("high/a.rs", "use crate::low::b::B;"),
        (
            "low.rs",
            "//! Low.\n//!\n//! May use: no other room.\nmod b;",
        ),
        ("low/b.rs", "#[cfg(test)] use crate::high::a::A;"),
    ];
    let package = tempfile::tempdir().unwrap();
    for (name, text) in files.iter().chain(changes) {
        let file = package.path().join("src").join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }
    violations(package.path())
}

#[test]
fn a_use_of_a_room_that_is_not_listed_is_reported() {
    assert_eq!(check_example(&[]), [""; 0]);
    for (root, code) in [
        ("", "use crate::high::a::A;"),
        ("", "fn f() { m!(super::super::high::a::f()); }"),
        ("pub use high::a::A;", "use crate::A;"),
    ] {
        let root = format!("mod high; mod low; {root}");
        let wrong = check_example(&[("lib.rs", &root), ("low/b.rs", code)]);
        assert_eq!(wrong.len(), 1, "{code}: {wrong:?}");
        assert!(wrong[0].starts_with("low must not use high: "), "{wrong:?}");
        assert!(wrong[0].contains("low/b.rs:1 "), "{wrong:?}");
    }
}

#[test]
fn a_top_level_file_outside_the_rooms_is_reported() {
    let wrong = check_example(&[
        ("lib.rs", "mod high; mod low; mod stray;"),
        ("stray.rs", "//! Stray.\n//!\n//! May use: `low`."),
    ]);
    assert_eq!(wrong, ["stray.rs is outside the rooms; move it into one"]);
}

#[test]
fn a_missing_or_stale_statement_is_reported() {
    let missing = "low.rs must begin with its purpose, and then a paragraph \"May use: ...\"";
    let stale = "low.rs lists gone, which is not a room";
    for (text, expected) in [
        ("//! Low.\nmod b;", missing),
        ("//! May use: no other room.\nmod b;", missing),
        ("//! Low.\n//!\n//! May use: `gone`.\nmod b;", stale),
    ] {
        assert_eq!(check_example(&[("low.rs", text)]), [expected]);
    }
}
