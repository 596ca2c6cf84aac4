//! Helm 4 applies objects on the server, so it conflicts with each other writer of a field.

use perf_cluster::install::{self, NAMESPACE, POOL, Package, RELEASE};
use perf_cluster::{Cluster, run, tools};

use super::{doctor, get, wait};

/// Runs `helm upgrade --install` of Helm 4. Returns false if this machine cannot get it.
fn upgrade(cluster: &Cluster, package: &Package, value: &str) -> bool {
    let Some(program) = tools::helm_4(cluster).unwrap() else {
        perf_testing::skip("Helm 4 needs micromamba");
        return false;
    };
    let tags = [("operator", "operator"), ("shardProxy", "shard-proxy")];
    let tags =
        tags.map(|(key, program)| format!("image.{key}.tag={}", package.tag(program).unwrap()));
    let mut helm = cluster.command(program);
    helm.args(["upgrade", "--install", RELEASE])
        .arg(package.chart());
    helm.args([
        "--namespace",
        NAMESPACE,
        "--server-side=true",
        "--set",
        value,
    ]);
    for value in package.values.iter().chain(&tags) {
        helm.args(["--set", value]);
    }
    run::output(&mut helm).unwrap();
    true
}

pub(crate) fn an_upgrade_keeps_a_scaled_pool(cluster: &Cluster, package: &Package) {
    let spec = || get(cluster, &["shardpool", POOL, "-n", NAMESPACE])["spec"].take();
    let scale = |to| {
        cluster
            .kubectl(&[
                "scale",
                "shardpool",
                POOL,
                "-n",
                NAMESPACE,
                "--replicas",
                to,
            ])
            .unwrap()
    };
    scale("3");
    install::upgrade(cluster, package, &["pool.maxShardsPerGateway=5".into()]).unwrap();
    assert_eq!(spec()["shards"], 3);
    install::upgrade(cluster, package, &["pool.shards=1".into()]).unwrap();
    assert_eq!(spec()["shards"], 1);
    if !upgrade(cluster, package, "pool.shards=1") {
        return;
    }
    for (shards, per_gateway) in [("3", 6), ("2", 7)] {
        scale(shards);
        upgrade(
            cluster,
            package,
            &format!("pool.shards=1,pool.maxShardsPerGateway={per_gateway}"),
        );
        assert_eq!(spec()["shards"].to_string(), shards);
        assert_eq!(spec()["maxShardsPerGateway"], per_gateway);
    }
}

pub(crate) fn the_class_stays_until_its_gateways_are_gone(cluster: &Cluster) {
    let class = || {
        cluster.kubectl(&[
            "get",
            "gatewayclass",
            "shardway",
            "-o",
            "jsonpath={.metadata.finalizers}",
        ])
    };
    wait("the finalizer", || {
        class()
            .unwrap()
            .contains("gateway-exists-finalizer")
            .then_some(())
            .ok_or_else(String::new)
    });
    cluster
        .kubectl(&["delete", "gatewayclass", "shardway", "--wait=false"])
        .unwrap();
    assert!(class().is_ok());
    cluster
        .kubectl(&["delete", "gateways", "--all", "-A"])
        .unwrap();
    wait("the end of the class", || class().map_or(Ok(()), Err));
}

/// The hook has applied the CRDs, and the next version has other ones.
pub(crate) fn a_new_installation_can_change_the_crds(cluster: &Cluster, package: &Package) {
    const CRD: &str = "shardpools.shardway.dev";
    const FIELD: &str =
        "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/podLabels";
    let patch = format!(r#"[{{"op":"remove","path":"{FIELD}"}}]"#);
    cluster
        .kubectl(&["patch", "crd", CRD, "--type=json", "-p", &patch])
        .unwrap();
    if !upgrade(cluster, package, "pool.shards=1") {
        return;
    }
    install::uninstall(cluster).unwrap();
    super::wait_until_nothing_is_left(cluster);
    doctor::expect(
        cluster,
        package,
        true,
        &[
            "Shardway is not installed",
            "the default StorageClass is local",
            "you can create the CRDs",
        ],
    );

    let newer = tempfile::tempdir().unwrap();
    let copied = std::process::Command::new("cp")
        .arg("-r")
        .arg(package.root.join("helm"))
        .arg(newer.path())
        .status();
    assert!(copied.unwrap().success());
    let file = newer
        .path()
        .join("helm/shardway/charts/crds/crds/shardpools.yaml");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(
        file,
        text.replace("A pool of shards", "A newer pool of shards"),
    )
    .unwrap();
    let package = Package {
        root: newer.path().into(),
        ..package.clone()
    };
    upgrade(cluster, &package, "pool.shards=1");
    assert!(
        get(cluster, &["crd", CRD])
            .to_string()
            .contains("A newer pool")
    );
}
