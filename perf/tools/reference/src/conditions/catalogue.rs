//! Collects the condition types and the cases of reasons, and checks that the code uses them. [pure]

use std::collections::BTreeSet;

use api::condition::Reason;

use super::cases::Case;
use crate::source::Source;

/// The file with the constants for types.
pub(super) const DEFINITIONS: &str = "api/src/condition.rs";

/// The things that have conditions or Events, in the order of the page.
#[rustfmt::skip] // a table
pub(super) const KINDS: &[&str] = &[
    "GatewayClass", "Gateway", "ListenerSet", "listener", "route", "Ingress", "BackendTLSPolicy", "ClientPolicy", "SecurityPolicy",
    "TrafficPolicy", "BackendPolicy", "XBackend", "XBackendTrafficPolicy", "XTelemetryPolicy", "Rollback", "Tenant", "ShardPool", "Deployment", "StatefulSet",
];

/// All documented types and reasons.
#[derive(Debug)]
pub(super) struct Catalogue {
    pub(super) types: Vec<ConditionType>,
    pub(super) cases: Vec<(Reason, Case)>,
}

/// A constant in `api::condition::types`.
#[derive(Debug)]
pub(crate) struct ConditionType {
    constant: String,
    /// Its text in a status.
    pub(crate) name: String,
    pub(super) meaning: String,
}

/// Returns the types, in the order of their constants. The lint `missing_docs` demands their comments.
pub(crate) fn condition_types(sources: &[Source]) -> Vec<ConditionType> {
    sources
        .iter()
        .filter(|source| source.path == DEFINITIONS)
        .flat_map(|source| source.items("const"))
        .filter_map(|item| {
            Some(ConditionType {
                name: item.value?,
                constant: item.name,
                meaning: item.summary,
            })
        })
        .collect()
}

impl Catalogue {
    /// Joins the types in `sources` and the cases of each reason.
    ///
    /// # Errors
    /// If the code uses a type or a reason that has no case, or does not use one that has.
    pub(super) fn new(
        sources: &[Source],
        table: impl IntoIterator<Item = (Reason, Vec<Case>)>,
    ) -> anyhow::Result<Self> {
        let mut catalogue = Self {
            types: condition_types(sources),
            cases: Vec::new(),
        };
        let mut problems = Vec::new();
        let used = names_in(sources, "Reason");
        for (reason, cases) in table {
            match (used.contains(reason.as_str()), cases.is_empty()) {
                (true, true) => problems.push(format!(
                    "list the cases of the reason {reason} in perf/tools/reference/src/conditions/cases.rs"
                )),
                (false, false) => {
                    problems.push(format!("no code uses the reason {reason}; remove its cases"));
                }
                (true, false) | (false, true) => {}
            }
            catalogue
                .cases
                .extend(cases.into_iter().map(|case| (reason, case)));
        }
        problems.extend(catalogue.problems_of_cases());
        problems.extend(catalogue.problems_of_types(sources));
        crate::ensure_none(&problems)?;
        Ok(catalogue)
    }

    /// The cases of a type, or with `None` those of Events.
    pub(super) fn cases_of(&self, type_: Option<&str>) -> impl Iterator<Item = &(Reason, Case)> {
        self.cases
            .iter()
            .filter(move |(_, case)| case.type_ == type_)
    }

    fn problems_of_cases(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for (reason, case) in &self.cases {
            if let Some(name) = case.type_
                && self.types.iter().all(|type_| type_.name != name)
            {
                problems.push(format!(
                    "the reason {reason} lists the unknown condition {name}"
                ));
            }
            for kind in case.kinds().filter(|kind| !KINDS.contains(kind)) {
                problems.push(format!(
                    "correct the kind {kind} of the reason {reason}, or add the kind to KINDS in perf/tools/reference/src/conditions/catalogue.rs"
                ));
            }
        }
        problems
    }

    fn problems_of_types(&self, sources: &[Source]) -> Vec<String> {
        let mut problems = Vec::new();
        let used = names_in(sources, "types");
        for ConditionType { constant, name, .. } in &self.types {
            if !used.contains(constant) {
                problems.push(format!("no code uses the condition {name}"));
            }
            if self.cases_of(Some(name)).next().is_none() {
                problems.push(format!("no reason lists the condition {name}"));
            }
        }
        for source in sources {
            let places = source.calls_with_literal("Condition").into_iter();
            problems.extend(places.map(|place| {
                format!("{place}: the type of a condition must be a constant in {DEFINITIONS}")
            }));
        }
        problems
    }
}

fn names_in(sources: &[Source], owner: &str) -> BTreeSet<String> {
    sources
        .iter()
        .flat_map(|source| source.names_in(owner))
        .collect()
}
