//! The service level objectives of a tenant.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Objectives for the HTTP and gRPC requests of each Gateway, over 30 days.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObjectivesSpec {
    /// Requests that must not fail, in percent, 95 to 99.9999; default: 99.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 95.0, max = 99.9999))]
    pub availability_percent: Option<f64>,
    /// Requests whose response must begin within `latencyMilliseconds`, in percent, 95 to 99.9999; default: 99.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 95.0, max = 99.9999))]
    pub latency_percent: Option<f64>,
    /// Time from the end of a request to the head of its response, 1 to 3600000; default: 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub latency_milliseconds: Option<i32>,
}

/// The error budgets of all Gateways of a tenant together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErrorBudgetStatus {
    /// Remaining budget for failed requests, 0 to 100.
    pub availability_remaining_percent: i32,
    /// Remaining budget for slow requests, 0 to 100.
    pub latency_remaining_percent: i32,
    /// Gateways whose condition shardway.dev/WithinErrorBudget is False.
    pub exhausted_gateways: i32,
}
