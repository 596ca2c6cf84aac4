//! The StatefulSet of the shards, and its headless Service. [pure]

use std::collections::BTreeMap;

use api_pool::{ClientLimits, Drain, ShardPool, shards_name};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use serde_json::{Value, json};

use super::security::security_context;
use super::telemetry;
use super::update_order::Update;
use crate::difference::set_applied_hash;
use crate::labels::POOL;
use crate::name::hash;
use crate::shards::{GATE, TEMPLATE, ZONE};

/// Value of the label `app.kubernetes.io/name` of the shards' pods.
const APP: &str = "shardway-shard";
/// Port for health checks and metrics.
const ADMIN_PORT: u16 = 7002;
/// Port on which shards pass connections on to each other. No Gateway gets it as a target port.
const HOP_PORT: u16 = 7001;
/// Time after draining, in seconds, in which a shard writes its routing table to disk and its last log lines.
const SHUTDOWN_SECONDS: i32 = 15;
/// The volumes that Cluster Autoscaler may discard. It does not remove a node whose pods have other local volumes.
///
/// - Annotation on: pods of the shards and of the operator
/// - Set by: Shardway
/// - Value: the names of the `emptyDir` volumes
const DISPOSABLE_VOLUMES: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
/// Limit of the volume with the routing table. Kubernetes evicts a pod that exceeds it, so it is far above the size of a table: the
/// file is smaller than the table in memory.
const DATA_SIZE_MAX: &str = "16Gi";

/// Settings of the shards' pods that are not in the ShardPool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodSettings {
    /// Image of the shard.
    pub image: String,
    /// `imagePullPolicy`; none for Kubernetes' default.
    pub pull_policy: Option<String>,
    /// Service account. It also provides the image pull secrets.
    pub service_account: String,
    /// Address of the operator's replicas, as `host:port`.
    pub operator: String,
    /// Names and addresses that routes must not reach, besides the shards.
    pub protected: Vec<String>,
    /// Name of the ConfigMap with the trusted CAs, under the key `ca.pem`.
    pub trust: String,
    /// Audience of the service account token with which a shard authenticates to the operator.
    pub audience: String,
    /// Log format: `text` or `json`.
    pub log_format: String,
}

/// The spec of a ShardPool contains a value that a pod cannot have.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("spec is invalid for a pod: {0}")]
pub(crate) struct PoolError(String);

/// Label selector of the shards' pods.
pub(crate) fn pod_selector(pool: &str) -> String {
    format!("app.kubernetes.io/name={APP},{POOL}={pool}")
}

/// The pod template of the shards.
pub(crate) struct Template {
    value: Value,
    /// The annotation [`TEMPLATE`] of its pods.
    pub(crate) hash: String,
}

pub(crate) fn template(pool: &ShardPool, settings: &PodSettings) -> Template {
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let mut annotations = pool.spec.pod_annotations.clone();
    annotations
        .entry(DISPOSABLE_VOLUMES.into())
        .or_insert_with(|| "data,memory,tmp".into());
    let mut labels = json!(pool.spec.pod_labels);
    for (label, value) in pod_labels(name).as_object().into_iter().flatten() {
        labels[label] = value.clone();
    }
    let mut value = json!({"metadata": {"labels": labels, "annotations": annotations}, "spec": pod(pool, settings)});
    let hash = hash(value.to_string().as_bytes());
    value["metadata"]["annotations"][TEMPLATE] = json!(hash);
    Template { value, hash }
}

/// Returns the StatefulSet with `replicas` shards.
///
/// # Errors
/// [`PoolError`] if a field that is copied into the pod is invalid.
pub(crate) fn stateful_set(
    pool: &ShardPool,
    template: &Template,
    replicas: i32,
    update: Update,
) -> Result<StatefulSet, PoolError> {
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let mut metadata = metadata(pool);
    metadata["name"] = json!(shards_name(name));
    let rolling =
        |partition| json!({"type": "RollingUpdate", "rollingUpdate": {"partition": partition}});
    let strategy = match update {
        Update::Proceed => rolling(0),
        Update::Hold { partition, .. } | Update::KeepBelow { partition } => rolling(partition),
        Update::Repair(_) => json!({"type": "OnDelete"}),
    };
    let set = json!({
        "metadata": metadata,
        "spec": {
            "replicas": replicas,
            "serviceName": shards_name(name),
            // Shards do not depend on each other.
            "podManagementPolicy": "Parallel",
            "updateStrategy": strategy,
            "revisionHistoryLimit": 3,
            "selector": {"matchLabels": selector(name)},
            "template": template.value,
        },
    });
    let mut set: StatefulSet =
        serde_json::from_value(set).map_err(|error| PoolError(error.to_string()))?;
    set_applied_hash(&mut set);
    Ok(set)
}

