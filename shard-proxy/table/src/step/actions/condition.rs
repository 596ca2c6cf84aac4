//! The conditions of an action.

use std::sync::Arc;

use api::expression::{Expression, Groups};
use api::path::{Escaping, normalise_request, readings, respell};
use api::template::{Template, Variable};
use api_snapshot::config::Action;

use crate::condition::expression;
use crate::invalid::{InvalidValue, invalid};
use crate::message::Cause;
use crate::step::head::Peer;
use crate::step::variables::{Group, Values, Work, template};

#[derive(Debug)]
pub(super) struct Conditions(Box<[Condition]>);

#[derive(Debug)]
struct Condition {
    value: Template,
    expression: Arc<Expression>,
    /// It is slower, so it reads only the values that `expression` matches.
    groups: Option<Arc<Groups>>,
    is_negated: bool,
}

impl Conditions {
    pub(super) fn compile(action: &Action) -> Result<Self, InvalidValue> {
        let all = action.conditions.iter().map(|spec| {
            Ok(Condition {
                value: template(&spec.value)?,
                expression: expression(spec.pattern.clone())?,
                groups: action
                    .needs_groups(spec)
                    .then(|| compile_groups(&spec.pattern))
                    .transpose()?,
                is_negated: spec.is_negated,
            })
        });
        all.collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn reads_any(&self, is_wanted: impl Fn(&Variable) -> bool) -> bool {
        self.0
            .iter()
            .flat_map(|one| one.value.variables())
            .any(is_wanted)
    }

    /// The groups, if all conditions hold.
    pub(super) fn evaluate(
        &self,
        request: Values<'_>,
        work: &mut Work,
    ) -> Result<Option<Vec<Group>>, Cause> {
        if matches!(request.head.peer, Peer::Unknown) && self.reads_any(Variable::is_of_certificate)
        {
            return Ok(None);
        }
        let mut groups = Vec::new();
        for condition in &self.0 {
            let values = Values {
                groups: &groups,
                ..request
            };
            let value = values.expand(&condition.value.0, work)?;
            let matches = condition
                .expression
                .matches(value.iter().copied(), &mut work.0);
            // Without steps left, the result is not reliable.
            work.spend(1)?;
            if matches == condition.is_negated {
                return Ok(None);
            }
            if let Some(engine) = &condition.groups {
                work.spend(engine.steps(&value))?;
                let found = engine.find(&value).ok_or(Cause::FilterFailed)?;
                let is_of_query = condition
                    .value
                    .0
                    .iter()
                    .any(|part| values.is_of_query(part));
                groups.extend(found.into_iter().map(|text| Group {
                    text: text.to_vec(),
                    is_of_query,
                }));
            }
        }
        Ok(Some(groups))
    }
}

pub(super) fn compile_groups(pattern: &str) -> Result<Arc<Groups>, InvalidValue> {
    Groups::shared(pattern).ok_or_else(|| invalid("regular expression", pattern.to_owned()))
}

/// The other ways in which servers read or spell a path.
pub(super) fn other_paths(path: &str) -> Vec<String> {
    let Some(normal) =
        normalise_request(path).filter(|normal| normal.is_ambiguous || normal.has_reserved)
    else {
        return Vec::new();
    };
    let mut all = vec![path.to_owned()];
    if normal.is_ambiguous {
        all.extend(readings(path).into_iter().map(|reading| reading.path));
    }
    let spellings = all
        .iter()
        .flat_map(|path| [Escaping::Shortest, Escaping::Escaped].map(|form| respell(path, form)));
    all.extend(Vec::from_iter(spellings));
    all.sort();
    all.dedup();
    all.retain(|other| other != path);
    all
}
