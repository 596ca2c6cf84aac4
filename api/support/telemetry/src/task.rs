//! Spawns named tasks and logs their panics.

use std::future::Future;

use tokio::task::JoinHandle;
use tracing::Instrument;

/// Spawns a task in its own span. If the task panics, an error with its name is logged. The
/// watchdog names it too, if it blocks its thread.
///
/// Cancel safety: the task continues when the handle is dropped. `abort` on the handle cancels `future` with a short delay, when
/// the supervising task wakes up.
pub fn spawn<F>(name: &'static str, future: F) -> JoinHandle<Option<F::Output>>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    supervise(name, future, |_| {})
}

/// Spawns a loop without which the process would silently stop a part of its work. If the loop
/// panics, the watchdog ends the process. Otherwise, this is [`spawn`].
pub fn spawn_loop<F>(name: &'static str, future: F) -> JoinHandle<Option<F::Output>>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    supervise(name, future, api_progress::report_panicked_task)
}

fn supervise<F>(
    name: &'static str,
    future: F,
    on_panic: fn(&'static str),
) -> JoinHandle<Option<F::Output>>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let span = tracing::info_span!("task", task = name);
    #[allow(clippy::disallowed_methods)] // all other code spawns tasks with this function
    let inner = tokio::spawn(api_progress::named(name, future.instrument(span)));
    let abort = inner.abort_handle();
    #[allow(clippy::disallowed_methods)]
    tokio::spawn(async move {
        let _abort_on_drop = AbortOnDrop(abort);
        match inner.await {
            Ok(output) => Some(output),
            Err(error) if error.is_panic() => {
                tracing::error!(task = name, "task panicked");
                on_panic(name);
                None
            }
            Err(_) => None,
        }
    })
}

struct AbortOnDrop(tokio::task::AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::OnceLock;

    use super::*;

    #[tokio::test]
    async fn only_a_panic_is_reported() {
        static REPORTED: OnceLock<&str> = OnceLock::new();
        let report = |name| {
            REPORTED.get_or_init(|| name);
        };
        assert_eq!(
            supervise("ends", async { 1 }, report).await.ok(),
            Some(Some(1))
        );
        let panics = supervise("panics", async { panic!("on purpose") }, report);
        assert_eq!(panics.await.ok(), Some(None::<()>));
        assert_eq!(REPORTED.get(), Some(&"panics"));
    }
}
