//! `describe`: the problems of an object, then its conditions, the failed ones first, and its spec.

use api::ObjectKey;
use operator_status::defects;
use serde_json::Value;

use crate::client::Client;
use crate::get::Context;
use crate::objects::{conditions, list, text};
use crate::selection::Selection;
use crate::table::render;
use crate::terminal::NEGATIVE_CONDITIONS;

pub(crate) async fn describe(client: &Client, selection: &Selection) -> anyhow::Result<String> {
    let mut texts = Vec::new();
    let found = selection.find(client, false).await?;
    let context = Context::read(client, &found).await?;
    for ((kind, namespace, name), object) in &found {
        texts.push(describe_one(
            &kind.object(namespace, name),
            object,
            &context,
        )?);
    }
    Ok(texts.join("\n"))
}

fn describe_one(key: &ObjectKey, object: &Value, context: &Context) -> anyhow::Result<String> {
    let status = &object["status"];
    let mut out = format!("{key}\n");
    let others = defects(status).into_iter().skip(1).map(|of| of.message);
    let problems = context.problem(object).into_iter().chain(others);
    out.extend(problems.map(|message| format!("problem: {message}\n")));
    out.extend(
        list(&status["addresses"]).map(|address| format!("address: {}\n", text(&address["value"]))),
    );

    let mut scopes = vec![(key.kind.clone(), status)];
    scopes.extend(
        list(&status["listeners"])
            .map(|listener| (format!("listener {}", text(&listener["name"])), listener)),
    );
    scopes.extend(list(&status["parents"]).map(|entry| (reference(&entry["parentRef"]), entry)));
    scopes
        .extend(list(&status["ancestors"]).map(|entry| (reference(&entry["ancestorRef"]), entry)));
    let mut rows: Vec<Vec<String>> = scopes
        .iter()
        .flat_map(|(scope, status)| {
            conditions(status).map(|condition| {
                [scope.clone()]
                    .into_iter()
                    .chain(
                        ["type", "status", "reason", "message"]
                            .map(|field| text(&condition[field])),
                    )
                    .collect()
            })
        })
        .collect();
    rows.sort_by_key(|row| (row[2] == "True") != NEGATIVE_CONDITIONS.contains(&&*row[1]));
    if !rows.is_empty() {
        out += "\n";
        out += &render(&["FOR", "CONDITION", "STATUS", "REASON", "MESSAGE"], &rows);
    }
    if let Some(spec) = object.get("spec") {
        out += "\n";
        out += &serde_saphyr::to_string(&serde_json::json!({"spec": spec}))?;
    }
    Ok(out)
}

fn reference(value: &Value) -> String {
    let names = ["namespace", "name", "sectionName"]
        .into_iter()
        .filter_map(|field| value[field].as_str());
    format!(
        "{} {}",
        value["kind"].as_str().unwrap_or("Gateway"),
        Vec::from_iter(names).join("/")
    )
}
