//! The ShardPool and its CRD.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::schema::{any, any_list, conditions, resources};
use crate::{ServiceSettings, Telemetry};

/// Name of the main pool without a cluster, and in the chart by default.
pub const DEFAULT_POOL: &str = "default";
/// Maximum number of shards in a pool.
pub const SHARDS_MAX: u32 = 1000;

/// The number of shards, their pods, and the Services of Gateways.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "ShardPool",
    plural = "shardpools",
    shortname = "sp",
    category = "shardway",
    namespaced,
    status = "ShardPoolStatus",
    derive = "PartialEq",
    doc = "A pool of shards: proxies that the Gateways of its GatewayClasses share.",
    scale(
        spec_replicas_path = ".spec.shards",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    ),
    printcolumn(name = "Shards", type_ = "integer", json_path = ".status.target"),
    printcolumn(name = "Ready", type_ = "integer", json_path = ".status.readyReplicas"),
    printcolumn(name = "Gateways", type_ = "integer", json_path = ".status.gateways"),
    printcolumn(name = "Load", type_ = "integer", json_path = ".status.loadPercent"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.reason"),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    // The names of the pods contain the name of the pool, and must be valid DNS labels.
    validation = ("self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')", "the name must consist of at most 40 lower-case letters, digits and dashes, and start with a letter"),
)]
#[serde(rename_all = "camelCase")]
pub struct ShardPoolSpec {
    /// Number of shards, 0 to 1000. With 2 or more, one can fail. With `autoscaling`, it is the minimum. With 0, the pool has
    /// `shardsPerGateway` shards, and none while it has no Gateway. `kubectl scale`, an HPA and KEDA change this field; the operator never does.
    #[serde(default = "two")]
    #[schemars(range(min = 0, max = 1000))]
    pub shards: i32,
    /// Number of shards that serve each Gateway, 1 to 1000. If the pool has fewer, all shards serve it.
    #[serde(default = "two")]
    #[schemars(range(min = 1, max = 1000))]
    pub shards_per_gateway: i32,
    /// Number of shards that a tenant of the tier Shuffle or Dedicated can get while it saturates its shards, 1 to 1000; default: 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub max_shards_per_gateway: Option<i32>,
    /// Adapts the number of shards to their load. Set a CPU limit in `resources`: it is the capacity of a shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscaling: Option<Autoscaling>,
    /// Each change of this number distributes the tenants evenly, by their load. `shardway rebalance` changes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<i64>,
    /// Numbers of shards whose Gateways move to other shards. Their pods stay. Only the last three digits count, so 1 and 1001 are
    /// both the second shard of this pool. `shardway drain` changes this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(range(min = 0)))]
    pub drained_shards: Vec<i32>,
    /// Settings of the shared addresses in this pool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_address: Option<SharedAddress>,
    /// Settings of the Service of each Gateway. A Gateway can override them with a ConfigMap in its
    /// `spec.infrastructure.parametersRef`: the key `service` contains these fields as YAML.
    #[serde(default)]
    pub service: ServiceSettings,
    /// The clients that can connect to the Gateways of the pool, as `from` in a NetworkPolicy; default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "any_list")]
    pub allowed_clients: Vec<Value>,
    /// Image of the shards; default: that of the installation. A pool with a newer image is the canary of a release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: Option<String>,
    /// Resource requests and limits of each shard, as in a container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "resources")]
    pub resources: Option<ResourceRequirements>,
    /// Threads of each shard that serve traffic, 1 to 256; default: the CPU limit in `resources`, rounded up. Without a limit: one for each
    /// CPU of the node, at most 4. Each port of a Gateway has one socket for each thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 256))]
    pub workers: Option<i32>,
    /// Longest time that the load balancers need to add or remove a target, in seconds, 1 to 600; default: 10. A new shard serves for this
    /// time before the next one can be replaced or evicted. If the field is set, a terminating shard and the old shards of a moving
    /// Gateway also accept connections for at least this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 600))]
    pub load_balancer_delay_seconds: Option<i32>,
    /// Longest time for which updates, scale-ins and drains wait for a Gateway whose EndpointSlices cannot be written, in seconds, at least
    /// 1; default: no limit. After this time, that Gateway loses each shard that is replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub stale_endpoints_wait_seconds: Option<i32>,
    /// Whether a ClientPolicy can turn HTTP/3 on: Forbidden (default) or Allowed. The Service of such a Gateway has a TCP and a UDP port
    /// with one number. A load balancer that does not support this can stop serving both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["Forbidden", "Allowed"]))]
    pub http3: Option<String>,
    /// The headers of an HTTP authorizer that the filter ExternalAuth copies. Listed: only those in `allowedResponseHeaders`, as Gateway API
    /// v1.7.1 requires; it needs format level 5. AllByDefault: all, if a filter has no list. Default: Listed in an installation that began
    /// with 0.3.0 or later, otherwise AllByDefault. The value of the main pool applies to all pools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_auth_headers: Option<ExternalAuthHeaders>,
    /// The format level of the operator's data. Without it, the operator raises the level a day after an upgrade, or when an object needs
    /// it. Set the level of the older release before a rollback. The value of the main pool applies to all pools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub format_level: Option<i32>,
    /// Direct: a change goes to all shards of its Gateway at once. Staged: one shard tries it first. Default: that of the main pool, or else Direct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<crate::rollback::RolloutMode>,
    /// Graceful shutdown of a shard.
    #[serde(default)]
    pub drain: Drain,
    /// Limits for the clients of each shard.
    #[serde(default)]
    pub client_limits: ClientLimits,
    /// The export of metrics, spans and the access log. A change replaces the shards one after the other.
    #[serde(default)]
    pub telemetry: Telemetry,
    /// Labels of the shards' pods. They cannot replace the labels that the operator sets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pod_labels: BTreeMap<String, String>,
    /// Annotations of the shards' pods.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pod_annotations: BTreeMap<String, String>,
    /// Node labels that a node needs to run shards, as in a pod.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_selector: BTreeMap<String, String>,
    /// Taints that shards tolerate, as in a pod.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "any_list")]
    pub tolerations: Vec<Value>,
    /// Scheduling constraints of shards, as in a pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any")]
    pub affinity: Option<Value>,
    /// Spread of shards, as in a pod; default: across nodes and zones, where possible.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "any_list")]
    pub topology_spread_constraints: Vec<Value>,
    /// Security context of the shards' pods, as in a pod; default: runAsUser, runAsGroup and fsGroup 65532. On OpenShift, set `{}`, so that
    /// the cluster assigns them. runAsNonRoot, seccompProfile and the range of local ports apply unless this field contains them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any")]
    pub security_context: Option<Value>,
    /// Name of the shards' PriorityClass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority_class_name: Option<String>,
}

