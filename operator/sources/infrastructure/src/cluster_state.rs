//! The desired and the existing Services and EndpointSlices of all Gateways. [pure]
//!
//! The namespace and name of its Service identify a Gateway here.

mod attempts;
mod membership;
mod plan;
mod pool_boundary;
mod served;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

use api::condition::Reason;
use api::target_port::{PortExposure, TargetPort};
use api::{GatewayKey, PoolKey, ShardId};
use api_pool::Family;
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::runtime::watcher::Event;

use self::attempts::Attempts;
pub use self::served::Served;
use crate::address::{assigned, reported};
use crate::desired::{Departure, Desired};
use crate::labels::gateway_names;
use crate::name::service_name;
use crate::observed::{ObservedService, Problem};
use crate::routability::rejection;
use crate::shards::Shards;
use crate::slices::{SLICES_MAX, depends_on_leaving, slice_name};
use crate::store::{ObjectRef, ObjectStore, RefIndex};

/// The objects of a Gateway that have one queue, one back-off and one limit of concurrent writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    Service,
    Slices,
}

impl Lane {
    pub(crate) const ALL: [Self; 2] = [Self::Service, Self::Slices];
}

/// A write to the API server. The string is the uid of the existing object; `None` creates the object.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Write {
    ApplyService(Box<Service>, Option<String>),
    ApplySlice(Box<EndpointSlice>, Option<String>),
    /// With the Service that will replace it, if any.
    DeleteService(ObjectRef, String, Option<Box<Service>>),
    /// A slice with endpoints is emptied if it stays, for a refusal or a finalizer.
    DeleteSlice {
        slice: ObjectRef,
        uid: String,
        has_endpoints: bool,
    },
}

/// The result of a successful write.
#[derive(Debug)]
pub(crate) enum Written {
    /// The answer, and the object that was applied, if any.
    Service(Box<Service>, Option<Box<Service>>),
    /// The answer, and the object that was applied, if any.
    Slice(Box<EndpointSlice>, Option<Box<EndpointSlice>>),
    /// With the uid of the deleted object.
    DeletedService(ObjectRef, String),
    /// With the uid of the deleted object.
    DeletedSlice(ObjectRef, String),
}

pub(crate) struct ClusterState {
    pool: PoolKey,
    desired: BTreeMap<ObjectRef, Desired>,
    /// Whether `desired` contains all Gateways, so that objects without a Gateway can be deleted.
    is_complete: bool,
    services: ObjectStore<Service>,
    slices: ObjectStore<EndpointSlice>,
    slices_by_service: RefIndex<ObjectRef>,
    shards: Shards,
    services_by_shard: RefIndex<ShardId>,
    attempts: Attempts,
}

impl ClusterState {
    /// `watches` contains the namespace of each watch of Services and EndpointSlices; `None` for all namespaces.
    pub(crate) fn new(pool: PoolKey, watches: &[Option<String>]) -> Self {
        Self {
            desired: BTreeMap::new(),
            is_complete: false,
            services: ObjectStore::new(watches.to_vec()),
            slices: ObjectStore::new(watches.to_vec()),
            slices_by_service: RefIndex::default(),
            shards: Shards::new(&pool),
            services_by_shard: RefIndex::default(),
            attempts: Attempts::default(),
            pool,
        }
    }

    /// Whether the shards and the objects in the namespace of a Service were listed. Before that, nothing must be written there. The operator
    /// may lack the permission for one of its namespaces; this must not affect the others.
    pub(crate) fn is_listed(&self, service: &ObjectRef) -> bool {
        let namespace = &service.namespace;
        self.has_shards() && self.services.is_listed(namespace) && self.slices.is_listed(namespace)
    }

    /// Whether the shards were listed.
    pub(crate) fn has_shards(&self) -> bool {
        self.shards.is_synced()
    }

    /// Number of completed first lists. When it grows, [`ClusterState::is_listed`] may have changed.
    pub(crate) fn lists(&self) -> usize {
        self.services.synced() + self.slices.synced() + usize::from(self.has_shards())
    }

