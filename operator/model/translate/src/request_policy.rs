//! Resolves the references of a SecurityPolicy or a TrafficPolicy. The result is the same for all its targets.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::condition::Reason;
use api::{Kind, Timestamp};
use api_snapshot::Level;
use api_snapshot::config::{BackendTarget, Merging, PolicyField, Strategy};
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use operator_index::Index;
use operator_objects::spec::RequestPolicy;

use crate::grants::{RefFrom, RefTo, absent, resolve_ref};
use crate::policy_attachment::level_problem;
use crate::policy_data::policy_data;
use crate::problem::Problem;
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
    /// The size of each content of a Secret or a ConfigMap that it uses.
    pub(crate) data_bytes: BTreeMap<PolicyDataKey, usize>,
}

/// The contents that one update has parsed. Thousands of policies can name one large Secret.
pub(crate) type ParsedData = BTreeMap<PolicyDataKey, Parsed>;

pub(crate) struct Parsed {
    /// `None` while the object has not been read.
    pub(crate) data: Option<PolicyData>,
    problem: Option<Problem>,
    bytes: usize,
}

pub(crate) fn resolve(
    view: &Index,
    settings: &Settings,
    policy: &RequestPolicy,
    parsed: &mut ParsedData,
) -> Resolved {
    let from = RefFrom::new(policy.kind, &policy.meta);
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
    let mut foreign = policy
        .data_objects()
        .filter(|object| object.namespace != *from.namespace);
    let not_permitted = foreign.find_map(|object| {
        let to = RefTo {
            kind: Kind::Secret,
            namespace: &object.namespace,
            name: &object.name,
        };
        let error = resolve_ref(from, to, from.grants(view, &object.namespace)).err()?;
        Some(
            Problem::new(Reason::RefNotPermitted, error.to_string()).at("spec.basicAuth.secretRef"),
        )
    });
    if let Some(problem) = not_permitted {
        // Drop every field with data in another namespace, so that the operator does not read it.
        fields.retain(|field| {
            let mut data = field.data().into_iter();
            data.all(|key| key.object.namespace == *from.namespace)
        });
        fields.push(PolicyField::Failed);
        problems.push(problem);
        lacks_reference = true;
    }
    let mut data_bytes = BTreeMap::new();
    for field in &fields {
        for key in field.data() {
            let parsed = parsed
                .entry(key.clone())
                .or_insert_with(|| parse(view, key));
            lacks_reference |= matches!(parsed.data, None | Some(PolicyData::Unusable));
            data_bytes.insert(key.clone(), parsed.bytes);
            let problem = parsed.problem.clone();
            problems
                .extend(problem.map(|problem| problem.at(format_args!("spec.{}", field.name()))));
        }
    }
    let generation = policy.meta.generation;
    Resolved {
        refused: level_problem(view, policy.level()).or_else(|| issuer_problem(settings, &fields)),
        references: Condition::references(&problems, generation),
        lacks_reference,
        data_bytes,
        content: Arc::new(Content {
            created_at: policy.meta.created_at,
            bytes: api_snapshot::encode(&fields).len(),
            fields,
            merging: policy.merging.clone(),
        }),
    }
}

fn parse(view: &Index, key: &PolicyDataKey) -> Parsed {
    match policy_data(view, key) {
        Some((data, mistake)) => Parsed {
            bytes: api_snapshot::encode(&data).len(),
            data: Some(data),
            problem: mistake.map(|message| {
                Problem::new(Reason::Invalid, message).lacking(absent(view, &key.object))
            }),
        },
        None => {
            let message = format!("{} has not been read yet", key.object);
            Parsed {
                data: None,
                problem: Some(Problem::new(Reason::Pending, message)),
                bytes: 0,
            }
        }
    }
}

fn issuer_problem(settings: &Settings, fields: &[PolicyField]) -> Option<Problem> {
    let field = fields
        .iter()
        .find(|field| field.calls_any_host() && !settings.external_issuers)?;
    let message = "calls to external issuers are disabled; add a backendRef, or ask an administrator to set the value operator.externalIssuers of the chart";
    Some(Problem::new(Reason::Invalid, message).at(format_args!("spec.{}", field.name())))
}

impl Content {
    /// The content for a former target. It must lift no restriction that this target has without it.
    pub(crate) fn for_former_target(&self, level: Level) -> Self {
        Self {
            fields: self.fields.clone(),
            merging: Merging {
                disabled: Vec::new(),
                is_additive: level >= Level::ADDITIVE,
                ..self.merging
            },
            ..*self
        }
    }

    /// The names of the fields that it sets or disables, each with its strategy.
    pub(crate) fn claims(&self) -> impl Iterator<Item = (&str, Strategy)> {
        let set = self
            .fields
            .iter()
            .map(|field| (field.name(), self.merging.strategy(field)));
        set.chain(
            self.merging
                .disabled
                .iter()
                .map(|name| (name.as_str(), Strategy::Defaults)),
        )
    }
}
