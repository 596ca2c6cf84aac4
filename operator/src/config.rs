//! Flags, environment variables and the config file of the operator. A flag overrides its variable, and a variable overrides the
//! file.

mod ingress;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::Context;
use api::PoolKey;
use api_telemetry::LogFormat;
use clap::Parser;
use operator_infrastructure::PodSettings;
use operator_placement::AddressRange;

/// Where objects come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SourceSpec {
    /// A folder of manifests.
    Dir(PathBuf),
    /// The API server of the pod's service account or of KUBECONFIG.
    Kube,
}

impl FromStr for SourceSpec {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            Some(("dir", folder)) if !folder.is_empty() => Ok(Self::Dir(folder.into())),
            None if text == "kube" => Ok(Self::Kube),
            _ => Err(format!("unknown source {text:?}; use dir:FOLDER or kube")),
        }
    }
}

/// Where the replicated state is kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StoreSpec {
    /// The operator's own log, in the data folders.
    Raft,
    /// An etcd.
    Etcd(operator_etcd::Location),
}

impl FromStr for StoreSpec {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "raft" => Ok(Self::Raft),
            _ => text
                .parse()
                .map(Self::Etcd)
                .map_err(|fix| format!("{fix}, or raft")),
        }
    }
}

/// The address of a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerSpec {
    /// Its number.
    pub(crate) ordinal: u32,
    /// `host:port`.
    pub(crate) address: String,
}

impl FromStr for PeerSpec {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=');
        let parsed = parts.and_then(|(ordinal, address)| {
            let ordinal = ordinal.trim().parse().ok()?;
            let (host, port) = address.rsplit_once(':')?;
            let is_address = !host.is_empty() && port.parse::<u16>().is_ok();
            is_address.then(|| Self {
                ordinal,
                address: address.to_owned(),
            })
        });
        parsed.ok_or_else(|| format!("{text:?} is not NUMBER=HOST:PORT"))
    }
}

/// Whether shards can bind ports below 1024.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum PrivilegedPorts {
    /// The kernel of this machine decides.
    Auto,
    /// They can.
    Yes,
    /// They cannot: such listeners use the port plus 10,000.
    No,
}

/// The Shardway operator: reads Gateways and routes, commits each change as a revision, and rolls it out to the shards.
#[derive(Debug, Parser)]
#[command(name = "operator", version, about)]
pub(crate) struct Config {
    /// Source of objects: dir:FOLDER watches a folder of YAML and JSON manifests; kube watches the cluster of the pod's
    /// service account or of KUBECONFIG, and writes statuses to it
    #[arg(long, env = "SHARDWAY_SOURCE", value_name = "SOURCE")]
    pub(crate) source: SourceSpec,

