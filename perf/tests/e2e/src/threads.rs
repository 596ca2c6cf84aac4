//! Faults of scheduling: one stopped thread, and a CPU limit.

use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::{fs, io};

use crate::wait_for;

/// Stops the first thread with this name, as a debugger does, until its process ends. Without the
/// right to trace, it prints that the test is skipped.
pub fn stop_thread(pid: u32, name: &str) -> Option<()> {
    let thread: i32 = wait_for(&format!("the thread {name}"), || {
        let mut entries = fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten();
        let entry = entries.find(|entry| {
            fs::read_to_string(entry.path().join("comm")).is_ok_and(|comm| comm.trim() == name)
        })?;
        entry.file_name().to_str()?.parse().ok()
    });
    let (report, result) = mpsc::channel();
    std::thread::spawn(move || trace(thread, &report));
    let skip = |error: &io::Error| perf_testing::skip(&format!("it needs ptrace: {error}"));
    result.recv().unwrap().inspect_err(skip).ok()
}

#[allow(unsafe_code)] // the standard library has no ptrace
fn trace(thread: i32, report: &mpsc::Sender<io::Result<()>>) {
    let none = std::ptr::null_mut::<libc::c_void>();
    for request in [libc::PTRACE_SEIZE, libc::PTRACE_INTERRUPT] {
        // SAFETY: these requests read and write no memory.
        if unsafe { libc::ptrace(request, thread, none, none) } < 0 {
            return report.send(Err(io::Error::last_os_error())).unwrap();
        }
    }
    report.send(Ok(())).unwrap();
    // The parent sees the end of the process only after the tracer has collected the thread.
    // SAFETY: without a pointer for the status, this writes no memory.
    while unsafe { libc::waitpid(thread, std::ptr::null_mut(), libc::__WALL) } > 0 {}
}

/// A cgroup with a CPU limit and one process. Dropping it moves the process back.
pub struct CpuLimit {
    folder: PathBuf,
    pid: u32,
}

impl CpuLimit {
    /// Limits a process as Kubernetes limits a container. Without the right to create a cgroup, it
    /// prints that the test is skipped.
    pub fn apply(pid: u32, millicores: u32) -> Option<Self> {
        // The default period is 100 ms. In cgroup v2, the quota alone keeps the period.
        let (root, file) = if Path::new("/sys/fs/cgroup/cpu/cpu.cfs_quota_us").exists() {
            ("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us")
        } else {
            ("/sys/fs/cgroup", "cpu.max")
        };
        let folder = Path::new(root).join(format!("shardway-e2e-{pid}"));
        let limit = Self { folder, pid };
        let applied = fs::create_dir(&limit.folder)
            .and_then(|()| fs::write(limit.folder.join(file), (millicores * 100).to_string()))
            .and_then(|()| fs::write(limit.folder.join("cgroup.procs"), pid.to_string()));
        if let Err(error) = applied {
            perf_testing::skip(&format!("it needs a cgroup with a CPU limit: {error}"));
            return None;
        }
        Some(limit)
    }

    /// The number of periods of 100 ms in which the process has reached its limit.
    pub fn throttled_periods(&self) -> u64 {
        let stat = fs::read_to_string(self.folder.join("cpu.stat")).unwrap();
        let mut lines = stat.lines();
        let count = lines.find_map(|line| line.strip_prefix("nr_throttled "));
        count.unwrap().parse().unwrap()
    }
}

impl Drop for CpuLimit {
    fn drop(&mut self) {
        let parent = self.folder.with_file_name("cgroup.procs");
        // Both fail if the process has ended, or the cgroup was not created.
        let _ = fs::write(parent, self.pid.to_string());
        let _ = fs::remove_dir(&self.folder);
    }
}
