//! Names of our packages, and which of them may depend on which.

use std::collections::BTreeMap;
use std::fs;

use crate::workspace::{member_paths, package_name, root};

/// Each package, and the packages of ours that it may depend on. `*` means all with the same start. Tests may use any.
#[rustfmt::skip] // a table
const ALLOWED: &[(&str, &str)] = &[
    ("api*",                    "api*"),
    ("operator-objects",        "api*"),
    ("operator-placement",      "api*"),
    ("operator-consensus",      "api*"),
    ("operator-identity",       "api*"),
    ("operator-etcd",           "api* operator-consensus"),
    // Its watches must catch up together with those of the source.
    ("operator-infrastructure", "api* operator-kubernetes"),
    ("operator-source",         "api* operator-objects"),
    ("operator-index",          "api* operator-objects"),
    ("operator-ingress",        "api* operator-objects operator-index"),
    // It reports with the verdicts of Ingresses.
    ("operator-envoy",          "api* operator-objects operator-ingress"),
    ("operator-translate",      "api* operator-objects operator-index"),
    // Compares two states with the table that shards use.
    ("operator-effects",        "api* shard-proxy-table"),
    ("operator-neighbourhood",  "api* operator-effects operator-objects operator-index operator-ingress operator-translate"),
    ("operator-last-good",      "api* operator-neighbourhood operator-objects operator-index operator-ingress operator-translate"),
    ("operator-versions",       "api* operator-effects operator-last-good operator-neighbourhood operator-objects operator-index operator-ingress operator-translate operator-scaling operator-slo"),
    ("operator-planner",        "api* operator-versions operator-objects operator-index operator-ingress operator-translate operator-placement operator-scaling operator-slo"),
    ("operator-kubeconfig",     ""),
    ("operator-echo",           ""),
    ("operator-slo",            "api*"),
    ("operator-scaling",        "api* operator-placement"),
    ("operator-status",         "api* operator-objects operator-index operator-ingress operator-translate"),
    ("operator-kubernetes",     "api* operator-kubeconfig operator-objects operator-status"),
    ("operator-distribute",     "api* operator-identity"),
    ("operator-peers",          "api* operator-identity operator-consensus operator-distribute"),
    ("operator-views",          "api* operator-effects operator-explain operator-neighbourhood operator-objects operator-index operator-ingress operator-translate operator-placement operator-planner operator-versions operator-slo operator-source operator-status shard-proxy-table"),
    ("operator-client",         ""),
    ("operator-write",          "api* operator-objects"),
    ("operator-pipeline",       "api* operator-*"),
    // Explains a request with the table that shards use.
    ("operator-explain",        "api* operator-client shard-proxy-table"),
    // It holds no objects, so it needs neither the index nor the translation.
    ("operator-console",        "api* operator-client operator-explain operator-kubeconfig operator-objects operator-source operator-write"),
    ("operator-sim",            "api* operator-* shard-proxy-subscribe shard-proxy-table"),
    // It contains the operator, and `cargo install` builds the shard with it.
    ("operator-cli",            "api* operator shard-proxy operator-client operator-console operator-effects operator-envoy operator-explain operator-echo operator-kubeconfig operator-objects operator-source operator-index operator-ingress operator-status operator-translate operator-write shard-proxy-table"),
    ("operator",                "api* operator-*"),
    ("shard-proxy-table",       "api*"),
    ("shard-proxy-http2",       "api* shard-proxy-table"),
    ("shard-proxy-forward",     "api* shard-proxy-http2 shard-proxy-table"),
    ("shard-proxy-subscribe",   "api* shard-proxy-table"),
    ("shard-proxy",             "api* shard-proxy-*"),
    ("perf-*",                  "*"),
    // It is built before each task, so its dependencies have none of their own.
    ("xtask",                   "perf-conda perf-testing"),
];

/// Paths of the workspace's members, with the names of all packages that they depend on outside tests.
pub(super) fn members() -> BTreeMap<String, Vec<String>> {
    member_paths()
        .unwrap()
        .into_iter()
        .map(|path| {
            let manifest = fs::read_to_string(root().join(&path).join("Cargo.toml")).unwrap();
            let mut section = "";
            let mut names = Vec::new();
            for line in manifest.lines() {
                if line.starts_with('[') {
                    section = line;
                } else if section.ends_with("dependencies]") && !section.contains("dev-") {
                    let name = line.split(['.', ' ', '=']).next().unwrap();
                    names.extend(
                        (!name.is_empty() && !name.starts_with('#')).then(|| name.to_owned()),
                    );
                }
            }
            (path, names)
        })
        .collect()
}

