//! `rollback`: creates and deletes Rollbacks.

mod subject;

use std::time::Duration;

use anyhow::{Context, ensure};
use api::Kind;
use api_admin::ObjectRef;
use api_admin::installation::Info;
use api_admin::rollout::RollbackPlan;
use api_pool::rollback::RollbackSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use operator_objects::{Document, manifest};
use serde_json::json;

use self::subject::Subject;
pub(crate) use self::subject::route as parse_route;
use crate::client::Client;
use crate::consent::{Consent, Reach, Yes};
use crate::output::Output;
use crate::query::Id;
use crate::terminal::{line, print};
use crate::write::{Verb, Writer};
use crate::{diff, wait};

/// Objects and notes in the preview, except in a dry run. It does not limit the lost restrictions.
const LISTED_MAX: usize = 20;

#[derive(Debug, clap::Args)]
pub(crate) struct Rollback {
    /// The last good revision, from `shardway revisions`
    #[arg(required_unless_present = "release", value_parser = clap::value_parser!(i64).range(1..))]
    revision: Option<i64>,
    #[command(flatten)]
    subject: Subject,
    /// Serve the newest versions again after this time, for example 1h [default: until --release]
    #[arg(long = "for", value_name = "DURATION", value_parser = wait::duration)]
    duration: Option<Duration>,
    /// Accept that the earlier versions lack restrictions
    #[arg(long)]
    force: bool,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// Delete the selected Rollbacks, so that the newest versions are served
    #[arg(long, conflicts_with_all = ["duration", "force"])]
    release: bool,
    /// Timeout, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = wait::duration)]
    timeout: Duration,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    pub(crate) yes: Yes,
}

impl Rollback {
    pub(crate) async fn run(&self, client: &Client, consent: &Consent) -> anyhow::Result<()> {
        let Some(revision) = self.revision.filter(|_| !self.release) else {
            return Box::pin(self.release(client, consent)).await;
        };
        let plan: RollbackPlan = client.view(&self.subject.plan_path(revision)).await?;
        let info: Info = client.json("/api/v1/info").await?;
        // A Rollback selects its objects once, so a second one to the same revision needs another name.
        let name = format!("to-{revision}-from-{}", info.revision);
        let mut spec = self.spec(revision, &plan)?;
        let mut documents = rollbacks(&name, &plan.namespaces, &spec)?;
        let mut result = json!(plan);
        result["rollbacks"] = documents.iter().map(|one| one.object.clone()).collect();
        print(&self.output.render(&result, || self.preview(&plan))?);
        ensure!(
            plan.lost.is_empty() || self.force,
            "the rollback would lose restrictions, so nothing was changed; select fewer objects, or accept that with --force"
        );
        ensure!(
            !documents.is_empty(),
            "nothing to undo: no selected object that can be rolled back differs from revision {revision}; check the names, and see `shardway diff {revision}`"
        );
        let mut writer =
            Writer::open(client, Verb::Create, &format!("rollback-{name}.yaml")).await?;
        writer.check(&documents).await?;
        if self.dry_run {
            return Ok(());
        }
        if consent
            .confirm(self.reach("without -n, --tenant, --gateway or --route, the rollback"))
            .await?
        {
            // The time of `--for` begins after the answer.
            spec = self.spec(revision, &plan)?;
            documents = rollbacks(&name, &plan.namespaces, &spec)?;
        }
        let release = format!(
            "shardway rollback {revision}{} --release",
            self.subject.flags()
        );
        let unfinished = || {
            format!(
                "the rollback is not complete; see `shardway rollout`, or end it with `{release}`"
            )
        };
        writer.write(&documents).await.with_context(unfinished)?;
        let ids = documents.iter().filter_map(Id::of_document).collect();
        Box::pin(wait::until_served(client, ids, self.timeout, self.output))
            .await
            .with_context(unfinished)?;
        if let Some(until) = spec.until {
            self.output
                .progress(&format!("the newest versions return at {}", until.0));
        }
        self.output
            .progress(&format!("correct the objects, and then run: {release}"));
        Ok(())
    }

