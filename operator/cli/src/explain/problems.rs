//! The problems in the statuses that can explain an answer. The table of a shard does not contain the reasons, nor the rejected routes.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use serde_json::Value;

use super::answer::Answer;
use crate::client::{Client, selecting};
use crate::objects::{list, text};
use crate::query::Id;

/// Other routes in an answer. A shared Gateway can have many with a problem.
const ROUTES_MAX: usize = 5;

pub(super) async fn find(client: &Client, answer: &Answer) -> anyhow::Result<Vec<String>> {
    let (namespace, name) = answer.gateway.split_once('/').unwrap_or_default();
    let gateway = Id::new(Kind::Gateway.into(), namespace, name);
    let id = |key: &ObjectKey| Some(Id::new(Kind::of(key)?.into(), &key.namespace, &key.name));
    let route = answer.rule.as_ref().and_then(|rule| id(&rule.route));
    let policies = BTreeSet::from_iter(answer.fields().filter_map(|field| id(&field.from)));
    let path = selecting(
        "/api/v1/failing",
        route.iter().chain([&gateway]).chain(&policies),
    );
    let items: Vec<Value> = client.json_if_any(&path).await?.unwrap_or_default();
    let (mut problems, mut others) = (Vec::new(), Vec::new());
    for item in &items {
        let Some(id) = Id::of_key(&item["object"]) else {
            continue;
        };
        let messages = list(&item["problems"]).map(text);
        let messages = messages.filter(|message| !is_of_other_listener(message, answer));
        let lines = messages.map(|message| format!("{id}: {message}"));
        // Without a match, an accepted route can have lost the rule for this request.
        let may_be_missing = |parent: &Value| {
            Id::of_key(&parent["object"]).as_ref() == Some(&gateway)
                && (parent["accepted"] == false || route.is_none())
        };
        if id == gateway || route.as_ref() == Some(&id) || policies.contains(&id) {
            problems.extend(lines);
        } else if list(&item["parents"]).any(may_be_missing) {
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

fn is_of_other_listener(message: &str, answer: &Answer) -> bool {
    let named = message
        .strip_prefix("listener ")
        .and_then(|rest| rest.split_once(": "));
    named
        .zip(answer.listener.as_deref())
        .is_some_and(|((name, _), own)| name != own)
}
