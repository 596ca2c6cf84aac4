//! The manifest of each kind of placeholder.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use serde_json::{Value, json};

use super::PLACEHOLDER_LABEL;
use super::listeners::{ParentReference, placeholder_listeners};
use super::references::Reference;

const GATEWAY_API: &str = "gateway.networking.k8s.io/v1";

/// The class of placeholder Gateways.
pub(super) fn own_class() -> ObjectKey {
    Kind::GatewayClass.object("", "shardway-placeholder")
}

/// An object that satisfies the references to `key`. `previous` is its current version. `None` for a kind without placeholders.
pub(super) fn placeholder<'a>(
    key: &ObjectKey,
    references: impl Iterator<Item = &'a Reference>,
    previous: Option<&Value>,
) -> Option<Value> {
    let object = match Kind::of(key)? {
        Kind::GatewayClass => {
            json!({"apiVersion": GATEWAY_API, "spec": {"controllerName": api::controller_name()}})
        }
        Kind::Gateway => json!({"apiVersion": GATEWAY_API, "spec": gateway(references)}),
        Kind::Service => json!({"apiVersion": "v1", "spec": {"ports": ports(references)}}),
        // A new key would be a new revision.
        Kind::Secret => previous.cloned().or_else(|| secret(key))?,
        _ => return None,
    };
    Some(with_metadata(key, object))
}

/// The objects of a shared address for Ingresses, or of the address of one IngressClass. The last one
/// is the GatewayClass of the hosts.
pub fn placeholder_shared_address(class: Option<&str>) -> [(ObjectKey, Value); 3] {
    const DOMAIN: &str = "*.shardway.invalid";
    let name = |base: &str| api::ingress::for_class(base, class);
    let front = Kind::Gateway.object("shardway-system", &name("ingress"));
    let parameters = json!({"group": front.group, "kind": front.kind, "namespace": front.namespace, "name": front.name});
    let listeners = json!([
        {"name": "http", "protocol": "HTTP", "port": 80, "hostname": DOMAIN},
        {"name": "tls", "protocol": "TLS", "port": 443, "hostname": DOMAIN, "tls": {"mode": "Passthrough"}},
    ]);
    let specs = [
        (
            own_class(),
            json!({"controllerName": api::controller_name()}),
        ),
        (
            front,
            json!({"gatewayClassName": own_class().name, "listeners": listeners}),
        ),
        (
            Kind::GatewayClass.object("", &name(api::ingress::GATEWAY_CLASS)),
            json!({"controllerName": api::controller_name(), "parametersRef": parameters}),
        ),
    ];
    specs.map(|(key, spec)| {
        (
            key.clone(),
            with_metadata(&key, json!({"apiVersion": GATEWAY_API, "spec": spec})),
        )
    })
}

fn with_metadata(key: &ObjectKey, mut object: Value) -> Value {
    object["kind"] = json!(key.kind);
    object["metadata"] = json!({"name": key.name, "labels": {PLACEHOLDER_LABEL: "true"}});
    if !key.namespace.is_empty() {
        object["metadata"]["namespace"] = json!(key.namespace);
    }
    object
}

fn gateway<'a>(references: impl Iterator<Item = &'a Reference>) -> Value {
    let listeners = placeholder_listeners(references.map(|reference| ParentReference {
        from: reference.from,
        section_name: reference.section_name.as_deref(),
        port: reference.port,
    }));
    json!({
        "gatewayClassName": own_class().name,
        "listeners": listeners,
        "allowedListeners": {"namespaces": {"from": "All"}},
    })
}

fn ports<'a>(references: impl Iterator<Item = &'a Reference>) -> Vec<Value> {
    /// An Ingress can name a port. Such ports get the numbers from here on.
    const FIRST_NAMED_PORT: u16 = 61_000;
    let references = Vec::from_iter(references);
    let names = BTreeSet::from_iter(
        references
            .iter()
            .filter_map(|reference| reference.section_name.as_ref()),
    );
    let named = names
        .into_iter()
        .zip(FIRST_NAMED_PORT..u16::MAX)
        .map(|(name, port)| json!({"name": name, "port": port}));
    let ports = references.iter().filter_map(|reference| {
        let protocol = if reference.from == Kind::UdpRoute {
            "UDP"
        } else {
            "TCP"
        };
        Some((reference.port.filter(|port| *port > 0)?, protocol))
    });
    let ports = BTreeSet::from_iter(ports).into_iter();
    ports
        .map(|(port, protocol)| json!({"name": format!("{}-{port}", protocol.to_lowercase()), "port": port, "protocol": protocol}))
        .chain(named)
        .collect()
}

/// A self-signed certificate. No client trusts it, so its name only says what it is.
fn secret(key: &ObjectKey) -> Option<Value> {
    let name = format!("{}.{}.placeholder.localhost", key.name, key.namespace);
    let generated = rcgen::generate_simple_self_signed([name]).ok()?;
    Some(json!({
        "apiVersion": "v1",
        "type": "kubernetes.io/tls",
        "stringData": {"tls.crt": generated.cert.pem(), "tls.key": generated.signing_key.serialize_pem()},
    }))
}
