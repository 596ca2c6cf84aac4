//! Operators and shards to measure, on a folder of manifests.
//!
//! All addresses are in one block of loopback addresses, 127.(200 to 249).0.0, which depends on the process id: benchmarks and
//! `cargo xtask up` can run side by side.

mod reports;

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use anyhow::Context;
use tempfile::TempDir;

use crate::manifests::class;

pub(crate) use reports::{Binding, Expected};

/// The variable with the workers of a shard.
const WORKERS: &str = "SHARDWAY_WORKERS";

/// Pool N has the shards from this number times N.
const SHARD_NUMBERS_PER_POOL: usize = 1000;

/// Systems that this process has started. Each takes the next block of addresses, so that they can run at the same time.
static STARTED: AtomicU32 = AtomicU32::new(0);

/// What runs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    /// Replicas of the operator.
    pub(crate) operators: usize,
    /// Shards with one worker each, unless [`WORKERS`] is set; by default, at most two serve each Gateway.
    pub(crate) shards: usize,
    /// The only processor for all of them.
    pub(crate) cpu: Option<usize>,
}

/// What few benchmarks change.
#[derive(Debug, Default)]
pub(crate) struct Settings {
    pub(crate) operator_flags: Vec<String>,
    pub(crate) shard_flags: Vec<String>,
    /// Whether all shards serve each Gateway, instead of two.
    pub(crate) uses_all_shards: bool,
    /// The pools beside the main one, which the manifests must have. All get the same part of the shards.
    pub(crate) additional_pools: usize,
    /// The last shards, which wait for [`System::start_remaining_shards`].
    pub(crate) unstarted_shards: usize,
    pub(crate) logs_access: bool,
    /// The address that the only Gateway requests, instead of one on loopback.
    pub(crate) gateway_address: Option<Ipv4Addr>,
    /// Other programs than those beside this one.
    pub(crate) operator: Option<PathBuf>,
    pub(crate) shard: Option<PathBuf>,
}

/// Running operators and shards. They end when this is dropped.
pub(crate) struct System {
    size: Size,
    settings: Settings,
    root: TempDir,
    block: String,
    ports: Vec<(u16, u16)>,
    operators: Vec<Option<Program>>,
    shards: Vec<Program>,
}

