//! What SecurityPolicy, TrafficPolicy and BackendPolicy have in common.

use std::collections::BTreeMap;

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

pub use crate::client_policy::PolicyStatus;
use crate::tenant::Requirement;

/// A target of a policy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.group == (self.kind == 'Tenant' ? 'shardway.dev' : 'gateway.networking.k8s.io')", "group must be shardway.dev for a Tenant, and gateway.networking.k8s.io for the other kinds"))]
#[x_kube(validation = ("!has(self.sectionName) || !(self.kind in ['GatewayClass', 'Tenant'])", "GatewayClasses and Tenants have no sections; remove sectionName"))]
pub struct TargetRef {
    /// API group.
    #[schemars(length(max = 253))]
    pub group: String,
    /// Kind.
    #[schemars(extend("enum" = ["GatewayClass", "Tenant", "Gateway", "ListenerSet", "HTTPRoute", "GRPCRoute"]))]
    pub kind: String,
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Name of a listener or of a rule; default: all.
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// The objects of one kind that have some labels. Without labels and expressions, it selects all of them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetSelector {
    /// API group; default: gateway.networking.k8s.io.
    #[schemars(extend("enum" = ["gateway.networking.k8s.io"]))]
    pub group: Option<String>,
    /// Kind.
    #[schemars(extend("enum" = ["Gateway", "ListenerSet", "HTTPRoute", "GRPCRoute"]))]
    pub kind: String,
    /// Labels that must have these values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub match_labels: BTreeMap<String, String>,
    /// Requirements that must all be met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub match_expressions: Vec<Requirement>,
}

/// A Secret in the namespace of the policy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SecretRef {
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
}

/// One key of a ConfigMap in the namespace of the policy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigMapRef {
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Key.
    #[schemars(length(min = 1, max = 253))]
    pub key: String,
}

/// A backend, as in a route. A Service in another namespace needs a ReferenceGrant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackendRef {
    /// API group; default: the core group.
    #[schemars(length(max = 253))]
    pub group: Option<String>,
    /// Service (default) or XBackend.
    #[schemars(extend("enum" = ["Service", "XBackend"]))]
    pub kind: Option<String>,
    /// Default: that of the policy.
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Required for a Service.
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
}
