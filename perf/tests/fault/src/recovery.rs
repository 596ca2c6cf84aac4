//! Losses of the operator's data, and changes of its replicas and its store. No request may fail, and no Gateway may move.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::ensure;
use perf_cluster::address::NODE;
use perf_cluster::install::NAMESPACE;

use crate::audit;
use crate::cluster::{Installation, wait};
use crate::runbook::{self, shell};

/// Time in which changes must arrive again after the loss of two volumes.
const RECOVERY_TIME_MAX: Duration = Duration::from_secs(90);

/// The ports and shards in the slices of all Gateways.
fn locations(installation: &Installation) -> anyhow::Result<String> {
    let fields = "jsonpath={range .items[*]}{.metadata.name} {.ports[*].port} {.endpoints[*].targetRef.name}, {end}";
    let labels = "app.kubernetes.io/managed-by=shardway";
    installation
        .cluster
        .kubectl(&["get", "endpointslices", "-A", "-l", labels, "-o", fields])
}

/// Runs `fault` under traffic and changes.
fn check(
    installation: &Installation,
    after: Duration,
    fault: impl FnOnce() -> anyhow::Result<()> + Send,
) -> anyhow::Result<bool> {
    audit::run(installation, |_| {
        let before = locations(installation)?;
        fault()?;
        wait_until_healthy(installation)?;
        std::thread::sleep(after);
        let now = locations(installation)?;
        ensure!(now == before, "Gateways have moved from {before} to {now}");
        Ok(())
    })
}

pub(crate) fn wait_until_healthy(installation: &Installation) -> anyhow::Result<()> {
    installation.wait_operators_ready()?;
    wait("a healthy operator", || {
        Ok(shell(installation, "sleep 1; shardway status", &[]).is_ok())
    })?;
    installation.check_new_route()
}

fn delete_pods(
    installation: &Installation,
    ordinals: &[u32],
    with_volumes: bool,
) -> anyhow::Result<()> {
    let pods = ordinals
        .iter()
        .map(|ordinal| format!("pod/shardway-operator-{ordinal}"));
    let claims = ordinals
        .iter()
        .filter(|_| with_volumes)
        .map(|ordinal| format!("pvc/data-shardway-operator-{ordinal}"));
    let objects = Vec::from_iter(claims.chain(pods)).join(" ");
    println!("fault: deleting {objects}");
    shell(
        installation,
        &format!("kubectl -n $NS delete --wait=false {objects}"),
        &[],
    )
    .map(drop)
}

fn epoch(installation: &Installation) -> String {
    let status = shell(installation, "shardway status -o json || true", &[]).unwrap_or_default();
    let status: serde_json::Value = serde_json::from_str(&status).unwrap_or_default();
    let is_leader = status["operator"]["raft"]["role"] == "leader";
    status["operator"]["epoch"]
        .as_str()
        .filter(|epoch| is_leader && !epoch.trim_matches('0').is_empty())
        .unwrap_or_default()
        .to_owned()
}

/// Deletes pods, and returns when a change is served in a new history.
fn lose(
    installation: &Installation,
    ordinals: &[u32],
    with_volumes: bool,
) -> anyhow::Result<Duration> {
    let (before, started) = (epoch(installation), Instant::now());
    delete_pods(installation, ordinals, with_volumes)?;
    wait("a new history", || {
        std::thread::sleep(Duration::from_secs(1));
        Ok(![String::new(), before.clone()].contains(&epoch(installation)))
    })?;
    installation.check_new_route()?;
    println!(
        "      changes arrive again after {:.0} s",
        started.elapsed().as_secs_f64()
    );
    Ok(started.elapsed())
}

fn ensure_history(installation: &Installation) -> anyhow::Result<()> {
    let revisions = shell(installation, "shardway revisions --last=1000", &[])?;
    ensure!(
        revisions.contains("(restored)"),
        "the history is lost:\n{revisions}"
    );
    Ok(())
}

pub(crate) fn volumes_lost(installation: &Installation, after: Duration) -> anyhow::Result<bool> {
    check(installation, after, || {
        ensure!(
            lose(installation, &[0, 1], true)? <= RECOVERY_TIME_MAX,
            "that is more than {RECOVERY_TIME_MAX:?}"
        );
        ensure_history(installation)?;
        wait_until_healthy(installation)?;
        runbook::run(
            installation,
            "lost-majority",
            "The volumes are lost, and the pods run again",
            &[],
        )
        .map(drop)
    })
}

