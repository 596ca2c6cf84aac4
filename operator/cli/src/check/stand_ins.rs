//! A developer's repository has routes, but not the platform's classes and Gateways. Stand-ins accept these routes, so that their rules are checked.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use serde_json::{Value, json};

use crate::notes::MissingParent;

/// The name of their manifest.
pub(super) const FILE: &str = "(stand-ins)";
/// The name of the class of Gateways, and of the Gateway of ListenerSets.
const NAME: &str = "shardway-check";

pub(super) fn manifest(missing: &[MissingParent<'_>]) -> String {
    let mut parents: BTreeMap<ObjectKey, Vec<Value>> = BTreeMap::from([
        (Kind::GatewayClass.object("", NAME), Vec::new()),
        (
            Kind::Gateway.object(NAME, NAME),
            vec![json!({"name": "http", "port": 1, "protocol": "HTTP"})],
        ),
    ]);
    for (number, missing) in missing.iter().enumerate() {
        let (listeners, new) = (
            parents.entry(missing.parent.clone()).or_default(),
            listener(missing, number),
        );
        match listeners
            .iter_mut()
            .find(|other| other["name"] == new["name"])
        {
            Some(same) if missing.reference.get("port").is_some() => *same = new,
            Some(_) => {}
            None => listeners.push(new),
        }
    }
    parents
        .iter()
        .map(|(key, listeners)| format!("---\n{}\n", object(key, listeners)))
        .collect()
}

fn object(key: &ObjectKey, listeners: &[Value]) -> Value {
    let spec = match Kind::of(key) {
        Some(Kind::GatewayClass) => json!({"controllerName": api::CONTROLLER_NAME}),
        Some(Kind::Gateway) => {
            json!({"gatewayClassName": NAME, "listeners": listeners, "allowedListeners": {"namespaces": {"from": "All"}}})
        }
        _ => json!({"parentRef": {"namespace": NAME, "name": NAME}, "listeners": listeners}),
    };
    json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": key.kind, "metadata": {"namespace": key.namespace, "name": key.name}, "spec": spec})
}

/// A listener that the reference selects. `number` makes its port unique.
fn listener(missing: &MissingParent<'_>, number: usize) -> Value {
    let protocol = match Kind::of(&missing.child) {
        Some(Kind::TlsRoute) => "TLS",
        Some(Kind::TcpRoute) => "TCP",
        Some(Kind::UdpRoute) => "UDP",
        _ => "HTTP",
    };
    let port = missing.reference["port"].as_u64();
    let generated = format!("{}-{}", protocol.to_lowercase(), port.unwrap_or_default());
    let mut listener = json!({
        "name": missing.reference["sectionName"].as_str().unwrap_or(&generated),
        "port": port.unwrap_or(40_000 + number as u64),
        "protocol": protocol,
        "allowedRoutes": {"namespaces": {"from": "All"}},
    });
    if protocol == "TLS" {
        listener["tls"] = json!({"mode": "Passthrough"});
    }
    listener
}
