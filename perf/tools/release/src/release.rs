//! The version of a release, its folders, and the names of its files and images.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, bail, ensure};
use perf_cluster::Cluster;
use perf_cluster::run::output;

use crate::arch::Arch;
use crate::files;

/// The version of the workspace.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The settings of a release.
#[derive(Debug)]
pub(crate) struct Release {
    /// Root of the repository.
    pub(crate) root: PathBuf,
    /// Target folder of cargo.
    pub(crate) target: PathBuf,
    /// Folder with the finished files, and with nothing else.
    pub(crate) out: PathBuf,
    /// Prefix of the images' names.
    pub(crate) registry: Option<String>,
    /// Address of the repository.
    pub(crate) source: Option<String>,
    /// Hash of the commit, if the sources are a Git checkout.
    pub(crate) commit: Option<String>,
    /// Time of all files, in seconds since 1970: `SOURCE_DATE_EPOCH`, or the time of the commit.
    pub(crate) time_secs: u32,
    pub(crate) gzip_level: u8,
}

impl Release {
    pub(crate) fn new(root: &Path, target: &Path) -> anyhow::Result<Self> {
        let (root, target) = (std::path::absolute(root)?, std::path::absolute(target)?);
        let git = |format: &str| {
            let mut git = Command::new("git");
            git.current_dir(&root).args(["log", "-1", format]);
            output(&mut git).ok().map(|text| text.trim().to_owned())
        };
        let time = std::env::var("SOURCE_DATE_EPOCH").ok();
        let time = time.or_else(|| git("--format=%ct"));
        let time_secs = time.map_or(Ok(0), |text| text.parse());
        Ok(Self {
            out: target.join("dist-release"),
            registry: None,
            source: None,
            commit: git("--format=%H"),
            time_secs: time_secs.context("SOURCE_DATE_EPOCH must be a number of seconds")?,
            gzip_level: 6,
            root,
            target,
        })
    }

    /// Checks that the chart, and the tag and the changelog if there is a tag, have the version of the workspace.
    pub(crate) fn check_versions(&self, tag: Option<&str>) -> anyhow::Result<()> {
        let chart = files::read_text(&self.root.join("helm/shardway/Chart.yaml"))?;
        for key in ["version:", "appVersion:"] {
            let value = chart.lines().find_map(|line| line.strip_prefix(key));
            let value = value.unwrap_or_default().trim().trim_matches('"');
            ensure!(
                value == VERSION,
                "helm/shardway/Chart.yaml has `{key} {value}`; set it to {VERSION}, as in Cargo.toml"
            );
        }
        let Some(tag) = tag else { return Ok(()) };
        ensure!(
            tag == format!("v{VERSION}"),
            "the tag is {tag}, but Cargo.toml has the version {VERSION}; use the tag v{VERSION}, or change the version"
        );
        let changelog = files::read_text(&self.root.join("CHANGELOG.md"))?;
        let is_section = |line: &str| line.split_whitespace().take(2).eq(["##", VERSION]);
        ensure!(
            changelog.lines().any(is_section),
            "CHANGELOG.md has no section `## {VERSION}`; rename the section Unreleased"
        );
        Ok(())
    }

    /// The architectures that have a tarball.
    pub(crate) fn architectures(&self) -> Vec<Arch> {
        let all = Arch::ALL.into_iter();
        all.filter(|arch| self.tarball(*arch).exists()).collect()
    }

    pub(crate) fn tarball(&self, arch: Arch) -> PathBuf {
        self.out.join(format!("{}.tar.gz", top_folder(arch)))
    }

    pub(crate) fn sbom(&self, arch: Arch) -> PathBuf {
        self.out.join(format!("{}.cdx.json", top_folder(arch)))
    }

    pub(crate) fn image_archive(&self, image: &str, arch: Arch) -> PathBuf {
        let name = format!("image-{image}-{VERSION}-linux-{arch}.tar");
        self.out.join(name)
    }

