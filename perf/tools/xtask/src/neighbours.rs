//! Tests with the tools that run next to a gateway. The Go program in `perf/tests/neighbours` does the work.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::workspace::{root, run, target};
use crate::{build, cluster, setup};

/// Flags of `cargo xtask neighbours`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Names of tests [default: all]
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Print the names, whether they need root, and what they run
    #[arg(long)]
    list: bool,
    /// Do not remove the cluster at the end, and use its installation if it has one
    #[arg(long)]
    keep: bool,
}

/// Replaces this process. Returns only on failure.
pub(crate) fn start(options: &Options) -> Result<(), String> {
    let program = target().join("neighbours/bin/neighbours");
    let mut go = Command::new("go");
    // With the flags of the tools, so that Go compiles its standard library only once.
    go.args(["build", "-buildvcs=false", "-trimpath"])
        .args(["-gcflags=all=-N -l -dwarf=false", "-o"])
        .arg(&program)
        .current_dir(root().join("perf/tests/neighbours"))
        .env("GOTOOLCHAIN", "auto")
        .env("CGO_ENABLED", "0")
        .env("GOWORK", "off");
    run(go).map_err(|error| format!("the tests need Go: {error}"))?;
    let mut command = Command::new(&program);
    if options.list {
        command.arg("-list");
    } else {
        let list = Command::new(&program).arg("-list").output();
        let list = list.map_err(|error| format!("start {}: {error}", program.display()))?;
        if needs_cluster(&String::from_utf8_lossy(&list.stdout), &options.names)? {
            cluster::install_node_packages()?;
        }
        setup::build_tools()?;
        command
            .args(options.keep.then_some("-keep"))
            .args(&options.names)
            .env("SHARDWAY_ROOT", root())
            .env("SHARDWAY_TARGET", target())
            .env("SHARDWAY_BIN_DIR", build::programs()?);
    }
    Err(format!("start {}: {}", program.display(), command.exec()))
}

/// Reads the output of `--list`, so that a wrong name or missing rights are reported before the long build.
fn needs_cluster(list: &str, names: &[String]) -> Result<bool, String> {
    names.iter().try_fold(names.is_empty(), |needs, name| {
        let mut rows = list.lines().map(str::split_whitespace);
        rows.find_map(|mut row| (row.next() == Some(name)).then(|| row.next() == Some("root")))
            .map(|this| needs || this)
            .ok_or_else(|| format!("there is no test {name:?}; --list prints the names"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_selected_tests_decide_about_the_cluster() {
        let needs = |names: &[&str]| {
            let names = Vec::from_iter(names.iter().map(ToString::to_string));
            needs_cluster("health  -     scripts\nflagger root  canaries\n", &names)
        };
        assert_eq!(needs(&["health"]), Ok(false));
        assert_eq!(needs(&["flagger", "health"]), Ok(true));
        assert_eq!(needs(&[]), Ok(true));
        assert!(needs(&["flagger", "root"]).is_err());
    }
}
