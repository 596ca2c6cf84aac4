//! Autobahn: conformance of WebSockets (RFC 6455). Each case must have the same result through a shard as without it.

use std::collections::BTreeMap;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use anyhow::{Context, bail};
use serde_json::{Value, json};
use tungstenite::protocol::WebSocketConfig;

use crate::one_shard::WebGateway;

/// Cases of extensions that the backend does not support: compression.
const EXCLUDED: [&str; 2] = ["12.*", "13.*"];
/// Longest run, seconds. Some cases transfer a hundred thousand messages.
const SECONDS_MAX: &str = "1200";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Folder with the Python packages of Autobahn; `cargo xtask suites autobahn` installs them
    #[arg(long, value_name = "FOLDER")]
    packages: PathBuf,
    /// Python 2.7, which Autobahn needs
    #[arg(long, value_name = "FILE")]
    python: PathBuf,
    /// Write the results to this file, in Markdown
    #[arg(long, value_name = "FILE")]
    write: Option<PathBuf>,
}

/// Runs all cases against the backend and against the Gateway.
pub(super) fn run(options: &Options) -> anyhow::Result<()> {
    let backend = start_backend()?;
    let gateway = WebGateway::start("HTTPRoute", &backend, None)?;
    let folder = tempfile::tempdir()?;
    let address = gateway.http.to_string();
    let server =
        |name: &str, address: &str| json!({"agent": name, "url": format!("ws://{address}")});
    let specification = json!({
        "outdir": folder.path(),
        "servers": [server("backend", &backend), server("Shardway", &address)],
        "cases": ["*"],
        "exclude-cases": EXCLUDED,
        "exclude-agent-cases": {},
    });
    let file = folder.path().join("specification.json");
    fs::write(&file, specification.to_string())?;
    let mut command = Command::new("timeout");
    command
        .arg(SECONDS_MAX)
        .arg(&options.python)
        .arg(options.packages.join("bin/wstest"))
        .args(["-m", "fuzzingclient", "-s"])
        .arg(&file)
        .env("PYTHONPATH", &options.packages);
    let output = command.output().context("start Autobahn")?;
    let report = fs::read_to_string(folder.path().join("index.json")).with_context(|| {
        let text = String::from_utf8_lossy(&output.stderr);
        format!("{command:?} ended with {}:\n{text}", output.status)
    })?;
    let report: Value = serde_json::from_str(&report)?;
    let (direct, proxied) = (results(&report, "backend"), results(&report, "Shardway"));
    let mut differences = 0;
    for (case, expected) in &direct {
        let actual = proxied.get(case).map_or("no result", String::as_str);
        if actual != expected {
            differences += 1;
            println!("FAILED  {case}: {actual}, without the shard {expected}");
        }
    }
    let all = direct.len();
    println!(
        "{} of {all} cases have the same result as without a shard",
        all - differences
    );
    if all == 0 || differences > 0 {
        bail!("{differences} cases differ");
    }
    match &options.write {
        Some(file) => write(file, &proxied),
        None => Ok(()),
    }
}

/// The result of each case: that of the messages, and that of the closing handshake.
fn results(report: &Value, agent: &str) -> BTreeMap<String, String> {
    let cases = report[agent].as_object().into_iter().flatten();
    let result = |case: &Value| {
        let part = |name: &str| case[name].as_str().unwrap_or_default().to_owned();
        format!("{}, close {}", part("behavior"), part("behaviorClose"))
    };
    cases.map(|(case, of)| (case.clone(), result(of))).collect()
}

fn write(file: &Path, results: &BTreeMap<String, String>) -> anyhow::Result<()> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for result in results.values() {
        *counts.entry(result).or_default() += 1;
    }
    let mut text = "# WebSockets: results of Autobahn\n\n\
        `cargo xtask suites autobahn --write perf/results/autobahn.md` runs the cases of autobahntestsuite 25.10.1 without compression, \
        through a shard. Each has the same result as without the shard.\n\n| result | cases |\n|---|---|\n"
        .to_owned();
    for (result, count) in counts {
        text += &format!("| {result} | {count} |\n");
    }
    fs::write(file, text).with_context(|| format!("write {}", file.display()))
}

/// Starts a backend that returns every message, and returns its address.
fn start_backend() -> anyhow::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            thread::spawn(move || echo(stream));
        }
    });
    Ok(address)
}

/// Ends with an error when the client closes the connection or violates the protocol; the library sends the close frame.
fn echo(stream: TcpStream) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let config = WebSocketConfig::default();
    let mut socket = tungstenite::accept_with_config(stream, Some(config)).ok()?;
    loop {
        let message = socket.read().ok()?;
        if message.is_text() || message.is_binary() {
            socket.send(message).ok()?;
        }
    }
}
