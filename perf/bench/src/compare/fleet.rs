//! Starts all proxies with the same job: one route to the backend, with `X-Forwarded-For`, `-Host`, `-Port` and `-Proto`.

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::schedule::{INSTALLED, PROFILE_GUIDED, Scenario, Schedule};
use crate::certificate::Certificate;
use crate::one_shard::WebGateway;
use crate::peers::{self, BACKEND, EnvoyConfig, HAPROXY, NGINX, Peer};
use crate::system::Settings;

const HAPROXY_SPLICING: &str = "127.0.0.1:19112";

/// Options of a comparison of HTTP proxies.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Envoy's program; `cargo xtask bench` downloads it
    #[arg(long, value_name = "FILE")]
    envoy: Option<PathBuf>,
    /// Program of the proxy with Pingora; `cargo xtask bench proxy` builds it
    #[arg(long, value_name = "FILE")]
    pingora: Option<PathBuf>,
    /// A second shard, as `cargo xtask release` builds it; `cargo xtask bench NAME --profile-guided` passes it
    #[arg(long, value_name = "FILE")]
    release_shard: Option<PathBuf>,
    /// Measure only the rows whose names contain TEXT; can be repeated
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    #[command(flatten)]
    pub(super) schedule: Schedule,
    /// The names of all rows so far, selected or not.
    #[arg(skip)]
    rows: RefCell<Vec<String>>,
}

/// What the proxies do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Job {
    /// HTTP/1.1 on both sides.
    Plain,
    /// The same, with a line in a file for each request.
    Logging,
    /// TLS 1.3 with HTTP/1.1 or HTTP/2 from clients, and HTTP/1.1 to the backend.
    Tls,
    /// HTTP/2 in clear text on both sides.
    Grpc,
}

/// Running proxies, each on CPU 0. They end when this is dropped.
pub(super) struct Fleet {
    pub(super) proxies: Vec<Peer>,
    _gateways: Vec<WebGateway>,
    _folder: TempDir,
}

impl Options {
    /// Runs a comparison, and fails if a value of `--only` has selected nothing.
    pub(crate) fn run(&self, comparison: fn(&Self) -> anyhow::Result<()>) -> anyhow::Result<()> {
        comparison(self)?;
        let rows = self.rows.borrow();
        for text in &self.only {
            anyhow::ensure!(
                rows.iter().any(|row| row.contains(text)),
                "--only {text:?} selects none of these rows: {rows:#?}"
            );
        }
        Ok(())
    }

    pub(super) fn selects(&self, row: &str) -> bool {
        self.rows.borrow_mut().push(row.to_owned());
        self.only.is_empty() || self.only.iter().any(|text| row.contains(text))
    }

    /// Prints the CPU of all proxies for the selected scenarios.
    pub(super) fn compare(
        &self,
        job: Job,
        unit: &str,
        mut scenarios: Vec<Scenario<'_>>,
    ) -> anyhow::Result<()> {
        scenarios.retain(|scenario| self.selects(scenario.name));
        if scenarios.is_empty() {
            return Ok(());
        }
        let title = format!("CPU for each {unit}, us");
        let fleet = self.start(job)?;
        self.schedule.compare(&title, &fleet.proxies, &scenarios)
    }

    pub(super) fn start(&self, job: Job) -> anyhow::Result<Fleet> {
        self.start_with_shard_flags(job, &[])
    }

    pub(super) fn start_with_shard_flags(&self, job: Job, flags: &[&str]) -> anyhow::Result<Fleet> {
        let folder = tempfile::tempdir()?;
        let release = self.release_shard.clone();
        let release = release.map(|program| (PROFILE_GUIDED, Some(program)));
        let (mut proxies, mut gateways) = (Vec::new(), Vec::new());
        for (name, shard) in [(INSTALLED, None)].into_iter().chain(release) {
            let gateway = shardway(job, shard, flags)?;
            let address = match job {
                Job::Tls => gateway.https,
                _ => gateway.http,
            };
            proxies.push(Peer::of(name, gateway.shard, address.to_string()));
            gateways.push(gateway);
        }
        let certificate = &gateways[0].certificate;
        proxies.push(haproxy(job, folder.path(), certificate)?);
        proxies.push(nginx(job, folder.path(), certificate)?);
        if job != Job::Logging && self.envoy.is_some() {
            let config = EnvoyConfig {
                certificate: (job == Job::Tls).then_some(certificate),
                sends_http2: job == Job::Grpc,
                ..EnvoyConfig::default()
            };
            proxies.extend(peers::envoy(folder.path(), self.envoy.as_deref(), &config)?);
        }
        if let (Job::Plain, Some(program)) = (job, &self.pingora) {
            proxies.push(peers::pingora(program)?);
        }
        Ok(Fleet {
            proxies,
            _gateways: gateways,
            _folder: folder,
        })
    }
}

