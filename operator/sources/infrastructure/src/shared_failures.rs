//! The failed writes of a task, which the status of the ShardPool reports.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ObjectReference;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::failures::{FailedWrite, Failures};
use crate::requests::Failure;

/// Time after which a write that nothing repeats is no longer reported. A request can take 65 s.
const EXPIRE_AFTER: Duration = Duration::from_secs(120);

/// A task records its writes here, and its handle reads them. Clones share their content.
pub(crate) struct SharedFailures<K>(Arc<Mutex<Failures<K>>>);

impl<K> Default for SharedFailures<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K> Clone for SharedFailures<K> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K: Ord> SharedFailures<K> {
    /// Executes a write, and records its result.
    pub(crate) async fn attempt<T>(
        &self,
        key: K,
        write: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let began = Instant::now();
        let result = write.await;
        self.note(key, began, result.as_ref().err());
        result
    }

    /// Records the end of a write.
    pub(crate) fn note(&self, key: K, began: Instant, failure: Option<&Failure>) {
        let mut failures = self.0.lock();
        if let Some(failure) = failure {
            failures.record(key, failure, began.into_std(), Instant::now().into_std());
        } else {
            failures.remove(&key);
        }
    }

    /// Forgets the writes that are no longer wanted.
    pub(crate) fn retain(&self, keep: impl Fn(&K) -> bool) {
        self.0.lock().retain(keep);
    }

    /// Forgets the writes that were not repeated. It is for a task that does not know which of its
    /// writes are still wanted.
    pub(crate) fn expire(&self) {
        self.0
            .lock()
            .expire(EXPIRE_AFTER, Instant::now().into_std());
    }

    /// Returns the writes that keep failing. `owner` names another object that gets the Event.
    pub(crate) fn failed(&self, owner: impl Fn(&K) -> Option<ObjectReference>) -> Vec<FailedWrite> {
        let failures = self.0.lock();
        let failed = failures.problems().map(|(key, problem)| FailedWrite {
            message: problem.message.clone(),
            owner: owner(key),
        });
        failed.collect()
    }
}
