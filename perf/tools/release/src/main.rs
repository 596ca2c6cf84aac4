//! `cargo xtask release`: builds the files of a release, then tests them as a user gets them.
//!
//! ```text
//!   programs ─┬─ tarball ──┐
//!   crates  ──┼─ notices   ├─ SHA256SUMS ── verify: checksums, `shardway up`, images, the chart in a cluster
//!   page    ──┤            │
//!   debian  ──┴─ images ── sbom
//!   chart ─────────────────┘
//! ```
//!
//! **Invariants**
//! - Equal programs, Debian packages and sources give equal files. The only time in them is that of the commit.
//! - Images contain no file of the build machine. Libraries and CA certificates come from Debian's packages.
//! - The tests read only the finished files.
//!
//! This program publishes nothing. `.github/publish.sh` does.

#![allow(clippy::print_stdout)] // a command-line program

mod arch;
mod chart;
mod checksums;
mod compile;
mod crates;
mod debian;
mod files;
mod images;
mod notices;
mod page;
mod pgo;
mod programs;
mod release;
mod sbom;
mod tarball;
mod verify;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context, ensure};
use clap::Parser;
use perf_cluster::oci::Archive;

use crate::arch::Arch;
use crate::compile::{Build, Profile};
use crate::debian::Base;
use crate::images::Image;
use crate::page::Bundled;
use crate::pgo::Trainer;
use crate::programs::Glibc;
use crate::release::{Release, stage};

/// Builds tarballs, images, the chart, SBOMs and checksums in target/dist-release, and tests them.
#[derive(Debug, Parser)]
#[command(name = "shardway-release", bin_name = "cargo xtask release")]
struct Flags {
    /// Architectures, separated by commas
    #[arg(long, value_enum, value_delimiter = ',', default_value = "amd64,arm64")]
    arch: Vec<Arch>,

    /// Profile of cargo
    #[arg(long, value_enum, default_value = "dist")]
    profile: Profile,

    /// Package the programs in this folder instead of building them; repeat the flag for each architecture
    #[arg(long, value_name = "DIR", conflicts_with = "arch")]
    programs: Vec<PathBuf>,

    /// Prefix of the images' names, and the chart's default for image.registry, such as ghcr.io/OWNER
    #[arg(long, value_name = "PREFIX", value_parser = release::parse_registry)]
    registry: Option<String>,

    /// Address of the repository, for the labels of the images and the chart
    #[arg(long, value_name = "URL")]
    source: Option<String>,

    /// Fail unless this Git tag is `v` and the version, and CHANGELOG.md has a section for the version
    #[arg(long)]
    tag: Option<String>,

    /// Fail if a program needs a newer glibc, such as 2.34
    #[arg(long, value_name = "VERSION")]
    glibc_max: Option<Glibc>,

    /// Skip the test in a cluster
    #[arg(long)]
    no_cluster: bool,

    /// Build nothing; test the files that are in target/dist-release
    #[arg(long, conflicts_with_all = ["arch", "profile", "programs", "registry", "source", "tag", "glibc_max"])]
    test_only: bool,

    /// Only compile the programs for this machine, and copy them to this folder
    #[arg(long, value_name = "DIR", conflicts_with_all = ["arch", "programs", "test_only"])]
    compile_to: Option<PathBuf>,

    /// With --compile-to, compile only the shard, and train it with the operator and shardway-bench in this folder
    #[arg(
        long,
        value_name = "DIR",
        requires = "compile_to",
        conflicts_with = "profile",
        hide = true
    )]
    shard_trained_by: Option<PathBuf>,

    /// Root of the repository
    #[arg(long, default_value = ".", hide = true)]
    root: PathBuf,

    /// Target folder of cargo
    #[arg(long, default_value = "target", hide = true)]
    target: PathBuf,

    /// The reason why this machine cannot run a cluster
    #[arg(long, hide = true)]
    cluster_obstacle: Option<String>,

    /// Print the Debian packages that this command needs, each with one of its files
    #[arg(long, hide = true)]
    list_packages: bool,
}

