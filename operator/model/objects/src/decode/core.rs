//! Kinds of Kubernetes itself, decoded from the types of `k8s-openapi`.
//!
//! Source of the defaults: Kubernetes, `pkg/apis/core/v1/defaults.go`. Tools that serialise Go types write 0 and "" for unset fields.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use api::ENDPOINTS_ANNOTATION;
use api::{Problem, problem};
use k8s_openapi::api::core::v1 as core;
use k8s_openapi::api::discovery::v1 as discovery;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::fields::{list, try_list};
use crate::certificate::{TLS_SECRET, certificate};
use crate::manifest::Document;
use crate::spec::{
    Authorities, ConfigMap, EndpointSlice, Meta, Namespace, Object, Secret, Service, ServicePort,
    SliceEndpoint, SlicePort,
};
use crate::typed::{UnknownFields, read};

type Result<T = Object> = std::result::Result<T, Problem>;

fn port(value: i32, field: &str) -> Result<u16> {
    u16::try_from(value)
        .ok()
        .filter(|port| *port > 0)
        .ok_or_else(|| problem!("{field}", "{value} is not a port; use 1 to 65535"))
}

fn or_default(value: Option<String>, default: &str) -> String {
    value
        .filter(|value| !value.is_empty())
        .unwrap_or_else(|| default.into())
}

pub(super) fn namespace(document: &Document, meta: Meta, unknown: UnknownFields) -> Result {
    read::<core::Namespace>(document, unknown)?;
    Ok(Object::Namespace(Namespace { meta }))
}

pub(super) fn config_map(document: &Document, meta: Meta, unknown: UnknownFields) -> Result {
    let map: core::ConfigMap = read(document, unknown)?;
    let mut data = map.data.unwrap_or_default();
    // The only annotation that is read. It has a slash, so no key of `data` can have its name.
    data.extend(
        map.metadata
            .annotations
            .and_then(|mut all| all.remove_entry(api::ingress::IGNORE_ANNOTATION)),
    );
    Ok(Object::ConfigMap(ConfigMap {
        meta,
        data,
        authorities: Authorities::default(),
    }))
}

/// All versions of the kind have the one field that we use.
pub(super) fn cluster_trust_bundle(document: &Document, meta: Meta, _: UnknownFields) -> Result {
    let pem = document.object["spec"]["trustBundle"]
        .as_str()
        .ok_or_else(|| problem!("spec.trustBundle", "is required"))?;
    Ok(Object::ClusterTrustBundle(ConfigMap {
        meta,
        data: [("ca.crt".to_owned(), pem.to_owned())].into(),
        authorities: Authorities::default(),
    }))
}

pub(super) fn service(document: &Document, meta: Meta, unknown: UnknownFields) -> Result {
    let service: core::Service = read(document, unknown)?;
    let spec = service.spec.unwrap_or_default();
    let annotations = service.metadata.annotations.unwrap_or_default();
    let static_endpoints = annotations
        .get(ENDPOINTS_ANNOTATION)
        .map(|text| endpoints(text))
        .transpose()?;
    let is_external = spec.type_.as_deref() == Some("ExternalName");
    let external_name = spec.external_name.filter(|_| is_external);
    if is_external && external_name.as_deref().unwrap_or_default().is_empty() {
        return Err(problem!(
            "spec.externalName",
            "is required for type ExternalName"
        ));
    }
    let mut position = 0..;
    let ports = try_list(spec.ports, |of| {
        let at = format!("spec.ports[{}]", position.next().unwrap_or_default());
        Ok(ServicePort {
            name: of.name.unwrap_or_default(),
            port: port(of.port, &format!("{at}.port"))?,
            protocol: or_default(of.protocol, "TCP"),
            app_protocol: of.app_protocol,
            target_port: match of.target_port {
                Some(IntOrString::Int(0) | IntOrString::String(_)) | None => None,
                Some(IntOrString::Int(number)) => Some(port(number, &format!("{at}.targetPort"))?),
            },
        })
    })?;
    Ok(Object::Service(Service {
        wake: super::wake::wake(&meta.namespace, &annotations).map(Box::new),
        keep_alive: super::keep_alive::keep_alive(&annotations).map(Box::new),
        meta,
        external_name,
        ports,
        static_endpoints,
        ip_families: spec.ip_families.unwrap_or_default(),
        traffic_distribution: spec.traffic_distribution,
    }))
}

