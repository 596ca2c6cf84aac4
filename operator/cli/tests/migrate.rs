//! What `shardway migrate` does with files as users save them.

use std::process::Command;

const PROTECTED: &str = "\
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: admin
  annotations:
    nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8
spec:
  rules: [{host: a.test, http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]}}]
---
";
const PUBLIC: &str = "\
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: public}
spec:
  rules: [{host: a.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]}}]
";

/// Returns the exit code, standard output and standard error.
fn migrate(text: &str) -> (Option<i32>, String, String) {
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    std::fs::write(&file, text).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_shardway"));
    let output = command.arg("migrate").arg(file.path()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (
        output.status.code(),
        text(output.stdout),
        text(output.stderr),
    )
}

#[test]
fn a_file_from_windows_gives_the_same_result() {
    let text = [PROTECTED, PUBLIC].concat();
    let clean = migrate(&text);
    assert!(
        clean.0 == Some(0) && clean.1.contains("10.0.0.0/8"),
        "{clean:?}"
    );
    assert_eq!(
        migrate(&format!("\u{feff}{}", text.replace('\n', "\r\n"))),
        clean
    );
}

#[test]
fn a_typo_in_a_protected_ingress_does_not_leave_its_paths_to_a_public_one() {
    for (correct, typo, message) in [
        (
            "kind: Ingress",
            "kind: Ingres",
            "has the rules of an Ingress",
        ),
        ("k8s.io/v1", "k8.io/v1", "use networking.k8s.io/v1"),
        ("---\n", "", "put a line ---"),
        ("annotations:", "annotation:", "metadata.annotations"),
        ("    nginx.", "  nginx.", "metadata.annotations"),
        ("name: admin", "name: [admin", "nothing was converted"),
        ("name: admin", "name: public", "defined twice"),
    ] {
        let (code, manifests, report) = migrate(&(PROTECTED.replace(correct, typo) + PUBLIC));
        assert!(
            code == Some(1) && report.contains(message),
            "{typo}: {report}"
        );
        assert!(!manifests.contains("backendRefs"), "{typo}: {manifests}");
    }
}
