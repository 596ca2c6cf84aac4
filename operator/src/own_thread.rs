//! Runs a future on a thread of its own.
//!
//! The pipeline computes for seconds without an `await`, and a write to the volume can block for any time. On a worker of the runtime, that
//! also stops the task in the worker's LIFO slot, and can leave the sockets unpolled. The replica then misses Raft's heartbeats and its probes.

use anyhow::Context;
use api_progress::Kind;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tracing::Instrument;

/// Dropping it cancels the future when the future next yields.
pub(crate) struct OwnThread(watch::Sender<()>);

impl OwnThread {
    /// Starts `work` with the timers and sockets of the current runtime. The second result reports its end, or its panic.
    pub(crate) fn start(
        name: &'static str,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> anyhow::Result<(Self, oneshot::Receiver<()>)> {
        let (stop, mut stopped) = watch::channel(());
        let (end, ended) = oneshot::channel();
        let work = api_progress::watched(work.instrument(tracing::info_span!("task", task = name)));
        let runtime = Handle::current();
        let thread = api_progress::spawn(name, Kind::Control, move || {
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    _ = stopped.changed() => {}
                    () = work => {}
                }
            });
            let _ = end.send(());
        });
        thread.with_context(|| format!("start the thread {name}"))?;
        Ok((Self(stop), ended))
    }

    /// Cancels the future, and waits until it is dropped. Its timers would panic after the end of the runtime.
    pub(crate) async fn stop(self) {
        self.0.send_replace(());
        self.0.closed().await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn the_runtime_continues_beside_a_computation_and_a_stop_drops_the_future() {
        let (begin, begun) = oneshot::channel();
        let (answer, answers) = mpsc::channel();
        let (report, reports) = mpsc::channel();
        let (thread, _) = OwnThread::start("test", async move {
            let _ = begin.send(());
            let _ = report.send(answers.recv_timeout(Duration::from_secs(30)));
            std::future::pending::<()>().await;
        })
        .unwrap();
        assert!(begun.await.is_ok() && answer.send(()).is_ok());
        thread.stop().await;
        assert_eq!(reports.try_recv(), Ok(Ok(())));
        assert_eq!(reports.try_recv(), Err(mpsc::TryRecvError::Disconnected));
    }
}
