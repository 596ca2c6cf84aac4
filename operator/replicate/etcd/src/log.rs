//! The handle of a replica's log, and its start.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use api_telemetry::metrics::Source;
use operator_consensus::{
    Committed, Leadership, Log, MemberStatus, Observed, Pending, ProposeError, StateMachine, Status,
};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

use crate::config::Config;
use crate::connection::Connection;
use crate::driver::{Driver, Request};
use crate::error::EtcdError;
use crate::published::Published;
use crate::seal::Seal;
use crate::store::Store;

/// Requests that wait for the thread. At the limit, a proposal fails with [`ProposeError::QueueFull`].
const REQUESTS_MAX: usize = 64;

/// A running replica. Dropping it stops the thread as a crash would.
pub struct EtcdLog<O> {
    requests: SyncSender<Request<O>>,
    published: Arc<Published>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// Applies the log in etcd to `state`, and then follows it or leads. The observer gets the later entries, on the log's thread.
///
/// Blocks, and must not be called on a thread of `runtime`, which runs the connection.
///
/// # Errors
/// [`EtcdError`] if the credentials are wrong, the prefix has another owner or key, or etcd does not answer in time. Nothing is changed then.
pub fn start<S: StateMachine>(
    config: Config,
    runtime: Handle,
    state: S,
    observer: impl FnMut(Observed<S::Output>) + Send + 'static,
) -> Result<EtcdLog<S::Output>, EtcdError> {
    let (seal, published) = (Seal::open(&config)?, Arc::<Published>::default());
    let connection = Connection::new(config.clone(), runtime, Arc::clone(&published));
    let store = Store::new(connection, &config, seal);
    let driver = Driver::open(
        config,
        store,
        state,
        Box::new(observer),
        Arc::clone(&published),
    )?;
    let (requests, receiver) = sync_channel(REQUESTS_MAX);
    let guard = StopGuard(Arc::clone(&published));
    let thread = api_progress::spawn("etcd", api_progress::Kind::Control, move || {
        let _guard = guard;
        driver.run(&receiver);
    });
    let thread =
        thread.map_err(|error| EtcdError::Unavailable(format!("start the thread: {error}")))?;
    Ok(EtcdLog {
        requests,
        published,
        thread: Mutex::new(Some(thread)),
    })
}

/// Notifies the callers when the thread ends, also after a panic.
struct StopGuard(Arc<Published>);

impl Drop for StopGuard {
    fn drop(&mut self) {
        self.0
            .leadership
            .send_modify(|now| (now.leader, now.leads) = (None, false));
        self.0.stopped.send_replace(true);
    }
}

impl<O> EtcdLog<O> {
    /// The highest format level of each running replica, by its id.
    pub fn levels(&self) -> BTreeMap<u64, u32> {
        self.published.view.read().levels.clone()
    }

    /// Metrics of the requests to etcd.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.published) as _
    }
}

impl<O: Send + 'static> Log<O> for EtcdLog<O> {
    fn propose(&self, data: Vec<u8>) -> Pending<'_, Result<Committed<O>, ProposeError>> {
        Box::pin(async {
            let (reply, result) = oneshot::channel();
            self.requests
                .try_send(Request::Propose(data, reply))
                .map_err(|error| match error {
                    TrySendError::Full(_) => {
                        self.published.failures.fetch_add(1, Relaxed);
                        ProposeError::QueueFull
                    }
                    TrySendError::Disconnected(_) => ProposeError::Stopped,
                })?;
            result.await.unwrap_or(Err(ProposeError::Stopped))
        })
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.published.leadership.subscribe()
    }

    fn lease(&self, term: u64) -> Option<Duration> {
        let until = self.published.view.read().lease_until;
        let is_own = self.published.leadership.borrow().own_term() == Some(term);
        is_own.then(|| {
            until.map_or(Duration::ZERO, |until| {
                until.saturating_duration_since(Instant::now())
            })
        })
    }

    fn state_age(&self) -> Option<Duration> {
        self.published.view.read().current_at.map(|at| at.elapsed())
    }

    fn since_last_round(&self) -> Duration {
        self.published
            .view
            .read()
            .round_at
            .map_or(Duration::ZERO, |at| at.elapsed())
    }

    fn status(&self) -> Status {
        let Leadership {
            term,
            leader,
            leads,
        } = *self.published.leadership.borrow();
        let view = self.published.view.read();
        let member = |id: &u64| MemberStatus {
            id: *id,
            voter: true,
            matched: None,
            active: Some(true),
        };
        Status {
            role: if leads { "leader" } else { "follower" },
            term,
            leader,
            commit: view.applied,
            last: view.applied,
            applied: view.applied,
            log_bytes: 0,
            members: view.levels.keys().map(member).collect(),
        }
    }

    fn problem(&self) -> Option<String> {
        self.published.view.read().problem.clone()
    }

    fn transfer_leadership(&self) {
        let _ = self.requests.try_send(Request::TransferLeadership);
    }

    fn has_stopped(&self) -> bool {
        *self.published.stopped.borrow()
    }

    fn stopped(&self) -> Pending<'_, ()> {
        Box::pin(async {
            let _ = self
                .published
                .stopped
                .subscribe()
                .wait_for(|stopped| *stopped)
                .await;
        })
    }

    fn shutdown(&self) {
        let _ = self.requests.send(Request::Stop);
        if let Some(thread) = self.thread.lock().take() {
            let _ = thread.join();
        }
    }
}
