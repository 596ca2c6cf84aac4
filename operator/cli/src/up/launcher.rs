//! Starts the process of a shard.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use api::ShardId;
use tokio::task::JoinHandle;

use super::logs::Logs;
use super::supervise::Supervised;

/// What all shards have in common. Each also has a *slot*, which decides its address and its admin port.
pub(super) struct Launcher {
    pub(super) program: PathBuf,
    pub(super) variables: Vec<(&'static str, String)>,
    pub(super) workers: usize,
    pub(super) has_access_log: bool,
    /// The operator's delta stream.
    pub(super) stream: SocketAddr,
    /// The operator's admin endpoint.
    pub(super) admin: SocketAddr,
    /// The admin port of slot 0; `None` for free ports.
    pub(super) first_port: Option<u16>,
    /// The shards have the addresses 127.0.BLOCK.0/24.
    pub(super) block: u8,
    pub(super) logs: Logs,
}

impl Launcher {
    pub(super) fn address(&self, slot: u8) -> String {
        format!("127.0.{}.{}", self.block, slot + 1)
    }

    /// Whether the operator has written the files with which a shard connects. This one is the last.
    pub(super) fn has_certificate(&self, shard: ShardId) -> bool {
        self.logs.folder.join(format!("tls/{shard}.pem")).exists()
    }

    /// Starts a shard. The task ends with its last process.
    pub(super) fn start(&self, shard: ShardId, slot: u8) -> JoinHandle<()> {
        let (stream, admin, block) = (self.stream, self.admin, self.block);
        let admin_port = self
            .first_port
            .map_or(0, |first| first.saturating_add(slot.into()));
        let mut command = Command::new(&self.program);
        command
            .arg("--exit-with-parent")
            .envs(self.variables.iter().cloned())
            .args(["--operator", &stream.to_string()])
            .args(["--id", &shard.0.to_string()])
            .arg("--data")
            .arg(&self.logs.folder)
            .args(["--target-address", &self.address(slot)])
            .args(["--workers", &self.workers.to_string()])
            .args(["--access-log", &self.has_access_log.to_string()])
            // Not on the shard's own address, whose ports are those of Gateways.
            .args(["--admin", &format!("127.0.{block}.253:{admin_port}")])
            // Routes must not lead to the admin endpoints of the operator and of any shard.
            .args(["--protected", &format!("{admin},127.0.{block}.0/24")]);
        Supervised::new(&shard.to_string(), command, &self.logs).start()
    }
}
