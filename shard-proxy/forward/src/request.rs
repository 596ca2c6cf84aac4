//! Answers one request, whatever its HTTP version, and records it in the counters, the access log and
//! a span. Start to read at [`handle`].
//!
//! May use: `base`, `tenancy`, `protocol`, `upstream`, `state`.

mod envoy;
mod footprint;
pub(crate) mod log;
mod phases;
pub(crate) mod processor;
pub(crate) mod record;
pub(crate) mod respond;
pub(crate) mod response_body;
mod span;

pub(crate) use self::phases::handle;
