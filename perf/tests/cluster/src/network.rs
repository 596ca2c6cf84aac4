//! The network namespaces of the cluster and its nodes, with their links and routes.

use std::fs::{self, File};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::Cluster;
use crate::address::{LOAD_BALANCERS, LOAD_BALANCERS_6, NODE, NODE_6, SERVICES, SERVICES_6};
use crate::layout::Balancer;
use crate::node::Node;
use crate::run::run;

/// Folder with the names of network namespaces.
const NAMES: &str = "/run/netns";

/// The file for the name of a namespace.
pub(crate) fn file(name: &str) -> PathBuf {
    Path::new(NAMES).join(name)
}

/// Whether a namespace exists.
pub(crate) fn exists(name: &str) -> bool {
    id(name).is_some()
}

/// The id of a namespace in the format of `/proc/PID/ns/net`. A regular file without a namespace has none.
pub(crate) fn id(name: &str) -> Option<String> {
    let inode = fs::metadata(file(name)).ok()?;
    let names = fs::metadata(NAMES).ok()?;
    (inode.dev() != names.dev()).then(|| format!("net:[{}]", inode.ino()))
}

/// The state of [`NAMES`] before the first cluster starts. `down` restores it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Baseline {
    /// Whether the folder exists.
    pub(crate) folder: bool,
    /// Whether the folder is a mount point. `ip netns add` mounts it for the first namespace.
    pub(crate) mount: bool,
}

impl Baseline {
    /// The current state.
    pub(crate) fn now() -> anyhow::Result<Self> {
        let mounts = fs::read_to_string("/proc/self/mountinfo").context("read mounts")?;
        Ok(Self {
            folder: Path::new(NAMES).is_dir(),
            mount: mounts
                .lines()
                .any(|line| line.split(' ').nth(4) == Some(NAMES)),
        })
    }
}

/// Creates the namespaces. The cluster's own addresses are on a veth pair with an unused peer, because some kernels have no dummy device.
pub(crate) fn create(cluster: &Cluster) -> anyhow::Result<()> {
    let (name, layout) = (cluster.name(), cluster.layout());
    add(name)?;
    ip(
        name,
        &format!(
            "link add node0 type veth peer name node1
            addr add {NODE}/24 dev node0
            addr add {NODE_6}/64 dev node0 nodad
            link set node0 up
            link set node1 up"
        ),
    )?;
    // Without a default route, the kernel would reject packets to cluster IPs before the rules of kube-proxy.
    ip(
        name,
        &format!("route add default via {NODE} dev node0\nroute add ::/0 dev node0"),
    )?;
    let mut of_kube_proxy = vec![[SERVICES, SERVICES_6]];
    if layout.load_balancer == Balancer::Instant {
        of_kube_proxy.push([LOAD_BALANCERS, LOAD_BALANCERS_6]);
    } else {
        ip(
            name,
            &format!(
                "route add local {LOAD_BALANCERS} dev lo\nroute add local {LOAD_BALANCERS_6} dev lo"
            ),
        )?;
    }
    for (position, node) in layout.all_nodes().enumerate() {
        if !node.is_alone() {
            let routed = if position == 0 {
                &of_kube_proxy[..]
            } else {
                &[]
            };
            attach(cluster, node, routed)?;
        }
        reject_addresses_without_a_rule(&node.network(cluster), &of_kube_proxy)?;
    }
    Ok(())
}

fn add(name: &str) -> anyhow::Result<()> {
    run("ip", &["netns", "add", name])?;
    inside(name, || {
        // Pods need forwarding. Duplicate address detection would delay each IPv6 address by a second.
        for (setting, value) in [
            ("ipv4/ip_forward", "1"),
            ("ipv6/conf/all/forwarding", "1"),
            ("ipv6/conf/all/accept_dad", "0"),
            ("ipv6/conf/default/accept_dad", "0"),
            ("ipv6/ip_nonlocal_bind", "1"),
        ] {
            let path = Path::new("/proc/sys/net").join(setting);
            fs::write(&path, value).with_context(|| format!("write {}", path.display()))?;
        }
        Ok(())
    })?;
    ip(name, "link set lo up")
}

