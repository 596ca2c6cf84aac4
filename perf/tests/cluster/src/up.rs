//! `up`: starts a cluster with DNS, volumes and load-balancer addresses.

use std::fs;
use std::path::Path;

use anyhow::{Context, bail};

use crate::baseline::Baseline;
use crate::layout::Layout;
use crate::node::Node;
use crate::progress::Progress;
use crate::{
    Cluster, addons, cgroups, containerd, control_plane, down, images, kubelet, mounts, network,
    network_policies, pki, process, tools,
};

/// Starts the cluster. `programs` is the folder with the programs of this crate. If the cluster is up, only ended processes are
/// restarted. The remains of an interrupted `up` are removed first.
///
/// # Errors
/// Returns the error of the first step that fails. Processes and logs remain until `down`.
pub fn up(cluster: &Cluster, programs: &Path) -> anyhow::Result<()> {
    let mut progress = Progress::new();
    let _lock = cluster.lock()?;
    let programs = std::path::absolute(programs)?;
    for program in ["shardway-cluster-load-balancer", "shardway-cluster-volumes"] {
        if !programs.join(program).exists() {
            bail!(
                "{} does not contain the program {program}",
                programs.display()
            );
        }
    }
    let has_namespaces = cluster
        .nodes()
        .all(|node| process::find(cluster, &node.holder()).is_some());
    if cluster.state().join("up").exists() && has_namespaces {
        if cluster
            .requested
            .is_some_and(|layout| layout != cluster.layout())
        {
            bail!(
                "the cluster is up with other settings, {:?}; run `down` first",
                cluster.layout()
            );
        }
        let restarted = process::restart_ended(cluster)?;
        if restarted.is_empty() {
            progress.note("the cluster is already up");
        } else {
            let restarted = restarted.join(", ");
            progress.note(&format!("the cluster is up; restarted: {restarted}"));
        }
        return Ok(());
    }
    // Only now, so that a running cluster keeps its version of Kubernetes.
    tools::build(cluster, &mut progress)?;
    let layout = cluster.requested.unwrap_or(Layout::ONE_NODE);
    if layout.nodes > 1 {
        tools::build_network_policies(cluster, &mut progress)?;
    }
    if cluster.state().exists() {
        down::take_down(cluster, &mut progress)?;
    }
    start(cluster, layout, &programs, &mut progress)
}

fn start(
    cluster: &Cluster,
    layout: Layout,
    programs: &Path,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    // This check must come before the state folder is created: `down` removes the namespace of any cluster with a state folder.
    if network::exists(cluster.name()) {
        bail!(
            "the network namespace {} already exists; another program or a cluster with another --home created it. Use another --name",
            cluster.name()
        );
    }
    let state = cluster.state();
    for folder in ["run", "log", "volumes"] {
        fs::create_dir_all(state.join(folder))
            .with_context(|| format!("create {}", state.display()))?;
    }
    layout.record(cluster)?;
    let each_node = |step: fn(&Cluster, Node) -> anyhow::Result<()>| {
        layout.all_nodes().try_for_each(|node| step(cluster, node))
    };
    Baseline::record(cluster)?;
    pki::write(&cluster.pki(), layout)?;
    progress.done("certificates");
    network::create(cluster)?;
    each_node(mounts::create)?;
    each_node(cgroups::create)?;
    progress.done("namespaces and cgroup");
    control_plane::etcd(cluster)?;
    control_plane::api_server(cluster)?;
    // Images are imported while the API server starts, because both are slow.
    each_node(containerd::start)?;
    each_node(containerd::wait_ready)?;
    progress.done("containerd is ready");
    images::load_own(cluster)?;
    progress.done("images");
    cluster.inside(|| {
        let api = cluster.api()?;
        control_plane::wait_api_server_ready(cluster, &api)?;
        progress.done("the API server is ready");
        control_plane::controller_manager(cluster)?;
        control_plane::scheduler(cluster)?;
        each_node(kubelet::start)?;
        each_node(kubelet::proxy)?;
        addons::start(cluster, programs)?;
        progress.done("add-ons are applied");
        if layout.nodes > 1 {
            each_node(network_policies::start)?;
        }
        for node in layout.all_nodes() {
            kubelet::wait_ready(cluster, node, &api)?;
        }
        progress.done("the nodes are ready");
        addons::wait_dns_ready(cluster, &api)?;
        progress.done("cluster DNS is ready");
        Ok(())
    })?;
    for name in process::names(cluster) {
        process::must_run(cluster, &name)?;
    }
    fs::write(state.join("up"), "")?;
    Ok(())
}
