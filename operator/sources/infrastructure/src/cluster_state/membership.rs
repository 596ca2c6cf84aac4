//! What the EndpointSlices mean for the pods of the shards: whether they contain a new pod, and
//! which pods they must not lose.

use std::collections::{BTreeMap, BTreeSet};

use api::{PoolNumber, ShardId};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};

use super::ClusterState;
use crate::desired::Desired;
use crate::shards::{Gate, ShardPod, ShardPods, SliceMembership, StaleSlices};
use crate::slices::{is_ready, pod_uid};
use crate::store::ObjectRef;

impl ClusterState {
    /// `None` until the pods are listed. Cost: O(pods, the Gateways of gated pods, and Gateways
    /// with failed writes).
    pub(crate) fn pool_pods(&mut self) -> Option<ShardPods> {
        self.update_takeover();
        let is_known = self.has_tried_listed_slices();
        let pods = self.shards.by_id().iter();
        let pods = pods.map(|(shard, pod)| (*shard, (pod.clone(), self.membership(pod, is_known))));
        self.shards.is_synced().then(|| ShardPods {
            pods: pods.collect(),
            stale: self.stale_slices(),
            has_tried_all_slices: self.attempts.has_tried_all_slices(),
            failures: self.orphaned_failures(),
        })
    }

    fn membership(&self, pod: &ShardPod, is_known: bool) -> SliceMembership {
        if pod.marks.gate != Gate::Closed || !is_known {
            return SliceMembership::Incomplete;
        }
        let mut membership = SliceMembership::Unneeded;
        let services = self.services_by_shard.get(&pod.shard);
        for service in services.filter(|service| self.needs(service, pod)) {
            if self.lists_as_ready(service, pod) {
                membership = SliceMembership::Complete;
            } else if !self.attempts.is_abandoned(service)
                && !self.is_stale_and_reaches_no_shard(service)
            {
                return SliceMembership::Incomplete;
            }
        }
        membership
    }

    fn needs(&self, service: &ObjectRef, pod: &ShardPod) -> bool {
        let Some(Desired::Service(desired)) = self.desired.get(service) else {
            return false;
        };
        desired.shards.contains(&pod.shard)
            && !desired.ports.is_empty()
            && self.services.get(service).is_some()
            && !self.barred_shards(service, desired).contains(&pod.shard)
    }

    fn lists_as_ready(&self, service: &ObjectRef, pod: &ShardPod) -> bool {
        let mut endpoints = self.slices_of(service).flat_map(|slice| &slice.endpoints);
        endpoints.any(|endpoint| pod_uid(endpoint) == Some(&pod.uid) && is_ready(endpoint))
    }

    /// Whether the slices are stale and reach no shard anyway. To wait for them would let one
    /// tenant block the updates of the pool, for example with a quota for EndpointSlices.
    fn is_stale_and_reaches_no_shard(&self, service: &ObjectRef) -> bool {
        let mut slices = self.slices_of(service);
        self.attempts.slices_problem(service).is_some()
            && slices.all(|slice| self.reached_by(slice).is_empty())
    }

    /// What each pool must do for the slices that cannot be written and still send connections to a shard.
    fn stale_slices(&self) -> BTreeMap<PoolNumber, StaleSlices> {
        let mut stale: BTreeMap<PoolNumber, StaleSlices> = BTreeMap::new();
        let services = self.attempts.stale().into_iter();
        for service in services.filter(|service| !self.attempts.is_abandoned(service)) {
            let (Some(Desired::Service(desired)), Some(_)) =
                (self.desired.get(service), self.services.get(service))
            else {
                continue;
            };
            for slice in self.slices_of(service) {
                let reached = self.reached_by(slice);
                let slice = ObjectRef::of(&slice.metadata);
                if reached.is_empty() || !self.attempts.is_unwritten(service, &slice) {
                    continue;
                }
                for shard in desired
                    .shards
                    .iter()
                    .chain(&desired.leaving)
                    .chain(&reached)
                {
                    let stale = stale.entry(shard.pool()).or_insert_with(|| {
                        let problem = self.attempts.slices_problem(service);
                        let message = problem.map(|problem| problem.message).unwrap_or_default();
                        StaleSlices {
                            message: format!("Gateway {}: {message}", desired.gateway),
                            ..StaleSlices::default()
                        }
                    });
                    if reached.contains(shard) {
                        stale.serving_shards.insert(*shard);
                        stale
                            .sole_shards
                            .extend((reached.len() == 1).then_some(*shard));
                    } else {
                        stale.missing_shards.insert(*shard);
                    }
                }
            }
        }
        stale
    }

    /// The shards whose present pods get connections through a slice. As in kube-proxy, endpoints
    /// that only serve count if none is ready.
    fn reached_by(&self, slice: &EndpointSlice) -> BTreeSet<ShardId> {
        if slice.ports.as_ref().is_none_or(Vec::is_empty) {
            return BTreeSet::new();
        }
        let has_ready = slice.endpoints.iter().any(is_ready);
        let is_used = |endpoint: &&Endpoint| {
            let conditions = endpoint.conditions.as_ref();
            let is_serving = conditions.is_some_and(|conditions| conditions.serving == Some(true));
            is_ready(endpoint) || !has_ready && is_serving
        };
        let shards = slice
            .endpoints
            .iter()
            .filter(is_used)
            .filter_map(|endpoint| {
                let name = endpoint.target_ref.as_ref()?.name.as_ref()?;
                let pod = self.shards.by_id().get(&self.shards.named(name)?)?;
                (pod_uid(endpoint) == Some(&pod.uid) && !pod.terminating).then_some(pod.shard)
            });
        shards.collect()
    }
}
