//! Statuses for the manifests of the official conformance suites, in `testdata/conformance/*.out.yaml`. Includes the tests whose
//! features are supported. Where the statuses of v1.6.3 differ from those of v1.7.0, there is a file `*.v1.6.3.out.yaml`. The manifests are
//! in Go's module cache.

use crate::common::golden;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api::PoolKey;
use golden::{Loaded, check, render_statuses};
use operator_translate::{FEATURES, Settings, Translation};

/// The suites, newest first.
const VERSIONS: [&str; 2] = ["v1.7.0", "v1.6.3"];

/// A test of the suite.
#[derive(Debug)]
struct Case {
    /// Names of the required features.
    features: BTreeSet<String>,
    /// Paths of the manifests in the suite's folder.
    manifests: Vec<String>,
}

/// The elements of a Go list that begins after `field`.
fn list<'t>(text: &'t str, field: &str) -> impl Iterator<Item = &'t str> {
    let from = text.find(field).map_or("", |at| &text[at..]);
    let from = from.find('{').map_or("", |at| &from[at + 1..]);
    let inner = from.find('}').map_or("", |end| &from[..end]);
    inner
        .split([',', '\n'])
        .map(|word| word.trim().trim_matches('"'))
        .filter(|word| !word.is_empty())
}

/// All tests, by their short names.
fn cases(suite: &Path) -> BTreeMap<String, Case> {
    let mut cases = BTreeMap::new();
    for file in std::fs::read_dir(suite.join("tests")).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "go") {
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        for test in text.split("ShortName:").skip(1) {
            let name = test.split('"').nth(1).unwrap_or_default();
            let features = list(test, "Features:")
                .filter_map(|word| word.strip_prefix("features.Support"))
                .map(str::to_owned);
            cases.insert(
                name.to_owned(),
                Case {
                    features: features.collect(),
                    manifests: list(test, "Manifests:").map(str::to_owned).collect(),
                },
            );
        }
    }
    cases
}

/// Certificates that the suite creates before its tests.
const SECRETS: &[(&str, &str, &str)] = &[
    ("gateway-conformance-web-backend", "certificate", "*"),
    (
        "gateway-conformance-infra",
        "tls-validity-checks-certificate",
        "*,*.org,*.wildcard.org",
    ),
    (
        "gateway-conformance-infra",
        "tls-terminate-checks-certificate",
        "tls.example.com",
    ),
];

fn load(suite: &Path, manifests: &[String]) -> Loaded {
    let mut loaded = Loaded::default();
    loaded.apply(
        "{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: shardway}, spec: {controllerName: shardway.dev/gateway-controller}}",
    );
    for (namespace, name, names) in SECRETS {
        loaded.apply(&format!(
            "{{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {{namespace: {namespace}, name: {name}, annotations: {{test/certificate: '{names}'}}}}}}"
        ));
    }
    let base = ["base/manifests.yaml".to_owned()];
    for manifest in base.iter().chain(manifests) {
        let text = std::fs::read_to_string(suite.join(manifest)).unwrap();
        let text = text
            .replace("{GATEWAY_CLASS_NAME}", "shardway")
            .replace("{GATEWAY_CONTROLLER_NAME}", api::CONTROLLER_NAME)
            .replace("PLACEHOLDER_UNUSABLE_ADDRS", "192.0.2.1")
            .replace("PLACEHOLDER_USABLE_ADDRS", "10.1.0.1");
        loaded.apply(&text);
    }
    loaded
}

fn translated(loaded: &mut Loaded) -> Translation {
    let settings = Settings {
        pool: Some(PoolKey::new("shardway-system", "default")),
        ..Settings::default()
    };
    let mut translation = Translation::with(settings);
    translation.update(&loaded.index, std::mem::take(&mut loaded.dirty));
    translation
}

#[test]
fn statuses_of_the_conformance_suites_objects() {
    let mut failures = Vec::new();
    for version in VERSIONS {
        let module = format!("sigs.k8s.io/gateway-api/conformance@{version}");
        if let Some(suite) = perf_testing::go_module(&module) {
            failures.extend(compare(&suite, version));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn compare(suite: &Path, version: &str) -> Vec<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/conformance");
    let claimed: BTreeSet<&str> = FEATURES.iter().map(|feature| feature.name).collect();
    let mut base = load(suite, &[]);
    let before = translated(&mut base);
    let mut failures = Vec::new();
    let mut run = String::new();
    for (name, case) in cases(suite) {
        if !case.features.iter().all(|of| claimed.contains(of.as_str())) {
            continue;
        }
        run.push_str(&format!("{name}\n"));
        let mut loaded = load(suite, &case.manifests);
        let after = translated(&mut loaded);
        // Statuses that the test's manifests do not change are left out.
        let same: Vec<_> = before
            .statuses()
            .filter(|(key, status)| after.status(key).as_ref() == Some(status))
            .map(|(key, _)| key)
            .collect();
        let notes = loaded.notes.split_off(base.notes.len());
        let rendered = render_statuses(&after, &notes, &same);
        let newest = folder.join(format!("{name}.out.yaml"));
        let is_equal = || std::fs::read_to_string(&newest).is_ok_and(|text| text == rendered);
        if version == VERSIONS[0] {
            failures.extend(check(&newest, &rendered).err());
        } else if !is_equal() {
            let own = folder.join(format!("{name}.{version}.out.yaml"));
            failures.extend(check(&own, &rendered).err());
        }
    }
    failures.extend(check(&folder.join(format!("tests.{version}.txt")), &run).err());
    failures
}
