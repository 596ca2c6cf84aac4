//! Limits the requests that need much memory or CPU: previews, saves, diffs, explanations and hashes.
//!
//! Each user has one such request at a time, so a user cannot fill the queue of the others. A body is read only in its user's turn.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::failure::{Failure, Result};
use crate::metrics::{Limit, Metrics};

/// Requests of all users at the same time. Each can need several MiB.
const RUNNING_MAX: usize = 2;
/// Time that a request waits in each of the two queues.
const TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) struct Turns {
    /// By the user's name. An entry lives as long as one of its requests.
    users: parking_lot::Mutex<HashMap<Option<String>, Weak<Semaphore>>>,
    running: Arc<Semaphore>,
    metrics: Arc<Metrics>,
}

/// The right to read a body, and to wait for a [`Turn`].
pub(crate) struct UserTurn(OwnedSemaphorePermit);

/// The right to work. Work on another thread must own it, because that work continues when the client has gone.
pub(crate) struct Turn {
    _permits: [OwnedSemaphorePermit; 2],
}

impl Turns {
    pub(crate) fn new(metrics: Arc<Metrics>) -> Self {
        Self {
            users: parking_lot::Mutex::default(),
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            metrics,
        }
    }

    pub(crate) async fn of_user(&self, name: Option<String>) -> Result<UserTurn> {
        let own = {
            let mut users = self.users.lock();
            users.retain(|_, own| own.strong_count() > 0);
            let entry = users.entry(name).or_default();
            let own = entry
                .upgrade()
                .unwrap_or_else(|| Arc::new(Semaphore::new(1)));
            *entry = Arc::downgrade(&own);
            own
        };
        self.wait(own).await.map(UserTurn)
    }

    pub(crate) async fn start(&self, UserTurn(own): UserTurn) -> Result<Turn> {
        let running = self.wait(Arc::clone(&self.running)).await?;
        Ok(Turn {
            _permits: [own, running],
        })
    }

    async fn wait(&self, queue: Arc<Semaphore>) -> Result<OwnedSemaphorePermit> {
        let permit = tokio::time::timeout(TIMEOUT, queue.acquire_owned()).await;
        permit
            .ok()
            .and_then(std::result::Result::ok)
            .ok_or_else(|| {
                self.metrics.reached(Limit::Requests);
                Failure::unavailable("the console is busy; try again")
            })
    }
}

impl Turn {
    /// Runs work on another thread, so that it delays no other request.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T> {
        let done = tokio::task::spawn_blocking(move || {
            let _turn = self;
            work()
        });
        done.await
            .map_err(|error| Failure::unavailable(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn work_of_a_client_that_has_gone_keeps_only_its_own_user_waiting() {
        let turns = Turns::new(Arc::default());
        let turn = async |name: &str| turns.start(turns.of_user(Some(name.into())).await?).await;
        let (finish, finished) = std::sync::mpsc::channel::<()>();
        let work = turn("a").await.unwrap().run(move || finished.recv());
        assert!(work.now_or_never().is_none());
        assert!(turn("a").now_or_never().is_none());
        assert!(turn("b").now_or_never().unwrap().is_ok());
        drop(finish);
        assert!(turn("a").await.is_ok());
    }
}
