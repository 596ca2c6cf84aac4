//! A developer's repository has routes, but not the platform's classes and Gateways. Placeholders accept these routes, so that their rules are checked.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use operator_source::{ParentReference, placeholder_listeners};
use serde_json::{Value, json};

use crate::notes::MissingParent;

/// The name of their manifest.
pub(crate) const FILE: &str = "(placeholders)";
/// The name of the class of Gateways, and of the Gateway of ListenerSets.
const NAME: &str = "shardway-check";

pub(crate) fn manifest(missing: &[MissingParent<'_>]) -> String {
    let mut parents = BTreeMap::from([
        (Kind::GatewayClass.object("", NAME), Vec::new()),
        (Kind::Gateway.object(NAME, NAME), Vec::new()),
    ]);
    for missing in missing {
        parents
            .entry(missing.parent.clone())
            .or_default()
            .push(ParentReference {
                from: Kind::of(&missing.child).unwrap_or(Kind::HttpRoute),
                section_name: missing.reference["sectionName"].as_str(),
                port: missing.reference["port"]
                    .as_u64()
                    .and_then(|port| port.try_into().ok()),
            });
    }
    let objects = parents
        .into_iter()
        .map(|(key, references)| object(&key, &placeholder_listeners(references.into_iter())));
    objects.map(|object| format!("---\n{object}\n")).collect()
}

fn object(key: &ObjectKey, listeners: &[Value]) -> Value {
    let spec = match Kind::of(key) {
        Some(Kind::GatewayClass) => json!({"controllerName": api::CONTROLLER_NAME}),
        Some(Kind::Gateway) => {
            // The Gateway of ListenerSets must leave the ports to them.
            let own = [json!({"name": "http", "port": 1, "protocol": "HTTP"})];
            let is_own = key.namespace == NAME;
            json!({"gatewayClassName": NAME, "listeners": if is_own { &own } else { listeners }, "allowedListeners": {"namespaces": {"from": "All"}}})
        }
        _ => json!({"parentRef": {"namespace": NAME, "name": NAME}, "listeners": listeners}),
    };
    json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": key.kind, "metadata": {"namespace": key.namespace, "name": key.name}, "spec": spec})
}
