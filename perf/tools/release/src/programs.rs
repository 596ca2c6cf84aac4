//! Compiles the programs, and reads what they need from the system.

use std::fmt;
use std::path::Path;
use std::process::Command;
use std::str::FromStr;

use anyhow::{Context, ensure};
use perf_cluster::run::output;

use crate::arch::Arch;
use crate::compile::{Build, PROGRAMS, Profile, compile};
use crate::files;
use crate::pgo::{self, Trainer};
use crate::release::Release;

/// A program as it is in the tarball and in the images.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) name: &'static str,
    pub(crate) package: &'static str,
    pub(crate) bytes: Vec<u8>,
    /// Names of its shared libraries.
    pub(crate) libraries: Vec<String>,
    /// The oldest glibc that can load it.
    pub(crate) glibc: Glibc,
}

/// A version of glibc.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Glibc(u32, u32);

impl FromStr for Glibc {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut numbers = text.split('.').map(str::parse);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(major)), Some(Ok(minor))) => Ok(Self(major, minor)),
            _ => Err("use a version such as 2.34"),
        }
    }
}

impl fmt::Display for Glibc {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.0, self.1)
    }
}

/// Compiles the programs, and copies them to `folder`.
pub(crate) fn build(
    release: &Release,
    arch: Arch,
    profile: Profile,
    folder: &Path,
) -> anyhow::Result<()> {
    let control = compile(release, arch, profile, Build::Control, &[])?;
    let shard = match profile {
        Profile::Dist => pgo::compile_shard(release, arch, || {
            Trainer::build(release, control.join("operator"))
        })?,
        _ => compile(release, arch, profile, Build::Shard, &[])?,
    };
    copy(Build::Control, &control, folder)?;
    copy(Build::Shard, &shard, folder)
}

/// Copies the programs of a build from the folder of cargo's results.
pub(crate) fn copy(build: Build, built: &Path, folder: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    for (name, _) in build.programs() {
        std::fs::copy(built.join(name), folder.join(name))
            .with_context(|| format!("copy {name} to {}", folder.display()))?;
    }
    Ok(())
}

/// Reads the programs in a folder. They lose their debug information, but keep the symbols for backtraces and profilers.
pub(crate) fn read(folder: &Path, arch: Arch) -> anyhow::Result<Vec<Program>> {
    let scratch = tempfile::tempdir()?;
    let tool = |name: &str| {
        let mut command = Command::new(format!("{}-{name}", arch.triplet()));
        command.env("LC_ALL", "C");
        command
    };
    let mut programs = Vec::new();
    for (name, package) in PROGRAMS {
        let (file, stripped) = (folder.join(name), scratch.path().join(name));
        let found = Arch::of_program(&file)?;
        ensure!(found == arch, "{} is for {found}", file.display());
        let mut strip = tool("strip");
        output(strip.args(["--strip-debug", "-o"]).arg(&stripped).arg(file))?;
        let mut readelf = tool("readelf");
        readelf.args(["--wide", "--dynamic", "--version-info"]);
        let text = output(readelf.arg(&stripped))?;
        programs.push(Program {
            name,
            package,
            bytes: files::read(&stripped)?,
            libraries: libraries(&text),
            glibc: glibc(&text).with_context(|| format!("{name} does not use glibc"))?,
        });
    }
    Ok(programs)
}

/// The shared libraries in the output of `readelf --dynamic`.
fn libraries(readelf: &str) -> Vec<String> {
    let lines = readelf.lines().filter(|line| line.contains("(NEEDED)"));
    let names = lines.filter_map(|line| line.split(['[', ']']).nth(1));
    names.map(str::to_owned).collect()
}

/// The newest version of glibc in the output of `readelf --version-info`.
fn glibc(readelf: &str) -> Option<Glibc> {
    let versions = readelf.split("Name: GLIBC_").skip(1);
    let versions = versions.filter_map(|rest| rest.split_whitespace().next()?.parse().ok());
    versions.max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_and_the_glibc_floor_are_read_from_readelf() {
        let text = " 0x0000000000000001 (NEEDED)  Shared library: [libgcc_s.so.1]
                     0x0000000000000001 (NEEDED)  Shared library: [libc.so.6]
                     0x0010:   Name: GCC_4.2.0  Flags: none  Version: 9
                     0x0020:   Name: GLIBC_2.2.5  Flags: none  Version: 2
                     0x0030:   Name: GLIBC_2.34  Flags: none  Version: 3
                     0x0040:   Name: GLIBC_2.9  Flags: none  Version: 4";
        assert_eq!(libraries(text), ["libgcc_s.so.1", "libc.so.6"]);
        assert_eq!(glibc(text), Some(Glibc(2, 34)));
    }
}
