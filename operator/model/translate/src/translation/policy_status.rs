//! Updates the statuses of [`Index::policies`].
//!
//! The ancestors of our own kinds are their targets. Those of the Gateway API's kinds are the Gateways that they affect.

use std::collections::BTreeSet;

use api::condition::{Reason, types};
use api::{BackendKey, GatewayKey, Kind, ObjectKey};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{BackendTrafficPolicy, Object, PolicyTargetRef, Rejected};

use super::ancestors::{self, ANCESTORS_MAX};
use super::{Translation, Update};
use crate::backend_policy::installation_problem;
use crate::gateway::GatewayOutput;
use crate::policy_attachment::{conflict, is_within_limit, missing_service};
use crate::problem::Problem;
use crate::status::{AncestorStatus, Condition, PolicyStatus, gateway_object};
use crate::{session, tls_policy, xbackend};

impl Translation {
    pub(super) fn update_policy(&mut self, view: &Index, key: ObjectKey, update: &mut Update) {
        let policy = view.extension(&key);
        let (mut ancestors, mut unlisted) = (Vec::new(), BTreeSet::new());
        if let Some(policy) = policy {
            match self.backend_conditions(view, &key, policy) {
                Some((backends, conditions)) => {
                    let gateways = backends
                        .iter()
                        .flat_map(|backend| self.gateways_to(view, backend, update));
                    let listed;
                    (listed, unlisted) = ancestors::split(view, gateways.collect());
                    ancestors.extend(
                        listed
                            .into_iter()
                            .map(|gateway| self.gateway_ancestor(gateway, conditions.clone())),
                    );
                }
                None => ancestors.extend(
                    (0..policy.targets().len())
                        .filter_map(|position| self.target_ancestor(view, &key, policy, position)),
                ),
            }
        }
        match (Kind::of(&key), view.rejected(&key)) {
            (Some(Kind::BackendTlsPolicy), _) => self.set_unlisted(&key, unlisted, update),
            // The ancestors of these two report a rejection already.
            (Some(Kind::SecurityPolicy | Kind::TrafficPolicy), _) | (_, None) => {}
            (_, Some(rejected)) => self.report_rejection(rejected, policy, &mut ancestors),
        }
        // A rejected version can add targets, and the API server refuses a longer list.
        ancestors.truncate(ANCESTORS_MAX);
        let status = (!ancestors.is_empty()).then_some(PolicyStatus { ancestors });
        self.update_xbackend(view, &key, view.xbackend(&key).filter(|_| status.is_some()));
        if self.policies.get(&key) == status.as_ref() {
            return;
        }
        match status {
            Some(status) => self.policies.insert(key.clone(), status),
            None => self.policies.remove(&key),
        };
        update.statuses.insert(key);
    }

    /// The backends and the conditions of an object whose ancestors are the Gateways that use these backends.
    fn backend_conditions(
        &self,
        view: &Index,
        key: &ObjectKey,
        object: &Object,
    ) -> Option<(Vec<ObjectKey>, Vec<Condition>)> {
        Some(match object {
            Object::BackendTlsPolicy(policy) => (
                policy
                    .services()
                    .map(|target| target.key_in(&key.namespace))
                    .collect(),
                tls_policy::conditions(view, policy).into(),
            ),
            Object::BackendTrafficPolicy(policy) => xbackend_traffic_conditions(view, key, policy),
            Object::XBackend(backend) => (
                vec![key.clone()],
                xbackend::conditions(view, &self.settings, backend).to_vec(),
            ),
            _ => return None,
        })
    }

    /// The status for the target at a position; `None` if it belongs to another controller.
    fn target_ancestor(
        &self,
        view: &Index,
        key: &ObjectKey,
        policy: &Object,
        position: usize,
    ) -> Option<AncestorStatus> {
        let (target, generation) = (&policy.targets()[position], policy.meta().generation);
        match policy {
            Object::ClientPolicy(policy) => {
                self.client_policy_ancestor(view, key, policy, position)
            }
            Object::RequestPolicy(policy) => {
                self.request_policy_ancestor(view, key, policy, position)
            }
            Object::BackendPolicy(policy) => {
                let problem = missing_service(view, &key.namespace, target)
                    .or_else(|| conflict(view, key, target))
                    .or_else(|| installation_problem(view, &self.settings, policy));
                Some(self.target_status(key, target, None, accepted(problem, generation)))
            }
            Object::TelemetryPolicy(_) => {
                let gateway = GatewayKey::new(&key.namespace, &target.name);
                let (_, of_winner) = self.gateways.get(&gateway)?.output.telemetry.as_deref()?;
                let conditions = match conflict(view, key, target) {
                    None => of_winner.clone(),
                    problem => accepted(problem, generation),
                };
                Some(self.gateway_ancestor(gateway, conditions))
            }
            _ => None,
        }
    }

    fn gateway_ancestor(&self, gateway: GatewayKey, conditions: Vec<Condition>) -> AncestorStatus {
        AncestorStatus::of_gateway(gateway, self.settings.controller_name, conditions)
    }

