//! The proxies at the server's address of a link. The host of a request selects the way to the backend.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use perf_load::client::Protocol;
use perf_testing::Link;
use tempfile::TempDir;

use crate::manifests::{
    GATEWAY_API_VERSION, SHARDWAY_API_VERSION, class, gateway_spec, object, route, service,
    service_with_ports,
};
use crate::peers;
use crate::proc::{Process, free_address};
use crate::system::{Expected, Settings, Size, System};

/// The backend on loopback, with HTTP/1.1.
pub(super) const NEAR: &str = "near.test";
/// The backend beyond the link.
pub(super) const FAR_HTTP1: &str = "far1.test";
pub(super) const FAR_HTTP2: &str = "far2.test";

/// nginx needs a port for each protocol.
pub(super) fn port(protocol: Protocol) -> u16 {
    match protocol {
        Protocol::Http1 => 8080,
        Protocol::Http2 => 8082,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Shardway,
    Haproxy,
    Nginx,
}

impl Kind {
    pub(super) const ALL: [Self; 3] = [Self::Shardway, Self::Haproxy, Self::Nginx];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Shardway => "Shardway",
            Self::Haproxy => "HAProxy",
            Self::Nginx => "nginx",
        }
    }

    /// `connection_age` applies to Shardway and nginx; HAProxy has no such limit.
    pub(super) fn start(
        self,
        link: &Link,
        backend_port: u16,
        connection_age: Duration,
    ) -> anyhow::Result<Proxy> {
        let site = Site {
            address: link.server(),
            near: ([127, 0, 0, 1], backend_port).into(),
            far: link.to(backend_port),
            age: connection_age.as_secs(),
        };
        let start = match self {
            Self::Shardway => return Ok(Proxy::Shardway(site.shardway()?.into())),
            Self::Haproxy => Site::haproxy,
            Self::Nginx => Site::nginx,
        };
        let server = start(&site)?;
        Ok(Proxy::Peer {
            site,
            start,
            server,
        })
    }
}

pub(super) enum Proxy {
    Shardway(Box<System>),
    Peer {
        site: Site,
        start: fn(&Site) -> anyhow::Result<Server>,
        server: Server,
    },
}

impl Proxy {
    /// Shardway moves the Gateway or restarts a shard, in turns. Another proxy starts a second process, and stops the first one gracefully.
    pub(super) fn disturb(&mut self, turn: usize) -> anyhow::Result<()> {
        match self {
            Self::Shardway(system) if turn.is_multiple_of(2) => {
                let spec = format!(
                    "{{shards: {SHARDS}, drainedShards: [{}]}}",
                    turn / 2 % SHARDS
                );
                let (namespace, name) = ("shardway-system", "default");
                let pool = object(SHARDWAY_API_VERSION, "ShardPool", namespace, name, &spec);
                system.write("pool.yaml", &pool)
            }
            // The last move has drained the shard before this one.
            Self::Shardway(system) => system.restart_shard((turn / 2 + 1) % SHARDS),
            Self::Peer {
                site,
                start,
                server,
            } => {
                let mut old = std::mem::replace(server, start(site)?);
                old.process.stop_with(old.graceful_signal)
            }
        }
    }
}

/// Two of them serve the Gateway.
const SHARDS: usize = 3;

pub(super) struct Server {
    process: Process,
    graceful_signal: &'static str,
    _folder: TempDir,
}

pub(super) struct Site {
    address: Ipv4Addr,
    near: SocketAddr,
    far: SocketAddr,
    age: u64,
}

impl Site {
    fn shardway(&self) -> anyhow::Result<System> {
        let listeners = [Protocol::Http1, Protocol::Http2]
            .map(|protocol| format!("{{name: p{0}, port: {0}, protocol: HTTP}}", port(protocol)));
        let gateway = gateway_spec(&format!("[{}]", listeners.join(", ")), Some(self.address));
        let (near, far) = (self.near.to_string(), self.far.to_string());
        let h2c = "[{port: 80, appProtocol: kubernetes.io/h2c}]";
        let mut manifests = object(GATEWAY_API_VERSION, "Gateway", "link", "web", &gateway)
            + &service("link", "near", &near)
            + &service("link", "far1", &far)
            + &service_with_ports("link", "far2", &far, h2c);
        for name in ["near", "far1", "far2"] {
            let rules = format!("[{{backendRefs: [{{name: {name}, port: 80}}]}}]");
            manifests += &route("link", "web", name, &rules);
        }
        let size = Size {
            operators: 1,
            shards: SHARDS,
            cpu: None,
        };
        let settings = Settings {
            shard_flags: vec![format!("--connection-age-max-s={}", self.age)],
            gateway_address: Some(self.address),
            ..Settings::default()
        };
        let system =
            System::start_with(&[class(), ("all.yaml".into(), manifests)], size, settings)?;
        system.wait_until_served(Expected {
            gateways: 1,
            routes: 3,
        })?;
        Ok(system)
    }

    fn haproxy(&self) -> anyhow::Result<Server> {
        let Self {
            address, near, far, ..
        } = self;
        let (http1, http2) = (port(Protocol::Http1), port(Protocol::Http2));
        let (probe, folder) = (free_address()?, tempfile::tempdir()?);
        let config = format!(
            "frontend f\n  bind {address}:{http1}\n  bind {address}:{http2} proto h2\n  bind {probe}\n  use_backend %[req.hdr(host)]\n\
             backend {NEAR}\n  server s {near}\nbackend {FAR_HTTP1}\n  server s {far}\nbackend {FAR_HTTP2}\n  server s {far} proto h2\n"
        );
        Ok(Server {
            process: peers::haproxy_at(folder.path(), &config, probe)?,
            graceful_signal: "USR1",
            _folder: folder,
        })
    }

    fn nginx(&self) -> anyhow::Result<Server> {
        let Self {
            address,
            near,
            far,
            age,
        } = self;
        let (http1, http2) = (port(Protocol::Http1), port(Protocol::Http2));
        let (probe, folder) = (free_address()?.to_string(), tempfile::tempdir()?);
        let server = format!(
            "map $host $backend {{ default {near}; {FAR_HTTP1} {far}; }}\n\
             server {{ listen {address}:{http1} reuseport; listen {address}:{http2} http2 reuseport; listen {probe}; keepalive_time {age}s; \
             client_max_body_size 0; proxy_buffering off; proxy_request_buffering off; proxy_http_version 1.1; \
             location / {{ proxy_pass http://$backend; }} }}"
        );
        Ok(Server {
            process: peers::nginx_with_master(folder.path(), &probe, &server)?,
            graceful_signal: "QUIT",
            _folder: folder,
        })
    }
}
