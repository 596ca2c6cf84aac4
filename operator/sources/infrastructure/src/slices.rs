//! The EndpointSlices of a Gateway's Service, which contain only the shards of the Gateway. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::{PoolKey, ShardId};
use api_pool::{Family, TrafficDistribution};
use k8s_openapi::api::core::v1::{ObjectReference, ServicePort};
use k8s_openapi::api::discovery::v1::{
    Endpoint, EndpointConditions, EndpointHints, EndpointPort, EndpointSlice, ForNode, ForZone,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use crate::address::family;
use crate::desired::DesiredService;
use crate::difference::set_applied_hash;
use crate::labels::{is_own_label, labels, owner};
use crate::name::service_name;
use crate::service::{port_key, port_name};
use crate::shards::{ShardPod, shard_named};

/// Maximum number of endpoints in one slice. Kubernetes' own controller has the same default.
const ENDPOINTS_MAX: usize = 100;
/// Slices of one IP family that the largest pool needs.
pub(crate) const SLICES_MAX: usize = 1000 / ENDPOINTS_MAX;
/// Label that prevents changes by other controllers.
pub(crate) const MANAGED_BY: (&str, &str) =
    ("endpointslice.kubernetes.io/managed-by", "shardway.dev");
/// Keeps the object out of Velero's backups. A restored slice would contain addresses that now belong to other pods.
///
/// - Label on: EndpointSlices of a Gateway
/// - Set by: Shardway
/// - Value: `"true"`
const NO_BACKUP: &str = "velero.io/exclude-from-backup";

/// Decides about the unconfirmed shards: each is omitted, stays, or is treated as leaving.
///
/// The `existing` slices record which pods have acknowledged the Gateway. So a new leader changes nothing until the shards report.
pub(crate) fn resolve_unconfirmed<'a>(
    desired: &DesiredService,
    existing: impl Iterator<Item = &'a EndpointSlice>,
    pods: &BTreeMap<ShardId, ShardPod>,
) -> DesiredService {
    // An earlier Gateway with this name had other routes.
    let own = existing.filter(|slice| {
        slice
            .metadata
            .owner_references
            .iter()
            .flatten()
            .any(|owner| owner.uid == desired.uid)
    });
    let endpoints: Vec<&Endpoint> = own.flat_map(|slice| &slice.endpoints).collect();
    let (mut resolved, mut withdrawn) = (desired.clone(), Vec::new());
    for shard in &desired.unconfirmed {
        let listed = pods.get(shard).and_then(|pod| {
            endpoints.iter().find(|endpoint| {
                endpoint
                    .target_ref
                    .as_ref()
                    .is_some_and(|of| of.uid.as_ref() == Some(&pod.uid))
            })
        });
        let Some(endpoint) = listed else {
            resolved.shards.retain(|other| other != shard);
            resolved.leaving.retain(|other| other != shard);
            continue;
        };
        let was_withdrawn = endpoint
            .conditions
            .as_ref()
            .is_some_and(|of| of.terminating == Some(true));
        if was_withdrawn || desired.withdrawn.contains(shard) {
            withdrawn.push(*shard);
        }
    }
    // Old routes are better than none.
    let can_take_over = |shard: &ShardId| {
        !withdrawn.contains(shard)
            && pods
                .get(shard)
                .is_some_and(|pod| pod.ready && !pod.terminating)
    };
    if resolved.shards.iter().any(can_take_over) {
        resolved.leaving.extend(
            resolved
                .shards
                .extract_if(.., |shard| withdrawn.contains(shard)),
        );
    }
    resolved
}

/// Whether only the leaving shards can be ready in the slices. The watch of pods can be behind the
/// reports of the new shards.
pub(crate) fn depends_on_leaving(
    resolved: &DesiredService,
    pods: &BTreeMap<ShardId, ShardPod>,
) -> bool {
    let can_be_ready = |shard: &ShardId| {
        pods.get(shard).is_some_and(|pod| {
            !pod.ips.is_empty() && (pod.ready || pod.running) && !pod.terminating
        })
    };
    !resolved.leaving.is_empty() && !resolved.shards.iter().any(can_be_ready)
}

