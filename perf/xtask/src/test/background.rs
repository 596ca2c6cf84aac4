//! Does the work of late stages while earlier tests wait. The lowest priority leaves the processors to those tests.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use super::in_cluster;
use crate::bench;
use crate::workspace::{in_checkout, target};

/// Running builds, each with the file of its output.
pub(super) struct Background(Vec<(Child, PathBuf)>);

impl Background {
    /// Starts to build the optimised shard, and if `with_cluster` the programs of a cluster.
    pub(super) fn start(with_cluster: bool) -> Result<Self, String> {
        let mut background = Self(Vec::new());
        background.add("shard", &bench::shard_build())?;
        if with_cluster {
            background.add("cluster", &in_cluster::cluster_command(&["tools"]))?;
        }
        Ok(background)
    }

    /// Starts one command.
    pub(super) fn of(name: &str, command: &Command) -> Result<Self, String> {
        let mut background = Self(Vec::new());
        background.add(name, command)?;
        Ok(background)
    }

    /// Takes only the program and the arguments from `build`.
    fn add(&mut self, name: &str, build: &Command) -> Result<(), String> {
        let log = target().join(format!("test/build-{name}.log"));
        let start = || {
            let file = File::create(&log)?;
            let mut nice = in_checkout("nice");
            nice.args(["-n", "19"])
                .arg(build.get_program())
                .args(build.get_args());
            nice.stdin(Stdio::null())
                .stdout(file.try_clone()?)
                .stderr(file)
                .spawn()
        };
        let child = start().map_err(|error| format!("start {build:?}: {error}"))?;
        self.0.push((child, log));
        Ok(())
    }

    /// Waits for all builds. The error contains the output of a failed one.
    pub(super) fn wait(mut self) -> Result<(), String> {
        for (child, log) in &mut self.0 {
            println!(
                "xtask: waiting for a command; its output is in {}",
                log.display()
            );
            if !child.wait().is_ok_and(|status| status.success()) {
                return Err(format!(
                    "a command failed:\n{}",
                    fs::read_to_string(log).unwrap_or_default()
                ));
            }
        }
        Ok(())
    }
}

impl Drop for Background {
    /// After a failed stage, no build may keep the lock of the target folder.
    fn drop(&mut self) {
        for (child, _) in &mut self.0 {
            // The id of an ended process may belong to another one by now.
            if !matches!(child.try_wait(), Ok(None)) {
                continue;
            }
            // Not a process group of its own, because Ctrl-C must reach the builds.
            let ids = with_descendants(child.id().to_string());
            let mut kill = Command::new("sh");
            kill.args(["-c", r#"kill -KILL "$@" 2>/dev/null"#, "sh"])
                .args(ids);
            let _ = kill.status();
            let _ = child.wait();
        }
    }
}

/// The id of a process, and those of all processes below it.
fn with_descendants(id: String) -> Vec<String> {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let parents = Vec::from_iter(processes.filter_map(|process| {
        let status = fs::read_to_string(process.path().join("status")).ok()?;
        let parent = status.lines().find_map(|line| line.strip_prefix("PPid:"))?;
        let id: u32 = process.file_name().to_str()?.parse().ok()?;
        Some((id.to_string(), parent.trim().to_owned()))
    }));
    let (mut found, mut next) = (vec![id], 0);
    while let Some(id) = found.get(next).cloned() {
        let children = parents.iter().filter(|(_, parent)| *parent == id);
        found.extend(children.map(|(child, _)| child.clone()));
        next += 1;
    }
    found
}
