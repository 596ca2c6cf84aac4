//! Copies a running simulation. The start of the system has no faults and is a third of the work, so several seeds share it.
#![allow(unsafe_code)] // the standard library has no fork

use std::io;

/// Runs `work` in a copy of this process, and returns its result. Nothing changes in this process.
pub(crate) fn in_copy(work: impl FnOnce() -> bool) -> io::Result<bool> {
    // SAFETY: the only other thread waits for the end of this one, and holds no lock.
    let child = unsafe { libc::fork() };
    if child == 0 {
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(work));
        std::process::exit(i32::from(!result.unwrap_or(false)));
    }
    let mut status = 0;
    // SAFETY: the pointer is to a local variable.
    if child < 0 || unsafe { libc::waitpid(child, &raw mut status, 0) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(status == 0)
}
