//! `revisions`: the history of changes.

use serde_json::Value;

use crate::client::Client;
use crate::objects::{list, plain};
use crate::output::Output;
use crate::table::{or_none, render};

/// The newest revisions.
pub(crate) async fn revisions(
    client: &Client,
    last: usize,
    output: Output,
) -> anyhow::Result<String> {
    let records: Vec<Value> = client
        .json(&format!("/api/v1/revisions?last={last}"))
        .await?;
    let records = &records[records.len().saturating_sub(last)..];
    output.render(&records, || table(records))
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
