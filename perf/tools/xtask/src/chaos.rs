//! Runs `perf/tests/chaos`.

use std::ffi::{OsStr, OsString};
use std::process::Command;

use perf_testing::Counterpart;

use crate::workspace::{debug_programs, failed_tests, in_checkout, run};
use crate::{build, setup};

/// Builds the programs, and runs the harness with these flags.
pub(crate) fn start(flags: &[OsString]) -> Result<(), String> {
    setup::build_tools()?;
    setup::packages(&[("iproute2", "ip")])?;
    build::programs()?;
    run(command(flags))
}

/// The command of the harness, which must be built. Without etcd, it skips the runs that need it.
pub(crate) fn command(flags: &[impl AsRef<OsStr>]) -> Command {
    let mut command = in_checkout(debug_programs().join("shardway-chaos"));
    command.arg("--logs").arg(failed_tests()).args(flags);
    command.env("SHARDWAY_BIN_DIR", debug_programs());
    match setup::from_conda(perf_conda::OLD_ETCD, "etcd") {
        Ok(etcd) => command.env(Counterpart::Etcd.variable(), etcd),
        Err(error) => command.env(Counterpart::Etcd.error_variable(), error),
    };
    command
}
