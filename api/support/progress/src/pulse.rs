//! The counter with which a thread shows its progress, and the list of these counters.

use std::cell::RefCell;
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::judge::{Cause, Kind, Reading, Stuck, ThreadId};
use crate::kernel;

/// The longest time between two beats of a thread that has no work.
pub const BEAT_INTERVAL: Duration = Duration::from_secs(1);

/// The pulses of all threads. Each new thread removes those that have ended.
pub(crate) static PULSES: Mutex<Vec<Weak<Pulse>>> = Mutex::new(Vec::new());
/// The verdict about the first thread or loop that a panic has ended.
pub(crate) static PANICKED: OnceLock<Stuck> = OnceLock::new();

thread_local! {
    static OWN: RefCell<Option<Arc<Pulse>>> = const { RefCell::new(None) };
}

/// What one thread writes, and the watchdog reads.
pub(crate) struct Pulse {
    thread: ThreadId,
    kind: Kind,
    drives_timers: bool,
    beats: AtomicU64,
    is_in_declared_wait: AtomicBool,
    task: Mutex<Option<&'static str>>,
}

impl Pulse {
    /// Creates a pulse for the current thread. `None` without `/proc`.
    fn new(kind: Kind) -> Option<Self> {
        Some(Self {
            thread: kernel::own_thread()?,
            kind,
            drives_timers: false,
            beats: AtomicU64::new(0),
            is_in_declared_wait: AtomicBool::new(false),
            task: Mutex::new(None),
        })
    }

    pub(crate) fn read(&self) -> Reading {
        Reading {
            thread: self.thread,
            kind: self.kind,
            drives_timers: self.drives_timers,
            beats: self.beats.load(Relaxed),
            is_in_declared_wait: self.is_in_declared_wait.load(Relaxed),
            // A stopped thread can hold the lock.
            task: self.task.try_lock().and_then(|task| *task),
        }
    }

    fn beat(&self) {
        // Only one thread writes.
        let beats = self.beats.load(Relaxed);
        self.beats.store(beats.wrapping_add(1), Relaxed);
    }
}

/// Starts a thread that the watchdog watches. `work` must call [`beat`].
///
/// The kernel keeps 15 bytes of `name`. A panic ends the process, except in a [`Kind::Control`]
/// thread, whose owner must handle it.
///
/// # Errors
/// If the thread cannot be created.
pub fn spawn<T: Send + 'static>(
    name: &str,
    kind: Kind,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let thread = std::thread::Builder::new().name(name.to_owned());
    thread.spawn(move || {
        let _watch = Watch::begin(kind);
        work()
    })
}

/// Watches the current thread as a [`Kind::Control`] thread while it runs `work`. This is for the
/// threads of `spawn_blocking`, which can otherwise sleep without a limit.
pub fn job<T>(task: &'static str, work: impl FnOnce() -> T) -> T {
    let _watch = Watch::begin(Kind::Control);
    set_task(Some(task));
    work()
}

/// Shows that the current thread makes progress. Call it while the thread holds no lock that
/// others need for long. It does nothing on a thread that has no pulse.
pub fn beat() {
    with_own(Pulse::beat);
}

/// Runs a call that can block for any time without a fault of this process, such as a write to a
/// disk or a pipe. The thread is still stuck if it is stopped or spins. A [`Kind::Helper`] must hold
/// no lock during the call.
pub fn waiting<T>(call: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            set_waiting(self.0);
        }
    }
    let _restore = Restore(set_waiting(true));
    call()
}

/// Sleeps, with beats.
pub fn sleep(time: Duration) {
    let end = Instant::now() + time;
    loop {
        beat();
        let rest = end.saturating_duration_since(Instant::now());
        if rest.is_zero() {
            return;
        }
        std::thread::sleep(rest.min(BEAT_INTERVAL));
    }
}

/// Beats, and returns the earlier value.
pub(crate) fn set_waiting(is_in_declared_wait: bool) -> bool {
    let before = with_own(|pulse| {
        pulse.beat();
        pulse.is_in_declared_wait.swap(is_in_declared_wait, Relaxed)
    });
    before.unwrap_or(false)
}

/// Beats, and names what the thread runs now.
pub(crate) fn set_task(task: Option<&'static str>) {
    with_own(|pulse| {
        pulse.beat();
        *pulse.task.lock() = task;
    });
}

/// Gives a worker of a runtime a pulse, which ends with the thread.
pub(crate) fn adopt_thread() {
    if with_own(|_| ()).is_none() {
        let pulse = Pulse::new(Kind::Control).map(|pulse| Pulse {
            drives_timers: true,
            ..pulse
        });
        OWN.set(pulse.map(Arc::new).map(register));
    }
}

fn with_own<T>(call: impl FnOnce(&Pulse) -> T) -> Option<T> {
    OWN.try_with(|own| own.borrow().as_deref().map(call)).ok()?
}

fn register(pulse: Arc<Pulse>) -> Arc<Pulse> {
    let mut pulses = PULSES.lock();
    pulses.retain(|other| other.strong_count() > 0);
    pulses.push(Arc::downgrade(&pulse));
    pulse
}

/// Makes the watchdog end the process, because a panic has ended a task that the process needs.
pub fn report_panicked_task(task: &'static str) {
    report_panic(Kind::Control, Some(task));
}

fn report_panic(kind: Kind, task: Option<&'static str>) {
    let _ = PANICKED.set(Stuck {
        thread: std::thread::current().name().unwrap_or_default().to_owned(),
        task,
        kind,
        cause: Cause::Panicked,
        also_late: Vec::new(),
    });
}

/// The current thread has a pulse of its own until this value is dropped.
pub(crate) struct Watch {
    kind: Kind,
    /// The pulse that the thread had before.
    outer: Option<Arc<Pulse>>,
}

impl Watch {
    pub(crate) fn begin(kind: Kind) -> Self {
        let outer = OWN.take();
        if let Some(outer) = &outer {
            PULSES
                .lock()
                .retain(|pulse| pulse.as_ptr() != Arc::as_ptr(outer));
        }
        OWN.set(Pulse::new(kind).map(Arc::new).map(register));
        Self { kind, outer }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        OWN.set(self.outer.take().map(register));
        if std::thread::panicking() && self.kind != Kind::Control {
            report_panic(self.kind, None);
        }
    }
}
