//! Runs `perf/tests/sim`.

use std::process::Command;

use crate::build;
use crate::workspace::{cargo, root, run};

/// Flags of `cargo xtask sim`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Build with optimisation. It pays off for thousands of seeds, and has no mutations
    #[arg(long)]
    release: bool,
    /// Flags of the simulation: --seeds N, --first N, --seed N, --log, --mutation NAME, --plant NAME
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    flags: Vec<String>,
}

pub(crate) fn start(options: &Options) -> Result<(), String> {
    crate::setup::build_tools()?;
    let mut command = cargo();
    match options.release {
        true => drop(command.args([
            "run",
            "--locked",
            "--release",
            "--package",
            "operator-sim",
            "--",
        ])),
        false => command = Command::new(build::programs()?.join("operator-sim")),
    }
    command.args(&options.flags).current_dir(root());
    run(command)
}
