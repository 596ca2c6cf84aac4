//! Updates the statuses of XTelemetryPolicies, and the references to their collectors.

use api::condition::{reasons, types};
use api::{GatewayKey, ObjectKey};
use operator_index::Index;
use operator_objects::spec::TelemetryPolicy;

use super::{Translation, Update};
use crate::gateway::GatewayOutput;
use crate::status::{AncestorStatus, Condition, PolicyStatus};

impl Translation {
    /// Takes the change of a Gateway. The statuses of policies that do not apply change only if it comes or goes.
    pub(super) fn compare_telemetry(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        versions: [Option<&GatewayOutput>; 2],
        update: &mut Update,
    ) {
        let [old, new] = versions.map(|output| output?.collector());
        self.backends.replace(old.into_iter(), new.into_iter());
        self.mark_tls_policies(view, old.into_iter().chain(new), update);
        match versions.map(|output| output?.telemetry.as_deref()) {
            [Some((old, _)), Some((new, _))] => {
                update.telemetry_policies.extend([old.clone(), new.clone()]);
            }
            [None, None] => {}
            _ => update.telemetry_policies.extend(
                view.telemetry_policies_of(gateway)
                    .map(TelemetryPolicy::key),
            ),
        }
    }

    pub(super) fn update_telemetry_policy(
        &mut self,
        view: &Index,
        key: ObjectKey,
        update: &mut Update,
    ) {
        let policy = view.telemetry_policies().get(&key);
        let ancestors = policy.into_iter().flat_map(|policy| {
            policy
                .gateways
                .iter()
                .filter_map(|gateway| self.telemetry_ancestor(policy, gateway))
        });
        let status = Some(PolicyStatus {
            ancestors: ancestors.collect(),
        })
        .filter(|status| !status.ancestors.is_empty());
        if self.telemetry_policies.get(&key) == status.as_ref() {
            return;
        }
        match status {
            Some(status) => self.telemetry_policies.insert(key.clone(), status),
            None => self.telemetry_policies.remove(&key),
        };
        update.statuses.insert(key);
    }

    /// `None` unless this controller serves the Gateway.
    fn telemetry_ancestor(
        &self,
        policy: &TelemetryPolicy,
        gateway: &GatewayKey,
    ) -> Option<AncestorStatus> {
        let (applied, conditions) = self.gateways.get(gateway)?.output.telemetry.as_deref()?;
        let conditions = if *applied == policy.key() {
            conditions.clone()
        } else {
            let message =
                "another XTelemetryPolicy takes precedence for this Gateway; merge the two";
            vec![Condition::no(
                types::ACCEPTED,
                reasons::CONFLICTED,
                message,
                policy.meta.generation,
            )]
        };
        Some(AncestorStatus {
            ancestor_ref: gateway.clone(),
            controller_name: self.settings.controller_name,
            conditions,
        })
    }
}
