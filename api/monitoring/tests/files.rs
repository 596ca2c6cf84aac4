//! The generated files are current, and all names in queries and pages exist.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use api_monitoring::{DASHBOARDS, rules};
use api_telemetry::names;

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap_or_default()
}

/// The values of a field of all rules.
fn of_rules(field: &str) -> BTreeSet<String> {
    rules::file(1)
        .lines()
        .filter_map(|line| Some(line.split_once(&format!("- {field}: "))?.1.to_owned()))
        .collect()
}

fn generated() -> Vec<(String, String)> {
    let rows = names::ALL
        .iter()
        .map(|desc| format!("| `{}` | {} |\n", desc.name, desc.help));
    let head = "# Metrics\n\nGenerated from `api/support/telemetry/src/names.rs`. Counters have the suffix `_total`.\n\n| name | meaning |\n|---|---|\n";
    let folder = "helm/shardway/monitoring";
    let mut files = vec![
        (format!("{folder}/rules.yaml"), rules::file(1)),
        (
            "docs/reference/metrics.md".into(),
            head.to_owned() + &String::from_iter(rows),
        ),
    ];
    for dashboard in DASHBOARDS {
        for (program, mut json) in [
            ("grafana", dashboard.grafana()),
            ("perses", dashboard.perses()),
        ] {
            json.sort_all_objects();
            files.push((
                format!("{folder}/{program}/{}.json", dashboard.name),
                format!("{json:#}\n"),
            ));
        }
    }
    files
}

#[test]
fn the_generated_files_are_current() {
    for (name, text) in generated() {
        if std::env::var_os("REWRITE").is_some() {
            fs::write(path(&name), &text).unwrap();
        }
        assert!(
            read(&name) == text,
            "{name}: run REWRITE=1 cargo test --package api-monitoring"
        );
    }
}

#[test]
fn queries_and_pages_use_only_metrics_that_exist() {
    let mut known = of_rules("record");
    for suffix in ["", "_total", "_bucket", "_sum", "_count"] {
        known.extend(
            names::ALL
                .iter()
                .map(|desc| format!("{}{suffix}", desc.name)),
        );
    }
    let pages = ["docs", "docs/reference", "runbooks"]
        .into_iter()
        .flat_map(|folder| fs::read_dir(path(folder)).unwrap())
        .filter_map(|entry| fs::read_to_string(entry.unwrap().path()).ok());
    for text in generated().into_iter().map(|(_, text)| text).chain(pages) {
        for word in text.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':') {
            let is_metric = ["shardway_", "shardway:", "process_", "http_server"]
                .iter()
                .any(|prefix| word.starts_with(prefix));
            let is_image = word == concat!("shardway:", env!("CARGO_PKG_VERSION_MAJOR"));
            assert!(is_image || !is_metric || known.contains(word), "{word}");
        }
    }
}

#[test]
fn each_alert_has_a_runbook_a_rule_test_and_a_fault() {
    let pages = fs::read_dir(path("runbooks")).unwrap().map(|entry| {
        entry
            .unwrap()
            .file_name()
            .to_string_lossy()
            .replace(".md", "")
    });
    assert_eq!(
        BTreeSet::from_iter(pages.filter(|name| name.starts_with("Shardway"))),
        of_rules("alert")
    );
    for alert in of_rules("alert") {
        let page = read(&format!("runbooks/{alert}.md"));
        assert_eq!(
            Vec::from_iter(page.lines().filter_map(|line| line.strip_prefix("## "))),
            ["Meaning", "Impact", "Diagnosis", "Mitigation"]
        );
        for file in [
            "runbooks/README.md",
            "api/monitoring/rules.test.yaml",
            "perf/tests/e2e/tests/observe/alerts.rs",
        ] {
            assert!(read(file).contains(&alert), "{file} lacks {alert}");
        }
    }
}
