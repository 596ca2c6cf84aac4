//! Stops one thread of a process, as a debugger does. To the other threads, that is a deadlock.

use std::fs;
use std::io::{self, Read, Write};
use std::process::{Child, Command, Stdio};

use anyhow::Context;

/// A thread of a running process.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Thread {
    pub(super) name: String,
    id: i32,
    /// Whether it cannot run, because a signal has stopped it or it has ended.
    pub(super) is_stopped: bool,
}

/// The threads of a process, by name. Empty if it has ended.
pub(super) fn threads(pid: u32) -> Vec<Thread> {
    let entries = fs::read_dir(format!("/proc/{pid}/task"))
        .into_iter()
        .flatten()
        .flatten();
    let mut threads: Vec<Thread> = entries
        .filter_map(|entry| {
            // `ID (NAME) STATE ...`
            let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
            let (id, rest) = stat.split_once(" (")?;
            let (name, state) = rest.rsplit_once(") ")?;
            let is_stopped = state.starts_with(['T', 't', 'Z', 'X']);
            Some(Thread {
                name: name.to_owned(),
                id: id.parse().ok()?,
                is_stopped,
            })
        })
        .collect();
    threads.sort();
    threads
}

/// A stopped thread. It continues when this is dropped.
pub(super) struct Held(Child);

impl Held {
    /// Returns `None` if the thread has ended meanwhile.
    pub(super) fn stop(thread: &Thread) -> anyhow::Result<Option<Self>> {
        // In another process, because the parent would take the stop of a main thread for its end.
        let mut tracer = Command::new(std::env::current_exe()?)
            .args(["hold", &thread.id.to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut output = tracer.stdout.take().context("the tracer has no output")?;
        if output.read(&mut [0])? == 1 {
            return Ok(Some(Self(tracer)));
        }
        anyhow::ensure!(tracer.wait()?.success(), "stop the thread {}", thread.name);
        Ok(None)
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Stops a thread, prints a line, and returns when the thread has ended.
#[allow(unsafe_code)] // the standard library has no ptrace
pub(crate) fn hold_thread(id: i32) -> anyhow::Result<()> {
    let none = std::ptr::null_mut::<libc::c_void>();
    for request in [libc::PTRACE_SEIZE, libc::PTRACE_INTERRUPT] {
        // SAFETY: these requests read and write no memory.
        if unsafe { libc::ptrace(request, id, none, none) } < 0 {
            let error = io::Error::last_os_error();
            return match error.raw_os_error() {
                Some(libc::ESRCH) => Ok(()),
                _ => Err(error).context("ptrace"),
            };
        }
    }
    io::stdout().write_all(b"\n")?;
    // The parent sees the end of the process only after its tracer has collected the thread.
    // SAFETY: without a pointer for the status, this writes no memory.
    while unsafe { libc::waitpid(id, std::ptr::null_mut(), libc::__WALL) } > 0 {}
    Ok(())
}
