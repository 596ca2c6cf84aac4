//! `switch`: moves the DNS records of hosts from another Ingress controller to Shardway, and back.
//!
//! It sets the target annotation of external-dns, which wins over the status of an Ingress. So both
//! controllers keep serving the host, and neither needs a change.
//!
//! **Invariants**
//! - No Ingress is changed until Shardway serves all selected ones and the API server accepts all changes.
//! - The way back needs only the API server.

mod hosts;
mod reach;
mod target;

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use api::Kind;
use futures::{StreamExt, stream};
use kube::client::UpgradeConnectionError;
use operator_write::{Cause, Refusal, SEGMENT};
use percent_encoding::utf8_percent_encode;
use serde_json::Value;

use self::reach::ClusterIps;
use self::target::{Change, Destination, Readiness};
use crate::client::Client;
use crate::cluster::{Cluster, Unreadable};
use crate::consent::{Consent, Reach, Yes};
use crate::output::Output;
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
    /// Remove the target where the status of the Ingress has the same address. Fails for each other switched Ingress
    #[arg(long, conflicts_with_all = ["undo", "force"])]
    finish: bool,
    /// Only show the changes, after the API server has checked them
    #[arg(long)]
    dry_run: bool,
    /// Also switch Ingresses with a problem, such as a refused annotation or a missing Service. With --undo, remove the target whatever the status has
    #[arg(long)]
    force: bool,
    /// Time in which Shardway must serve the Ingresses, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "3m", value_parser = wait::duration)]
    timeout: Duration,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    pub(crate) yes: Yes,
}