/// The delay of load balancers in a pool that does not state one. It covers the time in which nodes update their rules.
pub const LOAD_BALANCER_DELAY: Duration = Duration::from_secs(10);

impl ShardPoolSpec {
    /// `formatLevel`, if it is set.
    pub fn format_level(&self) -> Option<u32> {
        Some(self.format_level?.max(1).unsigned_abs())
    }

    /// `staleEndpointsWaitSeconds`, if it is set.
    pub fn stale_endpoints_wait(&self) -> Option<Duration> {
        let seconds = self.stale_endpoints_wait_seconds?.max(1);
        Some(Duration::from_secs(seconds.unsigned_abs().into()))
    }

    /// `loadBalancerDelaySeconds`, if it is set.
    pub fn load_balancer_delay(&self) -> Option<Duration> {
        let seconds = self.load_balancer_delay_seconds?.clamp(1, 600);
        Some(Duration::from_secs(seconds.unsigned_abs().into()))
    }
}

/// The headers of an HTTP authorizer that the filter ExternalAuth copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub enum ExternalAuthHeaders {
    /// Only those in `allowedResponseHeaders`, as Gateway API v1.7.1 requires.
    Listed,
    /// All, if a filter has no list, as Gateway API v1.7.0 required.
    AllByDefault,
}

/// Settings of the shared addresses in a pool.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SharedAddress {
    /// Whether a Gateway on a shared address runs only on the shards of its tenant. The other shards
    /// then pass its connections on to these. Default: false, so it runs on all common shards. A
    /// change takes effect under traffic. It needs format level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sharded: Option<bool>,
}

