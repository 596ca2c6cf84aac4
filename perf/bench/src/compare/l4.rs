//! `l4`: bytes and datagrams that proxies forward without reading them, compared with HAProxy and nginx.

mod datagrams;

use std::fs;
use std::path::Path;

use self::datagrams::{exchange, start_echo_backend};
use super::schedule::{INSTALLED, Limits, Scenario, Schedule};
use crate::certificate::Certificate;
use crate::load::{h2load, wrk};
use crate::manifests::{GATEWAY_API_VERSION, object, service, udp_service};
use crate::one_shard::{HOST, OneShard};
use crate::peers::{self, BACKEND, HAPROXY, NGINX, Peer};
use crate::proc::{Process, free_address, pin_this_process};

/// Ports of the Gateway.
const TCP_PORT: u16 = 9000;
const TLS_PORT: u16 = 9443;
const UDP_PORT: u16 = 9053;

/// HAProxy's listener for TLS, and the backend's.
const HAPROXY_TLS: &str = "127.0.0.1:19113";
const BACKEND_TLS: &str = "127.0.0.1:19001";

const PER_RESPONSE: &str = "CPU for each response, us";

pub(crate) fn l4(schedule: Schedule) -> anyhow::Result<()> {
    // Its threads are the client and the backend for datagrams.
    pin_this_process("1")?;
    let folder = tempfile::tempdir()?;
    let certificate = Certificate::generate(HOST)?;
    let _backend = backend(folder.path(), &certificate)?;
    let datagrams = start_echo_backend()?;
    let shard = OneShard::start(manifests(&datagrams), 0, Some(0))?;
    let shardway = |port: u16| {
        let address = shard.address(port)?;
        Ok::<_, anyhow::Error>(Peer::of(INSTALLED, shard.pid(), address.to_string()))
    };

    let haproxy = haproxy(folder.path())?;
    let haproxy_tls = Peer::of("HAProxy", haproxy.pid, HAPROXY_TLS.into());
    // Shardway must forward at least 90% of HAProxy's bytes for the same CPU time.
    let limits = Limits::new(1.0 / 0.9, 1.0);
    let tcp = Scenario::new("TCP, 1 MiB", limits, |proxy, seconds| {
        wrk(&format!("http://{}/1m", proxy.address), 8, None, seconds)
    });
    // HAProxy ends when it is dropped, and its second listener is measured next.
    let proxies = [shardway(TCP_PORT)?, haproxy];
    schedule.compare(PER_RESPONSE, &proxies, &[tcp])?;
    let url = format!("https://{HOST}/1m");
    let tls = Scenario::new("TLS passed through, 1 MiB", limits, |proxy, seconds| {
        h2load(&proxy.address, &["--h1", "-c8", &url], seconds)
    });
    schedule.compare(PER_RESPONSE, &[shardway(TLS_PORT)?, haproxy_tls], &[tls])?;

    let nginx = nginx(folder.path(), &datagrams)?;
    // At least 80% of nginx's datagrams.
    let udp = Scenario::new(
        "UDP, 100 bytes and the answer",
        Limits::new(1.0 / 0.8, 1.0),
        |proxy, seconds| exchange(proxy.address.parse()?, seconds),
    );
    schedule.compare(
        "CPU for each exchange, us",
        &[shardway(UDP_PORT)?, nginx],
        &[udp],
    )
}

/// A file of 1 MiB at `/1m`, in clear text and with TLS.
fn backend(folder: &Path, certificate: &Certificate) -> anyhow::Result<impl Drop> {
    let files = folder.join("files");
    fs::create_dir(&files)?;
    fs::write(files.join("1m"), vec![b'x'; 1 << 20])?;
    let server = format!(
        "server {{ listen {BACKEND} backlog=4096; listen {BACKEND_TLS} ssl backlog=4096; root {root}; sendfile on; \
         ssl_certificate {chain}; ssl_certificate_key {key}; }}",
        root = files.display(),
        chain = certificate.certificate_file().display(),
        key = certificate.key_file().display(),
    );
    peers::nginx(folder, "backend", "1", BACKEND, &server)
}

/// A Gateway with a listener, a route and a Service for each protocol.
fn manifests(datagrams: &str) -> String {
    let listener = |name: &str, port: u16, protocol: &str, rest: &str| {
        format!("{{name: {name}, port: {port}, protocol: {protocol}{rest}}}")
    };
    let listeners = [
        listener("tcp", TCP_PORT, "TCP", ""),
        listener("tls", TLS_PORT, "TLS", ", tls: {mode: Passthrough}"),
        listener("udp", UDP_PORT, "UDP", ""),
    ];
    let gateway = format!(
        "{{gatewayClassName: shardway, listeners: [{}]}}",
        listeners.join(", ")
    );
    let route = |kind: &str, name: &str, hostnames: &str| {
        let spec = format!(
            "{{parentRefs: [{{name: web, sectionName: {name}}}], {hostnames}rules: [{{backendRefs: [{{name: {name}, port: 80}}]}}]}}"
        );
        object(GATEWAY_API_VERSION, kind, "suite", name, &spec)
    };
    object(GATEWAY_API_VERSION, "Gateway", "suite", "web", &gateway)
        + &route("TCPRoute", "tcp", "")
        + &route("TLSRoute", "tls", &format!("hostnames: [{HOST}], "))
        + &route("UDPRoute", "udp", "")
        + &service("suite", "tcp", BACKEND)
        + &service("suite", "tls", BACKEND_TLS)
        + &udp_service("suite", "udp", datagrams)
}

/// It forwards with `splice`, as a shard does.
fn haproxy(folder: &Path) -> anyhow::Result<Peer> {
    let options = "mode tcp\n  option splice-auto";
    let config = format!(
        "frontend f\n  {options}\n  bind {HAPROXY} backlog 4096\n  default_backend b\n\
         backend b\n  {options}\n  server s1 {BACKEND}\n\
         frontend t\n  {options}\n  bind {HAPROXY_TLS} backlog 4096\n  tcp-request inspect-delay 5s\n  \
         tcp-request content accept if {{ req.ssl_hello_type 1 }}\n  use_backend bt if {{ req.ssl_sni -i {HOST} }}\n\
         backend bt\n  {options}\n  server s1 {BACKEND_TLS}\n"
    );
    peers::haproxy(folder, &config)
}

/// It keeps one socket for each client, as a shard does.
fn nginx(folder: &Path, backend: &str) -> anyhow::Result<Peer> {
    let path = |end: &str| folder.join(format!("udp{end}")).display().to_string();
    // A UDP port does not show that nginx is ready, so it also listens on a TCP port.
    let ready_address = free_address()?;
    let config = format!(
        "load_module /usr/lib/nginx/modules/ngx_stream_module.so;\n\
         master_process off; daemon off; pid {pid}; error_log {log} warn;\n\
         events {{ worker_connections 16384; }}\n\
         stream {{ server {{ listen {NGINX} udp; proxy_pass {backend}; proxy_timeout 60s; }}\n\
         server {{ listen {ready_address}; return ok; }} }}\n",
        pid = path(".pid"),
        log = path(".err"),
    );
    fs::write(path(".conf"), config)?;
    let mut command = peers::pinned("0", "nginx");
    command.args(["-c", &path(".conf"), "-e", &path(".err")]);
    let process = Process::start(command, ready_address)?;
    let version = peers::version("nginx", "-v")?;
    Ok(Peer::started("nginx", process, NGINX, version))
}
