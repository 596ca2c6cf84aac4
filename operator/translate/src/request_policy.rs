//! Resolves the references of a SecurityPolicy or a TrafficPolicy. The result is the same for all its targets.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::Timestamp;
use api::condition::{reasons, types};
use api_snapshot::Level;
use api_snapshot::config::{BackendTarget, ClientAddresses, Merging, PolicyField};
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use operator_index::Index;
use operator_objects::spec::RequestPolicy;

use crate::grants::RefFrom;
use crate::policy_data::policy_data;
use crate::policy_target::level_problem;
use crate::problem::{Problem, join_problems};
use crate::status::Condition;
use crate::{Settings, backend_ref};

/// What shards get of a policy, for each target. All Gateways share one copy.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) created_at: Timestamp,
    pub(crate) fields: Vec<PolicyField>,
    pub(crate) merging: Merging,
    /// The size of the encoded fields.
    pub(crate) bytes: usize,
}

/// A policy with resolved references.
#[derive(Debug)]
pub(crate) struct Resolved {
    pub(crate) content: Arc<Content>,
    /// Why no target can get it.
    pub(crate) refused: Option<Problem>,
    /// `ResolvedRefs`.
    pub(crate) references: Condition,
    /// Whether a field cannot work because of a reference.
    pub(crate) lacks_reference: bool,
}

/// Whether each content is usable, and its problem. Thousands of policies can name one large Secret.
pub(crate) type CheckedData = BTreeMap<PolicyDataKey, (bool, Option<Problem>)>;

/// The field that refuses all clients. Below [`Level::POLICIES`], shards know only lists of addresses.
pub fn refusing_field(level: Level) -> PolicyField {
    match level >= Level::POLICIES {
        true => PolicyField::Failed,
        false => PolicyField::ClientAddresses(ClientAddresses::nobody()),
    }
}

pub(crate) fn resolve(
    view: &Index,
    settings: &Settings,
    policy: &RequestPolicy,
    checked: &mut CheckedData,
) -> Resolved {
    let from = RefFrom {
        kind: policy.kind,
        namespace: &policy.meta.namespace,
    };
    let (mut fields, mut problems, mut lacks_reference) =
        (policy.fields.clone(), Vec::new(), false);
    let targets = fields.iter_mut().flat_map(PolicyField::targets_mut);
    for (target, backend) in targets.zip(&policy.backends) {
        let resolved =
            backend_ref::resolve(view, settings, from, backend.protocol, &backend.reference);
        *target = resolved.unwrap_or_else(|unresolved| {
            problems.push(unresolved.problem.at(&backend.field));
            unresolved.target
        });
        lacks_reference |= *target == BackendTarget::Invalid;
    }
    for field in &fields {
        for key in field.data() {
            let checked = checked.entry(key.clone());
            let (is_usable, problem) = checked.or_insert_with(|| check_data(view, key)).clone();
            lacks_reference |= !is_usable;
            problems
                .extend(problem.map(|problem| problem.at(format_args!("spec.{}", field.name()))));
        }
    }
    let generation = policy.meta.generation;
    Resolved {
        refused: level_problem(view).or_else(|| issuer_problem(settings, &fields)),
        references: match problems.first() {
            Some(first) => Condition::no(
                types::RESOLVED_REFS,
                first.reason,
                join_problems(&problems),
                generation,
            ),
            None => Condition::all_refs_resolved(generation),
        },
        lacks_reference,
        content: Arc::new(Content {
            created_at: policy.meta.created_at,
            bytes: api_snapshot::encode(&fields).len(),
            fields,
            merging: policy.merging.clone(),
        }),
    }
}

fn check_data(view: &Index, key: &PolicyDataKey) -> (bool, Option<Problem>) {
    match policy_data(view, key) {
        Some((data, mistake)) => (
            data != PolicyData::Unusable,
            mistake.map(|message| Problem::new(reasons::INVALID, message)),
        ),
        None => {
            let message = format!("{} has not been read yet", key.object);
            (false, Some(Problem::new(reasons::PENDING, message)))
        }
    }
}

fn issuer_problem(settings: &Settings, fields: &[PolicyField]) -> Option<Problem> {
    let field = fields
        .iter()
        .find(|field| field.calls_any_host() && !settings.external_issuers)?;
    let message = format!(
        "spec.{}: calls to external issuers are disabled; add a backendRef, or ask an administrator to set the value operator.externalIssuers of the chart",
        field.name()
    );
    Some(Problem::new(reasons::INVALID, message))
}

impl Content {
    /// The names of the fields that it sets or disables, each with whether it overrides.
    pub(crate) fn claims(&self) -> impl Iterator<Item = (&str, bool)> {
        let set = self
            .fields
            .iter()
            .map(|field| (field.name(), self.merging.overrides));
        set.chain(
            self.merging
                .disabled
                .iter()
                .map(|name| (name.as_str(), false)),
        )
    }
}
