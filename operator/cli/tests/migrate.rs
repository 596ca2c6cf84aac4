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
    migrate_with(text, &[])
}

fn migrate_with(text: &str, flags: &[&str]) -> (Option<i32>, String, String) {
    migrate_with_log(text, b"", flags)
}

/// The flags can name the file `log`.
pub(super) fn migrate_with_log(
    manifests: &str,
    log: &[u8],
    flags: &[&str],
) -> (Option<i32>, String, String) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("all.yaml"), manifests).unwrap();
    std::fs::write(folder.path().join("log"), log).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_shardway"));
    let output = command
        .current_dir(&folder)
        .args(["migrate", "all.yaml"])
        .args(flags)
        .output()
        .unwrap();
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

#[test]
fn the_output_can_replace_the_ingress_in_a_repository() {
    let metadata = "labels: {team: shop, app.kubernetes.io/managed-by: Helm}
  annotations:
    cert-manager.io/cluster-issuer: acme
    external-dns.alpha.kubernetes.io/ttl: '60'";
    let text = PROTECTED.replace("annotations:", metadata).replace(
        "spec:",
        "spec:\n  tls: [{hosts: [a.test, b.test], secretName: site}]",
    );
    for (flags, namespace) in [
        (&["-ojson"][..], None),
        (&["-ojson", "-nshop"], Some("shop")),
    ] {
        let (code, output, report) = migrate_with(&text, flags);
        assert_eq!(code, Some(0), "{report}");
        let output: serde_json::Value = serde_json::from_str(&output).unwrap();
        let objects = output["objects"].as_array().unwrap();
        assert_eq!(objects[0]["spec"]["dnsNames"][1], "b.test", "{output}");
        for object in objects {
            let metadata = &object["metadata"];
            assert_eq!(metadata["namespace"].as_str(), namespace);
            assert!(
                metadata["labels"]["team"] == "shop" && !metadata.to_string().contains("Helm"),
                "{object}"
            );
            assert_eq!(
                metadata.get("annotations").is_some(),
                object["kind"] == "HTTPRoute"
            );
        }
    }
}

#[test]
fn a_host_that_external_dns_does_not_publish_stays_unpublished() {
    let annotation = "annotations:
    external-dns.alpha.kubernetes.io/ingress-hostname-source: annotation-only";
    let (code, manifests, report) = migrate(&PROTECTED.replace("annotations:", annotation));
    assert!(code == Some(0) && report.contains("copies it"), "{report}");
    assert!(
        manifests.contains("kubernetes.io/gateway-hostname-source: annotation-only")
            && !manifests.contains("ingress-hostname-source"),
        "{manifests}"
    );
}

#[test]
fn policies_of_envoy_gateway_are_converted_alone_or_on_request() {
    let policy = "---\n{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: SecurityPolicy, metadata: {name: users},
  spec: {targetRefs: [{kind: HTTPRoute, name: app}], basicAuth: {users: {name: users}}}}\n";
    let both = [PUBLIC, policy].concat();
    for (text, flags, is_converted) in [
        (policy, &[][..], true),
        (&both, &[], false),
        (&both, &["--from=envoy-gateway"], true),
    ] {
        let (code, output, report) = migrate_with(text, flags);
        assert_eq!(
            (code, output.contains("basicAuth")),
            (Some(0), is_converted),
            "{report}"
        );
        assert_eq!(report.contains("--from envoy-gateway"), !is_converted);
    }
    let (code, output, _) = migrate(&policy.replace("basicAuth", "basicauth"));
    assert!(
        code == Some(1) && output.contains("users-refused"),
        "{output}"
    );
}
