//! Serves clients: accepts their connections and datagrams, and passes each to an HTTP session or a
//! tunnel.
//!
//! May use: `base`, `tenancy`, `protocol`, `upstream`, `state`, `request`.

pub(crate) mod acceptor;
pub(crate) mod connection;
pub(crate) mod datagrams;
mod delivery;
pub mod fuzz;
pub(crate) mod listening;
pub(crate) mod quic;
mod tunnel;
