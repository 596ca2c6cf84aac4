//! Threads that show their progress, and the watchdog that ends a process with a stuck one.
//!
//! ```text
//!   thread --beat--> counter --no change--> watchdog --/proc/self/task--> judge --> Stuck
//! ```
//! Start a thread with [`spawn`], and a runtime with [`runtime`]. A thread must call [`beat`] at
//! least once in each [`BEAT_INTERVAL`], also while it has no work.
//!
//! **Invariants**
//! - A missing beat alone is no fault. The kernel must show that the thread is stopped, sleeps, or
//!   has used up its CPU time. Time in the run queue never counts.
//! - A verdict is final: the process ends with [`EXIT_CODE`].
//! - [`beat`] makes no system call, and takes no lock.
//!
//! `operator/design/0038-progress-of-threads.md` has the reasons.

mod cadence;
mod judge;
mod kernel;
mod pulse;
mod runtime;
mod watchdog;

pub use cadence::{next_period, periods};
pub use judge::{Cause, Kind, Stuck};
pub use pulse::{BEAT_INTERVAL, beat, job, report_panicked_task, sleep, spawn, waiting};
pub use runtime::{block_on, named, runtime, watched};
pub use watchdog::{
    EXIT_CODE, confirmed_at, late_threads, peak_ratio, start_watchdog, verdict, wait_for_verdict,
    wait_while_worker_is_late,
};
