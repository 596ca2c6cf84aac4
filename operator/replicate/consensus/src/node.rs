//! The handle of a running node, and its start.

pub(crate) mod budget;
pub(crate) mod driver;
mod published;
pub(crate) mod queues;
#[cfg(test)]
mod tests;

use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use api_telemetry::metrics::Source;
use parking_lot::{Mutex, RwLock};
use prost_raft::Message as _;
use raft::eraftpb::Message;
use tokio::sync::{oneshot, watch};

use self::budget::ByteBudget;
use self::driver::Driver;
use self::published::Published;
use self::queues::{Proposal, PushError, Queues, Request, Stop};
use crate::chunk::PROPOSAL_BYTES_MAX;
use crate::config::Config;
use crate::error::{ProposeError, StartError, StepError};
use crate::members::{Members, MembershipChange, MembershipError};
use crate::metrics::Metrics;
use crate::outbox::{NoPeers, Outbox};
use crate::state_machine::{Applied, Committed, Observed, StateMachine};
use crate::status::{Leadership, Status};
use crate::store::{Disk, RealDisk, StoreError};

/// A running node. Dropping it stops the thread, but does not wait for it.
pub struct Node<O> {
    queues: Arc<Queues<O>>,
    published: Arc<Published>,
    metrics: Arc<Metrics>,
    proposal_bytes_max: usize,
    budget: Arc<ByteBudget>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// Starts a group with a single voter: restores `state` from the snapshot and the log, and becomes the leader.
///
/// Entries that were committed earlier are applied to `state` before this function returns. The observer receives only
/// later ones, in order, on the node's thread. It must not block for long, because the log waits for it.
///
/// Blocks while it reads the folder and applies the log.
///
/// # Errors
/// [`StartError`] if another process uses the folder, or if it is damaged or has another format. The folder is then
/// unchanged, except for temporary files and a torn last record, which are removed.
pub fn start<S: StateMachine + Sync>(
    config: Config,
    state: Arc<RwLock<S>>,
    mut observer: impl FnMut(Applied<S::Output>) + Send + 'static,
) -> Result<Node<S::Output>, StartError> {
    let disk = open_folder(&config)?;
    // A single voter never receives a snapshot from a leader.
    let observer = move |observed| {
        if let Observed::Applied(applied) = observed {
            observer(applied);
        }
    };
    start_on(config, disk, state, observer, Box::new(NoPeers))
}

/// Starts a member of a group.
///
/// Entries that are known to be committed are applied to `state` before this function returns; later ones after a
/// leader confirms their commit. If the folder is empty, `config.initial_voters` bootstrap the group. Without initial
/// voters, the node waits until a leader adds it ([`Node::change_membership`]). Messages leave through `outbox` and
/// arrive through [`Node::step`]. The node's thread owns the outbox: an outbox that contains the [`Node`] keeps it
/// alive until [`Node::shutdown`].
///
/// # Errors
/// As [`start`].
pub fn start_with_peers<S: StateMachine + Sync>(
    config: Config,
    state: Arc<RwLock<S>>,
    outbox: impl Outbox,
    observer: impl FnMut(Observed<S::Output>) + Send + 'static,
) -> Result<Node<S::Output>, StartError> {
    let disk = open_folder(&config)?;
    start_on(config, disk, state, observer, Box::new(outbox))
}

fn open_folder(config: &Config) -> Result<Box<dyn Disk>, StartError> {
    let disk = RealDisk::open(&config.data_dir).map_err(|source| StartError::Store {
        dir: config.data_dir.clone(),
        source: StoreError::Io {
            operation: "lock the folder".into(),
            source,
        },
    })?;
    Ok(Box::new(disk))
}

fn start_on<S: StateMachine + Sync>(
    config: Config,
    disk: Box<dyn Disk>,
    state: Arc<RwLock<S>>,
    observer: impl FnMut(Observed<S::Output>) + Send + 'static,
    outbox: Box<dyn Outbox>,
) -> Result<Node<S::Output>, StartError> {
    let (node, driver, guard) = open(config, disk, state, observer, outbox)?;
    let thread = api_progress::spawn("raft", api_progress::Kind::Control, move || {
        driver.run(&guard.queues, &guard.published);
    });
    *node.thread.lock() = Some(thread.map_err(StartError::Thread)?);
    Ok(node)
}

/// Does one round of a node if it has work, and returns whether it had.
pub type Stepper = Box<dyn FnMut() -> Result<bool, StoreError>>;

/// As [`start_with_peers`], for a simulation: the node has no thread, and stops when the stepper is dropped.
///
/// # Errors
/// As [`start`].
pub fn start_stepped<S: StateMachine + Sync>(
    config: Config,
    disk: Box<dyn Disk>,
    state: Arc<RwLock<S>>,
    outbox: impl Outbox,
    observer: impl FnMut(Observed<S::Output>) + 'static,
) -> Result<(Node<S::Output>, Stepper), StartError> {
    let mut next_tick = Instant::now() + config.tick;
    let (node, mut driver, guard) = open(config, disk, state, observer, Box::new(outbox))?;
    let step = move || {
        let (StopGuard { queues, published }, now) = (&guard, Instant::now());
        let has_work = now >= next_tick || !queues.is_empty();
        if has_work {
            driver.round(queues.take(now, now), &mut next_tick, published)?;
        }
        Ok(has_work)
    };
    Ok((node, Box::new(step)))
}

type Opened<S, F, O> = (Node<O>, Driver<S, F>, StopGuard<O>);

fn open<S: StateMachine, F: FnMut(Observed<S::Output>)>(
    config: Config,
    disk: Box<dyn Disk>,
    state: Arc<RwLock<S>>,
    observer: F,
    outbox: Box<dyn Outbox>,
) -> Result<Opened<S, F, S::Output>, StartError> {
    let queues = Arc::new(Queues::new(&config));
    let proposal_bytes_max = config.proposal_bytes_max.min(PROPOSAL_BYTES_MAX);
    let budget = ByteBudget::new(config.proposals_bytes_max);
    let seed = std::hash::RandomState::new().build_hasher().finish();
    let driver = Driver::open(config, disk, state, observer, outbox, seed)?;
    let metrics = driver.metrics();
    let published = Arc::new(Published::new(driver.status(), driver.leadership()));
    let guard = StopGuard {
        queues: Arc::clone(&queues),
        published: Arc::clone(&published),
    };
    let node = Node {
        queues,
        published,
        metrics,
        proposal_bytes_max,
        budget,
        thread: Mutex::new(None),
    };
    Ok((node, driver, guard))
}

/// Notifies all callers when the thread ends, also after a panic.
struct StopGuard<O> {
    queues: Arc<Queues<O>>,
    published: Arc<Published>,
}

impl<O> Drop for StopGuard<O> {
    fn drop(&mut self) {
        self.queues.close();
        self.published.set_stopped();
    }
}

impl<O: Send + Clone + 'static> Node<O> {
    /// Commits `data` and applies it.
    ///
    /// Cancel safety: dropping the future does not cancel the proposal. It may still be committed.
    ///
    /// # Errors
    /// [`ProposeError`]. The entry may still be committed only after [`ProposeError::Stopped`] and
    /// [`ProposeError::LeadershipLost`].
    pub async fn propose(&self, data: Vec<u8>) -> Result<Committed<O>, ProposeError> {
        let bytes = data.len();
        if bytes > self.proposal_bytes_max {
            return Err(ProposeError::TooLarge {
                bytes,
                max: self.proposal_bytes_max,
            });
        }
        let Some(permit) = self.budget.acquire(bytes) else {
            return Err(self.proposal_refused(PushError::Full));
        };
        let (reply, result) = oneshot::channel();
        let proposal = Proposal {
            data,
            started: Instant::now(),
            reply,
            permit,
        };
        self.queues
            .push_proposal(proposal)
            .map_err(|error| self.proposal_refused(error))?;
        result.await.unwrap_or(Err(ProposeError::Stopped))
    }

