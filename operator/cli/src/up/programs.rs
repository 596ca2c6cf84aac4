//! Starts the operator and the shards, and waits until they serve the folder.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail};
use api::condition::{Reason, types};
use api::{Kind, ShardId};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::READY_TIMEOUT;
use super::claim::{self, Claim};
use super::folders::OPERATOR_FILE;
use super::launcher::Launcher;
use super::logs::{Logs, OperatorLine};
use super::observe::Observers;
use super::pools::{AdditionalShards, Report};
use super::supervise::{self, Supervised};
use crate::chart_flags::ChartFlags;
use crate::client::Client;
use crate::objects::conditions;

/// Echo backends listen on this port plus the number of the shards' range, which no other `up` has.
const ECHO_PORT_BASE: u16 = 19_000;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Debug, clap::Args)]
#[group(id = "programs")]
pub(super) struct Options {
    /// Number of shards of the main pool
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=64))]
    shards: u8,

    /// Number of traffic threads of each shard
    #[arg(long, value_name = "N", default_value_t = 1)]
    workers: usize,

    /// Address range for Gateways [default: 127.1.0.0/16, or the next range that no other `up` uses]
    #[arg(long, value_name = "CIDR")]
    address_range: Option<String>,

    /// First port: BASE is the operator's delta stream, BASE+1 its admin endpoint, BASE+2 and higher the shards' admin
    /// endpoints [default: free ports]
    #[arg(long, value_name = "BASE")]
    port_base: Option<u16>,

    /// Log each request in the shards' logs
    #[arg(long, env = "SHARDWAY_ACCESS_LOG", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_value_t = false, default_missing_value = "true", action = clap::ArgAction::Set)]
    access_log: bool,

    /// Folder of the programs operator and shard-proxy [default: that of this program, or ../libexec/shardway]
    #[arg(long, value_name = "DIR", env = "SHARDWAY_BIN_DIR")]
    bin: Option<PathBuf>,

    #[command(flatten)]
    chart: ChartFlags,
}

impl Options {
    /// The port with this offset from `--port-base`, or 0 for a free one.
    fn port(&self, offset: u16) -> u16 {
        self.port_base.map_or(0, |base| base.saturating_add(offset))
    }

    fn bin(&self) -> anyhow::Result<PathBuf> {
        let own = std::env::current_exe().context("find this program")?;
        let candidates = match &self.bin {
            Some(bin) => vec![bin.clone()],
            None => vec![
                own.with_file_name(""),
                own.with_file_name("../libexec/shardway"),
            ],
        };
        let is_complete = |folder: &&PathBuf| {
            ["operator", "shard-proxy"]
                .iter()
                .all(|name| folder.join(name).is_file())
        };
        candidates.iter().find(is_complete).cloned().with_context(|| {
            format!("the programs operator and shard-proxy are not in {}; keep the folders of the release together, or set --bin", candidates[candidates.len() - 1].display())
        })
    }
}

/// The addresses in the operator's file.
#[derive(Deserialize)]
struct Addresses {
    stream: SocketAddr,
    admin: SocketAddr,
}

/// The running programs.
pub(super) struct Programs {
    /// Admin endpoint of the operator.
    pub(super) admin: SocketAddr,
    shards: u8,
    shard_addresses: Claim,
    _gateway_addresses: Option<Claim>,
}

impl Programs {
    /// Starts the operator, and the shards when it listens. `output` gets the lines of the operator.
    pub(super) async fn start(
        options: &Options,
        folder: &Path,
        logs: &Logs,
        observers: Option<&Observers>,
        output: mpsc::Sender<OperatorLine>,
    ) -> anyhow::Result<Self> {
        let (bin, ingress) = (options.bin()?, options.chart.read()?.ingress);
        let variables = observers.map(Observers::variables).unwrap_or_default();
        let shard_addresses = claim::shard_addresses()?;
        let block = shard_addresses.block;
        let (range, gateway_addresses) = match &options.address_range {
            Some(range) => (range.clone(), None),
            None => {
                let claim = claim::gateway_addresses()?;
                (format!("127.{}.0.0/16", claim.block), Some(claim))
            }
        };

        let mut operator = Command::new(bin.join("operator"));
        operator
            .arg("--exit-with-parent")
            .envs(variables.iter().cloned())
            .args(["--source", &format!("dir:{}", folder.display())])
            .arg("--data")
            .arg(&logs.folder)
            .args([
                "--placeholders",
                &(ECHO_PORT_BASE + u16::from(block)).to_string(),
            ])
            .args(["--shards", &options.shards.to_string()])
            .args(["--shards-per-gateway", &options.shards.min(2).to_string()])
            .args(["--address-range", &range])
            .args(["--stream", &format!("127.0.0.1:{}", options.port(0))])
            .args(["--admin", &format!("127.0.0.1:{}", options.port(1))]);
        if let Some(values) = ingress {
            operator.args(["--ingress-values", &values.to_string()]);
        }
        let operator = Supervised::new("operator", operator, logs).with_output(output);
        operator.start();
        let Addresses { stream, admin } = addresses(&logs.folder).await?;
        supervise::mark_started();
        // Shards and the CLI continue to use these ports after a restart.
        operator.set_flags(&[
            "--stream",
            &stream.to_string(),
            "--admin",
            &admin.to_string(),
        ]);

        let launcher = Launcher {
            program: bin.join("shard-proxy"),
            variables,
            has_access_log: options.access_log || observers.is_some() || exports_logs(),
            workers: options.workers,
            stream,
            admin,
            first_port: options.port_base.map(|_| options.port(2)),
            block,
            logs: logs.clone(),
        };
        for slot in 0..options.shards {
            launcher.start(ShardId(slot.into()), slot);
        }
        tokio::spawn(AdditionalShards::new(launcher, options.shards).follow(Client::at(admin)));
        Ok(Self {
            admin,
            shards: options.shards,
            shard_addresses,
            _gateway_addresses: gateway_addresses,
        })
    }