    /// With source kube: read only objects of these namespaces, comma-separated [default: all]
    #[arg(
        long,
        env = "SHARDWAY_NAMESPACES",
        value_name = "NAMES",
        value_delimiter = ','
    )]
    pub(crate) namespaces: Vec<String>,

    /// Controller name of this installation, which its GatewayClasses refer to. Several installations in one cluster need
    /// different names [default: shardway.dev/gateway-controller]
    #[arg(long, env = "SHARDWAY_CONTROLLER_NAME", value_name = "NAME")]
    pub(crate) controller_name: Option<String>,

    /// Folder for the state that must survive a restart: Raft log, certificates, ages of objects, statuses
    #[arg(
        long,
        env = "SHARDWAY_DATA",
        value_name = "DIR",
        default_value = ".shardway"
    )]
    pub(crate) data: PathBuf,

    /// Store of the replicated state: raft for a log in the data folder, or etcd://HOST:PORT,HOST:PORT/PREFIX
    #[arg(
        long,
        env = "SHARDWAY_STORE",
        value_name = "STORE",
        default_value = "raft"
    )]
    pub(crate) store: StoreSpec,

    /// With the store etcd: folder with the file `key`, which seals the values; optionally also `username` and `password`, `ca.crt` for
    /// TLS, and `tls.crt` and `tls.key`
    #[arg(long, env = "SHARDWAY_ETCD_CREDENTIALS", value_name = "DIR")]
    pub(crate) etcd_credentials: Option<PathBuf>,

    /// With an empty store, wait for `shardway restore` before the first change. Shards keep serving meanwhile
    #[arg(long, env = "SHARDWAY_AWAIT_RESTORE", default_value_t = false)]
    pub(crate) await_restore: bool,

    /// Address of the delta stream that shards connect to; port 0 selects a free one
    #[arg(
        long,
        env = "SHARDWAY_STREAM",
        value_name = "ADDR",
        default_value = "127.0.0.1:0"
    )]
    pub(crate) stream: SocketAddr,

    /// Address of the admin endpoint (/healthz, /readyz, /metrics, /dump, /api); port 0 selects a free one
    #[arg(
        long,
        env = "SHARDWAY_ADMIN",
        value_name = "ADDR",
        default_value = "127.0.0.1:0"
    )]
    pub(crate) admin: SocketAddr,

    /// Address range for Gateways without spec.addresses
    #[arg(
        long,
        env = "SHARDWAY_ADDRESS_RANGE",
        value_name = "CIDR",
        default_value = "127.1.0.0/16"
    )]
    pub(crate) address_range: AddressRange,

    /// Listen address for the other replicas of the operator. Without it, this replica is the only one. The port must not be
    /// 0, because the other replicas need to know it
    #[arg(long, env = "SHARDWAY_PEER", value_name = "ADDR")]
    pub(crate) peer: Option<SocketAddr>,

    /// Number of operator replicas: 1, 3 or 5. Changes need a majority of them
    #[arg(long, env = "SHARDWAY_REPLICAS", value_name = "N", default_value_t = 1,
          value_parser = clap::value_parser!(u32).range(1..=9))]
    pub(crate) replicas: u32,

    /// Number of this replica, from 0 [default: the number at the end of --pod-name, or 0]
    #[arg(long, env = "SHARDWAY_ORDINAL", value_name = "N")]
    pub(crate) ordinal: Option<u32>,

    /// Addresses of all replicas, NUMBER=HOST:PORT, comma-separated [default: from --peers-service]
    #[arg(
        long,
        env = "SHARDWAY_PEERS",
        value_name = "LIST",
        value_delimiter = ','
    )]
    pub(crate) peers: Vec<PeerSpec>,

    /// Headless Service of the replicas: number N is POD-N.SERVICE.NAMESPACE.svc
    #[arg(long, env = "SHARDWAY_PEERS_SERVICE", value_name = "NAME")]
    pub(crate) peers_service: Option<String>,

    /// Name of this pod
    #[arg(long, env = "SHARDWAY_POD_NAME", value_name = "NAME")]
    pub(crate) pod_name: Option<String>,

    /// Namespace of this pod, the ShardPool, its shards and its certificates
    #[arg(long, env = "SHARDWAY_POD_NAMESPACE", value_name = "NAME")]
    pub(crate) pod_namespace: Option<String>,

    /// With source kube: name of the ShardPool in the pod's namespace. The operator creates its shards, and a Service for each
    /// Gateway. Without it, Gateways are served on this machine, as with a folder
    #[arg(long, env = "SHARDWAY_POOL", value_name = "NAME")]
    pub(crate) pool: Option<String>,

    #[command(flatten)]
    pub(crate) ingress: ingress::IngressFlags,

    /// Whether routes can refer to Services of type ExternalName, with which a tenant chooses any DNS name as backend
    /// [default: only with a folder of manifests]
    #[arg(long, env = "SHARDWAY_EXTERNAL_NAMES", value_name = "BOOL")]
    pub(crate) external_names: Option<bool>,

    /// Whether shards call the https URLs in jwt and oidc of a SecurityPolicy. With false, each issuer needs a backendRef
    #[arg(long, env = "SHARDWAY_EXTERNAL_ISSUERS", value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    pub(crate) external_issuers: bool,

    /// Whether a BackendPolicy can use TLS without verifying certificates. With false, such connections fail
    #[arg(long, env = "SHARDWAY_UNVERIFIED_TLS", value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    pub(crate) unverified_tls: bool,

    /// Whether requests wait for Services with the annotation shardway.dev/wake. In a cluster, the operator then scales their workloads, and
    /// needs the permission for this [default: only with a folder of manifests]
    #[arg(long, env = "SHARDWAY_WAKE", value_name = "BOOL")]
    pub(crate) wake: Option<bool>,

    /// With --pool: whether a GatewayClass gets a finalizer while Gateways use it. The operator needs the permission to patch the classes
    #[arg(long, env = "SHARDWAY_CLASS_FINALIZER", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    pub(crate) class_finalizer: bool,

    /// With --pool: whether each additional pool gets a PodDisruptionBudget
    #[arg(long, env = "SHARDWAY_POOL_BUDGETS", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    pub(crate) pool_budgets: bool,

    /// With --pool: whether each additional pool gets NetworkPolicies, which open its target ports
    /// to its allowedClients. Another policy must open its admin port, as that of the chart does
    #[arg(long, env = "SHARDWAY_POOL_POLICIES", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    pub(crate) pool_policies: bool,

    /// With --pool: a NetworkPolicy in the operator's namespace. The operator replaces its ingress
    /// rules with the target ports of all Gateways
    #[arg(long, env = "SHARDWAY_PORT_LIST", value_name = "NAME")]
    pub(crate) port_list: Option<String>,

    /// With --port-list: whether the list stays empty in a cluster with the Amazon VPC CNI, which
    /// supports port ranges, but only few rules
    #[arg(long, env = "SHARDWAY_PORT_LIST_AUTO", value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    pub(crate) port_list_auto: bool,

    /// With --pool: addresses that routes must not reach, besides those of the operator and the shards, comma-separated: IP,
    /// IP:PORT, CIDR, NAME or NAME:PORT
    #[arg(
        long,
        env = "SHARDWAY_PROTECTED",
        value_name = "LIST",
        value_delimiter = ','
    )]
    pub(crate) protected: Vec<String>,

    /// Image of the shards
    #[arg(
        long,
        env = "SHARDWAY_SHARD_IMAGE",
        value_name = "IMAGE",
        default_value = "shardway/shard-proxy:dev"
    )]
    pub(crate) shard_image: String,

    /// Service account of the shards
    #[arg(
        long,
        env = "SHARDWAY_SHARD_SERVICE_ACCOUNT",
        value_name = "NAME",
        default_value = "shardway-shard"
    )]
    pub(crate) shard_service_account: String,

    /// Number of shards in the pool
    #[arg(long, env = "SHARDWAY_SHARDS", value_name = "N", default_value_t = 2,
          value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub(crate) shards: u32,

    /// Number of shards that serve each Gateway, at most the size of the pool
    #[arg(long, env = "SHARDWAY_SHARDS_PER_GATEWAY", value_name = "K", default_value_t = 2,
          value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(crate) shards_per_gateway: u16,

    /// Limit for the configuration of the routes of one namespace, MiB. 32 MiB are about 60,000 rules, which need 100 MiB in a
    /// shard. Beyond it, the youngest routes are not served, and their status says so
    #[arg(
        long = "namespace-max-mib",
        env = "SHARDWAY_NAMESPACE_MAX_MIB",
        value_name = "MIB",
        default_value_t = 32
    )]
    pub(crate) namespace_mib_max: usize,

    /// With a folder: serve manifests of other gateways unchanged, with placeholders for missing kinds and with echo backends on this
    /// port. `shardway up` sets it and runs the backends
    #[arg(long, env = "SHARDWAY_PLACEHOLDERS", value_name = "ECHO_PORT")]
    pub(crate) placeholders: Option<u16>,

    /// Whether shards can bind ports below 1024
    #[arg(long, env = "SHARDWAY_PRIVILEGED_PORTS", value_enum, default_value_t = PrivilegedPorts::Auto)]
    pub(crate) privileged_ports: PrivilegedPorts,

    /// Folder for certificates; replicas on one machine share it [default: DATA/tls]
    #[arg(long, env = "SHARDWAY_TLS_DIR", value_name = "DIR")]
    pub(crate) tls_dir: Option<PathBuf>,

    /// Serve the delta stream without TLS. Use it only for experiments on a loopback address
    #[arg(long, env = "SHARDWAY_INSECURE_STREAM", default_value_t = false)]
    pub(crate) insecure_stream: bool,

    /// Time for a shard to prepare a revision, milliseconds. After that, the rollout continues without it
    #[arg(long, env = "SHARDWAY_PREPARE_DEADLINE_MS", value_name = "MS", default_value_t = 500,
          value_parser = clap::value_parser!(u64).range(10..=60_000))]
    pub(crate) prepare_deadline_ms: u64,

    /// For tests on a busy machine: one tick of Raft, milliseconds. The leader's lease holds only if all replicas have the same value
    #[arg(long, env = "SHARDWAY_RAFT_TICK_MS", hide = true,
          value_parser = clap::value_parser!(u64).range(10..=500))]
    pub(crate) raft_tick_ms: Option<u64>,

    /// Format of log lines on standard error: text or json
    #[arg(
        long,
        env = "SHARDWAY_LOG_FORMAT",
        value_name = "FORMAT",
        default_value = "text"
    )]
    pub(crate) log_format: LogFormat,

    /// Exit when the parent process exits (Linux)
    #[arg(long, env = "SHARDWAY_EXIT_WITH_PARENT", default_value_t = false)]
    pub(crate) exit_with_parent: bool,

    /// YAML file with any of these settings, under their long names (`shards-per-gateway: 3`)
    #[arg(long, env = "SHARDWAY_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

