//! Starts the programs of a node: kubelet and kube-proxy.

use std::fs;
use std::time::Duration;

use anyhow::Context;
use serde_json::json;

use crate::Cluster;
use crate::address::{DNS, DNS_6, PODS, PODS_6};
use crate::api::Api;
use crate::node::Node;
use crate::process::{self, Namespaces};
use crate::run::wait;
use crate::{cgroups, containerd};

/// Writes kubelet's configuration and starts it.
pub(crate) fn start(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    let (state, family) = (node.folder(cluster), cluster.layout().ip_family);
    let [ipv4, ipv6] = node.addresses();
    let pki = |name: &str| cluster.pki().join(name);
    let socket = format!("unix://{}", containerd::SOCKET);
    let config = json!({
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "authentication": {
            "anonymous": {"enabled": false},
            "webhook": {"enabled": true},
            "x509": {"clientCAFile": pki("ca.crt")},
        },
        "authorization": {"mode": "Webhook"},
        "tlsCertFile": pki(&node.process("kubelet.crt")),
        "tlsPrivateKeyFile": pki(&node.process("kubelet.key")),
        "cgroupDriver": "cgroupfs",
        "cgroupRoot": cgroups::name(cluster, node),
        "cgroupsPerQOS": true,
        "enforceNodeAllocatable": ["pods"],
        // Some machines still use cgroup v1.
        "failCgroupV1": false,
        "failSwapOn": false,
        "serializeImagePulls": false,
        "containerRuntimeEndpoint": socket,
        "clusterDNS": [family.primary(DNS, DNS_6)],
        "clusterDomain": "cluster.local",
        // Pods with `dnsPolicy: Default` have no DNS server.
        "resolvConf": "/dev/null",
        "maxPods": 500,
        // All pods start on this node at the same time.
        "registryPullQPS": 0,
        "kubeAPIQPS": 200,
        "kubeAPIBurst": 400,
        "evictionHard": {"memory.available": "100Mi", "nodefs.available": "1%", "imagefs.available": "1%"},
        "imageGCHighThresholdPercent": 100,
        "podLogsDir": cluster.state().join("log").join(node.process("pods")),
        "volumePluginDir": state.join("kubelet/volume-plugins"),
    });
    let folder = node.kubelet_folder(cluster);
    fs::create_dir_all(&folder)?;
    let file = folder.join("config.json");
    fs::write(&file, format!("{config:#}\n")).context("write kubelet's configuration")?;
    process::start(
        cluster,
        &node.process("kubelet"),
        Namespaces::Node(node),
        cluster.bin().join("kubelet"),
        &[
            format!("--config={}", file.display()),
            format!(
                "--kubeconfig={}",
                pki(&node.process("kubelet.kubeconfig")).display()
            ),
            format!("--hostname-override={}", node.name()),
            format!("--node-ip={}", family.select(ipv4, ipv6).join(",")),
            format!("--root-dir={}", folder.display()),
            format!(
                "--node-labels=topology.kubernetes.io/zone={},topology.kubernetes.io/region=local",
                node.zone()
            ),
        ],
    )?;
    Ok(())
}

/// Waits until the node is ready.
pub(crate) fn wait_ready(cluster: &Cluster, node: Node, api: &Api) -> anyhow::Result<()> {
    wait("start the node", Duration::from_secs(120), || {
        process::must_run(cluster, &node.process("kubelet"))?;
        let node = api.get(&format!("/api/v1/nodes/{}", node.name()));
        let node = node.unwrap_or_default();
        let conditions = node["status"]["conditions"].as_array();
        Ok(conditions
            .into_iter()
            .flatten()
            .any(|condition| condition["type"] == "Ready" && condition["status"] == "True"))
    })
}

/// Starts kube-proxy.
pub(crate) fn proxy(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    let kubeconfig = cluster.pki().join("kube-proxy.kubeconfig");
    process::start(
        cluster,
        &node.process("kube-proxy"),
        Namespaces::Node(node),
        cluster.bin().join("kube-proxy"),
        &[
            format!("--kubeconfig={}", kubeconfig.display()),
            "--proxy-mode=nftables".into(),
            format!(
                "--cluster-cidr={}",
                cluster.layout().ip_family.select(PODS, PODS_6).join(",")
            ),
            format!("--hostname-override={}", node.name()),
            // 0: do not change these settings, which apply to the whole machine.
            "--conntrack-max-per-core=0".into(),
            "--conntrack-min=0".into(),
            "--conntrack-tcp-timeout-established=0".into(),
            "--conntrack-tcp-timeout-close-wait=0".into(),
        ],
    )?;
    Ok(())
}
