//! The Rollback and its CRD.
#![allow(clippy::duplicated_attributes)] // several columns have the same type

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::schema::conditions;

/// The operator selects the objects once. Delete the Rollback to serve their newest versions again.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, CustomResource, KubeSchema,
)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "Rollback",
    plural = "rollbacks",
    category = "shardway",
    namespaced,
    status = "RollbackStatus",
    doc = "Serves the routes, Ingresses, RouteFilters, TrafficPolicies and BackendPolicies of its namespace as they were at a revision.",
    printcolumn(name = "Revision", type_ = "integer", json_path = ".spec.revision"),
    printcolumn(
        name = "State",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Accepted\")].reason"
    ),
    printcolumn(name = "Until", type_ = "string", json_path = ".spec.until"),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    )
)]
#[serde(rename_all = "camelCase")]
pub struct RollbackSpec {
    /// The last good revision, from `shardway revisions`. Later changes are undone.
    #[schemars(range(min = 1))]
    pub revision: i64,
    /// The history of that revision, from `shardway rollout`. After a loss of the operator's data, the same number means another revision.
    #[schemars(pattern("^[0-9a-f]{16}$"))]
    pub epoch: String,
    /// Limits it to these objects, with their RouteFilters and TrafficPolicies. Default: the whole namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub targets: Vec<RollbackTarget>,
    /// When the newest versions return. Default: when the Rollback is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
    /// Accepts that the earlier versions lack restrictions. Without it, such a Rollback is refused, and its status lists them.
    #[serde(default)]
    pub force: bool,
}

/// An object, or a Gateway that stands for its routes in the namespace of the Rollback.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct RollbackTarget {
    /// Its kind.
    #[schemars(extend("enum" = ["Gateway", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute", "Ingress", "RouteFilter", "TrafficPolicy", "BackendPolicy"]))]
    pub kind: String,
    /// Only for a Gateway. Default: that of the Rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Its name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
}

/// The result.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
pub struct RollbackStatus {
    /// Accepted, shardway.dev/Propagated, and before it expires shardway.dev/Degraded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
}

/// How changes of routes reach the shards.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
pub enum RolloutMode {
    /// All shards of a Gateway at once.
    #[default]
    Direct,
    /// One shard first. A change that causes errors there is reverted.
    Staged,
}