/// Returns the objects of a pool that has `spec.shards` shards and no update in progress.
pub(crate) fn shard_objects(
    pool: &ShardPool,
    settings: &PodSettings,
) -> Result<(Service, StatefulSet), PoolError> {
    let template = template(pool, settings);
    let set = stateful_set(pool, &template, pool.spec.shards, Update::Proceed)?;
    Ok((headless_service(pool)?, set))
}

/// Returns the headless Service, which gives each shard a DNS name.
///
/// # Errors
/// Does not fail for a ShardPool from the API server.
pub(crate) fn headless_service(pool: &ShardPool) -> Result<Service, PoolError> {
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let mut metadata = metadata(pool);
    metadata["name"] = json!(shards_name(name));
    let service = json!({
        "metadata": metadata,
        "spec": {
            "clusterIP": "None",
            "ipFamilyPolicy": "PreferDualStack",
            // Shards find each other's addresses here, to keep routes away from them.
            "publishNotReadyAddresses": true,
            "selector": selector(name),
            "ports": [{"name": "admin", "protocol": "TCP", "port": ADMIN_PORT, "targetPort": "admin"}],
        },
    });
    let mut service: Service =
        serde_json::from_value(service).map_err(|error| PoolError(error.to_string()))?;
    set_applied_hash(&mut service);
    Ok(service)
}

/// Metadata without the name. The ShardPool is the owner, so that Kubernetes deletes the objects together with it.
pub(super) fn metadata(pool: &ShardPool) -> Value {
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    json!({
        "namespace": pool.metadata.namespace,
        "labels": pod_labels(name),
        "ownerReferences": [{
            "apiVersion": "shardway.dev/v1alpha1",
            "kind": "ShardPool",
            "name": name,
            "uid": pool.metadata.uid.clone().unwrap_or_default(),
            "controller": true,
            "blockOwnerDeletion": true,
        }],
    })
}

pub(super) fn selector(pool: &str) -> BTreeMap<String, String> {
    let labels = [("app.kubernetes.io/name", APP), (POOL, pool)];
    labels
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into()
}

fn pod_labels(pool: &str) -> Value {
    json!({
        "app.kubernetes.io/name": APP,
        "app.kubernetes.io/managed-by": "shardway",
        "app.kubernetes.io/part-of": "shardway",
        POOL: pool,
    })
}

/// The drain, which waits at least as long as the load balancers need.
fn drain(pool: &ShardPool) -> Drain {
    let delay = pool.spec.load_balancer_delay_seconds.unwrap_or(0);
    Drain {
        wait_seconds: pool.spec.drain.wait_seconds.max(delay),
        ..pool.spec.drain
    }
}

