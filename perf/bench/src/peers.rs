//! The other proxies, with keep-alive connections on both sides, and the backend.

use std::ffi::OsStr;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::Context;

use crate::proc::Process;

mod envoy;

pub(crate) use self::envoy::EnvoyConfig;

pub(crate) const BACKEND: &str = "127.0.0.1:19000";
pub(crate) const HAPROXY: &str = "127.0.0.1:19102";
const HAPROXY_HTTP2: &str = "127.0.0.1:19122";
const NGINX_HTTP2: &str = "127.0.0.1:19124";
const ENVOY: &str = "127.0.0.1:19103";
pub(crate) const NGINX: &str = "127.0.0.1:19104";
const PINGORA: &str = "127.0.0.1:19105";

/// A proxy.
pub(crate) struct Peer {
    pub(crate) name: &'static str,
    /// The process that serves requests.
    pub(crate) pid: u32,
    pub(crate) address: String,
    /// Address for HTTP/2 in clear text, if it is another one.
    pub(crate) http2: Option<String>,
    /// Address that forwards responses with `splice`.
    pub(crate) splicing: Option<String>,
    pub(crate) version: String,
    _process: Option<Process>,
}

impl Peer {
    /// A proxy that the caller has started.
    pub(crate) fn of(name: &'static str, pid: u32, address: String) -> Self {
        Self {
            name,
            pid,
            address,
            http2: None,
            splicing: None,
            version: String::new(),
            _process: None,
        }
    }

    pub(crate) fn started(
        name: &'static str,
        process: Process,
        address: &str,
        version: String,
    ) -> Self {
        let pid = process.id();
        Self {
            version,
            _process: Some(process),
            ..Self::of(name, pid, address.to_owned())
        }
    }
}

/// Starts the backend: 1 KiB at `/`, the same with five more headers at `/page`, and files of 64 KiB and 1 MiB at `/64k` and `/1m`.
pub(crate) fn backend(folder: &Path) -> anyhow::Result<Process> {
    let files = folder.join("files");
    fs::create_dir(&files)?;
    fs::write(files.join("64k"), vec![b'x'; 64 << 10])?;
    fs::write(files.join("1m"), vec![b'x'; 1 << 20])?;
    let body = "x".repeat(1024);
    let server = format!(
        "server {{ listen {BACKEND} backlog=4096; root {root}; sendfile on; tcp_nopush on; \
         location = / {{ return 200 \"{body}\"; }} \
         location = /page {{ add_header Cache-Control no-cache; add_header Vary Accept-Encoding; add_header ETag '\"6f2a-400\"'; \
         add_header X-Content-Type-Options nosniff; add_header Strict-Transport-Security max-age=31536000; return 200 \"{body}\"; }} }}",
        root = files.display()
    );
    nginx(folder, "backend", "1", BACKEND, &server)
}

/// Starts HAProxy, nginx and Envoy as HTTP proxies.
pub(crate) fn start(folder: &Path, envoy_program: Option<&Path>) -> anyhow::Result<Vec<Peer>> {
    let config = format!(
        "frontend f\n  bind {HAPROXY} backlog 4096\n  bind {HAPROXY_HTTP2} proto h2\n  default_backend b\n\
         backend b\n  server s1 {BACKEND} pool-max-conn 512\n"
    );
    let mut haproxy = haproxy(folder, &config)?;
    haproxy.http2 = Some(HAPROXY_HTTP2.into());
    let server = format!(
        "upstream b {{ server {BACKEND}; keepalive 512; keepalive_requests 100000000; }}\n\
         server {{ listen {NGINX} backlog=4096; listen {NGINX_HTTP2} http2; location / {{ proxy_pass http://b; \
         proxy_http_version 1.1; proxy_set_header Connection \"\"; }} }}"
    );
    let process = nginx(folder, "proxy", "0", NGINX, &server)?;
    let mut nginx = Peer::started("nginx", process, NGINX, version("nginx", "-v")?);
    nginx.http2 = Some(NGINX_HTTP2.into());
    let mut peers = vec![haproxy, nginx];
    peers.extend(envoy(folder, envoy_program, &EnvoyConfig::default())?);
    Ok(peers)
}

/// Starts HAProxy with these frontends and backends, of which one listens on [`HAPROXY`].
pub(crate) fn haproxy(folder: &Path, config: &str) -> anyhow::Result<Peer> {
    let process = haproxy_at(folder, config, HAPROXY.parse()?)?;
    let version = version("haproxy", "-v")?;
    Ok(Peer::started("HAProxy", process, HAPROXY, version))
}

