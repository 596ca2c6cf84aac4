//! Builds the Go programs of the checkout.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{root, run, target};
use crate::{cache, machine, setup};

/// The module with the firewall and the minimal processor.
pub(crate) const EXAMPLE_PROCESSORS: &str = "api/examples/processors";
/// The module with the processor of the suite and the benchmark.
pub(crate) const TEST_PROCESSOR: &str = "perf/bench/processor";
/// The module with the client and the backend of the suite and the benchmark `http3`.
pub(crate) const HTTP3: &str = "perf/bench/http3";

/// Builds packages of a module into a folder. Go builds only what has changed.
pub(crate) fn build(
    module: &str,
    packages: &[impl AsRef<OsStr>],
    programs: &Path,
) -> Result<(), String> {
    fs::create_dir_all(programs)
        .map_err(|error| format!("create {}: {error}", programs.display()))?;
    let mut go = Command::new("go");
    go.current_dir(root().join(module))
        .env("CGO_ENABLED", "0")
        .env("GOWORK", "off")
        .env("GOTOOLCHAIN", "auto")
        .args(["build", "-trimpath", "-o"])
        .arg(programs)
        .args(packages);
    run(go)
}

/// Builds the example processors, and returns their folder.
pub(crate) fn example_processors() -> Result<PathBuf, String> {
    machine::go()?;
    let programs = target().join("tools/processors");
    build(EXAMPLE_PROCESSORS, &["./..."], &programs)?;
    Ok(programs)
}

/// The flags of the suite and the benchmark `processors`, with the programs that they need.
pub(crate) fn processor_flags() -> Result<Vec<OsString>, String> {
    let programs = example_processors()?;
    build(TEST_PROCESSOR, &["."], &programs)?;
    let envoy = setup::envoy(&cache::tools(), &setup::ENVOY)?;
    Ok(vec![
        "--processors".into(),
        programs.into(),
        "--envoy".into(),
        envoy.into(),
    ])
}

/// Builds the program around quic-go, and returns the flag with its path.
pub(crate) fn quic_go_flag() -> Result<[OsString; 2], String> {
    machine::go()?;
    let programs = target().join("tools/http3");
    build(HTTP3, &["."], &programs)?;
    Ok(["--quic-go".into(), programs.join("http3").into()])
}
