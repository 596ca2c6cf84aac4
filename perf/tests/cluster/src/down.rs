//! `down`: stops the cluster and removes everything except the tools.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

use crate::baseline::Baseline;
use crate::progress::Progress;
use crate::{Cluster, cgroups, network, process, sweep};

/// Time for all processes to end.
const END_TIMEOUT: Duration = Duration::from_secs(30);

/// Stops and removes a cluster, also one that is incomplete.
///
/// # Errors
/// Returns an error if a process, a mount or a folder cannot be removed.
pub fn down(cluster: &Cluster) -> anyhow::Result<()> {
    let mut progress = Progress::new();
    let _lock = cluster.lock()?;
    if !cluster.state().exists() {
        progress.note("the cluster is not up");
        return Ok(());
    }
    take_down(cluster, &mut progress)
}

pub(crate) fn take_down(cluster: &Cluster, progress: &mut Progress) -> anyhow::Result<()> {
    let killed = kill_processes(cluster)?;
    progress.done(&format!("killed {killed} processes"));
    for node in cluster.nodes() {
        cgroups::remove(cluster, node)?;
        network::remove(&node.network(cluster))?;
    }
    Baseline::restore(cluster)?;
    progress.done("removed namespaces and cgroups");
    remove_state(cluster)?;
    progress.done("removed folders");
    Ok(())
}

/// Kills all processes. They do not need to stop cleanly, because their data is removed. The processes that hold the mount namespaces
/// are the last ones, because the others are found by their namespace.
fn kill_processes(cluster: &Cluster) -> anyhow::Result<usize> {
    let holders = Vec::from_iter(
        cluster
            .nodes()
            .filter_map(|node| process::find(cluster, &node.holder())),
    );
    let deadline = Instant::now() + END_TIMEOUT;
    let mut killed = 0;
    loop {
        let mut left = sweep::processes(cluster)?;
        let names = process::names(cluster);
        left.extend(names.iter().filter_map(|name| process::find(cluster, name)));
        left.retain(|process| !holders.contains(process));
        left.sort_by_key(|process| process.id);
        left.dedup();
        if left.is_empty() {
            break;
        }
        if Instant::now() > deadline {
            let ids: Vec<i32> = left.iter().map(|process| process.id).collect();
            bail!("processes {ids:?} do not end");
        }
        // A process may start another one before it is killed. The next iteration finds it.
        killed += left.len();
        process::kill(&left)?;
    }
    process::kill(&holders)?;
    Ok(killed + holders.len())
}

fn remove_state(cluster: &Cluster) -> anyhow::Result<()> {
    let state = cluster.state();
    // The cluster's mounts are in its own namespace. A mount that is visible here contains files of somebody else.
    let mounts = fs::read_to_string("/proc/self/mountinfo").context("read mounts")?;
    for line in mounts.lines() {
        let mount_point = line.split(' ').nth(4).unwrap_or_default();
        if std::path::Path::new(mount_point).starts_with(&state) {
            bail!("{mount_point} is a mount point; unmount it, then run `down` again");
        }
    }
    if network::exists(cluster.name()) {
        bail!("the network namespace {} still exists", cluster.name());
    }
    fs::remove_dir_all(&state).with_context(|| format!("remove {}", state.display()))?;
    // Fails if there is another cluster.
    if let Some(folder) = state.parent() {
        let _ = fs::remove_dir(folder);
    }
    Ok(())
}
