//! Services and EndpointSlices that have the right types, but that an API server refuses.
//!
//! Source: Kubernetes, `ValidateService` and `ValidateEndpointSlice`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use api::Kind;
use api::{Problem, problem};
use operator_objects::Document;
use serde_json::Value;

use crate::objects::list;

/// Largest number of endpoints in an EndpointSlice.
const ENDPOINTS_MAX: usize = 1000;

/// One message for each such field.
pub(super) fn refused_by_cluster(document: &Document) -> Vec<Problem> {
    let found = match Kind::named(&document.group, &document.kind) {
        Some(Kind::Service) => service(&document.object["spec"]),
        Some(Kind::EndpointSlice) => slice(&document.object),
        _ => Vec::new(),
    };
    let found = found.into_iter();
    found
        .map(|(field, fix)| problem!("{field}", "a cluster refuses this; {fix}"))
        .collect()
}

/// Fields with their fixes.
type Found = Vec<(String, String)>;

fn service(spec: &Value) -> Found {
    let mut found = ports("spec.ports", &spec["ports"]);
    let types = ["ClusterIP", "NodePort", "LoadBalancer", "ExternalName"];
    found.extend(unless_one_of(&spec["type"], &types).map(|fix| ("spec.type".into(), fix)));
    let is_headless = spec["clusterIP"] == "None" || spec["clusterIPs"][0] == "None";
    if list(&spec["ports"]).next().is_none() && !is_headless && spec["type"] != "ExternalName" {
        found.push(("spec.ports".into(), "add a port".into()));
    }
    let mut numbers = BTreeSet::new();
    for (position, port) in list(&spec["ports"]).enumerate() {
        let protocol = port["protocol"].as_str().filter(|name| !name.is_empty());
        if !numbers.insert((port["port"].as_u64(), protocol.unwrap_or("TCP"))) {
            found.push((
                format!("spec.ports[{position}].port"),
                "list each port once".into(),
            ));
        }
        if port["targetPort"]
            .as_str()
            .is_some_and(|name| name.parse::<u16>().is_ok())
        {
            found.push((
                format!("spec.ports[{position}].targetPort"),
                "remove the quotes around the number".into(),
            ));
        }
    }
    found
}

fn slice(slice: &Value) -> Found {
    let mut found = ports("ports", &slice["ports"]);
    let family = slice["addressType"].as_str().unwrap_or_default();
    if !["IPv4", "IPv6", "FQDN"].contains(&family) {
        found.push(("addressType".into(), "use IPv4, IPv6 or FQDN".into()));
    }
    let is_wrong = |address: &Value| {
        let ip = address
            .as_str()
            .and_then(|text| text.parse::<IpAddr>().ok());
        family == "IPv4" && !ip.is_some_and(|ip| ip.is_ipv4())
            || family == "IPv6" && !ip.is_some_and(|ip| ip.is_ipv6())
    };
    if let Some(position) =
        list(&slice["endpoints"]).position(|of| list(&of["addresses"]).any(is_wrong))
    {
        found.push((
            format!("endpoints[{position}].addresses"),
            format!("use {family} addresses without a port"),
        ));
    }
    if list(&slice["endpoints"]).nth(ENDPOINTS_MAX).is_some() {
        found.push((
            "endpoints".into(),
            format!("split it into slices of at most {ENDPOINTS_MAX}"),
        ));
    }
    found
}

fn ports(at: &str, ports: &Value) -> Found {
    let (mut found, mut names) = (Found::new(), BTreeSet::new());
    let is_one_of_several = list(ports).nth(1).is_some();
    for (position, port) in list(ports).enumerate() {
        let name = port["name"].as_str().unwrap_or_default();
        if is_one_of_several && (name.is_empty() || !names.insert(name)) {
            found.push((
                format!("{at}[{position}].name"),
                "give each port its own name".into(),
            ));
        }
        let fix = unless_one_of(&port["protocol"], &["TCP", "UDP", "SCTP"]);
        found.extend(fix.map(|fix| (format!("{at}[{position}].protocol"), fix)));
    }
    found
}

/// The fix for a value that is set and not allowed.
fn unless_one_of(value: &Value, allowed: &[&str]) -> Option<String> {
    let text = value.as_str().filter(|text| !text.is_empty())?;
    (!allowed.contains(&text)).then(|| format!("use one of {}", allowed.join(", ")))
}
