//! Tests the finished files as a user gets them.

mod cluster;
mod console;
mod images;
mod tarball;

use std::path::PathBuf;
use std::process::Command;

use anyhow::ensure;
use perf_testing::skip_part;

use crate::arch::Arch;
use crate::checksums;
use crate::release::{Release, stage};

/// Runs all tests. `no_cluster` is the reason to skip the test in a cluster.
pub(crate) fn all(release: &Release, no_cluster: Option<&str>) -> anyhow::Result<()> {
    let architectures = release.architectures();
    ensure!(
        !architectures.is_empty(),
        "{} has no tarball; run `cargo xtask release` without --test-only",
        release.out.display()
    );
    stage("test: checksums", || checksums::verify(&release.out))?;
    for &arch in &architectures {
        let scratch = tarball::public_folder()?;
        let root = stage(&format!("test: {arch}: images"), || {
            images::test(release, arch, scratch.path())
        })?;
        if can_run(arch) {
            let emulator = (!arch.is_native()).then_some(Emulator { arch, root });
            stage(&format!("test: {arch}: tarball"), || {
                tarball::test(release, arch, emulator.as_ref())
            })?;
        } else {
            let qemu = arch.qemu();
            skip_part(&format!(
                "running the programs for {arch}: {qemu} is missing; install qemu-user"
            ));
        }
    }
    let native = architectures.into_iter().find(|arch| arch.is_native());
    match (no_cluster, native) {
        (None, Some(arch)) => return stage("test: cluster", || cluster::test(release, arch)),
        (Some(reason), _) => skip_part(&format!("test in a cluster: {reason}")),
        (None, None) => skip_part("test in a cluster: no image is for this machine"),
    }
    Ok(())
}

/// qemu for the programs of another architecture.
#[derive(Debug)]
struct Emulator {
    arch: Arch,
    /// An unpacked image, which has the libraries.
    root: PathBuf,
}

impl Emulator {
    /// The words of a command line before the program.
    fn words(&self) -> [String; 3] {
        let qemu = format!("/usr/bin/{}", self.arch.qemu());
        [qemu, "-L".into(), self.root.display().to_string()]
    }
}

fn can_run(arch: Arch) -> bool {
    let mut qemu = Command::new(format!("/usr/bin/{}", arch.qemu()));
    arch.is_native() || qemu.arg("--version").output().is_ok()
}

/// A curl command in the output of `shardway up`, changed so that it fails for a status of 400 or more.
fn strict_curl(line: &str) -> Option<String> {
    let arguments = line.strip_prefix("curl ")?;
    Some(format!(
        "curl --fail --show-error --noproxy '*' --max-time 30 {arguments}"
    ))
}
