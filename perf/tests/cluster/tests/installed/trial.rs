//! An installation without volumes and with an arbitrary user, node ports, and the hooks that update and delete the CRDs.

use perf_cluster::Cluster;
use perf_cluster::install::{self, NAMESPACE, Package};
use serde_json::Value;

use super::{get, wait};

/// The user is of the kind that OpenShift assigns: the image does not know it, and its group is root.
pub(crate) const VALUES: &[&str] = &[
    "operator.storage.persistent=false",
    "operator.securityContext.runAsUser=1000680000",
    "pool.securityContext.runAsUser=1000680000",
    "pool.shards=null",
    "pool.drain.waitSeconds=1",
    "crds.keep=false",
];
const CRD: &str = "shardpools.shardway.dev";

pub(crate) fn pods_have_the_user_and_no_claims(cluster: &Cluster) {
    let pods = get(cluster, &["pods", "-n", NAMESPACE]);
    assert_eq!(items(&pods).len(), 5);
    for pod in items(&pods) {
        let context = &pod["spec"]["securityContext"];
        assert_eq!(context["runAsUser"], 1_000_680_000, "{context}");
        assert!(context["runAsGroup"].is_null() && context["fsGroup"].is_null());
    }
    assert!(items(&get(cluster, &["pvc", "-n", NAMESPACE])).is_empty());
}

/// The load balancers of most clouds send their packets to node ports.
pub(crate) fn node_ports_respond_with_both_policies(cluster: &Cluster) {
    for policy in ["Cluster", "Local"] {
        let patch = format!(r#"{{"spec":{{"service":{{"externalTrafficPolicy":"{policy}"}}}}}}"#);
        let pool = ["patch", "-n", NAMESPACE, "shardpool", install::POOL];
        let arguments = [&pool[..], &["--type=merge", "-p", &patch]].concat();
        cluster.kubectl(&arguments).unwrap();
        wait("the node port to respond", || {
            let service = get(cluster, &["service", "shardway-web", "-n", "team-a"]);
            let spec = &service["spec"];
            let url = format!("http://10.99.0.1:{}/", spec["ports"][0]["nodePort"]);
            let mut curl = cluster.command("curl");
            curl.args(["-s", "-m", "5", "-H", "Host: shop.team-a.test", &url]);
            let response = String::from_utf8_lossy(&curl.output().unwrap().stdout).into_owned();
            match spec["externalTrafficPolicy"] == policy && response.contains("shop-v") {
                true => Ok(()),
                false => Err(format!("{spec}: {response}")),
            }
        });
    }
}

/// The next step needs a leader, so it shows that the replicas recover without their logs.
pub(crate) fn all_replicas_lose_their_logs(cluster: &Cluster) {
    let replicas = "--selector=app.kubernetes.io/component=operator";
    let uids = || {
        let pods = get(cluster, &["pods", "-n", NAMESPACE, replicas]);
        let pods = pods["items"].as_array().unwrap().iter();
        Vec::from_iter(pods.map(|pod| pod["metadata"]["uid"].clone()))
    };
    let old = uids();
    // kubectl's own wait can last forever, because the new pods have the same names.
    let arguments = ["delete", "pods", "-n", NAMESPACE, replicas, "--wait=false"];
    cluster.kubectl(&arguments).unwrap();
    wait("the end of the old pods", || {
        let left = uids().into_iter().find(|uid| old.contains(uid));
        left.map_or(Ok(()), |uid| Err(format!("pod {uid} exists")))
    });
}

pub(crate) fn an_upgrade_updates_outdated_crds(cluster: &Cluster, package: &Package) {
    assert!(!has_update_hook(cluster));
    let field = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/podLabels";
    let patch = format!(r#"[{{"op":"remove","path":"{field}"}}]"#);
    let arguments = ["patch", "crd", CRD, "--type=json", "-p", &patch];
    cluster.kubectl(&arguments).unwrap();
    cluster
        .kubectl(&["delete", "crd", "routefilters.shardway.dev"])
        .unwrap();

    // The same upgrade uses the field that the old CRD lacks.
    let values = ["pool.podLabels.team=edge".to_owned()];
    install::upgrade(cluster, package, &values).unwrap();
    assert!(has_update_hook(cluster));
    get(cluster, &["crd", "routefilters.shardway.dev"]);
    wait("the shards to have the label", || {
        let pods = get(cluster, &["pods", "-n", NAMESPACE, "-l", "team=edge"]);
        match items(&pods).len() {
            2 => Ok(()),
            count => Err(format!("{count} pods")),
        }
    });

    install::upgrade(cluster, package, &values).unwrap();
    assert!(!has_update_hook(cluster));
}

/// The command of `docs/install.md` removes what the Gateways own.
pub(crate) fn uninstall_can_remove_everything(cluster: &Cluster, package: &Package) {
    install::uninstall(cluster).unwrap();
    wait("the CRDs to be deleted", || {
        let crds = cluster.kubectl(&["get", "crd", "-o", "name"]).unwrap();
        match crds.contains("shardway.dev") {
            true => Err(crds),
            false => Ok(()),
        }
    });

    super::wait_until_nothing_is_left(cluster);

    let remaining = || {
        let arguments = ["get", "services,endpointslices", "-A", "-o", "name"];
        let names = cluster.kubectl(&arguments).unwrap();
        names.contains("/shardway-web")
    };
    assert!(remaining(), "a new installation must find the address");
    let guide = std::fs::read_to_string(package.root.join("docs/install.md")).unwrap();
    let mut commands = guide
        .lines()
        .filter_map(|line| line.strip_prefix("kubectl "));
    let command = commands.find(|line| line.starts_with("delete services"));
    let arguments: Vec<&str> = command.unwrap().split(' ').collect();
    cluster.kubectl(&arguments).unwrap();
    assert!(!remaining());
}

fn has_update_hook(cluster: &Cluster) -> bool {
    let mut helm = cluster.command(cluster.bin().join("helm"));
    helm.args(["get", "hooks", install::RELEASE, "--namespace", NAMESPACE]);
    let output = helm.output().unwrap();
    assert!(output.status.success());
    String::from_utf8_lossy(&output.stdout).contains("[crds, apply]")
}

fn items(list: &Value) -> &[Value] {
    list["items"].as_array().unwrap()
}
