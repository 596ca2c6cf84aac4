//! The listeners of a Gateway that exists only as the parent of routes. `up` and `check` both need one.

use std::collections::{BTreeMap, BTreeSet};

use api::Kind;
use serde_json::{Value, json};

/// Port of the first listener whose references name no port. Further ones count up.
const FIRST_PORT: u16 = 8080;

/// The parts of a parentRef that select a listener.
#[derive(Debug, Clone, Copy)]
pub struct ParentReference<'a> {
    /// Kind of the object that has the reference.
    pub from: Kind,
    /// `sectionName`.
    pub section_name: Option<&'a str>,
    /// `port`.
    pub port: Option<u16>,
}

/// Listeners that accept all references: one for each section name, and one for each other reference that none of them satisfies.
pub fn placeholder_listeners<'a>(
    references: impl Iterator<Item = ParentReference<'a>>,
) -> Vec<Value> {
    let mut references = Vec::from_iter(references);
    references
        .sort_by_key(|reference| (reference.section_name.is_none(), reference.port.is_none()));
    let mut listeners: BTreeMap<String, (&str, Option<u16>)> = BTreeMap::new();
    for ParentReference {
        from,
        section_name,
        port,
    } in references
    {
        let protocol = match from {
            Kind::TlsRoute => "TLS",
            Kind::TcpRoute => "TCP",
            Kind::UdpRoute => "UDP",
            _ => "HTTP",
        };
        let is_satisfied = listeners
            .values()
            .any(|other| other.0 == protocol && (port.is_none() || other.1 == port));
        let name = match (section_name, port) {
            (Some(name), _) => name.to_owned(),
            _ if is_satisfied => continue,
            (None, Some(port)) => format!("{}-{port}", protocol.to_lowercase()),
            (None, None) => protocol.to_lowercase(),
        };
        // Two listeners without hostnames cannot share a port.
        listeners
            .entry(name)
            .or_insert((protocol, port.filter(|_| !is_satisfied)));
    }
    let named: BTreeSet<u16> = listeners.values().filter_map(|(_, port)| *port).collect();
    let mut free = (FIRST_PORT..u16::MAX).filter(|port| !named.contains(port));
    let listeners = listeners.into_iter().map(|(name, (protocol, port))| {
        let mut listener = json!({
            "name": name,
            "protocol": protocol,
            "port": port.or_else(|| free.next()),
            "allowedRoutes": {"namespaces": {"from": "All"}},
        });
        if protocol == "TLS" {
            listener["tls"] = json!({"mode": "Passthrough"});
        }
        listener
    });
    listeners.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_to_one_port_share_a_listener() {
        let references = [
            (None, Some(80)),
            (Some("web"), None),
            (Some("web"), Some(80)),
            (None, None),
            (Some("other"), None),
        ];
        let references = references.map(|(section_name, port)| ParentReference {
            from: Kind::HttpRoute,
            section_name,
            port,
        });
        let listeners = placeholder_listeners(references.into_iter());
        let ports = Vec::from_iter(
            listeners
                .iter()
                .map(|listener| json!([listener["name"], listener["port"]])),
        );
        assert_eq!(ports, [json!(["other", 8080]), json!(["web", 80])]);
    }
}
