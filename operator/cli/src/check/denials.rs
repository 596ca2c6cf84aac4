//! Deny rules for a user or a claim that a request without an identity passes. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, Problem, RouteKey, problem};
use operator_objects::Document;
use serde_json::Value;
use shard_proxy_table::Policies;
use shard_proxy_table::step::Step;

use crate::objects::list;

pub(super) struct HiddenDenials {
    /// For each policy, its first Deny rule that only an identity meets, and that a later rule or the default lifts.
    rules: BTreeMap<ObjectKey, usize>,
    found: BTreeMap<ObjectKey, Problem>,
}

impl HiddenDenials {
    pub(super) fn new(documents: &[Document]) -> Self {
        let policies = documents
            .iter()
            .filter(|document| Kind::SecurityPolicy.is(&document.group, &document.kind));
        let rules = policies.filter_map(|policy| {
            Some((
                policy.key(),
                avoidable_rule(&policy.object["spec"]["authorization"])?,
            ))
        });
        Self {
            rules: rules.collect(),
            found: BTreeMap::new(),
        }
    }

    /// Examines the merged policies of one rule.
    pub(super) fn add(&mut self, route: &RouteKey, policies: &Policies<()>) {
        let fields = policies.fields.iter();
        for field in fields.filter(|field| matches!(field.steps(), [Step::Authorization(_)])) {
            if let Some(rule) = self.rules.get(&field.policy)
                && let Some(way) = way_without_identity(policies)
            {
                self.found.entry(field.policy.clone()).or_insert_with(|| {
                    problem!(
                        "spec.authorization.rules[{rule}]",
                        "does not deny a client of {} that passes {way}, because that request has no user and no claims; set default: Deny and allow the others by their identity",
                        route.object()
                    )
                });
            }
        }
    }

    pub(super) fn warnings(self) -> impl Iterator<Item = (ObjectKey, Problem)> {
        self.found.into_iter()
    }
}

fn avoidable_rule(authorization: &Value) -> Option<usize> {
    let needs_identity = |rule: &Value| {
        list(&rule["users"])
            .chain(list(&rule["claims"]))
            .next()
            .is_some()
    };
    let rules: Vec<_> = list(&authorization["rules"]).collect();
    let at = rules
        .iter()
        .position(|rule| rule["action"] == "Deny" && needs_identity(rule))?;
    let mut later = rules[at..].iter();
    let is_lifted = authorization["default"] == "Allow"
        || later.any(|rule| rule["action"] == "Allow" && !needs_identity(rule));
    is_lifted.then_some(at)
}

/// How a request passes all authentications without an identity. `None` also without an authentication.
fn way_without_identity(policies: &Policies<()>) -> Option<&'static str> {
    let (mut ways, mut authenticating) = (BTreeMap::new(), BTreeSet::new());
    for step in &policies.steps {
        let (is_alternative, step) = (matches!(step, Step::Alternative(_)), step.without_group());
        let Some(field) = policies
            .fields
            .iter()
            .find(|field| field.is_source_of(step))
        else {
            continue;
        };
        let way = match step {
            Step::Addresses(_) if is_alternative => Some("by clientIPs.allow with satisfy: Any"),
            Step::ExternalAuth(_) if is_alternative => Some("by extAuth with satisfy: Any"),
            Step::Token(token) if token.spec.is_optional => Some("without the optional token"),
            _ => None,
        };
        // The alternatives of one policy are one group, and each other step is its own.
        let group = (&field.policy, (!is_alternative).then_some(field.name));
        ways.extend(way.map(|way| (group, way)));
        if matches!(
            step,
            Step::ApiKey(_) | Step::Password(_) | Step::Token(_) | Step::Login(_)
        ) {
            authenticating.insert(group);
        }
    }
    let all: Option<Vec<_>> = authenticating.iter().map(|group| ways.get(group)).collect();
    all?.first().map(|way| **way)
}
