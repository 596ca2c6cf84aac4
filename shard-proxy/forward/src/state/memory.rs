//! Closes client connections before the process reaches its memory limit. Otherwise, the kernel would kill the process, and all tenants
//! would lose their connections.
//!
//! A thread measures the memory. If it is high, and clients cause a relevant part of it, workers stop accepting, and end the
//! connections that need the most memory, step by step, until it is no longer high.

use std::io;
use std::sync::Arc;
use std::thread::Thread;
use std::time::{Duration, Instant};

use api_progress::{BEAT_INTERVAL, Kind};
use tokio::sync::watch;

use crate::base::config::MemoryLimit;
use crate::state::metrics::PlaneMetrics;

/// Time between two measurements, and between two steps.
const STEP: Duration = Duration::from_millis(100);
/// Time between two measurements above half of the limit. Responses that clients do not read can add a gigabyte each second.
const SHORT_STEP: Duration = Duration::from_millis(20);
/// Part of the limit above which the use is high, percent. The rest is for growth within a step.
const HIGH_PERCENT: u64 = 85;
/// From this part of the limit, percent, the time for idle connections shrinks from [`IDLE_MAX`] to [`IDLE_MIN`] at [`HIGH_PERCENT`].
const RAISED_PERCENT: u64 = 75;
const IDLE_MAX: Duration = Duration::from_secs(60);
const IDLE_MIN: Duration = Duration::from_secs(2);
/// Memory that a connection or a request in progress can use, if its peer does not read.
const CLIENT_BYTES: u64 = 256 * 1024;
/// The guard acts only if clients use at least this part of the limit: if the tables use it, ending connections does not help.
const CLIENTS_PART: u64 = 8;
/// Minimum time between two releases of free memory by a thread.
const RELEASE_PAUSE: Duration = Duration::from_secs(10);
/// Change after which a thread releases its free memory.
const RELEASE_BYTES: u64 = 2 * 1024 * 1024;
/// Maximum time for which a socket does not accept connections.
const ACCEPT_PAUSE_MAX: Duration = Duration::from_secs(1);

/// Returns free memory to the system after a load. Allocators do this only while a thread allocates, so that a shard would keep the
/// memory of its busiest time.
#[derive(Debug)]
pub(crate) struct Release {
    limit: Option<MemoryLimit>,
    /// Use after the last release, bytes.
    released: u64,
    /// Lowest use since then, bytes.
    lowest: u64,
    at: Instant,
}

impl Release {
    pub(crate) fn new(limit: Option<MemoryLimit>) -> Self {
        let used = limit.map_or(0, |limit| (limit.used_bytes)());
        Self {
            limit,
            released: used,
            lowest: used,
            at: Instant::now(),
        }
    }

    /// Releases free memory if the use has changed. Also after a decline: pages that are still in part in use become free later. Called by
    /// its thread from time to time.
    pub(crate) fn check(&mut self) {
        let Some(limit) = self.limit else { return };
        if self.at.elapsed() < RELEASE_PAUSE {
            return;
        }
        self.at = Instant::now();
        let used = (limit.used_bytes)();
        let has_grown = used > self.lowest + RELEASE_BYTES;
        if has_grown || used + RELEASE_BYTES < self.released {
            (limit.release)();
            self.released = (limit.used_bytes)();
            self.lowest = self.released;
        }
        self.lowest = self.lowest.min(used);
    }
}

/// Whether the use of memory is high.
#[derive(Debug, Clone)]
pub(crate) struct Pressure {
    level: watch::Receiver<Level>,
    /// The thread that measures; `None` without a limit.
    guard: Option<Thread>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Level {
    is_high: bool,
    steps: u64,
    idle_max: Option<Duration>,
    /// Memory of the largest tenant of all workers, bytes. `None` in the first step, in which workers only measure it.
    largest_tenant: Option<u64>,
}

impl Pressure {
    /// Never high.
    #[cfg(test)]
    pub(crate) fn none() -> Self {
        Self {
            level: watch::channel(Level::default()).1,
            guard: None,
        }
    }

    /// Starts to measure. Each worker has its own channel, so that they share no lock. The thread ends after the workers.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub(crate) fn measure(
        limit: Option<MemoryLimit>,
        load: Arc<PlaneMetrics>,
    ) -> io::Result<Vec<Self>> {
        let workers = load.workers.iter();
        let channels = workers.map(|_| watch::channel(Level::default()));
        let (senders, receivers): (Vec<_>, Vec<_>) = channels.unzip();
        let started = limit.map(|limit| {
            api_progress::spawn("memory", Kind::Helper, move || run(limit, &load, &senders))
        });
        let guard = started.transpose()?.map(|guard| guard.thread().clone());
        let of_worker = |level| Self {
            level,
            guard: guard.clone(),
        };
        Ok(receivers.into_iter().map(of_worker).collect())
    }

    /// A worker calls this after it has counted its first connection, because the thread rests without any.
    pub(crate) fn wake_guard(&self) {
        self.guard.iter().for_each(Thread::unpark);
    }

