//! Does the work of late stages while earlier tests wait. The lowest priority leaves the processors to those tests.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::workspace::{in_checkout, target};

/// A running command. It is killed when it is dropped.
pub(super) struct Background {
    /// The name of the stage that waits for it.
    pub(super) name: &'static str,
    child: Child,
    /// The file of its output.
    log: PathBuf,
}

impl Background {
    /// Takes only the program and the arguments from `command`.
    pub(super) fn start(name: &'static str, command: &Command) -> Result<Self, String> {
        let log = target().join(format!("test/{}.log", name.replace(' ', "-")));
        println!(
            "xtask: {name}: in the background; its output is in {}",
            log.display()
        );
        Self::with_log(name, command, log).map_err(|error| format!("start {command:?}: {error}"))
    }

    pub(super) fn with_log(
        name: &'static str,
        command: &Command,
        log: PathBuf,
    ) -> io::Result<Self> {
        let file = File::create(&log)?;
        let child = in_checkout("nice")
            .args(["-n", "19"])
            .arg(command.get_program())
            .args(command.get_args())
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()?;
        Ok(Self { name, child, log })
    }

    /// Does not wait.
    pub(super) fn has_failed(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(Some(status)) if !status.success())
    }

    /// The error contains the command's output.
    pub(super) fn wait(&mut self) -> Result<(), String> {
        if self.child.wait().is_ok_and(|status| status.success()) {
            return Ok(());
        }
        let output = fs::read_to_string(&self.log).unwrap_or_default();
        Err(format!("{} failed:\n{output}", self.name))
    }
}

impl Drop for Background {
    /// After a failed stage, no build may keep the lock of the target folder.
    fn drop(&mut self) {
        // The id of an ended process may belong to another one by now.
        if !matches!(self.child.try_wait(), Ok(None)) {
            return;
        }
        // Not a process group of its own, because Ctrl-C must reach the builds.
        let ids = with_descendants(self.child.id().to_string());
        let mut kill = Command::new("sh");
        kill.args(["-c", r#"kill -KILL "$@" 2>/dev/null"#, "sh"])
            .args(ids);
        let _ = kill.status();
        let _ = self.child.wait();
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
