//! The command lines of the processes, with the settings that a cluster gives them.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Child;

use anyhow::Context;
use perf_testing::Counterpart;
use serde_json::json;

use super::host::Host;
use super::network::address;
use super::objects::{self, SYSTEM};
use crate::process::{OPERATORS, Pool, Process};
use crate::settings::{Settings, Store};

const STREAM_PORT: u16 = 7000;
const PEER_PORT: u16 = 7001;
pub(super) const ADMIN_PORT: u16 = 7002;
const ETCD_PORT: u16 = 2379;
/// The default of the operator.
const RAFT_TICK_MS: u32 = 100;

/// Starts the programs.
pub(super) struct Programs {
    pub(super) settings: Settings,
    logs: PathBuf,
    /// The address of each operator's API server.
    api_servers: Vec<SocketAddr>,
}

/// The folder for the files of a process that are not on its volume.
pub(super) fn files(process: Process) -> PathBuf {
    std::env::temp_dir().join(process.to_string())
}

/// The file from which the shards read the CA.
pub(super) fn trust_file() -> PathBuf {
    std::env::temp_dir().join("ca.pem")
}

impl Programs {
    pub(super) fn new(settings: Settings, logs: &Path, api_servers: Vec<SocketAddr>) -> Self {
        Self {
            settings,
            logs: logs.to_owned(),
            api_servers,
        }
    }

    pub(super) fn start(&self, process: Process, host: &Host) -> anyhow::Result<Child> {
        let files = files(process);
        fs::create_dir_all(&files)?;
        let (ip, data) = (address(process), host.disk.data());
        let common = [
            format!("--data={}", data.display()),
            format!("--admin={ip}:{ADMIN_PORT}"),
        ];
        let mut command = host.command();
        match process {
            Process::Etcd => {
                let url = format!("http://{ip}:{ETCD_PORT}");
                command
                    .arg(Counterpart::Etcd.find().context("find etcd")?)
                    // Its log alone is larger than a volume.
                    .arg(format!("--data-dir={}", files.join("data").display()))
                    .args([
                        "--listen-client-urls",
                        &url,
                        "--advertise-client-urls",
                        &url,
                    ]);
            }
            Process::Operator(number) => {
                let kubeconfig = files.join("kubeconfig");
                fs::write(&kubeconfig, self.kubeconfig(number))?;
                command
                    .arg(perf_e2e::bin().join("operator"))
                    .args(common)
                    .args(self.operator_flags(number, &files)?)
                    .env("KUBECONFIG", kubeconfig)
                    // As with a limit of one CPU.
                    .env("TOKIO_WORKER_THREADS", "1");
            }
            Process::Shard(number) => {
                command
                    .arg(perf_e2e::bin().join("shard-proxy"))
                    .args(common)
                    .args(self.shard_flags(number, &files)?);
            }
        }
        let log = self.logs.join(format!("{process}.log"));
        let log = File::options().create(true).append(true).open(log)?;
        let child = command.stdout(log.try_clone()?).stderr(log).spawn();
        child.with_context(|| format!("start {process}"))
    }

    fn kubeconfig(&self, operator: u8) -> String {
        let server = format!("http://{}", self.api_servers[usize::from(operator)]);
        let config = json!({
            "current-context": "chaos",
            "contexts": [{"name": "chaos", "context": {"cluster": "chaos"}}],
            "clusters": [{"name": "chaos", "cluster": {"server": server}}],
        });
        config.to_string()
    }

    fn operator_flags(&self, number: u8, files: &Path) -> anyhow::Result<Vec<String>> {
        let ip = address(Process::Operator(number));
        let mut flags = vec![
            "--source=kube".to_owned(),
            "--peers-service=peers".to_owned(),
            format!("--pool={}", Pool::Main.name()),
            format!("--pod-namespace={SYSTEM}"),
            format!("--pod-name=operator-{number}"),
            format!("--replicas={OPERATORS}"),
            format!("--stream={ip}:{STREAM_PORT}"),
            format!("--peer={ip}:{PEER_PORT}"),
            format!("--raft-tick-ms={}", RAFT_TICK_MS * self.settings.slack),
        ];
        let peers = Process::operators().map(address).enumerate();
        flags.extend(peers.map(|(number, ip)| format!("--peers={number}={ip}:{PEER_PORT}")));
        match self.settings.store() {
            Store::Raft => {}
            Store::Etcd => {
                fs::write(files.join("key"), "k".repeat(32))?;
                flags.push(format!(
                    "--store=etcd://{}:{ETCD_PORT}/chaos",
                    address(Process::Etcd)
                ));
                flags.push(format!("--etcd-credentials={}", files.display()));
            }
        }
        Ok(flags)
    }

    fn shard_flags(&self, number: u16, files: &Path) -> anyhow::Result<Vec<String>> {
        let (pod, token) = (objects::pod_name(number), files.join("token"));
        fs::write(
            &token,
            format!("system:serviceaccount:{SYSTEM}:shardway-shard {pod}"),
        )?;
        let mut flags = vec![
            format!("--id={pod}"),
            format!("--target-address={}", address(Process::Shard(number))),
            format!("--peer-port={PEER_PORT}"),
            format!("--token-file={}", token.display()),
            format!("--trust={}", trust_file().display()),
            format!("--memory-dir={}", files.display()),
            format!("--workers={}", self.settings.workers()),
            format!("--drain-wait-ms={}", 1000 * objects::DRAIN_WAIT_SECONDS),
        ];
        let operators = Process::operators().map(address);
        flags.extend(operators.map(|ip| format!("--operator={ip}:{STREAM_PORT}")));
        Ok(flags)
    }
}