    /// The archive with all architectures of an image.
    pub(crate) fn index_archive(&self, image: &str) -> PathBuf {
        self.out.join(format!("image-{image}-{VERSION}.tar"))
    }

    /// The packaged chart, with the name that Helm gives it.
    pub(crate) fn chart(&self) -> PathBuf {
        self.out.join(format!("shardway-{VERSION}.tgz"))
    }

    /// The full name of an image, with its tag.
    pub(crate) fn image_name(&self, image: &str) -> String {
        let registry = self.registry.as_deref().unwrap_or("docker.io");
        format!("{registry}/shardway/{image}:{VERSION}")
    }

    /// The time of the release in the format of RFC 3339.
    pub(crate) fn time(&self) -> anyhow::Result<String> {
        Ok(jiff::Timestamp::from_second(self.time_secs.into())?.to_string())
    }

    /// The cluster for the test. Its folder also has Helm.
    pub(crate) fn cluster(&self) -> anyhow::Result<Cluster> {
        Cluster::new("release", &self.target.join("cluster"))
    }

    /// cargo, run in the repository.
    pub(crate) fn cargo(&self) -> Command {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.current_dir(&self.root);
        cargo.env("CARGO_TARGET_DIR", &self.target);
        cargo
    }
}

/// The only folder at the top of a tarball.
pub(crate) fn top_folder(arch: Arch) -> String {
    format!("shardway-{VERSION}-linux-{arch}")
}

/// Parses `--registry`. The result is in lower case, because registries refuse the capitals that the name of an owner can have.
pub(crate) fn parse_registry(text: &str) -> anyhow::Result<String> {
    let registry = text.trim_end_matches('/').to_lowercase();
    let host = registry.split('/').next().unwrap_or_default();
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._:/".contains(c);
    let is_host = host.contains(['.', ':']) || host == "localhost";
    if !is_host || registry.contains("//") || !registry.chars().all(is_plain) {
        bail!("use HOST or HOST/PATH, such as ghcr.io/OWNER");
    }
    Ok(registry)
}

/// Runs a stage, and prints its time.
pub(crate) fn stage<T>(name: &str, work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let began = Instant::now();
    let result = work().with_context(|| name.to_owned())?;
    println!(
        "release: {name} took {:.1} s",
        began.elapsed().as_secs_f64()
    );
    Ok(result)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_chart_has_the_version_of_the_workspace() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let release = Release::new(&root, &root).unwrap();
        release.check_versions(None).unwrap();
    }

    #[test]
    fn the_tag_the_chart_and_the_changelog_must_have_the_version() {
        let root = tempfile::tempdir().unwrap();
        let release = Release::new(root.path(), root.path()).unwrap();
        let check = |app_version: &str, section: &str, tag: &str| {
            let chart = format!("version: {VERSION}\nappVersion: \"{app_version}\"\n");
            files::write(&root.path().join("helm/shardway/Chart.yaml"), chart).unwrap();
            files::write(&root.path().join("CHANGELOG.md"), format!("## {section}\n")).unwrap();
            let result = release.check_versions(Some(tag));
            result.err().map(|e| e.to_string()).unwrap_or_default()
        };
        let tag = format!("v{VERSION}");
        assert_eq!(check(VERSION, &format!("{VERSION} (2026-12-25)"), &tag), "");
        assert!(check("0.0.0", VERSION, &tag).contains("appVersion: 0.0.0"));
        assert!(check(VERSION, VERSION, "v0.0.0").contains("the tag is v0.0.0"));
        assert!(check(VERSION, "Unreleased", &tag).contains("has no section"));
    }

    #[test]
    fn a_registry_is_a_host_and_a_path_in_lower_case() {
        assert_eq!(parse_registry("ghcr.io/Acme/").unwrap(), "ghcr.io/acme");
        for invalid in ["acme", "https://ghcr.io/acme", "ghcr.io/a\"b", ""] {
            assert!(parse_registry(invalid).is_err(), "{invalid}");
        }
    }
}
