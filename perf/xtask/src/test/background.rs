//! Builds what late stages need while earlier tests wait. The lowest priority leaves the processors to those tests.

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
            background.add("cluster", &in_cluster::command(&["tools"]))?;
        }
        Ok(background)
    }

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
                "xtask: waiting for a build; its output is in {}",
                log.display()
            );
            if !child.wait().is_ok_and(|status| status.success()) {
                return Err(format!(
                    "a build failed:\n{}",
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
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
