//! Decides from beats and from samples of the kernel whether a thread is stuck. [pure]
//!
//! | a thread without a beat is | the round counts as |
//! |---|---|
//! | runnable | `spinning`, but only with the CPU time that the thread got |
//! | stopped | `stopped` |
//! | in a declared wait, or has no pulse | nothing; a sleep there is progress |
//! | in the kernel | `waiting`, unless a call has ended since the last round |
//! | asleep, while another late thread works | nothing: that thread can hold a lock |
//! | asleep, while another late thread hangs in the kernel | `waiting` |
//! | asleep | `blocked`; `waiting` for a control thread that has woken in between |
//!
//! Time is counted in rounds, so a pause of the whole process counts as one round at most.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The shortest time between two rounds.
pub(crate) const ROUND: Duration = Duration::from_millis(500);
/// Rounds without a beat after which a thread is sampled. A thread without work has one at most.
const SAMPLED_AFTER: u32 = 2;
/// Rounds without a beat after which a thread is reported as late.
const LATE_AFTER: u32 = 3;
/// Threads that need not beat are sampled in one of so many rounds, while they sleep.
const SCAN_EVERY: u64 = 4;
/// Memory of a process without objects, MiB. It adds nothing to a limit.
const EMPTY_MIB: u64 = 16;
/// Unoptimised code is slower, so each MiB allows this many times more CPU time.
const UNOPTIMISED_WEIGHT: u64 = 6;
/// A blocked worker of a runtime also stops the timers of other threads. Its limit is shorter by
/// this time, so that the verdict names the worker.
const TIMER_DRIVER_LEAD: Duration = ROUND.saturating_mul(4);

/// The work of a thread, which determines its limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// It serves requests, and never blocks.
    Traffic,
    /// It does short jobs, or declares its waits.
    Helper,
    /// Its steps grow with the number of objects, and it waits for the locks of other such threads.
    Control,
}

/// The evidence that makes a thread stuck.
struct Limits {
    stopped: Duration,
    blocked: Duration,
    waiting: Duration,
    spinning: Duration,
    /// Added to `spinning` for each MiB of the process, because a step can visit all its data.
    spinning_per_mib: Duration,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::Traffic, Self::Helper, Self::Control];

    /// The name in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Traffic => "traffic",
            Self::Helper => "helper",
            Self::Control => "control",
        }
    }

    fn limits(self) -> Limits {
        let (seconds, millis) = (Duration::from_secs, Duration::from_millis);
        match self {
            Self::Traffic => Limits {
                stopped: seconds(2),
                blocked: millis(2500),
                waiting: seconds(30),
                // A worker that gets a third of a CPU must still be avoided within 6 s.
                spinning: seconds(1),
                spinning_per_mib: Duration::from_micros(500),
            },
            Self::Helper => Limits {
                stopped: seconds(4),
                blocked: seconds(4),
                waiting: seconds(120),
                spinning: seconds(10),
                spinning_per_mib: millis(50),
            },
            Self::Control => Limits {
                stopped: seconds(4),
                blocked: seconds(10),
                waiting: seconds(120),
                spinning: seconds(10),
                spinning_per_mib: millis(250),
            },
        }
    }
}

/// Why a thread makes no progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// A debugger or a signal has stopped it, but not the whole process.
    Stopped,
    /// It sleeps, and no other thread does work that could wake it.
    Blocked,
    /// It waits for the kernel, or again and again for other threads.
    Waiting,
    /// It has used more CPU time than one step can need.
    Spinning,
    /// A panic has ended it.
    Panicked,
}

impl Cause {
    /// The name in the log.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::Blocked => "blocked",
            Self::Waiting => "waiting",
            Self::Spinning => "spinning",
            Self::Panicked => "panicked",
        }
    }
}

/// A verdict about a thread.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stuck {
    /// The name of the thread, as `ps` shows it.
    pub thread: String,
    /// The task that it runs, if that is known.
    pub task: Option<&'static str>,
    /// Its kind.
    pub kind: Kind,
    /// What the kernel has shown.
    pub cause: Cause,
    /// Other threads that miss their beats. In a deadlock, the cause can be in one of them.
    pub also_late: Vec<String>,
}

impl Stuck {
    /// The time from the verdict to the end of the process.
    pub fn grace(&self) -> Duration {
        // A worker that has panicked has closed its sockets. Those of a stuck one still get new
        // connections.
        let holds_sockets = self.kind == Kind::Traffic && self.cause != Cause::Panicked;
        Duration::from_secs(if holds_sockets { 1 } else { 4 })
    }
}

impl fmt::Display for Stuck {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (thread, cause) = (&self.thread, self.cause.as_str());
        write!(formatter, "the thread {thread} is stuck ({cause})")
    }
}

/// The number of a thread in `/proc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ThreadId(pub(crate) u32);

/// What a thread says about itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reading {
    pub(crate) thread: ThreadId,
    pub(crate) kind: Kind,
    /// Whether it is a worker of a runtime, whose timers other threads need for their beats.
    pub(crate) drives_timers: bool,
    pub(crate) beats: u64,
    pub(crate) is_in_declared_wait: bool,
    pub(crate) task: Option<&'static str>,
}

