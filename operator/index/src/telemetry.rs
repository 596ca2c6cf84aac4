//! XTelemetryPolicies, by their Gateways and collectors. A policy is translated as a part of its Gateways.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ObjectKey, Timestamp};
use operator_objects::spec::TelemetryPolicy;

use crate::links::Multimap;
use crate::{Dirty, Index, ServiceKey};

#[derive(Debug, Default)]
pub(crate) struct TelemetryPolicies {
    objects: BTreeMap<ObjectKey, TelemetryPolicy>,
    /// In the order of their precedence.
    by_gateway: Multimap<GatewayKey, (Timestamp, ObjectKey)>,
    by_collector: Multimap<ServiceKey, ObjectKey>,
    /// By the namespace of the collector.
    by_namespace: Multimap<String, ObjectKey>,
}

impl Index {
    /// All XTelemetryPolicies.
    pub fn telemetry_policies(&self) -> &BTreeMap<ObjectKey, TelemetryPolicy> {
        &self.telemetry.objects
    }

    /// The XTelemetryPolicies that target a Gateway. Only the first one applies.
    pub fn telemetry_policies_of(
        &self,
        gateway: &GatewayKey,
    ) -> impl Iterator<Item = &TelemetryPolicy> {
        self.telemetry
            .by_gateway
            .of(gateway)
            .filter_map(|(_, key)| self.telemetry.objects.get(key))
    }

    /// The Gateways that may use a Service as their collector, or as the authorizer of a listener.
    pub fn gateways_calling(&self, service: &ServiceKey) -> impl Iterator<Item = &GatewayKey> {
        self.targets_of(self.telemetry.by_collector.of(service))
            .chain(self.links.gateways_by_authorizer.of(service))
    }

    pub(crate) fn set_telemetry_policy(
        &mut self,
        key: &ObjectKey,
        new: Option<TelemetryPolicy>,
        dirty: &mut Dirty,
    ) {
        let all = &mut self.telemetry;
        if all.objects.get(key) == new.as_ref() {
            return;
        }
        dirty.policies.insert(key.clone());
        if let Some(old) = all.objects.remove(key) {
            all.by_gateway.relink(
                &(old.meta.created_at, key.clone()),
                &old.gateways,
                &BTreeSet::new(),
            );
            if let Some(service) = collector(&old) {
                all.by_collector.remove(&service, key);
                all.by_namespace.remove(&service.namespace, key);
            }
            dirty.gateways.extend(old.gateways);
        }
        if let Some(new) = new {
            all.by_gateway.relink(
                &(new.meta.created_at, key.clone()),
                &BTreeSet::new(),
                &new.gateways,
            );
            if let Some(service) = collector(&new) {
                all.by_collector.insert(&service, key);
                all.by_namespace.insert(&service.namespace, key);
            }
            dirty.gateways.extend(new.gateways.iter().cloned());
            all.objects.insert(key.clone(), new);
        }
    }

    /// Marks the routes to a Service, and the Gateways and policies that call it.
    pub(crate) fn mark_users_of(&self, service: &ServiceKey, dirty: &mut Dirty) {
        self.mark_policies_using(
            &api::Kind::Service.object(&service.namespace, &service.name),
            dirty,
        );
        dirty
            .routes
            .extend(self.routes_of_service(service).cloned());
        dirty
            .gateways
            .extend(self.gateways_calling(service).cloned());
    }

    /// Marks the Gateways in `from` that send their spans into a namespace.
    pub(crate) fn mark_gateways_tracing_into(
        &self,
        namespace: &str,
        from: &BTreeSet<&str>,
        dirty: &mut Dirty,
    ) {
        let policies = self.telemetry.by_namespace.of(namespace);
        dirty.gateways.extend(
            self.targets_of(policies.filter(|key| from.contains(key.namespace.as_str())))
                .cloned(),
        );
    }

    fn targets_of<'k>(
        &self,
        policies: impl Iterator<Item = &'k ObjectKey>,
    ) -> impl Iterator<Item = &GatewayKey> {
        let policies = policies.filter_map(|key| self.telemetry.objects.get(key));
        policies.flat_map(|policy| &policy.gateways)
    }
}

fn collector(policy: &TelemetryPolicy) -> Option<ServiceKey> {
    let backend = policy.collector.as_ref()?;
    Some(ServiceKey::new(
        backend.namespace.as_ref().unwrap_or(&policy.meta.namespace),
        &backend.name,
    ))
}