/// A quota keeps the deleted pods away.
pub(crate) fn majority_stuck(installation: &Installation, after: Duration) -> anyhow::Result<bool> {
    check(installation, after, || {
        ensure!(
            shell(installation, "shardway recover", &[]).is_err(),
            "recover has accepted a living majority"
        );
        installation.cluster.kubectl(&[
            "create",
            "quota",
            "stuck",
            "-n",
            NAMESPACE,
            "--hard=pods=1",
        ])?;
        let recovered = delete_pods(installation, &[0, 2], false).and_then(|()| {
            wait("the loss of the leader", || {
                Ok(shell(installation, "sleep 1; shardway recover --dry-run", &[]).is_ok())
            })?;
            runbook::run(
                installation,
                "lost-majority",
                "The pods cannot come back",
                &[],
            )?;
            installation.check_new_route()
        });
        installation
            .cluster
            .kubectl(&["delete", "quota", "stuck", "-n", NAMESPACE])?;
        recovered.and_then(|()| ensure_history(installation))
    })
}

pub(crate) fn state_lost(installation: &Installation, after: Duration) -> anyhow::Result<bool> {
    check(installation, after, || {
        runbook::run(installation, "lost-state", "Before: take a backup", &[])?;
        lose(installation, &[0, 1, 2], true)?;
        ensure!(
            ensure_history(installation).is_err(),
            "a volume has survived"
        );
        runbook::run(installation, "lost-state", "Afterwards: restore it", &[])?;
        ensure_history(installation)
    })
}

pub(crate) fn replicas_scaled(
    installation: &Installation,
    after: Duration,
) -> anyhow::Result<bool> {
    check(installation, after, || {
        ["1", "3", "5", "3"].into_iter().try_for_each(|replicas| {
            runbook::run(
                installation,
                "replicas",
                "Change the number",
                &[("REPLICAS", replicas)],
            )?;
            wait_until_healthy(installation)
        })
    })
}

pub(crate) fn without_volumes(
    installation: &Installation,
    after: Duration,
) -> anyhow::Result<bool> {
    let follow = |section| {
        let before = epoch(installation);
        runbook::run(installation, "replicas", section, &[])?;
        wait_until_healthy(installation)?;
        ensure!(
            epoch(installation) == before,
            "the update has lost the majority"
        );
        Ok(())
    };
    check(installation, after, || {
        follow("Remove the volumes")?;
        let claims = "kubectl -n $NS get pods -o jsonpath='{..persistentVolumeClaim.claimName}' -l app.kubernetes.io/component=operator";
        let claims = shell(installation, claims, &[])?;
        ensure!(claims.is_empty(), "pods still have the volumes {claims}");
        lose(installation, &[1, 2], false)?;
        wait_until_healthy(installation)?;
        follow("Add the volumes")
    })
}

/// An etcd beside that of Kubernetes.
struct Etcd(Child);

impl Etcd {
    const PORT: u16 = 2479;

    fn start(installation: &Installation) -> anyhow::Result<Self> {
        let (cluster, url) = (
            &installation.cluster,
            format!("http://{NODE}:{}", Self::PORT),
        );
        let data = cluster.state().join("store");
        let _ = std::fs::remove_dir_all(&data);
        let mut etcd = cluster.command(cluster.bin().join("etcd"));
        etcd.arg("--data-dir")
            .arg(data)
            .arg("--listen-peer-urls=http://127.0.0.1:2480");
        etcd.args([
            "--listen-client-urls",
            &url,
            "--advertise-client-urls",
            &url,
        ]);
        Ok(Self(etcd.stderr(Stdio::null()).spawn()?))
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

pub(crate) fn store_changed(installation: &Installation, after: Duration) -> anyhow::Result<bool> {
    let _etcd = Etcd::start(installation)?;
    shell(
        installation,
        "kubectl -n $NS delete secret shardway-etcd --ignore-not-found",
        &[],
    )?;
    check(installation, after, || {
        runbook::run(
            installation,
            "change-store",
            "Create the Secret for etcd",
            &[],
        )?;
        for store in [&*format!("etcd://{NODE}:{}/shardway", Etcd::PORT), "raft"] {
            runbook::run(installation, "change-store", "Move", &[("STORE", store)])?;
            wait_until_healthy(installation)?;
            ensure!(
                shell(installation, "shardway status", &[])?
                    .contains(&format!("{} leader", &store[..4])),
                "the store is not {store}"
            );
            ensure_history(installation)?;
        }
        Ok(())
    })
}
