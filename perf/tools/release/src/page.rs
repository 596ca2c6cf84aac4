//! Finds the npm packages that are bundled into the console's page.
//!
//! `package-lock.json` lists more: tools, and the compiler of Svelte with its dependencies. Only the bundler knows whose code remains.

use std::process::Command;

use anyhow::{Context, ensure};
use perf_cluster::run::output;
use serde_json::Value;

use crate::release::Release;

/// The folder of the page's sources. `cargo xtask release` has installed its packages.
const FOLDER: &str = "operator/user/console/web";

/// An npm package in the page.
#[derive(Debug)]
pub(crate) struct Bundled {
    pub(crate) name: String,
    pub(crate) version: String,
    /// SPDX expression.
    pub(crate) licence: String,
    /// The content of its licence file.
    pub(crate) text: String,
    /// SHA-512 of the package in the registry, in hexadecimal digits.
    pub(crate) sha512: String,
}

pub(crate) fn bundled(release: &Release) -> anyhow::Result<Vec<Bundled>> {
    let mut node = Command::new("node");
    node.args(["--input-type=module", "--eval", include_str!("page.js")]);
    parse(&output(node.current_dir(release.root.join(FOLDER)))?)
}

fn parse(json: &str) -> anyhow::Result<Vec<Bundled>> {
    let packages: Vec<Value> = serde_json::from_str(json).context("read the list of packages")?;
    ensure!(!packages.is_empty(), "Vite lists no package in the page");
    let packages = packages.iter().map(|package| {
        let field = |key: &str, meaning: &str| {
            let text = package[key].as_str().map(str::to_owned);
            text.with_context(|| {
                format!("{} has no {meaning}; replace the package", package["name"])
            })
        };
        Ok(Bundled {
            name: field("name", "name")?,
            version: field("version", "version")?,
            licence: field("identifier", "field `license`")?,
            text: field("text", "licence file")?,
            sha512: field("sha512", "checksum in package-lock.json")?,
        })
    });
    packages.collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_package_without_a_licence_file_stops_the_release() {
        let package = r#"[{"name": "a", "version": "1.0.0", "identifier": "MIT", "sha512": "00"}]"#;
        let error = parse(package).unwrap_err().to_string();
        assert_eq!(error, "\"a\" has no licence file; replace the package");
    }
}
