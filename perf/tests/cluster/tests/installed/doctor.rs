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
        "ok      dry run: accepted as the operator: EndpointSlice in team-a, team-b; Service in shardway-system, team-a, team-b; StatefulSet in shardway-system",
        "ok      target port: Gateway team-a/web answers at default-shard-0:",
        "ok      address: Gateway team-a/web",
    ];
    expect(cluster, package, true, &texts);
}

const REFUSALS: &str = "
apiVersion: v1
kind: ResourceQuota
metadata: {name: doctor, namespace: team-a}
spec: {hard: {services.loadbalancers: 1}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: doctor}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [UPDATE]}
    - {apiGroups: [discovery.k8s.io], apiVersions: [v1], resources: [endpointslices], operations: [UPDATE]}
  validations: [{expression: '!request.dryRun', message: not today}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: doctor}
spec: {policyName: doctor, validationActions: [Deny]}
";

pub(crate) fn refused_writes_are_named(cluster: &Cluster, package: &Package) {
    let run = |verb: &str| {
        let mut kubectl = cluster.command("kubectl");
        perf_cluster::run::filter(kubectl.args([verb, "-f", "-"]), REFUSALS.as_bytes()).unwrap();
    };
    run("apply");
    let texts = [
        "warning dry run: the Service of a new Gateway in namespace team-a is refused as the operator",
        "exceeded quota: doctor",
        "error   dry run: StatefulSet shardway-system/default-shard of the shards is refused as the operator",
        "error   dry run: an update of EndpointSlice team-a/shardway-web-v4 is refused",
        "not today",
    ];
    expect(cluster, package, false, &texts);
    run("delete");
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
