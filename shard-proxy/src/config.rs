//! Command-line options of the shard.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use api_snapshot::config::Sampling;
use api_telemetry::LogFormat;
use clap::Parser;
use shard_proxy_forward::{Destinations, ForwardConfig, MemoryLimit};
use shard_proxy_subscribe::{Certificates, ClientTls, FileTls, TokenTls, resident_bytes};

use crate::{allocator, memory};

/// One shard of the pool: serves the Gateways that the operator places on it.
#[derive(Debug, Parser)]
#[command(name = "shard-proxy", version, about)]
pub(crate) struct Config {
    /// Addresses of the operators' delta streams, host:port, comma-separated. Names are resolved before each round; then all
    /// addresses are tried in turn, starting with one that depends on the shard's number
    #[arg(
        long,
        env = "SHARDWAY_OPERATOR",
        value_name = "ADDR",
        required = true,
        value_delimiter = ','
    )]
    pub(crate) operator: Vec<String>,

    /// Number of this shard in the pool, from 0, or a pod name that ends in -N
    #[arg(long, env = "SHARDWAY_ID", value_name = "N", value_parser = shard_number)]
    pub(crate) id: u32,

    /// Folder for the last activated table, which is stored in its subfolder shard-N
    #[arg(
        long,
        env = "SHARDWAY_DATA",
        value_name = "DIR",
        default_value = ".shardway"
    )]
    pub(crate) data: PathBuf,

    /// Address of the admin endpoint (/healthz, /readyz, /metrics, /dump); port 0 selects a free port
    #[arg(
        long,
        env = "SHARDWAY_ADMIN",
        value_name = "ADDR",
        default_value = "127.0.0.1:0"
    )]
    pub(crate) admin: SocketAddr,

    /// Address on which this shard binds its target ports; :: for all addresses, including IPv4 [default: 127.0.2.(N+1)]
    #[arg(long, env = "SHARDWAY_TARGET_ADDRESS", value_name = "IP")]
    pub(crate) target_address: Option<IpAddr>,

    /// Address at which the other shards reach this one, with the counts of rate limits and the clients of a sharded address [default: the target address]
    #[arg(long, env = "SHARDWAY_PEER_ADDRESS", value_name = "IP")]
    pub(crate) peer_address: Option<IpAddr>,

    /// UDP port on the peer address; 0 selects a free port
    #[arg(
        long,
        env = "SHARDWAY_PEER_PORT",
        value_name = "PORT",
        default_value_t = 0
    )]
    pub(crate) peer_port: u16,

    /// TCP port on the peer address for the clients of a sharded address; all shards must have the same value [default: the number of each shard's peer port]
    #[arg(long, env = "SHARDWAY_HOP_PORT", value_name = "PORT")]
    pub(crate) hop_port: Option<std::num::NonZeroU16>,

    /// Addresses that routes must not reach, comma-separated: IP, IP:PORT, CIDR, NAME or NAME:PORT. Names are resolved every
    /// 30 s. This shard's admin endpoint and --operator are always included
    #[arg(
        long,
        env = "SHARDWAY_PROTECTED",
        value_name = "LIST",
        value_delimiter = ','
    )]
    pub(crate) protected: Vec<String>,

    /// Whether routes can reach loopback addresses [default: only if the target address is a loopback address]
    #[arg(long, env = "SHARDWAY_LOOPBACK_BACKENDS", value_name = "BOOL")]
    pub(crate) loopback_backends: Option<bool>,

    /// Threads that serve traffic, count [default: the CPU limit; without one, one for each core, at most 4]
    #[arg(long, env = "SHARDWAY_WORKERS", value_name = "N")]
    pub(crate) workers: Option<usize>,

    /// Folder with ca.pem, shard-N.pem and shard-N.key for the delta stream [default: DATA/tls]
    #[arg(long, env = "SHARDWAY_TLS_DIR", value_name = "DIR")]
    pub(crate) tls_dir: Option<PathBuf>,

    /// Token of the pod's service account for the audience shardway.dev. With it, the shard requests its certificate from the
    /// operator and renews it; tls-dir is not used
    #[arg(
        long,
        env = "SHARDWAY_TOKEN_FILE",
        value_name = "FILE",
        requires = "trust"
    )]
    pub(crate) token_file: Option<PathBuf>,

    /// Certificates of the CAs that may sign the operator's certificate (PEM); with token-file
    #[arg(long, env = "SHARDWAY_TRUST", value_name = "FILE")]
    pub(crate) trust: Option<PathBuf>,

    /// Open the delta stream without TLS. Only for experiments on a loopback address
    #[arg(long, env = "SHARDWAY_INSECURE_STREAM", default_value_t = false)]
    pub(crate) insecure_stream: bool,

    /// Time between a stop signal and the drain, milliseconds. The shard reports that it is not ready but still accepts
    /// connections, so that load balancers can react. Then its sockets close and the drain timeout begins
    #[arg(
        long,
        env = "SHARDWAY_DRAIN_WAIT_MS",
        value_name = "MS",
        default_value_t = 0
    )]
    pub(crate) drain_wait_ms: u64,

    /// Time for open connections to end after the sockets have closed, seconds
    #[arg(
        long,
        env = "SHARDWAY_DRAIN_TIMEOUT_S",
        value_name = "S",
        default_value_t = 10
    )]
    pub(crate) drain_timeout_s: u64,

    /// Whether each request is logged (target `access`)
    #[arg(long, env = "SHARDWAY_ACCESS_LOG", value_name = "BOOL", default_value_t = true,
          action = clap::ArgAction::Set)]
    pub(crate) access_log: bool,

    /// Request headers for the access log, separated by commas; at most 8. The values of credentials are replaced
    #[arg(long, env = "SHARDWAY_ACCESS_LOG_HEADERS", value_name = "NAMES", value_parser = logged_headers)]
    pub(crate) access_log_headers: Option<std::sync::Arc<[http::HeaderName]>>,

    /// Deprecated. Give shardway_proxy_requests the label class instead of route, and report shardway_proxy_request_duration_seconds
    #[arg(long, env = "SHARDWAY_DEPRECATED_METRICS", value_name = "BOOL", default_value_t = false,
          action = clap::ArgAction::Set)]
    pub(crate) deprecated_metrics: bool,

    /// Percentage of requests that get a span if their Gateway has no XTelemetryPolicy. Needs OTEL_EXPORTER_OTLP_ENDPOINT
    #[arg(
        long,
        env = "SHARDWAY_TRACE_PERCENT",
        value_name = "PERCENT",
        default_value_t = 0.0
    )]
    pub(crate) trace_percent: f64,

    /// Whether the header traceparent of a client decides about that span instead
    #[arg(long, env = "SHARDWAY_TRACE_PARENT_BASED", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    pub(crate) trace_parent_based: bool,

    /// Folder in memory (tmpfs) for secrets that must not be on a disk: the key that encrypts the stored table, and the certificate that
    /// the shard requests. They are in a subfolder for the user. If the folder is emptied, for example by a reboot, the shard needs an
    /// operator to start
    #[arg(
        long,
        env = "SHARDWAY_MEMORY_DIR",
        value_name = "DIR",
        default_value = "/dev/shm"
    )]
    pub(crate) memory_dir: PathBuf,

    /// Maximum memory of this process and the socket buffers of its control group, MiB. From 85% of it, the shard ends the client
    /// connections that need the most memory. It cannot exceed the default [default: the limit of the control group, or the memory of the
    /// machine]
    #[arg(long, env = "SHARDWAY_MEMORY_MIB_MAX", value_name = "MIB",
          value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) memory_mib_max: Option<u64>,

    /// Maximum number of open client connections; further ones are closed at once. While more than half are open, each tenant has
    /// a fair share [default: half of the memory limit / 32 KiB]
    #[arg(long, env = "SHARDWAY_CONNECTIONS_MAX", value_name = "N")]
    pub(crate) connections_max: Option<usize>,

    /// Maximum number of open connections from one client address; a /64 of IPv6 counts as one [default: half of connections-max]
    #[arg(long, env = "SHARDWAY_CLIENT_CONNECTIONS_MAX", value_name = "N")]
    pub(crate) client_connections_max: Option<usize>,

    /// Minimum rate of a request's body while an HTTP/1.1 backend waits for it, bytes per second; 0 for none. A client can be slower
    /// for 60 s in total, and regains that time by sending faster
    #[arg(
        long,
        env = "SHARDWAY_BODY_BYTES_PER_SEC_MIN",
        value_name = "N",
        default_value_t = 256
    )]
    pub(crate) body_bytes_per_sec_min: u32,

    /// Maximum size of the head of a request or a response, bytes; larger ones get 431 or 502
    #[arg(
        long,
        env = "SHARDWAY_HEAD_BYTES_MAX",
        value_name = "BYTES",
        default_value_t = 65_536
    )]
    pub(crate) head_bytes_max: usize,

    /// Time for a request's head, seconds. It also limits idle keep-alive connections
    #[arg(
        long,
        env = "SHARDWAY_HEAD_TIMEOUT_S",
        value_name = "S",
        default_value_t = 60
    )]
    pub(crate) head_timeout_s: u64,

    /// Time without a byte in a TCP, TLS or WebSocket tunnel or in a call of a GRPCRoute, seconds
    #[arg(
        long,
        env = "SHARDWAY_TUNNEL_IDLE_TIMEOUT_S",
        value_name = "S",
        default_value_t = 86_400
    )]
    pub(crate) tunnel_idle_timeout_s: u64,

    /// Age after which a client of HTTP must open a new connection, seconds
    #[arg(
        long,
        env = "SHARDWAY_CONNECTION_AGE_MAX_S",
        value_name = "S",
        default_value_t = 3600
    )]
    pub(crate) connection_age_max_s: u32,

    /// Time between two checks whether a worker is busy, milliseconds. For profilers, under which each worker seems busy
    #[arg(long, env = "SHARDWAY_SCHEDULER_INTERVAL_MS", value_name = "MS", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..), hide = true)]
    pub(crate) scheduler_interval_ms: u32,

    /// CPU that this shard can use, in thousandths of a core. The autoscaler compares the load with it [default: 1000 for each worker]
    #[arg(long, env = "SHARDWAY_CPU_MILLIS_MAX", value_name = "N")]
    pub(crate) cpu_millis_max: Option<u32>,

    /// Time for connecting to an endpoint, milliseconds
    #[arg(
        long,
        env = "SHARDWAY_CONNECT_TIMEOUT_MS",
        value_name = "MS",
        default_value_t = 3000
    )]
    pub(crate) connect_timeout_ms: u64,

    /// Time without a byte from an endpoint, seconds
    #[arg(
        long,
        env = "SHARDWAY_UPSTREAM_IDLE_TIMEOUT_S",
        value_name = "S",
        default_value_t = 60
    )]
    pub(crate) upstream_idle_timeout_s: u64,

    /// Zone of this shard: endpoints of this zone are preferred if their Service requests it; empty for none
    #[arg(long, env = "SHARDWAY_ZONE", value_name = "NAME")]
    pub(crate) zone: Option<String>,

    /// File with the zone, for a shard without --zone. It is read each second until it has one
    #[arg(long, env = "SHARDWAY_ZONE_FILE", value_name = "FILE")]
    pub(crate) zone_file: Option<PathBuf>,

    /// Node of this shard, with the same effect as the zone
    #[arg(long, env = "SHARDWAY_NODE", value_name = "NAME")]
    pub(crate) node: Option<String>,

    /// Format of log lines on standard error: text or json
    #[arg(
        long,
        env = "SHARDWAY_LOG_FORMAT",
        value_name = "FORMAT",
        default_value = "text"
    )]
    pub(crate) log_format: LogFormat,

    /// End when the parent process ends (Linux)
    #[arg(long, env = "SHARDWAY_EXIT_WITH_PARENT", default_value_t = false)]
    pub(crate) exit_with_parent: bool,

    /// YAML file with any of these settings by their long names (`workers: 4`)
    #[arg(long, env = "SHARDWAY_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

