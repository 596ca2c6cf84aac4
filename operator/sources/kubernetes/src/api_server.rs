//! The connections of this process to the API server, and the state of all its watches.

use std::sync::{Arc, Weak};
use std::time::Duration;

use kube::Client;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::session::{Session, WatchVersions};

/// Time for the TCP and TLS handshakes of a connection that only tests whether the server is there.
/// No queue of the API server delays them. Other connections get the 30 s of `kube`.
const TRIAL_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Requests in a row that a step of the start or of a catch-up can need.
const STEP_REQUESTS: u32 = 4;

/// A handle; clones share their connections.
#[derive(Clone)]
pub struct ApiServer {
    /// `None` if the client was given.
    config: Option<Arc<kube::Config>>,
    client: Client,
    session: watch::Sender<Session>,
    latency: Arc<Mutex<Latency>>,
    watches: Arc<Mutex<Vec<Weak<Mutex<WatchProgress>>>>>,
}

/// The times of the health checks.
#[derive(Default)]
struct Latency {
    last: Duration,
    waiting_since: Option<Instant>,
}

#[derive(Debug, Default)]
pub(crate) struct WatchProgress {
    pub(crate) name: String,
    /// The version of the last list or change. `None` before the first list.
    pub(crate) last_change_version: Option<u64>,
    /// The last error since the last quorum read.
    pub(crate) error: Option<String>,
    /// Objects that its lists and watches have received.
    pub(crate) received: u64,
    /// Whether its server may have a frozen watch cache. New connections can reach another server.
    pub(crate) needs_new_connections: bool,
    /// The last outcome, with its round.
    outcome: Option<(u64, Outcome)>,
}

/// How the catch-up of a watch has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// It has passed a quorum read.
    Passed,
    /// It keeps failing, but has passed the committed version.
    Excused,
    /// It has missed committed changes, and its permission or its kind is gone.
    Blocked,
}

impl ApiServer {
    /// Uses the service account of the pod, or else `KUBECONFIG` or `~/.kube/config`.
    ///
    /// # Errors
    /// If there is no configuration, or it cannot be read.
    pub async fn infer() -> Result<Self, crate::ClientError> {
        let mut config = crate::config().await?;
        // Each caller retries by itself. A retry inside the client could send a write after the end of the lease.
        config.default_retry = false;
        let client = crate::client_of(config.clone())?;
        Ok(Self {
            config: Some(Arc::new(config)),
            ..Self::with_client(client)
        })
    }

    /// Always uses this client. Tests and simulations connect it to a fake.
    pub fn with_client(client: Client) -> Self {
        let session = watch::Sender::new(Session {
            client,
            reconnects: 0,
            round: 0,
            committed: Arc::default(),
        });
        Self {
            config: None,
            client: crate::client::following(session.subscribe()),
            session,
            latency: Arc::default(),
            watches: Arc::default(),
        }
    }

    /// Returns a client that always uses the current connections. It repeats no request, and gives
    /// one up after [`REQUEST_TIMEOUT`](crate::REQUEST_TIMEOUT), or when its connections are dead.
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    /// Returns the current connections, without a time limit.
    fn connections(&self) -> Client {
        self.session.borrow().client.clone()
    }

    /// Returns a client with a connection of its own, which fails soon if the server is not there.
    pub(crate) fn trial_connection(&self) -> Client {
        let config = self.config.as_deref().cloned().map(|mut config| {
            config.connect_timeout = Some(TRIAL_CONNECT_TIMEOUT);
            config
        });
        let client = config.and_then(|config| crate::client_of(config).ok());
        client.unwrap_or_else(|| self.connections())
    }

    /// Gives up the requests that wait, and makes all watches and later requests use new
    /// connections, because a lost connection can stay silent for minutes.
    pub(crate) fn reconnect(&self) {
        let client = self.new_client();
        self.session.send_modify(|session| {
            session.client = client;
            session.reconnects += 1;
        });
    }

    /// Returns how long the last health check took, or the current one has waited if that is longer.
    /// It is zero while the API server fails.
    pub(crate) fn latency(&self) -> Duration {
        let latency = self.latency.lock();
        let waited = latency.waiting_since.map(|since| since.elapsed());
        latency.last.max(waited.unwrap_or_default())
    }

    pub(crate) fn begin_check(&self) {
        self.latency.lock().waiting_since = Some(Instant::now());
    }

    pub(crate) fn end_check(&self, took: Duration) {
        *self.latency.lock() = Latency {
            last: took,
            waiting_since: None,
        };
    }

    /// Returns the time for a step with a few requests that gets `usual` with a fast API server.
    pub fn allowance(&self, usual: Duration) -> Duration {
        usual + STEP_REQUESTS * self.latency()
    }

    /// Waits for the [`ApiServer::allowance`], which can grow meanwhile.
    pub async fn sleep_allowance(&self, usual: Duration) {
        let began = Instant::now();
        while began.elapsed() < self.allowance(usual) {
            tokio::time::sleep_until(began + self.allowance(usual)).await;
        }
    }

