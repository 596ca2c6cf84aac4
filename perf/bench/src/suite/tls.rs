//! sslyze: protocol versions, cipher suites and known vulnerabilities of TLS, by Mozilla's intermediate configuration.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, bail};

use crate::backend;
use crate::one_shard::{HOST, WebGateway};

/// Longest run, seconds.
const SECONDS_MAX: &str = "180";

/// Scans the HTTPS listener with sslyze's `program`.
pub(super) fn run(program: &Path) -> anyhow::Result<()> {
    let backend = backend::start(10, || ())?;
    let gateway = WebGateway::start("HTTPRoute", &backend, None)?;
    let (ip, port) = (gateway.https.ip(), gateway.https.port());
    let mut command = Command::new("timeout");
    command
        .arg(SECONDS_MAX)
        .arg(program)
        .args(["--mozilla_config", "intermediate", "--certinfo_ca_file"])
        .arg(gateway.certificate.authority_file())
        .arg(format!("{HOST}:{port}{{{ip}}}"));
    let output = command.output().context("start sslyze")?;
    let text = String::from_utf8_lossy(&output.stdout);
    // It exits with 1 if the server does not comply.
    if !output.status.success() {
        bail!("{text}\nsslyze ended with {}", output.status);
    }
    println!("the HTTPS listener complies with Mozilla's intermediate configuration");
    Ok(())
}
