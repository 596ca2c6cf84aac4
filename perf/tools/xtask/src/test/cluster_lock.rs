//! One run in a checkout at a time starts and removes a cluster of the tests, so that other stages can run beside it.

use std::fs::{self, File};
use std::process::Command;

use super::stages::Stages;
use crate::cluster;
use crate::workspace::{self, debug_programs, failed_tests, target};

/// The default of [`shared`].
const SHARED: &str = "test";

/// The clusters of tests that start their own. After Ctrl-C, they keep running. The lock of [`SHARED`] also covers them.
const OWN_CLUSTERS: &[&str] = &[
    "infrastructure",
    "installed",
    "kube-source",
    "leaves-nothing",
    "old-etcd",
    "release",
];

/// Name of the cluster that the stages share. The first command that needs the cluster starts it.
pub(super) fn shared() -> String {
    std::env::var("SHARDWAY_CLUSTER_NAME").unwrap_or_else(|_| SHARED.to_owned())
}

/// The right to use the clusters of the tests, and their programs.
pub(super) struct ClusterLock {
    file: File,
    is_held: bool,
    /// The reason why this machine cannot run a cluster.
    obstacle: Option<String>,
}

impl ClusterLock {
    /// The lock is not held yet.
    pub(super) fn new(obstacle: Option<String>) -> Result<Self, String> {
        let path = target().join(format!("test/cluster-{}.lock", shared()));
        let file =
            File::create(&path).map_err(|error| format!("create {}: {error}", path.display()))?;
        Ok(Self {
            file,
            is_held: false,
            obstacle,
        })
    }

    /// Like [`ClusterLock::acquire`], but returns at once whether this run holds the lock.
    pub(super) fn try_acquire(&mut self) -> Result<bool, String> {
        if self.obstacle.is_none() && self.file.try_lock().is_ok() {
            self.acquire()?;
        }
        Ok(self.is_held)
    }

    /// Waits for the lock, and removes the clusters of an interrupted run, which would take processors from all tests.
    pub(super) fn acquire(&mut self) -> Result<(), String> {
        if self.is_held || self.obstacle.is_some() {
            return Ok(());
        }
        if self.file.try_lock().is_err() {
            println!("xtask: waiting for the clusters of another run in this checkout");
            let locked = self.file.lock();
            locked.map_err(|error| format!("lock the clusters: {error}"))?;
        }
        self.is_held = true;
        if shared() == SHARED {
            OWN_CLUSTERS.iter().try_for_each(|name| remove(name))?;
        }
        self.remove_shared()
    }

    /// Removes the shared cluster, and lets other runs use clusters.
    pub(super) fn release(&mut self) -> Result<(), String> {
        self.remove_shared()?;
        self.is_held = false;
        let unlocked = self.file.unlock();
        unlocked.map_err(|error| format!("unlock the clusters: {error}"))
    }

    /// Runs the stage `cluster: NAME`. The shared cluster stays for the next stage, unless this one fails and so may have damaged it.
    pub(super) fn stage(
        &mut self,
        stages: &mut Stages,
        name: &str,
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        let stage = format!("cluster: {name}");
        if let Some(reason) = &self.obstacle {
            stages.skip(&stage, reason);
            return Ok(());
        }
        stages.run(&stage, || {
            self.acquire()?;
            work().inspect_err(|_| {
                keep_logs(name);
                drop(remove(&shared()));
            })
        })
    }

    /// Removes the shared cluster, so that the next stage starts a new one.
    pub(super) fn remove_shared(&self) -> Result<(), String> {
        if self.is_held {
            remove(&shared())
        } else {
            Ok(())
        }
    }
}

impl Drop for ClusterLock {
    /// A stage outside the cluster can end the run while the cluster is up.
    fn drop(&mut self) {
        if let Err(error) = self.remove_shared() {
            eprintln!("xtask: {error}");
        }
    }
}

/// A program of the harness, with the flags that select a cluster.
pub(super) fn harness(program: &str, cluster: &str) -> Command {
    let mut command = cluster::harness_in(&debug_programs(), program);
    command
        .current_dir(workspace::root())
        .args(["--name", cluster]);
    command
}

/// Copies the logs of the shared cluster, which its removal deletes.
fn keep_logs(stage: &str) {
    let logs = cluster::home().join("state").join(shared()).join("log");
    if !logs.exists() {
        return;
    }
    let kept = failed_tests().join(stage.replace(' ', "-"));
    let _ = fs::remove_dir_all(&kept);
    let _ = fs::create_dir_all(&kept);
    let mut copy = Command::new("cp");
    copy.arg("-RT").args([&logs, &kept]);
    if workspace::run(copy).is_ok() {
        println!("xtask: the cluster's logs are in {}", kept.display());
    }
}

fn remove(name: &str) -> Result<(), String> {
    if !cluster::home().join("state").join(name).exists() {
        return Ok(());
    }
    let mut command = harness("shardway-cluster", name);
    command.arg("down");
    workspace::run(command)
}
