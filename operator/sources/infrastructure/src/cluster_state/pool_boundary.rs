//! Keeps the shards of a pool out of a Service that still has the settings of another pool.
//! Otherwise, a public load balancer could lead to an internal pool.
//!
//! In a move, the new shards serve first, then the Service changes, and then the slices. But a
//! Gateway that is placed as a new one can find a Service from an earlier class, and a move that is
//! undone has leaving shards in a pool that its Service never had.

use std::borrow::Cow;

use api::ShardId;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::{ClusterState, Lane};
use crate::desired::DesiredService;
use crate::service::pool_of;
use crate::slices::resolve_unconfirmed;
use crate::store::ObjectRef;

impl ClusterState {
    /// Whether a Service exists that has not got the settings of the desired pool.
    pub(super) fn has_former_pool(&self, service: &ObjectRef, desired: &DesiredService) -> bool {
        self.services.get(service).is_some_and(|current| {
            // Admission can remove the annotation from a write that it accepts.
            pool_of(current) != Some(desired.pool)
                && (desired.keeps_settings
                    || current.metadata.deletion_timestamp.is_some()
                    || !self.plan(Lane::Service, service).is_empty())
        })
    }

    /// Whether the Service that keeps its settings was written for an earlier Gateway of this name.
    /// Its settings could admit clients that this one excludes.
    pub(super) fn keeps_foreign(&self, service: &ObjectRef, desired: &DesiredService) -> bool {
        let is_own = |meta: &ObjectMeta| {
            let mut owners = meta.owner_references.iter().flatten();
            owners.any(|owner| owner.uid == desired.uid)
        };
        let current = self.services.get(service);
        desired.keeps_settings
            && current.is_some_and(|current| !is_own(&current.metadata))
            // Admission can remove the owner of a Service that is in use.
            && !self
                .slices_of(service)
                .any(|slice| is_own(&slice.metadata) && !slice.endpoints.is_empty())
    }

    /// The desired shards that must not be added to the slices: those outside the Service's pool.
    pub(super) fn barred_shards(
        &self,
        service: &ObjectRef,
        desired: &DesiredService,
    ) -> Vec<ShardId> {
        let shards = desired.shards.iter().chain(&desired.leaving).copied();
        if self.keeps_foreign(service, desired) {
            return shards.collect();
        }
        let pool = if self.has_former_pool(service, desired) {
            self.services.get(service).and_then(pool_of)
        } else {
            Some(desired.pool)
        };
        shards.filter(|shard| Some(shard.pool()) != pool).collect()
    }

    /// Returns `desired` with the shards that its slices can have now. A barred shard stays if the
    /// slices have its pod already, as an unconfirmed one does.
    pub(super) fn with_permitted_shards(
        &self,
        service: &ObjectRef,
        desired: &DesiredService,
    ) -> DesiredService {
        let mut restricted = Cow::Borrowed(desired);
        for shard in self.barred_shards(service, desired) {
            restricted.to_mut().unconfirmed.push(shard);
        }
        resolve_unconfirmed(&restricted, self.slices_of(service), self.shards.by_id())
    }
}
