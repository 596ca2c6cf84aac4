//! Replicated log and state machine: Raft, its log on disk, and the thread that drives both.
//!
//! ```text
//!   propose, step, change_membership --> queues --> node thread
//!
//!   node thread: Core (raft, no I/O) --entries--> Store (log, fsync, snapshots)
//!                  |    `--committed entries--> StateMachine::apply --> observer, replies
//!                  `--messages--> Outbox (the caller's transport)
//! ```
//! Modules, from the outside in: `node` (handle), `node/queues` (its input), `node/driver` (the thread), `core` (the
//! Raft algorithm), `store` (data on disk), `members` (membership of a group), `chunk` (proposals as entries).
//! `simulation` is a test: it runs a group of drivers from a seed, with network faults, disk faults and crashes.
//!
//! **Invariants**
//! - A proposal succeeds only after its entry is on disk on a majority of the voters and applied on this node.
//! - The log is appended to only after all earlier data was synced. A failed sync stops the node permanently.
//! - An entry is smaller than 1 MiB. A larger proposal is split into chunks and applied once, at the index of the last
//!   chunk.
//! - A node with a damaged log refuses to start. Only a torn last frame, which was never acknowledged, is discarded.
//! - A node reads its group's members from disk once the folder is not empty. They change one at a time.
//! - [`Leadership::leads`] is true only after this node applied every entry that earlier leaders acknowledged.
//! - No type of the `raft` crate is public.
//!
//! This crate deliberately does not know the meaning of entries, the transport of messages, or the addresses of
//! members. The caller's transport ([`Outbox`], [`Node::step`]) knows the addresses and authenticates senders.
//!
//! **Membership.** The nodes in [`Config::initial_voters`] bootstrap a group, each in an empty folder. A node that
//! joins later starts without initial voters. The leader adds it as a learner, sends it a snapshot and the log, and
//! promotes it to voter ([`Node::change_membership`]). An id belongs to a folder: a voter that lost its folder has also
//! lost its votes, so it must join with an id that was never used, and the old id must be removed. If a leader's
//! heartbeat shows that a node lost acknowledged entries, the node panics instead of voting.
//!
//! **Disk errors.** A full disk is detected when the node creates the next log segment. Until there is space, proposals
//! fail with [`ProposeError::DiskFull`], a follower drops the leader's entries, and everything else continues. A leader
//! transfers its leadership if a majority has room. A failed
//! write or sync stops the node ([`Node::stopped`]). The process must then exit and restart, because the content of the
//! disk is unknown. The node also stops if the disk has no space for a snapshot from the leader.

mod background;
mod catch_up;
mod chunk;
mod config;
mod core;
mod error;
#[doc(hidden)]
pub mod fuzz;
mod log;
mod logger;
mod members;
mod metrics;
mod mutation;
mod node;
mod outbox;
#[cfg(test)]
mod simulation;
mod state_machine;
mod status;
mod store;
#[cfg(test)]
mod testing;

pub use config::Config;
pub use error::{ProposeError, StartError, StepError};
pub use log::{Log, Pending};
pub use members::{Members, MembershipChange, MembershipError};
pub use node::{Node, Stepper, start, start_stepped, start_with_peers};
pub use outbox::Outbox;
pub use state_machine::{Applied, Committed, FrozenState, Observed, StateMachine};
pub use status::{Leadership, MemberStatus, Status};
pub use store::{Batch, Disk, Identity, RealDisk, StoreError, Wal};
