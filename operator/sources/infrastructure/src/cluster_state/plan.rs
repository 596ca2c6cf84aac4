//! The writes that turn the existing objects of a Gateway into the desired ones.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Resource;

use super::{ClusterState, Write};
use crate::desired::{Desired, DesiredService};
use crate::difference::differs;
use crate::service::{families, immutable_difference, keep_admitted_fields, service};
use crate::slices::{endpoint_slices, resolve_unconfirmed};
use crate::store::ObjectRef;

impl ClusterState {
    /// Returns the writes that are possible now. Writes that depend on their results are in the next plan.
    pub(crate) fn plan(&self, service: &ObjectRef) -> Vec<Write> {
        match self.desired.get(service) {
            Some(Desired::Service(desired)) => self.update(service, desired),
            Some(Desired::AddressOnly(_)) => self.delete_slices(service),
            Some(Desired::Deleted(_)) => self.delete_all(service),
            // Without the name of its Gateway, the API server cannot confirm a deletion.
            None if self.services.get(service).is_some() && self.departure(service).is_none() => {
                Vec::new()
            }
            None if self.is_complete => self.delete_all(service),
            None => Vec::new(),
        }
    }

    fn update(&self, service: &ObjectRef, desired: &DesiredService) -> Vec<Write> {
        let current = self.services.get(service);
        let write = self.service_write(desired, current);
        let is_deletion = matches!(write, Some(Write::DeleteService(..)));
        let mut writes: Vec<Write> = write.into_iter().collect();
        // The slices need the IP families that the API server assigns to the Service.
        if let Some(current) = current.filter(|_| !is_deletion) {
            writes.extend(self.slice_writes(service, desired, current));
        }
        writes
    }

    fn service_write(&self, desired: &DesiredService, current: Option<&Service>) -> Option<Write> {
        let mut desired = service(&self.pool, desired, current)?;
        let Some(current) = current else {
            return Some(Write::ApplyService(Box::new(desired), None));
        };
        // The new Service can only be created after the deletion.
        if current.metadata.deletion_timestamp.is_some() {
            return None;
        }
        keep_admitted_fields(current, &mut desired);
        if immutable_difference(current, &desired).is_some() {
            let service = ObjectRef::of(&current.metadata);
            return Some(Write::DeleteService(service, uid(current)));
        }
        differs(current, &desired)
            .then(|| Write::ApplyService(Box::new(desired), Some(uid(current))))
    }

    fn slice_writes(
        &self,
        service: &ObjectRef,
        desired: &DesiredService,
        current: &Service,
    ) -> Vec<Write> {
        let families = families(current);
        let desired = resolve_unconfirmed(desired, self.slices_of(service), self.shards.by_id());
        let desired = endpoint_slices(&self.pool, &desired, &families, self.shards.by_id());
        let mut obsolete: BTreeSet<&ObjectRef> = self.slices_by_service.get(service).collect();
        let mut writes = Vec::new();
        for slice in desired {
            obsolete.remove(&ObjectRef::of(&slice.metadata));
            writes.extend(self.slice_write(slice));
        }
        let obsolete = obsolete.into_iter();
        writes.extend(obsolete.filter_map(|slice| self.delete_slice(slice)));
        writes
    }

    fn slice_write(&self, desired: EndpointSlice) -> Option<Write> {
        let current = self.slices.get(&ObjectRef::of(&desired.metadata));
        // `addressType` is immutable, but it is part of the name.
        current
            .is_none_or(|current| differs(current, &desired))
            .then(|| Write::ApplySlice(Box::new(desired), current.map(uid)))
    }

    fn delete_all(&self, service: &ObjectRef) -> Vec<Write> {
        let current = self.services.get(service);
        let current = current.filter(|current| current.metadata.deletion_timestamp.is_none());
        let deletion = current.map(|current| Write::DeleteService(service.clone(), uid(current)));
        let slices = self.delete_slices(service);
        deletion.into_iter().chain(slices).collect()
    }

    fn delete_slices(&self, service: &ObjectRef) -> Vec<Write> {
        let slices = self.slices_by_service.get(service);
        slices
            .filter_map(|slice| self.delete_slice(slice))
            .collect()
    }

    fn delete_slice(&self, slice: &ObjectRef) -> Option<Write> {
        let current = self.slices.get(slice)?;
        Some(Write::DeleteSlice(slice.clone(), uid(current)))
    }
}

fn uid<K: Resource>(object: &K) -> String {
    object.meta().uid.clone().unwrap_or_default()
}
