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

#[test]
fn every_relative_link_has_a_target() {
    let mut pages = vec![root().join("README.md"), root().join("perf/README.md")];
    for folder in [
        ".github",
        "api/examples",
        "docs",
        "helm",
        "operator/design",
        "runbooks",
    ] {
        pages_below(&root().join(folder), &mut pages);
    }
    let mut broken = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        let links = text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("http")) {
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
