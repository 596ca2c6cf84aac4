//! The shards of the pool, as pods in the cluster. [pure]

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use api::{Name, PoolKey, PoolNumber, ShardId};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::runtime::watcher::Event;

use crate::labels::{MAIN_POOL, POOL};
use crate::store::ObjectStore;

/// Shows the operator which pods an update must still replace.
///
/// - Annotation on: pods of the shards
/// - Set by: Shardway
/// - Value: a hash of the pod template
pub(crate) const TEMPLATE: &str = "shardway.dev/template";
/// Tells a shard its zone. Kubernetes copies that label of the node to pods only since 1.35.
///
/// - Annotation on: pods of the shards
/// - Set by: Shardway
/// - Value: the label `topology.kubernetes.io/zone` of the node
pub(crate) const ZONE: &str = "shardway.dev/zone";
/// The readiness gate of the shards' pods. Updates and evictions wait for it, so that load balancers can find a new pod first.
pub(crate) const GATE: &str = "shardway.dev/load-balancers-ready";

/// The pod of a shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShardPod {
    pub(crate) shard: ShardId,
    pub(crate) name: String,
    pub(crate) namespace: String,
    /// Changes when the pod is created again.
    pub(crate) uid: String,
    /// Name of its node.
    pub(crate) node: Option<String>,
    /// Zone of its node.
    pub(crate) zone: Option<String>,
    /// One address for each IP family.
    pub(crate) ips: Vec<IpAddr>,
    /// Whether it is ready, apart from readiness gates.
    pub(crate) ready: bool,
    /// Whether its container runs.
    pub(crate) running: bool,
    /// Whether its deletion was requested.
    pub(crate) terminating: bool,
    pub(crate) marks: PodMarks,
}

/// What the pool's controller has written on a pod, and what Kubernetes concludes from it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PodMarks {
    /// The annotation [`TEMPLATE`].
    pub(crate) template: Option<String>,
    /// The revision of the StatefulSet.
    pub(crate) revision: String,
    /// The annotation [`ZONE`].
    pub(crate) zone: Option<String>,
    pub(crate) gate: Gate,
    /// Whether the condition `Ready` is true, which needs an open gate. Updates and evictions use it.
    pub(crate) is_available: bool,
    /// Whether the kubelet has reported its containers as ready. That stays true on a lost node.
    pub(crate) are_containers_ready: bool,
}

/// The state of the readiness gate [`GATE`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Gate {
    /// The pod is from an earlier release.
    #[default]
    Absent,
    Closed,
    Open,
}

/// Whether the EndpointSlices of a shard's Gateways contain its pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SliceMembership {
    /// Some do not, or it is not known yet.
    Incomplete,
    Complete,
    /// The shard has no Gateways.
    Unneeded,
}

/// What the EndpointSlices that cannot be written need from the pool.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct StaleSlices {
    /// One of their Gateways, and why its slices are stale.
    pub(crate) message: String,
    /// The shards whose present pods get connections through them. A new pod would get none.
    pub(crate) serving_shards: BTreeSet<ShardId>,
    /// Those of `serving_shards` that are the only such shard of a slice.
    pub(crate) sole_shards: BTreeSet<ShardId>,
    /// The shards of their Gateways that a slice does not reach.
    pub(crate) missing_shards: BTreeSet<ShardId>,
}

/// The pods of one pool, and what the objects of the Gateways mean for it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PoolPods {
    /// The membership is only known for a pod with a closed gate.
    pub(crate) pods: BTreeMap<ShardId, (ShardPod, SliceMembership)>,
    pub(crate) stale: Option<StaleSlices>,
    /// Whether `stale` covers all Gateways. A new leader must try their writes first.
    pub(crate) has_tried_all_slices: bool,
    /// The messages of the failed writes that no Gateway reports.
    pub(crate) failures: Vec<String>,
}

/// The pods of all pools.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShardPods {
    pub(crate) pods: BTreeMap<ShardId, (ShardPod, SliceMembership)>,
    pub(crate) stale: BTreeMap<PoolNumber, StaleSlices>,
    pub(crate) has_tried_all_slices: bool,
    /// The messages of the failed writes that no Gateway reports. The main pool reports them.
    pub(crate) failures: Vec<String>,
}

impl ShardPods {
    /// The zones of the shards' nodes.
    pub fn zones(&self) -> BTreeMap<ShardId, String> {
        let pods = self.pods.iter();
        let zones = pods.filter_map(|(shard, (pod, _))| Some((*shard, pod.zone.clone()?)));
        zones.collect()
    }

