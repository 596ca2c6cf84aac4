//! A real etcd, and a link from each replica to it that can lose responses.

use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use operator_consensus::Log;
use operator_etcd::Config;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::group::{List, SNAPSHOT_AFTER, Store, copy_data, wait_for};

pub(crate) struct Etcd {
    root: TempDir,
    pub(crate) address: SocketAddr,
    program: PathBuf,
    flags: Vec<String>,
    process: Option<Child>,
    links: [(SocketAddr, Arc<AtomicBool>); 3],
}

impl Etcd {
    /// It does not run yet.
    pub(crate) fn new() -> Option<Self> {
        let (program, root) = (
            perf_testing::Counterpart::Etcd.find()?,
            tempfile::tempdir().unwrap(),
        );
        let address = SocketAddr::from((perf_testing::LoopbackRange::claim().address(1), 2379));
        let etcd = Self {
            root,
            address,
            program,
            flags: Vec::new(),
            process: None,
            links: [(); 3].map(|()| link(address)),
        };
        // As an editor on Windows saves it.
        etcd.write("key", &format!("\u{feff}{}\r\n", "k".repeat(32)));
        Some(etcd)
    }

    /// Writes a file with credentials, and returns its path.
    pub(crate) fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.root.path().join(name), text).unwrap();
        self.root.path().join(name).display().to_string()
    }

    pub(crate) fn run_with(mut self, flags: &[&str]) -> Self {
        self.flags = flags.iter().map(ToString::to_string).collect();
        self.run();
        self
    }

    fn run(&mut self) {
        let scheme = if self
            .flags
            .iter()
            .any(|flag| flag.starts_with("--cert-file"))
        {
            "https"
        } else {
            "http"
        };
        let (url, peer) = (
            format!("{scheme}://{}", self.address),
            format!("http://{}:2380", self.address.ip()),
        );
        let mut command = Command::new(&self.program);
        command.args([
            "--data-dir=data",
            "--listen-client-urls",
            &url,
            "--advertise-client-urls",
            &url,
        ]);
        command.args([
            "--listen-peer-urls",
            &peer,
            "--initial-advertise-peer-urls",
            &peer,
            &format!("--initial-cluster=default={peer}"),
        ]);
        command
            .args(&self.flags)
            .current_dir(self.root.path())
            .stderr(Stdio::null());
        self.process = Some(command.spawn().unwrap());
        wait_for("etcd", || TcpStream::connect(self.address).ok());
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().and_then(|()| process.wait()).unwrap();
        }
    }

    pub(crate) fn config(&self, replica: usize) -> Config {
        let location = format!("etcd://{}/test", self.links[replica].0)
            .parse()
            .unwrap();
        Config {
            snapshot_after_entries: SNAPSHOT_AFTER,
            start_timeout: Duration::from_secs(20),
            ..Config::new(
                location,
                self.root.path().into(),
                "ours".into(),
                replica as u64 + 1,
                2,
            )
        }
    }

    pub(crate) fn client(&self, runtime: &Runtime) -> etcd_client::Client {
        runtime
            .block_on(etcd_client::Client::connect(
                [self.address.to_string()],
                None,
            ))
            .unwrap()
    }
}

impl Store for Etcd {
    fn create() -> Option<Self> {
        Some(Self::new()?.run_with(&[]))
    }

    fn start(&self, runtime: &Runtime, replica: usize, list: List) -> Arc<dyn Log<()>> {
        Arc::new(
            operator_etcd::start(self.config(replica), runtime.handle().clone(), list, drop)
                .unwrap(),
        )
    }

    fn drop_responses(&self, replica: usize, drops: bool) {
        self.links[replica].1.store(drops, Relaxed);
    }

    fn copy_data(&mut self, is_restore: bool) {
        self.kill();
        copy_data(self.root.path(), is_restore);
        self.run();
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Forwards connections. Returns its address, and the switch that drops what etcd sends.
fn link(etcd: SocketAddr) -> (SocketAddr, Arc<AtomicBool>) {
    let (socket, drops) = (
        TcpListener::bind((etcd.ip(), 0)).unwrap(),
        Arc::<AtomicBool>::default(),
    );
    let link = (socket.local_addr().unwrap(), Arc::clone(&drops));
    std::thread::spawn(move || {
        for client in socket.incoming().flatten() {
            let Ok(server) = TcpStream::connect(etcd) else {
                continue;
            };
            forward(
                client.try_clone().unwrap(),
                server.try_clone().unwrap(),
                Arc::default(),
            );
            forward(server, client, Arc::clone(&drops));
        }
    });
    link
}

fn forward(mut from: TcpStream, mut to: TcpStream, drops: Arc<AtomicBool>) {
    to.set_nodelay(true).unwrap();
    std::thread::spawn(move || {
        let (mut buffer, mut has_dropped) = (vec![0; 64 * 1024], false);
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            has_dropped |= drops.load(Relaxed);
            if !has_dropped && to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}
