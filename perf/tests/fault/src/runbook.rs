//! Runs the commands of a page in `runbooks/`, so that a page cannot differ from what is tested.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use perf_cluster::install::NAMESPACE;

use crate::cluster::Installation;

/// Longer than the 10 minutes for which the runbooks let `kubectl` wait, because its errors say more.
const SCRIPT_TIME_MAX: Duration = Duration::from_mins(11);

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
    let mut shell = bash(|program| cluster.command(program), script, SCRIPT_TIME_MAX);
    shell.current_dir(cluster.state());
    shell
        .env("PATH", path)
        .env("NS", NAMESPACE)
        .env("BACKUP", "state.backup");
    shell
        .env("CHART", installation.package.chart().canonicalize()?)
        .envs(variables.iter().copied());
    perf_cluster::run::output(&mut shell)
}

/// The command for a script that fails after `time_max`. `timeout` also ends the script's programs, which keep its output open.
fn bash(new_command: impl Fn(&str) -> Command, script: &str, time_max: Duration) -> Command {
    let mut command = new_command("timeout");
    command
        .args(["--verbose", "--kill-after=5s"])
        .arg(format!("{}s", time_max.as_secs_f64()))
        .args(["bash", "-euo", "pipefail", "-c", script]);
    command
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

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_script_that_hangs_fails_with_its_text() {
        let (script, time_max) = ("sleep 600 | cat", Duration::from_millis(100));
        let mut command = bash(|program| Command::new(program), script, time_max);
        let error = perf_cluster::run::output(&mut command).unwrap_err();
        assert!(error.to_string().contains(script), "{error}");
    }
}
