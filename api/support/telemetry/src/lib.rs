//! Logs, traces and metrics, the names of all metrics, the admin endpoint, and the sockets of all ports that serve no traffic.
//!
//! ```text
//!   counters in the stages --Source::collect--> Prometheus text on /metrics
//!                                         `---> OTLP metrics (OTEL_* variables)
//!   tracing spans --------------------------> log lines, OTLP traces
//!   access log -----------------------------> log lines or OTLP logs
//! ```
//!
//! **Invariants**
//! - Each metric is defined once, in [`names`], with its unit.
//! - Collecting metrics never blocks a request: sources have relaxed atomics, and add them up on collection.
//! - Exporting never blocks a request: queues are bounded. They drop new items when they are full, and count them.
//! - A log line that cannot be written is lost, and counted if the queue is full. The process continues without a delay.
//!
//! It deliberately does not know what the stages do.

mod access_format;
pub mod admin;
mod error;
mod gather;
mod histogram;
mod init;
mod listen;
mod log_format;
mod log_queue;
pub mod metrics;
pub mod names;
mod open_files;
pub mod otlp;
mod process;
pub mod prometheus;
pub mod task;
pub mod trace;
mod watchdog;

pub use error::Chain;
pub use init::{InitError, TelemetryGuard, init};
pub use listen::listen;
pub use log_format::LogFormat;
pub use open_files::raise_open_files_limit;
pub use watchdog::start_watchdog;
