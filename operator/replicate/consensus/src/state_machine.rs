//! The state machine that Raft replicates, and the results of applying entries to it.

use std::io::{self, Write};
use std::time::Duration;

/// Writes a state as it was at the call of [`StateMachine::freeze`].
pub type FrozenState = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// The replicated state machine. The result of applying an entry must depend only on the arguments and the current
/// state.
pub trait StateMachine: Send + 'static {
    /// Result of applying a proposal. The proposer and the observer receive it.
    type Output: Send + Clone + 'static;

    /// Applies the proposal that was committed at `index`. Indices increase but are not contiguous.
    fn apply(&mut self, index: u64, data: &[u8]) -> Self::Output;

    /// Returns the complete state as bytes.
    fn snapshot(&self) -> Vec<u8>;

    /// As [`StateMachine::snapshot`], but another thread encodes the state. A large state machine must only copy references here.
    fn freeze(&self) -> FrozenState {
        let bytes = self.snapshot();
        Box::new(move |writer| writer.write_all(&bytes))
    }

    /// Replaces the state with an earlier [`StateMachine::snapshot`].
    ///
    /// # Errors
    /// Returns a text that describes why the bytes are invalid.
    fn restore(&mut self, bytes: &[u8]) -> Result<(), String>;

    /// Whether the next start must not replay the entries so far, for example because an older release cannot read them.
    fn needs_snapshot(&self) -> bool {
        false
    }

    /// A [`StateMachine::snapshot`] of the current state is durable.
    fn snapshot_saved(&mut self) {}
}

/// An event for the observer. Events arrive in log order.
#[derive(Debug, Clone)]
pub enum Observed<O> {
    /// A proposal was applied.
    Applied(Applied<O>),
    /// A snapshot from the leader replaced the state. Proposals through `index` were not reported one by one.
    Restored {
        /// Last index that the state contains.
        index: u64,
    },
}

/// An applied proposal.
#[derive(Debug, Clone)]
pub struct Applied<O> {
    /// Log index of the proposal.
    pub index: u64,
    /// Result from the state machine.
    pub output: O,
}

/// Successful result of a proposal.
#[derive(Debug, Clone)]
pub struct Committed<O> {
    /// Log index of the proposal.
    pub index: u64,
    /// Result from the state machine.
    pub output: O,
    /// Time from the call until the entry was applied.
    pub took: Duration,
}