/// Creates the namespace of a node, with a link to that of the cluster. Its pods and the `routed` ranges are reached through it.
fn attach(cluster: &Cluster, node: Node, routed: &[[&str; 2]]) -> anyhow::Result<()> {
    let (outer, own, link) = (cluster.name(), node.network(cluster), node.name());
    add(&own)?;
    ip(
        outer,
        &format!("link add {link} type veth peer name eth0 netns {own}\nlink set {link} up"),
    )?;
    ip(&own, "link set eth0 up")?;
    for (family, bits, everything) in [(0, 24, "0.0.0.0/0"), (1, 64, "::/0")] {
        let (address, router) = (&node.addresses()[family], &node.router()[family]);
        ip(outer, &format!("addr add {router}/{bits} dev {link}"))?;
        ip(
            &own,
            &format!("addr add {address}/{bits} dev eth0\nroute add {everything} via {router}"),
        )?;
        for range in routed
            .iter()
            .map(|ranges| ranges[family])
            .chain([&*node.pods()[family]])
        {
            ip(outer, &format!("route add {range} via {address}"))?;
        }
    }
    Ok(())
}

/// Runs a command of `ip` for each line.
fn ip(namespace: &str, lines: &str) -> anyhow::Result<()> {
    lines.lines().try_for_each(|line| {
        let words = ["-n", namespace].into_iter().chain(line.split_whitespace());
        run("ip", &Vec::from_iter(words)).map(drop)
    })
}

/// Rejects a packet to a Service for which kube-proxy has no rule yet. Otherwise conntrack would keep the connection without
/// its translation for two minutes, and a later connection from the same client port would fail too.
fn reject_addresses_without_a_rule(name: &str, ranges: &[[&str; 2]]) -> anyhow::Result<()> {
    let [ipv4, ipv6] =
        [0, 1].map(|family| Vec::from_iter(ranges.iter().map(|of| of[family])).join(", "));
    // These hooks follow the translation, so only an address without a rule is still in these ranges.
    let chain = |hook: &str| {
        format!(
            "chain {hook} {{
                type filter hook {hook} priority filter + 10
                ip daddr {{ {ipv4} }} reject with icmp host-unreachable
                ip6 daddr {{ {ipv6} }} reject with icmpv6 addr-unreachable
            }}"
        )
    };
    let (output, forward) = (chain("output"), chain("forward"));
    let table = format!("table inet no-service {{\n{output}\n{forward}\n}}");
    inside(name, || run("nft", &[&table]).map(drop))
}

/// Removes the name. The kernel removes the namespace with its last process.
pub(crate) fn remove(name: &str) -> anyhow::Result<()> {
    if file(name).exists() {
        run("ip", &["netns", "del", name])?;
    }
    Ok(())
}

/// Restores the state of [`NAMES`], unless other namespaces have names there.
pub(crate) fn restore(baseline: Baseline) -> anyhow::Result<()> {
    let others = fs::read_dir(NAMES).is_ok_and(|mut entries| entries.next().is_some());
    if others {
        return Ok(());
    }
    if !baseline.mount && Baseline::now()?.mount {
        run("umount", &[NAMES])?;
    }
    if !baseline.folder && Path::new(NAMES).is_dir() {
        fs::remove_dir(NAMES).with_context(|| format!("remove {NAMES}"))?;
    }
    Ok(())
}

/// Runs `work` in a new thread in the namespace. Its sockets and child processes are in the namespace too.
pub(crate) fn inside<T: Send>(
    name: &str,
    work: impl FnOnce() -> anyhow::Result<T> + Send,
) -> anyhow::Result<T> {
    let path = file(name);
    let namespace = File::open(&path)
        .with_context(|| format!("open the network namespace {}", path.display()))?;
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            // The thread ends after `work`, so it does not need to return to the first namespace.
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))
                .context("enter the network namespace")?;
            work()
        });
        thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
