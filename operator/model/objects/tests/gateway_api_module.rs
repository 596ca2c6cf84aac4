//! Decodes the Gateway API's own manifests: its examples are valid, its invalid examples are rejected.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::path::{Path, PathBuf};

use operator_objects::decode::{Decoded, decode};
use operator_objects::manifest::{Provenance, parse};
use operator_objects::schema::not_evaluated;

const MODULE: &str = "sigs.k8s.io/gateway-api@v1.7.0";

fn manifests(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            manifests(&path, found);
        } else if path
            .extension()
            .is_some_and(|extension| extension == "yaml")
        {
            found.push(path);
        }
    }
    found.sort();
}

fn decoded(path: &Path) -> Vec<Result<Decoded, String>> {
    parse(&std::fs::read_to_string(path).unwrap())
        .into_iter()
        .map(|document| match document {
            Ok(document) => Ok(decode(&document, &Provenance::default())),
            Err(error) => Err(error.to_string()),
        })
        .collect()
}

#[test]
fn all_examples_of_supported_kinds_are_valid() {
    let Some(module) = perf_testing::go_module(MODULE) else {
        return;
    };
    let mut files = Vec::new();
    manifests(&module.join("examples"), &mut files);
    let mut valid = 0;
    for file in files {
        for document in decoded(&file) {
            match document {
                Ok(Decoded::Object(_)) => valid += 1,
                Ok(Decoded::Ignored { .. }) => {}
                other => panic!("{}: {other:?}", file.display()),
            }
        }
    }
    assert!(valid > 60, "only {valid} objects");
}

#[test]
fn all_invalid_examples_of_supported_kinds_are_rejected() {
    let Some(module) = perf_testing::go_module(MODULE) else {
        return;
    };
    let folder = module.join("hack/invalid-examples");
    let mut files = Vec::new();
    manifests(&folder, &mut files);
    let mut accepted = Vec::new();
    for file in files {
        let documents = decoded(&file);
        let ours: Vec<_> = documents
            .iter()
            .filter(|d| !matches!(d, Ok(Decoded::Ignored { .. })))
            .collect();
        if !ours.is_empty()
            && ours
                .iter()
                .all(|document| matches!(document, Ok(Decoded::Object(_))))
        {
            accepted.push(file.strip_prefix(&folder).unwrap().display().to_string());
        }
    }
    assert_eq!(accepted, Vec::<String>::new(), "invalid, but accepted");
}

#[test]
fn all_rules_and_keywords_are_evaluated() {
    assert_eq!(not_evaluated(), Vec::<String>::new());
}
