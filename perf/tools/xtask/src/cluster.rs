//! Tasks in a real Kubernetes: the cluster itself, installation, conformance, faults.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{build_packages, debug_programs, root, target};
use crate::{build, machine, setup};

/// Debian packages that a node needs beside Kubernetes, each with one of its programs or files.
const NODE_PACKAGES: &[(&str, &str)] = &[
    ("containerd", "containerd"),
    ("runc", "runc"),
    ("containernetworking-plugins", "/usr/lib/cni/ptp"),
    ("iptables", "iptables"),
    ("nftables", "nft"),
    ("conntrack", "conntrack"),
    ("ethtool", "ethtool"),
    ("socat", "socat"),
    ("iproute2", "ip"),
    ("curl", "curl"),
    ("haproxy", "/usr/sbin/haproxy"),
    ("e2fsprogs", "/sbin/mkfs.ext4"),
];

/// Packages whose programs are in images.
const IMAGE_PROGRAMS: &[&str] = &["operator", "shard-proxy"];

/// Packages of the programs that work on a cluster, including `shardway`. Only the benchmark needs them optimised.
const HARNESS: &[&str] = &["operator-cli", "perf-cluster", "perf-fault"];

/// Runs a command of `shardway-cluster`.
pub(crate) fn subcommand(arguments: Vec<OsString>) -> Result<(), String> {
    // These only write files, which any user can do without a cluster.
    let needs_node = arguments
        .first()
        .is_none_or(|task| task != "save-image" && task != "tools");
    if needs_node {
        install_node_packages()?;
    }
    // A cluster must be removable also while the workspace does not compile.
    let built = debug_programs();
    if arguments.first().is_some_and(|task| task == "down")
        && built.join("shardway-cluster").exists()
    {
        return start(harness_in(&built, "shardway-cluster").args(arguments));
    }
    start(harness("shardway-cluster")?.args(arguments))
}

/// Runs a command of `shardway-cluster` that needs images of our programs.
pub(crate) fn with_images(task: &str, mut arguments: Vec<OsString>) -> Result<(), String> {
    install_node_packages()?;
    let programs = build_programs(&mut arguments)?;
    let mut command = harness("shardway-cluster")?;
    if task == "images" {
        command.arg("load-own");
    } else {
        command.arg(task).arg("--root").arg(root());
    }
    start(command.arg("--programs").arg(programs).args(arguments))
}

/// Runs `shardway-fault`.
pub(crate) fn fault(mut arguments: Vec<OsString>) -> Result<(), String> {
    if arguments.iter().any(|argument| argument == "--list") {
        return start(harness("shardway-fault")?.arg("--list"));
    }
    install_node_packages()?;
    let programs = build_programs(&mut arguments)?;
    // The client of the benchmark shares the processors with what it measures.
    let is_benchmark = arguments
        .iter()
        .any(|argument| argument == "--propagation" || argument == "--commands");
    let mut command = harness_in(&programs_of(HARNESS, is_benchmark)?, "shardway-fault");
    command.arg("--root").arg(root());
    start(command.arg("--programs").arg(programs).args(arguments))
}

/// Installs the packages that a node of a cluster needs.
pub(crate) fn install_node_packages() -> Result<(), String> {
    if !setup::is_root() {
        return Err("a cluster needs root: it creates namespaces, mounts and cgroups".into());
    }
    setup::packages(NODE_PACKAGES)
}

/// Builds a program of the harness, and returns its command with the folder of clusters.
fn harness(program: &str) -> Result<Command, String> {
    Ok(harness_in(&programs_of(HARNESS, false)?, program))
}

/// The command of a program of the harness in `folder`.
pub(crate) fn harness_in(folder: &Path, program: &str) -> Command {
    let mut command = Command::new(folder.join(program));
    command.arg("--home").arg(home());
    command
}

/// The folder with the tools and the state of all clusters.
pub(crate) fn home() -> PathBuf {
    target().join("cluster")
}

/// Builds `packages` with optimisation, or else all programs as the tests do, and returns the folder of the programs.
fn programs_of(packages: &[&str], is_optimised: bool) -> Result<PathBuf, String> {
    setup::build_tools()?;
    match is_optimised {
        true => build_packages(packages, "release"),
        false => build::programs(),
    }
}

/// Replaces this process. Returns only on failure.
fn start(command: &mut Command) -> Result<(), String> {
    let error = command.exec();
    Err(format!(
        "start {}: {error}",
        command.get_program().display()
    ))
}

/// Builds the programs of the images, with optimisation if `--release` is among the arguments.
fn build_programs(arguments: &mut Vec<OsString>) -> Result<PathBuf, String> {
    let before = arguments.len();
    arguments.retain(|argument| argument != "--release");
    let is_release = arguments.len() < before;
    let enables_console =
        |argument: &OsString| argument.to_string_lossy().contains("console.enabled=true");
    if !arguments.iter().any(enables_console) {
        return programs_of(IMAGE_PROGRAMS, is_release);
    }
    programs_of(crate::PROGRAMS, is_release)
}

/// The first steps of a node: namespaces, mounts, an overlay, a cgroup.
const PROBE: &str = "
    mount -t tmpfs shardway-probe /mnt
    mkdir /mnt/lower /mnt/upper /mnt/work /mnt/merged
    mount -t overlay shardway-probe -o lowerdir=/mnt/lower,upperdir=/mnt/upper,workdir=/mnt/work /mnt/merged
    groups=/sys/fs/cgroup
    test -f $groups/cgroup.controllers || groups=$groups/memory
    mkdir $groups/shardway-probe-$$
    rmdir $groups/shardway-probe-$$
";

/// The reason why this machine cannot run a cluster: no root, a container without the necessary rights, or no Go.
pub(crate) fn obstacle() -> Option<String> {
    if !setup::is_root() {
        return Some("it needs root, for namespaces, mounts and cgroups".into());
    }
    let unshare = ["--net", "--mount", "--propagation", "private"];
    let probe = Command::new("unshare")
        .args(unshare)
        .args(["sh", "-euc", PROBE])
        .output();
    match probe {
        Err(error) => return Some(format!("cannot run unshare: {error}")),
        Ok(output) if !output.status.success() => {
            let error = String::from_utf8_lossy(&output.stderr);
            return Some(format!(
                "cannot create namespaces, mounts or cgroups: {}",
                error.trim()
            ));
        }
        Ok(_) => {}
    }
    let fix = machine::go().err()?;
    Some(format!(
        "etcd, DNS and the backends are built with Go; {fix}"
    ))
}
