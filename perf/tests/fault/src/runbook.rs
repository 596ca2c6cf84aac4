//! Runs the commands of a page in `runbooks/`, so that a page cannot differ from what is tested.

use anyhow::{Context, ensure};
use perf_cluster::install::NAMESPACE;

use crate::cluster::Installation;

/// Runs the shell blocks of a section, and returns their output.
pub(crate) fn run(
    installation: &Installation,
    page: &str,
    section: &str,
    variables: &[(&str, &str)],
) -> anyhow::Result<String> {
    let file = installation
        .package
        .root
        .join(format!("runbooks/{page}.md"));
    let text =
        std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
    let script = commands(&text, section);
    ensure!(
        !script.is_empty(),
        "{page}.md has no commands below {section:?}"
    );
    println!("fault: {page}.md, {section:?} {variables:?}");
    shell(installation, &script, variables)
}

/// Runs commands with `shardway`, kubectl and Helm, and with the variables of the runbooks.
pub(crate) fn shell(
    installation: &Installation,
    script: &str,
    variables: &[(&str, &str)],
) -> anyhow::Result<String> {
    let (cluster, own) = (&installation.cluster, std::env::current_exe()?);
    let folders = [
        own.parent()
            .context("find this program's folder")?
            .to_owned(),
        cluster.bin(),
    ];
    let path = std::env::join_paths(folders.into_iter().chain(std::env::split_paths(
        &std::env::var_os("PATH").unwrap_or_default(),
    )))?;
    let mut shell = cluster.command("bash");
    shell
        .args(["-euo", "pipefail", "-c", script])
        .current_dir(cluster.state());
    shell
        .env("PATH", path)
        .env("NS", NAMESPACE)
        .env("BACKUP", "state.backup");
    shell
        .env("CHART", installation.package.chart().canonicalize()?)
        .envs(variables.iter().copied());
    perf_cluster::run::output(&mut shell)
}

fn commands(page: &str, section: &str) -> String {
    let section = page
        .split("\n## ")
        .find(|part| part.lines().next() == Some(section));
    let blocks = section
        .into_iter()
        .flat_map(|text| text.split("```sh\n").skip(1));
    blocks
        .filter_map(|block| block.split("```").next())
        .collect()
}
