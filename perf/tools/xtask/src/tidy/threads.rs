//! The operator and the shard start threads only with `api-progress`, so that each has to show
//! its progress. Scoped threads are allowed: the watchdog sees them through the one that waits.

use proc_macro2::TokenStream;

use super::packages::members;
use super::source;
use crate::workspace::root;

/// Packages of the command line and the console, and the implementation.
const EXEMPT: &[&str] = &["operator/cli", "operator/user/echo", "api/support/progress"];

#[test]
fn threads_start_with_a_pulse() {
    let mut wrong = Vec::new();
    for package in members().into_keys() {
        if package.starts_with("perf/") || EXEMPT.contains(&package.as_str()) {
            continue;
        }
        for module in source::modules(&root().join(&package)).values() {
            let lines = unwatched_starts(&module.tokens).into_iter();
            wrong.extend(lines.map(|line| format!("{}:{line}", module.file)));
        }
    }
    assert!(
        wrong.is_empty(),
        "use api_progress::spawn or api_progress::runtime in:\n{}",
        wrong.join("\n")
    );
}

#[test]
fn each_way_to_start_a_thread_is_found() {
    for (text, count) in [
        ("std::thread::spawn(work);", 1),
        ("use std::thread::{sleep, spawn};", 1),
        ("thread::Builder::new().spawn(work);", 1),
        ("Builder::new_multi_thread().build(); Runtime::new();", 2),
        ("#[tokio::main] async fn main() {}", 1),
        ("thread::Builder::new().spawn_scoped(scope, work);", 0),
        (
            "thread::Builder::new().spawn_scoped(s, a); thread::Builder::new().spawn(b);",
            2,
        ),
        ("api_progress::spawn(name, kind, work);", 0),
    ] {
        assert_eq!(
            unwatched_starts(&source::tokens(text)).len(),
            count,
            "{text}"
        );
    }
}

/// The lines that start a thread without a pulse.
fn unwatched_starts(tokens: &TokenStream) -> Vec<usize> {
    let paths = source::paths_and_words(tokens);
    let lines = |name: &str| -> Vec<usize> {
        let parts: Vec<&str> = name.split("::").collect();
        let found = paths
            .iter()
            .filter(|used| used.path.windows(parts.len()).any(|here| here == parts));
        found.map(|used| used.line).collect()
    };
    let mut found = lines("thread::Builder");
    if found.len() <= lines("spawn_scoped").len() {
        found.clear();
    }
    for name in [
        "thread::spawn",
        "new_multi_thread",
        "Runtime::new",
        "tokio::main",
    ] {
        found.extend(lines(name));
    }
    found
}
