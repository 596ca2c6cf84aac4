//! `shardway doctor` with a real API server.

use perf_cluster::Cluster;
use perf_cluster::install::{NAMESPACE, Package};

use super::wait;

/// Waits until the output contains these texts, and the command has this result.
pub(crate) fn expect(cluster: &Cluster, package: &Package, succeeds: bool, texts: &[&str]) {
    wait("the findings of doctor", || {
        let output = cluster
            .command(package.programs.join("shardway"))
            .arg("doctor")
            .output()
            .unwrap();
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let is_expected =
            output.status.success() == succeeds && texts.iter().all(|text| printed.contains(text));
        is_expected.then_some(()).ok_or(printed)
    });
}

pub(crate) fn the_addresses_of_gateways_answer(cluster: &Cluster, package: &Package) {
    let texts = [
        "ok      Gateway API: v1.6.3",
        "3 claims are bound",
        "warning nodes: 1 ",
        "ok      rights",
        "ok      address: Gateway team-a/web",
    ];
    expect(cluster, package, true, &texts);
}

const DIFFERENT_FROM_0_1_0: &str = "
apiVersion: v1
kind: Service
metadata: {name: short}
spec: {type: ExternalName, externalName: kubernetes.default}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: short}
addressType: FQDN
endpoints: [{addresses: [kubernetes.default]}]
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {name: proxy}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: absent}]
  clientIP: {from: XForwardedFor, trustedCIDRs: [192.0.2.0/24]}
";

pub(crate) fn objects_that_differ_from_0_1_0_are_named(cluster: &Cluster, package: &Package) {
    let mut kubectl = cluster.command("kubectl");
    kubectl.args(["apply", "-n", "default", "-f", "-"]);
    perf_cluster::run::filter(&mut kubectl, DIFFERENT_FROM_0_1_0.as_bytes()).unwrap();
    let texts = [
        "warning upgrade: Service default/short",
        "warning upgrade: EndpointSlice default/short",
        "note    upgrade: ClientPolicy default/proxy",
        "warning upgrade: the limit of open files lets shard-",
    ];
    expect(cluster, package, true, &texts);
}

pub(crate) fn a_missing_right_is_named(cluster: &Cluster, package: &Package) {
    cluster
        .kubectl(&[
            "delete",
            "rolebinding",
            "shardway-operator",
            "-n",
            NAMESPACE,
        ])
        .unwrap();
    expect(
        cluster,
        package,
        false,
        &[
            "error   rights: the operator cannot",
            "patch pods/status in shardway-system",
        ],
    );
}
