//! Functions for all tests with a cluster.

pub(crate) mod client;

use std::path::{Path, PathBuf};

use perf_cluster::{Cluster, down};

/// Runs `down` if the test fails.
pub(crate) struct DownOnPanic<'a>(pub(crate) &'a Cluster);

impl Drop for DownOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Err(error) = down::down(self.0)
        {
            eprintln!("{error:#}");
        }
    }
}

/// The reason why a test with a cluster cannot run, if there is one.
pub(crate) fn reason_to_skip() -> Option<&'static str> {
    if !rustix::process::geteuid().is_root() {
        return Some("namespaces and mounts need root");
    }
    if std::env::var("SHARDWAY_CLUSTER").as_deref() != Ok("1") {
        return Some("SHARDWAY_CLUSTER is not 1");
    }
    None
}

/// Folder with the programs of this crate.
pub(crate) fn programs() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_shardway-cluster"))
        .parent()
        .unwrap()
}

/// Folder for the tools and the state of all clusters, in cargo's target folder.
pub(crate) fn home() -> PathBuf {
    let home = programs().parent().unwrap().join("cluster");
    // As in `Cluster::new`: tests look for this path in the arguments of processes.
    home.canonicalize().unwrap_or(home)
}
