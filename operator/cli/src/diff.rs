//! `diff`: what has changed between two revisions, or what manifests would change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use anyhow::ensure;
use api_admin::rollout::{ObjectDiff, RevisionDiff};
use api_admin::{Action, ObjectRef, Scope};
use api_snapshot::spec_history::SpecHistory;
use operator_objects::spec::Event;
use operator_objects::version::{Version, difference};
use operator_source::PLACEHOLDER_LABEL;

use crate::check;
use crate::client::{Client, with_query};
use crate::output::Output;
use crate::terminal::{line, print};

#[derive(Debug, clap::Args)]
pub(crate) struct Diff {
    /// The earlier revision
    #[arg(required_unless_present = "filename")]
    from: Option<u64>,
    /// The later revision [default: the newest]
    to: Option<u64>,
    /// Compare the served objects with these manifests; - reads standard input. Can be repeated
    #[arg(short, long, value_name = "FILE|FOLDER|-", conflicts_with_all = ["from", "namespace"])]
    filename: Vec<PathBuf>,
    /// Namespace [default: all]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    #[command(flatten)]
    output: Output,
}

/// Ends the program with 1, and without a message.
#[derive(Debug)]
pub(crate) struct Differs;

#[derive(serde::Serialize)]
#[serde(rename_all = "camelCase")]
struct Comparison {
    #[serde(flatten)]
    diff: RevisionDiff,
    /// Served in the namespaces of the manifests. Applying them deletes nothing, so these are not differences.
    only_served: Vec<ObjectRef>,
    /// The kinds in the manifests that have no history.
    kinds_not_compared: BTreeSet<String>,
}

impl Diff {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        let Some(from) = self.from else {
            let comparison = compare(client, &self.filename).await?;
            print(&self.output.render(&comparison, || comparison.text())?);
            ensure!(comparison.diff.total == 0, Differs);
            return Ok(());
        };
        let to = self.to.map(|to| format!("&to={to}")).unwrap_or_default();
        let scope = self
            .namespace
            .as_deref()
            .map(|name| (Scope::PARAMETER, name));
        let diff: RevisionDiff = client
            .view(&with_query(&format!("/api/v1/diff?from={from}{to}"), scope))
            .await?;
        print(&self.output.render(&diff, || text(&diff, usize::MAX))?);
        Ok(())
    }
}

/// The first objects, each with its differences below it.
pub(crate) fn text(diff: &RevisionDiff, objects_max: usize) -> String {
    if diff.total == 0 {
        return "no differences\n".into();
    }
    let mut text = String::new();
    for one in diff.objects.iter().take(objects_max) {
        let sign = match one.action {
            Action::Created => "+",
            Action::Changed => "~",
            Action::Deleted => "-",
        };
        text += &line(sign, &one.object.to_string());
        text.extend(one.lines.iter().map(|difference| line("   ", difference)));
    }
    if let more @ 1.. = diff
        .total
        .saturating_sub(diff.objects.len().min(objects_max))
    {
        text += &format!("and {more} more\n");
    }
    text
}

async fn compare(client: &Client, paths: &[PathBuf]) -> anyhow::Result<Comparison> {
    let manifests = check::read(paths)?;
    let keys = Vec::from_iter(manifests.documents().map(|(_, document)| document.key()));
    let batch = manifests.load();
    check::refuse_errors(&batch.problems)?;
    ensure!(
        !batch.events.is_empty(),
        "the input contains no objects that Shardway reads"
    );
    let mut written = BTreeMap::new();
    let mut namespaces = BTreeSet::new();
    for event in &batch.events {
        let key = event.key();
        namespaces.insert(key.namespace.to_string());
        if let (Event::Apply(object), true) = (event, SpecHistory::records(&key)) {
            written.insert(ObjectRef::from(&key), object.meta().stored.0.as_deref());
        }
    }
    let scope = Vec::from_iter(namespaces).join(",");
    let served: Vec<(ObjectRef, String)> = client
        .view(&with_query("/api/v1/specs", [(Scope::PARAMETER, &*scope)]))
        .await?;
    let mut served = BTreeMap::from_iter(served);
    let objects = Vec::from_iter(written.iter().filter_map(|(object, spec)| {
        let old = Version::of(served.remove(object).as_deref().map(str::as_bytes));
        let new = Version::of(*spec);
        (!old.is_like_with_labels(&new)).then(|| ObjectDiff {
            object: object.clone(),
            action: if old.exists() {
                Action::Changed
            } else {
                Action::Created
            },
            lines: difference(&old, &new),
        })
    }));
    served.retain(|_, spec| {
        Version::of(Some(spec.as_bytes())).object()["metadata"]["labels"][PLACEHOLDER_LABEL]
            .is_null()
    });
    let others = keys
        .iter()
        .map(ObjectRef::from)
        .filter(|object| !written.contains_key(object));
    Ok(Comparison {
        diff: RevisionDiff {
            total: objects.len(),
            objects,
        },
        only_served: served.into_keys().collect(),
        kinds_not_compared: others.map(|object| object.kind).collect(),
    })
}

impl Comparison {
    fn text(&self) -> String {
        let mut text = text(&self.diff, usize::MAX);
        for object in &self.only_served {
            text += &line(
                "note:",
                &format!("{object} is served, but is not in the manifests"),
            );
        }
        if !self.kinds_not_compared.is_empty() {
            let kinds = Vec::from_iter(self.kinds_not_compared.iter().map(String::as_str));
            text += &line("note: these kinds are not compared:", &kinds.join(", "));
        }
        text
    }
}

impl fmt::Display for Differs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the manifests differ from the served objects")
    }
}

impl std::error::Error for Differs {}
