//! Other programs: their processor time, memory and state from `/proc`, and their output.

use std::fs;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::process::{Resource, getrlimit, setrlimit};

/// Processor time of these processes, also that of their ended threads. An ended process has none.
pub(crate) fn cpu(pids: &[u32]) -> Duration {
    pids.iter().filter_map(|pid| cpu_clock(*pid)).sum()
}

/// `/proc` has this time only in steps of 10 ms.
#[allow(unsafe_code)] // rustix cannot read the clock of another process
fn cpu_clock(pid: u32) -> Option<Duration> {
    let (pid, mut clock) = (pid.try_into().ok()?, 0);
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: each call only writes to the variable that it gets.
    let is_read = unsafe {
        libc::clock_getcpuclockid(pid, &raw mut clock) == 0
            && libc::clock_gettime(clock, &raw mut time) == 0
    };
    let time = Duration::new(time.tv_sec.try_into().ok()?, time.tv_nsec.try_into().ok()?);
    is_read.then_some(time)
}

/// Processor time of the children of this process that it has waited for.
pub(crate) fn cpu_of_children() -> anyhow::Result<Duration> {
    let stat = fs::read_to_string("/proc/self/stat")?;
    // `cutime` and `cstime` in proc_pid_stat(5), in units of 10 ms.
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    let ticks = fields.skip(13).take(2).map(str::parse::<u64>);
    Ok(Duration::from_millis(10 * ticks.sum::<Result<u64, _>>()?))
}

/// Whether all threads of a process sleep.
pub(crate) fn sleeps(pid: u32) -> bool {
    let Ok(tasks) = fs::read_dir(format!("/proc/{pid}/task")) else {
        return true;
    };
    tasks.flatten().all(|task| {
        let stat = fs::read_to_string(task.path().join("stat")).unwrap_or_default();
        // The state follows the name, which may contain spaces and parentheses.
        let state = stat.rsplit(") ").next().unwrap_or_default();
        state.is_empty() || state.starts_with('S')
    })
}

/// Whether this machine's processors have a feature, as `/proc/cpuinfo` spells it.
pub(crate) fn cpu_has(feature: &str) -> bool {
    let text = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    text.split_whitespace().any(|word| word == feature)
}

/// Resident memory, MiB.
pub(crate) fn rss_mib(pid: u32) -> f64 {
    let text = fs::read_to_string(format!("/proc/{pid}/statm")).unwrap_or_default();
    let pages: f64 = text
        .split_whitespace()
        .nth(1)
        .and_then(|pages| pages.parse().ok())
        .unwrap_or(0.0);
    pages * rustix::param::page_size() as f64 / 1_048_576.0
}

/// The most resident memory that a process has had, MiB.
pub(crate) fn peak_mib(pid: u32) -> f64 {
    field_mib(pid, "status", "VmHWM:")
}

/// Resident memory without the pages of files, which the kernel can drop at any time, MiB.
pub(crate) fn anonymous_mib(pid: u32) -> f64 {
    field_mib(pid, "status", "RssAnon:")
}

/// Resident memory, with each shared page divided among its processes, MiB.
pub(crate) fn proportional_mib(pid: u32) -> f64 {
    field_mib(pid, "smaps_rollup", "Pss:")
}

fn field_mib(pid: u32, file: &str, field: &str) -> f64 {
    let text = fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix(field));
    let kib = line.and_then(|rest| rest.split_whitespace().next()?.parse::<f64>().ok());
    kib.unwrap_or(0.0) / 1024.0
}

/// The `part` quantile of sorted values, for example 0.99.
pub(crate) fn quantile(sorted: &[f64], part: f64) -> f64 {
    if sorted.is_empty() {
        return f64::NAN;
    }
    let at = ((sorted.len() - 1) as f64 * part).round() as usize;
    sorted[at]
}