    /// Sets the desired state of a Gateway's objects. Returns its Service.
    pub(crate) fn set(&mut self, gateway: &GatewayKey, desired: Desired) -> ObjectRef {
        let service = ObjectRef::new(&gateway.namespace, &service_name(&gateway.name));
        if let Some(old) = self.desired.remove(&service) {
            if discriminant(&old) != discriminant(&desired) {
                // The writes that have failed are no longer wanted.
                for lane in Lane::ALL {
                    self.clear_failure(lane, &service);
                }
            }
            for shard in old.shards() {
                self.services_by_shard.remove(&shard, &service);
            }
        } else if matches!(desired, Desired::Service(_)) {
            self.attempts.mark_untried(&service);
        }
        for shard in desired.shards() {
            self.services_by_shard.insert(shard, service.clone());
        }
        self.desired.insert(service.clone(), desired);
        service
    }

    /// Allows the deletion of objects whose Gateway was not set. Returns all Services.
    pub(crate) fn complete(&mut self) -> Vec<ObjectRef> {
        self.is_complete = true;
        self.all()
    }

    /// Forgets the desired state of all Gateways.
    pub(crate) fn reset(&mut self) {
        self.desired.clear();
        self.services_by_shard.clear();
        self.attempts = Attempts::default();
        self.is_complete = false;
    }

    /// Forgets deleted Gateways. A follower does this, because the leader deletes their objects.
    pub(crate) fn forget_deleted(&mut self) {
        self.desired
            .retain(|_, desired| !matches!(desired, Desired::Deleted(_)));
    }

    /// Forgets a Gateway if it was deleted and has no objects. No write for it may be in progress.
    pub(crate) fn finish_deletion(&mut self, service: &ObjectRef) {
        if let Some(Desired::Deleted(_)) = self.desired.get(service)
            && Lane::ALL
                .iter()
                .all(|lane| self.plan(*lane, service).is_empty())
        {
            self.desired.remove(service);
        }
    }

    /// Returns all Services that exist, have EndpointSlices, or are desired.
    pub(crate) fn all(&self) -> Vec<ObjectRef> {
        let services = self.services.refs();
        let services = services
            .chain(self.slices_by_service.keys())
            .chain(self.desired.keys());
        let services: BTreeSet<&ObjectRef> = services.collect();
        services.into_iter().cloned().collect()
    }

    /// Applies an event of a watch of Services. Returns the Services that changed.
    pub(crate) fn apply_service(&mut self, watch: usize, event: Event<Service>) -> Vec<ObjectRef> {
        let changes = self.services.apply(watch, event);
        changes.into_iter().map(|change| change.object).collect()
    }

    /// Applies an event of a watch of EndpointSlices. Returns the Services of the changed slices.
    pub(crate) fn apply_slice(
        &mut self,
        watch: usize,
        event: Event<EndpointSlice>,
    ) -> Vec<ObjectRef> {
        let changes = self.slices.apply(watch, event);
        let services = changes.into_iter().filter_map(|change| {
            let service = service_of(change.new.as_ref().or(change.old.as_ref())?);
            if change.new.is_some() {
                self.slices_by_service
                    .insert(service.clone(), change.object);
            } else {
                self.slices_by_service.remove(&service, &change.object);
            }
            Some(service)
        });
        services.collect()
    }

    /// Applies an event of the watch of shards. Returns the Services whose endpoints can change.
    pub(crate) fn apply_pod(&mut self, event: Event<Pod>) -> Vec<ObjectRef> {
        let shards = self.shards.apply(event);
        self.services_on(&shards)
    }

    /// Returns the nodes whose zones must be looked up. Returns each node only once.
    pub(crate) fn start_zone_lookups(&mut self) -> Vec<String> {
        self.shards.start_zone_lookups()
    }

    /// Makes [`ClusterState::start_zone_lookups`] return the node again.
    pub(crate) fn forget_zone(&mut self, node: &str) {
        self.shards.forget_zone(node);
    }

