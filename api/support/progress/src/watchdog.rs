//! The thread that judges the others and ends the process, and what it publishes.

use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{OnceLock, Weak};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use crate::judge::{Judge, Kind, ROUND, Stuck};
use crate::kernel::Linux;
use crate::pulse::{self, PANICKED, PULSES};

/// The exit code of a process with a stuck thread (`EX_SOFTWARE`).
pub const EXIT_CODE: i32 = 70;
/// Checks of the deputy in a row that find no new round, after which it starts another watchdog.
const MISSED_CHECKS_MAX: u32 = 2;
/// Interval at which [`wait_while_worker_is_late`] looks again.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

static SETTINGS: OnceLock<Settings> = OnceLock::new();
static VERDICT: OnceLock<Stuck> = OnceLock::new();
static HAS_VERDICT: Notify = Notify::const_new();
/// Watchdogs that were started, and that have ended. Only the newest one continues.
static STARTED: AtomicU64 = AtomicU64::new(0);
static ENDED: AtomicU64 = AtomicU64::new(0);
static ROUNDS: AtomicU64 = AtomicU64::new(0);
static LATE_THREADS: AtomicU64 = AtomicU64::new(0);
static HAS_LATE_WORKER: AtomicBool = AtomicBool::new(false);
/// Microseconds since the start.
static CONFIRMED_AT: AtomicU64 = AtomicU64::new(0);
/// Thousandths, by [`Kind`].
static PEAKS: [AtomicU64; 3] = [const { AtomicU64::new(0) }; 3];

struct Settings {
    started: Instant,
    report: Box<dyn Fn(&Stuck) + Send + Sync>,
}

/// Starts the watchdog of this process. It calls `report` once, on a new thread, and ends the
/// process after [`Stuck::grace`] even if that call blocks.
///
/// # Errors
/// If the thread cannot be created, or the process has a watchdog already.
pub fn start_watchdog(report: impl Fn(&Stuck) + Send + Sync + 'static) -> io::Result<()> {
    let settings = Settings {
        started: Instant::now(),
        report: Box::new(report),
    };
    if SETTINGS.set(settings).is_err() {
        return Err(io::Error::other("the process has a watchdog already"));
    }
    start_thread()
}

/// The verdict, if a thread is stuck. The process then ends soon.
pub fn verdict() -> Option<&'static Stuck> {
    VERDICT.get()
}

/// Waits until a thread is stuck. Cancel safety: safe.
pub async fn wait_for_verdict() -> &'static Stuck {
    loop {
        let notified = HAS_VERDICT.notified();
        if let Some(stuck) = verdict() {
            return stuck;
        }
        notified.await;
    }
}

/// Waits while a [`Kind::Traffic`] thread misses its beats. Cancel safety: safe.
pub async fn wait_while_worker_is_late() {
    while HAS_LATE_WORKER.load(Relaxed) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A time after which each worker and each helper has still made progress: usually one or two
/// seconds ago. It never decreases. Without a watchdog, it is the current time.
pub fn confirmed_at() -> Instant {
    SETTINGS.get().map_or_else(Instant::now, |settings| {
        settings.started + Duration::from_micros(CONFIRMED_AT.load(Relaxed))
    })
}

/// The number of threads that miss their beats now.
pub fn late_threads() -> u64 {
    LATE_THREADS.load(Relaxed)
}

/// The largest part of a limit that a thread of this kind has ever reached. At 1, it is stuck.
pub fn peak_ratio(kind: Kind) -> f64 {
    PEAKS[kind as usize].load(Relaxed) as f64 / 1000.0
}

/// Replaces a watchdog that makes no rounds. The new one judges the old one as any other thread.
#[derive(Default)]
pub(crate) struct Deputy {
    rounds: u64,
    missed_checks: u32,
}

impl Deputy {
    /// Call this once in each [`pulse::BEAT_INTERVAL`].
    pub(crate) fn check(&mut self) {
        let rounds = ROUNDS.load(Relaxed);
        if std::mem::replace(&mut self.rounds, rounds) == rounds {
            self.missed_checks = self.missed_checks.saturating_add(1);
        } else {
            self.missed_checks = 0;
        }
        let running = STARTED.load(Relaxed).saturating_sub(ENDED.load(Relaxed));
        if self.missed_checks >= MISSED_CHECKS_MAX && running < 2 && verdict().is_none() {
            self.missed_checks = 0;
            // After a failure, a later check tries again.
            let _ = start_thread();
        }
    }
}

fn start_thread() -> io::Result<()> {
    /// Also counts a thread that panics, or cannot start.
    struct CountEnd;
    impl Drop for CountEnd {
        fn drop(&mut self) {
            ENDED.fetch_add(1, Relaxed);
        }
    }
    let Some(settings) = SETTINGS.get() else {
        return Ok(());
    };
    let (number, count_end) = (STARTED.fetch_add(1, Relaxed) + 1, CountEnd);
    pulse::spawn("watchdog", Kind::Helper, move || {
        let _count_end = count_end;
        watch(number, settings);
    })?;
    Ok(())
}

/// It does not log, because a stuck thread can hold the lock of the log.
fn watch(number: u64, settings: &'static Settings) {
    let mut judge = Judge::new(env!("OPT_LEVEL") == "0");
    let (mut pulses, mut readings) = (Vec::new(), Vec::new());
    while STARTED.load(Relaxed) == number {
        std::thread::sleep(ROUND);
        pulse::beat();
        // A stopped thread can hold this lock.
        if let Some(current) = PULSES.try_lock() {
            pulses.clone_from(&current);
        }
        let now = settings.started.elapsed();
        readings.clear();
        readings.extend((pulses.iter().filter_map(Weak::upgrade)).map(|pulse| pulse.read()));
        let stuck = judge.round(now, &readings, &Linux);
        let stuck = stuck.or_else(|| PANICKED.get().cloned());
        publish(&judge);
        if let Some(stuck) = stuck {
            end_process(stuck, settings);
        }
    }
}

fn publish(judge: &Judge) {
    ROUNDS.fetch_add(1, Relaxed);
    LATE_THREADS.store(judge.late().count() as u64, Relaxed);
    HAS_LATE_WORKER.store(judge.late().any(|kind| kind == Kind::Traffic), Relaxed);
    CONFIRMED_AT.fetch_max(judge.confirmed_at().as_micros() as u64, Relaxed);
    for kind in Kind::ALL {
        PEAKS[kind as usize].fetch_max((judge.ratio(kind) * 1000.0) as u64, Relaxed);
    }
}

fn end_process(stuck: Stuck, settings: &'static Settings) -> ! {
    let stuck = VERDICT.get_or_init(|| stuck);
    let announce = move || {
        HAS_VERDICT.notify_waiters();
        (settings.report)(stuck);
    };
    // A write to standard error can block.
    if pulse::spawn("verdict", Kind::Control, announce).is_err() {
        announce();
    }
    std::thread::sleep(stuck.grace());
    exit_at_once()
}

/// `exit` would run handlers that can need a lock of the stuck thread, and the first process of a
/// container cannot send itself SIGKILL.
#[allow(unsafe_code)] // the standard library and rustix have no safe `_exit`
fn exit_at_once() -> ! {
    // SAFETY: the call has no precondition, and runs no code of this process.
    unsafe { libc::_exit(EXIT_CODE) }
}