fn pod(pool: &ShardPool, settings: &PodSettings) -> Value {
    let spec = &pool.spec;
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let drain = drain(pool);
    let spread = ["kubernetes.io/hostname", "topology.kubernetes.io/zone"].map(|key| {
        json!({
            "maxSkew": 1,
            "topologyKey": key,
            "whenUnsatisfiable": "ScheduleAnyway",
            "labelSelector": {"matchLabels": selector(name)},
        })
    });
    let mut node_selector = spec.node_selector.clone();
    // The spread over nodes would otherwise send pods to untainted Windows nodes.
    node_selector
        .entry("kubernetes.io/os".into())
        .or_insert_with(|| "linux".into());
    let grace_period = drain.wait_seconds + drain.timeout_seconds + SHUTDOWN_SECONDS;
    let mut pod = json!({
        "serviceAccountName": settings.service_account,
        // A shard has a token for the operator, but none for the API server.
        "automountServiceAccountToken": false,
        "enableServiceLinks": false,
        "terminationGracePeriodSeconds": grace_period,
        "securityContext": security_context(spec.security_context.as_ref()),
        "nodeSelector": node_selector,
        "topologySpreadConstraints": spread,
        "readinessGates": [{"conditionType": GATE}],
        "containers": [container(pool, settings)],
        "volumes": [
            // The routing table survives a restart of the container, but not of the pod.
            {"name": "data", "emptyDir": {"sizeLimit": DATA_SIZE_MAX}},
            // The key that seals it survives too, but is not on a disk. After a reboot of the node, the shard needs an operator.
            {"name": "memory", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}},
            {"name": "tmp", "emptyDir": {"sizeLimit": "256Mi"}},
            {"name": "token", "projected": {"sources": [{"serviceAccountToken": {
                "audience": settings.audience, "expirationSeconds": 3600, "path": "token",
            }}]}},
            {"name": "trust", "configMap": {"name": settings.trust}},
            {"name": "pod", "downwardAPI": {"items": [{"path": "zone", "fieldRef": {"fieldPath": format!("metadata.annotations['{ZONE}']")}}]}},
        ],
    });
    append(
        &mut pod["volumes"],
        telemetry::volumes(&spec.telemetry).map(|(volume, _)| volume),
    );
    let optional = [
        (
            "tolerations",
            (!spec.tolerations.is_empty()).then(|| json!(spec.tolerations)),
        ),
        (
            "topologySpreadConstraints",
            (!spec.topology_spread_constraints.is_empty())
                .then(|| json!(spec.topology_spread_constraints)),
        ),
        ("affinity", spec.affinity.clone()),
        (
            "priorityClassName",
            spec.priority_class_name.as_ref().map(|name| json!(name)),
        ),
    ];
    for (field, value) in optional {
        if let Some(value) = value {
            pod[field] = value;
        }
    }
    pod
}