/// As [`haproxy`], with another address.
pub(crate) fn haproxy_at(
    folder: &Path,
    config: &str,
    address: SocketAddr,
) -> anyhow::Result<Process> {
    let config = format!(
        "global\n  nbthread 1\n  maxconn 6000\n\
         defaults\n  mode http\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n  option http-keep-alive\n  http-reuse always\n\
         {config}"
    );
    let file = folder.join("haproxy.cfg");
    fs::write(&file, config)?;
    let mut command = pinned("0", "haproxy");
    command.arg("-db").arg("-f").arg(file);
    let log = fs::File::create(folder.join("haproxy.log"))?;
    Process::start_with_output(command, address, log.into()).context("apt-get install haproxy")
}

/// Starts Envoy with one listener. Returns `None` without its program.
pub(crate) fn envoy(
    folder: &Path,
    program: Option<&Path>,
    config: &EnvoyConfig<'_>,
) -> anyhow::Result<Option<Peer>> {
    let Some(program) = program else {
        println!("without Envoy: set --envoy to its program");
        return Ok(None);
    };
    let file = folder.join("envoy.json");
    fs::write(&file, config.render().to_string())?;
    let mut command = pinned("0", program);
    command
        .arg("-c")
        .arg(file)
        .args(["--concurrency", "1", "--log-level", "error"])
        .args(["--disable-hot-restart"]);
    let process = Process::start(command, ENVOY.parse()?).context("start envoy")?;
    let version = version(program, "--version")?;
    Ok(Some(Peer::started("Envoy", process, ENVOY, version)))
}

/// Starts the program in `perf/bench/pingora`. Pingora is a library: the program has neither routes nor metrics.
pub(crate) fn pingora(program: &Path) -> anyhow::Result<Peer> {
    let mut command = pinned("0", program);
    command.args([PINGORA, BACKEND]);
    let process = Process::start(command, PINGORA.parse()?).context("start pingora")?;
    let version = version(program, "--version")?;
    Ok(Peer::started("Pingora", process, PINGORA, version))
}

/// The first line that a program prints about its version.
pub(crate) fn version(program: impl AsRef<OsStr>, flag: &str) -> anyhow::Result<String> {
    let output = Command::new(program).arg(flag).output()?;
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    let line = text.lines().find(|line| !line.trim().is_empty());
    Ok(line.unwrap_or_default().trim().to_owned())
}

/// Starts nginx with one server. Without a master process, its worker is the process itself.
pub(crate) fn nginx(
    folder: &Path,
    name: &str,
    cpu: &str,
    address: &str,
    server: &str,
) -> anyhow::Result<Process> {
    start_nginx(folder, name, cpu, address, "master_process off;", server)
}

/// Starts nginx so that it can stop gracefully. Its worker has the user of this process.
pub(crate) fn nginx_with_master(
    folder: &Path,
    address: &str,
    server: &str,
) -> anyhow::Result<Process> {
    start_nginx(folder, "proxy", "0", address, "user root;", server)
}

fn start_nginx(
    folder: &Path,
    name: &str,
    cpu: &str,
    address: &str,
    processes: &str,
    server: &str,
) -> anyhow::Result<Process> {
    let path = |end: &str| folder.join(format!("{name}{end}")).display().to_string();
    let (temporary, log) = (path(".tmp"), path(".err"));
    let config = format!(
        "{processes} daemon off; pid {pid}; error_log {log} warn;\n\
         events {{ worker_connections 16384; }}\n\
         http {{ access_log off; keepalive_requests 100000000; keepalive_timeout 3600; default_type text/plain;\n\
         client_body_temp_path {temporary}; proxy_temp_path {temporary}; fastcgi_temp_path {temporary}; \
         uwsgi_temp_path {temporary}; scgi_temp_path {temporary};\n{server}\n}}\n",
        pid = path(".pid"),
    );
    fs::write(path(".conf"), config)?;
    let mut command = pinned(cpu, "nginx");
    command.args(["-c", &path(".conf"), "-e", &log]);
    Process::start(command, address.parse()?).context("apt-get install nginx-light")
}

pub(crate) fn pinned(cpu: &str, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("taskset");
    command.args(["-c", cpu]).arg(program);
    // The machine's defaults for TLS would apply only to programs with OpenSSL.
    command.env("OPENSSL_CONF", "/dev/null");
    command
}