/// What the kernel says about a thread.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sample {
    pub(crate) name: String,
    pub(crate) state: State,
    pub(crate) cpu: Duration,
    /// How often the thread has given up its CPU to wait.
    pub(crate) sleeps: u64,
    /// Allocated memory of the whole process.
    pub(crate) memory_mib: u64,
}

/// The state of a thread in the scheduler.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum State {
    /// It runs, waits for a CPU, or is throttled.
    Runnable,
    Sleeping,
    /// An uninterruptible wait, usually for a disk or for a page.
    InKernel,
    Stopped,
}

/// The threads of a process, as the kernel shows them.
pub(crate) trait Kernel {
    /// All threads, also those of libraries.
    fn threads(&self) -> Vec<ThreadId>;
    /// `None` if the thread has ended, or the process has no free descriptor.
    fn sample(&self, thread: ThreadId) -> Option<Sample>;
}

/// The evidence about all threads.
#[derive(Debug, Default)]
pub(crate) struct Judge {
    records: BTreeMap<ThreadId, Record>,
    rounds: u64,
    /// When the last round began.
    round_at: Duration,
    is_unoptimised: bool,
    /// The most memory that the data of the process has needed, with its weight.
    peak_weighted_mib: u64,
}

/// The evidence about one thread since its last beat.
#[derive(Debug, Default)]
struct Record {
    /// `None` for a thread without a pulse, such as one of a library.
    reading: Option<Reading>,
    quiet_rounds: u32,
    /// The thread was not stuck at this time.
    alive_at: Duration,
    sample: Option<Sample>,
    /// Whether it has begun a new wait between the last two samples.
    has_woken: bool,
    stopped: Duration,
    blocked: Duration,
    waiting: Duration,
    spinning: Duration,
}

/// What the threads without a beat do. A sleeping thread may wait for one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Idle,
    HangsInKernel,
    Works,
}

impl Judge {
    /// Creates a judge without evidence, for a program with or without optimisation.
    pub(crate) fn new(is_unoptimised: bool) -> Self {
        Self {
            is_unoptimised,
            ..Self::default()
        }
    }

    /// Counts one round. `now` is the time before `readings` were taken, since any fixed point.
    pub(crate) fn round(
        &mut self,
        now: Duration,
        readings: &[Reading],
        kernel: &impl Kernel,
    ) -> Option<Stuck> {
        self.note_beats(readings);
        self.rounds += 1;
        self.round_at = now;
        let is_due =
            self.rounds.is_multiple_of(SCAN_EVERY) || self.records.values().any(Record::is_suspect);
        if !is_due {
            return None;
        }
        let threads: BTreeSet<ThreadId> = kernel.threads().into_iter().collect();
        self.records
            .retain(|thread, record| record.reading.is_some() || threads.contains(thread));
        let weight = if self.is_unoptimised {
            UNOPTIMISED_WEIGHT
        } else {
            1
        };
        for thread in threads {
            let record = self.records.entry(thread).or_default();
            if record.reading.is_none() || record.quiet_rounds >= SAMPLED_AFTER {
                let sample = kernel.sample(thread);
                let memory_mib = sample.as_ref().map_or(0, |sample| sample.memory_mib);
                self.peak_weighted_mib = self
                    .peak_weighted_mib
                    .max(weight * memory_mib.saturating_sub(EMPTY_MIB));
                record.note_sample(sample, now);
            }
        }
        let activity = self.records.values().map(Record::activity).max();
        for record in self.records.values_mut() {
            record.count_sleep(activity.unwrap_or(Activity::Idle));
        }
        self.verdict()
    }

    /// The threads that miss their beats.
    pub(crate) fn late(&self) -> impl Iterator<Item = Kind> {
        let late = self.records.values().filter(|record| record.is_late());
        late.map(Record::kind)
    }

    /// The latest time at which no worker and no helper was stuck, as far as is known.
    pub(crate) fn confirmed_at(&self) -> Duration {
        let records = self.records.values();
        let serving = records.filter(|record| record.kind() != Kind::Control && record.must_beat());
        let times = serving.map(|record| record.alive_at);
        times.min().unwrap_or(self.round_at)
    }

    /// The largest part of a limit that a thread of this kind has reached now.
    pub(crate) fn ratio(&self, kind: Kind) -> f64 {
        let records = self.records.values().filter(|record| record.kind() == kind);
        let ratios = records.map(|record| record.evidence(self.peak_weighted_mib).1);
        ratios.fold(0.0, f64::max)
    }

    fn note_beats(&mut self, readings: &[Reading]) {
        self.records.retain(|thread, record| {
            record.reading.is_none() || readings.iter().any(|reading| reading.thread == *thread)
        });
        for reading in readings {
            let record = self.records.entry(reading.thread).or_default();
            if record.reading == Some(*reading) {
                record.quiet_rounds = record.quiet_rounds.saturating_add(1);
            } else {
                *record = Record {
                    reading: Some(*reading),
                    alive_at: self.round_at,
                    ..Record::default()
                };
            }
        }
    }

