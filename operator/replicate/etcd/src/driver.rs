//! The thread of a replica: it keeps its lease, follows the log or campaigns, and as the leader appends.

mod follow;
mod lead;

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use operator_consensus::{Committed, Leadership, Observed, ProposeError, StateMachine};
use tokio::sync::oneshot;

use crate::config::Config;
use crate::error::EtcdError;
use crate::published::Published;
use crate::store::{Head, Leader, Overview, Store};

/// Interval at which a replica reads the head and the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) enum Request<O> {
    Propose(Vec<u8>, oneshot::Sender<Result<Committed<O>, ProposeError>>),
    TransferLeadership,
    Stop,
}

pub(crate) type Observer<O> = Box<dyn FnMut(Observed<O>) + Send>;

pub(crate) struct Driver<S: StateMachine> {
    config: Config,
    store: Store,
    state: S,
    /// The state before the first entry.
    empty_state: Vec<u8>,
    observer: Observer<S::Output>,
    published: Arc<Published>,
    /// The last applied entry.
    head: Head,
    /// Of the newest snapshot that this replica knows.
    snapshot_index: u64,
    bytes_since_snapshot: usize,
    lease: Option<Lease>,
    leadership: Leadership,
    /// After a transfer, the others get time to take over.
    campaign_at: Instant,
    snapshot_retry_at: Instant,
}

#[derive(Debug, Clone, Copy)]
struct Lease {
    id: i64,
    /// When its last successful renewal was sent.
    renewed_at: Instant,
}

impl<S: StateMachine> Driver<S> {
    /// Claims the prefix and applies the log. The observer gets only later entries.
    pub(crate) fn open(
        config: Config,
        store: Store,
        state: S,
        observer: Observer<S::Output>,
        published: Arc<Published>,
    ) -> Result<Self, EtcdError> {
        let started = Instant::now();
        let mut driver = Self {
            config,
            store,
            empty_state: state.snapshot(),
            state,
            observer: Box::new(drop),
            published,
            head: Head::default(),
            snapshot_index: 0,
            bytes_since_snapshot: 0,
            lease: None,
            leadership: Leadership::default(),
            campaign_at: started,
            snapshot_retry_at: started,
        };
        while let Err(error) = driver.load() {
            if error.is_lasting() || started.elapsed() >= driver.config.start_timeout {
                return Err(error);
            }
            driver.report(Some(&error));
            std::thread::sleep(POLL_INTERVAL);
        }
        tracing::info!(applied = driver.head.index, took = ?started.elapsed(), "state read from etcd");
        Ok(Self { observer, ..driver })
    }

    fn load(&mut self) -> Result<(), EtcdError> {
        self.store.claim()?;
        self.reload()?;
        self.catch_up().map(drop)
    }

    /// Returns after [`Request::Stop`], or when the handle is dropped.
    pub(crate) fn run(mut self, requests: &Receiver<Request<S::Output>>) {
        let mut poll_at = Instant::now();
        loop {
            api_progress::beat();
            self.published.view.write().round_at = Some(Instant::now());
            if Instant::now() >= poll_at {
                let result = self.poll();
                self.report(result.as_ref().err());
                poll_at = Instant::now() + POLL_INTERVAL;
            }
            match requests.recv_timeout(poll_at.saturating_duration_since(Instant::now())) {
                Ok(Request::Propose(data, reply)) => drop(reply.send(self.propose(data))),
                Ok(Request::TransferLeadership) => {
                    if self.leadership.leads && self.published.view.read().levels.len() > 1 {
                        self.resign();
                        self.campaign_at = Instant::now() + self.config.lease;
                    }
                }
                Ok(Request::Stop) => return self.resign(),
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
    }

    fn poll(&mut self) -> Result<(), EtcdError> {
        // With a full quota there is no new lease, but the log can still be read.
        let leased = self.keep_lease();
        let mut overview = self.catch_up().inspect_err(|_| {
            if !self.leadership.leads {
                self.publish(None, false);
            }
        })?;
        if let Some(lease) = self
            .lease
            .filter(|_| overview.leader.is_none() && Instant::now() >= self.campaign_at)
        {
            self.publish(None, false);
            self.store.campaign(self.config.id, lease.id)?;
            overview = self.catch_up()?;
        }
        self.note_leader(&overview);
        self.published.view.write().levels = overview.levels;
        leased.and(self.save_snapshot_if_due())
    }

    fn note_leader(&mut self, overview: &Overview) {
        let Some(Leader {
            id,
            lease,
            create_revision,
        }) = overview.leader
        else {
            return self.publish(None, false);
        };
        let leads = self.lease.is_some_and(|own| own.id == lease);
        // The revisions of etcd go back in a restore, but each own term must be new.
        let least = self.leadership.term + u64::from(leads && !self.leadership.leads);
        self.leadership.term = create_revision.max(least);
        // The key of this replica's earlier lease or process stays until it expires.
        self.publish(Some(id).filter(|id| leads || *id != self.config.id), leads);
    }

    fn publish(&mut self, leader: Option<u64>, leads: bool) {
        let new = Leadership {
            leader,
            leads,
            ..self.leadership
        };
        self.leadership = new;
        self.published
            .leadership
            .send_if_modified(|old| std::mem::replace(old, new) != new);
    }

    /// Gets or renews the lease if that is due. Gives up one that may have expired.
    fn keep_lease(&mut self) -> Result<(), EtcdError> {
        let (now, validity) = (Instant::now(), self.config.lease * 9 / 10);
        if self
            .lease
            .is_some_and(|lease| now >= lease.renewed_at + validity)
        {
            self.resign();
        }
        let id = match self.lease {
            Some(lease) if now < lease.renewed_at + validity / 5 => return Ok(()),
            Some(lease) if self.store.connection.renew(lease.id)? => lease.id,
            _ => {
                self.resign();
                let id = self.store.connection.grant()?;
                self.store
                    .announce(self.config.id, self.config.level_max, id)?;
                id
            }
        };
        self.lease = Some(Lease {
            id,
            renewed_at: now,
        });
        let mut view = self.published.view.write();
        (view.lease_until, view.round_at) = (Some(now + validity), Some(now));
        Ok(())
    }

    /// Ends the lease, and with it the leadership. A request that is still on its way can then have no effect after another term began.
    fn resign(&mut self) {
        self.published.view.write().lease_until = None;
        if self.leadership.leads {
            self.publish(None, false);
        }
        if let Some(lease) = self.lease.take() {
            // Otherwise, it expires.
            let _ = self.store.connection.revoke(lease.id);
        }
    }

    fn report(&self, error: Option<&EtcdError>) {
        let problem = error.map(ToString::to_string);
        let before = std::mem::replace(&mut self.published.view.write().problem, problem);
        if let (None, Some(error)) = (before, error) {
            tracing::warn!(%error, "the store fails; retrying");
        }
    }
}
