//! Runs hyper's tasks on the worker's own thread.

use std::future::Future;

/// Runs tasks on this thread, in the turns of the current tenant: a tenant's backend can send frames without any request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LocalExecutor;

impl<F: Future + 'static> hyper::rt::Executor<F> for LocalExecutor {
    fn execute(&self, future: F) {
        crate::scheduler::spawn(async move {
            future.await;
        });
    }
}