/// Returns the EndpointSlices that a Gateway needs: at least one for each IP family, or none without a valid listener.
///
/// A shard that leaves the Gateway, or whose pod terminates, is not ready but still serving. Kubernetes sends connections to it
/// only if no endpoint is ready.
///
/// If no shard is ready, those whose containers run count as ready. After an outage of the API server, Kubernetes reports every
/// pod as not ready until its node has reported again, but all of them serve.
pub(crate) fn endpoint_slices(
    pool: &PoolKey,
    desired: &DesiredService,
    families: &[Family],
    pods: &BTreeMap<ShardId, ShardPod>,
) -> Vec<EndpointSlice> {
    if desired.ports.is_empty() {
        return Vec::new();
    }
    let mut slices = Vec::new();
    for family in families {
        let endpoints = endpoints(desired, *family, pods);
        let mut chunks: Vec<&[Endpoint]> = endpoints.chunks(ENDPOINTS_MAX).collect();
        if chunks.is_empty() {
            // An empty slice is cheaper than a deletion followed by a creation.
            chunks.push(&[]);
        }
        for (number, chunk) in chunks.into_iter().enumerate() {
            slices.push(slice(pool, desired, *family, number, chunk.to_vec()));
        }
    }
    slices
}

fn slice(
    pool: &PoolKey,
    desired: &DesiredService,
    family: Family,
    number: usize,
    endpoints: Vec<Endpoint>,
) -> EndpointSlice {
    let service = service_name(&desired.gateway.name);
    let name = slice_name(&service, family, number);
    let mut labels = labels(pool, desired);
    labels.insert(api::SERVICE_NAME_LABEL.into(), service);
    labels.insert(MANAGED_BY.0.into(), MANAGED_BY.1.into());
    labels.insert(NO_BACKUP.into(), "true".into());
    let ports = desired.ports.iter().map(|(port, target)| EndpointPort {
        name: Some(port_name(*port)),
        port: Some(i32::from(*target)),
        protocol: Some(port.transport.as_str().into()),
        app_protocol: None,
    });
    let mut slice = EndpointSlice {
        metadata: ObjectMeta {
            name: Some(name),
            namespace: Some(desired.gateway.namespace.to_string()),
            labels: Some(labels),
            owner_references: Some(vec![owner(desired)]),
            ..ObjectMeta::default()
        },
        address_type: family.as_str().into(),
        endpoints,
        ports: Some(ports.collect()),
    };
    set_applied_hash(&mut slice);
    slice
}

/// Limits a slice to the labels and the ports that its Service really has; with `None`, to the labels.
///
/// A label that the API server refuses for the Service would otherwise freeze the slice too. A port
/// gets the name that it has in the Service, because Kubernetes connects the two by that name.
pub(crate) fn follow_service(
    slice: &mut EndpointSlice,
    labels: &BTreeMap<String, String>,
    ports: Option<&[ServicePort]>,
) {
    let before = (slice.metadata.labels.clone(), slice.ports.clone());
    let own = [api::SERVICE_NAME_LABEL, MANAGED_BY.0, NO_BACKUP];
    slice
        .metadata
        .labels
        .get_or_insert_default()
        .retain(|name, value| {
            is_own_label(name)
                || own.contains(&name.as_str())
                || labels
                    .get(name)
                    .map(|admitted| value.clone_from(admitted))
                    .is_some()
        });
    if let Some(ports) = ports {
        let wanted = slice.ports.take().into_iter().flatten();
        let existing = wanted.filter_map(|wanted| {
            let by_name = ports.iter().find(|port| port.name == wanted.name);
            let by_number = || {
                let mut ports = ports.iter();
                ports.find(|port| port_key(port).map(port_name) == wanted.name)
            };
            let name = by_name.or_else(by_number)?.name.clone();
            Some(EndpointPort { name, ..wanted })
        });
        // A tenant can give a port the name of one listener and the number of another. The API
        // server refuses a slice that has a name twice.
        let mut names = BTreeSet::new();
        let existing = existing.filter(|port| names.insert(port.name.clone()));
        slice.ports = Some(existing.collect::<Vec<_>>()).filter(|ports| !ports.is_empty());
    }
    if (&slice.metadata.labels, &slice.ports) != (&before.0, &before.1) {
        slice.metadata.annotations = None;
        set_applied_hash(slice);
    }
}

