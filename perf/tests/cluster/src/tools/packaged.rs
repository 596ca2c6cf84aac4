//! Takes programs from conda-forge, where a build from source would take many minutes.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, bail};
use perf_conda::Packages;

use super::{KUBERNETES, Module};
use crate::Cluster;
use crate::progress::Progress;

/// With the value `newest`, Kubernetes is built from its Go module, which is newer than the packages.
const VERSION_VARIABLE: &str = "SHARDWAY_KUBERNETES";

/// The packages that replace a module on this machine.
pub(super) fn packages_for(module: &Module) -> anyhow::Result<Option<Packages>> {
    let wants_newest = match std::env::var(VERSION_VARIABLE).unwrap_or_default().as_str() {
        "" => false,
        "newest" => module.name == KUBERNETES,
        other => bail!("{VERSION_VARIABLE} is {other:?}; set it to `newest`, or unset it"),
    };
    Ok(module
        .packages
        .filter(|_| !wants_newest && perf_conda::is_available()))
}

/// Puts the programs of `module` from `packages` into [`Cluster::bin`], unless they are there.
pub(super) fn link(
    cluster: &Cluster,
    module: &Module,
    packages: Packages,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    let (stamp, origin) = (module.stamp(cluster), packages.specs().join("\n"));
    if fs::read_to_string(&stamp).is_ok_and(|found| found == origin) && module.is_built(cluster) {
        return Ok(());
    }
    let installed = packages.install(&cluster.home().join("conda"))?;
    fs::create_dir_all(cluster.bin())?;
    // After an interruption, the stamp must not exist.
    let _ = fs::remove_file(&stamp);
    for (program, _) in module.programs {
        let to = cluster.bin().join(program);
        // A running program keeps its old file.
        let _ = fs::remove_file(&to);
        fs::hard_link(installed.join(program), &to)
            .with_context(|| format!("link {}", to.display()))?;
    }
    fs::write(&stamp, origin)?;
    progress.done(&format!("installed {} from conda-forge", module.name));
    Ok(())
}

/// An etcd with which the API server cannot stream lists. `None` if the machine has no micromamba.
///
/// # Errors
/// Returns the error of micromamba.
pub fn old_etcd(cluster: &Cluster) -> anyhow::Result<Option<PathBuf>> {
    program(cluster, perf_conda::OLD_ETCD, "etcd")
}

/// Helm 4. `None` if the machine has no micromamba.
///
/// # Errors
/// Returns the error of micromamba.
pub fn helm_4(cluster: &Cluster) -> anyhow::Result<Option<PathBuf>> {
    program(cluster, perf_conda::HELM_4, "helm")
}

fn program(cluster: &Cluster, packages: Packages, name: &str) -> anyhow::Result<Option<PathBuf>> {
    if !perf_conda::is_available() {
        return Ok(None);
    }
    let _lock = cluster.lock()?;
    let installed = packages.install(&cluster.home().join("conda"))?;
    Ok(Some(installed.join(name)))
}
