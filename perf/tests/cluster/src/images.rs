//! Imports images into the cluster. There is no registry, so pods can use only imported images.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use crate::Cluster;
use crate::archive::Image;
use crate::containerd::{PAUSE, ctr};
use crate::layout::Layout;
use crate::suite::Suite;

/// Image of the cluster's DNS.
pub(crate) const COREDNS: &str = "registry.k8s.io/coredns/coredns:v1.12.2";
/// Prefix of the conformance suites' backends.
const ECHO: &str = "registry.k8s.io/gateway-api/";

/// Imports the images of the cluster and of the conformance suite. Their archives are cached for the next cluster.
pub(crate) fn load_own(cluster: &Cluster) -> anyhow::Result<()> {
    for (program, names) in [
        ("pause", vec![PAUSE.to_owned()]),
        ("coredns", vec![COREDNS.to_owned()]),
        ("echo-basic", echo_names(cluster, Suite::V1_6_3)?),
    ] {
        let archive = cached_archive(cluster, program, names)?;
        import(cluster, &archive).with_context(|| format!("import the image of {program}"))?;
    }
    Ok(())
}

/// Imports the backend of a conformance suite. That of v1.6.3 replaces the backends of v1.7.0.
///
/// # Errors
/// Returns an error if the suite is not built, or if the cluster is not up.
pub(crate) fn load_suite(cluster: &Cluster, suite: Suite) -> anyhow::Result<()> {
    let archive = cached_archive(cluster, "echo-basic", echo_names(cluster, suite)?)?;
    import(cluster, &archive).context("import the image of echo-basic")
}

/// Imports the authorizer of our own conformance tests.
pub(crate) fn load_authorizer(cluster: &Cluster) -> anyhow::Result<()> {
    let archive = cached_archive(
        cluster,
        "authorizer",
        vec!["shardway.dev/conformance/authorizer:v1".into()],
    )?;
    import(cluster, &archive).context("import the image of the authorizer")
}

/// The image archive of a program. It is written again if the program or the names changed.
fn cached_archive(cluster: &Cluster, program: &str, names: Vec<String>) -> anyhow::Result<PathBuf> {
    let folder = cluster.home().join("images");
    fs::create_dir_all(&folder)?;
    let archive = folder.join(format!("{program}.tar"));
    let stamp = folder.join(format!("{program}.stamp"));
    let program = cluster.bin().join(program);
    let metadata = fs::metadata(&program).with_context(|| format!("read {}", program.display()))?;
    let expected = format!("{} {:?} {names:?}", metadata.len(), metadata.modified()?);
    if !archive.exists() || fs::read_to_string(&stamp).ok().as_ref() != Some(&expected) {
        let _ = fs::remove_file(&stamp);
        fs::write(&archive, Image::of_go(names, program).archive(&folder)?)?;
        fs::write(&stamp, expected)?;
    }
    Ok(archive)
}

/// Builds an image of programs and imports it. `name` must have a tag. The first program is the entrypoint.
///
/// # Errors
/// Returns an error if the name has no tag, if a file cannot be read, or if the cluster is not up.
pub fn load(cluster: &Cluster, name: &str, programs: &[PathBuf]) -> anyhow::Result<()> {
    if Layout::of(cluster).is_none() {
        bail!("the cluster is not up");
    }
    let folder = cluster.state().join("images");
    fs::create_dir_all(&folder)?;
    let archive = folder.join("import.tar");
    save(&archive, name, programs)?;
    import(cluster, &archive).with_context(|| format!("import the image {name}"))?;
    fs::remove_file(&archive)?;
    Ok(())
}

/// Writes an image of programs to a file, which `docker load` and `ctr images import` read.
///
/// # Errors
/// Returns an error if the name has no tag, or if a file cannot be read or written.
pub fn save(file: &Path, name: &str, programs: &[PathBuf]) -> anyhow::Result<()> {
    let has_tag = name
        .rsplit_once(':')
        .is_some_and(|(_, tag)| !tag.is_empty() && !tag.contains('/'));
    if !has_tag {
        bail!("image name {name} has no tag; use NAME:TAG");
    }
    let file = std::path::absolute(file)?;
    let folder = file
        .parent()
        .context("the path of the archive is a folder")?;
    let content = Image::of_rust(&full_name(name), programs)
        .archive(folder)
        .with_context(|| format!("build the image {name}"))?;
    fs::write(&file, content).with_context(|| format!("write {}", file.display()))
}

/// Names of the images in the cluster.
///
/// # Errors
/// Returns an error if the cluster is not up.
pub fn list(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    let first = cluster.nodes().next().context("the cluster has no node")?;
    let text = ctr(cluster, first, &["images", "list", "--quiet"])?;
    let mut names: Vec<String> = text
        .lines()
        .filter(|name| !name.starts_with("sha256:") && !name.contains('@'))
        .map(str::to_owned)
        .collect();
    names.sort();
    Ok(names)
}

/// Imports an image archive on each node.
///
/// # Errors
/// Returns an error if the archive is invalid, or if the cluster is not up.
pub fn import(cluster: &Cluster, archive: &Path) -> anyhow::Result<()> {
    let arguments = ["images", "import", &archive.to_string_lossy()];
    cluster
        .nodes()
        .try_for_each(|node| ctr(cluster, node, &arguments).map(drop))
}

/// Names of a suite's backends, with each tag in its manifests.
fn echo_names(cluster: &Cluster, suite: Suite) -> anyhow::Result<Vec<String>> {
    let file = suite.images(cluster);
    let text = fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
    Ok(text
        .lines()
        .filter(|name| name.starts_with(ECHO))
        .map(str::to_owned)
        .collect())
}

/// The full name of an image, as kubelet uses it: `a:1` is `docker.io/library/a:1`.
fn full_name(name: &str) -> String {
    match name.split_once('/') {
        Some((registry, _)) if registry.contains(['.', ':']) || registry == "localhost" => {
            name.to_owned()
        }
        Some(_) => format!("docker.io/{name}"),
        None => format!("docker.io/library/{name}"),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_name_without_a_tag_is_an_error() {
        for name in ["a", "host:5000/a", "a:"] {
            let error = save(Path::new("/nowhere/a.tar"), name, &[]).unwrap_err();
            assert!(error.to_string().contains("use NAME:TAG"), "{error}");
        }
    }

    #[test]
    fn a_short_name_is_completed() {
        for (short, full) in [
            ("a:1", "docker.io/library/a:1"),
            ("shardway/operator:dev", "docker.io/shardway/operator:dev"),
            ("ghcr.io/a/b:1", "ghcr.io/a/b:1"),
            ("localhost/a:1", "localhost/a:1"),
            ("host:5000/a:1", "host:5000/a:1"),
        ] {
            assert_eq!(full_name(short), full);
        }
    }
}
