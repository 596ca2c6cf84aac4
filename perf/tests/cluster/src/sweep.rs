//! Finds all processes of a cluster by their namespaces and cgroup: containers, shims, and processes of an interrupted `up`.

use std::fs;

use crate::Cluster;
use crate::node::Node;
use crate::process::Process;
use crate::{cgroups, mounts, network};

/// Processes in the cluster's namespaces and in its cgroup, except this process and its ancestors.
pub(crate) fn processes(cluster: &Cluster) -> anyhow::Result<Vec<Process>> {
    let mut all = find(Vec::new(), network::id(cluster.name()).as_ref(), None)?;
    for node in cluster.nodes() {
        all.extend(of_node(cluster, node)?);
    }
    Ok(all)
}

/// The same for one node.
pub(crate) fn of_node(cluster: &Cluster, node: Node) -> anyhow::Result<Vec<Process>> {
    let (network, mounts) = (
        network::id(&node.network(cluster)),
        mounts::id(cluster, node),
    );
    find(
        cgroups::processes(cluster, node)?,
        network.as_ref(),
        mounts.as_ref(),
    )
}

fn find(
    mut ids: Vec<i32>,
    network: Option<&String>,
    mounts: Option<&String>,
) -> anyhow::Result<Vec<Process>> {
    let own = ancestors();
    let in_namespace = |id: i32, kind: &str, namespace: Option<&String>| {
        let link = fs::read_link(format!("/proc/{id}/ns/{kind}")).ok();
        link.zip(namespace)
            .is_some_and(|(link, namespace)| *link.to_string_lossy() == **namespace)
    };
    for entry in fs::read_dir("/proc")?.flatten() {
        if let Some(id) = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse().ok())
            && (in_namespace(id, "net", network) || in_namespace(id, "mnt", mounts))
        {
            ids.push(id);
        }
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids
        .into_iter()
        .filter(|id| !own.contains(id))
        .filter_map(Process::now)
        .collect())
}

/// This process, its parent, and all further ancestors.
fn ancestors() -> Vec<i32> {
    let mut ids = Vec::new();
    let mut id = i32::try_from(std::process::id()).unwrap_or_default();
    while id > 0 && !ids.contains(&id) {
        ids.push(id);
        id = parent(id).unwrap_or_default();
    }
    ids
}

fn parent(id: i32) -> Option<i32> {
    let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("PPid:"))?;
    line.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ancestors_start_with_this_process() {
        let own = i32::try_from(std::process::id()).unwrap_or_default();
        let ids = ancestors();
        assert_eq!(ids.first(), Some(&own));
        assert!(ids.len() > 1, "{ids:?}");
    }
}