impl Config {
    /// `None` if no request gets a span by default.
    pub(crate) fn sampling(&self) -> Option<Sampling> {
        let sampling = Sampling {
            root_ppm: Sampling::ppm(self.trace_percent / 100.0),
            parent_ppm: self.trace_parent_based.then_some(Sampling::ALWAYS),
        };
        (sampling != Sampling::default()).then_some(sampling)
    }

    /// The address for target ports.
    pub(crate) fn target_address(&self) -> IpAddr {
        self.target_address.unwrap_or_else(|| {
            let host = u32::from(Ipv4Addr::new(127, 0, 2, 1)) + self.id;
            IpAddr::V4(Ipv4Addr::from(host))
        })
    }

    /// Settings of the request path.
    pub(crate) fn forward(&self) -> ForwardConfig {
        let defaults = ForwardConfig::new(self.target_address());
        let destinations = self.loopback_backends.map(Destinations::new).map(Arc::new);
        let memory = self
            .memory_mib_max
            .map(|mib| mib.saturating_mul(1024 * 1024));
        let memory = memory.into_iter().chain(memory::limit()).min();
        let connections_max = self
            .connections_max
            .or_else(|| memory.map(memory::connections))
            .unwrap_or(defaults.connections_max);
        ForwardConfig {
            destinations: destinations.unwrap_or(defaults.destinations),
            workers: self
                .workers
                .unwrap_or_else(|| crate::workers::default(defaults.workers)),
            shard: api::ShardId(self.id),
            peer_address: SocketAddr::new(
                self.peer_address.unwrap_or(defaults.target_address),
                self.peer_port,
            ),
            hop_port: self.hop_port,
            connections_max,
            client_connections_max: self.client_connections_max,
            memory: memory.map(|max_bytes| MemoryLimit {
                max_bytes,
                used_bytes: resident_bytes,
                socket_bytes: memory::socket_buffers,
                queued_bytes: memory::queued_bytes,
                discard_on_close: memory::discard_on_close,
                release: allocator::release,
            }),
            body_bytes_per_sec_min: self.body_bytes_per_sec_min,
            head_bytes_max: self.head_bytes_max,
            cpu_millis_max: self.cpu_millis_max,
            scheduler_interval: Duration::from_millis(self.scheduler_interval_ms.into()),
            connection_age_max: Duration::from_secs(self.connection_age_max_s.into()),
            head_timeout: Duration::from_secs(self.head_timeout_s),
            tunnel_idle_timeout: Duration::from_secs(self.tunnel_idle_timeout_s),
            connect_timeout: Duration::from_millis(self.connect_timeout_ms),
            upstream_idle_timeout: Duration::from_secs(self.upstream_idle_timeout_s),
            access_log: self.access_log,
            deprecated_metrics: self.deprecated_metrics,
            access_log_headers: self.access_log_headers.clone().unwrap_or_default(),
            zone: self.zone.clone(),
            node: self.node.clone(),
            ..defaults
        }
    }

