//! The pages for users are complete, and their links have targets.

use std::fs;
use std::path::{Path, PathBuf};

use crate::workspace::root;

fn pages_below(folder: &Path, found: &mut Vec<PathBuf>) {
    for path in fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if path.is_dir() {
            pages_below(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
}

/// The anchor of a heading, as GitHub derives it.
fn anchor(line: &str) -> Option<String> {
    let heading = line
        .strip_prefix('#')?
        .trim_start_matches('#')
        .trim()
        .to_lowercase();
    let kept = heading
        .chars()
        .filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    Some(kept.collect::<String>().replace(' ', "-"))
}

/// The targets of a page's relative links, with their anchors.
fn relative_links(text: &str) -> impl Iterator<Item = &str> {
    // A regular expression between backticks can look like a link.
    let outside_code = text.lines().flat_map(|line| line.split('`').step_by(2));
    let starts = outside_code.flat_map(|part| part.split("](").skip(1));
    let links = starts.filter_map(|rest| rest.split(')').next());
    links.filter(|link| !link.contains("://"))
}

/// The files to which the tables of a page link.
fn listed_in_tables(page: &Path) -> Vec<PathBuf> {
    let text = fs::read_to_string(page).unwrap();
    let rows = text.lines().filter(|line| line.starts_with('|'));
    let files = rows
        .flat_map(relative_links)
        .filter_map(|link| link.split('#').next());
    files
        .filter_map(|file| page.with_file_name(file).canonicalize().ok())
        .collect()
}

#[test]
fn the_readme_is_short() {
    const LINES_MAX: usize = 120;
    // Without this limit, long lines would satisfy the first one.
    const COLUMNS_MAX: usize = 160;
    let text = fs::read_to_string(root().join("README.md")).unwrap();
    let lines = text.lines().count();
    assert!(
        lines <= LINES_MAX,
        "README.md has {lines} lines; move details to docs/"
    );
    for line in text.lines() {
        assert!(line.chars().count() <= COLUMNS_MAX, "too long: {line}");
    }
}

/// An index is a `README.md` that the README's table lists.
#[test]
fn each_page_of_the_manual_is_in_the_readme_or_an_index() {
    let mut listed = listed_in_tables(&root().join("README.md"));
    let indexes = listed.iter().filter(|page| page.ends_with("README.md"));
    let in_indexes = Vec::from_iter(indexes.flat_map(|index| listed_in_tables(index)));
    listed.extend(in_indexes);
    let mut pages = Vec::new();
    pages_below(&root().join("docs"), &mut pages);
    pages.retain(|page| !listed.contains(&page.canonicalize().unwrap()));
    assert!(pages.is_empty(), "no table lists {pages:#?}");
}

#[test]
fn every_relative_link_has_a_target() {
    let mut pages = Vec::from(
        [
            "CHANGELOG.md",
            "README.md",
            "perf/README.md",
            "perf/tests/neighbours/README.md",
        ]
        .map(|page| root().join(page)),
    );
    for folder in [
        ".github",
        "api/examples",
        "docs",
        "helm",
        "operator/design",
        "perf/results",
        "runbooks",
    ] {
        pages_below(&root().join(folder), &mut pages);
    }
    let mut broken = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        for link in relative_links(&text) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() {
                page.clone()
            } else {
                page.with_file_name(file)
            };
            let has_heading = || {
                fs::read_to_string(&target).is_ok_and(|text| {
                    text.lines()
                        .filter_map(anchor)
                        .any(|anchor| anchor == heading)
                })
            };
            if !target.exists() || !heading.is_empty() && !has_heading() {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_flag_of_the_access_log_is_explained() {
    let read = |path: &str| fs::read_to_string(root().join(path)).unwrap();
    let page = read("docs/troubleshooting.md");
    for source in [
        "shard-proxy/table/src/message/cause.rs",
        "shard-proxy/forward/src/cause.rs",
    ] {
        let text = read(source);
        let rows = text
            .lines()
            .filter(|line| line.trim_start().starts_with(char::is_uppercase));
        let flags: Vec<&str> = rows
            .filter_map(|row| row.split_once(" = \"")?.1.split('"').next())
            .collect();
        assert!(flags.len() > 10, "{source} has no table of causes");
        for flag in flags {
            assert!(page.contains(&format!("`{flag}`")), "{flag}");
        }
    }
}