    /// Stores the zone of a node. Returns the Services whose endpoints can change.
    pub(crate) fn set_zone(&mut self, node: &str, zone: Option<String>) -> Vec<ObjectRef> {
        let shards = self.shards.set_zone(node, zone);
        self.services_on(&shards)
    }

    fn services_on(&self, shards: &BTreeSet<ShardId>) -> Vec<ObjectRef> {
        let services = shards
            .iter()
            .flat_map(|shard| self.services_by_shard.get(shard));
        let services: BTreeSet<&ObjectRef> = services.collect();
        services.into_iter().cloned().collect()
    }

    /// Applies the result of a write, which can arrive before the event of the watch.
    pub(crate) fn apply_written(&mut self, written: Written) {
        match written {
            Written::Service(service, Some(sent)) => self.services.written(&sent, *service),
            Written::Service(service, None) => drop(self.services.update(*service)),
            Written::Slice(slice, sent) => {
                let object = ObjectRef::of(&slice.metadata);
                self.slices_by_service.insert(service_of(&slice), object);
                match sent {
                    Some(sent) => self.slices.written(&sent, *slice),
                    None => drop(self.slices.update(*slice)),
                }
            }
            Written::DeletedService(service, uid) => {
                self.services.delete(&service, Some(&uid));
            }
            Written::DeletedSlice(slice, uid) => {
                let change = self.slices.delete(&slice, Some(&uid));
                if let Some(old) = change.and_then(|change| change.old) {
                    self.slices_by_service.remove(&service_of(&old), &slice);
                }
            }
        }
    }

    /// What the API server must confirm before the planned writes; `None` unless they delete the Service of a Gateway.
    pub(crate) fn departure(&self, service: &ObjectRef) -> Option<Departure> {
        let current = self.services.get(service)?;
        match self.desired.get(service) {
            Some(Desired::Deleted(departure)) => Some(departure.clone()),
            Some(_) => None,
            None => {
                let name = gateway_names(&current.metadata)
                    .find(|name| service_name(name) == service.name)?;
                Some(Departure {
                    gateway: GatewayKey::new(&service.namespace, name),
                    class: None,
                })
            }
        }
    }

    /// How clients of a Gateway can reach a target port.
    pub(crate) fn exposure(&self, target: &TargetPort) -> PortExposure {
        let service = ObjectRef::new(
            &target.gateway.namespace,
            &service_name(&target.gateway.name),
        );
        let lists_target = |slice: &EndpointSlice| {
            let mut pods = slice
                .endpoints
                .iter()
                .filter_map(|endpoint| endpoint.target_ref.as_ref()?.name.as_ref());
            slice
                .ports
                .iter()
                .flatten()
                .any(|of| of.port == Some(target.port.into()))
                && pods.any(|name| self.shards.named(name) == Some(target.shard))
        };
        if !self.is_listed(&service) || self.slices_of(&service).any(lists_target) {
            PortExposure::InSlice
        } else if self.shards.by_id().contains_key(&target.shard) {
            PortExposure::PodExists
        } else {
            PortExposure::PodGone
        }
    }

    /// Our slices of a Service. A tenant can neither add to them with our labels, nor keep one with a finalizer.
    fn slices_of(&self, service: &ObjectRef) -> impl Iterator<Item = &EndpointSlice> {
        let of_family = move |family| {
            (0..SLICES_MAX).map_while(move |number| {
                self.slices.get(&ObjectRef::new(
                    &service.namespace,
                    &slice_name(&service.name, family, number),
                ))
            })
        };
        [Family::V4, Family::V6]
            .into_iter()
            .flat_map(of_family)
            .filter(|slice| slice.metadata.deletion_timestamp.is_none())
    }