    /// `2 shards (127.0.2.1, ...)`.
    pub(super) fn describe(&self) -> String {
        match (self.shards, self.shard_addresses.block) {
            (1, block) => format!("1 shard (127.0.{block}.1)"),
            (shards, block) => format!("{shards} shards (127.0.{block}.1 to .{shards})"),
        }
    }

    /// The own address of a shard; `None` unless it is of the main pool.
    pub(super) fn shard_address(&self, shard: u32) -> Option<Ipv4Addr> {
        let slot = u8::try_from(shard)
            .ok()
            .filter(|slot| *slot < self.shards)?;
        Some(Ipv4Addr::new(127, 0, self.shard_addresses.block, slot + 1))
    }

    /// Waits until all shards are connected and no Gateway is pending. Returns false after [`READY_TIMEOUT`]. A Gateway that cannot be
    /// served is not pending.
    ///
    /// # Errors
    /// If a program does not start.
    pub(super) async fn wait_until_served(&self, client: &Client) -> anyhow::Result<bool> {
        let deadline = Instant::now() + READY_TIMEOUT;
        while Instant::now() < deadline {
            if self.is_served(client).await.unwrap_or(false) {
                supervise::mark_started();
                return Ok(true);
            }
            if let Some(name) = supervise::failed() {
                bail!("{name} does not start; the lines above contain the reason");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(false)
    }

    async fn is_served(&self, client: &Client) -> anyhow::Result<bool> {
        // Until the operator has reconciled the folder, the statuses are those of the last run.
        let info: Value = client.json("/api/v1/info").await?;
        let shards: Vec<Report> = client.json("/api/v1/shards").await?;
        let of_main_pool = shards
            .iter()
            .filter(|shard| shard.connected && shard.is_of_main_pool());
        let is_missing = |shard: &Report| shard.expected == Some(true) && !shard.connected;
        if info["reconciled"] != true
            || of_main_pool.count() < self.shards.into()
            || shards.iter().any(is_missing)
        {
            return Ok(false);
        }
        let statuses: Vec<Value> = client.json("/api/v1/statuses").await?;
        let gateways = statuses
            .iter()
            .filter(|status| status["kind"] == Kind::Gateway.name());
        Ok(!gateways
            .flat_map(|gateway| conditions(&gateway["status"]))
            .any(|condition| {
                condition["type"] == types::PROGRAMMED
                    && (condition["reason"] == Reason::Pending
                        || condition["reason"] == Reason::Partial)
            }))
    }
}

/// Waits until the operator has written its addresses.
async fn addresses(data: &Path) -> anyhow::Result<Addresses> {
    let deadline = Instant::now() + READY_TIMEOUT;
    while Instant::now() < deadline {
        let text = std::fs::read(data.join(OPERATOR_FILE)).unwrap_or_default();
        if let Ok(addresses) = serde_json::from_slice(&text) {
            return Ok(addresses);
        }
        if let Some(name) = supervise::failed() {
            bail!("{name} does not start; the lines above contain the reason");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    bail!(
        "the operator was not ready within {} s",
        READY_TIMEOUT.as_secs()
    )
}

/// The shards inherit this variable. Without the access log, it would export nothing.
fn exports_logs() -> bool {
    std::env::var("OTEL_LOGS_EXPORTER").is_ok_and(|list| list.to_lowercase().contains("otlp"))
}
