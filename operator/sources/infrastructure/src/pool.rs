//! Runs the shards of this installation, as its ShardPool describes them.

mod additional;
mod controller;
mod events;
mod gates;
mod own_writes;
mod pods;
mod protections;
mod reconciler;
mod retries;
mod security;
mod stateful_set;
mod status;
mod telemetry;
mod timers;
mod update_order;
mod writes;

pub use controller::PoolController;
pub use own_writes::OwnWrites;
pub use protections::Protections;
pub use stateful_set::PodSettings;
pub(crate) use stateful_set::shard_objects;
pub use status::PoolSpec;

#[cfg(test)]
pub(crate) mod tests;
