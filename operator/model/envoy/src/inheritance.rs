//! In Envoy Gateway, the most specific policy replaces the others as a whole. In Shardway, a target inherits each field that it does not set.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use operator_ingress::Verdict;
use operator_objects::Document;

use crate::Policy;
use crate::targets::{Depth, Targets};

/// What the other policies need to know about one.
struct Outline<'a> {
    document: &'a Document,
    /// With the names of the selected objects, and also with the selectors.
    targets: Targets,
    /// The routes of the input to which it applies.
    routes: BTreeSet<ObjectKey>,
    fields: Vec<(Kind, &'static str)>,
}

/// Finds the fields that each policy must disable, and reports the policies that cannot be kept apart. Cost: O(policies²).
pub(crate) fn adjust(policies: &mut [Policy<'_>], documents: &[Document]) {
    let outlines = Vec::from_iter(policies.iter().map(|policy| Outline::of(policy, documents)));
    for (policy, own) in policies.iter_mut().zip(&outlines) {
        let others = outlines
            .iter()
            .filter(|other| !std::ptr::eq(*other, own) && other.document.kind == own.document.kind);
        let conflict = if own.document.kind == "SecurityPolicy" {
            Verdict::Refused
        } else {
            Verdict::Changed
        };
        if let Some(other) = others.clone().find(|other| other.shares_target_with(own)) {
            let message = format!(
                "{} has the same target. Envoy Gateway uses only one of them, and Shardway would merge their fields; keep one",
                other.document.name
            );
            policy.spec.remark("targetRefs", conflict, &message);
        }
        let mut above = others.filter(|other| other.may_be_above(own));
        let inherited =
            BTreeSet::from_iter(above.clone().flat_map(|other| other.fields.iter().copied()));
        if policy.merge_type.is_none() {
            policy.disabled = inherited
                .into_iter()
                .filter(|field| !own.fields.contains(field))
                .collect();
            continue;
        }
        report_merged_fields(policy, &inherited);
        if above.any(|other| other.targets.depth() == Some(Depth::Route)) {
            let message = "Envoy Gateway merges it with the policy of the Gateway, and Shardway with that of the route; write all its fields, and remove mergeType";
            policy.spec.remark("mergeType", conflict, message);
        }
    }
}

impl<'a> Outline<'a> {
    fn of(
        Policy {
            document,
            targets,
            spec,
            ..
        }: &Policy<'a>,
        documents: &[Document],
    ) -> Self {
        // A Service inherits nothing, and `removeHeaders` is Additive.
        // The time limits of a ClientTrafficPolicy share their field with those of a BackendTrafficPolicy.
        let is_own = |(kind, name): &(Kind, &str)| {
            *kind != Kind::BackendPolicy
                && *name != "removeHeaders"
                && !(document.kind == "ClientTrafficPolicy"
                    && (*kind, *name) == (Kind::TrafficPolicy, "timeouts"))
        };
        Self {
            document,
            targets: Targets {
                selectors: targets.selectors.clone(),
                ..targets.by_name(&document.namespace, documents)
            },
            routes: targets
                .rules(&document.namespace, documents)
                .into_iter()
                .map(|(route, _)| route.key())
                .collect(),
            fields: spec
                .fields
                .iter()
                .map(|field| (field.kind, field.name))
                .filter(is_own)
                .collect(),
        }
    }

    /// The input need not have the routes. A needless `disable` has no effect.
    fn may_be_above(&self, other: &Self) -> bool {
        let depths = self.targets.depth().zip(other.targets.depth());
        let is_known =
            !other.routes.is_empty() && other.routes.len() >= other.targets.references.len();
        depths.is_some_and(|(own, other)| own < other)
            && !(is_known && self.routes.is_disjoint(&other.routes))
    }

    fn shares_target_with(&self, other: &Self) -> bool {
        self.document.namespace == other.document.namespace
            && (self.targets.overlap(&other.targets) || other.targets.overlap(&self.targets))
    }
}

/// `mergeType` also merges the settings within a field.
fn report_merged_fields(Policy { spec, .. }: &mut Policy<'_>, inherited: &BTreeSet<(Kind, &str)>) {
    spec.remark(
        "mergeType",
        Verdict::Changed,
        "each field replaces the inherited one with all its settings",
    );
    let mixed = spec.fields.iter().filter(|field| {
        field.kind == Kind::SecurityPolicy
            && field.restricts()
            && inherited
                .iter()
                .any(|(_, name)| source_of(name) == source_of(field.name))
    });
    for source in Vec::from_iter(mixed.map(|field| field.source)) {
        let message = "a policy that can be above it has this field too; write the merged settings into it, and remove mergeType";
        spec.remark(source, Verdict::Refused, message);
    }
}

/// `authorization` of Envoy Gateway becomes one of two fields.
fn source_of(name: &str) -> &str {
    if name == "clientIPs" {
        "authorization"
    } else {
        name
    }
}
