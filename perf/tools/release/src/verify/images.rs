//! Reads the image archives with skopeo, and starts their programs with the libraries of the image.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use perf_cluster::oci;
use perf_cluster::run::output;
use serde_json::Value;

use super::{Emulator, can_run};
use crate::arch::Arch;
use crate::files;
use crate::images::IMAGES;
use crate::release::{Release, VERSION};

/// Tests all images of an architecture. Returns the folder of an unpacked one, which is below `scratch`.
pub(super) fn test(release: &Release, arch: Arch, scratch: &Path) -> anyhow::Result<PathBuf> {
    let sbom = files::read_text(&release.sbom(arch))?;
    let mut root = PathBuf::new();
    for image in &IMAGES {
        let archive = release.image_archive(image.name, arch);
        let (name, folder) = (image.name, scratch.join(image.name));
        root = folder.join("root");
        let oci = inspect("oci-archive", &archive)?;
        let digest = oci["Digest"].as_str().context("skopeo printed no digest")?;
        ensure!(
            sbom.contains(digest.trim_start_matches("sha256:")),
            "the SBOM does not have the digest of {name}"
        );
        for found in [&oci, &inspect("docker-archive", &archive)?] {
            let found = &found["Architecture"];
            ensure!(found == arch.name(), "{name} is for {found}");
        }
        unpack(&release.index_archive(name), arch, &folder, &root)?;
        let selected = oci::sha256(&files::read(&folder.join("manifest.json"))?)?;
        ensure!(
            digest == format!("sha256:{selected}"),
            "the index of {name} has another image for {arch} than its own archive"
        );
        for path in files::below(&root)? {
            let mode = root.join(&path).metadata()?.permissions().mode();
            ensure!(
                mode & 0o7 == (mode >> 6) & 0o5,
                "/{path} in {name} has the mode {mode:o}, which does not work for every user"
            );
        }
        if can_run(arch) {
            let version = output(entrypoint(name, arch, &root).arg("--version"))?;
            ensure!(version.contains(VERSION), "{name} prints {version}");
        }
    }
    Ok(root)
}

/// The full name that an archive gives its image.
pub(super) fn name(archive: &Path) -> anyhow::Result<String> {
    let mut tar = Command::new("tar");
    let manifest = output(tar.arg("-xOf").arg(archive).arg("manifest.json"))?;
    let manifest: Value = serde_json::from_str(&manifest)?;
    let name = manifest[0]["RepoTags"][0].as_str();
    Ok(name.context("the image has no name")?.to_owned())
}

fn inspect(format: &str, archive: &Path) -> anyhow::Result<Value> {
    let source = format!("{format}:{}", archive.display());
    let text = output(Command::new("skopeo").args(["inspect", &source]))?;
    Ok(serde_json::from_str(&text)?)
}

/// Unpacks the layers of one architecture into `root`. skopeo verifies their digests.
fn unpack(archive: &Path, arch: Arch, folder: &Path, root: &Path) -> anyhow::Result<()> {
    let mut skopeo = Command::new("skopeo");
    skopeo.args(["--insecure-policy", "--override-arch", arch.name(), "copy"]);
    skopeo.arg(format!("oci-archive:{}", archive.display()));
    output(skopeo.arg(format!("dir:{}", folder.display())))?;
    let manifest: Value = serde_json::from_slice(&files::read(&folder.join("manifest.json"))?)?;
    for layer in manifest["layers"].as_array().into_iter().flatten() {
        let digest = layer["digest"].as_str().unwrap_or_default();
        files::unpack(&folder.join(digest.trim_start_matches("sha256:")), root)?;
    }
    Ok(())
}

/// A command that starts a program of an unpacked image with the loader and the libraries of that image.
fn entrypoint(name: &str, arch: Arch, root: &Path) -> Command {
    let mut command = if arch.is_native() {
        let mut loader = Command::new(root.join(arch.loader()));
        loader.args(["--inhibit-cache", "--library-path"]);
        loader.arg(root.join("lib").join(arch.triplet()));
        loader
    } else {
        let root = root.to_owned();
        let [qemu, arguments @ ..] = Emulator { arch, root }.words();
        let mut qemu = Command::new(qemu);
        qemu.args(arguments);
        qemu
    };
    command
        .env_clear()
        .arg(root.join("usr/local/bin").join(name));
    command
}
