//! The writes that turn the existing objects of a Gateway into the desired ones.

use std::collections::BTreeSet;

use api_pool::Family;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::{Resource, ResourceExt};

use super::{ClusterState, Lane, Write};
use crate::desired::{Desired, DesiredService};
use crate::kept_service;
use crate::service::{
    families, immutable_difference, keep_admitted_fields, reset_family_policy, service,
    share_node_ports,
};
use crate::slices::{depends_on_leaving, endpoint_slices, follow_service};
use crate::store::ObjectRef;

impl ClusterState {
    /// Returns the writes of a lane that are possible now. They do not depend on each other, nor on
    /// those of the other lane. Writes that depend on their results are in the next plan.
    pub(crate) fn plan(&self, lane: Lane, service: &ObjectRef) -> Vec<Write> {
        let must_delete = match (self.desired.get(service), lane) {
            (Some(Desired::Service(desired)), Lane::Service) if desired.keeps_settings => {
                return self.kept_write(service, desired).into_iter().collect();
            }
            (Some(Desired::Service(desired)), Lane::Service) => {
                return self.service_write(service, desired).into_iter().collect();
            }
            (Some(Desired::Service(desired)), Lane::Slices) => {
                return self.slice_writes(service, desired);
            }
            (Some(Desired::AddressOnly(_)), _) => lane == Lane::Slices,
            (Some(Desired::Deleted(_)), _) => true,
            // Without the name of its Gateway, the API server cannot confirm a deletion.
            (None, _) => {
                self.is_complete
                    && (self.services.get(service).is_none() || self.departure(service).is_some())
            }
        };
        match lane {
            _ if !must_delete => Vec::new(),
            Lane::Service => self.delete_service(service).into_iter().collect(),
            Lane::Slices => {
                let slices = self.slices_by_service.get(service);
                slices
                    .filter_map(|slice| self.delete_slice(slice))
                    .collect()
            }
        }
    }

    fn service_write(&self, object: &ObjectRef, desired: &DesiredService) -> Option<Write> {
        let current = self.services.get(object);
        let mut desired = service(&self.pool, desired, current)?;
        let Some(current) = current else {
            return Some(Write::ApplyService(Box::new(desired), None));
        };
        // The new Service can only be created after the deletion.
        if current.metadata.deletion_timestamp.is_some() {
            return None;
        }
        keep_admitted_fields(current, &mut desired);
        reset_family_policy(current, &mut desired);
        share_node_ports(current, &mut desired);
        if immutable_difference(current, &desired).is_some() && !self.services.is_admitted(&desired)
        {
            let trial = Box::new(beside(current, desired));
            return Some(Write::DeleteService(
                object.clone(),
                uid(current),
                Some(trial),
            ));
        }
        self.services
            .needs_write(&desired)
            .then(|| Write::ApplyService(Box::new(desired), Some(uid(current))))
    }

    fn kept_write(&self, object: &ObjectRef, desired: &DesiredService) -> Option<Write> {
        let current = self.services.get(object)?;
        if current.metadata.deletion_timestamp.is_some() || self.keeps_foreign(object, desired) {
            return None;
        }
        let updated = kept_service::updated(desired, current)?;
        self.services
            .needs_write(&updated)
            .then(|| Write::ApplyService(Box::new(updated), Some(uid(current))))
    }

    fn slice_writes(&self, service: &ObjectRef, desired: &DesiredService) -> Vec<Write> {
        let (families, labels, ports) = if let Some(current) = self.services.get(service) {
            let ports = current.spec.as_ref().and_then(|spec| spec.ports.as_deref());
            (families(current), current.labels(), ports)
        } else if let Some(slice) = self.slices_of(service).next() {
            // The next Service uses these slices as soon as it is created.
            let has_slice = |family: &Family| {
                let mut slices = self.slices_of(service);
                slices.any(|slice| slice.address_type == family.as_str())
            };
            let families = [Family::V4, Family::V6].into_iter().filter(has_slice);
            (families.collect(), slice.labels(), None)
        } else {
            // The slices need the IP families that the API server assigns to the Service.
            return Vec::new();
        };
        let mut desired = self.with_permitted_shards(service, desired);
        if depends_on_leaving(&desired, self.shards.by_id()) {
            desired.shards.append(&mut desired.leaving);
        }
        if desired.keeps_settings {
            let current = self.services.get(service);
            let spec = current.and_then(|current| current.spec.as_ref());
            desired.settings = spec.map(kept_service::settings_of).unwrap_or_default();
            let slice = self.slices_of(service).next();
            desired.labels = slice.map_or(labels, ResourceExt::labels).clone();
        }
        let desired = endpoint_slices(&self.pool, &desired, &families, self.shards.by_id());
        let mut obsolete: BTreeSet<&ObjectRef> = self.slices_by_service.get(service).collect();
        let mut writes = Vec::new();
        for mut slice in desired {
            follow_service(&mut slice, labels, ports);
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
        self.slices
            .needs_write(&desired)
            .then(|| Write::ApplySlice(Box::new(desired), current.map(uid)))
    }

    fn delete_service(&self, service: &ObjectRef) -> Option<Write> {
        let current = self.services.get(service)?;
        let is_deleted = current.metadata.deletion_timestamp.is_some();
        (!is_deleted).then(|| Write::DeleteService(service.clone(), uid(current), None))
    }

    fn delete_slice(&self, slice: &ObjectRef) -> Option<Write> {
        let current = self.slices.get(slice)?;
        let has_endpoints = !current.endpoints.is_empty();
        let is_deleted = current.metadata.deletion_timestamp.is_some();
        (has_endpoints || !is_deleted).then(|| Write::DeleteSlice {
            slice: slice.clone(),
            uid: uid(current),
            has_endpoints,
        })
    }
}

/// Returns a replacement without the cluster IPs and node ports that the `current` Service holds.
fn beside(current: &Service, mut replacement: Service) -> Service {
    let held = current
        .spec
        .as_ref()
        .and_then(|spec| spec.cluster_ips.as_ref());
    if let Some(spec) = &mut replacement.spec {
        let mut requested = spec.cluster_ips.iter().flatten();
        if requested.any(|ip| held.is_some_and(|held| held.contains(ip))) {
            (spec.cluster_ip, spec.cluster_ips) = (None, None);
        }
        for port in spec.ports.iter_mut().flatten() {
            let mut held = current
                .spec
                .iter()
                .flat_map(|spec| spec.ports.iter().flatten());
            if held.any(|held| held.node_port == port.node_port) {
                port.node_port = None;
            }
        }
    }
    replacement
}

fn uid<K: Resource>(object: &K) -> String {
    object.meta().uid.clone().unwrap_or_default()
}
