//! `revisions`: the history of changes.

use serde_json::Value;

use crate::client::Client;
use crate::objects::{list, plain};
use crate::output::Output;
use crate::table::{or_none, render};

/// The newest revisions, or the newest ones that have changed an object or a Gateway of a namespace.
/// An older operator always includes its bookkeeping.
pub(crate) async fn revisions(
    client: &Client,
    last: usize,
    has_bookkeeping: bool,
    namespace: Option<&str>,
    output: Output,
) -> anyhow::Result<String> {
    let path = format!("/api/v1/revisions?changes={}", !has_bookkeeping);
    let path = match namespace {
        Some(_) => path,
        None => format!("{path}&last={last}"),
    };
    let mut records: Vec<Value> = client.json(&path).await?;
    if let Some(namespace) = namespace {
        records.retain_mut(|record| bring_forward(record, namespace));
    }
    let records = &records[records.len().saturating_sub(last)..];
    output.render(&records, || table(records))
}

/// Moves the objects and Gateways of a namespace to the front, because a row shows only three. Returns whether there is one.
fn bring_forward(record: &mut Value, namespace: &str) -> bool {
    let mut has_own = false;
    for field in ["objects", "gateways"] {
        if let Some(Value::Array(items)) = record.get_mut(field) {
            items.sort_by_key(|item| item["namespace"] != namespace);
            has_own |= items
                .first()
                .is_some_and(|item| item["namespace"] == namespace);
        }
    }
    has_own
}

fn table(records: &[Value]) -> String {
    let rows: Vec<Vec<String>> = records
        .iter()
        .map(|record| {
            let objects: Vec<String> = list(&record["objects"]).map(object).collect();
            let gateways: Vec<String> = list(&record["gateways"]).map(object).collect();
            let total = record["objectsTotal"].as_u64().unwrap_or_default() as usize;
            let shown: Vec<&str> = objects.iter().take(3).map(String::as_str).collect();
            let more = total.saturating_sub(shown.len());
            let more = if more > 0 {
                format!(" and {more} more")
            } else {
                String::new()
            };
            vec![
                match record["earlierEpoch"].is_null() {
                    true => plain(&record["revision"]),
                    false => format!("{} (restored)", plain(&record["revision"])),
                },
                time(record["seenAtUs"].as_u64().unwrap_or_default()),
                plain(&record["entries"]),
                plain(&record["facts"]),
                or_none(Vec::from_iter(list(&record["authors"]).take(3).map(plain)).join(",")),
                or_none(
                    record["liveAfterMs"]
                        .as_u64()
                        .map(|ms| format!("{ms}ms"))
                        .unwrap_or_default(),
                ),
                gateways.into_iter().take(3).collect::<Vec<_>>().join(","),
                format!("{}{more}", shown.join(", ")),
            ]
        })
        .collect();
    render(
        &[
            "REVISION",
            "TIME",
            "ENTRIES",
            "FACTS",
            "AUTHOR",
            "LIVE AFTER",
            "GATEWAYS",
            "OBJECTS",
        ],
        &rows,
    )
}

fn object(value: &Value) -> String {
    let name = match value["namespace"].as_str() {
        Some(namespace) if !namespace.is_empty() => {
            format!("{namespace}/{}", plain(&value["name"]))
        }
        _ => plain(&value["name"]),
    };
    match value["kind"].as_str() {
        Some(kind) => format!("{kind} {name}"),
        None => name,
    }
}

/// Time of day in UTC.
fn time(us: u64) -> String {
    let seconds = us / 1_000_000;
    let (hours, minutes) = (seconds / 3600 % 24, seconds / 60 % 60);
    format!(
        "{hours:02}:{minutes:02}:{:02}.{:03}Z",
        seconds % 60,
        us / 1000 % 1000
    )
}
