//! Serves clients: accepts their connections and datagrams, and passes each to an HTTP session or a
//! tunnel, or on to another shard.
//!
//! May use: `base`, `tenancy`, `protocol`, `upstream`, `state`, `request`.

pub(crate) mod acceptor;
pub(crate) mod connection;
pub(crate) mod datagrams;
mod delivery;
pub mod fuzz;
mod hop;
pub(crate) mod hop_listener;
pub(crate) mod listening;
pub(crate) mod quic;
mod tunnel;
