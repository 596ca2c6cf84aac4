//! Rates and error budgets, from the counts that shards report to the leader.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// HTTP requests for each second, as the mean of a period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, TS)]
pub struct Rates {
    /// All requests.
    pub requests: f64,
    /// Those that count against the objective for availability.
    pub failed: f64,
    /// Those that count against the objective for latency.
    pub slow: f64,
}

/// The rates of 10 seconds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    /// The start of the period, in seconds since the Unix epoch.
    pub at: i64,
    /// Its rates.
    pub rates: Rates,
}

/// The error budgets of the last 30 days.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Budget {
    /// The requests in this time.
    pub requests: u64,
    /// The part of the allowed failures that remains: at most 1, negative if there were more.
    pub availability_remaining: f64,
    /// The same for slow requests.
    pub latency_remaining: f64,
    /// The requests that must not fail.
    pub availability_percent: f64,
    /// The requests that must not be slow.
    pub latency_percent: f64,
    /// The latency above which a request is slow.
    pub latency_ms: u32,
}
