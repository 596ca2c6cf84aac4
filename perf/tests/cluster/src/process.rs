//! Starts and stops the processes of the cluster, which continue after this program ends. A file for each process contains its id and
//! start time. If the kernel reuses the id, the start time is different.

use std::fs::{self, File};
use std::os::fd::{AsFd, OwnedFd};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, bail};
use rustix::process::{
    Pid, PidfdFlags, Signal, WaitOptions, pidfd_open, pidfd_send_signal, waitpid,
};
use serde_json::{Value, json};

use crate::Cluster;
use crate::network;
use crate::node::Node;
use crate::run::wait;

/// Time for a process to end after SIGTERM. Then it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// A killed process ends only when it gets a processor, and when its writes to a disk have ended.
const KILL_TIMEOUT: Duration = Duration::from_secs(60);

/// A process by its id and its start time, in clock ticks since boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Process {
    pub(crate) id: i32,
    pub(crate) started: u64,
}

impl Process {
    /// The running process with this id. `None` if there is no such process, or if it is a zombie.
    pub(crate) fn now(id: i32) -> Option<Self> {
        let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        // The program's name can contain spaces and brackets. After it, the state is field 3 and the start time is field 22.
        let mut fields = stat.rsplit_once(") ")?.1.split(' ');
        let state = fields.next()?;
        let started = fields.nth(18)?.parse().ok()?;
        // The main thread can end before the other threads do.
        let has_ended = matches!(state, "Z" | "X") && threads(id) < 2;
        (!has_ended).then_some(Self { id, started })
    }

    /// Whether the process still runs.
    pub(crate) fn runs(self) -> bool {
        Self::now(self.id) == Some(self)
    }

    /// A pidfd of the process, if it still runs. It never refers to another process.
    fn handle(self) -> Option<OwnedFd> {
        let handle = pidfd_open(Pid::from_raw(self.id)?, PidfdFlags::empty()).ok()?;
        self.runs().then_some(handle)
    }

    /// Sends a signal, if the process still runs.
    pub(crate) fn signal(self, signal: Signal) {
        if let Some(handle) = self.handle() {
            // Fails if the process has just ended.
            let _ = pidfd_send_signal(handle.as_fd(), signal);
        }
    }

    /// Whether the process has ended. If it is a child of this process, this function reaps it.
    pub(crate) fn has_ended(self) -> bool {
        if self.runs() {
            return false;
        }
        // `waitpid` fails for a process that is not a child of this one. Its parent reaps it.
        !Pid::from_raw(self.id)
            .is_some_and(|pid| matches!(waitpid(Some(pid), WaitOptions::NOHANG), Ok(None)))
    }
}

fn threads(id: i32) -> usize {
    fs::read_dir(format!("/proc/{id}/task")).map_or(0, Iterator::count)
}

/// Sends SIGTERM to processes. After a timeout, it kills them.
pub(crate) fn terminate(processes: &[Process]) -> anyhow::Result<()> {
    for process in processes {
        process.signal(Signal::TERM);
    }
    let have_ended = || Ok(processes.iter().all(|process| process.has_ended()));
    if wait("terminate processes", STOP_TIMEOUT, have_ended).is_ok() {
        return Ok(());
    }
    kill(processes)
}

/// Kills processes and waits for their end.
pub(crate) fn kill(processes: &[Process]) -> anyhow::Result<()> {
    for process in processes {
        process.signal(Signal::KILL);
    }
    wait("kill processes", KILL_TIMEOUT, || {
        Ok(processes.iter().all(|process| process.has_ended()))
    })
}

/// The namespaces of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Namespaces {
    /// The cluster's network namespace.
    Network,
    /// A node's network namespace.
    NodeNetwork(Node),
    /// A node's network namespace and its mount namespace.
    Node(Node),
}

/// Starts `program` with a name, and records its command line for [`restart`].
pub(crate) fn start(
    cluster: &Cluster,
    name: &str,
    namespaces: Namespaces,
    program: PathBuf,
    arguments: &[String],
) -> anyhow::Result<Process> {
    let network = match namespaces {
        Namespaces::Network => network::file(cluster.name()),
        Namespaces::NodeNetwork(node) | Namespaces::Node(node) => {
            network::file(&node.network(cluster))
        }
    };
    let mut line = vec![format!("--net={}", network.display())];
    if let Namespaces::Node(node) = namespaces {
        let node =
            find(cluster, &node.holder()).context("the node's mount namespace does not exist")?;
        line.push(format!("--mount=/proc/{}/ns/mnt", node.id));
    }
    line.push("--".into());
    line.push(program.to_string_lossy().into_owned());
    line.extend(arguments.iter().cloned());
    spawn(cluster, name, &line)
}

