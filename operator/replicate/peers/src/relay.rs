//! Relays the events of a follower's shards to the leader.
//!
//! ```text
//!   Distributor --events--> one call to the leader, bounded --> Distributor of the leader
//! ```
//!
//! Each call starts with the complete state: [`Event::Restarted`](operator_distribute::Event::Restarted), then the connected
//! shards. If a call fails, or if the leader cannot keep up, the call ends and a new one starts. When a call ends, the leader
//! treats all shards of that follower as disconnected.

mod receive;
mod send;
mod shards;
mod wire;

pub(crate) use receive::RelayReceiver;
pub(crate) use send::send;
pub use shards::{RelayConfig, Shards};
