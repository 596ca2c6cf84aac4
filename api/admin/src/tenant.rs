//! Tenants, for administrators.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Budget, Rates};

/// A Tenant, or a namespace with Gateways that no Tenant selects. The list begins with the smallest remaining budget.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct TenantRow {
    /// `tenant/NAME` or `namespace/NAME`.
    pub id: String,
    /// The first 8 of its namespaces.
    pub namespaces: Vec<String>,
    /// The number of all its namespaces.
    pub namespace_count: usize,
    /// `Shuffle`, `Shared` or `Dedicated`.
    pub tier: String,
    /// The shards that serve it.
    pub shards: Vec<u32>,
    /// Its blast radius: the other tenants that have no shard left if its shards fail.
    pub tenants_on_all_shards: usize,
    /// The other tenants that lose some of their shards then.
    pub tenants_on_some_shards: usize,
    /// Each quota with its use.
    pub quotas: Vec<Quota>,
    /// The sum of its Gateways; `None` without a Gateway.
    pub budget: Option<Budget>,
    /// Its Gateways without a remaining budget.
    pub exhausted_gateways: usize,
    /// The last minute of its routes, also on the Gateways of others.
    pub rates: Rates,
    /// The messages of the conditions of its Tenant that are False.
    pub problems: Vec<String>,
}

/// A limit for the number of objects.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Quota {
    /// The field in `spec.quota`.
    pub name: String,
    /// The objects that count.
    pub used: u64,
    /// The limit.
    pub limit: u64,
}