    /// Folder for the data of this shard.
    pub(crate) fn folder(&self) -> PathBuf {
        self.data.join(format!("shard-{}", self.id))
    }

    /// Folder in memory for the secrets of this user's shards.
    pub(crate) fn secrets(&self) -> PathBuf {
        let user = rustix::process::geteuid().as_raw();
        self.memory_dir.join(format!("shardway-{user}"))
    }

    /// TLS settings of the delta stream; `None` for clear text.
    pub(crate) fn tls(&self) -> Option<ClientTls> {
        if self.insecure_stream {
            return None;
        }
        if let (Some(token), Some(trust)) = (&self.token_file, &self.trust) {
            let certificates = Certificates::open(TokenTls {
                token: token.clone(),
                trust: trust.clone(),
                folder: self.secrets().join(format!("shard-{}", self.id)),
            });
            return Some(ClientTls::Token(Arc::new(certificates)));
        }
        let folder = self
            .tls_dir
            .clone()
            .unwrap_or_else(|| self.data.join("tls"));
        Some(ClientTls::Files(FileTls {
            ca: folder.join("ca.pem"),
            certificate: folder.join(format!("shard-{}.pem", self.id)),
            key: folder.join(format!("shard-{}.key", self.id)),
        }))
    }
}

/// Parses a number, or the number after the last dash of a pod name.
fn shard_number(text: &str) -> Result<u32, String> {
    let digits = match text.rsplit_once('-') {
        Some((name, digits)) if !name.is_empty() => digits,
        _ => text,
    };
    let wrong = || format!("{text:?} is neither a number nor a pod name that ends in -N");
    // `parse` also accepts a sign.
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(wrong());
    }
    digits.parse().map_err(|_| wrong())
}

