//! Pure code takes time and input as arguments: no tokio, clocks, files, sockets, threads or environment variables.
//!
//! `[pure]` at the end of a file's first line marks its module and all modules below it. In the code map it marks packages.

use std::collections::BTreeSet;
use std::fs;

use super::packages::members;
use super::source::{self, Module};
use crate::workspace::root;

/// What pure code must not use. A time that was read elsewhere is an argument like any other.
const EFFECTS: &[&str] = &[
    "tokio",
    "Instant::now",
    "SystemTime::now",
    "std::fs",
    "api_atomic_file",
    "std::env",
    "std::process",
    "std::thread",
    "TcpListener",
    "TcpStream",
    "UdpSocket",
    "UnixStream",
];

#[test]
fn pure_code_has_no_effects() {
    let pure_packages = pure_in_code_map();
    assert!(
        pure_packages.contains("operator/model/translate"),
        "{pure_packages:?}"
    );
    let mut wrong = Vec::new();
    for (package, dependencies) in members() {
        let modules = source::modules(&root().join(&package));
        let is_marked = |path: &[String]| {
            modules
                .get(path)
                .is_some_and(|module| module.is_marked_pure)
        };
        let is_pure = pure_packages.contains(&package) || is_marked(&[]);
        if is_pure && let Some(tokio) = dependencies.iter().find(|name| name.starts_with("tokio")) {
            wrong.push(format!(
                "{package} is [pure] and must not depend on {tokio}"
            ));
        }
        for (path, module) in &modules {
            if !is_pure && !(1..=path.len()).any(|length| is_marked(&path[..length])) {
                continue;
            }
            let effects = effects(module);
            if !effects.is_empty() {
                let effects = effects.join(", ");
                wrong.push(format!("{} is [pure] but uses {effects}", module.file));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Packages of the code map's rows that say `[pure]`.
fn pure_in_code_map() -> BTreeSet<String> {
    let text = fs::read_to_string(root().join("operator/design/README.md")).unwrap();
    let rows = text
        .lines()
        .filter(|line| line.starts_with("| `") && line.contains("[pure]"));
    let cells = rows.filter_map(|row| row.split('|').nth(1));
    // Every second part is between backticks.
    let names = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
    names
        .map(|name| name.trim_end_matches('/').to_owned())
        .collect()
}

/// Each effect with the first line that has it.
fn effects(module: &Module) -> Vec<String> {
    let paths = source::paths_and_words(&module.tokens);
    let first_use = |effect: &&str| {
        let parts: Vec<&str> = effect.split("::").collect();
        let found = paths
            .iter()
            .find(|used| used.path.windows(parts.len()).any(|here| here == parts));
        found.map(|used| format!("{effect} (line {})", used.line))
    };
    EFFECTS.iter().filter_map(first_use).collect()
}