impl Switch {
    pub(crate) async fn run(&self, client: &Client, consent: &Consent) -> anyhow::Result<()> {
        let cluster = client
            .cluster()
            .context("switch changes the Ingresses of a cluster; add --cluster")?;
        let is_removal = self.undo || self.finish;
        let (changes, kept) = if is_removal {
            self.removals(cluster).await?
        } else {
            (
                Box::pin(self.changes_to_shardway(client, cluster)).await?,
                0,
            )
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
        if self.dry_run || !is_removal {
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
        let fields: Vec<Value> = done.iter().map(|change| change.json()).collect();
        let result = serde_json::json!({"changes": fields, "dryRun": self.dry_run});
        print(&self.output.render(&result, || {
            let line = |change: &&Change| format!("{}{suffix}\n", one_line(&change.to_string()));
            done.iter().map(line).collect()
        })?);
        let failed = kept + changes.len() - done.len();
        ensure!(failed == 0, "Ingresses that were not changed: {failed}");
        if !self.dry_run && !self.finish && !done.is_empty() {
            let note =
                "external-dns now updates the records; without it, set them to these addresses";
            report(&line("note:", note));
        }
        Ok(())
    }

    /// Also returns the number of Ingresses that must keep their target.
    async fn removals(&self, cluster: &Cluster) -> anyhow::Result<(Vec<Change>, usize)> {
        let mut ingresses = all_ingresses(cluster).await?;
        hosts::ensure_known(&ingresses, &self.hosts)?;
        ingresses.retain(|_, ingress| target::is_switched(ingress));
        if !self.all {
            hosts::retain_linked(&mut ingresses, &self.hosts);
        }
        if ingresses.is_empty() {
            report(&line("note:", "none of these hosts is switched"));
        }
        let mut changes = Vec::new();
        for (id, ingress) in &ingresses {
            let obstacle = match target::without_target(ingress) {
                Destination::Shardway if self.undo && !self.force => Some(
                    "its status has the address of Shardway; give the status back to the old controller first",
                ),
                Destination::Nowhere if !self.force => {
                    Some("its status has no address, so external-dns would delete its records")
                }
                Destination::Elsewhere if self.finish => Some(
                    "its status does not have the address of Shardway; set writeStatus, and fix what `shardway describe` names",
                ),
                Destination::Shardway | Destination::Nowhere | Destination::Elsewhere => None,
            };
            match obstacle {
                Some(obstacle) => report(&line("error:", &format!("{id}: {obstacle}"))),
                None => changes.push(Change::back(id, ingress)),
            }
        }
        let kept = ingresses.len() - changes.len();
        Ok((changes, kept))
    }

    /// Waits until Shardway serves the selected Ingresses.
    async fn changes_to_shardway(
        &self,
        client: &Client,
        cluster: &Cluster,
    ) -> anyhow::Result<Vec<Change>> {
        let end = Instant::now() + self.timeout;
        let mut last_error = String::new();
        loop {
            let mut ingresses = all_ingresses(cluster).await?;
            hosts::ensure_known(&ingresses, &self.hosts)?;
            if !self.all {
                hosts::retain_named(&mut ingresses, &self.hosts);
            }
            let waiting = match add_statuses(client, &mut ingresses).await {
                Ok(()) => first_pending(&ingresses),
                Err(error) if lacks_right(&error) => {
                    return Err(error.context("nothing was changed"));
                }
                // Helm can have just restarted the operator.
                Err(error) => {
                    let error = format!("{error:#}");
                    if error != last_error {
                        report(&line(
                            "note:",
                            &format!("waiting for the operator: {error}"),
                        ));
                        last_error.clone_from(&error);
                    }
                    Some(error)
                }
            };
            match waiting {
                None => return self.decide(ingresses, &cluster_ips(cluster).await),
                Some(reason) if Instant::now() >= end => bail!("nothing was changed: {reason}"),
                Some(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    }

    fn decide(
        &self,
        mut ingresses: Objects,
        cluster_ips: &ClusterIps,
    ) -> anyhow::Result<Vec<Change>> {
        let (mut changes, mut errors) = (Vec::new(), 0);
        let is_skipped = |_: &Id, ingress: &mut Value| {
            matches!(target::readiness(ingress), Readiness::OtherClass)
        };
        let skipped: Objects = ingresses.extract_if(.., is_skipped).collect();
        for id in skipped.keys() {
            report(&line(
                "note:",
                &format!("{id} is skipped: Shardway does not serve its class"),
            ));
        }
        for (id, ingress) in &ingresses {
            let mut problems = match target::readiness(ingress) {
                Readiness::OtherClass => continue,
                Readiness::Served {
                    addresses,
                    mut problems,
                } => {
                    problems.extend(cluster_ips.other_clients(ingress, &addresses));
                    changes.push(Change::to_shardway(id, ingress, addresses));
                    problems
                }
                Readiness::Pending(reason) | Readiness::Impossible(reason) => {
                    errors += 1;
                    report(&line("error:", &format!("{id}: {reason}")));
                    continue;
                }
            };
            let left_behind = skipped
                .iter()
                .filter(|(_, other)| hosts::share_clients(ingress, other));
            problems.extend(left_behind.map(|(other, _)| {
                format!("it would get the paths of {other}, whose class Shardway does not serve")
            }));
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
        }
        ensure!(errors == 0, "nothing was changed; errors: {errors}");
        ensure!(
            !changes.is_empty(),
            "Shardway serves none of these Ingresses; add their class with the values of `shardway survey`"
        );
        if !self.all {
            hosts::ensure_known(&ingresses, &self.hosts)
                .context("Shardway serves only some of these hosts")?;
            hosts::ensure_no_unnamed_hosts(&ingresses, &self.hosts)?;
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

async fn cluster_ips(cluster: &Cluster) -> ClusterIps {
    match cluster.documents("", "Service", "/api/v1/services?").await {
        Ok(services) => ClusterIps::of(&services),
        Err(error) => {
            let warning = format!(
                "check that the new address is not a cluster IP; the Services cannot be listed: {error:#}"
            );
            report(&line("warning:", &warning));
            ClusterIps::default()
        }
    }
}

async fn add_statuses(client: &Client, ingresses: &mut Objects) -> anyhow::Result<()> {
    ensure!(
        serves_ingresses(client).await?,
        "the operator serves no Ingresses; install the values of `shardway survey`"
    );
    Box::pin(add_ingress_statuses(client, ingresses)).await
}

/// Whether the API server refuses this user, so that no later attempt can succeed.
fn lacks_right(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        matches!(cause.downcast_ref(), Some(Unreadable::Forbidden(_)))
            || matches!(
                cause.downcast_ref(),
                Some(kube::Error::UpgradeConnection(
                    UpgradeConnectionError::ProtocolSwitch(
                        http::StatusCode::UNAUTHORIZED | http::StatusCode::FORBIDDEN
                    )
                ))
            )
    })
}

fn first_pending(ingresses: &Objects) -> Option<String> {
    ingresses
        .iter()
        .find_map(|(id, ingress)| match target::readiness(ingress) {
            Readiness::Pending(reason) => Some(format!("{id} is not served yet: {reason}")),
            Readiness::OtherClass | Readiness::Served { .. } | Readiness::Impossible(_) => None,
        })
}

/// Reports each failure, and returns the other changes.
async fn patch_all<'c>(
    cluster: &Cluster,
    changes: &'c [Change],
    is_dry_run: bool,
) -> Vec<&'c Change> {
    let send = async |change: &'c Change| {
        let patched = patch(cluster, change, is_dry_run).await;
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

async fn patch(cluster: &Cluster, change: &Change, is_dry_run: bool) -> anyhow::Result<()> {
    let ingress = &change.ingress;
    let [namespace, name] =
        [&ingress.namespace, &ingress.name].map(|part| utf8_percent_encode(part, SEGMENT));
    let dry_run = if is_dry_run { "&dryRun=All" } else { "" };
    // With the field manager of `apply`, the next `shardway apply` would remove the target.
    let url = format!(
        "/apis/networking.k8s.io/v1/namespaces/{namespace}/ingresses/{name}?fieldManager=shardway-switch{dry_run}"
    );
    let request = http::Request::patch(url)
        .header(http::header::CONTENT_TYPE, "application/merge-patch+json")
        .body(change.patch().to_string().into_bytes())?;
    match cluster.send(request).await {
        Err(error)
            if error
                .downcast_ref::<Refusal>()
                .is_some_and(|refusal| refusal.cause == Cause::Conflict) =>
        {
            bail!("it has changed since this command read it; run the command again")
        }
        answer => answer.map(drop),
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;

    use super::*;

    #[test]
    fn only_a_missing_right_ends_the_wait_for_the_operator() {
        let forward = |code| {
            let refusal = UpgradeConnectionError::ProtocolSwitch(code);
            anyhow::Error::from(kube::Error::UpgradeConnection(refusal))
        };
        for (error, expected) in [
            (
                Unreadable::Forbidden("pods is forbidden".into()).into(),
                true,
            ),
            (forward(StatusCode::FORBIDDEN), true),
            (forward(StatusCode::BAD_GATEWAY), false),
            (anyhow::anyhow!("no operator pod is running"), false),
        ] {
            let error = error.context("find the operator");
            assert_eq!(lacks_right(&error), expected, "{error:#}");
        }
    }
}
