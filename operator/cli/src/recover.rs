//! `recover`: one replica starts a new Raft group with its state, because the others cannot come back.

use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::client::{Client, Endpoint, Finder};
use crate::consent::{Consent, Reach};
use crate::output::Output;

const INFO: &str = "/api/v1/info";

/// Recovers from the replica with the newest revision, and waits until changes arrive again.
pub(crate) async fn recover(
    client: &Client,
    finder: &Finder,
    consent: &Consent,
    dry_run: bool,
    timeout: Duration,
    output: Output,
) -> anyhow::Result<String> {
    let (survivor, before) = survivor(client).await?;
    let plan = format!(
        "from revision {} of the replica at {}",
        before["revision"],
        survivor.place()
    );
    let finish = |result: &str, text: &str| {
        let replica = survivor.place();
        let fields = json!({"result": result, "revision": before["revision"], "replica": replica});
        output.render(&fields, || format!("{text}\n"))
    };
    if dry_run {
        // A replica of 0.2.0, whose highest level is 3, cannot check.
        if before["formatLevel"]["highest"].as_u64() > Some(3) {
            survivor.act("/api/v1/check-recovery", Vec::new()).await?;
        }
        return finish("dryRun", &format!("would recover {plan}"));
    }
    consent
        .confirm(Reach::AllTenants(&format!("recovering {plan}")))
        .await?;
    survivor.act("/api/v1/recover", Vec::new()).await?;
    output.progress(&format!(
        "recovering {plan}; the other replicas will set their data aside"
    ));
    let after = tokio::time::timeout(timeout, next_leader(finder)).await;
    let after = after.context("there is still no leader; see `shardway logs`")?;
    if after["epoch"] == before["epoch"] {
        finish(
            "unchanged",
            "the majority has come back; nothing was changed",
        )
    } else {
        finish("recovered", "recovered: changes arrive again")
    }
}

async fn survivor(client: &Client) -> anyhow::Result<(Endpoint, Value)> {
    let chosen = client.chosen().await?;
    let mut answers = vec![(chosen.clone(), chosen.json::<Value>(INFO).await?)];
    for replica in client.others().await? {
        answers.extend(
            replica
                .json(INFO)
                .await
                .ok()
                .map(|info| (replica.clone(), info)),
        );
    }
    let has_leader =
        |info: &Value| info["raft"]["role"] == "leader" || !info["raft"]["leader"].is_null();
    ensure!(
        !answers.iter().any(|(_, info)| has_leader(info)),
        "the operator has a leader, so its majority lives; nothing was changed"
    );
    let newest = answers
        .into_iter()
        .max_by_key(|(_, info)| info["revision"].as_u64());
    newest.context("no replica answers")
}

/// The replica restarts meanwhile, so it is looked up each time.
async fn next_leader(finder: &Finder) -> Value {
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let Ok(client) = Client::find(finder).await else {
            continue;
        };
        if let Ok(info) = client.json::<Value>(INFO).await
            && !info["raft"]["leader"].is_null()
            && (info["raft"]["role"] != "leader" || info["reconciled"] == true)
        {
            return info;
        }
    }
}
