//! `http3`: CPU for requests over HTTP/3, compared with HAProxy and nginx, and the memory of an idle connection.
//!
//! The client is `perf/bench/http3`. It offers only X25519 and resumes no session, so each proxy has the same work in a handshake.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use super::schedule::{INSTALLED, Limits, Scenario, Schedule};
use crate::certificate::Certificate;
use crate::manifests::{
    GATEWAY_API_VERSION, ONE_RULE, catch_all, gateway_spec, object, policy, service,
};
use crate::one_shard::{HOST, OneShard};
use crate::peers::{self, BACKEND, HAPROXY, NGINX, Peer, pinned};
use crate::proc::{Process, anonymous_mib};
use crate::system::Program;
use crate::verdict;

const PORT: u16 = 8443;
const LIMITS: Limits = Limits::new(1.1, 0.85);
const IDLE: &str = "KiB for each idle HTTP/3 connection";
const IDLE_CONNECTIONS: usize = 1_000;
const IDLE_KIB_MAX: f64 = 64.0;

/// The name of each row, and the flags of the client.
const ROWS: [(&str, &str); 3] = [
    (
        "GET of 1 KiB, 8 connections of 8 streams",
        "-connections=8 -streams=8",
    ),
    (
        "a response of 1 MiB, 4 connections",
        "-connections=4 -path=/1m",
    ),
    ("a new QUIC connection", "-connections=8 -reconnect"),
];

/// What `http3` runs.
#[derive(Debug, clap::Args)]
pub(crate) struct Http3Options {
    /// The program of perf/bench/http3; `cargo xtask bench` builds it
    #[arg(long, value_name = "FILE")]
    quic_go: PathBuf,
    /// Folder with the programs haproxy and nginx; `cargo xtask bench` unpacks those of Debian 13
    #[arg(long, value_name = "DIR")]
    peers: PathBuf,
    #[command(flatten)]
    schedule: Schedule,
}

pub(crate) fn http3(options: &Http3Options) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let certificate = Certificate::generate(HOST)?;
    let shard = shardway(&certificate)?;
    let pem = folder.path().join("site.pem");
    let key = fs::read_to_string(certificate.key_file())?;
    fs::write(
        &pem,
        fs::read_to_string(certificate.certificate_file())? + &key,
    )?;
    let proxies = [
        Peer::of(INSTALLED, shard.pid(), shard.address(PORT)?.to_string()),
        haproxy(&options.peers.join("haproxy"), folder.path(), &pem)?,
        nginx(&options.peers.join("nginx"), folder.path(), &pem)?,
    ];
    let client = |proxy: &Peer| {
        let mut command = pinned("1", &options.quic_go);
        command.args(["-gateway", &proxy.address, "-authorities"]);
        command.arg(certificate.authority_file());
        command
    };
    // First, because these connections would reuse the memory that the load has freed.
    for proxy in &proxies {
        let kib = idle_kib(proxy.pid, || client(proxy)).context(proxy.name)?;
        match proxy.name {
            INSTALLED => verdict(IDLE, kib, IDLE_KIB_MAX),
            name => println!("{name}: {kib:.1} {IDLE} ({})", proxy.version),
        }
    }
    let scenarios = ROWS.map(|(name, flags)| {
        Scenario::new(name, LIMITS, move |proxy, seconds| {
            load(client(proxy), flags, seconds).context(proxy.name)
        })
    });
    let title = "us of CPU for a request";
    options.schedule.compare(title, &proxies, &scenarios)
}

/// Returns the number of requests. A failed request is an error.
fn load(mut client: Command, flags: &str, seconds: u64) -> anyhow::Result<u64> {
    client.args(flags.split(' '));
    let output = client
        .arg(format!("-time={seconds}s"))
        .arg("load")
        .output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{}", errors.trim());
    Ok(String::from_utf8(output.stdout)?.trim().parse()?)
}

