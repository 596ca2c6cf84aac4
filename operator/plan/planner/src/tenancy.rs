//! The planner's state about tenants and their load.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::TenantId;
use operator_scaling::Sleepers;
use operator_slo::{Ledger, RecentRequests, RecentResponses, Report};

/// The demand of a tenant on each shard, in thousandths of its budget.
pub(crate) type Demands = BTreeMap<api::ShardId, u32>;

#[derive(Debug, Default)]
pub(crate) struct Tenancy {
    /// Tenants whose facts still list the shards of a pool that is gone.
    pub(crate) left_closed_pools: std::collections::BTreeSet<TenantId>,
    /// The memory that the shards of each pool have last reported; `None` without a limit.
    pub(crate) reported_memory: BTreeMap<api::PoolName, Option<u64>>,
    pub(crate) sleepers: Sleepers,
    pub(crate) ledger: Ledger,
    pub(crate) usage: operator_slo::usage::UsageLedger,
    pub(crate) guests: crate::guests::Guests,
    pub(crate) recent_requests: RecentRequests,
    pub(crate) recent_responses: RecentResponses,
    /// The last evaluation of the ledger.
    pub(crate) error_budgets: Arc<Report>,
    /// The changes of the update that is being planned.
    pub(crate) changed: operator_versions::ChangedTenants,
    /// Whether the facts of all tenants must be compared, although no Tenant has changed.
    pub(crate) settings_changed: bool,
    /// The same for the tenants of namespaces.
    pub(crate) owners_changed: bool,
    /// The namespaces with another tenant, unless `owners_changed` stands for all.
    pub(crate) moved_namespaces: std::collections::BTreeSet<String>,
    /// The field of the budget that has last limited a tenant, and when.
    pub(crate) limited: BTreeMap<TenantId, (String, Duration)>,
    /// The last demands of the tenants whose shards may have unequal shares of the budget.
    pub(crate) demands: BTreeMap<TenantId, Demands>,
    /// The demand on all shards for each field of a tenant's budget, in thousandths.
    pub(crate) budget_use: BTreeMap<TenantId, BTreeMap<String, u32>>,
}