fn matches(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(start) => name.starts_with(start),
        None => name == pattern,
    }
}

#[test]
fn packages_depend_only_on_those_that_are_allowed() {
    let ours = ["api", "operator", "shard-proxy", "perf", "xtask"];
    let is_ours = |name: &&String| {
        let mut starts = ours.iter();
        starts.any(|start| *name == start || name.starts_with(&format!("{start}-")))
    };
    let mut wrong = Vec::new();
    for (path, dependencies) in members() {
        let name = package_name(&path);
        let Some((_, allowed)) = ALLOWED.iter().find(|(pattern, _)| matches(pattern, &name)) else {
            wrong.push(format!("{name} has no row in ALLOWED"));
            continue;
        };
        for dependency in dependencies.iter().filter(is_ours) {
            if !allowed
                .split(' ')
                .any(|pattern| matches(pattern, dependency))
            {
                wrong.push(format!("{name} must not depend on {dependency}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_package_is_named_as_its_path() {
    for path in members().into_keys() {
        let manifest = fs::read_to_string(root().join(&path).join("Cargo.toml")).unwrap();
        let name = format!("name = \"{}\"", package_name(&path));
        assert!(
            manifest.lines().any(|line| line == name),
            "{path} must have {name}"
        );
    }
}

#[test]
fn one_crypto_provider_is_in_the_graph() {
    let mut cargo = crate::workspace::cargo();
    cargo.args([
        "tree",
        "--locked",
        "--workspace",
        "--edges",
        "normal,build",
        "--prefix",
        "none",
    ]);
    let output = cargo.output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let tree = String::from_utf8(output.stdout).unwrap();
    let contains = |name: &str| {
        tree.lines()
            .any(|line| line.starts_with(&format!("{name} v")))
    };
    assert!(contains("aws-lc-rs"));
    for refused in ["ring", "openssl-sys", "native-tls", "serde_yaml"] {
        assert!(!contains(refused), "{refused} is in the graph");
    }
}

/// Cargo links a program for each file in `tests`, unless `autotests` is off. Then it silently ignores a file that is not a module.
#[test]
fn the_test_files_of_a_package_are_modules_of_one_program() {
    for path in members().into_keys() {
        let folder = root().join(&path);
        let read = |name: &str| fs::read_to_string(folder.join(name)).unwrap_or_default();
        let entries = fs::read_dir(folder.join("tests")).into_iter().flatten();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let names =
            Vec::from_iter(names.filter_map(|name| Some(name.strip_suffix(".rs")?.to_owned())));
        let (manifest, main) = (read("Cargo.toml"), read("tests/main.rs"));
        if !manifest.contains("autotests = false") {
            assert!(
                names.len() < 2,
                "{path} needs tests/main.rs, as operator/replicate/peers has"
            );
            continue;
        }
        for name in names {
            let is_used = main.contains(&format!("mod {name};"))
                || manifest.contains(&format!("\"tests/{name}.rs\""));
            assert!(is_used, "{path}/tests/main.rs lacks `mod {name};`");
        }
    }
}

/// Such a target saves a compilation and a link, but Cargo would silently ignore its first test.
#[test]
fn a_target_without_a_test_program_has_no_test() {
    fn has_test(path: &std::path::Path) -> bool {
        match fs::read_dir(path) {
            Ok(mut entries) => entries.any(|entry| has_test(&entry.unwrap().path())),
            Err(_) => {
                let text = fs::read_to_string(path).unwrap();
                ["#[test]", "::test", "cfg(test)"]
                    .iter()
                    .any(|sign| text.contains(sign))
            }
        }
    }
    for path in members().into_keys() {
        let folder = root().join(&path);
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        for target in manifest
            .split("\n[")
            .filter(|table| table.contains("\ntest = false"))
        {
            let program = target.split('"').find(|text| text.starts_with("src/bin/"));
            let sources = folder.join(program.unwrap_or("src"));
            assert!(
                !has_test(&sources),
                "{path}: remove `test = false` from [{target}"
            );
        }
    }
}
