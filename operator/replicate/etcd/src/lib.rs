//! The replicated log in etcd, as an alternative to the operator's own Raft log.
//!
//! ```text
//!   EtcdLog --proposals--> Driver (one thread) --Store: keys, sealed values--> Connection --> etcd
//!                            `--entries--> StateMachine::apply --> observer, replies
//! ```
//! One replica leads: it holds the key `leader` on a lease, and appends. The others poll, and apply the same entries.
//!
//! **Invariants**
//! - Each write of an entry or a snapshot is conditional on the writer's lease, and each append also on the previous entry. A deposed leader changes nothing.
//! - A leader's own lease ends before the one in etcd: it counts from the moment when the renewal was sent.
//! - Each entry names the one before it. A replica whose entries etcd has lost, in a restore, reads the whole state again.
//! - Each entry and snapshot is encrypted and authenticated, together with its key.
//! - No watch is used, so a compaction of etcd has no effect.
//!
//! It deliberately does not know the meaning of entries. See `operator/design/0019-etcd.md`.

mod config;
mod connection;
mod driver;
mod error;
mod log;
mod published;
mod seal;
mod store;

pub use config::{Config, Location};
pub use error::EtcdError;
pub use log::{EtcdLog, start};
