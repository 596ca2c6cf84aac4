//! Starts a shard, HAProxy and nginx with the same sites. Each adds `X-Forwarded-For`, `-Host`, `-Port` and `-Proto`, and writes no access log.

use std::fmt::Write as _;
use std::fs;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use anyhow::{Context, ensure};
use tempfile::TempDir;

use super::Size;
use crate::authority::Authority;
use crate::compare::schedule::{INSTALLED, PROFILE_GUIDED};
use crate::manifests::class;
use crate::peers::{self, Peer};
use crate::proc::{self, Process};
use crate::sites::{Backend, Block, Clients, HTTP_PORT, HTTPS_PORT, Protocol, ROUTES, Site};
use crate::system::{self, Expected, Settings, System};

/// The first block of the endpoints.
const ENDPOINT_BLOCK: Block = Block(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Proxy {
    Installed,
    ProfileGuided,
    Haproxy,
    Nginx,
}

impl Proxy {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Installed => INSTALLED,
            Self::ProfileGuided => PROFILE_GUIDED,
            Self::Haproxy => "HAProxy",
            Self::Nginx => "nginx",
        }
    }

    pub(super) fn is_shard(self) -> bool {
        matches!(self, Self::Installed | Self::ProfileGuided)
    }

    fn block(self) -> Block {
        Block(110 + self as u8)
    }

    /// The last socket that it opens.
    fn last_address(self, size: Size) -> SocketAddr {
        (
            Site::nth(size.tenants - 1).address(self.block()),
            HTTPS_PORT,
        )
            .into()
    }
}

/// The running proxies. With one worker they have CPU 0, and with two they share CPU 1 with the clients and the backend.
pub(super) struct Fleet {
    /// The shards, then HAProxy, then nginx.
    pub(super) proxies: Vec<Running>,
    pub(super) backend: Backend,
    authority: Authority,
    size: Size,
    folder: TempDir,
}

pub(super) struct Running {
    pub(super) proxy: Proxy,
    pub(super) peer: Peer,
    /// Of a shard.
    system: Option<System>,
    endpoint_changes: AtomicUsize,
}

impl Running {
    fn new(proxy: Proxy, peer: Peer, system: Option<System>) -> Self {
        Self {
            proxy,
            peer,
            system,
            endpoint_changes: AtomicUsize::new(0),
        }
    }

    pub(super) fn processes(&self) -> Vec<u32> {
        proc::with_children(self.peer.pid)
    }
}

impl Fleet {
    /// `programs` is the folder of the peers.
    pub(super) fn start(
        size: Size,
        programs: Option<&Path>,
        release_shard: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let programs = programs.unwrap_or(Path::new(""));
        for program in ["haproxy", "nginx"].map(|name| programs.join(name)) {
            peers::version(&program, "-v")
                .with_context(|| format!("start {}; check --peers", program.display()))?;
        }
        let (folder, authority) = (tempfile::tempdir()?, Authority::new()?);
        let backend = Backend::start(folder.path(), ENDPOINT_BLOCK, size.tenants)?;
        for site in Site::first(size.tenants) {
            let (certificate, key) = authority.issue(&site.host())?;
            fs::write(pem_file(folder.path(), site), certificate + &key)?;
        }
        let start = Start {
            size,
            folder: folder.path(),
            programs,
            backend: &backend,
        };
        let mut proxies = vec![start.shard(Proxy::Installed, None, &authority)?];
        if release_shard.is_some() {
            proxies.push(start.shard(Proxy::ProfileGuided, release_shard, &authority)?);
        }
        proxies.extend([start.haproxy()?, start.nginx()?]);
        Ok(Self {
            proxies,
            backend,
            authority,
            size,
            folder,
        })
    }

    pub(super) fn clients(&self, proxy: Proxy, protocol: Protocol) -> anyhow::Result<Clients> {
        Clients::new(proxy.block(), protocol, self.size.tenants, &self.authority)
    }

