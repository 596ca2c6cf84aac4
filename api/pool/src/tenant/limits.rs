//! Quotas limit the objects of a tenant; budgets limit its traffic.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Limits for the objects in all namespaces of a tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuotaSpec {
    /// Gateways; default: 1000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub gateways: Option<i32>,
    /// Listeners of its Gateways, including those of ListenerSets; default: 5000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub listeners: Option<i32>,
    /// Routes of all kinds; default: 20000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub routes: Option<i32>,
    /// Entries in the certificateRefs of its listeners; default: 5000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub certificates: Option<i32>,
}

/// A number for each quota.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Counts {
    /// Gateways.
    pub gateways: i32,
    /// Listeners.
    pub listeners: i32,
    /// Routes.
    pub routes: i32,
    /// Certificates.
    pub certificates: i32,
}

impl QuotaSpec {
    /// The quota in effect. `defaults` is that of the Tenant `default`.
    pub fn or(self, defaults: Self) -> Counts {
        Counts {
            gateways: self.gateways.or(defaults.gateways).unwrap_or(1000),
            listeners: self.listeners.or(defaults.listeners).unwrap_or(5000),
            routes: self.routes.or(defaults.routes).unwrap_or(20_000),
            certificates: self.certificates.or(defaults.certificates).unwrap_or(5000),
        }
    }
}

impl Counts {
    /// Each number with the name of its field.
    pub fn named(self) -> [(&'static str, i32); 4] {
        [
            ("gateways", self.gateways),
            ("listeners", self.listeners),
            ("routes", self.routes),
            ("certificates", self.certificates),
        ]
    }
}

/// Limits for the traffic of a tenant's Gateways. Without a limit, only its fair share of a busy shard applies. The value 0 is ignored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BudgetSpec {
    /// HTTP requests and gRPC calls per second, with a burst of one second. Further ones get 429.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub requests_per_second: Option<i64>,
    /// Requests in progress. Further ones get 429.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub requests_in_flight: Option<i64>,
    /// New connections per second, with a burst of one second; this also limits TLS handshakes. Further ones wait; on a shared
    /// address and for UDP, they are refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub connections_per_second: Option<i64>,
    /// Open connections. Further ones are closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub connections: Option<i64>,
    /// Open connections from one address to one shard. Further ones are closed. Needs externalTrafficPolicy Local.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub connections_per_client: Option<i64>,
    /// Bytes per second from and to clients together. Connections slow down; datagrams are dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub bytes_per_second: Option<i64>,
    /// Minimum rate of a request's body; default: that of the ShardPool. A slower client gets 408.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub min_body_bytes_per_second: Option<i64>,
    /// Time for which a client can stall a body or keep its HTTP/2 window closed, seconds; default: 60.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 86400))]
    pub stall_seconds: Option<i64>,
}

impl BudgetSpec {
    /// The name of a field with the value 0.
    pub fn zero_field(&self) -> Option<String> {
        let fields = serde_json::to_value(self).ok()?;
        let (name, _) = fields.as_object()?.iter().find(|(_, value)| **value == 0)?;
        Some(name.clone())
    }
}

/// The use of one limit for traffic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BudgetUse {
    /// The field of `spec.budget`.
    pub name: String,
    /// Its value.
    pub limit: i64,
    /// Current use, 0 to 100, rounded down to 10.
    pub used_percent: i32,
}
