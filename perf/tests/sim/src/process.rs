//! A simulated process is a runtime of its own. Dropping it is a crash, and not running it is a pause.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::Notify;
use tracing::Span;

use crate::determinism::now;

pub(crate) struct Process {
    runtime: Runtime,
    idle: Arc<Notify>,
    ran_at: Option<Duration>,
    pub(crate) span: Span,
}

impl Process {
    pub(crate) fn new(name: &str) -> std::io::Result<Self> {
        let idle = Arc::new(Notify::new());
        let parked = Arc::clone(&idle);
        let runtime = Builder::new_current_thread()
            .enable_time()
            .on_thread_park(move || parked.notify_waiters())
            .build()?;
        Ok(Self {
            runtime,
            idle,
            ran_at: None,
            span: tracing::info_span!(parent: None, "process", name),
        })
    }

    pub(crate) fn handle(&self) -> &Handle {
        self.runtime.handle()
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.span.in_scope(|| spawn_on(self.handle(), task));
    }

    /// Runs until all tasks wait. Returns false if the process had nothing to do.
    pub(crate) fn run(&mut self) -> bool {
        let has_new_time = self.ran_at.replace(now()) != Some(now());
        let has_work = has_new_time || self.runtime.metrics().global_queue_depth() > 0;
        if has_work {
            self.runtime.block_on(async {
                if has_new_time {
                    // This fires the timers.
                    tokio::task::yield_now().await;
                }
                self.idle.notified().await;
            });
        }
        has_work
    }
}

pub(crate) fn spawn_on(runtime: &Handle, task: impl Future<Output = ()> + Send + 'static) {
    let _inside = runtime.enter();
    api_telemetry::task::spawn("sim", task);
}