    /// Gives the next site another endpoint.
    pub(super) fn change_an_endpoint(&self, running: &Running) -> anyhow::Result<()> {
        let earlier = running.endpoint_changes.fetch_add(1, Relaxed);
        let tenants = self.size.tenants;
        let (site, changes) = (Site::nth(earlier % tenants), earlier / tenants + 1);
        if let Some(system) = &running.system {
            let (file, service) = site.service(&self.backend, changes);
            system.write(&file, &service)?;
        } else if running.proxy == Proxy::Haproxy {
            let address = self.backend.endpoint(site, changes).ip();
            let mut socket = UnixStream::connect(haproxy_socket(self.folder.path()))?;
            writeln!(socket, "set server {}/s addr {address}", site.name())?;
            let mut answer = String::new();
            socket.read_to_string(&mut answer)?;
            ensure!(answer.contains("changed"), "HAProxy answers {answer:?}");
        }
        Ok(())
    }
}

/// What the configuration of a proxy is made from.
struct Start<'a> {
    size: Size,
    folder: &'a Path,
    programs: &'a Path,
    backend: &'a Backend,
}

impl Start<'_> {
    /// Without `program`, it is the shard beside the harness.
    fn shard(
        &self,
        proxy: Proxy,
        program: Option<&Path>,
        authority: &Authority,
    ) -> anyhow::Result<Running> {
        let Size { tenants, workers } = self.size;
        let mut files = vec![class()];
        for site in Site::first(tenants) {
            files.extend([
                site.gateway(proxy.block(), false),
                site.secret(authority)?,
                site.service(self.backend, 0),
                site.routes(),
            ]);
        }
        let settings = Settings {
            shard_flags: vec![format!("--workers={workers}")],
            shard: program.map(Path::to_owned),
            ..Settings::default()
        };
        let one_of_each = system::Size {
            operators: 1,
            shards: 1,
            cpu: None,
        };
        let system = System::start_with(&files, one_of_each, settings)?;
        system.wait_until_served(Expected {
            gateways: tenants,
            routes: tenants * ROUTES,
        })?;
        system.wait_until_idle()?;
        // In a cluster, the operator has no CPU in common with the clients, whose delays would count as the shard's.
        proc::lower_process(system.operators()[0])?;
        let shard = system.shards()[0];
        proc::pin(shard, cpus(self.size))?;
        let peer = Peer::of(proxy.name(), shard, String::new());
        Ok(Running::new(proxy, peer, Some(system)))
    }

    fn haproxy(&self) -> anyhow::Result<Running> {
        // With its defaults, HAProxy closes half of the idle backend connections every 5 s, and keeps only 20% of its descriptors for them.
        let mut config = format!(
            "global\n  nbthread {}\n  maxconn {}\n  stats socket {} level admin\n  tune.pool-low-fd-ratio 60\n  tune.pool-high-fd-ratio 70\n\
             defaults\n  mode http\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n  http-reuse always\n  option forwardfor\n  \
             default-server pool-purge-delay 1h\n",
            self.size.workers,
            self.size.connections_max(),
            haproxy_socket(self.folder).display()
        );
        for site in Site::first(self.size.tenants) {
            let (name, address) = (site.name(), site.address(Proxy::Haproxy.block()));
            writeln!(
                config,
                "frontend f{name}\n  bind {address}:{HTTP_PORT}\n  bind {address}:{HTTPS_PORT} ssl crt {} alpn h2,http/1.1\n  \
                 http-request set-header x-forwarded-host %[req.hdr(host)]\n  http-request set-header x-forwarded-port %[ssl_fc,iif({HTTPS_PORT},{HTTP_PORT})]\n  \
                 http-request set-header x-forwarded-proto %[ssl_fc,iif(https,http)]",
                pem_file(self.folder, site).display()
            )?;
            // A map is a tree. With a rule for each path, HAProxy would try them in turn.
            let map = self.folder.join(format!("{name}.map"));
            let paths = (0..ROUTES).map(|route| format!("/r{route}/ {name}\n"));
            fs::write(&map, String::from_iter(paths))?;
            writeln!(config, "  use_backend %[path,map_beg({})]", map.display())?;
            let endpoint = self.backend.endpoint(site, 0);
            writeln!(config, "backend {name}\n  server s {endpoint}")?;
        }
        let file = self.folder.join("haproxy.cfg");
        fs::write(&file, config)?;
        let program = self.programs.join("haproxy");
        let mut command = peers::pinned(cpus(self.size), &program);
        command.arg("-db").arg("-f").arg(file);
        self.started(Proxy::Haproxy, command, &program)
    }

    fn nginx(&self) -> anyhow::Result<Running> {
        let path = |end: &str| {
            self.folder
                .join(format!("proxy.{end}"))
                .display()
                .to_string()
        };
        let (log, temporary) = (path("err"), path("tmp"));
        // `reuseport` spreads the connections over both workers.
        let (processes, sharing) = match self.size.workers {
            1 => ("master_process off;".to_owned(), ""),
            workers => (format!("worker_processes {workers};"), "reuseport"),
        };
        // nginx also counts its listeners and its backend connections.
        let connections = 3 * self.size.connections_max();
        let mut config = format!(
            "{processes} daemon off; pid {}; error_log {log} warn; events {{ worker_connections {connections}; }}\n\
             http {{ access_log off; keepalive_requests 100000000; ssl_protocols TLSv1.3; proxy_http_version 1.1;\n\
             client_body_temp_path {temporary}; proxy_temp_path {temporary}; fastcgi_temp_path {temporary}; \
             uwsgi_temp_path {temporary}; scgi_temp_path {temporary};\n\
             proxy_set_header Connection \"\"; proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr; \
             proxy_set_header X-Forwarded-Host $host; proxy_set_header X-Forwarded-Port $server_port; proxy_set_header X-Forwarded-Proto $scheme;\n",
            path("pid")
        );
        for site in Site::first(self.size.tenants) {
            let (name, address) = (site.name(), site.address(Proxy::Nginx.block()));
            writeln!(
                config,
                "upstream {name} {{ server {}; keepalive 32; keepalive_requests 100000000; }}\n\
                 server {{ listen {address}:{HTTP_PORT} {sharing}; listen {address}:{HTTPS_PORT} ssl http2 {sharing}; \
                 ssl_certificate {pem}; ssl_certificate_key {pem};",
                self.backend.endpoint(site, 0),
                pem = pem_file(self.folder, site).display()
            )?;
            for route in 0..ROUTES {
                writeln!(
                    config,
                    "  location /r{route}/ {{ proxy_pass http://{name}; }}"
                )?;
            }
            config += "}\n";
        }
        fs::write(path("conf"), config + "}\n")?;
        let program = self.programs.join("nginx");
        let mut command = peers::pinned(cpus(self.size), &program);
        command.args(["-c", &path("conf"), "-e", &log]);
        self.started(Proxy::Nginx, command, &program)
    }

    fn started(
        &self,
        proxy: Proxy,
        command: std::process::Command,
        program: &Path,
    ) -> anyhow::Result<Running> {
        let process = Process::start(command, proxy.last_address(self.size))
            .with_context(|| format!("start {}", program.display()))?;
        let version = peers::version(program, "-v")?;
        let peer = Peer::started(proxy.name(), process, "", version);
        Ok(Running::new(proxy, peer, None))
    }
}

fn cpus(size: Size) -> &'static str {
    if size.workers == 1 { "0" } else { "0,1" }
}

/// The certificate and the key of a site.
fn pem_file(folder: &Path, site: Site) -> PathBuf {
    folder.join(format!("{}.pem", site.name()))
}

fn haproxy_socket(folder: &Path) -> PathBuf {
    folder.join("haproxy.sock")
}
