//! One shard that serves Gateways, for suites and comparisons with other proxies.

use std::net::SocketAddr;

use anyhow::Context;

use crate::certificate::Certificate;
use crate::manifests::{GATEWAY_API_VERSION, gateway_spec, object, service};
use crate::system::{Binding, Expected, Settings, System};

/// Name in the certificate of a [`WebGateway`].
pub(crate) const HOST: &str = "suite.test";

/// A shard with its operator. Both end when this is dropped.
pub(crate) struct OneShard {
    system: System,
    bindings: Vec<Binding>,
}

impl OneShard {
    /// Serves manifests that contain one Gateway and this number of HTTPRoutes. `cpu` is the only processor of the shard.
    pub(crate) fn start(
        manifests: String,
        http_routes: usize,
        cpu: Option<usize>,
    ) -> anyhow::Result<Self> {
        Self::start_with(manifests, http_routes, cpu, Settings::default())
    }

    /// As [`OneShard::start`], with other settings.
    pub(crate) fn start_with(
        manifests: String,
        http_routes: usize,
        cpu: Option<usize>,
        settings: Settings,
    ) -> anyhow::Result<Self> {
        let expected = Expected {
            gateways: 1,
            routes: http_routes,
        };
        let system = System::with_one_shard_and(manifests, expected, cpu, settings)?;
        let bindings = system.bindings()?;
        Ok(Self { system, bindings })
    }

    /// Address of the listener on a port.
    pub(crate) fn address(&self, port: u16) -> anyhow::Result<SocketAddr> {
        let mut addresses = self.bindings.iter().map(|binding| binding.public);
        let found = addresses.find(|address| address.port() == port);
        found.with_context(|| format!("find the Gateway's address with port {port}"))
    }

    /// Its process id.
    pub(crate) fn pid(&self) -> u32 {
        self.system.shards()[0]
    }
}

/// A Gateway with an HTTP and an HTTPS listener, and one route for all requests.
pub(crate) struct WebGateway {
    /// Address of the HTTP listener, which also speaks HTTP/2.
    pub(crate) http: SocketAddr,
    pub(crate) https: SocketAddr,
    /// Process id of the shard.
    pub(crate) shard: u32,
    pub(crate) certificate: Certificate,
    _shard: OneShard,
}

impl WebGateway {
    /// Serves a backend with a route of the kind `HTTPRoute` or `GRPCRoute`. `cpu` is the only processor of the shard.
    pub(crate) fn start(route: &str, backend: &str, cpu: Option<usize>) -> anyhow::Result<Self> {
        Self::start_with(route, backend, cpu, Settings::default())
    }

    /// As [`WebGateway::start`], with other settings.
    pub(crate) fn start_with(
        route: &str,
        backend: &str,
        cpu: Option<usize>,
        settings: Settings,
    ) -> anyhow::Result<Self> {
        const HTTP: u16 = 8080;
        const HTTPS: u16 = 8443;
        let certificate = Certificate::generate(HOST)?;
        let listeners = format!(
            "[{{name: http, port: {HTTP}, protocol: HTTP}}, \
             {{name: https, port: {HTTPS}, protocol: HTTPS, tls: {{certificateRefs: [{{name: web}}]}}}}]"
        );
        let gateway = gateway_spec(&listeners, settings.gateway_address);
        let rules = "{parentRefs: [{name: web}], rules: [{backendRefs: [{name: b, port: 80}]}]}";
        let manifests = object(GATEWAY_API_VERSION, "Gateway", "suite", "web", &gateway)
            + &object(GATEWAY_API_VERSION, route, "suite", "web", rules)
            + &service("suite", "b", backend)
            + &certificate.secret("suite", "web")?;
        let shard =
            OneShard::start_with(manifests, usize::from(route == "HTTPRoute"), cpu, settings)?;
        Ok(Self {
            http: shard.address(HTTP)?,
            https: shard.address(HTTPS)?,
            shard: shard.pid(),
            certificate,
            _shard: shard,
        })
    }
}
