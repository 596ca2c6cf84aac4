//! `wait`: until the current version of an object has a condition, or cannot get it.

mod folder;
mod verdict;

use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use api::condition::types;
use api::kind::StatusShape;
use api::{Kind, ObjectKey};

use self::folder::Folder;
use self::verdict::{Goal, Verdict, verdict};
use crate::client::Client;
use crate::objects::Id;
use crate::selection::Selection;
use crate::terminal::{print, report};

/// Interval of requests to an operator.
const POLL_OPERATOR: Duration = Duration::from_millis(20);
/// Interval of requests to an API server.
const POLL_API_SERVER: Duration = Duration::from_millis(100);
/// Time for one check, also beyond the timeout. As in kubectl, `--timeout=0` checks once.
const CHECK_TIMEOUT_MIN: Duration = Duration::from_secs(2);
/// After this time without progress, `wait` says what it waits for.
const EXPLAIN_AFTER: Duration = Duration::from_secs(2);
/// Time in which the statuses follow the objects that the operator has read from a folder.
const SETTLE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Wait {
    #[command(flatten)]
    selection: Selection,
    /// All objects of the kinds
    #[arg(long)]
    all: bool,
    /// Condition that must be True, as TYPE or condition=TYPE [default: no mistake, and Propagated for a route, Programmed for a gateway, otherwise Accepted]
    #[arg(long = "for", value_name = "CONDITION", value_parser = condition_type)]
    condition: Option<String>,
    /// Time for all objects, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = duration)]
    timeout: Duration,
}

impl Wait {
    /// Continues after an object that fails, so that one run reports all of them.
    pub(crate) async fn run(mut self, client: &Client) -> anyhow::Result<()> {
        let end = Instant::now() + self.timeout;
        self.selection.or_default_namespace();
        let (mut folder, mut failures) = (Folder::default(), Vec::new());
        for (kind, namespace, name) in self.objects(client).await? {
            let key = kind.object(if kind.is_namespaced() { &namespace } else { "" }, &name);
            let goal = Goal {
                condition: self
                    .condition
                    .as_deref()
                    .unwrap_or(default_condition(kind)?),
                is_strict: self.condition.is_none(),
            };
            failures.extend(wait(client, &key, goal, &mut folder, end).await.err());
        }
        let last = failures.pop();
        for failure in failures {
            report(&format!("error: {failure:#}\n"));
        }
        last.map_or(Ok(()), Err)
    }

    /// Lists objects only if the arguments do not name them.
    async fn objects(&self, client: &Client) -> anyhow::Result<Vec<Id>> {
        let (selection, targets) = (&self.selection, self.selection.targets()?);
        ensure!(
            self.all
                || !selection.labels.is_empty()
                || targets.iter().all(|(_, name)| name.is_some()),
            "name an object, or use --all or --selector"
        );
        let named = targets
            .iter()
            .map(|&(kind, name)| Some((kind, selection.namespace()?.to_owned(), name?.to_owned())));
        if let Some(named) = named.collect() {
            return Ok(named);
        }
        let found = selection.find(client, false).await?;
        ensure!(
            !found.is_empty(),
            "there is nothing to wait for; check the namespace, or use -A"
        );
        Ok(found.into_iter().map(|(id, _)| id).collect())
    }
}

/// Parses `90s` or `1m30s`. A number without a unit means seconds.
pub(crate) fn duration(text: &str) -> anyhow::Result<Duration> {
    match text.parse::<u32>() {
        Ok(seconds) => Ok(Duration::from_secs(seconds.into())),
        Err(_) => Ok(text.parse::<jiff::SignedDuration>()?.try_into()?),
    }
}

fn condition_type(text: &str) -> anyhow::Result<String> {
    let name = text
        .trim_start_matches("condition=")
        .trim_end_matches("=True")
        .trim_end_matches("=true");
    ensure!(
        !name.contains('=') && !["delete", "create"].contains(&name),
        "only conditions that become True are supported; use condition=TYPE"
    );
    Ok(if name.eq_ignore_ascii_case("propagated") {
        types::PROPAGATED
    } else {
        name
    }
    .into())
}

/// Waits for one object and prints the result. Failed requests are repeated.
async fn wait(
    client: &Client,
    key: &ObjectKey,
    goal: Goal<'_>,
    folder: &mut Folder,
    end: Instant,
) -> anyhow::Result<()> {
    let is_in_cluster = client.cluster().is_some();
    let mut explain_at = Some(Instant::now() + EXPLAIN_AFTER);
    let mut blocked_since = None;
    loop {
        let limit = end.max(Instant::now() + CHECK_TIMEOUT_MIN);
        let verdict = match tokio::time::timeout_at(limit.into(), check(client, key, goal, folder))
            .await
        {
            Ok(checked) => checked.unwrap_or_else(|error| Verdict::Pending(format!("{error:#}"))),
            Err(_) => Verdict::Pending("no answer".into()),
        };
        let reason = match verdict {
            Verdict::Met(message, problems) => {
                print(&format!("{key} {}: {message}\n", goal.condition));
                for problem in problems {
                    report(&format!("warning: {key}: {problem}\n"));
                }
                return Ok(());
            }
            Verdict::Refused(reason) => bail!("{key}: {reason}"),
            // In a cluster, another controller may still create the missing object.
            Verdict::Blocked(reason) if !is_in_cluster => {
                if blocked_since.is_none() && folder.is_read(client).await.unwrap_or(false) {
                    blocked_since = Some(Instant::now());
                }
                ensure!(
                    blocked_since.is_none_or(|since| since.elapsed() < SETTLE),
                    "{key}: {reason}"
                );
                reason
            }
            Verdict::Pending(reason) | Verdict::Blocked(reason) => {
                blocked_since = None;
                reason
            }
        };
        ensure!(
            Instant::now() < end,
            "{key} did not reach {} in time: {reason}",
            goal.condition
        );
        if explain_at.take_if(|at| *at < Instant::now()).is_some() {
            report(&format!("note: waiting for {key}: {reason}\n"));
        }
        tokio::time::sleep(if is_in_cluster {
            POLL_API_SERVER
        } else {
            POLL_OPERATOR
        })
        .await;
    }
}

async fn check(
    client: &Client,
    key: &ObjectKey,
    goal: Goal<'_>,
    folder: &mut Folder,
) -> anyhow::Result<Verdict> {
    let Some(cluster) = client.cluster() else {
        return folder.verdict(client, key, goal).await;
    };
    Ok(match cluster.get(key).await? {
        Some(object) => verdict(&object["status"], &object["metadata"]["generation"], goal),
        None => Verdict::Refused("not found in the cluster".into()),
    })
}

/// The condition that reports that an object is in effect.
fn default_condition(kind: Kind) -> anyhow::Result<&'static str> {
    Ok(match kind.info().status {
        StatusShape::Conditions | StatusShape::Ancestors => types::ACCEPTED,
        StatusShape::Listeners => types::PROGRAMMED,
        StatusShape::Parents => types::PROPAGATED,
        StatusShape::None => {
            bail!("{kind} has no conditions; wait for a Gateway, a route or a policy that uses it")
        }
    })
}
