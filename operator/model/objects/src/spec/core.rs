//! Kinds of Kubernetes itself that routes and Gateways refer to.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::OnceLock;

use super::meta::Meta;
use crate::certificate::{TrustedCertificates, trusted_certificates};

/// Namespace. A namespace without a manifest exists too; its only label is `kubernetes.io/metadata.name`.
#[derive(Debug, Clone, PartialEq)]
pub struct Namespace {
    /// Metadata; selectors of Gateways match its labels.
    pub meta: Meta,
}

/// Service.
#[derive(Debug, Clone, PartialEq)]
pub struct Service {
    /// Metadata.
    pub meta: Meta,
    /// `spec.externalName`, if `spec.type` is `ExternalName`.
    pub external_name: Option<String>,
    /// `spec.ports`.
    pub ports: Vec<ServicePort>,
    /// Endpoints from the annotation [`api::ENDPOINTS_ANNOTATION`].
    pub static_endpoints: Option<Vec<(IpAddr, u16)>>,
    /// `spec.ipFamilies`, the primary one first; may be empty.
    pub ip_families: Vec<String>,
    /// `spec.trafficDistribution`.
    pub traffic_distribution: Option<String>,
    /// The annotations for scaling to zero, or their error. An error does not affect the rest of the Service.
    pub wake: Option<Box<Result<api::wake::Wake, String>>>,
    /// The annotation [`api::KEEP_ALIVE_ANNOTATION`], or its error. An error does not affect the rest of the Service.
    pub keep_alive: Option<Box<Result<std::time::Duration, String>>>,
}

impl Service {
    /// The time after which its endpoints close an idle connection, if it is stated and valid.
    pub fn valid_keep_alive(&self) -> Option<std::time::Duration> {
        self.keep_alive.as_deref()?.as_ref().ok().copied()
    }

    /// The annotations for scaling to zero, if they are valid.
    pub fn valid_wake(&self) -> Option<&api::wake::Wake> {
        self.wake.as_deref()?.as_ref().ok()
    }

    /// Whether Shardway created it, for a Gateway or for its own pods.
    pub fn is_managed(&self) -> bool {
        let (name, value) = api::MANAGED_BY_LABEL;
        self.meta.labels.get(name).is_some_and(|of| of == value)
    }
}

/// One of `spec.ports`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServicePort {
    /// Name; may be empty if there is only one port.
    pub name: String,
    /// Port.
    pub port: u16,
    /// `TCP`, `UDP` or `SCTP`.
    pub protocol: String,
    /// `appProtocol`.
    pub app_protocol: Option<String>,
    /// `targetPort`, if it is a number.
    pub target_port: Option<u16>,
}

/// EndpointSlice.
#[derive(Debug, Clone, PartialEq)]
pub struct EndpointSlice {
    /// Metadata.
    pub meta: Meta,
    /// The Service that it belongs to, from the label `kubernetes.io/service-name`.
    pub service: Option<String>,
    /// `IPv4`, `IPv6` or `FQDN`.
    pub address_type: String,
    /// `ports`.
    pub ports: Vec<SlicePort>,
    /// `endpoints`.
    pub endpoints: Vec<SliceEndpoint>,
}

/// One of an EndpointSlice's ports. It has the name of the Service's port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlicePort {
    /// Name; may be empty if there is only one port.
    pub name: String,
    /// Port on the endpoints.
    pub port: Option<u16>,
    /// `TCP`, `UDP` or `SCTP`.
    pub protocol: String,
}

/// One of an EndpointSlice's endpoints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SliceEndpoint {
    /// `addresses`.
    pub addresses: Vec<String>,
    /// `conditions.ready`; by default true.
    pub ready: bool,
    /// `conditions.serving`; by default the value of `ready`.
    pub serving: bool,
    /// `conditions.terminating`.
    pub terminating: bool,
    /// `zone`.
    pub zone: Option<String>,
    /// `nodeName`.
    pub node: Option<String>,
    /// `hints.forZones`, by name.
    pub for_zones: Vec<String>,
    /// `hints.forNodes`, by name.
    pub for_nodes: Vec<String>,
}

/// Secret. Its `Debug` output does not contain the data.
#[derive(Clone, PartialEq)]
pub struct Secret {
    /// Metadata.
    pub meta: Meta,
    /// `type`.
    pub kind: String,
    /// Decoded `data`, overwritten by `stringData`.
    pub data: BTreeMap<String, Vec<u8>>,
    /// Parsed `data`.
    pub authorities: Authorities,
}

impl Secret {
    /// As [`ConfigMap::authorities`].
    pub fn authorities(&self) -> Option<Result<&TrustedCertificates, &str>> {
        let pem = self.data.get("ca.crt")?;
        Some(self.authorities.get(pem, self.revocation_lists()))
    }

    pub(super) fn revocation_lists(&self) -> Option<&[u8]> {
        revocation_lists(&self.data)
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secret")
            .field("meta", &self.meta)
            .field("kind", &self.kind)
            .field("keys", &self.data.keys())
            .finish_non_exhaustive()
    }
}

/// ConfigMap.
#[derive(Debug, Clone, PartialEq)]
pub struct ConfigMap {
    /// Metadata.
    pub meta: Meta,
    /// `data`.
    pub data: BTreeMap<String, String>,
    /// Parsed `data`.
    pub authorities: Authorities,
}

impl ConfigMap {
    /// The certificates in `ca.crt`. `None` without this field.
    pub fn authorities(&self) -> Option<Result<&TrustedCertificates, &str>> {
        let pem = self.data.get("ca.crt")?;
        Some(
            self.authorities
                .get(pem.as_bytes(), self.revocation_lists()),
        )
    }

    pub(super) fn revocation_lists(&self) -> Option<&[u8]> {
        revocation_lists(&self.data)
    }
}

/// `ca.crl`, beside `ca.crt`. Charts render it as empty if it is not set.
fn revocation_lists(data: &BTreeMap<String, impl AsRef<[u8]>>) -> Option<&[u8]> {
    let lists = data.get("ca.crl")?.as_ref();
    (data.contains_key("ca.crt") && !lists.trim_ascii().is_empty()).then_some(lists)
}

/// Certificates of certificate authorities. They are parsed when they are first needed, because many routes can refer to one object.
#[derive(Debug, Clone, Default)]
pub struct Authorities(OnceLock<Result<TrustedCertificates, String>>);

impl Authorities {
    fn get(&self, pem: &[u8], lists: Option<&[u8]>) -> Result<&TrustedCertificates, &str> {
        let parsed = self.0.get_or_init(|| trusted_certificates(pem, lists));
        parsed.as_ref().map_err(String::as_str)
    }
}

/// They follow from the other fields.
impl PartialEq for Authorities {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