/// Settings of the autoscaler.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Autoscaling {
    /// Maximum number of shards, 1 to 1000. If `shards` is larger, `shards` applies.
    #[schemars(range(min = 1, max = 1000))]
    pub max_shards: i32,
    /// Target for the CPU, the connections and the tables of a shard, in percent of their limits, 20 to 70; default: 60. The pool grows at a third more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 20, max = 70))]
    pub target_percent: Option<i32>,
    /// Time of low load after which the pool shrinks, in seconds, 60 to 86400; default: 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 60, max = 86400))]
    pub scale_in_after_seconds: Option<i32>,
}

/// Graceful shutdown of a shard: it first accepts connections until load balancers stop sending them, then finishes open ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Drain {
    /// Time in which a terminating shard still accepts connections, in seconds, 0 to 300; default: 15. If
    /// `loadBalancerDelaySeconds` is longer, it applies instead.
    #[serde(default = "wait_seconds")]
    #[schemars(range(min = 0, max = 300))]
    pub wait_seconds: i32,
    /// Time for open connections to finish after that, in seconds, 1 to 3600; default: 30. The shard then closes the rest.
    #[serde(default = "timeout_seconds")]
    #[schemars(range(min = 1, max = 3600))]
    pub timeout_seconds: i32,
}

impl Default for Drain {
    fn default() -> Self {
        Self {
            wait_seconds: wait_seconds(),
            timeout_seconds: timeout_seconds(),
        }
    }
}

/// Limits for the clients of each shard. An omitted field has the default of the shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientLimits {
    /// Maximum number of open client connections of a shard, at least 1; default: half of the memory limit / 32 KiB. While more than half
    /// are open, each tenant has a fair share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_connections: Option<i32>,
    /// Maximum number of open connections from one client address to a shard, at least 1; default: half of `maxConnections`. A /64 of IPv6
    /// counts as one address. Approximate: each worker thread enforces an equal part, so a client can be refused earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_connections_per_client: Option<i32>,
    /// Maximum size of the head of a request or a response in bytes, 8192 to 1048576; default: 65536. Larger ones get 431 or 502.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 8192, max = 1_048_576))]
    pub max_head_bytes: Option<i32>,
    /// Maximum time without a byte in a TCP, TLS or WebSocket tunnel or in a call of a GRPCRoute, in seconds, at least 1; default: 86400
    /// (one day).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_tunnel_idle_seconds: Option<i32>,
    /// Minimum rate of a request's body to an HTTP/1.1 backend, in bytes per second; 0 for none; default: 256. A client that is slower for
    /// 60 s in total gets 408.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub min_body_bytes_per_second: Option<i32>,
    /// Age after which a client of HTTP must open a new connection, so that new shards get their part, in seconds; default: 3600. Requests
    /// in progress continue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_connection_age_seconds: Option<i32>,
}

/// The observed state of the pool.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ShardPoolStatus {
    /// The generation of the spec that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Number of existing shards.
    #[serde(default)]
    pub replicas: i32,
    /// Number of ready shards.
    #[serde(default)]
    pub ready_replicas: i32,
    /// Number of Gateways that the pool serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateways: Option<i32>,
    /// Number of shards that the pool will have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<i32>,
    /// CPU that the shards use or lack, in percent of their capacity, rounded to 5. Without dedicated shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_percent: Option<i32>,
    /// Why the pool has this size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Label selector of the shards' pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
    /// The conditions Ready, Progressing and ScalingLimited.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
}

/// Returns the name of a pool's StatefulSet and headless Service.
pub fn shards_name(pool: &str) -> String {
    format!("{pool}-shard")
}

/// Returns the name of a shard's pod.
pub fn shard_name(pool: &str, shard: u32) -> String {
    format!("{pool}-shard-{shard}")
}

fn two() -> i32 {
    2
}

fn wait_seconds() -> i32 {
    15
}

fn timeout_seconds() -> i32 {
    30
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use super::*;

    #[test]
    fn omitted_fields_have_defaults() {
        let pool: ShardPoolSpec = serde_json::from_str("{}").unwrap();
        assert_eq!((pool.shards, pool.shards_per_gateway), (2, 2));
        assert_eq!(pool.service, ServiceSettings::default());
        assert_eq!(pool.drain.wait_seconds, 15);
        assert_eq!(pool.drain.timeout_seconds, 30);
    }

    #[test]
    fn the_name_of_a_pod_contains_the_pool_and_the_number() {
        assert_eq!(shard_name("default", 3), "default-shard-3");
        assert_eq!(shards_name("default"), "default-shard");
    }
}
