//! Packages the chart.

use std::process::Command;

use anyhow::{Context, bail};
use perf_cluster::run::output;
use perf_cluster::tar::Tar;
use perf_cluster::{oci, tools};

use crate::files;
use crate::release::Release;

/// Lints and packages the chart. Its default images are those of this release.
pub(crate) fn write(release: &Release) -> anyhow::Result<()> {
    let helm = tools::helm(&release.cluster()?)?;
    let scratch = tempfile::tempdir()?;
    let mut package = Command::new(&helm);
    package
        .arg("package")
        .arg(release.root.join("helm/shardway"));
    output(package.arg("--destination").arg(scratch.path()))?;
    let packaged = files::below(scratch.path())?;
    let packaged = packaged.first().context("Helm wrote no package")?;
    let unpacked = scratch.path().join("unpacked");
    files::unpack(&scratch.path().join(packaged), &unpacked)?;

    // Helm selects the files, but records their times. They are packed again with the time of the release.
    let mut tar = Tar::modified_at(release.time_secs);
    for path in files::below(&unpacked)? {
        let mut content = files::read(&unpacked.join(&path))?;
        if let ("shardway/values.yaml", Some(registry)) = (&*path, &release.registry) {
            content = with_registry(std::str::from_utf8(&content)?, registry)?.into();
        }
        if let ("shardway/Chart.yaml", Some(source)) = (&*path, &release.source) {
            content = with_source(std::str::from_utf8(&content)?, source).into();
        }
        tar.file(&path, 0o644, &content)?;
    }
    files::write(&release.chart(), oci::gzip(&tar.finish(), 6)?)?;

    let mut lint = Command::new(helm);
    lint.args(["lint", "--strict"]).arg(release.chart());
    let result = lint.output().context("start Helm")?;
    if !result.status.success() {
        bail!("helm lint: {}", String::from_utf8_lossy(&result.stdout));
    }
    Ok(())
}

/// Sets `image.registry`. It edits the text, because `helm show values` must keep the comments.
fn with_registry(values: &str, registry: &str) -> anyhow::Result<String> {
    let mut lines: Vec<String> = values.lines().map(str::to_owned).collect();
    let line = (lines
        .iter_mut()
        .skip_while(|line| *line != "image:")
        .skip(1))
    .take_while(|line| line.is_empty() || line.starts_with([' ', '#']))
    .find(|line| line.starts_with("  registry:"))
    .context("values.yaml has no key image.registry")?;
    *line = format!("  registry: \"{registry}\"");
    Ok(lines.join("\n") + "\n")
}

/// Adds the repository to Chart.yaml. ghcr.io links a chart to its first source.
fn with_source(chart: &str, source: &str) -> String {
    let source = serde_json::Value::from(source);
    let mut chart = chart.to_owned();
    for (key, value) in [
        ("home", source.to_string()),
        ("sources", format!("[{source}]")),
    ] {
        if !chart
            .lines()
            .any(|line| line.starts_with(&format!("{key}:")))
        {
            chart += &format!("{key}: {value}\n");
        }
    }
    chart
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_registry_changes_one_line_of_the_values() {
        let values = include_str!("../../../../helm/shardway/values.yaml");
        let changed = with_registry(values, "ghcr.io/acme").unwrap();
        let pairs = values.lines().zip(changed.lines());
        let different: Vec<_> = pairs.filter(|(old, new)| old != new).collect();
        assert_eq!(
            different,
            [("  registry: \"\"", "  registry: \"ghcr.io/acme\"")]
        );
        assert!(with_registry("image:\n  tag: a\nother:\n  registry: a\n", "b").is_err());
    }
}