impl Config {
    /// Folder for certificates.
    pub(crate) fn tls_dir(&self) -> PathBuf {
        let own = || self.data.join("tls");
        self.tls_dir.clone().unwrap_or_else(own)
    }

    /// Names this installation in backups. It stays the same when the installation is built again.
    pub(crate) fn installation(&self) -> String {
        let controller = api::controller_name();
        match (&self.source, self.pool_key()) {
            (SourceSpec::Dir(folder), _) => {
                let folder = folder.canonicalize().unwrap_or_else(|_| folder.clone());
                format!(
                    "controller {controller}, folder {}",
                    folder.file_name().unwrap_or_default().display()
                )
            }
            (SourceSpec::Kube, Ok(Some(pool))) => format!(
                "controller {controller}, pool {}/{}",
                pool.namespace, pool.name
            ),
            (SourceSpec::Kube, _) => format!("controller {controller}"),
        }
    }

    /// The ShardPool, in a cluster.
    pub(crate) fn pool_key(&self) -> anyhow::Result<Option<PoolKey>> {
        let (SourceSpec::Kube, Some(pool)) = (&self.source, &self.pool) else {
            return Ok(None);
        };
        Ok(Some(PoolKey::new(self.namespace()?, pool)))
    }

    /// Address at which shards connect to the replicas.
    pub(crate) fn stream_of_replicas(&self) -> anyhow::Result<String> {
        let service = self.peers_service.as_deref();
        let service = service.context("--peers-service is needed with --pool")?;
        let port = self.stream.port();
        Ok(format!("{service}.{}.svc:{port}", self.namespace()?))
    }

