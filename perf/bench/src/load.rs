//! Programs that send requests as fast as they can, on CPU 1.

use anyhow::{Context, bail};

use crate::peers::pinned;

/// Sends HTTP/1.1 requests with wrk for this time, and returns their number. A failed request is an error.
pub(crate) fn wrk(
    url: &str,
    connections: u32,
    script: Option<&str>,
    seconds: u64,
) -> anyhow::Result<u64> {
    let folder = tempfile::tempdir()?;
    let mut command = pinned("1", "wrk");
    command.arg("-t1");
    command.arg(format!("-c{connections}"));
    command.arg(format!("-d{seconds}s"));
    if let Some(script) = script {
        let file = folder.path().join("requests.lua");
        std::fs::write(&file, script)?;
        command.arg("-s").arg(file);
    }
    let output = command.arg(url).output();
    let text = String::from_utf8(output.context("run wrk; apt-get install wrk")?.stdout)?;
    if text.contains("Non-2xx") || text.contains("Socket errors") {
        bail!("{url}: requests failed:\n{text}");
    }
    let line = text.lines().find(|line| line.contains("requests in"));
    let count = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    count.context("read wrk's output")
}

/// Sends requests with h2load for this time, and returns their number. `flags` contain the URL. A failed request is an error.
pub(crate) fn h2load(address: &str, flags: &[&str], seconds: u64) -> anyhow::Result<u64> {
    let mut command = pinned("1", "h2load");
    command
        .args(["-t1", "--connect-to", address])
        .args(["-D", &seconds.to_string()])
        .args(flags);
    let output = command
        .output()
        .context("run h2load; apt-get install nghttp2-client")?;
    let text = String::from_utf8(output.stdout)?;
    let count = |name: &str| {
        let line = text.lines().find(|line| line.starts_with("requests:"))?;
        let part = line.split([',', ':']).find(|part| part.ends_with(name))?;
        part.split_whitespace().next()?.parse::<u64>().ok()
    };
    match (count(" succeeded"), count(" failed")) {
        (Some(succeeded), Some(0)) if succeeded > 0 => Ok(succeeded),
        _ => bail!("{command:?}: requests failed:\n{text}"),
    }
}