    /// Replaces the conditions of the last `valid` version, and adds the targets that only the rejected one has.
    fn report_rejection(
        &self,
        rejected: &Rejected,
        valid: Option<&Object>,
        ancestors: &mut Vec<AncestorStatus>,
    ) {
        let invalid = |result: &str| {
            let message = format!("{}; {result}", rejected.message());
            vec![Condition::no(
                types::ACCEPTED,
                Reason::Invalid,
                message,
                rejected.generation,
            )]
        };
        for ancestor in ancestors.iter_mut() {
            ancestor.conditions = invalid("the last valid version is served");
        }
        let result = match rejected.policy.has_tls {
            true => "until then, connections that no other policy encrypts fail",
            false => "the policy has no effect until then",
        };
        let is_new =
            |target: &&PolicyTargetRef| valid.is_none_or(|valid| !valid.targets().contains(target));
        let new = rejected.policy.targets.iter().filter(is_new);
        ancestors.extend(
            new.map(|target| self.target_status(&rejected.key, target, None, invalid(result))),
        );
    }

    /// Updates the conditions of the Gateways that the status of a policy cannot list.
    fn set_unlisted(
        &mut self,
        policy: &ObjectKey,
        unlisted: BTreeSet<GatewayKey>,
        update: &mut Update,
    ) {
        for gateway in self.unlisted_ancestors.replace(policy, unlisted) {
            if let Some(translated) = self.gateways.get_mut(&gateway) {
                let conditions = &mut translated.output.status.conditions;
                self.unlisted_ancestors.set_condition(&gateway, conditions);
                update.statuses.insert(gateway_object(&gateway));
            }
        }
    }

    /// Marks the XTelemetryPolicies of a changed Gateway. The statuses of those that do not apply change only if it comes or goes.
    pub(super) fn compare_telemetry(
        &self,
        view: &Index,
        gateway: &GatewayKey,
        versions: [Option<&GatewayOutput>; 2],
        update: &mut Update,
    ) {
        match versions.map(|output| output?.telemetry.as_deref()) {
            [Some((old, _)), Some((new, _))] => update.policies.extend([old.clone(), new.clone()]),
            [None, None] => {}
            _ => update.policies.extend(
                view.all_policies_of(Kind::TelemetryPolicy, gateway_object(gateway))
                    .cloned(),
            ),
        }
    }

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
            let policies = view.all_policies_of(Kind::BackendTlsPolicy, key.object());
            update.policies.extend(policies.cloned());
        }
    }

    /// The Gateways that send anything to a Service or an XBackend.
    fn gateways_to(
        &self,
        view: &Index,
        backend: &ObjectKey,
        update: &mut Update,
    ) -> BTreeSet<GatewayKey> {
        let gateways = update.gateways_to.entry(backend.clone());
        gateways
            .or_insert_with(|| self.gateways_to_ports(view, backend, |_| true))
            .clone()
    }

    /// The Gateways that send anything to a backend. Cost: O(routes of its Service).
    pub fn gateways_using(&self, view: &Index, backend: &BackendKey) -> BTreeSet<GatewayKey> {
        self.gateways_to_ports(view, &backend.object(), |key| key == backend)
    }

    /// The calls of policies count for all ports.
    fn gateways_to_ports(
        &self,
        view: &Index,
        backend: &ObjectKey,
        is_wanted: impl Fn(&BackendKey) -> bool,
    ) -> BTreeSet<GatewayKey> {
        let name = ServiceKey::new(&backend.namespace, &backend.name);
        let is_target = |key: &BackendKey| {
            key.namespace == name.namespace
                && key.name == name.name
                && key.kind.kind().is(&backend.group, &backend.kind)
                && is_wanted(key)
        };
        let routes = view
            .routes_of_service(&name)
            .filter_map(|route| self.routes.get(route))
            .filter(|route| route.backends.iter().any(is_target));
        let calling = view.gateways_calling(&name).filter(|key| {
            self.gateways
                .get(key)
                .is_some_and(|gateway| gateway.called_backends(backend).any(is_target))
        });
        let all = routes.flat_map(|route| &route.attachment.gateways);
        let all = all.chain(self.policy_references.gateways_calling(backend));
        all.cloned().chain(calling).collect()
    }
}

/// A policy beyond the limit of a target has no status for that target.
fn xbackend_traffic_conditions(
    view: &Index,
    key: &ObjectKey,
    policy: &BackendTrafficPolicy,
) -> (Vec<ObjectKey>, Vec<Condition>) {
    let object = |target: &PolicyTargetRef| target.key_in(&key.namespace);
    let targets = policy
        .targets
        .iter()
        .filter(|target| is_within_limit(view, key, &object(target)));
    let problem = targets
        .clone()
        .rev()
        .find_map(|target| conflict(view, key, target))
        .or_else(|| session::check(policy.session.as_ref()?).err());
    (
        targets.map(object).collect(),
        accepted(problem, policy.meta.generation),
    )
}

fn accepted(problem: Option<Problem>, generation: i64) -> Vec<Condition> {
    vec![Condition::accepted(
        problem,
        "the policy is accepted",
        generation,
    )]
}
