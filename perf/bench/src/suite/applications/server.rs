//! Starts the servers.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use serde_json::json;
use tempfile::TempDir;

use super::programs::{PYTHON, Programs};
use super::way::Way;
use crate::certificate::Certificate;
use crate::suite::network::Network;

/// Longest start of a server on a busy machine.
const START_MAX: Duration = Duration::from_secs(300);

/// The lowest port of a server. All ports are below those that the kernel gives to clients.
const FIRST_PORT: u16 = 21_000;

/// The parts of SeaweedFS, which have consecutive ports.
const SEAWEEDFS_PARTS: [&str; 4] = ["s3", "master", "volume", "filer"];

/// A server with its protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Server {
    Uvicorn,
    NodeHttp1,
    NodeH2c,
    /// Speaks both versions of HTTP. The shard uses HTTP/1.1.
    NodeTls,
    Grpcio,
    Git,
    Nginx,
    Kestrel,
    GrpcJava,
    Postgres,
    /// The last one, because it also has the following ports.
    SeaweedFs,
}

/// A server that ends when this is dropped.
pub(super) struct Running {
    server: Server,
    port: u16,
    process: Child,
    home: TempDir,
}

impl Server {
    /// The clients select their cases by this name.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Uvicorn => "uvicorn",
            Self::NodeHttp1 => "node-http1",
            Self::NodeH2c => "node-h2c",
            Self::NodeTls => "node-tls",
            Self::Grpcio => "grpcio",
            Self::Git => "git-http-backend",
            Self::SeaweedFs => "seaweedfs",
            Self::Nginx => "nginx",
            Self::Kestrel => "kestrel",
            Self::GrpcJava => "grpc-java",
            Self::Postgres => "postgresql",
        }
    }

    /// How a client connects without a shard.
    pub(super) fn direct_way(self) -> Way {
        match self {
            Self::Uvicorn | Self::NodeHttp1 | Self::Git | Self::SeaweedFs => Way::Http1,
            Self::NodeH2c | Self::Grpcio | Self::Nginx | Self::GrpcJava => Way::Http2,
            Self::NodeTls | Self::Kestrel => Way::Http2Tls,
            Self::Postgres => Way::Tcp,
        }
    }

    /// Its loopback address depends on the process id, so that suites can run side by side. The port does too, because
    /// SeaweedFS names sockets in `/tmp` after it.
    pub(super) fn address(self, network: &Network) -> SocketAddr {
        let [.., high, low] = std::process::id().to_be_bytes();
        let port = FIRST_PORT + u16::from(low % 100) * 16 + self as u16;
        network.place(SocketAddr::from(([127, 251, high, low], port)))
    }

    /// Starts the server, and waits until it listens.
    pub(super) fn start(
        self,
        programs: &Programs,
        network: &Network,
        certificate: &Certificate,
    ) -> anyhow::Result<Running> {
        let address = self.address(network);
        let home = tempfile::tempdir()?;
        let log = File::create(home.path().join("log"))?;
        let mut command = self.command(address, programs, certificate, home.path())?;
        let process = command.stdout(log.try_clone()?).stderr(log).spawn();
        let mut running = Running {
            server: self,
            port: address.port(),
            process: process.with_context(|| format!("start {}", self.name()))?,
            home,
        };
        let until = Instant::now() + START_MAX;
        while TcpStream::connect(address).is_err() {
            running.ensure_alive()?;
            ensure!(Instant::now() < until, "{} does not listen", self.name());
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(running)
    }

    fn command(
        self,
        address: SocketAddr,
        programs: &Programs,
        certificate: &Certificate,
        home: &Path,
    ) -> anyhow::Result<Command> {
        let (ip, port) = (address.ip().to_string(), address.port().to_string());
        let program = match self {
            Self::Uvicorn | Self::Grpcio => programs.folder.join(PYTHON),
            Self::NodeHttp1 | Self::NodeH2c | Self::NodeTls | Self::Git => "node".into(),
            Self::SeaweedFs => programs.seaweedfs.clone(),
            Self::Nginx | Self::Postgres => "sh".into(),
            Self::Kestrel => programs.folder.join("dotnet/dotnet"),
            Self::GrpcJava => "java".into(),
        };
        let mut command = programs.command(program, home);
        match self {
            Self::Uvicorn => command
                .args(["-m", "uvicorn", "--app-dir=servers", "asgi:application"])
                .args(["--no-access-log", "--host", &ip, "--port", &port]),
            Self::NodeHttp1 => command.args(["servers/node.js", &ip, &port, "http1"]),
            Self::NodeH2c => command.args(["servers/node.js", &ip, &port, "h2c"]),
            Self::NodeTls => command
                .args(["servers/node.js", &ip, &port, "tls"])
                .args([certificate.certificate_file(), certificate.key_file()]),
            Self::Grpcio => command.args(["servers/grpc_server.py", &address.to_string()]),
            Self::Git => command.args(["servers/git.js", &ip, &port]).arg(home),
            Self::SeaweedFs => command.current_dir(home).args(seaweedfs(address, home)?),
            Self::Nginx => command
                .args(["servers/nginx.sh", &address.to_string()])
                .arg(home),
            Self::Postgres => command.args(["servers/postgres.sh", &ip, &port]).arg(home),
            Self::Kestrel => command
                .args(["kestrel/Kestrel.dll", &address.to_string()])
                .args([certificate.certificate_file(), certificate.key_file()]),
            Self::GrpcJava => command.args(["-cp", "classes:jars/*", "GrpcJava", &ip, &port]),
        };
        Ok(command)
    }
}