    fn verdict(&self) -> Option<Stuck> {
        let (stuck, record, cause) = self.records.iter().find_map(|(thread, record)| {
            let (cause, ratio) = record.evidence(self.peak_weighted_mib);
            (ratio >= 1.0).then_some((thread, record, cause))
        })?;
        let also_late = (self.records.iter())
            .filter(|(thread, other)| *thread != stuck && other.is_late())
            .filter_map(|(_, other)| Some(other.sample.as_ref()?.name.clone()));
        Some(Stuck {
            thread: record.sample.as_ref()?.name.clone(),
            task: record.reading.and_then(|reading| reading.task),
            kind: record.kind(),
            cause,
            also_late: also_late.collect(),
        })
    }
}

impl Record {
    fn kind(&self) -> Kind {
        self.reading.map_or(Kind::Control, |reading| reading.kind)
    }

    fn state(&self) -> Option<State> {
        self.sample.as_ref().map(|sample| sample.state)
    }

    fn must_beat(&self) -> bool {
        self.reading
            .is_some_and(|reading| !reading.is_in_declared_wait)
    }

    fn is_late(&self) -> bool {
        self.must_beat() && self.quiet_rounds >= LATE_AFTER
    }

    /// Whether each round needs a sample.
    fn is_suspect(&self) -> bool {
        self.must_beat() && self.quiet_rounds >= SAMPLED_AFTER
            || matches!(self.state(), Some(State::Runnable | State::Stopped))
    }

    /// Counts the evidence that does not depend on other threads.
    fn note_sample(&mut self, sample: Option<Sample>, now: Duration) {
        let before = std::mem::replace(&mut self.sample, sample);
        let (Some(before), Some(sample)) = (before, &self.sample) else {
            // An unknown state is no evidence.
            self.has_woken = true;
            return;
        };
        self.has_woken = sample.sleeps != before.sleeps;
        // A hypervisor can charge a pause of the whole machine to the thread that was running.
        let cpu = sample.cpu.saturating_sub(before.cpu).min(ROUND);
        let state = sample.state;
        self.spinning += cpu;
        // A sandbox may not count the sleeps of a thread.
        if (self.has_woken || state == State::Sleeping) && !self.must_beat() {
            self.spinning = Duration::ZERO;
        }
        // A tracer such as strace stops a thread at each system call.
        if state == State::Stopped && before.state == state && !self.has_woken {
            self.stopped += ROUND;
        } else {
            self.stopped = Duration::ZERO;
        }
        if state == State::Runnable && cpu.is_zero() {
            self.alive_at = now;
        }
    }

    fn activity(&self) -> Activity {
        // A helper holds no lock during a declared wait.
        if self.kind() == Kind::Helper && !self.must_beat() {
            return Activity::Idle;
        }
        match self.state() {
            Some(State::Runnable) => Activity::Works,
            Some(State::InKernel) if self.has_woken => Activity::Works,
            Some(State::InKernel) => Activity::HangsInKernel,
            Some(State::Sleeping | State::Stopped) | None => Activity::Idle,
        }
    }

    fn count_sleep(&mut self, others: Activity) {
        if !self.must_beat() {
            return;
        }
        match (self.state(), others) {
            (Some(State::InKernel), _) if !self.has_woken => self.waiting += ROUND,
            (Some(State::Runnable | State::InKernel), _) => {
                (self.blocked, self.waiting) = (Duration::ZERO, Duration::ZERO);
            }
            (Some(State::Sleeping), Activity::HangsInKernel) => self.waiting += ROUND,
            (Some(State::Sleeping), Activity::Idle) => {
                if self.has_woken && self.kind() == Kind::Control {
                    self.blocked = Duration::ZERO;
                    self.waiting += ROUND;
                } else {
                    self.blocked += ROUND;
                }
            }
            (Some(State::Sleeping), Activity::Works) | (Some(State::Stopped) | None, _) => {}
        }
    }

    /// The cause with the most evidence, and the part of its limit that is reached.
    fn evidence(&self, memory_mib: u64) -> (Cause, f64) {
        let mut limits = self.kind().limits();
        if self.reading.is_some_and(|reading| reading.drives_timers) {
            limits.blocked -= TIMER_DRIVER_LEAD;
        }
        let spinning_max = limits.spinning + limits.spinning_per_mib.mul_f64(memory_mib as f64);
        let mut strongest = (Cause::Stopped, 0.0);
        for (cause, time, limit) in [
            (Cause::Stopped, self.stopped, limits.stopped),
            (Cause::Blocked, self.blocked, limits.blocked),
            (Cause::Waiting, self.waiting, limits.waiting),
            (Cause::Spinning, self.spinning, spinning_max),
        ] {
            let ratio = time.div_duration_f64(limit);
            if ratio > strongest.1 {
                strongest = (cause, ratio);
            }
        }
        strongest
    }
}

#[cfg(test)]
mod tests;