/// Parses the annotation [`ENDPOINTS_ANNOTATION`].
pub(super) fn endpoints(text: &str) -> Result<Vec<(IpAddr, u16)>> {
    text.split(',')
        .map(str::trim)
        .filter(|part| !part.is_empty())
        .map(|part| {
            match part
                .replacen("localhost:", "127.0.0.1:", 1)
                .parse::<SocketAddr>()
            {
                Ok(address) => Ok((address.ip(), address.port())),
                Err(_) => Err(problem!(
                    "metadata.annotations[{ENDPOINTS_ANNOTATION}]",
                    "{part:?} is not an address; use IP:PORT,IP:PORT"
                )),
            }
        })
        .collect()
}

pub(super) fn slice(document: &Document, meta: Meta, unknown: UnknownFields) -> Result {
    let slice: discovery::EndpointSlice = read(document, unknown)?;
    let mut position = 0..;
    let ports = try_list(slice.ports, |of| {
        let at = position.next().unwrap_or_default();
        let port = of
            .port
            .map(|number| port(number, &format!("ports[{at}].port")));
        Ok(SlicePort {
            name: of.name.unwrap_or_default(),
            port: port.transpose()?,
            protocol: or_default(of.protocol, "TCP"),
        })
    })?;
    let endpoints = list(Some(slice.endpoints), |of| {
        let conditions = of.conditions.unwrap_or_default();
        let ready = conditions.ready.unwrap_or(true);
        let hints = of.hints.unwrap_or_default();
        SliceEndpoint {
            addresses: of.addresses,
            ready,
            serving: conditions.serving.unwrap_or(ready),
            terminating: conditions.terminating.unwrap_or(false),
            zone: of.zone.filter(|name| is_short(name)),
            node: of.node_name.filter(|name| is_short(name)),
            for_zones: names(hints.for_zones, |zone| zone.name),
            for_nodes: names(hints.for_nodes, |node| node.name),
        }
    });
    Ok(Object::EndpointSlice(EndpointSlice {
        service: meta.labels.get(api::SERVICE_NAME_LABEL).cloned(),
        address_type: slice.address_type,
        ports,
        endpoints,
        meta,
    }))
}

/// Largest length of the names of nodes and zones in Kubernetes. The API server does not check them in EndpointSlices.
const NAME_BYTES_MAX: usize = 253;
/// Largest number of zones or nodes in the hints of an endpoint.
///
/// Source: discovery.k8s.io/v1 `EndpointHints`.
const HINTS_MAX: usize = 8;

fn is_short(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
}

fn names<S>(hints: Option<Vec<S>>, name: impl Fn(S) -> String) -> Vec<String> {
    let names = hints.unwrap_or_default().into_iter().map(name);
    names
        .filter(|name| is_short(name))
        .take(HINTS_MAX)
        .collect()
}

pub(super) fn secret(document: &Document, meta: Meta, unknown: UnknownFields) -> Result {
    let secret: core::Secret = read(document, unknown)?;
    let data = secret.data.unwrap_or_default().into_iter();
    let mut data: BTreeMap<String, Vec<u8>> = data.map(|(name, bytes)| (name, bytes.0)).collect();
    for (name, text) in secret.string_data.unwrap_or_default() {
        data.insert(name, text.into_bytes());
    }
    let kind = or_default(secret.type_, "Opaque");
    // An invalid certificate rejects the Secret, so that the last good certificate stays in use.
    if kind == TLS_SECRET {
        certificate(&data).map_err(|error| Problem::invalid(error.to_string()))?;
    }
    Ok(Object::Secret(Secret {
        meta,
        kind,
        data,
        authorities: Authorities::default(),
    }))
}
