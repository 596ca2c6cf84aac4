//! `shardway migrate` with a real API server.

use perf_cluster::Cluster;
use perf_cluster::install::Package;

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
    kubectl("-n legacy label configmap edge-controller app.kubernetes.io/name=ingress-nginx");
    kubectl("-n legacy create ingress app --class=nginx --rule=app.test/*=app:web,tls=app");
    kubectl("-n legacy create ingress other --class=traefik --rule=other.test/*=app:web");
    let mut command = cluster.command(package.programs.join("shardway"));
    let output = command.arg("migrate").output().unwrap();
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