    /// Confirms that this node is still the leader. All entries that were acknowledged before the call are applied when
    /// it returns. Costs one log entry.
    ///
    /// Cancel safety: dropping the future has no effect.
    ///
    /// # Errors
    /// As [`Node::propose`].
    pub async fn barrier(&self) -> Result<(), ProposeError> {
        let (reply, result) = oneshot::channel();
        self.queues
            .push_request(Request::Barrier(reply))
            .map_err(|error| self.proposal_refused(error))?;
        result.await.unwrap_or(Err(ProposeError::Stopped))
    }

    fn proposal_refused(&self, error: PushError) -> ProposeError {
        match error {
            PushError::Full => {
                self.metrics.refused.fetch_add(1, Ordering::Relaxed);
                ProposeError::QueueFull
            }
            PushError::Stopped => ProposeError::Stopped,
        }
    }

    /// Adds, promotes or removes a member. Only the leader can do this, one change at a time. Succeeds if the members
    /// already include the change.
    ///
    /// When this function returns, a majority of the new members uses the change, also after a restart. The caller can
    /// then make the next change, or delete the volume of a removed member.
    ///
    /// Cancel safety: dropping the future does not cancel the change.
    ///
    /// # Errors
    /// [`MembershipError`]. The change may still be committed only after [`MembershipError::LeadershipLost`] and
    /// [`MembershipError::Stopped`].
    pub async fn change_membership(&self, change: MembershipChange) -> Result<(), MembershipError> {
        let (reply, result) = oneshot::channel();
        let request = Request::ChangeMembership(change, reply);
        self.queues
            .push_request(request)
            .map_err(|error| match error {
                PushError::Full => MembershipError::Busy,
                PushError::Stopped => MembershipError::Stopped,
            })?;
        result.await.unwrap_or(Err(MembershipError::Stopped))
    }

