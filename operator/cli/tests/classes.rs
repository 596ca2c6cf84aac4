//! The hints of `check` and `migrate` for an installation with an internal and an external class.

use serde_json::{Value, json};

use super::workplace::Workplace;

const VALUES: &str = "\
ingress:
  classes:
  - {name: external, configMap: none}
  - {name: internal, configMap: none, withoutClass: true}
";

fn ingress(namespace: &str, class: Option<&str>) -> Value {
    let mut ingress = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": namespace, "name": "web"},
        "spec": {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}},
    });
    if let Some(class) = class {
        ingress["spec"]["ingressClassName"] = class.into();
    }
    ingress
}

/// Returns standard error. The folder has `values.yaml`, `apps.yaml` and the `files`.
fn report_of(line: &str, files: &[(&str, &str)]) -> String {
    let place = Workplace::new();
    let apps = format!(
        "{}\n---\n{}\n",
        ingress("shop", Some("external")),
        ingress("wiki", None)
    );
    let usual = [("values.yaml", VALUES), ("apps.yaml", apps.as_str())];
    for (name, text) in usual.iter().chain(files) {
        std::fs::write(place.folder.path().join(name), text).unwrap();
    }
    String::from_utf8(place.run(line).stderr).unwrap()
}

#[test]
fn migrate_names_the_classes_that_select_an_ingress() {
    for (flags, expected) in [
        (
            "",
            "none has the class nginx; pass --ingress-class with one of: external, internal",
        ),
        (
            "-n wiki --ingress-class external",
            "none in the namespace wiki has the class external; pass --ingress-class with one of: internal",
        ),
        ("-n blog", "none is in the namespace blog"),
    ] {
        let line = format!("shardway migrate apps.yaml --settings values.yaml {flags}");
        assert_eq!(
            report_of(&line, &[]),
            format!("error: Ingresses in the input: 2; {expected}\n")
        );
    }
}

#[test]
fn migrate_does_not_ask_for_the_values_that_it_has() {
    let values = VALUES.replace(", withoutClass: true", "");
    let report = report_of(
        "shardway migrate apps.yaml --settings values.yaml",
        &[("values.yaml", &values)],
    );
    assert!(
        report.contains("or pass --ingress-class with one of: external, internal")
            && !report.contains("--settings"),
        "{report}"
    );
}

#[test]
fn a_mistake_in_the_values_has_its_line() {
    for (values, expected) in [
        (VALUES.replace("  - {name: ex", "\t- {name: ex"), "line 3: "),
        (
            format!("{VALUES}  classes: []\n"),
            "line 5: ingress.classes: ",
        ),
    ] {
        let report = report_of(
            "shardway check apps.yaml --settings values.yaml",
            &[("values.yaml", &values)],
        );
        let start = format!("error: read values.yaml: {expected}");
        assert!(report.starts_with(&start), "{report}");
    }
}

#[test]
fn check_names_the_flag_that_renders_a_kustomization() {
    let kustomization = "{apiVersion: kustomize.config.k8s.io/v1beta1, kind: Kustomization, resources: [apps.yaml]}";
    let report = report_of(
        "shardway check apps.yaml kustomization.yaml",
        &[("kustomization.yaml", kustomization)],
    );
    let note = "note: kustomization.yaml:1: ignored: its files are checked as they are written, \
                without its namespace and patches; pass --render\n";
    assert!(report.contains(note), "{report}");
}
