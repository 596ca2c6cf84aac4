//! Installs Shardway in a cluster: the CRDs of the Gateway API, images of our programs, and the chart.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, bail};

use crate::progress::Progress;
use crate::run::{output, wait};
use crate::{Cluster, images};

/// Name of the Helm release.
pub const RELEASE: &str = "shardway";
/// Namespace of the release.
pub const NAMESPACE: &str = "shardway-system";
/// Name of the chart's default ShardPool.
pub const POOL: &str = "default";
/// Tag of images for manual use. The installation uses [`Package::tag`], because Kubernetes would not replace pods with an unchanged
/// tag.
pub const TAG: &str = "dev";
/// Time for all pods to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(180);
/// Time for an update of the shards. Each waits twice for the load balancer.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(600);
/// Our programs and the repositories of their images.
const IMAGES: &[(&str, &str)] = &[
    ("operator", "shardway/operator"),
    ("shard-proxy", "shardway/shard-proxy"),
];
/// The value of the chart with which an installation also needs [`CONSOLE_IMAGE`].
const WITH_CONSOLE: &str = "console.enabled=true";
/// The program of the console, and the repository of its image.
const CONSOLE_IMAGE: (&str, &str) = ("shardway", "shardway/shardway");

/// Sources and settings of an installation.
#[derive(Debug, Clone)]
pub struct Package {
    /// Root of the repository, which contains the chart.
    pub root: PathBuf,
    /// Folder with the programs `operator` and `shard-proxy`, and for the console `shardway`.
    pub programs: PathBuf,
    /// Values of the chart as `key=value`, for `helm --set`.
    pub values: Vec<String>,
}

impl Package {
    /// Folder of the chart.
    #[must_use]
    pub fn chart(&self) -> PathBuf {
        self.root.join("helm/shardway")
    }

    /// The tag of a program's image. It is different for each build.
    ///
    /// # Errors
    /// Returns an error if the program is not built.
    pub fn tag(&self, program: &str) -> anyhow::Result<String> {
        let file = self.programs.join(program);
        let metadata =
            fs::metadata(&file).with_context(|| format!("{} is not built", file.display()))?;
        let written = metadata.modified()?.duration_since(UNIX_EPOCH)?;
        Ok(format!(
            "{TAG}-{:x}-{:x}",
            metadata.len(),
            written.as_millis()
        ))
    }

    /// Imports missing images.
    fn load(&self, cluster: &Cluster, needed: &[(&str, &str)]) -> anyhow::Result<()> {
        let existing = images::list(cluster)?;
        for (program, repository) in needed {
            let name = format!("{repository}:{}", self.tag(program)?);
            if !existing.iter().any(|image| image.ends_with(&name)) {
                images::load(cluster, &name, &[self.programs.join(program)])?;
            }
        }
        Ok(())
    }
}

/// Installs or upgrades Shardway, and waits until it is ready.
///
/// # Errors
/// Returns an error if a program is not built, if the cluster is not up, or if pods do not become ready. The error contains the output
/// of Helm and the logs of the pods.
pub fn install(cluster: &Cluster, package: &Package) -> anyhow::Result<()> {
    let crds = cluster.crds().join("experimental");
    install_with(cluster, package, &crds)
}

/// As [`install`], with the CRDs of the Gateway API in a folder.
pub(crate) fn install_with(
    cluster: &Cluster,
    package: &Package,
    crds: &Path,
) -> anyhow::Result<()> {
    let mut progress = Progress::new();
    gateway_api_of(cluster, crds)?;
    progress.done("CRDs of the Gateway API");
    package.load(cluster, IMAGES)?;
    progress.done("images");
    namespace(cluster)?;
    upgrade(cluster, package, &[])?;
    progress.done("helm upgrade --install");
    wait_shards_ready(cluster)?;
    progress.done("shards are ready");
    Ok(())
}

/// Uninstalls the release.
///
/// # Errors
/// Returns the error of Helm.
pub fn uninstall(cluster: &Cluster) -> anyhow::Result<()> {
    let mut helm = cluster.command(cluster.bin().join("helm"));
    helm.args(["uninstall", RELEASE, "--namespace", NAMESPACE, "--wait"]);
    output(&mut helm).map(drop)
}

/// Applies the Gateway API's CRDs for the conformance suite: the experimental channel of the suite's version.
///
/// # Errors
/// Returns the error of the API server.
pub fn gateway_api(cluster: &Cluster) -> anyhow::Result<()> {
    gateway_api_of(cluster, &cluster.crds().join("experimental"))
}

fn gateway_api_of(cluster: &Cluster, folder: &Path) -> anyhow::Result<()> {
    cluster.kubectl(&["apply", "--server-side", "-f", &text(folder)])?;
    cluster
        .kubectl(&[
            "wait",
            "--for=condition=Established",
            "--timeout=60s",
            "crd/gatewayclasses.gateway.networking.k8s.io",
            "crd/gateways.gateway.networking.k8s.io",
            "crd/httproutes.gateway.networking.k8s.io",
        ])
        .map(drop)
}

