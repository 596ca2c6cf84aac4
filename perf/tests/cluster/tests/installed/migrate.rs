//! Ingresses and `shardway migrate` with a real API server.

use perf_cluster::Cluster;
use perf_cluster::install::Package;
use serde_json::json;

use super::tenants::{Example, SHOP};

pub(crate) fn the_api_server_accepts_converted_ingresses(cluster: &Cluster, package: &Package) {
    let kubectl = |line: &str| cluster.kubectl(&Vec::from_iter(line.split(' '))).unwrap();
    kubectl("create namespace legacy");
    kubectl("-n legacy create service clusterip app --tcp=8081:8081");
    kubectl(
        r#"-n legacy patch service app --type=json -p [{"op":"replace","path":"/spec/ports/0/name","value":"web"}]"#,
    );
    kubectl(
        "-n legacy create configmap edge-controller --from-literal=whitelist-source-range=10.9.0.0/16",
    );
    kubectl("-n legacy create ingress app --class=nginx --rule=app.test/*=app:web,tls=app");
    kubectl("-n legacy create ingress other --class=traefik --rule=other.test/*=app:web");
    kubectl("-n legacy annotate ingress app nginx.ingress.kubernetes.io/affinity=cookie");
    let migrate = |flags: &[&str]| {
        let mut command = cluster.command(package.programs.join("shardway"));
        command.arg("migrate").args(flags).output().unwrap()
    };
    let refused = migrate(&[]);
    assert!(
        !refused.status.success() && refused.stdout.is_empty(),
        "{refused:?}"
    );
    let output = migrate(&["--no-config-map"]);
    assert!(output.status.success(), "{output:?}");
    let unrestricted = String::from_utf8(output.stdout).unwrap();
    assert!(
        unrestricted.contains("port: 8081") && !unrestricted.contains("10.9.0.0/16"),
        "{unrestricted}"
    );
    kubectl("-n legacy label configmap edge-controller app.kubernetes.io/name=ingress-nginx");
    let output = migrate(&[]);
    assert!(output.status.success(), "{output:?}");
    let manifests = String::from_utf8(output.stdout).unwrap();
    assert!(
        manifests.contains("port: 8081")
            && manifests.contains("10.9.0.0/16")
            && !manifests.contains("other.test"),
        "{manifests}"
    );
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, manifests).unwrap();
    kubectl(&format!(
        "apply --dry-run=server -f {}",
        file.path().display()
    ));
}

/// The CRDs have the names of those of Envoy Gateway, but no schemas.
pub(crate) fn the_api_server_accepts_converted_policies(cluster: &Cluster, package: &Package) {
    let apply = |flags: &[&str], text: &str| {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let arguments = [&["apply", "-f", file.path().to_str().unwrap()], flags].concat();
        cluster.kubectl(&arguments).unwrap();
    };
    for kind in [
        "Security",
        "BackendTraffic",
        "ClientTraffic",
        "EnvoyExtension",
    ] {
        let plural = format!("{}policies", kind.to_lowercase());
        let name = format!("{plural}.gateway.envoyproxy.io");
        let version = json!({"name": "v1alpha1", "served": true, "storage": true,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}});
        let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": name},
            "spec": {"group": "gateway.envoyproxy.io", "scope": "Namespaced", "names": {"kind": format!("{kind}Policy"), "plural": plural}, "versions": [version]}});
        apply(&[], &definition.to_string());
        cluster
            .kubectl(&["wait", "--for=condition=Established", "crd", &name])
            .unwrap();
    }
    let policy = json!({"apiVersion": "gateway.envoyproxy.io/v1alpha1", "kind": "SecurityPolicy", "metadata": {"namespace": "legacy", "name": "staff"},
        "spec": {"targetRefs": [{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "name": "app"}], "basicAuth": {"users": {"name": "users"}}}});
    apply(&[], &policy.to_string());
    let mut command = cluster.command(package.programs.join("shardway"));
    let output = command
        .args(["migrate", "--from", "envoy-gateway"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let manifests = String::from_utf8(output.stdout).unwrap();
    assert!(
        manifests.contains("shardway.dev") && manifests.contains("secretRef"),
        "{manifests}"
    );
    apply(&["--dry-run=server"], &manifests);
}

pub(crate) fn only_ingresses_of_the_own_class_are_served(example: &Example<'_>) {
    let create = |rest: &str| example.kubectl(&format!("-n globex create ingress {rest}"));
    create("foreign --class=traefik --rule=foreign.test/*=api:80");
    create(&format!("thief --class=shardway --rule={SHOP}/*=api:80"));
    create(
        "waf --class=shardway --rule=waf.test/*=api:80 --annotation=nginx.ingress.kubernetes.io/auth-type=digest",
    );
    create("own --class=shardway --rule=own.test/*=api:80");
    let address = &example.shared_address;
    let address_of = |name| {
        format!("-n globex get ingress {name} -o jsonpath={{.status.loadBalancer.ingress[0].ip}}")
    };
    for name in ["own", "waf"] {
        example.wait_for(&address_of(name), address);
    }
    example.wait_for("-n globex events --for ingress/waf", "add auth-type to");
    example.wait_for("-n globex events --for ingress/thief", "HostnameNotOwned");
    assert_eq!(
        ["own.test", "waf.test", "foreign.test", SHOP].map(|host| example.status(address, host)),
        ["200", "500", "404", "404"]
    );
    assert_eq!(
        ["foreign", "thief"].map(|name| example.kubectl(&address_of(name))),
        ["", ""]
    );
}

/// Needs the Ingresses of [`only_ingresses_of_the_own_class_are_served`].
pub(crate) fn a_host_switches_only_with_all_its_ingresses(
    example: &Example<'_>,
    package: &Package,
) {
    let switch = |line: &str| {
        let mut command = example.cluster.command(package.programs.join("shardway"));
        let output = command
            .arg("switch")
            .args(line.split(' '))
            .output()
            .unwrap();
        (
            output.status.success(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    let targets = || {
        let field = r".metadata.annotations.external-dns\.alpha\.kubernetes\.io/target";
        ["own", "both", "waf", "foreign"].map(|name| {
            example.kubectl(&format!(
                "-n globex get ingress {name} -o jsonpath={{{field}}}"
            ))
        })
    };
    example.kubectl("-n globex create ingress both --class=shardway --rule=own.test/b*=api:80 --rule=www.own.test/*=api:80");
    for (line, reason) in [
        ("typo.test", "no Ingress has the host typo.test"),
        ("foreign.test", "serves none of these"),
        ("own.test", "also has www.own.test"),
        ("own.test www.own.test waf.test", "--force"),
    ] {
        let (succeeds, errors) = switch(line);
        assert!(!succeeds && errors.contains(reason), "{line}: {errors}");
    }
    let succeeds = |line: &str| {
        let (succeeds, errors) = switch(line);
        assert!(succeeds, "{line}: {errors}");
    };
    succeeds("own.test www.own.test --dry-run");
    assert_eq!(targets(), ["", "", "", ""]);
    let address = example.shared_address.as_str();
    succeeds("own.test www.own.test");
    assert_eq!(targets(), [address, address, "", ""]);
    succeeds("waf.test --force");
    // Shardway writes the status of its own class, so there is no way back.
    assert!(
        switch("--undo www.own.test")
            .1
            .contains("give the status back")
    );
    assert_eq!(targets(), [address, address, address, ""]);
    succeeds("--undo --force www.own.test");
    assert_eq!(targets(), ["", "", address, ""]);
    succeeds("--finish --all");
    assert_eq!(targets(), ["", "", "", ""]);
}
