//! Reads the processes of this machine and their memory.

use std::fs;

/// Process ids with their command lines.
pub(crate) fn processes() -> impl Iterator<Item = (u32, String)> {
    fs::read_dir("/proc")
        .unwrap()
        .flatten()
        .filter_map(|entry| {
            let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
            let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            Some((pid, String::from_utf8_lossy(&line).replace('\0', " ")))
        })
}

/// Resident memory of a process, MiB.
pub fn rss_mib(pid: u32) -> f64 {
    memory_mib(pid).0
}

/// Memory that a process has allocated, MiB: without the pages of its program file, of which it reads more as it runs more code.
pub fn allocated_mib(pid: u32) -> f64 {
    let (resident, from_files) = memory_mib(pid);
    resident - from_files
}

/// Resident memory, and the part of it that comes from files; see `proc_pid_statm(5)`.
fn memory_mib(pid: u32) -> (f64, f64) {
    let text = fs::read_to_string(format!("/proc/{pid}/statm")).unwrap_or_default();
    let mut fields = text.split_whitespace().skip(1);
    let mut next = || {
        let pages: Option<f64> = fields.next().and_then(|pages| pages.parse().ok());
        pages.unwrap_or(0.0) * rustix::param::page_size() as f64 / 1_048_576.0
    };
    (next(), next())
}
