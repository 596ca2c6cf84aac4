//! Updates the statuses of BackendTLSPolicies, and the trusted certificates.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, BackendTlsPolicyKey, GatewayKey, Kind, ObjectKey, TrustBundleKey};
use api_snapshot::facts::TrustBundle;
use operator_index::{Index, ServiceKey};

use super::{Translation, Update, ancestors};
use crate::status::{PolicyStatus, backend_tls_policy_object, gateway_object};
use crate::tls_policy::policy_status;
use crate::trust::trust_bundle;

impl Translation {
    /// Marks the policies for these backends: their ancestors are the Gateways with a route to them.
    pub(super) fn mark_backend_policies<'k>(
        &self,
        view: &Index,
        backends: impl Iterator<Item = &'k BackendKey>,
        update: &mut Update,
    ) {
        for key in backends {
            update
                .policies
                .extend(view.policies_of(Kind::BackendTrafficPolicy, key.object()));
            if !key.kind.is_service() {
                update.policies.insert(key.object());
            }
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
        let gateways = targets
            .flat_map(|target| self.gateways_to(view, &target.key_in(&key.namespace), update));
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

    /// The Gateways that send anything to a Service or an XBackend.
    pub(super) fn gateways_to(
        &self,
        view: &Index,
        backend: &ObjectKey,
        update: &mut Update,
    ) -> BTreeSet<GatewayKey> {
        let name = ServiceKey::new(&backend.namespace, &backend.name);
        let is_target = |key: &BackendKey| {
            key.namespace == name.namespace
                && key.name == name.name
                && key.kind.kind().is(&backend.group, &backend.kind)
        };
        let routes = view
            .routes_of_service(&name)
            .filter_map(|route| self.routes.get(route))
            .filter(|route| route.backends.iter().any(is_target));
        let calling = view.gateways_calling(&name).filter(|key| {
            self.gateways
                .get(*key)
                .is_some_and(|gateway| gateway.output.backends.iter().any(is_target))
        });
        let all = routes.flat_map(|route| &route.gateways).chain(calling);
        let all = all.chain(self.policy_references.gateways_calling(backend));
        update
            .gateways_to
            .entry(backend.clone())
            .or_insert_with(|| all.cloned().collect())
            .clone()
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

    /// Whether [`Translation::named_objects`] may contain other objects than at the last call.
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
