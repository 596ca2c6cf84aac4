//! `switch`: moves the DNS records of hosts from another Ingress controller to Shardway, and back.
//!
//! It sets the target annotation of external-dns, which wins over the status of an Ingress. So both
//! controllers keep serving the host, and neither needs a change.
//!
//! **Invariants**
//! - No Ingress is changed until Shardway serves all selected ones and the API server accepts all changes.
//! - The way back needs only the API server.

mod hosts;
mod target;

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use api::Kind;
use futures::{StreamExt, stream};
use operator_write::SEGMENT;
use percent_encoding::utf8_percent_encode;
use serde_json::{Value, json};

use self::target::{Change, Readiness};
use crate::client::Client;
use crate::cluster::Cluster;
use crate::consent::{Consent, Reach, Yes};
use crate::query::{Id, Objects, Query};
use crate::store::{add_ingress_statuses, serves_ingresses};
use crate::terminal::{line, one_line, print, report};
use crate::wait;

/// Requests to the API server at the same time.
const REQUESTS_MAX: usize = 16;
/// Pause between two reads of the Ingresses that Shardway does not serve yet.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Switch {
    /// Hosts, as their Ingresses name them
    #[arg(value_name = "HOST", required_unless_present = "all", value_parser = hosts::parse)]
    hosts: Vec<String>,
    /// All hosts of the classes that Shardway serves
    #[arg(long, conflicts_with = "hosts")]
    all: bool,
    /// Remove the target, so that the status of each Ingress decides again
    #[arg(long)]
    undo: bool,
    /// Only show the changes, after the API server has checked them
    #[arg(long)]
    dry_run: bool,
    /// Also switch Ingresses with a problem, such as a refused annotation or a missing Service
    #[arg(long, conflicts_with = "undo")]
    force: bool,
    /// Time in which Shardway must serve the Ingresses, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "3m", value_parser = wait::duration)]
    timeout: Duration,
    #[command(flatten)]
    pub(crate) yes: Yes,
}

impl Switch {
    pub(crate) async fn run(&self, client: &Client, consent: &Consent) -> anyhow::Result<()> {
        let cluster = client
            .cluster()
            .context("switch changes the Ingresses of a cluster; add --cluster")?;
        let changes = if self.undo {
            self.changes_back(cluster).await?
        } else {
            Box::pin(self.changes_to_shardway(client, cluster)).await?
        };
        if !self.dry_run {
            let reach = if self.all {
                Reach::AllTenants("the switch")
            } else {
                Reach::Selected
            };
            consent.confirm(reach).await?;
        }
        // On the way back, one refused Ingress must not hold the others.
        if self.dry_run || !self.undo {
            let refused = changes.len() - patch_all(cluster, &changes, true).await.len();
            ensure!(
                refused == 0,
                "nothing was changed; refused Ingresses: {refused}"
            );
        }
        let done = if self.dry_run {
            changes.iter().collect()
        } else {
            patch_all(cluster, &changes, false).await
        };
        let suffix = if self.dry_run { " (dry run)" } else { "" };
        for change in &done {
            print(&format!("{}{suffix}\n", one_line(&change.to_string())));
        }
        let failed = changes.len() - done.len();
        ensure!(
            failed == 0,
            "Ingresses that were not changed: {failed}; repeat the command"
        );
        if !self.dry_run {
            let note =
                "external-dns now updates the records; without it, set them to these addresses";
            report(&line("note:", note));
        }
        Ok(())
    }

    async fn changes_back(&self, cluster: &Cluster) -> anyhow::Result<Vec<Change>> {
        let mut ingresses = all_ingresses(cluster).await?;
        hosts::ensure_known(&ingresses, &self.hosts)?;
        ingresses.retain(|_, ingress| target::is_switched(ingress));
        if !self.all {
            hosts::retain_linked(&mut ingresses, &self.hosts);
        }
        if ingresses.is_empty() {
            report(&line("note:", "none of these hosts is switched"));
        }
        let changes = ingresses
            .iter()
            .map(|(id, ingress)| Change::back(id, ingress));
        Ok(changes.collect())
    }

