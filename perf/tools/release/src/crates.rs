//! Finds the crates that are linked into each program.
//!
//! Cargo.lock lists more: crates of tests, of build scripts, of macros and of other systems. `cargo metadata` adds the features of the whole
//! workspace. Only `cargo tree` resolves the graph as the build does.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use perf_cluster::run::output;
use serde_json::Value;

use crate::arch::Arch;
use crate::compile::Build;
use crate::files;
use crate::release::Release;

/// Name and version of a crate.
pub(crate) type Id = (String, String);

/// The code in the programs.
#[derive(Debug)]
pub(crate) struct Linked {
    pub(crate) crates: BTreeMap<Id, Crate>,
    /// Version of the standard library.
    pub(crate) rust_version: String,
    /// Folder of the toolchain.
    pub(crate) sysroot: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Crate {
    /// SPDX expression.
    pub(crate) licence: String,
    /// SHA-256 of the package on crates.io. Our own crates have none.
    pub(crate) sha256: Option<String>,
    pub(crate) repository: Option<String>,
    pub(crate) authors: Vec<String>,
    /// Folder with the sources.
    pub(crate) folder: PathBuf,
    pub(crate) dependencies: BTreeSet<Id>,
}

pub(crate) fn linked(release: &Release, arch: Arch) -> anyhow::Result<Linked> {
    let mut tree = String::new();
    for build in Build::ALL {
        let mut cargo = release.cargo();
        cargo.args(["tree", "--edges=normal,no-proc-macro", "--prefix=depth"]);
        tree += &output(cargo.arg("--color=never").args(build.selection(arch)))?;
    }
    let mut metadata = release.cargo();
    metadata.args(["metadata", "--locked", "--format-version=1"]);
    metadata.args(["--filter-platform", &arch.rust_target()]);
    let metadata: Value = serde_json::from_str(&output(&mut metadata)?)?;
    let packages = metadata["packages"].as_array();
    let packages = packages.context("cargo metadata lists no packages")?;
    let checksums = checksums(&files::read_text(&release.root.join("Cargo.lock"))?);

    let mut crates = BTreeMap::new();
    for (id, dependencies) in graph(&tree)? {
        let (name, version) = &id;
        let package = packages
            .iter()
            .find(|package| package["name"] == **name && package["version"] == **version)
            .with_context(|| format!("cargo metadata does not list {name} {version}"))?;
        let text = |key: &str| package[key].as_str().map(str::to_owned);
        let licence = text("license").with_context(|| {
            format!("{name} {version} has no field `license`; replace the crate")
        })?;
        let sha256 = checksums.get(&id).cloned();
        ensure!(
            sha256.is_some() || package["source"].is_null(),
            "{name} {version} has no checksum in Cargo.lock; use a version from crates.io"
        );
        let manifest = text("manifest_path").unwrap_or_default();
        let found = Crate {
            // Old crates write `MIT/Apache-2.0`.
            licence: licence
                .split('/')
                .map(str::trim)
                .collect::<Vec<_>>()
                .join(" OR "),
            sha256,
            repository: text("repository"),
            authors: serde_json::from_value(package["authors"].clone()).unwrap_or_default(),
            folder: Path::new(&manifest).with_file_name(""),
            dependencies,
        };
        crates.insert(id, found);
    }
    let rustc = |argument| {
        output(
            Command::new("rustc")
                .current_dir(&release.root)
                .arg(argument),
        )
    };
    let version = rustc("--version")?;
    Ok(Linked {
        crates,
        rust_version: version.split(' ').nth(1).unwrap_or_default().to_owned(),
        sysroot: rustc("--print=sysroot")?.trim().into(),
    })
}

/// Each crate with its dependencies, from the output of `cargo tree --prefix=depth`.
fn graph(tree: &str) -> anyhow::Result<BTreeMap<Id, BTreeSet<Id>>> {
    let mut graph: BTreeMap<Id, BTreeSet<Id>> = BTreeMap::new();
    let mut path: Vec<Id> = Vec::new();
    for line in tree.lines().filter(|line| !line.is_empty()) {
        let rest = line.trim_start_matches(|c: char| c.is_ascii_digit());
        let depth = line[..line.len() - rest.len()].parse();
        let mut words = rest.split(' ');
        let (Ok(depth), Some(name), Some(version)) = (depth, words.next(), words.next()) else {
            anyhow::bail!("unexpected line of cargo tree: {line}");
        };
        let id = (name.to_owned(), version.trim_start_matches('v').to_owned());
        path.truncate(depth);
        if let Some(parent) = path.last() {
            graph.entry(parent.clone()).or_default().insert(id.clone());
        }
        graph.entry(id.clone()).or_default();
        path.push(id);
    }
    Ok(graph)
}

/// The checksums in Cargo.lock.
fn checksums(lock: &str) -> BTreeMap<Id, String> {
    let entries = lock.split("[[package]]").filter_map(|entry| {
        let field = |key: &str| {
            let mut lines = entry.lines();
            let value = lines.find_map(|line| line.strip_prefix(key)?.strip_prefix(" = "))?;
            Some(value.trim_matches('"').to_owned())
        };
        Some(((field("name")?, field("version")?), field("checksum")?))
    });
    entries.collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_repeated_crate_keeps_its_dependencies() {
        let tree =
            "0a v1.0.0 (/a)\n1b v2.0.0\n2c v3.0.0\n1d v4.0.0\n\n0e v1.0.0 (/e)\n1b v2.0.0 (*)\n";
        let rows = graph(tree).unwrap().into_iter().map(|((name, _), below)| {
            let below: Vec<String> = below.into_iter().map(|(name, _)| name).collect();
            format!("{name}:{}", below.join(","))
        });
        assert_eq!(
            rows.collect::<Vec<_>>(),
            ["a:b,d", "b:c", "c:", "d:", "e:b"]
        );
    }
}
