//! Installs the packaged chart with the image archives in the test cluster, and runs the image `shardway` there.
//!
//! The cluster has no registry, so the test also proves that the chart names the images of the archives.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use perf_cluster::install::{self, NAMESPACE, RELEASE};
use perf_cluster::run::{output, wait};
use perf_cluster::{Cluster, down, up};
use serde_json::json;

use super::tarball::public_folder;
use super::{console, images, strict_curl};
use crate::arch::Arch;
use crate::files;
use crate::images::IMAGES;
use crate::release::{Release, stage, top_folder};

const TIMEOUT: Duration = Duration::from_secs(300);
/// A user that the images do not know, from the range that OpenShift assigns.
const USER: u32 = 1_000_680_000;

pub(super) fn test(release: &Release, arch: Arch) -> anyhow::Result<()> {
    let cluster = release.cluster()?;
    let program = std::env::current_exe()?;
    let harness = program
        .parent()
        .context("find the folder of this program")?;
    // An interrupted test leaves a cluster with old images.
    down::down(&cluster)?;
    let result = up::up(&cluster, harness).and_then(|()| steps(release, arch, &cluster));
    // Also after a failure.
    let removed = down::down(&cluster);
    result.and(removed)
}

fn steps(release: &Release, arch: Arch, cluster: &Cluster) -> anyhow::Result<()> {
    let scratch = public_folder()?;
    files::unpack(&release.tarball(arch), scratch.path())?;
    let top = scratch.path().join(top_folder(arch));
    let quickstart = top.join("api/examples/quickstart");
    stage("test: cluster: import", || {
        let mut archives = IMAGES
            .iter()
            .map(|image| release.image_archive(image.name, arch));
        archives.try_for_each(|archive| perf_cluster::images::import(cluster, &archive))
    })?;
    let result = stage("test: cluster: chart", || {
        install_chart(release, cluster)?;
        serve_quickstart(cluster, &quickstart)?;
        serve_console(cluster)
    })
    .and_then(|()| {
        stage("test: cluster: image shardway", || {
            let image = images::name(&release.image_archive("shardway", arch))?;
            run_image(cluster, &image, &quickstart, scratch.path())
        })
    });
    result.map_err(|error| anyhow::anyhow!("{error:#}\n{}", state(cluster)))
}

fn install_chart(release: &Release, cluster: &Cluster) -> anyhow::Result<()> {
    let crds = cluster.crds().join("standard");
    cluster.kubectl(&["apply", "--server-side", "-f", &crds.to_string_lossy()])?;
    cluster.kubectl(&["wait", "--for=condition=Established", "crd", "--all"])?;
    let mut helm = cluster.command(cluster.bin().join("helm"));
    helm.args(["install", RELEASE]).arg(release.chart());
    helm.args(["--namespace", NAMESPACE, "--create-namespace", "--wait"]);
    helm.arg(format!("--timeout={}s", TIMEOUT.as_secs()));
    helm.arg("--set=console.enabled=true");
    for part in ["operator", "pool", "console"] {
        helm.arg(format!("--set={part}.securityContext.runAsUser={USER}"));
    }
    output(&mut helm)?;
    install::wait_shards_ready(cluster)?;
    let users = "-o=jsonpath={.items[*].spec.securityContext.runAsUser}";
    let users = cluster.kubectl(&["get", "pods", "-n", NAMESPACE, users])?;
    let is_arbitrary = users.split(' ').all(|user| user == USER.to_string());
    ensure!(is_arbitrary, "the pods run as {users}, not as {USER}");
    Ok(())
}

