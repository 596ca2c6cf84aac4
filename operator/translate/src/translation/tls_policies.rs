//! Updates the statuses of BackendTLSPolicies, and the trusted certificates.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, BackendTlsPolicyKey, GatewayKey, TrustBundleKey};
use api_snapshot::facts::TrustBundle;
use operator_index::{Index, ServiceKey};

use super::{Translation, Update, ancestors};
use crate::status::{PolicyStatus, backend_tls_policy_object, gateway_object};
use crate::tls_policy::policy_status;
use crate::trust::trust_bundle;

impl Translation {
    /// Marks the policies for these backends: their ancestors are the Gateways with a route to them.
    pub(super) fn mark_tls_policies<'k>(
        &self,
        view: &Index,
        backends: impl Iterator<Item = &'k BackendKey>,
        update: &mut Update,
    ) {
        if view.backend_tls_policies().len() == 0 {
            return;
        }
        for key in backends {
            let service = ServiceKey::new(&key.namespace, &key.name);
            let policies = view.backend_tls_policies_of(&service);
            update.tls_policies.extend(policies.map(|of| of.key()));
        }
    }

    pub(super) fn update_tls_policy(
        &mut self,
        view: &Index,
        key: &BackendTlsPolicyKey,
        update: &mut Update,
    ) {
        let policy = view.backend_tls_policy(key);
        let targets = policy.iter().flat_map(|policy| policy.services());
        let gateways = targets.flat_map(|target| {
            let service = ServiceKey::new(&key.namespace, &target.name);
            let known = update.gateways_to.entry(service);
            let compute = |service: &_| self.gateways_to(view, service);
            known.or_insert_with_key(compute).clone()
        });
        let (listed, unlisted) = ancestors::split(view, gateways.collect());
        for gateway in self.unlisted_ancestors.replace(key, unlisted) {
            if let Some(translated) = self.gateways.get_mut(&gateway) {
                let conditions = &mut translated.output.status.conditions;
                self.unlisted_ancestors.set_condition(&gateway, conditions);
                update.statuses.insert(gateway_object(&gateway));
            }
        }
        let controller_name = self.settings.controller_name;
        let status = policy.map(|policy| policy_status(view, controller_name, policy, listed));
        let status = status.filter(|status| !status.ancestors.is_empty());
        if self.tls_policies.get(key) == status.as_ref() {
            return;
        }
        match status {
            Some(status) => self.tls_policies.insert(key.clone(), status),
            None => self.tls_policies.remove(key),
        };
        update.statuses.insert(backend_tls_policy_object(key));
    }

    /// The Gateways with a served route to a Service, or with spans for it.
    fn gateways_to(&self, view: &Index, service: &ServiceKey) -> BTreeSet<GatewayKey> {
        let routes = view.routes_of_service(service);
        let routes = routes.filter_map(|route| self.routes.get(route));
        let is_target =
            |key: &BackendKey| key.namespace == service.namespace && key.name == service.name;
        let routes = routes.filter(|route| route.backends.iter().any(is_target));
        let tracing = view.gateways_tracing_to(service).filter(|key| {
            self.gateways
                .get(*key)
                .and_then(|gateway| gateway.output.collector())
                .is_some_and(is_target)
        });
        routes
            .flat_map(|route| &route.gateways)
            .chain(tracing)
            .cloned()
            .collect()
    }

    /// Ends the update of trusted certificates and returns those that have changed; `None` for those without references.
    pub(super) fn finish_trust_bundles(
        &mut self,
        view: &Index,
    ) -> BTreeMap<TrustBundleKey, Option<TrustBundle>> {
        let compute = |key: &TrustBundleKey| trust_bundle(view, key);
        self.trust_bundles.finish_some(compute, TrustBundle::ne)
    }

    /// The status of a BackendTLSPolicy; `None` if no Gateway of this controller has a route to its targets.
    pub fn backend_tls_policy_status(&self, key: &BackendTlsPolicyKey) -> Option<&PolicyStatus> {
        self.tls_policies.get(key)
    }

    /// Whether [`Translation::named_objects`] may contain other trusted certificates than at the last call.
    pub fn take_has_new_bundles(&mut self) -> bool {
        std::mem::take(&mut self.has_new_bundles)
    }

    /// All trusted certificates to which an entry refers.
    pub fn trust_bundles(&self) -> impl Iterator<Item = (&TrustBundleKey, &TrustBundle)> {
        self.trust_bundles.iter()
    }

    /// Whether an object trusts the certificates in this ConfigMap or Secret, also if it has not been read yet.
    pub fn refers_to_trust_bundle(&self, key: &TrustBundleKey) -> bool {
        self.trust_bundles.is_referenced(key)
    }
}
