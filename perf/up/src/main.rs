//! `cargo xtask up`: runs Shardway on this machine with a folder of manifests.
//!
//! ```text
//!   operator (folder, Raft with one voter)  <--delta streams--  shard-proxy 0..N      echo backends of the manifests
//! ```
//!
//! **Invariants**
//! - Each program has its own process group, and ends when this program ends, also when it is killed.
//! - A program that ends is restarted, with increasing pauses, unless it never worked.
//! - SIGINT and SIGTERM drain the shards, then stop the operator. The exit code is then 0.
//! - The terminal shows changes and errors. The programs' logs are in files, see [`logs`].

mod backends;
mod claim;
mod http;
mod logs;
mod observe;
mod show;
mod supervise;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Parser;
use serde_json::Value;
use tokio::process::Command;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

use crate::observe::Observers;
use crate::supervise::Supervised;

/// Time for the operator to become ready, and then for all Gateways to be served.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs an operator, shards and echo backends with a folder of manifests.
#[derive(Debug, Parser)]
#[command(name = "shardway-up", version)]
struct Flags {
    /// Folder of manifests
    folder: PathBuf,

    /// Folder for state and logs; the next start continues from it
    #[arg(long, value_name = "DIR", default_value = ".shardway")]
    data: PathBuf,

    /// Number of shards
    #[arg(long, value_name = "N", default_value_t = 2)]
    shards: u32,

    /// First port: BASE is the operator's delta stream, BASE+1 its admin endpoint, BASE+2 and higher the shards' admin
    /// endpoints [default: free ports]
    #[arg(long, value_name = "BASE")]
    port_base: Option<u16>,

    /// Address range for Gateways [default: 127.1.0.0/16, or the next range that no other `up` uses]
    #[arg(long, value_name = "CIDR")]
    address_range: Option<String>,

    /// Number of traffic threads of each shard
    #[arg(long, value_name = "N", default_value_t = 1)]
    workers: usize,

    /// Log each request in the shards' logs
    #[arg(long, env = "SHARDWAY_ACCESS_LOG", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    access_log: bool,

    /// Folder that contains the programs [default: the folder of this program]
    #[arg(long, value_name = "DIR", env = "SHARDWAY_BIN_DIR")]
    bin: Option<PathBuf>,

    /// Print all logs, instead of writing them to files in the data folder
    #[arg(long)]
    verbose: bool,

    #[command(flatten)]
    observe: observe::Options,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let flags = Flags::parse();
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        ended = run(&flags) => ended,
        _ = interrupt.recv() => stop().await,
        _ = terminate.recv() => stop().await,
    }
}

/// Drains the shards, then stops the operator and all other programs.
async fn stop() -> anyhow::Result<()> {
    print_line("stopping: draining shards");
    supervise::stop("shard").await;
    supervise::stop("operator").await;
    for name in ["echo", "page", "prometheus", "collector"] {
        supervise::stop(name).await;
    }
    print_line("stopped");
    Ok(())
}

