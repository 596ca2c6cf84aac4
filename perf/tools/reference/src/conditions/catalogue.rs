//! Reads condition types and reasons from doc comments, and checks that the code uses them. [pure]

use anyhow::{Context, ensure};

use crate::source::{Item, Source};

/// The file with the constants for types and reasons.
pub(super) const DEFINITIONS: &str = "api/src/condition.rs";

/// The things that have conditions or Events, in the order of the page.
#[rustfmt::skip] // a table
pub(super) const KINDS: &[&str] = &[
    "GatewayClass", "Gateway", "ListenerSet", "listener", "route", "Ingress", "BackendTLSPolicy", "ClientPolicy", "SecurityPolicy",
    "TrafficPolicy", "BackendPolicy", "XBackend", "XBackendTrafficPolicy", "XTelemetryPolicy", "Rollback", "Tenant", "ShardPool", "Deployment", "StatefulSet",
];

/// All documented types and reasons.
#[derive(Debug, Default)]
pub(crate) struct Catalogue {
    /// The name and the meaning of each type.
    pub(super) types: Vec<(String, String)>,
    pub(super) cases: Vec<Case>,
}

/// One situation in which Shardway writes a reason.
#[derive(Debug)]
pub(super) struct Case {
    /// The type of the condition; `None` for an Event.
    pub(super) type_: Option<String>,
    /// The status of the condition, or the type of the Event.
    pub(super) status: String,
    pub(super) reason: String,
    pub(super) kinds: Vec<String>,
    pub(super) meaning: String,
    /// Empty if the user need not act.
    pub(super) fix: String,
}

impl Catalogue {
    pub(crate) fn read(sources: &[Source]) -> anyhow::Result<Self> {
        let mut catalogue = Self::default();
        for source in sources {
            for item in source.items() {
                let added = match item.constant().filter(|_| source.path == DEFINITIONS) {
                    Some((name, value)) => catalogue.add_constant(&item, name, value, sources),
                    None => catalogue.add_literals(&item),
                };
                added.with_context(|| item.place.clone())?;
            }
        }
        for (name, _) in &catalogue.types {
            ensure!(
                catalogue.cases_of(Some(name)).next().is_some(),
                "no reason lists the condition {name}"
            );
        }
        for Case { type_, reason, .. } in &catalogue.cases {
            let unknown = type_.as_ref().filter(|name| !catalogue.has_type(name));
            ensure!(
                unknown.is_none(),
                "the reason {reason} lists the unknown condition {unknown:?}"
            );
        }
        Ok(catalogue)
    }

    pub(crate) fn has_type(&self, name: &str) -> bool {
        self.types.iter().any(|(known, _)| known == name)
    }

    /// The cases of a type, or with `None` those of Events.
    pub(super) fn cases_of(&self, type_: Option<&str>) -> impl Iterator<Item = &Case> {
        self.cases
            .iter()
            .filter(move |case| case.type_.as_deref() == type_)
    }

    fn add_constant(
        &mut self,
        item: &Item<'_>,
        name: &str,
        value: &str,
        sources: &[Source],
    ) -> anyhow::Result<()> {
        let is_used = |module: &str| {
            let mut others = sources.iter().filter(|source| source.path != DEFINITIONS);
            others.any(|source| source.has(module) && source.has(name))
        };
        // The macro for reasons adds the keyword itself.
        if item.tokens.iter().any(|token| token.is("const")) {
            ensure!(is_used("types"), "no code uses the condition {value}");
            self.types.push((value.to_owned(), item.summary.clone()));
            return Ok(());
        }
        match (is_used("reasons"), item.entries.is_empty()) {
            (true, true) => anyhow::bail!(
                "list the cases of the reason {value}, as in perf/tools/reference/src/conditions.rs"
            ),
            (false, false) => anyhow::bail!("no code uses the reason {value}; remove its cases"),
            _ => {}
        }
        for entry in &item.entries {
            self.cases.push(Case::parse(entry, Some(value))?);
        }
        Ok(())
    }

    /// Adds the types and reasons that the comment of a function names. Other entries of the comment do not concern the page.
    fn add_literals(&mut self, item: &Item<'_>) -> anyhow::Result<()> {
        for entry in &item.entries {
            let type_ = entry
                .strip_prefix("Condition `")
                .and_then(|rest| rest.split_once("`: "));
            let name = if let Some((name, meaning)) = type_ {
                self.types.push((name.to_owned(), meaning.to_owned()));
                name.to_owned()
            } else if entry.contains(" with reason `") {
                let case = Case::parse(entry, None)?;
                let reason = case.reason.clone();
                self.cases.push(case);
                reason
            } else {
                continue;
            };
            ensure!(
                item.has_literal(&name),
                "the comment describes {name}, but the code below does not contain {name:?}"
            );
        }
        Ok(())
    }
}

impl Case {
    /// `reason` is the value of the constant whose comment has the entry.
    fn parse(entry: &str, reason: Option<&str>) -> anyhow::Result<Self> {
        let case = Self::split(entry, reason).with_context(|| {
            format!("{entry:?} does not have the form in perf/tools/reference/src/conditions.rs")
        })?;
        let unknown = case
            .kinds
            .iter()
            .find(|kind| !KINDS.contains(&kind.as_str()));
        ensure!(
            unknown.is_none(),
            "correct the kind {unknown:?}, or add the kind to KINDS in perf/tools/reference/src/conditions/catalogue.rs"
        );
        Ok(case)
    }

    fn split(entry: &str, reason: Option<&str>) -> Option<Self> {
        let (subject, text) = entry.split_once(": ")?;
        let (subject, kinds) = subject.split_once(" on ")?;
        let (subject, reason) = match reason {
            Some(reason) => (subject, reason),
            None => subject.strip_suffix('`')?.split_once(" with reason `")?,
        };
        let (type_, status) = match subject.split_once(' ')? {
            ("Event", status @ ("Normal" | "Warning")) => (None, status),
            (name, status @ ("True" | "False" | "Unknown")) => {
                (Some(name.strip_prefix('`')?.strip_suffix('`')?), status)
            }
            _ => return None,
        };
        let (meaning, fix) = text.split_once(" Fix: ").unwrap_or((text, ""));
        Some(Self {
            type_: type_.map(str::to_owned),
            status: status.to_owned(),
            reason: reason.to_owned(),
            kinds: kinds.split(", ").map(str::to_owned).collect(),
            meaning: meaning.to_owned(),
            fix: fix.to_owned(),
        })
    }
}
