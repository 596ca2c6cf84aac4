//! Starts the workers, and gives them the sockets, tables and backends that the shard receives.
//!
//! May use: `base`, `tenancy`, `protocol`, `upstream`, `state`, `downstream`.

pub(crate) mod plane;
mod worker;
