//! The pages for users are complete, and their links have targets.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::docs::{self, links};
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

#[test]
fn the_site_has_each_page_of_the_manual() {
    let listed = docs::pages().unwrap();
    let mut pages = Vec::new();
    for folder in ["docs", "runbooks"] {
        pages_below(&root().join(folder), &mut pages);
    }
    pages.retain(|page| {
        let page = page.strip_prefix(root()).unwrap();
        !listed.contains(page) && page != Path::new(docs::SUMMARY)
    });
    assert!(pages.is_empty(), "{} lacks {pages:#?}", docs::SUMMARY);
}

/// Edge cases belong in the reference.
#[test]
fn the_prose_outside_the_reference_stays_short() {
    const WORDS_MAX: usize = 35_000;
    let mut pages = vec![root().join("README.md")];
    for folder in ["docs", "runbooks"] {
        pages_below(&root().join(folder), &mut pages);
    }
    pages.retain(|page| !page.starts_with(root().join("docs/reference")));
    let words = pages.iter().map(|page| {
        let text = fs::read_to_string(page).unwrap();
        let words = text.split("```").step_by(2).flat_map(str::split_whitespace);
        words
            .filter(|word| word.contains(char::is_alphanumeric))
            .count()
    });
    let words: usize = words.sum();
    assert!(words <= WORDS_MAX, "{words} words");
}

#[test]
fn each_task_has_a_manifest_a_request_its_output_and_the_usual_mistake() {
    let mut pages = Vec::new();
    pages_below(&root().join("docs/tasks"), &mut pages);
    for page in pages.iter().filter(|page| !page.ends_with("README.md")) {
        let text = fs::read_to_string(page).unwrap();
        for part in [
            "```yaml\n",
            "```sh\n",
            "```text\n",
            "\n## The usual mistake\n",
        ] {
            assert!(text.contains(part), "{} lacks {part:?}", page.display());
        }
    }
}

#[test]
fn the_list_of_all_tasks_has_each_task_of_the_summary() {
    let linked = |page: &str, from: &str, to: &str| -> BTreeSet<PathBuf> {
        let page = root().join(page);
        let text = fs::read_to_string(&page).unwrap();
        let section = text.split_once(from).unwrap().1.split(to).next().unwrap();
        let links = links::relative(section).into_iter();
        links.map(|link| link.file(&page)).collect()
    };
    let mut summary = linked(docs::SUMMARY, "(tasks/README.md)", "\n# ");
    let list = linked("docs/tasks/README.md", "## All tasks", "\n## ");
    assert!(summary.len() > 30, "{summary:#?}");
    summary.retain(|page| !list.contains(page));
    assert!(summary.is_empty(), "All tasks lacks {summary:#?}");
}

/// A new installation never needs the term, so only readers who upgrade should meet it.
#[test]
fn only_the_upgrade_guide_speaks_of_format_levels() {
    const UPGRADE_GUIDE: [&str; 3] = [
        "docs/upgrades.md",
        "docs/reference/recovery.md",
        "runbooks/rollback.md",
    ];
    const GENERATED: [&str; 5] = ["annotations", "conditions", "crds", "flags", "metrics"];
    let mut pages = vec![root().join("README.md")];
    for folder in ["api/examples", "docs", "runbooks"] {
        pages_below(&root().join(folder), &mut pages);
    }
    let guide = UPGRADE_GUIDE.map(|page| root().join(page));
    let generated = GENERATED.map(|name| root().join(format!("docs/reference/{name}.md")));
    pages.retain(|page| !guide.contains(page) && !generated.contains(page));
    let mut found = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap().to_lowercase();
        for (index, line) in text.lines().enumerate() {
            // A page can quote a message of the programs.
            let mut prose = line.split(['`', '"']).step_by(2);
            if prose.any(|part| part.contains("format level")) {
                found.push(format!("{}:{}", page.display(), index + 1));
            }
        }
    }
    assert!(
        found.is_empty(),
        "move these statements to docs/reference/recovery.md: {found:#?}"
    );
}

#[test]
fn every_relative_link_has_a_target() {
    let mut pages = Vec::from(
        [
            "CHANGELOG.md",
            "README.md",
            "perf/README.md",
            "perf/goals.md",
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
        for link in links::relative(&text) {
            let (target, heading) = (link.file(&page), link.anchor);
            let has_heading = || {
                fs::read_to_string(&target).is_ok_and(|text| {
                    text.lines()
                        .filter_map(anchor)
                        .any(|anchor| anchor == heading)
                })
            };
            if !target.exists() || !heading.is_empty() && !has_heading() {
                broken.push(format!("{}: {}#{heading}", page.display(), link.path));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_flag_of_the_access_log_is_explained() {
    let read = |path: &str| fs::read_to_string(root().join(path)).unwrap();
    let page = read("docs/reference/response-flags.md");
    for source in [
        "shard-proxy/table/src/message/cause.rs",
        "shard-proxy/table/src/message/connection_cause.rs",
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
