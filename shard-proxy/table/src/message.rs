//! What the proxy does with the head of a message before and after it is routed. `shardway explain` calls the same functions.
//!
//! The functions are `#[inline]`, so that the proxy compiles them with its request path, also without link-time optimisation.

mod cause;
mod connection_cause;
pub mod content_coding;
pub mod filters;
pub mod header_change;
pub mod headers;
pub mod host;
pub mod length;
pub mod list_header;
pub mod target;
pub mod upgrade;

pub use cause::Cause;
pub use connection_cause::ConnectionCause;
