//! Checks that a packaged console serves the real page. Without Node.js, cargo builds one that serves instructions.

use std::process::Command;

use anyhow::{Context, ensure};
use perf_cluster::run::output;

/// Gets the page at `origin`, and its script. `curl` returns the command of curl in the console's network.
pub(super) fn serves_page(origin: &str, curl: impl Fn() -> Command) -> anyhow::Result<()> {
    let get = |path: &str| {
        let mut curl = curl();
        curl.args(["--fail", "--silent", "--show-error", "--compressed"]);
        // A Service has no name that the console accepts.
        curl.args([
            "--noproxy",
            "*",
            "--max-time",
            "30",
            "-H",
            "Host: localhost",
        ]);
        output(curl.arg(format!("{origin}{path}")))
    };
    let page = get("/")?;
    let mut words = page.split('"');
    let script = words.find(|word| word.starts_with("/assets/") && word.ends_with(".js"));
    let script = script.with_context(|| format!("shardway was built without the page:\n{page}"))?;
    let code = get(script)?;
    ensure!(
        !code.is_empty() && code != page,
        "the console lacks the script {script}"
    );
    Ok(())
}
