//! Whether the EndpointSlices contain a new pod of a shard.

use super::ClusterState;
use crate::desired::Desired;
use crate::shards::{Gate, PoolPods, ShardPod, SliceMembership};
use crate::store::ObjectRef;

impl ClusterState {
    /// `None` until the pods are listed. Cost: O(pods, and the Gateways of gated pods).
    pub(crate) fn pool_pods(&self) -> Option<PoolPods> {
        let pods = self.shards.by_id().iter();
        let pods = pods.map(|(shard, pod)| (*shard, (pod.clone(), self.membership(pod))));
        self.shards.is_synced().then(|| PoolPods(pods.collect()))
    }

    fn membership(&self, pod: &ShardPod) -> SliceMembership {
        if pod.marks.gate != Gate::Closed || !self.is_complete {
            return SliceMembership::Incomplete;
        }
        let services = self.services_by_shard.get(&pod.shard);
        let mut needing = services.filter(|of| self.needs(of, pod)).peekable();
        if needing.peek().is_none() {
            SliceMembership::Unneeded
        } else if needing.all(|service| self.lists_as_ready(service, pod)) {
            SliceMembership::Complete
        } else {
            SliceMembership::Incomplete
        }
    }

    /// Not if the API server refuses the objects: one tenant must not block the updates of the pool.
    fn needs(&self, service: &ObjectRef, pod: &ShardPod) -> bool {
        let Some(Desired::Service(desired)) = self.desired.get(service) else {
            return false;
        };
        desired.shards.contains(&pod.shard)
            && !desired.ports.is_empty()
            && self.services.get(service).is_some()
            && !self.rejections.contains_key(service)
    }

    fn lists_as_ready(&self, service: &ObjectRef, pod: &ShardPod) -> bool {
        let mut endpoints = self.slices_of(service).flat_map(|slice| &slice.endpoints);
        endpoints.any(|endpoint| {
            let uid = endpoint.target_ref.as_ref().and_then(|of| of.uid.as_ref());
            let is_ready = endpoint.conditions.as_ref().and_then(|of| of.ready);
            uid == Some(&pod.uid) && is_ready == Some(true)
        })
    }
}
