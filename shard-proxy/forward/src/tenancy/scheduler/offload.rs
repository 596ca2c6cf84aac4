//! Runs long computations on a thread with a low priority. A worker cannot interrupt a poll, but the kernel interrupts that thread as soon
//! as the worker has a request.

use std::cell::{Cell, OnceCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use api_progress::{BEAT_INTERVAL, Kind};
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::oneshot;

use super::TenantQueue;

/// Computations that wait for the thread, each of another tenant. Further ones run on the worker.
const WAITING_MAX: usize = 64;
const NICENESS: i32 = 19;
/// If a computation takes longer, other processes have starved the thread.
const STARVED: Duration = Duration::from_millis(50);
/// Time for which the worker then computes itself. It doubles while the thread starves again soon.
const STARVED_PAUSE: Duration = Duration::from_secs(10);
const STARVED_PAUSE_MAX: Duration = Duration::from_secs(320);

type Job = Box<dyn FnOnce() + Send>;

/// The thread of one worker. It starts at the first use, and ends with the worker.
pub(super) struct Offload {
    jobs: OnceCell<SyncSender<Job>>,
    /// Whether tenants share the worker, and it has CPU time left. A saturated worker would starve the thread.
    pub(super) is_useful: Cell<bool>,
    pub(super) starved_after: Cell<Duration>,
    /// The start and the length of the last pause.
    pause: Cell<Option<(Instant, Duration)>>,
}

impl Default for Offload {
    fn default() -> Self {
        Self {
            jobs: OnceCell::new(),
            is_useful: Cell::new(false),
            starved_after: Cell::new(STARVED),
            pause: Cell::new(None),
        }
    }
}

impl Offload {
    fn is_on(&self) -> bool {
        self.is_useful.get()
            && self
                .pause
                .get()
                .is_none_or(|(at, length)| at.elapsed() > length)
    }

    fn begin_pause(&self) {
        let length = match self.pause.get() {
            Some((at, length)) if at.elapsed() <= length => return,
            Some((at, length)) if at.elapsed() < length * 2 => (length * 2).min(STARVED_PAUSE_MAX),
            _ => STARVED_PAUSE,
        };
        self.pause.set(Some((Instant::now(), length)));
    }

    /// Returns whether the thread has room for the job.
    fn send(&self, job: Job) -> bool {
        self.jobs.get_or_init(start_thread).try_send(job).is_ok()
    }
}

fn start_thread() -> SyncSender<Job> {
    let (sender, jobs) = sync_channel::<Job>(WAITING_MAX);
    let started = api_progress::spawn("handshakes", Kind::Helper, move || {
        // Only Linux has a priority for each thread; elsewhere, the call would lower the whole process.
        if cfg!(target_os = "linux") {
            let _ = rustix::process::setpriority_process(None, NICENESS);
        }
        loop {
            api_progress::beat();
            match jobs.recv_timeout(BEAT_INTERVAL) {
                Ok(job) => job(),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    });
    if let Err(error) = started {
        tracing::warn!(%error, "no thread for handshakes; they can delay other tenants");
    }
    sender
}

/// The result of [`TenantQueue::offload`].
pub(crate) struct Computed<T> {
    pub(crate) value: T,
    /// False if the worker has computed it.
    pub(crate) is_offloaded: bool,
}

impl TenantQueue {
    /// Computes without a delay for other tenants, if that is possible. The CPU time counts for this tenant.
    pub(crate) async fn offload<T: Send + 'static>(
        &self,
        compute: impl FnOnce() -> T + Send + 'static,
    ) -> Computed<T> {
        let offload = &self.scheduler.offload;
        // One at a time, so that a burst of this tenant does not precede the computations of the others.
        let turn = match offload.is_on() {
            true => Some(self.offloading.lock().await),
            false => None,
        };
        if turn.is_none() || !offload.is_on() {
            return Computed {
                value: compute(),
                is_offloaded: false,
            };
        }
        let (sender, mut result) = oneshot::channel();
        let unstarted = Arc::new(Mutex::new(Some(compute)));
        let shared = Arc::clone(&unstarted);
        let job = Box::new(move || {
            let Some(compute) = shared.lock().take() else {
                return;
            };
            let before = thread_cpu();
            let value = catch_unwind(AssertUnwindSafe(compute));
            let _ = sender.send((value, thread_cpu().saturating_sub(before)));
        });
        let sent_at = Instant::now();
        let in_time = match offload.send(job) {
            true => tokio::time::timeout(offload.starved_after.get(), &mut result)
                .await
                .ok(),
            false => None,
        };
        if sent_at.elapsed() >= offload.starved_after.get() {
            offload.begin_pause();
        }
        drop(turn);
        // The starved thread may hold the lock, and the worker must not wait for that.
        if let Some(compute) = unstarted.try_lock().and_then(|mut compute| compute.take()) {
            return Computed {
                value: compute(),
                is_offloaded: false,
            };
        }
        let received = match in_time {
            Some(received) => received,
            None => result.await,
        };
        let (value, cpu) = received.expect("a started job sends its result");
        self.charge(cpu);
        Computed {
            value: value.unwrap_or_else(|panic| resume_unwind(panic)),
            is_offloaded: true,
        }
    }
}

fn thread_cpu() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}