    /// Whether a shard has a pod whose container runs. That stays true on a lost node.
    pub fn is_running(&self, shard: ShardId) -> bool {
        let pod = self.pods.get(&shard);
        pod.is_some_and(|(pod, _)| pod.running || pod.ready)
    }

    /// The highest shard of each additional pool that has pods.
    pub fn additional_pools(&self) -> BTreeMap<Name, ShardId> {
        let pods = self.pods.range(PoolNumber::MAIN.range().end..);
        let named =
            pods.filter_map(|(shard, (pod, _))| Some((split_name(&pod.name)?.0.into(), *shard)));
        named.collect()
    }

    pub(crate) fn of_pool(&self, pool: PoolNumber) -> PoolPods {
        let pods = self.pods.range(pool.range());
        let failures = self.failures.iter().filter(|_| pool == PoolNumber::MAIN);
        PoolPods {
            pods: pods.map(|(shard, pod)| (*shard, pod.clone())).collect(),
            stale: self.stale.get(&pool).cloned(),
            has_tried_all_slices: self.has_tried_all_slices,
            failures: failures.cloned().collect(),
        }
    }
}

/// Returns the pool and the shard in the name of a pod.
fn split_name(name: &str) -> Option<(&str, ShardId)> {
    let (pool, number) = name.rsplit_once("-shard-")?;
    let shard = number.parse().ok()?;
    // A StatefulSet does not write leading zeros, as in `01`.
    (name == api_pool::shard_name(pool, shard)).then_some((pool, ShardId(shard)))
}

/// Returns the shard whose pod has this name, in an installation with this main pool.
pub(crate) fn shard_named(main_pool: &str, name: &str) -> Option<ShardId> {
    let (pool, shard) = split_name(name)?;
    ((pool == main_pool) == (shard.pool() == PoolNumber::MAIN)).then_some(shard)
}

impl ShardPod {
    /// Reads a pod. Returns `None` unless it is a shard of the installation with this main pool.
    pub(crate) fn of(pool: &str, pod: &Pod) -> Option<Self> {
        let name = pod.metadata.name.as_deref()?;
        let shard = shard_named(pool, name)?;
        let label = |name| pod.labels().get(name).map(String::as_str);
        let is_additional = shard.pool() != PoolNumber::MAIN;
        let is_of_other_pool =
            label(POOL).is_some_and(|own| Some(own) != split_name(name).map(|(pool, _)| pool));
        if is_of_other_pool || is_additional && label(MAIN_POOL) != Some(pool) {
            return None;
        }
        let status = pod.status.as_ref();
        let condition = |type_: &str| {
            let mut conditions = status?.conditions.iter().flatten();
            conditions.find(|condition| condition.type_ == type_)
        };
        let is_true = |type_| condition(type_).is_some_and(|of| of.status == "True");
        let reason = condition("Ready").and_then(|ready| ready.reason.as_deref());
        // Not `ContainersReady`, which stays true on a lost node.
        let ready = is_true("Ready") || reason == Some("ReadinessGatesNotReady");
        let mut gates = pod
            .spec
            .iter()
            .flat_map(|spec| spec.readiness_gates.iter().flatten());
        let marks = PodMarks {
            template: pod.annotations().get(TEMPLATE).cloned(),
            revision: pod
                .labels()
                .get("controller-revision-hash")
                .cloned()
                .unwrap_or_default(),
            zone: pod.annotations().get(ZONE).cloned(),
            gate: match gates.any(|gate| gate.condition_type == GATE) {
                false => Gate::Absent,
                true if is_true(GATE) => Gate::Open,
                true => Gate::Closed,
            },
            is_available: is_true("Ready"),
            are_containers_ready: is_true("ContainersReady"),
        };
        let running = status
            .and_then(|status| status.container_statuses.as_ref())
            .into_iter()
            .flatten()
            .any(|of| of.state.as_ref().is_some_and(|of| of.running.is_some()));
        let ips = status.and_then(|status| status.pod_ips.as_ref());
        Some(Self {
            shard,
            name: name.to_owned(),
            namespace: pod.metadata.namespace.clone().unwrap_or_default(),
            uid: pod.metadata.uid.clone().unwrap_or_default(),
            node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            zone: None,
            ips: ips
                .into_iter()
                .flatten()
                .filter_map(|of| of.ip.parse().ok())
                .collect(),
            ready,
            running,
            terminating: pod.metadata.deletion_timestamp.is_some(),
            marks,
        })
    }
}

/// The shards of all pools, with the zones of their nodes.
pub(crate) struct Shards {
    pool: String,
    pods: ObjectStore<Pod>,
    shards: BTreeMap<ShardId, ShardPod>,
    /// Zones by node. `None` if the node has no zone, and until the result of its lookup arrives.
    zones: BTreeMap<String, Option<String>>,
}