fn serve_quickstart(cluster: &Cluster, quickstart: &Path) -> anyhow::Result<()> {
    cluster.kubectl(&["apply", "-f", &quickstart.to_string_lossy()])?;
    wait(
        "get a response from the Gateway team-a/web",
        TIMEOUT,
        || {
            std::thread::sleep(Duration::from_millis(500));
            let address = "-o=jsonpath={.status.addresses[*].value}";
            let address = cluster.kubectl(&["get", "gateway", "web", "-n", "team-a", address])?;
            let Some(address) = address.split_whitespace().next() else {
                return Ok(false);
            };
            let mut curl = cluster.command("curl");
            curl.args(["--fail", "--max-time", "2", "-H", "Host: shop.team-a.test"]);
            let response = output(curl.arg(format!("http://{address}/")));
            std::thread::sleep(Duration::from_millis(500));
            Ok(response.is_ok_and(|body| body.contains("shop-v")))
        },
    )
}

fn serve_console(cluster: &Cluster) -> anyhow::Result<()> {
    let (service, address) = (
        format!("service/{RELEASE}-console"),
        "-o=jsonpath={.spec.clusterIP}",
    );
    let address = cluster.kubectl(&["get", &service, "-n", NAMESPACE, address])?;
    console::serves_page(&format!("http://{address}"), || cluster.command("curl"))
}

/// Runs the equivalents of `docker run --network host --user USER -v FOLDER:/manifests:ro IMAGE check|up /manifests`.
fn run_image(cluster: &Cluster, image: &str, folder: &Path, scratch: &Path) -> anyhow::Result<()> {
    let container = |command: &str| {
        json!({
            "name": command,
            "image": image,
            "args": [command, "/manifests"],
            "volumeMounts": [{"name": "manifests", "mountPath": "/manifests", "readOnly": true}],
        })
    };
    let pod = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "shardway", "namespace": "default"},
        "spec": {
            "hostNetwork": true,
            "restartPolicy": "Never",
            "automountServiceAccountToken": false,
            "securityContext": {"runAsUser": USER, "runAsGroup": 0},
            "initContainers": [container("check")],
            "containers": [container("up")],
            "volumes": [{"name": "manifests", "hostPath": {"path": folder}}],
        },
    });
    let file = scratch.join("pod.json");
    files::write(&file, pod.to_string())?;
    cluster.kubectl(&["apply", "-f", &file.to_string_lossy()])?;
    let mut log = String::new();
    let ready = wait("wait for the line `up: ready`", TIMEOUT, || {
        std::thread::sleep(Duration::from_millis(500));
        let phase = cluster.kubectl(&["get", "pod", "shardway", "-o=jsonpath={.status.phase}"])?;
        let logs = |container| cluster.kubectl(&["logs", "shardway", "-c", container]);
        log = ["check", "up"]
            .map(|name| logs(name).unwrap_or_default())
            .concat();
        ensure!(phase != "Failed", "the pod has failed");
        Ok(log.lines().any(|line| line.starts_with("up: ready")))
    });
    // The certificates that other commands name are inside the container.
    let mut commands = log.lines().filter_map(strict_curl);
    let curl = commands.find(|line| !line.contains("--cacert"));
    let answered = ready.and_then(|()| {
        let curl = curl.context("there is no line that begins with `curl `")?;
        let mut shell = cluster.command("sh");
        output(shell.args(["-c", &curl]))
    });
    if let Err(error) = answered {
        bail!("{error:#}\nthe pod printed:\n{log}");
    }
    Ok(())
}

/// Pods, warnings and the last lines of the logs, because the cluster is removed after a failure.
fn state(cluster: &Cluster) -> String {
    let ours = "--selector=app.kubernetes.io/name in (shardway,shardway-shard,shardway-console)";
    let commands: [&[&str]; 3] = [
        &["get", "pods,gateways", "-A"],
        &["get", "events", "-A", "--field-selector=type=Warning"],
        &["logs", "-n", NAMESPACE, ours, "--tail=10", "--prefix"],
    ];
    let texts = commands.map(|arguments| cluster.kubectl(arguments));
    texts
        .map(|text| text.unwrap_or_else(|error| format!("{error:#}\n")))
        .concat()
}
