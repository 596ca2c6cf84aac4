//! Starts containerd with the network plugins for pods, and runs its client `ctr`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use serde_json::json;

use crate::Cluster;
use crate::layout::IpFamily;
use crate::node::Node;
use crate::process::{self, Namespaces};
use crate::run::{output, wait};

/// Image of the container that holds a pod's namespaces.
pub(crate) const PAUSE: &str = "registry.k8s.io/pause:3.10";

/// The default path of the socket. It exists only in the node's mount namespace.
pub(crate) const SOCKET: &str = "/run/containerd/containerd.sock";

/// Writes containerd's configuration and starts it.
pub(crate) fn start(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    let folder = node.folder(cluster).join("containerd");
    let networks = node.folder(cluster).join("cni");
    fs::create_dir_all(&folder)?;
    fs::create_dir_all(&networks)?;
    let file = folder.join("config.toml");
    fs::write(&file, config(&folder, &networks)).context("write containerd's configuration")?;
    fs::write(
        networks.join("10-pods.conflist"),
        network(&networks, node, cluster.layout().ip_family),
    )
    .context("write the network configuration for pods")?;
    process::start(
        cluster,
        &node.process("containerd"),
        Namespaces::Node(node),
        "containerd".into(),
        &["--config".into(), file.display().to_string()],
    )?;
    Ok(())
}

/// Waits until containerd is ready.
pub(crate) fn wait_ready(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    wait("start containerd", Duration::from_secs(60), || {
        process::must_run(cluster, &node.process("containerd"))?;
        Ok(ctr(cluster, node, &["version"]).is_ok())
    })
}

/// Runs `ctr` in containerd's namespace for Kubernetes.
pub(crate) fn ctr(cluster: &Cluster, node: Node, arguments: &[&str]) -> anyhow::Result<String> {
    let mut command = crate::mounts::command(cluster, node, "ctr")?;
    command
        .args(["--address", SOCKET, "--namespace", "k8s.io"])
        .args(arguments)
        .env("PATH", crate::run::SYSTEM_PATH);
    output(&mut command)
}

/// Kills the process of a pod's container. kubelet restarts the container.
///
/// # Errors
/// Returns an error if the container does not run.
pub fn kill(cluster: &Cluster, namespace: &str, pod: &str, container: &str) -> anyhow::Result<()> {
    for text in [namespace, pod, container] {
        if !text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
        {
            bail!("{text:?} is not a valid name");
        }
    }
    let filter = [
        ("io.kubernetes.pod.namespace", namespace),
        ("io.kubernetes.pod.name", pod),
        ("io.kubernetes.container.name", container),
    ]
    .map(|(label, value)| format!("labels.{label:?}=={value:?}"))
    .join(",");
    for node in cluster.nodes() {
        if let Some(id) = running(cluster, node, &filter)? {
            return ctr(
                cluster,
                node,
                &["tasks", "kill", "--signal", "SIGKILL", &id],
            )
            .map(drop);
        }
    }
    bail!("pod {namespace}/{pod} has no running container {container}")
}

/// The id of a running container that a filter selects.
fn running(cluster: &Cluster, node: Node, filter: &str) -> anyhow::Result<Option<String>> {
    let containers = ctr(cluster, node, &["containers", "list", "--quiet", filter])?;
    let tasks = ctr(cluster, node, &["tasks", "list"])?;
    // Containers that have ended are listed until kubelet removes them.
    let is_running = |id: &&str| {
        tasks.lines().any(|line| {
            let mut fields = line.split_whitespace();
            fields.next() == Some(id) && fields.nth(1) == Some("RUNNING")
        })
    };
    Ok(containers.lines().find(is_running).map(str::to_owned))
}

fn config(folder: &Path, networks: &Path) -> String {
    let folder = folder.display();
    let networks = networks.display();
    format!(
        r#"version = 2
root = "{folder}/root"
state = "{folder}/state"
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs"]

[grpc]
address = "{SOCKET}"

[plugins."io.containerd.internal.v1.opt"]
path = "{folder}/opt"

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
disable_apparmor = true
restrict_oom_score_adj = true
# As Docker does: a program that is not root may listen on port 80.
enable_unprivileged_ports = true
enable_unprivileged_icmp = true

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "{networks}"

[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "overlayfs"
default_runtime_name = "runc"
discard_unpacked_layers = true

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
"#
    )
}

/// Configuration of the pod network. With the plugin `ptp`, the node routes all packets. On a bridge, the response of one pod to
/// another would bypass the rules of kube-proxy, and would come from the address of the pod instead of the Service.
fn network(folder: &Path, node: Node, family: IpFamily) -> String {
    let [ipv4, ipv6] = node.pods().map(|range| json!([{"subnet": range}]));
    let network = json!({
        "cniVersion": "1.0.0",
        "name": "pods",
        "plugins": [
            {
                "type": "ptp",
                "ipMasq": false,
                "ipam": {
                    "type": "host-local",
                    "dataDir": folder.join("addresses"),
                    "ranges": family.select(ipv4, ipv6),
                    "routes": family.select(json!({"dst": "0.0.0.0/0"}), json!({"dst": "::/0"})),
                },
            },
            {"type": "portmap", "capabilities": {"portMappings": true}},
        ],
    });
    format!("{network:#}\n")
}
