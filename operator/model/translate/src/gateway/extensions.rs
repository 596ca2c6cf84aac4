//! Completes a translated Gateway with its ClientPolicies, and with the backends that it calls itself.

use api::Kind;
use api_snapshot::config::Filter;
use operator_index::Index;
use operator_objects::spec::Gateway;

use super::GatewayOutput;
use crate::backend_ref::present_certificate;
use crate::status::{listener_set_object, newest_generation};
use crate::{Settings, client_policy, policy_attachment};

impl GatewayOutput {
    /// Collects what its collector and its authorizers need, and sets the Gateway's client certificate on the connections to them.
    pub(super) fn link_backends(&mut self) {
        let collector = self
            .spec
            .as_mut()
            .and_then(|spec| spec.tracing.as_mut()?.collector.as_mut());
        let filters = self
            .listeners
            .iter_mut()
            .flat_map(|(_, listener)| &mut listener.filters);
        for target in filters.filter_map(Filter::target_mut).chain(collector) {
            present_certificate(target, self.attachable.client_certificate.as_ref());
            self.backends.extend(target.key().cloned());
            self.trust_bundles.extend(
                target
                    .tls()
                    .into_iter()
                    .flat_map(|tls| tls.trust.bundles())
                    .cloned(),
            );
        }
    }

    /// Merges the ClientPolicies into the listeners, and adds conditions to the targets of all policies.
    pub(super) fn apply_client_policies(
        &mut self,
        view: &Index,
        settings: &Settings,
        gateway: &Gateway,
    ) {
        self.policy_effects = client_policy::apply(
            view,
            settings,
            gateway,
            self.attachable.is_member,
            &mut self.listeners,
        );
        let own = (
            Kind::Gateway.object(&gateway.meta.namespace, &gateway.meta.name),
            &mut self.status.conditions,
        );
        let sets = self
            .listener_sets
            .iter_mut()
            .map(|(set, status)| (listener_set_object(set), &mut status.conditions));
        for (target, conditions) in sets.chain([own]) {
            conditions.extend(policy_attachment::affected(
                view,
                &target,
                newest_generation(conditions),
            ));
        }
    }
}
