//! Runs cargo for the programs of a release.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, ensure};
use perf_cluster::run::output;

use crate::arch::Arch;
use crate::release::Release;

/// Each program, with its package.
pub(crate) const PROGRAMS: [(&str, &str); 3] = [
    ("operator", "operator"),
    ("shard-proxy", "shard-proxy"),
    ("shardway", "operator-cli"),
];

/// A profile of cargo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Profile {
    /// Full optimisation, for publishing
    Dist,
    /// Less optimisation
    Release,
    /// No optimisation, to test this command
    Debug,
}

impl Profile {
    pub(crate) fn gzip_level(self) -> u8 {
        if self == Self::Dist { 6 } else { 1 }
    }

    /// The name of cargo's profile for a build, and of its folder.
    fn names(self, build: Build) -> (&'static str, &'static str) {
        match (self, build) {
            (Self::Dist, Build::Shard) => ("dist", "dist"),
            (Self::Dist, Build::Control) => ("dist-control", "dist-control"),
            (Self::Release, _) => ("release", "release"),
            (Self::Debug, _) => ("dev", "debug"),
        }
    }
}

/// Programs that cargo compiles together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// Alone, because features that the operator enables in common dependencies make requests more expensive.
    Shard,
    /// The operator and the command line.
    Control,
}

impl Build {
    pub(crate) const ALL: [Self; 2] = [Self::Shard, Self::Control];

    /// Each program of this build, with its package.
    pub(crate) fn programs(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        PROGRAMS
            .into_iter()
            .filter(move |(name, _)| (*name == "shard-proxy") == (self == Self::Shard))
    }

    /// The arguments of cargo that select the programs. The build and the SBOM must use the same ones, because they decide the features.
    pub(crate) fn selection(self, arch: Arch) -> Vec<String> {
        let packages = self
            .programs()
            .map(|(_, package)| format!("--package={package}"));
        let rest = [
            "--locked".into(),
            format!("--target={}", arch.rust_target()),
        ];
        packages.chain(rest).collect()
    }
}

/// Compiles with these further flags of rustc, and returns the folder of cargo's results.
pub(crate) fn compile(
    release: &Release,
    arch: Arch,
    profile: Profile,
    build: Build,
    flags: &[String],
) -> anyhow::Result<PathBuf> {
    let target = arch.rust_target();
    let (profile, folder) = profile.names(build);
    let mut cargo = release.cargo();
    cargo.args(["build", "--profile", profile]);
    cargo.args(build.selection(arch));
    if !arch.is_native() {
        let mut rustup = Command::new("rustup");
        rustup.current_dir(&release.root);
        output(rustup.args(["target", "add", &target]))?;
        let variable = format!("CARGO_TARGET_{}_LINKER", target.replace('-', "_"));
        cargo.env(variable.to_uppercase(), format!("{}-gcc", arch.triplet()));
    }
    // Messages of panics must not contain the folders of this machine. This also replaces RUSTFLAGS, which could select a newer CPU.
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(std::env::home_dir()?.join(".cargo")));
    let home = home.context("find the folder of cargo; set CARGO_HOME")?;
    let remapped = [(&home, "cargo"), (&release.target, "target")]
        .map(|(from, to)| format!("--remap-path-prefix={}={to}", from.display()));
    let flags = [&remapped, flags].concat();
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    let status = cargo.status().context("start cargo")?;
    ensure!(status.success(), "cargo build ended with {status}");
    Ok(release.target.join(target).join(folder))
}