async fn run(flags: &Flags) -> anyhow::Result<()> {
    if !flags.folder.is_dir() {
        bail!("{} is not a directory", flags.folder.display());
    }
    std::fs::create_dir_all(&flags.data)
        .with_context(|| format!("create the data folder {}", flags.data.display()))?;
    let bin = match &flags.bin {
        Some(bin) => bin.clone(),
        None => std::env::current_exe()?
            .parent()
            .context("find the folder of this program")?
            .to_owned(),
    };
    let info_file = flags.data.join("operator.json");
    if let Some(pid) = running_operator(&info_file) {
        bail!(
            "process {pid} uses the data folder {}; stop it, or use another folder with --data",
            flags.data.display()
        );
    }
    // The file of an earlier run would be mistaken for that of the new operator.
    let _ = std::fs::remove_file(&info_file);
    let port = |n: u16| flags.port_base.map_or(0, |base| base.saturating_add(n));
    let logs = (!flags.verbose).then_some(flags.data.as_path());

    let shard_addresses = claim::shard_addresses()?;
    let (range, _claim) = match &flags.address_range {
        Some(range) => (range.clone(), None),
        None => {
            let claim = claim::gateway_addresses()?;
            (format!("127.{}.0.0/16", claim.block), Some(claim))
        }
    };
    let observers = Observers::start(&flags.observe, &flags.data, logs).await?;
    let program = |name: &str| {
        let mut command = Command::new(bin.join(name));
        command
            .arg("--exit-with-parent")
            .envs(observers.iter().flat_map(Observers::variables));
        command
    };

    let echoes = backends::missing(&flags.folder)?;
    if !echoes.is_empty() {
        print_line(&format!(
            "echo backends on {}",
            echoes
                .iter()
                .map(|(_, address)| address.to_string())
                .collect::<Vec<_>>()
                .join(", ")
        ));
        let mut command = program("echo-backend");
        command.args(
            echoes
                .iter()
                .map(|(name, address)| format!("{name}={address}")),
        );
        Supervised::new("echo", command, logs).start();
    }
    let mut operator = program("operator");
    operator
        .arg("--source")
        .arg(format!("dir:{}", flags.folder.display()))
        .arg("--data")
        .arg(&flags.data)
        .args(["--shards", &flags.shards.to_string()])
        .args(["--shards-per-gateway", &flags.shards.min(2).to_string()])
        .args(["--address-range", &range])
        .args(["--stream", &format!("127.0.0.1:{}", port(0))])
        .args(["--admin", &format!("127.0.0.1:{}", port(1))]);
    let operator = Supervised::new("operator", operator, logs);
    operator.start();
    let info = operator_info(&info_file).await?;
    supervise::set_worked("operator");
    let address = |name: &str| -> anyhow::Result<SocketAddr> {
        info[name]
            .as_str()
            .with_context(|| format!("operator.json has no field {name}"))?
            .parse()
            .with_context(|| format!("parse the field {name} of operator.json"))
    };
    let (stream, admin) = (address("stream")?, address("admin")?);
    // Shards and the CLI continue to use these ports after a restart.
    operator.set_flags(&[
        "--stream",
        &stream.to_string(),
        "--admin",
        &admin.to_string(),
    ]);
    print_line(&format!(
        "operator started; admin endpoint http://{admin}, delta stream {stream}"
    ));
    for shard in 0..flags.shards {
        let mut command = program("shard-proxy");
        command
            .args([
                "--operator",
                &stream.to_string(),
                "--id",
                &shard.to_string(),
            ])
            .arg("--data")
            .arg(&flags.data)
            .args([
                "--target-address",
                &format!("127.0.{}.{}", shard_addresses.block, shard + 1),
            ])
            .args(["--workers", &flags.workers.to_string()])
            .args([
                "--access-log",
                &(flags.access_log || observers.is_some()).to_string(),
            ])
            .args([
                "--admin",
                // Not on the shard's own address, whose ports are those of Gateways.
                &format!(
                    "127.0.{}.253:{}",
                    shard_addresses.block,
                    port(2 + u16::try_from(shard).unwrap_or_default())
                ),
            ])
            // Routes must not lead to the admin endpoints of the operator and of any shard.
            .arg("--protected")
            .arg(format!("{admin},127.0.{}.0/24", shard_addresses.block));
        Supervised::new(&format!("shard-{shard}"), command, logs).start();
    }
    print_line(&format!(
        "{} shards started; own address of shard N: 127.0.{}.(N+1)",
        flags.shards, shard_addresses.block
    ));
    let status = status_command(&bin, &flags.data);
    if wait_until_served(admin, flags.shards).await {
        supervise::set_worked("");
    } else {
        print_line(&format!("some Gateways are not served yet; run {status}"));
    }
    show::table(&bin, &flags.data).await?;
    let curls = show::curls(&bin, admin, &flags.folder, &flags.data).await?;
    if let Some(observers) = observers {
        observers.attach(admin, flags.shards, curls)?;
    }
    print_line(&format!(
        "ready; changes in {} take effect when you save them",
        flags.folder.display()
    ));
    let logs = logs.map_or_else(String::new, |folder| {
        format!("; logs: {}/*.log", folder.display())
    });
    print_line(&format!("status: {status}{logs}; Ctrl-C stops"));
    std::future::pending::<()>().await;
    Ok(())
}

