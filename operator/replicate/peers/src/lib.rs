//! Connections between the replicas of the operator, and the Raft ID of each replica.
//!
//! ```text
//!   Raft --PeerOutbox--> Links (one queue for each peer) --Sender, mutual TLS--> service --Inbox--> Raft of the peer
//!                          `--> snapshots, in frames on their own connection--------^
//!   Distributor of a follower --relay, on its own connection--> Distributor of the leader
//!   Directory: Raft ID --> ordinal, address  <-- members::reconcile <-- member table (a file or a ConfigMap)
//! ```
//!
//! A *replica* is a process of the operator; a *peer* is another replica.
//!
//! **Invariants**
//! - Raft's thread never waits for the network. A message that does not fit into the queue is dropped and counted; Raft sends
//!   it again if it is still needed.
//! - A message waits only for earlier messages to the same peer, never for a snapshot.
//! - A snapshot is reported as sent only after the peer's Raft has accepted all of it.
//! - A replica accepts messages only from a peer whose certificate matches, and only if they are addressed to its own Raft ID
//!   and cluster.
//! - A Raft ID belongs to one disk forever; see [`members`].
//! - Each new connection resolves the peer's name again and uses the current certificate. If the peer has connected to this
//!   replica, its last address is tried first.
//!
//! It deliberately does not know the content of Raft's messages.

mod accept;
mod admission;
mod backoff;
mod call;
mod config;
mod dial;
mod directory;
mod frames;
mod inbox;
mod link;
mod links;
pub mod members;
mod metrics;
mod outbox;
mod queue;
mod relay;
mod remote_addresses;
mod sender;
mod service;
mod shared;
mod transport;

pub use config::Config;
pub use directory::{Directory, Peer};
pub use inbox::Inbox;
pub use outbox::PeerOutbox;
pub use relay::{RelayConfig, Shards};
pub use transport::{StartError, Transport};