fn main() -> ExitCode {
    match run(&Flags::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("release: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn run(flags: &Flags) -> anyhow::Result<()> {
    let release = Release::new(&flags.root, &flags.target)?;
    let release = Release {
        registry: flags.registry.clone(),
        source: flags.source.clone(),
        gzip_level: flags.profile.gzip_level(),
        ..release
    };
    release.check_versions(flags.tag.as_deref())?;
    let sources = sources(flags, &release)?;
    if flags.list_packages {
        list_packages(flags, &sources);
        return Ok(());
    }
    if let Some(folder) = &flags.compile_to {
        let arch = sources[0].0;
        let Some(trainer) = &flags.shard_trained_by else {
            return programs::build(&release, arch, flags.profile, folder);
        };
        let built = pgo::compile_shard(&release, arch, || Ok(Trainer::in_folder(trainer)))?;
        return programs::copy(Build::Shard, &built, folder);
    }
    let began = Instant::now();
    if !flags.test_only {
        build(flags, &release, &sources)?;
    }
    let skip = flags.no_cluster.then_some("--no-cluster is set");
    verify::all(&release, skip.or(flags.cluster_obstacle.as_deref()))?;
    let (seconds, out) = (began.elapsed().as_secs(), release.out.display());
    println!("release: done in {seconds} s; the files are in {out}");
    for name in files::below(&release.out)? {
        let bytes = fs::metadata(release.out.join(&name))?.len();
        println!("  {:8.2} MB  {name}", bytes as f64 / 1e6);
    }
    Ok(())
}

/// Each architecture, with the folder of its programs if they are already built.
fn sources<'a>(
    flags: &'a Flags,
    release: &Release,
) -> anyhow::Result<Vec<(Arch, Option<&'a Path>)>> {
    let to_build = |all: &[Arch]| all.iter().map(|arch| (*arch, None)).collect();
    if flags.test_only {
        return Ok(to_build(&release.architectures()));
    }
    if flags.compile_to.is_some() {
        let native = flags.arch.iter().find(|arch| arch.is_native());
        return Ok(to_build(&[
            *native.context("no release is for this machine")?
        ]));
    }
    if flags.programs.is_empty() {
        return Ok(to_build(&flags.arch));
    }
    let mut found = Vec::new();
    for folder in &flags.programs {
        let arch = Arch::of_program(&folder.join("shardway"))?;
        ensure!(
            found.iter().all(|(other, _)| *other != arch),
            "--programs names two folders for {arch}; remove one"
        );
        found.push((arch, Some(folder.as_path())));
    }
    Ok(found)
}

fn list_packages(flags: &Flags, sources: &[(Arch, Option<&Path>)]) {
    println!("curl /usr/bin/curl\nopenssl /usr/bin/openssl\nskopeo /usr/bin/skopeo");
    for (arch, _) in sources.iter().filter(|(arch, _)| !arch.is_native()) {
        if !flags.test_only {
            let triplet = arch.triplet();
            println!("gcc-{} /usr/bin/{triplet}-gcc", triplet.replace('_', "-"));
            println!("libc6-dev-{arch}-cross /usr/{triplet}/include/stdio.h");
        }
        // Other users cannot install it, and the tests skip themselves without it.
        if rustix::process::geteuid().is_root() {
            println!("qemu-user /usr/bin/{}", arch.qemu());
        }
    }
}

fn build(
    flags: &Flags,
    release: &Release,
    sources: &[(Arch, Option<&Path>)],
) -> anyhow::Result<()> {
    files::empty_folder(&release.out)?;
    // The short stages come first, so that their errors do not wait for the compiler.
    stage("chart", || chart::write(release))?;
    let bundled = stage("packages of the page", || page::bundled(release))?;
    let bases = sources.iter().map(|(arch, _)| {
        stage(&format!("{arch}: Debian's packages"), || {
            Base::download(*arch)
        })
    });
    let bases = bases.collect::<anyhow::Result<Vec<_>>>()?;
    let mut archives = Vec::new();
    for (&(arch, folder), base) in sources.iter().zip(&bases) {
        let folder = match folder {
            Some(folder) => folder.to_owned(),
            None => stage(&format!("{arch}: compiling"), || {
                let folder = release.target.join(arch.rust_target()).join("programs");
                files::empty_folder(&folder)?;
                programs::build(release, arch, flags.profile, &folder)?;
                Ok(folder)
            })?,
        };
        let images = package(release, base, &folder, &bundled, flags.glibc_max)
            .with_context(|| format!("package the programs for {arch}"))?;
        archives.extend(images);
    }
    stage("image indexes", || {
        images::write_indexes(release, &archives)
    })?;
    stage("checksums", || checksums::write(&release.out))
}

/// Writes the files of one architecture. Returns its images.
fn package(
    release: &Release,
    base: &Base,
    folder: &Path,
    bundled: &[Bundled],
    glibc_max: Option<Glibc>,
) -> anyhow::Result<Vec<(&'static Image, Archive)>> {
    let arch = base.arch;
    let programs = stage(&format!("{arch}: reading the programs"), || {
        programs::read(folder, arch)
    })?;
    let glibc = programs.iter().map(|program| program.glibc).max();
    let glibc = glibc.context("there is no program")?;
    println!("release: {arch}: the tarball needs glibc {glibc} or newer");
    if let Some(max) = glibc_max {
        ensure!(
            glibc <= max,
            "the programs need glibc {glibc}, but --glibc-max is {max}; build on an older system"
        );
    }
    let (linked, notices) = stage(&format!("{arch}: crates and licences"), || {
        let linked = crates::linked(release, arch)?;
        let notices = notices::text(release, &linked, bundled)?;
        Ok((linked, notices))
    })?;
    stage(&format!("{arch}: tarball"), || {
        tarball::write(release, arch, &programs, &notices)
    })?;
    let images = stage(&format!("{arch}: images"), || {
        images::write(release, base, &programs, &notices)
    })?;
    stage(&format!("{arch}: SBOM"), || {
        sbom::write(release, base, &programs, &linked, bundled, &images)
    })?;
    Ok(images)
}
