//! Runs long computations on a thread with a low priority. A worker cannot interrupt a poll, but the kernel interrupts that thread as soon
//! as the worker has a request.

use std::cell::{Cell, OnceCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use tokio::sync::oneshot;

use super::TenantQueue;

/// Computations that wait for the thread, each of another tenant. Further ones run on the worker.
const WAITING_MAX: usize = 64;
const NICENESS: i32 = 19;
/// If a computation takes longer, other processes have starved the thread.
const STARVED: Duration = Duration::from_millis(50);
/// Time for which the worker then computes itself.
const STARVED_PAUSE: Duration = Duration::from_secs(10);

type Job = Box<dyn FnOnce() + Send>;

/// The thread of one worker. It starts at the first use, and ends with the worker.
#[derive(Default)]
pub(super) struct Offload {
    jobs: OnceCell<SyncSender<Job>>,
    /// Whether tenants share the worker, and it has CPU time left. A saturated worker would starve the thread.
    pub(super) is_useful: Cell<bool>,
    starved_at: Cell<Option<Instant>>,
}

impl Offload {
    fn is_on(&self) -> bool {
        let starved_at = self.starved_at.get();
        self.is_useful.get() && starved_at.is_none_or(|at| at.elapsed() > STARVED_PAUSE)
    }

    /// Returns the job if the thread cannot take it.
    fn send(&self, job: Job) -> Result<(), Job> {
        let jobs = self.jobs.get_or_init(start_thread);
        jobs.try_send(job)
            .map_err(|(TrySendError::Full(job) | TrySendError::Disconnected(job))| job)
    }
}

fn start_thread() -> SyncSender<Job> {
    let (sender, jobs) = sync_channel::<Job>(WAITING_MAX);
    let thread = std::thread::Builder::new().name("handshakes".into());
    let started = thread.spawn(move || {
        // Only Linux has a priority for each thread; elsewhere, the call would lower the whole process.
        if cfg!(target_os = "linux") {
            let _ = rustix::process::setpriority_process(None, NICENESS);
        }
        jobs.into_iter().for_each(|job| job());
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
        let (sender, result) = oneshot::channel();
        let job = Box::new(move || {
            let before = thread_cpu();
            let value = catch_unwind(AssertUnwindSafe(compute));
            let _ = sender.send((value, thread_cpu().saturating_sub(before)));
        });
        let sent_at = Instant::now();
        let is_offloaded = offload.send(job).map_err(|job| job()).is_ok();
        let (value, cpu) = result.await.expect("each job runs, and sends its result");
        if sent_at.elapsed() > STARVED {
            offload.starved_at.set(Some(Instant::now()));
        }
        // The scheduler times the poll that has run a refused job.
        if is_offloaded {
            self.charge(cpu);
        }
        Computed {
            value: value.unwrap_or_else(|panic| resume_unwind(panic)),
            is_offloaded,
        }
    }
}

fn thread_cpu() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}