    /// Makes each watch pass its `committed` version and a quorum read that begins now, on new connections. Returns at once;
    /// [`ApiServer::watches_behind`] shows the progress.
    pub fn catch_up(&self, committed: WatchVersions) {
        let client = self.new_client();
        self.session.send_modify(|session| {
            *session = Session {
                client,
                reconnects: session.reconnects,
                round: session.round + 1,
                committed: Arc::new(committed),
            }
        });
    }

    pub(crate) fn new_client(&self) -> Client {
        let new = self
            .config
            .as_deref()
            .and_then(|config| crate::client_of(config.clone()).ok());
        new.unwrap_or_else(|| self.connections())
    }

    /// Names of the watches whose receivers may still have an older state than at the last [`ApiServer::catch_up`].
    ///
    /// A watch without a first list is not behind: its objects count as unread, and their committed versions stay. A watch that the API
    /// server refuses must only pass the committed version, unless it refuses all. Otherwise, one namespace that revokes our permission
    /// would leave all tenants without a leader.
    pub fn watches_behind(&self) -> Vec<String> {
        let round = self.session.borrow().round;
        let is_answering = !self.watches_with(Outcome::Passed).is_empty();
        self.select(|watch| {
            let is = |outcome| watch.outcome == Some((round, outcome));
            let is_done = is(Outcome::Passed) || is_answering && is(Outcome::Excused);
            (watch.last_change_version.is_some() && !is_done).then(|| watch.name.clone())
        })
    }

    /// A number that changes while watches that have not caught up receive objects. Not those of a failing watch: an API server with an old
    /// state sends the same list again and again.
    pub fn catch_up_progress(&self) -> u64 {
        let passed = Some((self.session.borrow().round, Outcome::Passed));
        self.select(|watch| {
            (watch.outcome != passed && watch.error.is_none()).then_some(watch.received)
        })
        .into_iter()
        .sum()
    }

    /// Returns the number of watches that have listed their objects. Each has a connection.
    pub(crate) fn connected_watches(&self) -> usize {
        self.select(|watch| watch.last_change_version).len()
    }

    /// Whether a watch has asked for new connections since the last call.
    pub(crate) fn take_reconnect_request(&self) -> bool {
        let watches = Vec::from_iter(self.watches.lock().iter().filter_map(Weak::upgrade));
        let requests = watches
            .iter()
            .filter(|watch| std::mem::take(&mut watch.lock().needs_new_connections));
        requests.count() > 0
    }

    /// A watch that is behind and cannot catch up, although the API server answers others.
    pub fn blocked_watch(&self) -> Option<String> {
        self.watches_with(Outcome::Blocked)
            .pop()
            .filter(|_| !self.watches_with(Outcome::Passed).is_empty())
    }

    /// The name of a watch whose last request failed, and the error.
    pub fn failing_watch(&self) -> Option<(String, String)> {
        self.select(|watch| Some((watch.name.clone(), watch.error.clone()?)))
            .into_iter()
            .min()
    }

    fn watches_with(&self, outcome: Outcome) -> Vec<String> {
        let round = self.session.borrow().round;
        self.select(|watch| {
            (watch.last_change_version.is_some() && watch.outcome == Some((round, outcome)))
                .then(|| watch.name.clone())
        })
    }

    /// The versions of the last changes that differ from the `committed` ones. Cost: O(watches).
    pub fn versions_to_commit(&self, committed: &WatchVersions) -> WatchVersions {
        WatchVersions::from_iter(self.select(|watch| {
            let version = watch.last_change_version?;
            (committed.get(&watch.name) != Some(&version)).then(|| (watch.name.clone(), version))
        }))
    }

    fn select<T>(&self, select: impl Fn(&WatchProgress) -> Option<T>) -> Vec<T> {
        self.watches
            .lock()
            .iter()
            .filter_map(|watch| select(&watch.upgrade()?.lock()))
            .collect()
    }

    /// Adds a watch, until its progress is dropped.
    pub(crate) fn register(
        &self,
        name: String,
    ) -> (watch::Receiver<Session>, Arc<Mutex<WatchProgress>>) {
        let progress = Arc::new(Mutex::new(WatchProgress {
            name,
            ..WatchProgress::default()
        }));
        self.watches.lock().push(Arc::downgrade(&progress));
        (self.session.subscribe(), progress)
    }
}

/// Marks the place in the events of a watch at which its catch-up has ended. Dropping it records that, so drop it only
/// after all earlier events have taken effect.
#[derive(Debug)]
pub struct CaughtUp {
    pub(crate) progress: Arc<Mutex<WatchProgress>>,
    pub(crate) round: u64,
    pub(crate) outcome: Outcome,
}

impl Drop for CaughtUp {
    fn drop(&mut self) {
        self.progress.lock().outcome = Some((self.round, self.outcome));
    }
}
