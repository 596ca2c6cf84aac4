//! Writes the licences of the code in the programs. Most of them require a copy in each binary distribution.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use anyhow::{Context, bail};

use crate::crates::{Crate, Linked};
use crate::files;
use crate::page::Bundled;
use crate::release::Release;

/// Name of the file in the tarball and in the images.
pub(crate) const FILE: &str = "THIRD-PARTY-NOTICES.txt";

const RULE: &str =
    "================================================================================";

/// A list of the crates and the npm packages, then each text once, with the files that contain it.
pub(crate) fn text(
    release: &Release,
    linked: &Linked,
    bundled: &[Bundled],
) -> anyhow::Result<String> {
    let rust = format!("Rust standard library {}", linked.rust_version);
    let mut notices = format!(
        "The programs of Shardway contain the following software. The texts of the licences follow the list.\n\
         The source of each crate is on https://crates.io, and that of each package with `(npm)` on https://www.npmjs.com.\n\n\
         {rust}: MIT OR Apache-2.0\n"
    );
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let apache = files::read_text(&release.root.join("LICENSE"))?;
    texts.insert(apache.trim().to_owned(), vec![rust]);
    for ((name, version), found) in &linked.crates {
        if found.sha256.is_none() {
            continue;
        }
        writeln!(notices, "{name} {version}: {}", found.licence)?;
        let mut own = licence_files(&found.folder)?;
        // Some projects ship their licence with only one of their crates.
        let is_sibling = |other: &&Crate| {
            !other.authors.is_empty()
                && other.authors == found.authors
                && other.licence == found.licence
        };
        if own.is_empty() && standard_text(found, &apache, &linked.sysroot).is_err() {
            for sibling in linked.crates.values().filter(is_sibling) {
                own.extend(licence_files(&sibling.folder)?);
            }
        }
        if own.is_empty() {
            let standard = standard_text(found, &apache, &linked.sysroot);
            own.push(standard.with_context(|| format!("find the licence of {name} {version}"))?);
        }
        for (origin, text) in own {
            let users = texts.entry(text.trim().replace("\r\n", "\n")).or_default();
            users.push(format!("{name} {version}: {origin}"));
        }
    }
    for package in bundled {
        let name = format!("{} {} (npm)", package.name, package.version);
        writeln!(notices, "{name}: {}", package.licence)?;
        let text = package.text.replace("\r\n", "\n");
        texts.entry(text).or_default().push(name);
    }
    let mut texts: Vec<_> = texts.into_iter().collect();
    texts.sort_by_key(|(_, users)| users.first().cloned());
    for (text, users) in texts {
        write!(notices, "\n{RULE}\n{}\n{RULE}\n{text}\n", users.join("\n"))?;
    }
    Ok(notices)
}

/// Paths and texts of the licences in a crate. Subfolders count, because some crates contain C libraries with their own licences.
fn licence_files(folder: &Path) -> anyhow::Result<Vec<(String, String)>> {
    let paths = files::below(folder)?.into_iter();
    paths
        .filter(|path| is_licence(path))
        .map(|path| files::read_text(&folder.join(&path)).map(|text| (path, text)))
        .collect()
}

fn is_licence(path: &str) -> bool {
    let path = path.to_lowercase();
    let name = path.rsplit('/').next().unwrap_or_default();
    let starts = [
        "license",
        "licence",
        "copying",
        "copyright",
        "notice",
        "unlicense",
    ];
    let is_named = starts.iter().any(|start| name.starts_with(start));
    (is_named || path.starts_with("licenses/")) && !name.ends_with(".rs")
}

/// The standard text for a crate whose package has no licence file.
fn standard_text(found: &Crate, apache: &str, sysroot: &Path) -> anyhow::Result<(String, String)> {
    let choices: Vec<&str> = found.licence.split(" OR ").collect();
    if choices.contains(&"Apache-2.0") {
        return Ok(("standard text of Apache-2.0".into(), apache.to_owned()));
    }
    for choice in choices {
        // The toolchain has the texts of the common licences.
        let file = sysroot.join(format!("share/doc/rust/licenses/{choice}.txt"));
        if file.exists() {
            let authors = found.authors.join(", ");
            let origin = format!("standard text of {choice}; authors: {authors}");
            return Ok((origin, files::read_text(&file)?));
        }
    }
    bail!(
        "the crate has no licence file, and there is no standard text of {}; replace the crate",
        found.licence
    )
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;
    use crate::arch::Arch;

    /// Also fails when a new dependency has no licence text, and so before the day of a release.
    #[test]
    fn the_notices_have_the_linked_crates_and_their_c_libraries() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let release = Release::new(&root, &root.join("target")).unwrap();
        let native = Arch::ALL.into_iter().find(|arch| arch.is_native());
        let linked = crate::crates::linked(&release, native.unwrap()).unwrap();
        let bundled = Bundled {
            name: "svelte".into(),
            version: "5.0.0".into(),
            licence: "MIT".into(),
            text: "The Svelte contributors".into(),
            sha512: String::new(),
        };
        let text = text(&release, &linked, &[bundled]).unwrap();
        assert!(text.contains("\nsvelte 5.0.0 (npm): MIT\n"));
        assert!(text.contains(&format!("(npm)\n{RULE}\nThe Svelte contributors\n")));
        let has = |name: &str| text.contains(&format!("\n{name} "));
        for name in ["hyper", "aws-lc-sys", "raft", "clap"] {
            assert!(has(name), "{name} is linked");
        }
        for name in ["insta", "cc", "serde_derive", "windows-sys", "ring", "api"] {
            assert!(!has(name), "{name} is not linked, or is ours");
        }
        assert!(text.contains("Microsoft Corporation"), "mimalloc's licence");
        assert!(text.contains("Jason Evans"), "jemalloc's licence");
    }
}