    /// Processes a message that another member sent through its [`Outbox`]. Never blocks. The caller must authenticate
    /// the sender.
    ///
    /// # Errors
    /// [`StepError`] if the message is dropped. Raft retransmits it.
    pub fn step(&self, message: Vec<u8>) -> Result<(), StepError> {
        let bytes = message.len();
        let decoded = Message::decode(&message[..]).map_err(|_| StepError::Malformed)?;
        drop(message);
        self.queues
            .push_message(decoded, bytes)
            .map_err(|error| match error {
                PushError::Full => {
                    self.metrics
                        .messages_dropped
                        .fetch_add(1, Ordering::Relaxed);
                    StepError::QueueFull
                }
                PushError::Stopped => StepError::Stopped,
            })
    }

    /// Reports that a message to a member was lost. Without this report, raft detects it later and sends more messages.
    pub fn report_unreachable(&self, id: u64) {
        let _ = self.queues.push_request(Request::ReportUnreachable(id));
    }

    /// Reports whether a message from [`Outbox::send_snapshot`] arrived. Without this report, raft sends nothing to the
    /// member for 300 ticks.
    pub fn report_snapshot(&self, to: u64, arrived: bool) {
        let request = Request::ReportSnapshot { to, arrived };
        let _ = self.queues.push_request(request);
    }

    /// Transfers leadership to the active voter with the longest log. Does nothing on a follower, and without another active
    /// voter. Returns at once; [`Node::leadership`] reports the result.
    pub fn transfer_leadership(&self) {
        let _ = self.queues.push_request(Request::TransferLeadership);
    }

    /// Returns a receiver for the current leadership. The node's thread updates it after each round.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.published.leadership.subscribe()
    }

    /// Returns the remaining time of the lease; `None` if this node does not lead in `term`.
    ///
    /// The lease ends by itself if the thread hangs or a majority is silent. It is zero then, and may be renewed. It guards effects outside
    /// the log; the log itself does not depend on clocks.
    pub fn lease(&self, term: u64) -> Option<Duration> {
        let until = self.published.times.read().lease_until;
        let is_own = self.published.leadership.borrow().own_term() == Some(term);
        is_own.then(|| until.saturating_sub(self.published.now()))
    }

    /// Returns how long ago this node last had all committed entries: at most about four ticks in a healthy group. `None` before the first time.
    pub fn state_age(&self) -> Option<Duration> {
        let current_at = self.published.times.read().current_at?;
        Some(self.published.now().saturating_sub(current_at))
    }

    /// Returns the time since the last complete round of the thread began: at most five ticks, unless it hangs.
    pub fn since_last_round(&self) -> Duration {
        self.published
            .now()
            .saturating_sub(self.published.times.read().round_at)
    }

    /// Returns the members after the last applied entry.
    pub fn members(&self) -> Members {
        let status = self.published.status.read();
        let ids = |voter| {
            let members = status.members.iter();
            let members = members.filter(move |member| member.voter == voter);
            members.map(|member| member.id).collect()
        };
        Members {
            voters: ids(true),
            learners: ids(false),
        }
    }

    /// Returns the state of the node after its last round.
    pub fn status(&self) -> Status {
        self.published.status.read().clone()
    }

    /// Returns the metrics of the node.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.metrics) as Arc<dyn Source>
    }

    /// Returns whether the thread has ended. The process must then exit; see [`Node::stopped`].
    pub fn has_stopped(&self) -> bool {
        *self.published.stopped.borrow()
    }

    /// Waits until the thread has ended. Without a call of [`Node::shutdown`], this means that the log failed or the
    /// state machine panicked. The process must then exit with an error, so that the next one reads the actual content
    /// of the disk.
    ///
    /// Cancel safety: dropping the future has no effect.
    pub async fn stopped(&self) {
        let mut stopped = self.published.stopped.subscribe();
        // An error means that the sender was dropped, and the thread has ended.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    }

    /// Processes the queued input, stops the thread and waits for it. A leader first transfers leadership to another
    /// active voter, so that the group does not have to wait for an election timeout. The transport must keep working
    /// until then. Blocks for at most 40 ticks if the transfer fails.
    pub fn shutdown(&self) {
        self.queues.stop(Stop::Graceful);
        let thread = self.thread.lock().take();
        if let Some(thread) = thread {
            let _ = thread.join();
        }
    }
}

impl<O> Drop for Node<O> {
    fn drop(&mut self) {
        self.queues.stop(Stop::Immediate);
    }
}