fn shardway(job: Job, shard: Option<PathBuf>, flags: &[&str]) -> anyhow::Result<WebGateway> {
    let route = match job {
        Job::Grpc => "GRPCRoute",
        _ => "HTTPRoute",
    };
    let settings = Settings {
        shard,
        shard_flags: flags.iter().map(ToString::to_string).collect(),
        logs_access: job == Job::Logging,
        ..Settings::default()
    };
    WebGateway::start_with(route, BACKEND, Some(0), settings)
}

fn haproxy(job: Job, folder: &Path, certificate: &Certificate) -> anyhow::Result<Peer> {
    // HAProxy reads both from one file.
    let both = folder.join("both.pem");
    let pem = [
        fs::read(certificate.certificate_file())?,
        fs::read(certificate.key_file())?,
    ];
    fs::write(&both, pem.concat())?;
    let tls = format!("ssl crt {} alpn h2,http/1.1", both.display());
    let (bind, server, scheme) = match job {
        Job::Plain | Job::Logging => ("", "", "http"),
        Job::Tls => (tls.as_str(), "", "https"),
        Job::Grpc => ("proto h2", "proto h2", "http"),
    };
    let log = match job {
        Job::Logging => "log stdout format raw local0\n  option httplog",
        _ => "",
    };
    let listen = |name: &str, address: &str, option: &str| {
        format!(
            "listen {name}\n  bind {address} backlog 4096 {bind}\n  {option}\n  option forwardfor\n  \
             http-request set-header x-forwarded-host %[req.hdr(host)]\n  \
             http-request set-header x-forwarded-port 8080\n  \
             http-request set-header x-forwarded-proto {scheme}\n  \
             server s1 {BACKEND} pool-max-conn 512 {server}\n"
        )
    };
    let splicing = listen("spliced", HAPROXY_SPLICING, "option splice-response");
    let mut peer = peers::haproxy(folder, &(splicing + &listen("all", HAPROXY, log)))?;
    peer.splicing = Some(HAPROXY_SPLICING.into());
    Ok(peer)
}

fn nginx(job: Job, folder: &Path, certificate: &Certificate) -> anyhow::Result<Peer> {
    let listen = match job {
        Job::Plain => "backlog=4096".to_owned(),
        // With a buffer, as Shardway writes its log.
        Job::Logging => format!(
            "backlog=4096; access_log {} combined buffer=64k flush=1s",
            folder.join("access.log").display()
        ),
        Job::Tls => format!(
            "backlog=4096 ssl http2; ssl_protocols TLSv1.3; ssl_certificate {}; ssl_certificate_key {}",
            certificate.certificate_file().display(),
            certificate.key_file().display()
        ),
        Job::Grpc => "backlog=4096 http2; client_max_body_size 0".to_owned(),
    };
    let (module, pass) = match job {
        Job::Grpc => ("grpc", "grpc_pass grpc://b;"),
        _ => (
            "proxy",
            "proxy_pass http://b; proxy_http_version 1.1; proxy_set_header Connection \"\";",
        ),
    };
    let headers = [
        "Host $host",
        "X-Forwarded-For $remote_addr",
        "X-Forwarded-Host $host",
        "X-Forwarded-Port $server_port",
        "X-Forwarded-Proto $scheme",
    ]
    .map(|header| format!("{module}_set_header {header};"));
    let server = format!(
        "upstream b {{ server {BACKEND}; keepalive 512; keepalive_requests 100000000; }}\n\
         server {{ listen {NGINX} {listen}; location / {{ {pass} {} }} }}",
        headers.join(" ")
    );
    let process = peers::nginx(folder, "proxy", "0", NGINX, &server)?;
    let version = peers::version("nginx", "-v")?;
    Ok(Peer::started("nginx", process, NGINX, version))
}