/// Returns a pod that is ready in the `answer` of the API server, but not in the slice that was
/// `sent`. Admission may change a slice, but one that keeps such a pod is stale.
pub(crate) fn kept_pod<'a>(
    pool: &PoolKey,
    sent: &EndpointSlice,
    answer: &'a EndpointSlice,
) -> Option<&'a str> {
    let was_sent = |endpoint: &Endpoint| {
        let mut sent = sent.endpoints.iter();
        sent.any(|sent| is_ready(sent) && pod_uid(sent) == pod_uid(endpoint))
    };
    let kept = answer.endpoints.iter();
    kept.filter(|endpoint| is_ready(endpoint) && !was_sent(endpoint))
        .filter_map(|endpoint| endpoint.target_ref.as_ref())
        .filter(|pod| pod.namespace.as_deref() == Some(pool.namespace.as_str()))
        .filter_map(|pod| pod.name.as_deref())
        .find(|name| shard_named(&pool.name, name).is_some())
}

pub(crate) fn is_ready(endpoint: &Endpoint) -> bool {
    let conditions = endpoint.conditions.as_ref();
    conditions.is_some_and(|conditions| conditions.ready == Some(true))
}

pub(crate) fn pod_uid(endpoint: &Endpoint) -> Option<&String> {
    endpoint.target_ref.as_ref()?.uid.as_ref()
}

pub(crate) fn slice_name(service: &str, family: Family, number: usize) -> String {
    let suffix = match family {
        Family::V4 => "v4",
        Family::V6 => "v6",
    };
    match number {
        0 => format!("{service}-{suffix}"),
        number => format!("{service}-{suffix}-{number}"),
    }
}

fn endpoints(
    desired: &DesiredService,
    family: Family,
    pods: &BTreeMap<ShardId, ShardPod>,
) -> Vec<Endpoint> {
    // In order of their ids, so that the same shards always result in the same slice. A shard in both lists does not leave.
    let mut shards: BTreeMap<ShardId, bool> = BTreeMap::new();
    shards.extend(desired.leaving.iter().map(|shard| (*shard, true)));
    shards.extend(desired.shards.iter().map(|shard| (*shard, false)));
    let is_ready = |shard: &ShardId| {
        pods.get(shard)
            .is_some_and(|pod| pod.ready && !pod.terminating)
    };
    let none_is_ready = !desired.shards.iter().any(is_ready);
    let mut endpoints: Vec<Endpoint> = shards
        .into_iter()
        .filter_map(|(shard, is_leaving)| {
            endpoint(pods.get(&shard)?, is_leaving, none_is_ready, family)
        })
        .collect();
    if let Some(distribution) = desired.settings.traffic_distribution {
        set_hints(&mut endpoints, distribution);
    }
    endpoints
}

fn endpoint(pod: &ShardPod, is_leaving: bool, none_is_ready: bool, of: Family) -> Option<Endpoint> {
    let address = pod.ips.iter().find(|ip| family(**ip) == of)?;
    let ready = pod.ready || (none_is_ready && pod.running);
    // A terminating shard reports that it is not ready, but serves as long as its container runs.
    let serving = if pod.terminating { pod.running } else { ready };
    let terminating = is_leaving || pod.terminating;
    Some(Endpoint {
        addresses: vec![address.to_string()],
        conditions: Some(EndpointConditions {
            ready: Some(ready && !terminating),
            serving: Some(serving),
            terminating: Some(terminating),
        }),
        node_name: pod.node.clone(),
        zone: pod.zone.clone(),
        target_ref: Some(ObjectReference {
            kind: Some("Pod".into()),
            namespace: Some(pod.namespace.clone()),
            name: Some(pod.name.clone()),
            uid: Some(pod.uid.clone()),
            ..ObjectReference::default()
        }),
        ..Endpoint::default()
    })
}

/// Sets the topology hints, which Kubernetes' own controller sets only in its own slices.
///
/// kube-proxy ignores hints unless all endpoints have them.
fn set_hints(endpoints: &mut [Endpoint], distribution: TrafficDistribution) {
    let by_node = distribution == TrafficDistribution::PreferSameNode;
    let is_located = |of: &Endpoint| of.zone.is_some() && (!by_node || of.node_name.is_some());
    if !endpoints.iter().all(is_located) {
        return;
    }
    for endpoint in endpoints {
        let zones = endpoint
            .zone
            .iter()
            .map(|name| ForZone { name: name.clone() });
        let nodes = endpoint
            .node_name
            .iter()
            .map(|name| ForNode { name: name.clone() });
        endpoint.hints = Some(EndpointHints {
            for_zones: Some(zones.collect()),
            for_nodes: by_node.then(|| nodes.collect()),
        });
    }
}
