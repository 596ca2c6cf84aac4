//! The node's mount namespace. It contains the mounts of pods, and separate copies of the system folders that the node's programs
//! write to. The kernel removes all of them with the last process in the namespace.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Context;

use crate::Cluster;
use crate::node::Node;
use crate::process::{self, Namespaces, Process};
use crate::run::{run, wait};

/// Folders that the node's programs write to. Each is an empty file system in memory in the namespace. `/run` contains the sockets of
/// containerd and its shims, the names of pods' network namespaces, and locks.
const FOLDERS: &[&str] = &[
    "/run",
    "/var/lib/cni",
    "/var/lib/kubelet",
    "/var/log/containers",
];

/// Folders that do not exist on this machine. They must be created as mount points.
pub(crate) fn missing() -> Vec<PathBuf> {
    FOLDERS
        .iter()
        .map(PathBuf::from)
        .filter(|folder| !folder.exists())
        .collect()
}

/// Creates the namespace. An idle process keeps it open.
pub(crate) fn create(cluster: &Cluster, of: Node) -> anyhow::Result<()> {
    for folder in missing() {
        fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
    }
    let pause = cluster.bin().join("pause");
    let node = process::start(
        cluster,
        &of.holder(),
        Namespaces::NodeNetwork(of),
        "unshare".into(),
        &[
            "--mount".into(),
            "--propagation=private".into(),
            pause.to_string_lossy().into_owned(),
        ],
    )?;
    // `unshare` creates the namespace before it executes `pause`.
    let program = format!("/proc/{}/exe", node.id);
    wait(
        "create the node's mount namespace",
        Duration::from_secs(60),
        || {
            process::must_run(cluster, &of.holder())?;
            Ok(fs::read_link(&program).is_ok_and(|link| link == pause))
        },
    )?;

    // Without a DNS server, pulling an image that was not imported fails at once, and not after a timeout.
    let resolver = cluster.state().join("resolv.conf");
    fs::write(&resolver, "nameserver 127.0.0.1\n")?;
    // If the file is in /run, the mount on /run hides it.
    if Path::new("/etc/resolv.conf")
        .canonicalize()
        .is_ok_and(|path| !path.starts_with("/run"))
    {
        mount(
            node,
            &["--bind", &resolver.to_string_lossy(), "/etc/resolv.conf"],
        )?;
    }
    for folder in FOLDERS {
        mount(node, &["-t", "tmpfs", "-o", "mode=755", "cluster", folder])?;
    }
    // For pods with mount propagation.
    mount(node, &["--make-rshared", "/"])
}

fn mount(node: Process, arguments: &[&str]) -> anyhow::Result<()> {
    let namespace = format!("--mount=/proc/{}/ns/mnt", node.id);
    let mut command = vec![namespace.as_str(), "--", "mount"];
    command.extend(arguments);
    run("nsenter", &command).map(drop)
}

/// The id of the namespace in the format of `/proc/PID/ns/mnt`, or `None` if its idle process has ended.
pub(crate) fn id(cluster: &Cluster, of: Node) -> Option<String> {
    let node = process::find(cluster, &of.holder())?;
    let of = |id: &str| fs::read_link(format!("/proc/{id}/ns/mnt")).ok();
    let namespace = of(&node.id.to_string())?;
    // Until the process has created the namespace, it is in the machine's namespace.
    (Some(&namespace) != of("self").as_ref()).then(|| namespace.to_string_lossy().into_owned())
}

/// Removes folders that were created as mount points, if they are empty.
pub(crate) fn remove(folders: &[PathBuf]) {
    for folder in folders {
        let _ = fs::remove_dir(folder);
    }
}

/// A command that sees the mounts of a node.
pub(crate) fn command(cluster: &Cluster, node: Node, program: &str) -> anyhow::Result<Command> {
    let holder = process::find(cluster, &node.holder()).context("the cluster is not up")?;
    let mut command = Command::new("nsenter");
    command.args([
        &format!("--mount=/proc/{}/ns/mnt", holder.id),
        "--",
        program,
    ]);
    Ok(command)
}