/// A process that ends when this is dropped.
pub(crate) struct Program(pub(crate) Child);

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl System {
    /// Starts operators and shards on these files, each a name and a text.
    pub(crate) fn start<'a>(
        files: impl IntoIterator<Item = &'a (String, String)>,
        size: Size,
    ) -> anyhow::Result<Self> {
        Self::start_with(files, size, Settings::default())
    }

    /// As [`System::start`], with other settings.
    pub(crate) fn start_with<'a>(
        files: impl IntoIterator<Item = &'a (String, String)>,
        size: Size,
        settings: Settings,
    ) -> anyhow::Result<Self> {
        let mut system = Self {
            size,
            settings,
            root: tempfile::tempdir().context("make a folder for the system")?,
            block: format!(
                "127.{}",
                200 + (std::process::id() + STARTED.fetch_add(1, Relaxed)) % 50
            ),
            ports: free_ports(size.operators)?,
            operators: Vec::new(),
            shards: Vec::new(),
        };
        fs::create_dir(system.path("manifests"))?;
        for (name, text) in files {
            fs::write(system.path("manifests").join(name), text)?;
        }
        system.start_all()?;
        Ok(system)
    }

    /// Starts one operator and one shard, and waits until they serve the manifests. `cpu` is their only processor.
    pub(crate) fn with_one_shard(
        manifests: String,
        expected: Expected,
        cpu: Option<usize>,
    ) -> anyhow::Result<Self> {
        Self::with_one_shard_and(manifests, expected, cpu, Settings::default())
    }

    /// As [`System::with_one_shard`], with other settings.
    pub(crate) fn with_one_shard_and(
        manifests: String,
        expected: Expected,
        cpu: Option<usize>,
        settings: Settings,
    ) -> anyhow::Result<Self> {
        let size = Size {
            operators: 1,
            shards: 1,
            cpu,
        };
        let system = Self::start_with(&[class(), ("all.yaml".into(), manifests)], size, settings)?;
        system.wait_until_served(expected)?;
        Ok(system)
    }

    /// Starts all programs on the state that they stored before.
    pub(crate) fn start_all(&mut self) -> anyhow::Result<()> {
        for ordinal in 0..self.size.operators {
            let operator = self.start_operator(ordinal)?;
            self.operators.push(Some(operator));
        }
        self.start_shards_below(self.size.shards - self.settings.unstarted_shards)
    }

    /// Starts the shards that [`Settings::unstarted_shards`] has left out.
    pub(crate) fn start_remaining_shards(&mut self) -> anyhow::Result<()> {
        self.start_shards_below(self.size.shards)
    }

    fn start_shards_below(&mut self, count: usize) -> anyhow::Result<()> {
        for shard in self.shards.len()..count {
            let shard = self.start_shard(shard)?;
            self.shards.push(shard);
        }
        Ok(())
    }

    /// Stops all programs. Shards store their tables first.
    pub(crate) fn stop_all(&mut self) -> anyhow::Result<()> {
        let operators = self.operators.drain(..).flatten();
        let mut programs: Vec<Program> = self.shards.drain(..).chain(operators).collect();
        for program in &programs {
            let pid = program.0.id().to_string();
            Command::new("kill").arg(pid).status()?;
        }
        for program in &mut programs {
            program.0.wait()?;
        }
        Ok(())
    }

    /// Lets a shard drain, and starts it again.
    pub(crate) fn restart_shard(&mut self, shard: usize) -> anyhow::Result<()> {
        let process = &mut self.shards[shard].0;
        Command::new("kill")
            .arg(process.id().to_string())
            .status()?;
        process.wait()?;
        self.shards[shard] = self.start_shard(shard)?;
        Ok(())
    }

    /// Kills a shard.
    pub(crate) fn kill_shard(&mut self, shard: usize) -> anyhow::Result<()> {
        let process = &mut self.shards[shard].0;
        process.kill()?;
        process.wait()?;
        Ok(())
    }

    /// Starts a killed shard without its data, as a new pod starts.
    pub(crate) fn start_empty_shard(&mut self, shard: usize) -> anyhow::Result<()> {
        let number = self.shard_number(shard);
        fs::remove_dir_all(self.data().join(format!("shard-{number}")))?;
        self.shards[shard] = self.start_shard(shard)?;
        Ok(())
    }

    /// Kills a replica of the operator.
    pub(crate) fn kill_operator(&mut self, ordinal: usize) {
        self.operators[ordinal] = None;
    }

    fn start_operator(&self, ordinal: usize) -> anyhow::Result<Program> {
        let data = self.operator_data(ordinal);
        // The file of an earlier start names ports that are no longer used.
        let _ = fs::remove_file(data.join("operator.json"));
        let range = match self.settings.gateway_address {
            Some(address) => format!("{address}/24"),
            None => format!("{}.0.0/17", self.block),
        };
        let mut command = self.program("operator", self.settings.operator.as_deref())?;
        command
            .arg(format!("--source=dir:{}", self.path("manifests").display()))
            .arg(format!("--data={}", data.display()))
            .arg(format!("--stream=127.0.0.1:{}", self.ports[ordinal].0))
            .arg(format!("--shards={}", self.shards_per_pool()))
            .arg(format!(
                "--shards-per-gateway={}",
                self.shards_per_gateway()
            ))
            .arg(format!("--address-range={range}"))
            .args(&self.settings.operator_flags);
        if self.size.operators > 1 {
            let peers = self.ports.iter().enumerate();
            let peers: Vec<String> = peers
                .map(|(n, ports)| format!("{n}=127.0.0.1:{}", ports.1))
                .collect();
            command
                .arg(format!("--ordinal={ordinal}"))
                .arg(format!("--replicas={}", self.size.operators))
                .arg(format!("--peer=127.0.0.1:{}", self.ports[ordinal].1))
                .arg(format!("--peers={}", peers.join(",")));
        }
        self.spawn(command, &format!("operator-{ordinal}.log"))
    }

    fn start_shard(&self, shard: usize) -> anyhow::Result<Program> {
        let operators: Vec<String> = self
            .ports
            .iter()
            .map(|ports| format!("127.0.0.1:{}", ports.0))
            .collect();
        let mut command = self.program("shard-proxy", self.settings.shard.as_deref())?;
        command
            .arg(format!("--id={}", self.shard_number(shard)))
            .arg(format!("--operator={}", operators.join(",")))
            .arg(format!("--data={}", self.data().display()))
            .arg(format!("--target-address={}", self.shard_ip(shard)))
            .arg(format!("--access-log={}", self.settings.logs_access))
            .args(&self.settings.shard_flags);
        if std::env::var_os(WORKERS).is_none() {
            command.env(WORKERS, "1");
        }
        self.spawn(command, &format!("shard-{shard}.log"))
    }

    fn program(&self, name: &str, other: Option<&Path>) -> anyhow::Result<Command> {
        let this = std::env::current_exe()?;
        let program = other.map_or_else(|| this.with_file_name(name), Path::to_owned);
        let Some(cpu) = self.size.cpu else {
            return Ok(Command::new(program));
        };
        let mut command = Command::new("taskset");
        command.args(["-c", &cpu.to_string()]).arg(program);
        Ok(command)
    }

    fn spawn(&self, mut command: Command, log: &str) -> anyhow::Result<Program> {
        let log = File::create(self.path(log))?;
        let child = command
            .arg(format!("--tls-dir={}", self.path("tls").display()))
            .arg("--exit-with-parent")
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_context(|| format!("start {command:?}"))?;
        Ok(Program(child))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Folder of all files of this system.
    pub(crate) fn folder(&self) -> &Path {
        self.root.path()
    }

    /// Sets whether [`System::folder`], with the logs, outlasts the system.
    pub(crate) fn set_folder_kept(&mut self, is_kept: bool) {
        self.root.disable_cleanup(is_kept);
    }

    /// Folder of the shards' data.
    pub(crate) fn data(&self) -> PathBuf {
        self.path("shards")
    }

    /// Folder of a replica's log and snapshots.
    pub(crate) fn operator_data(&self, ordinal: usize) -> PathBuf {
        self.path(&format!("operator-{ordinal}"))
    }

    fn shard_ip(&self, shard: usize) -> String {
        format!("{}.200.{}", self.block, shard + 1)
    }

    fn shards_per_pool(&self) -> usize {
        self.size.shards / (1 + self.settings.additional_pools)
    }

    /// The number that the product uses for the shard at a place among all shards.
    fn shard_number(&self, place: usize) -> usize {
        place / self.shards_per_pool() * SHARD_NUMBERS_PER_POOL + place % self.shards_per_pool()
    }

    /// The inverse of [`System::shard_number`].
    fn shard_place(&self, number: usize) -> usize {
        number / SHARD_NUMBERS_PER_POOL * self.shards_per_pool() + number % SHARD_NUMBERS_PER_POOL
    }

    pub(crate) fn shards_per_gateway(&self) -> usize {
        if self.settings.uses_all_shards {
            self.shards_per_pool()
        } else {
            self.shards_per_pool().min(2)
        }
    }

    /// Process ids of the operators that run.
    pub(crate) fn operators(&self) -> Vec<u32> {
        let operators = self.operators.iter().flatten();
        operators.map(|program| program.0.id()).collect()
    }

    /// Process ids of the shards.
    pub(crate) fn shards(&self) -> Vec<u32> {
        self.shards.iter().map(|program| program.0.id()).collect()
    }

    /// Writes a manifest as editors do: a new file replaces the old one.
    pub(crate) fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let folder = self.path("manifests");
        let temporary = folder.join(format!(".{name}.new"));
        fs::write(&temporary, text)?;
        fs::rename(temporary, folder.join(name))?;
        Ok(())
    }

    /// Deletes a manifest.
    pub(crate) fn delete(&self, name: &str) -> anyhow::Result<()> {
        Ok(fs::remove_file(self.path("manifests").join(name))?)
    }

    /// Deletes all manifests but those whose name is in `keep`.
    pub(crate) fn delete_all_but(&self, keep: &[&str]) -> anyhow::Result<()> {
        for entry in fs::read_dir(self.path("manifests"))? {
            let entry = entry?;
            if !keep.iter().any(|name| entry.file_name() == **name) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }
}

/// Two free ports for each operator: for shards and for its peers.
fn free_ports(operators: usize) -> anyhow::Result<Vec<(u16, u16)>> {
    let bind = |_| Ok(TcpListener::bind("127.0.0.1:0")?);
    // Held until all are found, so that they differ.
    let held = (0..2 * operators)
        .map(bind)
        .collect::<anyhow::Result<Vec<_>>>()?;
    let port = |listener: &TcpListener| Ok(listener.local_addr()?.port());
    let ports = held
        .iter()
        .map(port)
        .collect::<anyhow::Result<Vec<u16>>>()?;
    Ok(ports.chunks(2).map(|pair| (pair[0], pair[1])).collect())
}
