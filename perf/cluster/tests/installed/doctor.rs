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
