//! `rollout`: stages, Rollbacks, and the objects whose newest version is not served.

use anyhow::ensure;
use api_admin::Scope;
use api_admin::installation::Info;
use api_admin::rollout::{HeldObject, Rollouts, StageReport};
use api_admin::version::VersionRecord;

use crate::client::{Client, with_query};
use crate::output::Output;
use crate::table::{or_none, render};
use crate::versions::since;

/// Objects in the row of a stage.
const OBJECTS_MAX: usize = 2;
/// Ended holds in the text. Each stage that passes adds one.
const ENDED_MAX: usize = 20;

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
    if !rollouts.earlier.is_empty() {
        let rows: Vec<_> = rollouts.earlier.iter().map(earlier).collect();
        let headings = [
            "EARLIER VERSION",
            "CAUSE",
            "SERVED",
            "NEWEST",
            "SINCE",
            "MESSAGE",
        ];
        parts.push(render(&headings, &rows));
    }
    if let more @ 1.. = rollouts
        .earlier_total
        .saturating_sub(rollouts.earlier.len())
    {
        parts.push(format!("and {more} more; select a namespace with -n\n"));
    }
    if !rollouts.ended.is_empty() {
        let rows: Vec<_> = rollouts.ended.iter().take(ENDED_MAX).map(ended).collect();
        parts.push(render(&["HOLD ENDED", "SERVED", "AT", "MESSAGE"], &rows));
    }
    if rollouts.ended.len() > ENDED_MAX {
        parts.push("and earlier ones; see -o yaml\n".into());
    }
    parts.join("\n")
}

fn earlier(record: &VersionRecord) -> Vec<String> {
    let causes: Vec<_> = record.causes.iter().map(|one| one.cause.as_str()).collect();
    // The table of held objects has the message of a hold.
    let others = record.causes.iter();
    let others = others.filter(|one| one.cause.hold_reason().is_none());
    let messages: Vec<_> = others.map(|one| one.message.as_str()).collect();
    vec![
        record.object.to_string(),
        causes.join(","),
        generation(record.served_generation),
        generation(record.newest_generation),
        or_none(since(record).unwrap_or_default()),
        messages.join(". "),
    ]
}

fn ended(record: &VersionRecord) -> Vec<String> {
    vec![
        record.object.to_string(),
        generation(record.served_generation),
        or_none(since(record).unwrap_or_default()),
        record.end_of_hold.clone().unwrap_or_default(),
    ]
}

fn generation(number: Option<i64>) -> String {
    or_none(number.map(|number| number.to_string()).unwrap_or_default())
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
