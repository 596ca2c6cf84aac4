//! `rollout`: stages, Rollbacks, and the objects whose newest version is not served.

use anyhow::ensure;
use api_admin::Scope;
use api_admin::installation::Info;
use api_admin::rollout::{HeldObject, Rollouts, StageReport};

use crate::client::{Client, with_query};
use crate::output::Output;
use crate::table::{or_none, render};

/// Objects in the row of a stage.
const OBJECTS_MAX: usize = 2;

pub(crate) async fn rollout(
    client: &Client,
    namespace: Option<&str>,
    output: Output,
) -> anyhow::Result<String> {
    let info: Info = client.json("/api/v1/info").await?;
    ensure!(
        info.leads(),
        "only the leader knows the rollouts, and this replica does not lead; see `shardway status`"
    );
    let path = with_query(
        "/api/v1/rollouts",
        namespace.map(|name| (Scope::PARAMETER, name)),
    );
    let rollouts: Rollouts = client.view(&path).await?;
    output.render(&rollouts, || text(&rollouts, info.revision))
}

fn text(rollouts: &Rollouts, newest: u64) -> String {
    let history = match rollouts.oldest_revision {
        Some(oldest) => format!("the history has the revisions {oldest} to {newest}"),
        None => "there is no history below format level 3".into(),
    };
    let mut parts = vec![format!("epoch {}; {history}\n", rollouts.epoch)];
    if !rollouts.stages.is_empty() {
        let rows = Vec::from_iter(rollouts.stages.iter().map(stage));
        parts.push(render(
            &["REVISION", "STAGE", "SHARDS", "OBJECTS", "MESSAGE"],
            &rows,
        ));
    }
    parts.extend(objects("ROLLBACK", &rollouts.rollbacks));
    parts.push(
        objects("HELD", &rollouts.held).unwrap_or_else(|| "no version is held back\n".into()),
    );
    if let more @ 1.. = rollouts.held_total.saturating_sub(rollouts.held.len()) {
        parts.push(format!("and {more} more; select a namespace with -n\n"));
    }
    parts.join("\n")
}

fn stage(stage: &StageReport) -> Vec<String> {
    let mut objects = Vec::from_iter(
        stage
            .objects
            .iter()
            .take(OBJECTS_MAX)
            .map(ToString::to_string),
    )
    .join(", ");
    if let more @ 1.. = stage.objects_total.saturating_sub(OBJECTS_MAX) {
        objects += &format!(" and {more} more");
    }
    vec![
        stage.revision.to_string(),
        format!("{:?}", stage.state),
        or_none(Vec::from_iter(stage.shards.iter().map(u32::to_string)).join(",")),
        objects,
        stage.message.clone(),
    ]
}

fn objects(heading: &str, all: &[HeldObject]) -> Option<String> {
    let rows = all.iter().map(|one| {
        vec![
            one.object.to_string(),
            one.reason.clone(),
            one.message.clone(),
        ]
    });
    (!all.is_empty()).then(|| render(&[heading, "REASON", "MESSAGE"], &Vec::from_iter(rows)))
}