/// The command that shows the state of this installation.
fn status_command(bin: &Path, data: &Path) -> String {
    let folder = std::env::current_dir().unwrap_or_default();
    let program = bin.join("shardway");
    let program = program.strip_prefix(&folder).unwrap_or(&program);
    if data == Path::new(".shardway") {
        format!("{} status", program.display())
    } else {
        format!("{} --data {} status", program.display(), data.display())
    }
}

/// Process id of the operator that wrote the file, if it still runs.
fn running_operator(info_file: &Path) -> Option<u64> {
    let info: Value = serde_json::from_str(&std::fs::read_to_string(info_file).ok()?).ok()?;
    let pid = info["pid"].as_u64()?;
    let program = std::fs::read_to_string(format!("/proc/{pid}/comm")).ok()?;
    (program.trim() == "operator").then_some(pid)
}

/// Waits until the operator has written its addresses.
async fn operator_info(info_file: &Path) -> anyhow::Result<Value> {
    let deadline = Instant::now() + READY_TIMEOUT;
    let mut poll = tokio::time::interval(Duration::from_millis(10));
    while Instant::now() < deadline {
        poll.tick().await;
        if let Ok(text) = std::fs::read_to_string(info_file)
            && let Ok(info) = serde_json::from_str(&text)
        {
            return Ok(info);
        }
        if supervise::has_failed("operator") {
            bail!("the operator does not start; the lines above contain the reason");
        }
    }
    bail!(
        "the operator was not ready within {} s",
        READY_TIMEOUT.as_secs()
    )
}

/// Waits until all shards are connected and no Gateway is pending. Returns false after [`READY_TIMEOUT`]. A Gateway that cannot be
/// served is not pending: the table shows its conditions.
async fn wait_until_served(admin: SocketAddr, shards: u32) -> bool {
    let deadline = Instant::now() + READY_TIMEOUT;
    let mut poll = tokio::time::interval(Duration::from_millis(20));
    while Instant::now() < deadline {
        poll.tick().await;
        let get =
            |path: &'static str| async move { http::json(admin, path).await.unwrap_or_default() };
        let connected = get("/api/v1/shards").await;
        let connected = connected.as_array().into_iter().flatten();
        let connected = connected.filter(|shard| shard["connected"] == true);
        let (info, statuses) = (get("/api/v1/info").await, get("/api/v1/statuses").await);
        let gateways = statuses.as_array().into_iter().flatten();
        let gateways = gateways.filter(|status| status["kind"] == api::Kind::Gateway.name());
        // Until the operator has read the folder, the statuses are those of the last run. Rejected Gateways have a status too.
        let count = |name: &str| info[name].as_u64().unwrap_or_default();
        let is_read = count("gateways") + count("rejected") >= gateways.count() as u64;
        if connected.count() < shards as usize || !is_read {
            continue;
        }
        let pending = statuses
            .as_array()
            .into_iter()
            .flatten()
            .filter(|status| status["kind"] == api::Kind::Gateway.name())
            .any(|status| {
                let conditions = status["status"]["conditions"].as_array();
                conditions
                    .into_iter()
                    .flatten()
                    .any(|c| c["type"] == "Programmed" && c["reason"] == "Pending")
            });
        let any = statuses
            .as_array()
            .is_some_and(|statuses| !statuses.is_empty());
        if any && !pending {
            return true;
        }
    }
    false
}

/// Prints one line.
#[allow(clippy::print_stdout)] // this program's output
fn print_line(text: &str) {
    println!("up: {text}");
}