/// Builds images of our programs and imports them with a tag.
///
/// # Errors
/// Returns an error if a program is not built, or if the cluster is not up.
pub fn load_images(cluster: &Cluster, programs: &Path, tag: &str) -> anyhow::Result<()> {
    for (program, repository) in IMAGES {
        let file = programs.join(program);
        if !file.exists() {
            bail!("{} is not built", file.display());
        }
        images::load(cluster, &format!("{repository}:{tag}"), &[file])?;
    }
    Ok(())
}

/// Runs `helm upgrade --install` with additional values, and waits until the operator is ready.
///
/// # Errors
/// Returns the error of Helm, with the state of the pods.
pub fn upgrade(cluster: &Cluster, package: &Package, values: &[String]) -> anyhow::Result<()> {
    package.load(cluster, IMAGES)?;
    // If Helm was killed, its Secret remains, and the next Helm would report that another operation is in progress.
    let interrupted =
        "--selector=owner=helm,status in (pending-install,pending-upgrade,pending-rollback)";
    cluster.kubectl(&["delete", "secret", "-n", NAMESPACE, interrupted])?;
    let mut helm = cluster.command(cluster.bin().join("helm"));
    helm.args(["upgrade", "--install", RELEASE])
        .arg(package.chart())
        .args(["--namespace", NAMESPACE, "--wait"])
        .arg(format!("--timeout={}s", READY_TIMEOUT.as_secs()))
        .args([
            "--set",
            &format!("image.operator.tag={}", package.tag("operator")?),
        ])
        .args([
            "--set",
            &format!("image.shardProxy.tag={}", package.tag("shard-proxy")?),
        ]);
    for value in package.values.iter().chain(values) {
        if value.contains(WITH_CONSOLE) {
            package.load(cluster, &[CONSOLE_IMAGE])?;
            let tag = package.tag(CONSOLE_IMAGE.0)?;
            helm.args(["--set", &format!("image.console.tag={tag}")]);
        }
        helm.args(["--set", value]);
    }
    output(&mut helm)
        .with_context(|| format!("install the chart; state of the pods:\n{}", pods(cluster)))
        .map(drop)
}

/// Waits until all pods of the main pool's StatefulSet are ready. The operator creates the StatefulSet.
///
/// # Errors
/// Returns an error with the state of the pods if they do not become ready.
pub fn wait_shards_ready(cluster: &Cluster) -> anyhow::Result<()> {
    wait_pool_ready(cluster, POOL)
}

/// As [`wait_shards_ready`], for any pool.
///
/// # Errors
/// Returns an error with the state of the pods if they do not become ready.
pub fn wait_pool_ready(cluster: &Cluster, pool: &str) -> anyhow::Result<()> {
    let set = format!("statefulset/{pool}-shard");
    let timeout = format!("--timeout={}s", READY_TIMEOUT.as_secs());
    let rollout = || -> anyhow::Result<()> {
        cluster.kubectl(&["wait", "--for=create", &timeout, "-n", NAMESPACE, &set])?;
        // `kubectl rollout status` ends early while the operator holds an update.
        wait("the update", UPDATE_TIMEOUT, || {
            let set: serde_json::Value = serde_json::from_str(
                &cluster.kubectl(&["get", "-n", NAMESPACE, &set, "-o", "json"])?,
            )?;
            let (status, replicas) = (&set["status"], &set["spec"]["replicas"]);
            let counts =
                ["replicas", "updatedReplicas", "readyReplicas"].map(|field| &status[field]);
            std::thread::sleep(Duration::from_millis(500));
            Ok(
                status["observedGeneration"] == set["metadata"]["generation"]
                    && counts == [replicas; 3],
            )
        })
    };
    rollout().with_context(|| format!("wait for the shards; state of the pods:\n{}", pods(cluster)))
}

/// Creates the release's namespace, which enforces the restricted Pod Security Standard.
fn namespace(cluster: &Cluster) -> anyhow::Result<()> {
    if cluster
        .kubectl(&["get", "namespace", NAMESPACE, "-o", "name"])
        .is_err()
    {
        cluster.kubectl(&["create", "namespace", NAMESPACE])?;
    }
    cluster
        .kubectl(&[
            "label",
            "--overwrite",
            "namespace",
            NAMESPACE,
            "pod-security.kubernetes.io/enforce=restricted",
        ])
        .map(drop)
}

/// The state of the release's pods: status, warnings, and the last lines of their logs.
fn pods(cluster: &Cluster) -> String {
    let kubectl = |arguments: &[&str]| match cluster.kubectl(arguments) {
        Ok(text) => text,
        Err(error) => format!("{error:#}\n"),
    };
    let mut text = kubectl(&["get", "pods", "-n", NAMESPACE, "-o", "wide"]);
    text += &kubectl(&[
        "get",
        "events",
        "-n",
        NAMESPACE,
        "--field-selector=type=Warning",
        "--sort-by=.lastTimestamp",
    ]);
    text += &kubectl(&[
        "logs",
        "-n",
        NAMESPACE,
        "-l",
        "app.kubernetes.io/name in (shardway,shardway-console)",
        "--tail=10",
        "--prefix",
    ]);
    text += &kubectl(&[
        "logs",
        "-n",
        NAMESPACE,
        "-l",
        "app.kubernetes.io/name=shardway-shard",
        "--tail=10",
        "--prefix",
    ]);
    text
}

fn text(path: &Path) -> String {
    path.display().to_string()
}
