//! The error budgets of Gateways and the usage of tenants, without Prometheus. [pure]
//!
//! ```text
//!   batches of shards --add--> Ledger: counts for each Gateway and day --evaluate--> Report, conditions
//!          |                      '--take_unsaved--> Raft --restored--> the next leader
//!          '--add--> RecentRequests, RecentResponses: the last minutes, only in the leader's memory
//!   meter readings --add--> UsageLedger: counts for each tenant and day --take_unsaved--> Raft
//! ```
//!
//! **Invariants**
//! - A leader counts a batch once. Requests that it misses count neither as good nor as bad. The next leader can count
//!   the newest batch of each shard again.
//! - Shards report their usage as totals, so a repeated reading adds nothing.
//! - The message of a condition changes only together with its status.
//!
//! It deliberately does not know: burn rates and alerts, which Prometheus computes; Kubernetes; Raft.

mod budget;
mod ledger;
mod recent;
mod responses;
pub mod stage;
pub mod usage;

pub use budget::{ErrorBudget, Objectives, Report};
pub use ledger::Ledger;
pub use recent::{Edited, PerSecond, RecentRequests, Stop};
pub use responses::{KeptSample, RecentResponses, Subject, Window, is_redirect};

/// Days in the window of an error budget, including the current one (UTC).
pub const WINDOW_DAYS: i64 = 30;
/// Days are counted from the Unix epoch, in UTC.
pub const DAY_SECONDS: i64 = 86_400;