impl Shards {
    pub(crate) fn new(pool: &PoolKey) -> Self {
        Self {
            pool: pool.name.to_string(),
            pods: ObjectStore::new(vec![Some(pool.namespace.to_string())]),
            shards: BTreeMap::new(),
            zones: BTreeMap::new(),
        }
    }

    /// The shard whose pod has this name, also while the pod does not exist.
    pub(crate) fn named(&self, pod: &str) -> Option<ShardId> {
        shard_named(&self.pool, pod)
    }

    /// Whether all pods were listed.
    pub(crate) fn is_synced(&self) -> bool {
        self.pods.is_synced()
    }

    pub(crate) fn by_id(&self) -> &BTreeMap<ShardId, ShardPod> {
        &self.shards
    }

    /// Applies an event of the watch of pods. Returns the shards that changed in a way that their endpoints show.
    pub(crate) fn apply(&mut self, event: Event<Pod>) -> BTreeSet<ShardId> {
        let changes = self.pods.apply(0, event);
        let shards = changes.into_iter().filter_map(|change| {
            let read = |pod: &Option<Pod>| ShardPod::of(&self.pool, pod.as_ref()?);
            let (old, new) = (read(&change.old), read(&change.new));
            let shard = new.as_ref().or(old.as_ref())?.shard;
            let old = match new {
                Some(mut pod) => {
                    let zone = pod.node.as_ref().and_then(|node| self.zones.get(node));
                    pod.zone = zone.cloned().flatten();
                    self.shards.insert(shard, pod)
                }
                None => self.shards.remove(&shard),
            };
            (self.shards.get(&shard) != old.as_ref()).then_some(shard)
        });
        shards.collect()
    }

    /// Returns the nodes whose zones must be looked up. Returns each node only once.
    pub(crate) fn start_zone_lookups(&mut self) -> Vec<String> {
        let nodes = self.shards.values().filter_map(|pod| pod.node.clone());
        let nodes: Vec<String> = nodes
            .filter(|node| !self.zones.contains_key(node))
            .collect();
        for node in &nodes {
            self.zones.insert(node.clone(), None);
        }
        nodes
    }

    /// Makes [`Shards::start_zone_lookups`] return the node again.
    pub(crate) fn forget_zone(&mut self, node: &str) {
        self.zones.remove(node);
    }

    /// Stores the zone of a node. Returns the shards that changed.
    pub(crate) fn set_zone(&mut self, node: &str, zone: Option<String>) -> BTreeSet<ShardId> {
        let mut changed = BTreeSet::new();
        for pod in self.shards.values_mut() {
            if pod.node.as_deref() == Some(node) && pod.zone != zone {
                pod.zone.clone_from(&zone);
                changed.insert(pod.shard);
            }
        }
        self.zones.insert(node.to_owned(), zone);
        changed
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use serde_json::json;

    use super::*;

    fn pod(name: &str) -> Pod {
        serde_json::from_value(json!({
            "metadata": {"name": name, "namespace": "system", "uid": "u"},
            "spec": {"nodeName": "n", "containers": []},
            "status": {
                "podIPs": [{"ip": "10.244.0.7"}, {"ip": "fd00::7"}],
                "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{
                    "name": "shard", "image": "", "imageID": "", "ready": true, "restartCount": 0,
                    "state": {"running": {}},
                }],
            },
        }))
        .unwrap()
    }

    #[test]
    fn a_pod_of_an_additional_pool_needs_the_label_of_its_installation() {
        let mut pod = pod("internal-shard-2001");
        for (main_pool, expected) in [("other", None), ("default", Some(ShardId(2001)))] {
            pod.labels_mut().insert(MAIN_POOL.into(), main_pool.into());
            assert_eq!(ShardPod::of("default", &pod).map(|pod| pod.shard), expected);
        }
        pod.metadata.name = Some("default-shard-2001".into());
        assert_eq!(ShardPod::of("default", &pod), None);
    }

    #[test]
    fn the_name_of_a_pod_identifies_its_shard() {
        let shard = ShardPod::of("default", &pod("default-shard-12")).unwrap();
        assert_eq!(shard.shard, ShardId(12));
        assert!(shard.ready && shard.running && !shard.terminating);
        assert_eq!(shard.ips.len(), 2);
        for other in [
            "default-shard",
            "default-shard-",
            "default-shard-01",
            "default-shard-1-2",
            "other-shard-1",
            "default-shard-99999999999",
        ] {
            assert_eq!(ShardPod::of("default", &pod(other)), None, "{other}");
        }
    }
}