/// Writes the credentials of SeaweedFS to `home`, and returns its arguments for a start in this folder.
fn seaweedfs(address: SocketAddr, home: &Path) -> anyhow::Result<Vec<String>> {
    let identity = json!({
        "name": "suite",
        "credentials": [{"accessKey": "suite", "secretKey": "secret"}],
        "actions": ["Admin", "Read", "List", "Write"],
    });
    let identities = json!({"identities": [identity]});
    fs::write(home.join("s3.json"), identities.to_string())?;
    let fixed = [
        "server",
        "-dir=.",
        "-master.telemetry=false",
        "-master.peers=none",
        "-filer.localSocket=filer.sock",
        "-s3",
        "-s3.config=s3.json",
        "-s3.localSocket=s3.sock",
        "-s3.port.iceberg=0",
        // The default refuses writes if less than 1% of the disk is free.
        "-volume.minFreeSpace=200MiB",
    ];
    let ports = SEAWEEDFS_PARTS.into_iter().zip(address.port()..);
    let arguments = fixed.into_iter().map(String::from);
    Ok(arguments
        .chain([format!("-ip={}", address.ip())])
        .chain(ports.map(|(part, port)| format!("-{part}.port={port}")))
        .collect())
}

impl Running {
    /// Fails with the server's output if it has ended.
    pub(super) fn ensure_alive(&mut self) -> anyhow::Result<()> {
        if let Some(status) = self.process.try_wait()? {
            let log = fs::read_to_string(self.home.path().join("log"))?;
            bail!("{log}\n{} ended with {status}", self.server.name());
        }
        Ok(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if self.server == Server::Postgres && matches!(self.process.try_wait(), Ok(None)) {
            // After SIGKILL, its shared memory would stay.
            let pid = self.process.id().to_string();
            let _ = Command::new("kill").args(["-s", "QUIT", &pid]).status();
        } else {
            let _ = self.process.kill();
        }
        let _ = self.process.wait();
        if self.server == Server::SeaweedFs {
            // No flag moves these sockets to `home`.
            let grpc_ports = self.port + 10_000..;
            for (part, port) in SEAWEEDFS_PARTS.into_iter().zip(grpc_ports) {
                let _ = fs::remove_file(format!("/tmp/seaweedfs-{part}-grpc-{port}.sock"));
            }
        }
    }
}
