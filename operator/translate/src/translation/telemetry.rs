//! Updates the statuses of XTelemetryPolicies.

use api::condition::{reasons, types};
use api::{GatewayKey, ObjectKey};
use operator_index::Index;
use operator_objects::spec::TelemetryPolicy;

use super::{Translation, Update};
use crate::gateway::GatewayOutput;
use crate::status::{AncestorStatus, Condition};

impl Translation {
    /// Takes the change of a Gateway. The statuses of policies that do not apply change only if it comes or goes.
    pub(super) fn compare_telemetry(
        &self,
        view: &Index,
        gateway: &GatewayKey,
        versions: [Option<&GatewayOutput>; 2],
        update: &mut Update,
    ) {
        match versions.map(|output| output?.telemetry.as_deref()) {
            [Some((old, _)), Some((new, _))] => {
                update.policies.extend([old.clone(), new.clone()]);
            }
            [None, None] => {}
            _ => update.policies.extend(
                view.telemetry_policies_of(gateway)
                    .map(TelemetryPolicy::key),
            ),
        }
    }

    pub(super) fn telemetry_ancestors(&self, view: &Index, key: &ObjectKey) -> Vec<AncestorStatus> {
        let Some(policy) = view.telemetry_policies().get(key) else {
            return Vec::new();
        };
        policy
            .gateways
            .iter()
            .filter_map(|gateway| self.telemetry_ancestor(policy, gateway))
            .collect()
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
        Some(AncestorStatus::of_gateway(
            gateway.clone(),
            self.settings.controller_name,
            conditions,
        ))
    }
}
