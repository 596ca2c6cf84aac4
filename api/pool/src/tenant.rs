//! The Tenant and its CRD.

mod allowed;
mod limits;
mod objectives;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::allowed::AllowedService;
pub use self::limits::{BudgetSpec, BudgetUse, Counts, QuotaSpec};
use self::objectives::{ErrorBudgetStatus, ObjectivesSpec};
use crate::schema::conditions;

/// Name of the Tenant that contains the defaults of all tenants.
pub const DEFAULT_TENANT: &str = "default";

/// The names that a tenant can use on a shared address without owning them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub enum OtherHostnames {
    /// No name.
    None,
    /// Exact names that are free.
    FirstUse,
}

/// The namespaces of a tenant, and what they can use. An omitted field, except `controllerName`, has the value of the Tenant `default`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "Tenant",
    plural = "tenants",
    shortname = "swt",
    category = "shardway",
    status = "TenantStatus",
    doc = "Namespaces that share shards, quotas, budgets and hostnames. A namespace that no Tenant selects is its own tenant, with the values of the Tenant `default`.",
    printcolumn(name = "Tier", type_ = "string", json_path = ".status.tier"),
    printcolumn(name = "Namespaces", type_ = "integer", json_path = ".status.namespaces"),
    printcolumn(name = "Gateways", type_ = "integer", json_path = ".status.used.gateways"),
    printcolumn(name = "Routes", type_ = "integer", json_path = ".status.used.routes"),
    printcolumn(name = "Shards", type_ = "string", json_path = ".status.shards"),
    printcolumn(name = "In quota", type_ = "string", json_path = ".status.conditions[?(@.type==\"WithinQuota\")].status"),
    printcolumn(name = "In budget", type_ = "string", json_path = ".status.conditions[?(@.type==\"WithinBudget\")].status"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    validation = ("self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')", "the name must consist of at most 63 lower-case letters, digits and dashes"),
    validation = ("self.metadata.name == 'default' || has(self.spec.namespaces)", "spec.namespaces is required; select the namespaces of the tenant by their labels"),
    validation = ("self.metadata.name != 'default' || !(has(self.spec.namespaces) || has(self.spec.hostnames) || (has(self.spec.tier) && self.spec.tier == 'Dedicated'))", "the Tenant default applies to all tenants; it cannot have namespaces, hostnames or the tier Dedicated"),
)]
#[serde(rename_all = "camelCase")]
pub struct TenantSpec {
    /// Selects namespaces by their labels. If several Tenants select a namespace, the oldest one gets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespaces: Option<NamespaceSelector>,
    /// Shuffle (default): `shardsPerGateway` shards of the pool. Shared: all shards that are not dedicated. Dedicated: `shardsPerGateway`
    /// shards that serve no other tenant. With Shuffle and Dedicated, a busy tenant gets more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<TierSpec>,
    /// Direct: a change goes to all shards of its Gateway at once. Staged: one shard tries it first. Default: as the ShardPool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<crate::rollback::RolloutMode>,
    /// Share of the CPU of a busy shard, relative to other tenants, 1 to 10000; default: 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10000))]
    pub weight: Option<i32>,
    /// The GatewayClasses that its Gateways can use, and so its pools; default: all. A Gateway that is served stays where it is when
    /// its class is removed from the list. Needs format level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 253)))]
    pub gateway_classes: Option<Vec<String>>,
    /// What Gateways can set on their Services; default: everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<AllowedService>,
    /// Whom users ask for a higher quota or a hostname. Conditions and Events contain this text; default: "the platform team".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200))]
    pub contact: Option<String>,
    /// The installation that writes the status; default: shardway.dev/gateway-controller. The spec applies in all installations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub controller_name: Option<String>,
    /// DNS names that the tenant owns, with all names below them; at most 64, without wildcards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(
            length(max = 253),
            pattern(r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
        )
    )]
    pub hostnames: Vec<String>,
    /// None (default): on the shared address, Gateways can use only the names of the tenant. FirstUse: also exact names that no other
    /// tenant owns or uses. A name stays reserved for 30 days after its last listener. Needs format level 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_hostnames: Option<OtherHostnames>,
    /// Limits for objects. Objects that are served stay when a limit is lowered.
    #[serde(default)]
    pub quota: QuotaSpec,
    /// Limits for traffic, on all shards together.
    #[serde(default)]
    pub budget: BudgetSpec,
    /// Service level objectives for each of its Gateways, over 30 days.
    #[serde(default)]
    pub objectives: ObjectivesSpec,
}

/// A label selector that is not empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("(has(self.matchLabels) && self.matchLabels.size() > 0) || (has(self.matchExpressions) && self.matchExpressions.size() > 0)", "an empty selector would select all namespaces; set matchLabels or matchExpressions"))]
pub struct NamespaceSelector {
    /// Labels that must have these values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub match_labels: BTreeMap<String, String>,
    /// Requirements that must all be met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub match_expressions: Vec<Requirement>,
}

/// A requirement for one label.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Requirement {
    /// Name of the label.
    pub key: String,
    /// In, NotIn, Exists or DoesNotExist.
    #[schemars(extend("enum" = ["In", "NotIn", "Exists", "DoesNotExist"]))]
    pub operator: String,
    /// Values for In and NotIn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
}

/// The shards that serve a tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub enum TierSpec {
    /// A few shards, which other tenants use in other combinations.
    Shuffle,
    /// All shards that are not dedicated.
    Shared,
    /// A few shards without other tenants.
    Dedicated,
}

/// What a tenant uses. The status of the Tenant `default` has only the condition Accepted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantStatus {
    /// The tier in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<String>,
    /// Number of its namespaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespaces: Option<i32>,
    /// Objects that count for the quota.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Counts>,
    /// The quota in effect, with defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota: Option<Counts>,
    /// The limits for traffic in effect, with defaults, and their current use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub budget: Option<Vec<BudgetUse>>,
    /// What remains of the bad requests that `spec.objectives` allows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error_budget: Option<ErrorBudgetStatus>,
    /// Numbers of its shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shards: Option<Vec<i32>>,
    /// The other tenants that a failure of its shards affects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blast_radius: Option<BlastRadius>,
    /// The conditions Accepted, Placed, WithinQuota and WithinBudget.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
}

/// Numbers of other tenants.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BlastRadius {
    /// Tenants that would lose all their shards.
    pub all_shards: i32,
    /// Tenants that would lose some of their shards, but not all.
    pub some_shards: i32,
}
