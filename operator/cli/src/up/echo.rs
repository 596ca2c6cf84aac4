//! Runs the echo backends that the operator lists for the folder.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};

use anyhow::Context;
use operator_source::{ADDITIONS_FILE, Additions};
use tokio::runtime::{Builder, Runtime};
use tokio::task::AbortHandle;

pub(super) struct EchoBackends {
    file: PathBuf,
    /// A thread of its own, because the main thread parses manifests. It runs until the process ends, so that shards can drain.
    runtime: &'static Runtime,
    running: BTreeMap<SocketAddr, (String, [AbortHandle; 2])>,
    /// Why backends could not be started in the last update.
    pub(super) failures: Vec<String>,
}

impl EchoBackends {
    pub(super) fn new(data: &Path) -> anyhow::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .context("start a thread for echo backends")?;
        Ok(Self {
            file: data.join(ADDITIONS_FILE),
            runtime: Box::leak(Box::new(runtime)),
            running: BTreeMap::new(),
            failures: Vec::new(),
        })
    }

    /// Starts the missing backends, and stops those that no Service has any more.
    pub(super) fn update(&mut self) {
        let text = std::fs::read(&self.file).unwrap_or_default();
        let Ok(additions) = serde_json::from_slice::<Additions>(&text) else {
            return;
        };
        let wanted = BTreeMap::from_iter(
            additions
                .echo_backends
                .into_iter()
                .map(|backend| (backend.address, backend.name)),
        );
        for (_, (_, tasks)) in self
            .running
            .extract_if(.., |address, (name, _)| wanted.get(address) != Some(name))
        {
            tasks.iter().for_each(AbortHandle::abort);
        }
        self.failures.clear();
        for (address, name) in wanted {
            if self.running.contains_key(&address) {
                continue;
            }
            match self.start(address, &name) {
                Ok(tasks) => drop(self.running.insert(address, (name, tasks))),
                // Another `up` with the same manifests, or the user's own server, answers there. The next update tries again.
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                Err(error) => self.failures.push(format!(
                    "the echo backend {name} cannot listen on {address}: {error}"
                )),
            }
        }
    }

    fn start(&self, address: SocketAddr, name: &str) -> io::Result<[AbortHandle; 2]> {
        let (tcp, udp) = (TcpListener::bind(address)?, UdpSocket::bind(address)?);
        tcp.set_nonblocking(true)?;
        udp.set_nonblocking(true)?;
        let _in_runtime = self.runtime.enter();
        let connections = operator_echo::serve(tcp.try_into()?, name.to_owned());
        let datagrams = operator_echo::serve_datagrams(udp.try_into()?, name.to_owned());
        Ok([
            tokio::spawn(connections).abort_handle(),
            tokio::spawn(datagrams).abort_handle(),
        ])
    }
}
