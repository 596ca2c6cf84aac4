//! Converts `kind: Endpoints` to EndpointSlices, as a controller of Kubernetes does in a cluster.
//!
//! Source: Kubernetes, "EndpointSlices", EndpointSlice mirroring.

use std::collections::BTreeMap;
use std::net::IpAddr;

use api::Kind;
use k8s_openapi::api::core::v1::{EndpointSubset, Endpoints};
use serde_json::{Value, json};

use crate::abridge::abridge;
use crate::manifest::{Document, Fragment, ManifestError};
use crate::typed::{UnknownFields, read};

/// Largest number of addresses of a subset that Kubernetes mirrors.
const ADDRESSES_MAX: usize = 1000;
/// Largest length of the name of a Service.
const SERVICE_NAME_BYTES_MAX: usize = 63;
/// Largest length of a message, bytes.
const MESSAGE_BYTES_MAX: usize = 1024;

/// Replaces each Endpoints by one EndpointSlice for each of its subsets and IP families.
pub fn mirror(
    documents: Vec<Result<Document, ManifestError>>,
) -> Vec<Result<Document, ManifestError>> {
    let mut mirrored = Vec::with_capacity(documents.len());
    for document in documents {
        match document {
            Ok(document) if document.group.is_empty() && document.kind == "Endpoints" => {
                match slices(&document) {
                    Ok(slices) => mirrored.extend(slices.into_iter().map(Ok)),
                    Err(message) => mirrored.push(Err(error(document, &message))),
                }
            }
            other => mirrored.push(other),
        }
    }
    mirrored
}

/// Its fragment keeps the slices of the last valid version.
fn error(document: Document, message: &str) -> ManifestError {
    ManifestError {
        line: document.line,
        message: format!(
            "{}: {}",
            document.key(),
            abridge(message, MESSAGE_BYTES_MAX)
        ),
        fragment: Some(Box::new(Fragment {
            kind: Kind::EndpointSlice.name().into(),
            namespace: document.namespace,
            name: String::new(),
            object: document.object,
        })),
    }
}

fn slices(document: &Document) -> Result<Vec<Document>, String> {
    let endpoints: Endpoints =
        read(document, UnknownFields::Reject).map_err(|problem| problem.to_string())?;
    let labels = &document.object["metadata"]["labels"];
    if labels["endpointslice.kubernetes.io/skip-mirror"] == "true"
        || document.name.len() > SERVICE_NAME_BYTES_MAX
    {
        return Ok(Vec::new());
    }
    let mut slices = Vec::new();
    for (position, subset) in endpoints.subsets.iter().flatten().enumerate() {
        let in_subset = |message: String| format!("subsets[{position}].{message}");
        let ports = ports(subset).map_err(in_subset)?;
        for (family, endpoints) in by_family(subset).map_err(in_subset)? {
            let name = format!(
                "{}-mirrored-{position}-{}",
                document.name,
                family.to_lowercase()
            );
            let group = Kind::EndpointSlice.info().group;
            let object = json!({
                "apiVersion": format!("{group}/v1"),
                "kind": Kind::EndpointSlice.name(),
                "metadata": {"namespace": document.namespace, "name": name, "labels": {api::SERVICE_NAME_LABEL: document.name}},
                "addressType": family,
                "ports": ports,
                "endpoints": endpoints,
            });
            slices.push(Document {
                line: document.line,
                group: group.into(),
                version: "v1".into(),
                kind: Kind::EndpointSlice.name().into(),
                namespace: document.namespace.clone(),
                name,
                object,
            });
        }
    }
    Ok(slices)
}

/// The ports of both kinds have the same fields.
fn ports(subset: &EndpointSubset) -> Result<Value, String> {
    let ports = subset.ports.as_deref().unwrap_or_default();
    match ports.iter().position(|of| !(1..=65535).contains(&of.port)) {
        Some(at) => Err(format!(
            "ports[{at}].port: {} is not a port; use 1 to 65535",
            ports[at].port
        )),
        None => Ok(json!(ports)),
    }
}

fn by_family(subset: &EndpointSubset) -> Result<BTreeMap<&'static str, Vec<Value>>, String> {
    let lists = [
        ("addresses", &subset.addresses, true),
        ("notReadyAddresses", &subset.not_ready_addresses, false),
    ];
    let addresses = lists.into_iter().flat_map(|(field, list, is_ready)| {
        let list = list.iter().flatten().enumerate();
        list.map(move |(position, address)| (field, position, address, is_ready))
    });
    let mut families = BTreeMap::<_, Vec<Value>>::new();
    for (field, position, address, is_ready) in addresses.take(ADDRESSES_MAX) {
        let family = match address.ip.parse() {
            Ok(IpAddr::V4(_)) => "IPv4",
            Ok(IpAddr::V6(_)) => "IPv6",
            Err(_) => {
                return Err(format!(
                    "{field}[{position}].ip: {:?} is not an IP address; for a DNS name, use a Service of type ExternalName",
                    address.ip
                ));
            }
        };
        let mut endpoint = json!({"addresses": [address.ip], "conditions": {"ready": is_ready}});
        if let Some(node) = &address.node_name {
            endpoint["nodeName"] = json!(node);
        }
        families.entry(family).or_default().push(endpoint);
    }
    Ok(families)
}
