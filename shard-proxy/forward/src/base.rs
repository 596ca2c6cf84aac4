//! What all other rooms build on: the settings, the causes of failures, and a worker's counters,
//! timers and reused memory. It opens no socket and knows no Gateway's table.
//!
//! May use: no other room.

pub(crate) mod buffers;
pub(crate) mod cause;
pub(crate) mod config;
pub(crate) mod destination;
pub(crate) mod hop_events;
pub(crate) mod listener_counts;
pub(crate) mod log_pause;
pub(crate) mod policy_events;
pub(crate) mod quic_events;
pub(crate) mod responses;
pub(crate) mod reuse;
pub(crate) mod stats;
pub(crate) mod timer;
