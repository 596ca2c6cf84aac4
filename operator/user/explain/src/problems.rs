//! The problems in the statuses that can explain an answer. The table of a shard does not contain the reasons, nor the rejected routes.

use std::collections::BTreeSet;

use api::Kind;
use api_admin::ObjectRef;
use serde::Deserialize;

use crate::answer::Answer;
use crate::lookup::Lookup;

/// Other routes in an answer. A shared Gateway can have many with a problem.
const ROUTES_MAX: usize = 5;
const PATH: &str = "/api/v1/failing";

/// An item of [`PATH`].
#[derive(Deserialize)]
struct Failing {
    object: ObjectRef,
    #[serde(default)]
    parents: Vec<Parent>,
    problems: Vec<String>,
    /// For each of the `problems`, the listener that has it. 0.2.0 does not send them.
    #[serde(default)]
    listeners: Vec<Option<String>>,
}

#[derive(Deserialize)]
struct Parent {
    object: ObjectRef,
    accepted: bool,
}

pub(crate) async fn find(lookup: Lookup<'_>, answer: &Answer) -> anyhow::Result<Vec<String>> {
    let (namespace, name) = answer.gateway.split_once('/').unwrap_or_default();
    let gateway = ObjectRef::from(&Kind::Gateway.object(namespace, name));
    let route = answer.rule.as_ref().map(|of| ObjectRef::from(&of.route));
    let policies = BTreeSet::from_iter(answer.fields().map(|field| ObjectRef::from(&field.from)));
    let parameters = route
        .iter()
        .chain([&gateway])
        .chain(&policies)
        .flat_map(|of| {
            [
                ("kind", of.kind.as_str()),
                ("namespace", &of.namespace),
                ("name", &of.name),
            ]
        });
    let parameters = Vec::from_iter(BTreeSet::from_iter(parameters));
    let Some(body) = lookup.get(PATH, parameters).await? else {
        return Ok(Vec::new());
    };
    let items: Vec<Failing> = operator_client::parse(PATH, &body)?;
    let (mut problems, mut others) = (Vec::new(), Vec::new());
    for Failing {
        object,
        parents,
        problems: messages,
        listeners,
    } in &items
    {
        let listener_at = |position: usize| listeners.get(position)?.as_ref();
        let messages = messages.iter().enumerate().filter(|(position, _)| {
            listener_at(*position)
                .zip(answer.listener.as_ref())
                .is_none_or(|(other, own)| other == own)
        });
        let lines = messages.map(|(_, message)| format!("{object}: {message}"));
        // Without a match, an accepted route can have lost the rule for this request.
        let may_be_missing =
            |parent: &Parent| parent.object == gateway && (!parent.accepted || route.is_none());
        if *object == gateway || route.as_ref() == Some(object) || policies.contains(object) {
            problems.extend(lines);
        } else if parents.iter().any(may_be_missing) {
            others.extend(lines.take(1));
        }
    }
    let omitted = others.len().saturating_sub(ROUTES_MAX);
    problems.extend(others.into_iter().take(ROUTES_MAX));
    problems.extend((omitted > 0).then(|| {
        format!("{omitted} more routes have a problem; `shardway describe gateway` lists them")
    }));
    Ok(problems)
}
