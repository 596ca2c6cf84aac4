//! Updates the statuses of [`Index::policies`], and what the XBackends in use need.

use std::collections::BTreeSet;

use api::condition::{reasons, types};
use api::{GatewayKey, Kind, ObjectKey};
use operator_index::{Index, POLICIES_MAX};
use operator_objects::spec::{
    BackendPolicy, BackendTrafficPolicy, Object, PolicyTargetRef, Rejected, XBackend,
};

use super::{Translation, Update, ancestors};
use crate::problem::Problem;
use crate::status::{AncestorStatus, Condition, PolicyStatus};
use crate::{backend_policy, session, xbackend};

impl Translation {
    pub(super) fn update_policy(&mut self, view: &Index, key: ObjectKey, update: &mut Update) {
        let mut ancestors = match view.extension(&key) {
            Some(Object::ClientPolicy(policy)) => (0..policy.targets.len())
                .filter_map(|position| self.client_policy_ancestor(view, &key, policy, position))
                .collect(),
            Some(Object::RequestPolicy(policy)) => (0..policy.targets.len())
                .filter_map(|position| self.request_policy_ancestor(view, &key, policy, position))
                .collect(),
            Some(Object::BackendPolicy(policy)) => {
                self.backend_policy_ancestors(view, &key, policy)
            }
            Some(Object::BackendTrafficPolicy(policy)) => {
                self.traffic_policy_ancestors(view, &key, policy, update)
            }
            Some(Object::XBackend(backend)) => self.ancestors(
                view,
                self.gateways_to(view, &key, update),
                &xbackend::conditions(view, &self.settings, backend),
            ),
            _ => self.telemetry_ancestors(view, &key),
        };
        // Those of a request policy depend on whether the last valid version has the target.
        if let Some(rejected) = view
            .rejected(&key)
            .filter(|_| view.request_policy(&key).is_none())
        {
            for ancestor in &mut ancestors {
                let message = format!("{}; the last valid version is served", rejected.message);
                ancestor.conditions = vec![Condition::no(
                    types::ACCEPTED,
                    reasons::INVALID,
                    message,
                    rejected.generation,
                )];
            }
        }
        if ancestors.is_empty() && Kind::of(&key) == Some(Kind::BackendPolicy) {
            ancestors.extend(
                view.rejected(&key)
                    .iter()
                    .flat_map(|rejected| self.never_valid_ancestors(rejected)),
            );
        }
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

    fn backend_policy_ancestors(
        &self,
        view: &Index,
        key: &ObjectKey,
        policy: &BackendPolicy,
    ) -> Vec<AncestorStatus> {
        let ancestors = policy.targets.iter().map(|target| {
            let problem = backend_policy::target_problem(view, &self.settings, policy, target);
            let accepted =
                Condition::accepted(problem, "the policy is accepted", policy.meta.generation);
            self.target_status(key, target, None, vec![accepted])
        });
        ancestors.collect()
    }

    /// The status of a BackendPolicy without a valid version.
    fn never_valid_ancestors(&self, rejected: &Rejected) -> Vec<AncestorStatus> {
        let message = format!("{}; the policy has no effect until then", rejected.message);
        let accepted = Condition::no(
            types::ACCEPTED,
            reasons::INVALID,
            message,
            rejected.generation,
        );
        let targets = rejected.parents.iter().map(|target| PolicyTargetRef {
            kind: target.kind.clone(),
            name: target.name.clone(),
            section_name: target.section_name.clone(),
        });
        targets
            .map(|target| self.target_status(&rejected.key, &target, None, vec![accepted.clone()]))
            .collect()
    }

    /// XBackends in use whose Service must be created or changed.
    pub fn xbackends_without_service(&self) -> &BTreeSet<ObjectKey> {
        &self.xbackends_without_service
    }

    /// `backend` is `None` if no Gateway uses it.
    fn update_xbackend(&mut self, view: &Index, key: &ObjectKey, backend: Option<&XBackend>) {
        match backend.is_some_and(|backend| xbackend::lacks_service(view, &self.settings, backend))
        {
            true => self.xbackends_without_service.insert(key.clone()),
            false => self.xbackends_without_service.remove(key),
        };
        let secret = backend.and_then(|backend| xbackend::client_secret(view, backend)?.ok());
        let certificate = secret
            .as_ref()
            .and_then(|secret| self.cache.of(view, secret).ok());
        let (old_secret, was_valid) = self.xbackend_secrets.remove(key).unzip();
        self.has_new_bundles |= old_secret != secret;
        self.certificates.replace(
            old_secret.iter().filter(|_| was_valid == Some(true)),
            secret.iter().filter(|_| certificate.is_some()),
        );
        if let Some(secret) = secret {
            if let Some(certificate) = &certificate {
                self.certificates.set(&secret, certificate);
            }
            self.xbackend_secrets
                .insert(key.clone(), (secret, certificate.is_some()));
        }
    }

    /// A policy beyond [`POLICIES_MAX`] has no status for that target.
    fn traffic_policy_ancestors(
        &self,
        view: &Index,
        key: &ObjectKey,
        policy: &BackendTrafficPolicy,
        update: &mut Update,
    ) -> Vec<AncestorStatus> {
        let mut problem = policy
            .session
            .as_ref()
            .and_then(|session| session::check(session).err());
        let mut gateways = BTreeSet::new();
        for target in policy
            .targets
            .iter()
            .map(|target| target.key_in(&key.namespace))
        {
            let Some(rank) = view
                .policies_of(Kind::BackendTrafficPolicy, target.clone())
                .take(POLICIES_MAX)
                .position(|other| other == *key)
            else {
                continue;
            };
            if rank > 0 {
                problem = Some(Problem::new(
                    reasons::CONFLICTED,
                    format!(
                        "an older XBackendTrafficPolicy applies to {target}, so this one applies only to its other targets; merge the two"
                    ),
                ));
            }
            gateways.extend(self.gateways_to(view, &target, update));
        }
        self.ancestors(
            view,
            gateways,
            &[Condition::accepted(
                problem,
                "the policy is accepted",
                policy.meta.generation,
            )],
        )
    }

    /// The oldest Gateways, as many as a status can list.
    fn ancestors(
        &self,
        view: &Index,
        gateways: BTreeSet<GatewayKey>,
        conditions: &[Condition],
    ) -> Vec<AncestorStatus> {
        PolicyStatus::for_gateways(
            ancestors::split(view, gateways).0,
            self.settings.controller_name,
            conditions,
        )
        .ancestors
    }
}