    /// Names and addresses that routes must not reach: the replicas and the configured ones.
    pub(crate) fn protected(&self) -> anyhow::Result<Vec<String>> {
        let service = self.peers_service.as_deref();
        let service = service.context("--peers-service is needed with --pool")?;
        let replicas = format!("{service}.{}.svc", self.namespace()?);
        let configured = self.protected.iter().cloned();
        Ok([replicas].into_iter().chain(configured).collect())
    }

    /// The settings of the shards' pods that are not in the ShardPool.
    pub(crate) fn pod_settings(&self) -> anyhow::Result<PodSettings> {
        Ok(PodSettings {
            image: self.shard_image.clone(),
            pull_policy: None,
            service_account: self.shard_service_account.clone(),
            operator: self.stream_of_replicas()?,
            protected: self.protected()?,
            trust: self.object_name("trust"),
            audience: operator_identity::kube::AUDIENCE.into(),
            log_format: self.log_format.as_str().to_owned(),
        })
    }

    /// Settings for translation that depend on the source. In a cluster, tenants must not choose addresses freely. Without a pool,
    /// Gateways are served on this machine, also for objects of an API server.
    pub(crate) fn translate(&self, pool: Option<PoolKey>) -> operator_translate::Settings {
        let is_folder = matches!(self.source, SourceSpec::Dir(_));
        operator_translate::Settings {
            external_names: self.external_names.unwrap_or(is_folder),
            external_issuers: self.external_issuers,
            unverified_tls: self.unverified_tls,
            wake: self.wake.unwrap_or(is_folder),
            endpoints_annotation: pool.is_none(),
            pool,
            controller_name: api::controller_name(),
            namespace_bytes_max: self.namespace_mib_max.saturating_mul(1024 * 1024),
            namespace_endpoints_max: operator_translate::Settings::NAMESPACE_ENDPOINTS_MAX,
            keeps_dropped_rules: false,
        }
    }

