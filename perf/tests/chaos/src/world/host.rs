//! The machine of one process: a network namespace, a disk and a clock.

use std::io::Read;
use std::process::{Child, Command, Stdio};

use anyhow::Context;

use super::clock::Clock;
use super::disk::Disk;
use super::network::{self, Network};
use crate::process::Process;

/// It outlasts the restarts of its process.
pub(super) struct Host {
    /// An idle process that keeps the namespace.
    keeper: Child,
    pub(super) disk: Disk,
    pub(super) clock: Clock,
}

impl Host {
    pub(super) fn new(process: Process, network: &Network) -> anyhow::Result<Self> {
        let mut keeper = Command::new("unshare")
            .args(["--net", "sh", "-c", "echo; read _"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("start unshare")?;
        let mut output = keeper.stdout.take().context("unshare has no output")?;
        output
            .read_exact(&mut [0])
            .context("create a network namespace")?;
        network.connect(keeper.id(), &[network::address(process)])?;
        Ok(Self {
            keeper,
            disk: Disk::mount()?,
            clock: Clock::new(process)?,
        })
    }

    /// The command that runs its further arguments on this host, without the variables of the user.
    pub(super) fn command(&self) -> Command {
        let mut command = network::enter(self.keeper.id());
        command
            .env_clear()
            .envs(self.clock.variables())
            .stdin(Stdio::null());
        for name in ["PATH", "SHARDWAY_LOG"] {
            command.envs(std::env::var_os(name).map(|value| (name, value)));
        }
        command
    }
}
