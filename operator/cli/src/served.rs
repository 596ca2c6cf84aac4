//! `shards SHARD`: what a running shard serves, as it reports itself.

use anyhow::Context;
use serde_json::Value;

use crate::client::{Client, Endpoint};
use crate::objects::{list, plain, text};
use crate::output::Output;
use crate::table::{or_none, render};

pub(crate) async fn served(client: &Client, shard: u32, output: Output) -> anyhow::Result<String> {
    let dump: Value = endpoint(client, shard).await?.json("/dump").await?;
    output.render(&dump, || table(&dump))
}

async fn endpoint(client: &Client, shard: u32) -> anyhow::Result<Endpoint> {
    // In a cluster, it also answers while it has no connection to an operator.
    if let Some(cluster) = client.cluster() {
        let pods = cluster.operator().await?;
        return Ok(Endpoint::in_pod(
            "the shard",
            pods.clone(),
            &pods.of_shard(shard).await?,
        ));
    }
    let reports: Vec<Value> = client.json("/api/v1/shards").await?;
    let report = reports.iter().find(|report| report["shard"] == shard);
    let address = report.and_then(|report| report["admin"].as_str()?.parse().ok());
    let address = address.with_context(|| {
        format!("shard-{shard} has not reported its address; `shardway shards` lists the shards")
    })?;
    Ok(Endpoint::at("the shard", address))
}

fn table(dump: &Value) -> String {
    let state = [
        ("ready", "ready", "not ready"),
        (
            "connected",
            "connected to an operator",
            "not connected to an operator",
        ),
        ("draining", "draining", "not draining"),
    ];
    let state = state.map(|(field, yes, no)| if dump[field] == true { yes } else { no });
    let rows = list(&dump["gateways"]).map(|gateway| {
        let listeners =
            list(&gateway["listeners"]).map(|of| format!("{}:{}", text(&of["name"]), of["port"]));
        let key = &gateway["gateway"];
        vec![
            format!("{}/{}", text(&key["namespace"]), text(&key["name"])),
            plain(&gateway["revision"]),
            plain(&gateway["rules"]),
            or_none(Vec::from_iter(listeners).join(",")),
        ]
    });
    let table = render(
        &["GATEWAY", "REVISION", "RULES", "LISTENERS"],
        &Vec::from_iter(rows),
    );
    format!("shard-{}: {}\n\n{table}", dump["shard"], state.join(", "))
}