    /// Waits until Shardway serves the selected Ingresses.
    async fn changes_to_shardway(
        &self,
        client: &Client,
        cluster: &Cluster,
    ) -> anyhow::Result<Vec<Change>> {
        let end = Instant::now() + self.timeout;
        loop {
            let mut ingresses = all_ingresses(cluster).await?;
            hosts::ensure_known(&ingresses, &self.hosts)?;
            if !self.all {
                hosts::retain_named(&mut ingresses, &self.hosts);
            }
            let waiting = match add_statuses(client, &mut ingresses).await {
                Ok(()) => first_pending(&ingresses),
                // Helm has just restarted the operator.
                Err(error) => Some(format!("{error:#}")),
            };
            match waiting {
                None => return self.decide(ingresses),
                Some(reason) if Instant::now() >= end => bail!("nothing was changed: {reason}"),
                Some(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    }

    fn decide(&self, mut ingresses: Objects) -> anyhow::Result<Vec<Change>> {
        let (mut changes, mut errors) = (Vec::new(), 0);
        ingresses.retain(|id, ingress| {
            let problems = match target::readiness(ingress) {
                Readiness::OtherClass(message) => {
                    report(&line("note:", &format!("{id} is skipped: {message}")));
                    return false;
                }
                Readiness::Served {
                    addresses,
                    problems,
                } => {
                    changes.push(Change::to_shardway(id, ingress, addresses));
                    problems
                }
                Readiness::Pending(reason) | Readiness::Impossible(reason) => {
                    errors += 1;
                    report(&line("error:", &format!("{id}: {reason}")));
                    Vec::new()
                }
            };
            for problem in problems {
                if self.force {
                    report(&line("warning:", &format!("{id}: {problem}")));
                } else {
                    errors += 1;
                    report(&line(
                        "error:",
                        &format!("{id}: {problem}; fix it, or add --force"),
                    ));
                }
            }
            true
        });
        ensure!(errors == 0, "nothing was changed; errors: {errors}");
        ensure!(
            !changes.is_empty(),
            "Shardway serves none of these Ingresses; add their class with the values of `shardway survey`"
        );
        if !self.all {
            hosts::ensure_known(&ingresses, &self.hosts)
                .context("Shardway serves only some of these hosts")?;
            hosts::ensure_complete(&ingresses, &self.hosts)?;
        }
        Ok(changes)
    }
}

/// The Ingresses that have a host.
async fn all_ingresses(cluster: &Cluster) -> anyhow::Result<Objects> {
    let query = Query::new(Kind::Ingress, None);
    let mut ingresses = cluster.lists().list(&query).await?.objects;
    ingresses.retain(|_, ingress| !hosts::published_by(ingress).is_empty());
    Ok(ingresses)
}

async fn add_statuses(client: &Client, ingresses: &mut Objects) -> anyhow::Result<()> {
    ensure!(
        serves_ingresses(client).await?,
        "the operator serves no Ingresses; install the values of `shardway survey`"
    );
    Box::pin(add_ingress_statuses(client, ingresses)).await
}

fn first_pending(ingresses: &Objects) -> Option<String> {
    ingresses
        .iter()
        .find_map(|(id, ingress)| match target::readiness(ingress) {
            Readiness::Pending(reason) => Some(format!("{id} is not served yet: {reason}")),
            Readiness::OtherClass(_) | Readiness::Served { .. } | Readiness::Impossible(_) => None,
        })
}

/// Reports each failure, and returns the other changes.
async fn patch_all<'c>(
    cluster: &Cluster,
    changes: &'c [Change],
    is_dry_run: bool,
) -> Vec<&'c Change> {
    let send = async |change: &'c Change| {
        let patched = patch(cluster, &change.ingress, &change.annotations, is_dry_run).await;
        if let Err(error) = &patched {
            report(&line("error:", &format!("{}: {error:#}", change.ingress)));
        }
        patched.ok().map(|()| change)
    };
    let results = stream::iter(changes).map(send).buffered(REQUESTS_MAX);
    results
        .collect::<Vec<_>>()
        .await
        .into_iter()
        .flatten()
        .collect()
}

async fn patch(
    cluster: &Cluster,
    ingress: &Id,
    annotations: &Value,
    is_dry_run: bool,
) -> anyhow::Result<()> {
    let [namespace, name] =
        [&ingress.namespace, &ingress.name].map(|part| utf8_percent_encode(part, SEGMENT));
    let dry_run = if is_dry_run { "&dryRun=All" } else { "" };
    // With the field manager of `apply`, the next `shardway apply` would remove the target.
    let url = format!(
        "/apis/networking.k8s.io/v1/namespaces/{namespace}/ingresses/{name}?fieldManager=shardway-switch{dry_run}"
    );
    let body = json!({"metadata": {"annotations": annotations}});
    let request = http::Request::patch(url)
        .header(http::header::CONTENT_TYPE, "application/merge-patch+json")
        .body(body.to_string().into_bytes())?;
    cluster.send(request).await.map(drop)
}