fn container(pool: &ShardPool, settings: &PodSettings) -> Value {
    let drain = drain(pool);
    let value = |name: &str, value: &str| json!({"name": name, "value": value});
    let field = |name: &str, path: &str| json!({"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}});
    let probe = |path: &str, period: u16, timeout: u16, failures: u16| {
        json!({
            "httpGet": {"path": path, "port": "admin"},
            "periodSeconds": period, "timeoutSeconds": timeout, "failureThreshold": failures,
        })
    };
    let mut env = vec![
        value("SHARDWAY_OPERATOR", &settings.operator),
        field("SHARDWAY_ID", "metadata.name"),
        field("SHARDWAY_NODE", "spec.nodeName"),
        // Empty if Kubernetes does not set this label on pods.
        field(
            "SHARDWAY_ZONE",
            "metadata.labels['topology.kubernetes.io/zone']",
        ),
        value("SHARDWAY_ZONE_FILE", "/etc/shardway/pod/zone"),
        // Without a limit, it is the CPU of the node.
        json!({"name": "SHARDWAY_CPU_MILLIS_MAX", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu", "divisor": "1m"}}}),
        value("SHARDWAY_DATA", "/data"),
        value("SHARDWAY_MEMORY_DIR", "/run/shardway"),
        value("SHARDWAY_ADMIN", &format!("[::]:{ADMIN_PORT}")),
        value("SHARDWAY_TARGET_ADDRESS", "::"),
        field("SHARDWAY_PEER_ADDRESS", "status.podIP"),
        // Over UDP. No Gateway gets this number as a target port.
        value("SHARDWAY_PEER_PORT", &ADMIN_PORT.to_string()),
        value("SHARDWAY_HOP_PORT", &HOP_PORT.to_string()),
        value("SHARDWAY_LOOPBACK_BACKENDS", "false"),
        // The kubelet replaces the reference. The shard's own addresses must be known without DNS.
        field("POD_IPS", "status.podIPs"),
        value("SHARDWAY_PROTECTED", &protected(pool, settings)),
        value("SHARDWAY_TOKEN_FILE", "/var/run/secrets/shardway.dev/token"),
        value("SHARDWAY_TRUST", "/etc/shardway/trust/ca.pem"),
        value(
            "SHARDWAY_DRAIN_WAIT_MS",
            &format!("{}", i64::from(drain.wait_seconds) * 1000),
        ),
        value(
            "SHARDWAY_DRAIN_TIMEOUT_S",
            &drain.timeout_seconds.to_string(),
        ),
        value("SHARDWAY_LOG_FORMAT", &settings.log_format),
    ];
    env.extend(workers(pool));
    env.extend(client_limits(&pool.spec.client_limits));
    env.extend(telemetry::variables(
        &pool.spec.telemetry,
        pool.metadata.namespace.as_deref().unwrap_or_default(),
    ));
    let mut container = json!({
        "name": "shard",
        "image": pool.spec.image.as_ref().unwrap_or(&settings.image),
        "env": env,
        "ports": [
            {"name": "admin", "containerPort": ADMIN_PORT, "protocol": "TCP"},
            {"name": "hops", "containerPort": HOP_PORT, "protocol": "TCP"},
        ],
        // Loading the routing table delays readiness only. Kubernetes restarts a process only if it does not respond.
        "startupProbe": probe("/healthz", 1, 1, 120),
        "livenessProbe": probe("/healthz", 10, 5, 6),
        "readinessProbe": probe("/readyz", 1, 2, 3),
        "securityContext": {
            "allowPrivilegeEscalation": false,
            "readOnlyRootFilesystem": true,
            "capabilities": {"drop": ["ALL"]},
        },
        "volumeMounts": [
            {"name": "data", "mountPath": "/data"},
            {"name": "memory", "mountPath": "/run/shardway"},
            {"name": "tmp", "mountPath": "/tmp"},
            {"name": "token", "mountPath": "/var/run/secrets/shardway.dev", "readOnly": true},
            {"name": "trust", "mountPath": "/etc/shardway/trust", "readOnly": true},
            {"name": "pod", "mountPath": "/etc/shardway/pod", "readOnly": true},
        ],
    });
    append(
        &mut container["volumeMounts"],
        telemetry::volumes(&pool.spec.telemetry).map(|(_, mount)| mount),
    );
    if let Some(policy) = &settings.pull_policy {
        container["imagePullPolicy"] = json!(policy);
    }
    if let Some(resources) = &pool.spec.resources {
        container["resources"] = json!(resources);
    }
    container
}

fn append(list: &mut Value, items: impl IntoIterator<Item = Value>) {
    if let Some(list) = list.as_array_mut() {
        list.extend(items);
    }
}

/// The variable with the number of workers. `None` leaves it to the shard.
fn workers(pool: &ShardPool) -> Option<Value> {
    let name = "SHARDWAY_WORKERS";
    if let Some(count) = pool.spec.workers {
        return Some(json!({"name": name, "value": count.to_string()}));
    }
    pool.spec.resources.as_ref()?.limits.as_ref()?.get("cpu")?;
    // The kubelet rounds up.
    Some(
        json!({"name": name, "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu", "divisor": "1"}}}),
    )
}

/// The environment variables for the limits that the pool sets.
fn client_limits(limits: &ClientLimits) -> impl Iterator<Item = Value> {
    let all = [
        ("SHARDWAY_CONNECTIONS_MAX", limits.max_connections),
        (
            "SHARDWAY_CLIENT_CONNECTIONS_MAX",
            limits.max_connections_per_client,
        ),
        (
            "SHARDWAY_CONNECTION_AGE_MAX_S",
            limits.max_connection_age_seconds,
        ),
        ("SHARDWAY_HEAD_BYTES_MAX", limits.max_head_bytes),
        (
            "SHARDWAY_TUNNEL_IDLE_TIMEOUT_S",
            limits.max_tunnel_idle_seconds,
        ),
        (
            "SHARDWAY_BODY_BYTES_PER_SEC_MIN",
            limits.min_body_bytes_per_second,
        ),
    ];
    let set = all.into_iter().filter_map(|(name, of)| Some((name, of?)));
    set.map(|(name, limit)| json!({"name": name, "value": limit.to_string()}))
}

/// Names and addresses that routes must not reach: this shard, the others, and those in the settings.
fn protected(pool: &ShardPool, settings: &PodSettings) -> String {
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
    let shards = format!("{}.{namespace}.svc", shards_name(name));
    let mut list = vec!["$(POD_IPS)", &shards];
    list.extend(settings.protected.iter().map(String::as_str));
    list.join(",")
}