    /// Namespace of this pod.
    pub(crate) fn namespace(&self) -> anyhow::Result<&str> {
        let namespace = self.pod_namespace.as_deref();
        namespace.context("--pod-namespace is needed with --pool")
    }

    /// The number of this replica.
    pub(crate) fn ordinal(&self) -> u32 {
        let of_pod = || {
            let name = self.pod_name.as_deref()?;
            name.rsplit_once('-')?.1.parse().ok()
        };
        self.ordinal.or_else(of_pod).unwrap_or(0)
    }

    /// The StatefulSet of this pod.
    pub(crate) fn stateful_set(&self) -> Option<&str> {
        Some(self.pod_name.as_deref()?.rsplit_once('-')?.0)
    }

    /// The name of an object that the replicas share, for example `shardway-operator-members`. It begins with the StatefulSet's name,
    /// because several installations can be in one namespace.
    pub(crate) fn object_name(&self, suffix: &str) -> String {
        format!("{}-{suffix}", self.stateful_set().unwrap_or("shardway"))
    }

    /// The address of a replica, if it is configured.
    pub(crate) fn peer_address(&self, ordinal: u32) -> Option<String> {
        if let Some(peer) = self.peers.iter().find(|peer| peer.ordinal == ordinal) {
            return Some(peer.address.clone());
        }
        let service = self.peers_service.as_deref()?;
        let set = self.stateful_set()?;
        let namespace = self.pod_namespace.as_deref()?;
        let port = self.peer?.port();
        Some(format!("{set}-{ordinal}.{service}.{namespace}.svc:{port}"))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn every_flag_has_an_environment_variable_and_a_help_text() {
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
    fn an_unknown_source_is_refused_with_the_known_ones() {
        let error = "kubes".parse::<SourceSpec>().unwrap_err();
        assert_eq!(error, "unknown source \"kubes\"; use dir:FOLDER or kube");
        assert_eq!("kube".parse(), Ok(SourceSpec::Kube));
    }

    #[test]
    fn replica_addresses_come_from_a_list_or_from_the_service() {
        let parse = |flags: &[&str]| {
            let all = ["operator", "--source", "kube"].iter().chain(flags);
            Config::try_parse_from(all).unwrap()
        };
        let listed = parse(&["--peers", "0=127.0.0.1:7101,1=[::1]:7102"]);
        assert_eq!(listed.peer_address(1).as_deref(), Some("[::1]:7102"));
        assert_eq!((listed.peer_address(2), listed.ordinal()), (None, 0));
        let pod = parse(&[
            "--pod-name",
            "shardway-operator-2",
            "--pod-namespace",
            "system",
            "--peers-service",
            "peers",
            "--peer",
            "[::]:7001",
        ]);
        assert_eq!(pod.ordinal(), 2);
        assert_eq!(pod.object_name("ca"), "shardway-operator-ca");
        assert_eq!(
            pod.peer_address(0).as_deref(),
            Some("shardway-operator-0.peers.system.svc:7001")
        );
        assert!("1=nowhere".parse::<PeerSpec>().is_err());
    }
}
