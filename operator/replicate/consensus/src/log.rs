//! What the operator needs from a replicated log, whichever store keeps it.

use std::pin::Pin;
use std::time::Duration;

use tokio::sync::watch;

use crate::error::ProposeError;
use crate::node::Node;
use crate::state_machine::Committed;
use crate::status::{Leadership, Status};

/// A future of a method of [`Log`].
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A log whose entries each replica applies to its state machine, in the same order. [`Node`] describes the methods in detail.
pub trait Log<O>: Send + Sync + 'static {
    /// Commits `data` and applies it. Dropping the future does not cancel the proposal.
    fn propose(&self, data: Vec<u8>) -> Pending<'_, Result<Committed<O>, ProposeError>>;

    /// The current leadership.
    fn leadership(&self) -> watch::Receiver<Leadership>;

    /// The time in which no other replica can begin to lead; `None` if this one does not lead in `term`.
    fn lease(&self, term: u64) -> Option<Duration>;

    /// How long ago this replica last had all committed entries; `None` before the first time.
    fn state_age(&self) -> Option<Duration>;

    /// The time since the log's thread last made progress.
    fn since_last_round(&self) -> Duration;

    /// The state of this replica.
    fn status(&self) -> Status;

    /// Why a store outside the operator fails at the moment, with the fix.
    fn problem(&self) -> Option<String> {
        None
    }

    /// Lets another replica lead, if there is one. Returns at once.
    fn transfer_leadership(&self);

    /// Whether the log's thread has ended. The process must then exit.
    fn has_stopped(&self) -> bool;

    /// Waits until [`Log::has_stopped`].
    fn stopped(&self) -> Pending<'_, ()>;

    /// Hands the leadership over, and stops. Blocks.
    fn shutdown(&self);
}

impl<O: Send + Clone + 'static> Log<O> for Node<O> {
    fn propose(&self, data: Vec<u8>) -> Pending<'_, Result<Committed<O>, ProposeError>> {
        Box::pin(self.propose(data))
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership()
    }

    fn lease(&self, term: u64) -> Option<Duration> {
        self.lease(term)
    }

    fn state_age(&self) -> Option<Duration> {
        self.state_age()
    }

    fn since_last_round(&self) -> Duration {
        self.since_last_round()
    }

    fn status(&self) -> Status {
        self.status()
    }

    fn transfer_leadership(&self) {
        self.transfer_leadership();
    }

    fn has_stopped(&self) -> bool {
        self.has_stopped()
    }

    fn stopped(&self) -> Pending<'_, ()> {
        Box::pin(self.stopped())
    }

    fn shutdown(&self) {
        self.shutdown();
    }
}