/// What a program prints, without white space at the end.
pub(crate) fn output(program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let output = Command::new(program)
        .args(arguments)
        .output()
        .with_context(|| format!("start {program}"))?;
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// Runs all threads of this process on one processor from now on.
pub(crate) fn pin_this_process(cpu: &str) -> anyhow::Result<()> {
    pin(std::process::id(), cpu)
}

/// As [`pin_this_process`], for any process.
pub(crate) fn pin(pid: u32, cpu: &str) -> anyhow::Result<()> {
    let pid = pid.to_string();
    let pinned = Command::new("taskset")
        .args(["-a", "-c", "-p", cpu, &pid])
        .stdout(Stdio::null())
        .status()?;
    if !pinned.success() {
        bail!("taskset ended with {pinned}");
    }
    Ok(())
}

/// An address that no process uses at the moment.
pub(crate) fn free_address() -> anyhow::Result<SocketAddr> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?)
}

/// Another program. It ends when this is dropped.
pub(crate) struct Process(Child);

impl Process {
    /// Starts a server without output, and waits until it listens.
    pub(crate) fn start(command: Command, address: SocketAddr) -> anyhow::Result<Self> {
        Self::start_with_output(command, address, Stdio::null())
    }

    /// As [`Process::start`], with this standard output.
    pub(crate) fn start_with_output(
        mut command: Command,
        address: SocketAddr,
        output: Stdio,
    ) -> anyhow::Result<Self> {
        if TcpStream::connect(address).is_ok() {
            bail!("another process listens on {address}; stop it");
        }
        command.stdin(Stdio::null()).stdout(output);
        let mut process = Self(command.stderr(Stdio::null()).spawn()?);
        let until = Instant::now() + Duration::from_secs(120);
        while TcpStream::connect(address).is_err() {
            if Instant::now() > until || process.0.try_wait()?.is_some() {
                bail!("{command:?} does not listen on {address}");
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        Ok(process)
    }

    /// Its process id.
    pub(crate) fn id(&self) -> u32 {
        self.0.id()
    }

    /// Sends a signal, such as `QUIT`, and waits until the process has ended.
    pub(crate) fn stop_with(&mut self, signal: &str) -> anyhow::Result<()> {
        if self.0.try_wait()?.is_none() {
            let pid = self.0.id().to_string();
            Command::new("kill").args(["-s", signal, &pid]).status()?;
            self.0.wait()?;
        }
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // A master process that is killed leaves its workers running.
        let _ = self.stop_with("TERM");
    }
}

/// Lets this thread, and the threads that it starts, run only when the processor is idle.
pub(crate) fn lower_this_thread() -> anyhow::Result<()> {
    let link = fs::read_link("/proc/thread-self")?;
    let thread = link.file_name().context("find the id of this thread")?;
    output("chrt", &["--idle", "--pid", "0", &thread.to_string_lossy()]).map(drop)
}

/// As [`lower_this_thread`], for all threads of a process.
pub(crate) fn lower_process(pid: u32) -> anyhow::Result<()> {
    output(
        "chrt",
        &["--all-tasks", "--idle", "--pid", "0", &pid.to_string()],
    )
    .map(drop)
}

/// Lets no thread of a process interrupt another one when it wakes (`SCHED_BATCH`).
pub(crate) fn set_batch(pid: u32) -> anyhow::Result<()> {
    let status = Command::new("chrt")
        .args(["--all-tasks", "--batch", "--pid", "0", &pid.to_string()])
        .status()?;
    if !status.success() {
        bail!("chrt ended with {status}");
    }
    Ok(())
}

/// Raises the limit for open files of this process to its maximum.
pub(crate) fn allow_many_files() -> anyhow::Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// A process and its children.
pub(crate) fn with_children(pid: u32) -> Vec<u32> {
    let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
    let children = children.unwrap_or_default();
    let children = children.split_whitespace().filter_map(|id| id.parse().ok());
    std::iter::once(pid).chain(children).collect()
}

/// The number of files and sockets that a process has open.
pub(crate) fn descriptors(pid: u32) -> usize {
    fs::read_dir(format!("/proc/{pid}/fd")).map_or(0, Iterator::count)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn the_time_of_an_ended_thread_counts() {
        let work = || {
            let own_time = || rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
            while own_time().tv_sec == 0 && own_time().tv_nsec < 200_000_000 {}
        };
        let before = cpu(&[std::process::id()]);
        std::thread::spawn(work).join().unwrap();
        assert!(cpu(&[std::process::id()]) >= before + Duration::from_millis(200));
    }
}