/// Memory of the process for each connection that has served one request.
fn idle_kib(pid: u32, client: impl Fn() -> Command) -> anyhow::Result<f64> {
    let open = |count: usize| {
        let mut command = client();
        command.arg(format!("-connections={count}")).arg("idle");
        let mut program = Program(
            command
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()?,
        );
        let output = program
            .0
            .stdout
            .take()
            .context("read the client's output")?;
        let is_ready = BufReader::new(output).lines().next().is_some();
        ensure!(is_ready, "the client has not opened its connections");
        Ok(program)
    };
    // The allocator gets memory from the kernel in large steps.
    let first = open(IDLE_CONNECTIONS / 4)?;
    let before = anonymous_mib(pid);
    let second = open(IDLE_CONNECTIONS)?;
    let added = 1024.0 * (anonymous_mib(pid) - before);
    for mut program in [first, second] {
        // `wait` closes the client's input, and the client then checks its connections.
        ensure!(
            program.0.wait()?.success(),
            "a connection has not stayed open"
        );
    }
    Ok(added / IDLE_CONNECTIONS as f64)
}

fn shardway(certificate: &Certificate) -> anyhow::Result<OneShard> {
    let listeners = format!(
        "[{{name: https, port: {PORT}, protocol: HTTPS, tls: {{certificateRefs: [{{name: web}}]}}}}]"
    );
    let gateway = gateway_spec(&listeners, None);
    let manifests = object(GATEWAY_API_VERSION, "Gateway", "bench", "web", &gateway)
        + &policy("ClientPolicy", "bench", "web", "http3: {}")
        + &catch_all("bench", "web", "all", ONE_RULE)
        + &service("bench", "b", BACKEND)
        + &certificate.secret("bench", "web")?;
    OneShard::start(manifests, 1, Some(0))
}

/// `limited-quic` is HAProxy's layer for OpenSSL. It lacks only 0-RTT, which a shard does not offer either.
fn haproxy(program: &Path, folder: &Path, pem: &Path) -> anyhow::Result<Peer> {
    let config = format!(
        "global\n  nbthread 1\n  maxconn 6000\n  limited-quic\n\
         defaults\n  mode http\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n  http-reuse always\n\
         frontend f\n  bind quic4@{HAPROXY} ssl crt {} alpn h3\n  bind {HAPROXY}\n  default_backend b\n\
         backend b\n  server s1 {BACKEND} pool-max-conn 512\n",
        pem.display()
    );
    let file = folder.join("haproxy.cfg");
    fs::write(&file, config)?;
    let mut command = pinned("0", program);
    command.arg("-db").arg("-f").arg(file);
    start("HAProxy", program, command, HAPROXY)
}

/// By default, nginx sends each packet with its own system call, and writes large responses to files.
fn nginx(program: &Path, folder: &Path, pem: &Path) -> anyhow::Result<Peer> {
    let path = |end: &str| folder.join(format!("proxy.{end}")).display().to_string();
    let (temporary, log, pem) = (path("tmp"), path("err"), pem.display());
    let config = format!(
        "master_process off; daemon off; pid {}; error_log {log} warn; events {{ worker_connections 16384; }}\n\
         http {{ access_log off; keepalive_requests 100000000; quic_gso on; proxy_max_temp_file_size 0;\n\
         client_body_temp_path {temporary}; proxy_temp_path {temporary}; fastcgi_temp_path {temporary}; \
         uwsgi_temp_path {temporary}; scgi_temp_path {temporary};\n\
         upstream b {{ server {BACKEND}; keepalive 512; keepalive_requests 100000000; }}\n\
         server {{ listen {NGINX} quic; listen {NGINX}; ssl_protocols TLSv1.3; ssl_certificate {pem}; ssl_certificate_key {pem};\n\
         location / {{ proxy_pass http://b; proxy_http_version 1.1; proxy_set_header Connection \"\"; }} }} }}\n",
        path("pid")
    );
    fs::write(path("conf"), config)?;
    let mut command = pinned("0", program);
    command.args(["-c", &path("conf"), "-e", &log]);
    start("nginx", program, command, NGINX)
}

/// The peer also listens on the TCP port of `address`, which shows that it has started.
fn start(
    name: &'static str,
    program: &Path,
    command: Command,
    address: &str,
) -> anyhow::Result<Peer> {
    let process = Process::start(command, address.parse()?)?;
    Ok(Peer::started(
        name,
        process,
        address,
        peers::version(program, "-v")?,
    ))
}