fn logged_headers(text: &str) -> Result<std::sync::Arc<[http::HeaderName]>, String> {
    const NAMES_MAX: usize = 8;
    let names = text
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty());
    if names.clone().count() > NAMES_MAX {
        return Err(format!("list at most {NAMES_MAX} headers"));
    }
    names
        .map(|name| {
            name.parse()
                .map_err(|_| format!("{name:?} is not the name of a header"))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn every_option_has_an_environment_variable_and_a_help_text() {
        let command = Config::command();
        command.clone().debug_assert();
        for argument in command.get_arguments() {
            let long = argument.get_long().unwrap();
            if ["help", "version"].contains(&long) {
                continue;
            }
            let variable = format!("SHARDWAY_{}", long.replace('-', "_").to_uppercase());
            assert_eq!(argument.get_env().unwrap(), variable.as_str());
            assert!(argument.get_help().is_some(), "{long} has no help");
        }
    }

    #[test]
    fn a_shard_id_is_a_number_or_a_pod_name() {
        let number = |id: &str| {
            let flags = ["shard-proxy", "--operator", "o.ns.svc:7000", "--id", id];
            Config::try_parse_from(flags).map(|config| config.id)
        };
        for (text, expected) in [
            ("0", 0),
            ("17", 17),
            ("default-shard-3", 3),
            ("a-2-shard-10", 10),
        ] {
            assert_eq!(number(text).unwrap(), expected, "{text}");
        }
        for text in [
            "",
            "shard",
            "shard-",
            "shard-x",
            "+1",
            "shard-1x",
            "99999999999",
        ] {
            assert!(number(text).is_err(), "{text}");
        }
    }

    #[test]
    fn unspecified_addresses_are_accepted() {
        let flags = [
            "shard-proxy",
            "--operator=o.ns.svc:7000",
            "--id=default-shard-1",
            "--target-address=::",
            "--admin=[::]:7002",
        ];
        let config = Config::try_parse_from(flags).unwrap();
        assert!(config.target_address().is_unspecified() && config.target_address().is_ipv6());
        assert_eq!(config.admin, "[::]:7002".parse().unwrap());
    }
}
