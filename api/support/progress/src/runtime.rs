//! Beats of threads that run futures.

use std::future::{pending, poll_fn};
use std::io;
use std::pin::Pin;

use tokio::runtime::{Builder, Runtime};
use tokio::time::MissedTickBehavior;

use crate::cadence::{self, periods};
use crate::judge::Kind;
use crate::pulse::{self, BEAT_INTERVAL, Watch};
use crate::watchdog::Deputy;

/// Starts a runtime whose workers the watchdog watches. With `thread`, it has one worker with that
/// name, and otherwise one for each CPU.
///
/// # Errors
/// If a thread cannot be created.
pub fn runtime(thread: Option<&str>) -> io::Result<Runtime> {
    cadence::begin();
    let mut builder = Builder::new_multi_thread();
    if let Some(name) = thread {
        builder.worker_threads(1).thread_name(name);
    }
    // One worker of several can stay parked for any time. A single one gets a task with a timer.
    let can_stay_parked = thread.is_none();
    let runtime = builder
        .on_thread_park(move || {
            pulse::adopt_thread();
            pulse::set_waiting(can_stay_parked);
        })
        .on_thread_unpark(|| {
            pulse::set_waiting(false);
        })
        .enable_all()
        .build()?;
    if !can_stay_parked {
        runtime.spawn(watched(pending::<()>()));
    }
    Ok(runtime)
}

/// Runs the main future of a program. Its thread is watched, and watches the watchdog.
pub fn block_on<T>(runtime: &Runtime, main: impl Future<Output = T>) -> T {
    let _watch = Watch::begin(Kind::Control);
    let mut deputy = Deputy::default();
    // After a pause of the process, two checks in quick succession would find no new round.
    let missed = MissedTickBehavior::Delay;
    runtime.block_on(with_ticks(Box::pin(main), missed, move || deputy.check()))
}

/// Runs a future that has its thread to itself. The thread beats while the future waits.
///
/// Cancel safety: that of `future`.
pub fn watched<F: Future>(future: F) -> impl Future<Output = F::Output> {
    with_ticks(Box::pin(future), MissedTickBehavior::Skip, || {})
}

/// Runs a task of a [`runtime`]. Each poll is a beat, and a verdict during a poll names the task.
///
/// Cancel safety: that of `future`.
pub fn named<F: Future>(task: &'static str, future: F) -> impl Future<Output = F::Output> {
    // An `async` block would have room for the future twice.
    let mut future = Box::pin(future);
    poll_fn(move |context| {
        pulse::set_task(Some(task));
        let polled = future.as_mut().poll(context);
        pulse::set_task(None);
        polled
    })
}

async fn with_ticks<F: Future>(
    mut future: Pin<Box<F>>,
    missed: MissedTickBehavior,
    mut on_tick: impl FnMut(),
) -> F::Output {
    let mut ticks = periods(BEAT_INTERVAL);
    ticks.set_missed_tick_behavior(missed);
    poll_fn(|context| {
        pulse::beat();
        while ticks.poll_tick(context).is_ready() {
            on_tick();
        }
        future.as_mut().poll(context)
    })
    .await
}
