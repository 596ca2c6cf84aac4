//! Assigns the addresses of echo backends to Services. `shardway up` runs the backends.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use api::{ENDPOINTS_ANNOTATION, ObjectKey};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::references::list;

/// Largest number of echo backends. Each needs two file descriptors, and a common limit is 1,024.
const BACKENDS_MAX: usize = 400;

/// A backend that responds with its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EchoBackend {
    /// The name of the Service; with the port if the Service has chosen the address.
    pub name: String,
    /// A loopback address.
    pub address: SocketAddr,
}

#[derive(Debug)]
pub(super) struct EchoBackends {
    port: u16,
    /// By Service or EndpointSlice.
    of_service: BTreeMap<ObjectKey, Vec<EchoBackend>>,
}

impl EchoBackends {
    pub(super) fn new(port: u16) -> Self {
        Self {
            port,
            of_service: BTreeMap::new(),
        }
    }

    /// Gives a Service an endpoint in 127.3.0.0/16, unless it has the annotation. Then its endpoints in 127.0.3.0/24 get backends.
    ///
    /// EndpointSlices and `externalName` take precedence over the annotation, so they need no check here.
    pub(super) fn attach(&mut self, key: &ObjectKey, service: &mut Value) {
        let previous = self
            .of_service
            .remove(key)
            .and_then(|backends| Some(backends.first()?.address));
        let free = self.free();
        if free == 0 {
            return;
        }
        let annotations = &service["metadata"]["annotations"];
        let mut backends = if let Some(endpoints) = annotations.get(ENDPOINTS_ANNOTATION) {
            requested(key, endpoints.as_str().unwrap_or_default())
        } else if annotations.get(api::wake::WORKLOAD_ANNOTATION).is_none()
            && (annotations.is_object() || annotations.is_null())
        {
            let address = previous
                .filter(|address| address.port() == self.port)
                .unwrap_or_else(|| self.free_address(key));
            service["metadata"]["annotations"][ENDPOINTS_ANNOTATION] = json!(address);
            vec![EchoBackend {
                name: key.name.to_string(),
                address,
            }]
        } else {
            Vec::new()
        };
        backends.truncate(free);
        if !backends.is_empty() {
            self.of_service.insert(key.clone(), backends);
        }
    }

    /// Gives the endpoints of an EndpointSlice in 127.0.3.0/24 backends.
    pub(super) fn attach_slice(&mut self, key: &ObjectKey, slice: &Value) {
        self.of_service.remove(key);
        let service = slice["metadata"]["labels"][api::SERVICE_NAME_LABEL].as_str();
        let ips = list(&slice["endpoints"])
            .filter_map(|endpoint| endpoint["addresses"][0].as_str()?.parse().ok());
        let addresses = ips.filter(is_for_echo).flat_map(|ip| {
            let ports =
                list(&slice["ports"]).filter_map(|port| port["port"].as_u64()?.try_into().ok());
            ports.map(move |port| SocketAddr::new(ip, port))
        });
        let backends = addresses.map(|address| chosen(service.unwrap_or(&key.name), address));
        let backends = Vec::from_iter(backends.take(self.free()));
        if !backends.is_empty() {
            self.of_service.insert(key.clone(), backends);
        }
    }

    pub(super) fn detach(&mut self, key: &ObjectKey) {
        self.of_service.remove(key);
    }

    pub(super) fn is_full(&self) -> bool {
        self.free() == 0
    }

    fn free(&self) -> usize {
        BACKENDS_MAX - self.of_service.values().map(Vec::len).sum::<usize>()
    }

    pub(super) fn all(&self) -> Vec<EchoBackend> {
        self.of_service.values().flatten().cloned().collect()
    }

    /// The address follows from the name, so that a restart changes no endpoint.
    fn free_address(&self, key: &ObjectKey) -> SocketAddr {
        let mut hash = blake3::hash(key.to_string().as_bytes());
        loop {
            let [high, low, ..] = *hash.as_bytes();
            let address = SocketAddr::from((Ipv4Addr::new(127, 3, high, low), self.port));
            if self
                .of_service
                .values()
                .flatten()
                .all(|backend| backend.address != address)
            {
                return address;
            }
            hash = blake3::hash(hash.as_bytes());
        }
    }
}

fn requested(service: &ObjectKey, endpoints: &str) -> Vec<EchoBackend> {
    let addresses = endpoints
        .split(',')
        .filter_map(|text| text.trim().parse::<SocketAddr>().ok());
    addresses
        .filter(|address| is_for_echo(&address.ip()))
        .map(|address| chosen(&service.name, address))
        .collect()
}

fn is_for_echo(ip: &IpAddr) -> bool {
    matches!(ip, IpAddr::V4(ip) if ip.octets()[..3] == [127, 0, 3])
}

/// A backend at an address that a manifest has chosen.
fn chosen(service: &str, address: SocketAddr) -> EchoBackend {
    EchoBackend {
        name: format!("{service}-{}", address.port()),
        address,
    }
}
