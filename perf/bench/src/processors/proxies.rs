//! Shardway and Envoy, each with a listener for each setup of processors.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::Context;
use serde_json::{Value, json};

use super::Programs;
use crate::manifests::{
    GATEWAY_API_VERSION, ONE_RULE, SHARDWAY_API_VERSION, catch_all, gateway_spec, object, service,
};
use crate::one_shard::OneShard;
use crate::peers::{self, BACKEND, EnvoyConfig, Peer, pinned};
use crate::proc::Process;

const PROBE: (&str, &str) = ("probe", "127.0.0.1:19140");
const WAF: (&str, &str) = ("waf", "127.0.0.1:19141");
/// Nothing listens there.
const GONE: (&str, &str) = ("gone", "127.0.0.1:19142");
const FIRST_PORT: u16 = 19150;

/// The processors of a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Setup {
    None,
    Head,
    /// The head, the body and the head of the response.
    All,
    Prefix,
    FailsOpen,
    Gone,
    /// A processor that is gone and fails open, and then the firewall.
    Firewall,
}

/// One processor of a [`Setup`].
struct Processor {
    service: &'static str,
    /// Envoy's name of the mode.
    body: &'static str,
    gets_response: bool,
    fails_open: bool,
}

impl Setup {
    const ALL: [Self; 7] = [
        Self::None,
        Self::Head,
        Self::All,
        Self::Prefix,
        Self::FailsOpen,
        Self::Gone,
        Self::Firewall,
    ];

    fn port(self) -> u16 {
        FIRST_PORT + self as u16
    }

    fn processors(self) -> Vec<Processor> {
        let one = |(service, _), body, gets_response, fails_open| Processor {
            service,
            body,
            gets_response,
            fails_open,
        };
        match self {
            Self::None => Vec::new(),
            Self::Head => vec![one(PROBE, "NONE", false, false)],
            Self::All => vec![one(PROBE, "BUFFERED", true, false)],
            Self::Prefix => vec![one(PROBE, "BUFFERED_PARTIAL", false, false)],
            Self::FailsOpen => vec![one(PROBE, "BUFFERED", true, true)],
            Self::Gone => vec![one(GONE, "NONE", false, false)],
            Self::Firewall => vec![
                one(GONE, "NONE", false, true),
                one(WAF, "BUFFERED", false, false),
            ],
        }
    }

    fn policy(self) -> String {
        let processors = Vec::from_iter(self.processors().iter().map(Processor::for_shardway));
        if processors.is_empty() {
            return String::new();
        }
        let name = format!("port-{}", self.port());
        let target = json!({"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "all", "sectionName": name});
        let spec = json!({"targetRefs": [target], "processors": processors});
        object(
            SHARDWAY_API_VERSION,
            "SecurityPolicy",
            "suite",
            &name,
            &spec.to_string(),
        )
    }
}

impl Processor {
    /// 1 MiB is Envoy's default for the buffer of an HTTP/1.1 request.
    fn for_shardway(&self) -> Value {
        let mut spec = json!({
            "name": self.service, "backendRef": {"name": self.service, "port": 80}, "timeout": "2s",
            "responseHeaders": self.gets_response, "onFailure": if self.fails_open { "Allow" } else { "Deny" },
        });
        match self.body {
            "BUFFERED" => spec["body"] = json!({"maxSize": "1Mi"}),
            "BUFFERED_PARTIAL" => spec["body"] = json!({"maxSize": "1Mi", "onLarger": "Prefix"}),
            _ => {}
        }
        spec
    }

    /// It sends the attributes that a shard sends.
    fn for_envoy(&self) -> Value {
        json!({"name": "envoy.filters.http.ext_proc", "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor",
            "grpc_service": {"envoy_grpc": {"cluster_name": self.service}},
            "message_timeout": "2s", "failure_mode_allow": self.fails_open,
            "request_attributes": ["source.address", "request.protocol", "xds.route_name"],
            "processing_mode": {"request_body_mode": self.body, "response_header_mode": if self.gets_response { "SEND" } else { "SKIP" }},
        }})
    }
}

/// The proxies and the processors. All end when this is dropped.
pub(super) struct Proxies {
    shard: OneShard,
    envoy: Peer,
    _processors: Vec<Process>,
}

impl Proxies {
    /// `is_for_suite` also starts the firewall, and the backend that echoes requests.
    pub(super) fn start(
        programs: &Programs,
        folder: &Path,
        is_for_suite: bool,
    ) -> anyhow::Result<Self> {
        let start = |program: &str, address: &str, flags: &[&str]| {
            let mut command = pinned("1", programs.processors.join(program));
            command.args(["-listen", address]).args(flags);
            Process::start(command, address.parse()?)
        };
        let processors = match is_for_suite {
            true => vec![
                start("processor", PROBE.1, &["-backend", BACKEND])?,
                start("shardway-waf", WAF.1, &[])?,
            ],
            false => vec![start("processor", PROBE.1, &[])?],
        };
        let listeners = Setup::ALL.map(|setup| json!({"name": format!("port-{}", setup.port()), "port": setup.port(), "protocol": "HTTP"}));
        let gateway = gateway_spec(&json!(listeners).to_string(), None);
        let services = [("b", BACKEND), PROBE, WAF, GONE]
            .map(|(name, address)| service("suite", name, address));
        let manifests = object(GATEWAY_API_VERSION, "Gateway", "suite", "all", &gateway)
            + &catch_all("suite", "all", "all", ONE_RULE)
            + &services.concat()
            + &Setup::ALL.map(Setup::policy).concat();
        let filters =
            |setup: Setup| Vec::from_iter(setup.processors().iter().map(Processor::for_envoy));
        let config = EnvoyConfig {
            filtered: &Setup::ALL.map(|setup| (envoy_address(setup), filters(setup))),
            grpc_services: &[PROBE, WAF, GONE],
            ..EnvoyConfig::default()
        };
        Ok(Self {
            shard: OneShard::start(manifests, 1, Some(0))?,
            envoy: peers::envoy(folder, Some(&programs.envoy), &config)?.context("start envoy")?,
            _processors: processors,
        })
    }

    /// Shardway and Envoy, with their addresses for a setup.
    pub(super) fn of(&self, setup: Setup) -> anyhow::Result<[Peer; 2]> {
        let ours = self.shard.address(setup.port())?;
        Ok([
            Peer::of("Shardway", self.shard.pid(), ours.to_string()),
            Peer::of(
                self.envoy.name,
                self.envoy.pid,
                envoy_address(setup).to_string(),
            ),
        ])
    }
}

fn envoy_address(setup: Setup) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], setup.port()))
}