/// Starts a stopped process again, with the same command line.
///
/// # Errors
/// Returns an error if the process runs, or if it was never started.
pub fn restart(cluster: &Cluster, name: &str) -> anyhow::Result<()> {
    if find(cluster, name).is_some() {
        bail!("{name} is already running");
    }
    let file = file(cluster, name);
    let text = fs::read_to_string(&file)
        .with_context(|| format!("{name} was never started: cannot read {}", file.display()))?;
    let line: Vec<String> = serde_json::from_str::<Value>(&text)?["line"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|argument| argument.as_str().map(str::to_owned))
        .collect();
    spawn(cluster, name, &line).map(drop)
}

/// Restarts all processes that have ended, and returns their names. In production, kubelet or systemd does this. For example,
/// kube-scheduler exits if a force-deleted pod is created again on another node.
///
/// # Errors
/// Returns an error if a process does not start.
pub fn restart_ended(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    let mut restarted = Vec::new();
    for name in names(cluster) {
        if find(cluster, &name).is_none() {
            restart(cluster, &name)?;
            restarted.push(name);
        }
    }
    Ok(restarted)
}

/// How to stop a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopMode {
    /// SIGTERM, then SIGKILL after a timeout.
    Terminate,
    /// SIGKILL.
    Kill,
}

/// Stops a process, if it runs.
///
/// # Errors
/// Returns an error if no process has this name, or if it does not end.
pub fn stop(cluster: &Cluster, name: &str, mode: StopMode) -> anyhow::Result<()> {
    let names = names(cluster);
    if !names.iter().any(|existing| existing == name) {
        bail!(
            "no process is named {name}; use one of {}",
            names.join(", ")
        );
    }
    match (find(cluster, name), mode) {
        (Some(process), StopMode::Terminate) => terminate(&[process]),
        (Some(process), StopMode::Kill) => kill(&[process]),
        (None, _) => Ok(()),
    }
}

/// Names of all processes that were started, sorted.
pub(crate) fn names(cluster: &Cluster) -> Vec<String> {
    let mut names: Vec<String> = fs::read_dir(cluster.state().join("run"))
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            name.strip_suffix(".json").map(str::to_owned)
        })
        .collect();
    names.sort();
    names
}

/// The process with a name, if it runs.
pub(crate) fn find(cluster: &Cluster, name: &str) -> Option<Process> {
    let text = fs::read_to_string(file(cluster, name)).ok()?;
    let value: Value = serde_json::from_str(&text).ok()?;
    let process = Process {
        id: i32::try_from(value["pid"].as_i64()?).ok()?,
        started: value["started"].as_u64()?,
    };
    process.runs().then_some(process)
}

/// Returns an error with the end of the log if a process has ended.
pub(crate) fn must_run(cluster: &Cluster, name: &str) -> anyhow::Result<()> {
    if find(cluster, name).is_some() {
        return Ok(());
    }
    let log = cluster.log(name);
    let text = fs::read_to_string(&log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    let last = lines[lines.len().saturating_sub(10)..].join("\n");
    bail!("{name} ended; the last lines of {}:\n{last}", log.display())
}

fn spawn(cluster: &Cluster, name: &str, line: &[String]) -> anyhow::Result<Process> {
    let log = cluster.log(name);
    let output = File::options()
        .create(true)
        .append(true)
        .open(&log)
        .with_context(|| format!("open {}", log.display()))?;
    // In a new session, the process gets no signals from the terminal. `setsid` and `nsenter` execute the next program in the same
    // process, so the id is that of the last program. The environment is empty because it may contain a proxy.
    let child = Command::new("setsid")
        .arg("nsenter")
        .args(line)
        .env_clear()
        .env("PATH", cluster.path())
        .env("HOME", cluster.state())
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()
        .with_context(|| format!("start {name}"))?;
    let id = i32::try_from(child.id()).context("the process id is too large")?;
    let Some(process) = Process::now(id) else {
        must_run(cluster, name)?;
        bail!("{name} ended at once");
    };
    let record = json!({"pid": process.id, "started": process.started, "line": line});
    let file = file(cluster, name);
    fs::write(&file, format!("{record:#}\n"))
        .with_context(|| format!("write {}", file.display()))?;
    Ok(process)
}

fn file(cluster: &Cluster, name: &str) -> PathBuf {
    cluster.state().join("run").join(format!("{name}.json"))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_process_with_a_reused_id_gets_no_signal() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let process = Process::now(i32::try_from(child.id()).unwrap()).unwrap();
        let other = Process {
            started: process.started + 1,
            ..process
        };
        other.signal(Signal::KILL);
        assert!(!other.runs());
        assert!(process.runs());
        kill(&[process]).unwrap();
        assert!(process.has_ended());
        let _ = child.wait();
    }

    #[test]
    fn this_process_is_found() {
        let own = i32::try_from(std::process::id()).unwrap();
        let process = Process::now(own).unwrap();
        assert!(process.started > 0);
        assert!(process.runs());
    }
}
