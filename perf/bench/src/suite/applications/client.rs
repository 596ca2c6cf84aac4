//! Runs the clients.

use std::fs;
use std::net::SocketAddr;

use anyhow::{Context, ensure};

use super::outcomes::Outcomes;
use super::programs::{PYTHON, Programs};
use super::server::Server;
use super::way::Way;
use crate::certificate::Certificate;
use crate::one_shard::HOST;

/// A program with a list of cases.
#[derive(Debug, Clone, Copy)]
pub(super) enum Client {
    Node,
    Java,
    Grpcio,
    Git,
    Boto3,
    Chromium,
    Curl,
    GrpcEcho,
    Psql,
}

/// Where a client connects.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target {
    /// That of the server, or of a listener that leads to it.
    pub(super) address: SocketAddr,
    /// The process id of that listener's shard.
    pub(super) shard: Option<u32>,
}

impl Client {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Java => "java",
            Self::Grpcio | Self::GrpcEcho => "grpcio",
            Self::Git => "git",
            Self::Boto3 => "boto3",
            Self::Chromium => "chromium",
            Self::Curl => "curl",
            Self::Psql => "psql",
        }
    }

    /// Runs the cases for `server`.
    pub(super) fn run(
        self,
        server: Server,
        way: Way,
        Target { address, shard }: Target,
        programs: &Programs,
        certificate: &Certificate,
    ) -> anyhow::Result<Outcomes> {
        let home = tempfile::tempdir()?;
        let hosts = home.path().join("hosts");
        fs::write(&hosts, format!("{} {HOST}\n", address.ip()))?;
        let hosts = format!("-Djdk.net.hosts.file={}", hosts.display());
        let python = programs.folder.join(PYTHON);
        let (program, arguments): (_, &[&str]) = match self {
            Self::Node => ("node".into(), &["clients/node.js"]),
            Self::Java => ("java".into(), &[&hosts, "-cp", "classes", "JavaClient"]),
            Self::Grpcio => (python, &["clients/grpc_client.py"]),
            Self::Git => (python, &["clients/git_client.py"]),
            Self::Boto3 => (python, &["clients/s3_client.py"]),
            Self::Chromium => ("node".into(), &["clients/chromium.js"]),
            Self::Curl => (python, &["clients/curl_client.py"]),
            Self::GrpcEcho => (python, &["clients/grpc_echo_client.py"]),
            Self::Psql => (python, &["clients/psql_client.py"]),
        };
        let scheme = if way.has_tls() { "https" } else { "http" };
        let output = programs
            .command(program, home.path())
            .args(arguments)
            .env("SUITE_URL", format!("{scheme}://{HOST}:{}", address.port()))
            .env("SUITE_IP", address.ip().to_string())
            .env("SUITE_VERSION", way.version().unwrap_or_default())
            .envs(shard.map(|pid| ("SUITE_SHARD_PID", pid.to_string())))
            .env("SUITE_SERVER", server.name())
            .env("SUITE_AUTHORITY_FILE", certificate.authority_file())
            .env("SUITE_CERTIFICATE_FILE", certificate.certificate_file())
            .env("SUITE_DEADLINE_S", programs.deadline_s.to_string())
            .output()
            .with_context(|| format!("start the client {}", self.name()))?;
        let lines = String::from_utf8_lossy(&output.stdout);
        ensure!(
            output.status.success() && !lines.is_empty(),
            "{lines}{}\nthe client {} for {} at {address} ended with {}",
            String::from_utf8_lossy(&output.stderr),
            self.name(),
            server.name(),
            output.status,
        );
        Outcomes::parse(&lines)
    }
}
