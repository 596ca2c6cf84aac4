//! Many small tenants. Each has a site: an address, a certificate, ten routes and an endpoint.
//!
//! Each address contains the number of its site, and the backend names the address that it was called at. So a client can tell that a
//! response is from the right tenant.

mod clients;
mod draws;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

pub(crate) use self::clients::{Clients, Load, Protocol, Results, Success};
use crate::authority::Authority;
use crate::manifests::{self, GATEWAY_API_VERSION, gateway_spec, object};
use crate::proc::Process;
use crate::{http, peers};

pub(crate) const ROUTES: usize = 10;
pub(crate) const HTTP_PORT: u16 = 8080;
pub(crate) const HTTPS_PORT: u16 = 8443;
/// Only sites with [`Site::tcp_route`] have it.
const TCP_PORT: u16 = 9000;
const ENDPOINT_PORT: u16 = 19000;
/// The addresses that the endpoint of a site has in turn.
const ADDRESSES_PER_ENDPOINT: u8 = 2;
const BODY_BYTES: usize = 1024;

/// The loopback addresses 127.N.0.0/16.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Block(pub(crate) u8);

impl Block {
    fn address(self, slot: usize) -> Ipv4Addr {
        Ipv4Addr::new(127, self.0, (slot / 250) as u8, (slot % 250 + 1) as u8)
    }
}

/// One tenant.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Site {
    /// Its names contain this number.
    pub(crate) number: usize,
    /// The address of its endpoint contains this number. A later site can have it again.
    pub(crate) slot: usize,
}

impl Site {
    /// The sites with the first numbers.
    pub(crate) fn first(count: usize) -> impl Iterator<Item = Self> {
        (0..count).map(Self::nth)
    }

    pub(crate) fn nth(number: usize) -> Self {
        let slot = number;
        Self { number, slot }
    }

    /// The name of its namespace and its Gateway.
    pub(crate) fn name(self) -> String {
        format!("t{}", self.number)
    }

    pub(crate) fn host(self) -> String {
        format!("t{}.test", self.number)
    }

    /// Its address at the proxy that has this block.
    pub(crate) fn address(self, proxy: Block) -> Ipv4Addr {
        proxy.address(self.number)
    }

    /// The file with its Gateway.
    pub(crate) fn gateway(self, proxy: Block, has_tcp: bool) -> (String, String) {
        let (name, host) = (self.name(), self.host());
        let tcp = format!(", {{name: tcp, port: {TCP_PORT}, protocol: TCP}}");
        let listeners = format!(
            "[{{name: http, port: {HTTP_PORT}, protocol: HTTP}}, \
             {{name: https, port: {HTTPS_PORT}, protocol: HTTPS, tls: {{certificateRefs: [{{name: {host}}}]}}}}{}]",
            if has_tcp { &tcp } else { "" }
        );
        let spec = gateway_spec(&listeners, Some(self.address(proxy)));
        let gateway = object(GATEWAY_API_VERSION, "Gateway", &name, &name, &spec);
        (format!("{name}-gateway.yaml"), gateway)
    }

    /// The file with a new certificate.
    pub(crate) fn secret(self, authority: &Authority) -> anyhow::Result<(String, String)> {
        let name = self.name();
        let secret = authority.secret(&name, &self.host())?;
        Ok((format!("{name}-secret.yaml"), secret))
    }

    /// The file with its Service, after some changes of the endpoint.
    pub(crate) fn service(self, backend: &Backend, changes: usize) -> (String, String) {
        let (name, endpoint) = (self.name(), backend.endpoint(self, changes));
        let service = manifests::service(&name, "b", &endpoint.to_string());
        (format!("{name}-service.yaml"), service)
    }

    /// The file with its routes, for the paths `/r0` to `/r9`.
    pub(crate) fn routes(self) -> (String, String) {
        let routes = (0..ROUTES).map(|route| self.route(&format!("r{route}")));
        (format!("{}-routes.yaml", self.name()), routes.collect())
    }

    /// A route for the path `/NAME`.
    pub(crate) fn route(self, name: &str) -> String {
        let rules = format!(
            "[{{matches: [{{path: {{value: /{name}}}}}], backendRefs: [{{name: b, port: 80}}]}}]"
        );
        manifests::catch_all(&self.name(), &self.name(), name, &rules)
    }

    /// The file with the route of its TCP listener.
    pub(crate) fn tcp_route(self) -> (String, String) {
        let name = self.name();
        let spec = format!(
            "{{parentRefs: [{{name: {name}, sectionName: tcp}}], rules: {}}}",
            manifests::ONE_RULE
        );
        let route = object(GATEWAY_API_VERSION, "TCPRoute", &name, "tcp", &spec);
        (format!("{name}-tcp.yaml"), route)
    }
}

/// One nginx on CPU 1, which has the endpoints of all sites.
pub(crate) struct Backend {
    /// The first of [`ADDRESSES_PER_ENDPOINT`] blocks.
    block: Block,
    _process: Process,
}

impl Backend {
    pub(crate) fn start(folder: &Path, block: Block, slots: usize) -> anyhow::Result<Self> {
        let blocks = (0..ADDRESSES_PER_ENDPOINT).map(|offset| Block(block.0 + offset));
        let addresses = blocks.flat_map(|block| (0..slots).map(move |slot| block.address(slot)));
        let listen = addresses.map(|address| format!("listen {address}:{ENDPOINT_PORT};\n"));
        let server = format!(
            "server {{ {} location = /status {{ stub_status; }} \
             location / {{ add_header x-endpoint $server_addr; return 200 \"{}\"; }} }}",
            String::from_iter(listen),
            "x".repeat(BODY_BYTES)
        );
        let first = format!("{}:{ENDPOINT_PORT}", block.address(0));
        let process = peers::nginx(folder, "backend", "1", &first, &server)?;
        Ok(Self {
            block,
            _process: process,
        })
    }

    /// The endpoint of a site after some changes.
    pub(crate) fn endpoint(&self, site: Site, changes: usize) -> SocketAddr {
        let block = Block(self.block.0 + (changes % usize::from(ADDRESSES_PER_ENDPOINT)) as u8);
        (block.address(site.slot), ENDPOINT_PORT).into()
    }

    /// The connections that it has accepted so far, including that of this call.
    pub(crate) fn connections(&self) -> anyhow::Result<u64> {
        let status = http::get(self.endpoint(Site::nth(0), 0), "/status")?;
        let accepted = status.lines().nth(2).unwrap_or_default().split_whitespace();
        Ok(String::from_iter(accepted.take(1)).parse()?)
    }
}
