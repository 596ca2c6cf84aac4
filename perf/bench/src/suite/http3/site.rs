//! The Gateway of the suite. `perf/bench/http3/cases.go` has the same names and ports.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use serde_json::json;

use crate::certificate::Certificate;
use crate::manifests::{GATEWAY_API_VERSION, ONE_RULE, catch_all, object, policy, service};
use crate::one_shard::HOST;
use crate::system::{Expected, Settings, System};

/// A second name on [`PORT`], with its own certificate.
pub(super) const OTHER_HOST: &str = "other.test";
pub(super) const PORT: u16 = 8443;
/// The port that requires a client certificate.
pub(super) const MUTUAL_PORT: u16 = 9443;

/// Each has its own authority.
pub(super) struct Certificates {
    pub(super) host: Certificate,
    pub(super) other_host: Certificate,
    pub(super) client: Certificate,
}

impl Certificates {
    pub(super) fn generate() -> anyhow::Result<Self> {
        Ok(Self {
            host: Certificate::generate(HOST)?,
            other_host: Certificate::generate(OTHER_HOST)?,
            client: Certificate::generate("client.test")?,
        })
    }
}

/// An operator and one shard. With more shards on one address, the end of one would move the packets of the others.
pub(super) struct Site<'a> {
    /// The address with [`PORT`].
    pub(super) address: SocketAddr,
    pub(super) backend: SocketAddr,
    pub(super) certificates: &'a Certificates,
    system: System,
}

impl<'a> Site<'a> {
    pub(super) fn start(
        certificates: &'a Certificates,
        backend: SocketAddr,
    ) -> anyhow::Result<Self> {
        let expected = Expected {
            gateways: 1,
            routes: 1,
        };
        let settings = Settings {
            // A busy machine must not cut off the downloads.
            shard_flags: vec!["--drain-timeout-s=30".into()],
            logs_access: true,
            ..Settings::default()
        };
        let manifests = manifests(certificates, backend)?;
        let system = System::with_one_shard_and(manifests, expected, None, settings)?;
        let bindings = system.bindings()?;
        let binding = bindings.first().context("find the Gateway's address")?;
        let site = Self {
            address: (binding.public.ip(), PORT).into(),
            backend,
            certificates,
            system,
        };
        let authorities = fs::read_to_string(certificates.host.authority_file())?
            + &fs::read_to_string(certificates.other_host.authority_file())?;
        fs::write(site.authorities_file(), authorities)?;
        Ok(site)
    }

    /// The authorities of both hosts.
    pub(super) fn authorities_file(&self) -> PathBuf {
        self.system.folder().join("authorities.pem")
    }

    /// The process id of the shard.
    pub(super) fn shard(&self) -> u32 {
        self.system.shards()[0]
    }

    /// Waits for the end of the shard. Fails if a connection has lasted until the drain timeout.
    pub(super) fn finish_drain(mut self) -> anyhow::Result<()> {
        self.system.stop_all()?;
        let log = fs::read_to_string(self.system.folder().join("shard-0.log"))?;
        ensure!(log.contains("HTTP/3"), "the access log lacks HTTP/3");
        ensure!(
            !log.contains("the drain timeout has cut off"),
            "the drain has lasted until its timeout"
        );
        Ok(())
    }
}

fn manifests(certificates: &Certificates, backend: SocketAddr) -> anyhow::Result<String> {
    let listener = |name: &str, port: u16, host: &str| json!({"name": name, "port": port, "protocol": "HTTPS", "hostname": host, "tls": {"certificateRefs": [{"name": host}]}});
    let validation =
        json!({"caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "clients"}]});
    let gateway = json!({
        "gatewayClassName": "shardway",
        "tls": {"frontend": {"default": {}, "perPort": [{"port": MUTUAL_PORT, "tls": {"validation": validation}}]}},
        "listeners": [listener("first", PORT, HOST), listener("other", PORT, OTHER_HOST), listener("mutual", MUTUAL_PORT, HOST)],
    });
    let clients = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "suite", "name": "clients"},
        "data": {"ca.crt": fs::read_to_string(certificates.client.authority_file())?},
    });
    let objects = [
        object(
            GATEWAY_API_VERSION,
            "Gateway",
            "suite",
            "web",
            &gateway.to_string(),
        ),
        policy("ClientPolicy", "suite", "web", "http3: {}"),
        catch_all("suite", "web", "all", ONE_RULE),
        service("suite", "b", &backend.to_string()),
        certificates.host.secret("suite", HOST)?,
        certificates.other_host.secret("suite", OTHER_HOST)?,
        format!("---\n{clients}\n"),
    ];
    Ok(objects.concat())
}