    /// Waits for the next step in which memory must be released. Returns the memory of the largest tenant of all workers, if it is known.
    /// Cancel safe.
    pub(crate) async fn step(&mut self) -> Option<u64> {
        loop {
            if self.level.changed().await.is_err() {
                return std::future::pending().await; // nothing measures
            }
            let level = *self.level.borrow_and_update();
            if level.is_high {
                return level.largest_tenant;
            }
        }
    }

    /// The time for idle connections, if the use of memory shortens it.
    pub(crate) fn idle_max(&self) -> Option<Duration> {
        self.level.borrow().idle_max
    }

    pub(crate) fn is_high(&self) -> bool {
        self.level.borrow().is_high
    }

    /// Waits while the use of memory is high, but not longer than [`ACCEPT_PAUSE_MAX`].
    pub(crate) async fn relieved(&self) {
        if !self.level.borrow().is_high {
            return;
        }
        let mut level = self.level.clone();
        let relieved = level.wait_for(|level| !level.is_high);
        let _ = tokio::time::timeout(ACCEPT_PAUSE_MAX, relieved).await;
    }
}

fn run(limit: MemoryLimit, load: &PlaneMetrics, workers: &[watch::Sender<Level>]) {
    let mut level = Level::default();
    let mut last = LastStep {
        at: Instant::now(),
        percent: 0,
    };
    let mut released_at: Option<Instant> = None;
    while !workers.iter().all(watch::Sender::is_closed) {
        api_progress::beat();
        // Without a connection, the guard could end nothing, and measuring would be most of the work of an idle shard.
        if level.idle_max.is_none() && load.load().connections == 0 {
            std::thread::park_timeout(BEAT_INTERVAL);
            if load.load().connections == 0 {
                continue;
            }
        }
        let mut usage = Usage::measure(limit, load);
        // The allocator keeps free pages for some seconds. No connection must end because of them.
        if usage.is_raised && released_at.is_none_or(|at| at.elapsed() >= STEP) {
            (limit.release)();
            usage = Usage::measure(limit, load);
            released_at = usage.is_raised.then(Instant::now);
        }
        let Usage {
            bytes: used_bytes,
            percent,
            is_raised,
        } = usage;
        let was_high = level.is_high;
        let was_raised = level.idle_max.is_some();
        let room =
            HIGH_PERCENT.saturating_sub(percent) as f64 / (HIGH_PERCENT - RAISED_PERCENT) as f64;
        level.idle_max = is_raised.then(|| IDLE_MAX.mul_f64(room).max(IDLE_MIN));
        level.is_high = is_raised && percent >= HIGH_PERCENT;
        if level.is_high && !was_high {
            tracing::warn!(
                used_bytes,
                max_bytes = limit.max_bytes,
                "memory is nearly used up; ending the connections that need the most"
            );
        }
        let is_measured = level.is_high && was_high;
        level.largest_tenant = is_measured.then(|| load.largest_tenant_bytes());
        let has_changed = is_raised != was_raised || level.is_high != was_high;
        if has_changed || is_raised && last.is_next_due(Instant::now(), percent) {
            last = LastStep {
                at: Instant::now(),
                percent,
            };
            level.steps += 1;
            for worker in workers {
                worker.send_replace(level);
            }
        }
        std::thread::sleep(if percent >= 50 { SHORT_STEP } else { STEP });
    }
}

/// The memory that counts for the limit.
struct Usage {
    bytes: u64,
    /// Of the limit.
    percent: u64,
    /// Whether it is near the limit, and clients cause a relevant part of it.
    is_raised: bool,
}

impl Usage {
    fn measure(limit: MemoryLimit, load: &PlaneMetrics) -> Self {
        let socket_bytes = (limit.socket_bytes)();
        let bytes = (limit.used_bytes)() + socket_bytes;
        let percent = bytes / (limit.max_bytes / 100).max(1);
        Self {
            bytes,
            percent,
            is_raised: percent >= RAISED_PERCENT
                && by_clients(socket_bytes, load) >= limit.max_bytes / CLIENTS_PART,
        }
    }
}

struct LastStep {
    at: Instant,
    /// The use of memory at that time.
    percent: u64,
}

impl LastStep {
    /// A step needs time to show its effect. The next one does not wait for that while a high use still grows.
    fn is_next_due(&self, now: Instant, percent: u64) -> bool {
        now >= self.at + STEP || percent > self.percent.max(HIGH_PERCENT)
    }
}

/// An estimate of the memory that clients cause, bytes.
fn by_clients(socket_bytes: u64, load: &PlaneMetrics) -> u64 {
    let load = load.load();
    socket_bytes + (load.connections + load.requests_in_flight) * CLIENT_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_follow_at_once_only_while_a_high_use_grows() {
        let at = Instant::now();
        for (before, after, elapsed, is_due) in [
            (86, 87, SHORT_STEP, true),
            (90, 90, SHORT_STEP, false),
            (76, 80, SHORT_STEP, false),
            (90, 88, STEP, true),
        ] {
            assert_eq!(
                LastStep {
                    at,
                    percent: before
                }
                .is_next_due(at + elapsed, after),
                is_due,
                "{before} to {after}"
            );
        }
    }
}