    /// Whether the slices of a moving Gateway would lose all endpoints without the leaving shards,
    /// or must not get the new ones yet.
    fn needs_leaving(&self, service: &ObjectRef) -> bool {
        let Some(Desired::Service(desired)) = self.desired.get(service) else {
            return false;
        };
        if self.keeps_foreign(service, desired) {
            return false;
        }
        let resolved = self.with_permitted_shards(service, desired);
        let barred = self.barred_shards(service, desired);
        // A Service that has its pool will never get the barred shards, so no move waits for them.
        depends_on_leaving(&resolved, self.shards.by_id())
            || (desired.shards.iter().any(|shard| barred.contains(shard))
                && self.has_former_pool(service, desired))
    }

    /// Returns the observed state for the Gateway's status; `None` if the Gateway was not set.
    pub(crate) fn observed(&self, service: &ObjectRef) -> Option<ObservedService> {
        let desired = self.desired.get(service)?;
        let current = self.services.get(service);
        let current = current.filter(|current| current.metadata.deletion_timestamp.is_none());
        let [is_service_due, are_slices_due] =
            Lane::ALL.map(|lane| !self.plan(lane, service).is_empty());
        let refused = self
            .attempts
            .service_problem(service)
            .filter(|_| is_service_due);
        let stale = self
            .attempts
            .slices_problem(service)
            .filter(|_| are_slices_due);
        let is_untried = refused.is_none()
            && stale.is_none()
            && (is_service_due && self.attempts.is_untried(Lane::Service, service)
                || are_slices_due && self.attempts.is_untried(Lane::Slices, service));
        let (gateway, addresses, problem, shards, pool) = match desired {
            Desired::Service(desired) => {
                let mut refused =
                    refused.map(|problem| rejection(&desired.addresses, problem.clone()));
                let has_former_pool = self.has_former_pool(service, desired);
                if has_former_pool && let Some(refused) = &mut refused {
                    refused.message.push_str(
                        "; the Gateway does not move to the pool of its class until its Service has the settings of that pool",
                    );
                }
                let is_missing = current.is_none() && is_service_due;
                let (addresses, problem) = reported(desired, current);
                let failure = match (stale, refused) {
                    (Some(stale), Some(refused)) => Some(Problem {
                        reason: Reason::EndpointsStale,
                        message: format!("{}; {}", stale.message, refused.message),
                    }),
                    (stale, refused) => stale.or(refused),
                };
                (
                    &desired.gateway,
                    addresses,
                    failure.or(problem),
                    desired.shards.clone(),
                    (!has_former_pool && !is_missing).then_some(desired.pool),
                )
            }
            Desired::AddressOnly(gateway) => (
                gateway,
                current.map(assigned).unwrap_or_default(),
                None,
                Vec::new(),
                None,
            ),
            Desired::Deleted(_) => return None,
        };
        // A written Service can need other slices. One that cannot be written must not stop a move
        // inside its pool.
        let is_written = !are_slices_due
            && (!is_service_due || refused.is_some())
            && !self.needs_leaving(service);
        Some(ObservedService {
            gateway: gateway.clone(),
            addresses,
            problem,
            pool,
            exists: current.is_some(),
            endpoint_shards: is_written.then_some(shards),
            is_untried,
        })
    }
}

/// The Service that a slice belongs to. Its name decides, because another writer can change a label.
fn service_of(slice: &EndpointSlice) -> ObjectRef {
    let ObjectRef { namespace, name } = ObjectRef::of(&slice.metadata);
    let is_named_after = |service: &&str| {
        let has_name =
            |family| (0..SLICES_MAX).any(|number| slice_name(service, family, number) == name);
        has_name(Family::V4) || has_name(Family::V6)
    };
    let by_name = name.rsplit_once("-v").map(|(service, _)| service);
    let by_label = || {
        Some(
            slice
                .metadata
                .labels
                .as_ref()?
                .get(api::SERVICE_NAME_LABEL)?
                .as_str(),
        )
    };
    let service = by_name.filter(is_named_after).or_else(by_label);
    ObjectRef::new(&namespace, service.unwrap_or_default())
}

#[cfg(test)]
mod tests;
