//! The modules of a package form no cycle.
//!
//! A module and the modules below it may use each other. Between two modules of the same parent, with all that is below them, uses
//! go in one direction only: then each can be read, tested and moved without the others.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::source::{self, Module, ModulePath, Used};
use crate::workspace::root;

/// Packages that still have cycles, with the number of modules in them. A number must never grow; lower it when it has shrunk.
const KNOWN: &[(&str, usize)] = &[
    ("api", 2),
    ("operator/sources/kubernetes", 2),
    ("perf/tests/cluster", 2),
];

/// Uses between the modules of one parent, each with a place where it is.
pub(super) type Uses = BTreeMap<String, BTreeMap<String, String>>;

#[test]
fn modules_form_no_cycle() {
    let mut wrong = Vec::new();
    for package in super::packages::members().keys() {
        let mut cycles = Vec::new();
        let mut count = 0;
        for uses in between_siblings(&source::modules(&root().join(package))).values() {
            let members = in_cycles(uses);
            count += members.len();
            cycles.extend(
                members
                    .iter()
                    .filter_map(|member| shortest_cycle(uses, member)),
            );
        }
        let known = KNOWN
            .iter()
            .find(|(name, _)| name == package)
            .map_or(0, |(_, n)| *n);
        if count > known {
            cycles.sort_by_key(Vec::len);
            let shortest = cycles
                .first()
                .map(|cycle| cycle.join("\n    "))
                .unwrap_or_default();
            wrong.push(format!("{package}: {count} modules in cycles, {known} allowed; the shortest cycle:\n    {shortest}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_cycle_through_an_imported_parent_is_found() {
    let package = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(package.path().join("src/room")).unwrap();
    for (file, text) in [
        ("src/lib.rs", "mod room;"),
        ("src/room.rs", "mod a; mod b;"),
        ("src/room/a.rs", "use crate::room::b::B;"),
        ("src/room/b.rs", "use crate::room; struct B(room::a::A);"),
    ] {
        std::fs::write(package.path().join(file), text).unwrap();
    }
    let siblings = between_siblings(&source::modules(package.path()));
    let members = in_cycles(&siblings[&vec!["room".to_owned()]]);
    assert_eq!(members.into_iter().collect::<Vec<_>>(), ["a", "b"]);
}

/// For each module, the uses between its children.
pub(super) fn between_siblings(
    modules: &BTreeMap<ModulePath, Module>,
) -> BTreeMap<ModulePath, Uses> {
    let used = |module: &Module| source::paths(&module.tokens);
    let used: BTreeMap<_, _> = modules
        .iter()
        .map(|(path, module)| (path, used(module)))
        .collect();
    let mut siblings: BTreeMap<ModulePath, Uses> = BTreeMap::new();
    for (from, used_here) in &used {
        for one in used_here {
            let Some(to) = resolve(&used, from, &one.path, 8) else {
                continue;
            };
            let common = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
            let (Some(a), Some(b)) = (from.get(common), to.get(common)) else {
                continue; // one is above the other
            };
            let uses = siblings.entry(from[..common].to_vec()).or_default();
            uses.entry(b.clone()).or_default();
            let place = format!(
                "{}:{} uses {}",
                modules[*from].file,
                one.line,
                one.path.join("::")
            );
            uses.entry(a.clone())
                .or_default()
                .entry(b.clone())
                .or_insert(place);
        }
    }
    siblings
}

/// The module that defines what `path` names in the module `from`. Follows `use` and `pub use`, at most `depth` times.
fn resolve(
    used: &BTreeMap<&ModulePath, Vec<Used>>,
    from: &ModulePath,
    path: &[String],
    depth: usize,
) -> Option<ModulePath> {
    let mut module = from.clone();
    let mut rest = path;
    match rest.first()?.as_str() {
        "crate" => module.clear(),
        "super" => {
            module.pop();
        }
        "self" => {}
        first => {
            module.push(first.to_owned());
            if !used.contains_key(&module) {
                // After `use crate::a;`, the path `a::b` can name a sibling of this module.
                let import = used[from].iter().find(|import| {
                    import.imported_as.as_deref() == Some(first) && import.path[0] != first
                })?;
                let whole = [&import.path, &rest[1..]].concat();
                return resolve(used, from, &whole, depth.checked_sub(1)?);
            }
        }
    }
    rest = &rest[1..];
    while let Some(name) = rest.first() {
        if name == "super" {
            module.pop();
        } else {
            module.push(name.clone());
            if !used.contains_key(&module) {
                module.pop();
                let imported = used[&module]
                    .iter()
                    .find(|one| one.imported_as.as_ref() == Some(name));
                let further = imported.filter(|one| depth > 0 && one.path != path);
                return further
                    .and_then(|one| resolve(used, &module, &one.path, depth - 1))
                    .or(Some(module));
            }
        }
        rest = &rest[1..];
    }
    Some(module)
}

/// Modules that use themselves through others.
fn in_cycles(uses: &Uses) -> BTreeSet<&String> {
    let is_in_cycle = |module: &&String| shortest_cycle(uses, module).is_some();
    uses.keys().filter(is_in_cycle).collect()
}

/// The places of the shortest way from a module back to itself.
fn shortest_cycle(uses: &Uses, start: &String) -> Option<Vec<String>> {
    let mut queue = VecDeque::from([(start, Vec::new())]);
    let mut seen = BTreeSet::new();
    while let Some((module, way)) = queue.pop_front() {
        for (next, place) in &uses[module] {
            let mut way = way.clone();
            way.push(place.clone());
            if next == start {
                return Some(way);
            }
            if seen.insert(next) {
                queue.push_back((next, way));
            }
        }
    }
    None
}
