//! Delta streams to the shards, and the rollout of each Gateway's revisions.
//!
//! ```text
//!   applied entries --bounded--> Streams (every replica) --bounded queue for each shard--> delta stream
//!                      |            |   ^
//!                      |          Event  `-- prepared, refused, busy, acknowledged, resync, load
//!                      |            v
//!                      |      ReplicaReports <--Event-- relays of the followers
//!                      v            |      `--Event--> relay to the leader
//!               Leader: Rollout (pure)               (only while this replica leads)
//!                      |               |
//!                  Activate --> raft   RolloutReport --> status, moves
//! ```
//!
//! **Invariants**
//! - A shard receives either contiguous deltas of a Gateway, or all its entries. It receives the facts that a revision
//!   refers to before that revision.
//! - A shard receives only Gateways that are placed on it, and only facts that these refer to.
//! - A shard receives the directory of a sharded front before that front or one of its members.
//! - A member's new names are propagated, and its leaving shards stop, only after every live, unfenced shard of its front
//!   has that directory.
//! - `Activate` is proposed only for a revision that every live, unfenced shard of the Gateway has prepared.
//! - A stream begins, and a full Gateway is sent, from a snapshot whose entries this task has all processed. So no entry is
//!   skipped.
//! - Repeated resync requests of a shard are answered with growing delays.
//! - If a shard is connected to two replicas, the newer connection determines its state.
//! - A follower answers a shard only after it has applied every entry that the shard already received elsewhere.
//! - A shard from a lost history keeps its tables until the leader has compared all objects with the state, and has admitted it.
//! - A shard gets `Drop` for a Gateway whose entries need a higher format level than it reads.
//! - While a Gateway moves, joining and leaving shards receive the same messages as the others.
//! - The queue of each shard is bounded. If it is full, the stream is closed, and the shard connects again.
//!
//! It deliberately does not know: manifests, conditions, how shards serve requests.

mod directory;
mod distributor;
mod event;
mod grpc;
mod interest;
mod leader;
mod metrics;
pub mod progress;
mod propagation;
mod relay;
mod replica_reports;
mod replicas;
pub mod rollout;
mod streams;
mod view;

pub use distributor::{Config, Distributor, start};
pub use event::{AppliedEvent, Confirmations, Event, Refusal, RolloutReport, ShardLoad};
pub use grpc::{StreamTls, serve};
pub use replicas::{Comparison, ReplicaState, Replicas};
pub use streams::{EarlyHellos, LostShard};
pub use view::ShardView;