    fn reach<'s>(&self, subject: &'s str) -> Reach<'s> {
        match self.subject.is_everything() {
            true => Reach::AllTenants(subject),
            false => Reach::Selected,
        }
    }

    fn spec(&self, revision: i64, plan: &RollbackPlan) -> anyhow::Result<RollbackSpec> {
        let end = |duration: Duration| {
            ensure!(duration.as_secs() > 0, "--for must be at least 1s");
            let end = jiff::Timestamp::now()
                .checked_add(duration)
                .context("--for is too long")?;
            Ok(Time(jiff::Timestamp::from_second(end.as_second() + 1)?))
        };
        Ok(RollbackSpec {
            revision,
            epoch: plan.epoch.clone(),
            targets: self.subject.target().into_iter().collect(),
            until: self.duration.map(end).transpose()?,
            force: self.force,
        })
    }

    fn preview(&self, plan: &RollbackPlan) -> String {
        let listed_max = if self.dry_run { usize::MAX } else { LISTED_MAX };
        let mut text = diff::text(&plan.diff, listed_max);
        text.extend(
            plan.notes
                .iter()
                .take(listed_max)
                .map(|note| line("note:", note)),
        );
        if let more @ 1.. = plan.notes.len().saturating_sub(listed_max) {
            text += &format!("note: and {more} more\n");
        }
        text.extend(
            plan.lost
                .iter()
                .map(|lost| line("warning: lost restriction:", lost)),
        );
        text
    }

    async fn release(&self, client: &Client, consent: &Consent) -> anyhow::Result<()> {
        let mut found = self.subject.rollbacks(client).await?;
        let revisions = Vec::from_iter(
            found
                .values()
                .map(|one| one["spec"]["revision"].to_string()),
        );
        found.retain(|_, one| {
            self.revision
                .is_none_or(|revision| one["spec"]["revision"] == revision)
        });
        ensure!(
            !found.is_empty() || revisions.is_empty(),
            "no Rollback matches this revision; the selected ones have {}",
            revisions.join(", ")
        );
        ensure!(
            !found.is_empty(),
            "no Rollback matches; it is released as a whole, and `shardway rollout` names that of each object"
        );
        let documents = found
            .values()
            .flat_map(|one| manifest::parse(&one.to_string()));
        let documents = documents.collect::<Result<Vec<_>, _>>()?;
        let mut writer = Writer::open(client, Verb::Delete(Kind::Rollback), "").await?;
        writer.check(&documents).await?;
        if self.dry_run {
            for id in found.keys() {
                self.output.progress(&format!("{id} would be deleted"));
            }
        } else {
            let subject = format!(
                "without -n, --tenant, --gateway or --route, the release (Rollbacks: {})",
                found.len()
            );
            consent.confirm(self.reach(&subject)).await?;
            writer.write(&documents).await?;
            Box::pin(wait::until_deleted(
                client,
                found.keys().cloned().collect(),
                self.timeout,
                self.output,
            ))
            .await?;
        }
        let released = Vec::from_iter(found.keys().map(|id| ObjectRef::from(&id.key())));
        print(
            &self
                .output
                .render(&json!({"released": released}), String::new)?,
        );
        Ok(())
    }
}

fn rollbacks(
    name: &str,
    namespaces: &[String],
    spec: &RollbackSpec,
) -> anyhow::Result<Vec<Document>> {
    let info = Kind::Rollback.info();
    let objects = namespaces.iter().map(|namespace| {
        json!({
            "apiVersion": format!("{}/{}", info.group, info.versions[0]),
            "kind": info.kind,
            "metadata": {"name": name, "namespace": namespace},
            "spec": spec,
        })
    });
    Ok(objects
        .flat_map(|object| manifest::parse(&object.to_string()))
        .collect::<Result<_, _>>()?)
}
